-- Scans show a row to a filter or an index expression only if PostgreSQL's own plans would.
SET client_min_messages = warning;
CREATE ROLE regress_searcher;
CREATE TABLE docs (id int, published bool, owner int, body text, v vector(2));
INSERT INTO docs SELECT i, i % 10 > 0, i / 10 % 50, CASE WHEN i % 10 > 0 THEN i::text
	ELSE 'SECRET' END,
	ARRAY[i % 61, i / 61] FROM generate_series(1, 1000) i;
CREATE INDEX docs_owner ON docs (owner);
CREATE TABLE sink (id int);
GRANT ALL ON docs, sink TO regress_searcher;
ALTER TABLE docs ENABLE ROW LEVEL SECURITY;
CREATE POLICY p ON docs USING (published);

-- Returns its second argument. Raises an error if the searcher passes a hidden row.
CREATE FUNCTION guard(body text, value anyelement) RETURNS anyelement
LANGUAGE plpgsql IMMUTABLE COST 0.001 AS $$
BEGIN
	IF body = 'SECRET' AND current_user = 'regress_searcher' THEN RAISE 'saw a hidden row'; END IF;
	RETURN value;
END $$;

-- Returns the numbers of rows of several searches with an index; negative if it was not used.
CREATE FUNCTION searches(definition text, element text) RETURNS int[] LANGUAGE plpgsql AS $$
DECLARE
	filter text;
	query text;
	plan json;
	n int;
	result int[];
