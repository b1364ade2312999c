-- An inverted index answers words @@ query as a scan of the table does.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
\i :plan_of
\set noise :srcdir '/include/noise.sql'
\i :noise
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
SET jit = off;
SELECT setseed(0.15);
-- Words are w0 to w39, the low ones more common. Rows may be null, empty or stripped.
CREATE FUNCTION random_word() RETURNS text RETURN 'w' || floor(40 * random() ^ 3);
CREATE FUNCTION random_words(i int) RETURNS tsvector LANGUAGE sql AS $$
	SELECT CASE i % 50 WHEN 0 THEN NULL WHEN 1 THEN '' WHEN 2 THEN strip(words) ELSE words END
	FROM (SELECT string_agg(format('%s:%s%s', random_word(), n, CASE WHEN n < 3 THEN 'A' END), ' ')
		::tsvector FROM generate_series(1, 1 + i % 9) n) s (words) $$;
CREATE FUNCTION random_query(depth int) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	RETURN CASE
		WHEN depth = 0 THEN random_word() || ('{"","","",:*,:A}'::text[])[ceil(5 * random())]
		WHEN random() < 0.2 THEN format('!(%s)', random_query(depth - 1))
		ELSE format('(%s) %s (%s)', random_query(depth - 1),
			('{&,&,|,|,<->,<2>}'::text[])[ceil(6 * random())],
			random_query(floor(depth * random())::int)) END;
END $$;
CREATE TABLE queries AS SELECT random_query(i % 5)::tsquery AS q FROM generate_series(1, 70) i
	UNION ALL VALUES (''::tsquery), (NULL), ('!w0 <-> w1'), ('!nothing'), ('w:*');
CREATE TABLE t (id int, tenant int, words tsvector, v vector(16)) WITH (autovacuum_enabled = off);
INSERT INTO t SELECT i, i % 3, random_words(i), noise(i) FROM generate_series(1, 1500) i;
CREATE INDEX plain ON t USING inverted (words);
CREATE INDEX keyed ON t USING inverted (tenant, words);
-- further segments, pending rows, and dead rows
INSERT INTO t SELECT i, i % 3, random_words(i), noise(i) FROM generate_series(1501, 2500) i;
DELETE FROM t WHERE id % 7 = 0;
ANALYZE t;
CREATE TABLE copy AS TABLE t;
SELECT bm25_query('t', 'simple', 'w3 w17') AS weights \gset

-- Returns the number of queries with a wrong total or wrong scores, and the indexes that were used.
CREATE FUNCTION compare(filter text, weights bm25_weights) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	total text := 'SELECT count(*) || '' '' || coalesce(sum(id), 0) FROM %s WHERE %s';
	ranked text := 'SELECT ARRAY(SELECT words <#> %3$L FROM %1$s WHERE %2$s ORDER BY 1 LIMIT 40)';
	form text;
	wrong int;
	result text;
BEGIN
	FOREACH form IN ARRAY ARRAY[total, ranked] LOOP
		EXECUTE format('SELECT count(*) FROM queries WHERE (%s) <> (%s)',
			format(form, 't', filter, weights), format(form, 'copy', filter, weights)) INTO wrong;
		-- an OR scans its index twice, but only once in PostgreSQL 18
		SELECT concat_ws('; ', result, wrong || ' ' || coalesce(jsonb_agg(DISTINCT name), '[]'))
		INTO result FROM jsonb_path_query(
			plan_of(format('SELECT (%s) FROM queries LIMIT 1', format(form, 't', filter, weights))),
			'strict $.**."Index Name"') name;
	END LOOP;
	RETURN result;
