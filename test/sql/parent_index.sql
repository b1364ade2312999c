-- The index of a hypertable or a distributed table is empty. The functions hnsw_* say so.
CREATE TABLE parent (v vector(2));
CREATE INDEX parent_idx ON parent USING hnsw (v vector_l2_ops);
CREATE TABLE child () INHERITS (parent);
CREATE INDEX child_idx ON child USING hnsw (v vector_l2_ops);
INSERT INTO child VALUES ('[1,2]');
SELECT index_rows FROM hnswc_check('parent_idx');
\set VERBOSITY terse
SELECT recall FROM hnswc_recall('parent_idx');
SELECT index_rows FROM hnswc_stats('parent_idx');
-- a parent's own rows are checked
INSERT INTO parent VALUES ('[3,4]');
SELECT index_rows FROM hnswc_check('parent_idx');
DROP TABLE child;
SELECT index_rows FROM hnswc_check('parent_idx');

-- the catalog of Citus
\set VERBOSITY default
BEGIN;
SET LOCAL allow_system_table_mods = on;
CREATE TABLE pg_catalog.pg_dist_partition (logicalrelid regclass);
SELECT index_rows FROM hnswc_check('parent_idx');
INSERT INTO pg_dist_partition VALUES ('parent');
SELECT index_rows FROM hnswc_check('parent_idx');
ROLLBACK;
DROP TABLE parent;
