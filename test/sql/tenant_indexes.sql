-- If policies fix the key columns of an index, a search uses no index that lacks them.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
\i :plan_of
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
CREATE ROLE regress_tenant;
CREATE ROLE regress_auditor;
CREATE TABLE t (id int, tenant int, shelf int, v vector(2), s sparsevec(100))
	PARTITION BY LIST (shelf);
-- the partition has other column numbers
CREATE TABLE part (s sparsevec(100), v vector(2), shelf int, tenant int, id int);
ALTER TABLE t ATTACH PARTITION part DEFAULT;
INSERT INTO t SELECT i, i % 2, 0, ARRAY[i % 61, i / 61], format('{%s:1}/100', 1 + i % 97)::sparsevec
	FROM generate_series(1, 3000) i;
CREATE INDEX keyed ON part USING hnsw (tenant, v vector_l2_ops) WITH (m = 32, ef_construction = 64);
CREATE INDEX plain ON part USING hnsw (v vector_l2_ops) WITH (m = 4);
CREATE INDEX lists ON part USING ivfflat (v vector_l2_ops);
CREATE INDEX by_shelf ON part USING hnsw (shelf, v vector_l2_ops) WITH (m = 4);
CREATE INDEX cosine ON part USING hnsw (v vector_cosine_ops) WITH (m = 4);
CREATE INDEX keyed_terms ON part USING hnsw (tenant, s sparsevec_ip_ops) WITH (m = 4);
CREATE INDEX terms ON part USING inverted (s);
ANALYZE t;
GRANT SELECT ON t, part TO regress_tenant, regress_auditor;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
ALTER TABLE part ENABLE ROW LEVEL SECURITY;
SET test.tenant = 1;

-- Returns the indexes that some searches use under a policy, with settings that favor other ones.
CREATE FUNCTION indexes(policy text, relation text) RETURNS SETOF text LANGUAGE plpgsql
SET random_page_cost = 0 SET cpu_operator_cost = 0 SET cpu_index_tuple_cost = 0
SET cpu_tuple_cost = 0 SET enable_seqscan = off AS $$
BEGIN
	EXECUTE format('CREATE POLICY own ON %s USING (%s)', relation, policy);
	SET LOCAL ROLE regress_tenant;
	RETURN QUERY SELECT string_agg(CASE WHEN index IN ('plain', 'lists', 'by_shelf') THEN 'shared'
			ELSE index END, ', ')
		FROM unnest(ARRAY[
			$q$ORDER BY v <-> '[1,2]'$q$,
			$q$WHERE shelf = 0 ORDER BY l2_distance(v, '[1,2]')$q$,
			$q$ORDER BY s <#> '{5:1}/100'$q$,
			$q$ORDER BY v <=> '[1,2]'$q$]) rest,
		searched(plan_of(format('SELECT id FROM %s %s LIMIT 1', relation, rest))) index;
	RESET ROLE;
	EXECUTE format('DROP POLICY own ON %s', relation);
END $$;
SELECT policy, indexes(policy, 'part'), indexes(policy, 't') FROM unnest(ARRAY[
	'tenant = 1',
	'id > 0 AND current_setting(''test.tenant'')::int = tenant',
	'tenant = (SELECT 1::int8)',
	'tenant = ANY (ARRAY(SELECT 1))',
	'tenant IN (1, 3)',
	'id > 0']) policy;

-- A cached plan does not survive a change of the role.
CREATE POLICY own ON part TO regress_tenant USING (tenant = 1);
CREATE POLICY all_rows ON part TO regress_auditor USING (true);
PREPARE search AS SELECT id FROM part ORDER BY s <#> '{5:1}/100' LIMIT 1;
SELECT searched(plan_of('EXECUTE search'));
SET ROLE regress_tenant;
SELECT searched(plan_of('EXECUTE search'));
SET ROLE regress_auditor;
SELECT searched(plan_of('EXECUTE search'));
SET ROLE regress_tenant;
SELECT searched(plan_of('EXECUTE search'));
RESET ROLE;
DROP TABLE t;

