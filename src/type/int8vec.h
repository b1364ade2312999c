/*
 * int8vec.h: the type "int8vec", a vector of signed bytes.
 *
 * Its layout in memory and on disk never changes. A valid value has 1 to INT8VEC_MAX_DIM elements,
 * and `unused` is zero.
 */
#ifndef HNSWC_INT8VEC_H
#define HNSWC_INT8VEC_H

#include "postgres.h"

#include "fmgr.h"

#include "compat.h"
#include "value.h"

#define INT8VEC_MAX_DIM 16000

typedef struct Int8Vector
{
	int32 vl_len_; /* varlena header; use the VARSIZE macros */
	int16 dim;     /* number of elements */
	int16 unused;  /* zero */
	int8 x[FLEXIBLE_ARRAY_MEMBER];
} Int8Vector;

StaticAssertDecl(offsetof(Int8Vector, x) == 8, "the layout of an int8vec is fixed");

/* Size of an int8vec with `dim` elements in bytes, including its header. */
#define INT8VEC_SIZE(dim) (offsetof(Int8Vector, x) + sizeof(int8) * (Size) (dim))

/* Detoasts a value. Raises an error if it is corrupted: see value_dense(). */
static inline Int8Vector *
DatumGetInt8Vector(Datum datum)
{
	return (Int8Vector *) value_dense(datum, "int8vec", sizeof(int8), INT8VEC_MAX_DIM);
}

#define PG_GETARG_INT8VEC_P(n) DatumGetInt8Vector(PG_GETARG_DATUM(n))

/*
 * Allocates an int8vec for `dim` elements, which the caller has to set. The caller has checked
 * `dim`.
 */
static inline Int8Vector *
int8vec_new(int dim)
{
	Int8Vector *result = (Int8Vector *) palloc(INT8VEC_SIZE(dim));

	SET_VARSIZE(result, INT8VEC_SIZE(dim));
	result->dim = (int16) dim;
	result->unused = 0;
	return result;
}

#endif /* HNSWC_INT8VEC_H */
