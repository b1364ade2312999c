-- The distance from the vector in a table of one row: the index is used as for a constant.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_ask :srcdir '/include/test_ask.sql'
\i :test_ask
SET max_parallel_workers_per_gather = 0;
CREATE TABLE item (id int PRIMARY KEY, name varchar UNIQUE, kind int, rank int,
	v vector(64), UNIQUE (kind, rank));
INSERT INTO item SELECT i, 'item ' || i, i % 10, i / 10, test_vector(i, 64)
	FROM generate_series(1, 10000) i;
CREATE INDEX item_idx ON item USING hnsw (v vector_cosine_ops);
CREATE TABLE liked (item int, v vector(64));
INSERT INTO liked SELECT id, v FROM item WHERE id IN (5, 205, 3005);
VACUUM ANALYZE item, liked;
SET hnsw.ef_search = 200;
SET hnswc.filtered_scan = off; -- filtered scans need the same information about the query

-- The plan of a query, and its result. The planner cannot look into the function that hides the
-- distance, so that result is right.
CREATE FUNCTION hidden_distance(a vector, b vector) RETURNS float8
LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN a <=> b; END $$;
CREATE FUNCTION target() RETURNS vector LANGUAGE sql STABLE
	AS $$ SELECT v FROM item WHERE id = 7 $$;
CREATE FUNCTION ask(query text, OUT plan text, OUT answer text, OUT is_right boolean)
LANGUAGE sql AS $$
	SELECT * FROM ask(query,
		regexp_replace(query, '(\w+\.v) <=> (\w+\.v|\(.*?\))', 'hidden_distance(\1, \2)', 'g'),
		'(One-Time Filter|(?:Incremental )?Sort$|Merge Append|'
		'Index Scan using (?:item_idx|part_\d_v_idx)|Seq Scan on item)')
$$;

-- a row selected by a unique index
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = 7 ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id, a.v <=> b.v < 0.1 AS near FROM item a JOIN item b ON b.id <> a.id
	WHERE 7::bigint = a.id ORDER BY b.v <=> a.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item b JOIN item a ON b.kind = a.kind
	WHERE a.name = ''item 7'' AND a.rank < 100 ORDER BY 1 - (a.v <=> b.v) DESC, b.id LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE (a.kind = 7 AND a.rank = 0) AND b.id > 7
	ORDER BY round((a.v <=> b.v)::numeric, 9) LIMIT 4');
