-- bm25_query() checks its arguments, finds the right indexes, and checks privileges. bm25_access
-- tests its policies. Values of bm25_weights survive their text form.
SET client_min_messages = warning;
CREATE SCHEMA bm25_query;
SET search_path = bm25_query, public;

CREATE TABLE items (id int, title text, body text,
	words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED);
INSERT INTO items VALUES (1, 'Rivers', 'The flood plains flooded'), (2, 'Maps', 'A plain map'),
	(3, 'Rivers', 'Rain');

-- Indexes of other types, partial indexes and invalid ones do not count.
CREATE INDEX items_gin ON items USING gin (words);
CREATE INDEX items_partial ON items USING inverted (words) WHERE id > 1;
CREATE INDEX items_invalid ON items USING inverted (words);
UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'items_invalid'::regclass;
SELECT bm25_query('items', 'english', 'flood');
SELECT bm25_query('items_gin', 'english', 'flood');
SELECT bm25_query('items_invalid', 'english', 'flood');
SELECT bm25_query('items_partial', 'english', 'flood');

-- Of two indexes on a column, the older one counts. Only that one has the deleted row.
CREATE INDEX items_old ON items USING inverted (words);
INSERT INTO items VALUES (4, 'Gone', 'Flood');
DELETE FROM items WHERE id = 4;
CREATE INDEX items_new ON items USING inverted (words);
SELECT source, bm25_query(source, 'english', 'flood')
	FROM unnest('{items,items_old}'::regclass[]) source;
DROP INDEX items_old;
REINDEX INDEX items_new;
SELECT bm25_query('items', 'english', 'flood');

-- The text has no syntax, and a repeated word counts each time.
SELECT query, bm25_query('items', 'english', query)
	FROM unnest(ARRAY['floods -plain & "rain"', 'flood flooding', 'the of', '', NULL]) query;
SELECT id, words <#> bm25_query('items', 'english', 'the') AS no_words,
	words <#> bm25_query('items', 'english', NULL) AS null_text FROM items;
SELECT bm25_query(NULL, 'english', 'a'), bm25_query('items', NULL, 'a'),
	bm25_query('items', 'english', 'a', NULL), bm25_query('items', 'english', 'a', b => NULL);

-- bad arguments
SELECT bm25_query('items', 'english', 'flood', k1 => -1);
SELECT bm25_query('items', 'english', 'flood', k1 => 'Infinity');
SELECT bm25_query('items', 'english', 'flood', k1 => 'NaN');
SELECT bm25_query('items', 'english', 'flood', b => -0.1);
SELECT bm25_query('items', 'english', 'flood', b => 1.1);
SELECT bm25_query('items', 'english', 'flood', b => 'NaN');
SELECT bm25_query(0, 'english', 'flood');
SELECT bm25_query('items', 0, 'flood');
CREATE VIEW a_view AS TABLE items;
SELECT bm25_query('a_view', 'english', 'flood');
CREATE TYPE a_type AS (words tsvector);
SELECT bm25_query('a_type', 'english', 'flood');

-- Indexes on different columns need column_name, which also finds an expression of the column.
CREATE INDEX items_title ON items USING inverted (to_tsvector('english', title));
SELECT bm25_query('items', 'english', 'river flood');
SELECT name, bm25_query('items', 'english', 'river flood', column_name => name)
	FROM unnest('{words,title}'::name[]) name;
SELECT bm25_query('items', 'english', 'river', column_name => 'id');
SELECT bm25_query('items', 'english', 'river', column_name => 'nothing');
SELECT bm25_query('items_title', 'english', 'river', column_name => 'words');
-- An index on the column itself is preferred.
CREATE INDEX items_stripped ON items USING inverted (strip(words));
SELECT bm25_query('items', 'english', 'flood', column_name => 'words');
DROP INDEX items_title, items_stripped;

CREATE MATERIALIZED VIEW copied AS TABLE items;
CREATE INDEX ON copied USING inverted (words);
SELECT bm25_query('copied', 'english', 'flood');

-- Partitions are summed, also if their columns have other numbers.
CREATE TABLE parts (id int, body text, words tsvector) PARTITION BY LIST (id);
SELECT bm25_query('parts', 'english', 'flood');
CREATE INDEX parts_body ON parts USING inverted (to_tsvector('english', body));
SELECT bm25_query('parts', 'english', 'flood');
CREATE TABLE part_1 (words tsvector, body text, id int);
CREATE INDEX ON part_1 USING inverted (words);
ALTER TABLE parts ATTACH PARTITION part_1 FOR VALUES IN (1);
CREATE TABLE part_rest PARTITION OF parts DEFAULT PARTITION BY HASH (id);
CREATE TABLE part_2 PARTITION OF part_rest FOR VALUES WITH (MODULUS 1, REMAINDER 0);
INSERT INTO parts SELECT id, body, words FROM items;
SELECT source, bm25_query(source, 'english', 'flood')
	FROM unnest('{items,parts,parts_body,part_rest,part_2}'::regclass[]) source;
