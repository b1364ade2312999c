-- Which index a query uses, pgvector's settings, and the functions for administrators.
\set ECHO none
\i test/include/test_vector.sql
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
CREATE TABLE items AS SELECT id, id % 50 AS tenant, id % 10 AS kind,
	test_vector(id, 16)::vector(16) AS v FROM generate_series(1, 5000) id;
CREATE INDEX their_graph ON items USING hnsw (v vector_cosine_ops) WITH (m = 4);
CREATE INDEX their_lists ON items USING ivfflat (v vector_cosine_ops);
CREATE INDEX their_l2 ON items USING ivfflat (v vector_l2_ops);
CREATE INDEX graph ON items USING hnswc (v vector_cosine_ops);
CREATE INDEX lists ON items USING hnswc_ivf (v vector_ip_ops) WITH (lists = 20);
CREATE INDEX keyed ON items USING hnswc (tenant, v vector_l1_ops);
CREATE INDEX some_l2 ON items USING hnswc (v vector_l2_ops) WHERE kind = 1;
CREATE INDEX halves ON items USING hnswc ((v::halfvec(16)) halfvec_l2_ops);
CREATE INDEX signs ON items USING hnswc ((binary_quantize(v)::bit(16)) bit_hamming_ops);
CREATE INDEX prefix ON items USING hnswc_ivf ((l2_normalize(subvector(v, 1, 8))::vector(8)));
CREATE INDEX ids ON items (id);
VACUUM ANALYZE items;
CREATE FUNCTION q() RETURNS vector IMMUTABLE RETURN test_vector(0, 16);
SET seq_page_cost = 100;

-- Returns the indexes in a search's plan, and whether it finds the five best values.
CREATE FUNCTION search(value text, rest text DEFAULT 'ORDER BY 1', OUT indexes text, OUT exact bool)
LANGUAGE plpgsql SET enable_indexscan = on AS $$
DECLARE
	query text := format('SELECT ARRAY(SELECT %s FROM items %s LIMIT 5)', value, rest);
	plan text;
	result float8[];
BEGIN
	EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan;
	SELECT string_agg(relname, ' ' ORDER BY relname) INTO indexes FROM pg_class
		WHERE relkind = 'i' AND strpos(plan, '"' || relname || '"') > 0;
	EXECUTE query INTO result;
	SET LOCAL enable_indexscan = off;
	EXECUTE query || ' = $1' INTO exact USING result;
END $$;

-- Ours replaces pgvector's indexes for the same distance and rows, and no others.
SELECT search('v <=> q()');
SELECT indexes FROM search('v <-> q()');
-- functions, filters, keys, expressions and ranking
SELECT search('1 - cosine_distance(q(), v)', 'ORDER BY 1 DESC');
SELECT search('inner_product(v, q())', 'ORDER BY 1 DESC');
SELECT search('l2_distance(v, q())', 'WHERE kind = 1 ORDER BY 1');
SELECT search('l1_distance(v, q())', 'WHERE tenant = 7 ORDER BY 1');
SELECT search('v <=> q()', 'WHERE kind = 3 ORDER BY 1');
SET hnswc.filtered_scan = force;
SELECT search('v <=> q()', 'WHERE id < 300 ORDER BY 1');
RESET hnswc.filtered_scan;
SELECT search('v::halfvec(16) <-> q()::halfvec');
SELECT search('binary_quantize(v)::bit(16) <~> binary_quantize(q())');
SELECT search('l2_normalize(subvector(v, 1, 8))::vector(8) <-> subvector(q(), 1, 8)');
SELECT search('(v <=> q()) * CASE WHEN kind = 7 THEN 0.5 ELSE 1 END');
SELECT search('min(v <=> q())', 'GROUP BY id / 3 ORDER BY 1');
SELECT v, mmr_rank(v, relevance, 0.5) OVER ()
FROM (VALUES ('[1,0]'::vector, 1), ('[1,0.01]', 0.9), ('[0,1]', 0.8)) s (v, relevance);
SELECT max_sim('{"[1,0]","[0,2]"}'::halfvec[], '{"[1,1]"}'::halfvec[]);

