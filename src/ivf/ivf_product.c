/*
 * ivf_product.c: the leaves of rows and of queries, if the distance is the inner product.
 *
 * Rows join leaves by their L2 distance. A query's product with a centroid is the average of the
 * leaf, but a search needs the maximum. These differ most in two cases:
 *
 *   - The rows of a wide leaf point in many directions, so its centroid is short. A search also
 *     reads the leaves that are nearest to a row with the query's direction. For unit vectors,
 *     these are the leaves that the cosine distance reads.
 *   - A row is far longer than the others of its leaf. Inserts put such rows into the leaf that is
 *     nearest to the origin, which all searches read. When that is split, they get their own
 *     leaves.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_product.h"

/* A row is too long for a leaf if it exceeds the leaf's longest row by this factor. */
#define LONG_FACTOR 1.3
/* Number of leaves near the origin that a search reads. Splits change which one is nearest. */
#define ORIGIN_LEAVES 8

/* Returns SegmentHeader.longest of a leaf; 0 if it is unknown, or if the leaf has been replaced. */
static double
longest_row(IvfSearch *search, ListRef leaf)
{
	Segment segment;

	if (!ivf_segment_open(search->store, leaf, 0, &segment) || !(segment.header.longest > 0))
		return 0;
	return Min(segment.header.longest, FASTSCAN_LONGEST);
}

/* Descends to the leaves that are nearest by L2 to a multiple of the query. */
static void
descend_to_multiple(IvfSearch *search, double factor, int nleaves)
{
	IvfQuery query = search->query;
	float *multiple = palloc(search->store->ivf->dims * sizeof(float));

	for (size_t i = 0; i < search->store->ivf->dims; i++)
		multiple[i] = (float) (factor * query.vector[i]);
	search->query = (IvfQuery){multiple, METRIC_L2};
	ivf_descend(search, 0, nleaves);
	search->query = query;
	pfree(multiple);
}

void
ivf_product_add_leaves(IvfSearch *search)
{
	int n = search->nlists;
	ListRef *merged;

	if (n == 0)
		return;
	/* the leaves near the origin, and then those of both orders in turn */
	merged = palloc((ORIGIN_LEAVES + 2 * (Size) n) * sizeof(ListRef));
	for (int i = 0; i < ORIGIN_LEAVES + 2 * n; i++)
		merged[i] = search->lists[Max(i - ORIGIN_LEAVES, 0) / 2];
	descend_to_multiple(search, longest_row(search, search->lists[n - 1]), n);
	for (int i = 0; i < search->nlists; i++)
		merged[ORIGIN_LEAVES + 2 * i + 1] = search->lists[i];
	descend_to_multiple(search, 0, Min(n, ORIGIN_LEAVES));
	memcpy(merged, search->lists, search->nlists * sizeof(ListRef));
	ivf_search_set_lists(search, merged, ORIGIN_LEAVES + 2 * n);
	search->has_all = false;
	pfree(merged);
}

void
ivf_product_place_row(IvfSearch *search)
{
	double longest = search->nlists > 0 ? longest_row(search, search->lists[0]) : 0;

	if (longest > 0 &&
		distance_length(search->query.vector, search->store->ivf->dims) > LONG_FACTOR * longest)
		descend_to_multiple(search, 0, 1);
}