-- The partitions may have indexes without their parent, but each needs one.
SELECT bm25_query('parts', 'english', 'flood', column_name => 'words');
CREATE INDEX ON part_2 USING inverted (words);
SELECT bm25_query('parts', 'english', 'flood', column_name => 'words');

-- So are inheritance children, unless the parent's index is named.
CREATE TABLE parent (words tsvector);
CREATE INDEX parent_words ON parent USING inverted (words);
CREATE TABLE child (other tsvector) INHERITS (parent);
CREATE INDEX ON child USING inverted (other);
INSERT INTO child SELECT words FROM items;
SELECT bm25_query('parent', 'english', 'flood');
CREATE INDEX ON child USING inverted (words);
SELECT source, bm25_query(source, 'english', 'flood')
	FROM unnest('{parent,parent_words}'::regclass[]) source;

-- Rows on other servers cannot be counted.
CREATE FOREIGN DATA WRAPPER bm25_wrapper;
CREATE SERVER bm25_server FOREIGN DATA WRAPPER bm25_wrapper;
CREATE FOREIGN TABLE remote () INHERITS (parent) SERVER bm25_server;
SELECT bm25_query('parent', 'english', 'flood');
DROP FOREIGN DATA WRAPPER bm25_wrapper CASCADE;

-- privileges
CREATE ROLE regress_bm25_owner;
CREATE ROLE regress_bm25_reader IN ROLE pg_monitor;
GRANT ALL ON SCHEMA bm25_query TO PUBLIC;
ALTER TABLE items OWNER TO regress_bm25_owner;
GRANT SELECT ON parts TO regress_bm25_reader;
SET ROLE regress_bm25_reader;
SELECT bm25_query('items', 'english', 'flood');
\set VERBOSITY terse
SET ROLE regress_bm25_owner;
GRANT SELECT (title) ON items TO regress_bm25_reader;
SET ROLE regress_bm25_reader;
SELECT bm25_query('items_new', 'english', 'flood');
-- The indexed column is enough, but a partial index also reveals the columns of its predicate.
SET ROLE regress_bm25_owner;
GRANT SELECT (words) ON items TO regress_bm25_reader;
SET ROLE regress_bm25_reader;
SELECT bm25_query('items', 'english', 'flood'), bm25_query('items_new', 'english', 'flood');
SELECT bm25_query('items_partial', 'english', 'flood');
SELECT bm25_query('parts', 'english', 'flood'), bm25_query('part_2', 'english', 'flood',
	column_name => 'body');
SET ROLE regress_bm25_owner;
GRANT SELECT ON items TO regress_bm25_reader;
SET ROLE regress_bm25_reader;
SELECT bm25_query('items', 'english', 'flood');
-- With row-level security, only the owner's statistics count all rows.
SET ROLE regress_bm25_owner;
ALTER TABLE items ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY visible ON items USING (id = 2);
SELECT bm25_query('items', 'english', 'flood');
CREATE FUNCTION granted(query text) RETURNS bm25_weights STABLE SECURITY DEFINER
	SET search_path = pg_catalog, pg_temp RETURN bm25_query('items', 'english', query);
SET ROLE regress_bm25_reader;
SELECT bm25_query('items', 'english', 'flood');
SELECT id FROM items ORDER BY words <#> (SELECT granted('flood plains')) LIMIT 3;
-- A cached result is not for another user, at another call site or at the same one.
SELECT granted('flood'), bm25_query('items', 'english', 'flood');
BEGIN;
SET ROLE regress_bm25_owner;
DECLARE weights CURSOR FOR
	SELECT bm25_query('items', 'english', 'flood') FROM generate_series(1, 2);
FETCH weights;
SET ROLE regress_bm25_reader;
FETCH weights;
ROLLBACK;
RESET ROLE;
\set VERBOSITY default

-- Later statements of a transaction or a function see new rows, but a cursor's fetches do not.
BEGIN;
DECLARE weights CURSOR FOR
	SELECT bm25_query('items', 'english', 'flood') FROM generate_series(1, 2);
FETCH weights;
INSERT INTO items VALUES (5, '', 'flood');
SELECT bm25_query('items', 'english', 'flood');
FETCH weights;
CREATE FUNCTION while_inserting() RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	FOR i IN 6 .. 7 LOOP
		INSERT INTO items VALUES (i, '', 'flood');
		RETURN NEXT bm25_query('items', 'english', 'flood');
	END LOOP;
END $$;
SELECT while_inserting();
-- A statement does not see its own rows.
INSERT INTO items SELECT i, bm25_query('items', 'english', 'flood'), 'flood'
	FROM generate_series(8, 9) i RETURNING title;
ROLLBACK;

-- The text form. Equal lexemes are added up.
SET extra_float_digits = -14;
SELECT $$ k1 = 0.30000000000000004 b=1 mean_length=1e-3 mean_weight=10
	'z':1 'it''s \ a:b' : 0.1 '':1e-45 'z':16777215 $$::bm25_weights AS weights \gset
