-- A graph that is created on few rows is untrained, and finds its centroid when it has 256
-- elements.
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
SET client_min_messages = warning;
SET enable_seqscan = off;
SET max_parallel_maintenance_workers = 0;

-- Vectors that share a direction. With a centroid of zero, their drift would be above 0.9.
CREATE FUNCTION shifted(i int, dims int DEFAULT 16) RETURNS vector LANGUAGE sql IMMUTABLE
	RETURN test_vector(i, dims) + array_fill(3, ARRAY[dims])::vector;
-- Checks an index, and describes it.
CREATE FUNCTION state(index regclass) RETURNS text LANGUAGE sql AS $$
	SELECT format('version %s, %s elements, %s', format_version, s.details['elements'],
		CASE WHEN s.details['untrained']::bool THEN 'untrained'
			WHEN s.details['drift']::float < 0.3 THEN 'centered'
			WHEN s.details ? 'drift' THEN 'not centered' ELSE 'no centroid' END)
	FROM hnswc_check(index, true), hnswc_stats(index, true) s $$;
CREATE TABLE t (id int, tenant int, v vector(16));
CREATE PROCEDURE add(first int, last int) LANGUAGE sql
	AS 'INSERT INTO t SELECT i, i % 3, shifted(i) FROM generate_series(first, last) i';

-- All types and metrics. The last five have no centroid, or cannot keep copies.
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
CREATE VIEW states AS SELECT index, state(index), reindex FROM hnswc_indexes()
	WHERE table_name = 't'::regclass ORDER BY index::text;
-- an empty index has the meta page, the parameters and, with keys, their root
SELECT max(bytes) / current_setting('block_size')::int AS pages FROM hnswc_indexes()
	WHERE table_name = 't'::regclass;
CALL add(1, 255);
TABLE states;
CALL add(256, 256);
TABLE states;
DROP TABLE t CASCADE;

CREATE TABLE t (id int, tenant int, v vector(16));
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
CREATE INDEX ON t (tenant);
-- Returns how many of 20 searches with this filter return exactly the ten nearest rows.
CREATE FUNCTION exact_searches(filter text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	n bigint;
BEGIN
	EXECUTE format('SELECT count(*) FROM generate_series(1, 20) i, shifted(-i) q
		WHERE ARRAY(SELECT id FROM t WHERE %s ORDER BY v <-> q LIMIT 10) =
			(SELECT (array_agg(id ORDER BY v <-> q))[:10] FROM t WHERE %1$s)', filter) INTO n;
	RETURN n;
END $$;

-- Searches of an untrained index are exact, whatever ef_search is.
CALL add(1, 200);
SET hnsw.ef_search = 1;
SELECT exact_searches('true'), exact_searches('tenant = 1'), exact_searches('id % 7 = 0');
RESET hnsw.ef_search;
SELECT id FROM t ORDER BY v <-> shifted(7) LIMIT 1;
SELECT strategy, reranked FROM hnswc_last_scan();
-- so a calibration would promise too much
SELECT hnswc_calibrate('i');

-- Cursors go on after the training, also if they begin or restart only then.
BEGIN;
DECLARE begun CURSOR FOR SELECT id FROM t ORDER BY v <-> shifted(7) LIMIT 1000;
DECLARE waiting CURSOR FOR SELECT id FROM t ORDER BY v <-> shifted(7) LIMIT 3;
DECLARE restarting CURSOR FOR
	SELECT (SELECT id FROM t ORDER BY v <-> shifted(i) LIMIT 1) FROM unnest('{5,6,7}'::int[]) i;
FETCH 3 FROM begun;
FETCH restarting;
CALL add(201, 600);
SELECT state('i');
FETCH ALL FROM waiting;
FETCH ALL FROM restarting;
MOVE ALL FROM begun;
\echo :ROW_COUNT
COMMIT;
SELECT id FROM t ORDER BY v <-> shifted(7) LIMIT 1;
SELECT strategy FROM hnswc_last_scan();

-- The centroid changes only once. TRUNCATE and REINDEX begin again.
DELETE FROM t WHERE id > 10;
VACUUM t;
SELECT details['untrained'] AS untrained FROM hnswc_stats('i');
REINDEX INDEX i;
SELECT state('i');
CALL add(11, 256);
SELECT state('i');
TRUNCATE t;
SELECT state('i');

-- Equal rows share an element, and those that VACUUM has removed do not count.
INSERT INTO t SELECT 0, 0, array_fill(-50, '{16}') FROM generate_series(1, 1000);
SELECT state('i');
REINDEX INDEX i;
SELECT state('i');
CALL add(1, 200);
DELETE FROM t WHERE id > 0;
BEGIN;
CALL add(201, 250);
ROLLBACK;
VACUUM t;
CALL add(1, 254);
SELECT state('i');
-- The training stays if its transaction is rolled back. The far vector is an outlier.
BEGIN;
CALL add(255, 255);
ROLLBACK;
DELETE FROM t WHERE id = 0;
VACUUM t;
SELECT state('i');
-- a row with the vector of one before the training shares its element
INSERT INTO t SELECT * FROM t;
SELECT state('i');

-- A build with enough rows is trained, and keeps no copies.
TRUNCATE t;
CALL add(1, 256);
REINDEX INDEX i;
SELECT state('i'), details['vector_bytes'] AS vector_bytes FROM hnswc_stats('i', true);
-- Equal vectors with different keys are different elements.
INSERT INTO t SELECT id, 3, v FROM t;
DELETE FROM t WHERE id > 150;
VACUUM t;
CREATE INDEX keyed ON t USING hnsw (tenant, v vector_l2_ops);
SELECT state('keyed'), details['vector_bytes'] AS vector_bytes FROM hnswc_stats('keyed', true);
DROP TABLE t;

-- Each partition is trained by itself. So are unlogged and temporary tables.
CREATE TABLE t (id int, tenant int, v vector(16)) PARTITION BY RANGE (id);
CREATE INDEX ON t USING hnsw (v vector_cosine_ops);
CREATE TABLE t_1 PARTITION OF t FOR VALUES FROM (1) TO (101);
CREATE UNLOGGED TABLE t_2 PARTITION OF t FOR VALUES FROM (101) TO (1000);
CALL add(1, 400);
CREATE TEMP TABLE t_3 (LIKE t INCLUDING INDEXES);
INSERT INTO t_3 TABLE t;
SELECT state('t_1_v_idx') AS t_1, state('t_2_v_idx') AS t_2, state('t_3_v_idx') AS t_3 \gx
DROP TABLE t, t_3;

-- The sample of this build misses the few blocks that have vectors. So it trains at its end, and
-- the index has copies.
CREATE TABLE t (padding char(1000), v vector(1536));
INSERT INTO t SELECT NULL, shifted(i, 1536) FROM generate_series(1, 300) i;
ALTER TABLE t SET (fillfactor = 10);
INSERT INTO t SELECT '' FROM generate_series(1, 3000);
SET maintenance_work_mem = '1MB';
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
SELECT state('i'), details['vector_bytes']::int > 0 AS has_copies FROM hnswc_stats('i', true);
DROP TABLE t;
DROP ROUTINE add, bytes, exact_searches, shifted, state, test_vector, times_4;
