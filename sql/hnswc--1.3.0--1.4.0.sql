\echo Use "ALTER EXTENSION hnswc UPDATE" to load this file. \quit

-- No object changes.
