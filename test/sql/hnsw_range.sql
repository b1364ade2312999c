-- Rows within a distance: exact, unless hnswc.range_scan is on and an index scan for few rows is
-- cheaper.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
SET max_parallel_workers_per_gather = 0;
SET jit = off;
SET hnsw.ef_search = 200;
CREATE TABLE item (id int PRIMARY KEY, created int, v vector(32), w vector(32) NOT NULL);
INSERT INTO item SELECT i, hashint4(i), CASE WHEN i % 100 <> 0 THEN v END, v
	FROM (SELECT i, test_vector(i, 32) AS v FROM generate_series(1, 5000) i) s;
UPDATE item SET w = array_fill(0, ARRAY[32])::vector WHERE id = 200;
CREATE INDEX item_l2 ON item USING hnsw (v vector_l2_ops);
CREATE INDEX item_cosine ON item USING hnsw (w vector_cosine_ops);
CREATE TABLE asked AS SELECT id, v FROM item WHERE id BETWEEN 1 AND 20;
VACUUM ANALYZE item, asked;
CREATE FUNCTION target() RETURNS vector LANGUAGE sql STABLE COST 0.0001
	AS $$ SELECT v FROM item WHERE id = 77 $$;
CREATE FUNCTION ask(query text, OUT off text, OUT "on" text, OUT n bigint, OUT is_right boolean)
LANGUAGE plpgsql AS $$
DECLARE
	line text;
	hash text;
	expected text;
BEGIN
	query := replace(query, '$', format('%L::vector', target()));
	FOR line IN EXECUTE 'EXPLAIN ' || query LOOP
		off := coalesce(off, substring(line FROM '(?:Index Scan|Seq Scan)(?=.* on item)'));
	END LOOP;
	EXECUTE 'SELECT count(*), md5(string_agg(x::text, '' '' ORDER BY x::text)) FROM ('
		|| query || ') x' INTO n, expected;
	PERFORM set_config('hnswc.range_scan', 'on', true);
	FOR line IN EXECUTE 'EXPLAIN ' || query LOOP
		"on" := coalesce("on", substring(line FROM '(?:Index Scan|Seq Scan)(?=.* on item)'));
	END LOOP;
	EXECUTE 'SELECT md5(string_agg(x::text, '' '' ORDER BY x::text)) FROM (' || query || ') x'
		INTO hash;
	PERFORM set_config('hnswc.range_scan', 'off', true);
	is_right := hash IS NOT DISTINCT FROM expected;
END $$;
CREATE FUNCTION ask_all(queries text[])
RETURNS TABLE (query text, off text, "on" text, n bigint, is_right boolean) LANGUAGE sql AS $$
	SELECT query, a.* FROM unnest(queries) query, ask(query) a
$$;
SHOW hnswc.range_scan;
SELECT * FROM ask_all(ARRAY[
	'SELECT id FROM item WHERE v <-> $ < 1', 'SELECT count(*) FROM item WHERE v <-> $ <= 1.2',
	'SELECT count(*) FROM item WHERE 1 / (1 + (v <-> $)) > 0.5 AND id > 100',
	'SELECT id FROM item WHERE v <-> $ < 1 ORDER BY created DESC LIMIT 3',
	'SELECT id FROM item WHERE v <-> $ < 1 ORDER BY v <-> $',
	'SELECT id FROM item WHERE l2_distance($, v) < 1 ORDER BY v <-> $, id',
	'SELECT EXISTS (SELECT 1 FROM item WHERE v <-> $ < 0.1)',
	'SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM item WHERE v <-> $ < 0.1 AND id <> 77)',
	'SELECT id FROM asked a WHERE EXISTS '
		'(SELECT 1 FROM item i WHERE i.v <-> a.v < 0.8 AND i.id <> a.id)',
	'SELECT id FROM asked a WHERE NOT EXISTS '
		'(SELECT 1 FROM item i WHERE a.v <-> i.v < 0.8 AND i.id <> a.id)',
	'SELECT a.id, i.id FROM asked a JOIN item i ON i.v <-> a.v < 0.9',
	'SELECT a.id, i.id FROM asked a LEFT JOIN item i ON 1 - (i.v <-> a.v) > 0.1 AND i.id <> a.id',
	'SELECT id, (SELECT count(*) FROM item i WHERE i.v <-> a.v < 1) FROM asked a',
	'SELECT id, count(*) OVER () FROM item WHERE v <-> $ < 1',
	'SELECT created % 2, count(*) FROM item WHERE v <-> $ < 1 GROUP BY 1',
	'SELECT DISTINCT created % 3 FROM item WHERE v <-> $ BETWEEN 0 AND 1',
	'WITH near AS MATERIALIZED (SELECT id FROM item WHERE v <-> target() < 1) '
		'SELECT count(*) FROM near',
	'SELECT count(*) FROM item WHERE w <=> $ < 0.02 AND id <> 200']);
