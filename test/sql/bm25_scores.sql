-- The operator <#> returns the negative BM25 score, and an inverted index returns the same results.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set test_sparse :srcdir '/include/test_sparse.sql'
SET client_min_messages = warning;
CREATE SCHEMA bm25_scores;
SET search_path = bm25_scores, public;
\i :test_sparse
\set ECHO all
SET max_parallel_workers_per_gather = 0;

-- Returns n words, the same for the same arguments. Low numbers are frequent.
CREATE FUNCTION some_words(seed int, n int) RETURNS text IMMUTABLE PARALLEL SAFE
RETURN (SELECT coalesce(string_agg(
		'w' || floor(300 * ((hashint8(seed * 1000::int8 + i) & 65535) / 65536::float8) ^ 3),
		' '), '')
	FROM generate_series(1, n) i);

CREATE TABLE t (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id % 100) STORED,
	title text, body text,
	plain tsvector GENERATED ALWAYS AS (to_tsvector('simple', body)) STORED,
	labeled tsvector GENERATED ALWAYS AS (setweight(to_tsvector('simple', title), 'A')
		|| setweight(to_tsvector('simple', body), CASE id % 3 WHEN 0 THEN 'B' WHEN 1 THEN 'C'
			ELSE 'D' END::"char")) STORED) WITH (autovacuum_enabled = off);
CREATE INDEX ON t (g);
CREATE INDEX t_plain ON t USING inverted (plain);
CREATE INDEX t_labeled ON t USING inverted (labeled tsvector_bm25_ops);
CREATE INDEX t_stripped ON t USING inverted (strip(to_tsvector('simple', title)));
CREATE INDEX t_keyed ON t USING inverted ((id % 4), labeled);
CREATE VIEW indexes (index, expression, keys) AS VALUES ('t_plain'::regclass, 'plain', 'true'),
	('t_labeled', 'labeled', 'true'),
	('t_stripped', $$strip(to_tsvector('simple', title))$$, 'true'),
	('t_keyed', 'labeled', 'id % 4 IN (1, 3)');
-- A last word with an asterisk is a whole word and a prefix.
CREATE FUNCTION weigh(index regclass, query text, k1 float8, b float8) RETURNS bm25_weights STABLE
RETURN bm25_prefix_query(index, 'simple', replace(query || ' ', '* ', ''), k1, b);
CREATE VIEW queries (query, k1, b) AS VALUES ('w0', 1.2::float8, 0.75::float8),
	('w1 w7 w1 w1', 1.2, 0.75), ('w3 w50 w299 unknown', 0.4, 1), ('w2 w9', 0, 0.5),
	(some_words(-1, 60), 3, 0), ('unknown', 1.2, 0.75), ('w*', 1.2, 0.75),
	('w25 w3 w25*', 1.2, 0.75), ('w0 w1*', 2, 1), ('w7 x*', 1.2, 0.75);

-- The formula, computed from the rows. Returns the greatest relative error of the operator.
CREATE FUNCTION score_error(index regclass, expression text, query text, k1 float8, b float8)
RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE
	result float8;
