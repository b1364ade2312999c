# VACUUM during open transactions with inserts: it neither waits for them nor removes their rows.

setup
{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3));
	INSERT INTO items SELECT i, ARRAY[i, i % 7, 0]::vector FROM generate_series(1, 200) i;
	CREATE INDEX items_v ON items USING hnsw (v vector_l2_ops);
	DELETE FROM items WHERE id % 2 = 0;
}

teardown
{
	DROP TABLE items;
}

session inserter
setup		{ SET enable_seqscan = off; SET enable_sort = off; }
step begin	{ BEGIN; }
step insert	{ INSERT INTO items SELECT 1000 + i, ARRAY[i / 10.0, 0, 0]::vector
	FROM generate_series(1, 50) i; }
step equal	{ INSERT INTO items SELECT 2000 + id, v FROM items WHERE id < 100; }
step savepoint	{ SAVEPOINT s; }
step undo	{ ROLLBACK TO s; }
step commit	{ COMMIT; }
step rollback	{ ROLLBACK; }
step nearest	{ SELECT id FROM (SELECT id FROM items ORDER BY v <-> '[0,0,0]' LIMIT 4) s
	ORDER BY id; }
step all	{ SELECT count(*), count(DISTINCT id)
	FROM (SELECT id FROM items ORDER BY v <-> '[0,0,0]') s; }

session vacuumer
step vacuum	{ VACUUM items; }
step delete	{ DELETE FROM items WHERE id < 100; }

permutation begin insert vacuum equal commit vacuum nearest all
permutation begin insert equal vacuum rollback vacuum nearest all
permutation begin savepoint insert undo vacuum equal commit vacuum nearest all
# elements whose own rows are deleted while their duplicates are being inserted
permutation begin equal delete vacuum commit vacuum nearest all