END $$;
SET enable_seqscan = off;
SELECT filter, compare(filter, :'weights') FROM unnest(ARRAY['words @@ q', 'q @@ words',
	'words @@ q AND words @@ ''!w1''', 'words @@ q AND id % 2 = 0',
	'words @@ q AND tenant IN (1, 2)', 'words @@ q OR words @@ ''w30''',
	'words @@ ANY (ARRAY[q, ''w30'', NULL, ''''])', 'words @@ ANY (ARRAY[q]) AND tenant = 1',
	'words @@ ANY (CASE WHEN numnode(q) < 4 THEN (ARRAY[q])[1:numnode(q) - 1] END)',
	'words @@ ALL ((ARRAY[q, ''w3''])[1:numnode(q) - 1])']) filter;

-- The search ends with the last match, and a match without a ranking word comes last.
SELECT count(*), count(*) FILTER (WHERE score = 0) > 0,
	array_agg(score) = array_agg(score ORDER BY score)
FROM (SELECT words <#> :'weights' AS score FROM t WHERE words @@ 'w39' ORDER BY 1 LIMIT 100) s;
SELECT count(*) FROM copy WHERE words @@ 'w39';
SELECT strategy, table_rows FROM hnswc_last_scan();

-- The query is computed once, also if rows are tested for a phrase.
CREATE SEQUENCE calls;
CREATE FUNCTION counted() RETURNS tsquery STABLE LANGUAGE plpgsql AS $$
BEGIN
	PERFORM nextval('calls');
	RETURN 'w0 <-> w1';
END $$;
PREPARE phrase AS SELECT count(*) FROM
	(SELECT FROM t WHERE words @@ counted() ORDER BY words <#> :'weights' LIMIT 20) s;
EXECUTE phrase;
SELECT setval('calls', 1);
EXECUTE phrase;
SELECT currval('calls') - 1;

-- Long and deep queries need little memory, and no stack beyond PostgreSQL's own.
SELECT count(*) = (SELECT count(*) FROM copy WHERE words @@ q) FROM (VALUES
	((SELECT string_agg('w' || i + 30, ' | ') FROM generate_series(1, 10000) i)::tsquery),
	((SELECT string_agg(format('w%s %s (', i % 40, CASE i % 2 WHEN 0 THEN '&' ELSE '|' END), '')
		|| 'w1' || repeat(')', 1000) FROM generate_series(1, 1000) i)::tsquery)) v (q),
	t WHERE words @@ q GROUP BY q;

-- It is also the filter of a vector search.
RESET enable_seqscan;
CREATE INDEX ON t USING hnsw (v vector_l2_ops);
CREATE VIEW nearest WITH (security_invoker) AS SELECT
	ARRAY(SELECT id FROM t WHERE words @@ 'w20<->w0 | w39&w1' ORDER BY v <-> noise(0) LIMIT 5) =
	ARRAY(SELECT id FROM copy WHERE words @@ 'w20<->w0 | w39&w1' ORDER BY v <-> noise(0) LIMIT 5);
TABLE nearest;
SELECT strategy FROM hnswc_last_scan();

-- Under a policy that fixes the key, only that index is read.
CREATE ROLE regress_required;
GRANT SELECT ON t, copy, queries, nearest TO regress_required;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
ALTER TABLE copy ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON t USING (tenant = 1);
CREATE POLICY own ON copy USING (tenant = 1);
SET enable_seqscan = off;
SET ROLE regress_required;
SELECT compare('words @@ q', :'weights'), compare('q @@ words', :'weights');
SELECT compare('words @@ ANY (ARRAY[q, ''w30''])', :'weights');
TABLE nearest;
-- under any other policy, none is
RESET ROLE;
ALTER POLICY own ON t USING (id % 2 = 0);
ALTER POLICY own ON copy USING (id % 2 = 0);
SET ROLE regress_required;
SELECT compare('words @@ q', :'weights');
-- With reveal_counts, EXPLAIN shows how many hidden rows have the words, but not in which order.
RESET ROLE;
ALTER INDEX plain SET (reveal_counts = on);
INSERT INTO t SELECT 2 * i + 1, 0, 'first:1A second:2' FROM generate_series(1, 30) i;
SET ROLE regress_required;
SELECT compare('words @@ q', :'weights');
TABLE nearest;
SELECT count(DISTINCT jsonb_path_query_array(plan_of(format(form, query, :'weights')),
	'strict $.** ? (@.type() == "object").keyvalue() ? (@.key like_regex "^(Actual )?Rows").value'))
FROM unnest(ARRAY['SELECT FROM t WHERE words @@ %L',
		'SELECT FROM t WHERE words @@ %L ORDER BY words <#> %L LIMIT 10',
		'SELECT FROM t WHERE words @@ ANY (ARRAY[%L::tsquery]) ORDER BY words <#> %L LIMIT 10'
		]) form,
	unnest(ARRAY['first <-> second', 'second <-> first', 'first:A & second',
		'first:B & second']) query
GROUP BY form;
RESET ROLE;
TRUNCATE t;

-- A total accepts the forms of a threshold. Only those that no row with a score of 0 passes use it.
ALTER TABLE copy DISABLE ROW LEVEL SECURITY;
INSERT INTO t TABLE copy;
CREATE FUNCTION total(condition text, weights bm25_weights) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	query text := 'SELECT count(*) FROM %s WHERE ' ||
		replace(condition, '#', format('(words <#> %L)', weights));
	is_right bool;
BEGIN
	EXECUTE format('SELECT (%s) = (%s)', format(query, 't'), format(query, 'copy')) INTO is_right;
	RETURN concat_ws(', ', CASE WHEN is_right THEN 'right' ELSE 'WRONG' END,
		CASE WHEN plan_of(format(query, 't')) @? 'strict $.**."Index Name"' THEN 'index' END);
END $$;
SELECT condition, total(condition, :'weights') FROM unnest(ARRAY['# * -1 > 0', '-1 * # >= 0.5',
	'0 - # > 0', '# / -2 > 0', '1 - # > 1.5', '(-#)::real > 0', 'round((-#)::numeric, 2) > 0',
	'(0.1 - #)::real > 0.2', '# * -1 >= 0', '# * -1 < 1', '(0.1 - #)::real > 0.1',
	'coalesce(#, -1) < 0']) condition;

-- A query from a function in FROM reaches the index, so that no other row is read.
CREATE FUNCTION rare() RETURNS tsquery STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN 'rare'; END $$;
INSERT INTO t VALUES (-1, 1, 'rare');
SELECT jsonb_path_query_array(plan, 'strict $.**."Index Cond"')::text ~ '@@' AS applied,
	plan -> 'Actual Rows' = '1' AS found, rows_removed(plan)
FROM plan_of(format('SELECT id FROM t, rare() q WHERE words @@ q ORDER BY words <#> %L LIMIT 10',
	:'weights')) plan;
DROP FUNCTION rare;

-- In a search as you type, the typed word itself is favored, and a stop word loses its accents.
CREATE TABLE people AS SELECT name, to_tsvector('german', name) AS words
	FROM unnest(U&'{Ada Leeds,Bo Leeson,Cy Leeuwen,Mara Lee,Max F\00FCrst}'::text[]) name;
CREATE INDEX ON people USING inverted (words);
SELECT (SELECT split_part(name, ' ', 1) FROM people
	WHERE words <#> q < 0 ORDER BY words <#> q LIMIT 1)
FROM unnest(U&'{lee,f\00FCr}'::text[]) typed, bm25_prefix_query('people', 'german', typed) q;

DROP VIEW nearest;
DROP TABLE t, copy, queries, people;
DROP SEQUENCE calls;
DROP ROLE regress_required;
DROP FUNCTION random_word, random_words, random_query, compare, counted, total, plan_of, buffers,
	rows_removed, searched, noise;
