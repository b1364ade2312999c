/*
 * multi_vector.c: documents and queries that have many vectors each, as late interaction models
 * (ColBERT, ColPali) produce them.
 *
 * max_sim() computes the relevance of a document exactly. multi_encode() and multi_encode_query()
 * turn the vectors of a document and of a query into one vector each, whose inner product
 * approximates max_sim(). So an ordinary index finds the documents to compute it for.
 *
 * The encoding follows "MUVERA" (Dhulipala et al., 2024, arXiv 2405.19504), section 2. Random
 * hyperplanes divide the space into buckets. For each bucket a query's encoding has the sum of the
 * vectors in it, and a document's encoding their mean direction, or, if there are none, the vector
 * that the fewest hyperplanes separate from the bucket. So each vector of the query is multiplied
 * by vectors of the document that are near it. This is repeated with other hyperplanes. If there
 * are few dimensions, the vectors are projected to fewer.
 *
 * There are two differences from the paper. The paper takes the mean itself, which is shorter, the
 * more the vectors differ. So documents with one vector in each bucket would come first. Here the
 * mean is scaled to the mean length of the vectors, which finds more of the best documents. The
 * final projection of the whole encoding is left out: with the same number of dimensions it found
 * less.
 *
 * Indexes store encodings, and later queries are compared with them. So the same vectors must have
 * the same encoding on every machine and in every version. The results do not depend on the
 * instruction set, because every sum is added in a fixed order.
 *
 * The SQL functions have polymorphic arguments, so that they do not collide with the function
 * max_sim(vector[], vector[]) that users of pgvector define.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/float.h"
#include "utils/lsyscache.h"

#include "dense.h"
#include "distance/distance.h"
#include "operand.h"
#include "quantize/rotation.h"
#include "vector.h"

/*
 * Minimum number of parts of an encoding. Each part has at least one dimension, so this is also the
 * minimum number of dimensions.
 */
#define MIN_PARTS 8

/* A type that the elements of an array can have. It is recognized by its input function. */
typedef struct Form
{
	const DenseType *type;
	PGFunction input;
	Size width; /* bytes per dimension */
} Form;

/* The vectors of a document or a query, converted to floats. */
typedef struct VectorSet
{
	int count;  /* at least 1 */
	int dim;    /* number of dimensions, which all vectors have */
	int length; /* dim rounded up to a multiple of 16 */
	float *x;   /* for each vector `length` floats, of which those after `dim` are zero */
} VectorSet;

/* The division of an encoding's dimensions into parts. */
typedef struct Layout
{
	int repetitions; /* sets of hyperplanes */
	int planes;      /* hyperplanes in a set, which make 2^planes buckets */
	int width;       /* dimensions for each bucket */
} Layout;

extern Datum vector_in(PG_FUNCTION_ARGS);
extern Datum halfvec_in(PG_FUNCTION_ARGS);
extern Datum int8vec_in(PG_FUNCTION_ARGS);

static const Form forms[] = {
	{&vector_type, vector_in, sizeof(float)},
	{&halfvec_type, halfvec_in, sizeof(half)},
	{&int8vec_type, int8vec_in, sizeof(int8)},
};

/* Returns the form of an array's elements. Raises an error if they are not dense vectors. */
static const Form *
array_form(const ArrayType *array)
{
	Oid type = getBaseType(ARR_ELEMTYPE(array));
	Oid input;
	Oid ioparam;
	FmgrInfo function;

	getTypeInputInfo(type, &input, &ioparam);
	fmgr_info(input, &function);
	for (int i = 0; i < lengthof(forms); i++)
		if (function.fn_addr == forms[i].input)
			return &forms[i];
	ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
			errmsg("expected an array of vectors, not of type %s", format_type_be(type)),
			errhint("Cast the array to vector[], halfvec[] or int8vec[]."));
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
	dim = stored_dense_dim(at + VARHDRSZ, size - VARHDRSZ, form->width, form->type->max_dim);
	if (dim == 0)
		value_dense_corrupted(form->type->name, at + VARHDRSZ, size - VARHDRSZ, form->width,
							  form->type->max_dim);
	return dim;
}

