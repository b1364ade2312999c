-- Key columns and included columns with a collation that ignores case. Servers without ICU have no
-- such collation.
SELECT NOT EXISTS (SELECT FROM pg_collation WHERE collname = 'en-x-icu') AS no_icu \gset
\if :no_icu
\quit
\endif
CREATE COLLATION ignore_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TABLE words (id int, a text COLLATE ignore_case, v vector(2));
INSERT INTO words SELECT i, (ARRAY['A', 'b', NULL])[1 + i % 3], ARRAY[i, 1]
	FROM generate_series(1, 300) i;
SET enable_seqscan = off;

CREATE INDEX words_idx ON words USING hnsw (a, v vector_l2_ops);
EXPLAIN (COSTS off) SELECT id FROM words WHERE a = 'a' ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT id FROM words WHERE a = 'a' ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT id FROM words WHERE a IN ('B', 'c') ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT count(*) FROM hnswc_check('words_idx', true);
DROP INDEX words_idx;

-- the type name has its own hash function
CREATE INDEX words_idx ON words USING ivfflat (v vector_l2_ops) INCLUDE (a);
SELECT id FROM words WHERE a = 'a' ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT id FROM words WHERE a = 'a'::name COLLATE ignore_case ORDER BY v <-> '[0,0]' LIMIT 3;
SELECT count(*) FROM hnswc_check('words_idx', true);

-- The padding of a char(n) is not a part of its key. Such a hash does not separate tenants.
CREATE TABLE padded (a char(8) COLLATE ignore_case, v vector(2), w tsvector);
INSERT INTO padded SELECT a, v, 'word' FROM words;
CREATE INDEX ON padded USING ivfflat (a, v);
CREATE INDEX ON padded USING inverted (a, w);
SELECT v FROM padded WHERE a = 'a' ORDER BY v <-> '[0,0]' LIMIT 2;
SELECT count(*) FROM padded WHERE a = 'B ' AND w <#> bm25_query('padded', 'simple', 'word') < 0;
CREATE ROLE regress_collated;
GRANT SELECT ON padded TO regress_collated;
ALTER TABLE padded ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON padded USING (a = 'a');
BEGIN;
SET LOCAL ROLE regress_collated;
SELECT pg_stat_get_xact_numscans('padded'::regclass) AS scans \gset
SELECT bm25_query('padded', 'simple', 'word') IS NOT NULL AS has_weights;
SELECT pg_stat_get_xact_numscans('padded'::regclass) > :scans AS reads_table;
COMMIT;
SELECT format_version, reindex FROM hnswc_stats('padded_a_w_idx');
DROP TABLE padded;
DROP ROLE regress_collated;

-- a unique index with another collation does not limit a table to one row
CREATE TABLE names (name text UNIQUE, v vector(2));
INSERT INTO names VALUES ('a', '[10.4,1]'), ('A', '[200,1]');
SELECT name, id FROM names, words WHERE name = 'a' COLLATE ignore_case
ORDER BY words.v <-> names.v LIMIT 2;

DROP TABLE words, names;
DROP COLLATION ignore_case;
