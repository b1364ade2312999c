-- The type int8vec: I/O, functions, operators, casts, aggregates, btree, hash. It converts to
-- vector implicitly, so functions and aggregates whose results need fractions are those of vector.

CREATE TYPE int8vec;

CREATE FUNCTION int8vec_in(cstring, oid, integer) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_out(int8vec) RETURNS cstring
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_typmod_in(cstring[]) RETURNS integer
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_recv(internal, oid, integer) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_send(int8vec) RETURNS bytea
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE TYPE int8vec (
	INPUT = int8vec_in,
	OUTPUT = int8vec_out,
	TYPMOD_IN = int8vec_typmod_in,
	RECEIVE = int8vec_recv,
	SEND = int8vec_send,
	STORAGE = external
);

-- functions

CREATE FUNCTION l2_distance(int8vec, int8vec) RETURNS double precision
	AS 'MODULE_PATHNAME', 'int8vec_l2_distance' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION inner_product(int8vec, int8vec) RETURNS double precision
	AS 'MODULE_PATHNAME', 'int8vec_inner_product' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION cosine_distance(int8vec, int8vec) RETURNS double precision
	AS 'MODULE_PATHNAME', 'int8vec_cosine_distance' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION l1_distance(int8vec, int8vec) RETURNS double precision
	AS 'MODULE_PATHNAME', 'int8vec_l1_distance' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION vector_dims(int8vec) RETURNS integer
	AS 'MODULE_PATHNAME', 'int8vec_dims' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION l2_norm(int8vec) RETURNS double precision
	AS 'MODULE_PATHNAME', 'int8vec_norm' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION subvector(int8vec, integer, integer) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_subvector' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

-- arithmetic and order

CREATE FUNCTION int8vec_add(int8vec, int8vec) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_sub(int8vec, int8vec) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_mul(int8vec, int8vec) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_concat(int8vec, int8vec) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_lt(int8vec, int8vec) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_le(int8vec, int8vec) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_eq(int8vec, int8vec) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_ne(int8vec, int8vec) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_ge(int8vec, int8vec) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_gt(int8vec, int8vec) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_cmp(int8vec, int8vec) RETURNS integer
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_hash(int8vec) RETURNS integer
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_negative_inner_product(int8vec, int8vec) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

-- The sum of vector would be rounded at each row.
CREATE FUNCTION int8vec_accum(double precision[], int8vec) RETURNS double precision[]
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_combine(double precision[], double precision[]) RETURNS double precision[]
	AS 'MODULE_PATHNAME', 'vector_combine' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_sum(double precision[]) RETURNS vector
	AS 'MODULE_PATHNAME', 'vector_sum' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE AGGREGATE sum(int8vec) (
	SFUNC = int8vec_accum,
	STYPE = double precision[],
	FINALFUNC = int8vec_sum,
	COMBINEFUNC = int8vec_combine,
	INITCOND = '{0}',
	PARALLEL = SAFE
);

-- casts

