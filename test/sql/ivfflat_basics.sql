-- The access method ivfflat: options, settings, messages and plans, and scans that return all rows.
CREATE TABLE t (id int, v vector(3), h halfvec(3), b bit(8), s sparsevec(3), plain vector);

CREATE INDEX ON t USING ivfflat (v) WITH (lists = 0);
CREATE INDEX ON t USING ivfflat (v) WITH (lists = 32769);
CREATE INDEX ON t USING ivfflat (v) WITH (m = 16);
CREATE INDEX ON t USING ivfflat (v) WITH (ef_search = 10);
CREATE INDEX ON t USING ivfflat (v) WITH (bits = 32);
CREATE INDEX ON t USING ivfflat (b bit_hamming_ops) WITH (bits = 4);
CREATE INDEX ON t USING ivfflat (v vector_l1_ops);
CREATE INDEX ON t USING ivfflat (s sparsevec_l2_ops);
CREATE INDEX ON t USING ivfflat (plain);
CREATE INDEX ON t USING ivfflat (id);
-- error messages that both access methods have name ivfflat
CREATE TABLE wide (b bit(64001), any_bits varbit(8));
CREATE INDEX ON wide USING ivfflat (b bit_hamming_ops);
CREATE INDEX ON wide USING ivfflat (any_bits bit_hamming_ops);
DROP TABLE wide;
CREATE OPERATOR CLASS bare_ops FOR TYPE vector USING ivfflat AS OPERATOR 1 <-> (vector, vector)
	FOR ORDER BY float_ops;
SELECT amvalidate(oid) FROM pg_opclass WHERE opcname = 'bare_ops';
CREATE INDEX t_bare ON t USING ivfflat (v bare_ops);
DROP OPERATOR FAMILY bare_ops USING ivfflat;
CREATE OPERATOR CLASS l1_ops FOR TYPE vector USING ivfflat AS OPERATOR 1 <+> (vector, vector)
	FOR ORDER BY float_ops, FUNCTION 1 hnsw_vector_l1_support(internal);
CREATE INDEX t_l1 ON t USING ivfflat (v l1_ops);
DROP OPERATOR FAMILY l1_ops USING ivfflat;

SHOW hnswc.leaves;
SET hnswc.leaves = -1;
SHOW ivfflat.probes;
SET ivfflat.probes = -2;
SET ivfflat.probes = 32769;
SHOW ivfflat.iterative_scan;
SET ivfflat.iterative_scan = strict_order;
SET ivfflat.iterative_scan = off;
SHOW ivfflat.max_probes;
SET ivfflat.max_probes = 0;
SET ivfflat.unknown = 1;
RESET ivfflat.iterative_scan;

-- vector_l2_ops is the default operator class
CREATE INDEX t_v ON t USING ivfflat (v);
CREATE INDEX t_h ON t USING ivfflat (h halfvec_cosine_ops) WITH (lists = 1);
CREATE INDEX t_b ON t USING ivfflat (b bit_hamming_ops) WITH (lists = 5);
\d t
INSERT INTO t SELECT i, ARRAY[i, i % 7, 1]::vector, ARRAY[i, i % 7, 1]::halfvec, (i % 256)::bit(8)
	FROM generate_series(1, 1000) i;
INSERT INTO t VALUES (0, NULL, '[0,0,0]', NULL);
SET enable_seqscan = off;
-- by default, each search decides how many leaves it reads
SELECT name, beam_width, details['first_leaves']::int AS first_leaves,
		details['bits']::float AS bits, details ->> 'rerank' AS rerank
	FROM unnest(ARRAY['t_v', 't_h', 't_b']) name, hnswc_stats(name::regclass);
SELECT id FROM t ORDER BY v <-> '[500.1,3,1]' LIMIT 3;
SELECT id FROM t ORDER BY h <=> '[1,1,1]' LIMIT 3;
SELECT id FROM t WHERE id < 256 ORDER BY b <~> '11111111', id LIMIT 1;
-- without a query, or with one that has no direction, all indexed rows are returned
SELECT count(*) FROM (SELECT FROM t ORDER BY v <-> (SELECT NULL::vector) LIMIT 1000) s;
SELECT count(*) FROM (SELECT FROM t ORDER BY h <=> '[0,0,0]' LIMIT 1000) s;
SELECT id FROM t ORDER BY v <-> '[1,2]' LIMIT 1;
DROP INDEX t_v, t_h, t_b;

INSERT INTO t SELECT i, ARRAY[i, i % 7, 1]::vector FROM generate_series(1001, 20000) i;
CREATE INDEX t_v ON t USING ivfflat (v) WITH (lists = 20);
VACUUM ANALYZE t;
SELECT details['nodes'][1]::int AS leaves FROM hnswc_stats('t_v', true) \gset
-- Returns the number of leaves that a search for ten rows reads.
CREATE FUNCTION leaves_read() RETURNS int LANGUAGE sql AS $$
	SELECT FROM t ORDER BY v <-> '[500,3,1]' LIMIT 10;
	SELECT details['leaves_read']::int AS leaves_read FROM hnswc_last_scan()
