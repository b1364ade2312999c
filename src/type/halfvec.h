/*
 * halfvec.h: the type "halfvec", a vector of IEEE half-precision numbers.
 *
 * Its layout in memory and on disk never changes. A valid value has 1 to HALFVEC_MAX_DIM elements,
 * which are all finite, and `unused` is zero.
 */
#ifndef HNSWC_HALFVEC_H
#define HNSWC_HALFVEC_H

#include "postgres.h"

#include "fmgr.h"

#include "compat.h"
#include "value.h"

#define HALFVEC_MAX_DIM 16000
#define HALFVEC_LIMIT 65520.0f /* numbers from here on are rounded to infinity */

typedef struct HalfVector
{
	int32 vl_len_; /* varlena header; use the VARSIZE macros */
	int16 dim;     /* number of elements */
	int16 unused;  /* zero */
	uint16 x[FLEXIBLE_ARRAY_MEMBER];
} HalfVector;

StaticAssertDecl(offsetof(HalfVector, x) == 8, "the layout of a halfvec is fixed");

/* Size of a halfvec with `dim` elements in bytes, including its header. */
#define HALFVEC_SIZE(dim) (offsetof(HalfVector, x) + sizeof(uint16) * (Size) (dim))

/* Detoasts a value. Raises an error if it is corrupted: see value_dense(). */
static inline HalfVector *
DatumGetHalfVector(Datum datum)
{
	return (HalfVector *) value_dense(datum, "halfvec", sizeof(uint16), HALFVEC_MAX_DIM);
}

#define PG_GETARG_HALFVEC_P(n) DatumGetHalfVector(PG_GETARG_DATUM(n))

/*
 * Allocates a halfvec for `dim` elements, which the caller has to set. The caller has checked
 * `dim`.
 */
static inline HalfVector *
halfvec_new(int dim)
{
	HalfVector *result = (HalfVector *) palloc(HALFVEC_SIZE(dim));

	SET_VARSIZE(result, HALFVEC_SIZE(dim));
	result->dim = (int16) dim;
	result->unused = 0;
	return result;
}

#endif /* HNSWC_HALFVEC_H */
