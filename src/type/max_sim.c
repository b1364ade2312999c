/*
 * max_sim.c: documents and queries that have many vectors each, as late interaction models
 * (ColBERT, ColPali) produce them.
 *
 * max_sim() computes the relevance of a document. It has polymorphic arguments, so that it does not
 * collide with the function max_sim(vector[], vector[]) that users of pgvector define. The operator
 * <#> of two arrays is its negative, by which an index orders rows (ivf/ivf_max_sim.c).
 */
#include "postgres.h"

#include <float.h>

#include "fmgr.h"
#include "library.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "dense.h"
#include "distance/distance.h"
#include "max_sim.h"
#include "operand.h"
#include "vector.h"

/* A type that the elements of an array can have. */
typedef struct Form
{
	const DenseType *type;
	const char *input_name;
	PGFunction input;
	Size element_size; /* bytes per dimension */
} Form;

extern Datum vector_in(PG_FUNCTION_ARGS);
extern Datum halfvec_in(PG_FUNCTION_ARGS);
extern Datum int8vec_in(PG_FUNCTION_ARGS);

static const Form forms[] = {
	[ELEMENT_VECTOR] = {&vector_type, "vector_in", vector_in, sizeof(float)},
	[ELEMENT_HALFVEC] = {&halfvec_type, "halfvec_in", halfvec_in, sizeof(half)},
	[ELEMENT_INT8VEC] = {&int8vec_type, "int8vec_in", int8vec_in, sizeof(int8)},
};

bool
vector_array_element(Oid type, ElementTypeId *id)
{
	Oid input;
	Oid ioparam;
	FmgrInfo function;

	getTypeInputInfo(getBaseType(type), &input, &ioparam);
	fmgr_info(input, &function);
	for (*id = 0; *id < lengthof(forms); (*id)++)
	{
		const char *symbol = forms[*id].input_name;

		if (symbol != NULL &&
			function.fn_addr == this_library->sql_function(&symbol, forms[*id].input))
			return true;
	}
	return false;
}

/*
 * Returns the dimensions of the array element at `at`, which is `left` bytes before the array's
 * end. Raises an error if it is corrupted.
 */
static int
element_dim(const Form *form, const char *at, Size left)
{
	Size size = left >= VARHDRSZ && VARATT_IS_4B_U(at) ? VARSIZE(at) : 0;
	int dim;

	if (size < VARHDRSZ)
		value_corrupted(form->type->name, "An array element has no valid length header.");
	if (size > left)
		value_corrupted(form->type->name,
						"An array element has %zu bytes, but the array has only %zu more.", size,
						left);
	dim = stored_dense_dim(at + VARHDRSZ, size - VARHDRSZ, form->element_size, form->type->max_dim);
	if (dim == 0)
		value_dense_corrupted(form->type->name, at + VARHDRSZ, size - VARHDRSZ, form->element_size,
							  form->type->max_dim);
	return dim;
}

VectorArray
vector_array_open(const struct varlena *value, ElementTypeId type, const char *name, int dims)
{
	ArrayType *array = (ArrayType *) value;
	const Form *form = &forms[type];
	const uint8 *nulls = ARR_NULLBITMAP(array);
	const char *at = ARR_DATA_PTR(array);
	const char *end = (const char *) array + VARSIZE(array);
	VectorArray vectors = {type, ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)), dims, at};

	if (vectors.count == 0)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION), errmsg("%s has no vectors", name),
				errhint("Use NULL instead of an empty array."));
	if (ARR_NDIM(array) > 1)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("%s must be a one-dimensional array, not one with %d dimensions", name,
					   ARR_NDIM(array)),
				errhint("Each element of the array is a vector, as in %s.",
						"ARRAY['[1,2]', '[3,4]']::vector[]"));
	for (int i = 0; i < vectors.count; i++, at += vectors.stride)
	{
		int found;

		if (nulls != NULL && (nulls[i / 8] & (1 << i % 8)) == 0)
			ereport(ERROR, errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
					errmsg("element %d of %s is null", i + 1, name),
					errhint("Remove nulls with array_remove(%s, NULL).", name));
		found = element_dim(form, at, Max(end - at, 0));
		if (vectors.dims == 0)
			vectors.dims = found;
		if (found != vectors.dims)
			ereport(
				ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("different %s dimensions %d and %d", form->type->name, vectors.dims, found),
				errdetail("Element %d of %s has a different number of dimensions.", i + 1, name),
				errhint("Make sure that all vectors come from the same embedding model."));
		/* the size of a vector follows from its dimensions */
		Assert(i == 0 || vectors.stride == INTALIGN(VARSIZE(at)));
		vectors.stride = INTALIGN(VARSIZE(at));
	}
	return vectors;
}