BEGIN
	EXECUTE 'CREATE INDEX docs_idx ON docs USING ' || format(definition, element);
	ANALYZE docs;
	SET LOCAL ROLE regress_searcher;
	FOREACH filter IN ARRAY ARRAY['true', 'body::int < 4', 'owner = 7',
		'owner < 40 AND body::int < 4', 'random() < 2', 'random() < 2 AND body::int < 4',
		element || ' <-> ''[30,30]'' < 40']
	LOOP
		query := format('SELECT id FROM docs WHERE guard(body, true) AND %s
			ORDER BY %s <-> ''[30,30]'' LIMIT 10', filter, element);
		EXECUTE 'EXPLAIN (FORMAT json) ' || query INTO plan;
		EXECUTE format('SELECT count(*) FROM (%s) s', query) INTO n;
		EXECUTE format('WITH unread AS (INSERT INTO sink %s) SELECT', query);
		result := result || CASE WHEN plan::text ~ 'docs_idx' THEN n ELSE -n END;
	END LOOP;
	RESET ROLE;
	DROP INDEX docs_idx;
	RETURN result;
END $$;
SET enable_seqscan = off;
SET enable_sort = off;
SELECT kind, predicate, searches(kind || predicate, 'v') AS on_column,
	searches(kind || predicate, '(guard(body, v)::vector(2))') AS on_expression
FROM unnest(ARRAY['hnsw (%s vector_l2_ops)',
	'hnsw (%s vector_l2_ops) WITH (bits = 4, rerank = table)',
	'ivfflat (%s) WITH (bits = 4, lists = 10)']) kind,
	unnest(ARRAY['', ' WHERE published', ' WHERE guard(body, true)']) predicate;

-- a filtered scan evaluates an index's expression only for rows that pass its predicate
SET hnswc.filtered_scan = force;
CREATE INDEX docs_idx ON docs USING hnsw ((ARRAY[body::int]::vector(1)) vector_l2_ops)
	WHERE published;
SELECT id FROM docs WHERE published AND owner = 7
ORDER BY ARRAY[body::int]::vector(1) <-> '[0]' LIMIT 2;
-- and the same for the indexes of its bitmap
CREATE INDEX ON docs USING hnsw (v vector_l2_ops);
CREATE INDEX ON docs ((body::int)) WHERE published;
ANALYZE docs;
PREPARE numbers AS SELECT id FROM docs WHERE published AND body::int > 0
	ORDER BY v <-> '[10.1,-9]' LIMIT 2;
EXPLAIN (COSTS OFF) EXECUTE numbers;
EXECUTE numbers;
-- a search needs no privilege for the functions of a predicate
CREATE FUNCTION private(int) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN false; END';
REVOKE EXECUTE ON FUNCTION private FROM PUBLIC;
CREATE TABLE parts AS SELECT id, published, owner, v FROM docs;
CREATE INDEX ON parts USING hnsw (v vector_l2_ops) WITH (bits = 4, rerank = table)
	WHERE published OR private(id);
CREATE INDEX ON parts (owner);
ANALYZE parts;
GRANT SELECT ON parts TO regress_searcher;
SET ROLE regress_searcher;
SELECT id FROM parts WHERE published ORDER BY v <-> '[1,0]' LIMIT 1;
SELECT id FROM parts WHERE published AND owner = 7 ORDER BY v <-> '[10,1]' LIMIT 1;
RESET ROLE;
DROP TABLE parts;
DROP FUNCTION private;
-- EXPLAIN shows a scan's counters only to a user who may read all rows
CREATE FUNCTION explained(OUT is_filtered bool, OUT has_counters bool) LANGUAGE plpgsql AS $$
DECLARE
	plan text;
BEGIN
	EXECUTE 'EXPLAIN (ANALYZE, FORMAT json) SELECT FROM docs WHERE owner = 7
		ORDER BY v <-> ''[0,0]'' LIMIT 1' INTO plan;
	SELECT plan ~ 'Filtered Vector Scan', plan ~ 'Nodes Visited' INTO is_filtered, has_counters;
END $$;
SELECT explained();
SET ROLE regress_searcher;
SELECT explained();
RESET ROLE;
RESET hnswc.filtered_scan;

-- The query's conditions are not copied into the branches of a security barrier view. Without the
-- ORDER BY, PostgreSQL itself would copy them.
CREATE VIEW halves WITH (security_barrier) AS
	SELECT * FROM docs WHERE body <> 'SECRET' AND id <= 500
	UNION ALL SELECT * FROM docs WHERE body <> 'SECRET' AND id > 500 ORDER BY id;
GRANT SELECT ON halves TO regress_searcher;
SET ROLE regress_searcher;
SELECT id FROM halves WHERE guard(body, true) ORDER BY v <-> '[10.1,0]' LIMIT 1;
RESET ROLE;
DROP VIEW halves;

-- A scan of the table tests cheap built-in conditions also for rows beyond a limit of the distance,
-- but neither user code nor hidden rows. A text without words is shown in a notice.
CREATE TABLE texts AS SELECT CASE WHEN i < 2000 THEN 'word' ELSE '' END AS body,
	ARRAY[i]::vector(1) AS v FROM generate_series(1, 2000) i;
CREATE INDEX ON texts USING hnsw (v vector_l2_ops);
ANALYZE texts;
CREATE FUNCTION words(text) RETURNS tsquery LANGUAGE plpgsql IMMUTABLE COST 2
	AS $$ BEGIN RETURN $1::tsquery; END $$;
CREATE POLICY near ON texts USING (v <-> '[0]' < 1500);
ALTER TABLE texts ENABLE ROW LEVEL SECURITY;
GRANT SELECT ON texts TO regress_searcher;
SET client_min_messages = notice;
\set nearest 'ORDER BY v <-> ''[0]'' LIMIT 10'
SELECT FROM texts WHERE v <-> '[0]' < 1500 AND body::tsquery = 'a' :nearest;
SELECT FROM texts WHERE v <-> '[0]' < 1500 AND words(body) = 'a' :nearest;
SET ROLE regress_searcher;
SELECT FROM texts WHERE body::tsquery = 'a' :nearest;
RESET ROLE;
SET client_min_messages = warning;
DROP TABLE texts;
DROP FUNCTION words;

-- A limit of the distance acts only on rows that the user may see. Tenant 9 is hidden.
CREATE TABLE notes AS SELECT CASE WHEN i <= 5 THEN 9 ELSE 1 END AS tenant, ARRAY[i]::vector(1) AS v
	FROM generate_series(1, 1000) i;
CREATE INDEX notes_idx ON notes USING hnsw (tenant, v vector_l2_ops);
ANALYZE notes;
GRANT SELECT ON notes TO regress_searcher;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
CREATE POLICY p ON notes USING (tenant IN (SELECT generate_series(1, 2)));
CREATE FUNCTION fail() RETURNS float8 LANGUAGE plpgsql STABLE AS $$
BEGIN
	RAISE 'the limit was evaluated';
END $$;
-- Returns the numbers of rows that a search returns and that its filter removes.
CREATE FUNCTION removed(tenants text, bound text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE format('EXPLAIN (ANALYZE, FORMAT json) SELECT FROM notes WHERE tenant IN (%s)
		AND v <-> ''[0]'' < %s ORDER BY v <-> ''[0]'' LIMIT 10', tenants, bound) INTO plan;
	RETURN concat((plan #>> '{0,Plan,Actual Rows}')::numeric::int, ' ',
		substring(plan::text FROM '"Rows Removed by Filter": (\d+)'));
END $$;
SET ROLE regress_searcher;
SELECT bound, removed('9', bound) AS hidden, removed('1, 9', bound) AS both
	FROM unnest('{0.5,2.5,5.5,7.5}'::text[]) bound;
SELECT removed('9', '(SELECT fail())');
-- the counters would tell how many hidden rows a scan has passed
SELECT index, strategy, details['nodes']::int AS nodes, returned, blocks_hit FROM hnswc_last_scan();
SELECT recall, details['nodes']::float AS nodes
	FROM hnswc_recall('notes_idx', sample => 1, beam_widths => '{40}');
RESET ROLE;
-- a policy on the key column keeps the scan out of other graphs
ALTER POLICY p ON notes USING (tenant = ANY (ARRAY(SELECT generate_series(1, 2))));
SET ROLE regress_searcher;
SELECT removed('9', '5.5') AS hidden, removed('1, 9', '7.5') AS both;
RESET ROLE;
-- a user who may read all rows gets the counters, also of a partition
CREATE TABLE all_notes (LIKE notes) PARTITION BY LIST (tenant);
ALTER TABLE all_notes ATTACH PARTITION notes DEFAULT;
GRANT SELECT ON all_notes TO regress_searcher;
SET ROLE regress_searcher;
SELECT removed('1', '7.5');
SELECT returned FROM hnswc_last_scan();
RESET ROLE;
DROP TABLE docs, sink, all_notes;
DROP FUNCTION explained, fail, removed;
DROP FUNCTION guard, searches;
DROP ROLE regress_searcher;
