# CREATE INDEX CONCURRENTLY and REINDEX CONCURRENTLY during inserts, updates and deletes.

setup
{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3));
	INSERT INTO items SELECT i, ARRAY[i, i % 7, 0]::vector FROM generate_series(1, 100) i;
}

teardown
{
	DROP TABLE items;
}

session writer
step begin	{ BEGIN; }
step insert	{ INSERT INTO items SELECT 1000 + i, ARRAY[i / 10.0, 0, 0]::vector
	FROM generate_series(1, 20) i; }
step update	{ UPDATE items SET v = '[0,0,0]' WHERE id = 100; }
step delete	{ DELETE FROM items WHERE id <= 10; }
step commit	{ COMMIT; }
step rollback	{ ROLLBACK; }

session builder
setup		{ SET enable_seqscan = off; SET enable_sort = off; }
step build	{ CREATE INDEX CONCURRENTLY items_v ON items USING hnsw (v vector_l2_ops); }
step rebuild	{ REINDEX INDEX CONCURRENTLY items_v; }
step nearest	{ SELECT id FROM items ORDER BY v <-> '[0,0,0]' LIMIT 3; }
step all	{ SELECT count(*), count(DISTINCT id)
	FROM (SELECT id FROM items ORDER BY v <-> '[0,0,0]') s; }

session other
step more	{ INSERT INTO items SELECT 2000 + i, ARRAY[0, i, 0]::vector
	FROM generate_series(1, 10) i; }
step valid	{ SELECT indisvalid FROM pg_index WHERE indexrelid = 'items_v'::regclass; }

permutation begin insert update delete build more commit valid nearest all
permutation begin insert build rollback valid nearest all
permutation build begin insert delete rebuild more commit valid nearest all
