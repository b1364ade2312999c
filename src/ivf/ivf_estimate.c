/*
 * ivf_estimate.c: the size of an ivfflat index that does not exist yet, for hnswc_estimate().
 */
#include "postgres.h"

#include <math.h>

#include "admin/admin.h"
#include "ivf/ivf.h"
#include "ivf/ivf_partition.h"

/* A build makes more leaves than planned by this factor, because it splits long ones. */
#define LEAVES_EXCESS 1.1

/* The leaves of a new index have between a half and one and a half times the average rows. */
void
ivf_estimate(const IndexParams *params, double rows, IndexEstimate *estimate)
{
	const IvfIndex *ivf = ivf_index_create(params, NULL);
	double nleaves = rows > 0 ? Max(rint(LEAVES_EXCESS * rows / IVF_LIST_ROWS), 1) : 0;
	double nparents = nleaves > 1 ? ceil(nleaves / IVF_LIST_ROWS) : 0;
	double pages = 0;
	double inner_pages = 0;
	double capacity = 0;
	double vector_pages;

	for (int i = 0; i < 16 && nleaves > 0; i++)
	{
		double slots = ceil(rows / nleaves * (nleaves > 1 ? 0.5 + i / 15.0 : 1));
		int size_class = ivf_size_class(&ivf->leaves, (uint32) slots);

		pages += nleaves / 16 * ivf_class_pages(size_class);
		capacity += nleaves / 16 * ivf->leaves.layouts[size_class].capacity;
	}
	if (nparents > 0)
		inner_pages = nparents * ivf_class_pages(ivf_size_class(
									 &ivf->inner, (uint32) (nleaves / nparents) + IVF_SPARE_SLOTS));
	vector_pages = rint(capacity * ivf->leaves.vector_size / PAGE_STREAM_SIZE);
	estimate->memory_pages = ivf->first_block + inner_pages;
	estimate->pages = estimate->memory_pages + ceil(pages);
	estimate->build_bytes = ivf_build_memory(ivf, rows);
	estimate->temporary_bytes = ivf_build_files(ivf, rows);
	details_add_bytes(&estimate->details, "node_bytes", ceil(pages) + inner_pages - vector_pages);
	details_add_bytes(&estimate->details, "vector_bytes", vector_pages);
}