/* Converts the `dim` elements of a vector to floats. Raises an error if one is not finite. */
static void
copy_floats(const Form *form, const void *elements, int dim, float *x)
{
	if (form->type == &vector_type)
		memcpy(x, elements, sizeof(float) * dim);
	else if (form->type == &halfvec_type)
		distance->f32_from_half(x, elements, 1, dim);
	else
		for (int i = 0; i < dim; i++)
			x[i] = ((const int8 *) elements)[i];
	for (int i = 0; i < dim; i++)
		if (unlikely(!isfinite(x[i])))
			value_not_finite(form->type->name);
}

/*
 * Returns the vectors of argument n, 0 or 1. `name` is the argument's name for error messages.
 *
 * Raises an error if the array is empty, has several dimensions, or has null elements; if a vector
 * is corrupted; and if a vector does not have `dim` dimensions. If `dim` is 0, the first vector
 * determines them.
 */
static VectorSet
vector_set(FunctionCallInfo fcinfo, int n, const char *name, int dim)
{
	/* This copies an array with a one-byte header, because its elements are not aligned. */
	ArrayType *array = DatumGetArrayTypeP(PointerGetDatum(operand(fcinfo, n)));
	const Form *form = array_form(array);
	const uint8 *nulls = ARR_NULLBITMAP(array);
	const char *at = ARR_DATA_PTR(array);
	VectorSet set = {.count = ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)), .dim = dim};

	if (set.count == 0)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION), errmsg("%s has no vectors", name),
				errhint("Use NULL instead of an empty array."));
	if (ARR_NDIM(array) > 1)
		ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
				errmsg("%s must be a one-dimensional array, not one with %d dimensions", name,
					   ARR_NDIM(array)),
				errhint("Each element of the array is a vector, as in %s.",
						"ARRAY['[1,2]', '[3,4]']::vector[]"));
	for (int i = 0; i < set.count; i++)
	{
		int found;

		if (nulls != NULL && (nulls[i / 8] & (1 << i % 8)) == 0)
			ereport(ERROR, errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
					errmsg("element %d of %s is null", i + 1, name),
					errhint("Remove nulls with array_remove(%s, NULL).", name));
		found = element_dim(form, at, (const char *) array + VARSIZE(array) - at);
		if (set.dim == 0)
			set.dim = found;
		if (found != set.dim)
			ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
					errmsg("different %s dimensions %d and %d", form->type->name, set.dim, found),
					errdetail("Element %d of %s differs.", i + 1, name),
					errhint("Use vectors of one model."));
		if (set.x == NULL)
		{
			set.length = TYPEALIGN(16, set.dim);
			set.x = palloc_extended(sizeof(float) * set.length * set.count,
									MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
		}
		copy_floats(form, at + offsetof(Vector, x), set.dim, set.x + (Size) i * set.length);
		at += INTALIGN(VARSIZE(at));
	}
	return set;
}

/*
 * max_sim(document, query): for each vector of the query the largest inner product with a vector of
 * the document, summed.
 */
PG_FUNCTION_INFO_V1(max_sim);
Datum
max_sim(PG_FUNCTION_ARGS)
{
	VectorSet document = vector_set(fcinfo, 0, "document", 0);
	VectorSet query = vector_set(fcinfo, 1, "query", document.dim);
	float8 sum = 0;

	for (int i = 0; i < query.count; i++)
	{
		Elements vector = elements_floats(query.x + (Size) i * query.length);
		float8 largest = -DBL_MAX;

		CHECK_FOR_INTERRUPTS();
		for (int j = 0; j < document.count; j++)
			largest = Max(
				largest, -distance_between(METRIC_IP,
										   elements_floats(document.x + (Size) j * document.length),
										   vector, query.dim));
		sum += largest;
	}
	pfree(document.x);
	pfree(query.x);
	PG_RETURN_FLOAT8(sum);
}

/*
 * Divides the dimensions of an encoding into parts, one for each bucket of each repetition. With
 * more dimensions there are more of both. A part has all dimensions of the vectors, unless there
 * would be fewer than MIN_PARTS.
 */
static Layout
encoding_layout(int length, int dims)
{
	Layout layout;
	int parts = dims / Min(length, dims / MIN_PARTS);
	int buckets;

	layout.planes = pg_leftmost_one_pos32(2 * parts) / 2;
	buckets = 1 << layout.planes;
	/* Each part has a dimension, also with 9 to 15 dimensions. */
	layout.repetitions = Min((parts + buckets - 1) / buckets, dims / buckets);
	layout.width = Min(length, dims / (layout.repetitions * buckets));
	return layout;
}

