/*
 * dense_arith.inc.h: element-wise arithmetic, concat, subvector, comparisons and the sums that
 * aggregates keep, for a dense type.
 *
 * This file is included once for each type; vector.c lists the names that it needs.
 */

/* Rounds a result to an element. Raises an overflow error if it is out of range. */
static inline DENSE_ELEMENT
DENSE_FN(round)(float x)
{
	if (unlikely(!dense_fits(&DENSE_DESCRIPTOR, x)))
		float_overflow_error();
	return DENSE_FROM_FLOAT(x);
}

/* name_dims(value): the number of dimensions. */
PG_FUNCTION_INFO_V1(DENSE_FN(dims));
Datum
DENSE_FN(dims)(PG_FUNCTION_ARGS)
{
	/* Read only the header, because an out-of-line value can have 64 kB. */
	Size size = toast_raw_datum_size(PG_GETARG_DATUM(0)) - VARHDRSZ;
	struct varlena *head = PG_DETOAST_DATUM_SLICE(PG_GETARG_DATUM(0), 0, STORED_DENSE_HEAD);
	int dim;

	if (unlikely(VARSIZE_ANY_EXHDR(head) < STORED_DENSE_HEAD))
		size = VARSIZE_ANY_EXHDR(head);
	dim =
		stored_dense_dim(VARDATA_ANY(head), size, sizeof(DENSE_ELEMENT), DENSE_DESCRIPTOR.max_dim);
	if (unlikely(dim == 0))
		value_dense_corrupted(DENSE_DESCRIPTOR.name, VARDATA_ANY(head), size, sizeof(DENSE_ELEMENT),
							  DENSE_DESCRIPTOR.max_dim);
	PG_RETURN_INT32(dim);
}

/*
 * Applies an operation to each pair of elements of a function's two arguments. Raises an error for
 * an overflow, and for a result that becomes zero when it is rounded.
 */
static pg_attribute_always_inline Datum
DENSE_FN(apply)(FunctionCallInfo fcinfo, float4 (*operation)(float4, float4))
{
	DENSE_TYPE *a = DENSE_GETARG(0);
	DENSE_TYPE *b = DENSE_GETARG(1);
	DENSE_TYPE *result;

	dense_check_same(&DENSE_DESCRIPTOR, a->dim, b->dim);
	result = DENSE_NEW(a->dim);
	for (int i = 0; i < a->dim; i++)
	{
		float x = operation(DENSE_TO_FLOAT(a->x[i]), DENSE_TO_FLOAT(b->x[i]));

		result->x[i] = DENSE_FN(round)(x);
		if (unlikely(x != 0 && DENSE_TO_FLOAT(result->x[i]) == 0))
			float_underflow_error();
	}
	PG_RETURN_POINTER(result);
}

/* name_add(a, b), name_sub(a, b) and name_mul(a, b): a + b, a - b and a * b by element. */
PG_FUNCTION_INFO_V1(DENSE_FN(add));
Datum
DENSE_FN(add)(PG_FUNCTION_ARGS)
{
	return DENSE_FN(apply)(fcinfo, float4_pl);
}

PG_FUNCTION_INFO_V1(DENSE_FN(sub));
Datum
DENSE_FN(sub)(PG_FUNCTION_ARGS)
{
	return DENSE_FN(apply)(fcinfo, float4_mi);
}

PG_FUNCTION_INFO_V1(DENSE_FN(mul));
Datum
DENSE_FN(mul)(PG_FUNCTION_ARGS)
{
	return DENSE_FN(apply)(fcinfo, float4_mul);
}

