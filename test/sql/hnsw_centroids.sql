-- A graph appends centroids as its rows need them. test/t/016_model_change.pl measures the gain.
SET client_min_messages = warning;
SET enable_seqscan = off;
SET max_parallel_maintenance_workers = 0;

-- The vectors of a model share a direction. With another centroid, their drift is above 0.9.
CREATE FUNCTION shifted(i int, model int DEFAULT 1, dims int DEFAULT 16) RETURNS vector
	LANGUAGE sql IMMUTABLE RETURN ARRAY(SELECT hashint4(i * 2003 + j) / 2 ^ 31 + 4 * sin(j * model)
		FROM generate_series(1, dims) j)::vector;
-- Checks an index, and describes it.
CREATE FUNCTION state(index regclass) RETURNS text LANGUAGE sql AS $$
	SELECT concat_ws(', ', 'version ' || format_version, (s.details ->> 'elements') || ' elements',
		(s.details ->> 'centroids') || ' centroids', CASE WHEN reindex THEN 'needs a REINDEX' END,
		CASE WHEN s.details['drift']::float < 0.6 THEN 'centered' END)
	FROM hnswc_check(index, true, 10), hnswc_stats(index, true) s $$;
CREATE TABLE t (id int, tenant int, v vector(16));
CREATE PROCEDURE add(first int, last int, model int DEFAULT 1) LANGUAGE sql
	AS 'INSERT INTO t SELECT i, i % 3, shifted(i, model) FROM generate_series(first, last) i';

-- All types and metrics. Three have no centroids.
CREATE INDEX t_01_l2 ON t USING hnsw (v vector_l2_ops);
CREATE INDEX t_02_ip ON t USING hnsw (v vector_ip_ops);
CREATE INDEX t_03_cosine ON t USING hnsw (v vector_cosine_ops) WITH (bits = 4, rerank = index);
CREATE INDEX t_04_halfvec ON t USING hnsw ((v::halfvec(16)) halfvec_cosine_ops);
CREATE INDEX t_05_keys ON t USING hnsw (tenant, v vector_l2_ops) WITH (m = 4);
CREATE FUNCTION times_4(v vector) RETURNS vector LANGUAGE sql IMMUTABLE RETURN v || v || v || v;
CREATE INDEX t_06_one_bit ON t USING hnsw ((times_4(times_4(v))::vector(256)) vector_l2_ops)
	WITH (rerank = table);
CREATE FUNCTION bytes(v vector) RETURNS int8vec LANGUAGE sql IMMUTABLE
	RETURN ARRAY(SELECT round(10 * x)::int FROM unnest(v::real[]) x)::int8vec;
CREATE INDEX t_07_int8vec ON t USING hnsw ((bytes(v)::int8vec(16)) int8vec_l2_ops) WITH (bits = 4);
CREATE INDEX t_08_l1 ON t USING hnsw (v vector_l1_ops);
CREATE INDEX t_09_exact ON t USING hnsw (v vector_l2_ops) WITH (bits = 32);
CREATE INDEX t_10_bit ON t USING hnsw ((id::bit(16)) bit_hamming_ops);
CREATE INDEX t_11_sparsevec ON t USING hnsw ((v::sparsevec(16)) sparsevec_l2_ops);
CREATE INDEX t_12_int8vec ON t USING hnsw ((bytes(v)::int8vec(16)) int8vec_l2_ops)
	WITH (bits = 4, rerank = table);
CREATE VIEW states AS SELECT index, state(index) FROM hnswc_indexes()
	WHERE table_name = 't'::regclass ORDER BY index::text;
-- an empty index has the meta page, the parameters and, with keys, their root
SELECT max(bytes) / current_setting('block_size')::int AS pages FROM hnswc_indexes()
	WHERE table_name = 't'::regclass;
-- the centroids are zero twice, and the mean of each model
CALL add(1, 100);
DELETE FROM t;
VACUUM t;
CALL add(1, 400, 2);
TABLE states;
DROP TABLE t CASCADE;

CREATE TABLE t (id int, tenant int, v vector(16));
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);

