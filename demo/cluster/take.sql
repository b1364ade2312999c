-- Step 2 of a split. Run this on the new shard, after shard.sql: logical replication copies the
-- rows, and then sends their changes. :base is the directory of the servers' sockets.
\set ON_ERROR_STOP on
CREATE SCHEMA IF NOT EXISTS items_split;
\ir state.sql
SELECT format('CREATE SUBSCRIPTION taken CONNECTION %L PUBLICATION given',
	'host=' || :'base' || '/shard1 dbname=postgres user=' || current_user) \gexec
