/*
 * hnsw_estimate.c: the size of an hnsw index that does not exist yet, for hnsw_estimate().
 */
#include "postgres.h"

#include <math.h>

#include "admin/admin.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_build.h"

void
graph_estimate(const IndexParams *params, double rows, IndexEstimate *estimate)
{
	PageLayout layout;
	double run_pages;

	params_layout(params, &layout);
	Assert(layout.slots_per_page > 0);
	run_pages = (double) layout.slots_per_page * usual_vector_size(&layout) / PAGE_STREAM_SIZE;
	estimate->node_pages = ceil(rows / layout.slots_per_page);
	estimate->vector_pages = ceil(estimate->node_pages * run_pages);
	estimate->node_pages +=
		ceil(rows * graph_upper_fraction(params->m, params->layers) / layout.slots_per_page);
	estimate->other_pages = 1 + ceil((double) code_params_size(&params->spec) / PAGE_STREAM_SIZE);
	estimate->build_bytes = graph_build_memory(params, rows);
}
