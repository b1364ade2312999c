/*
 * dense.c: checks, error messages and conversions of the dense types that do not depend on the type
 * of an element. Those of texts are in dense_text.c.
 *
 * Clients of other vector extensions match the text and SQLSTATE of error messages, so both are the
 * same here.
 */
#include "dense.h"

#include <float.h>
#include <math.h>

#include "catalog/pg_type.h"
#include "common/shortest_dec.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "utils/fmgrprotos.h"

#include "value.h"

void
dense_check_dim(const DenseType *type, int dim)
{
	if (dim < 1)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("%s must have at least 1 dimension", type->name));
	if (dim > type->max_dim)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("%s cannot have more than %d dimensions", type->name, type->max_dim));
}

void
dense_check_expected(int32 expected, int dim)
{
	if (expected != -1 && expected != dim)
		dense_unexpected(expected, NULL, dim);
}

/*
 * Returns true if the elements could come from a text with `expected` numbers and decimal commas.
 * Then each number has become two whole ones, of which the second has no sign. A number without a
 * fraction stays one element, so other counts are possible, but they need a -0 as evidence.
 */
static bool
could_be_split(const float *x, int dim, int expected)
{
	bool is_doubled = dim == 2 * expected;
	bool has_negative_zero = false;

	for (int i = 0; i < dim; i++)
	{
		if (x[i] != rintf(x[i]))
			return false;
		is_doubled &= i % 2 == 0 || !signbit(x[i]);
		has_negative_zero |= x[i] == 0 && signbit(x[i]);
	}
	return is_doubled || (has_negative_zero && dim > expected && dim < 2 * expected);
}

void
dense_unexpected(int32 expected, const float *x, int dim)
{
	ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
			errmsg("expected %d dimensions, not %d", expected, dim),
			x != NULL && could_be_split(x, dim, expected)
				? errhint("If the numbers were written with decimal commas, write them with "
						  "decimal points instead.")
				: 0);
}

void
dense_different(const DenseType *type, int a, int b)
{
	ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
			errmsg("different %s dimensions %d and %d", type->name, a, b));
}

void
dense_bad_element(const DenseType *type, float value)
{
	char buffer[FLOAT_SHORTEST_DECIMAL_LEN];

	if (isnan(value))
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("NaN not allowed in %s", type->name));
	if (isinf(value))
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("infinite value not allowed in %s", type->name));
	float_to_shortest_decimal_buf(value, buffer);
	ereport(ERROR, errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
			errmsg("\"%s\" is out of range for type %s", buffer, type->name));
}

int32
dense_typmod(const DenseType *type, ArrayType *args)
{
	int n;
	int32 *typmods = ArrayGetIntegerTypmods(args, &n);

	if (n != 1)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("invalid type modifier"));
	if (typmods[0] < 1)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("dimensions for type %s must be at least 1", type->name));
	if (typmods[0] > type->max_dim)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("dimensions for type %s cannot exceed %d", type->name, type->max_dim));
	return typmods[0];
}

/* Copies numbers of 1, 2 or 4 bytes, changed between machine and network byte order. */
static void
copy_swapped(void *to, const void *from, int n, Size element_size)
{
	Assert(element_size == sizeof(uint8) || element_size == sizeof(uint16) ||
		   element_size == sizeof(uint32));
	memcpy(to, from, n * element_size);
	if (element_size == sizeof(uint16))
		for (int i = 0; i < n; i++)
			((uint16 *) to)[i] = pg_ntoh16(((uint16 *) to)[i]);
	if (element_size == sizeof(uint32))
		for (int i = 0; i < n; i++)
			((uint32 *) to)[i] = pg_ntoh32(((uint32 *) to)[i]);
}

void
dense_receive(StringInfo message, void *x, int n, Size element_size)
{
	copy_swapped(x, pq_getmsgbytes(message, (int) (n * element_size)), n, element_size);
}

void
dense_send(StringInfo message, const void *x, int n, Size element_size)
{
	void *swapped = palloc(n * element_size);

	copy_swapped(swapped, x, n, element_size);
	pq_sendbytes(message, swapped, (int) (n * element_size));
	pfree(swapped);
}

void
dense_check_unused(int unused)
{
	if (unused != 0)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("expected unused to be 0, not %d", unused));
}

int
dense_check_array(ArrayType *array)
{
	if (ARR_NDIM(array) > 1)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION), errmsg("array must be 1-D"));
	if (array_contains_nulls(array))
		ereport(ERROR, errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
				errmsg("array must not contain nulls"));
	return ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array));
}

ArrayType *
dense_array_new(Oid type, Size element_size, int n)
{
	Size size = ARR_OVERHEAD_NONULLS(1) + element_size * n;
	ArrayType *array = (ArrayType *) palloc0(size);

	SET_VARSIZE(array, size);
	array->ndim = 1;
	array->elemtype = type;
	ARR_DIMS(array)[0] = n;
	ARR_LBOUND(array)[0] = 1;
	return array;
}

void
dense_array_floats(ArrayType *array, int n, float *x)
{
	const char *data = ARR_DATA_PTR(array);

	switch (ARR_ELEMTYPE(array))
	{
		case INT2OID:
			for (int i = 0; i < n; i++)
				x[i] = ((const int16 *) data)[i];
			break;
		case INT4OID:
			for (int i = 0; i < n; i++)
				x[i] = (float) ((const int32 *) data)[i];
			break;
		case FLOAT4OID:
			memcpy(x, data, sizeof(float) * n);
			break;
		case FLOAT8OID:
			for (int i = 0; i < n; i++)
				x[i] = (float) ((const float8 *) data)[i];
			break;
		case NUMERICOID:
		{
			Datum *elements;
			int nelements;

			deconstruct_array(array, NUMERICOID, -1, false, TYPALIGN_INT, &elements, NULL,
							  &nelements);
			for (int i = 0; i < n; i++)
			{
				/* a number may have thousands of digits, and a sparsevec millions of numbers */
				CHECK_FOR_INTERRUPTS();
				x[i] = DatumGetFloat4(DirectFunctionCall1(numeric_float4, elements[i]));
			}
			pfree(elements);
			break;
		}
		default:
			ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION), errmsg("unsupported array type"));
	}
}

/*
 * Returns true if a number is a valid count for an aggregate's state with `dim` sums. Only the
 * empty state has a count of 0.
 */
static bool
is_count(float8 count, int dim)
{
	/* infinity is not valid */
	return count >= 0 && count == floor(count) && count <= DBL_MAX && (count == 0) == (dim == 0);
}

float8 *
dense_state(const DenseType *type, ArrayType *array, const char *name)
{
	float8 *state = NULL;

	if (ARR_NDIM(array) == 1 && ARR_DIMS(array)[0] >= 1 &&
		DENSE_STATE_DIM(array) <= type->max_dim && !array_contains_nulls(array) &&
		ARR_ELEMTYPE(array) == FLOAT8OID)
		state = (float8 *) ARR_DATA_PTR(array);
	if (state == NULL || !is_count(state[0], DENSE_STATE_DIM(array)))
		ereport(
			ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			errmsg("state array for function %s_%s must contain a count and one sum per dimension",
				   type->name, name),
			state != NULL ? errdetail("The count must be an integer, and 0 if there are no sums.")
						  : 0);
	return state;
}

ArrayType *
dense_state_new(int dim)
{
	return dense_array_new(FLOAT8OID, sizeof(float8), dim + 1);
}
