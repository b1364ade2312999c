-- pgvector's support functions. No operator class uses them, and SQL cannot call them. They exist
-- because a dump can have a GRANT for each function of pgvector.

CREATE FUNCTION hnsw_bit_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'hnsw_bit_hamming_support' LANGUAGE C;
COMMENT ON FUNCTION hnsw_bit_support(internal) IS 'unused, for dumps of pgvector';

CREATE FUNCTION hnsw_halfvec_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'hnsw_halfvec_l2_support' LANGUAGE C;
COMMENT ON FUNCTION hnsw_halfvec_support(internal) IS 'unused, for dumps of pgvector';

CREATE FUNCTION hnsw_sparsevec_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'hnsw_sparsevec_l2_support' LANGUAGE C;
COMMENT ON FUNCTION hnsw_sparsevec_support(internal) IS 'unused, for dumps of pgvector';

CREATE FUNCTION ivfflat_bit_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'hnsw_bit_hamming_support' LANGUAGE C;
COMMENT ON FUNCTION ivfflat_bit_support(internal) IS 'unused, for dumps of pgvector';

CREATE FUNCTION ivfflat_halfvec_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'hnsw_halfvec_l2_support' LANGUAGE C;
COMMENT ON FUNCTION ivfflat_halfvec_support(internal) IS 'unused, for dumps of pgvector';
