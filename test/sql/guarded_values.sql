-- A scan does not evaluate a value that the executor would skip, because that might raise an error.
\pset format unaligned
\pset tuples_only on
CREATE TABLE items AS SELECT i AS id, i % 2 AS kind, ARRAY[i % 2] AS tags, i % 10 AS size,
	ARRAY[i % 61, i / 61]::vector(2) AS v FROM generate_series(1, 4000) i;
CREATE INDEX ON items USING gin (tags);
CREATE INDEX graph ON items USING hnsw (v vector_l2_ops);
ANALYZE items;
SET enable_sort = off;
SET hnswc.filtered_scan = force;

-- Runs a search for each kind p. In the filter, # stands for the distance, and $ for a value that
-- fails if there are no items of that kind. Returns the number of rows that were found, and whether
-- the filter has removed fewer than 100 in each search; or else the error.
CREATE FUNCTION outcome(filter text, kinds int[] = '{2}') RETURNS text LANGUAGE plpgsql AS $f$
DECLARE
	plan jsonb;
BEGIN
	EXECUTE format('EXPLAIN (ANALYZE, TIMING off, FORMAT json) SELECT FROM unnest($1) p,
		LATERAL (SELECT FROM items WHERE %s ORDER BY v <-> ''[0,0]'' LIMIT 10) found',
		replace(replace(filter, '#', '(v <-> ''[0,0]'')'), '$',
			'(SELECT (2000 / count(*))::int FROM items WHERE kind = p)'))
	INTO plan USING kinds;
	ASSERT plan::text ~ '"Index Name": "(graph|lists)"';
	RETURN format('%s rows, %s removed', (plan #> '{0,Plan,Actual Rows}')::int,
		CASE WHEN jsonb_path_query_first(plan,
			'strict $.** ? (exists(@."Order By"))."Rows Removed by Filter"')::int < 100
		THEN 'few' ELSE 'many' END);
EXCEPTION WHEN division_by_zero THEN
	RETURN SQLERRM;
END $f$;

-- No part of a threshold is evaluated before a row passes the earlier conditions. After that, the
-- threshold ends the scan.
SELECT filter, outcome(filter), outcome(filter, '{1}'), outcome(filter, '{1,2}') FROM unnest(ARRAY[
	'kind = p AND # < 2 * $',
	'kind = p AND # * $ < 2',
	'kind = p AND greatest($ - #, -5) > -1',
	'kind = p AND v <-> (SELECT ARRAY[0, $ - 1]::vector) < 2',
	'kind = p AND # * $ < 2 AND # + 0 + 0 + 0 > 0',
	'tags @> ARRAY[p] AND # < 2 * $',
	'id + 0 IN (SELECT id FROM items WHERE kind = p) IS TRUE AND # + 0 + 0 < 2 * $']) filter;
-- The scan cannot test the earlier conditions of a volatile filter. The first condition has none.
SELECT filter, outcome(filter, kinds) FROM (VALUES
	('kind = p AND # * $ < 2 AND random() + 0 + 0 + 0 + 0 < 2', '{2}'::int[]),
	('# * $ < 2 AND random() + 0 + 0 + 0 + 0 < 2', '{1}')) cases (filter, kinds);
-- The index has rows, but none is visible.
BEGIN;
DELETE FROM items;
SELECT outcome('# < 2 * $');
ROLLBACK;

-- An index tests an included column unless an earlier condition may prevent an error in the value.
DROP INDEX graph;
CREATE INDEX lists ON items USING ivfflat (v vector_l2_ops) INCLUDE (id, size);
SELECT filter, outcome(filter) FROM unnest(ARRAY['kind = p AND size = $', 'kind >= p AND size <> $',
	'kind = p AND size = ANY (ARRAY(SELECT $))', 'kind = p AND size = 1 / (p - 2)']) filter;
SELECT filter, outcome(filter, '{1}') FROM unnest(ARRAY[
	'kind = p AND id = $', 'kind >= p AND size <> $', 'id = $ AND kind = p', 'kind = p AND id = p',
	'kind = p AND id = current_setting(''extra_float_digits'')::int']) filter;
DROP INDEX lists;
INSERT INTO items SELECT id, 2, tags, size, v FROM items WHERE id <= 1000;
CREATE INDEX lists ON items USING ivfflat (v vector_l2_ops) INCLUDE (size) WHERE kind = 2;
DELETE FROM items WHERE kind = 2;
SELECT outcome('kind = 2 AND size = $');

DROP TABLE items;
DROP FUNCTION outcome;
