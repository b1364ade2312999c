-- ORDER BY returns sorted rows and meets its LIMIT, even from poor indexes that find many rows
-- out of order, and have entries of invisible rows.
SET client_min_messages = warning;
CREATE FUNCTION noise(i int) RETURNS vector LANGUAGE sql IMMUTABLE AS
	'SELECT ARRAY(SELECT hashint4(i * 32 + j) / 2 ^ 31 FROM generate_series(1, 32) j)::vector';
CREATE TABLE t (id int, v vector(32)) PARTITION BY RANGE (id);
CREATE TABLE large PARTITION OF t FOR VALUES FROM (1) TO (3001);
CREATE TABLE small PARTITION OF t FOR VALUES FROM (3001) TO (4001);
INSERT INTO t SELECT i, noise(i) FROM generate_series(1, 4000) i;
CREATE TABLE even AS SELECT generate_series(2, 4000, 2) AS id;
ALTER TABLE even ADD PRIMARY KEY (id);
ANALYZE t, even;

-- The rest of a query after FROM, and its number of rows; null if the search may miss some.
CREATE TABLE queries (rest text, rows int);
INSERT INTO queries VALUES
	('large ORDER BY d LIMIT 500', 500),
	('large ORDER BY d LIMIT 3000', 3000),
	('large ORDER BY d LIMIT 100 OFFSET 1000', 100),
	('large ORDER BY d LIMIT 100 OFFSET 2900', NULL),
	('large ORDER BY d', 3000),
	('large ORDER BY d, id LIMIT 3000', 3000),
	('large WHERE id % 10 = 0 ORDER BY d LIMIT 300', 300),
	('large WHERE id % 10 = 0 ORDER BY d LIMIT 400', 300),
	('large WHERE id % 3 = 0 AND random() < 2 ORDER BY d LIMIT 300', 300),
	('large WHERE v <=> $1 < 0.7 ORDER BY d LIMIT 400', NULL),
	('large JOIN even USING (id) ORDER BY d LIMIT 600', 600),
	('large JOIN even USING (id) ORDER BY d LIMIT 10 OFFSET 500', 10),
	('large JOIN even USING (id) ORDER BY d LIMIT 10 OFFSET 1490', NULL),
	('(SELECT id, v FROM large JOIN even USING (id) ORDER BY v <=> $1 OFFSET 0) s
		WHERE id % 10 = 0 LIMIT 30', 30),
	('t ORDER BY d LIMIT 1000', 1000),
	('t ORDER BY d LIMIT 4000', 4000);

-- Returns the queries that are unsorted or have another number of rows, with an index.
CREATE FUNCTION faults(definition text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
	query record;
	answer float8[];
	plan json;
BEGIN
	EXECUTE 'CREATE INDEX t_idx ON t USING ' || definition;
	UPDATE t SET v = v - v - v WHERE id % 20 = 0;
	FOR query IN SELECT 'SELECT ARRAY(SELECT v <=> $1 AS d FROM ' || rest || ')' AS text, *
		FROM queries, generate_series(1, 3) i
	LOOP
		EXECUTE 'EXPLAIN (FORMAT json) ' || query.text INTO plan USING noise(-query.i);
		EXECUTE query.text INTO answer USING noise(-query.i);
		IF plan::text !~ '"Order By"' THEN
			RETURN NEXT query.rest || ': no index';
		ELSIF answer <> ARRAY(SELECT unnest(answer) ORDER BY 1) THEN
			RETURN NEXT query.rest || ': not sorted';
		ELSIF cardinality(answer) <> query.rows THEN
			RETURN NEXT query.rest || ': ' || cardinality(answer) || ' rows';
		END IF;
	END LOOP;
	DROP INDEX t_idx;
END $$;
SET enable_seqscan = off;
SET enable_sort = off;
SET hnsw.ef_search = 10;
SET ivfflat.probes = 1;
SELECT faults('hnsw (v vector_cosine_ops) WITH (m = 4, ef_construction = 10)');
SELECT faults('hnsw (v vector_cosine_ops) WITH (m = 4, bits = 4, rerank = index)');
SELECT faults('ivfflat (v vector_cosine_ops) WITH (lists = 20)');
SET work_mem = '64kB';
SELECT faults('hnsw (v vector_cosine_ops) WITH (m = 4, ef_construction = 10)');
RESET work_mem;

-- a large LIMIT has the nearest rows, although a search for ten rows misses some of them
CREATE TABLE truth AS SELECT q, ARRAY(SELECT id FROM large ORDER BY v <=> q LIMIT 10) AS ids
	FROM generate_series(1, 20) i, noise(-i) q;
CREATE INDEX ON large USING hnsw (v vector_cosine_ops) WITH (m = 8);
SELECT k, bool_and(ARRAY(SELECT id FROM large ORDER BY v <=> q LIMIT k) @> ids) AS has_nearest
FROM truth, unnest('{10,1000}'::int[]) k GROUP BY k ORDER BY k;

-- no row comes twice if the search has found more than MAX_RETURNED before the full index scan
CREATE TABLE alike AS SELECT ARRAY[least(i, 9)]::vector(1) AS v FROM generate_series(1, 8300) i;
CREATE INDEX ON alike USING hnsw (v vector_l2_ops);
SELECT count(*) FROM (SELECT FROM alike ORDER BY v <-> '[9]') s;
DROP TABLE t, even, queries, truth, alike;
DROP FUNCTION noise, faults;
