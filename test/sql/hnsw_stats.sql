-- hnswc_stats(), the contents of an index, and hnswc_estimate(), the expected size of a new index
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
-- hnswc_stats(), with its details as columns
CREATE FUNCTION stats(index regclass, exact bool DEFAULT false, OUT kind text,
	OUT format_version int, OUT index_rows int8, OUT bytes int8, OUT memory_bytes int8,
	OUT beam_width int, OUT reindex bool, OUT advice text, OUT details jsonb,
	OUT type text, OUT dims int, OUT m int, OUT ef_construction int, OUT bits real, OUT rerank text,
	OUT estimated bool, OUT elements int, OUT dead int, OUT free int, OUT nodes int[],
	OUT links float8[], OUT node_bytes int, OUT upper_bytes int, OUT vector_bytes int,
	OUT duplicate_bytes int, OUT other_bytes int, OUT lacks_nulls bool, OUT lacks_zeros bool,
	OUT termination_ratios float8[], OUT measured_rows int, OUT added float8, OUT drift float8)
LANGUAGE sql AS $$
	SELECT * FROM hnswc_stats(index, exact), jsonb_to_record(details) d (type text, dims int, m int,
		ef_construction int, bits real, rerank text, estimated bool, elements int, dead int,
		free int, nodes int[], links float8[], node_bytes int, upper_bytes int, vector_bytes int,
		duplicate_bytes int, other_bytes int, lacks_nulls bool, lacks_zeros bool,
		termination_ratios float8[], measured_rows int, added float8, drift float8)
$$;
CREATE TABLE t (id int, v vector(64));
-- 100 vectors with ten rows each, and 1,000 other rows
INSERT INTO t SELECT i, test_vector(i % 100, 64) FROM generate_series(1, 1000) i;
INSERT INTO t SELECT i, test_vector(i, 64) FROM generate_series(1001, 2900) i;
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)
	WITH (m = 8, ef_construction = 32, bits = 8, rerank = index);
ALTER INDEX t_idx SET (m = 12, ef_search = 77);

-- index parameters are shown as they were when the index was built
SELECT kind, format_version, type, dims, m, ef_construction, bits, rerank, index_rows,
	elements, dead, free, beam_width FROM stats('t_idx', true);
-- a sample of all pages gives the same result
SELECT e.* IS NOT DISTINCT FROM s.* AS same FROM
	(SELECT index_rows, elements, nodes, links, bytes, node_bytes, upper_bytes, added
		FROM stats('t_idx', true)) e,
	(SELECT index_rows, elements, nodes, links, bytes, node_bytes, upper_bytes, added
		FROM stats('t_idx')) s;
SELECT nodes[1] = elements AS layer_0, nodes[2] BETWEEN 80 AND 280 AS layer_1,
	links[1] BETWEEN 4 AND 16 AS links_0, links[2] BETWEEN 2 AND 8 AS links_1,
	cardinality(nodes) = cardinality(links) AS layers,
	cardinality(termination_ratios) AS termination_ratios, measured_rows
		FROM stats('t_idx', true);
SELECT bytes = pg_relation_size('t_idx') AS bytes,
	node_bytes + upper_bytes + vector_bytes + duplicate_bytes + other_bytes = bytes AS sum,
	node_bytes > 0 AND upper_bytes > 0 AND vector_bytes > 0 AND duplicate_bytes > 0
		AND other_bytes > 0 AS all_kinds FROM stats('t_idx', true);
SELECT lacks_nulls, lacks_zeros, added, drift < 0.1 AS drift, reindex
	FROM stats('t_idx', true);
INSERT INTO t VALUES (0, NULL);
SELECT lacks_nulls, lacks_zeros FROM stats('t_idx');

-- rows that are inserted after the build count as added, in new and in reused slots
INSERT INTO t SELECT i, test_vector(i, 64) FROM generate_series(3001, 5000) i;
SELECT elements, round(added::numeric, 1) AS added FROM stats('t_idx', true);
DELETE FROM t WHERE id BETWEEN 1001 AND 2900;
VACUUM t;
SELECT index_rows, elements, dead, free BETWEEN 1900 AND 2300 AS free,
	round(added::numeric, 2) AS added, measured_rows, reindex FROM stats('t_idx', true);
