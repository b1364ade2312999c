-- An OR of conditions on one key column selects keys, as IN does.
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
CREATE TYPE mood AS ENUM ('sad', 'fine', 'glad');
CREATE TABLE t AS SELECT i AS id, nullif(i % 200, 0) AS k, nullif(i % 200, 0)::varchar AS name,
	(enum_range(NULL::mood))[i / 200 % 4] AS mood, noise(i)::vector(16) AS v,
	noise(i)::sparsevec(16) AS s FROM generate_series(1, 4000) i;
ANALYZE t;
-- Returns whether a search is exact, and whether it reads the index for only the wanted keys.
CREATE FUNCTION outcome(method text, keys text, filter text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	distance text := CASE method WHEN 'inverted' THEN 's <#> noise(0)::sparsevec'
		ELSE 'v <-> noise(0)' END;
	query text := 'SELECT array_agg(id ORDER BY id) FROM
		(SELECT id FROM t WHERE %s ORDER BY (%s) %s LIMIT 100) s';
	found int[];
	exact int[];
	plan jsonb;
BEGIN
	EXECUTE format('CREATE INDEX i ON t USING %s (%s, %s)', method, keys,
		CASE method WHEN 'inverted' THEN 's' ELSE 'v vector_l2_ops' END);
	EXECUTE 'PREPARE exact (int, text) AS ' || format(query, filter, distance, '+ 0 * id');
	EXECUTE 'PREPARE search (int, text) AS ' || format(query, filter, distance, '');
	EXECUTE 'EXECUTE exact (7, NULL)' INTO exact;
	EXECUTE 'EXECUTE search (7, NULL)' INTO found;
	plan := plan_of('EXECUTE search (7, NULL)');
	DEALLOCATE exact;
	DEALLOCATE search;
	DROP INDEX i;
	RETURN CASE WHEN found IS DISTINCT FROM exact THEN 'WRONG'
		WHEN searched(plan) = 'none' THEN 'table'
		ELSE format('%s of %s', cardinality(found), cardinality(found) + rows_removed(plan)) END;
END $$;
SET plan_cache_mode = force_generic_plan;
SET enable_sort = off;
SELECT filter, outcome('hnsw', keys, filter), outcome('ivfflat', keys, filter),
	outcome('inverted', keys, filter)
FROM (VALUES
	('k', 'k = $1 OR k IS NULL'),
	('k', 'k IS NULL OR $1::int8 = k'),
	('k', 'k IN (1, 2) OR k = $1 OR k = 1'),
	('k', 'k = $2::int OR k IS NULL'),
	('k', '(k = $1 OR k IS NULL) AND (k = $1 OR id < 1000)'),
	('name', 'name = $1::text OR name IS NULL'),
	('name', 'name = $2 OR name = ''8'''),
	('k, mood', '(k = $1 OR k IS NULL) AND mood = ''sad'''),
	('k, mood', 'k = $1 AND (mood = ''sad'' OR mood IS NULL)'),
	('(k % 100)', 'k % 100 = $1 OR k % 100 IS NULL'),
	-- these stay with the filter
	('k', 'k = $1 OR id = 8'),
	('k', 'k = $1 OR k = 9 / ($1 - 6)')) f (keys, filter);
RESET enable_sort;
RESET plan_cache_mode;

-- Each rescan evaluates the keys again.
CREATE INDEX i ON t USING hnsw (k, v vector_l2_ops);
SELECT n, ARRAY(SELECT DISTINCT k FROM (SELECT k FROM t WHERE k = n OR k IS NULL
	ORDER BY v <-> noise(0) LIMIT 30) s ORDER BY k) FROM unnest('{1,2,NULL}'::int[]) n;

-- A policy may have the OR.
CREATE ROLE regress_key_unions;
GRANT SELECT ON t TO regress_key_unions;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON t USING (k = current_setting('test.k')::int OR k IS NULL);
SET test.k = 7;
SET ROLE regress_key_unions;
SELECT searched(plan), rows_removed(plan)
FROM plan_of('SELECT FROM t ORDER BY v <-> noise(0) LIMIT 10') plan;
SELECT k, count(*) FROM (SELECT k FROM t ORDER BY v <-> noise(0) LIMIT 100) s GROUP BY k ORDER BY k;
RESET ROLE;

-- A count of keyword matches reads a bitmap for each arm.
CREATE TABLE notes AS SELECT k, to_tsvector('simple', 'w' || id % 3) AS words FROM t;
CREATE INDEX ON notes USING inverted (k, words);
ANALYZE notes;
PREPARE total AS SELECT count(*) FROM notes
	WHERE (k = 7 OR k IS NULL) AND words <#> bm25_query('notes', 'simple', 'w1') < 0;
EXECUTE total;
SELECT plan_of('EXECUTE total') @? 'strict $.** ? (@."Node Type" == "BitmapOr")';

DROP TABLE t, notes;
DROP TYPE mood;
DROP ROLE regress_key_unions;
DROP FUNCTION outcome, plan_of, buffers, rows_removed, searched, noise;