-- An index with keys takes the place of a plain one only if it gets the policy's condition.
CREATE TYPE region AS ENUM ('north', 'south');
CREATE TABLE t (id int, owner text, name varchar, region region, v vector(2), words tsvector)
	PARTITION BY RANGE (id);
CREATE TABLE part PARTITION OF t DEFAULT;
INSERT INTO t SELECT i, owner, owner, (enum_range(NULL::region))[1 + i % 2], ARRAY[i, 0],
		to_tsvector('simple', 'w' || i % 7)
	FROM generate_series(1, 600) i, coalesce(('{regress_tenant,x}'::text[])[1 + i % 2]) owner;
CREATE INDEX plain ON part USING hnsw (v vector_l2_ops) WITH (m = 4);
ANALYZE t;
GRANT SELECT ON t, part TO regress_tenant;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
ALTER TABLE part ENABLE ROW LEVEL SECURITY;
CREATE FUNCTION search(relation text, definitions text[], policy text, restrictive text, rest text)
RETURNS text LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
	query text := format('SELECT id FROM %s %s ORDER BY v <-> ''[0,0]'' LIMIT 3', relation, rest);
	result text;
BEGIN
	FOR i IN 1..cardinality(definitions) LOOP
		EXECUTE format('CREATE INDEX keyed%s ON part USING %s', i, definitions[i]);
	END LOOP;
	EXECUTE format('CREATE POLICY own ON %s USING (%s)', relation, policy);
	EXECUTE format('CREATE POLICY more ON %s AS RESTRICTIVE USING (%s)', relation, restrictive);
	SET LOCAL ROLE regress_tenant;
	EXECUTE format('SELECT ARRAY(%s)', query) INTO result;
	result := concat_ws(' ', result, searched(plan_of(query)));
	RAISE SQLSTATE 'P0099';
EXCEPTION WHEN SQLSTATE 'P0099' THEN
	RETURN result;
END $$;
SELECT definitions, policy, restrictive, rest,
	search('part', definitions, policy, restrictive, rest),
	search('t', definitions, policy, restrictive, rest)
FROM (VALUES
	('{"hnsw (owner, v vector_l2_ops)"}'::text[], 'owner = current_user::text', 'true', ''),
	('{"ivfflat (owner, v vector_l2_ops)"}', 'current_user::text = owner', 'id > 2', ''),
	('{"hnsw (name, v vector_l2_ops)"}', 'name IN (current_user::text, ''y'')', 'true', ''),
	('{"hnsw (owner COLLATE \"POSIX\", v vector_l2_ops)"}', 'owner = ''x''', 'true', ''),
	('{"ivfflat (owner, v vector_l2_ops)"}', 'owner = current_user::text', 'true',
		'WHERE owner = ''x'''),
	('{"hnsw (owner, v vector_l2_ops)"}', 'true', 'true', 'WHERE owner = current_user::text'),
	('{"hnsw (owner COLLATE \"POSIX\", v vector_cosine_ops)", "hnsw (owner, v vector_l2_ops)"}',
		'owner = current_user::text', 'true', ''),
	('{"ivfflat (region, v vector_l2_ops)"}', 'region = ''north''', 'true', ''),
	('{"ivfflat (region, v vector_l2_ops)"}', 'region = ''north''', 'id > 2', ''),
	('{"ivfflat (owner, region, v vector_l2_ops)"}', 'region = ''north''',
		'owner = current_user::text', '')) cases (definitions, policy, restrictive, rest);
CREATE INDEX words ON part USING inverted (owner, words);
CREATE POLICY own ON part USING (owner = current_user::text);
SET ROLE regress_tenant;
SELECT searched(plan_of($$SELECT id FROM part
	ORDER BY words <#> bm25_query('part', 'simple', 'w1') LIMIT 3$$));
RESET ROLE;
DROP TABLE t;
DROP TYPE region;
DROP FUNCTION indexes, search;
DROP ROLE regress_tenant, regress_auditor;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