void
vector_array_get(const VectorArray *array, int position, float *vector)
{
	const void *elements = array->first + position * array->stride + offsetof(Vector, x);
	float least;
	float greatest;

	Assert(position >= 0 && position < array->count);
	if (array->type == ELEMENT_VECTOR)
		memcpy(vector, elements, sizeof(float) * array->dims);
	else if (array->type == ELEMENT_HALFVEC)
		distance->f32_from_half(vector, elements, 1, array->dims);
	else
		for (int i = 0; i < array->dims; i++)
			vector[i] = ((const int8 *) elements)[i];
	distance->range(vector, array->dims, &least, &greatest);
	if (unlikely(!(least >= -FLT_MAX && greatest <= FLT_MAX)))
		value_not_finite(forms[array->type].type->name);
}

/* Returns all vectors of an array as floats, one after the other, in the current context. */
static float *
all_floats(const VectorArray *array)
{
	float *floats = palloc_extended(sizeof(float) * array->dims * array->count, MCXT_ALLOC_HUGE);

	for (int i = 0; i < array->count; i++)
		vector_array_get(array, i, floats + (Size) i * array->dims);
	return floats;
}

double
vector_array_max_sim(ElementTypeId type, const struct varlena *document,
					 const struct varlena *query)
{
	VectorArray ours = vector_array_open(document, type, "document", 0);
	VectorArray theirs = vector_array_open(query, type, "query", ours.dims);
	Size dims = ours.dims;
	float *document_floats = all_floats(&ours);
	float *query_floats = all_floats(&theirs);
	double sum = 0;

	for (int i = 0; i < theirs.count; i++)
	{
		Elements vector = elements_floats(query_floats + i * dims);
		double largest = -DBL_MAX;

		CHECK_FOR_INTERRUPTS();
		for (int j = 0; j < ours.count; j++)
		{
			double product = -distance_between(
				METRIC_IP, elements_floats(document_floats + j * dims), vector, dims);

			largest = Max(largest, product);
		}
		sum += largest;
	}
	pfree(document_floats);
	pfree(query_floats);
	return sum;
}

/* Returns argument n, 0 or 1. It copies an array with a one-byte header, which is not aligned. */
static const struct varlena *
array_argument(FunctionCallInfo fcinfo, int n)
{
	return PG_DETOAST_DATUM(PointerGetDatum(operand(fcinfo, n)));
}

/*
 * max_sim(document, query): for each vector of the query the largest inner product with a vector of
 * the document, summed.
 */
PG_FUNCTION_INFO_V1(max_sim);
Datum
max_sim(PG_FUNCTION_ARGS)
{
	const struct varlena *document = array_argument(fcinfo, 0);
	Oid element = ARR_ELEMTYPE((const ArrayType *) document);
	ElementTypeId type;

	if (!vector_array_element(element, &type))
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("expected an array of vectors, not of type %s",
					   format_type_be(getBaseType(element))),
				errhint("Cast the array to vector[], halfvec[] or int8vec[]."));
	PG_RETURN_FLOAT8(vector_array_max_sim(type, document, array_argument(fcinfo, 1)));
}

/* Defines the function of the operator <#> for arrays of a type. */
#define NEGATIVE_MAX_SIM(name, type)                                                            \
	PG_FUNCTION_INFO_V1(name);                                                                  \
	Datum name(PG_FUNCTION_ARGS)                                                                \
	{                                                                                           \
		PG_RETURN_FLOAT8(                                                                       \
			-vector_array_max_sim(type, array_argument(fcinfo, 0), array_argument(fcinfo, 1))); \
	}

NEGATIVE_MAX_SIM(vector_negative_max_sim, ELEMENT_VECTOR)
NEGATIVE_MAX_SIM(halfvec_negative_max_sim, ELEMENT_HALFVEC)
NEGATIVE_MAX_SIM(int8vec_negative_max_sim, ELEMENT_INT8VEC)
