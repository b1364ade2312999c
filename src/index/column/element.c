/*
 * element.c: converts column values to the floats or terms that an index works with.
 *
 * There is one ElementType for each operator class, and a support function that returns it.
 *
 * Values in a table may be corrupted. So each value's size is checked against its header before its
 * elements are read, and elements that are not finite raise an error here.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/amapi.h"
#include "access/genam.h"
#include "cacheline.h"
#include "index/column/element.h"
#include "index/column/definition.h"
#include "commands/defrem.h"
#include "distance/distance.h"
#include "fmgr.h"
#include "index/kind.h"
#include "library.h"
#include "nodes/makefuncs.h"
#include "quantize/metric.h"
#include "quantize/operator.h"
#include "type/bm25_terms.h"
#include "type/halfvec.h"
#include "type/int8vec.h"
#include "type/sparsevec.h"
#include "type/vector.h"
#include "utils/lsyscache.h"
#include "utils/varbit.h"

StaticAssertDecl(VECTOR_MAX_DIM == CODE_MAX_DIMS && HALFVEC_MAX_DIM == CODE_MAX_DIMS &&
					 INT8VEC_MAX_DIM == CODE_MAX_DIMS && SPARSE_SKETCH_DIMS <= CODE_MAX_DIMS,
				 "a vector of every length has a code");
StaticAssertDecl(SPARSEVEC_MAX_NNZ <= ROW_MAX_TERMS, "a row has room for each element");

/* Raises the same error as the distance's function. `dims` are the column's dimensions. */
pg_noreturn static void
raise_different(const ElementType *type, int dims, int other)
{
	ereport(ERROR,
			(errcode(ERRCODE_DATA_EXCEPTION),
			 errmsg("different %s %s %d and %d", type->type_name, type->dims_name, dims, other)));
}

/* Raises an error unless n elements are all finite. */
static void
check_finite(const ElementType *type, const float *elements, int n)
{
	float min = 0;
	float max = 0;

	if (n > 0)
		distance->range(elements, n, &min, &max);
	if (unlikely(!(min >= -FLT_MAX && max <= FLT_MAX)))
		value_not_finite(type->type_name);
}

/* For all types with one array of elements. */
static int
dense_dims(const ElementType *type, const struct varlena *value)
{
	Size size = VARSIZE(value) - VARHDRSZ;
	int dims = stored_dense_dim(VARDATA(value), size, type->element_size, type->max_dims);

	if (dims == 0)
		value_dense_corrupted(type->type_name, VARDATA(value), size, type->element_size,
							  type->max_dims);
	return dims;
}

static const float *
vector_floats(const struct varlena *value, float *buffer)
{
	return ((const Vector *) value)->x;
}

static const float *
halfvec_floats(const struct varlena *value, float *buffer)
{
	const HalfVector *v = (const HalfVector *) value;

	distance->f32_from_half(buffer, v->x, 1.0f, v->dim);
	return buffer;
}

static const float *
int8vec_floats(const struct varlena *value, float *buffer)
{
	const Int8Vector *v = (const Int8Vector *) value;

	for (int i = 0; i < v->dim; i++)
		buffer[i] = v->x[i];
	return buffer;
}

static Elements
dense_elements(const ElementType *type, const struct varlena *value)
{
	if (type->id == ELEMENT_HALFVEC)
		return elements_halves(((const HalfVector *) value)->x, 1);
	if (type->id == ELEMENT_INT8VEC)
		return elements_bytes(((const Int8Vector *) value)->x);
	return elements_floats(((const Vector *) value)->x);
}

static double
dense_distance(const ElementType *type, const struct varlena *a, const struct varlena *b)
{
	int dims = dense_dims(type, a);
	int others = dense_dims(type, b);

	if (dims != others)
		raise_different(type, dims, others);
	return code_operator_distance(type->id, type->metric, dense_elements(type, a),
								  dense_elements(type, b), dims);
}

static int
bit_dims(const ElementType *type, const struct varlena *value)
{
	Size size = VARSIZE(value) - VARHDRSZ;

	if (!stored_bit_is_good(VARDATA(value), size))
		value_bit_corrupted(VARDATA(value), size);
	return VARBITLEN(value);
}

