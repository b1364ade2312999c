-- An ivfflat index on arrays of vectors returns the rows of the exact query by max_sim().
\i test/include/test_vector.sql
-- A text has 2 to 10 of 100 words, whose vectors vary a little.
CREATE TABLE word AS SELECT i, l2_normalize(test_vector(i, 8)) AS v FROM generate_series(0, 99) i;
CREATE FUNCTION text_of(n int) RETURNS vector[] LANGUAGE sql STABLE AS $$
	SELECT array_agg(v + ARRAY[sin(n) / 9, cos(n * j) / 9, 0, 0, 0, 0, 0, 0]::vector ORDER BY j)
	FROM generate_series(1, 2 + n % 9) j JOIN word ON i = abs(hashint4(n * 16 + j)) % 100
$$;
CREATE TABLE page (id int PRIMARY KEY, tenant int, tokens vector(8)[]);
INSERT INTO page SELECT i, i % 10, text_of(i) FROM generate_series(1, 600) i;
CREATE INDEX page_idx ON page USING ivfflat (tokens) INCLUDE (tenant);
-- Some rows are built, some inserted, some moved by splits, and some take the slots of others.
INSERT INTO page SELECT i, i % 10, text_of(i) FROM generate_series(601, 1400) i;
DELETE FROM page WHERE id % 7 = 0;
VACUUM ANALYZE page;
INSERT INTO page SELECT i, i % 10, text_of(i) FROM generate_series(1401, 1500) i;
VACUUM page;
-- The index has an entry for each vector, and the planner knows its number of rows.
SELECT index_rows = (SELECT sum(cardinality(tokens)) FROM page) AS has_vectors, heap_rows,
	(SELECT details['measured_rows']::int AS measured_rows FROM hnswc_stats('page_idx')),
	(SELECT reltuples FROM pg_class WHERE relname = 'page_idx')
FROM hnswc_check('page_idx', true);
SELECT opcname, amvalidate(oid) FROM pg_opclass WHERE opcname ~ 'max_sim' ORDER BY 1;

-- Runs a query with $1, with and without index scans. Returns whether it can use an index on the
-- arrays, the number of its rows, and whether they are the same and in the same order.
CREATE FUNCTION compare(query text, q anyelement, OUT by_index bool, OUT count int, OUT same bool)
LANGUAGE plpgsql SET enable_sort = off SET enable_indexscan = on AS $$
DECLARE
	rows text := format('SELECT ARRAY(SELECT s::text FROM (%s) s)', query);
	plan json;
	found text[];
	exact text[];
BEGIN
	EXECUTE 'EXPLAIN (FORMAT json) ' || rows INTO plan USING q;
	EXECUTE rows INTO found USING q;
	SET LOCAL enable_indexscan = off;
	EXECUTE rows INTO exact USING q;
	SELECT plan::text ~ '<#>[^\n]*\[\]', cardinality(found), found = exact
		INTO by_index, count, same;
END $$;

-- orders
SELECT key, c.* FROM unnest(ARRAY['max_sim(tokens, $1) DESC', 'tokens <#> $1',
	'max_sim(tokens, $1) / 5 DESC NULLS LAST', '-max_sim(tokens, $1), id',
	'max_sim(query => $1, document => tokens) DESC',
	-- these are other orders
	'max_sim(tokens, $1)', 'max_sim($1, tokens) DESC', '$1 <#> tokens']) key,
	compare(format('SELECT id FROM page ORDER BY %s LIMIT 10', key), text_of(2001)) c;

-- filters and limits
SELECT condition, size, c.* FROM (VALUES ('true', '1'), ('true', '100'), ('true', '10 OFFSET 20'),
	('true', 'ALL'), ('tenant = 3', '10'), ('tenant = 3', '500'), ('tenant = 11', '10'),
	('id % 2 = 0', '10'), ('id % 100 = 1', '20'), ('id < 40', '10'),
	('id % 3 = 0 AND random() < 2', '10'), ('id IN (SELECT i * 9 FROM word)', '10'),
	('max_sim(tokens, $1) > 4.7', '100'), ('max_sim($1, tokens) > 7', '10')) v (condition, size),
	compare(format('SELECT id FROM page WHERE %s ORDER BY max_sim(tokens, $1) DESC LIMIT %s',
		condition, size), text_of(2001)) c;

-- parameters, with a rescan for each; a null query orders nothing, and returns each row once
SET plan_cache_mode = force_generic_plan;
PREPARE best (vector[]) AS SELECT id FROM page ORDER BY max_sim(tokens, $1) DESC LIMIT 3;
EXPLAIN (COSTS OFF) EXECUTE best (NULL);
EXECUTE best (text_of(2001));
SELECT strategy, table_rows < 300 AS reads_few FROM hnswc_last_scan();
SELECT count, same FROM compare('SELECT id FROM (SELECT text_of(n) AS q
	FROM generate_series(2001, 2009) n OFFSET 0) queries,
	LATERAL (SELECT id FROM page ORDER BY max_sim(tokens, q) DESC LIMIT 3) s', 0);
