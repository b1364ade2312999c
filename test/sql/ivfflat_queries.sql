-- Queries that use an ivfflat index return the same rows as a sort: with conditions on included
-- columns, with other filters, in joins, by pages and by cursors.
\i test/include/test_vector.sql
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
-- each column is null in other rows
CREATE TABLE t AS SELECT i AS id, test_vector(i, 8)::vector(8) AS v,
	CASE WHEN i % 11 > 0 THEN i % 2 = 0 END AS bool,
	CASE WHEN i % 13 > 0 THEN (i % 7 * 40 - 120)::"char" END AS byte,
	CASE WHEN i % 17 > 0 THEN ((i % 7 - 3) * 10000)::int2 END AS int2,
	CASE WHEN i % 19 > 0 THEN (i % 7 - 3) * 700000000 END AS int4,
	CASE WHEN i % 23 > 0 THEN (i % 7 - 3) * 3000000000000000000 END AS int8,
	CASE WHEN i % 29 > 0 THEN (i % 7 * 700000000::int8)::oid END AS oid,
	('{-Infinity,-1.5,-0,0,1e-40,Infinity,NaN}'::float4[])[i % 8] AS float4,
	('{-Infinity,-1.5,-0,0,1e-310,Infinity,NaN}'::float8[])[i % 8] AS float8,
	('{-infinity,1999-12-31,2000-01-01,2024-02-29,infinity}'::date[])[i % 6] AS date,
	('{-infinity,1999-12-31 23:59,2000-01-01,infinity}'::timestamp[])[i % 5] AS at,
	(enum_range(NULL::mood))[i % 4] AS mood,
	CASE WHEN i % 31 > 0 THEN md5((i % 5)::text)::uuid END AS uuid,
	CASE WHEN i % 37 > 0 THEN 'name' || i % 5 END AS text
	FROM generate_series(1, 1200) i;
-- Some rows are built, some inserted, some moved by splits, and some take the slots of others.
CREATE TABLE later AS SELECT * FROM t WHERE id > 400;
DELETE FROM t WHERE id > 400;
CREATE INDEX by_l2 ON t USING ivfflat (v vector_l2_ops)
	INCLUDE (bool, byte, int2, int4, oid, float4, date, mood, text);
CREATE INDEX by_ip ON t USING ivfflat (v vector_ip_ops) INCLUDE (int8, float8, at)
	WITH (bits = 1, rerank = index);
CREATE INDEX by_cosine ON t USING ivfflat (v vector_cosine_ops) INCLUDE (uuid, id) WITH (bits = 1);
INSERT INTO t SELECT * FROM later WHERE id <= 1100;
DELETE FROM t WHERE id % 9 = 0;
VACUUM ANALYZE t;
INSERT INTO t SELECT * FROM later WHERE id > 1100;
SELECT index_rows FROM unnest('{by_l2,by_ip,by_cosine}'::regclass[]) i, hnswc_check(i, true);
SET enable_seqscan = off;
SET ivfflat.probes = 100;

-- Returns whether a query has the same result without vector indexes, and its number of rows.
-- Queries return distances, because rows at equal distances may come in any order.
CREATE FUNCTION ask(query text, OUT same bool, OUT rows int, OUT strategy text, OUT returned int8)
LANGUAGE plpgsql SET enable_indexscan = on AS $$
DECLARE
	found float8[];
	exact float8[];
BEGIN
	EXECUTE format('SELECT ARRAY(%s)', query) INTO found;
	SELECT s.strategy, s.returned INTO strategy, returned FROM hnswc_last_scan() s;
	SET LOCAL enable_indexscan = off;
	EXECUTE format('SELECT ARRAY(%s)', query) INTO exact;
	same := found = exact;
	rows := cardinality(found);
END $$;

-- All conditions on each column, with each of its values. `tested` are those for which the index
-- returns no other rows.
CREATE FUNCTION conditions(name text) RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY EXECUTE format($q$
		WITH v AS (SELECT DISTINCT quote_literal(%1$I::text) AS value FROM t WHERE %1$I IS NOT NULL)
		SELECT concat_ws(' ', %1$L, op, value) FROM v, unnest('{=,<>,<,<=,>,>=}'::text[]) op
		UNION ALL SELECT format('%1$s %%s (%%s, %%s)', op, min(value), max(value))
			FROM v, unnest('{IN,NOT IN}'::text[]) op GROUP BY op
		UNION ALL VALUES ('%1$s IS NULL'), ('%1$s IS NOT NULL')$q$, name);
END $$;
SELECT name, count(*) AS conditions, count(*) FILTER (WHERE NOT same) AS wrong,
	count(*) FILTER (WHERE returned <= rows AND strategy = 'lists') AS tested
FROM (VALUES ('<->', '{bool,byte,int2,int4,oid,float4,date,mood,text}'::text[]),
		('<#>', '{int8,float8,at}'), ('<=>', '{uuid}')) i (op, names),
	unnest(names) name, conditions(name) condition,
	ask(format($$SELECT v %s '[1,2,3,4,5,6,7,8]' FROM t WHERE %s ORDER BY 1 LIMIT 2000$$,
		op, condition))
GROUP BY name ORDER BY name;