/* Returns 0 or 1 for each bit, starting with the most significant bit of each byte. */
static const float *
bit_floats(const struct varlena *value, float *buffer)
{
	const uint8 *bits = VARBITS(value);
	int dims = VARBITLEN(value);

	for (int i = 0; i < dims; i++)
		buffer[i] = (float) (bits[i / BITS_PER_BYTE] >> (7 - i % BITS_PER_BYTE) & 1);
	return buffer;
}

static double
bit_distance(const ElementType *type, const struct varlena *a, const struct varlena *b)
{
	int dims = bit_dims(type, a);
	int others = bit_dims(type, b);

	if (dims != others)
		raise_different(type, dims, others);
	return distance_between(type->metric, elements_bits(VARBITS(a)), elements_bits(VARBITS(b)),
							dims);
}

static int
sparsevec_dims(const ElementType *type, const struct varlena *value)
{
	return DatumGetOrderedSparseVector(PointerGetDatum(value))->dim;
}

/* For columns whose dimensions the index can store without a sketch. */
static const float *
sparsevec_floats(const struct varlena *value, float *buffer)
{
	const SparseVector *v = (const SparseVector *) value;

	sparse_spread(sparsevec_view(v), buffer, v->dim);
	return buffer;
}

static const float *
sparsevec_sketch(const struct varlena *value, float *buffer)
{
	const SparseVector *v = (const SparseVector *) value;

	if (v->dim > SPARSE_SKETCH_DIMS)
		sparse_sketch(sparsevec_view(v), buffer, SPARSE_SKETCH_DIMS);
	else
		sparse_spread(sparsevec_view(v), buffer, SPARSE_SKETCH_DIMS);
	return buffer;
}

static QueryTerms
sparsevec_query_terms(const ElementType *type, int dims, const struct varlena *value)
{
	int other = sparsevec_dims(type, value);
	SparseView vector = sparsevec_view((const SparseVector *) value);

	if (other != dims)
		raise_different(type, dims, other);
	check_finite(type, vector.values, vector.n);
	return (QueryTerms){.vector = vector};
}

static RowTerms
sparsevec_row_terms(const ElementType *type, int dims, const struct varlena *value)
{
	SparseView vector = sparsevec_query_terms(type, dims, value).vector;

	return (RowTerms){
		.n = vector.n, .indices = vector.indices, .weights = (const TermWeight *) vector.values};
}

static RowTerms
tsvector_row_terms(const ElementType *type, int dims, const struct varlena *value)
{
	return bm25_row_terms(value);
}

static QueryTerms
tsvector_query_terms(const ElementType *type, int dims, const struct varlena *value)
{
	return bm25_query_terms(value);
}

static double
tsvector_distance(const ElementType *type, const struct varlena *row, const struct varlena *query)
{
	return bm25_distance(row, query);
}

static double
array_distance(const ElementType *type, const struct varlena *document, const struct varlena *query)
{
	return -vector_array_max_sim(type->id, document, query);
}

extern Datum max_sim(PG_FUNCTION_ARGS);

#define C_FUNCTION(function) \
	{                        \
#function, function  \
	}

/* clang-format off */
/*
 * Defines an operator class's support function, (internal) -> internal, and its descriptor. The
 * index recognizes the function by its address and does not call it. `distance_name` is the
 * operator's function, which is defined in type/.
 */
