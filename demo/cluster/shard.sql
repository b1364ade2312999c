-- Run this on each shard: it creates an ordinary table. The parent decides which rows it gets.
\set ON_ERROR_STOP on
BEGIN;
CREATE EXTENSION hnswc;
CREATE TABLE items (id bigint PRIMARY KEY, title text, v vector(128));
COMMIT;