-- more rows, and other kinds of query
INSERT INTO t (id, v) SELECT i, test_vector(i, 8) FROM generate_series(1201, 6000) i;
CREATE INDEX t_id ON t (id);
VACUUM ANALYZE t;
CREATE FUNCTION near(clauses text, count text, OUT same bool, OUT rows int, OUT strategy text)
LANGUAGE sql AS $$
	SELECT same, rows, strategy FROM ask(format('SELECT t.v <-> %L FROM t %s ORDER BY 1 LIMIT %s',
		test_vector(-1, 8), clauses, count))
$$;
SELECT * FROM near($$WHERE bool AND int2 > 0 AND text = 'name1'$$, '9');
SELECT * FROM near('WHERE int4 < 5000000000 AND float4 < 0.0', '9');
SELECT same, rows FROM near('WHERE bool AND (int2 > 0 OR id > 9)', '9');
SELECT * FROM near('WHERE int4 = 1', '9');
SELECT * FROM near('WHERE id % 1000 = 1', '9');
SELECT * FROM near('', '10 OFFSET 500');
SELECT * FROM near('', '10 OFFSET 5870');
SELECT same, rows FROM near('JOIN later USING (id)', '20');
SELECT same, rows FROM near('WHERE id NOT IN (SELECT id FROM later)', '20');
SELECT same, rows, strategy FROM ask('SELECT d FROM later l, LATERAL
	(SELECT v <-> l.v AS d FROM t WHERE int2 = l.int2 ORDER BY 1 LIMIT 3) s WHERE l.id < 450');
-- a bitmap of another index
SET hnswc.filtered_scan = force;
SELECT * FROM near('WHERE id BETWEEN 100 AND 130', '9');
SELECT * FROM near('WHERE id > 130', '9');
RESET hnswc.filtered_scan;
-- more rows than fit into memory
SET work_mem = '64kB';
SELECT * FROM near('', '5000');
SELECT same, rows FROM near('WHERE id % 2 = 0', '2500');
RESET work_mem;

-- a cursor, while its own transaction splits the leaves
BEGIN;
SET LOCAL ivfflat.iterative_scan = relaxed_order;
CREATE FUNCTION fetched(sizes int[]) RETURNS SETOF float8 LANGUAGE plpgsql AS $$
DECLARE
	c CURSOR FOR SELECT v <-> test_vector(-1, 8) FROM t ORDER BY 1;
	size int;
BEGIN
	OPEN c;
	FOREACH size IN ARRAY sizes LOOP
		RETURN QUERY EXECUTE format('FETCH %s FROM %I', size, c);
		INSERT INTO t (id, v) SELECT -id, v FROM later;
	END LOOP;
END $$;
SELECT ARRAY(SELECT (v <-> test_vector(-1, 8))::text::float8 FROM t ORDER BY 1) AS sorted \gset
SELECT ARRAY(SELECT fetched('{1,20,300,10000}')) = :'sorted' AS same;
ROLLBACK;
DROP TABLE t, later;
DROP TYPE mood;
DROP FUNCTION ask, conditions, near;

-- A target recall raises the number of leaves. These rows have no structure, so they need many.
RESET ivfflat.probes;
CREATE TABLE t AS SELECT i AS id,
	ARRAY(SELECT hashint4(i * 31 + j) / 2 ^ 31 FROM generate_series(1, 24) j)::vector(24) AS v
	FROM generate_series(1, 10000) i;
CREATE INDEX t_idx ON t USING ivfflat (v);
CREATE TABLE asked AS SELECT v * array_fill(-1, '{24}')::vector AS v FROM t WHERE id <= 50;
CREATE FUNCTION recall() RETURNS numeric LANGUAGE sql AS $$
	SELECT avg((id = ANY (best))::int)
	FROM (SELECT v, ARRAY(SELECT id FROM (SELECT id, t.v <-> a.v AS d FROM t OFFSET 0) s
			ORDER BY d LIMIT 10) AS best FROM asked a OFFSET 0) q,
		LATERAL (SELECT id FROM t ORDER BY t.v <-> q.v LIMIT 10) s
$$;
SELECT beam_width, recall BETWEEN 0.1 AND 0.6 AS low, recall > 0.99 AS high,
	details['nodes']::float < 2000 AS few
	FROM hnswc_recall('t_idx', queries => ARRAY(TABLE asked), beam_widths => '{2,1000}');
-- the beam widths that hnswc_stats() reports can be measured: automatic leaves, and their start
SELECT r.beam_width
	FROM hnswc_stats('t_idx') s, hnswc_recall('t_idx', sample => 5,
		beam_widths => ARRAY[s.beam_width, s.details['first_leaves']::int]) r;
SET hnswc.leaves = 2;
SELECT recall() < 0.6 AS low;
SELECT count(*) > 5 AS widths, max(recall) > 0.99 AS high
	FROM hnswc_calibrate('t_idx', ARRAY(TABLE asked));
SET hnswc.recall = 0.95;
SELECT recall() >= 0.94 AS reached;
RESET hnswc.recall;
ALTER INDEX t_idx SET (recall = 0.8);
SELECT recall() BETWEEN 0.78 AND 0.95 AS reached;
-- the row for the beam width in use, here 0, has the target recall, too
ANALYZE t;
RESET hnswc.leaves;
SET ivfflat.probes = 1;
SELECT beam_width, abs(recall - recall()) < 0.001 AS as_in_use
	FROM hnswc_recall('t_idx', ARRAY(TABLE asked), beam_widths => '{0}');
DROP TABLE t, asked;
DROP FUNCTION recall, test_vector;
