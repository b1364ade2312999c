-- An index does not depend for ever on the rows that the table had when it was created.
-- hnsw_rowmap.sql tests this for the row map.
SET enable_seqscan = off;
CREATE FUNCTION a_row(i int) RETURNS vector LANGUAGE sql IMMUTABLE
	RETURN ARRAY[hashint4(i), hashint4(-i), hashint4(i + 10000), hashint4(-i - 10000)]::vector *
		'[1e-9,1e-9,1e-9,1e-9]';

-- A placeholder determines neither the centroid of hnsw nor the scale of ivfflat.
CREATE TABLE huge (id int, v vector(4));
CREATE TABLE tiny (id int, v vector(4));
INSERT INTO huge VALUES (0, '[1000,1000,1000,1000]');
INSERT INTO tiny VALUES (0, '[1e-25,1e-25,1e-25,1e-25]');
CREATE INDEX huge_idx ON huge USING hnsw (v vector_l2_ops);
CREATE INDEX tiny_idx ON tiny USING ivfflat (v);
INSERT INTO huge SELECT i, a_row(i) FROM generate_series(1, 2000) i;
INSERT INTO tiny SELECT i, a_row(i) FROM generate_series(1, 2000) i;
SELECT details['drift']::float < 0.5 AS centered FROM hnswc_stats('huge_idx', true);
SELECT count(*) FROM (SELECT FROM tiny ORDER BY v <-> a_row(-1) LIMIT 10) s;
SELECT table_rows < 100 AS few_rows_read FROM hnswc_last_scan();

-- Before the first ANALYZE, a scan does not assume that the index is so small that it can read all.
SELECT count(*) FROM (SELECT FROM huge ORDER BY v <-> a_row(-1) LIMIT 30) s;
SELECT strategy, details['ef']::int < beam_width + 60 AS narrow FROM hnswc_last_scan();

-- Early-termination ratios are measured again, even if the table grows little between vacuums.
TRUNCATE huge;
INSERT INTO huge SELECT i, a_row(i) FROM generate_series(1, 300) i;
VACUUM huge;
CREATE TABLE measured AS SELECT details['termination_ratios'] AS termination_ratios
	FROM hnswc_stats('huge_idx');
INSERT INTO huge SELECT i, a_row(i) FROM generate_series(301, 400) i;
VACUUM huge;
INSERT INTO huge SELECT i, a_row(i) FROM generate_series(401, 550) i;
VACUUM huge;
SELECT s.details['termination_ratios'] <> m.termination_ratios AS measured_again
	FROM hnswc_stats('huge_idx') s, measured m;

DROP TABLE huge, tiny, measured;
DROP FUNCTION a_row;
