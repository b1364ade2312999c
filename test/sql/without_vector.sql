-- Searches with a filter, if rows or the query have no vector.
\pset format unaligned
\pset tuples_only
CREATE TABLE t AS SELECT i AS id, i % 1000 AS doc, i % 1000 AS unindexed,
	CASE i WHEN 5 THEN NULL WHEN 1005 THEN '{0,0}' ELSE ARRAY[i, 100] END::vector(2) AS v
	FROM generate_series(1, 4000) i;
CREATE INDEX ON t (doc);
ANALYZE t;
CREATE FUNCTION search(filter text, query vector, OUT ids int[], OUT uses_index bool,
	OUT few_buffers bool) LANGUAGE plpgsql AS $$
DECLARE
	statement text := format(
		'SELECT ARRAY(SELECT id FROM t WHERE %s ORDER BY v <=> (SELECT $1) LIMIT 4)', filter);
	plan json;
BEGIN
	EXECUTE statement INTO ids USING query;
	EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, FORMAT json) ' || statement INTO plan USING query;
	uses_index := plan::text ~ 't_v_idx';
	few_buffers := (plan->0->'Plan'->>'Shared Hit Blocks')::int < 50;
END $$;
-- The zero vector and the null follow the other rows.
CREATE VIEW rows_without AS SELECT ids, uses_index
	FROM unnest('{doc = 5,unindexed = 5}'::text[]) filter, search(filter, '[0,1]');
-- Only the rows of the btree are read.
CREATE VIEW query_without AS SELECT cardinality(ids), uses_index, few_buffers
	FROM unnest('{NULL,"[0,0]"}'::vector[]) query, search('doc = 5', query);
CREATE INDEX ON t USING hnsw (v vector_cosine_ops);
TABLE rows_without;
TABLE query_without;
DROP INDEX t_v_idx;
CREATE INDEX ON t USING ivfflat (v vector_cosine_ops);
TABLE rows_without;
TABLE query_without;
DROP FUNCTION search CASCADE;
DROP TABLE t;