-- many rows within the distance, conditions that are not an upper limit, and passing rows that are
-- not in the index
SELECT * FROM ask_all(ARRAY[
	'SELECT count(*) FROM item WHERE v <-> $ < 6', 'SELECT count(*) FROM item WHERE v <-> $ > 6',
	'SELECT count(*) FROM item WHERE NOT v <-> $ < 6',
	'SELECT count(*) FROM item WHERE v <-> $ < 1 OR id = 3',
	'SELECT count(*) FROM item WHERE (v <-> $ < 1) IS NOT FALSE',
	'SELECT count(*) FROM item WHERE coalesce(v <-> $, 0) < 1',
	'SELECT count(*) FROM item WHERE 1 - (w <=> $) > 0.98']);
-- iterative_scan = off and max_scan_tuples are for queries with a LIMIT
SET hnsw.ef_search = 5;
SET hnsw.iterative_scan = off;
SELECT * FROM ask('SELECT id FROM item WHERE v <-> $ < 1.3');
RESET hnsw.iterative_scan;
SET hnsw.max_scan_tuples = 1;
SELECT * FROM ask('SELECT id FROM item WHERE v <-> $ < 1.3');
RESET hnsw.max_scan_tuples;
SET hnsw.ef_search = 200;
-- INSERT, UPDATE and DELETE
BEGIN;
SET LOCAL hnswc.range_scan = on;
EXPLAIN (COSTS OFF) DELETE FROM item WHERE v <-> target() < 0.9;
DELETE FROM item WHERE v <-> target() < 0.9;
SELECT count(*) FROM item WHERE v <-> (SELECT v FROM item WHERE id = 78) < 0.9;
ROLLBACK;
-- prepared statements with generic plans; the setting counts when the query is planned
PREPARE near(vector, float8) AS SELECT count(*) FROM item WHERE v <-> $1 < $2;
SET plan_cache_mode = force_generic_plan;
SET hnswc.range_scan = on;
EXPLAIN (COSTS OFF) EXECUTE near(NULL, 1);
EXECUTE near(target(), 1);
EXECUTE near(target(), NULL);
EXECUTE near(NULL, 1);
RESET plan_cache_mode;
SELECT count(*) FROM item WHERE v <-> '[1,2,3]' < 1;
-- not used if the rewriting of queries or index scans are off
SET hnswc.rewrite = off;
EXPLAIN (COSTS OFF) SELECT count(*) FROM item WHERE v <-> target() < 1;
RESET hnswc.rewrite;
SET enable_indexscan = off;
EXPLAIN (COSTS OFF) SELECT count(*) FROM item WHERE v <-> target() < 1;
-- the estimated cost does not tell whether row-level security hides a row near a vector
RESET enable_indexscan;
CREATE FUNCTION estimate(near vector) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	line text;
BEGIN
	EXECUTE format('EXPLAIN SELECT id FROM item WHERE v <-> %L < 0.01', near) INTO line;
	RETURN line;
END $$;
CREATE ROLE hnsw_range_role;
GRANT SELECT ON item TO hnsw_range_role;
ALTER TABLE item ENABLE ROW LEVEL SECURITY;
CREATE POLICY hidden ON item USING (created = 0);
SELECT target() AS there, target() + array_fill(0.1, ARRAY[32])::vector AS elsewhere \gset
SELECT estimate(:'there') = estimate(:'elsewhere') AS same;
SET ROLE hnsw_range_role;
SELECT estimate(:'there') = estimate(:'elsewhere') AS same;
RESET ROLE;
RESET hnswc.range_scan;
-- a table of which one partition is read, and two
CREATE TABLE parts (id int, v vector(32)) PARTITION BY RANGE (id);
CREATE TABLE item_low PARTITION OF parts FOR VALUES FROM (0) TO (2500);
CREATE TABLE item_high PARTITION OF parts DEFAULT;
INSERT INTO parts SELECT id, v FROM item;
CREATE INDEX ON parts USING hnsw (v vector_l2_ops);
ANALYZE parts;
SELECT * FROM ask_all(ARRAY['SELECT id FROM parts WHERE v <-> $ < 1 AND id BETWEEN 1 AND 2000',
	'SELECT id FROM parts WHERE v <-> $ < 1']);
DROP TABLE item, asked, parts;
DROP ROLE hnsw_range_role;
DROP FUNCTION estimate;
DROP FUNCTION target, ask, ask_all, test_vector;
