/*
 * int8vec.c: the SQL functions of the type "int8vec".
 *
 * Most functions are in the files that all dense types include, here with elements of one byte.
 * vector.c explains the names that are defined here. Casts to an int8vec round to the nearest whole
 * number, ties to even. A text must have whole numbers.
 */
#include "int8vec.h"

#include <math.h>

#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "common/shortest_dec.h"
#include "libpq/pqformat.h"
#include "utils/array.h"
#include "utils/float.h"

#include "dense.h"
#include "distance/distance.h"
#include "halfvec.h"
#include "operand.h"
#include "vector.h"

const DenseType int8vec_type = {.name = "int8vec",
								.example = "[1,2,-3]",
								.max_dim = INT8VEC_MAX_DIM,
								.low = -128.5f,
								.high = 127.5f,
								.whole = true};

StaticAssertDecl(INT8VEC_MAX_DIM <= DENSE_MAX_DIM, "texts are parsed into DENSE_MAX_DIM floats");

#define DENSE_TYPE Int8Vector
#define DENSE_ELEMENT int8
#define DENSE_TO_FLOAT(element) ((float) (element))
#define DENSE_FROM_FLOAT(number) ((int8) rintf(number))
#define DENSE_DESCRIPTOR int8vec_type
#define DENSE_FN(name) int8vec_##name
#define DENSE_NEW(dim) int8vec_new(dim)
#define DENSE_GETARG(i) PG_GETARG_INT8VEC_P(i)
#define DENSE_OPERAND(x) elements_bytes(x)

#include "dense_io.inc.h"
#include "dense_cast.inc.h"
#include "dense_arith.inc.h"
#include "dense_distance.inc.h"

/* int8vec_hash(int8vec): equal values have the same bytes. */
PG_FUNCTION_INFO_V1(int8vec_hash);
Datum
int8vec_hash(PG_FUNCTION_ARGS)
{
	Int8Vector *v = PG_GETARG_INT8VEC_P(0);
	uint32 hash = hash_bytes((const unsigned char *) v->x, v->dim);

	PG_FREE_IF_COPY(v, 0);
	PG_RETURN_INT32(hash);
}

/* int8vec_to_int2(int8vec, typmod, explicit): the elements as smallint[]. */
PG_FUNCTION_INFO_V1(int8vec_to_int2);
Datum
int8vec_to_int2(PG_FUNCTION_ARGS)
{
	Int8Vector *v = PG_GETARG_INT8VEC_P(0);
	ArrayType *array = dense_array_new(INT2OID, sizeof(int16), v->dim);

	for (int i = 0; i < v->dim; i++)
		((int16 *) ARR_DATA_PTR(array))[i] = v->x[i];
	PG_RETURN_ARRAYTYPE_P(array);
}

/* int8vec_to_int4(int8vec, typmod, explicit): the elements as integer[]. */
PG_FUNCTION_INFO_V1(int8vec_to_int4);
Datum
int8vec_to_int4(PG_FUNCTION_ARGS)
{
	Int8Vector *v = PG_GETARG_INT8VEC_P(0);
	ArrayType *array = dense_array_new(INT4OID, sizeof(int32), v->dim);

	for (int i = 0; i < v->dim; i++)
		((int32 *) ARR_DATA_PTR(array))[i] = v->x[i];
	PG_RETURN_ARRAYTYPE_P(array);
}

/* int8vec_to_vector(int8vec, typmod, explicit): converts each element exactly. */
PG_FUNCTION_INFO_V1(int8vec_to_vector);
Datum
int8vec_to_vector(PG_FUNCTION_ARGS)
{
	Int8Vector *v = PG_GETARG_INT8VEC_P(0);
	Vector *result = vector_new(v->dim);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	for (int i = 0; i < v->dim; i++)
		result->x[i] = v->x[i];
	PG_RETURN_POINTER(result);
}

/* vector_to_int8vec(vector, typmod, explicit): rounds each element. */
PG_FUNCTION_INFO_V1(vector_to_int8vec);
Datum
vector_to_int8vec(PG_FUNCTION_ARGS)
{
	Vector *v = PG_GETARG_VECTOR_P(0);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	PG_RETURN_POINTER(int8vec_from_floats(v->x, v->dim));
}

/* int8vec_to_halfvec(int8vec, typmod, explicit): converts each element exactly. */
PG_FUNCTION_INFO_V1(int8vec_to_halfvec);
Datum
int8vec_to_halfvec(PG_FUNCTION_ARGS)
{
	float x[DENSE_MAX_DIM];
	Int8Vector *v = PG_GETARG_INT8VEC_P(0);
	HalfVector *result = halfvec_new(v->dim);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	for (int i = 0; i < v->dim; i++)
		x[i] = v->x[i];
	distance->half_from_f32(result->x, x, 1.0f, v->dim);
	PG_RETURN_POINTER(result);
}

/* halfvec_to_int8vec(halfvec, typmod, explicit): rounds each element. */
PG_FUNCTION_INFO_V1(halfvec_to_int8vec);
Datum
halfvec_to_int8vec(PG_FUNCTION_ARGS)
{
	float x[DENSE_MAX_DIM];
	HalfVector *v = PG_GETARG_HALFVEC_P(0);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	distance->f32_from_half(x, v->x, 1.0f, v->dim);
	PG_RETURN_POINTER(int8vec_from_floats(x, v->dim));
}
