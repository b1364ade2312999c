-- Included by swap.sql and finish.sql: connects the parent to the shards "old" and "new". Unlike
-- postgres_fdw, dblink commits each statement at once, and sees the latest commits of others.
SET client_min_messages = warning;
SET synchronous_commit = on;
CREATE SCHEMA IF NOT EXISTS items_split;
CREATE EXTENSION IF NOT EXISTS dblink SCHEMA items_split;
SELECT set_config('search_path', current_setting('search_path') || ', items_split', false)
	\g /dev/null
SELECT dblink_connect('old', 'shard1'), dblink_connect('new', 'shard' || :shards + 1) \g /dev/null
SELECT dblink_exec(shard, $$SET synchronous_commit = on; SET lock_timeout = '10s';
	SET search_path = public$$) FROM unnest(ARRAY['old', 'new']) shard \g /dev/null

-- Returns the result of a query with one row and one column.
CREATE FUNCTION pg_temp.ask(shard text, query text) RETURNS text
	RETURN (SELECT answer FROM dblink(shard, query) AS result (answer text));
