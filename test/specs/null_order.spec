# Nulls and zero vectors come first in descending order. When the first such row is inserted,
# sessions replace their index plans, even if the transaction of that row is rolled back.
setup
{
	CREATE TABLE t (id int, v vector(2));
	INSERT INTO t SELECT i, array[i, 1]::vector FROM generate_series(1, 1000) i;
	CREATE INDEX t_l2 ON t USING hnsw (v vector_l2_ops);
	CREATE INDEX t_cosine ON t USING hnsw (v vector_cosine_ops);
	CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'refused'; END $$;
	ANALYZE t;
}
teardown { DROP TABLE t; DROP FUNCTION refuse; }

session reader
setup
{
	LOAD 'hnswc';
	SET plan_cache_mode = force_generic_plan;
	PREPARE nearest AS SELECT id FROM t ORDER BY -(v <-> '[3.3,1]') DESC LIMIT 3;
	PREPARE likest AS SELECT id FROM t ORDER BY 1 - (v <=> '[3.3,1]') DESC NULLS LAST LIMIT 3;
	PREPARE clamped AS SELECT id FROM t ORDER BY coalesce(v <-> '[3.3,1]', 1) LIMIT 3;
}
step plan { EXPLAIN (COSTS OFF) EXECUTE nearest; }
step read { EXECUTE nearest; }
step plan_cosine { EXPLAIN (COSTS OFF) EXECUTE likest; }
step read_cosine { EXECUTE likest; }
step reader_begin { BEGIN; }
step reader_commit { COMMIT; }
step read_clamped { EXECUTE clamped; }
teardown { DEALLOCATE ALL; }

session writer
step begin { BEGIN; }
step vector { INSERT INTO t VALUES (5001, '[3,0]'); }
step null { INSERT INTO t VALUES (5002, NULL); }
step zero { INSERT INTO t VALUES (5003, '[0,0]'); }
step savepoint { SAVEPOINT s; }
step rollback_to { ROLLBACK TO s; }
step rollback { ROLLBACK; }
step commit { COMMIT; }
step refusing { CREATE TRIGGER refuse AFTER INSERT ON t FOR EACH ROW
	WHEN (NEW.id = 5002) EXECUTE FUNCTION refuse(); }
step null_again { INSERT INTO t VALUES (5004, NULL); }
step zero_again { INSERT INTO t VALUES (5005, '[0,0]'); }

session other
step null_other { INSERT INTO t VALUES (6002, NULL); }
step zero_other { INSERT INTO t VALUES (6003, '[0,0]'); }

permutation plan read vector read begin null read rollback read
permutation plan begin null read commit read plan
# the first row is rolled back; the next one comes from another session, or from the same one
permutation plan read begin null rollback read null_other read
permutation plan read begin null rollback read null_again read
permutation plan read begin null rollback plan read null_other null_again read
permutation plan_cosine read_cosine begin zero rollback read_cosine zero_other read_cosine
permutation plan_cosine read_cosine begin zero rollback read_cosine zero_again read_cosine
# only a subtransaction is rolled back
permutation plan read begin savepoint null rollback_to read null_again read commit read
# the first transaction is still in progress
permutation plan read begin null read null_other read rollback read
permutation plan_cosine read_cosine begin zero read_cosine zero_other
	read_cosine rollback read_cosine
# an error rolls the row back
permutation plan refusing read null read null_other read
# the reader has locked the table, so it does not learn of the invalidation before it uses its plan
permutation reader_begin read null read plan reader_commit
permutation reader_begin read_cosine zero read_cosine plan_cosine reader_commit
permutation reader_begin read_clamped null read_clamped reader_commit read_clamped