-- Cursors go on after centroids are appended, also if they begin or restart only then.
CALL add(1, 20);
BEGIN;
DECLARE begun CURSOR FOR SELECT id FROM t ORDER BY v <-> shifted(7) LIMIT 1000;
DECLARE waiting CURSOR FOR SELECT id FROM t ORDER BY v <-> shifted(7) LIMIT 3;
DECLARE restarting CURSOR FOR
	SELECT (SELECT id FROM t ORDER BY v <-> shifted(i) LIMIT 1) FROM unnest('{5,6,7}'::int[]) i;
FETCH 3 FROM begun;
FETCH restarting;
CALL add(21, 600);
FETCH ALL FROM waiting;
FETCH ALL FROM restarting;
MOVE ALL FROM begun;
\echo :ROW_COUNT
-- the centroids stay if their transaction is rolled back
ROLLBACK;
SELECT state('i');

-- An unchanged vector joins its element, even if another centroid is nearer by now.
INSERT INTO t TABLE t;
SELECT details['elements']::int AS elements FROM hnswc_stats('i');

-- TRUNCATE and REINDEX begin again. Equal rows do not vote.
TRUNCATE t;
SELECT state('i');
CALL add(1, 300);
REINDEX INDEX i;
INSERT INTO t SELECT 0, 0, shifted(0, 2) FROM generate_series(1, 100);
SELECT state('i');
-- A build of a few rows makes no centroid of them.
TRUNCATE t;
CALL add(1, 5);
REINDEX INDEX i;
SELECT state('i');

-- Documents with similar chunks do not fill the list.
INSERT INTO t SELECT i, 0, shifted(i, i / 100) FROM generate_series(100, 2000) i;
SELECT details['centroids']::int < 8 AS few FROM hnswc_stats('i');
DROP TABLE t;

-- Rows far from the origin get copies, and are found. After a build they need none.
CREATE TEMP TABLE t (v vector(64));
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
INSERT INTO t SELECT shifted(i, 0, 64) + array_fill(1e4, '{64}')::vector
	FROM generate_series(1, 200) i;
SELECT state('i'), details['vector_bytes'] AS vector_bytes FROM hnswc_stats('i');
SELECT count(*) AS missed FROM t q WHERE (SELECT v <-> q.v FROM t ORDER BY 1 LIMIT 1) > 0;
REINDEX INDEX i;
SELECT state('i'), details['vector_bytes'] AS vector_bytes FROM hnswc_stats('i');
-- Later rows around the origin take zero at once.
INSERT INTO t SELECT shifted(i, 0, 64) FROM generate_series(1, 200) i;
SELECT state('i'), details['vector_bytes'] AS vector_bytes FROM hnswc_stats('i');

-- After a made-up row, far rows get copies. Among precise codes, the first ones would be missed.
TRUNCATE t;
INSERT INTO t SELECT shifted(i, 0, 64) + array_fill(100 * sign(i), '{64}')::vector
	FROM generate_series(0, 1000) i;
SELECT state('i'), count(*) AS missed FROM (TABLE t OFFSET 1 LIMIT 150) q
	WHERE (SELECT v <-> q.v FROM t ORDER BY 1 LIMIT 1) > 0;

-- A small table whose vectors change reuses its slots, and so needs no REINDEX.
TRUNCATE t;
INSERT INTO t SELECT shifted(i, 0, 64) FROM generate_series(1, 200) i;
\set ECHO none
SELECT format('UPDATE t SET v = shifted(hashtext(v::text) %% 1000000, 0, 64) WHERE ctid IN
	(SELECT ctid FROM t ORDER BY hashtext(v::text || %s) LIMIT 90)', round), 'VACUUM t'
FROM generate_series(1, 8) round \gexec
\set ECHO all
SELECT state('i');
DROP TABLE t;

-- The random sample of this build misses the few blocks that have vectors.
CREATE TABLE t (padding char(1000), v vector(1536));
INSERT INTO t SELECT NULL, shifted(i, 1, 1536) FROM generate_series(1, 100) i;
ALTER TABLE t SET (fillfactor = 10);
INSERT INTO t SELECT '' FROM generate_series(1, 3000);
SET maintenance_work_mem = '1MB';
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
SELECT state('i');
DROP TABLE t;
DROP ROUTINE add, bytes, shifted, state, times_4;
