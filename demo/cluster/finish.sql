-- Step 6 of a split. Run this on the parent: it reads the old shard's table again instead of the
-- view, and drops the objects that the split has created on the three servers.
\set ON_ERROR_STOP on
\ir connect.sql

DO $$
BEGIN
	IF pg_temp.ask('old', $query$SELECT to_regnamespace('items_split') IS NOT NULL
		OR (SELECT count(*) FROM items) <> (SELECT count(*) FROM items_kept)$query$)::bool
	THEN
		RAISE EXCEPTION 'the old shard still has the moving rows'
			USING HINT = 'Run clean.sql there.';
	END IF;
END $$;

ALTER FOREIGN TABLE items_1 OPTIONS (SET table_name 'items');
SELECT dblink_exec('new', 'DROP SCHEMA IF EXISTS items_split CASCADE') \g /dev/null
SELECT dblink_exec('old', 'DROP VIEW items_kept; DROP TABLE items_key') \g /dev/null
DROP SCHEMA items_split CASCADE;
