# Concurrent scans and inserts: a scan returns the rows that its snapshot sees.

setup
{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3));
	INSERT INTO items SELECT i, ARRAY[i, i % 7, 0]::vector FROM generate_series(1, 12) i;
	CREATE INDEX items_v ON items USING hnsw (v vector_l2_ops);
}

teardown
{
	DROP TABLE items;
}

session reader
setup		{ SET enable_seqscan = off; SET enable_sort = off; }
step begin	{ BEGIN; }
# In strict order, the first FETCH would finish the scan.
step open	{ SET LOCAL hnsw.iterative_scan = relaxed_order;
	DECLARE c CURSOR FOR SELECT id FROM items ORDER BY v <-> '[0,0,0]'; }
step fetch3	{ FETCH 3 FROM c; }
step rest	{ FETCH ALL FROM c; }
step nearest	{ SELECT id FROM items ORDER BY v <-> '[0,0,0]' LIMIT 3; }
step all	{ SELECT count(*), count(DISTINCT id)
	FROM (SELECT id FROM items ORDER BY v <-> '[0,0,0]') s; }
step commit	{ COMMIT; }

session writer
step wbegin	{ BEGIN; }
step insert	{ INSERT INTO items SELECT 100 + i, ARRAY[i / 100.0, 0, 0]::vector
	FROM generate_series(1, 40) i; }
step equal	{ INSERT INTO items SELECT 200 + i, v FROM items, generate_series(1, 30) i
	WHERE id = 5; }
step update	{ UPDATE items SET v = '[0,0,0]' WHERE id = 12; }
step wcommit	{ COMMIT; }
step wrollback	{ ROLLBACK; }

# a cursor does not return rows that are inserted after it was opened
permutation begin open fetch3 insert equal rest commit nearest all
# the same for rows with equal vectors, and for a row that moves to a region that the cursor has
# passed
permutation begin open equal update fetch3 rest commit nearest all
# uncommitted rows are not visible, and rows that were rolled back never are
permutation wbegin insert nearest wcommit nearest all
permutation wbegin insert equal nearest wrollback nearest all
