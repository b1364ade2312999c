-- The forms of query that have to stay fast: those of README.md and docs/QUERIES.md, joins with one
-- row, and the searches of frameworks. Each runs with each kind of index, in a custom and a generic
-- plan. Its line in the result tells whether it used its vector index, and whether it read at most
-- the stated share of the table's rows. Other tests check the rows that are returned.
\set ECHO none
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
SET client_min_messages = warning;
CREATE SCHEMA query_forms;
SET search_path = query_forms, public;
SET max_parallel_workers_per_gather = 0;
SET max_parallel_maintenance_workers = 0;
SET jit = off;

-- A kind of index gets columns of its `type`, and its `operator` in place of <=>. Indexes and forms
-- whose text matches `lacks` are left out for it, and so are the forms for these indexes.
-- `row_value` and `query_value` compute a row's value and a query from the columns id and v.
CREATE TABLE kinds (method text, type text, operator text, class text, options text, lacks text,
	query_type text, row_value text DEFAULT 'v', query_value text DEFAULT 'v', name text);
INSERT INTO kinds VALUES
	('hnsw', 'vector', '<=>', 'vector_cosine_ops', 'WITH (ef_construction = 32)', 'INCLUDE|tokens'),
	('ivfflat', 'vector', '<=>', 'vector_cosine_ops', '', '\(tenant, v|l1_ops|jaccard|\mrank <='),
	('inverted', 'sparsevec', '<=>', 'sparsevec_cosine_ops', 'WITH (reveal_counts)',
		'INCLUDE|tokens|(vector|bit|halfvec)_\w+_ops|avg\(|embed\(');
UPDATE kinds SET name = method, query_type = type, type = type || '(8)', lacks = lacks || '|bm25';
-- With BM25, a row of items is not a query, and distances are negative.
INSERT INTO kinds VALUES
	('inverted', 'tsvector', '<#>', 'tsvector_bm25_ops', 'WITH (reveal_counts)',
		'INCLUDE|tokens|(vector|bit|halfvec)_\w+_ops|avg\(|embed\(|mmr_rank'
			'|cosine_distance|SELECT v FROM items|items q|sqrt|ln\(|l2_normalize',
		'bm25_weights', $$to_tsvector('simple', text_of(id))$$,
		$$bm25_query('sample', 'simple', text_of(id))$$, 'bm25');

-- In a definition, %1$s is the kind's operator class, and %2$s its options.
CREATE TABLE indexes (name text, relation regclass, definition text);

-- In a statement, "..." stands for ORDER BY v <=> $1 LIMIT 10. The parameters are:
--   $1 the vector to search for    $2 7    $3 10    $4 the distance of the 40th row    $5 null
CREATE TABLE forms (number serial, name text UNIQUE, share numeric, statement text,
	index text DEFAULT 'main', settings text);

CREATE TABLE documents (id int PRIMARY KEY, is_public bool, pinned bool, age_days int,
	importance real NOT NULL CHECK (importance BETWEEN 0 AND 1));
INSERT INTO documents SELECT i, i % 100 = 0, i % 50 = 0, i % 365, i % 13 / 13.0
	FROM generate_series(0, 1000) i;
-- Person 7 may see 1 % of the documents, and person 10 nearly all.
CREATE TABLE readers (person int, document int, PRIMARY KEY (person, document));
INSERT INTO readers SELECT person, id FROM documents, generate_series(1, 10) person
	WHERE CASE person WHEN 10 THEN id % 20 > 0 ELSE id % 100 = person END;
CREATE INDEX ON readers (document);
CREATE TABLE settings (id int PRIMARY KEY, most float8);
CREATE TABLE vectors AS SELECT id, test_vector(id, 8) AS v FROM generate_series(0, 10000) id;
-- About eight words, of which the short ones are frequent.
CREATE FUNCTION text_of(id int) RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE
	RETURN translate(md5(id::text), '0123456789', '        gh');
CREATE TABLE sample AS SELECT to_tsvector('simple', text_of(id)) FROM generate_series(1, 300) id;
CREATE INDEX ON sample USING inverted (to_tsvector);

