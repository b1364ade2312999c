-- Rows within a distance: the index is used only if the query also sorts by that distance.
CREATE TABLE item (id int, v vector(2) NOT NULL);
INSERT INTO item SELECT i, ARRAY[i, 0] FROM generate_series(1, 2000) i;
CREATE INDEX item_idx ON item USING hnsw (v vector_l2_ops);
ANALYZE item;
EXPLAIN (COSTS OFF) SELECT id FROM item WHERE v <-> '[0,0]' <= 30;
EXPLAIN (COSTS OFF) SELECT id FROM item WHERE v <-> '[0,0]' <= 30 ORDER BY id LIMIT 3;

SET enable_seqscan = off;
SELECT count(*)
	FROM (SELECT FROM item WHERE v <-> '[0,0]' <= 30 ORDER BY v <-> '[0,0]' LIMIT 1000) s;
SELECT index, strategy, details['nodes']::int < 500 AS ended FROM hnswc_last_scan();

-- without a LIMIT, the distance ends the scan, and the settings do not
PREPARE near AS SELECT count(*)
	FROM (SELECT FROM item WHERE v <-> '[0,0]' <= 50 ORDER BY v <-> '[0,0]') s;
SET hnsw.ef_search = 5;
SET hnsw.iterative_scan = off;
EXPLAIN (COSTS OFF) EXECUTE near;
EXECUTE near;
RESET hnsw.iterative_scan;
SET hnsw.max_scan_tuples = 1;
EXECUTE near;
DROP TABLE item;
