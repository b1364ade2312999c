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

-- greatest(), least() and coalesce() give rows without a vector a value, anywhere in the order.
-- The expected rows come from the same order by a stored distance.
CREATE TABLE t AS SELECT id, with_null, with_zero, with_null <=> '[0,1]' AS with_null_stored,
		with_zero <=> '[0,1]' AS with_zero_stored
	FROM generate_series(0, 600) id,
		CAST(nullif(ARRAY[id, 100], ARRAY[0, 100]) AS vector(2)) with_null,
		CAST(coalesce(with_null, '[0,0]') AS vector(2)) with_zero;
CREATE INDEX ON t USING hnsw (with_null vector_cosine_ops) WITH (bits = 32);
CREATE INDEX ON t USING hnsw (with_zero vector_cosine_ops) WITH (bits = 32);
ANALYZE t;
CREATE FUNCTION answer(query text) RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY EXECUTE query;
END $$;
SET seq_page_cost = 1000;
WITH query AS (
	SELECT format('SELECT (%1$s%2$s)::text FROM t WHERE %3$s ORDER BY %1$s %4$s%2$s LIMIT 4',
		format('%s%s(%s#, %s)', outside, step, inside, operand), ties, filter, direction) AS form,
		format('(%s <=> ''[0,1]'')', name) AS distance, name || '_stored' AS stored
	FROM unnest('{"",-}'::text[]) outside, unnest('{"",-}'::text[]) inside,
		unnest('{greatest,least,coalesce}'::text[]) step,
		unnest('{-3,-0.0003,0.0003,3,''NaN''}'::text[]) operand,
		unnest('{ASC,DESC}'::text[]) direction,
		unnest('{"",", id"}'::text[]) ties, unnest('{true,# IS NOT NULL}'::text[]) filter,
		unnest('{with_null,with_zero}'::text[]) name),
result AS (
	SELECT replace(form, '#', distance) AS query, replace(form, '#', stored) AS expected FROM query)
SELECT bool_or(ARRAY(SELECT answer('EXPLAIN ' || query))::text ~ 'Order By'),
	array_agg(query) FILTER (WHERE ARRAY(SELECT answer(query)) <> ARRAY(SELECT answer(expected)))
	FROM result;
-- NaN is greater than all numbers, also after a negation.
SELECT ARRAY(SELECT id FROM t WHERE id > 300 AND -greatest(with_zero <=> '[0,1]', 'NaN') > 0
	ORDER BY with_zero <=> '[0,1]' LIMIT 4);
-- For a zero vector as the query, only the null has a value that is not NaN.
SELECT id FROM t ORDER BY coalesce(with_null <=> '[0,0]', 3) LIMIT 1;
-- A row without a vector still matches its partner in an outer join.
CREATE TABLE partner AS SELECT generate_series(0, 601) AS id;
ANALYZE partner;
SELECT ARRAY(SELECT answer(format('SELECT partner.id::text FROM %s USING (id) WHERE %s IS NULL
		ORDER BY %s <=> ''[0,1]'' LIMIT 4', tables, unmatched, name)))
	FROM unnest('{partner LEFT JOIN t,partner FULL JOIN t,t FULL JOIN partner}'::text[]) tables,
		unnest('{t.id,t.ctid}'::text[]) unmatched, unnest('{with_null,with_zero}'::text[]) name;
RESET seq_page_cost;
DROP FUNCTION answer;
DROP TABLE t, partner;
