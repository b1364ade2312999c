-- Under row-level security, neither a search of an inverted index nor bm25_query() shows anything
-- about hidden rows, unless the index has the option reveal_counts.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
SET client_min_messages = warning;
CREATE SCHEMA bm25_access;
SET search_path = bm25_access, public;
\i :plan_of
\set ECHO all
\pset format unaligned
\pset fieldsep ' | '
SET max_parallel_workers_per_gather = 0;
CREATE ROLE regress_searcher;
CREATE ROLE regress_proprietor;
GRANT ALL ON SCHEMA bm25_access TO PUBLIC;

-- Each tenant has other statistics. Only tenant 2 has the word "merger", and the dimension 99.
CREATE TABLE t (id int, tenant int, name text, amount numeric, words tsvector, s sparsevec(100))
	PARTITION BY RANGE (id);
CREATE TABLE part_1 (s sparsevec(100), words tsvector, amount numeric, name text, tenant int,
	id int) WITH (autovacuum_enabled = off);
ALTER TABLE t ATTACH PARTITION part_1 FOR VALUES FROM (0) TO (3000);
CREATE TABLE part_2 PARTITION OF t DEFAULT WITH (autovacuum_enabled = off);
INSERT INTO t SELECT i, nullif(i % 4, 0), 'n' || i % 4, i % 4,
		CASE WHEN i % 101 > 0 THEN to_tsvector('simple', repeat('report ', i % 4) || 'w' || i % 7
			|| ' word' || i % (10 + i % 4) || CASE WHEN i % 40 = 2 THEN ' merger' ELSE '' END) END,
		format('{%s:1}/100', CASE WHEN i % 40 = 2 THEN 99 ELSE 1 + i % 50 END)::sparsevec
	FROM generate_series(1, 6000) i;
CREATE INDEX plain ON t USING inverted (words);
CREATE INDEX plain_terms ON t USING inverted (s);
CREATE INDEX keyed ON t USING inverted (tenant, words);
CREATE INDEX keyed_terms ON t USING inverted (tenant, s);
CREATE INDEX named ON t USING inverted (name, words);
CREATE INDEX by_amount ON t USING inverted (amount, words);
CREATE TABLE members (person name, tenant int);
INSERT INTO members VALUES ('regress_searcher', 1), ('regress_searcher', 3), ('other', 2);
ALTER TABLE members ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON members USING (person = current_user);
VACUUM ANALYZE t, members;
GRANT SELECT ON t, members TO regress_searcher;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
SET test.tenant = 1;
CREATE FUNCTION any_tenant() RETURNS int VOLATILE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';

