-- bm25_query() shows no words of deleted rows, and keeps its policies out of parallel mode.
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
CREATE SCHEMA bm25_invisible;
SET search_path = bm25_invisible, public;
CREATE TABLE t (id int, tenant int, n int, words tsvector)
	WITH (autovacuum_enabled = off, fillfactor = 50);
INSERT INTO t SELECT i, i % 2, 0, to_tsvector('simple', 'note w' || i % 10 || CASE
		WHEN i <= 100 THEN ' hundred' WHEN i <= 201 THEN ' more' WHEN i = 301 THEN ' secret secrecy'
		WHEN i = 303 THEN ' updated' WHEN i IN (304, 305) THEN ' shared' ELSE '' END)
	FROM generate_series(1, 3000) i;
CREATE INDEX plain ON t USING inverted (words);
-- Returns those of some words, and of their prefixes, that weigh less than an unknown one.
CREATE FUNCTION known(source regclass) RETURNS text LANGUAGE sql RETURN (
	SELECT string_agg(word, ' ' ORDER BY word COLLATE "C")
	FROM string_to_table('hundred more secret pending updated shared hun* mor* sec* pen* upd* sha*',
		' ') word
	WHERE split_part(CASE WHEN word ~ '\*' THEN bm25_prefix_query(source, 'simple', left(word, 3))
			ELSE bm25_query(source, 'simple', word) END::text, ':', -1)
		<> split_part(bm25_query(source, 'simple', 'unknown')::text, ':', -1));
INSERT INTO t VALUES (0, 1, 0, 'pending');
SELECT known('t');
-- The index still has all of these rows. A word with more than 100 counts as known.
DELETE FROM t WHERE id <= 301 OR id = 305;
UPDATE t SET n = 1 WHERE id = 303;
VACUUM (INDEX_CLEANUP off) t;
SELECT known('t');
BEGIN;
INSERT INTO t VALUES (0, 1, 0, 'secret');
SELECT known('t');
ROLLBACK;
SELECT known('t');
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT known('t');
SELECT count(*) FROM pg_locks WHERE mode = 'SIReadLock' AND pid = pg_backend_pid()
	AND relation = 't'::regclass;
COMMIT;

-- Under row-level security, only the rows with the user's key count.
TRUNCATE t;
INSERT INTO t SELECT i, i % 2, 0, to_tsvector('simple', CASE i WHEN 1 THEN 'secret'
	WHEN 2 THEN 'secret' WHEN 3 THEN 'shared' ELSE 'w' || i % 13 END)
	FROM generate_series(1, 3000) i;
DROP INDEX plain;
CREATE INDEX keyed ON t USING inverted (tenant, words);
DELETE FROM t WHERE id = 1;
ANALYZE t;
CREATE ROLE regress_visitor;
CREATE VIEW published AS SELECT id, words FROM t WHERE id % 3 = 0;
GRANT USAGE ON SCHEMA bm25_invisible TO regress_visitor;
GRANT SELECT ON t, published TO regress_visitor;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON t USING (tenant = 1);
SET ROLE regress_visitor;
SELECT known('t');

-- The planner does not see the policy that the function evaluates for a reader of the view.
SET parallel_setup_cost = 0;
SET parallel_tuple_cost = 0;
SET min_parallel_table_scan_size = 0;
SET enable_bitmapscan = off;
PREPARE matches AS SELECT count(*) FROM published
	WHERE words <#> (SELECT bm25_query('t', 'simple', 'w1')) < 0;
DO $$
DECLARE
	plan text;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT json) EXECUTE matches' INTO plan;
	RAISE WARNING 'with a safe policy, the plan is parallel: %', plan ~ 'Gather';
END $$;
RESET ROLE;
CREATE FUNCTION current_tenant() RETURNS int STABLE LANGUAGE plpgsql
	AS $$ BEGIN RETURN set_config('test.tenant', '1', true)::int; END $$;
ALTER POLICY own ON t USING (tenant = current_tenant());
SET ROLE regress_visitor;
EXECUTE matches;
SET test.tenant = '';
SELECT count(*), bm25_query('t', 'simple', 'w2') IS NOT NULL FROM published;
RESET ROLE;
DROP SCHEMA bm25_invisible CASCADE;
DROP ROLE regress_visitor;
