/*
 * halfvec.c: the SQL functions of the type "halfvec".
 *
 * Most functions are in the files that all dense types include, here with elements of two bytes.
 * vector.c explains the names that are defined here.
 */
#include "halfvec.h"

#include <math.h>

#include "catalog/pg_type.h"
#include "common/shortest_dec.h"
#include "libpq/pqformat.h"
#include "utils/array.h"
#include "utils/float.h"
#include "utils/varbit.h"

#include "dense.h"
#include "distance/distance.h"
#include "distance/half.h"
#include "operand.h"
#include "vector.h"

const DenseType halfvec_type = {.name = "halfvec",
								.example = "[1,2.5,-3]",
								.max_dim = HALFVEC_MAX_DIM,
								.low = -HALFVEC_LIMIT,
								.high = HALFVEC_LIMIT};

StaticAssertDecl(HALFVEC_MAX_DIM <= DENSE_MAX_DIM, "texts are parsed into DENSE_MAX_DIM floats");

#define DENSE_TYPE HalfVector
#define DENSE_ELEMENT uint16
#define DENSE_TO_FLOAT(element) half_to_float(element)
#define DENSE_FROM_FLOAT(number) half_from_float(number)
#define DENSE_DESCRIPTOR halfvec_type
#define DENSE_FN(name) halfvec_##name
#define DENSE_NEW(dim) halfvec_new(dim)
#define DENSE_GETARG(i) PG_GETARG_HALFVEC_P(i)
#define DENSE_OPERAND(x) elements_halves(x, 1)

#include "dense_io.inc.h"
#include "dense_cast.inc.h"
#include "dense_arith.inc.h"
#include "dense_distance.inc.h"
#include "dense_float.inc.h"

/*
 * vector_to_halfvec(vector, typmod, explicit): rounds each element. Raises an error if an element
 * is out of the range of a half.
 */
PG_FUNCTION_INFO_V1(vector_to_halfvec);
Datum
vector_to_halfvec(PG_FUNCTION_ARGS)
{
	Vector *v = PG_GETARG_VECTOR_P(0);
	HalfVector *result;

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	/* no element exceeds the length, so most vectors need no check of each */
	if (!(distance_length(v->x, v->dim) < HALFVEC_LIMIT / 2))
		PG_RETURN_POINTER(halfvec_from_floats(v->x, v->dim));
	result = halfvec_new(v->dim);
	distance->half_from_f32(result->x, v->x, 1.0f, v->dim);
	PG_RETURN_POINTER(result);
}

/* halfvec_to_vector(halfvec, typmod, explicit): converts each element exactly. */
PG_FUNCTION_INFO_V1(halfvec_to_vector);
Datum
halfvec_to_vector(PG_FUNCTION_ARGS)
{
	HalfVector *v = PG_GETARG_HALFVEC_P(0);
	Vector *result = vector_new(v->dim);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	distance->f32_from_half(result->x, v->x, 1.0f, v->dim);
	PG_RETURN_POINTER(result);
}