$$;
CREATE FUNCTION cost_of_first() RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE $q$EXPLAIN (FORMAT JSON) SELECT id FROM t
		ORDER BY v <-> '[500,3,1]' LIMIT 3$q$ INTO plan;
	RETURN plan -> 0 -> 'Plan' ->> 'Startup Cost';
END $$;
SELECT leaves_read() BETWEEN 2 AND :leaves / 2 AS some;
-- ivfflat.probes is a fraction of the option "lists"; the planner knows that
SET ivfflat.probes = 5;
SELECT leaves_read() BETWEEN :leaves / 4 AND :leaves / 2 AS quarter;
SELECT cost_of_first() AS quarter \gset
SET ivfflat.probes = 20;
SELECT leaves_read() = :leaves AS all, :quarter < 0.85 * cost_of_first() AS cheaper;
ALTER INDEX t_v SET (lists = 80);
SELECT leaves_read() BETWEEN :leaves / 4 AND :leaves / 2 AS quarter;
ALTER INDEX t_v SET (lists = 20);
-- -1, pgvector's default, means the same as 0, also if the index has the option "leaves"
SET ivfflat.probes = 0;
SELECT leaves_read() AS read, cost_of_first() AS cost \gset default_
SET ivfflat.probes = -1;
SELECT leaves_read() = :default_read AS same_leaves, cost_of_first() = :default_cost AS same_cost;
ALTER INDEX t_v SET (leaves = 7);
SELECT leaves_read();
ALTER INDEX t_v RESET (leaves);
SET ivfflat.probes = 20;
-- hnswc.leaves comes first
SET hnswc.leaves = 3;
SELECT leaves_read(), beam_width FROM hnswc_stats('t_v');
SELECT beam_width, details ? 'ef' AS has_ef FROM hnswc_last_scan();
SET hnswc.leaves = 2000;
SELECT leaves_read() = :leaves AS all;
SELECT beam_width FROM hnswc_recall('t_v', sample => 2) WHERE beam_width > 320;
RESET hnswc.leaves;
-- the option "leaves" counts if neither setting is set; changing it does not block other sessions
BEGIN;
ALTER INDEX t_v SET (leaves = 5);
SELECT mode FROM pg_locks WHERE relation = 't_v'::regclass;
COMMIT;
SELECT leaves_read() = :leaves AS all;
RESET ivfflat.probes;
SELECT leaves_read(), beam_width, cost_of_first() < :quarter AS cheaper FROM hnswc_stats('t_v');
SELECT array_agg(beam_width) FROM hnswc_recall('t_v', sample => 2);
SELECT count(DISTINCT details) FROM hnswc_recall('t_v', sample => 2, beam_widths => '{0,5}');
SET hnswc.leaves = 3;
SELECT leaves_read();
RESET hnswc.leaves;
ALTER INDEX t_v SET (leaves = 0);
ALTER INDEX t_v SET (leaves = 1000001);
SELECT FROM hnswc_recall('t_v', beam_widths => '{-1}');
ALTER INDEX t_v RESET (leaves);
DROP FUNCTION cost_of_first, leaves_read;

-- a scan reads ivfflat.probes lists, and more if it needs more rows
SET ivfflat.probes = 1;
SELECT count(*), count(DISTINCT id)
	FROM (SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 18000) s;
SELECT strategy, details['leaves_read']::int > :leaves / 2 AS went_on FROM hnswc_last_scan();
SELECT count(*) FROM (SELECT id FROM t WHERE id % 100 = 99 ORDER BY v <-> '[500,3,1]' LIMIT 5) s;
SELECT strategy ~ '^lists' AS by_lists FROM hnswc_last_scan();
SET ivfflat.max_probes = 3;
SELECT count(*) BETWEEN 2000 AND 6000 AS some
	FROM (SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 18000) s;
-- ivfflat.max_probes also limits scans with a filter, which would otherwise read the table
SELECT count(*) < 9 AS some
	FROM (SELECT id FROM t WHERE id % 2000 = 99 ORDER BY v <-> '[500,3,1]' LIMIT 9) s;
SELECT strategy, details['rounds']::int > 1 AS went_on FROM hnswc_last_scan();
-- the last step reads only as many lists as ivfflat.max_probes allows
SET ivfflat.probes = 2;
SELECT count(*) AS in_rounds FROM (SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 18000) s \gset
SET ivfflat.probes = 3;
SELECT count(*) = :in_rounds AS of_three_lists
	FROM (SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 18000) s;
SET ivfflat.probes = 1;
RESET ivfflat.max_probes;
SET ivfflat.iterative_scan = off;
SELECT count(*) BETWEEN 1 AND 3000 AS few
	FROM (SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 18000) s;
SET ivfflat.probes = 100;
SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 18000) s;
RESET ivfflat.iterative_scan;
-- an upper limit of the distance ends a scan
SELECT count(*)
	FROM (SELECT id FROM t WHERE v <-> '[500,3,1]' < 10 ORDER BY v <-> '[500,3,1]' LIMIT 500) s;
RESET ivfflat.probes;
RESET enable_seqscan;