SELECT * FROM ask('SELECT b.id, c.item FROM item a CROSS JOIN item b
	LEFT JOIN liked c ON c.item = b.id WHERE a.id = 5 ORDER BY a.v <=> b.v LIMIT 2');
SELECT * FROM ask('SELECT c.item, (SELECT string_agg(id::text, '','') FROM
	(SELECT b.id FROM item a, item b WHERE a.id = 7 ORDER BY a.v <=> b.v LIMIT 2) x) FROM liked c');
-- the key equals the only element of an array, the result of a subquery, or a column of another
-- one-row table
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = ANY(''{7}'')
	ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.name = ANY(ARRAY[''item 7''])
	ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id IN (7) ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = (SELECT min(item) + 2 FROM liked)
	ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('WITH l AS (SELECT min(item) + 2 AS i FROM liked) SELECT b.id, (SELECT i FROM l)
	FROM item a, item b WHERE a.id = (SELECT i FROM l) ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item c JOIN item a ON a.id = c.kind JOIN item b ON b.id <> a.id
	WHERE c.id = 17 ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item c, item a, item b WHERE c.name = ''item 3''
	AND a.kind = c.id + 0 AND a.rank = c.rank ORDER BY a.v <=> b.v LIMIT 4');
SELECT plan ~ 'Index Scan using item_idx' AS by_index, answer, is_right
	FROM ask('SELECT b.id FROM item d, item c, item a, item b WHERE d.id = 27 AND c.id = d.kind
		AND c.kind = a.kind AND c.rank = a.rank ORDER BY b.v <=> a.v, b.id LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM (SELECT max(item) - 2998 AS i FROM liked) c, item a, item b
	WHERE a.id = c.i ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item c, item a, item b
	WHERE a.id = c.kind AND c.id = a.rank AND b.id < 9 ORDER BY a.v <=> b.v, 1 LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = ANY(''{7,8}'') AND b.id < 9
	ORDER BY a.v <=> b.v, 1 LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = ALL(''{7}'') AND b.id < 9
	ORDER BY a.v <=> b.v, 1 LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = (SELECT l.item + b.kind * 0
	FROM liked l LIMIT 1) AND b.id < 9 ORDER BY a.v <=> b.v, 1 LIMIT 4');
-- two one-row tables, and functions
SELECT * FROM ask('SELECT b.id FROM item a, item c, item b WHERE a.id = 7 AND c.id = 8
	ORDER BY b.v <=> (a.v - c.v) LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item c, item d, item b
	WHERE a.id = 7 AND c.id = 8 AND d.id = 9 ORDER BY b.v <=> (a.v - c.v + d.v), b.id LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM unnest(ARRAY[target()]) AS a(v), item b
	ORDER BY b.v <=> a.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item b, target() AS a(v) ORDER BY b.v <=> a.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM unnest(ARRAY[target(), target()]) AS a(v), item b
	WHERE b.id < 9 ORDER BY b.v <=> a.v, 1 LIMIT 4');
-- an upper limit of the distance ends the scan
SELECT * FROM ask('SELECT count(*) FROM (SELECT b.id FROM item a, item b
	WHERE a.id = 7 AND a.v <=> b.v < 0.01 ORDER BY a.v <=> b.v LIMIT 100) x');
SELECT plan, is_right FROM ask('SELECT b.id FROM item a, item b
	WHERE a.id = 7 AND 1 - (a.v <=> b.v) > 0.99 ORDER BY a.v <=> b.v LIMIT 100',
	'SELECT b.id FROM item a, item b WHERE a.id = 7 AND 1 - hidden_distance(a.v, b.v) > 0.99
		ORDER BY hidden_distance(a.v, b.v) LIMIT 100',
	'(Index Scan using item_idx|(?:Join |One-Time )?Filter)');
-- the row does not exist, or has no vector
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = -7 ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = 7 AND a.name = ''item 8''
	ORDER BY a.v <=> b.v LIMIT 4');
BEGIN;
UPDATE item SET v = NULL WHERE id = 7;
SELECT count(*)
	FROM (SELECT b.id FROM item a, item b WHERE a.id = 7 ORDER BY a.v <=> b.v LIMIT 4) x;
ROLLBACK;
-- subqueries and WITH
SELECT * FROM ask('WITH taste AS (SELECT avg(v) AS v FROM liked) SELECT b.id
	FROM item b, taste WHERE b.kind <> 5 ORDER BY b.v <=> taste.v LIMIT 3');
SELECT * FROM ask('SELECT b.id, n FROM (SELECT count(*) AS n, avg(v) AS v FROM liked
	HAVING count(*) > 2) a, item b ORDER BY a.v <=> b.v, 1 LIMIT 3');
SELECT * FROM ask('SELECT b.id, n FROM (SELECT count(*) AS n, avg(v) AS v FROM liked
	HAVING count(*) > 9) a, item b ORDER BY a.v <=> b.v, 1 LIMIT 3');
SELECT * FROM ask('WITH a AS NOT MATERIALIZED (SELECT v, id FROM item WHERE name = ''item 7'')
	SELECT b.id, a.id FROM a JOIN item b ON a.id < b.id ORDER BY a.v <=> b.v LIMIT 3');
SELECT * FROM ask('WITH a AS (SELECT v FROM item WHERE id = 7) SELECT (SELECT count(*) FROM a), x.id
	FROM (SELECT b.id, b.v FROM item b) x, a ORDER BY a.v <=> x.v LIMIT 3');
SELECT * FROM ask('SELECT b.id FROM item b, (SELECT v FROM item WHERE kind = 3 AND rank < 2
	ORDER BY id LIMIT 1) a ORDER BY a.v <=> b.v LIMIT 3');
SELECT * FROM ask('SELECT b.id FROM item b, (SELECT v FROM item WHERE id = 7) a
	ORDER BY a.v <=> b.v FETCH FIRST 3 ROWS WITH TIES');
SELECT * FROM ask('WITH a AS MATERIALIZED (SELECT v FROM item WHERE id = 7)
	SELECT b.id FROM item b, a ORDER BY b.v <=> a.v LIMIT 3');
SELECT * FROM ask('WITH a AS MATERIALIZED (SELECT target() AS v) SELECT b.id
	FROM item b, a ORDER BY b.v <=> a.v LIMIT 3');
SELECT * FROM ask('WITH a AS (SELECT target() AS v, 3 AS k),
	near AS (SELECT b.id FROM item b, a ORDER BY b.v <=> a.v LIMIT 3),
	other AS (SELECT b.id FROM item b, a WHERE b.kind = a.k ORDER BY b.v <=> a.v LIMIT 3)
		SELECT * FROM near UNION ALL SELECT * FROM other');
SELECT * FROM ask('WITH a AS (SELECT target() AS v) SELECT k, (SELECT string_agg(id::text, '','')
	FROM (SELECT b.id FROM item b, a WHERE b.kind = k ORDER BY b.v <=> a.v LIMIT 2) x)
	FROM generate_series(1, 2) k, a a2');
-- outer joins are not rewritten; the vector is null if there is no row
SELECT * FROM ask('WITH a AS MATERIALIZED (SELECT target() AS v) SELECT b.id
	FROM item b LEFT JOIN a ON true ORDER BY b.v <=> a.v LIMIT 3');
SELECT *
	FROM ask('SELECT b.id FROM item b LEFT JOIN item a ON a.id = 7 ORDER BY b.v <=> a.v LIMIT 3');
SELECT * FROM ask('SELECT b.id FROM item a RIGHT JOIN item b ON a.id = 7 AND a.kind = 7
	ORDER BY b.v <=> a.v LIMIT 3');
SELECT * FROM ask('SELECT count(*), count(d) FROM (SELECT b.v <=> a.v AS d
	FROM item b LEFT JOIN item a ON a.id = -7 ORDER BY b.v <=> a.v LIMIT 3) x');
SELECT * FROM ask('SELECT count(*), count(d) FROM (SELECT b.v <=> a.v AS d
	FROM item b LEFT JOIN item a ON a.id = 7 AND a.kind = 8 ORDER BY b.v <=> a.v LIMIT 3) x');
SELECT * FROM ask('SELECT b.id FROM item b LEFT JOIN (item a JOIN liked c ON c.item = a.id - 2)
	ON a.id = 7 WHERE b.id < 9 ORDER BY b.v <=> a.v, 1 LIMIT 3');
-- volatile expressions are evaluated once
CREATE SEQUENCE asked;
CREATE FUNCTION embedding(i int) RETURNS vector LANGUAGE plpgsql VOLATILE AS $$
BEGIN
	PERFORM nextval('asked');
	RETURN (SELECT v FROM item WHERE id = i);
END $$;
SELECT b.id FROM item b, (SELECT embedding(7) AS v) a ORDER BY a.v <=> b.v LIMIT 3;
WITH a AS (SELECT embedding(7) AS v) SELECT b.id FROM item b, a ORDER BY a.v <=> b.v LIMIT 3;
SELECT last_value FROM asked;
-- So does a stable function in FROM, however often the query uses its result.
ALTER FUNCTION embedding STABLE;
SELECT b.id, b.v <=> q < 0.1 AS is_near FROM item b, embedding(7) q WHERE b.v <=> q < 2
	ORDER BY b.v <=> q LIMIT 1;
SELECT last_value, (SELECT index FROM hnswc_last_scan()) FROM asked;
ALTER FUNCTION embedding VOLATILE;

-- Inputs (scalar functions and queries without FROM) also work with other joins, ranks and groups.
\pset format unaligned
SELECT name, coalesce(plan ~ 'item_idx', false) AS by_index, answer, is_right FROM (VALUES
	('join', 'SELECT b.id, c.id FROM #join, target() a(v) #order'),
	('beside an outer join', 'SELECT b.id, l.item FROM item b CROSS JOIN target() a(v)
		LEFT JOIN liked l ON l.item = b.id - 2 #order'),
	('in the ON of an outer join', '#input SELECT b.id, l.item FROM a CROSS JOIN item b
		LEFT JOIN liked l ON l.item = a.k - 2 AND b.id = a.k #order'),
	('EXISTS', '#input SELECT b.id FROM item b, a
		WHERE EXISTS (SELECT FROM item c WHERE c.id = b.id + 1 AND c.kind <> a.k) #order'),
	('used by LATERAL', '#input SELECT b.id, n FROM a, item b,
		LATERAL (SELECT count(*) AS n FROM liked WHERE item < a.k * b.id) l #order'),
	('USING', 'WITH a AS MATERIALIZED (SELECT target() AS v, 7::int8 AS kind)
		SELECT b.id, kind FROM item b JOIN a USING (kind), (VALUES (1), (1)) twice #order'),
	('column aliases', '#input SELECT b.id, n FROM #join, a AS a(v, n) #order'),
	('whole rows', '#input SELECT b.id, to_jsonb(a) - ''v'', jsonb_typeof(to_jsonb(f.*)),
		pg_typeof(f) FROM #join, a, target() f ORDER BY b.v <=> (a.v + f) LIMIT 2'),
	('rank', 'SELECT b.id, rank() OVER (ORDER BY b.v <=> a.v) FROM item b, target() a(v)
		ORDER BY 2 LIMIT 3'),
	('rank without ORDER BY',
		'SELECT b.id, rank() OVER (ORDER BY b.v <=> a.v) FROM item b, target() a(v) LIMIT 3'),
	('group', '#input SELECT b.rank, a.k FROM item b, a
		GROUP BY 1, 2 ORDER BY min(b.v <=> a.v) LIMIT 3'),
	('groups in a subquery', 'SELECT rank FROM (SELECT b.rank, min(b.v <=> a.v) AS d
		FROM item b, target() a(v) GROUP BY 1) g ORDER BY d LIMIT 3'),
	('a column that only a subquery uses', 'SELECT b.id, (SELECT k + b.id)
		FROM item b, (SELECT embedding(7) AS v, 7 AS k, 1 / 0 AS unused) a #order'),
	('a condition on the input', '#input SELECT b.id FROM #join, a WHERE a.k = 7 #order'),
	('a false condition on the input', '#input SELECT b.id FROM #join, a
		WHERE a.k <> 7 AND b.id > 1 / (a.k - 7) #order'),
	('no row', 'WITH a AS MATERIALIZED (SELECT target() AS v WHERE target() IS NULL)
		SELECT b.id FROM #join, a #order'),
	('null', 'WITH a AS MATERIALIZED (SELECT nullif(target(), target()) AS v)
		SELECT count(*) FROM (SELECT FROM #join, a #order) x'),
	-- These are not rewritten.
	('nullable side', 'SELECT b.id FROM #join LEFT JOIN target() a(v) ON b.id > 7 #order'),
	('LATERAL arguments', 'SELECT b.id FROM #join, coalesce(c.v, target()) a(v) #order'),
	('WITH ORDINALITY', 'SELECT b.id, n FROM #join, target() WITH ORDINALITY a(v, n) #order'),
	('ROWS FROM',
		'SELECT b.id FROM #join, ROWS FROM (target(), generate_series(1, 2)) a(v) #order'),
	('set-returning', 'SELECT b.id FROM #join, unnest(ARRAY[target(), target()]) a(v) #order'),
	('set-returning column', 'WITH a AS MATERIALIZED (SELECT target() v, generate_series(1, 2))
		SELECT b.id FROM #join, a #order'),
	('composite', 'SELECT b.id, pg_typeof(a) FROM #join,
		jsonb_populate_record(NULL::liked, jsonb_build_object(''v'', target())) a #order'),
	('volatile function', 'SELECT b.id FROM #join, embedding(7) a(v) #order'),
	('FOR UPDATE', 'SELECT b.id FROM #join, target() a(v) #order FOR UPDATE'),
	('grouping sets', '#input SELECT b.rank, a.k FROM item b, a GROUP BY ROLLUP (1, 2)
		ORDER BY min(b.v <=> a.v), 1, 2 LIMIT 3')) cases (name, query),
	ask(replace(replace(replace(query,
		'#join', 'item b JOIN item c ON c.id = b.rank + 1'),
		'#order', 'ORDER BY b.v <=> a.v LIMIT 3'),
		'#input', 'WITH a AS MATERIALIZED (SELECT target() AS v, 7 AS k)'));
\pset format aligned

-- tables with several rows, or with an unknown number of rows
SELECT * FROM ask('SELECT a.id, b.id FROM item a, item b WHERE a.rank = 0 AND b.kind = 1
	ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE a.id = b.kind AND b.id < 30
	ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item a, item b WHERE (a.id = 7 OR a.id = 8) AND b.kind = 1
	ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item b LEFT JOIN item a ON a.id = 7 AND b.kind = 3
	WHERE b.id < 30 ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item b LEFT JOIN item a ON b.kind = 3
	WHERE a.id = 7 AND b.id < 30 ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item b, liked a WHERE a.item = 5 ORDER BY a.v <=> b.v LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item b, (SELECT avg(v) AS v FROM liked GROUP BY item LIMIT 2) a
	ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT * FROM ask('SELECT b.id FROM item b CROSS JOIN LATERAL
	(SELECT v FROM item i WHERE i.id = b.id - 1) a WHERE b.id < 9 ORDER BY a.v <=> b.v LIMIT 2');
SELECT * FROM ask('SELECT b.kind, min(b.id) FROM item a, item b WHERE a.id = 7 AND b.id < 99
	GROUP BY 1 ORDER BY min(a.v <=> b.v) LIMIT 2');
CREATE UNIQUE INDEX liked_few ON liked (item) WHERE item > 100;
CREATE UNIQUE INDEX liked_twice ON liked ((2 * item));
SELECT * FROM ask('SELECT b.id FROM item b, liked a WHERE a.item = 5 AND 2 * a.item = 10
	ORDER BY a.v <=> b.v LIMIT 2');
DROP INDEX liked_twice;
ALTER TABLE liked ADD UNIQUE (item) DEFERRABLE INITIALLY DEFERRED;
BEGIN;
INSERT INTO liked SELECT 5, v FROM item WHERE id = 8;
SELECT * FROM ask('SELECT b.id FROM item b, liked a WHERE a.item = 5 ORDER BY a.v <=> b.v LIMIT 2');
ROLLBACK;
CREATE TABLE liked_child (UNIQUE (item)) INHERITS (liked);
ALTER TABLE liked DROP CONSTRAINT liked_item_key, ADD UNIQUE (item);
INSERT INTO liked_child SELECT 5, v FROM item WHERE id = 8;
SELECT *
	FROM ask('SELECT b.id FROM item b, liked a WHERE a.item = 5 ORDER BY a.v <=> b.v, 1 LIMIT 2');
SELECT *
	FROM ask('SELECT b.id FROM item b, ONLY liked a WHERE a.item = 5 ORDER BY a.v <=> b.v LIMIT 2');

-- row-level security may hide the row, and column privileges may forbid to read it
CREATE ROLE one_row_user;
GRANT SELECT ON item TO one_row_user;
GRANT SELECT (item) ON liked TO one_row_user;
SET ROLE one_row_user;
SELECT b.id FROM item b, ONLY liked a WHERE a.item = 5 ORDER BY a.v <=> b.v LIMIT 2;
RESET ROLE;
GRANT SELECT ON liked TO one_row_user;
ALTER TABLE liked ENABLE ROW LEVEL SECURITY;
CREATE POLICY most ON liked TO one_row_user USING (item <> 5);
SET ROLE one_row_user;
SELECT b.id FROM item b, ONLY liked a WHERE a.item = 5 ORDER BY a.v <=> b.v LIMIT 2;
SELECT b.id FROM item b, ONLY liked a WHERE a.item = 205 ORDER BY a.v <=> b.v LIMIT 2;
-- The policy still applies to a table that is joined with an input, and within an input.
SELECT * FROM ask('SELECT b.id FROM item b JOIN ONLY liked l ON l.item = b.id, target() a(v)
	ORDER BY b.v <=> a.v LIMIT 3');
WITH a AS MATERIALIZED (SELECT target() AS v, (SELECT min(item) FROM ONLY liked) AS first)
SELECT b.id, first, rank() OVER (ORDER BY b.v <=> a.v) FROM item b, a ORDER BY 3 LIMIT 1;
RESET ROLE;

-- Only the threshold comes from the row. The scan ends there, although the LIMIT is not reached.
CREATE TABLE settings (id int PRIMARY KEY, most float8);
INSERT INTO settings VALUES (1, 0.001), (2, 2), (3, NULL);
ANALYZE settings;
SELECT v AS seventh FROM item WHERE id = 7 \gset
\set near 'b.v <=> :\'seventh\' < most ORDER BY b.v <=> :\'seventh\' LIMIT 4'
\set work 'SELECT index, returned + table_rows < 1000 AS ends_early FROM hnswc_last_scan()'
SELECT b.id FROM item b, settings s WHERE s.id = 1 AND :near;
:work;
SELECT b.id FROM item b, (TABLE settings ORDER BY id LIMIT 1) s WHERE :near;
:work;
WITH s AS MATERIALIZED (TABLE settings ORDER BY id LIMIT 1) SELECT b.id FROM item b JOIN s ON :near;
:work;
-- a null, no row, and several rows
SELECT b.id FROM item b, settings s WHERE s.id = 3 AND :near;
SELECT b.id FROM item b, settings s WHERE s.id = 4 AND :near;
SELECT b.id FROM item b, settings s WHERE :near;
-- Columns that the query does not use raise no error.
\set bad 'SELECT most, 1 / (id - 1) AS bad FROM settings'
WITH s AS (:bad ORDER BY id LIMIT 1) SELECT b.id FROM item b, s WHERE :near;
:work;
SELECT b.id FROM item b, (SELECT * FROM (:bad) x WHERE most < 1 LIMIT 1) s WHERE :near;
:work;
SELECT b.id FROM item b, (SELECT v, 1 / (id - 7) FROM item WHERE id = 7) a
ORDER BY a.v <=> b.v LIMIT 2;
WITH s AS NOT MATERIALIZED (:bad ORDER BY id LIMIT 1)
SELECT b.id, (SELECT most FROM s) FROM item b, s WHERE :near;
-- a column that USING has merged uses only its two sources
SELECT id FROM item b JOIN (SELECT 7::numeric(5) AS id, * FROM (:bad) x WHERE most < 1 LIMIT 1) s
	USING (id) WHERE :near;
-- Nor are those that a CASE skips, or that an outer query does not use.
\set skipped 'SELECT b.id, CASE WHEN b.id < 0 THEN bad END FROM item b, (' :bad ' WHERE id = 1) s'
:skipped WHERE :near;
SELECT id FROM (SELECT b.id, s.* FROM item b, (SELECT * FROM (:bad) x WHERE most < 1 LIMIT 1) s
	WHERE :near) outer_query;
-- A column that a condition mentions counts as used.
SELECT b.id FROM item b, (:bad ORDER BY id LIMIT 1) s WHERE (true OR bad > 0) AND :near;
-- A security barrier prevents the rewrite.
CREATE VIEW barrier WITH (security_barrier) AS SELECT v FROM item WHERE id = 7 LIMIT 1;
SELECT * FROM ask('SELECT b.id FROM item b, barrier a ORDER BY a.v <=> b.v LIMIT 2');
DROP VIEW barrier;
-- a whole row has all its columns
SELECT b.id, s FROM item b, (TABLE settings ORDER BY id LIMIT 1) s WHERE :near;
SELECT b.id, s.id FROM item b, (TABLE settings ORDER BY id LIMIT 1) s WHERE :near;
DROP TABLE settings;

-- prepared statements with generic plans; partitions
PREPARE like_this AS SELECT array_agg(id) FROM (SELECT b.id FROM item a JOIN item b ON b.id <> a.id
	WHERE a.id = $1 ORDER BY a.v <=> b.v LIMIT $2) x;
SET plan_cache_mode = force_generic_plan;
EXECUTE like_this(7, 3);
EXECUTE like_this(8, 2);
EXECUTE like_this(-8, 2);
RESET plan_cache_mode;
CREATE TABLE part (id int PRIMARY KEY, v vector(64)) PARTITION BY RANGE (id);
CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (1) TO (5000);
CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (5000) TO (10001);
INSERT INTO part SELECT id, v FROM item;
CREATE INDEX ON part USING hnsw (v vector_cosine_ops);
VACUUM ANALYZE part;
SELECT * FROM ask('SELECT b.id FROM (SELECT avg(v) AS v FROM ONLY liked) a, part b
	ORDER BY a.v <=> b.v LIMIT 4');
SELECT * FROM ask('SELECT b.id FROM part a, part b WHERE a.id = 7 ORDER BY a.v <=> b.v LIMIT 4');
DROP TABLE item, liked, liked_child, part;
DROP SEQUENCE asked;
DROP ROLE one_row_user;
DROP FUNCTION ask(text), ask(text, text, text), embedding, target, hidden_distance, test_vector;
