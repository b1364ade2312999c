-- Inverted indexes with dictionaries return the same distances as the query without an index: for
-- any words, for prefixes, and with key columns.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set test_sparse :srcdir '/include/test_sparse.sql'
SET client_min_messages = warning;
CREATE SCHEMA dictionary;
SET search_path = dictionary, public;
\i :test_sparse
\set ECHO all
SET max_parallel_workers_per_gather = 0;

CREATE FUNCTION weights(words text) RETURNS bm25_weights LANGUAGE sql IMMUTABLE
RETURN ('k1=1.2 b=0.75 mean_length=9 mean_weight=1 ' || words)::bm25_weights;
-- Returns about n words of one to five letters a to d, so that many begin with each other.
CREATE FUNCTION text_of(seed int, n int) RETURNS tsvector LANGUAGE sql IMMUTABLE
RETURN (SELECT coalesce(string_agg(format('%s:%s%s', translate(left(hash, 1 + ascii(hash) % 5),
			'0123456789abcdef', 'abcdabcdabcdabcd'), i, chr(65 + i % 4)), ' '), '')::tsvector
	FROM generate_series(1, n) i, md5(seed || ' ' || i) hash);

--- Key columns

-- Some keys are null, some values are null or empty, and the tenant 9 has only null values.
CREATE TABLE source AS SELECT id, nullif(id % 10, 0) AS tenant, 'tag ' || id % 3 AS tag,
		CASE WHEN id % 10 < 9 AND id % 13 > 0 THEN text_of(id, id % 17) END AS words,
		CASE WHEN id % 10 < 9 AND id % 13 > 0
			THEN test_sparse(id, id % 17, 'signed') END::sparsevec(1000000000) AS v
	FROM generate_series(1, 3000) id;
CREATE TABLE t (LIKE source) WITH (autovacuum_enabled = off);
CREATE INDEX t_words ON t USING inverted (tenant, words);
CREATE INDEX t_ip ON t USING inverted (tenant, v);
CREATE INDEX t_cosine ON t USING inverted (tenant, v sparsevec_cosine_ops);
CREATE TABLE u (LIKE source) WITH (autovacuum_enabled = off);
CREATE INDEX u_words ON u USING inverted (tag, tenant, words);
CREATE TABLE w (LIKE source) WITH (autovacuum_enabled = off);
CREATE INDEX w_words ON w USING inverted (words);

-- The last two have words that are also in the range of their prefix.
CREATE TABLE distances AS
	SELECT format('words <#> %L', weights(q)) AS distance FROM unnest(ARRAY['', $$'zz':1$$,
		$$'a':1 'abc':2 'dd':0.5$$, $$'ab'*:1$$, $$'e'*:1$$, $$'b':1 'ba':3 'd':1 'b'*:2$$,
		$$'cc':1 'ccd':1 'cc'*:0.1$$]) q
	UNION ALL SELECT format('v %s %L', op, test_sparse(-1, 9, 'signed'))
		FROM unnest('{<#>,<=>}'::text[]) op;
CREATE TABLE searches AS SELECT format('SELECT %s FROM %s ORDER BY 1 LIMIT %s', distance, rows, k)
	FROM distances, unnest('{5,700}'::int[]) k, unnest(ARRAY['t WHERE tenant = 3',
		't WHERE tenant IS NULL', 't WHERE tenant IN (8, 9, 11, 1)', 't WHERE tenant = 9',
		't WHERE tenant = 11', 't WHERE tenant = 4::int8 AND id % 7 > 2',
		$$u WHERE tag = 'tag 1' AND tenant = 2$$,
		$$u WHERE tag IN ('tag 0', 'tag 2', 'x') AND tenant IN (2, 5)$$,
		'w WHERE words IS NOT NULL']) rows
	WHERE distance ~ '^words' OR rows ~ '^t';