BEGIN
	EXECUTE format($sql$
		WITH docs AS MATERIALIZED (SELECT id, %s AS words FROM t WHERE body IS NOT NULL),
		lexemes AS (
			SELECT id, lexeme, count(*) AS npositions,
				sum(CASE label WHEN 'A' THEN 10 WHEN 'B' THEN 4 WHEN 'C' THEN 2 ELSE 1 END) AS f
			FROM docs, unnest(words), unnest(coalesce(weights, '{D}')) label GROUP BY 1, 2),
		totals AS (SELECT (SELECT count(*) FROM docs)::float8 AS nrows, sum(f)::float8 AS length,
			sum(f)::float8 / sum(npositions) AS mean_weight FROM lexemes),
		terms AS (
			SELECT id, term, place, sum(f) AS f, count(*) AS nwords
			FROM string_to_table(regexp_replace($2, '(\w+)\*', '\1 \1*'), ' ')
				WITH ORDINALITY q (term, place)
				JOIN lexemes ON lexeme LIKE replace(term, '*', '%%') GROUP BY 1, 2, 3),
		matches AS (
			SELECT id, f, least(sum(nwords) OVER (PARTITION BY place), nrows)::float8 AS n,
				own_length
			FROM terms JOIN (SELECT id, sum(f)::float8 AS own_length FROM lexemes GROUP BY id) l
				USING (id), totals),
		scores AS (
			SELECT id, sum(ln(1 + (nrows - n + 0.5) / (n + 0.5)) * f / mean_weight * ($3 + 1) /
				(f / mean_weight + $3 * (1 - $4 + $4 * own_length * nrows / length))) AS score
			FROM matches, totals GROUP BY id)
		SELECT max(abs((words <#> (SELECT weigh($1, $2, $3, $4))) + coalesce(score, 0))
			/ coalesce(score, 1e-30))
		FROM docs LEFT JOIN scores USING (id)$sql$, expression)
	INTO result USING index, query, k1, b;
	RETURN result;
END $$;
CREATE VIEW scores_are_right AS SELECT index, max(error) < 1e-6 AS is_right
	FROM indexes, queries, score_error(index, expression, query, k1, b) error GROUP BY 1 ORDER BY 1;

-- With LIMIT 900, a scan reaches the rows that have no word of the query.
CREATE VIEW all_exact AS SELECT result, count(*) FROM indexes, queries,
	format('%s <#> weigh(%L, %L, %s, %s)', expression, index, query, k1, b) score,
	LATERAL (VALUES ('true', 10), ('body IS NOT NULL', 900), ('g = 7', 5), (score || ' < 0', 900))
		forms (filter, k),
	test_exact(format('SELECT %s FROM t WHERE %s AND %s ORDER BY 1 LIMIT %s', score, keys, filter,
		k)) result
	GROUP BY 1;
CREATE VIEW state AS SELECT index, c.index_rows, s.details -> 'segments' AS segments,
		(s.details -> 'pending')::int > 0 AS has_pending
	FROM indexes, hnswc_stats(index) s, hnswc_check(index, true) c;

-- empty
SELECT bm25_query('t_plain', 'simple', 'w1 w2 w1');
TABLE all_exact;
-- filled by inserts; some texts are empty, and some are null
INSERT INTO t (id, title, body) SELECT id, some_words(-id, id % 5), some_words(id, id % 40)
	FROM generate_series(1, 1000) id UNION ALL VALUES (0, NULL, NULL);
ANALYZE t;
TABLE state;
TABLE scores_are_right;
TABLE all_exact;
-- with removed rows
DELETE FROM t WHERE id % 50 = 1 AND id < 500;
VACUUM t;
TABLE all_exact;
-- after VACUUM has rewritten the segments, the statistics are exact again
DELETE FROM t WHERE id % 3 = 1;
VACUUM t;
TABLE state;
TABLE scores_are_right;
-- built by several processes
SET min_parallel_table_scan_size = 0;
ALTER TABLE t SET (parallel_workers = 2);
REINDEX TABLE t;
TABLE scores_are_right;
TABLE all_exact;
SELECT index, index_rows FROM state;
-- Under a policy, the formula and the index both count only the rows with its keys.
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE POLICY odd ON t USING (id % 4 IN (1, 3));
SET ROLE pg_read_all_data;
TABLE scores_are_right;
RESET ROLE;

-- A scan with "< 0" ends after the last match, although the query is called twice.
SET enable_seqscan = off;
SELECT count(*) < 30 AS is_rare FROM (SELECT FROM t
	WHERE plain <#> bm25_query('t_plain', 'simple', 'w299') < 0
	ORDER BY plain <#> bm25_query('t_plain', 'simple', 'w299') LIMIT 100) found;
SELECT index, details FROM hnswc_last_scan();
RESET enable_seqscan;

-- One label throughout gives the scores of a table without labels.
CREATE TABLE bold AS SELECT id, setweight(plain, 'A') AS words FROM t;
CREATE INDEX ON bold USING inverted (words);
SELECT max(abs((words <#> bm25_query('bold', 'simple', 'w1 w4'))
		- (plain <#> bm25_query('t_plain', 'simple', 'w1 w4')))) < 1e-6 AS same
	FROM bold JOIN t USING (id);

-- hnswc_recall() needs queries, and hnswc_estimate() takes the distinct lexemes of a row.
SELECT recall FROM hnswc_recall('t_plain');
SELECT recall FROM hnswc_recall('t_plain', ARRAY(SELECT plain FROM t LIMIT 1));
SELECT recall FROM hnswc_recall('t_stripped',
	ARRAY(SELECT bm25_query('t_stripped', 'simple', query) FROM queries));
SELECT details -> 'type' AS type, details ? 'dims' AS has_dims FROM hnswc_stats('t_plain');
SELECT e.bytes / pg_relation_size('bold_words_idx')::float8 BETWEEN 0.7 AND 1.7 AS is_near
	FROM (SELECT count(words), avg(length(words))::int FROM bold) b,
		hnswc_estimate(count, avg, 'tsvector_bm25_ops', '{}', 'inverted') e;

-- Lexemes with the same hash are different words, in rows and in queries.
SELECT min(word) AS one, max(word) AS other
	FROM (SELECT 'w' || generate_series(1000, 150000) AS word) words
	GROUP BY (hashtext(word) & 4294967295) % 2147483647 HAVING count(*) = 2 ORDER BY 1 LIMIT 1 \gset
SELECT bm25_query('bold', 'simple', :'one' || ' ' || :'other')::text
		= bm25_query('bold', 'simple', :'one' || ' ' || :'one')::text AS in_query,
	to_tsvector('simple', :'one' || ' ' || :'other') <#> query
		= to_tsvector('simple', :'one' || ' ' || :'one') <#> query AS in_row
	FROM bm25_query('bold', 'simple', :'other') query;

-- The limits. All 200,000 lexemes of a row match. Lengths above 65,535 count as that number.
CREATE TABLE lexemes AS SELECT a || b || c AS lexeme
	FROM (SELECT chr(generate_series(62, 91)) UNION ALL SELECT chr(generate_series(93, 122))) x (a),
		LATERAL (SELECT chr(generate_series(62, 91)) UNION ALL SELECT chr(generate_series(93, 122)))
			y (b),
		LATERAL (SELECT chr(generate_series(62, 91)) UNION ALL SELECT chr(generate_series(93, 122)))
			z (c)
	LIMIT 199999;
CREATE TABLE long (id int, words tsvector);
CREATE INDEX ON long USING inverted (words);
INSERT INTO long VALUES (1, array_to_tsvector(ARRAY(TABLE lexemes)) || 'frequent:1,2'),
	(2, (SELECT string_agg(format('w%s:%sA', i, array_to_string(positions, 'A,')), ' ')::tsvector
		FROM generate_series(1, 30) i,
			(SELECT ARRAY(SELECT generate_series(1, 256))) p (positions))),
	(3, 'frequent w1'), (4, '');
SELECT id, length(words) FROM long;
SELECT bm25_query('long', 'simple', 'frequent w1');
-- With k1 = 0, each matching word adds its weight.
CREATE TABLE long_queries AS SELECT 1 AS id, format('k1=0 b=0 mean_length=1 mean_weight=1 %s',
		string_agg(format('%L:1', lexeme), ' '))::bm25_weights AS query FROM lexemes
	UNION ALL SELECT 2, $$k1=0 b=0 mean_length=1 mean_weight=1 'frequent':1$$
	UNION ALL SELECT 3, $$k1=1 b=1 mean_length=65535 mean_weight=1 'w1':2561$$;
SELECT q.id AS query, l.id AS row, round((words <#> query)::numeric, 2) AS distance
	FROM long_queries q, long l WHERE l.id <= 2 ORDER BY 1, 2;
CREATE VIEW long_exact AS SELECT test_exact(format(
		'SELECT words <#> (SELECT query FROM long_queries WHERE id = %s)
		FROM long ORDER BY 1 LIMIT 4',
		id)), (SELECT index_rows FROM hnswc_check('long_words_idx', true)) FROM long_queries;
TABLE long_exact;
REINDEX TABLE long;
TABLE long_exact;

-- No valid constants or weights give an infinite score, or 0 for a match.
SELECT bool_and(distance < 0 AND distance > '-Infinity')
	FROM unnest('{0,1e-300,1.7e308}'::text[]) k1, unnest('{0,1e-300,1}'::text[]) b,
		unnest('{1e-20,1e20}'::text[]) length, unnest('{1e-45,3.4e38}'::text[]) weight, long,
		LATERAL (SELECT words <#> format($$k1=%s b=%s mean_length=%s mean_weight=10 'w1':%s$$,
			k1, b, length, weight)::bm25_weights) d (distance)
	WHERE id IN (2, 3);

DROP SCHEMA bm25_scores CASCADE;
