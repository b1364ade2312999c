-- Searches with subqueries, thresholds and BRIN indexes read few rows and pages.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set plan_of :srcdir '/include/plan_of.sql'
\i :plan_of
\set ECHO all
\pset format unaligned
\pset tuples_only
SET client_min_messages = warning;
CREATE TABLE docs AS SELECT i AS id, i % 2 AS tenant, false AS flagged,
	('order n' || i % 2000)::tsvector AS words, ARRAY[i % 101, i % 103]::vector(2) AS v
	FROM generate_series(1, 20000) i;
ALTER TABLE docs ADD PRIMARY KEY (id);
CREATE INDEX ON docs USING inverted (words) WITH (reveal_counts);
CREATE INDEX ON docs USING hnsw (v vector_l2_ops) WITH (m = 8, ef_construction = 16);
CREATE TABLE settings AS SELECT 1 AS id, 3::float8 AS most;
VACUUM ANALYZE docs, settings;
SET max_parallel_workers_per_gather = 0;
SET jit = off;

-- A subquery with a LIMIT does not count as a scan of its whole table.
SELECT buffers(plan_of($$SELECT id FROM docs, bm25_query('docs', 'simple', 'n77') q
	WHERE id NOT IN (SELECT id FROM docs ORDER BY id DESC LIMIT 100) AND words <#> q < 0
	ORDER BY words <#> q LIMIT 5$$)) < 60;

-- A threshold with a subquery ends the scan, although no row passes another condition.
CREATE FUNCTION docs_query(query text) RETURNS bm25_weights STABLE SECURITY DEFINER
	RETURN bm25_query('docs', 'simple', query);
CREATE VIEW thresholds AS SELECT condition, rest, rows_removed(plan_of(format(
		'SELECT id FROM docs WHERE %s AND %s LIMIT 10', condition, rest))) < 500 AS ends
	FROM unnest(ARRAY['flagged', 'words @@ ''mistyped''']) condition, unnest(ARRAY[
		$$words <#> (SELECT docs_query('n7')) < 0 ORDER BY words <#> (SELECT docs_query('n7'))$$,
		$$v <-> '[9,9]' < (SELECT most FROM settings) ORDER BY v <-> '[9,9]'$$]) rest;
TABLE thresholds;
CREATE ROLE regress_member;
GRANT SELECT ON docs, settings, thresholds TO regress_member;
ALTER TABLE docs ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON docs USING (tenant = 1);
SET ROLE regress_member;
TABLE thresholds;
RESET ROLE;
-- But not at a row that a policy or a view hides.
ALTER POLICY own ON docs USING (flagged);
CREATE VIEW hiding WITH (security_barrier) AS
	SELECT id FROM docs WHERE flagged AND v <-> '[9,9]' < 3 ORDER BY v <-> '[9,9]' LIMIT 10;
GRANT SELECT ON hiding TO regress_member;
SET ROLE regress_member;
SELECT rows_removed(plan_of($$SELECT id FROM docs WHERE id % 2 = 0 AND v <-> '[9,9]' < 3
	ORDER BY v <-> '[9,9]' LIMIT 10$$)), rows_removed(plan_of('TABLE hiding'));
RESET ROLE;
-- A subquery with two rows is an error only if a row gets as far as the threshold.
INSERT INTO settings VALUES (2, 4);
SELECT id FROM docs WHERE flagged AND v <-> '[9,9]' < (SELECT most FROM settings)
	ORDER BY v <-> '[9,9]' LIMIT 10;
-- Different subqueries keep their own results.
SELECT id FROM docs WHERE words <#> (SELECT docs_query('n8')) < 0
	ORDER BY words <#> (SELECT docs_query('n7')), id LIMIT 1;
CREATE TABLE no_rows (v vector(2));
SELECT v FROM docs WHERE v <-> (TABLE no_rows UNION ALL SELECT '[50,50]'::vector LIMIT 1) < 0.5
ORDER BY v <-> (TABLE no_rows UNION ALL SELECT '[9,9]'::vector LIMIT 1) LIMIT 1;
DROP TABLE no_rows;

-- Nested searches take no exponential time. With 40 levels, that would be days.
CREATE FUNCTION nested(search text) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
	query text := 'SELECT 0';
	n int;
BEGIN
	FOR level IN 1..40 LOOP
		query := format(search, query, level);
	END LOOP;
	EXECUTE format('SELECT count(*) FROM (%s) s', query) INTO n;
	RETURN n;
END $$;
SELECT nested(search) FROM unnest(ARRAY[
	$$SELECT id FROM docs, bm25_query('docs', 'simple', 'n%2$s') q
		WHERE id NOT IN (%1$s) AND words <#> q < 0 ORDER BY words <#> q LIMIT 3$$,
	$$SELECT id FROM docs WHERE id < 9000 AND id NOT IN (%s) ORDER BY v <-> '[9,%s]' LIMIT 3$$,
	$$SELECT a.id FROM docs a JOIN docs b ON b.id = a.id + 1 WHERE b.tenant = 1
		AND a.id NOT IN (%s) ORDER BY a.v <-> '[9,%s]' LIMIT 3$$]) search;

-- A narrow range of a BRIN index is read like that of a btree, without a search of the graph.
ALTER TABLE docs DROP CONSTRAINT docs_pkey;
CREATE INDEX ON docs USING brin (id) WITH (pages_per_range = 4);
UPDATE docs SET flagged = true WHERE id > 19000 AND id % 100 = 0;
DELETE FROM docs WHERE id % 100 = 2;
ANALYZE docs;
SET hnswc.filtered_scan = force;
SELECT filter, plan ->> 'Strategy' AS strategy, buffers(plan) < 400 AS few_buffers
FROM unnest('{id > 19900,id BETWEEN 5000 AND 5100}'::text[]) filter,
	plan_of(format($$SELECT id FROM docs WHERE %s ORDER BY v <-> '[9,9]' LIMIT 10$$, filter)) top,
	jsonb_extract_path(top, 'Plans', '0') plan;
SELECT ARRAY(SELECT v <-> '[9,9]' FROM docs WHERE id > 19800 AND tenant = 0 ORDER BY 1 LIMIT 200) =
	ARRAY(SELECT (v <-> '[9,9]') + 0 * id FROM docs WHERE id > 19800 AND tenant = 0 ORDER BY 1);
DROP TABLE docs, settings CASCADE;
DROP VIEW thresholds;
DROP FUNCTION nested;
DROP ROLE regress_member;
DROP FUNCTION searched, rows_removed, buffers, plan_of;
