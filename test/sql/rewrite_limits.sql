-- Queries that must not be rewritten, because their result would change or planning would not end.
CREATE TABLE t (id int PRIMARY KEY, k int, v vector(1), UNIQUE (id, k));
INSERT INTO t SELECT i, i, ARRAY[i] FROM generate_series(1, 100) i;
CREATE INDEX ON t USING hnsw (v vector_l2_ops);

-- Two values of a unique column equal the same value of another type.
CREATE TABLE times (at timestamp UNIQUE, v vector(1));
INSERT INTO times VALUES ('2021-03-14 02:30', '[1]'), ('2021-03-14 03:30', '[100.1]');
SET timezone = 'America/New_York';
SELECT id FROM t, times WHERE at = '2021-03-14 03:30-04'::timestamptz
ORDER BY t.v <-> times.v LIMIT 2;
DROP TABLE times;

-- A copy of a subquery with a sample would select other rows. Each search has to return a 0.
CREATE FUNCTION wrong_results(search text, OUT n int) LANGUAGE plpgsql AS $$
DECLARE
	distance float8;
BEGIN
	n := 0;
	FOR i IN 1..20 LOOP
		EXECUTE format(search, 't TABLESAMPLE bernoulli (30) LIMIT 1') INTO distance;
		n := n + (distance IS DISTINCT FROM 0)::int;
	END LOOP;
END $$;
SELECT n FROM unnest(ARRAY[
	$$SELECT a.id - b.id FROM t a, t b WHERE a.id = (SELECT id FROM %s)
	ORDER BY a.v <-> b.v LIMIT 1$$,
	$$WITH pick AS (SELECT id FROM %s)
	SELECT a.id - b.id FROM t a, t b WHERE a.id = (TABLE pick) ORDER BY a.v <-> b.v LIMIT 1$$,
	$$SELECT round((v <-> (SELECT v FROM %s))::numeric, 3) FROM t ORDER BY 1 LIMIT 1$$,
	$$SELECT v <-> (SELECT v FROM %s) FROM (SELECT * FROM t WHERE k < 50
		UNION ALL SELECT * FROM t WHERE k >= 50) u ORDER BY 1 LIMIT 1$$,
	$$SELECT 0 FROM (SELECT * FROM t WHERE k < 50 UNION ALL SELECT * FROM t WHERE k >= 50) u
	WHERE id = (SELECT id FROM %s) ORDER BY v <-> '[0]' LIMIT 1$$]) search, wrong_results(search);
DROP FUNCTION wrong_results;

-- A volatile function is called as often as without the rewrite: here once for each argument.
CREATE TABLE calls (argument int);
CREATE FUNCTION noted(int) RETURNS int LANGUAGE sql
	AS 'INSERT INTO calls VALUES ($1) RETURNING argument';
CREATE FUNCTION by_default(a int, b int DEFAULT noted(0)) RETURNS int LANGUAGE plpgsql STABLE
	AS 'BEGIN RETURN a; END';
CREATE FUNCTION most_calls(search text, OUT n bigint) LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM calls;
	EXECUTE search || ' LIMIT 3';
	SELECT count(*) INTO n FROM calls GROUP BY argument ORDER BY 1 DESC;
END $$;
SELECT n FROM unnest(ARRAY[
	$$SELECT FROM (SELECT * FROM t WHERE k < 50 UNION ALL SELECT * FROM t WHERE k >= 50) u
	WHERE noted(id) > 0 ORDER BY v <-> '[0]'$$,
	$$SELECT round(v <-> ARRAY[noted(id)]::vector) FROM t ORDER BY 1$$,
	$$SELECT FROM t a, t b WHERE a.id = 7 AND noted(a.k) > 0 ORDER BY a.v <-> b.v$$,
	$$SELECT FROM t a, t b WHERE a.id = 7 AND NOT (noted(a.k) < 0 OR b.id = 7)
	ORDER BY a.v <-> b.v$$,
	$$SELECT FROM t a, t b WHERE a.id = 7 AND by_default(a.k) > 0 ORDER BY a.v <-> b.v$$,
	$$SELECT FROM t a, t b WHERE a.id = 7 AND by_default(a => a.k) > 0 ORDER BY a.v <-> b.v$$,
	$$SELECT FROM t a, t b WHERE a.id = 7 AND noted(b.k) > 0 ORDER BY a.v <-> b.v$$,
	$$SELECT FROM (SELECT * FROM t WHERE k < 50 UNION ALL SELECT * FROM t WHERE k >= 50) u
	ORDER BY v <-> '[0]' OFFSET by_default(1)$$,
	$$SELECT FROM t a, t b WHERE a.id = 7 AND sign(noted(b.k))::int = a.k - 6
	ORDER BY a.v <-> b.v$$,
	$$SELECT FROM (SELECT v, noted(id) FROM t LIMIT 1) a, t b ORDER BY a.v <-> b.v$$]) search,
	most_calls(search);
