-- Included columns. The index tests conditions on them, so the
-- table is read only for matching rows.
\i test/include/test_vector.sql
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE TABLE rows (id int, g int, at timestamptz, price float8, open bool,
	name text, u uuid, m mood, v vector(8));
INSERT INTO rows SELECT i, CASE WHEN i % 10 > 0 THEN i % 100 END,
	'2024-01-01 UTC'::timestamptz + i * interval '1 hour', i / 10.0,
	i % 2 = 0, 'name' || i % 50, md5((i % 20)::text)::uuid,
	(enum_range(NULL::mood))[1 + i % 3], test_vector(i / 2, 8)
	FROM generate_series(1, 2000) i;
CREATE INDEX rows_idx ON rows USING ivfflat (v vector_l2_ops) INCLUDE (g, at, open, price, name, m);
VACUUM ANALYZE rows;
SET jit = off;
SET enable_seqscan = off;
SET enable_sort = off;
SET timezone = 'UTC';

-- Returns true if the executor dropped rows that the index returned.
CREATE FUNCTION dropped(statement text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	line text;
BEGIN
	FOR line IN EXECUTE 'EXPLAIN (ANALYZE, COSTS off, TIMING off, SUMMARY off) ' || statement LOOP
		IF line ~ 'Removed by Filter' THEN RETURN 'some'; END IF;
	END LOOP;
	RETURN 'none';
END $$;
-- Returns the same, and whether a sort returns the same rows.
CREATE FUNCTION ask(condition text, OUT same bool, OUT rows bigint, OUT dropped text)
LANGUAGE plpgsql AS $$
DECLARE
	statement text := format('SELECT id FROM rows WHERE %s
		ORDER BY v <-> test_vector(77, 8), id LIMIT 10', condition);
	found int[];
	exact int[];
BEGIN
	EXECUTE format('SELECT array_agg(id) FROM (%s) s', statement) INTO found;
	EXECUTE format('SELECT array_agg(id)
		FROM (SELECT id FROM (SELECT *, v <-> test_vector(77, 8) AS d FROM rows WHERE %s OFFSET 0) s
		ORDER BY d + 0, id LIMIT 10) s', condition) INTO exact;
	same := found IS NOT DISTINCT FROM exact;
	rows := coalesce(cardinality(found), 0);
	dropped := dropped(statement);
END $$;
SELECT condition, a.* FROM unnest(ARRAY[
	'g = 7', 'g < 7', 'g <= 7::bigint', '7::smallint > g', 'g >= 90', 'g <> 3',
	'g BETWEEN 4 AND 8', 'g IN (1, 2, 3)', 'g = ANY (ARRAY[5, NULL])',
	'g NOT IN (1, 2)', 'g NOT IN (1, NULL)', 'g IS NULL', 'g IS NOT NULL', 'open',
	'NOT open', 'open IS TRUE', 'open = false',
	$c$at > '2024-03-01'$c$, $c$at >= date '2024-03-01' AND at < date '2024-03-02'$c$,
	'price < 10.5', $c$price > 'NaN'$c$,
	$c$name = 'name7'$c$, $c$name IN ('name7', 'name8')$c$, $c$m = 'happy'$c$,
	'g = 3 OR g = 5 AND open', $c$(g < 3 OR name = 'name5') AND price < 100$c$,
	'g = 5000', 'g = 7 AND id % 3 = 0', $c$name LIKE '%7'$c$])
		WITH ORDINALITY c (condition, n), ask(condition) a ORDER BY n;

-- parameters, also in an OR where only the parameters are evaluated
PREPARE by_parameter (int, text) AS SELECT id FROM rows
	WHERE g = $1 AND ($2 = '' OR price < $2::float8) ORDER BY v <-> test_vector(77, 8) LIMIT 3;
SET plan_cache_mode = force_generic_plan;
EXECUTE by_parameter (7, '');
EXECUTE by_parameter (7, '50');
EXECUTE by_parameter (NULL, '50');
RESET plan_cache_mode;
-- for each row of another table
SELECT k, id FROM (VALUES (1), (2), (2000)) k (k) LEFT JOIN LATERAL
	(SELECT id FROM rows WHERE g = k ORDER BY v <-> test_vector(5, 8) LIMIT 1) s ON true;
-- a subquery in an OR runs only if a row needs it
SELECT id FROM rows WHERE price > 0 OR g = (SELECT 1 / (count(*) - 2000) FROM rows)
	ORDER BY v <-> test_vector(77, 8), id LIMIT 2;
SELECT same, rows FROM ask('g = 3 OR g = (SELECT 5)');
-- the subquery of IN runs once, and the index tests its values
SELECT a.* FROM ask('g IN (SELECT i FROM generate_series(20, 29) i)') a;
-- a query with a condition but no ORDER BY does not use the index
EXPLAIN (COSTS off) SELECT id FROM rows WHERE g = 7 ORDER BY v <-> '[1,2,3,4,5,6,7,8]' LIMIT 3;
SELECT count(*) FROM rows WHERE g = 7;
SELECT id FROM rows WHERE g = 7 ORDER BY v <-> NULL, id LIMIT 2;

-- rows with equal vectors have their own included columns
SELECT index_rows FROM hnswc_check('rows_idx', true);
UPDATE rows SET g = 500 WHERE id IN (154, 155);
DELETE FROM rows WHERE id IN (156, 158);
VACUUM rows;
SELECT same, rows FROM ask('g = 500');
SELECT same, rows FROM ask('g IN (54, 55, 56, 57, 58)');
SELECT count(*) FROM hnswc_check('rows_idx', true);

-- After an update, the index tests conditions as before: a search measures only rows that pass
-- them.
CREATE TABLE updated AS SELECT i AS id, i % 100 AS g, 'new' AS state,
	test_vector(i, 8)::vector(8) AS v FROM generate_series(1, 3000) i;
CREATE INDEX updated_idx ON updated USING ivfflat (v vector_l2_ops) INCLUDE (g, state);
UPDATE updated SET id = id + 1;
VACUUM updated;
SELECT count(*) FROM (SELECT FROM updated WHERE g = 7 ORDER BY v <-> test_vector(77, 8) LIMIT 10) s;
SELECT table_rows < 50 AS few FROM hnswc_last_scan();
UPDATE updated SET state = CASE WHEN g < 10 THEN 'done' ELSE 'failed' END;
SELECT count(*) FROM (SELECT FROM updated WHERE g = 7 AND state = 'done'
	ORDER BY v <-> test_vector(77, 8) LIMIT 30) s;
VACUUM updated;
SELECT count(*) FROM (SELECT FROM updated WHERE g = 7 AND state = 'done'
	ORDER BY v <-> test_vector(77, 8) LIMIT 10) s;
SELECT table_rows < 50 AS few FROM hnswc_last_scan();
SELECT count(*) FROM hnswc_check('updated_idx', true);
DROP TABLE updated;

-- UUIDs
CREATE TABLE owned (id int, owner uuid, v vector(2));
INSERT INTO owned SELECT i, md5((i % 20)::text)::uuid, ARRAY[i, 1] FROM generate_series(1, 200) i;
CREATE INDEX ON owned USING ivfflat (v vector_l2_ops) INCLUDE (owner);
SELECT id FROM owned WHERE owner = md5('7')::uuid ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT dropped($$SELECT id FROM owned WHERE owner = md5('7')::uuid
	ORDER BY v <-> '[0,0]' LIMIT 3$$),
	dropped($$SELECT id FROM owned WHERE owner IN (md5('7')::uuid, md5('8')::uuid)
		ORDER BY v <-> '[0,0]' LIMIT 3$$);
DROP TABLE owned;

-- time zones more than a day from UTC
SET timezone = '-100';
SELECT same, rows FROM ask($$at < timestamp '2023-12-28'$$);
SET timezone = '100';
SELECT same, rows FROM ask($$at > timestamp '2024-03-28'$$);
-- The index compares timestamps of the other type, inexactly near a change of the clocks.
SET timezone = 'America/New_York';
SELECT condition, a.* FROM unnest(ARRAY[
	$$at < timestamp '2024-01-02'$$, $$at = ANY (ARRAY[timestamp '2024-01-02', '2024-02-02'])$$,
	$$at = timestamp '2024-03-10 02:00'$$, $$at = ANY (ARRAY[timestamp '2024-03-10 03:00'])$$,
	$$at <> timestamp '2024-03-10 03:00' AND at BETWEEN '2024-03-10' AND '2024-03-10 05:00'$$])
		WITH ORDINALITY c (condition, n), ask(condition) a ORDER BY n;
CREATE TABLE local (day date, at timestamp, v vector(2));
INSERT INTO local SELECT at, at, ARRAY[i, 1]
	FROM generate_series(0, 200) i, date_trunc('day', date '2024-01-01' + i) at;
CREATE INDEX ON local USING ivfflat (v vector_l2_ops) INCLUDE (day, at);
SELECT dropped(format($$SELECT FROM local WHERE %s > timestamptz '2024-02-01 12:00'
	ORDER BY v <-> '[0,0]' LIMIT 3$$, name)) FROM unnest('{day,at}'::text[]) name;
DROP TABLE local;
SET timezone = 'UTC';

-- ALTER TABLE may give a column a type with another hash function
CREATE TABLE hashed (id int, b text, v vector(2));
INSERT INTO hashed SELECT i, 'b' || repeat(' ', i), ARRAY[i, 1] FROM generate_series(1, 3) i;
CREATE INDEX hashed_idx ON hashed USING ivfflat (v vector_l2_ops) INCLUDE (b);
SELECT relfilenode AS file FROM pg_class WHERE relname = 'hashed_idx' \gset
ALTER TABLE hashed ALTER b TYPE bpchar;
SELECT relfilenode = :file AS is_kept FROM pg_class WHERE relname = 'hashed_idx';
SELECT id FROM hashed WHERE b = 'b' ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT count(*) FROM hnswc_check('hashed_idx', true);
SELECT dropped($$SELECT id FROM hashed WHERE b = 'c' ORDER BY v <-> '[0,0]' LIMIT 3$$);
REINDEX INDEX hashed_idx;
SELECT dropped($$SELECT id FROM hashed WHERE b = 'c' ORDER BY v <-> '[0,0]' LIMIT 3$$);
-- rows that were inserted with another type are found after the type is changed back
DROP INDEX hashed_idx;
ALTER TABLE hashed ALTER b TYPE text;
CREATE INDEX hashed_idx ON hashed USING ivfflat (v vector_l2_ops) INCLUDE (b);
CREATE EXTENSION citext;
ALTER TABLE hashed ALTER b TYPE citext;
INSERT INTO hashed VALUES (4, 'Capital', '[4,1]');
ALTER TABLE hashed ALTER b TYPE text;
SELECT id FROM hashed WHERE b = 'Capital' ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT count(*) FROM hnswc_check('hashed_idx', true);
DROP EXTENSION citext;
DROP TABLE hashed;

-- row-level security
CREATE TABLE seen (id int, owner text, n int, v vector(2));
INSERT INTO seen SELECT i, CASE WHEN i % 2 = 0 THEN 'attributes_user' ELSE 'other' END, i,
	ARRAY[i, 1] FROM generate_series(1, 20) i;
CREATE INDEX ON seen USING ivfflat (v vector_l2_ops) INCLUDE (owner, n);
ALTER TABLE seen ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON seen USING (owner = current_user::text);
CREATE ROLE attributes_user;
GRANT SELECT ON seen TO attributes_user;
SET ROLE attributes_user;
EXPLAIN (COSTS off) SELECT id FROM seen WHERE n > 3 ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT dropped($$SELECT id FROM seen WHERE n > 3 ORDER BY v <-> '[0,0]' LIMIT 3$$);
RESET ROLE;
DROP TABLE seen;
DROP ROLE attributes_user;

-- partitions
CREATE TABLE parted (k int, g int, v vector(2)) PARTITION BY LIST (k);
CREATE TABLE parted_1 PARTITION OF parted FOR VALUES IN (1);
CREATE TABLE parted_2 PARTITION OF parted FOR VALUES IN (2);
INSERT INTO parted SELECT 1 + i % 2, i % 5, ARRAY[i, 1] FROM generate_series(1, 100) i;
CREATE INDEX ON parted USING ivfflat (v vector_l2_ops) INCLUDE (g, k);
SELECT pg_get_indexdef('parted_1_v_g_k_idx'::regclass);
SELECT k, g, v FROM parted WHERE g = 3 ORDER BY v <-> '[0,0]' LIMIT 3;
DROP TABLE parted;

-- errors; since PostgreSQL 17, CREATE INDEX runs with a restricted search_path
CREATE FUNCTION error_of(statement text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	detail text;
BEGIN
	EXECUTE statement;
	RETURN 'none';
EXCEPTION WHEN OTHERS THEN
	GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL;
	RETURN replace(SQLERRM, 'public.', '') || E'\n' || detail;
END $$;
CREATE TYPE pair AS (a int, b text);
CREATE TABLE wide (a uuid, b uuid, c int, j json, p point, t pair, ts pair[], v vector(2));
CREATE INDEX ON wide USING ivfflat (v vector_l2_ops) INCLUDE (a, b, c);
CREATE INDEX ON wide USING ivfflat (v vector_l2_ops) INCLUDE (j);
SELECT error_of('CREATE INDEX ON wide USING ivfflat (v vector_l2_ops) INCLUDE (v)');
CREATE INDEX ON wide USING hnsw (v vector_l2_ops) INCLUDE (c);
CREATE INDEX ON wide USING hnsw (v vector_l2_ops, c);
CREATE INDEX ON wide USING ivfflat (v vector_l2_ops) INCLUDE (p);
SELECT error_of('CREATE INDEX ON wide USING ivfflat (v vector_l2_ops) INCLUDE (t)');
SELECT error_of('CREATE INDEX ON wide USING ivfflat (v vector_l2_ops) INCLUDE (a, ts)');
-- A search that reads vectors from the table does not call functions of other columns: they are the
-- owner's code.
CREATE FUNCTION only_writes(id int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF current_setting('test.reads', true) = 'on' THEN
		RAISE EXCEPTION 'a search calls a function of a key column';
	END IF;
	RETURN id;
END $$;
CREATE TABLE owned (id int, v vector(3));
INSERT INTO owned SELECT i, ARRAY[i, i % 7, 1]::vector FROM generate_series(1, 100) i;
CREATE INDEX ON owned USING hnsw (only_writes(id), v vector_l2_ops) WITH (rerank = 'table');
SET test.reads = on;
SET enable_seqscan = off;
SELECT id FROM owned WHERE only_writes(id) = 30 ORDER BY v <-> '[30,2,1]' LIMIT 1;
RESET enable_seqscan;
RESET test.reads;
DROP TABLE owned;
DROP FUNCTION only_writes;
DROP TABLE rows, wide;
DROP TYPE pair;
DROP TYPE mood;
DROP FUNCTION ask, dropped, error_of;
DROP FUNCTION test_vector;
