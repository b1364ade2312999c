-- A policy with an access list passes the rows that it names, and keeps a search fast.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
\i :plan_of
\set noise :srcdir '/include/noise.sql'
\i :noise
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
CREATE TABLE docs AS SELECT i AS id, i % 2000 AS space, (i % 2000)::varchar AS label, i AS owner,
	i % 3 AS kind, noise(i)::vector(16) AS v FROM generate_series(1, 10000) i;
CREATE INDEX ON docs (space);
CREATE INDEX ON docs (label);
CREATE INDEX ON docs (owner);
CREATE INDEX ON docs (kind);
CREATE INDEX ON docs USING hnsw (v vector_l2_ops) WITH (ef_construction = 32);
-- Person 1 has 3 keys. Person 2 has many, but for few rows. Person 3 has many, and sees all rows.
CREATE TABLE acl AS SELECT person, space::int8, space::varchar AS label FROM (
	SELECT 1, unnest('{5,50,500,NULL}'::int[])
	UNION ALL SELECT 2, generate_series(1997, 2500)
	UNION ALL SELECT 3, generate_series(0, 20000)) a (person, space);
CREATE UNIQUE INDEX ON acl (person, space);
CREATE INDEX ON acl (person, label);
VACUUM ANALYZE docs, acl;
CREATE FUNCTION me() RETURNS int LANGUAGE sql STABLE RETURN current_setting('test.person')::int;
CREATE FUNCTION my_spaces() RETURNS SETOF int8 LANGUAGE plpgsql STABLE
	AS 'BEGIN RETURN QUERY SELECT space FROM acl WHERE person = me(); END';
CREATE ROLE regress_reader;
CREATE VIEW invoked WITH (security_invoker) AS TABLE docs;
GRANT SELECT ON docs, acl, invoked TO regress_reader;
ALTER TABLE docs ENABLE ROW LEVEL SECURITY;

-- For each person: whether the search returns enough rows, and none that are hidden; whether it has
-- rejected many rows; and whether it has looked up the keys of the list.
CREATE FUNCTION outcome(policy text, source text = 'docs') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	query text := format('SELECT id FROM %s ORDER BY v <-> %L LIMIT 10', source, noise(0));
	visible int[];
	found int[];
	plan jsonb;
	result text;
BEGIN
	EXECUTE format('CREATE POLICY readable ON docs USING (%s)', policy);
	SET LOCAL ROLE regress_reader;
	FOR person IN 1..3 LOOP
		PERFORM set_config('test.person', person::text, true);
		EXECUTE format('SELECT ARRAY(SELECT id FROM %s)', source) INTO visible;
		EXECUTE format('SELECT ARRAY(%s)', query) INTO found;
		plan := plan_of(query);
		result := concat_ws('; ', result, concat_ws(', ',
			CASE WHEN found <@ visible AND cardinality(found) = least(cardinality(visible), 10)
				THEN 'right' ELSE 'WRONG' END,
			CASE WHEN rows_removed(plan) > 2000 THEN 'slow' END,
			CASE WHEN plan @? 'strict $.** ? (@."Actual Loops" > 0
				&& @."Index Cond" like_regex "ANY")' THEN 'keys' END));
	END LOOP;
	RESET ROLE;
	DROP POLICY readable ON docs;
	RETURN result;
END $$;
SELECT policy, outcome(policy) FROM unnest(ARRAY[
	'space IN (SELECT space FROM acl WHERE person = me())',
	'label IN (SELECT label FROM acl WHERE person = me())',
	'space IN (SELECT space FROM acl WHERE person = me() UNION SELECT 7)',
	'space IN (SELECT my_spaces())',
	'EXISTS (SELECT FROM acl WHERE acl.space = docs.space AND person = me())',
	'EXISTS (SELECT 1 FROM acl WHERE person = me() AND docs.label = acl.label LIMIT 1)',
	'owner = me() OR space IN (SELECT space FROM acl WHERE person = me())',
	'(SELECT me() = 3) OR space IN (SELECT space FROM acl WHERE person = me())',
	'id > 0 AND space IN (SELECT space FROM acl WHERE person = me())']) policy;
SELECT source, outcome('space IN (SELECT space FROM acl WHERE person = me())', source)
FROM unnest(ARRAY['invoked', '(SELECT * FROM docs WHERE kind < 2) s']) source;
-- The many keys of person 3 are not looked up, even if another filter rejects most rows.
SELECT policy, outcome(policy, '(SELECT * FROM docs WHERE id % 100 = 1) s') !~ 'WRONG|keys$'
FROM unnest(ARRAY['space IN (SELECT space FROM acl WHERE person = me())',
	'EXISTS (SELECT FROM acl WHERE acl.space = docs.space AND person = me())']) policy;
-- A subquery does not run if another part of the policy guards it.
SET test.nobody = '';
SELECT guard, outcome(format($$owner < 4 OR %s AND space IN (
	SELECT space FROM acl WHERE person = (SELECT current_setting('test.nobody')::int))$$, guard))
	!~ 'WRONG|keys' FROM unnest(ARRAY['me() = 0', 'id < 0']) guard;
SELECT outcome($$me() > 0 OR space IN (
	SELECT space FROM acl WHERE person = (SELECT current_setting('test.nobody')::int))$$);
SELECT outcome($$kind < 3 OR space IN (
	SELECT space FROM acl WHERE person = (SELECT current_setting('test.nobody')::int))$$);
-- Neither does it in a parallel plan.
CREATE FUNCTION is_nobody(person int) RETURNS bool LANGUAGE plpgsql STABLE PARALLEL SAFE
	AS $$BEGIN RETURN person = current_setting('test.nobody')::int; END$$;
ALTER TABLE acl SET (parallel_workers = 0);
CREATE POLICY readable ON docs
	USING (id < 4 OR id < 0 AND space IN (SELECT space FROM acl WHERE is_nobody(person)));
BEGIN;
SET LOCAL ROLE regress_reader;
SET LOCAL parallel_setup_cost = 0;
SET LOCAL parallel_tuple_cost = 0;
SET LOCAL min_parallel_table_scan_size = 0;
SELECT plan_of(format('SELECT id FROM docs ORDER BY v <-> %L', noise(0)))
	@? 'strict $.** ? (@."Node Type" starts with "Gather")';
COMMIT;
DROP POLICY readable ON docs;
-- No array follows from these.
SELECT policy, outcome(policy) !~ 'WRONG|keys' FROM unnest(ARRAY[
	'space NOT IN (SELECT space FROM acl WHERE person = 2)',
	'NOT EXISTS (SELECT FROM acl WHERE acl.space = docs.space AND person = me())',
	'EXISTS (SELECT count(*) FROM acl WHERE acl.space = docs.space AND person = me())',
	'EXISTS (SELECT FROM acl WHERE acl.space = docs.space AND person = docs.kind)',
	'space > ANY (SELECT space FROM acl WHERE person = 1)',
	'space IN (SELECT space FROM acl WHERE person = me() AND random() < 2)']) policy;
DROP TABLE docs, acl CASCADE;
DROP FUNCTION noise, outcome, my_spaces, me, is_nobody;
DROP ROLE regress_reader;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
