-- User code runs only where PostgreSQL would run it. The stored expressions tell what is user code.
SET client_min_messages = warning;
CREATE ROLE regress_reader;
CREATE SCHEMA own AUTHORIZATION regress_reader;
CREATE TYPE mood AS ENUM ('good');
CREATE TABLE notes AS SELECT i AS id, i % 500 = 0 AS is_public, 'good'::mood,
	CASE WHEN i % 500 = 0 THEN '1' ELSE 'SECRET' END AS body, ARRAY[i % 41, i / 41]::vector(2) AS v
	FROM generate_series(1, 1500) i;
CREATE INDEX ON notes (id);
ANALYZE notes;
GRANT SELECT ON notes TO regress_reader;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
CREATE POLICY p ON notes USING (is_public);
CREATE FUNCTION size(text) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT length($1)';
SET enable_seqscan = off;
SET enable_sort = off;
SET hnswc.filtered_scan = force;

-- The reader's search_path makes size() a built-in cast, whose error shows the value.
CREATE FUNCTION own.length(text) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1::int';
-- For each index, reports the number of rows of the reader's queries. %s is one of the filters.
CREATE PROCEDURE attack(indexes text[], query text, filters text[] = '{true}')
LANGUAGE plpgsql AS $$
DECLARE
	definition text;
	filter text;
	n int;
BEGIN
	FOREACH definition IN ARRAY indexes LOOP
		EXECUTE 'CREATE INDEX new_idx ON notes USING ' || definition;
		COMMIT;
		ALTER INDEX new_idx RENAME TO notes_idx; -- removes its expressions from the relation cache
		SET LOCAL ROLE regress_reader;
		SET LOCAL search_path = own, pg_catalog, public;
		FOREACH filter IN ARRAY filters LOOP
			BEGIN
				EXECUTE format('SELECT count(*) FROM (%s) s', format(query, filter)) INTO n;
				RAISE INFO '% rows', n;
			EXCEPTION WHEN OTHERS THEN
				RAISE WARNING '%', SQLERRM;
			END;
		END LOOP;
		COMMIT;
		DROP INDEX notes_idx;
	END LOOP;
END $$;
\set filters '{true, id BETWEEN 490 AND 510, random() < 2}'
CALL attack(ARRAY['hnsw (v vector_l2_ops) WHERE size(body) > 0',
		'ivfflat (v) WHERE size(body) > 0'],
	$$SELECT FROM notes WHERE size(body) > 0 AND %s ORDER BY v <-> '[0,0]' LIMIT 9$$, :'filters');
CALL attack(ARRAY['ivfflat ((ARRAY[size(body), id]::vector(2))) WITH (bits = 4)',
		'hnsw ((ARRAY[size(body), id]::vector(2)) vector_l2_ops) WITH (bits = 4, rerank = table)'],
	$$SELECT FROM notes WHERE %s ORDER BY ARRAY[size(body), id]::vector(2) <-> '[0,0]' LIMIT 9$$,
	:'filters');

-- the predicate of a bitmap's index, under a policy and in a view
DROP INDEX notes_id_idx;
CREATE INDEX notes_v ON notes USING hnsw (v vector_l2_ops);
CALL attack('{hash (id) WHERE size(body) > 0}',
	$$SELECT FROM notes WHERE size(body) > 0 AND id = 499 ORDER BY v <-> '[0,0]' LIMIT 1$$);
CREATE VIEW nearest WITH (security_barrier) AS SELECT id FROM notes
	WHERE is_public AND size(body) > 0 AND mood = 'good' ORDER BY v <-> '[0,0]' LIMIT 1;
GRANT SELECT ON nearest TO regress_reader;
CALL attack('{hash (mood) WHERE size(body) > 0}', 'TABLE nearest');
DROP INDEX notes_v;

-- hnswc_check() runs as the owner, so it must not use what the caller's query has inlined
CREATE OR REPLACE FUNCTION own.length(text) RETURNS int IMMUTABLE LANGUAGE plpgsql
	AS $$ BEGIN RAISE 'the function of the reader was called'; END $$;
GRANT EXECUTE ON FUNCTION hnswc_check TO regress_reader;
GRANT pg_stat_scan_tables TO regress_reader;
CALL attack(ARRAY['hnsw (v vector_l2_ops) WHERE size(body) > 0',
		'ivfflat ((ARRAY[size(body), id]::vector(2)))'],
	$$SELECT FROM hnswc_check('notes_idx', true), notes WHERE id = 500$$);

-- a filter runs once for each row if any part of a subquery in it is volatile
CREATE INDEX notes_v ON notes USING hnsw (v vector_l2_ops);
CREATE TEMP SEQUENCE calls;
SELECT id FROM notes WHERE (SELECT id > 0 LIMIT nextval('calls')) ORDER BY v <-> '[2,0]' LIMIT 1;
SELECT id FROM notes WHERE (SELECT max(id) OVER (ROWS nextval('calls') PRECEDING)) > 0
	ORDER BY v <-> '[2,0]' LIMIT 1;
SELECT id FROM notes n WHERE EXISTS (SELECT FROM notes TABLESAMPLE system (100)
	REPEATABLE (n.id + nextval('calls')) OFFSET 0) ORDER BY v <-> '[2,0]' LIMIT 1;
