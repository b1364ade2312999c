-- Documents and queries with many vectors. The arguments of max_sim are polymorphic, because users of pgvector have a function
-- max_sim(vector[], vector[]) of their own.

CREATE FUNCTION max_sim(document anycompatiblearray, query anycompatiblearray) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1000;

COMMENT ON FUNCTION max_sim(anycompatiblearray, anycompatiblearray) IS
	'for each vector of the query the largest inner product with a vector of the document, summed';

-- An index needs an operator. It has no commutator, because the document and the query cannot be exchanged.

CREATE FUNCTION vector_negative_max_sim(vector[], vector[]) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1000;
COMMENT ON FUNCTION vector_negative_max_sim(vector[], vector[]) IS 'implementation of <#> operator';

CREATE OPERATOR <#> (LEFTARG = vector[], RIGHTARG = vector[], FUNCTION = vector_negative_max_sim);
COMMENT ON OPERATOR <#> (vector[], vector[]) IS 'negative of max_sim(document, query)';

CREATE FUNCTION hnsw_vector_max_sim_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;
COMMENT ON FUNCTION hnsw_vector_max_sim_support(internal) IS 'hnsw support: array of vector by max_sim()';

CREATE OPERATOR CLASS vector_max_sim_ops DEFAULT FOR TYPE vector[] USING ivfflat AS
	OPERATOR 1 <#> (vector[], vector[]) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_vector_max_sim_support(internal);
COMMENT ON OPERATOR CLASS vector_max_sim_ops USING ivfflat IS 'best array of vector by max_sim(), operator <#>';

CREATE FUNCTION halfvec_negative_max_sim(halfvec[], halfvec[]) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1000;
COMMENT ON FUNCTION halfvec_negative_max_sim(halfvec[], halfvec[]) IS 'implementation of <#> operator';

CREATE OPERATOR <#> (LEFTARG = halfvec[], RIGHTARG = halfvec[], FUNCTION = halfvec_negative_max_sim);
COMMENT ON OPERATOR <#> (halfvec[], halfvec[]) IS 'negative of max_sim(document, query)';

CREATE FUNCTION hnsw_halfvec_max_sim_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;
COMMENT ON FUNCTION hnsw_halfvec_max_sim_support(internal) IS 'hnsw support: array of halfvec by max_sim()';

CREATE OPERATOR CLASS halfvec_max_sim_ops DEFAULT FOR TYPE halfvec[] USING ivfflat AS
	OPERATOR 1 <#> (halfvec[], halfvec[]) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_halfvec_max_sim_support(internal);
COMMENT ON OPERATOR CLASS halfvec_max_sim_ops USING ivfflat IS 'best array of halfvec by max_sim(), operator <#>';

CREATE FUNCTION int8vec_negative_max_sim(int8vec[], int8vec[]) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1000;
COMMENT ON FUNCTION int8vec_negative_max_sim(int8vec[], int8vec[]) IS 'implementation of <#> operator';

CREATE OPERATOR <#> (LEFTARG = int8vec[], RIGHTARG = int8vec[], FUNCTION = int8vec_negative_max_sim);
COMMENT ON OPERATOR <#> (int8vec[], int8vec[]) IS 'negative of max_sim(document, query)';

CREATE FUNCTION hnsw_int8vec_max_sim_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;
COMMENT ON FUNCTION hnsw_int8vec_max_sim_support(internal) IS 'hnsw support: array of int8vec by max_sim()';

CREATE OPERATOR CLASS int8vec_max_sim_ops DEFAULT FOR TYPE int8vec[] USING ivfflat AS
	OPERATOR 1 <#> (int8vec[], int8vec[]) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_int8vec_max_sim_support(internal);
COMMENT ON OPERATOR CLASS int8vec_max_sim_ops USING ivfflat IS 'best array of int8vec by max_sim(), operator <#>';
