-- A search whose filter rejects many rows names the indexes that it lacks.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set include :srcdir '/include/test_vector.sql'
\i :include
\set include :srcdir '/include/plan_of.sql'
\i :include
\pset format unaligned
\pset tuples_only on
CREATE SCHEMA "my app";
SET search_path = "my app", public;
CREATE TABLE t AS SELECT i AS id, i % 1500 AS owner, (i % 1500)::varchar(9) AS "Name",
	i % 7 AS a, i % 11 AS b, i % 13 AS c, i % 3 AS d, i % 2000 = 0 AS pinned, i % 50 > 0 AS active,
	now() - i * interval '1 hour' AS created, ARRAY[i % 1500, -1] AS tags,
	jsonb_build_object('user', 'u' || i % 1500, 'it''s \', i % 1500, E'a\nb', i % 1500,
		'more', jsonb_build_array(jsonb_build_object('n', i % 1500)), 'k' || i % 1500, 1) AS doc,
	json_build_object('user', 'u' || i % 1500) AS plain, repeat('x', 1100) || i % 1500 AS body,
	ARRAY[repeat('x', 1100), (i % 1500)::text] AS texts,
	test_vector(i, 8)::vector(8) AS v
FROM generate_series(1, 12000) i;
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
ANALYZE t;
SET enable_seqscan = off;

CREATE FUNCTION search(filter text, rel text = 't', k int = 5) RETURNS text LANGUAGE sql
	RETURN format('SELECT id FROM %s WHERE %s ORDER BY v <-> test_vector(-1, 8) LIMIT %s',
		rel, filter, k);