/* Returns the vector that the fewest hyperplanes separate from a bucket. */
static const float *
nearest_vector(const VectorSet *set, const uint32 *buckets, uint32 bucket)
{
	int nearest = 0;

	for (int i = 1; i < set->count; i++)
		if (pg_popcount32(buckets[i] ^ bucket) < pg_popcount32(buckets[nearest] ^ bucket))
			nearest = i;
	return set->x + (Size) nearest * set->length;
}

/* Returns the Euclidean length, which is the same on every machine: each square is exact. */
static double
length_of(const float *x, int dim)
{
	double sum = 0;

	for (int i = 0; i < dim; i++)
		sum += (double) x[i] * x[i];
	return sqrt(sum);
}

/*
 * Encodes a set of vectors for one set of hyperplanes. x has `width` zeros for each bucket.
 *
 * The vectors are rotated at random. So the signs of their last elements tell on which sides of
 * random hyperplanes they are, and their first elements are a random projection.
 */
static void
encode_repetition(const Layout *layout, const VectorSet *set, bool is_document, float *x)
{
	uint32 *buckets = palloc0(sizeof(uint32) * set->count);
	int *sizes = palloc0(sizeof(int) << layout->planes);
	double *lengths = palloc0(sizeof(double) << layout->planes); /* sums of the vectors' lengths */

	for (int i = 0; i < set->count; i++)
	{
		const float *vector = set->x + (Size) i * set->length;

		for (int j = 1; j <= layout->planes; j++)
			buckets[i] = buckets[i] << 1 | (vector[set->length - j] > 0);
		sizes[buckets[i]]++;
		lengths[buckets[i]] += length_of(vector, layout->width);
		for (int j = 0; j < layout->width; j++)
			x[buckets[i] * layout->width + j] += vector[j];
	}
	for (uint32 bucket = 0; is_document && bucket < 1 << layout->planes; bucket++)
	{
		float *part = x + bucket * layout->width;
		double length = length_of(part, layout->width);

		if (sizes[bucket] == 0)
			memcpy(part, nearest_vector(set, buckets, bucket), sizeof(float) * layout->width);
		for (int j = 0; sizes[bucket] > 1 && length > 0 && j < layout->width; j++)
			part[j] = (float) (part[j] * (lengths[bucket] / sizes[bucket] / length));
	}
	pfree(buckets);
	pfree(sizes);
	pfree(lengths);
}

/* Returns the encoding of argument 0. Its number of dimensions is argument 1. */
static Vector *
encode(FunctionCallInfo fcinfo, bool is_document)
{
	VectorSet set = vector_set(fcinfo, 0, is_document ? "document" : "query", 0);
	int dims = PG_GETARG_INT32(1);
	Layout layout;
	Vector *result;
	uint32 *signs = palloc(sizeof(uint32) * set.length);
	float scale;

	if (dims < MIN_PARTS || dims > VECTOR_MAX_DIM)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("dims must be between %d and %d, not %d", MIN_PARTS, VECTOR_MAX_DIM, dims),
				errhint("Start with 1024."));
	layout = encoding_layout(set.length, dims);
	result = vector_new(dims);
	memset(result->x, 0, sizeof(float) * dims);
	for (int i = 0; i < layout.repetitions; i++)
	{
		CHECK_FOR_INTERRUPTS();
		rotation_signs(i, signs, set.length);
		for (int j = 0; j < set.count; j++)
			(void) rotation_apply(signs, set.x + (Size) j * set.length, set.length);
		encode_repetition(&layout, &set, is_document,
						  result->x + ((Size) i * layout.width << layout.planes));
	}
	/* The inner product is the mean of the repetitions, each a projection to `width` dimensions. */
	scale = sqrtf((float) set.length / (float) (layout.width * layout.repetitions));
	for (int i = 0; i < dims; i++)
	{
		result->x[i] *= scale;
		if (unlikely(!isfinite(result->x[i])))
			float_overflow_error();
	}
	pfree(signs);
	pfree(set.x);
	return result;
}

/* multi_encode(document, dims): the encoding of a document. */
PG_FUNCTION_INFO_V1(multi_encode);
Datum
multi_encode(PG_FUNCTION_ARGS)
{
	PG_RETURN_POINTER(encode(fcinfo, true));
}

/* multi_encode_query(query, dims): the encoding of a query. */
PG_FUNCTION_INFO_V1(multi_encode_query);
Datum
multi_encode_query(PG_FUNCTION_ARGS)
{
	PG_RETURN_POINTER(encode(fcinfo, false));
}
