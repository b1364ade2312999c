/*
 * sparsevec.h: the type "sparsevec", a vector whose elements are mostly zero.
 *
 * Only the elements that are not zero are stored, with their indices. The layout in memory and on
 * disk never changes. A valid value has 1 to SPARSEVEC_MAX_DIM dimensions and at most
 * SPARSEVEC_MAX_NNZ stored elements. The indices start from 0, are ascending and less than `dim`.
 * The values are finite and not zero.
 */
#ifndef HNSWC_SPARSEVEC_H
#define HNSWC_SPARSEVEC_H

#include "postgres.h"

#include "fmgr.h"

#include "compat.h"
#include "distance/sparse.h"
#include "value.h"

#define SPARSEVEC_MAX_DIM 1000000000
#define SPARSEVEC_MAX_NNZ 16000

typedef struct SparseVector
{
	int32 vl_len_; /* varlena header; use the VARSIZE macros */
	int32 dim;     /* number of dimensions */
	int32 nnz;     /* number of elements that are not zero */
	int32 unused;  /* zero */
	int32 indices[FLEXIBLE_ARRAY_MEMBER];
	/* followed by the values: nnz floats */
} SparseVector;

StaticAssertDecl(offsetof(SparseVector, indices) == 16, "the layout of a sparsevec is fixed");

#define SPARSEVEC_SIZE(nnz) \
	(offsetof(SparseVector, indices) + (sizeof(int32) + sizeof(float)) * (Size) (nnz))
#define SPARSEVEC_VALUES(v) ((float *) ((v)->indices + (v)->nnz))

/*
 * Detoasts a value. Raises an error if its size does not match its number of elements. Does not
 * check the indices.
 */
static inline SparseVector *
DatumGetSparseVector(Datum datum)
{
	struct varlena *value = PG_DETOAST_DATUM(datum);
	Size size = VARSIZE(value) - VARHDRSZ;

	if (unlikely(!stored_sparse_head_is_good(VARDATA(value), size, SPARSEVEC_MAX_DIM,
											 SPARSEVEC_MAX_NNZ)))
		value_sparse_corrupted(VARDATA(value), size, SPARSEVEC_MAX_DIM, SPARSEVEC_MAX_NNZ);
	return (SparseVector *) value;
}

/*
 * Like DatumGetSparseVector(), but also raises an error if the indices are not ascending or not
 * within the dimensions. Needed by all functions that use an index to access memory.
 */
static inline SparseVector *
DatumGetOrderedSparseVector(Datum datum)
{
	SparseVector *v = DatumGetSparseVector(datum);

	if (unlikely(!stored_sparse_indices_are_good(&v->dim)))
		value_indices_corrupted(v->indices, v->nnz, v->dim);
	return v;
}

#define PG_GETARG_SPARSEVEC_P(n) DatumGetOrderedSparseVector(PG_GETARG_DATUM(n))

/*
 * Allocates a sparsevec for `nnz` elements; the caller has to set the indices and values. The
 * caller has checked dim and nnz.
 */
static inline SparseVector *
sparsevec_new(int dim, int nnz)
{
	SparseVector *result = (SparseVector *) palloc0(SPARSEVEC_SIZE(nnz));

	SET_VARSIZE(result, SPARSEVEC_SIZE(nnz));
	result->dim = dim;
	result->nnz = nnz;
	return result;
}

/* Returns the elements in the form that the functions of distance/sparse.h take. */
static inline SparseView
sparsevec_view(const SparseVector *v)
{
	return (SparseView){v->nnz, v->indices, SPARSEVEC_VALUES(v)};
}

#endif /* HNSWC_SPARSEVEC_H */
