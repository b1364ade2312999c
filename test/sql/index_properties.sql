-- Only the vector column of an index is distance_orderable, not its key or INCLUDE columns.
CREATE TABLE described (g int, n int, v vector(2), s sparsevec(2)) PARTITION BY LIST (g);
CREATE TABLE described_1 PARTITION OF described DEFAULT;
CREATE INDEX described_hnsw ON described_1 USING hnsw (v vector_l2_ops);
CREATE INDEX described_hnsw_key ON described_1 USING hnsw (g, v vector_l2_ops);
CREATE INDEX described_ivfflat ON described_1 USING ivfflat (v) INCLUDE (n);
CREATE INDEX described_ivfflat_key ON described_1 USING ivfflat (g, v);
CREATE INDEX described_inverted ON described_1 USING inverted (s);
CREATE INDEX described_inverted_key ON described_1 USING inverted (g, s);
CREATE INDEX described_parent ON described USING hnsw ((v::halfvec(2)) halfvec_l2_ops);
SELECT relname, attname,
	pg_index_column_has_property(c.oid, attnum, 'distance_orderable') AS distance_orderable,
	pg_index_column_has_property(c.oid, attnum, 'orderable') AS orderable
FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
WHERE relname ~ '^described_(hnsw|ivfflat|inverted|parent)' ORDER BY relname, attnum;
-- it is not a property of a whole index, of an access method, or of a column that does not exist
SELECT pg_index_has_property('described_hnsw', 'distance_orderable') AS index,
	pg_indexam_has_property(oid, 'distance_orderable') AS method,
	pg_index_column_has_property('described_hnsw', 2, 'distance_orderable') AS missing
FROM pg_am WHERE amname = 'hnsw';
DROP TABLE described;