CREATE FUNCTION hint(query text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE query;
	RETURN (SELECT coalesce(details ->> 'hint', 'no hint') FROM hnswc_last_scan());
END $$;
-- Runs the hint for a filter, tells what that gains, and undoes it.
CREATE FUNCTION cure(filter text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	command text = hint(search(filter));
	removed numeric = rows_removed(plan_of(search(filter)));
BEGIN
	EXECUTE replace(command, 'CONCURRENTLY ', '');
	RAISE '%  %, then %', command,
		CASE WHEN rows_removed(plan_of(search(filter))) < removed / 20 THEN 'cured' END,
		hint(search(filter));
EXCEPTION WHEN raise_exception THEN
	RETURN sqlerrm;
END $$;

SELECT cure(filter) FROM unnest(ARRAY[
	'owner = 7', '7::bigint = owner', 'owner IN (7, 8)', $$"Name" = ANY ('{7}')$$, 'pinned',
	$$created > now() - interval '6 hours'$$, 'id > 5000 AND id < 5006',
	$$doc ->> 'user' = 'u7'$$, $$plain ->> 'user' = 'u7'$$, $$doc -> 'more' -> 0 ->> 'n' = '7'$$,
	$$doc ->> 'it''s \' = '7'$$, $$doc @> '{"user": "u7"}'$$, $$doc ? 'k7'$$,
	$$'[{"n": 7}]' <@ (doc -> 'more')$$, $$tags && '{7}'$$,
	'owner = (SELECT 7)',
	-- only the conditions that reject many rows, and at most three
	'active AND owner = 7', 'd = 1 AND a = 1 AND b = 1 AND c = 1',
	$$abs(a) < 9 AND doc ->> 'user' = 'u7'$$]) filter;

-- No hint: for casts, functions, other operators, collations and keys, and for long values.
CREATE OPERATOR === (FUNCTION = int4eq, LEFTARG = int, RIGHTARG = int);
CREATE OPERATOR ->> (FUNCTION = int4pl, LEFTARG = int, RIGHTARG = int);
SELECT hint(search(filter)), (SELECT (searched(p), rows_removed(p) > 2000)
	FROM plan_of(search(filter)) p), left(filter, 50)
FROM unnest(ARRAY[
	$$(doc -> 'more' -> 0 ->> 'n')::int = 7$$, 'abs(owner) = 7', 'active AND abs(owner) = 7',
	'owner === 7', 'owner ->> 1 = 8', '7 = ANY (tags)', 'owner = 7 OR id = 8', 'owner = id + 1',
	$$"Name" COLLATE "POSIX" < '1'$$, $$doc ->> E'a\nb' = '7'$$, $$doc ->> "Name" = '7'$$,
	format($$doc ->> %L = '7'$$, repeat('k', 400)), $$body = 'y'$$,
	$$texts @> '{7}'$$, $$doc @@ '$.more[0].n < 1'$$]) filter;
-- No hint for a fast search, or for one that rejects few rows for each one that it returns.
SELECT hint(search('a = 1')), hint(search('owner < 30', k => 200));
-- No hint for an index that exists, or that the scan could not combine with its own.
BEGIN;
CREATE INDEX t_expr_idx ON t ((doc ->> 'user'));
SET LOCAL hnswc.filtered_scan = off;
SET LOCAL enable_sort = off;
SELECT hint(search($$doc ->> 'user' = 'u7'$$));
SELECT index, table_rows > 2000 FROM hnswc_last_scan();
DROP INDEX t_idx, t_expr_idx;
CREATE INDEX ON t USING ivfflat (active, v vector_l2_ops);
SELECT hint(search('active AND owner = 7'));
ROLLBACK;
-- The keys of another vector index do not serve the filter, nor does another collation.
BEGIN;
CREATE INDEX ON t USING ivfflat (owner, v vector_cosine_ops);
CREATE INDEX ON t ("Name" COLLATE "POSIX");
SELECT cure(filter) FROM unnest(ARRAY['owner = 7', $$"Name" = '7'$$]) filter;
ROLLBACK;
-- The sample evaluates no value that the filter does not.
SELECT hint(search($$id < 0 AND owner = (SELECT 1 / (count(*) - 1))$$));

-- EXPLAIN shows the hint, also if only one of several searches had it.
CREATE INDEX ON t (active);
SET hnswc.filtered_scan = force;
SELECT plan_of(search('active AND owner = 7')) #>> '{Plans,0,Hint}';
SELECT jsonb_path_query(plan_of(format('SELECT FROM (VALUES (7), (9999)) o (n), LATERAL (%s) s',
	search('active AND owner < n'))), 'strict $.** ? (exists(@.Hint)).Hint');

-- A user who may not see all rows sees no hint.
CREATE ROLE regress_hint_reader;
GRANT USAGE ON SCHEMA "my app" TO regress_hint_reader;
GRANT SELECT ON t TO regress_hint_reader;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON t USING (active);
SET ROLE regress_hint_reader;
SELECT hint(search('owner = 7')), plan_of(search('owner = 7'))::text ~ 'CREATE';
RESET ROLE;
SELECT details ->> 'hint' FROM hnswc_last_scan();
-- Under policies, no index serves an operator that is not leakproof. They also apply in a view.
CREATE VIEW as_reader AS SELECT * FROM t;
ALTER VIEW as_reader OWNER TO regress_hint_reader;
SELECT hint(search($$doc ? 'k7'$$, 'as_reader')), hint(search($$doc ? 'k7'$$));
RESET hnswc.filtered_scan;

-- The index of a partition is created on the partitioned table.
CREATE TABLE parted (id int, owner int, v vector(8)) PARTITION BY RANGE (id);
CREATE TABLE part PARTITION OF parted DEFAULT PARTITION BY RANGE (id);
CREATE TABLE leaf PARTITION OF part DEFAULT;
INSERT INTO parted SELECT id, owner, v FROM t WHERE id <= 6000;
CREATE INDEX ON parted USING hnsw (v vector_l2_ops);
ANALYZE parted;
SELECT hint(search('owner = 7', 'parted'));

DROP SCHEMA "my app" CASCADE;
DROP ROLE regress_hint_reader;
DROP FUNCTION test_vector, plan_of, buffers, rows_removed, searched;
