# Filtered scans while other sessions update, delete and replace the rows.

setup
{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3), g int) WITH (autovacuum_enabled = off);
	INSERT INTO items SELECT i, ARRAY[i, i % 7, 0]::vector, i % 10 FROM generate_series(1, 300) i;
	INSERT INTO items SELECT 1000 + i, '[31,3,0]', i % 10 FROM generate_series(1, 50) i;
	CREATE INDEX items_v ON items USING hnsw (v vector_l2_ops);
	CREATE INDEX items_g ON items (g);
	ANALYZE items;
	-- compares a filtered scan with a sequential scan
	CREATE FUNCTION check_filter(query vector) RETURNS TABLE (plan text, n int, same boolean)
		LANGUAGE plpgsql AS $$
	DECLARE line text; found float8[]; wanted float8[];
	BEGIN
		FOR line IN EXECUTE 'EXPLAIN SELECT id FROM items WHERE g = 3 ORDER BY v <-> $1 LIMIT 60'
			USING query LOOP
			plan := coalesce(plan,
				substring(line FROM 'Filtered Vector Scan|Index Scan using items_v'));
		END LOOP;
		SELECT array_agg(d) INTO found
			FROM (SELECT v <-> query AS d FROM items WHERE g = 3 ORDER BY v <-> query LIMIT 60) s;
		WITH a AS MATERIALIZED (SELECT v <-> query AS d FROM items WHERE g = 3)
			SELECT array_agg(d) INTO wanted FROM (SELECT d FROM a ORDER BY d LIMIT 60) s;
		RETURN QUERY SELECT plan, cardinality(found), found = wanted;
	END $$;
}

teardown
{
	DROP FUNCTION check_filter;
	DROP TABLE items;
}

session reader
setup		{ SET enable_seqscan = off; SET enable_sort = off; }
step begin	{ BEGIN ISOLATION LEVEL REPEATABLE READ; }
step read	{ BEGIN; }
# In strict order, the first FETCH would finish the scan.
step open	{ SET LOCAL hnsw.iterative_scan = relaxed_order;
	DECLARE c CURSOR FOR SELECT least(id, 1000) AS id FROM items
	WHERE g = 3 ORDER BY v <-> '[100,3,0]'; }
step fetch3	{ FETCH 3 FROM c; }
step rest	{ FETCH ALL FROM c; }
step check	{ SELECT * FROM check_filter('[100,3,0]'); }
step equal	{ SELECT * FROM check_filter('[31,3,0]'); }
step lock	{ SELECT id, g FROM items WHERE g = 3 ORDER BY v <-> '[103,5,0]' LIMIT 2 FOR UPDATE; }
step commit	{ COMMIT; }

session writer
setup		{ SET enable_seqscan = on; }
step wbegin	{ BEGIN; }
step leave	{ UPDATE items SET g = 4 WHERE id = 103; }
step enter	{ UPDATE items SET g = 3 WHERE id = 104; }
step touch	{ UPDATE items SET id = -id WHERE id = 103; }
step move	{ UPDATE items SET v = v + '[500,0,0]' WHERE id % 10 = 3 AND id > 50; }
step delete	{ DELETE FROM items WHERE id % 2 = 1; }
step vacuum	{ VACUUM items; }
step insert	{ INSERT INTO items SELECT 2000 + i, ARRAY[3 * i, 1, 1]::vector, i % 5
	FROM generate_series(1, 200) i; }
step again	{ INSERT INTO items SELECT 5000 + i, ARRAY[3 * i, 1, 1]::vector, i % 5
	FROM generate_series(1, 200) i; }
step same	{ INSERT INTO items SELECT 3000 + i, '[31,3,0]', i % 5 FROM generate_series(1, 40) i; }
step wcommit	{ COMMIT; }

# a cursor returns the rows of its snapshot, whatever happens to them
permutation begin open fetch3 delete vacuum insert vacuum rest check commit check
# other rows reuse the space of deleted ones, and some of them have equal vectors
permutation check delete vacuum insert check move vacuum same equal check
permutation delete vacuum same insert equal delete vacuum again equal check
# a row that is updated while FOR UPDATE waits for it is skipped if it no longer passes
permutation read wbegin leave lock wcommit commit
permutation read wbegin touch lock wcommit commit
permutation read wbegin enter lock wcommit commit