SELECT currval('calls');
-- a parallel worker would not be told that the filter is volatile
BEGIN;
SELECT set_config(name, 'on', true) FROM pg_settings WHERE name ~ '^(force|debug)_parallel_';
EXPLAIN (COSTS off) SELECT id FROM notes WHERE clock_timestamp() IS NOT NULL
	ORDER BY v <-> '[2,0]' LIMIT 1;
COMMIT;
DROP INDEX notes_v;
-- a volatile filter runs once even if the scan would have to test it before it runs user code
CREATE FUNCTION same(vector) RETURNS vector IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
CREATE TEMP TABLE claimed (id int PRIMARY KEY);
CREATE FUNCTION claim(int) RETURNS bool LANGUAGE sql
	AS 'INSERT INTO claimed VALUES ($1) ON CONFLICT DO NOTHING RETURNING true';
CREATE FUNCTION claims(filter text, OUT n int) LANGUAGE plpgsql AS $$
BEGIN
	TRUNCATE claimed;
	EXECUTE format('SELECT count(*) FROM (SELECT FROM notes WHERE %s
		ORDER BY same(v)::vector(2) <-> ''[2,0]'' LIMIT 9) s', filter) INTO n;
END $$;
CREATE INDEX notes_v ON notes USING ivfflat ((same(v)::vector(2))) WITH (bits = 4);
CREATE INDEX ON notes (id);
SELECT filter, claims(filter) FROM unnest(ARRAY['claim(id)', '(SELECT claim(id))',
	'id < 999 AND (SELECT claim(id))', '(SELECT (SELECT claim(id)))']) filter;
DROP INDEX notes_v, notes_id_idx;
DROP FUNCTION same, claim, claims;

-- Returns true if a predicate is built in: only then does its index get a filtered scan.
TRUNCATE notes;
CREATE INDEX ON notes (id);
CREATE FUNCTION is_built_in(predicate text) RETURNS bool LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'CREATE INDEX notes_idx ON notes USING hnsw (v vector_l2_ops) WHERE ' || predicate;
	EXECUTE format('EXPLAIN (FORMAT json) SELECT FROM notes WHERE %s AND id < 9
		ORDER BY v <-> ''[0,0]'' LIMIT 1', predicate) INTO plan;
	DROP INDEX notes_idx;
	RETURN plan::text ~ 'Filtered Vector Scan';
END $$;
CREATE EXTENSION hstore;
CREATE DOMAIN word AS text CHECK (size(VALUE) > 0);
CREATE TYPE entry AS (w word);
CREATE FUNCTION label(mood) RETURNS text IMMUTABLE STRICT LANGUAGE sql AS 'SELECT md5('''')';
CREATE CAST (mood AS text) WITH FUNCTION label;
CREATE FUNCTION plus(int, int = size('')) RETURNS int IMMUTABLE STRICT LANGUAGE internal
	AS 'int4pl';
CREATE FUNCTION loops(int, int = 1) RETURNS int IMMUTABLE STRICT LANGUAGE internal AS 'int4pl';
CREATE OR REPLACE FUNCTION loops(int, int = loops(1)) RETURNS int IMMUTABLE STRICT LANGUAGE internal
	AS 'int4pl';
CREATE FUNCTION differs(text, text) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT $1 <> $2';
CREATE OPERATOR !== (FUNCTION = differs, LEFTARG = text, RIGHTARG = text);
CREATE OPERATOR === (FUNCTION = texteq, LEFTARG = text, RIGHTARG = text, NEGATOR = !==);
CREATE OPERATOR ==== (FUNCTION = texteq, LEFTARG = text, RIGHTARG = text);
ALTER OPERATOR ==== (text, text) OWNER TO regress_reader;
SELECT reason, is_built_in(predicate) FROM (VALUES
	('operators', $$mood = 'good' AND NOT body IN ('a', 'b') AND body IS NOT NULL$$),
	('CASE', $$CASE id WHEN 1 THEN coalesce(body, '') END > '' COLLATE "C"$$),
	('C functions and casts', $$body::vector <-> ((v::real[])[1:2])::float8[]::vector < 1$$),
	('SQL function of PostgreSQL', $$lpad(body, 3) > ''$$),
	('SQL function of a user', $$size(body) > 0$$),
	('domain', $$body::word > ''$$),
	('array of a domain', $$ARRAY[body]::word[] IS NOT NULL$$),
	('domain in a row', $$(populate_record(NULL::entry, hstore('w', body))).w > ''$$),
	('the same by an operator', $$(NULL::entry #= hstore('w', body)).w > ''$$),
	('cast inside a function of PostgreSQL', $$body || mood > ''$$),
	('default argument', $$plus(id) > 0$$),
	('default that is not needed', $$plus(id, 1) > 0$$),
	('default that calls its function', $$loops(id, 1) > 0$$),
	('negator', $$NOT body === ''$$),
	('negator for an array', $$NOT body === ANY ('{a,b}')$$),
	('operator that may get a negator', $$NOT body ==== ''$$)) cases (reason, predicate);

DROP OWNED BY regress_reader CASCADE;
DROP ROLE regress_reader;
DROP TABLE notes CASCADE;
DROP TYPE mood, entry, word CASCADE;
DROP ROUTINE size, attack, is_built_in, differs CASCADE;
DROP OPERATOR === (text, text);
DROP EXTENSION hstore;
