-- Step 5 of a split, after DROP SUBSCRIPTION taken on the new shard. Run this on the old shard: it
-- deletes the rows that have moved, or else raises an error and changes nothing.
\set ON_ERROR_STOP on
-- one snapshot, so that only the rows that were checked are deleted
BEGIN ISOLATION LEVEL REPEATABLE READ;

DO $$
BEGIN
	IF (SELECT swapped FROM items_split.state) IS NOT TRUE THEN
		RAISE EXCEPTION 'the parent has not confirmed the swap'
			USING HINT = 'Run swap.sql on the parent until it ends without an error.';
	END IF;
	IF EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = 'taken') THEN
		RAISE EXCEPTION 'replication to the new shard has not ended'
			USING HINT = 'Run DROP SUBSCRIPTION taken there, which drops the slot "taken" here.';
	END IF;
	IF (SELECT fingerprint FROM items_split.state) IS DISTINCT FROM (TABLE items_split.fingerprint)
	THEN
		RAISE EXCEPTION 'rows that have moved were changed on this shard after the swap'
			USING HINT = 'Stop the client that bypasses the parent, and repeat its changes through '
				'the parent. Then accept the state of this shard with UPDATE items_split.state '
				'SET fingerprint = (TABLE items_split.fingerprint).';
	END IF;
END $$;

DROP PUBLICATION given;
DELETE FROM items_split.moving;
SET LOCAL client_min_messages = warning;
DROP SCHEMA items_split CASCADE;
COMMIT;

VACUUM ANALYZE items;
