-- All result pages of a search have the plan of the first page, and no row is on two of them.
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
CREATE TABLE t AS SELECT i AS id, i / 5 AS document, i % 50 = 0 AS pinned, i % 10 AS category,
	noise(i)::vector(16) AS v FROM generate_series(1, 6000) i;
CREATE INDEX ON t (category);
CREATE INDEX ON t (document);
-- a poor graph misses many rows
CREATE INDEX ON t USING hnsw (v vector_cosine_ops) WITH (m = 4, ef_construction = 10);
CREATE TABLE readable AS SELECT generate_series(0, 1200, 2) AS document;
ALTER TABLE readable ADD PRIMARY KEY (document);
ANALYZE t, readable;
SET hnsw.ef_search = 10;

CREATE TABLE forms (name, query) AS VALUES
	('distance', 'SELECT id FROM t ORDER BY #'),
	('two keys', 'SELECT id FROM t ORDER BY #, id'),
	('filter', 'SELECT id FROM t WHERE category < 5 ORDER BY #'),
	('join', 'SELECT id FROM t JOIN readable USING (document) ORDER BY #'),
	('outer LIMIT', 'SELECT id FROM (SELECT id FROM t ORDER BY #) s'),
	('score', 'SELECT id FROM t ORDER BY (#) * CASE WHEN pinned THEN 0.95 ELSE 1 END'),
	('groups', 'SELECT document FROM t GROUP BY document ORDER BY min(#)'),
	('DISTINCT ON', 'SELECT document FROM (SELECT DISTINCT ON (document) document, # AS d FROM t
		ORDER BY document, d) best ORDER BY d'),
	('UNION ALL', 'SELECT id FROM (SELECT id, v FROM t WHERE category < 5
		UNION ALL SELECT id, v FROM t WHERE category >= 5) u ORDER BY #');

-- Returns the number of rows that are repeated or lacking on some pages of ten searches, and the
-- indexes that the pages use.
CREATE FUNCTION pages(query text, paging text, OUT repeated int, OUT indexes text)
LANGUAGE plpgsql AS $$
DECLARE
	ids int[];
	page int[];
	first int;
	statement text;
BEGIN
	repeated := 0;
	FOR q IN 1..10 LOOP
		ids := '{}';
		FOREACH first IN ARRAY '{0,10,20,30,40,50,400,410}'::int[] LOOP
			statement := replace(query, '#', format('v <=> %L', noise(-q))) || ' LIMIT 10' ||
				CASE WHEN first > 0 THEN ' OFFSET ' || format(paging, first) ELSE '' END;
			EXECUTE format('SELECT ARRAY(%s)', statement) INTO page;
			ids := ids || page;
			IF q = 1 THEN
				indexes := concat_ws(' ', indexes, searched(plan_of(statement)));
			END IF;
		END LOOP;
		repeated := repeated + 80 - (SELECT count(DISTINCT id) FROM unnest(ids) id);
	END LOOP;
	indexes := ARRAY(SELECT DISTINCT unnest(string_to_array(indexes, ' ')) ORDER BY 1);
END $$;
SELECT name, p.* FROM forms, pages(query, '%s') p;
SELECT name, p.* FROM forms, pages(query, '(SELECT %s)') p;

-- The choice between a search and a sort is the same for all pages, whatever the LIMIT is.
SELECT filter, count(*) FILTER (WHERE nplans > 1) AS limits_with_two_plans,
	count(DISTINCT plan) AS plans
FROM unnest('{true,category < 5}'::text[]) filter, generate_series(10, 1510, 100) size, LATERAL (
	SELECT count(DISTINCT plan) AS nplans, min(plan) AS plan FROM unnest('{0,3,20}'::int[]) page,
		searched(plan_of(format('SELECT id FROM t WHERE %s ORDER BY v <=> %L LIMIT %s OFFSET %s',
			filter, noise(0), size, size * page))) plan) s
GROUP BY filter ORDER BY filter;
SELECT query, count(DISTINCT searched(plan_of(format(query || ' LIMIT 10 OFFSET %s', noise(0), n))))
FROM unnest(ARRAY['SELECT id, v <=> %L AS d FROM t GROUP BY id, d ORDER BY d',
	'SELECT count(*), v <=> %L AS d FROM t GROUP BY d ORDER BY d',
	'SELECT generate_series(id, id) FROM t ORDER BY v <=> %L']) query, unnest('{0,5000}'::int[]) n
GROUP BY query ORDER BY query COLLATE "C";
CREATE INDEX lists ON t USING ivfflat (v vector_l2_ops);
SELECT DISTINCT size, searched(plan_of(format('SELECT document FROM t WHERE category < 5
	GROUP BY document ORDER BY min(v <-> %L) LIMIT %s OFFSET %s', noise(0), size, first)))
FROM unnest('{5,10}'::int[]) size, unnest('{0,300,1000}'::int[]) first ORDER BY 1, 2;
DROP INDEX lists;

-- A prepared statement keeps its custom plans, because the generic plan has other estimates.
PREPARE page (vector, int, int) AS
	SELECT id FROM t WHERE category < $2 ORDER BY v <=> $1 LIMIT 10 OFFSET $3;
PREPARE page_of_groups (vector, int, int) AS SELECT document FROM (
	SELECT DISTINCT ON (document) document, v <=> $1 AS d FROM t ORDER BY document, d) s
ORDER BY d LIMIT 200 * $2 OFFSET $3;
PREPARE page_of_subquery (vector, int, int) AS
	SELECT id FROM (SELECT id FROM t ORDER BY v <=> $1) s LIMIT 200 * $2 OFFSET $3;
SELECT count(plan_of(format('EXECUTE %I (%L, 5, %s)', name, noise(0), first)))
FROM pg_prepared_statements, generate_series(0, 50, 10) first;
SELECT name, generic_plans FROM pg_prepared_statements ORDER BY name COLLATE "C";

-- A query that is no search is still planned for its OFFSET.
SET random_page_cost = 100;
SELECT first, plan_of(format('SELECT v <=> v FROM t ORDER BY category LIMIT 10 OFFSET %s', first))
	@? 'strict $.** ? (@."Node Type" == "Sort")' FROM unnest('{0,5000}'::int[]) first;
DROP TABLE t, readable, forms;
DROP FUNCTION noise, pages;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
