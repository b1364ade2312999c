/*
 * hnsw_estimate.c: the size of an hnsw index that does not exist yet, for hnswc_estimate().
 */
#include "postgres.h"

#include <math.h>

#include "admin/admin.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_build.h"

/* Returns the number of pages of 1-bit codes for these numbers of node pages and vector pages. */
static double
one_bit_pages(const PageLayout *layout, double node_pages, double vector_pages)
{
	double extents = 0;

	if (layout->one_bit_size == 0)
		return 0;
	if (vector_pages > 0)
		extents = vector_pages / page_extent(layout, layout->first_group,
											 (BlockNumber) Min(vector_pages, MaxBlockNumber));
	/* each extent takes the rest of a group, and so wastes up to one page of 1-bit codes */
	return ceil(node_pages / (layout->group_blocks - 1) + extents);
}

void
graph_estimate(const IndexParams *params, double rows, IndexEstimate *estimate)
{
	PageLayout layout;
	double run_pages;
	double elements; /* these are numbers of pages */
	double upper;
	double vectors;
	double one_bit;
	double other;

	params_layout(params, &layout);
	Assert(layout.slots_per_page > 0);
	run_pages = (double) layout.slots_per_page * usual_vector_size(&layout) / PAGE_STREAM_SIZE;
	elements = ceil(rows / layout.slots_per_page);
	upper = ceil(rows * graph_upper_fraction(params->m, params->layers) / layout.slots_per_page);
	vectors = ceil(elements * run_pages);
	one_bit = one_bit_pages(&layout, elements + upper, vectors);
	other = 1 + ceil((double) code_params_size(&params->spec) / PAGE_STREAM_SIZE);
	estimate->pages = elements + upper + one_bit + vectors + other;
	estimate->memory_pages = other + upper + one_bit;
	if (page_belongs_in_memory(&layout, PAGE_ELEMENT))
		estimate->memory_pages += elements;
	estimate->build_bytes = graph_build_memory(params, rows);
	estimate->temporary_bytes = graph_build_files(params, rows);
	details_add_bytes(&estimate->details, "node_bytes", elements + upper + one_bit);
	details_add_bytes(&estimate->details, "vector_bytes", vectors);
}
