-- Ranking by maximal marginal relevance, which leaves out near-duplicates.

CREATE FUNCTION mmr_rank(embedding vector, relevance double precision, lambda double precision)
	RETURNS bigint AS 'MODULE_PATHNAME', 'vector_mmr_rank' LANGUAGE C WINDOW IMMUTABLE PARALLEL SAFE;

COMMENT ON FUNCTION mmr_rank(vector, double precision, double precision) IS
	'position of the row in the order of maximal marginal relevance';

CREATE FUNCTION mmr_rank(embedding halfvec, relevance double precision, lambda double precision)
	RETURNS bigint AS 'MODULE_PATHNAME', 'halfvec_mmr_rank' LANGUAGE C WINDOW IMMUTABLE PARALLEL SAFE;

COMMENT ON FUNCTION mmr_rank(halfvec, double precision, double precision) IS
	'position of the row in the order of maximal marginal relevance';

CREATE FUNCTION mmr_rank(embedding sparsevec, relevance double precision, lambda double precision)
	RETURNS bigint AS 'MODULE_PATHNAME', 'sparsevec_mmr_rank' LANGUAGE C WINDOW IMMUTABLE PARALLEL SAFE;

COMMENT ON FUNCTION mmr_rank(sparsevec, double precision, double precision) IS
	'position of the row in the order of maximal marginal relevance';