#define ELEMENT_SUPPORT(support_function, distance_name, ...) \
	extern Datum distance_name(PG_FUNCTION_ARGS); \
	PG_FUNCTION_INFO_V1(support_function); \
	static const ElementType support_function##_element = { \
		.support = C_FUNCTION(support_function), .distance_function = C_FUNCTION(distance_name), \
		__VA_ARGS__}; \
	Datum \
	support_function(PG_FUNCTION_ARGS) \
	{ \
		PG_RETURN_POINTER(&support_function##_element); \
	}

/* Defines an operator class of a type with one array of elements. */
#define DENSE_CLASS(type, name, code_metric, distance_name, ...) \
	ELEMENT_SUPPORT(hnsw_##type##_##name##_support, distance_name, .metric = (code_metric), \
					.type_name = #type, .dims_name = "dimensions", \
					.is_squared = (code_metric) == METRIC_L2, .dims = dense_dims, \
					.elements = type##_floats, .distance = dense_distance, __VA_ARGS__)

/*
 * Defines all operator classes of a type with one array of elements, and the one for arrays of its
 * values. The other arguments are fields of ElementType.
 */
#define DENSE_CLASSES(type, ...) \
	extern Datum type##_inner_product(PG_FUNCTION_ARGS); \
	DENSE_CLASS(type, l2, METRIC_L2, type##_l2_distance, __VA_ARGS__) \
	DENSE_CLASS(type, ip, METRIC_IP, type##_negative_inner_product, \
				.similarity_function = C_FUNCTION(type##_inner_product), __VA_ARGS__) \
	DENSE_CLASS(type, cosine, METRIC_COSINE, type##_cosine_distance, __VA_ARGS__) \
	DENSE_CLASS(type, l1, METRIC_L1, type##_l1_distance, __VA_ARGS__) \
	ELEMENT_SUPPORT(hnsw_##type##_max_sim_support, type##_negative_max_sim, .metric = METRIC_IP, \
					.type_name = #type, .dims_name = "dimensions", .is_array = true, \
					.in_table = true, .similarity_function = C_FUNCTION(max_sim), \
					.distance = array_distance, __VA_ARGS__)

/* The fields that all descriptors of an operator class of sparsevec have in common. */
#define SPARSE_FIELDS(name, code_metric) \
	.id = ELEMENT_SPARSEVEC, .type_name = "sparsevec", .dims_name = "dimensions", \
	.is_squared = (code_metric) == METRIC_L2, .in_table = true, \
	.distance = sparsevec_##name##_distance_of

/*
 * Defines an operator class of sparsevec, and its descriptors for columns that need no sketch and
 * for indexes of terms. `of` computes the distance.
 */
#define SPARSE_CLASS(name, code_metric, sketch_metric, of, distance_name, ...) \
	static double sparsevec_##name##_distance_of(const ElementType *type, const struct varlena *a, \
											 const struct varlena *b) \
	{ \
		int dims = sparsevec_dims(type, a); \
		int others = sparsevec_dims(type, b); \
\
		if (dims != others) \
			raise_different(type, dims, others); \
		if (this_library->sparse_distance != NULL) \
			return this_library->sparse_distance(code_metric, a, b); \
		return of; \
	} \
	static const ElementType sparsevec_plain_##name = { \
		SPARSE_FIELDS(name, code_metric), .metric = (code_metric), \
		.max_dims = SPARSE_SKETCH_DIMS, .dims = sparsevec_dims, .elements = sparsevec_floats}; \
	static const ElementType sparsevec_terms_##name = { \
		SPARSE_FIELDS(name, code_metric), .metric = (code_metric), .max_dims = SPARSEVEC_MAX_DIM, \
		.row_terms = sparsevec_row_terms, .query_terms = sparsevec_query_terms}; \
	ELEMENT_SUPPORT(hnsw_sparsevec_##name##_support, distance_name, \
					SPARSE_FIELDS(name, code_metric), .metric = (sketch_metric), \
					.max_dims = SPARSEVEC_MAX_DIM, .sketch_dims = SPARSE_SKETCH_DIMS, \
					.plain = &sparsevec_plain_##name, .as_terms = &sparsevec_terms_##name, \
					.dims = sparsevec_dims, .elements = sparsevec_sketch, __VA_ARGS__)

#define BIT_CLASS(name, code_metric) \
	ELEMENT_SUPPORT(hnsw_bit_##name##_support, name##_distance, .id = ELEMENT_BIT, \
					.metric = (code_metric), .type_name = "bit", .dims_name = "lengths", \
					.max_dims = CODE_MAX_BINARY_DIMS, .dims = bit_dims, .elements = bit_floats, \
					.distance = bit_distance)

DENSE_CLASSES(vector, .id = ELEMENT_VECTOR, .max_dims = VECTOR_MAX_DIM,
			  .element_size = sizeof(float))
DENSE_CLASSES(halfvec, .id = ELEMENT_HALFVEC, .max_dims = HALFVEC_MAX_DIM,
			  .element_size = sizeof(half))
DENSE_CLASSES(int8vec, .id = ELEMENT_INT8VEC, .max_dims = INT8VEC_MAX_DIM,
			  .element_size = sizeof(int8))

#define VIEWS sparsevec_view((const SparseVector *) a), sparsevec_view((const SparseVector *) b)
extern Datum sparsevec_inner_product(PG_FUNCTION_ARGS);
SPARSE_CLASS(l2, METRIC_L2, METRIC_L2, sparse_l2_square(VIEWS), sparsevec_l2_distance)
SPARSE_CLASS(ip, METRIC_IP, METRIC_IP, -sparse_ip(VIEWS), sparsevec_negative_inner_product,
			 .similarity_function = C_FUNCTION(sparsevec_inner_product))
SPARSE_CLASS(cosine, METRIC_COSINE, METRIC_COSINE, sparse_cosine(VIEWS), sparsevec_cosine_distance)
/*
 * A sketch does not preserve L1 distances. So for L1 the candidates are found by L2 and then sorted
 * by their L1 distance.
 */
SPARSE_CLASS(l1, METRIC_L1, METRIC_L2, sparse_l1(VIEWS), sparsevec_l1_distance)

BIT_CLASS(hamming, METRIC_HAMMING)
BIT_CLASS(jaccard, METRIC_JACCARD)

/* Like an inner product, the score has no upper bound, and is 0 for rows without a common term. */
ELEMENT_SUPPORT(hnsw_tsvector_bm25_support, tsvector_negative_bm25, .id = ELEMENT_TSVECTOR,
				.metric = METRIC_IP, .type_name = "tsvector", .dims_name = "dimensions",
				.max_dims = PG_INT32_MAX, .has_fixed_dims = true, .has_query_type = true,
				.row_terms = tsvector_row_terms, .query_terms = tsvector_query_terms,
				.distance = tsvector_distance)
/* clang-format on */

const ElementType *const element_types[] = {
	&hnsw_vector_l2_support_element,
	&hnsw_vector_ip_support_element,
	&hnsw_vector_cosine_support_element,
	&hnsw_vector_l1_support_element,
	&hnsw_halfvec_l2_support_element,
	&hnsw_halfvec_ip_support_element,
	&hnsw_halfvec_cosine_support_element,
	&hnsw_halfvec_l1_support_element,
	&hnsw_int8vec_l2_support_element,
	&hnsw_int8vec_ip_support_element,
	&hnsw_int8vec_cosine_support_element,
	&hnsw_int8vec_l1_support_element,
	&hnsw_sparsevec_l2_support_element,
	&hnsw_sparsevec_ip_support_element,
	&hnsw_sparsevec_cosine_support_element,
	&hnsw_sparsevec_l1_support_element,
	&hnsw_bit_hamming_support_element,
	&hnsw_bit_jaccard_support_element,
	&hnsw_vector_max_sim_support_element,
	&hnsw_halfvec_max_sim_support_element,
	&hnsw_int8vec_max_sim_support_element,
	&hnsw_tsvector_bm25_support_element,
	NULL,
};

void
element_raise_class(Relation index, const char *fault)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
			 errmsg("the operator class of index \"%s\" is not valid for access method \"%s\"",
					RelationGetRelationName(index), get_am_name(index->rd_rel->relam)),
			 errdetail_internal("%s", fault)));
}

const ElementType *
element_type_of(const ElementType *type, const IndexKind *kind, int dims)
{
	const ElementType *plain = type->plain;

	Assert(type->is_array || (type->elements != NULL) != (type->row_terms != NULL));
	Assert((type->sketch_dims > 0) == (plain != NULL));
	if (kind->stores_terms && type->as_terms != NULL)
		return type->as_terms;
	/* a superuser may have created the operator class */
	if (!kind->stores_terms && type->row_terms != NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("access method \"%s\" does not support type %s",
							   this_library->methods[kind->id], type->type_name)));
	return plain != NULL && dims > 0 && dims <= plain->max_dims ? plain : type;
}

