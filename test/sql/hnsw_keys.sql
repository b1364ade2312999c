-- Key columns: an index on (tenant, v) has a graph for each tenant. A query with a condition on the
-- tenant searches that tenant's graph. Other queries do not use the index.

CREATE TABLE keys (id int PRIMARY KEY, tenant int, kind text, v vector(3));
INSERT INTO keys SELECT i, nullif(i % 20, 19), (ARRAY['a', 'b', 'c'])[i % 3 + 1],
	ARRAY[i % 7, i % 11, i % 13]
	FROM generate_series(1, 2000) i;
CREATE INDEX keys_tenant ON keys USING hnsw (tenant, v vector_l2_ops);
ANALYZE keys;

-- The number of rows that differ between the index and a sort, for the nearest LIMIT rows.
CREATE FUNCTION differences(condition text, rows int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
	query text := format('SELECT v <-> ''[3,5,6]'' FROM keys WHERE %s
		ORDER BY v <-> ''[3,5,6]'' LIMIT %s', condition, rows);
	plan text;
	n int;
BEGIN
	SET LOCAL enable_seqscan = off;
	SET LOCAL enable_indexscan = on;
	EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan;
	IF plan !~ 'Order By' THEN
		RAISE EXCEPTION 'not by the index: %', condition;
	END IF;
	EXECUTE format('CREATE TEMP TABLE by_index AS %s', query);
	SET LOCAL enable_seqscan = on;
	SET LOCAL enable_indexscan = off;
	EXECUTE format('CREATE TEMP TABLE by_table AS %s', query);
	SELECT count(*) INTO n FROM ((TABLE by_index EXCEPT ALL TABLE by_table)
		UNION ALL (TABLE by_table EXCEPT ALL TABLE by_index)) d;
	DROP TABLE by_index, by_table;
	RETURN n;
END $$;

-- A plan, without the line that PostgreSQL 18 adds if all plans are disabled.
CREATE FUNCTION plan_of(query text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
	line text;
BEGIN
	FOR line IN EXECUTE 'EXPLAIN (COSTS OFF) ' || query LOOP
		IF line !~ 'Disabled: true' THEN RETURN NEXT line; END IF;
	END LOOP;
END $$;

-- queries

SELECT condition, rows, differences(condition, rows)
	FROM unnest(ARRAY['tenant = 3', '4 = tenant', 'tenant = 5::bigint',
	'tenant = 6::smallint', 'tenant IN (7, 8, 7, NULL, 1000)', 'tenant IS NULL',
	'tenant = 3 AND tenant IN (3, 4)',
	'tenant = 3 AND tenant IS NOT NULL AND v IS NOT NULL', 'tenant = 3 AND kind = ''b''',
	'tenant = 1000', 'tenant = ANY (''{}'')',
	'tenant = ANY (NULL::int[])', 'tenant IN (3, 4) AND tenant = 4']) condition,
		unnest(ARRAY[10, 1000]) rows;
-- the index intersects several conditions on a column, and searches only the graphs that remain
SELECT condition, differences(condition, 1000), (hnswc_last_scan()).returned
FROM unnest(ARRAY['tenant = 3 AND tenant IN (4, 5)',
	'tenant IN (3, 4) AND tenant IN (4::int8, 5, 4, 6)',
	'tenant IS NULL AND tenant IN (3, 4)', 'tenant IS NULL AND tenant IS NOT NULL']) condition;
-- a repeated value is looked up once, and different values with the same hash are all looked up
CREATE TABLE pairs AS SELECT 1 AS a, b, '[1]'::vector(1) AS v
	FROM unnest('{116078,297644}'::text[]) b;
CREATE INDEX ON pairs USING hnsw (a, b, v vector_l2_ops);
SELECT count(DISTINCT hashtext(b)) FROM pairs;
SET enable_seqscan = off;
SELECT count(*) FROM (SELECT FROM pairs WHERE a = ANY (array_fill(1, '{300}'))
	AND b = ANY (ARRAY(SELECT b FROM pairs, generate_series(1, 150)))
		ORDER BY v <-> '[0]' LIMIT 5) s;
SELECT blocks_hit + blocks_read < 100 AS few_blocks FROM hnswc_last_scan();
RESET enable_seqscan;
DROP TABLE pairs;
EXPLAIN (COSTS OFF) SELECT id FROM keys WHERE tenant = 3 ORDER BY v <-> '[1,2,3]' LIMIT 3;
-- other forms of the condition
EXPLAIN (COSTS OFF) SELECT id FROM keys WHERE tenant IN (3, 4)
	ORDER BY 1 / (1 + (v <-> '[1,2,3]')) DESC LIMIT 3;
EXPLAIN (COSTS OFF) SELECT id FROM keys WHERE tenant = 3 ORDER BY v <-> '[1,2,3]', id LIMIT 3;
-- no condition on the tenant
SET enable_seqscan = off;
SELECT plan_of($$SELECT id FROM keys ORDER BY v <-> '[1,2,3]' LIMIT 3$$);
SELECT plan_of($$SELECT id FROM keys WHERE tenant < 3 ORDER BY v <-> '[1,2,3]' LIMIT 3$$);
SELECT plan_of($$SELECT id FROM keys WHERE tenant IS NOT NULL ORDER BY v <-> '[1,2,3]' LIMIT 3$$);
SELECT plan_of($$SELECT id FROM keys WHERE tenant = 3 OR kind = 'a'
	ORDER BY v <-> '[1,2,3]' LIMIT 3$$);
-- no ORDER BY, a null vector, and a condition that the index does not support
SELECT plan_of($$SELECT id FROM keys WHERE tenant = 3$$);
EXPLAIN (COSTS OFF) SELECT id FROM keys WHERE tenant = 3 AND v IS NULL
	ORDER BY v <-> '[1,2,3]' LIMIT 3;
RESET enable_seqscan;
-- a null vector: all rows of the tenant are returned
SELECT count(*) FROM (SELECT tenant FROM keys WHERE tenant = 3 ORDER BY v <-> NULL LIMIT 1000) s
	WHERE tenant = 3;

-- parameters of a nested loop, of a prepared statement and of a policy

SET enable_seqscan = off;
SELECT t, array_agg(id ORDER BY id), bool_and(tenant = t) FROM generate_series(1, 3) t, LATERAL
	(SELECT id, tenant FROM keys WHERE tenant = t ORDER BY v <-> '[3,5.1,6]' LIMIT 2) s GROUP BY t;
SET plan_cache_mode = force_generic_plan;
PREPARE nearest(int) AS SELECT id FROM keys WHERE tenant = $1 ORDER BY v <-> '[3,5.1,6]' LIMIT 2;
EXPLAIN (COSTS OFF) EXECUTE nearest(3);
EXECUTE nearest(3);
EXECUTE nearest(4);
EXECUTE nearest(NULL);
RESET plan_cache_mode;
CREATE ROLE hnsw_keys_user;
GRANT SELECT ON keys TO hnsw_keys_user;
ALTER TABLE keys ENABLE ROW LEVEL SECURITY;
CREATE POLICY own_rows ON keys USING (tenant = current_setting('keys.tenant')::int);
SET ROLE hnsw_keys_user;
SET keys.tenant = 3;
EXPLAIN (COSTS OFF) SELECT id FROM keys ORDER BY v <-> '[3,5.1,6]' LIMIT 2;
SELECT id FROM keys ORDER BY v <-> '[3,5.1,6]' LIMIT 2;
RESET ROLE;
ALTER TABLE keys DISABLE ROW LEVEL SECURITY;
DROP OWNED BY hnsw_keys_user;
DROP ROLE hnsw_keys_user;
RESET enable_seqscan;

-- tenants from another table, or from another row of the same table

CREATE TABLE members (person int, tenant int, PRIMARY KEY (person, tenant));
INSERT INTO members SELECT i % 10, i FROM generate_series(1, 18) i;
ANALYZE members;
SELECT differences('tenant IN (SELECT tenant FROM members WHERE person = 3)', 1000);
PREPARE same_tenant AS SELECT b.tenant FROM keys a JOIN keys b ON b.tenant = a.tenant
	WHERE a.id = 7 ORDER BY b.v <-> a.v LIMIT 3;
DO $$
DECLARE
	plan text;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT JSON) EXECUTE same_tenant' INTO plan;
	ASSERT plan ~ 'keys_tenant', plan;
END $$;
EXECUTE same_tenant;
DROP TABLE members;

-- a filter that hardly any row passes: the scan may read all rows of this tenant

SELECT count(*), bool_and(tenant = 3)
	FROM (SELECT tenant FROM keys WHERE tenant = 3 AND id % 100 = 3
	ORDER BY v <-> '[3,5,6]' LIMIT 1000) s;

-- changes: equal vectors of different tenants, new tenants, rows that change their tenant, and
-- deleted tenants

INSERT INTO keys SELECT 3000 + i, 100 + i % 50, 'x', '[3,5,6]' FROM generate_series(1, 500) i;
SELECT sum(differences('tenant = ' || t, 1000)) FROM generate_series(100, 149) t;
UPDATE keys SET tenant = 200 WHERE tenant BETWEEN 100 AND 109;
SELECT differences('tenant = 200', 1000), differences('tenant = 105', 1000),
	differences('tenant IN (105, 110, 200)', 1000);
SELECT details['elements']::int AS elements, index_rows, unreachable
	FROM hnswc_check('keys_tenant', true);
DELETE FROM keys WHERE tenant >= 100 OR tenant < 5;
VACUUM keys;
SELECT details['elements']::int AS elements, index_rows, unreachable
	FROM hnswc_check('keys_tenant', true);
SELECT condition, differences(condition, 1000)
	FROM unnest(ARRAY['tenant = 3', 'tenant = 7', 'tenant = 200', 'tenant IS NULL',
	'tenant IN (3, 120, 7)']) condition;
INSERT INTO keys SELECT 4000 + i, i % 10, 'y', ARRAY[i % 7, i % 5, i % 3]
	FROM generate_series(1, 200) i;
SELECT sum(differences('tenant = ' || t, 1000)) FROM generate_series(0, 9) t;
SELECT details['elements']::int AS elements, index_rows, unreachable
	FROM hnswc_check('keys_tenant', true);
DELETE FROM keys;
VACUUM keys;
SELECT details['elements']::int AS elements, index_rows, details['dead']::int AS dead
	FROM hnswc_check('keys_tenant', true);
DROP INDEX keys_tenant;

-- several key columns, which may be expressions

INSERT INTO keys SELECT i, nullif(i % 20, 19), nullif((ARRAY['a', 'b', 'c'])[i % 3 + 1], 'c'),
	ARRAY[i % 7, i % 11, i % 13]
	FROM generate_series(1, 2000) i;
CREATE INDEX keys_both ON keys USING hnsw (kind, (tenant % 5), (id % 2 = 0), v vector_l2_ops);
ANALYZE keys;
SELECT condition, differences(condition, 1000)
	FROM unnest(ARRAY['kind = ''a'' AND tenant % 5 = 2 AND id % 2 = 0',
	'kind IN (''a'', ''b'', ''z'') AND tenant % 5 IN (1, 2) AND id % 2 = 0',
	'kind IS NULL AND tenant % 5 IS NULL AND id % 2 = 0']) condition;
SET enable_seqscan = off;
SELECT plan_of($$SELECT id FROM keys WHERE kind = 'a' AND tenant % 5 = 1
	ORDER BY v <-> '[1,2,3]' LIMIT 3$$);
SELECT plan_of($$SELECT id FROM keys WHERE tenant % 5 = 1 AND id % 2 = 0
	ORDER BY v <-> '[1,2,3]' LIMIT 3$$);
RESET enable_seqscan;
SELECT details['elements']::int AS elements, index_rows, unreachable
	FROM hnswc_check('keys_both', true);
REINDEX INDEX keys_both;
SELECT differences('kind = ''a'' AND tenant % 5 = 2 AND id % 2 = 0', 1000);
SELECT hnswc_prewarm('keys_both', 'nodes') > 10 AS prewarmed;
SELECT details['elements']::int AS elements, details['lacks_nulls']::bool AS lacks_nulls
	FROM hnswc_stats('keys_both', true);

-- hnswc_recall() compares with rows that have the same key, which may contain nulls

SELECT recall FROM hnswc_recall('keys_both', sample => 200, beam_widths => '{200}');
SELECT recall FROM hnswc_recall('keys_both', beam_widths => '{200}',
	queries => ARRAY(SELECT ROW(kind, 2, true, v) FROM keys WHERE id < 50));
SELECT recall IS NULL AS none FROM hnswc_recall('keys_both', beam_widths => '{200}',
	queries => ARRAY(SELECT ROW(text 'z', 2, true, v) FROM keys LIMIT 5));

-- a boolean column as a condition

CREATE TABLE flags AS SELECT i % 2 = 0 AS flag, ARRAY[i, i, i]::vector(3) v
	FROM generate_series(1, 300) i;
CREATE INDEX ON flags USING hnsw (flag, v vector_l2_ops);
SET enable_seqscan = off;
EXPLAIN (COSTS OFF) SELECT v FROM flags WHERE flag ORDER BY v <-> '[7,7,7]' LIMIT 2;
SELECT v FROM flags WHERE flag ORDER BY v <-> '[7.1,7,7]' LIMIT 2;
SELECT v FROM flags WHERE NOT flag ORDER BY v <-> '[7.1,7,7]' LIMIT 2;
RESET enable_seqscan;

-- every type of key column

CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE FUNCTION try_type(type text, one text, other text, same text DEFAULT NULL) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
	one_rows int;
	other_rows int;
	null_rows int;
	plan text;
	query text := 'SELECT count(*)
		FROM (SELECT FROM typed WHERE k %s ORDER BY v <-> ''[1,2,3]'' LIMIT 100) s';
BEGIN
	EXECUTE format('CREATE TEMP TABLE typed (k %s, v vector(3))', type);
	EXECUTE format('CREATE INDEX ON typed USING hnsw (k, v vector_l2_ops)');
	EXECUTE format('INSERT INTO typed SELECT (ARRAY[%L, %L, NULL])[1 + i %% 3]::%s, ARRAY[i, i, i]
		FROM generate_series(1, 30) i',
		one, other, type);
	SET LOCAL enable_seqscan = off;
	EXECUTE 'EXPLAIN (FORMAT JSON) ' || format(query, format('= %L', coalesce(same, one)))
		INTO plan;
	IF plan !~ 'Order By' THEN
		RAISE EXCEPTION 'not by the index: %', plan;
	END IF;
	EXECUTE format(query, format('= %L', coalesce(same, one))) INTO one_rows;
	EXECUTE format(query, format('IN (%L)', other)) INTO other_rows;
	EXECUTE format(query, 'IS NULL') INTO null_rows;
	PERFORM hnswc_check('typed_k_v_idx', true);
	DROP TABLE typed;
	RETURN format('%s %s %s', one_rows, other_rows, null_rows);
END $$;
SELECT type, try_type(type, one, other, same) FROM
	(VALUES ('int2', '1', '-1', NULL), ('int4', '1', '2', NULL), ('int8', '1', '10000000000', NULL),
	('oid', '1', '4000000000', NULL), ('bool', 'true', 'false', NULL),
	('date', '2024-01-01', 'infinity', NULL),
	('timestamp', '2024-01-01 12:00', '2024-01-02', NULL),
	('timestamptz', '2024-01-01 12:00+0', '2024-01-02 00:00+0', '2024-01-01 13:00+1'),
	('uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a12', NULL),
	('text', 'a', '', NULL),
	('varchar(10)', 'a', 'b', NULL), ('char(10)', 'a', 'b', 'a  '),
	('"char"', 'a', 'b', NULL), ('mood', 'sad', 'glad', NULL),
	('numeric', '1.0', '2', '1.00'), ('macaddr', '08:00:2b:01:02:03', '08:00:2b:01:02:04', NULL),
	('inet', '10.0.0.1', '10.0.0.1/8', '10.0.0.1/32')) t (type, one, other, same);
SELECT bool_and(amvalidate(oid)) FROM pg_opclass
	WHERE opcmethod = (SELECT oid FROM pg_am WHERE amname = 'hnsw');

-- all rows of a tenant are returned, including unreachable ones, also during concurrent inserts

CREATE TABLE many (id int, tenant int8, v vector(4)) WITH (autovacuum_enabled = off);
CREATE INDEX many_idx ON many USING hnsw (tenant, v vector_l2_ops)
	WITH (m = 2, ef_construction = 4);
CREATE FUNCTION spread(i int) RETURNS vector LANGUAGE sql IMMUTABLE AS
	$$SELECT ARRAY[hashint4(i), hashint4(-i), hashint4(i + 1000000),
	hashint4(i + 2000000)]::float8[]::vector$$;
INSERT INTO many SELECT i, 1, spread(i) FROM generate_series(1, 1500) i;
SELECT unreachable > 0 AS some_are FROM hnswc_check('many_idx', true);
SET enable_seqscan = off;
SET enable_sort = off;
CREATE FUNCTION count_while_added() RETURNS int LANGUAGE plpgsql AS $$
DECLARE
	nearest CURSOR FOR SELECT id FROM many WHERE tenant = 1 ORDER BY v <-> '[1,2,3,4]';
	n int;
BEGIN
	OPEN nearest;
	MOVE FORWARD 10 FROM nearest;
	INSERT INTO many SELECT i, 1, spread(i) FROM generate_series(1501, 2100) i;
	MOVE FORWARD ALL FROM nearest;
	GET DIAGNOSTICS n = ROW_COUNT;
	RETURN 10 + n;
END $$;
-- in strict order, a cursor drops the rows that it finds out of order
SET hnsw.iterative_scan = relaxed_order;
SELECT count_while_added();
RESET hnsw.iterative_scan;
DELETE FROM many WHERE id % 3 > 0;
VACUUM many;
SELECT count(*), count(DISTINCT id)
	FROM (SELECT id FROM many WHERE tenant = 1 ORDER BY v <-> '[1,2,3,4]') s;
SELECT count(*), count(DISTINCT id)
	FROM (SELECT id FROM many WHERE tenant = 1 ORDER BY v <-> NULL) s;

-- bigint values with equal halves, for which PostgreSQL's hash function returns 0

TRUNCATE many;
INSERT INTO many SELECT i, (i::int8 << 32) | i, '[1,2,3,4]' FROM generate_series(1, 5000) i;
SELECT id FROM many WHERE tenant = (4999::int8 << 32) | 4999 ORDER BY v <-> '[1,2,3,4]';
DELETE FROM many WHERE id > 1;
VACUUM many;
SELECT details['elements']::int AS elements FROM hnswc_check('many_idx', true);

-- keys with equal hashes

CREATE FUNCTION same_hash(text) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1';
CREATE OPERATOR CLASS same_hash_ops FOR TYPE text USING hnsw AS OPERATOR 2 = (text, text),
	FUNCTION 2 same_hash(text);
CREATE INDEX many_same ON many USING hnsw ((id::text) same_hash_ops, v vector_l2_ops);
INSERT INTO many SELECT i, 1, spread(i) FROM generate_series(2, 300) i;
SELECT id FROM many WHERE id::text IN ('1', '77', '200', '301') ORDER BY v <-> '[1,2,3,4]';
SELECT details['elements']::int AS elements FROM hnswc_check('many_same', true);
RESET enable_seqscan;
RESET enable_sort;
-- a search for an unknown tenant stays in that tenant's empty graph, even if there are other
-- indexes
CREATE TABLE shares (tenant int, v vector(3));
INSERT INTO shares SELECT CASE WHEN i % 2 = 0 THEN 0 ELSE i % 100 END, ARRAY[i % 17, i % 13, i % 7]
	FROM generate_series(1, 3000) i;
CREATE INDEX ON shares USING hnsw (v vector_l2_ops);
CREATE INDEX shares_keyed ON shares USING hnsw (tenant, v vector_l2_ops);
CREATE INDEX ON shares (tenant);
VACUUM ANALYZE shares;
SET plan_cache_mode = force_generic_plan;
PREPARE share AS SELECT tenant FROM shares WHERE tenant = $1 ORDER BY v <-> '[1,2,3]' LIMIT 10;
EXPLAIN (COSTS off) EXECUTE share (0);
RESET plan_cache_mode;
-- two conditions on one key column are both used, also if the query sorts by more than the distance
SET enable_incremental_sort = off;
EXPLAIN (COSTS off) SELECT tenant FROM shares WHERE tenant IN (6, 7) AND tenant = 7
	ORDER BY v <-> '[1,2,3]', tenant + 1 LIMIT 10;
RESET enable_incremental_sort;
DROP TABLE shares;

-- Lists of values take no memory for each of their combinations.
BEGIN;
CREATE TABLE pairs AS SELECT i % 30 AS a, i / 30 AS b, ARRAY[i]::vector(1) AS v
	FROM generate_series(1, 900) i;
CREATE INDEX ON pairs USING hnsw (a, b, v vector_l2_ops);
SET LOCAL enable_sort = off;
DECLARE c CURSOR FOR SELECT a, b FROM pairs WHERE a = ANY (ARRAY(SELECT generate_series(20, 320)))
	AND b = ANY (ARRAY(SELECT generate_series(20, 320))) ORDER BY v <-> '[0]' LIMIT 10;
FETCH 1 FROM c;
SELECT max(total_bytes) < 500000 AS bounded FROM pg_backend_memory_contexts WHERE name ~ '^hnsw';
ROLLBACK;

-- errors

CREATE INDEX ON keys USING hnsw (tenant);
CREATE INDEX ON keys USING hnsw (v vector_l2_ops, v vector_cosine_ops);
CREATE TABLE others (j jsonb, wide text, v vector(3));
CREATE INDEX ON others USING hnsw (j, v vector_l2_ops);
CREATE INDEX wide_v ON others USING hnsw (wide, v vector_l2_ops) WITH (m = 4, ef_construction = 8);
INSERT INTO others VALUES ('{}', repeat('x', 70), '[1,2,3]');
INSERT INTO others VALUES ('{}', repeat('x', 100), '[1,2,3]');
SELECT length(wide) FROM others WHERE wide = repeat('x', 70) ORDER BY v <-> '[1,2,3]' LIMIT 1;
INSERT INTO others SELECT '{}', repeat('x', 1000), '[1,2,3]' FROM generate_series(1, 2);
DROP INDEX wide_v;
INSERT INTO others VALUES ('{}', repeat('x', 1000), '[1,2,3]');
CREATE INDEX wide_v ON others USING hnsw (wide, v vector_l2_ops);
CREATE INDEX wide_v ON others USING hnsw (md5(wide), v vector_l2_ops);
SELECT hnswc_recall('keys_both', ARRAY['[1,2,3]']::vector[]);
SELECT hnswc_recall('keys_both', queries => ARRAY(SELECT v FROM keys));
SELECT hnswc_recall('keys_both', queries => ARRAY(SELECT ROW(id, id, id > 0, v) FROM keys));
CREATE TABLE parts (tenant int, v vector(3)) PARTITION BY HASH (tenant);
CREATE TABLE parts_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE parts_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON parts USING hnsw (tenant, v vector_l2_ops);
INSERT INTO parts SELECT i % 10, ARRAY[i, i, i] FROM generate_series(1, 1000) i;
SELECT tenant, v FROM parts WHERE tenant IN (3, 4) ORDER BY v <-> '[50.1,50,50]' LIMIT 4;

DROP TABLE keys, flags, others, parts, many;
DROP OPERATOR FAMILY same_hash_ops USING hnsw;
DROP FUNCTION differences, plan_of, try_type, spread, same_hash, count_while_added;
DROP TYPE mood;