-- a volatile value for a unique column may select several rows: here all
CREATE SEQUENCE ids;
SELECT a.id = b.id AS is_nearest FROM (SELECT * FROM t WHERE id = nextval('ids')) a, t b
ORDER BY a.v <-> b.v LIMIT 2;
DROP SEQUENCE ids;

-- Returns the number of lines in a search's plan that match a pattern.
CREATE FUNCTION in_plan(pattern text, search text, OUT n int) LANGUAGE plpgsql AS $$
DECLARE
	line text;
BEGIN
	n := 0;
	FOR line IN EXECUTE 'EXPLAIN ' || search || ' LIMIT 3' LOOP
		n := n + (line ~ pattern)::int;
	END LOOP;
END $$;
-- Only the defaults of omitted arguments count. A default may call its own function.
CREATE FUNCTION loops(a int DEFAULT 1, b int DEFAULT 2) RETURNS int LANGUAGE plpgsql STABLE
	AS 'BEGIN RETURN a; END';
CREATE OR REPLACE FUNCTION loops(a int DEFAULT loops(), b int DEFAULT 2) RETURNS int
	LANGUAGE plpgsql STABLE AS 'BEGIN RETURN a; END';
CREATE FUNCTION first_default(a int DEFAULT noted(0), b int DEFAULT 2) RETURNS int
	LANGUAGE plpgsql STABLE AS 'BEGIN RETURN b; END';
CREATE FUNCTION inner_default(a int DEFAULT first_default()) RETURNS int
	LANGUAGE plpgsql STABLE AS 'BEGIN RETURN a; END';
SELECT value, in_plan('InitPlan', format(
	'SELECT FROM t a, t b WHERE a.id = 7 AND b.k > a.k + %s ORDER BY a.v <-> b.v', value)) > 0
	AS is_rewritten
FROM unnest(ARRAY['loops(5)', 'CASE WHEN false THEN loops() END', 'first_default(5)',
	'first_default(a => 5)', 'first_default(b => 5)', 'inner_default()']) value;

-- Defaults are called as often as without the rewrite: within the default of an inlined function,
-- and in an unused column of a subquery with one row.
CREATE FUNCTION near_default(k int DEFAULT first_default()) RETURNS TABLE (id int, d float8)
	LANGUAGE sql STABLE AS 'SELECT id, v <-> ARRAY[near_default.k]::vector FROM t';
