-- The access method hnsw, and its operator classes for vectors.

CREATE FUNCTION hnswhandler(internal) RETURNS index_am_handler
	AS 'MODULE_PATHNAME' LANGUAGE C;

CREATE ACCESS METHOD hnsw TYPE INDEX HANDLER hnswhandler;

-- support functions, which tell the type and the distance of an operator class

CREATE FUNCTION hnsw_vector_l2_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_vector_ip_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_vector_cosine_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_vector_l1_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_halfvec_l2_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_halfvec_ip_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_halfvec_cosine_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_halfvec_l1_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_int8vec_l2_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_int8vec_ip_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_int8vec_cosine_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_int8vec_l1_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_bit_hamming_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_bit_jaccard_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_sparsevec_l2_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_sparsevec_ip_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_sparsevec_cosine_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

CREATE FUNCTION hnsw_sparsevec_l1_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;

-- operator classes

CREATE OPERATOR CLASS vector_l2_ops
	FOR TYPE vector USING hnsw AS
	OPERATOR 1 <-> (vector, vector) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_vector_l2_support(internal);

CREATE OPERATOR CLASS vector_ip_ops
	FOR TYPE vector USING hnsw AS
	OPERATOR 1 <#> (vector, vector) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_vector_ip_support(internal);

CREATE OPERATOR CLASS vector_cosine_ops
	FOR TYPE vector USING hnsw AS
	OPERATOR 1 <=> (vector, vector) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_vector_cosine_support(internal);

CREATE OPERATOR CLASS vector_l1_ops
	FOR TYPE vector USING hnsw AS
	OPERATOR 1 <+> (vector, vector) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_vector_l1_support(internal);

