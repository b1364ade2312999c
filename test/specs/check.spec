# hnswc_check() during open transactions: it does not report rows that its snapshot does not see.

setup
{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3));
	INSERT INTO items SELECT i, ARRAY[i, i % 7, 0]::vector FROM generate_series(1, 300) i;
	CREATE INDEX items_v ON items USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 10);
	CREATE TABLE changed AS SELECT v FROM items WHERE id = 1;
}

teardown
{
	DROP TABLE items, changed;
}

session writer
step begin	{ BEGIN; }
step insert	{ INSERT INTO items SELECT 1000 + i, ARRAY[i / 10.0, 0, 0]::vector
	FROM generate_series(1, 50) i; }
step equal	{ INSERT INTO items SELECT 2000 + id, v FROM items WHERE id < 100; }
step delete	{ DELETE FROM items WHERE id % 2 = 0; }
step null	{ INSERT INTO items VALUES (3000, NULL); }
step change	{ UPDATE changed SET v = '[5,5,5]'; }
step create	{ CREATE INDEX changed_v ON changed USING hnsw (v vector_l2_ops); }
step temporary	{ CREATE TEMP TABLE mine (v vector(3));
	CREATE INDEX mine_v ON mine USING hnsw (v vector_l2_ops); }
step rollback	{ ROLLBACK; }
step commit	{ COMMIT; }

session checker
step check	{ SELECT index_rows, details['dead']::int > 0 AS dead, details['free']::int > 0 AS free,
	unreachable < 10 AS reachable,
	details['found']::float >= 0.9 AS found, heap_rows FROM hnswc_check('items_v', true, NULL); }
step old	{ BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM items; }
step younger	{ SELECT heap_rows FROM hnswc_check('changed_v', true); }
step itself	{ SELECT index_rows FROM hnswc_check('changed_v'); }
step others	{ SELECT hnswc_check(oid) FROM pg_class WHERE relname = 'mine_v'; }
step end	{ COMMIT; }

session vacuumer
step vacuum	{ VACUUM items; }

permutation begin insert equal null check rollback check vacuum check
permutation begin insert delete check commit check vacuum check
# an old snapshot still sees rows that others have deleted
permutation old begin equal delete commit check vacuum check end vacuum check
# the index has the present version of a row, not that of the old snapshot
permutation old change create itself younger end younger
# a temporary index of another session
permutation temporary others
