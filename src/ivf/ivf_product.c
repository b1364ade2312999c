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
 *     nearest to the origin, which all searches read. Builds and splits put them into origin
 *     leaves, whose centroid is the origin itself: see "Long rows" in the README.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_product.h"
#include "scan/candidates.h"

/* A row is too long for a leaf if it exceeds the leaf's longest row by this factor. */
#define LONG_FACTOR 1.3
/* Number of leaves near the origin that a search reads. Splits change which one is nearest. */
#define ORIGIN_LEAVES 8

/*
 * A row is long if it exceeds this quantile of the lengths by this factor. If lengths are
 * log-normal with a sigma of 0.5, that applies to 0.03 % of the rows.
 */
#define LIMIT_QUANTILE 0.9
#define LIMIT_FACTOR 3
/* A split takes the lengths from a sample of the nearest leaves. These limit the pages it reads. */
#define NEARBY_LEAVES 1024
#define SAMPLED_LEAVES 32

/* Returns true if the index keeps long rows in the leaves near the origin. */
static bool
separates_long_rows(const IvfIndex *ivf)
{
	return ivf->leaves.quantizer.metric == METRIC_IP && !ivf->params->is_array;
}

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

/* Returns true for an origin leaf. The result is arbitrary if the leaf has been replaced. */
static bool
is_origin_leaf(IvfSearch *search, ListRef leaf)
{
	float start[4]; /* vectors are rotated, so other centroids do not start with zeros */

	if (longest_row(search, leaf) == 0)
		return false;
	ivf_segment_read(search->store, leaf.block, sizeof(SegmentHeader), sizeof(start), start,
					 READ_CHECKED);
	return distance_length(start, lengthof(start)) == 0;
}

/* Descends to the `nearest` leaves by distance from the origin, and to further origin leaves. */
static void
descend_to_origin(IvfSearch *search, int nearest, int most)
{
	int wanted = nearest;
	int n = nearest;

	descend_to_multiple(search, 0, wanted);
	/* test the middle one, because the order is only estimated */
	while (wanted < most && search->nlists == wanted &&
		   is_origin_leaf(search, search->lists[wanted / 2]))
	{
		wanted = Min(4 * wanted, most);
		descend_to_multiple(search, 0, wanted);
	}
	for (int i = nearest; i < search->nlists; i++)
		if (is_origin_leaf(search, search->lists[i]))
			search->lists[n++] = search->lists[i];
	search->nlists = Min(search->nlists, n);
}

void
ivf_product_add_leaves(IvfSearch *search)
{
	int n = search->nlists;
	ListRef *merged;

	if (n == 0)
		return;
	/* up to n leaves near the origin, and then those of both orders in turn */
	merged = palloc(3 * (Size) n * sizeof(ListRef));
	for (int i = 0; i < 3 * n; i++)
		merged[i] = search->lists[Max(i - n, 0) / 2];
	descend_to_multiple(search, longest_row(search, search->lists[n - 1]), n);
	for (int i = 0; i < search->nlists; i++)
		merged[n + 2 * i + 1] = search->lists[i];
	descend_to_origin(search, Min(n, ORIGIN_LEAVES), n);
	memcpy(merged, search->lists, search->nlists * sizeof(ListRef));
	ivf_search_set_lists(search, merged, 3 * n);
	search->has_all = false;
	pfree(merged);
}

void
ivf_product_place_row(IvfSearch *search)
{
	double longest;

	if (!separates_long_rows(search->store->ivf) || search->nlists == 0)
		return;
	longest = longest_row(search, search->lists[0]);
	if (longest > 0 &&
		distance_length(search->query.vector, search->store->ivf->dims) > LONG_FACTOR * longest)
		descend_to_multiple(search, 0, 1);
}

/* Returns the length beyond which a row is long, from n > 0 usual lengths. Sorts them. */
static double
length_limit(Candidate *lengths, uint32 n)
{
	double usual;

	candidates_sort(lengths, n);
	usual = lengths[(uint32) (LIMIT_QUANTILE * (n - 1))].dist;
	return usual > 0 ? LIMIT_FACTOR * usual : INFINITY;
}

double
ivf_product_sample_limit(const IvfIndex *ivf, const float *vectors, uint32 n)
{
	Candidate *lengths;
	double limit;

	if (!separates_long_rows(ivf) || n == 0)
		return INFINITY;
	lengths = palloc0(n * sizeof(Candidate));
	for (uint32 i = 0; i < n; i++)
		lengths[i].dist = (float) distance_length(vectors + i * ivf->dims, ivf->dims);
	limit = length_limit(lengths, n);
	pfree(lengths);
	return limit;
}

double
ivf_product_split_limit(const IvfEntries *entries, const float *centroid)
{
	IvfStore *store = entries->store;
	Candidate lengths[SAMPLED_LEAVES] = {0};
	IvfSearch *search;
	Segment leaf;
	uint32 n = 0;

	if (!separates_long_rows(store->ivf) || entries->level > 0)
		return INFINITY;
	search = ivf_search_create(store);
	ivf_search_start(search, &(IvfQuery){centroid, METRIC_L2});
	ivf_descend(search, 0, NEARBY_LEAVES);
	/* skip leaves with few rows, because these are often outliers */
	for (int i = 0; i < search->nlists; i += search->nlists / SAMPLED_LEAVES + 1)
		if (ivf_segment_open(store, search->lists[i], 0, &leaf) &&
			leaf.header.nwritten >= BLOCK_ROWS && leaf.header.longest > 0)
			lengths[n++].dist = leaf.header.longest;
	return n > 0 ? length_limit(lengths, n)
				 : ivf_product_sample_limit(store->ivf, entries->vectors, entries->n);
}
