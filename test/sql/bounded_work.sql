-- The work of searches with key columns, and the size of an index, follow what the query needs.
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

-- Of the rows that still wait for their vectors, only those that fill the LIMIT are read.
CREATE TABLE t AS SELECT i AS id, i % 2 AS k, repeat('x', 200) AS body,
		CASE WHEN i < 10 THEN ARRAY[i, 1] WHEN i < 14 THEN '{0,0}' END::vector::sparsevec(2) AS s,
		CASE WHEN i < 10 THEN ARRAY[i, 1] WHEN i < 14 THEN '{0,0}' END::vector(2) AS v
	FROM generate_series(1, 20000) i;
ANALYZE t;
CREATE FUNCTION filled(method text, name text, type text, OUT has_few_buffers bool, OUT rows text)
LANGUAGE plpgsql SET enable_sort = off AS $$
DECLARE
	query text := format('SELECT id, %s AS vector FROM t WHERE k = 1 ORDER BY %1$s <=> %L LIMIT ',
		name, CASE type WHEN 'vector' THEN '[1,1]' ELSE '{1:1,2:1}/2' END);
BEGIN
	EXECUTE format('CREATE INDEX i ON t USING %s (k, %s %s_cosine_ops)', method, name, type);
	has_few_buffers := buffers(plan_of(query || 10)) < 100;
	EXECUTE format('SELECT concat_ws('', '', count(*), count(DISTINCT id), count(vector))
		FROM (%s 3000) s', query) INTO rows;
	DROP INDEX i;
END $$;
SELECT method, filled.* FROM (VALUES ('hnsw', 'v', 'vector'), ('ivfflat', 'v', 'vector'),
	('inverted', 's', 'sparsevec')) kinds (method, name, type), filled(method, name, type);
DROP TABLE t;

-- Lists on two key columns cost no more than the keys that exist.
CREATE TABLE t AS SELECT i % 10 AS a, nullif(i % 7, 6) AS b, ARRAY[i]::vector(1) AS v
	FROM generate_series(1, 700) i;
CREATE INDEX ON t USING hnsw (a, b, v vector_l2_ops);
ANALYZE t;
SET enable_sort = off;
\set search 'SELECT v FROM t WHERE a = ANY (ARRAY(SELECT generate_series(3, 500)))'
\set search :search ' AND b = ANY (ARRAY(SELECT generate_series(4, 500))) ORDER BY v <-> ''[0]'''
SELECT buffers(plan_of(:'search' || ' LIMIT 5')) < 1000, searched(plan_of(:'search' || ' LIMIT 5'));
SELECT ARRAY(:search LIMIT 700) = ARRAY(SELECT v FROM t WHERE a >= 3 AND b >= 4 ORDER BY v);
DROP TABLE t;

-- Equal vectors do not fill the memory.
CREATE TABLE t AS SELECT i AS id, 1 AS k,
		CASE WHEN i % 100 = 0 THEN ARRAY[5 + i, 1] ELSE '{1,2}' END::vector(2) AS v
	FROM generate_series(1, 40000) i;
CREATE INDEX ON t USING ivfflat (k, v);
ANALYZE t;
BEGIN;
SET LOCAL work_mem = '256kB';
DECLARE found CURSOR FOR SELECT v FROM t WHERE k = 1 ORDER BY v <-> '[1,1]' LIMIT 10;
FETCH 1 FROM found;
SELECT sum(total_bytes) < 2 ^ 20 FROM pg_backend_memory_contexts WHERE name ~ '^(hnsw|ivf)';
SELECT count(*), count(DISTINCT id), max(v::text) FROM (
	SELECT * FROM t WHERE k = 1 ORDER BY v <-> '[1,1]' LIMIT 39601) s;
COMMIT;
DROP TABLE t;

-- A build gives distant tenants their own centroids, so that a search reads few of their rows.
CREATE TABLE t AS SELECT i AS id, i % 4 AS k, repeat('x', 500) AS body,
		(noise(i) + noise(-1 - i % 4) * array_fill(100, '{16}')::vector)::vector(16) AS v
	FROM generate_series(1, 8000) i;
ANALYZE t;
CREATE FUNCTION far(options text, OUT has_few_buffers bool, OUT is_exact bool, OUT rows bigint)
LANGUAGE plpgsql AS $$
DECLARE
	query text := format('SELECT id FROM t WHERE k = 1 ORDER BY v <-> %L LIMIT 10',
		noise(0) + noise(-2) * array_fill(100, '{16}')::vector);
BEGIN
	EXECUTE format('CREATE INDEX i ON t USING ivfflat (k, v) INCLUDE (id) WITH (%s)', options);
	has_few_buffers := buffers(plan_of(query)) < 800;
	EXECUTE format('SELECT ARRAY(%s) = (ARRAY(%s))[:10]', query, query || '0000')
		INTO is_exact;
	SELECT index_rows INTO rows FROM hnswc_check('i', true);
	DROP INDEX i;
END $$;
SELECT options, far.* FROM unnest(ARRAY['bits = 4', 'bits = 4, rerank = index']) options,
	far(options);
DROP TABLE t;

-- An update that keeps the vector adds no element, even if a new centroid is nearer to it.
CREATE TABLE t WITH (autovacuum_enabled = off) AS SELECT i AS id, 0 AS n,
		ARRAY(SELECT (1 + i % 10) * (j % 7 + hashint4(i * 256 + j) / 2 ^ 33)
			FROM generate_series(1, 256) j)::vector(256) AS v
	FROM generate_series(1, 1000) i;
CREATE INDEX ON t (n);
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
UPDATE t SET n = 1;
SELECT details['elements'] FROM hnswc_stats('i');
DROP TABLE t;
DROP FUNCTION filled, far, noise;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
