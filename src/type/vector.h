/*
 * vector.h: the type "vector", a varlena of float4 elements.
 *
 * Its layout in memory and on disk never changes, and is the same as pgvector's, so existing tables
 * can be used without a copy. A valid value has 1 to VECTOR_MAX_DIM elements, which are all finite,
 * and `unused` is zero. All input functions check this. A value in a table may still be corrupted;
 * then DatumGetVector() raises an error.
 */
#ifndef HNSWC_VECTOR_H
#define HNSWC_VECTOR_H

#include "postgres.h"

#include "fmgr.h"

#include "compat.h"
#include "value.h"

#define VECTOR_MAX_DIM 16000

typedef struct Vector
{
	int32 vl_len_; /* varlena header; use the VARSIZE macros */
	int16 dim;     /* number of elements */
	/* Zero. Aligns the elements to four bytes after a four-byte header. */
	int16 unused;
	float x[FLEXIBLE_ARRAY_MEMBER];
} Vector;

StaticAssertDecl(offsetof(Vector, x) == 8, "the layout of a vector is fixed");

/* Size of a vector with `dim` elements in bytes, including its header. */
#define VECTOR_SIZE(dim) (offsetof(Vector, x) + sizeof(float) * (Size) (dim))

/* Detoasts a value. Raises an error if it is corrupted: see value_dense(). */
static inline Vector *
DatumGetVector(Datum datum)
{
	return (Vector *) value_dense(datum, "vector", sizeof(float), VECTOR_MAX_DIM);
}

#define PG_GETARG_VECTOR_P(n) DatumGetVector(PG_GETARG_DATUM(n))

/*
 * Allocates a vector for `dim` elements in the current memory context. The caller has checked `dim`
 * and has to set the elements.
 */
static inline Vector *
vector_new(int dim)
{
	Vector *result = (Vector *) palloc(VECTOR_SIZE(dim));

	SET_VARSIZE(result, VECTOR_SIZE(dim));
	result->dim = (int16) dim;
	result->unused = 0;
	return result;
}

#endif /* HNSWC_VECTOR_H */
