-- hnswc_indexes(). test/t/078_all_indexes.pl tests it beside other sessions.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
CREATE SCHEMA listed;
SET search_path = listed, public;
CREATE TEMP VIEW listed AS SELECT v.* FROM hnswc_indexes() v JOIN pg_class c ON c.oid = table_name
	WHERE relnamespace IN ('listed'::regnamespace, pg_my_temp_schema()) ORDER BY index;
CREATE TABLE t (id int PRIMARY KEY, v vector(8));
INSERT INTO t SELECT i, test_vector(i, 8) FROM generate_series(1, 2000) i;
CREATE INDEX graph ON t USING hnsw (v vector_l2_ops) WITH (ef_search = 55);
CREATE INDEX lists ON t USING ivfflat (v vector_l2_ops);
CREATE INDEX ranges ON t USING ivfflat (id, v vector_l2_ops);
CREATE TABLE parts (id int, v vector(8)) PARTITION BY LIST (id);
CREATE TABLE part_1 PARTITION OF parts FOR VALUES IN (1);
CREATE TABLE part_2 PARTITION OF parts FOR VALUES IN (2);
INSERT INTO parts SELECT 1, v FROM t WHERE id <= 10;
CREATE INDEX ON parts USING hnsw (id, v vector_cosine_ops);
CREATE TEMP TABLE own AS SELECT v FROM t LIMIT 3;
CREATE INDEX own_idx ON own USING hnsw (v vector_l2_ops);

-- a row for each vector index that has a file
SELECT index, table_name, kind, index_rows, bytes = pg_relation_size(index) AS bytes,
	memory_bytes BETWEEN 8192 AND bytes AS memory_bytes, beam_width, reindex, advice FROM listed;
SELECT bool_and(to_jsonb(l) - '{index,table_name}'::text[] = to_jsonb(hnswc_stats(index))) AS same
	FROM listed l;

-- advice
DELETE FROM t WHERE id > 100;
VACUUM t;
SELECT index, index_rows, reindex, advice FROM listed WHERE table_name = 't'::regclass;
REINDEX TABLE t;
CREATE INDEX CONCURRENTLY failed ON t USING hnsw (v vector_l2_ops) WHERE 1 / (id - 50) < 2;
SELECT * FROM listed WHERE advice IS NOT NULL \gx
DROP INDEX failed;

-- It reads no table, even if that could lead to advice, and keeps no lock.
INSERT INTO own VALUES (NULL);
DELETE FROM own WHERE v IS NULL;
SELECT reindex FROM hnswc_stats('own_idx');
SELECT pg_stat_force_next_flush();
BEGIN;
SELECT count(*), bool_or(reindex) AS reindex FROM listed;
SELECT sum(pg_stat_get_xact_blocks_fetched(table_name)) AS table_blocks,
	bool_and(pg_stat_get_xact_blocks_fetched(index) > 0) AS index_blocks FROM listed;
SELECT count(*) AS locks FROM listed JOIN pg_locks ON relation IN (index, table_name)
	WHERE pid = pg_backend_pid();
-- locks that the transaction had before stay
SELECT count(*) FROM part_1;
SELECT DISTINCT table_name FROM listed JOIN pg_locks ON relation = table_name
	WHERE pid = pg_backend_pid();
COMMIT;

-- users see the indexes for which they may call hnswc_stats()
CREATE ROLE regress_watcher;
GRANT USAGE ON SCHEMA listed TO regress_watcher;
GRANT SELECT ON listed TO regress_watcher;
PREPARE seen AS SELECT array_agg(index) AS seen FROM listed;
SET ROLE regress_watcher;
EXECUTE seen;
SELECT count(*) FROM hnswc_indexes();
RESET ROLE;
GRANT SELECT ON t TO regress_watcher;
ALTER TABLE part_2 OWNER TO regress_watcher;
SET ROLE regress_watcher;
EXECUTE seen;
RESET ROLE;
GRANT pg_read_all_stats TO regress_watcher;
SET ROLE regress_watcher;
EXECUTE seen;
RESET ROLE;

DROP VIEW listed;
DROP SCHEMA listed CASCADE;
DROP FUNCTION test_vector;
DROP ROLE regress_watcher;