-- plans: no sort of the whole table; a bitmap of another index; an hnsw index is cheaper
CREATE INDEX t_id ON t (id);
VACUUM ANALYZE t;
EXPLAIN (COSTS OFF) SELECT id FROM t ORDER BY v <-> '[500,3,1]' LIMIT 3;
EXPLAIN (COSTS OFF) SELECT id FROM t ORDER BY v <-> '[500,3,1]';
EXPLAIN (COSTS OFF) SELECT id FROM t WHERE id BETWEEN 5000 AND 8000
	ORDER BY v <-> '[500,3,1]' LIMIT 3;
SELECT id FROM t WHERE id BETWEEN 5000 AND 8000 ORDER BY v <-> '[500,3,1]' LIMIT 3;
-- if no row of the nearest lists passes the filter, the scan does not return all 5,000 first
SET ivfflat.probes = 5;
SET hnswc.filtered_scan = force;
SELECT id FROM t WHERE id BETWEEN 15000 AND 18000 ORDER BY v <-> '[500,3,1]' LIMIT 3;
SELECT strategy, returned < 2500 AS few FROM hnswc_last_scan();
RESET hnswc.filtered_scan;
RESET ivfflat.probes;

-- new rows reuse the space of deleted ones, unless these equal a centroid, as rows with 3 may
SELECT details['free']::int AS free, pg_relation_size('t_v') AS size FROM hnswc_check('t_v') \gset
DELETE FROM t WHERE id % 4 = 0 AND id % 7 <> 3 AND v IS NOT NULL;
VACUUM t;
SELECT index_rows, details['free']::int - :free AS freed FROM hnswc_check('t_v', true);
INSERT INTO t SELECT i, ARRAY[i, i % 7, 1]::vector FROM generate_series(8, 20000, 8) i;
SELECT pg_relation_size('t_v') = :size AS same_size;
SELECT index_rows, round(details['added']::numeric, 2) AS added, details['drift']::float AS drift,
	reindex FROM hnswc_stats('t_v', true);
CREATE INDEX CONCURRENTLY t_c ON t USING ivfflat (v vector_cosine_ops) WITH (lists = 10);
SELECT details['element_pages']::int > 0 AS pages, index_rows, unreachable
	FROM hnswc_check('t_c', true);
-- the file keeps the segments of merged leaves
DELETE FROM t WHERE id > 1000;
VACUUM t;
SELECT index_rows, details['measured_rows']::int AS measured_rows, reindex,
	bytes = details['node_bytes']::int + details['upper_bytes']::int
		+ details['other_bytes']::int AS adds_up
	FROM hnswc_stats('t_v', true);
DROP TABLE t;

CREATE UNLOGGED TABLE u (v vector(3));
INSERT INTO u SELECT ARRAY[i, 1, 1]::vector FROM generate_series(1, 100) i;
CREATE INDEX ON u USING ivfflat (v vector_ip_ops)
	WITH (lists = 3, bits = 8, rerank = index);
SET enable_seqscan = off;
SET ivfflat.probes = 10;
SELECT v FROM u ORDER BY v <#> '[1,0,0]' LIMIT 2;
DROP TABLE u;

-- codes of less than one bit per dimension; a search with all lists finds the nearest rows, and
-- returns all
CREATE TABLE wide AS SELECT i AS id,
	(SELECT array_agg(sin(i * d) ORDER BY d) FROM generate_series(1, 100) d)::vector(100) AS v
	FROM generate_series(1, 600) i;
CREATE INDEX ON wide USING hnsw (v vector_l2_ops) WITH (bits = 0.5);
CREATE INDEX wide_half ON wide USING ivfflat (v vector_l2_ops) WITH (lists = 5, bits = 0.5);
SELECT details['bits']::float AS bits FROM hnswc_stats('wide_half');
SELECT id FROM wide ORDER BY v <-> (SELECT v FROM wide WHERE id = 77) LIMIT 1;
SELECT count(DISTINCT id)
	FROM (SELECT id FROM wide ORDER BY v <-> (SELECT v FROM wide WHERE id = 77) LIMIT 600) s;
DROP INDEX wide_half;
CREATE INDEX wide_quarter ON wide USING ivfflat (v vector_cosine_ops) WITH (lists = 5, bits = 0.25);
SELECT details['bits']::float AS bits FROM hnswc_stats('wide_quarter');
SELECT id FROM wide ORDER BY v <=> (SELECT v FROM wide WHERE id = 77) LIMIT 1;
SELECT index_rows FROM hnswc_check('wide_quarter', true);
-- exact vectors are stored beside codes of 1 bit, and the table is read only for the results
CREATE INDEX wide_exact ON wide USING ivfflat (v vector_l2_ops) WITH (bits = 1, rerank = index);
SELECT details['bits']::float AS bits, details ->> 'rerank' AS rerank,
	details['vector_bytes']::int >= 600 * 400 AS has_vectors FROM hnswc_stats('wide_exact');
SELECT id FROM wide ORDER BY v <-> (SELECT v FROM wide WHERE id = 77) LIMIT 1;
SELECT table_rows FROM hnswc_last_scan();
DROP TABLE wide;