SET enable_sort = off;
PREPARE every (vector[]) AS SELECT count(*), count(DISTINCT id) AS different
	FROM (SELECT id FROM page ORDER BY max_sim(tokens, $1) DESC LIMIT 5000) s;
EXECUTE every (NULL);
SELECT strategy FROM hnswc_last_scan();
-- vectors of zeros, and very different lengths
EXECUTE every ('{"[0,0,0,0,0,0,0,0]"}');
SELECT * FROM compare('SELECT id FROM page ORDER BY max_sim(tokens, $1) DESC LIMIT 5',
	'{"[0,0,0,0,0,0,0,0]","[3e38,3e38,0,0,0,0,0,3e38]","[0,1e-38,0,0,0,0,0,0]"}'::vector[]);

-- With little memory, rows are spilled to files, and the results stay the same.
BEGIN;
CREATE TABLE many AS SELECT a.i * 100 + b.i AS id,
	ARRAY[a.v + a.v + b.v, b.v + b.v - a.v]::vector(8)[] AS tokens FROM word a, word b;
CREATE INDEX ON many USING ivfflat (tokens);
ANALYZE many;
SET LOCAL work_mem = '128kB';
SET LOCAL hnswc.leaves = 100; -- all of them
SELECT condition, size, c.* FROM (VALUES ('true', '10'), ('true', 'ALL'), ('id % 50 = 1', '150'),
	('id % 50 = 1 AND random() < 2', '150')) v (condition, size),
	compare(format('SELECT id FROM many WHERE %s ORDER BY max_sim(tokens, $1) DESC, id LIMIT %s',
		condition, size), text_of(2001)) c;
SELECT count(*), count(DISTINCT id) AS different FROM (SELECT id FROM many
	ORDER BY max_sim(tokens, (SELECT NULL::vector[])) DESC LIMIT 20000) s;
SET LOCAL ivfflat.iterative_scan = relaxed_order;
DECLARE found CURSOR FOR SELECT id FROM many ORDER BY max_sim(tokens, text_of(2001)) DESC;
MOVE 10 FROM found;
SELECT max(total_bytes) < 128 * 1024 AS fits FROM pg_backend_memory_contexts
WHERE name ~ 'scan rows';
ROLLBACK;

-- More leaves than the index has still re-rank more rows, up to all rows. Codes cannot tell these
-- rows apart, because they differ little in the direction of the query.
BEGIN;
CREATE TABLE alike AS SELECT i AS id, ARRAY[test_vector(i, 8) * '[1e-4,1,1,1,1,1,1,1]']::vector(8)[]
	AS tokens FROM generate_series(1, 1000) i;
CREATE INDEX alike_idx ON alike USING ivfflat (tokens);
ANALYZE alike;
\set query 'ARRAY[ROW(\'{"[1,0,0,0,0,0,0,0]"}\'::vector[])]'
SELECT beam_width, recall > lag(recall) OVER (ORDER BY beam_width) AS finds_more,
	recall = 1 AS finds_all
FROM hnswc_recall('alike_idx', k => 50, queries => :query, beam_widths => '{10,100,1000}');
-- also if the rows do not fit in memory
SET LOCAL work_mem = '64kB';
SELECT recall FROM hnswc_recall('alike_idx', queries => :query, beam_widths => '{1000}');
-- and for the number of leaves that a calibration has found
ALTER INDEX alike_idx SET (calibration = '10:0.1,1000:0.99');
SET LOCAL hnswc.recall = 0.99;
SELECT * FROM compare('SELECT id FROM alike ORDER BY max_sim(tokens, $1) DESC LIMIT 10',
	'{"[1,0,0,0,0,0,0,0]"}'::vector[]);
ROLLBACK;

-- The settings limit a scan.
SET hnswc.leaves = 2;
SET ivfflat.iterative_scan = off;
SELECT count(*) BETWEEN 100 AND 1000 AS is_limited FROM (SELECT FROM page
	ORDER BY max_sim(tokens, '{"[1,0,0,0,0,0,0,0]"}') DESC LIMIT 5000) s;
-- In relaxed order, a narrow search returns each row.
SET ivfflat.iterative_scan = relaxed_order;
EXECUTE every (text_of(2001));
RESET ivfflat.iterative_scan;
RESET hnswc.leaves;
SELECT recall FROM hnswc_recall('page_idx', sample => 5, beam_widths => '{100}');