CREATE OPERATOR CLASS halfvec_l2_ops
	FOR TYPE halfvec USING hnsw AS
	OPERATOR 1 <-> (halfvec, halfvec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_halfvec_l2_support(internal);

CREATE OPERATOR CLASS halfvec_ip_ops
	FOR TYPE halfvec USING hnsw AS
	OPERATOR 1 <#> (halfvec, halfvec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_halfvec_ip_support(internal);

CREATE OPERATOR CLASS halfvec_cosine_ops
	FOR TYPE halfvec USING hnsw AS
	OPERATOR 1 <=> (halfvec, halfvec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_halfvec_cosine_support(internal);

CREATE OPERATOR CLASS halfvec_l1_ops
	FOR TYPE halfvec USING hnsw AS
	OPERATOR 1 <+> (halfvec, halfvec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_halfvec_l1_support(internal);

CREATE OPERATOR CLASS int8vec_l2_ops
	FOR TYPE int8vec USING hnsw AS
	OPERATOR 1 <-> (int8vec, int8vec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_int8vec_l2_support(internal);

CREATE OPERATOR CLASS int8vec_ip_ops
	FOR TYPE int8vec USING hnsw AS
	OPERATOR 1 <#> (int8vec, int8vec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_int8vec_ip_support(internal);

CREATE OPERATOR CLASS int8vec_cosine_ops
	FOR TYPE int8vec USING hnsw AS
	OPERATOR 1 <=> (int8vec, int8vec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_int8vec_cosine_support(internal);

CREATE OPERATOR CLASS int8vec_l1_ops
	FOR TYPE int8vec USING hnsw AS
	OPERATOR 1 <+> (int8vec, int8vec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_int8vec_l1_support(internal);

CREATE OPERATOR CLASS bit_hamming_ops
	FOR TYPE bit USING hnsw AS
	OPERATOR 1 <~> (bit, bit) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_bit_hamming_support(internal);

CREATE OPERATOR CLASS bit_jaccard_ops
	FOR TYPE bit USING hnsw AS
	OPERATOR 1 <%> (bit, bit) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_bit_jaccard_support(internal);

CREATE OPERATOR CLASS sparsevec_l2_ops
	FOR TYPE sparsevec USING hnsw AS
	OPERATOR 1 <-> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_l2_support(internal);

CREATE OPERATOR CLASS sparsevec_ip_ops
	FOR TYPE sparsevec USING hnsw AS
	OPERATOR 1 <#> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_ip_support(internal);

CREATE OPERATOR CLASS sparsevec_cosine_ops
	FOR TYPE sparsevec USING hnsw AS
	OPERATOR 1 <=> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_cosine_support(internal);

CREATE OPERATOR CLASS sparsevec_l1_ops
	FOR TYPE sparsevec USING hnsw AS
	OPERATOR 1 <+> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_l1_support(internal);

-- comments

COMMENT ON ACCESS METHOD hnsw IS 'hnsw index access method';
COMMENT ON FUNCTION hnswhandler(internal) IS 'hnsw index access method handler';
COMMENT ON FUNCTION hnsw_vector_l2_support(internal) IS
	'hnsw support: vector by Euclidean distance';
COMMENT ON FUNCTION hnsw_vector_ip_support(internal) IS
	'hnsw support: vector by negative inner product';
COMMENT ON FUNCTION hnsw_vector_cosine_support(internal) IS
	'hnsw support: vector by cosine distance';
COMMENT ON FUNCTION hnsw_vector_l1_support(internal) IS 'hnsw support: vector by taxicab distance';
COMMENT ON FUNCTION hnsw_halfvec_l2_support(internal) IS
	'hnsw support: halfvec by Euclidean distance';
COMMENT ON FUNCTION hnsw_halfvec_ip_support(internal) IS
	'hnsw support: halfvec by negative inner product';
COMMENT ON FUNCTION hnsw_halfvec_cosine_support(internal) IS
	'hnsw support: halfvec by cosine distance';
COMMENT ON FUNCTION hnsw_halfvec_l1_support(internal) IS
	'hnsw support: halfvec by taxicab distance';
COMMENT ON FUNCTION hnsw_int8vec_l2_support(internal) IS
	'hnsw support: int8vec by Euclidean distance';
COMMENT ON FUNCTION hnsw_int8vec_ip_support(internal) IS
	'hnsw support: int8vec by negative inner product';
COMMENT ON FUNCTION hnsw_int8vec_cosine_support(internal) IS
	'hnsw support: int8vec by cosine distance';
COMMENT ON FUNCTION hnsw_int8vec_l1_support(internal) IS
	'hnsw support: int8vec by taxicab distance';
COMMENT ON FUNCTION hnsw_bit_hamming_support(internal) IS 'hnsw support: bit by Hamming distance';
COMMENT ON FUNCTION hnsw_bit_jaccard_support(internal) IS 'hnsw support: bit by Jaccard distance';
COMMENT ON FUNCTION hnsw_sparsevec_l2_support(internal) IS
	'hnsw support: sparsevec by Euclidean distance';
COMMENT ON FUNCTION hnsw_sparsevec_ip_support(internal) IS
	'hnsw support: sparsevec by negative inner product';
COMMENT ON FUNCTION hnsw_sparsevec_cosine_support(internal) IS
	'hnsw support: sparsevec by cosine distance';
COMMENT ON FUNCTION hnsw_sparsevec_l1_support(internal) IS
	'hnsw support: sparsevec by taxicab distance';
COMMENT ON OPERATOR CLASS vector_l2_ops USING hnsw IS
	'nearest vector by Euclidean distance, operator <->';
COMMENT ON OPERATOR CLASS vector_ip_ops USING hnsw IS
	'nearest vector by negative inner product, operator <#>';
COMMENT ON OPERATOR CLASS vector_cosine_ops USING hnsw IS
	'nearest vector by cosine distance, operator <=>';
COMMENT ON OPERATOR CLASS vector_l1_ops USING hnsw IS
	'nearest vector by taxicab distance, operator <+>';
COMMENT ON OPERATOR CLASS halfvec_l2_ops USING hnsw IS
	'nearest halfvec by Euclidean distance, operator <->';
COMMENT ON OPERATOR CLASS halfvec_ip_ops USING hnsw IS
	'nearest halfvec by negative inner product, operator <#>';
COMMENT ON OPERATOR CLASS halfvec_cosine_ops USING hnsw IS
	'nearest halfvec by cosine distance, operator <=>';
COMMENT ON OPERATOR CLASS halfvec_l1_ops USING hnsw IS
	'nearest halfvec by taxicab distance, operator <+>';
COMMENT ON OPERATOR CLASS int8vec_l2_ops USING hnsw IS
	'nearest int8vec by Euclidean distance, operator <->';
COMMENT ON OPERATOR CLASS int8vec_ip_ops USING hnsw IS
	'nearest int8vec by negative inner product, operator <#>';
COMMENT ON OPERATOR CLASS int8vec_cosine_ops USING hnsw IS
	'nearest int8vec by cosine distance, operator <=>';
COMMENT ON OPERATOR CLASS int8vec_l1_ops USING hnsw IS
	'nearest int8vec by taxicab distance, operator <+>';
COMMENT ON OPERATOR CLASS bit_hamming_ops USING hnsw IS
	'nearest bit by Hamming distance, operator <~>';
COMMENT ON OPERATOR CLASS bit_jaccard_ops USING hnsw IS
	'nearest bit by Jaccard distance, operator <%>';
COMMENT ON OPERATOR CLASS sparsevec_l2_ops USING hnsw IS
	'nearest sparsevec by Euclidean distance, operator <->';
COMMENT ON OPERATOR CLASS sparsevec_ip_ops USING hnsw IS
	'nearest sparsevec by negative inner product, operator <#>';
COMMENT ON OPERATOR CLASS sparsevec_cosine_ops USING hnsw IS
	'nearest sparsevec by cosine distance, operator <=>';
COMMENT ON OPERATOR CLASS sparsevec_l1_ops USING hnsw IS
	'nearest sparsevec by taxicab distance, operator <+>';
