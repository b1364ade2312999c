# An open scan while VACUUM removes nodes from the graph and inserts reuse their slots.

setup
{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3));
	INSERT INTO items SELECT i, ARRAY[i, i % 7, 0]::vector FROM generate_series(1, 200) i;
	INSERT INTO items SELECT 1000 + i, '[31,3,0]' FROM generate_series(1, 50) i;
	CREATE INDEX items_v ON items USING hnsw (v vector_l2_ops);
	DELETE FROM items WHERE id % 2 = 0;
	CREATE FUNCTION rest(c refcursor, most int) RETURNS TABLE (rows bigint, ids bigint)
		LANGUAGE plpgsql AS $$
	DECLARE id int; v vector; found_ids int[] = ARRAY[]::int[];
	BEGIN
		LOOP
			FETCH c INTO id, v;
			EXIT WHEN NOT FOUND;
			found_ids := found_ids || id;
			EXIT WHEN array_length(found_ids, 1) = most;
		END LOOP;
		RETURN QUERY SELECT count(*), count(DISTINCT i) FROM unnest(found_ids) i;
	END $$;
}

teardown
{
	DROP FUNCTION rest;
	DROP TABLE items;
}

session reader
setup		{ SET enable_seqscan = off; SET enable_sort = off; }
step begin	{ BEGIN; }
# In strict order, the first FETCH would finish the scan.
step open	{ SET LOCAL hnsw.iterative_scan = relaxed_order;
	DECLARE c CURSOR FOR SELECT id, v FROM items ORDER BY v <-> '[0,0,0]'; }
step fetch1	{ FETCH 1 FROM c; }
step fetch3	{ FETCH 3 FROM c; }
step skip	{ SELECT * FROM rest('c', 40); }
step rest	{ SELECT * FROM rest('c', NULL); }
step commit	{ COMMIT; }
step nearest	{ SELECT id FROM items ORDER BY v <-> '[0,0,0]' LIMIT 3; }
step all	{ SELECT count(*), count(DISTINCT id), min(id), max(id)
	FROM (SELECT id FROM items ORDER BY v <-> '[0,0,0]') s; }

session writer
step vacuum	{ VACUUM items; }
step insert	{ INSERT INTO items SELECT 2000 + i, ARRAY[i, 0, 0]::vector
	FROM generate_series(1, 150) i; }
step delete	{ DELETE FROM items WHERE id > 100; }
step exact	{ ALTER INDEX items_v SET (bits = 32); REINDEX INDEX items_v; }
step equal	{ INSERT INTO items SELECT 3000 + i, '[0,0,0]' FROM generate_series(1, 200) i; }
step thin	{ DELETE FROM items WHERE id > 3002; }
step empty	{ DELETE FROM items; }

# the cursor returns the remaining 125 rows, whatever happens to the others
permutation begin open fetch3 vacuum rest commit nearest all
permutation begin open fetch3 vacuum insert skip vacuum rest commit nearest all
# without re-ranking, it reads one list of duplicates at a time; the next one is freed
permutation exact equal thin begin open fetch1 vacuum fetch3 commit
# the cursor still sees deleted rows, and VACUUM does not remove them
permutation begin open fetch3 delete vacuum insert vacuum rest commit vacuum nearest all
# all rows are deleted, and the index is used again
permutation begin open fetch3 empty vacuum rest commit vacuum nearest insert nearest all