float *
element_buffer(const ElementType *type, int dims)
{
	return type->row_terms != NULL ? NULL : cacheline_alloc(dims * sizeof(float));
}

Expr *
element_expression(Relation index)
{
	int column = element_column(index);
	const int16 *numbers = index->rd_index->indkey.values;
	const FormData_pg_attribute *attribute = TupleDescAttr(RelationGetDescr(index), column);
	int before = 0; /* expressions before this one */

	if (numbers[column] != 0)
		return (Expr *) makeVar(1, numbers[column], attribute->atttypid, attribute->atttypmod,
								attribute->attcollation, 0);
	for (int i = 0; i < column; i++)
		before += numbers[i] == 0;
	return list_nth(definition_expressions(RelationGetRelid(index)), before);
}

int32
element_typmod(Relation index)
{
	const FormData_pg_attribute *attribute =
		TupleDescAttr(RelationGetDescr(index), element_column(index));
	int32 typmod = attribute->atttypmod;

	if (typmod < 0)
		(void) getBaseTypeAndTypmod(attribute->atttypid, &typmod);
	return typmod;
}

const ElementType *
element_type(Relation index, int dims)
{
	FmgrInfo *support = index_getprocinfo(index, element_column(index) + 1, HNSWC_TYPE_PROC);
	int32 declared = element_typmod(index);

	for (const ElementType *const *type = element_types; *type != NULL; type++)
		if ((*type)->support.address == support->fn_addr)
		{
			/* vectors with as many dimensions as a sketch are their own sketches */
			if (declared < 0 && dims < (*type)->sketch_dims)
				declared = dims;
			return element_type_of(*type, kind_of(index), declared);
		}
	element_raise_class(index, "Its support function does not belong to hnswc.");
}

