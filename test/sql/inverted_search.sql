-- An inverted index returns the same distances as the query without an index, in all its states.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set test_sparse :srcdir '/include/test_sparse.sql'
SET client_min_messages = warning;
CREATE SCHEMA inverted;
SET search_path = inverted, public;
\i :test_sparse
\set ECHO all
SET max_parallel_workers_per_gather = 0;

-- Rows have 0 to 19 elements, with all kinds of weights. Some have the same vector.
CREATE TABLE source AS SELECT id, test_sparse(id % 2900, id % 20,
		('{positive,ones,signed,extreme}'::text[])[1 + id / 20 % 4])::sparsevec(1000000000) AS v
	FROM generate_series(1, 3000) id;
INSERT INTO source VALUES
	(3001, (SELECT format('{%s}/1000000000',
			string_agg(i * i || ':' || i % 7 - 3.5, ','))::sparsevec
		FROM generate_series(1, 16000) i)),
	(3002, '{1:3.4e38,1000000000:-3.4e38}/1000000000'),
	(3003, '{1:1e-45,1000000000:1e-45}/1000000000');
CREATE TABLE queries AS SELECT v AS q FROM source WHERE id IN (20, 3001, 3002, 3003)
	UNION ALL SELECT test_sparse(-i, i * i, weights)
		FROM generate_series(1, 3) i, unnest('{ones,signed,extreme}'::text[]) weights
	UNION ALL VALUES ('{999999999:1}/1000000000'::sparsevec), ('{1:-1}/1000000000');

CREATE TABLE t (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id % 100) STORED,
	v sparsevec(1000000000)) WITH (autovacuum_enabled = off);
CREATE INDEX ON t (g);
CREATE INDEX t_ip ON t USING inverted (v);
CREATE INDEX t_cosine ON t USING inverted (v sparsevec_cosine_ops);

