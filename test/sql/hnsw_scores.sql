-- Queries that sort by a score, or return the best row of each group, read only the nearest rows
-- and have the exact result.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
SET max_parallel_workers_per_gather = 0;
SET hnsw.ef_search = 200;
-- the tables are small, so their pages have to be expensive
SET seq_page_cost = 400;
CREATE TABLE doc (id int PRIMARY KEY, title text, stars int NOT NULL CHECK (stars BETWEEN 0 AND 5));
INSERT INTO doc SELECT i, 'doc ' || i, i % 6 FROM generate_series(0, 1000) i;
CREATE TABLE chunk (id int PRIMARY KEY, doc int, tenant int, pinned bool, age int,
	weight real NOT NULL CHECK (weight BETWEEN 0 AND 1), free float8, v vector(16));
INSERT INTO chunk SELECT i, i / 4, i % 3, nullif(i % 7, 1) = 0, nullif(i * 37 % 100, 50),
	i * 13 % 100 / 100.0, i % 10, test_vector(i / 2, 16) FROM generate_series(2, 4001) i;
CREATE INDEX chunk_cosine ON chunk USING hnsw (v vector_cosine_ops);
VACUUM ANALYZE doc, chunk;
CREATE FUNCTION q() RETURNS vector LANGUAGE sql IMMUTABLE AS 'SELECT test_vector(-1, 16)';

-- Runs a query, and returns what EXPLAIN tells about its score node.
CREATE FUNCTION rank_node(query text, OUT node jsonb) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE 'EXPLAIN (ANALYZE, TIMING off, FORMAT json) ' || query INTO node;
	node := jsonb_path_query_first(node,
		'strict $.** ? (@."Custom Plan Provider" == "Vector Score")');