CREATE FUNCTION int8vec(int8vec, integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_to_typmod' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION array_to_int8vec(smallint[], integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_from_array' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION array_to_int8vec(integer[], integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_from_array' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION array_to_int8vec(real[], integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_from_array' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION array_to_int8vec(double precision[], integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_from_array' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION array_to_int8vec(numeric[], integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME', 'int8vec_from_array' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_to_int2(int8vec, integer, boolean) RETURNS smallint[]
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_to_int4(int8vec, integer, boolean) RETURNS integer[]
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_to_float4(int8vec, integer, boolean) RETURNS real[]
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_to_vector(int8vec, integer, boolean) RETURNS vector
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION vector_to_int8vec(vector, integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION int8vec_to_halfvec(int8vec, integer, boolean) RETURNS halfvec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION halfvec_to_int8vec(halfvec, integer, boolean) RETURNS int8vec
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;

CREATE CAST (int8vec AS int8vec)
	WITH FUNCTION int8vec(int8vec, integer, boolean) AS IMPLICIT;

CREATE CAST (int8vec AS smallint[])
	WITH FUNCTION int8vec_to_int2(int8vec, integer, boolean) AS ASSIGNMENT;

CREATE CAST (int8vec AS integer[])
	WITH FUNCTION int8vec_to_int4(int8vec, integer, boolean) AS ASSIGNMENT;

CREATE CAST (int8vec AS real[])
	WITH FUNCTION int8vec_to_float4(int8vec, integer, boolean) AS ASSIGNMENT;

CREATE CAST (smallint[] AS int8vec)
	WITH FUNCTION array_to_int8vec(smallint[], integer, boolean) AS ASSIGNMENT;

CREATE CAST (integer[] AS int8vec)
	WITH FUNCTION array_to_int8vec(integer[], integer, boolean) AS ASSIGNMENT;

CREATE CAST (real[] AS int8vec)
	WITH FUNCTION array_to_int8vec(real[], integer, boolean) AS ASSIGNMENT;

CREATE CAST (double precision[] AS int8vec)
	WITH FUNCTION array_to_int8vec(double precision[], integer, boolean) AS ASSIGNMENT;

CREATE CAST (numeric[] AS int8vec)
	WITH FUNCTION array_to_int8vec(numeric[], integer, boolean) AS ASSIGNMENT;

CREATE CAST (int8vec AS vector)
	WITH FUNCTION int8vec_to_vector(int8vec, integer, boolean) AS IMPLICIT;

CREATE CAST (vector AS int8vec)
	WITH FUNCTION vector_to_int8vec(vector, integer, boolean) AS ASSIGNMENT;

CREATE CAST (int8vec AS halfvec)
	WITH FUNCTION int8vec_to_halfvec(int8vec, integer, boolean) AS ASSIGNMENT;

CREATE CAST (halfvec AS int8vec)
	WITH FUNCTION halfvec_to_int8vec(halfvec, integer, boolean) AS ASSIGNMENT;

-- operators

CREATE OPERATOR <-> (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = l2_distance,
	COMMUTATOR = <->
);

CREATE OPERATOR <#> (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_negative_inner_product,
	COMMUTATOR = <#>
);

CREATE OPERATOR <=> (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = cosine_distance,
	COMMUTATOR = <=>
);

CREATE OPERATOR <+> (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = l1_distance,
	COMMUTATOR = <+>
);

CREATE OPERATOR + (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_add,
	COMMUTATOR = +
);

CREATE OPERATOR - (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_sub
);

CREATE OPERATOR * (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_mul,
	COMMUTATOR = *
);

CREATE OPERATOR || (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_concat
);

CREATE OPERATOR < (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_lt,
	COMMUTATOR = >, NEGATOR = >=,
	RESTRICT = scalarltsel, JOIN = scalarltjoinsel
);

CREATE OPERATOR <= (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_le,
	COMMUTATOR = >=, NEGATOR = >,
	RESTRICT = scalarlesel, JOIN = scalarlejoinsel
);

CREATE OPERATOR = (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_eq,
	COMMUTATOR = =, NEGATOR = <>,
	RESTRICT = eqsel, JOIN = eqjoinsel,
	HASHES
);

CREATE OPERATOR <> (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_ne,
	COMMUTATOR = <>, NEGATOR = =,
	RESTRICT = neqsel, JOIN = neqjoinsel
);

CREATE OPERATOR >= (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_ge,
	COMMUTATOR = <=, NEGATOR = <,
	RESTRICT = scalargesel, JOIN = scalargejoinsel
);

CREATE OPERATOR > (
	LEFTARG = int8vec, RIGHTARG = int8vec, FUNCTION = int8vec_gt,
	COMMUTATOR = <, NEGATOR = <=,
	RESTRICT = scalargtsel, JOIN = scalargtjoinsel
);

-- btree and hash

CREATE OPERATOR CLASS int8vec_ops
	DEFAULT FOR TYPE int8vec USING btree AS
	OPERATOR 1 <,
	OPERATOR 2 <=,
	OPERATOR 3 =,
	OPERATOR 4 >=,
	OPERATOR 5 >,
	FUNCTION 1 int8vec_cmp(int8vec, int8vec);

CREATE OPERATOR CLASS int8vec_ops
	DEFAULT FOR TYPE int8vec USING hash AS
	OPERATOR 1 =,
	FUNCTION 1 int8vec_hash(int8vec);

-- comments

COMMENT ON TYPE int8vec IS 'vector of signed bytes';
COMMENT ON FUNCTION int8vec_in(cstring, oid, integer) IS 'I/O';
COMMENT ON FUNCTION int8vec_out(int8vec) IS 'I/O';
COMMENT ON FUNCTION int8vec_typmod_in(cstring[]) IS 'I/O typmod';
COMMENT ON FUNCTION int8vec_recv(internal, oid, integer) IS 'I/O';
COMMENT ON FUNCTION int8vec_send(int8vec) IS 'I/O';
COMMENT ON FUNCTION l2_distance(int8vec, int8vec) IS 'Euclidean distance, operator <->';
COMMENT ON FUNCTION inner_product(int8vec, int8vec) IS
	'inner product; operator <#> is its negative';
COMMENT ON FUNCTION cosine_distance(int8vec, int8vec) IS
	'cosine distance, 1 - cosine similarity, operator <=>';
COMMENT ON FUNCTION l1_distance(int8vec, int8vec) IS 'taxicab distance, operator <+>';
COMMENT ON FUNCTION vector_dims(int8vec) IS 'number of dimensions';
COMMENT ON FUNCTION l2_norm(int8vec) IS 'Euclidean length';
COMMENT ON FUNCTION subvector(int8vec, integer, integer) IS
	'part of a vector: first element, counted from 1, and number of elements';
COMMENT ON FUNCTION int8vec_add(int8vec, int8vec) IS 'implementation of + operator';
COMMENT ON FUNCTION int8vec_sub(int8vec, int8vec) IS 'implementation of - operator';
COMMENT ON FUNCTION int8vec_mul(int8vec, int8vec) IS 'implementation of * operator';
COMMENT ON FUNCTION int8vec_concat(int8vec, int8vec) IS 'implementation of || operator';
COMMENT ON FUNCTION int8vec_lt(int8vec, int8vec) IS 'implementation of < operator';
COMMENT ON FUNCTION int8vec_le(int8vec, int8vec) IS 'implementation of <= operator';
COMMENT ON FUNCTION int8vec_eq(int8vec, int8vec) IS 'implementation of = operator';
COMMENT ON FUNCTION int8vec_ne(int8vec, int8vec) IS 'implementation of <> operator';
COMMENT ON FUNCTION int8vec_ge(int8vec, int8vec) IS 'implementation of >= operator';
COMMENT ON FUNCTION int8vec_gt(int8vec, int8vec) IS 'implementation of > operator';
COMMENT ON FUNCTION int8vec_cmp(int8vec, int8vec) IS 'less-equal-greater';
COMMENT ON FUNCTION int8vec_accum(double precision[], int8vec) IS 'aggregate transition function';
COMMENT ON FUNCTION int8vec_combine(double precision[], double precision[]) IS
	'aggregate combine function';
COMMENT ON FUNCTION int8vec_sum(double precision[]) IS 'aggregate final function';
COMMENT ON AGGREGATE sum(int8vec) IS
	'the sum, element by element, of all input vectors that are not null';
COMMENT ON FUNCTION int8vec_hash(int8vec) IS 'hash';
COMMENT ON FUNCTION int8vec_negative_inner_product(int8vec, int8vec) IS
	'implementation of <#> operator';
COMMENT ON FUNCTION int8vec(int8vec, integer, boolean) IS
	'checks the dimensions of an int8vec against those of its column';
COMMENT ON FUNCTION array_to_int8vec(smallint[], integer, boolean) IS 'convert smallint[] to int8vec';
COMMENT ON FUNCTION array_to_int8vec(integer[], integer, boolean) IS 'convert integer[] to int8vec';
COMMENT ON FUNCTION array_to_int8vec(real[], integer, boolean) IS 'convert real[] to int8vec';
COMMENT ON FUNCTION array_to_int8vec(double precision[], integer, boolean) IS
	'convert double precision[] to int8vec';
COMMENT ON FUNCTION array_to_int8vec(numeric[], integer, boolean) IS 'convert numeric[] to int8vec';
COMMENT ON FUNCTION int8vec_to_int2(int8vec, integer, boolean) IS 'convert int8vec to smallint[]';
COMMENT ON FUNCTION int8vec_to_int4(int8vec, integer, boolean) IS 'convert int8vec to integer[]';
COMMENT ON FUNCTION int8vec_to_float4(int8vec, integer, boolean) IS 'convert int8vec to real[]';
COMMENT ON FUNCTION int8vec_to_vector(int8vec, integer, boolean) IS 'convert int8vec to vector';
COMMENT ON FUNCTION vector_to_int8vec(vector, integer, boolean) IS 'convert vector to int8vec';
COMMENT ON FUNCTION int8vec_to_halfvec(int8vec, integer, boolean) IS 'convert int8vec to halfvec';
COMMENT ON FUNCTION halfvec_to_int8vec(halfvec, integer, boolean) IS 'convert halfvec to int8vec';
COMMENT ON OPERATOR <-> (int8vec, int8vec) IS 'Euclidean distance';
COMMENT ON OPERATOR <#> (int8vec, int8vec) IS 'negative inner product';
COMMENT ON OPERATOR <=> (int8vec, int8vec) IS 'cosine distance';
COMMENT ON OPERATOR <+> (int8vec, int8vec) IS 'taxicab distance';
COMMENT ON OPERATOR + (int8vec, int8vec) IS 'add element by element';
COMMENT ON OPERATOR - (int8vec, int8vec) IS 'subtract element by element';
COMMENT ON OPERATOR * (int8vec, int8vec) IS 'multiply element by element';
COMMENT ON OPERATOR || (int8vec, int8vec) IS 'concatenate';
COMMENT ON OPERATOR < (int8vec, int8vec) IS 'less than';
COMMENT ON OPERATOR <= (int8vec, int8vec) IS 'less than or equal';
COMMENT ON OPERATOR = (int8vec, int8vec) IS 'equal';
COMMENT ON OPERATOR <> (int8vec, int8vec) IS 'not equal';
COMMENT ON OPERATOR >= (int8vec, int8vec) IS 'greater than or equal';
COMMENT ON OPERATOR > (int8vec, int8vec) IS 'greater than';
COMMENT ON OPERATOR CLASS int8vec_ops USING btree IS
	'order: element by element, a shorter prefix first';
COMMENT ON OPERATOR CLASS int8vec_ops USING hash IS 'for hash joins, GROUP BY and DISTINCT';
