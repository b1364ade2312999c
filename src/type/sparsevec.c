/*
 * sparsevec.c: distances, norms and order of the type "sparsevec".
 *
 * The distances are computed by distance/sparse.h, which an index uses as well.
 */
#include "sparsevec.h"

#include <limits.h>
#include <math.h>

#include "utils/float.h"

#include "dense.h"
#include "operand.h"

/*
 * Values with a one-byte header are copied, because they are not aligned. They have at most a dozen
 * elements.
 */
#define OPERAND(n) DatumGetSparseVector(PointerGetDatum(operand(fcinfo, n)))
#define OPERANDS(a, b)            \
	SparseVector *a = OPERAND(0); \
	SparseVector *b = OPERAND(1); \
	dense_check_same(&sparsevec_type, a->dim, b->dim)

/* sparsevec_l2_squared_distance(a, b): sum (a - b)^2. */
PG_FUNCTION_INFO_V1(sparsevec_l2_squared_distance);
Datum
sparsevec_l2_squared_distance(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(sparse_l2_square(sparsevec_view(a), sparsevec_view(b)));
}

/* l2_distance(a, b): the Euclidean distance. */
PG_FUNCTION_INFO_V1(sparsevec_l2_distance);
Datum
sparsevec_l2_distance(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(sqrt(sparse_l2_square(sparsevec_view(a), sparsevec_view(b))));
}

/* inner_product(a, b): sum a * b. */
PG_FUNCTION_INFO_V1(sparsevec_inner_product);
Datum
sparsevec_inner_product(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(sparse_ip(sparsevec_view(a), sparsevec_view(b)));
}

/* sparsevec_negative_inner_product(a, b): the inner product as a distance. */
PG_FUNCTION_INFO_V1(sparsevec_negative_inner_product);
Datum
sparsevec_negative_inner_product(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(-sparse_ip(sparsevec_view(a), sparsevec_view(b)));
}

/* cosine_distance(a, b): 1 - cosine, from 0 to 2. Returns NaN if an argument is a zero vector. */
PG_FUNCTION_INFO_V1(sparsevec_cosine_distance);
Datum
sparsevec_cosine_distance(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(sparse_cosine(sparsevec_view(a), sparsevec_view(b)));
}

/* l1_distance(a, b): sum |a - b|. */
PG_FUNCTION_INFO_V1(sparsevec_l1_distance);
Datum
sparsevec_l1_distance(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(sparse_l1(sparsevec_view(a), sparsevec_view(b)));
}

/* vector_dims(value): the number of dimensions. Reads only the header of an out-of-line value. */
PG_FUNCTION_INFO_V1(sparsevec_dims);
Datum
sparsevec_dims(PG_FUNCTION_ARGS)
{
	Size size = toast_raw_datum_size(PG_GETARG_DATUM(0)) - VARHDRSZ;
	struct varlena *head = PG_DETOAST_DATUM_SLICE(PG_GETARG_DATUM(0), 0, STORED_SPARSE_HEAD);

	if (unlikely(VARSIZE_ANY_EXHDR(head) < STORED_SPARSE_HEAD))
		size = VARSIZE_ANY_EXHDR(head);
	if (unlikely(!stored_sparse_head_is_good(VARDATA_ANY(head), size, SPARSEVEC_MAX_DIM,
											 SPARSEVEC_MAX_NNZ)))
		value_sparse_corrupted(VARDATA_ANY(head), size, SPARSEVEC_MAX_DIM, SPARSEVEC_MAX_NNZ);
	PG_RETURN_INT32(stored_number(VARDATA_ANY(head), 0));
}

/* l2_norm(value): the Euclidean norm. */
PG_FUNCTION_INFO_V1(sparsevec_l2_norm);
Datum
sparsevec_l2_norm(PG_FUNCTION_ARGS)
{
	PG_RETURN_FLOAT8(sqrt(sparse_square(sparsevec_view(PG_GETARG_SPARSEVEC_P(0)))));
}

/*
 * l2_normalize(value): the value scaled to norm 1. A zero vector is returned unchanged. Elements
 * that underflow to zero are removed.
 */
PG_FUNCTION_INFO_V1(sparsevec_l2_normalize);
Datum
sparsevec_l2_normalize(PG_FUNCTION_ARGS)
{
	SparseVector *v = PG_GETARG_SPARSEVEC_P(0);
	double norm = sqrt(sparse_square(sparsevec_view(v)));
	float *scaled = palloc(sizeof(float) * (Max(v->nnz, 1)));
	SparseVector *result;
	int nnz = 0;
	int n = 0;

	for (int i = 0; i < v->nnz; i++)
	{
		scaled[i] = norm > 0 ? (float) (SPARSEVEC_VALUES(v)[i] / norm) : 0;
		nnz += scaled[i] != 0;
	}
	result = sparsevec_new(v->dim, nnz);
	for (int i = 0; i < v->nnz; i++)
		if (scaled[i] != 0)
		{
			result->indices[n] = v->indices[i];
			SPARSEVEC_VALUES(result)[n++] = scaled[i];
		}
	PG_RETURN_POINTER(result);
}

/*
 * Compares two values for btree like dense vectors with the same elements. If one is the beginning
 * of the other, the shorter one comes first. Returns -1, 0 or 1.
 */
static int
compare(const SparseVector *a, const SparseVector *b)
{
	const float *x = SPARSEVEC_VALUES(a);
	const float *y = SPARSEVEC_VALUES(b);
	int both = Min(a->dim, b->dim);

	for (int i = 0, j = 0; i < a->nnz || j < b->nnz;)
	{
		int ai = i < a->nnz ? a->indices[i] : INT_MAX;
		int bi = j < b->nnz ? b->indices[j] : INT_MAX;
		float p = ai <= bi ? x[i++] : 0;
		float q = bi <= ai ? y[j++] : 0;

		if (Min(ai, bi) >= both)
			break;
		if (p != q)
			return p < q ? -1 : 1;
	}
	return (a->dim > b->dim) - (a->dim < b->dim);
}

/*
 * Compares the two arguments of a function. btree calls this in long-lived memory contexts, so
 * copies are freed.
 */
static int
compare_arguments(FunctionCallInfo fcinfo)
{
	SparseVector *a = DatumGetSparseVector(PG_GETARG_DATUM(0));
	SparseVector *b = DatumGetSparseVector(PG_GETARG_DATUM(1));
	int result = compare(a, b);

	PG_FREE_IF_COPY(a, 0);
	PG_FREE_IF_COPY(b, 1);
	return result;
}

COMPARISON_OPERATOR(sparsevec_lt, compare_arguments, <)
COMPARISON_OPERATOR(sparsevec_le, compare_arguments, <=)
COMPARISON_OPERATOR(sparsevec_eq, compare_arguments, ==)
COMPARISON_OPERATOR(sparsevec_ne, compare_arguments, !=)
COMPARISON_OPERATOR(sparsevec_ge, compare_arguments, >=)
COMPARISON_OPERATOR(sparsevec_gt, compare_arguments, >)

/* sparsevec_cmp(a, b): -1, 0 or 1, for btree. */
PG_FUNCTION_INFO_V1(sparsevec_cmp);
Datum
sparsevec_cmp(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT32(compare_arguments(fcinfo));
}