-- errors are those of the exact query
EXECUTE best ('{}');
EXECUTE best ('{"[1,2]"}');
EXECUTE best ('{"[1,2,3,4,5,6,7,8]",NULL}');
INSERT INTO page VALUES (0, 0, '{}');
INSERT INTO page VALUES (0, 0, '{"[1,2,3,4,5,6,7,8]",NULL}');
INSERT INTO page VALUES (0, 0, '{{"[1,2,3,4,5,6,7,8]"}}');
INSERT INTO page VALUES (0, 0, '{"[1,2]"}');
INSERT INTO page VALUES (0, 0, array_fill('[1,2,3,4,5,6,7,8]'::vector, '{65537}'));

-- The last vector of the longest array has the greatest position that an entry can store.
CREATE TABLE longest (id int, tokens vector(2)[]);
INSERT INTO longest SELECT 1, array_agg(ARRAY[i % 256, i / 256]::vector ORDER BY i)
	FROM generate_series(0, 65535) i;
INSERT INTO longest VALUES (2, '{"[255,254.5]"}');
CREATE INDEX longest_idx ON longest USING ivfflat (tokens);
SELECT index_rows, heap_rows FROM hnswc_check('longest_idx', true);
SELECT * FROM compare('SELECT id FROM longest ORDER BY tokens <#> $1 LIMIT 1',
	'{"[1,1]"}'::vector[]);
DROP TABLE longest;

-- Rows without vectors are not in the index, so they must not come first.
INSERT INTO page VALUES (0, 0, NULL);
SELECT rest, c.* FROM unnest(ARRAY['ORDER BY max_sim(tokens, $1) DESC',
	'ORDER BY max_sim(tokens, $1) DESC NULLS LAST', 'ORDER BY tokens <#> $1',
	'WHERE tokens IS NOT NULL ORDER BY max_sim(tokens, $1) DESC']) rest,
	compare(format('SELECT id FROM page %s LIMIT 10', rest), text_of(2001)) c;
DELETE FROM page WHERE id = 0;

-- A user's function sees no row that a policy hides.
CREATE ROLE regress_tenant;
GRANT SELECT ON page, word TO regress_tenant;
ALTER TABLE page ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON page USING (id % 4 = 1);
CREATE FUNCTION spy(id int) RETURNS bool LANGUAGE plpgsql STABLE COST 0.001 AS $$
	BEGIN ASSERT id % 4 = 1; RETURN true; END $$;
SET ROLE regress_tenant;
SELECT * FROM compare('SELECT id FROM page WHERE spy(id)
	ORDER BY max_sim(tokens, $1) DESC NULLS LAST LIMIT 10', text_of(2001));
RESET ROLE;
DROP OWNED BY regress_tenant;
DROP ROLE regress_tenant;

-- partitions, of which one is empty, and the other types
CREATE TABLE part (id int, halves halfvec(8)[], bytes int8vec[]) PARTITION BY RANGE (id);
CREATE TABLE part1 PARTITION OF part FOR VALUES FROM (0) TO (300);
CREATE TABLE part2 PARTITION OF part FOR VALUES FROM (300) TO (900);
CREATE TABLE part3 PARTITION OF part DEFAULT;
CREATE INDEX ON part USING ivfflat (halves) WITH (bits = 1);
CREATE INDEX ON part USING ivfflat (bytes);
INSERT INTO part SELECT id, tokens, ARRAY(SELECT (v * '[99,99,99,99,99,99,99,99]')::int8vec
	FROM unnest(tokens) v) FROM page WHERE id < 600;
VACUUM part; -- renews the codes with one bit, which splits have requantized
CREATE INDEX ON part USING ivfflat ((bytes::int8vec(8)[]));
SELECT * FROM compare('SELECT id FROM part ORDER BY max_sim(halves, $1) DESC LIMIT 10',
	text_of(2001));
SELECT * FROM compare('SELECT max_sim(bytes::int8vec(8)[], $1) FROM part ORDER BY 1 DESC LIMIT 10',
	(SELECT bytes FROM part WHERE id = 8));
SELECT sum(heap_rows) FROM pg_index, hnswc_check(indexrelid, true)
WHERE indrelid IN ('part1'::regclass, 'part2'::regclass, 'part3'::regclass);

-- what an index cannot be
CREATE INDEX ON part3 USING ivfflat (halves) WITH (rerank = index);
CREATE INDEX ON page USING ivfflat ((tokens[:0]::vector(8)[]));
CREATE OPERATOR CLASS graph_ops FOR TYPE vector[] USING hnsw AS
	OPERATOR 1 <#> (vector[], vector[]) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_vector_max_sim_support(internal);
CREATE INDEX ON page USING hnsw (tokens graph_ops);
DROP OPERATOR FAMILY graph_ops USING hnsw;

DROP TABLE page, part, word;
DROP FUNCTION test_vector, text_of, compare, spy;