-- pgvector's settings apply if they are set, even to their defaults.
CREATE VIEW complete AS SELECT
	(SELECT count(*) = 20 FROM (SELECT FROM items WHERE id % 100 < 1 ORDER BY v <=> q() LIMIT 20) s)
		AS graph,
	(SELECT count(*) = 20 FROM (SELECT FROM items WHERE id % 100 < 1 ORDER BY v <#> q() LIMIT 20) s)
		AS lists;
TABLE complete;
SET hnsw.iterative_scan = off; TABLE complete;
SET hnsw.iterative_scan = relaxed_order; TABLE complete;
SET hnsw.max_scan_tuples = 10; TABLE complete;
RESET hnsw.iterative_scan; RESET hnsw.max_scan_tuples;
SET ivfflat.probes = 1; TABLE complete;
SET ivfflat.iterative_scan = off; TABLE complete;
SET ivfflat.probes = 20; TABLE complete;
RESET ivfflat.iterative_scan; SET ivfflat.probes = 1; SET ivfflat.max_probes = 1; TABLE complete;
RESET ivfflat.max_probes;
SELECT details['leaves_read']::int AS one_probe FROM search('v <#> q()'), hnswc_last_scan() \gset
RESET ivfflat.probes;
SELECT details['leaves_read']::int > :one_probe FROM search('v <#> q()'), hnswc_last_scan();
ALTER INDEX graph SET (ef_search = 77);
SELECT beam_width FROM search('v <=> q()'), hnswc_last_scan();
SET hnsw.ef_search = 40;
SELECT beam_width FROM search('v <=> q()'), hnswc_last_scan();
RESET hnsw.ef_search;

-- the functions for administrators
SELECT i, (hnswc_check(i, true)).heap_rows, (hnswc_stats(i, true)).index_rows, hnswc_prewarm(i) > 0,
	(SELECT max(recall) > 0.95 AND max(details['nodes']::float) > min(details['nodes']::float)
		FROM hnswc_recall(i, sample => 10, beam_widths => '{2,100}'))
FROM unnest('{graph,lists,prefix}'::regclass[]) i;
-- beam widths beyond the range of pgvector's setting
SELECT beam_width, recall FROM hnswc_recall('graph', sample => 5, beam_widths => '{5000}');
SELECT max(recall) FROM hnswc_calibrate('graph', sample => 20);
SELECT (hnswc_estimate(10000, 128)).bytes
	> (hnswc_estimate(10000, 128, method => 'hnswc_ivf')).bytes;
-- They refuse pgvector's indexes.
SELECT hnswc_check('their_graph');
SELECT hnswc_stats('their_lists');
SELECT hnswc_recall('their_graph');
SELECT hnswc_calibrate('their_graph');
SELECT hnswc_prewarm('their_lists');
SELECT hnswc_estimate(10000, 128, method => 'hnsw');

-- Key columns of hnswc_ivf replace pgvector's index only if the first one has a condition.
CREATE INDEX ranges ON items USING hnswc_ivf (tenant, id, v vector_l2_ops);
SELECT search('v <-> q()', 'WHERE tenant = 7 AND id > 1000 ORDER BY 1');
SELECT search('l2_distance(v, q())', 'WHERE tenant BETWEEN 3 AND 9 ORDER BY 1');
SELECT indexes FROM search('v <-> q()', 'WHERE id > 1000 ORDER BY 1');
SELECT heap_rows FROM hnswc_check('ranges', true);
DROP INDEX ranges;

-- If ours cannot serve a query, that keeps pgvector's index.
INSERT INTO items (id) VALUES (0);
SELECT indexes ~ '^their' FROM search('v <=> q()', 'WHERE v <=> q() < 0.3 OR kind = 1 ORDER BY 1');

-- The advice names an index of pgvector that one of ours replaces, as long as it exists.
SELECT index, substring(advice FROM 'Drop pgvector''s index \w+') FROM hnswc_indexes() ORDER BY 1;
DROP INDEX graph, their_lists;
SELECT count(*) FROM hnswc_indexes() WHERE advice ~ 'pgvector';
SELECT indexes FROM search('v <=> q()');
DROP FUNCTION test_vector CASCADE;
