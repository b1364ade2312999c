-- The planner's choice between a range of keys and a graph, and the isolation of tenants.
\i test/include/plan_of.sql
\pset format unaligned
\pset tuples_only
SET jit = off;
CREATE TABLE t (id int, tenant int, owner int, at int, v vector(2));
INSERT INTO t SELECT i, CASE WHEN i % 10 > 0 THEN 0 ELSE i % 1000 END, i % 9973, i,
	ARRAY[hashint4(i), hashint4(-i)] FROM generate_series(1, 60000) i;
CREATE INDEX by_time ON t USING ivfflat (at, v);
ANALYZE t;
CREATE FUNCTION index_for(condition text) RETURNS text LANGUAGE sql RETURN searched(plan_of(
	format('SELECT id FROM t WHERE %s ORDER BY v <-> ''[0,0]'' LIMIT 10', condition)));
CREATE FUNCTION run(statement text, times int) RETURNS text LANGUAGE sql
	RETURN (SELECT string_agg(DISTINCT searched(plan_of(statement || repeat(' ', i))), ', ')
		FROM generate_series(1, times) i);
PREPARE recent AS SELECT id FROM t WHERE at > $1 ORDER BY v <-> '[0,0]' LIMIT 10;

-- Alone, the index serves all ranges, and a prepared statement is planned once.
SELECT c, index_for(c) FROM unnest(ARRAY['at > 59950', 'at > 0', 'owner > 0']) c;
SELECT run('EXECUTE recent(59950)', 5), run('EXECUTE recent(0)', 1);
SELECT generic_plans > 0 FROM pg_prepared_statements WHERE name = 'recent';

-- A B-tree is better for a narrow condition that cannot be an index condition.
BEGIN;
CREATE INDEX ON t (at);
SELECT index_for('at > 0 AND (at < 150 OR at > 59850)');
ROLLBACK;

-- A graph is faster for most of the table, and if a B-tree has a much narrower condition.
CREATE INDEX graph ON t USING hnsw (v vector_l2_ops) WITH (m = 8, ef_construction = 16);
CREATE INDEX ON t (at);
CREATE INDEX ON t (owner);
SELECT c, index_for(c) FROM unnest(ARRAY['at > 59950', 'at > 54000', 'at > 0',
	'at > 54000 AND id % 2 = 0', 'at > 30000 AND owner = 5',
	'at BETWEEN (SELECT 1) AND (SELECT 99)']) c;

-- Neither kind of call ties a prepared statement to its plan.
SELECT run('EXECUTE recent(59950)', 5), run('EXECUTE recent(0)', 5),
	run('EXECUTE recent(59950)', 1);
-- The largest tenant is too large for a scan of all its rows.
CREATE INDEX by_tenant ON t USING ivfflat (tenant, at, v);
PREPARE own AS SELECT id FROM t WHERE tenant = $1 ORDER BY v <-> '[0,0]' LIMIT 10;
SELECT run('EXECUTE own(10)', 5), run('EXECUTE own(0)', 5), run('EXECUTE own(10)', 1);
CREATE INDEX graphs ON t USING hnsw (tenant, v vector_l2_ops) WITH (m = 8, ef_construction = 16);
SELECT c, index_for(c)
	FROM unnest(ARRAY['tenant = 0', 'tenant = 0 AND at > 59000', 'tenant > 0', 'at > 59000']) c;
DROP INDEX graphs;

-- Under a policy on its first key, only this index is used, and it returns no row of another key.
CREATE ROLE regress_key_tenant;
GRANT SELECT ON t TO regress_key_tenant;
CREATE INDEX tenant_last ON t USING ivfflat (at, tenant, v);
CREATE FUNCTION loud(tenant int) RETURNS bool LANGUAGE plpgsql STABLE COST 0.001 AS $$
BEGIN
	IF tenant <> current_setting('test.tenant')::int THEN RAISE 'saw tenant %', tenant; END IF;
	RETURN true;