/*
 * name_concat(a, b): the elements of a, followed by those of b. Raises an error if there are too
 * many.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(concat));
Datum
DENSE_FN(concat)(PG_FUNCTION_ARGS)
{
	DENSE_TYPE *a = DENSE_GETARG(0);
	DENSE_TYPE *b = DENSE_GETARG(1);
	int dim = a->dim + b->dim;
	DENSE_TYPE *result;

	dense_check_dim(&DENSE_DESCRIPTOR, dim);
	result = DENSE_NEW(dim);
	memcpy(result->x, a->x, sizeof(DENSE_ELEMENT) * a->dim);
	memcpy(result->x + a->dim, b->x, sizeof(DENSE_ELEMENT) * b->dim);
	PG_RETURN_POINTER(result);
}

/*
 * subvector(value, start, count): `count` elements starting at position `start`, counted from 1. As
 * in substring(), positions outside of the value are ignored. Raises an error if no element is
 * left.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(subvector));
Datum
DENSE_FN(subvector)(PG_FUNCTION_ARGS)
{
	DENSE_TYPE *v = DENSE_GETARG(0);
	int64 first = PG_GETARG_INT32(1);
	int64 count = PG_GETARG_INT32(2);
	int64 end = Min(first + count, (int64) v->dim + 1);
	DENSE_TYPE *result;

	first = Max(first, 1);
	dense_check_dim(&DENSE_DESCRIPTOR, count < 1 ? 0 : (int) Max(end - first, 0));
	result = DENSE_NEW((int) (end - first));
	memcpy(result->x, v->x + first - 1, sizeof(DENSE_ELEMENT) * result->dim);
	PG_RETURN_POINTER(result);
}

/*
 * Compares two values for btree: element by element. If one value is the beginning of the other,
 * the shorter one comes first. Returns -1, 0 or 1.
 */
static int
DENSE_FN(compare)(FunctionCallInfo fcinfo)
{
	DENSE_TYPE *a = DENSE_GETARG(0);
	DENSE_TYPE *b = DENSE_GETARG(1);
	int dim = Min(a->dim, b->dim);
	int result = (a->dim > b->dim) - (a->dim < b->dim);

	for (int i = 0; i < dim; i++)
	{
		float x = DENSE_TO_FLOAT(a->x[i]);
		float y = DENSE_TO_FLOAT(b->x[i]);

		if (x != y)
		{
			result = x < y ? -1 : 1;
			break;
		}
	}
	/* btree calls this in long-lived memory contexts, so free copies. */
	PG_FREE_IF_COPY(a, 0);
	PG_FREE_IF_COPY(b, 1);
	return result;
}

/* name_lt(a, b) and the other comparison operators. The numbers of dimensions may differ. */
COMPARISON_OPERATOR(DENSE_FN(lt), DENSE_FN(compare), <)
COMPARISON_OPERATOR(DENSE_FN(le), DENSE_FN(compare), <=)
COMPARISON_OPERATOR(DENSE_FN(eq), DENSE_FN(compare), ==)
COMPARISON_OPERATOR(DENSE_FN(ne), DENSE_FN(compare), !=)
COMPARISON_OPERATOR(DENSE_FN(ge), DENSE_FN(compare), >=)
COMPARISON_OPERATOR(DENSE_FN(gt), DENSE_FN(compare), >)

/* name_cmp(a, b): -1, 0 or 1, the support function of btree. */
PG_FUNCTION_INFO_V1(DENSE_FN(cmp));
Datum
DENSE_FN(cmp)(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT32(DENSE_FN(compare)(fcinfo));
}

/*
 * name_accum(state, value): adds a value to the state. Raises an error if the number of dimensions
 * differs from earlier values, or if a sum overflows.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(accum));
Datum
DENSE_FN(accum)(PG_FUNCTION_ARGS)
{
	ArrayType *state = PG_GETARG_ARRAYTYPE_P(0);
	DENSE_TYPE *v = DENSE_GETARG(1);
	float8 *old = dense_state(&DENSE_DESCRIPTOR, state, "accum");
	bool first = old[0] == 0;
	ArrayType *result = state;
	float8 *sum;

	if (!first)
		dense_check_expected(DENSE_STATE_DIM(state), v->dim);
	/* In an aggregate the state can be changed in place. */
	if (first || !AggCheckCallContext(fcinfo, NULL))
		result = dense_state_new(v->dim);

	sum = (float8 *) ARR_DATA_PTR(result);
	sum[0] = old[0] + 1;
	for (int i = 0; i < v->dim; i++)
		/* -0.0 + x is x for any x, while 0.0 + -0.0 is 0.0 */
		sum[i + 1] = float8_pl(first ? -0.0 : old[i + 1], DENSE_TO_FLOAT(v->x[i]));
	PG_FREE_IF_COPY(v, 1);
	PG_RETURN_ARRAYTYPE_P(result);
}
