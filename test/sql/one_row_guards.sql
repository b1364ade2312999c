-- A join with one row uses the index, and computes no column that a WHERE or a CASE guards.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
\i :plan_of
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
CREATE TABLE items AS SELECT i AS id, ARRAY[i % 7 + 1, i % 11, i]::vector(3) AS v
	FROM generate_series(1, 2000) i;
CREATE INDEX ON items USING hnsw (v vector_cosine_ops);
CREATE TABLE users (id int PRIMARY KEY, taste vector(3), clicks int, views int, note text);
INSERT INTO users VALUES (1, '[1,2,3]', 0, 0, 'none yet'), (2, '[1,2,3]', 1, 2, '[1,2,3]');
ANALYZE items, users;
CREATE FUNCTION embed(note text) RETURNS vector LANGUAGE plpgsql
	AS 'BEGIN RETURN note::vector; END';
CREATE FUNCTION outcome(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	plan jsonb;
BEGIN
	plan := plan_of(query);
	RETURN format('%s rows by %s', (plan -> 'Actual Rows')::int, searched(plan));
EXCEPTION WHEN data_exception THEN
	RETURN sqlerrm;
END $$;
-- # is the user. User 1 has no views, and a note that is no vector.
CREATE TABLE forms (name, query) AS VALUES
	('CASE', 'WITH p AS (SELECT *, clicks / views AS rate FROM users WHERE id = #)
		SELECT CASE WHEN views > 0 THEN rate END FROM items, p ORDER BY v <=> taste LIMIT 2'),
	('CASE in WHERE', 'SELECT FROM items i, (SELECT *, 1 / views AS rate FROM users WHERE id = #) p
		WHERE CASE WHEN views > 0 THEN i.id > rate ELSE true END ORDER BY v <=> taste LIMIT 2'),
	('WHERE', 'SELECT rate FROM items, (SELECT *, clicks / views AS rate FROM users WHERE id = #) p
		WHERE views > 0 ORDER BY v <=> taste LIMIT 2'),
	('cast', $$SELECT FROM items, (SELECT note, note::vector AS q FROM users WHERE id = #) p
		WHERE note LIKE '[%' ORDER BY v <=> q LIMIT 2$$),
	('subquery', 'SELECT rate FROM items, (SELECT *, (SELECT 1 / u.views) AS rate FROM users u
		WHERE id = #) p WHERE views > 0 ORDER BY v <=> taste LIMIT 2'),
	('aggregate', 'SELECT rate FROM items, (SELECT avg(taste) AS q, sum(views) AS n,
			1 / sum(views) AS rate FROM users WHERE id = #) p
		WHERE n > 0 ORDER BY v <=> q LIMIT 2'),
	('volatile', $$SELECT FROM items, (SELECT note, embed(note) AS q FROM users WHERE id = #) p
		WHERE note LIKE '[%' ORDER BY v <=> q LIMIT 2$$),
	('DISTINCT', $$SELECT FROM items, (SELECT DISTINCT note, note::vector AS q FROM users
		WHERE id = #) p WHERE note LIKE '[%' ORDER BY v <=> q LIMIT 2$$),
	('window', $$SELECT n FROM items, (SELECT note, note::vector AS q,
			count(*) OVER (PARTITION BY note) AS n FROM users WHERE id = #) p
		WHERE note LIKE '[%' AND n = 1 ORDER BY v <=> q LIMIT 2$$),
	('plain columns', 'SELECT FROM items, (SELECT * FROM users WHERE id = #) p
		WHERE views > 0 ORDER BY v <=> taste LIMIT 2'),
	('LIMIT 1', 'SELECT FROM items, (SELECT * FROM users WHERE id >= # ORDER BY id LIMIT 1) p
		WHERE views > 0 ORDER BY v <=> taste LIMIT 2'),
	('input', $$SELECT FROM items i JOIN items j USING (id),
		(SELECT # AS who, embed(CASE # WHEN 2 THEN '[1,2,3]' ELSE 'none' END) AS q) p
		WHERE who = 2 ORDER BY i.v <=> q LIMIT 2$$);
CREATE INDEX ON items (id);
CREATE VIEW outcomes AS
	SELECT name, outcome(replace(query, '#', '1')) AS guarded,
		outcome(replace(query, '#', '2')) AS unguarded FROM forms;
TABLE outcomes;
-- A parallel plan would compute all scalar subqueries in advance.
BEGIN;
SET LOCAL enable_indexscan = off;
SET LOCAL parallel_setup_cost = 0;
SET LOCAL parallel_tuple_cost = 0;
SET LOCAL min_parallel_table_scan_size = 0;
SELECT * FROM outcomes WHERE name = 'CASE in WHERE';
ROLLBACK;
-- A security barrier view does not show the note in an error. It has the index if nothing can fail.
CREATE FUNCTION in_view(query text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	DROP VIEW IF EXISTS barrier;
	EXECUTE 'CREATE VIEW barrier WITH (security_barrier) AS ' || query;
	RETURN outcome('TABLE barrier');
END $$;
SELECT name, in_view(replace(query, '#', '1')), in_view(replace(query, '#', '2')) FROM forms;
-- No row of the searched table passes, so PostgreSQL does not compute the query vector.
SELECT in_view(format('SELECT FROM items i, %s p WHERE p.id = 1 AND i.id %% 2 = 2
	ORDER BY v <=> %s LIMIT 2', source, vector))
FROM (VALUES ('(SELECT id, note::vector AS q FROM users WHERE id = 1)', 'q'),
	('users', 'note::vector')) forms (source, vector);
DROP TABLE items, users, forms CASCADE;
DROP FUNCTION embed, outcome, in_view;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
