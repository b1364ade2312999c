-- A build links all rows so that searches find them, also in data that are hard to partition.
SET client_min_messages = warning;
SET max_parallel_maintenance_workers = 0;
SET enable_seqscan = off;

-- Returns a point of the unit cube around the origin that depends only on the number.
CREATE FUNCTION point_of(number int) RETURNS vector LANGUAGE sql IMMUTABLE AS $$
	SELECT array_agg(hashint4(number * 64 + j) / 2 ^ 32)::vector FROM generate_series(1, 64) j $$;
CREATE FUNCTION scaled(v vector, factor float8) RETURNS vector LANGUAGE sql IMMUTABLE AS $$
	SELECT v * array_fill(factor, '{64}')::vector $$;

-- Indexes 6,000 rows, and counts the rows that a search for their own vector does not find.
CREATE FUNCTION built(vector_of_i text, definition text DEFAULT '(v vector_l2_ops)',
	OUT unreachable bigint, OUT are_found boolean) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('CREATE TABLE t AS SELECT floor(log(1.5, i))::int tenant, (%s)::vector(64) v
		FROM generate_series(1, 6000) i', vector_of_i);
	EXECUTE 'CREATE INDEX t_idx ON t USING hnsw ' || definition;
	SELECT c.unreachable, c.details['found']::float >= 0.99 INTO unreachable, are_found
		FROM hnswc_check('t_idx') c;
	DROP TABLE t;
END $$;

-- groups of near-duplicates; clusters that may have no upper node; clusters larger than a leaf
SELECT size, b.* FROM unnest('{3,10,40,150,3000}'::int[]) size,
	built(format('point_of(i / %s) + scaled(point_of(-i), 0.01)', size)) b;
-- a hub: the zero vector is nearer to each unit vector than any other is
SELECT * FROM built('scaled(l2_normalize(point_of(i)), sign(i - 1))');
-- there are only three different distances
SELECT * FROM built('SELECT array_agg((j IN (i % 32, 32 + i / 32 % 16, 48 + i / 512))::int)
	FROM generate_series(0, 63) j', '(v vector_l2_ops) WITH (bits = 32)');
-- Inner products of vectors whose lengths differ by a factor of 1,000. A sample is too imprecise,
-- and so is a single index: with seven seeds, searches find 0.990 to 0.995.
CREATE TABLE t AS SELECT scaled(point_of(i), 1000 ^ (i / 6000.0))::vector(64) v
	FROM generate_series(1, 6000) i;
CREATE INDEX t_0 ON t USING hnsw (v vector_ip_ops);
SET hnswc.seed = 1;
CREATE INDEX t_1 ON t USING hnsw (v vector_ip_ops);
RESET hnswc.seed;
SELECT sum(unreachable) AS unreachable, avg(details['found']::float) >= 0.99 AS are_found
	FROM unnest('{t_0,t_1}'::regclass[]) i, hnswc_check(i, false, NULL);
DROP TABLE t;
-- tenants with 1 to 1,700 rows
SELECT * FROM built('point_of(i / 10) + scaled(point_of(-i), 0.3)', '(tenant, v vector_l2_ops)');
-- each step needs temporary files
SET maintenance_work_mem = '1MB';
SELECT * FROM built('point_of(i / 10) + scaled(point_of(-i), 0.3)');
-- inserts, too, link to other rows than a hub
CREATE TABLE t AS SELECT scaled(point_of(0), 0)::vector(64) v;
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
INSERT INTO t SELECT l2_normalize(point_of(i)) FROM generate_series(1, 2000) i;
SELECT unreachable, details['found']::float >= 0.99 AS are_found FROM hnswc_check('t_idx');
DROP TABLE t;
DROP FUNCTION built, scaled, point_of;
