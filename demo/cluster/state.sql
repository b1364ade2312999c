-- Included by give.sql and take.sql: the progress of a split, in one row. swap.sql updates it on
-- the old shard, and the subscription sends the updates to the new one.
CREATE TABLE IF NOT EXISTS items_split.state (
	modulus int PRIMARY KEY, -- of the partition before the split
	mark uuid, -- once the new shard has this value, it has all earlier changes
	fingerprint text, -- of the moving rows, when they were compared with the new shard's
	swapped bool NOT NULL DEFAULT false -- true once the parent has committed the swap
);
