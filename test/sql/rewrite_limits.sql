-- Queries that must not be rewritten, because their result would change or planning would not end.
CREATE TABLE t (id int PRIMARY KEY, k int, v vector(1), UNIQUE (id, k));
INSERT INTO t SELECT i, i, ARRAY[i] FROM generate_series(1, 100) i;
CREATE INDEX ON t USING hnsw (v vector_l2_ops);

-- Two values of a unique column equal the same value of another type.
CREATE TABLE times (at timestamp UNIQUE, v vector(1));
INSERT INTO times VALUES ('2021-03-14 02:30', '[1]'), ('2021-03-14 03:30', '[100.1]');
SET timezone = 'America/New_York';
SELECT id FROM t, times WHERE at = '2021-03-14 03:30-04'::timestamptz
ORDER BY t.v <-> times.v LIMIT 2;
DROP TABLE times;

DROP TABLE t;
