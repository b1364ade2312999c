-- Step 3 of a split. Run this on the parent: it replaces a partition by two, in one transaction,
-- if the new shard has all moving rows. After an error, remove the cause and run it again.
\set ON_ERROR_STOP on
\ir connect.sql

-- Returns once the new shard has stored every change that the old one has committed so far. Raises
-- an error if the initial copy is incomplete, or after 10 seconds.
CREATE PROCEDURE pg_temp.catch_up() LANGUAGE plpgsql AS $$
DECLARE
	mark uuid := gen_random_uuid();
	deadline timestamptz := clock_timestamp() + interval '10 seconds';
BEGIN
	IF pg_temp.ask('new', $query$SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel
		JOIN pg_subscription s ON s.oid = srsubid WHERE subname = 'taken'$query$)::bool IS NOT TRUE
	THEN
		RAISE EXCEPTION 'the new shard has not completed the initial copy'
			USING HINT = 'Run take.sql there, and wait. Its server log shows if the copy fails.';
	END IF;
	PERFORM dblink_exec('old', format('UPDATE items_split.state SET mark = %L', mark));
	-- A subscription commits asynchronously. This update also flushes its changes to disk.
	WHILE dblink_exec('new', format('UPDATE items_split.state SET mark = NULL WHERE mark = %L',
		mark)) = 'UPDATE 0'
	LOOP
		IF clock_timestamp() > deadline THEN
			RAISE EXCEPTION 'the new shard has not received all changes'
				USING HINT = 'Check pg_stat_subscription there, and its server log.';
		END IF;
		PERFORM pg_sleep(0.02);
	END LOOP;
END $$;

-- Raises an error unless the parent and give.sql agree on the partition to be split.
CREATE PROCEDURE pg_temp.check_modulus(modulus int) LANGUAGE plpgsql AS $$
BEGIN
	IF pg_temp.ask('old', 'SELECT modulus FROM items_split.state')::int IS DISTINCT FROM modulus
		OR (SELECT pg_get_expr(relpartbound, oid) FROM pg_class WHERE oid = 'items_1'::regclass)
			IS DISTINCT FROM format('FOR VALUES WITH (modulus %s, remainder 0)', modulus)
	THEN
		RAISE EXCEPTION 'partition items_1 and give.sql do not both have modulus %', modulus;
	END IF;
END $$;

-- Raises an error unless the new shard has exactly the keys of the moving rows. Records the rows'
-- fingerprint for clean.sql. Writers must be blocked.
CREATE PROCEDURE pg_temp.compare_rows() LANGUAGE plpgsql AS $$
DECLARE
	keys text := $query$SELECT format('%s rows, checksum %s', count(*),
		sum(hashtextextended(id::text, 0))) FROM $query$;
	given text;
	taken text;
BEGIN
	-- first, so that clean.sql notices any write that bypasses this parent from now on
	PERFORM dblink_exec('old',
		'UPDATE items_split.state SET fingerprint = (TABLE items_split.fingerprint)');
	CALL pg_temp.catch_up();
	given := pg_temp.ask('old', keys || 'items_split.moving');
	taken := pg_temp.ask('new', keys || 'items');
	IF given <> taken THEN
		RAISE EXCEPTION 'the new shard does not have the same rows as the old one'
			USING DETAIL = format('The old shard gives %s. The new shard has %s.', given, taken),
				HINT = 'Abandon the split, and begin again with an empty shard.';
	END IF;
END $$;

SELECT 'table_name=items_kept' = ANY (ftoptions) AS swapped FROM pg_foreign_table
WHERE ftrelid = 'items_1'::regclass \gset
\if :swapped
\else
	-- Most problems show before anyone has to wait.
	CALL pg_temp.check_modulus(:shards);
	CALL pg_temp.catch_up();

	BEGIN;
	LOCK TABLE items IN SHARE MODE; -- writers wait from here on
	CALL pg_temp.compare_rows();
	ALTER TABLE items DETACH PARTITION items_1; -- and readers from here on
	DROP FOREIGN TABLE items_1;
	SELECT format($partition$
		CREATE FOREIGN TABLE items_1 PARTITION OF items FOR VALUES WITH (MODULUS %1$s, REMAINDER 0)
			SERVER shard1 OPTIONS (table_name 'items_kept');
		CREATE FOREIGN TABLE items_%2$s PARTITION OF items
			FOR VALUES WITH (MODULUS %1$s, REMAINDER %3$s)
			SERVER shard%2$s OPTIONS (table_name 'items');
	$partition$, 2 * :shards, :shards + 1, :shards) \gexec
	COMMIT;
\endif

-- This allows clean.sql to delete the rows, so it must follow the commit.
SELECT dblink_exec('old', 'UPDATE items_split.state SET swapped = true') \g /dev/null