-- These are volatile, like all functions that are not declared otherwise.
CREATE FUNCTION may_see(id int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN id % 2 = 0; END';
CREATE FUNCTION embed(words text) RETURNS vector LANGUAGE plpgsql
	AS 'BEGIN RETURN test_vector(0, 8); END';
CREATE FUNCTION encode_query(v anyelement) RETURNS anyelement LANGUAGE plpgsql STABLE
	AS 'BEGIN RETURN v; END';

CREATE TABLE items (id int PRIMARY KEY, category int, owner int, document int REFERENCES documents,
	title text, tags int[], meta jsonb, metadata json, v vector(8));
INSERT INTO items SELECT id, id % 10, id % 199, id / 10, 'item ' || id, ARRAY[id % 50, id % 7 + 50],
	meta, meta::json, v
	FROM vectors, jsonb_build_object('lang', 'en', 'owner', id % 199, 'topic', id % 40) meta
	WHERE id > 0;
CREATE INDEX ON items (category);
CREATE INDEX ON items USING hash (owner);
CREATE INDEX ON items (document);
CREATE INDEX ON items ((meta ->> 'topic'));
CREATE INDEX ON items USING gin (tags);
CREATE INDEX ON items USING gist (point(owner, 0));
CREATE INDEX ON items USING brin ((id / 50)) WITH (pages_per_range = 1);
CREATE INDEX ON items USING gin (to_tsvector('simple', title));
CREATE TABLE liked AS SELECT * FROM items WHERE id <= 10;
ALTER TABLE liked ADD PRIMARY KEY (id);
ALTER TABLE items ENABLE ROW LEVEL SECURITY;
CREATE POLICY by_reader ON items USING (document = ANY (ARRAY(
	SELECT document FROM readers WHERE person = current_setting('test.person')::int)));
ALTER TABLE documents ENABLE ROW LEVEL SECURITY;
CREATE POLICY recent ON documents USING (is_public OR age_days < 100);

-- A smaller table for the other indexes.
CREATE TABLE notes (id int, tenant int, shelf int, created date, v vector(8), bits bit(32),
	tokens vector(8)[]);
INSERT INTO notes SELECT id, id % 5, id % 2, date '2020-01-01' + id, v, hashint4(id)::bit(32),
	ARRAY[l2_normalize(v)] FROM vectors WHERE id BETWEEN 1 AND 2500;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
CREATE POLICY by_tenant ON notes USING (tenant = current_setting('test.tenant')::int);

INSERT INTO indexes VALUES
	('main', 'items', '(v %1$s) %2$s'),
	('euclidean', 'notes', '(v vector_l2_ops) %2$s'),
	('inner_product', 'notes', '(v vector_ip_ops) %2$s'),
	('taxicab', 'notes', '(v vector_l1_ops) %2$s'),
	('jaccard', 'notes', '(bits bit_jaccard_ops) %2$s'),
	('hamming', 'notes', '(bits bit_hamming_ops) %2$s'),
	('half', 'notes', '((v::halfvec(8)) halfvec_l2_ops) %2$s'),
	('prefix', 'notes', '((subvector(v, 1, 4)::vector(4)) vector_l2_ops) %2$s'),
	('partial', 'notes', '(v %1$s) %2$s WHERE shelf = 1'),
	('keyed', 'notes', '(tenant, v %1$s) %2$s'),
	('included', 'notes', '(v %1$s) INCLUDE (tenant, created)'),
	('arrays', 'notes', '(tokens)');

INSERT INTO forms (name, share, statement) VALUES
	-- forms of ORDER BY
	('distance', 0.05, $$SELECT id FROM items ...$$),
	('distance by its name', 0.05, $$SELECT id, v <=> $1 AS d FROM items ORDER BY d LIMIT $3$$),
	('distance function', 0.05, $$SELECT id FROM items ORDER BY cosine_distance(v, $1) LIMIT 10$$),
	('distance, then id', 0.05, $$SELECT id FROM items ORDER BY v <=> $1, id LIMIT 10$$),
	('similarity', 0.05, $$SELECT id, 1 - (v <=> $1) AS s FROM items ORDER BY s DESC LIMIT 10$$),
	('similarity, nulls last', 0.05,
		$$SELECT id FROM items ORDER BY 1 - (v <=> $1) DESC NULLS LAST LIMIT $3$$),
	('sqrt and power', 0.05, $$SELECT id FROM items ORDER BY power(sqrt(v <=> $1), 3) LIMIT 10$$),
	('exp and ln', 0.05, $$SELECT id FROM items ORDER BY exp(-ln(1 + (v <=> $1))) DESC LIMIT 10$$),
	('rounded', 0.05,
		$$SELECT id FROM items ORDER BY round((1 - (v <=> $1))::numeric, 4) DESC LIMIT 10$$),
	('greatest', 0.05, $$SELECT id FROM items ORDER BY greatest(1 - (v <=> $1), 0) DESC LIMIT 10$$),
	('coalesce', 0.05, $$SELECT id FROM items ORDER BY coalesce(v <=> $1, 2) LIMIT 10$$),
	('in an SQL function', 0.05, $$SELECT * FROM similar_items($1, $3)$$),
	('UNION ALL', 0.05, $$SELECT id FROM (SELECT id, v FROM items WHERE category < 5
		UNION ALL SELECT id, v FROM items WHERE category >= 5) u ...$$),

	-- the vector to search for
	('vector of a row', 0.05,
		$$SELECT id FROM items ORDER BY v <=> (SELECT v FROM items WHERE id = $2) LIMIT 10$$),
	('mean of rows', 0.05,
		$$SELECT id FROM items ORDER BY v <=> (SELECT avg(v) FROM liked) LIMIT 10$$),
	('many vectors by LATERAL', 0.05, $$SELECT q.id, found.id FROM liked q, LATERAL (
		SELECT id FROM items ORDER BY v <=> q.v LIMIT 3) found$$),
	('duplicates', 0.05, $$SELECT a.id, b.id FROM liked a, LATERAL (
		SELECT id, v <=> a.v AS distance FROM items ORDER BY distance LIMIT 10) b
		WHERE a.id < b.id AND distance < $4$$),

	-- BM25, with weights from the index that is searched
	('BM25', 0.05, $$SELECT id FROM items
		ORDER BY v <#> bm25_query('items', 'simple', text_of($2)) LIMIT 10$$),
	('BM25: only matching rows', 0.05, $$SELECT id FROM items
		WHERE v <#> bm25_query('items', 'simple', repeat('a', $2 - 3)) < 0
		ORDER BY v <#> bm25_query('items', 'simple', repeat('a', $2 - 3)) LIMIT 10$$),
	('BM25: score', 0.05, $$SELECT id, -(v <#> q) AS score
		FROM items, bm25_query('items', 'simple', text_of($2)) q ORDER BY score DESC LIMIT 10$$),

	-- joins with one row
	('one row: unique key', 0.05, $$SELECT i.id FROM items i JOIN items q ON i.id <> q.id
		WHERE q.id = $2 ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: same category', 0.05, $$SELECT i.id FROM items i JOIN liked q USING (category)
		WHERE q.id = $2 ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: LIMIT 1', 0.05, $$SELECT id FROM items i, (SELECT v FROM liked ORDER BY id LIMIT 1) q
		ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: <> ALL', 0.05, $$WITH q AS (SELECT avg(v) v, array_agg(id) ids FROM liked)
		SELECT id FROM items i, q WHERE id <> ALL (ids) ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: NOT = ANY', 0.05, $$WITH q AS (SELECT avg(v) v, array_agg(id) ids FROM liked)
		SELECT id FROM items i, q WHERE NOT (id = ANY (ids)) ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: inside json_agg', 0.05, $$WITH q AS (SELECT avg(v) v, count(*) n FROM liked)
		SELECT json_agg(x) FROM (SELECT id, n FROM items i, q ORDER BY i.v <=> q.v LIMIT 10) x$$),
	('one row: embedding and tsquery', 0.05,
		$$WITH q AS (SELECT embed('a') v, plainto_tsquery('simple', 'item') words)
		SELECT id, ts_rank(to_tsvector('simple', title), words) FROM items i, q
		ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: the same in FROM', 0.05, $$SELECT id, ts_rank(to_tsvector('simple', title), words)
		FROM items i, (SELECT embed('a') v, plainto_tsquery('simple', 'item') words) q
		ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: volatile filter', 0.05, $$SELECT i.id FROM items i, liked q
		WHERE q.id = $2 AND may_see(i.id) ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: returns a JSON field', 0.05,
		$$WITH q AS (SELECT v, meta ->> 'lang' AS lang FROM liked WHERE id = $2)
		SELECT id, lang FROM items i, q ORDER BY i.v <=> q.v LIMIT 10$$),
	-- The planner expects few rows, so the pre-filter subplan of the join gets a head start.
	('one row: optional condition', 0.5,
		$$WITH q AS (SELECT v, meta ->> 'lang' AS lang FROM liked WHERE id = $2)
		SELECT id FROM items i, q WHERE lang IS NULL OR meta ->> 'lang' = lang
		ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: CASE and coalesce', 0.05,
		$$WITH q AS (SELECT v, lower(title) AS name, id + 1 AS next FROM liked WHERE id = $2)
		SELECT CASE WHEN id > 5 THEN name END FROM items i, q WHERE id <> coalesce(next, 0)
		ORDER BY i.v <=> q.v LIMIT 10$$),
	('one row: hybrid WITH', 0.05, $$WITH q AS (SELECT v, id + 1 AS next FROM liked WHERE id = $2),
		near AS (SELECT id, next FROM items i, q ORDER BY i.v <=> q.v LIMIT 10)
		SELECT id FROM near UNION SELECT next FROM q$$),
	('one row: maximum distance', 0.05, $$SELECT i.id FROM items i, settings s
		WHERE s.id = 1 AND v <=> $1 < most ORDER BY v <=> $1 LIMIT 100$$),

	-- the query in FROM: a stable function, or a WITH query with the inputs of a search
	('function: alone', 0.05, $$SELECT id FROM items, encode_query($1) q
		WHERE v <=> q < 1 ORDER BY v <=> q LIMIT 10$$),
	('function: join', 0.05, $$SELECT id FROM items JOIN readers USING (document),
		encode_query($1) q WHERE person = $2 AND v <=> q < 1 ORDER BY v <=> q LIMIT 10$$),
	('function: outer join', 0.05, $$SELECT i.id, pinned FROM items i CROSS JOIN encode_query($1) q
		LEFT JOIN documents d ON d.id = document ORDER BY v <=> q LIMIT 10$$),
	('function: EXISTS', 0.05, $$SELECT id FROM items i, encode_query($1) q
		WHERE EXISTS (SELECT FROM readers WHERE document = i.document AND person = $2)
		ORDER BY v <=> q LIMIT 10$$),
	('function: maximum distance', 0.05, $$SELECT i.id FROM items i, documents d, encode_query($1) q
		WHERE d.id = document AND v <=> q < $4 ORDER BY v <=> q LIMIT 100$$),
	('function: immutable', 0.05, $$SELECT i.id FROM items i, documents d, l2_normalize($1) q
		WHERE d.id = document ORDER BY v <=> q LIMIT 10$$),
	('function: score', 0.05, $$SELECT i.id FROM items i, documents d, encode_query($1) q
		WHERE d.id = document ORDER BY (v <=> q) - 0.01 * importance LIMIT 10$$),
	('function: min', 0.05, $$SELECT document, min(v <=> q) AS d FROM items, encode_query($1) q
		WHERE v <=> q < 1 GROUP BY document ORDER BY d LIMIT 10$$),
	('function: DISTINCT ON', 0.05, $$SELECT id FROM (
			SELECT DISTINCT ON (document) id, v <=> q AS d FROM items, encode_query($1) q
			ORDER BY document, d) best
		ORDER BY d LIMIT 10$$),
	('function: in a subquery', 0.05, $$SELECT id FROM (
		SELECT id, v <=> q AS d FROM items, encode_query($1) q) s ORDER BY d LIMIT 10$$),
	('function: rank', 0.05, $$SELECT id, rank() OVER (ORDER BY v <=> q) AS rank
		FROM items, encode_query($1) q ORDER BY rank LIMIT 5$$),
	('function: row_number', 0.05, $$SELECT id FROM (SELECT id,
		row_number() OVER (ORDER BY v <=> q) AS n FROM items, encode_query($1) q) r WHERE n <= 5$$),
	('inputs: join', 0.05, $$WITH input AS MATERIALIZED (SELECT $1 AS q, $2 AS who)
		SELECT id FROM input, items JOIN readers USING (document)
		WHERE person = who ORDER BY v <=> q LIMIT 10$$),
	('inputs: EXISTS', 0.05, $$WITH input AS MATERIALIZED (SELECT $1 AS q, $2 AS who)
		SELECT id FROM input, items i
		WHERE EXISTS (SELECT FROM readers WHERE document = i.document AND person = who)
		ORDER BY v <=> q LIMIT 10$$),
	('inputs: maximum distance', 0.05, $$WITH input AS MATERIALIZED (SELECT $4 AS most)
		SELECT i.id FROM input, items i, documents d
		WHERE d.id = document AND v <=> $1 < most ORDER BY v <=> $1 LIMIT 100$$),
	('inputs: min', 0.05, $$WITH input AS MATERIALIZED (SELECT $1 AS q)
		SELECT document, min(v <=> q) AS d FROM input, items
		GROUP BY document ORDER BY d LIMIT 10$$),
	('inputs: DISTINCT ON', 0.05, $$WITH input AS MATERIALIZED (SELECT $1 AS q)
		SELECT id FROM (SELECT DISTINCT ON (document) id, v <=> q AS d FROM input, items
			ORDER BY document, d) best
		ORDER BY d LIMIT 10$$),
	('inputs: volatile embedding', 0.05, $$SELECT id FROM items JOIN readers USING (document),
		(SELECT embed('a') q) input WHERE person = $2 ORDER BY v <=> q LIMIT 10$$),
	('inputs: hybrid search', 0.05, $$WITH input AS (
			SELECT encode_query($1) AS q, websearch_to_tsquery('simple', '17') AS words),
		by_meaning AS (SELECT id, row_number() OVER (ORDER BY v <=> q) AS n FROM items, input
			ORDER BY n LIMIT 20),
		by_text AS (SELECT id,
				row_number() OVER (ORDER BY ts_rank_cd(to_tsvector('simple', title), words) DESC)
			FROM items, input WHERE to_tsvector('simple', title) @@ words ORDER BY 2 LIMIT 20)
		SELECT id, sum(1.0 / (10 + n)) AS score FROM (TABLE by_meaning UNION ALL TABLE by_text) f
		GROUP BY id ORDER BY score DESC LIMIT 10$$),

	-- filters
	('filter: btree', 0.05, $$SELECT id FROM items WHERE category = $2 ...$$),
	('filter: hash', 0.05, $$SELECT id FROM items WHERE owner = $2 ...$$),
	('filter: GIN', 0.1, $$SELECT id FROM items WHERE tags @> ARRAY[$2] ...$$),
	('filter: GiST', 0.05, $$SELECT id FROM items WHERE point(owner, 0) <@ box '(7,0),(7,0)' ...$$),
	('filter: BRIN', 0.2, $$SELECT id FROM items WHERE id / 50 = $2 ...$$),
	('filter: AND', 0.1, $$SELECT id FROM items WHERE category = $2 AND document < 100 ...$$),
	('filter: OR', 0.05, $$SELECT id FROM items WHERE owner = $2 OR document = $3 ...$$),
	('filter: optional, given', 0.05, $$SELECT id FROM items WHERE $2 IS NULL OR owner = $2 ...$$),
	('filter: optional, null', 0.05, $$SELECT id FROM items WHERE $5 IS NULL OR owner = $5 ...$$),
	('filter: no row passes', 0.05, $$SELECT id FROM items WHERE document = -$2 ...$$),
	('filter: without an index', 0.05, $$SELECT id FROM items WHERE id % 3 = 0 ...$$),
	('filter: volatile', 0.05, $$SELECT id FROM items WHERE may_see(id) ...$$),
	('filter: has a vector', 0.05, $$SELECT id FROM items WHERE v IS NOT NULL ...$$),

	-- filters by other tables
	('join: few rows', 0.05, $$SELECT id FROM items JOIN readers USING (document)
		WHERE person = $2 ...$$),
	-- the same head start, in the generic plan
	('join: most rows', 0.8, $$SELECT id FROM items JOIN readers USING (document)
		WHERE person = $3 ...$$),
	('join: two tables', 0.05, $$SELECT i.id FROM items i JOIN documents d ON d.id = document
		JOIN readers USING (document) WHERE person = $2 ...$$),
	('join: only for columns', 0.05,
		$$SELECT i.id, pinned FROM items i LEFT JOIN documents d ON d.id = document ...$$),
	('join: IN', 0.05, $$SELECT id FROM items
		WHERE document IN (SELECT document FROM readers WHERE person = $2) ...$$),
	('join: EXISTS', 0.05, $$SELECT id FROM items i
		WHERE EXISTS (SELECT FROM readers WHERE document = i.document AND person = $2) ...$$),
	('join: NOT EXISTS', 0.05, $$SELECT id FROM items i
		WHERE NOT EXISTS (SELECT FROM readers WHERE document = i.document AND person = $2) ...$$),
	('join: public or granted', 0.1, $$SELECT i.id FROM items i JOIN documents d ON d.id = document
		WHERE is_public OR EXISTS (SELECT FROM readers WHERE document = d.id AND person = $2)
		...$$),
	('join: keys as an array', 0.05, $$SELECT id FROM items WHERE document = ANY (ARRAY(
		SELECT document FROM readers WHERE person = $2 ORDER BY 1 LIMIT 100)) ...$$),
	('join: MATERIALIZED', 0.05, $$WITH seen AS MATERIALIZED (
			SELECT document FROM readers WHERE person = $2 ORDER BY 1 LIMIT 100)
		SELECT id FROM items JOIN seen USING (document) ...$$),

	-- maximum distances and pages
	('maximum distance', 0.05, $$SELECT id FROM items WHERE v <=> $1 < $4
		ORDER BY v <=> $1 LIMIT 100$$),
	('minimum similarity', 0.05, $$SELECT id FROM items WHERE 1 - (v <=> $1) > 1 - $4
		ORDER BY v <=> $1 LIMIT 100$$),
	('maximum distance by a subquery', 0.05, $$SELECT id FROM items
		WHERE v <=> $1 < (SELECT most FROM settings) ORDER BY v <=> $1 LIMIT 100$$),
	('all rows within a distance', 0.05, $$SELECT count(*) FROM (
		SELECT id FROM items WHERE v <=> $1 < $4 ORDER BY v <=> $1 LIMIT 1000) near$$),
	('page: OFFSET', 0.05, $$SELECT id FROM items ... OFFSET 20$$),
	('page: OFFSET by a subquery', 0.05, $$SELECT id FROM items ... OFFSET (SELECT 40)$$),
	('page: after a row', 0.05, $$SELECT id FROM items WHERE (v <=> $1, id) > ($4, $2)
		ORDER BY v <=> $1, id LIMIT 10$$),

	-- scores, groups and ranks
	('score: recency', 0.05, $$SELECT i.id FROM items i JOIN documents d ON d.id = document
		ORDER BY 0.98 * (1 - (v <=> $1)) + 0.02 * least(exp(-age_days / 30.0), 1) DESC NULLS LAST
		LIMIT 10$$),
	('score: CASE', 0.05, $$SELECT i.id FROM items i JOIN documents d ON d.id = document
		ORDER BY (v <=> $1) * CASE WHEN pinned THEN 0.5 ELSE 1 END LIMIT 10$$),
	('score: CHECK', 0.05, $$SELECT i.id FROM items i JOIN documents d ON d.id = document
		ORDER BY (v <=> $1) - 0.01 * importance LIMIT 10$$),
	('score: greatest and least', 0.05, $$SELECT id FROM items
		ORDER BY (v <=> $1) - 0.01 * greatest(least(owner, 1), 0) LIMIT 10$$),
	('groups: min', 0.05,
		$$SELECT document, min(v <=> $1) AS d FROM items GROUP BY document ORDER BY d LIMIT 10$$),
	('groups: DISTINCT ON', 0.05, $$SELECT pinned, best.id FROM (
			SELECT DISTINCT ON (document) id, document, v <=> $1 AS d FROM items
			ORDER BY document, d) best
		JOIN documents ON documents.id = document ORDER BY d LIMIT 10$$),
	('groups: LATERAL', 0.05, $$SELECT wanted, id FROM unnest(ARRAY[1, 2, $2]) wanted,
		LATERAL (SELECT id FROM items WHERE category = wanted ...) found$$),
	('diversity', 0.05, $$SELECT id FROM (SELECT id, v, 1 - (v <=> $1) AS s FROM items
		ORDER BY s DESC NULLS LAST LIMIT 50) c ORDER BY mmr_rank(v, s, 0.7) OVER () LIMIT 10$$),
	('ranks: rank', 0.05, $$SELECT id FROM (
		SELECT id, rank() OVER (ORDER BY v <=> $1) AS rank FROM items) r WHERE rank <= 5$$),
	('ranks: row_number', 0.05, $$SELECT id FROM (
		SELECT id, row_number() OVER (ORDER BY v <=> $1) AS n FROM items) r WHERE n <= 5$$),
	('ranks: LIMIT', 0.05,
		$$SELECT id, rank() OVER (ORDER BY v <=> $1) AS rank FROM items ORDER BY rank LIMIT 5$$),
	('hybrid search', 0.05, $$WITH by_meaning AS (
			SELECT id, row_number() OVER (ORDER BY v <=> $1) AS n FROM items ORDER BY n LIMIT 20),
		by_text AS (
			SELECT id, row_number() OVER (ORDER BY ts_rank_cd(to_tsvector('simple', title), q) DESC)
			FROM items, websearch_to_tsquery('simple', '17') q
			WHERE to_tsvector('simple', title) @@ q ORDER BY 2 LIMIT 20)
		SELECT id, sum(1.0 / (10 + n)) AS score FROM (TABLE by_meaning UNION ALL TABLE by_text) f
		GROUP BY id ORDER BY score DESC LIMIT 10$$),

	-- Frameworks add a maximum distance to each search. If hardly any row passes a filter without
	-- an index, the scan has to read the table, once. 017 counts the buffers for that.
	('Spring AI: no filter', 0.05, $$SELECT * FROM items WHERE v <=> $1 < 1 ...$$),
	('Spring AI: many rows pass', 0.05,
		$$SELECT * FROM items WHERE v <=> $1 < 1 AND metadata::jsonb @@ '$.owner < 100' ...$$),
	('Spring AI: no row passes', 1.5,
		$$SELECT * FROM items WHERE v <=> $1 < 1 AND metadata::jsonb @@ '$.owner == -1' ...$$),
	('Spring AI: tight distance', 0.05,
		$$SELECT * FROM items WHERE v <=> $1 < $4 AND metadata::jsonb @@ '$.owner == -1' ...$$),
	('LangChain4j: filter with an index', 0.05,
		$$SELECT * FROM items WHERE v <=> $1 < 1 AND id <= 400 ...$$),

	-- These read the whole table, as documented. They show that this test can notice it.
	('slow: ranks in each group', 0.5, $$SELECT id FROM (SELECT id,
		row_number() OVER (PARTITION BY category ORDER BY v <=> $1) AS n FROM items) r
		WHERE n = 1$$),
	('slow: volatile filter on the one row', 0.5, $$SELECT i.id FROM items i, liked q
		WHERE q.id = $3 AND may_see(q.id) ORDER BY i.v <=> q.v LIMIT 10$$),
	('slow: volatile filter that no row passes', 0.5,
		$$SELECT id FROM items WHERE may_see(2 * id + 1) ...$$);

INSERT INTO forms (name, share, settings, statement) VALUES
	('LangChain: narrow beam', 0.05, 'SET LOCAL hnsw.ef_search = 10; SET LOCAL ivfflat.probes = 1',
		$$SELECT * FROM items WHERE meta ->> 'topic' = '5' ...$$),
	('LlamaIndex: no bitmap scans', 0.05, 'SET LOCAL enable_bitmapscan = off',
		$$SELECT * FROM items WHERE meta ->> 'topic' IN ('5', '6', '7') ...$$),
	('LangChain: filter without an index', 0.05,
		'SET LOCAL hnsw.ef_search = 10; SET LOCAL ivfflat.probes = 1',
		$$SELECT * FROM items WHERE (meta ->> 'owner')::int < 40 ...$$),
	('policy: few rows', 0.05, 'SET LOCAL test.person = 7; SET LOCAL ROLE pg_read_all_data',
		$$SELECT id FROM items ...$$),
	('policy: on a joined table', 0.1,
		'SET LOCAL test.person = 10; SET LOCAL ROLE pg_read_all_data',
		$$SELECT i.id FROM items i JOIN documents d ON d.id = document ...$$),
	('policy: most rows', 0.05, 'SET LOCAL test.person = 10; SET LOCAL ROLE pg_read_all_data',
		$$SELECT id FROM items ...$$);

INSERT INTO forms (name, share, index, statement) VALUES
	('Euclidean', 0.05, 'euclidean', $$SELECT id FROM notes ORDER BY v <-> $1 LIMIT 10$$),
	('Euclidean similarity', 0.05, 'euclidean',
		$$SELECT id FROM notes ORDER BY 1 / (1 + l2_distance(v, $1)) DESC LIMIT 10$$),
	('negative inner product', 0.05, 'inner_product',
		$$SELECT id FROM notes ORDER BY v <#> $1 LIMIT 10$$),
	('inner product', 0.05, 'inner_product',
		$$SELECT id FROM notes ORDER BY inner_product(v, $1) DESC LIMIT 10$$),
	('taxicab', 0.05, 'taxicab', $$SELECT id FROM notes ORDER BY v <+> $1 LIMIT 10$$),
	('Jaccard', 0.1, 'jaccard', $$SELECT id FROM notes ORDER BY bits <%> $2::bit(32) LIMIT 10$$),
	('Hamming', 0.05, 'hamming', $$SELECT id FROM notes ORDER BY bits <~> $2::bit(32) LIMIT 10$$),
	('expression: cast', 0.05, 'half',
		$$SELECT id FROM notes ORDER BY v::halfvec(8) <-> $1::halfvec LIMIT 10$$),
	('expression: subvector', 0.05, 'prefix', $$SELECT id FROM notes
		ORDER BY subvector(v, 1, 4)::vector(4) <-> subvector($1, 1, 4) LIMIT 10$$),
	('partial index', 0.05, 'partial', $$SELECT id FROM notes WHERE shelf = 1 ...$$),
	('key column: =', 0.05, 'keyed', $$SELECT id FROM notes WHERE tenant = $2 - 5 ...$$),
	('key column: IN', 0.05, 'keyed', $$SELECT id FROM notes WHERE tenant IN (1, 2) ...$$),
	('key column: keys as an array', 0.05, 'keyed', $$SELECT id FROM notes
		WHERE tenant = ANY (ARRAY(SELECT id FROM liked WHERE id < 3)) ...$$),
	('key column: LATERAL', 0.05, 'keyed', $$SELECT wanted, id FROM unnest(ARRAY[1, 2, 3]) wanted,
		LATERAL (SELECT id FROM notes WHERE tenant = wanted ...) found$$),
	('included columns', 0.05, 'included',
		$$SELECT id FROM notes WHERE created > date '2022-01-01' AND tenant = $2 - 5 ...$$),
	('many vectors for each row', 0.1, 'arrays',
		$$SELECT id FROM notes ORDER BY max_sim(tokens, ARRAY[$1]) DESC LIMIT 10$$);

INSERT INTO forms (name, share, index, settings, statement) VALUES
	('key column: policy', 0.05, 'keyed',
		'SET LOCAL test.tenant = 2; SET LOCAL ROLE pg_read_all_data', $$SELECT id FROM notes ...$$);

-- Runs a form. Returns whether it has scanned its index, and the share of the table that it has
-- read: by the plan's counts, or by those of its last scan of a vector index if they are greater.
CREATE FUNCTION run(kind kinds, index indexes, form forms, plan_kind text, OUT uses_index bool,
	OUT share numeric) LANGUAGE plpgsql AS $$
DECLARE
	plan jsonb;
	rows numeric;
BEGIN
	EXECUTE format('PREPARE form (%s, int, int, float8, int) AS %s', kind.query_type, replace(
		replace(form.statement, '...', 'ORDER BY v <=> $1 LIMIT 10'), '<=>', kind.operator));
	BEGIN
		PERFORM set_config('plan_cache_mode', format('force_%s_plan', plan_kind), true);
		EXECUTE coalesce(form.settings, '');
		EXECUTE format(
			'EXPLAIN (ANALYZE, TIMING off, FORMAT json) EXECUTE form (%L, 7, 10, %s, NULL)',
			current_setting('test.query'), (SELECT most FROM settings)) INTO plan;
		RAISE no_data_found; -- undoes the settings
	EXCEPTION WHEN no_data_found THEN
		DEALLOCATE form;
	END;
	SELECT coalesce(bool_or(node ->> 'Index Name' = index.name), false),
		sum(((node -> 'Actual Rows')::numeric
			+ coalesce((node -> 'Rows Removed by Filter')::numeric, 0)
			+ coalesce((node -> 'Rows Removed by Index Recheck')::numeric, 0))
			* (node -> 'Actual Loops')::numeric)
		INTO uses_index, rows
		FROM jsonb_path_query(plan, 'strict $.** ? (@."Actual Loops" > 0)') node
		WHERE node ->> 'Relation Name' = index.relation::text;
	IF uses_index THEN
		SELECT greatest(rows, reranked, table_rows, (details -> 'full_scan_rows')::numeric)
			INTO rows FROM hnswc_last_scan();
	END IF;
	share := rows / (SELECT reltuples FROM pg_class WHERE oid = index.relation);
END $$;

CREATE TABLE results (number int, run text, uses_index bool, share numeric);
DO $$
DECLARE
	kind kinds;
	index indexes;
BEGIN
	FOR kind IN TABLE kinds LOOP
		EXECUTE format(replace($q$
			ALTER TABLE items ALTER v TYPE %2$s USING %3$s;
			ALTER TABLE liked ALTER v TYPE %1$s USING %4$s;
			ALTER TABLE notes ALTER v TYPE %2$s USING %3$s;
			SELECT set_config('test.query', %4$s::%1$s::text, true) FROM vectors WHERE id = 0;
			TRUNCATE settings;
			INSERT INTO settings SELECT 1, v <=> current_setting('test.query')::%1$s FROM items
				ORDER BY 2 OFFSET 39 LIMIT 1;
			ANALYZE items, liked, notes, documents, readers, settings;
			CREATE OR REPLACE FUNCTION similar_items(query %1$s, k int)
				RETURNS TABLE (id int, similarity float8) LANGUAGE sql STABLE
				AS 'SELECT id, 1 - (v <=> query) FROM items ORDER BY v <=> query LIMIT k'
			$q$, '<=>', kind.operator), kind.query_type, kind.type, kind.row_value,
			kind.query_value);
		FOR index IN SELECT * FROM indexes WHERE definition !~ kind.lacks LOOP
			EXECUTE format('CREATE INDEX %I ON %s USING %s %s', index.name, index.relation,
				kind.method, format(index.definition, kind.class, kind.options));
			INSERT INTO results SELECT number, kind.name || ' ' || plan_kind, r.*
				FROM (SELECT f, f.number FROM forms f
					WHERE f.index = index.name AND statement !~ kind.lacks OFFSET 0) f,
				unnest('{custom,generic}'::text[]) plan_kind, run(kind, index, f.f, plan_kind) r;
			EXECUTE format('DROP INDEX %I', index.name);
		END LOOP;
	END LOOP;
END $$;

-- A "no" names the runs that have failed. Without alignment, it changes no other line.
\pset format unaligned
\pset fieldsep ' | '
CREATE FUNCTION verdict(failed text[]) RETURNS text LANGUAGE sql
	RETURN coalesce('no: ' || array_to_string(failed, ', '), 'yes');
SELECT name AS form, count(run) AS runs,
	verdict(array_agg(run ORDER BY run) FILTER (WHERE uses_index IS NOT TRUE)) AS "uses its index",
	f.share, verdict(array_agg(run ORDER BY run) FILTER (WHERE r.share <= f.share IS NOT TRUE))
		AS "reads no more"
FROM forms f LEFT JOIN results r USING (number) GROUP BY number, name, f.share ORDER BY number;

DROP SCHEMA query_forms CASCADE;
DROP FUNCTION test_vector;
