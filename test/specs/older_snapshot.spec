# A statement relies only on what its snapshot sees: neither on a constraint that was added later,
# nor on the words of uncommitted rows.
setup
{
	CREATE TABLE t (id int, w int NOT NULL, bonus int CHECK (bonus BETWEEN 0 AND 1), v vector(2),
		words tsvector);
	INSERT INTO t SELECT i, i % 2, i % 2, ARRAY[i % 100, i / 100], 'note'
		FROM generate_series(1, 5000) i;
	INSERT INTO t VALUES (0, 100000, 0, '[99,99]', 'note'), (-1, 0, NULL, '[98,98]', 'note');
	CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 8, ef_construction = 16);
	CREATE INDEX ON t USING inverted (words);
	ANALYZE t;
	CREATE TABLE parent (LIKE t INCLUDING CONSTRAINTS, CONSTRAINT small CHECK (w BETWEEN 0 AND 1))
		PARTITION BY RANGE (id);
}
teardown { DROP TABLE t, parent; }

session reader
setup { LOAD 'hnswc'; }
step begin { BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1 AS snapshot; }
step boosted { SELECT id FROM t ORDER BY (v <-> '[0,0]') - 0.01 * w LIMIT 1; }
step in_parent { SELECT id FROM parent ORDER BY (v <-> '[0,0]') - 0.01 * w LIMIT 1; }
step null_first { SELECT id FROM t ORDER BY 0.01 * bonus - (v <-> '[0,0]') DESC LIMIT 1; }
step commit { COMMIT; }
step knows { SELECT replace(bm25_prefix_query('t', 'simple', 'sec')::text, 'sec', 'seq') <>
	bm25_prefix_query('t', 'simple', 'seq')::text AS knows; }

session writer
step check { UPDATE t SET w = 1 WHERE id = 0; ALTER TABLE t ADD CONSTRAINT small
	CHECK (w BETWEEN 0 AND 1); }
step attach { ALTER TABLE parent ATTACH PARTITION t DEFAULT; }
step not_null { UPDATE t SET bonus = 0 WHERE id = -1; ALTER TABLE t ALTER bonus SET NOT NULL; }
step insert { BEGIN; INSERT INTO t VALUES (-2, 0, 0, '[50,50]', 'secret'); }
step finish { COMMIT; }

permutation begin check boosted commit boosted
permutation begin check attach in_parent commit
permutation begin not_null null_first commit null_first
permutation insert knows begin finish knows commit knows
