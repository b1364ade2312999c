/*
 * statistics.c: computes the statistics on an index's meta page: the number of rows, and how far
 * searches have to look. Called at the end of each build and vacuum.
 *
 * Takes no locks itself, except those of the searches that it runs.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/node/node.h"
#include "utils/memutils.h"
#include "hnsw/vacuum/statistics.h"

/*
 * Measurements are repeated when the number of rows has passed a power of this. Their results
 * change slowly, and repeated ones differ slightly anyway.
 */
#define SIZE_STEP 1.5
/* They are also repeated when this many thousandths of the rows have been removed. */
#define MAX_REPLACED 250

/* Returns true if the number of rows has passed a power of SIZE_STEP since the last VACUUM. */
static bool
has_changed(const IndexState *state, double tuples)
{
	return floor(log1p(tuples) / log(SIZE_STEP)) != floor(log1p(state->tuples) / log(SIZE_STEP));
}

/*
 * Measures the early-termination ratios, with as many searches as an index of this number of rows
 * gets.
 */
static void
measure_termination(Relation index, double rows, TerminationStats *termination)
{
	IndexState *state = state_get(index);
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw statistics", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);

	graph_termination_measure(&page_store_open(index, state)->store, state->params.spec.dims, rows,
							  termination);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
}

void
statistics_compute(Relation index, double tuples, double removed, IndexStatistics *statistics)
{
	const IndexState *state = state_get(index);
	double replaced = state->replaced + ceil(1000 * removed / Max(tuples + removed, 1));

	Assert(tuples >= 0);
	*statistics = (IndexStatistics){tuples, state->termination};
	if (!(state->termination.octaves[0] > 0) || has_changed(state, tuples) ||
		replaced >= MAX_REPLACED)
		measure_termination(index, tuples, &statistics->termination);
	else
		statistics->replaced = (uint16) replaced;
}
