-- Without ORDER BY or LIMIT, words <#> query < 0 reads only the matching rows, by a bitmap.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
SET client_min_messages = warning;
CREATE SCHEMA bm25_counts;
SET search_path = bm25_counts, public;
\i :plan_of
\set ECHO all
\pset format unaligned
\pset fieldsep ' | '
SET max_parallel_workers_per_gather = 0;

CREATE TABLE t (id int PRIMARY KEY, g int, name text, body text, words tsvector)
	WITH (autovacuum_enabled = off, fillfactor = 10);
INSERT INTO t SELECT i, i % 5, 'n' || i % 5, body, to_tsvector('simple', body)
	FROM generate_series(1, 12000) i, LATERAL (SELECT CASE WHEN i % 97 > 0
		THEN 'all w' || i % 200 || repeat(' x' || i % 77, 1 + i % 3) END) b (body);
CREATE INDEX plain ON t USING inverted (words);
CREATE INDEX keyed ON t USING inverted (name, to_tsvector('simple', body));
CREATE TABLE parts (LIKE t) PARTITION BY HASH (id);
CREATE TABLE part_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE part_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO parts TABLE t;
CREATE INDEX ON parts USING inverted (words);
VACUUM ANALYZE t, parts;
-- pending and dead rows
UPDATE t SET g = 9, words = words || 'w7' WHERE id % 1000 = 1;
DELETE FROM t WHERE id % 1000 = 7;

-- The rows are not scored.
EXPLAIN (COSTS off) SELECT count(*) FROM t WHERE words <#> bm25_query('t', 'simple', 'w7',
	column_name => 'words') < 0;
EXPLAIN (COSTS off) SELECT count(*) FROM t, bm25_query('plain', 'simple', 'w7') q
	WHERE words <#> q < 0;

-- Returns a query's result, whether it is the same without indexes, and whether it uses a bitmap.
CREATE FUNCTION try(query text, OUT result text, OUT is_right bool, OUT has_bitmap bool)
LANGUAGE plpgsql AS $$
DECLARE
	exact text;
BEGIN
	query := regexp_replace(query, 'Q\((.*?)\)', 'bm25_query(''plain'', ''simple'', \1)', 'g');
	EXECUTE query INTO result;
	has_bitmap := plan_of(query)::text ~ '"Index Cond": "[^"]*\?\|';
	SET LOCAL enable_indexscan = off;
	EXECUTE query INTO exact;
	is_right := result IS NOT DISTINCT FROM exact AND plan_of(query)::text !~ 'Name": "plain';
	RESET enable_indexscan;
END $$;
CREATE VIEW outcomes AS SELECT form, try.* FROM unnest(ARRAY[
	$$t WHERE words <#> Q('w7 x3') < 0$$,
	$$t WHERE words <#> Q('all') < 0$$,
	$$t WHERE words <#> Q('unknown') < 0$$,
	$$t WHERE words <#> Q('') < 0$$,
	$$t WHERE words <#> Q(NULL) < 0$$,
	$$t WHERE words <#> bm25_prefix_query('plain', 'simple', 'x3 w1') < 0$$,
	$$t WHERE 0 > words <#> (SELECT Q('w7'))$$,
	$$t WHERE -(words <#> Q('w7')) > 0$$,
	$$t WHERE words <#> Q('w7 x3') <= -5.5$$,
	$$t WHERE words <#> Q('w7 w8') < 0 AND words <#> Q('x3 x4') < 0$$,
	$$t WHERE words <#> Q('w7') < 0 AND g = 9$$,
	$$(SELECT FROM t WHERE words <#> Q('w7') < 0 GROUP BY g) facet$$,
	$$(SELECT count(*) OVER () FROM t, Q('w7') q WHERE words <#> q < 0
		ORDER BY words <#> q LIMIT 9) page WHERE count = 60$$,
	$$unnest('{w7,w8,none}'::text[]) word LEFT JOIN t ON words <#> Q(word) < 0$$,
	$$parts WHERE words <#> Q('w7') < 0$$,
	$$parts, Q('w7') q WHERE words <#> q < 0$$,
	$$t WHERE to_tsvector('simple', body) <#> Q('x3') < 0 AND name IN ('n1', 'n2')$$,
	-- these need other rows, lack a key, or have a better plan
	$$t WHERE words <#> Q('w7') <= 0$$,
	$$t WHERE words <#> Q('w7') > -1$$,
	$$t WHERE -(words <#> Q('w7')) < 0$$,
	$$t WHERE to_tsvector('simple', body) <#> Q('x3') < 0$$,
	$$t WHERE words ?| Q('w7')$$,
	$$t WHERE words <#> Q('w7') < 0 AND id = 207$$,
	$$(SELECT FROM t WHERE words <#> Q('w7') < 0 ORDER BY words <#> Q('w7') LIMIT 9) page$$]) form,
	try('SELECT count(*) FROM ' || form);
TABLE outcomes;

-- A bitmap that has lost its rows is rechecked.
SET work_mem = '64kB';
SELECT jsonb_path_query_first(plan_of($$SELECT FROM t
	WHERE words <#> bm25_prefix_query('plain', 'simple', 'w1') < 0$$),
	'$."Rows Removed by Index Recheck" > 0') AS is_lossy;
SELECT bool_and(is_right) FROM outcomes;
RESET work_mem;

-- A generic plan has the bitmap, too.
SET plan_cache_mode = force_generic_plan;
PREPARE total (text) AS
	SELECT count(*) FROM t WHERE words <#> bm25_query('plain', 'simple', $1) < 0;
SELECT rows_removed(plan_of($$EXECUTE total ('w7')$$));
EXECUTE total ('w7');
EXECUTE total (NULL);

DROP SCHEMA bm25_counts CASCADE;
