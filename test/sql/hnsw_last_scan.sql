-- hnswc_last_scan(): the counters of the session's last scan
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
SELECT index IS NULL AND details['nodes']::int IS NULL AS none FROM hnswc_last_scan();
CREATE TABLE t (id int, v vector(32));
INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(1, 2000) i;
INSERT INTO t VALUES (0, NULL);
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (rerank = index);
ANALYZE t;
SET enable_seqscan = off;
SET enable_sort = off;

-- a search for a few rows: one round, no full index scan, and no time because logging is off
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> test_vector(-1, 32) LIMIT 10) s;
SELECT index, strategy, beam_width, details['ef']::int AS ef, details['rounds']::int AS rounds,
	details['nodes']::int BETWEEN 40 AND 2000 AS nodes,
	reranked BETWEEN 10 AND 200 AS reranked,
	returned, details['out_of_order']::int AS out_of_order,
	details['full_scan_rows']::int AS full_scan_rows, table_rows, blocks_hit > 0 AS blocks_hit,
	blocks_read,
	milliseconds
		FROM hnswc_last_scan();
-- a query that does not use the index does not change the counters
SELECT returned FROM hnswc_last_scan();

-- A filter that few rows pass: the scan reads the table, or continues its search if max_scan_tuples
-- forbids that.
SELECT count(*)
	FROM (SELECT id FROM t WHERE id % 100 = 0 ORDER BY v <-> test_vector(-1, 32) LIMIT 10) s;
SELECT strategy, table_rows FROM hnswc_last_scan();
SET hnsw.max_scan_tuples = 1999;
SELECT count(*)
	FROM (SELECT id FROM t WHERE id % 100 = 0 ORDER BY v <-> test_vector(-1, 32) LIMIT 10) s;
SELECT strategy, details['rounds']::int > 1 AS rounds, returned > 100 AS returned,
	reranked < 30 AS reranked
	FROM hnswc_last_scan();
RESET hnsw.max_scan_tuples;
-- each search of a nested loop is a scan of its own
SELECT count(*) FROM generate_series(1, 3) i,
	LATERAL (SELECT id FROM t ORDER BY v <-> test_vector(-i, 32) LIMIT i) s;
SELECT returned FROM hnswc_last_scan();
-- ef_search is the index's option, and a larger LIMIT makes the search wider
ALTER INDEX t_idx SET (ef_search = 20);
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> test_vector(-1, 32) LIMIT 100) s;
SELECT beam_width, details['ef']::int >= 100 AS ef, returned FROM hnswc_last_scan();
-- a zero vector with cosine: all distances are equal, and the elements are read in physical order
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> (SELECT NULL::vector) LIMIT 10) s;
SELECT strategy, beam_width, details['rounds']::int AS rounds, details['nodes']::int AS nodes,
	details['full_scan_rows']::int > 0 AS full_scan_rows, returned
	FROM hnswc_last_scan();
-- rows that are measured in the table are counted
CREATE INDEX t_table ON t USING hnsw (v vector_l2_ops) WITH (rerank = 'table');
DROP INDEX t_idx;
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> test_vector(-1, 32) LIMIT 10) s;
SELECT index, table_rows = reranked AS table_rows FROM hnswc_last_scan();
-- With a sketch, each element has to be measured in the table. So a scan that needs more rows
-- continues its search, and does not read all elements.
CREATE TABLE sparse (id int, v sparsevec(5000));
INSERT INTO sparse
	SELECT i, format('{%s:1,%s:2,%s:3}/5000', i % 50 + 1, i % 71 + 100, i % 1000 + 300)::sparsevec
	FROM generate_series(1, 3000) i;
CREATE INDEX sparse_idx ON sparse USING hnsw (v sparsevec_l2_ops);
SELECT count(*) FROM (SELECT id FROM sparse ORDER BY v <-> '{10:1,110:2,310:3}/5000' LIMIT 150) s;
SELECT strategy, table_rows < 1000 AS few_table_rows FROM hnswc_last_scan();
DROP TABLE sparse;

-- An index that was created on an empty table, before VACUUM or ANALYZE has counted the rows: the
-- scan knows that it would take long to read all elements.
CREATE TABLE grown (id int, a int, v vector(3)) WITH (autovacuum_enabled = off);
CREATE INDEX grown_idx ON grown USING hnsw (v vector_l2_ops) WITH (rerank = index);
INSERT INTO grown SELECT i, i % 3, test_vector(i, 3) FROM generate_series(1, 10000) i;
SELECT count(*) FROM (SELECT id FROM grown ORDER BY v <-> test_vector(-1, 3) LIMIT 50) s;
SELECT strategy, details['full_scan_rows']::int AS full_scan_rows, table_rows
	FROM hnswc_last_scan();
SELECT count(*)
	FROM (SELECT id FROM grown WHERE a = 1 ORDER BY v <-> test_vector(-1, 3) LIMIT 10) s;
SELECT strategy, details['full_scan_rows']::int AS full_scan_rows, table_rows
	FROM hnswc_last_scan();
DROP TABLE grown;

-- the time is measured if slow scans are logged
SET hnswc.log_min_duration = '1h';
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> test_vector(-1, 32) LIMIT 10) s;
SELECT milliseconds BETWEEN 0 AND 60000 AS measured FROM hnswc_last_scan();
RESET hnswc.log_min_duration;
SHOW hnswc.log_min_duration;
CREATE ROLE hnsw_last_scan_user;
SET ROLE hnsw_last_scan_user;
SET hnswc.log_min_duration = 0;
SELECT returned FROM hnswc_last_scan();
RESET ROLE;
DROP ROLE hnsw_last_scan_user;
DROP TABLE t;
SELECT returned FROM hnswc_last_scan();
DROP FUNCTION test_vector;
