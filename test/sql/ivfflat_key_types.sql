-- Key columns of ivfflat. A search finds the same rows as a sort, for all types and conditions.
\i test/include/test_vector.sql
\i test/include/plan_of.sql
SET jit = off;
SET timezone = 'America/New_York';
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE DOMAIN code AS varchar(20);
CREATE TABLE t (id int, i2 smallint, i4 int, i8 bigint, f4 real, f8 float8, n numeric, b bool,
	d date, ts timestamp, tz timestamptz, tm time, tt timetz, u uuid, m mood, s text, c char(8),
	dom code, v vector(8)) WITH (autovacuum_enabled = off);
-- the timestamps cross a change to daylight saving time
INSERT INTO t SELECT i, i % 7 - 3, i % 100 - 50, (i % 300 - 150) * 100000000000, i % 40 / 10.0 - 2,
	i % 90 / 10.0 - 4, i % 80 / 8.0, i % 3 = 0, '2024-03-01'::date + i % 20,
	'2024-03-08'::timestamp + i * interval '3 min',
	'2024-03-08 UTC'::timestamptz + i * interval '3 min',
	'00:00'::time + i * interval '30 s',
	format('%s:00%s', i % 24, (ARRAY['+1', '-2'])[1 + i % 5 / 3])::timetz,
	md5((i % 6)::text)::uuid, (enum_range(NULL::mood))[1 + i % 3], 'name ' || i % 9, 'c' || i % 5,
	'd' || i % 4, test_vector(i, 8)
	FROM generate_series(1, 2400) i;
INSERT INTO t (id, v) SELECT i, test_vector(i, 8) FROM generate_series(2401, 2420) i;
INSERT INTO t (id, i2, i4, i8, f4, f8, n, d, ts, tz, s, v) VALUES
	(2501, -32768, -2147483648, -9223372036854775808, '-Infinity', '-Infinity', '-Infinity',
		'-infinity', '-infinity', '-infinity', '', test_vector(2501, 8)),
	(2502, 32767, 2147483647, 9223372036854775807, 'Infinity', 'Infinity', 'Infinity', 'infinity',
		'infinity', 'infinity', repeat('long', 100000), test_vector(2502, 8)),
	(2503, 0, 0, 0, 'NaN', 'NaN', 'NaN', '5000000-01-01', '1999-12-31 12:00', '1999-12-31 12:00',
		'x', test_vector(2503, 8)),
	(2504, 0, 0, 0, '-0', '-0', 1.00000000000000000000001, '1999-12-31', NULL, NULL, 'x',
		test_vector(2504, 8)),
	(2505, 0, 0, 0, 0.1, 0.1, 1e400, NULL, NULL, NULL, 'x', test_vector(2505, 8));
ANALYZE t;

-- Returns what is wrong with a search for all rows that pass a condition, or null. The index has
-- to test the whole condition.
CREATE FUNCTION fault(condition text, op text DEFAULT '<->') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	search text := format('SELECT id FROM t WHERE %s ORDER BY v %s test_vector(7, 8) LIMIT 5000',
		condition, op);
	sorted text := format('SELECT array_agg(id ORDER BY id) FROM (%s) s', search);
	exact int[];
	found int[];
	plan jsonb;
BEGIN
	PERFORM set_config('enable_indexscan', 'off', true), set_config('enable_sort', 'on', true);
	EXECUTE sorted INTO exact;
	PERFORM set_config('enable_indexscan', 'on', true), set_config('enable_sort', 'off', true);
	EXECUTE sorted INTO found;
	plan := plan_of(search);
	RETURN CASE WHEN searched(plan) = 'none' THEN 'no search'
		WHEN jsonb_path_exists(plan, '$.**.Filter') THEN 'a filter'
		WHEN found IS DISTINCT FROM exact
			THEN format('%s rows, not %s', cardinality(found), cardinality(exact)) END;
END $$;

