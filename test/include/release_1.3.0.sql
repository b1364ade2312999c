-- Removes from a new extension what release 1.3.0 does not have.
ALTER OPERATOR FAMILY tsvector_bm25_ops USING inverted DROP OPERATOR 8 (tsvector, tsquery);
