\echo Use "ALTER EXTENSION hnswc UPDATE" to load this file. \quit

ALTER OPERATOR FAMILY tsvector_bm25_ops USING inverted
	ADD OPERATOR 8 pg_catalog.@@ (tsvector, tsquery);
