-- reloptions and settings: limits, defaults, messages
CREATE TABLE t (v vector(3));
INSERT INTO t VALUES ('[1,2,3]');

CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 1);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 101);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 3);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 1001);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 16, ef_construction = 31);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (layers = 2);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 3);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (rerank = elsewhere);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (lists = 100);
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)
	WITH (m = 100, ef_construction = 1000, bits = 4, rerank = index);
\d t
ALTER INDEX t_idx SET (m = 8);
REINDEX INDEX t_idx;
SELECT v FROM t ORDER BY v <-> '[1,2,3]';
ALTER INDEX t_idx SET (ef_construction = 4);
REINDEX INDEX t_idx;
DROP TABLE t;

-- so are bits = 1 and 2, but only for hnsw
CREATE TABLE t (v vector(64));
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 1);
CREATE INDEX ON t USING ivfflat (v vector_l2_ops) WITH (bits = 1);
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (bits = 8);
ALTER INDEX t_idx SET (bits = '2');
DROP TABLE t;

-- a flat graph has entry points on layer 1, and no layer above; with m = 2 a third of the nodes of
-- a layer would be on the next
CREATE TABLE t (v vector(3));
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (layers = 1, m = 2);
INSERT INTO t SELECT ARRAY[i, i % 10, 1]::vector FROM generate_series(1, 500) i;
SELECT jsonb_array_length(details['nodes']) AS inserted FROM hnswc_stats('t_idx');
REINDEX INDEX t_idx;
SELECT jsonb_array_length(details['nodes']) AS built FROM hnswc_stats('t_idx');
DROP TABLE t;

-- indexes whose nodes do not fit on a page
CREATE TABLE t (v vector(16000));
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 8);
-- if not even codes of 4 bits fit, m is lowered
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
SELECT details['bits']::float AS bits, details['m']::int AS m FROM hnswc_stats('t_idx');
DROP TABLE t;
CREATE TABLE t (v vector(2000));
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 32);
DROP TABLE t;

SHOW hnsw.ef_search;
SET hnsw.ef_search = 0;
SET hnsw.ef_search = 10001;
SHOW hnswc.adaptive_search;
SET hnswc.adaptive_search = 2;
SHOW hnsw.iterative_scan;
SET hnsw.iterative_scan = on;
SHOW hnsw.max_scan_tuples;
SET hnsw.max_scan_tuples = 0;
SHOW hnsw.scan_mem_multiplier;
SET hnsw.scan_mem_multiplier = 0;
SET hnsw.scan_mem_multiplier = 1001;
SET hnsw.unknown = 1;
SET hnswc.simd_level = portable;
SHOW hnswc.simd_level;
SET hnswc.simd_level = best;
RESET hnswc.simd_level;

-- options without effect raise a notice
CREATE TABLE t (v vector(3), b bit(4), s sparsevec(4), plain vector);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 32, rerank = index);
CREATE INDEX ON t USING hnsw (b bit_hamming_ops) WITH (rerank = index);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 32, rerank = table);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (bits = 32);
-- errors with a hint how to create the index
CREATE INDEX ON t USING hnsw (plain vector_l2_ops);
CREATE INDEX ON t USING hnsw ((plain::vector(3)) vector_l2_ops);
DROP TABLE t;
-- a domain's dimensions are the column's
CREATE DOMAIN embedding AS vector(3);
CREATE TABLE of_domain (v embedding);
INSERT INTO of_domain SELECT ARRAY[i, i % 7, 1]::vector FROM generate_series(1, 50) i;
CREATE INDEX of_domain_idx ON of_domain USING hnsw (v vector_l2_ops);
INSERT INTO of_domain VALUES ('[3,3,2]');
SELECT details['dims']::int AS dims FROM hnswc_stats('of_domain_idx');
SET enable_seqscan = off;
SELECT v FROM of_domain ORDER BY v <-> '[3,3,2]' LIMIT 1;
RESET enable_seqscan;
SELECT recall FROM hnswc_recall('of_domain_idx', beam_widths => '{40}');
DROP TABLE of_domain;
DROP DOMAIN embedding;
-- more bits than a code can have; a column whose values contradict its declaration
CREATE TABLE wide (b bit(64001), v vector);
CREATE INDEX ON wide USING hnsw (b bit_hamming_ops);
INSERT INTO wide (v) VALUES ('[1,2,3]');
UPDATE pg_attribute SET atttypmod = 2 WHERE attrelid = 'wide'::regclass AND attname = 'v';
CREATE INDEX ON wide USING hnsw (v vector_l2_ops);
DROP TABLE wide;
-- Releases before 1.4.0 let ALTER TABLE remove the declared number of dimensions, and kept the
-- index. It works as before.
CREATE TABLE undeclared (id int, v vector(3), short sparsevec(100), long sparsevec(5000));
INSERT INTO undeclared SELECT i, ARRAY[i, i % 7, 1]::vector,
	format('{1:%s,2:%s,99:1}/100', i, i % 7)::sparsevec,
	format('{1:%s,2:%s,4999:1}/5000', i, i % 7)::sparsevec FROM generate_series(-99, 200) i;
CREATE INDEX undeclared_v ON undeclared USING hnsw (v vector_l2_ops);
CREATE INDEX undeclared_short ON undeclared USING hnsw (short sparsevec_l2_ops);
CREATE INDEX undeclared_long ON undeclared USING hnsw (long sparsevec_l2_ops);
UPDATE pg_attribute SET atttypmod = -1 WHERE attrelid::regclass::text LIKE 'undeclared%';
\c -
INSERT INTO undeclared VALUES (201, '[201,5,1]', '{1:201,2:5,99:1}/100', '{1:201,2:5,4999:1}/5000');
INSERT INTO undeclared (v) VALUES ('[1,2]');
VACUUM undeclared;
SET enable_seqscan = off;
SELECT id FROM undeclared ORDER BY v <-> '[201,5,1]' LIMIT 2;
SELECT id FROM undeclared ORDER BY short <-> '{1:201,2:5,99:1}/100' LIMIT 2;
SELECT id FROM undeclared ORDER BY long <-> '{1:201,2:5,4999:1}/5000' LIMIT 2;
SELECT i, (hnswc_check(i, true)).heap_rows
	FROM unnest('{undeclared_v,undeclared_short,undeclared_long}'::regclass[]) i;
REINDEX INDEX undeclared_v;
DROP TABLE undeclared;
