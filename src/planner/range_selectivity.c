/*
 * range_selectivity.c: estimates how many rows of an index are within a distance of a vector, for
 * the planner.
 *
 * It searches for the nearest rows by their codes. If some of them are beyond the distance, it
 * counts the others. If all are within, the number is extrapolated: distances grow approximately
 * with a power of the rank, and the exponent is computed from the distances found.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "index/column/element.h"
#include "cacheline.h"
#include "planner/range.h"
#include "utils/memutils.h"

/* Rows to search for. That takes about as long as a query; more rows give a better estimate. */
#define WITHIN_EF 100
/*
 * The exponent is computed from the distances of the n-th and the n / RANK_RATIO-th nearest row.
 */
#define RANK_RATIO 8

/* Returns the number of rows within a distance, given the n nearest, all of which are within it. */
static double
extrapolate(const Candidate *pool, int n, double dist, double tuples)
{
	double inner = pool[n / RANK_RATIO].dist;
	double outer = pool[n - 1].dist;

	Assert(n > 0 && outer >= inner);
	/* inner products are negative, and equal distances have no power */
	if (n < RANK_RATIO || !(inner > 0) || !(outer > inner))
		return tuples;
	return Min(tuples, n * pow(dist / outer, log(RANK_RATIO) / log(outer / inner)));
}

static double
count_within(PageStore *pages, const ElementType *type, const IndexState *state,
			 const float *vector, double dist)
{
	GraphSearch *search = graph_search_create(&pages->store, true);
	GraphProbe *probe = graph_probe_create(&pages->store, state->shape.spec.dims);
	int n = 0;

	graph_probe_vector(probe, vector);
	(void) graph_search(search, &probe->query, 0, WITHIN_EF, NULL);
	if (type->is_squared)
		dist *= fabs(dist);
	while (n < search->npool && search->pool[n].dist <= dist)
		n++;
	if (n < search->npool || n < WITHIN_EF)
		return n;
	return extrapolate(search->pool, n, dist, Max(state->tuples, n));
}

double
range_estimate_rows(Relation index, Datum query, double distance)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw rows within", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	IndexState *state = state_get(index);
	const ElementType *type = element_type(index, state->shape.spec.dims);
	float *vector = cacheline_alloc(state->shape.spec.dims * sizeof(float));
	double rows = 0;

	if (element_read(type, state->shape.spec.dims, query, vector))
		rows = count_within(page_store_open(index, state, true), type, state, vector, distance);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return rows;
}