-- Indexes each column in turn, and compares it with each value by each operator.
CREATE TABLE cases (col text, ops text[], vals text[]);
INSERT INTO cases SELECT col, CASE WHEN ordered THEN '{=,<,<=,>,>=}'::text[] ELSE '{=}' END, vals
FROM (VALUES
	('{i2,i4,i8}'::text[], true, ARRAY['0::int2', '2', '-3', '40000', '3000000000', '-3000000000',
		'9223372036854775807', '(-9223372036854775808)::int8', 'ANY (''{1,2,NULL,2,-50}''::int[])',
		'ANY (''{}''::int8[])', '(SELECT 1)', '(SELECT NULL::int)']),
	('{f4,f8}', true, ARRAY['0::float8', '0.1::float8', '0.1::real', '''-0''::real',
		'''NaN''::float8', '''Infinity''::real', '''-Infinity''::float8', '1e300::float8']),
	('{n}', true, ARRAY['1', '1.00', '1.00000000000000000000001', '2.51', '1e400', '1e500',
		'''NaN''', '''Infinity''']),
	('{b}', true, ARRAY['(SELECT true)', '(SELECT false)']),
	('{d,ts,tz}', true, ARRAY(SELECT format('%L::%s', val, type)
		FROM unnest('{2024-03-09,2024-03-10,2024-03-10 01:57,2024-03-10 02:30,2024-03-10 03:00,
			2024-03-12 12:00,1999-12-31 12:00,infinity,-infinity}'::text[]) val,
			unnest('{date,timestamp,timestamptz}'::text[]) type)
		|| '''5000000-01-01''::date'::text),
	('{tm}', true, ARRAY['''00:10''', '''24:00''']),
	('{tt}', true, ARRAY['''10:00+1''', '''07:00-2''', '''09:00+0''']),
	('{u}', false, ARRAY['md5(''1'')::uuid', 'overlay(md5(''1'') PLACING ''0'' FROM 32)::uuid',
		'ANY (ARRAY[md5(''1''), md5(''4'')]::uuid[])']),
	('{m}', false, ARRAY['''ok''', 'ANY (''{sad,happy}'')']),
	('{s}', false, ARRAY['''name 3''', '''''', 'repeat(''long'', 100000)', '''none''']),
	('{c}', false, ARRAY['''c1''', '''c1   ''']),
	('{dom}', false, ARRAY['''d1'''])) kinds (cols, ordered, vals), unnest(cols) col;
CREATE FUNCTION try(tested cases, OUT conditions bigint, OUT faults text) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('CREATE INDEX t_idx ON t USING ivfflat (%I, v)', tested.col);
	PERFORM hnswc_check('t_idx', true);
	SELECT count(*), string_agg(condition || ': ' || fault(condition), '; ') INTO conditions, faults
	FROM (SELECT format('%I %s %s', tested.col, op, val)
			FROM unnest(tested.ops) op, unnest(tested.vals) val
		UNION ALL VALUES (tested.col || ' IS NULL'), (tested.col || ' IS NOT NULL')) s (condition);
	DROP INDEX t_idx;
END $$;
SELECT col, r.* FROM cases, try(cases) r;

-- Several columns, with an expression. Conditions on later columns are tested in the leaves.
CREATE INDEX t_idx ON t USING ivfflat (i2, b, (id % 500), u, v);
SELECT condition, fault(condition) FROM unnest(ARRAY[
	'i2 = 1 AND b', 'i2 = 1 AND NOT b', 'i2 = 1 AND b IS TRUE', 'i2 > 0 AND b IS NULL',
	'i2 IN (-3, 3) AND id % 500 < 100', 'i2 BETWEEN -1 AND 1 AND id % 500 IN (3, 400, 77)',
	'i2 < 0 AND u = md5(''2'')::uuid', 'i2 > 1 AND i2 < 2', 'i2 > 1 AND i2 IN (1, 2, 3) AND i2 < 3',
	'i2 IS NULL AND id % 500 > 410', 'i2 = 1 AND v IS NOT NULL', 'b']) condition;
SELECT count(*) FROM generate_series(-4, 4) k,
	LATERAL (SELECT FROM t WHERE i2 = k ORDER BY v <-> test_vector(k, 8) LIMIT 3) s;
SELECT searched(plan_of('SELECT FROM generate_series(-4, 4) k,
	LATERAL (SELECT FROM t WHERE i2 >= k ORDER BY v <-> test_vector(k, 8) LIMIT 3) s'));

-- No setting skips a leaf of the range.
SET ivfflat.probes = 1;
SET ivfflat.max_probes = 1;
SET ivfflat.iterative_scan = off;
SET hnswc.leaves = 1;
SELECT fault('i2 >= -3');
RESET ivfflat.probes;
RESET ivfflat.max_probes;
RESET ivfflat.iterative_scan;
RESET hnswc.leaves;

-- A search reads only the leaves of its range, and an empty range reads none.
CREATE FUNCTION leaves_read(condition text) RETURNS jsonb
LANGUAGE plpgsql SET enable_sort = off AS $$
BEGIN
	EXECUTE format('SELECT FROM t WHERE %s ORDER BY v <-> test_vector(7, 8) LIMIT 1', condition);
	RETURN (SELECT details['leaves_read'] FROM hnswc_last_scan());
END $$;
SELECT condition, leaves_read(condition)
	FROM unnest(ARRAY['i2 >= -3', 'i2 = 0', 'i2 = 0 AND b', 'i2 > 40000']) condition;
DROP INDEX t_idx;

-- Rows without a vector follow the others of their keys: zeros, and then nulls.
UPDATE t SET v = NULL WHERE id IN (1, 101) OR id > 1500 AND id % 100 <> 1;
UPDATE t SET v = '[0,0,0,0,0,0,0,0]' WHERE id IN (201, 202);
CREATE INDEX t_idx ON t USING ivfflat (i4, v vector_cosine_ops) INCLUDE (id);
INSERT INTO t (id, i4, v) VALUES (3001, -49, NULL), (3002, -49, '[0,0,0,0,0,0,0,0]');
SELECT condition, fault(condition, '<=>')
	FROM unnest(ARRAY['i4 = -49', 'i4 < 0', 'i4 IS NULL', 'i4 = -49 AND v IS NOT NULL']) condition;
SET enable_sort = off;
SELECT v <=> test_vector(7, 8) FROM t WHERE i4 = -49 AND id > 1
	ORDER BY 1 LIMIT 10 OFFSET 21;
RESET enable_sort;
DELETE FROM t WHERE id % 3 = 0;
VACUUM t;
SELECT heap_rows FROM hnswc_check('t_idx', true);
SELECT fault('i4 < 0', '<=>');
DROP INDEX t_idx;

-- hnswc_recall() fixes the tenant of each query, but not its time. There is no beam width to tune.
CREATE INDEX t_idx ON t USING ivfflat (u, tz, v);
SELECT beam_width, recall FROM hnswc_recall('t_idx');
SELECT FROM hnswc_recall('t_idx', beam_widths => '{10}');
SELECT FROM hnswc_calibrate('t_idx');
DROP INDEX t_idx;

-- A numeric column that is widened keeps its index, which then finds the longer values.
CREATE TABLE priced (price numeric(4, 2), v vector(1));
CREATE INDEX ON priced USING ivfflat (price, v);
INSERT INTO priced VALUES (1, '[1]');
ALTER TABLE priced ALTER price TYPE numeric;
INSERT INTO priced VALUES (1.000000000000000000001, '[2]');
SET enable_sort = off;
SELECT v FROM priced WHERE price = 1.000000000000000000001 ORDER BY v <-> '[0]' LIMIT 1;
RESET enable_sort;

-- A date beyond the range of timestamps is greater than all finite ones, in any time zone.
INSERT INTO t (id, d, v) VALUES (4001, '294276-12-31', test_vector(1, 8)),
	(4002, '294277-01-01', test_vector(2, 8)), (4003, '294277-01-02', test_vector(3, 8));
CREATE INDEX t_idx ON t USING ivfflat (d, v);
SET timezone = 'Asia/Tokyo';
SELECT count(*), string_agg(condition || ': ' || fault(condition), '; ') AS faults
FROM unnest('{=,<,<=,>,>=}'::text[]) op, unnest('{14:59,15:00,23:00}'::text[]) hour,
	format('d %s %L::timestamptz', op, '294276-12-31 ' || hour || '+00') condition;
DROP INDEX t_idx;

-- Strings count as 9 bytes, although they take more. Only they need format 11.
CREATE INDEX t_idx ON t USING ivfflat (s, c, dom, lower(s), upper(s), lower(c), upper(c), v);
CREATE INDEX t_words ON t USING inverted (s, c, dom, lower(s), upper(s), lower(c), upper(c),
	to_tsvector('simple', left(s, 20)));
CREATE INDEX t_numbers ON t USING ivfflat (i4, v);
SELECT index, format_version, heap_rows
FROM unnest('{t_idx,t_words,t_numbers}'::regclass[]) index, hnswc_stats(index),
	hnswc_check(index, true);
SELECT fault($$s = 'name 3' AND c = 'c1' AND upper(c) = 'C1'$$);
DROP INDEX t_idx, t_words, t_numbers;

-- What is refused.
CREATE INDEX ON t USING ivfflat (u, u, u, tz, v);
CREATE INDEX ON t USING ivfflat (u, u, u, u, v);
CREATE INDEX ON t USING ivfflat ((tm::interval), v);
-- in pg_catalog, so that the message has the same type name under any search_path
CREATE EXTENSION citext SCHEMA pg_catalog;
CREATE INDEX ON t USING ivfflat ((s::citext), v);
DROP EXTENSION citext;
CREATE INDEX ON t USING ivfflat (v, i4);
CREATE INDEX ON t USING ivfflat (i4, (ARRAY[v]::vector(8)[]) vector_max_sim_ops);

DROP FUNCTION fault, try, leaves_read;
DROP TABLE t, cases, priced;
DROP TYPE mood, code;
DROP FUNCTION test_vector, searched, rows_removed, buffers, plan_of;