DELETE FROM t WHERE id > 3000;
VACUUM t;
SELECT index_rows, elements, free > 3900 AS free, reindex, advice FROM stats('t_idx', true);
REINDEX INDEX t_idx;
SELECT m, index_rows, elements, free, added, reindex, advice FROM stats('t_idx', true);

-- rows that are too far from the first ones to get a centroid
CREATE TABLE far (v vector(64));
CREATE INDEX far_idx ON far USING hnsw (v vector_l2_ops);
SELECT index_rows, elements, nodes, links, added, drift, reindex FROM stats('far_idx');
INSERT INTO far SELECT test_vector(i, 64) FROM generate_series(1, 300) i;
DELETE FROM far;
VACUUM far;
INSERT INTO far SELECT test_vector(i, 64) + array_fill(20, ARRAY[64])::vector
	FROM generate_series(1, 1000) i;
SELECT array_agg(test_vector(-i, 64) + array_fill(20, ARRAY[64])::vector) AS questions
	FROM generate_series(1, 20) i \gset
SELECT round(drift::numeric, 1) AS drift, reindex, advice FROM stats('far_idx');
SELECT recall > 0.8 AS found
	FROM hnswc_recall('far_idx', :'questions'::vector[], beam_widths => '{10}');
REINDEX INDEX far_idx;
SELECT round(drift::numeric, 1) AS drift, reindex FROM stats('far_idx');
SELECT recall > 0.95 AS high
	FROM hnswc_recall('far_idx', :'questions'::vector[], beam_widths => '{40}');
-- L1 and bit strings have no centroid
CREATE INDEX far_l1 ON far USING hnsw (v vector_l1_ops);
CREATE INDEX far_bit ON far USING hnsw ((binary_quantize(v)::bit(64)) bit_hamming_ops);
SELECT i, type, bits, rerank, index_rows, drift
	FROM unnest('{far_l1,far_bit}'::regclass[]) i, stats(i);

-- A build ignores outliers. So they neither ask for a REINDEX, nor hide that one would help.
CREATE TABLE outliers (id int, v vector(64));
INSERT INTO outliers SELECT i, test_vector(i, 64) FROM generate_series(1, 300) i;
INSERT INTO outliers VALUES (0, array_fill(1e6, ARRAY[64]));
CREATE INDEX outliers_idx ON outliers USING hnsw (v vector_l2_ops);
SELECT drift < 0.1 AS centered, reindex FROM stats('outliers_idx');
INSERT INTO outliers VALUES (0, array_fill(-1e6, ARRAY[64]));
DELETE FROM outliers WHERE id > 0;
VACUUM outliers;
INSERT INTO outliers SELECT 1, v FROM far LIMIT 500;
SELECT drift < 0.1 AS centered, reindex FROM stats('outliers_idx');
DROP TABLE outliers;

-- privileges: SELECT on the table, or pg_read_all_stats
CREATE ROLE hnsw_stats_user;
SET ROLE hnsw_stats_user;
SELECT index_rows FROM hnswc_stats('far_idx');
RESET ROLE;
GRANT pg_read_all_stats TO hnsw_stats_user;
SET ROLE hnsw_stats_user;
SELECT index_rows FROM hnswc_stats('far_idx');
RESET ROLE;
REVOKE pg_read_all_stats FROM hnsw_stats_user;
GRANT SELECT ON far TO hnsw_stats_user;
SET ROLE hnsw_stats_user;
SELECT index_rows FROM hnswc_stats('far_idx');
RESET ROLE;
REVOKE ALL ON far FROM hnsw_stats_user;
DROP ROLE hnsw_stats_user;
SELECT index_rows FROM hnswc_stats('far');
SELECT index_rows FROM hnswc_stats(NULL);

-- the estimate is within a few per cent of the real size; a small index may have more pages that
-- are not full
CREATE TABLE many (v vector(32), s sparsevec(100));
INSERT INTO many SELECT test_vector(i, 32), format('{%s:1,%s:%s}/100', 1 + i % 50,
	51 + i % 49, i)::sparsevec FROM generate_series(1, 8000) i;
CREATE INDEX many_idx ON many USING hnsw (v vector_l2_ops);
CREATE INDEX many_wide ON many USING hnsw (v vector_l2_ops)
	WITH (bits = 8, rerank = 'table', m = 32);