SELECT :'weights' AS weights, :'weights'::bm25_weights::text = :'weights' AS is_same;
RESET extra_float_digits;
SELECT bm25_weights_send($$k1=1 b=0.5 mean_length=2 mean_weight=1 'b':1 'a':2$$);
-- A prefix is a term of its own, which follows the whole words.
SELECT weights, bm25_weights_send(weights), 'a ab:1,2 abc b'::tsvector <#> weights AS distance
	FROM CAST($$k1=1 b=0 mean_length=2 mean_weight=1 'ab' *:4 'b':1 'ab':3$$ AS bm25_weights)
		weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 'a'*:1 'b'*:1$$::bm25_weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 ''*:1$$::bm25_weights;
SELECT 'flood'::tsvector <#> 'flood plains';
SELECT 'k1=1 b=x'::bm25_weights;
SELECT 'k1=1 b=2 mean_length=1 mean_weight=1'::bm25_weights;
SELECT 'k1=1 b=1 mean_length=0 mean_weight=1'::bm25_weights;
SELECT 'k1=1 b=1 mean_length=1 mean_weight=0.5'::bm25_weights;
\set VERBOSITY terse
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 'a$$::bm25_weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 'a'$$::bm25_weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 a:1$$::bm25_weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 'a':0$$::bm25_weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 'a':NaN$$::bm25_weights;
SELECT $$k1=1 b=1 mean_length=1 mean_weight=1 'a':3e38 'a':3e38$$::bm25_weights;

-- The cast to tsquery matches the same rows, also with lexemes that no tsvector can have.
SELECT weights::tsquery, bool_and((words @@ weights::tsquery) = (words <#> weights < 0)) AS is_same,
	count(*) FILTER (WHERE words <#> weights < 0) AS matches
FROM unnest(ARRAY['', $$'':1$$, $$'it''s \ a:b&!':1 'z':1$$, $$'a':1 'b':1 'zo'*:1$$,
		format('%L:1 %L:1', repeat('x', 3000), 'a')]) lexemes,
	CAST('k1=1 b=1 mean_length=1 mean_weight=1 ' || lexemes AS bm25_weights) weights,
	unnest(ARRAY[array_to_tsvector(ARRAY[$$it's \ a:b&!$$]), 'a', 'ab', 'z', 'zoo', '']) words
GROUP BY lexemes, 1 ORDER BY lexemes COLLATE "C";
SELECT ts_headline('english', 'The flood plains flooded', query::tsquery)
	FROM bm25_prefix_query('items', 'english', 'floods pla') query;
SELECT 'w77777'::tsvector @@ bm25_query('items', 'simple', string_agg('w' || i, ' '))::tsquery
	AS has_one_of_many FROM generate_series(1, 100000) i;
SELECT weights::tsquery::text = quote_literal(longest) AS has_longest_word
	FROM repeat('x', 2047) longest,
		CAST(format('k1=1 b=1 mean_length=1 mean_weight=1 %L:1', longest) AS bm25_weights) weights;
SELECT ('k1=1 b=1 mean_length=1 mean_weight=1 '
		|| string_agg(format('%L:1', i || repeat('x', 2000)), ' '))::bm25_weights::tsquery IS NULL
	FROM generate_series(1, 600) i;
SELECT 'a'::tsvector @@ bm25_query('items', 'english', 'a');

-- The last word is a prefix, unless the text ends with something else.
SELECT quote_nullable(query) AS text, bm25_prefix_query('items', 'english', query)::tsquery
	FROM unnest(ARRAY['music Theory', 'running', 'runni', 'music the', 'music theory ', E'theory\n',
		'theory?', 'flood floods', 'well-kno', 'INV-704', ' ', '', NULL]) query;
SELECT bm25_prefix_query('items', 'english', 'rain ' || repeat('x', 3000))::tsquery;
SELECT bm25_prefix_query('items', 'english', 'flood floods'),
	bm25_query('items', 'english', 'flood floods');
-- the stem may differ from the word before its end
CREATE TEXT SEARCH DICTIONARY synonyms (TEMPLATE = synonym, SYNONYMS = synonym_sample);
CREATE TEXT SEARCH CONFIGURATION with_synonyms (COPY = simple);
ALTER TEXT SEARCH CONFIGURATION with_synonyms ALTER MAPPING FOR asciiword WITH synonyms, simple;
SELECT bm25_prefix_query('items', 'with_synonyms', 'indices')::tsquery;
-- if the dictionary has removed an accent, the prefix does not end there
SELECT bm25_prefix_query('items', 'german', query)::tsquery
	FROM unnest(ARRAY[U&'H\00E4user', U&'alte B\00FCch', U&'Stra\00DFe']) query;

-- Only an inverted index can have the operator class.
CREATE OPERATOR CLASS graph_bm25_ops FOR TYPE tsvector USING hnsw AS
	OPERATOR 1 <#> (tsvector, bm25_weights) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_tsvector_bm25_support(internal);
CREATE INDEX ON items USING hnsw (words graph_bm25_ops);

DROP SCHEMA bm25_query CASCADE;
DROP ROLE regress_bm25_owner, regress_bm25_reader;