CREATE VIEW all_exact AS SELECT test_exact(format), count(*) FROM searches GROUP BY 1;
CREATE VIEW state AS SELECT index, format_version, s.index_rows, c.index_rows AS with_nulls,
		(s.details -> 'segments')::int > 0 AS has_segments,
		(s.details -> 'pending')::int > 0 AS has_pending
	FROM unnest('{t_words,t_ip,t_cosine,u_words,w_words}'::regclass[]) index, hnswc_stats(index) s,
		hnswc_check(index, true) c;
CREATE FUNCTION change(statement text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE replace(statement, '@', 't');
	EXECUTE replace(statement, '@', 'u');
	EXECUTE replace(statement, '@', 'w');
END $$;
-- The statistics of the whole table do not depend on key columns.
CREATE VIEW statistics AS SELECT count(DISTINCT q::text) AS results, min(q::text) AS weights
	FROM unnest('{t,u,w}'::regclass[]) source, bm25_query(source, 'simple', 'ab dd zz') q;

-- only pending rows
SELECT change('INSERT INTO @ SELECT * FROM source WHERE id <= 150');
TABLE state;
TABLE all_exact;
TABLE statistics;
-- filled by inserts
SELECT change('INSERT INTO @ SELECT * FROM source WHERE id > 150');
ANALYZE t, u, w;
TABLE state;
TABLE all_exact;
TABLE statistics;
-- after VACUUM, which removes all rows of a key
SELECT change('DELETE FROM @ WHERE id % 7 = 0 OR tenant = 1');
VACUUM t, u, w;
TABLE state;
TABLE all_exact;
TABLE statistics;
-- built by several processes, and with little memory
SET min_parallel_table_scan_size = 0;
REINDEX TABLE u;
RESET min_parallel_table_scan_size;
SET maintenance_work_mem = '1MB';
REINDEX TABLE t;
REINDEX TABLE w;
RESET maintenance_work_mem;
TABLE state;
TABLE all_exact;
TABLE statistics;

-- A null query has no order, but the same rows.
SELECT test_exact($$SELECT count(*), sum(id) FROM (SELECT id FROM t WHERE tenant IN (2, 9)
	ORDER BY words <#> (SELECT NULL::bm25_weights) LIMIT 5000) s$$);
-- Each search of a join has its own key.
SELECT test_exact(format($$SELECT g, d FROM generate_series(1, 10) g, LATERAL (
	SELECT words <#> %L AS d FROM t WHERE tenant = g ORDER BY 1 LIMIT 3) s$$, weights($$'ab':1$$)));
-- Rows without a value come from the index, not from reading the table.
BEGIN;
SET LOCAL enable_seqscan = off;
SELECT pg_stat_get_xact_numscans('t'::regclass) AS nscans \gset
SELECT count(*) FROM (SELECT FROM t WHERE tenant = 9 ORDER BY words <#> weights($$'a':1$$)
	LIMIT 1000) s;
SELECT pg_stat_get_xact_numscans('t'::regclass) - :nscans AS table_scans;
COMMIT;

--- Unusual words

-- The longest words differ in their first bytes, so their dictionary has many levels; or in their
-- last bytes. Others have bytes with the highest bit, and begin with each other.
CREATE TABLE odd (id int, tenant uuid DEFAULT 'ffffffff-ffff-ffff-ffff-ffffffffffff', word text,
	words tsvector GENERATED ALWAYS AS (array_to_tsvector(ARRAY[word, 'all'])) STORED);
CREATE INDEX odd_words ON odd USING inverted (words);
INSERT INTO odd (id, word) SELECT i, rpad(i::text, 2046, '.') FROM generate_series(1, 200) i
	UNION ALL SELECT i, lpad(i::text, 2046, '.') FROM generate_series(201, 400) i
	UNION ALL SELECT i, repeat('é', i - 400) FROM generate_series(401, 500) i;
CREATE VIEW odd_found AS SELECT count(*) AS searches, count(*) FILTER (WHERE found = id) AS found
	FROM odd, LATERAL (SELECT id AS found FROM odd o WHERE tenant = odd.tenant
		ORDER BY o.words <#> weights(format('%L:1', odd.word)) LIMIT 1) s;
CREATE VIEW odd_exact AS SELECT test_exact(format('SELECT words <#> %L FROM odd
		WHERE tenant = ''ffffffff-ffff-ffff-ffff-ffffffffffff'' ORDER BY 1 LIMIT 300', weights(q))),
		count(*)
	FROM unnest(ARRAY[$$'1'*:1$$, $$'..'*:1$$, $$'ééé'*:1$$, $$'':1 'all':1$$,
		format('%L:1 %1$L*:1', repeat('.', 5000))]) q GROUP BY 1;
SET enable_seqscan = off;
CREATE INDEX ON odd (id);
TABLE odd_found;
TABLE odd_exact;
SELECT heap_rows FROM hnswc_check('odd_words', true);
DROP INDEX odd_words;
CREATE INDEX odd_keys ON odd USING inverted (tenant, words);
TABLE odd_found;
TABLE odd_exact;
SELECT heap_rows FROM hnswc_check('odd_keys', true);
RESET enable_seqscan;

-- A row with 150,000 words is found by each of them. The frequency of a prefix
-- has the same limit as that of a word.
CREATE TABLE huge (id int, words tsvector);
CREATE INDEX huge_words ON huge USING inverted (words);
INSERT INTO huge SELECT 1, array_to_tsvector(array_agg('w' || to_hex(i)))
	FROM generate_series(1, 150000) i;
INSERT INTO huge VALUES (2, 'w1 x');
SELECT q, test_exact(format('SELECT id, words <#> %1$L FROM huge WHERE words <#> %1$L < 0
		ORDER BY 2 LIMIT 2', weights(q)))
	FROM unnest(ARRAY[$$'w1':1$$, $$'wffff':1 'w249f0':1$$, $$'w'*:1$$]) q;
SET maintenance_work_mem = '1MB';
REINDEX INDEX huge_words;
RESET maintenance_work_mem;
SELECT heap_rows FROM hnswc_check('huge_words', true);

--- Bad input

CREATE INDEX ON t USING inverted (words, tenant);
CREATE INDEX ON t USING inverted (tenant);
CREATE INDEX ON t USING inverted (words, v);
CREATE INDEX ON odd USING inverted (tenant, tenant, tenant, tenant, words);

--- A search reads nothing of other keys' words

CREATE TABLE tenants AS SELECT id, id % 20 AS tenant,
		text_of(id, 10) || CASE WHEN id % 20 > 0 THEN 'secret'::tsvector ELSE '' END AS words
	FROM generate_series(1, 20000) id;
CREATE INDEX ON tenants USING inverted (tenant, words);
ANALYZE tenants;
CREATE FUNCTION work(word text, OUT pages int8, OUT postings int8) LANGUAGE plpgsql
SET enable_seqscan = off SET search_path = dictionary, public AS $$
BEGIN
	pages := -pg_stat_get_xact_blocks_fetched('tenants_tenant_words_idx'::regclass);
	EXECUTE format('SELECT FROM tenants WHERE tenant = 0 AND words <#> %1$L < 0
		ORDER BY words <#> %1$L LIMIT 10', weights(word || ':1'));
	pages := pages + pg_stat_get_xact_blocks_fetched('tenants_tenant_words_idx'::regclass);
	postings := details['nodes'] FROM hnswc_last_scan();
END $$;
-- A session remembers its lookups, so each search gets a new one.
\c
SELECT dictionary.work($$'secret'$$) AS hidden \gset
\c
SELECT dictionary.work($$'secrez'$$) AS unknown \gset
\c
SELECT dictionary.work($$'sec'*$$) AS hidden_prefix \gset
\c
SELECT dictionary.work($$'sez'*$$) AS unknown_prefix \gset
SELECT :'hidden' ~ '^\([1-9]\d*,\d+\)$' AS is_counted, :'hidden' = :'unknown' AS word,
	:'hidden_prefix' = :'unknown_prefix' AS prefix;

SET client_min_messages = warning;
DROP SCHEMA dictionary CASCADE;
