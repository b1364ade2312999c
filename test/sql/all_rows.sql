-- An index changes which near rows are found, but not how many rows a query returns.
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
CREATE TABLE t AS SELECT i AS id, noise(i)::vector(16) AS v FROM generate_series(1, 4000) i;
CREATE INDEX ON t USING hnsw (v vector_cosine_ops) WITH (m = 4, ef_construction = 10);
ANALYZE t;

-- A cursor without a LIMIT may be read to its end.
CREATE FUNCTION fetched(query text) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
	rows refcursor := 'rows';
	one record;
	n int := 0;
BEGIN
	EXECUTE 'DECLARE rows NO SCROLL CURSOR FOR '
		|| replace(query, '#', format('v <=> %L', noise(0)));
	LOOP
		FETCH rows INTO one;
		EXIT WHEN NOT FOUND;
		n := n + 1;
	END LOOP;
	CLOSE rows;
	RETURN n;
END $$;
CREATE VIEW cursors AS SELECT query, fetched(query) FROM unnest(ARRAY[
	'SELECT id FROM t ORDER BY #',
	'SELECT id FROM t ORDER BY # LIMIT ALL',
	'SELECT id FROM t ORDER BY # OFFSET 1000',
	'SELECT id FROM t WHERE id % 2 = 0 ORDER BY #, id',
	'SELECT id FROM (SELECT id FROM t ORDER BY #) s',
	'SELECT id FROM t ORDER BY (#) * CASE WHEN id < 9 THEN 0.9 ELSE 1 END LIMIT ALL',
	'SELECT id FROM t ORDER BY # LIMIT 30']) query;
TABLE cursors;
SET enable_seqscan = off;
TABLE cursors;
SET enable_sort = off;
SET cursor_tuple_fraction = 1;
TABLE cursors;
RESET enable_seqscan;
RESET enable_sort;
RESET cursor_tuple_fraction;
INSERT INTO t VALUES (4002, NULL);
TABLE cursors;
SELECT searched(plan_of($$DECLARE c CURSOR FOR
	SELECT id FROM t ORDER BY v <=> (SELECT noise(0)) LIMIT 30$$));

-- A rewritten search ignores the settings that end a scan early, also if there are workers.
CREATE TABLE events AS SELECT i AS id, 1 + i % 4000 AS item FROM generate_series(0, 7999) i;
ANALYZE events;
BEGIN;
SET LOCAL hnsw.iterative_scan = off;
SET LOCAL enable_sort = off;
SET LOCAL parallel_leader_participation = off;
SET LOCAL parallel_setup_cost = 0;
ALTER TABLE events SET (parallel_workers = 2);
SELECT count(*) FROM events WHERE id < 0 OR item IN (
	SELECT id FROM t ORDER BY round((v <=> array_fill(1, '{16}')::vector)::numeric, 4) LIMIT 500);
ROLLBACK;
DROP TABLE t, events;

-- If the vectors run out, zero vectors and nulls fill the LIMIT. The statistics are from a time
-- when all rows had a vector. "!" would mark a row that fails the predicate.
CREATE FUNCTION is_live(id int) RETURNS bool LANGUAGE plpgsql IMMUTABLE
	AS 'BEGIN RETURN id % 2 = 0; END';
CREATE FUNCTION filled(method text, type text, predicate text, OUT ids text, OUT index text)
RETURNS SETOF record LANGUAGE plpgsql AS $$
DECLARE
	key text;
	query text;
BEGIN
	EXECUTE format('CREATE TABLE t WITH (autovacuum_enabled = off) AS
			SELECT i AS id, ARRAY[i, 1]::vector::%1$s(2) AS v FROM generate_series(1, 4000) i;
		CREATE INDEX ON t USING %2$s (v %1$s_cosine_ops) WHERE %3$s;
		ANALYZE t;
		UPDATE t SET v = CASE WHEN id IN (7, 8) THEN ''[0,0]''::vector END WHERE id > 4',
		type, method, predicate);
	FOREACH key IN ARRAY ARRAY['v <=> #', '1 - (v <=> #) DESC NULLS LAST', 'cosine_distance(v, #)']
	LOOP
		query := format('SELECT CASE WHEN v IS NULL THEN ''none'' WHEN id > 4 THEN ''zero''
				ELSE id::text END || CASE WHEN %1$s THEN '''' ELSE ''!'' END
			FROM t WHERE %1$s ORDER BY %2$s LIMIT 8',
			predicate, replace(key, '#', format('''[0,1]''::vector::%s', type)));
		EXECUTE format('SELECT ARRAY(%s)::text', query) INTO ids;
		index := searched(plan_of(query));
		RETURN NEXT;
	END LOOP;
	DROP TABLE t;
END $$;
SELECT method, predicate, ids, index
FROM (VALUES ('hnsw', 'vector'), ('ivfflat', 'vector'), ('inverted', 'sparsevec')) k (method, type),
	unnest('{true,id % 2 = 0,is_live(id)}'::text[]) predicate, filled(method, type, predicate)
ORDER BY 1, predicate COLLATE "C", 3, 4;

-- An empty or null query fills the LIMIT, although the rows come from two sources.
CREATE TABLE t AS SELECT i AS id, i % 4 AS k,
	format('{%s:1,%s:2}/50', 1 + i % 9, 10 + i % 31)::sparsevec(50) AS v
	FROM generate_series(1, 20000) i;
ANALYZE t;
CREATE INDEX plain ON t USING inverted (v sparsevec_cosine_ops);
SELECT count(*) FROM (SELECT id FROM t WHERE id % 400 = 2 ORDER BY v <=> '{}/50' LIMIT 40) s;
DROP INDEX plain;
CREATE INDEX ON t USING inverted (k, v sparsevec_cosine_ops);
SELECT count(*) FROM (SELECT id FROM t WHERE k = 2 AND id % 400 = 2
	ORDER BY v <=> (SELECT NULL::sparsevec) LIMIT 40) s;
DROP TABLE t;
DROP FUNCTION noise, fetched, is_live, filled CASCADE;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
