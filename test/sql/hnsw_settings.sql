-- The settings for searches: a setting that is set counts first, then the index's option, then the
-- default.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
CREATE TABLE t (id int, v vector(3));
INSERT INTO t SELECT i, test_vector(i, 3) FROM generate_series(1, 500) i;
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
ANALYZE t;
SET enable_seqscan = off;

-- EXPLAIN (SETTINGS) shows the settings for searches that are not at their defaults
SET hnsw.ef_search = 41;
SET ivfflat.probes = 7;
CREATE FUNCTION settings(query text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'EXPLAIN (SETTINGS, FORMAT json) ' || query INTO plan;
	RETURN QUERY SELECT format('%s = %s', key, value) FROM json_each_text(plan->0->'Settings')
		WHERE key LIKE '%.%' ORDER BY key;
END $$;
SELECT settings($$SELECT id FROM t ORDER BY v <-> '[1,2,3]' LIMIT 5$$);
DROP FUNCTION settings;
RESET hnsw.ef_search;
RESET ivfflat.probes;

-- a scan that may not continue returns as many rows as its ef_search
PREPARE ask AS SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 100) s;
EXECUTE ask;
SET hnsw.iterative_scan = off;
SET hnswc.adaptive_search = off;
EXECUTE ask;
ALTER INDEX t_idx SET (ef_search = 7);
EXECUTE ask;
-- but not for other forms of the order, by a path or a rewrite: pgvector would sort all rows
SELECT count(*) FROM (SELECT id FROM t ORDER BY 2 * (v <-> '[0,0,0]') LIMIT 100) s;
SELECT count(*) FROM (SELECT id FROM t ORDER BY round(v <-> '[0,0,0]') LIMIT 100) s;

-- a setting that is set takes precedence, even if it is set to the default
SET hnsw.ef_search = 9;
EXECUTE ask;
SET hnsw.ef_search = 40;
EXECUTE ask;
SET hnsw.ef_search TO DEFAULT;
EXECUTE ask;
BEGIN;
SET LOCAL hnsw.ef_search = 11;
EXECUTE ask;
ROLLBACK;
EXECUTE ask;
SET hnsw.iterative_scan = strict_order;
EXECUTE ask;
SET hnsw.iterative_scan = off;
CREATE FUNCTION ask() RETURNS bigint LANGUAGE sql SET hnsw.ef_search = 13
	AS $$ SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 100) s $$;
SELECT ask();
EXECUTE ask;

-- the same if it is set for the database or in the connection's options
DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET hnsw.ef_search = 15', current_database()); END $$;
\c -
SET hnsw.iterative_scan = off;
SET hnswc.adaptive_search = off;
SET enable_seqscan = off;
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 100) s;
DO $$ BEGIN EXECUTE format('ALTER DATABASE %I RESET hnsw.ef_search', current_database()); END $$;
\c -
SET hnsw.iterative_scan = off;
SET hnswc.adaptive_search = off;
SET enable_seqscan = off;
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 100) s;

-- after the option is reset, the default counts again
ALTER INDEX t_idx RESET (ef_search);
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 100) s;
SET hnsw.max_scan_tuples = 1;
SET hnsw.iterative_scan = relaxed_order;
RESET hnswc.adaptive_search;
SELECT count(*) < 450 AS ended FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 450) s;
RESET hnsw.max_scan_tuples;
RESET hnsw.iterative_scan;
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 450) s;

-- the planner uses the same values
CREATE FUNCTION startup_cost() RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT json) SELECT id FROM t ORDER BY v <-> ''[0,0,0]'' LIMIT 1' INTO plan;
	RETURN plan #>> '{0,Plan,Startup Cost}';
END $$;
SELECT startup_cost() AS unset \gset
ALTER INDEX t_idx SET (ef_search = 40);
SELECT startup_cost() AS usual \gset
ALTER INDEX t_idx SET (ef_search = 1000);
SELECT startup_cost() AS wide \gset
SET hnsw.ef_search = 40;
SELECT startup_cost() AS set \gset
RESET hnsw.ef_search;
SELECT :wide > 2 * :usual AS dearer, :set = :usual AS as_set, :unset > :usual AS has_reserve;

-- ALTER INDEX does not block searches and changes
BEGIN;
ALTER INDEX t_idx SET (ef_search = 50, recall = 0.9);
SELECT mode FROM pg_locks WHERE relation = 't_idx'::regclass ORDER BY mode;
COMMIT;
SELECT reloptions FROM pg_class WHERE oid = 't_idx'::regclass;

-- valid ranges
ALTER INDEX t_idx SET (ef_search = 0);
ALTER INDEX t_idx SET (ef_search = 10001);
DROP TABLE t;
DROP FUNCTION ask;

-- partitions have the options that the parent index had when they were created, and may have their
-- own
CREATE TABLE t (id int, v vector(3)) PARTITION BY LIST (id);
CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1);
CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2);
INSERT INTO t SELECT 1 + i % 2, test_vector(i, 3) FROM generate_series(1, 600) i;
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (ef_search = 5);
SET hnsw.iterative_scan = off;
SET hnswc.adaptive_search = off;
CREATE TABLE t3 PARTITION OF t FOR VALUES IN (3);
INSERT INTO t SELECT 3, test_vector(i, 3) FROM generate_series(1, 300) i;
ALTER INDEX t2_v_idx SET (ef_search = 6);
SELECT id, count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 300) s
	GROUP BY id ORDER BY id;
DO $$
DECLARE
	partition regclass;
BEGIN
	FOR partition IN SELECT relid FROM pg_partition_tree('t_idx') WHERE isleaf LOOP
		EXECUTE format('ALTER INDEX %s SET (ef_search = 8)', partition);
	END LOOP;
END $$;
SELECT id, count(*) FROM (SELECT id FROM t ORDER BY v <-> '[0,0,0]' LIMIT 300) s
	GROUP BY id ORDER BY id;
DROP TABLE t;
DROP FUNCTION test_vector, startup_cost;