-- Returns the weights for a table that has only the rows that pass a condition.
CREATE FUNCTION weights_of(condition text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	result text;
BEGIN
	EXECUTE format('CREATE TEMP TABLE copied AS SELECT words FROM t WHERE %s', condition);
	CREATE INDEX ON copied USING inverted (words);
	result := bm25_prefix_query('copied', 'simple', 'merger report w1 word1');
	DROP TABLE copied;
	RETURN result;
END $$;
CREATE FUNCTION indexes_in(plan jsonb) RETURNS text RETURN (
	SELECT coalesce(string_agg(DISTINCT pg_partition_root((name #>> '{}')::regclass)::text, ', '),
		'none')
	FROM jsonb_path_query(plan, 'strict $.**."Index Name"') name);
CREATE FUNCTION table_scans() RETURNS bigint RETURN pg_stat_get_xact_numscans('part_1'::regclass);

-- Runs searches under a policy, with settings that favor an index. `visible` is the same condition
-- for the superuser. Returns whose statistics the user gets, and the indexes that are used.
CREATE FUNCTION try(policy text, visible text, OUT statistics text, OUT reads_table bool,
	OUT search text, OUT count text, OUT sparse text, OUT is_right bool)
LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
	own text := weights_of(visible);
	tenant text := weights_of('tenant = 1');
	whole text := weights_of('true');
	score text := $q$words <#> bm25_query('t', 'simple', 'w1 merger')$q$;
	scans bigint;
	found text;
	matches bigint;
BEGIN
	EXECUTE format($q$SELECT count(*) FROM t WHERE words @@ 'w1 | merger' AND (%s)$q$, visible)
		INTO matches;
	EXECUTE format('CREATE POLICY own ON t USING (%s)', policy);
	SET LOCAL ROLE regress_searcher;
	scans := table_scans();
	found := bm25_prefix_query('t', 'simple', 'merger report w1 word1');
	reads_table := table_scans() > scans;
	statistics := CASE found WHEN whole THEN 'all' WHEN own THEN 'visible'
		WHEN tenant THEN 'tenant' ELSE found END;
	search := indexes_in(plan_of(
		format('SELECT id FROM t WHERE %s < 0 ORDER BY %1$s LIMIT 3', score)));
	count := indexes_in(plan_of(format('SELECT count(*) FROM t WHERE %s < 0', score)));
	sparse := indexes_in(plan_of($q$SELECT id FROM t ORDER BY s <#> '{99:1}/100' LIMIT 3$q$));
	EXECUTE format('SELECT (SELECT count(*) FROM t WHERE %s < 0) = $1 AND count(*) = $1
		FROM (SELECT FROM t WHERE %1$s < 0 ORDER BY %1$s LIMIT 5000) s', score)
		INTO is_right USING matches;
	RESET ROLE;
	DROP POLICY own ON t;
END $$;
CREATE VIEW outcomes AS SELECT policy, try.* FROM (VALUES
	('true', NULL),
	('tenant = 1', NULL),
	('current_setting(''test.tenant'')::int8 = tenant', NULL),
	('tenant = nullif(current_setting(''test.tenant'')::int, 1)', NULL),
	('tenant IS NULL', NULL),
	('tenant IN (1, 3) AND tenant IN (3, 2)', NULL),
	('tenant = ANY (ARRAY(SELECT tenant FROM members))', 'tenant IN (1, 3)'),
	('name = ''n'' || current_setting(''test.tenant'')', NULL),
	('amount = 1', NULL),
	('tenant = 1 AND id % 3 = 0', NULL),
	('tenant = 1 OR id < 9', NULL),
	('tenant <> 2', NULL),
	('tenant = any_tenant()', NULL),
	('tenant = (SELECT id % 2)', NULL),
	('tenant IN (SELECT tenant FROM members)', 'tenant IN (1, 3)'),
	('false', NULL)) p (policy, visible), try(policy, coalesce(visible, policy));
TABLE outcomes;

CREATE PROCEDURE reveal(parent regclass, value bool) LANGUAGE plpgsql AS $$
DECLARE
	index regclass;
BEGIN
	FOR index IN SELECT relid FROM pg_partition_tree(parent) WHERE isleaf LOOP
		EXECUTE format('ALTER INDEX %s SET (reveal_counts = %L)', index, value);
	END LOOP;
END $$;
CALL reveal('plain', true);
CALL reveal('plain_terms', true);
SELECT * FROM outcomes WHERE policy ~ '^tenant (= 1|<>)';
CALL reveal('plain', false);
CALL reveal('plain_terms', false);
CALL reveal('keyed', true);
SELECT * FROM outcomes WHERE policy ~ '^tenant (= 1|<>)';
CALL reveal('keyed', false);

-- A prepared search follows the option at once.
CREATE POLICY own ON t USING (tenant <> 2);
PREPARE search AS SELECT id FROM t ORDER BY s <#> '{99:1}/100' LIMIT 1;
CREATE FUNCTION prepared_index() RETURNS text SET role = regress_searcher
	RETURN indexes_in(plan_of('EXECUTE search'));
SELECT prepared_index();
CALL reveal('plain_terms', true);
SELECT prepared_index();
CALL reveal('plain_terms', false);
SELECT prepared_index();

-- A word of other tenants looks like an unknown one, also to a user who names those tenants.
CREATE FUNCTION traces(word text, dimension int) RETURNS text
SET role = regress_searcher SET enable_seqscan = off RETURN (
	SELECT string_agg(format('%s %s', rows_removed(plan), buffers(plan)), ', ')
	FROM unnest(ARRAY['true', 'tenant = 2', 'name = ''n2''', 'tenant IN (1, 2)']) filter,
		unnest(ARRAY[format($$words <#> bm25_query('t', 'simple', %L)$$, word),
			format($$s <#> '{%s:1}/100'$$, dimension)]) score,
		unnest(ARRAY['', 'ORDER BY ' || score || ' LIMIT 5']) rest,
		plan_of(format('SELECT id FROM t WHERE %s AND %s < 0 %s', filter, score, rest)) plan);
SELECT traces('merger', 99) = traces('mergers', 98) AS is_hidden;
ALTER POLICY own ON t USING (tenant = current_setting('test.tenant')::int);
SELECT traces('merger', 99) = traces('mergers', 98) AS is_hidden;
-- PostgreSQL 15 and 16 would leave = ANY on a later column to the filter
DROP INDEX keyed, keyed_terms, named, by_amount;
CREATE INDEX two_keys ON t USING inverted (name, tenant, words);
ALTER POLICY own ON t USING (name IN ('n1', 'n2') AND tenant = ANY (ARRAY(SELECT 1)));
SELECT traces('merger', 99) = traces('mergers', 98) AS is_hidden;
SET ROLE regress_searcher;
SELECT indexes_in(plan_of($$SELECT id FROM t WHERE tenant = 1
	ORDER BY words <#> bm25_query('t', 'simple', 'w1') LIMIT 1$$));
RESET ROLE;
ALTER POLICY own ON t USING (tenant <> 2);
CALL reveal('plain', true);
SELECT traces('merger', 99) = traces('mergers', 98) AS is_hidden;
CALL reveal('plain', false);
CREATE INDEX keyed ON t USING inverted (tenant, words);

-- Under one snapshot, each tenant and role gets its own weights, from the index or from the table.
ALTER POLICY own ON t USING (tenant = current_setting('test.tenant')::int);
CREATE TABLE wanted AS SELECT weights_of('tenant = 1') AS first, weights_of('tenant = 2') AS second,
	weights_of('true') AS whole;
GRANT SELECT ON wanted TO PUBLIC;
CREATE FUNCTION whose(weights bm25_weights) RETURNS text STABLE RETURN (
	SELECT CASE weights::text WHEN first THEN '1' WHEN second THEN '2' WHEN whole THEN 'all' END
	FROM wanted);
CREATE FUNCTION as_tenant(tenant text) RETURNS text STABLE LANGUAGE plpgsql AS $$
DECLARE
	weights bm25_weights;
BEGIN
	tenant := set_config('test.tenant', tenant, true);
	weights := bm25_prefix_query('t', 'simple', 'merger report w1 word1');
	RETURN whose(weights);
END $$;
\set weights 'whose(bm25_prefix_query(''t'', ''simple'', ''merger report w1 word1''))'
\set changes 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT ' :weights ';'
\set changes :changes 'SET LOCAL ROLE regress_searcher;'
\set changes :changes 'DECLARE c CURSOR FOR SELECT ' :weights ' FROM generate_series(1, 2);'
\set changes :changes 'FETCH c; SET LOCAL test.tenant = 2; SELECT ' :weights ';'
\set changes :changes 'SELECT as_tenant(''1''), as_tenant(''2''); RESET ROLE; FETCH c; COMMIT;'
\pset tuples_only
:changes
DROP INDEX keyed;
:changes
\pset tuples_only off

-- All calls of a statement read the table only once.
BEGIN;
SET LOCAL ROLE regress_searcher;
SELECT table_scans() AS scans \gset
SELECT count(bm25_query('t', 'simple', 'w1')), count(bm25_query('t', 'simple', 'w' || i / i))
	FROM generate_series(1, 100) i;
SELECT table_scans() - :scans AS scans;
-- naming an index changes nothing
SELECT whose(bm25_prefix_query('plain', 'simple', 'merger report w1 word1'));
SET LOCAL row_security = off;
SELECT bm25_query('t', 'simple', 'w1');
ROLLBACK;

-- An index tells numeric keys apart only within the range of a float8. It does tell strings apart
-- that have the same hashtextextended().
CREATE FUNCTION hides_neighbor(type text, own text, other text) RETURNS bool
LANGUAGE plpgsql AS $$
DECLARE
	is_hidden bool;
BEGIN
	EXECUTE format('CREATE TABLE numbered (tenant %s, words tsvector)', type);
	CREATE INDEX ON numbered USING inverted (tenant, words);
	EXECUTE format('INSERT INTO numbered VALUES (%L, %L)', other, 'merger');
	ALTER TABLE numbered ENABLE ROW LEVEL SECURITY;
	EXECUTE format('CREATE POLICY own ON numbered USING (tenant = %L)', own);
	GRANT SELECT ON numbered TO regress_searcher;
	SET LOCAL ROLE regress_searcher;
	EXECUTE $q$SELECT replace(bm25_query('numbered', 'simple', 'merger')::text, 'merger', 'unknown')
		= bm25_query('numbered', 'simple', 'unknown')::text$q$ INTO is_hidden;
	RESET ROLE;
	DROP TABLE numbered;
	RETURN is_hidden;
END $$;
SELECT type, hides_neighbor(type, own, other) FROM (VALUES
	('numeric(3, 2)', '1', '1.01'),
	('numeric(3, 2)', '1.000000000000000000001', '1'),
	('numeric(3, 400)', '1e-399', '2e-399'),
	('numeric(3, -400)', '1e400', '2e400'),
	('text', 'ZKW56D2Y9IfL', 'acme'),
	('char(20)', 'ZKW56D2Y9IfL', 'acme')) keys (type, own, other);

-- With FORCE, the owner has the statistics of all rows, but no index.
ALTER TABLE t OWNER TO regress_proprietor, FORCE ROW LEVEL SECURITY;
SET ROLE regress_proprietor;
SELECT :weights, indexes_in(plan_of($$SELECT id FROM t
	ORDER BY words <#> bm25_query('t', 'simple', 'w1') LIMIT 1$$));
RESET ROLE;

-- A policy that calls the function for its own table cannot end.
ALTER POLICY own ON t USING (bm25_query('t', 'simple', 'w1') IS NOT NULL);
SET ROLE regress_searcher;
\set VERBOSITY sqlstate
SELECT bm25_query('t', 'simple', 'w1');
RESET ROLE;

DROP SCHEMA bm25_access CASCADE;
DROP ROLE regress_searcher, regress_proprietor;
