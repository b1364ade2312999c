/*
 * dense_distance.inc.h: the SQL functions for distances and norms of a dense type.
 *
 * This file is included once for each type; vector.c lists the names that it needs. The distances
 * are computed by distance.h, which an index uses as well. All functions raise an error if their
 * two arguments have different dimensions.
 */

/*
 * The elements of an argument, which may be in a table's page and need not be aligned; see
 * operand.h.
 */
typedef struct DenseOperand
{
	int dim;
	const DENSE_ELEMENT *x;
} DenseOperand;

/* Returns argument n, 0 or 1, of a distance function. Raises an error if it is corrupted. */
static inline DenseOperand
DENSE_FN(operand)(FunctionCallInfo fcinfo, int n)
{
	const struct varlena *value = operand(fcinfo, n);
	const char *data = VARDATA_ANY(value);
	Size size = VARSIZE_ANY_EXHDR(value);
	DenseOperand result;

	result.dim = stored_dense_dim(data, size, sizeof(DENSE_ELEMENT), DENSE_DESCRIPTOR.max_dim);
	if (unlikely(result.dim == 0))
		value_dense_corrupted(DENSE_DESCRIPTOR.name, data, size, sizeof(DENSE_ELEMENT),
							  DENSE_DESCRIPTOR.max_dim);
	result.x = (const DENSE_ELEMENT *) (data + offsetof(DENSE_TYPE, x) - VARHDRSZ);
	return result;
}

#define DENSE_OPERANDS(a, b)                       \
	DenseOperand a = DENSE_FN(operand)(fcinfo, 0); \
	DenseOperand b = DENSE_FN(operand)(fcinfo, 1); \
	dense_check_same(&DENSE_DESCRIPTOR, a.dim, b.dim)

/* l2_distance(a, b): the Euclidean distance. */
PG_FUNCTION_INFO_V1(DENSE_FN(l2_distance));
Datum
DENSE_FN(l2_distance)(PG_FUNCTION_ARGS)
{
	DENSE_OPERANDS(a, b);
	PG_RETURN_FLOAT8(
		sqrt(distance_between(METRIC_L2, DENSE_OPERAND(a.x), DENSE_OPERAND(b.x), a.dim)));
}

/* inner_product(a, b): sum a * b. */
PG_FUNCTION_INFO_V1(DENSE_FN(inner_product));
Datum
DENSE_FN(inner_product)(PG_FUNCTION_ARGS)
{
	DENSE_OPERANDS(a, b);
	PG_RETURN_FLOAT8(-distance_between(METRIC_IP, DENSE_OPERAND(a.x), DENSE_OPERAND(b.x), a.dim));
}

/*
 * name_negative_inner_product(a, b): the inner product, negated so that it is smallest for the
 * nearest vectors.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(negative_inner_product));
Datum
DENSE_FN(negative_inner_product)(PG_FUNCTION_ARGS)
{
	DENSE_OPERANDS(a, b);
	PG_RETURN_FLOAT8(distance_between(METRIC_IP, DENSE_OPERAND(a.x), DENSE_OPERAND(b.x), a.dim));
}

/* cosine_distance(a, b): 1 - cosine, from 0 to 2. Returns NaN if an argument is a zero vector. */
PG_FUNCTION_INFO_V1(DENSE_FN(cosine_distance));
Datum
DENSE_FN(cosine_distance)(PG_FUNCTION_ARGS)
{
	DENSE_OPERANDS(a, b);
	PG_RETURN_FLOAT8(
		distance_between(METRIC_COSINE, DENSE_OPERAND(a.x), DENSE_OPERAND(b.x), a.dim));
}

/* l1_distance(a, b): sum |a - b|. */
PG_FUNCTION_INFO_V1(DENSE_FN(l1_distance));
Datum
DENSE_FN(l1_distance)(PG_FUNCTION_ARGS)
{
	DENSE_OPERANDS(a, b);
	PG_RETURN_FLOAT8(distance_between(METRIC_L1, DENSE_OPERAND(a.x), DENSE_OPERAND(b.x), a.dim));
}

/* Returns the Euclidean norm. The squares are added in float8, where they cannot overflow. */
static float8
DENSE_FN(l2_norm)(const DENSE_TYPE *v)
{
	float8 sum = 0;

	for (int i = 0; i < v->dim; i++)
	{
		float8 x = DENSE_TO_FLOAT(v->x[i]);

		sum += x * x;
	}
	return sqrt(sum);
}

/* name_norm(value): the Euclidean norm. */
PG_FUNCTION_INFO_V1(DENSE_FN(norm));
Datum
DENSE_FN(norm)(PG_FUNCTION_ARGS)
{
	PG_RETURN_FLOAT8(DENSE_FN(l2_norm)(DENSE_GETARG(0)));
}
