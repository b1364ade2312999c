/*
 * library_pgvector.c: the library "hnswc_pgvector", which indexes pgvector's types; see library.h.
 *
 * These types have the same layout as ours. The library loads pgvector's before it initializes
 * itself, so pgvector's functions and settings always exist.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "compat.h"
#include "index/column/element.h"
#include "library.h"
#include "quantize/operator.h"
#include "type/halfvec.h"
#include "type/sparsevec.h"
#include "type/vector.h"
#include "utils/memutils.h"

#define PGVECTOR "$libdir/vector"

/* Replaces an infinite distance, because scans need finite ones. Real ones are below 10^82. */
#define OVERFLOWED 1e90

extern PGDLLEXPORT void _PG_init(void);
extern Datum hnswhandler(PG_FUNCTION_ARGS);
extern Datum ivfflathandler(PG_FUNCTION_ARGS);

static void *pgvector; /* handle of its library */
static PGFunction operators[ELEMENT_SPARSEVEC + 1][METRICS];
static Vector *operands[2]; /* buffers for the arguments of an operator */

/* Library.sql_function. pgvector's C names are the same as ours, but some lack "vector_". */
static PGFunction
pgvector_function(const char **symbol, PGFunction own)
{
	const char *name = *symbol;
	PGFunction found = (PGFunction) lookup_external_function(pgvector, name);

	if (found == NULL && strncmp(name, "vector_", strlen("vector_")) == 0)
	{
		name += strlen("vector_");
		found = (PGFunction) lookup_external_function(pgvector, name);
	}
	if (found == NULL)
		return own;
	*symbol = name;
	return found;
}

/* Returns the result of pgvector's operator, squared for L2. It is finite or NaN. */
static double
call_operator(ElementTypeId type, Metric metric, const void *a, const void *b)
{
	double dist = DatumGetFloat8(
		DirectFunctionCall2(operators[type][metric], PointerGetDatum(a), PointerGetDatum(b)));
	float square = (float) (dist * dist);

	if (isinf(dist))
		return copysign(OVERFLOWED, dist);
	if (metric != METRIC_L2)
		return dist;
	/* prefer the float32 sum whose root was taken, because it is compared with estimates */
	return sqrt(square) == dist ? square : dist * dist;
}

/* Writes a value of the type vector or halfvec to a buffer, and returns the buffer. */
static const void *
write_operand(Vector *buffer, ElementTypeId type, Elements v, size_t n)
{
	/* a halfvec follows the floats that it is converted from */
	HalfVector *halves = (HalfVector *) &buffer->x[n];

	if (v.kind == ELEMENTS_HALVES)
		distance->f32_from_half(buffer->x, v.x, v.scale, n);
	else
		memcpy(buffer->x, v.x, n * sizeof(float));
	*buffer = (Vector){.dim = (int16) n};
	SET_VARSIZE(buffer, VECTOR_SIZE(n));
	if (type == ELEMENT_VECTOR)
		return buffer;
	*halves = (HalfVector){.dim = (int16) n};
	SET_VARSIZE(halves, HALFVEC_SIZE(n));
	distance->half_from_f32(halves->x, buffer->x, 1, n);
	return halves;
}

/*
 * code_other_operator. Scans take NaN for a zero vector. So a NaN that comes from an overflow or
 * underflow becomes the greatest distance, which is also its place in PostgreSQL's order.
 */
static double
dense_distance(ElementTypeId type, Metric metric, Elements a, Elements b, size_t n)
{
	double dist;

	/* distances of bit strings come from counts, so rounding does not change their order */
	if (type != ELEMENT_VECTOR && type != ELEMENT_HALFVEC)
		return distance_between(metric, a, b, n);
	dist = call_operator(type, metric, write_operand(operands[0], type, a, n),
						 write_operand(operands[1], type, b, n));
	return isnan(dist) && !isnan(distance_between(metric, a, b, n)) ? 2 * OVERFLOWED : dist;
}

/* Library.sparse_distance. It treats NaN as dense_distance() does. */
static double
sparse_distance(Metric metric, const struct varlena *a, const struct varlena *b)
{
	double dist = call_operator(ELEMENT_SPARSEVEC, metric, a, b);

	return isnan(dist) && ((const SparseVector *) a)->nnz > 0 && ((const SparseVector *) b)->nnz > 0
			   ? 2 * OVERFLOWED
			   : dist;
}

/* Loads pgvector's library, and finds its distances. Raises an error if one is missing. */
static void
load_pgvector(void)
{
	(void) load_external_function(PGVECTOR, "vector_in", true, &pgvector);
	for (const ElementType *const *each = element_types; *each != NULL; each++)
	{
		const ElementType *type = *each;
		const char *symbol = type->distance_function.symbol;
		PGFunction function;

		if (type->is_array || type->id == ELEMENT_INT8VEC || type->id == ELEMENT_TSVECTOR)
			continue;
		function = pgvector_function(&symbol, NULL);
		if (function == NULL)
			elog(ERROR, "pgvector's library has no function \"%s\"", symbol);
		/* a sketch may have another metric than its operator */
		operators[type->id][(type->plain ? type->plain : type)->metric] = function;
	}
}

static const Library library = {
	.name = "hnswc_pgvector",
	.methods = {[KIND_GRAPH] = "hnswc", [KIND_LISTS] = "hnswc_ivf", [KIND_INVERTED] = "inverted"},
	.follows_pgvector = true,
	.pgvector_methods = {[KIND_GRAPH] = "hnsw", [KIND_LISTS] = "ivfflat"},
	.sql_function = pgvector_function,
	.sparse_distance = sparse_distance,
};

void
_PG_init(void)
{
	if (!library_register(&library))
		return;
	load_pgvector();
	for (int i = 0; i < lengthof(operands); i++)
		operands[i] = MemoryContextAlloc(TopMemoryContext, VECTOR_SIZE(VECTOR_MAX_DIM) +
															   HALFVEC_SIZE(HALFVEC_MAX_DIM));
	code_other_operator = dense_distance;
	hnswc_init();
}

PG_FUNCTION_INFO_V1(hnswc_handler);
Datum
hnswc_handler(PG_FUNCTION_ARGS)
{
	return hnswhandler(fcinfo);
}

PG_FUNCTION_INFO_V1(hnswc_ivf_handler);
Datum
hnswc_ivf_handler(PG_FUNCTION_ARGS)
{
	return ivfflathandler(fcinfo);
}