-- With LIMIT 2700, a scan reaches the rows that share no term, and those with negative products.
-- The longest query runs once, because the query without an index is slow for it.
CREATE VIEW all_exact AS SELECT result, count(*) FROM queries, unnest('{<#>,<=>}'::text[]) op,
	unnest('{10,2700}'::int[]) k,
	test_exact(format('SELECT v %s %L FROM t WHERE l2_norm(v) > 0 OR %1$L = ''<#>''
		ORDER BY 1 LIMIT %3$s', op, q, k)) result
	WHERE length(q::text) < 1000 OR (op, k) = ('<#>', 10) GROUP BY 1;
CREATE VIEW state AS SELECT index, s.index_rows, c.index_rows = s.index_rows AS checked,
		s.details -> 'segments' AS segments, (s.details -> 'pending')::int > 0 AS has_pending,
		s.details -> 'removed' AS removed
	FROM unnest('{t_ip,t_cosine}'::regclass[]) index, hnswc_stats(index) s,
		hnswc_check(index, true) c;

-- empty
SELECT test_exact($$SELECT v <#> '{1:1}/1000000000' FROM t ORDER BY 1 LIMIT 3$$);
TABLE state;
-- filled by inserts
INSERT INTO t (id, v) SELECT * FROM source ORDER BY id < 3001, id;
ANALYZE t;
TABLE state;
TABLE all_exact;
-- after VACUUM, with new rows that have the TIDs of removed ones
DELETE FROM t WHERE id % 11 = 0;
VACUUM t;
INSERT INTO t (id, v) SELECT id + 4000, v FROM source WHERE id % 23 = 0;
TABLE state;
TABLE all_exact;
-- built by several processes, and with little memory
SET min_parallel_table_scan_size = 0;
REINDEX INDEX t_ip;
RESET min_parallel_table_scan_size;
SET maintenance_work_mem = '1MB';
REINDEX INDEX t_cosine;
RESET maintenance_work_mem;
SELECT index, index_rows, checked, has_pending FROM state;
TABLE all_exact;

--- Kinds of query

\set q '''{1:0.5,2:-1,5:2,17:1,300:3}/1000000000''::sparsevec'
CREATE TABLE groups AS SELECT g, g % 10 AS owner FROM generate_series(0, 99) g;
ALTER TABLE groups ADD PRIMARY KEY (g);
CREATE TABLE parts (LIKE t) PARTITION BY HASH (id);
CREATE TABLE part_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE part_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON parts USING inverted (v);
INSERT INTO parts TABLE t;
ANALYZE t, groups, parts;
CREATE FUNCTION is_odd(id int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN id % 2 = 1; END';
CREATE TABLE forms (name text, statement text);
INSERT INTO forms VALUES
	('btree, 1 %', 'SELECT v <#> @ FROM t WHERE g = 7 ORDER BY 1 LIMIT 10'),
	('btree, 30 %', 'SELECT v <#> @ FROM t WHERE g < 30 ORDER BY 1 LIMIT 200'),
	('no btree', 'SELECT v <#> @ FROM t WHERE id % 97 = 0 ORDER BY 1 LIMIT 100'),
	('volatile', 'SELECT v <#> @ FROM t WHERE is_odd(id) ORDER BY 1 LIMIT 100'),
	('join', 'SELECT v <#> @ FROM t JOIN groups USING (g) WHERE owner = 3 ORDER BY 1 LIMIT 50'),
	('offset', 'SELECT v <=> @ FROM t ORDER BY 1 OFFSET 95 LIMIT 20'),
	('then id', 'SELECT id FROM t ORDER BY v <#> @, id LIMIT 500'),
	('ties', 'SELECT v <#> @ FROM t ORDER BY 1 FETCH FIRST 2000 ROWS WITH TIES'),
	('similarity', 'SELECT inner_product(v, @) FROM t ORDER BY 1 DESC LIMIT 30'),
	('partitions', 'SELECT v <#> @ FROM parts ORDER BY 1 LIMIT 300'),
	('lateral', 'SELECT d FROM (SELECT v AS q FROM t WHERE id < 9) q,
		LATERAL (SELECT v <#> q AS d FROM t ORDER BY 1 LIMIT 5) s'),
	('score', 'SELECT (v <#> @) - least(greatest(g, 0), 100) / 200.0 FROM t ORDER BY 1 LIMIT 10'),
	('groups', 'SELECT min(v <#> @) FROM t GROUP BY g ORDER BY 1 LIMIT 5'),
	('ranks', 'SELECT d, r FROM (SELECT v <#> @ AS d, rank() OVER (ORDER BY v <#> @) AS r FROM t) s
		WHERE r <= 20'),
	('all rows', 'SELECT v <#> @ FROM t ORDER BY 1'),
	('null query', 'SELECT v <#> (SELECT NULL::sparsevec) FROM t ORDER BY 1 LIMIT 4000');
INSERT INTO forms SELECT condition, format('SELECT v %s @ FROM t WHERE %s ORDER BY 1 LIMIT 4000',
		substring(condition, '<[#=]>'), condition)
	FROM unnest(ARRAY['v <#> @ < 0', 'v <#> @ <= 0', 'v <#> @ < -2', 'v <#> @ <= -2',
		'v <#> @ < 1e-50', '0 > (v <#> @)', '-(v <#> @) >= 0', '(v <#> @)::numeric < 1e-400',
		'v <=> @ < 1', 'v <=> @ <= 1', '1 - (v <=> @) >= 0 AND l2_norm(v) > 0']) condition;
SELECT name, test_exact(replace(statement, '@', :'q')) FROM forms;
-- The settings of other kinds do not limit it, and little memory does not change its results.
SET hnsw.iterative_scan = off;
SET hnsw.max_scan_tuples = 1;
SET hnsw.ef_search = 1;
SET ivfflat.iterative_scan = off;
SET ivfflat.max_probes = 1;
SET hnswc.recall = 0.5;
SET work_mem = '64kB';
SELECT test_exact(replace(statement, '@', :'q')), count(*) FROM forms GROUP BY 1;
RESET ALL;
SET search_path = inverted, public;
-- No scan takes a graph of the same column, even at the same or a lower cost.
CREATE TABLE two AS SELECT id, g, v FROM t WHERE id <= 600;
CREATE INDEX two_ip ON two USING inverted (v);
CREATE INDEX two_graph ON two USING hnsw (v sparsevec_ip_ops) WITH (m = 4, ef_construction = 8);
CREATE INDEX ON two (g);
ANALYZE two;
SET hnswc.filtered_scan = force;
SELECT test_exact(replace('SELECT v <#> @ FROM two WHERE g < 50 ORDER BY 1 LIMIT 10', '@', :'q'));
RESET hnswc.filtered_scan;
CREATE INDEX two_keys ON two USING hnsw (g, v sparsevec_ip_ops);
SELECT test_exact(replace('SELECT v <#> @ FROM two WHERE g = (SELECT 7) ORDER BY 1 LIMIT 3',
	'@', :'q'));
-- So a graph with key columns, which keeps tenants apart, gets no advice to use an inverted index.
SELECT index, advice IS NOT NULL AS has_advice
	FROM unnest('{two_graph,two_keys}'::regclass[]) index, hnswc_stats(index);
DROP TABLE two;

--- Filters that few rows pass

-- With a btree, only these rows are compared.
SELECT count(*) FROM (SELECT FROM t WHERE g = 7 ORDER BY v <#> :q LIMIT 10) s;
SELECT strategy, details['rounds'] AS rounds FROM hnswc_last_scan();
-- Without one, few rows are tested before the table is read.
CREATE TABLE long AS SELECT id, ARRAY[id]::sparsevec(1) AS v FROM generate_series(1, 20000) id;
CREATE INDEX ON long USING inverted (v);
ANALYZE long;
SELECT count(*) FROM (SELECT FROM long WHERE id % 2000 = 1 ORDER BY v <#> '{1:1}/1' LIMIT 10) s;
SELECT strategy, returned < 1000 AS few_rows FROM hnswc_last_scan();
DROP TABLE long;

--- A threshold ends a scan after the rows that match

INSERT INTO t (id, v) SELECT 9000 + i, format('{777777777:%s}/1000000000', i)::sparsevec
	FROM generate_series(1, 3) i;
\set rare '''{777777777:1}/1000000000''::sparsevec'
CREATE VIEW last_scan AS
	SELECT index, strategy, beam_width, returned, table_rows FROM hnswc_last_scan();
SELECT id FROM t WHERE v <#> :rare < 0 ORDER BY v <#> :rare LIMIT 10;
TABLE last_scan;
SELECT count(*) FROM (SELECT FROM t WHERE v <=> :rare < 1 ORDER BY v <=> :rare LIMIT 10) s;
TABLE last_scan;
SELECT id FROM t WHERE inner_product(v, :rare) > 0 ORDER BY inner_product(v, :rare) DESC LIMIT 10;
TABLE last_scan;
-- Huge and tiny distances need no scan of the table.
SELECT id FROM t ORDER BY v <#> '{1:3e38}/1000000000' LIMIT 1;
TABLE last_scan;
SELECT id FROM t ORDER BY v <#> '{777777777:1e-45}/1000000000' LIMIT 1;
TABLE last_scan;

-- Under row-level security, only a row that the user may see ends it.
CREATE ROLE regress_inverted;
GRANT USAGE ON SCHEMA inverted TO regress_inverted;
GRANT SELECT ON t TO regress_inverted;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
ALTER INDEX t_ip SET (reveal_counts = on);
CREATE POLICY odd ON t USING (id % 2 = 1);
SET ROLE regress_inverted;
SELECT id FROM t WHERE v <#> :rare < 0 ORDER BY v <#> :rare LIMIT 10;
SELECT test_exact(replace('SELECT v <#> @ FROM t ORDER BY 1 LIMIT 100', '@', :'q'));
RESET ROLE;

--- Nulls, empty vectors, and other kinds of table and index

CREATE UNLOGGED TABLE u (id int, v sparsevec(5), dense vector(3));
CREATE INDEX u_ip ON u USING inverted (v);
CREATE INDEX u_graph ON u USING hnsw (v sparsevec_ip_ops);
INSERT INTO u VALUES (1, '{1:1}/5', '[1,0,0]'), (2, '{}/5', '[0,0,0]'), (3, NULL, NULL),
	(4, '{1:-1,5:2}/5', '[0,1,2]');
CREATE INDEX CONCURRENTLY u_cosine ON u USING inverted (v sparsevec_cosine_ops);
CREATE INDEX u_partial ON u USING inverted ((dense::sparsevec(3))) WHERE id > 1;
SET enable_seqscan = off;
SELECT id, v <#> '{1:1}/5' FROM u ORDER BY 2 LIMIT 3;
-- the exact index wins against the graph
SELECT index FROM last_scan;
SELECT id, v <=> '{1:1}/5' FROM u ORDER BY 2 LIMIT 2;
SELECT id, v <=> '{1:1}/5' FROM u WHERE id > 0 ORDER BY 2 LIMIT 4;
SELECT id FROM u WHERE id > 1 ORDER BY dense::sparsevec(3) <#> '{3:1}/3' LIMIT 2;
SELECT index FROM last_scan;
SELECT index, c.index_rows, reindex, advice, s.details -> 'lacks_nulls' AS lacks_nulls,
		s.details -> 'lacks_zeros' AS lacks_zeros
	FROM hnswc_indexes() s, hnswc_check(index, true) c WHERE table_name = 'u'::regclass;
CREATE TEMP TABLE own AS SELECT * FROM source WHERE id <= 100;
CREATE INDEX own_ip ON own USING inverted (v);
INSERT INTO own TABLE source;
SELECT test_exact(replace('SELECT v <#> @ FROM own ORDER BY 1 LIMIT 100', '@', :'q'));
DROP TABLE own;

--- Bad input

SELECT id FROM u ORDER BY v <#> '{1:1}/6' LIMIT 1;
UPDATE pg_attribute SET atttypmod = -1 WHERE attname = 'v' AND (attrelid = 'u'::regclass
	OR attrelid IN (SELECT indexrelid FROM pg_index WHERE indrelid = 'u'::regclass));
INSERT INTO u VALUES (5, '{6:1}/6');
RESET enable_seqscan;
CREATE INDEX ON u USING inverted (v);
CREATE INDEX ON u USING inverted (dense);
CREATE INDEX ON t USING inverted (v sparsevec_l2_ops);
CREATE INDEX ON t USING inverted (v) INCLUDE (g);
CREATE INDEX ON t USING inverted (v) WITH (bits = 4);
ALTER INDEX t_ip SET (ef_search = 10);
CREATE OPERATOR CLASS test_l2_ops FOR TYPE sparsevec USING inverted AS
	OPERATOR 1 <-> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_l2_support(internal);
CREATE INDEX ON t USING inverted (v test_l2_ops);

--- The functions for indexes

SELECT beam_width, recall FROM hnswc_recall('t_ip', sample => 5);
SELECT beam_width, recall FROM hnswc_recall('t_cosine', ARRAY[:q]);
SELECT * FROM hnswc_recall('t_ip', beam_widths => '{10}');
SELECT * FROM hnswc_calibrate('t_ip');
VACUUM t;
SELECT kind, format_version, beam_width, reindex, advice,
	hnswc_prewarm('t_ip') * 8192 = memory_bytes AS prewarms_all,
	hnswc_prewarm('t_ip', 'upper') < 10 AS prewarms_roots FROM hnswc_stats('t_ip', true);
SELECT pg_size_pretty(bytes), memory_bytes = bytes, maintenance_work_mem, temporary_bytes, details
	FROM hnswc_estimate(1000000, 34, 'sparsevec_ip_ops', method => 'inverted');
SELECT bytes FROM hnswc_estimate(0, 1, 'sparsevec_cosine_ops', method => 'inverted');
SELECT bytes FROM hnswc_estimate(10, 30522, 'sparsevec_ip_ops', method => 'inverted');
SELECT bytes FROM hnswc_estimate(10, 10, 'sparsevec_ip_ops', '{m=4}', 'inverted');

SET client_min_messages = warning;
DROP SCHEMA inverted CASCADE;
DROP ROLE regress_inverted;