CREATE INDEX many_exact ON many USING hnsw (v vector_ip_ops) WITH (bits = 32);
CREATE INDEX many_sparse ON many USING hnsw (s sparsevec_l2_ops) WITH (bits = 4);
CREATE INDEX many_lists ON many USING ivfflat (v vector_l2_ops) WITH (lists = 10);
CREATE INDEX many_kept ON many USING ivfflat (v vector_l2_ops) WITH (lists = 40, rerank = index);
SELECT i, e.bytes / pg_relation_size(i)::float8 BETWEEN 0.8 AND 1.1 AS bytes,
	e.details['node_bytes']::int / (s.node_bytes + s.upper_bytes)::float8 BETWEEN 0.8
	AND 1.1 AS node_bytes,
	-- an estimate does not know of near-duplicates
	CASE e.details['vector_bytes']::int WHEN 0 THEN s.vector_bytes < 0.1 * s.bytes
		ELSE e.details['vector_bytes']::int / s.vector_bytes::float8 BETWEEN 0.9 AND 1.1 END
		AS vector_bytes FROM (VALUES
	('many_idx'::regclass, 32, 'vector_l2_ops', '{}'::text[]),
	('many_wide', 32, 'vector_l2_ops', '{bits=8,rerank=table,m=32}'),
	('many_exact', 32, 'vector_ip_ops', '{bits=32}'),
	('many_sparse', 100, 'sparsevec_l2_ops', '{bits=4}'),
	('many_lists', 32, 'vector_l2_ops', '{}'),
	('many_kept', 32, 'vector_l2_ops', '{rerank=index}')) c (i, dims, class, options),
	stats(i, true) s, hnswc_estimate(8000, c.dims, class, options,
		(SELECT amname FROM pg_am a JOIN pg_class r ON a.oid = relam WHERE r.oid = i)) e;
-- without 1-bit codes, all nodes should stay in memory; in ivfflat, the lists above the leaves
SELECT i, (s.memory_bytes - s.upper_bytes - CASE method WHEN 'hnsw' THEN s.node_bytes ELSE 0 END)
		/ 8192 AS other_pages,
	e.memory_bytes / s.memory_bytes::float8 BETWEEN 0.9 AND 1.1 AS estimate
	FROM (VALUES ('many_idx', 'hnsw'), ('many_lists', 'ivfflat')) c (i, method),
		stats(i::regclass, true) s, hnswc_estimate(8000, 32, method => method) e;
-- with 1-bit codes, only these and the upper layers
CREATE TABLE wide (v vector(256));
INSERT INTO wide SELECT ARRAY(SELECT hashint4(256 * i + j) % 100 FROM generate_series(1, 256) j)
	FROM generate_series(1, 4000) i;
CREATE INDEX wide_table ON wide USING hnsw (v vector_l2_ops) WITH (ef_construction = 32);
CREATE INDEX wide_index ON wide USING hnsw (v vector_l2_ops)
	WITH (ef_construction = 32, rerank = index);
SELECT i, s.node_bytes + upper_bytes + s.vector_bytes + duplicate_bytes + other_bytes = s.bytes
		AS sum,
	(s.memory_bytes - upper_bytes - s.node_bytes) / 8192 + c.details['element_pages']::int
		AS other_pages,
	s.memory_bytes / s.node_bytes::float8 BETWEEN 0.15 AND 0.3 AS fraction,
	-- the last extent of vector pages may be nearly unused
	e.bytes / s.bytes::float8 BETWEEN CASE rerank WHEN 'table' THEN 0.93 ELSE 0.8 END AND 1.05
		AS bytes,
	e.details['node_bytes']::int / (s.node_bytes + upper_bytes)::float8 BETWEEN 0.95
	AND 1.05 AS node_bytes,
	e.memory_bytes / s.memory_bytes::float8 BETWEEN 0.85 AND 1.15 AS memory_bytes
	FROM unnest('{wide_table,wide_index}'::regclass[]) i, stats(i, true) s, hnswc_check(i) c,
		hnswc_estimate(4000, 256, options => ARRAY['rerank=' || rerank]) e;
