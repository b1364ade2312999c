-- Run this on the parent, which applications connect to: it creates the partitioned table, and a foreign server and a partition for
-- each shard. :shards is the number of shards, and :base the directory of the servers' sockets.
\set ON_ERROR_STOP on
BEGIN;
CREATE EXTENSION hnswc;
CREATE EXTENSION postgres_fdw;
-- otherwise the first query of a session may be planned without hnswc
SELECT format('ALTER DATABASE %I SET session_preload_libraries = hnswc', current_database()) \gexec
CREATE TABLE items (id bigint NOT NULL, title text, v vector(128)) PARTITION BY HASH (id);

-- The second address is that of the shard's standby. postgres_fdw connects to the server that accepts writes.
SELECT format($server$
CREATE SERVER shard%1$s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (
	host '%2$s/shard%1$s,%2$s/standby%1$s', port '5432,5432', target_session_attrs 'read-write',
	dbname 'postgres', connect_timeout '2', extensions 'hnswc', async_capable 'true', parallel_commit 'true', batch_size '100');
CREATE USER MAPPING FOR CURRENT_USER SERVER shard%1$s;
$server$, i, :'base') FROM generate_series(1, :shards) i \gexec

SELECT format($partition$
CREATE FOREIGN TABLE items_%1$s PARTITION OF items FOR VALUES WITH (MODULUS %2$s, REMAINDER %3$s)
	SERVER shard%1$s OPTIONS (table_name 'items');
$partition$, i, :shards, i - 1) FROM generate_series(1, :shards) i \gexec
COMMIT;
