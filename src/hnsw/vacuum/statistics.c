/*
 * statistics.c: computes the statistics on an index's meta page: the number of rows, and how far
 * searches have to look. Called at the end of each build and each vacuum.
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

/*
 * Minimum of sqrt(dimensions) * 2^bits for which distances that are estimated from codes are good
 * enough to limit a search by distance. The error of an estimate falls with the square root of the
 * dimensions and with each bit. In measurements, 1 bit was too coarse for 32 and 128 dimensions and
 * good from 384 on; 2 bits were too coarse for 32 and good for 128.
 */
#define COARSEST 32

/* Returns true if codes are precise enough to limit a search by distance. */
static bool
codes_are_fine(const CodeSpec *spec)
{
	return sqrt(spec->dims) * exp2(spec->bits) >= COARSEST;
}

/*
 * Returns true if the reach of searches can be measured. This needs precise codes. It also needs
 * queries made from indexed elements, for which codes of few bits are not sufficient unless the
 * index has the vectors.
 */
static bool
reach_is_measurable(const IndexState *state)
{
	return codes_are_fine(&state->shape.spec) &&
		   (state->shape.spec.bits >= CODE_FINE_BITS || graph_state(state)->layout.vector_size > 0);
}

/* Returns true if the number of rows has passed a power of SIZE_STEP since the last VACUUM. */
static bool
has_changed(const IndexState *state, double tuples)
{
	return floor(log1p(tuples) / log(SIZE_STEP)) != floor(log1p(state->tuples) / log(SIZE_STEP));
}

void
statistics_compute(Relation index, double tuples, IndexStatistics *statistics)
{
	IndexState *state = state_get(index);
	SearchReach *reach = &statistics->reach;
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw statistics", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	PageStore *pages = page_store_open(index, state, true);

	Assert(tuples >= 0);
	statistics->tuples = tuples;
	*reach = state->reach;
	if (!reach_is_measurable(state))
		memset(reach, 0, sizeof(*reach));
	else if (!(reach->octaves[0] > 0) || has_changed(state, tuples))
		graph_reach_measure(&pages->store, state->shape.spec.dims, tuples, reach);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
}