END $$;
-- Tells how a query was answered, and whether it has the same rows as without an index.
CREATE FUNCTION ask(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	node jsonb := rank_node(query);
	line record;
	lines text[];
	answers text[];
BEGIN
	FOR i IN 1 .. 2 LOOP
		lines := '{}';
		FOR line IN EXECUTE query LOOP
			lines := array_append(lines, line::text);
		END LOOP;
		answers[i] := lines::text;
		SET LOCAL enable_indexscan = off;
	END LOOP;
	SET LOCAL enable_indexscan = on;
	RETURN CASE WHEN node IS NULL THEN 'not ranked' WHEN node->>'Exact Runs' = '0' THEN 'by index'
		WHEN node->>'Rows Read' IN ('0', '1') THEN 'exact at once' ELSE 'exact later' END
		|| CASE WHEN answers[1] = answers[2] THEN '' ELSE ', WRONG' END;
END $$;
-- The same for sort keys, in which "d" is the distance.
CREATE FUNCTION ask(source text, VARIADIC keys text[]) RETURNS TABLE (answer text, key text)
LANGUAGE sql AS $$
	SELECT ask(format('SELECT chunk.id FROM %s ORDER BY %s, chunk.id LIMIT 10', source,
		regexp_replace(key, '\md\M', '(v <=> q())', 'g'))), key FROM unnest(keys) key
$$;
-- Returns a query's plan, without vectors and without numbers that depend on the search.
CREATE FUNCTION plan(query text, options text = '') RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
	line text;
BEGIN
	FOR line IN EXECUTE 'EXPLAIN (COSTS OFF' || options || ') ' || query LOOP
		CONTINUE WHEN options <> '' AND line !~ 'Rows Read:|Bound|Exact Runs|Peak Memory';
		RETURN NEXT regexp_replace(regexp_replace(line, '''\[.*?\]''::vector', 'q', 'g'),
			'(Read|Bound|Usage): [0-9.]+', '\1: N');
	END LOOP;
END $$;
\pset format unaligned
\pset tuples_only on

-- Scores
SELECT plan('SELECT id FROM chunk ORDER BY 1 - (v <=> q()) + weight / 10 DESC NULLS LAST LIMIT 10');
SELECT plan('SELECT id FROM chunk ORDER BY 1 - (v <=> q()) + weight / 10 DESC NULLS LAST LIMIT 10',
	', ANALYZE');
SELECT * FROM ask('chunk',
	'0.8 * (1 - d) + 0.2 * least(exp(-age / 30), 1) DESC NULLS LAST',
	'0.8 * (1 - d) + 0.2 * least(exp(-age / 30.0), 1) DESC',
	'd * CASE WHEN pinned THEN 0.5 ELSE 1 END',
	'CASE WHEN pinned THEN d / 2 WHEN age > 10 THEN d ELSE d + 1 END',
	'CASE WHEN d < 0.5 THEN d + weight / 10 END',
	'd - 0.1 * pinned::int',
	'd * (1 + tenant * 0 + pinned::int)',
	'd + abs(age - 30) / 100',
	'd / (1 + weight)',
	'(1 - d) * power(0.99, greatest(age, 0)) DESC',
	'exp(-d) * (1 + sqrt(weight)) DESC',
	'(d + ln(1 + weight))::real',
	'd::numeric - coalesce(pinned::int, 0) / 10.0',
	'd + greatest(extract(epoch FROM age * interval ''1 s''), 0) / 1000',
	'd + (v <-> test_vector(5, 16)) / 100',
	'd - (SELECT 0.1) * weight',
	'd + weight, age DESC',
	'power(2, d)', 'greatest(d, tenant)', 'coalesce(d, tenant)', 'd::numeric / 3', 'abs(d - 0.1)');
-- a division of integers rounds toward zero
SELECT ask('chunk', format('d %2$s CASE WHEN pinned THEN %2$s99::%1$s ELSE %2$s100::%1$s END' ||
	' / 100::%1$s * 0.1', type, sign))
FROM unnest('{int2, int4, int8}'::text[]) type, unnest('{+, -}'::text[]) sign;
-- least() and greatest() ignore a null, so their other argument can be the best value
SELECT * FROM ask('chunk', 'd - least(pinned::int, 3) / 30.0',
	'd + greatest(pinned::int, -3) / 30.0');
-- no bound is known, or rows that are far away may come first
SELECT * FROM ask('chunk',
	'd - free / 100',
	'd + age',
	'd * weight',
	'd + weight DESC',
	'd + weight + random() * 0',
	'1 - d + pinned::int DESC',
	'd + pinned::int NULLS FIRST',
	'1 - d - abs(free) DESC NULLS LAST',
	'power(1 - d, 2) * (1 + weight) DESC',
	'd / (weight - 0.505)',
	'd + 0.001 / (0 - abs(weight - 0.505))',
	'd - 0.001 / -(0 - abs(weight - 0.505))',
	'd * CASE WHEN id < 0 THEN (SELECT id FROM doc) ELSE 1 END');

-- A search does not compute what the query computes only for some rows.
SELECT * FROM ask('chunk',
	'CASE WHEN pinned THEN d / 2 WHEN age > 10 THEN d END',
	$$CASE WHEN id < 0 THEN v <=> '[1,2]' END$$,
	$$CASE WHEN id > 0 THEN NULL WHEN v <=> '[1,2]' < 1 THEN v <=> '[1,2]' END$$,
	$$coalesce(weight + 5, v <=> '[1,2]')$$);
SELECT ask('SELECT tenant + doc * 0 FROM chunk GROUP BY 1 ORDER BY ' || key || ', 1 LIMIT 10'), key
FROM unnest(ARRAY['sqrt(0.1 - min(v <=> q())) DESC', 'min(v <=> q()), ln(0.1 - min(v <=> q()))'])
	key;
SELECT * FROM ask('chunk WHERE coalesce(v <=> q(), (SELECT id FROM doc)) < 0.5', 'd + weight / 9');
SELECT * FROM ask('chunk WHERE coalesce((v <=> q()) + (SELECT NULL::real), 0) < 0.5',
	'd + weight / 9');

-- Bounds come from conditions, and from valid constraints that apply to all rows.
SELECT * FROM ask('chunk WHERE free <= 9', 'd - free / 100');
SELECT * FROM ask('chunk WHERE pinned IS NOT NULL', '1 - d + pinned::int / 10.0 DESC');
ALTER TABLE chunk ADD CONSTRAINT free CHECK (9 >= free) NO INHERIT NOT VALID;
SELECT * FROM ask('chunk', 'd - free / 100');
ALTER TABLE chunk VALIDATE CONSTRAINT free;
SELECT * FROM ask('chunk', 'd - free / 100');
BEGIN;
CREATE TABLE heir () INHERITS (chunk);
INSERT INTO heir VALUES (0, 0, 0, true, 0, 0, 1000, test_vector(1, 16));
SELECT * FROM ask('chunk', 'd - free / 100', 'd - weight / 10');
ROLLBACK;
PREPARE constrained AS SELECT id FROM chunk ORDER BY (v <=> q()) - free / 100, id LIMIT 1;
EXECUTE constrained;
BEGIN;
ALTER TABLE chunk DROP CONSTRAINT free;
UPDATE chunk SET free = 1000 WHERE id = 3;
EXECUTE constrained;
ROLLBACK;

-- The exact plan runs if the boost is too strong, or if too few rows are found.
SELECT * FROM ask('chunk', 'd - CASE WHEN id = 0 THEN 10 ELSE 0 END');
SELECT * FROM ask('chunk WHERE id % 1000 + 0 < 1', 'd + weight');
BEGIN;
SET LOCAL hnsw.iterative_scan = off;
SET LOCAL hnsw.ef_search = 20;
SELECT * FROM ask('chunk', 'd + weight * 10');
COMMIT;

-- Other forms of LIMIT
SELECT ask('SELECT id, (SELECT title FROM doc WHERE id = doc), chunk FROM chunk
	ORDER BY (v <=> q()) + weight / 10, id ' || tail), tail
FROM unnest('{LIMIT 5 OFFSET 20, LIMIT (SELECT 3), LIMIT (SELECT 9999), LIMIT (SELECT NULL::int),
	LIMIT ALL, OFFSET 3, LIMIT 3 FOR UPDATE}'::text[]) tail;
SELECT ask('SELECT id / 2 FROM chunk ORDER BY (v <=> q()) + abs(id / 2 % 5) / 100.0
	FETCH FIRST 3 ROWS WITH TIES');
BEGIN;
DECLARE found SCROLL CURSOR FOR SELECT id FROM chunk ORDER BY (v <=> q()) + weight, id LIMIT 3;
FETCH ALL FROM found;
FETCH BACKWARD 2 FROM found;
COMMIT;

-- Parameters of a generic plan, and of an outer query
SET plan_cache_mode = force_generic_plan;
PREPARE weighted (vector, float8, float8, int) AS SELECT id FROM chunk
	ORDER BY $2 * (1 - (v <=> $1)) + CASE WHEN pinned THEN $3 ELSE 0 END DESC NULLS LAST, id
	LIMIT $4;
SELECT ask('EXECUTE weighted (' || arguments || ')'), arguments FROM unnest(ARRAY[
	'q(), 0.9, 0.1, 5', 'q(), -1, 0.1, 5', 'q(), NULL, 0.1, 5', 'q(), 1, ''NaN'', 5',
	'NULL, 1, 0.1, 5']) arguments;
EXECUTE weighted (q(), 0.9, 0.1, 3);
EXECUTE weighted (q(), -1, 0.1, 3);
RESET plan_cache_mode;
EXECUTE weighted (q(), 0.9, 0.1, 3);
EXECUTE weighted (q(), -1, 0.1, 3);
SELECT ask('SELECT a.id, found.id FROM chunk a, LATERAL (SELECT id FROM chunk
	ORDER BY (v <=> a.v) * (a.id % 4 - 1) + weight / 10, id LIMIT a.id) found WHERE a.id < 9
	ORDER BY 1, 2');

-- only the LIMIT changes, and the exact plan runs
SELECT ask('SELECT (SELECT count(*) FROM (SELECT min(id) FROM doc) first, (SELECT id FROM chunk
	ORDER BY (v <=> q()) - CASE WHEN id = 0 THEN 10 ELSE 0 END LIMIT n) best WHERE id > min)
	FROM generate_series(1, 3) n');

-- Joins
SELECT plan('SELECT title FROM chunk JOIN doc ON doc.id = doc ORDER BY (v <=> q()) - stars / 50.0
	LIMIT 10') LIMIT 7;
SELECT * FROM ask('chunk JOIN doc ON doc.id = doc WHERE stars > 1', '1 - d + stars / 50.0 DESC');
SELECT * FROM ask('chunk LEFT JOIN doc ON doc.id = doc + 10', '1 - d + stars / 50.0 DESC',
	'1 - d + stars / 50.0 DESC NULLS LAST');
SELECT * FROM ask('chunk WHERE doc IN (SELECT id FROM doc WHERE stars > 1)', 'd + weight / 10');
SELECT * FROM ask('chunk, doc a, doc b WHERE a.id = doc AND b.id = age', 'd - b.stars / 50.0');
SELECT * FROM ask('doc LEFT JOIN chunk ON doc.id = doc', 'd + weight');
SELECT * FROM ask('chunk JOIN (SELECT id FROM doc OFFSET 0) doc ON doc.id = doc', 'd + weight');

-- Only inputs that are known to be repeatable may run twice.
CREATE FUNCTION tenants() RETURNS SETOF int LANGUAGE plpgsql STABLE ROWS 1
	AS 'BEGIN RETURN NEXT 1; END';
SELECT answer, source FROM unnest(ARRAY[
	'JOIN (VALUES (1), (2)) t (n) ON n = tenant',
	'JOIN generate_series(1, 2) n ON n = tenant',
	'WHERE (SELECT max(id) FROM doc WHERE id <= doc) > (SELECT random())',
	'JOIN tenants() n ON n = tenant',
	'WHERE (SELECT random() + id) > 0',
	'WHERE (SELECT (SELECT random() + id)) > 0',
	'WHERE id NOT IN (SELECT id FROM doc TABLESAMPLE SYSTEM (0))',
	'WHERE id NOT IN (SELECT * FROM (SELECT id FROM doc WHERE id = 0 FOR SHARE) locked)']) source,
	ask('chunk ' || source, 'd + weight / 10');
SELECT ask('WITH t (n) AS MATERIALIZED (VALUES (1), (2)) SELECT id FROM chunk JOIN t ON n = tenant
	ORDER BY (v <=> q()) - CASE WHEN id = 0 THEN 10 ELSE 0 END, id LIMIT 2');
SELECT ask('WITH RECURSIVE walk (n, found) AS (SELECT 0, 0 UNION ALL (
	SELECT n + 1, id FROM walk JOIN chunk ON n = tenant
	ORDER BY (v <=> q()) - CASE WHEN id = 0 THEN 10 ELSE 0 END, id LIMIT 1)) TABLE walk');

-- Groups
SELECT plan('SELECT doc, min(v <=> q()) AS d FROM chunk GROUP BY doc ORDER BY d LIMIT 10')
	LIMIT 9;
SELECT plan('SELECT title FROM (SELECT DISTINCT ON (doc) doc, v <=> q() AS d FROM chunk
	ORDER BY doc, d) best JOIN doc ON doc.id = doc ORDER BY d LIMIT 10') LIMIT 12;
SELECT ask(replace(query, '$d', '(v <=> q())') || ' LIMIT 10'),
	regexp_replace(query, '\s+', ' ', 'g')
FROM unnest(ARRAY[
	'SELECT doc, min($d) AS d FROM chunk GROUP BY doc ORDER BY d, doc',
	'SELECT doc, 1 - min($d) AS s FROM chunk GROUP BY doc ORDER BY s DESC, doc',
	'SELECT age, pinned FROM chunk GROUP BY 1, 2 ORDER BY max(1 - $d + weight / 9) DESC, 1, 2',
	'SELECT doc, (SELECT title FROM doc WHERE id = doc) FROM chunk GROUP BY doc
		ORDER BY min($d), 1',
	'SELECT doc FROM chunk WHERE tenant = 1 GROUP BY tenant, doc, (SELECT 1) ORDER BY min($d), 1',
	'SELECT doc / 2 + 1 FROM chunk GROUP BY doc / 2 ORDER BY min($d), 1',
	'SELECT title FROM chunk JOIN doc ON doc.id = doc GROUP BY doc.id ORDER BY min($d), 1',
	'SELECT * FROM (SELECT doc, min($d) AS d FROM chunk GROUP BY 1) s
		JOIN doc ON id = doc ORDER BY d',
	'SELECT * FROM (SELECT DISTINCT ON (doc) id, $d AS d FROM chunk ORDER BY doc, d, id DESC) s
		ORDER BY d',
	'SELECT * FROM (SELECT DISTINCT ON (doc) id, 1 - $d AS s FROM chunk ORDER BY doc, $d, id) s
		ORDER BY s DESC',
	-- conditions apply to the best row, so more groups are needed than the LIMIT
	'SELECT * FROM (SELECT DISTINCT ON (doc) id, $d AS d FROM chunk ORDER BY doc, d, id) s
		WHERE id % 3 <> 0 ORDER BY d',
	'SELECT * FROM (SELECT DISTINCT ON (doc) id, $d AS d FROM chunk ORDER BY doc, d, id) s
		WHERE id % 200 < 1 ORDER BY d',
	'SELECT tenant + doc * 0 FROM chunk GROUP BY 1 ORDER BY min($d), 1',
	-- these need all rows of a group
	'SELECT doc, count(*) FROM chunk GROUP BY doc ORDER BY min($d), doc',
	'SELECT doc FROM chunk GROUP BY doc HAVING count(*) > 3 ORDER BY min($d), doc',
	'SELECT doc FROM chunk GROUP BY doc ORDER BY max($d), doc',
	'SELECT doc FROM chunk GROUP BY doc ORDER BY 1 - max($d) DESC, doc',
	'SELECT doc FROM chunk GROUP BY doc ORDER BY min($d) FILTER (WHERE pinned), doc',
	'SELECT doc FROM chunk GROUP BY ROLLUP (doc) ORDER BY min($d), doc',
	'SELECT * FROM (SELECT DISTINCT ON (doc) id, $d AS d FROM chunk ORDER BY doc, id) s ORDER BY d',
	'SELECT * FROM (SELECT DISTINCT ON (doc) id, $d AS d FROM chunk ORDER BY doc, d, id LIMIT 99) s
		ORDER BY d'
	]) query;

-- Rows that do not fit in work_mem are dropped. If they are needed, the exact plan runs.
SET work_mem = '64kB';
\set wide 'SELECT id FROM chunk ORDER BY (v <=> q()) + weight, lpad(id::text, 1900) LIMIT '
SELECT ask(:'wide' || n), n FROM unnest('{5, 30}'::int[]) n;
SELECT (rank->>'Rows Read')::int > 64, (rank->>'Peak Memory Usage')::int BETWEEN 60 AND 67
FROM rank_node(:'wide' || 5) rank;
RESET work_mem;

-- Rows that are in no index: nulls and zero vectors
BEGIN;
INSERT INTO chunk (id, doc, weight, v) VALUES (0, 0, 1, NULL);
SELECT * FROM ask('chunk', 'd - weight / 10', '1 - d + weight / 10 DESC',
	'1 - d + weight / 10 DESC NULLS LAST', 'coalesce(d, 0) - weight / 10');
SELECT * FROM ask('chunk WHERE v IS NOT NULL', '1 - d + weight / 10 DESC');
INSERT INTO chunk (id, doc, weight, v) VALUES (1, 0, 1, array_fill(0, '{16}'));
SELECT * FROM ask('chunk', 'd - weight / 10', '1 - d + weight / 10 DESC NULLS LAST');
ROLLBACK;
DROP INDEX chunk_cosine;

-- Other indexes: ivfflat for the inner product, key columns, and a filtered scan
CREATE INDEX chunk_lists ON chunk USING ivfflat (v vector_ip_ops);
SELECT * FROM ask('chunk', 'inner_product(v, q()) + weight DESC', '(q() <#> v) - weight');
CREATE INDEX chunk_keys ON chunk USING hnsw (tenant, v vector_cosine_ops);
SELECT * FROM ask('chunk WHERE tenant = 1', 'd + weight / 10');
SELECT * FROM ask('chunk', 'd + weight / 10');
CREATE INDEX ON chunk (age);
SET hnswc.filtered_scan = force;
SELECT plan('SELECT id FROM chunk WHERE age < 50 ORDER BY (v <#> q()) - weight LIMIT 10') LIMIT 5;
SELECT * FROM ask('chunk WHERE age < 50', '(v <#> q()) - weight');
RESET hnswc.filtered_scan;

-- If the input has ended with all rows that can be in the result, the exact plan does not run.
BEGIN;
CREATE TABLE small AS SELECT id, doc, id / 20 AS tenant, pinned, weight, v FROM chunk;
CREATE INDEX ON small USING hnsw (tenant, v vector_cosine_ops);
CREATE INDEX ON small USING ivfflat (v vector_cosine_ops);
ANALYZE small;
CREATE VIEW ends AS SELECT condition,
	ask(format('SELECT doc FROM small WHERE %s GROUP BY doc ORDER BY min(v <=> q()), doc LIMIT 30',
		condition)) AS groups,
	ask(format(score, condition, 30)) AS with_nulls, ask(format(score, condition, 16)) AS some
FROM unnest(ARRAY['tenant = 7', 'tenant = -1', 'tenant = 7 AND v IS NOT NULL', 'v <=> q() < 0.05',
	$$tenant = 7 AND v <=> q() <= 'NaN'$$]) condition,
	concat('SELECT id FROM small WHERE %s
		ORDER BY (v <=> q()) + 9 * pinned::int, id LIMIT %s') score;
TABLE ends;
SAVEPOINT unlimited;
SET LOCAL hnsw.iterative_scan = off;
SET LOCAL hnsw.ef_search = 5;
TABLE ends LIMIT 1;
ROLLBACK TO unlimited;
INSERT INTO small (id, doc, tenant, pinned) VALUES (0, 0, 7, true);
TABLE ends;
INSERT INTO small (id, doc, tenant, pinned, v) VALUES (1, 1, 7, true, array_fill(0, '{16}'));
TABLE ends;
ROLLBACK;

-- Row-level security: neither the score nor the group sees a hidden row.
CREATE ROLE regress_score_reader;
GRANT SELECT ON chunk TO regress_score_reader;
ALTER TABLE chunk ENABLE ROW LEVEL SECURITY;
CREATE POLICY odd ON chunk USING (tenant = 1 AND id % 2 <> 0);
CREATE FUNCTION seen(id int) RETURNS int LANGUAGE plpgsql IMMUTABLE COST 0.001
	AS 'BEGIN ASSERT id % 6 = 1; RETURN id; END';
-- the planner does not call this function
CREATE FUNCTION most() RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN 9; END';
REVOKE EXECUTE ON FUNCTION most FROM PUBLIC;
ALTER TABLE chunk ADD CHECK (weight < most());
SET ROLE regress_score_reader;
SELECT * FROM ask('chunk', 'd + least(abs(seen(id)), 1) * weight / 10');
SELECT ask('SELECT seen(id) / 9 FROM chunk GROUP BY 1 ORDER BY min(v <=> q()), 1 LIMIT 10');
RESET ROLE;

-- Partitions: of two levels, with another order of columns, and one without an index
ALTER TABLE chunk RENAME TO whole;
ALTER TABLE whole DROP CONSTRAINT free;
CREATE TABLE chunk (LIKE whole INCLUDING CONSTRAINTS) PARTITION BY LIST (tenant);
CREATE TABLE chunk_0 PARTITION OF chunk FOR VALUES IN (0);
CREATE TABLE chunk_12 PARTITION OF chunk FOR VALUES IN (1, 2) PARTITION BY RANGE (id);
CREATE TABLE chunk_low PARTITION OF chunk_12 FOR VALUES FROM (0) TO (100);
CREATE TABLE chunk_high (dropped int, LIKE chunk INCLUDING CONSTRAINTS);
ALTER TABLE chunk_high DROP COLUMN dropped;
ALTER TABLE chunk_12 ATTACH PARTITION chunk_high DEFAULT;
INSERT INTO chunk SELECT * FROM whole;
CREATE INDEX ON chunk_0 USING hnsw (v vector_cosine_ops);
CREATE INDEX ON chunk_high USING ivfflat (v vector_cosine_ops);
ANALYZE chunk;
SELECT plan('SELECT id FROM chunk ORDER BY (v <=> q()) + weight / 10 LIMIT 10') LIMIT 14;
SELECT * FROM ask('chunk', 'd + weight / 10', '1 - d + weight / 10 DESC');
SELECT * FROM ask('chunk WHERE tenant = (SELECT 0)', 'd + weight / 10');
SELECT * FROM ask('chunk WHERE tenant = 0', '1 - d + weight / 10 DESC');
SELECT * FROM ask('chunk JOIN doc ON doc.id = doc', 'd - stars / 50.0');
SELECT ask('SELECT doc FROM chunk GROUP BY doc ORDER BY min(v <=> q()), doc LIMIT 10');
SELECT ask('SELECT * FROM (SELECT DISTINCT ON (doc) id, v <=> q() AS d FROM chunk
	ORDER BY doc, d, id) s ORDER BY d LIMIT 10');
-- a join drops the row of the partition without an index whose distance cannot be computed
BEGIN;
CREATE TABLE mixed AS SELECT id, doc, v::vector FROM whole;
CREATE INDEX ON mixed USING hnsw ((v::vector(16)) vector_cosine_ops);
CREATE TABLE shorter () INHERITS (mixed);
INSERT INTO shorter VALUES (0, -1, '[1,2]');
ANALYZE mixed, shorter;
SELECT * FROM ask('mixed chunk JOIN doc ON doc.id = doc', '(v::vector(16) <=> q()) - stars / 50.0');
ROLLBACK;
-- the other tables could be joined partition by partition
BEGIN;
CREATE TABLE parted (id int PRIMARY KEY, liked bool, shift int) PARTITION BY RANGE (id);
CREATE TABLE parted_1 PARTITION OF parted FOR VALUES FROM (0) TO (500);
CREATE TABLE parted_2 PARTITION OF parted FOR VALUES FROM (500) TO (2000);
INSERT INTO parted SELECT id, stars = 5 FROM doc;
ANALYZE parted;
SET LOCAL enable_partitionwise_join = on;
SET LOCAL seq_page_cost = 4000;
PREPARE joined AS SELECT doc, b.id FROM chunk_0 c LEFT JOIN (parted a JOIN parted b USING (id))
	ON a.id = doc ORDER BY (v <=> q()) * CASE WHEN a.liked THEN 0.5 ELSE 1 END, c.id + a.shift
	LIMIT 2;
SELECT rank_node('EXECUTE joined')->'Exact Runs';
EXECUTE joined;
ROLLBACK;
-- the exact plan may be parallel, and aggregate each partition
SET max_parallel_workers_per_gather = 1;
SET parallel_setup_cost = 0;
SET min_parallel_table_scan_size = 0;
SET enable_partitionwise_aggregate = on;
SELECT * FROM ask('chunk', 'd + weight / 10', 'd - CASE WHEN id = 0 THEN 10 ELSE 0 END');
SELECT ask('SELECT tenant, doc FROM chunk GROUP BY 1, 2 ORDER BY min(v <=> q()), 1, 2 LIMIT 10');
SET hnswc.rewrite = off;
SELECT * FROM ask('chunk', 'd + weight / 10');

DROP TABLE chunk, whole, doc;
DROP ROLE regress_score_reader;
DROP FUNCTION ask(text), ask(text, text[]), rank_node, plan, q, seen, most, tenants, test_vector;