SELECT * FROM hnswc_estimate(0, 3);
SELECT * FROM hnswc_estimate(1000000, 1536, 'public.halfvec_cosine_ops', '{rerank=table}');
-- the extension's schema need not be in the search path
SET search_path = '';
SELECT maintenance_work_mem FROM public.hnswc_estimate(0, 3);
RESET search_path;
SELECT * FROM hnswc_estimate(-1, 3);
SELECT * FROM hnswc_estimate(1, 0);
SELECT * FROM hnswc_estimate(1, 16001);
SELECT * FROM hnswc_estimate(1, 3, 'none_ops');
SELECT * FROM hnswc_estimate(1, 3, 'vector_l2_ops', '{m=1}');
SELECT * FROM hnswc_estimate(1000000, 768, method => 'ivfflat');
SELECT * FROM hnswc_estimate(1, 3, 'vector_l2_ops', '{m=8}', 'ivfflat');
SELECT * FROM hnswc_estimate(1, 3, 'vector_l1_ops', '{}', 'ivfflat');
SELECT * FROM hnswc_estimate(1, 3, 'vector_l2_ops', '{lists=100}');
SELECT * FROM hnswc_estimate(1, 3, method => 'btree');
SELECT * FROM hnswc_estimate(1, 16000, 'vector_l2_ops', '{bits=8}');
-- of a large index only a sample is read, and the result says that the numbers are estimates
CREATE TABLE pages (v vector(2000));
INSERT INTO pages SELECT array_fill(i, ARRAY[2000])::vector FROM generate_series(1, 1200) i;
CREATE INDEX pages_idx ON pages USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 8);
SELECT estimated, elements BETWEEN 1000 AND 1400 AS about FROM stats('pages_idx');
SELECT estimated, elements FROM stats('pages_idx', true);

-- after the last null or zero vector is gone, a REINDEX lets descending order use the index again
CREATE TEMP TABLE filled (id int, v vector(2), padding text) WITH (fillfactor = 10);
INSERT INTO filled VALUES (1, NULL), (2, NULL);
CREATE FUNCTION pg_temp.same(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE
	AS 'BEGIN RETURN v; END';
CREATE INDEX by_cosine ON filled USING hnsw (v vector_cosine_ops);
CREATE INDEX by_lists ON filled USING ivfflat ((v::halfvec(2)) halfvec_l2_ops);
CREATE INDEX by_part ON filled USING hnsw (v vector_l2_ops) WHERE id = 1;
CREATE INDEX by_user ON filled USING hnsw ((pg_temp.same(v)::vector(2)) vector_l2_ops);
CREATE INDEX by_user_part ON filled USING hnsw (v vector_l2_ops)
	WHERE pg_temp.same(v) IS NULL OR id > 0;
PREPARE advised (bool) AS SELECT array_agg(i ORDER BY i) AS advised
	FROM unnest('{by_cosine,by_lists,by_part,by_user,by_user_part}'::regclass[]) i,
		hnswc_stats(i, $1) WHERE reindex;
INSERT INTO filled SELECT 1, test_vector(i, 2) FROM generate_series(1, 200) i;
REINDEX TABLE filled;
EXECUTE advised (false);
UPDATE filled SET v = test_vector(0, 2) WHERE id = 1 AND v IS NULL;
EXECUTE advised (false);
-- user code is not run
UPDATE filled SET v = '[0,0]' WHERE id = 2;
EXECUTE advised (false);
-- for a column, the constraint is enough
ALTER TABLE filled ALTER v SET NOT NULL;
EXECUTE advised (false);
DELETE FROM filled WHERE id = 2;
EXECUTE advised (false);
-- a large table is read only for exact numbers
INSERT INTO filled SELECT 3, test_vector(i, 2), repeat('x', 500) FROM generate_series(1, 1000) i;
EXECUTE advised (false);
EXECUTE advised (true);
SELECT advice FROM hnswc_stats('by_cosine', true);
ALTER TABLE filled ALTER v DROP NOT NULL;
ANALYZE filled;
EXPLAIN (COSTS off) SELECT id FROM filled ORDER BY 1 - (v <=> '[1,2]') DESC LIMIT 1;
REINDEX TABLE filled;
EXECUTE advised (true);
SELECT count(*) FROM (SELECT FROM filled ORDER BY 1 - (v <=> '[1,2]') DESC LIMIT 1) s;
SELECT index FROM hnswc_last_scan();
DROP TABLE t, far, many, wide, pages, filled;
DROP FUNCTION test_vector, stats;