SELECT most_calls('SELECT FROM near_default() ORDER BY d');
SELECT most_calls('SELECT FROM t a, (SELECT v, first_default() FROM t WHERE id = 7 LIMIT 1) b
	ORDER BY a.v <-> b.v') IS NULL AS is_skipped;
DROP FUNCTION near_default;

-- A view with security_barrier computes no column of a row that it hides.
CREATE TABLE secrets AS SELECT 1 AS id, false AS is_shown, 'secret' AS word, '[0]'::vector AS v;
ALTER TABLE secrets ADD PRIMARY KEY (id);
CREATE VIEW shown WITH (security_barrier) AS SELECT t.id, number
	FROM t, (SELECT v, is_shown, word::int AS number FROM secrets WHERE id = 1) s
	WHERE is_shown ORDER BY t.v <-> s.v LIMIT 3;
TABLE shown;
DROP TABLE secrets CASCADE;

-- A subquery that locks rows is planned only once: a copy might lock and return other rows.
SELECT in_plan('LockRows', format(search, 'FROM t LIMIT 1 FOR UPDATE SKIP LOCKED'))
FROM unnest(ARRAY[
	'SELECT FROM t a, t b WHERE a.id = (SELECT id %s) ORDER BY a.v <-> b.v',
	'WITH pick AS (SELECT id %s)
	SELECT FROM t a, t b WHERE a.id = (TABLE pick) ORDER BY a.v <-> b.v',
	$$SELECT FROM (SELECT * FROM t WHERE k < 50 UNION ALL SELECT * FROM t WHERE k >= 50) u
	WHERE id = (SELECT id %s) ORDER BY v <-> '[0]'$$,
	-- PostgreSQL computes the unused columns of a WITH query that locks rows
	'WITH a AS (SELECT v, (SELECT id %s) FROM t WHERE id = 7) SELECT FROM a, t ORDER BY a.v <-> t.v'
	]) search;
-- It also computes them if the WITH query has a volatile function. One may check the user's access.
CREATE FUNCTION refuse() RETURNS bool LANGUAGE plpgsql STABLE
	AS 'BEGIN RAISE insufficient_privilege; END';
\set VERBOSITY sqlstate
WITH a AS (SELECT ARRAY[noted(1)]::vector AS v, refuse())
SELECT id FROM a, t ORDER BY a.v <-> t.v LIMIT 1;
WITH a AS NOT MATERIALIZED (SELECT v, refuse() FROM t WHERE id = 7 AND noted(1) = 1)
SELECT id FROM a, t ORDER BY a.v <-> t.v LIMIT 1;
\set VERBOSITY default
-- That does not hold for a subquery in FROM.
SELECT id FROM (SELECT ARRAY[noted(1)]::vector AS v, refuse()) a, t ORDER BY a.v <-> t.v LIMIT 1;

-- Inputs in a query with another join: volatile functions are called as often as without the
-- rewrite. That is once, except for the last search, which runs for two outer rows.
SELECT n FROM unnest(ARRAY[
	$$SELECT q, n FROM t JOIN t u USING (k), (SELECT ARRAY[noted(1)]::vector q, noted(2) n) input
	WHERE t.v <-> q < 9 ORDER BY t.v <-> q$$,
	$$WITH input AS (SELECT ARRAY[noted(1)]::vector q, noted(2) n)
	SELECT min(v <-> q) FROM t, input WHERE id > n GROUP BY k ORDER BY 1$$,
	$$SELECT FROM t JOIN t u USING (k), noted(1) n ORDER BY t.v <-> ARRAY[n]::vector$$,
	$$SELECT FROM t JOIN t u USING (k), by_default(1) n
	WHERE t.v <-> ARRAY[n]::vector < 9 ORDER BY t.v <-> ARRAY[n]::vector$$,
	$$SELECT FROM t JOIN t u USING (k), by_default(1, 2) n
	WHERE noted(n) > 0 ORDER BY t.v <-> ARRAY[n]::vector$$,
	$$SELECT id FROM generate_series(1, 2) i, LATERAL (SELECT t.id
		FROM t, (SELECT ARRAY[noted(1)]::vector q) input WHERE id = i
		ORDER BY v <-> q LIMIT 1) found$$]) search, most_calls(search);
-- An input runs even if no distance is computed, but not in a discarded branch.
\set VERBOSITY sqlstate
WITH a AS MATERIALIZED (SELECT '[1]'::vector AS q, refuse())
SELECT t.id FROM a, t JOIN t u USING (k) ORDER BY CASE WHEN false THEN t.v <-> q END LIMIT 1;
SELECT t.id FROM refuse() r, t JOIN t u USING (k)
ORDER BY CASE WHEN false THEN t.v <-> ARRAY[r::int]::vector END LIMIT 1;
\set VERBOSITY default
SELECT CASE WHEN false THEN (SELECT t.id FROM t JOIN t u USING (k), by_default(1 / 0, 2) n
	ORDER BY t.v <-> ARRAY[n]::vector LIMIT 1) ELSE 0 END;
-- A condition without columns is still tested before the input runs.
SELECT t.id FROM refuse() r, t JOIN t u USING (k) WHERE by_default(1, 2) = 0
ORDER BY t.v <-> ARRAY[r::int]::vector LIMIT 1;
-- The planner turns an immutable function with known arguments into a constant, which is better.
SELECT in_plan('InitPlan',
	$$SELECT FROM t JOIN t u USING (k), l2_normalize('[2]'::vector) q ORDER BY t.v <-> q$$);
DROP FUNCTION most_calls, by_default, loops, inner_default, first_default, noted, in_plan, refuse;
DROP TABLE calls;

-- Rewrites copy subqueries and plan them in advance. That must not double the work with each level.
CREATE TABLE pairs (id int, k int, v vector(1), PRIMARY KEY (id, k));
INSERT INTO pairs TABLE t;
CREATE FUNCTION nested(level text, search text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	FOR i IN 1..30 LOOP search := format(level, search); END LOOP;
	EXECUTE search INTO search;
	RETURN search;
END $$;
SET jit = off;
SET statement_timeout = '10s';
SELECT nested($$SELECT id FROM t WHERE id IN (%s) ORDER BY v <-> '[0]' LIMIT 5$$, 'SELECT 1');
SELECT nested($$SELECT id FROM (SELECT * FROM t WHERE k < 9 UNION ALL SELECT * FROM t WHERE k > 9) u
	WHERE id + 0 IN (%s) ORDER BY v <-> '[0]' LIMIT 5$$, 'SELECT 1');
SELECT nested($$SELECT b.id FROM t a, t b WHERE a.id = (%s)
	ORDER BY a.v <-> b.v LIMIT 1$$, 'SELECT 1');
-- each table selects the row of the next one by two columns
SELECT format('SELECT t.id FROM t, pairs p0 %s WHERE p0.id = 1 AND p0.k = 1
	ORDER BY t.v <-> p30.v LIMIT 1', string_agg(format(
		'JOIN pairs p%1$s ON p%1$s.id = p%2$s.id + 1 AND p%1$s.k = p%2$s.k + 1', i, i - 1), ' '))
			AS chain
