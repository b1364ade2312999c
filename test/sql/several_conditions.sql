-- Each indexed condition is a source of TIDs, and a scan chooses among them before it searches.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
\i :plan_of
\set noise :srcdir '/include/noise.sql'
\i :noise
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
SET jit = off;
-- The first pages have few rows, so that the TID sets of `at` and the others differ in width.
CREATE TABLE t WITH (autovacuum_enabled = off) AS
	SELECT i AS at, abs(hashint4(i)) % 10 AS a, abs(hashint4(-i)) % 10 AS b,
		jsonb_build_object('c', abs(hashint4(i * 3)) % 100, 'd', abs(hashint4(i * 5)) % 2) AS meta,
		noise(i)::vector(16) AS v, repeat('x', (i < 1000)::int * 1000) AS filler
	FROM generate_series(1, 20000) i;
CREATE INDEX ON t (at);
CREATE INDEX ON t (a);
CREATE INDEX ON t (b);
CREATE INDEX ON t USING gin (meta jsonb_path_ops);
CREATE INDEX t_v ON t USING hnsw (v vector_l2_ops);
VACUUM ANALYZE t;
-- Returns whether a search is exact, its strategy, and the indexes that it has read to their end.
CREATE FUNCTION outcome(filter text, arguments text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	query text := 'SELECT array_agg(at) FROM
		(SELECT at FROM t WHERE %s ORDER BY (v <-> noise(0)) %s LIMIT 10) s';
	execution text := format('(%s)', arguments);
	found int[];
	exact int[];
	plan jsonb;
BEGIN
	EXECUTE 'PREPARE exact (int, int) AS ' || format(query, filter, '+ 0 * at');
	EXECUTE 'PREPARE search (int, int) AS ' || format(query, filter, '');
	EXECUTE 'EXECUTE exact ' || execution INTO exact;
	EXECUTE 'EXECUTE search ' || execution INTO found;
	plan := jsonb_path_query_first(plan_of('EXECUTE search ' || execution),
		'strict $.** ? (exists(@."Bitmap Rows"))');
	DEALLOCATE exact;
	DEALLOCATE search;
	RETURN concat_ws(', ', CASE WHEN found IS NOT DISTINCT FROM exact THEN 'exact' ELSE 'WRONG' END,
		plan ->> 'Strategy', (plan ->> 'Bitmap Rows') || ' TIDs',
		CASE WHEN plan ->> 'Strategy' = 'bitmap' THEN (plan ->> 'Nodes Visited') || ' ranked' END);
END $$;
CREATE VIEW outcomes AS SELECT filter, outcome(filter, arguments) FROM (VALUES
	('a = $1 AND b = $2', '1, 2'),
	('a = $1 AND at < $2', '1, 2000'),
	('at > $1 AND b = $2', '18000, 2'),
	('at > $1 AND $2 = 0', '19000, 0'),
	('at > $1 AND at < $2', '2000, 18000'),
	('a = $1 AND b = $2 AND meta @> ''{"d": 1}''', '1, 2'),
	('meta @> jsonb_build_object(''c'', $1) AND $2 = 0', '7, 0'),
	('meta @> jsonb_build_object(''d'', $1) AND $2 = 0', '1, 0'),
	('a = $1 AND (b = $2 OR at < 0)', '1, 2'),
	('a = $1 AND b = $2', '1, 11')) f (filter, arguments);
SET hnswc.filtered_scan = force;
SET plan_cache_mode = force_custom_plan;
CREATE TABLE custom AS TABLE outcomes;
TABLE custom;
-- a generic plan does the same
SET plan_cache_mode = force_generic_plan;
TABLE outcomes EXCEPT TABLE custom;
RESET plan_cache_mode;

-- Two bitmaps, of which one is lossy. The other's rows still have to pass its condition.
CREATE INDEX t_at ON t USING brin (at) WITH (pages_per_range = 8);
DROP INDEX t_at_idx;
SELECT outcome('a = $1 AND at BETWEEN $2 AND 5100', '1, 5000');

-- If hardly any row passes the rest of the filter, few are tested before all are.
SELECT (plan ->> 'Rows Reranked')::int < 20, buffers(plan) < 4000
FROM jsonb_path_query_first(
	plan_of('SELECT FROM t WHERE a = 1 AND at % 2000 = 0 ORDER BY v <-> noise(0) LIMIT 10'),
	'strict $.** ? (exists(@."Bitmap Rows"))') plan;

-- A rescan keeps the intersection, unless a parameter of one of its sources has changed.
SELECT count(*), bool_and(found = exact) FROM generate_series(1, 3) n, generate_series(1, 3) q,
	LATERAL (SELECT
		ARRAY(SELECT at FROM t WHERE a = 1 AND b = n ORDER BY v <-> noise(-q) LIMIT 10) AS found,
		ARRAY(SELECT at FROM t WHERE a = 1 AND b = n ORDER BY (v <-> noise(-q)) + 0 * at LIMIT 10)
			AS exact) s;
RESET hnswc.filtered_scan;

-- The pre-filter subplan of a join finds the documents by their index, although that saves little.
CREATE TABLE docs AS SELECT i AS at, abs(hashint4(i)) % 30 AS owner
	FROM generate_series(1, 20000) i;
CREATE UNIQUE INDEX ON docs (at);
CREATE INDEX ON docs (owner);
CREATE INDEX ON t (at);
VACUUM ANALYZE docs;
SELECT searched(plan), plan @? 'strict $.** ? (@."Node Type" == "Seq Scan")'
FROM plan_of('SELECT FROM t JOIN docs USING (at) WHERE owner = 7 ORDER BY v <-> noise(0) LIMIT 10')
	plan;

DROP VIEW outcomes;
DROP TABLE t, custom, docs;
DROP FUNCTION outcome, plan_of, buffers, rows_removed, searched, noise;
