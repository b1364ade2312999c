-- Ends a migration by logical replication: waits for the last changes, copies the values of all
-- sequences, and drops the subscription "hnswc_migration". See docs/MIGRATION.md.
--
--   psql -X -h OLD -d DATABASE -v new='host=NEW dbname=DATABASE' -f end_replication.sql
--
-- Run it as a superuser of both servers. If it fails, remove the cause and run it again. The
-- application may use the new database only after the script has succeeded.

\set ON_ERROR_STOP 1
\set QUIET 1
\if :{?new}
\else
	DO $$ BEGIN RAISE 'set the new database: psql -v new=''host=... dbname=...'''; END $$;
\endif

-- 1. In the old database: check that writes have stopped, and wait until all have been replicated.

SET search_path = pg_catalog, pg_temp;

DO $$
DECLARE
	names text;
BEGIN
	IF NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
		RAISE EXCEPTION 'must be superuser to run this script';
	END IF;
	IF NOT current_setting('default_transaction_read_only')::bool THEN
		RAISE EXCEPTION 'this database still accepts writes' USING HINT = format(
			'Run ALTER DATABASE %I SET default_transaction_read_only = on.', current_database());
	END IF;
	FOR attempt IN 1..50 LOOP -- sessions that have just ended take a moment to disappear
		PERFORM pg_stat_clear_snapshot();
		SELECT string_agg(format('%s (%s)', pid, usename), ', ') INTO names FROM pg_stat_activity
		WHERE datname = current_database() AND backend_type = 'client backend'
			AND pid <> pg_backend_pid();
		EXIT WHEN names IS NULL;
		PERFORM pg_sleep(0.1);
	END LOOP;
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'there are other connections to this database: %', names;
	END IF;
	IF EXISTS (SELECT FROM pg_prepared_xacts WHERE database = current_database()) THEN
		RAISE EXCEPTION 'this database has prepared transactions'
			USING HINT = 'Commit or roll back those in pg_prepared_xacts.';
	END IF;
END $$;

SET default_transaction_read_only = off;
SET synchronous_commit = local;

DO $$
DECLARE
	-- The commit of this message flushes the WAL of all earlier commits, so that they are sent.
	last_change pg_lsn := pg_logical_emit_message(true, 'hnswc_migration', '');
	slot record;
BEGIN
	COMMIT;
	LOOP
		SELECT * INTO slot FROM pg_replication_slots
		WHERE slot_name = 'hnswc_migration' AND database = current_database();
		EXIT WHEN slot.confirmed_flush_lsn >= last_change;
		IF slot.active IS NOT TRUE THEN
			RAISE EXCEPTION 'subscription "hnswc_migration" is not receiving changes'
				USING HINT = 'Check pg_stat_subscription on the new server, and its log.';
		END IF;
		PERFORM pg_sleep(0.1);
	END LOOP;
END $$;

-- pg_sequences does not show the value of a sequence that has not been called since a restart.
CREATE FUNCTION pg_temp.state(sequence regclass, OUT last_value bigint, OUT is_called bool)
LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('SELECT last_value, is_called FROM %s', sequence) INTO last_value, is_called;
END $$;

SELECT coalesce(json_agg(s), '[]') AS sequences
FROM (SELECT oid::regclass AS name, (pg_temp.state(oid)).* FROM pg_class
	WHERE relkind = 'S' AND relpersistence <> 't') s \gset

-- The tables that a publication FOR ALL TABLES has.
SELECT coalesce(json_agg(oid::regclass), '[]') AS tables FROM pg_class
WHERE pg_relation_is_publishable(oid) AND relkind = 'r' \gset

-- 2. In the new database: check that it has all tables, set the sequences, and end the replication.

\connect :new
SET search_path = pg_catalog, pg_temp;
SELECT set_config('hnswc_migration.tables', :'tables', false) \g /dev/null

DO $$
DECLARE
	subscription oid := (SELECT s.oid FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid
		WHERE subname = 'hnswc_migration' AND datname = current_database());
	names text;
BEGIN
	IF subscription IS NULL THEN
		RAISE EXCEPTION 'the new database does not have subscription "hnswc_migration"';
	END IF;
	SELECT string_agg(name, ', ') INTO names
	FROM json_array_elements_text(current_setting('hnswc_migration.tables')::json) name
	WHERE NOT EXISTS (SELECT FROM pg_subscription_rel
		WHERE srsubid = subscription AND srrelid = to_regclass(name) AND srsubstate = 'r');
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'the new database has not received these tables: %', names
			USING HINT = 'Create any that it lacks, run ALTER SUBSCRIPTION hnswc_migration '
				'REFRESH PUBLICATION, and wait.  Its server log shows if a copy fails.';
	END IF;
END $$;

SELECT count(setval(name::regclass, last_value, is_called))
FROM json_to_recordset(:'sequences') s (name text, last_value bigint, is_called bool) \g /dev/null
DROP SUBSCRIPTION hnswc_migration;
\echo 'The new database has all replicated rows and all sequence values.'
