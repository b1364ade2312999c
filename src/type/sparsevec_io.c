/*
 * sparsevec_io.c: the text and binary forms of the type "sparsevec", and its casts.
 */
#include "sparsevec.h"

#include <errno.h>
#include <limits.h>
#include <math.h>

#include "common/shortest_dec.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "utils/array.h"

#include "dense.h"
#include "distance/half.h"
#include "halfvec.h"
#include "vector.h"

const DenseType sparsevec_type = {.name = "sparsevec",
								  .example = "{1:0.5,3:2}/5",
								  .max_dim = SPARSEVEC_MAX_DIM,
								  .low = -INFINITY,
								  .high = INFINITY,
								  .sparse = true};

/* Raises an error if a value cannot have this number of elements. */
static void
check_nnz(int nnz, int dim)
{
	if (nnz < 0)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("sparsevec cannot have a negative number of elements"));
	if (nnz > SPARSEVEC_MAX_NNZ)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("sparsevec cannot have more than %d non-zero elements", SPARSEVEC_MAX_NNZ));
	if (nnz > dim)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("sparsevec cannot have more elements than dimensions"));
}

/* Raises an error for two elements with the same index. */
static void
check_duplicate(int before, int index)
{
	if (index == before)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("sparsevec indices must not contain duplicates"),
				errhint("Give index %d only once, even if one of its values is zero.", index));
}

/* An element of a text. */
typedef struct Element
{
	int index; /* from 1; it may be out of bounds if the value is zero */
	float value;
} Element;

/* Sorts elements by index, for qsort_interruptible(). */
static int
compare_elements(const void *a, const void *b, void *unused)
{
	int x = ((const Element *) a)->index;
	int y = ((const Element *) b)->index;

	return (x > y) - (x < y);
}

/*
 * Raises an error if two of the n elements have the same index. Otherwise moves those that are not
 * zero to the front, in ascending order, and returns their number.
 */
static int
sort_nonzero(Element *elements, int n)
{
	int nnz = 0;

	qsort_interruptible(elements, n, sizeof(Element), compare_elements, NULL);
	for (int i = 1; i < n; i++)
		check_duplicate(elements[i - 1].index, elements[i].index);
	for (int i = 0; i < n; i++)
		if (elements[i].value != 0)
			elements[nnz++] = elements[i];
	return nnz;
}

/*
 * Parses a whole number at `p`, and the character `after` that follows it. Both may have white
 * space around them. Returns the next character.
 */
static const char *
parse_whole(const char *text, const char *p, char after, int *number)
{
	char *end;
	long value = strtol(p, &end, 10);

	if (end == p || *skip_space(end) != after)
		dense_bad_text(&sparsevec_type, text, skip_space(end));
	*number = (int) Max(INT_MIN, Min(value, INT_MAX));
	return skip_space(end) + 1;
}

/*
 * Returns the elements of a text, including zeros, in a new array, and their number in *count. `p`
 * is the opening brace, and `end` the slash after the closing one.
 */
static Element *
parse_elements(const char *text, const char *p, const char *end, int dim, int *count)
{
	Size capacity = 128;
	Element *elements = palloc(capacity * sizeof(Element));
	int nnz = 0;
	int n = 0;

	if (*skip_space(p + 1) == '}')
		p = skip_space(p + 1);
	else
		do
		{
			int index;
			float value;

			CHECK_FOR_INTERRUPTS(); /* the number of zeros has no limit */
			p = parse_whole(text, p + 1, ':', &index);
			p = dense_parse_number(&sparsevec_type, text, p, &value);
			if (value != 0 && (index < 1 || index > dim))
				ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
						errmsg("sparsevec index out of bounds"),
						errdetail("Indices must be between 1 and the number of dimensions."));
			if (value != 0 && ++nnz > SPARSEVEC_MAX_NNZ)
				check_nnz(nnz, dim);
			if ((Size) n == capacity)
			{
				capacity *= 2;
				elements = repalloc_huge(elements, capacity * sizeof(Element));
			}
			elements[n++] = (Element){index, value};
		} while (*p == ',');
	if (*p != '}' || skip_space(p + 1) != end)
		dense_bad_text(&sparsevec_type, text, p);
	*count = n;
	return elements;
}