FROM generate_series(1, 30) i \gset
:chain;
RESET statement_timeout;
DROP FUNCTION nested;
DROP TABLE pairs;

-- An error in a function that is parsed in advance only prevents the rewrite, but a cancel
-- ends the query.
BEGIN;
CREATE SEQUENCE calls;
CREATE FUNCTION fail_once() RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
	IF nextval('calls') = 1 THEN RAISE USING ERRCODE = current_setting('test.error'); END IF;
	RETURN true;
END $$;
CREATE DOMAIN failing AS int CHECK (fail_once());
SET LOCAL check_function_bodies = off;
CREATE FUNCTION nearest(q vector) RETURNS SETOF int LANGUAGE sql STABLE
	AS $$ SELECT id FROM t WHERE '{1}'::failing[] IS NOT NULL ORDER BY v <-> q LIMIT 1 $$;
SET LOCAL test.error = division_by_zero;
SELECT * FROM nearest('[0]');
ALTER SEQUENCE calls RESTART;
SET LOCAL test.error = query_canceled;
\set VERBOSITY sqlstate
SELECT * FROM nearest('[0]');
\set VERBOSITY default
ROLLBACK;

-- The planner discards a branch, so the functions in it do not have to be valid.
CREATE TYPE mood AS ENUM ('happy');
SET check_function_bodies = off;
CREATE FUNCTION by_mood(mood) RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT i FROM optional';
CREATE FUNCTION by_vector(vector) RETURNS SETOF int LANGUAGE sql STABLE
	AS 'SELECT i FROM optional ORDER BY v <-> $1 LIMIT 1';
PREPARE branch(bool) AS SELECT CASE WHEN $1 THEN (SELECT count(*) FROM by_mood('happy')) ELSE 0 END;
EXECUTE branch(false);
SELECT CASE WHEN false THEN (SELECT count(*) FROM by_vector('[0]')) ELSE 0 END;
SELECT CASE WHEN false THEN (SELECT id FROM t WHERE id IN (SELECT * FROM by_mood('happy'))
	ORDER BY v <-> '[0]' LIMIT 1) ELSE 0 END;
CREATE TABLE parted (LIKE t) PARTITION BY RANGE (id);
SELECT CASE WHEN false THEN (SELECT id FROM parted WHERE id < 1 / 0 ORDER BY v <-> '[0]' LIMIT 1)
	ELSE 0 END;
DROP TABLE parted;
\set VERBOSITY sqlstate
EXECUTE branch(true);
SELECT * FROM by_vector('[0]');
\set VERBOSITY default
DROP FUNCTION by_mood, by_vector;
DROP TYPE mood;

DROP TABLE t;
