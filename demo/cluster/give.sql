-- Step 1 of a split. Run this on the old shard, which gives half of its rows to a new one.
-- :shards is the modulus of its partition, whose remainder is 0. With a modulus of 4, the partition
-- consists of those with modulus 8 and the remainders 0 and 4. The rows with remainder 4 move.
\set ON_ERROR_STOP on
BEGIN;

-- satisfies_hash_partition() needs a table with the parent's partition key. It remains empty.
CREATE TABLE items_key (id bigint) PARTITION BY HASH (id);
SELECT format($$satisfies_hash_partition('items_key'::regclass, %s, %s, id)$$, 2 * :shards, :shards)
	AS moves \gset

-- The rows that stay. The parent reads and writes this view until the others have been deleted.
-- postgres_fdw needs ctid for some updates. The table's privileges decide who can use the view.
CREATE VIEW items_kept WITH (security_invoker) AS SELECT *, ctid FROM items WHERE NOT :moves
	WITH CHECK OPTION;
GRANT SELECT, INSERT, UPDATE, DELETE ON items_kept TO PUBLIC;

-- The rows that move. Their fingerprint changes whenever one is inserted, updated or deleted.
CREATE SCHEMA items_split;
CREATE VIEW items_split.moving AS SELECT id, xmin FROM items WHERE :moves;
CREATE VIEW items_split.fingerprint AS
	SELECT concat(count(*), ' ', sum(hashtextextended(id || ' ' || xmin, 0))) AS fingerprint
	FROM items_split.moving;

\ir state.sql
INSERT INTO items_split.state (modulus) VALUES (:shards);

CREATE PUBLICATION given FOR TABLE items WHERE (:moves), items_split.state;
COMMIT;