/* Returns true if a column, counted from 0, has an operator class for vectors. */
static bool
is_vector_class(Relation index, int column)
{
	return OidIsValid(index_getprocid(index, column + 1, HNSWC_TYPE_PROC));
}

void
element_check_columns(Relation index)
{
	const char *method = get_am_name(index->rd_rel->relam);
	int nvectors = 0;

	for (int i = 0; i < IndexRelationGetNumberOfKeyAttributes(index); i++)
		nvectors += is_vector_class(index, i);
	if (nvectors == 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("an %s index needs a vector column", method),
						errdetail("Columns before the vector are key columns."),
						errhint("Add the vector as a column of the index.")));
	if (nvectors > 1)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("an %s index cannot have more than one vector column", method),
						errhint("Create a separate index for each vector column.")));
	if (!is_vector_class(index, element_column(index)))
		ereport(ERROR, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
						errmsg("the vector must be the last column of an %s index", method),
						errhint("List key columns before the vector column, or create a separate "
								"B-tree index on the columns that queries filter by.")));
}

/*
 * Returns true if a detoasted value is the zero vector. A sketch does not tell, because it can be
 * zero for other vectors.
 */
static bool
is_zero(const ElementType *type, const struct varlena *value, const float *vector, int dims)
{
	if (type->id == ELEMENT_SPARSEVEC)
		return ((const SparseVector *) value)->nnz == 0;
	for (int i = 0; i < dims; i++)
		if (vector[i] != 0)
			return false;
	return true;
}

/* Copies a value's elements to `vector`. Returns false for a zero vector under cosine. */
static bool
read_vector(const ElementType *type, int dims, Datum value, float *vector)
{
	struct varlena *detoasted = PG_DETOAST_DATUM(value);
	int other = type->dims(type, detoasted);
	const float *elements;
	bool indexed;

	if (type->sketch_dims > 0)
		other = type->sketch_dims;
	if (other != dims)
		raise_different(type, dims, other);
	if ((elements = type->elements(detoasted, vector)) != vector)
		memcpy(vector, elements, dims * sizeof(float));
	check_finite(type, elements, dims);
	indexed = !code_metric(type->metric)->is_angular || !is_zero(type, detoasted, vector, dims);
	if ((Pointer) detoasted != DatumGetPointer(value))
		pfree(detoasted);
	return indexed;
}

bool
element_read_query(const ElementType *type, int dims, Datum value, float *vector, QueryTerms *terms)
{
	if (type->query_terms == NULL)
		return type->is_array || read_vector(type, dims, value, vector);
	*terms = type->query_terms(type, dims, PG_DETOAST_DATUM(value));
	return terms->vector.n > 0 || !code_metric(type->metric)->is_angular;
}

ElementVectors
element_open(const ElementType *type, int dims, Datum value, float *buffer)
{
	VectorArray array;

	if (type->row_terms != NULL)
	{
		RowTerms terms = type->row_terms(type, dims, PG_DETOAST_DATUM(value));

		return (ElementVectors){.n = terms.n > 0 || !code_metric(type->metric)->is_angular,
								.terms = terms};
	}
	if (!type->is_array)
		return (ElementVectors){.n = read_vector(type, dims, value, buffer), .buffer = buffer};
	array = vector_array_open(PG_DETOAST_DATUM(value), type->id, "document", dims);
	if (array.count > ELEMENT_MAX_VECTORS)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("document has %d vectors, but an index allows at most %d",
							   array.count, ELEMENT_MAX_VECTORS),
						errhint("Divide the document into several rows.")));
	return (ElementVectors){array.count, array, buffer};
}