END $$;
CREATE POLICY own ON t USING (tenant = current_setting('test.tenant')::int);
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
SET ROLE regress_key_tenant;
SET test.tenant = 0;
SELECT c, index_for(c) FROM unnest(ARRAY['true', 'at > 59950', 'loud(tenant)']) c;
SET test.tenant = 10;
SELECT searched(p), rows_removed(p), p -> 'Actual Rows' = '10',
	jsonb_path_exists(p, '$.** ? (@."Rows Removed by Index Recheck" > 0)')
	FROM plan_of('SELECT id FROM t WHERE at > 100 AND loud(tenant)
		ORDER BY v <-> ''[0,0]'' LIMIT 10') p;
RESET ROLE;

-- A filter that few of a tenant's rows pass does not make the scan read the other tenants' rows.
DROP TABLE t;
CREATE TABLE t AS SELECT i % 150 AS tenant, hashint4(i) / 2 ^ 32 + 0.5 AS rating,
	CASE WHEN i % 450 <> 3 THEN ARRAY[hashint4(-i), i]::vector END::vector(2) AS v
	FROM generate_series(1, 30000) i;
CREATE INDEX ON t USING ivfflat (tenant, v);
VACUUM ANALYZE t;
SELECT count(*) FILTER (WHERE searched(p) = 'none'), max(rows_removed(p))
	FROM generate_series(0, 20) tenant, plan_of(format('SELECT FROM t
		WHERE tenant = %s AND rating < 0.01 ORDER BY v <-> ''[0,0]'' LIMIT 10', tenant)) p;

-- IS NOT NULL keeps nulls out in a parallel worker, too, which gets no flags from the planner.
CREATE TABLE tenants (id int PRIMARY KEY, tenant int);
INSERT INTO tenants SELECT i, i FROM generate_series(0, 19) i;
ANALYZE tenants;
BEGIN;
SELECT set_config(name, 'on', true) FROM pg_settings
	WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
SET LOCAL enable_seqscan = off;
SET LOCAL enable_sort = off;
SET LOCAL parallel_setup_cost = 0;
SET LOCAL parallel_tuple_cost = 0;
SELECT v IS NULL FROM t WHERE tenant = 3 AND v IS NOT NULL
	ORDER BY v <-> '[0,0]' OFFSET 131 LIMIT 5;
SELECT v IS NULL FROM t JOIN tenants USING (tenant) WHERE id = 3 AND v IS NOT NULL
	ORDER BY v <-> '[0,0]' OFFSET 131 LIMIT 5;
COMMIT;
DROP TABLE tenants;

-- A user's own equality on a later key column does not replace the list of a policy.
DROP TABLE t;
CREATE TABLE t AS SELECT 1 AS shelf, i % 4 AS tenant, ARRAY[i, 0]::vector(2) AS v
	FROM generate_series(1, 2000) i;
CREATE INDEX graphs ON t USING hnsw (shelf, tenant, v vector_l2_ops);
CREATE INDEX leaves ON t USING ivfflat (shelf, tenant, v vector_ip_ops);
GRANT SELECT ON t TO regress_key_tenant;
CREATE POLICY own ON t USING (tenant = ANY (ARRAY(SELECT generate_series(0, 1))));
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
SET ROLE regress_key_tenant;
SET enable_sort = off;
CREATE FUNCTION pg_temp.removed(op text, tenant int) RETURNS numeric LANGUAGE sql
RETURN rows_removed(plan_of(format(
	'SELECT FROM t WHERE shelf = 1 AND tenant = %s ORDER BY v %s ''[0,0]'' LIMIT 1', tenant, op)));
-- tenant 3 has hidden rows, and 99 has none
SELECT op, pg_temp.removed(op, 3) = pg_temp.removed(op, 99) FROM unnest('{<->,<#>}'::text[]) op;
SET hnswc.rewrite = off;
SELECT op, pg_temp.removed(op, 3) = pg_temp.removed(op, 99) FROM unnest('{<->,<#>}'::text[]) op;
DROP FUNCTION pg_temp.removed;
RESET ROLE;
DROP TABLE t;
DROP ROLE regress_key_tenant;
DROP FUNCTION index_for, run, loud;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