/* sparsevec_in(cstring, oid, typmod): parses a text such as "{1:0.5,3:2}/5". */
PG_FUNCTION_INFO_V1(sparsevec_in);
Datum
sparsevec_in(PG_FUNCTION_ARGS)
{
	const char *text = PG_GETARG_CSTRING(0);
	const char *start = skip_space(text);
	const char *slash = strrchr(text, '/');
	Element *elements;
	SparseVector *v;
	int dim;
	int count;
	int nnz;

	if (*start != '{' || slash == NULL)
		dense_bad_text(&sparsevec_type, text, *start != '{' ? start : text + strlen(text));
	(void) parse_whole(text, slash + 1, '\0', &dim);
	dense_check_dim(&sparsevec_type, dim);
	elements = parse_elements(text, start, slash, dim, &count);
	dense_check_expected(PG_GETARG_INT32(2), dim);
	nnz = sort_nonzero(elements, count);
	v = sparsevec_new(dim, nnz);
	for (int i = 0; i < nnz; i++)
	{
		v->indices[i] = elements[i].index - 1;
		SPARSEVEC_VALUES(v)[i] = elements[i].value;
	}
	pfree(elements);
	PG_RETURN_POINTER(v);
}

/* sparsevec_out(value): the shortest text that reads back as the same value. */
PG_FUNCTION_INFO_V1(sparsevec_out);
Datum
sparsevec_out(PG_FUNCTION_ARGS)
{
	SparseVector *v = PG_GETARG_SPARSEVEC_P(0);
	char number[FLOAT_SHORTEST_DECIMAL_LEN];
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoChar(&text, '{');
	for (int i = 0; i < v->nnz; i++)
	{
		float_to_shortest_decimal_buf(SPARSEVEC_VALUES(v)[i], number);
		appendStringInfo(&text, "%s%d:%s", i > 0 ? "," : "", v->indices[i] + 1, number);
	}
	appendStringInfo(&text, "}/%d", v->dim);
	PG_RETURN_CSTRING(text.data);
}

PG_FUNCTION_INFO_V1(sparsevec_typmod_in);
Datum
sparsevec_typmod_in(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT32(dense_typmod(&sparsevec_type, PG_GETARG_ARRAYTYPE_P(0)));
}

/*
 * sparsevec_recv(internal, oid, typmod): reads the binary form: int32 dimensions, int32 number of
 * elements, int32 zero, then int32 indices (from 0, ascending) and float4 values, in network byte
 * order.
 */
PG_FUNCTION_INFO_V1(sparsevec_recv);
Datum
sparsevec_recv(PG_FUNCTION_ARGS)
{
	StringInfo message = (StringInfo) PG_GETARG_POINTER(0);
	int before = -1;
	SparseVector *v;
	int dim;
	int nnz;

	dense_check_binary(&sparsevec_type, message);
	dim = (int) pq_getmsgint(message, sizeof(int32));
	nnz = (int) pq_getmsgint(message, sizeof(int32));
	dense_check_dim(&sparsevec_type, dim);
	check_nnz(nnz, dim);
	dense_check_unused((int) pq_getmsgint(message, sizeof(int32)));
	dense_check_expected(PG_GETARG_INT32(2), dim);
	v = sparsevec_new(dim, nnz);
	dense_receive(message, v->indices, nnz, sizeof(int32));
	dense_receive(message, SPARSEVEC_VALUES(v), nnz, sizeof(float));
	for (int i = 0; i < nnz; i++)
	{
		if (v->indices[i] < 0 || v->indices[i] >= dim)
			ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
					errmsg("sparsevec index out of bounds"));
		check_duplicate(before, v->indices[i]);
		if (v->indices[i] < before)
			ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
					errmsg("sparsevec indices must be in ascending order"));
		before = v->indices[i];
		dense_check_element(&sparsevec_type, SPARSEVEC_VALUES(v)[i]);
		if (SPARSEVEC_VALUES(v)[i] == 0)
			ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
					errmsg("binary representation of sparsevec cannot contain zero values"));
	}
	PG_RETURN_POINTER(v);
}

/* sparsevec_send(value): the binary form that sparsevec_recv reads. */
PG_FUNCTION_INFO_V1(sparsevec_send);
Datum
sparsevec_send(PG_FUNCTION_ARGS)
{
	SparseVector *v = PG_GETARG_SPARSEVEC_P(0);
	StringInfoData message;

	pq_begintypsend(&message);
	pq_sendint32(&message, v->dim);
	pq_sendint32(&message, v->nnz);
	pq_sendint32(&message, 0);
	dense_send(&message, v->indices, v->nnz, sizeof(int32));
	dense_send(&message, SPARSEVEC_VALUES(v), v->nnz, sizeof(float));
	PG_RETURN_BYTEA_P(pq_endtypsend(&message));
}

/*
 * sparsevec(value, typmod, explicit): returns the value, or raises an error if it does not have the
 * declared number of dimensions.
 */
PG_FUNCTION_INFO_V1(sparsevec_to_typmod);
Datum
sparsevec_to_typmod(PG_FUNCTION_ARGS)
{
	SparseVector *v = PG_GETARG_SPARSEVEC_P(0);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	PG_RETURN_POINTER(v);
}

/*
 * Returns a sparsevec with the elements of x that are not zero. Raises an error if one is NaN or
 * infinite.
 */
static SparseVector *
from_floats(const float *x, int dim)
{
	SparseVector *v;
	int nnz = 0;
	int n = 0;

	for (int i = 0; i < dim; i++)
	{
		dense_check_element(&sparsevec_type, x[i]);
		nnz += x[i] != 0;
	}
	check_nnz(nnz, dim);
	v = sparsevec_new(dim, nnz);
	for (int i = 0; i < dim; i++)
		if (x[i] != 0)
		{
			v->indices[n] = i;
			SPARSEVEC_VALUES(v)[n++] = x[i];
		}
	return v;
}

/* array_to_sparsevec(array, typmod, explicit): converts int4[], float4[], float8[] or numeric[]. */
PG_FUNCTION_INFO_V1(sparsevec_from_array);
Datum
sparsevec_from_array(PG_FUNCTION_ARGS)
{
	ArrayType *array = PG_GETARG_ARRAYTYPE_P(0);
	int dim = dense_check_array(array);
	float *x;

	dense_check_dim(&sparsevec_type, dim);
	dense_check_expected(PG_GETARG_INT32(1), dim);
	x = palloc(sizeof(float) * (dim));
	dense_array_floats(array, dim, x);
	PG_RETURN_POINTER(from_floats(x, dim));
}

PG_FUNCTION_INFO_V1(vector_to_sparsevec);
Datum
vector_to_sparsevec(PG_FUNCTION_ARGS)
{
	Vector *v = PG_GETARG_VECTOR_P(0);

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	PG_RETURN_POINTER(from_floats(v->x, v->dim));
}

PG_FUNCTION_INFO_V1(halfvec_to_sparsevec);
Datum
halfvec_to_sparsevec(PG_FUNCTION_ARGS)
{
	HalfVector *v = PG_GETARG_HALFVEC_P(0);
	float x[HALFVEC_MAX_DIM];

	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	for (int i = 0; i < v->dim; i++)
		x[i] = half_to_float(v->x[i]);
	PG_RETURN_POINTER(from_floats(x, v->dim));
}

PG_FUNCTION_INFO_V1(sparsevec_to_vector);
Datum
sparsevec_to_vector(PG_FUNCTION_ARGS)
{
	SparseVector *v = PG_GETARG_SPARSEVEC_P(0);
	Vector *result;

	dense_check_dim(&vector_type, v->dim);
	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	result = vector_new(v->dim);
	memset(result->x, 0, v->dim * sizeof(float));
	for (int i = 0; i < v->nnz; i++)
		result->x[v->indices[i]] = SPARSEVEC_VALUES(v)[i];
	PG_RETURN_POINTER(result);
}

PG_FUNCTION_INFO_V1(sparsevec_to_halfvec);
Datum
sparsevec_to_halfvec(PG_FUNCTION_ARGS)
{
	SparseVector *v = PG_GETARG_SPARSEVEC_P(0);
	HalfVector *result;

	dense_check_dim(&halfvec_type, v->dim);
	dense_check_expected(PG_GETARG_INT32(1), v->dim);
	result = halfvec_new(v->dim);
	memset(result->x, 0, v->dim * sizeof(uint16));
	for (int i = 0; i < v->nnz; i++)
	{
		dense_check_element(&halfvec_type, SPARSEVEC_VALUES(v)[i]);
		result->x[v->indices[i]] = half_from_float(SPARSEVEC_VALUES(v)[i]);
	}
	PG_RETURN_POINTER(result);
}
