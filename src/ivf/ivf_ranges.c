/*
 * ivf_ranges.c: divides entries into new lists by their keys, and chooses the centroids of these;
 * see ivf_partition.h.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_partition.h"

/* Minimum number of rows whose mean becomes a centroid. Its error adds 3 % to later residuals. */
#define MIN_MEAN_ROWS BLOCK_ROWS

/*
 * A leaf takes its mean as a new centroid if that removes this fraction of its squared residuals.
 * Its codes are then requantized, and scans have to prepare another query for it.
 */
#define MARKED_GAIN 0.3

/* A mean is a copy of a row within this squared distance, relative to its squared length. */
#define COPY_DISTANCE 1e-10

/* The entries, in the order of their bounds. */
typedef struct SortedEntries
{
	uint32 *numbers;
	uint8 *bounds; /* by number */
	Size size;     /* of a bound */
} SortedEntries;

static int
compare_entries(const void *a, const void *b, void *arg)
{
	const SortedEntries *sorted = arg;

	return memcmp(sorted->bounds + *(const uint32 *) a * sorted->size,
				  sorted->bounds + *(const uint32 *) b * sorted->size, sorted->size);
}

static SortedEntries
sort_entries(const IvfEntries *entries)
{
	SortedEntries sorted = {palloc(entries->n * sizeof(uint32)),
							.size = entries->format->bound_size};

	sorted.bounds = palloc_extended(entries->n * sorted.size, MCXT_ALLOC_HUGE);
	for (uint32 i = 0; i < entries->n; i++)
	{
		sorted.numbers[i] = i;
		ivf_make_bound(entries->format, ivf_entry_key(entries, i),
					   entries->data + i * entries->data_size, sorted.bounds + i * sorted.size);
	}
	qsort_interruptible(sorted.numbers, entries->n, sizeof(uint32), compare_entries, &sorted);
	return sorted;
}

/* Returns the bound at a position of the order. */
static const uint8 *
bound_at(const SortedEntries *sorted, uint32 position)
{
	return sorted->bounds + sorted->numbers[position] * sorted->size;
}

static double
square_distance(const IvfIndex *ivf, const float *a, const float *b)
{
	return distance->sum(METRIC_L2, elements_floats(a), elements_floats(b), ivf->dims);
}

bool
ivf_ranges_mean(const IvfIndex *ivf, const float *const *vectors, uint32 n, float *mean)
{
	double limit;

	if (n < MIN_MEAN_ROWS)
		return false;
	/* adding differences from the first row gives exactly that row if all are equal */
	memset(mean, 0, ivf->dims * sizeof(float));
	for (uint32 i = 1; i < n; i++)
		for (size_t d = 0; d < ivf->dims; d++)
			mean[d] += vectors[i][d] - vectors[0][d];
	for (size_t d = 0; d < ivf->dims; d++)
		mean[d] = vectors[0][d] + mean[d] / (float) n;
	limit = COPY_DISTANCE * pow(distance_length(mean, ivf->dims), 2);
	for (uint32 i = 0; i < n; i++)
		if (square_distance(ivf, vectors[i], mean) <= limit)
			return false;
	return true;
}

/*
 * Returns a new centroid for a leaf with n of the entries, or NULL if it should keep the old one.
 * `members` has their numbers, or is NULL for the first n.
 */
static float *
better_centroid(const IvfEntries *entries, const uint32 *members, uint32 n, const float *old)
{
	const IvfIndex *ivf = entries->store->ivf;
	const float **vectors = palloc(n * sizeof(float *));
	float *mean = palloc(ivf->dims * sizeof(float));
	double residuals = 0;
	uint32 count = 0;

	for (uint32 i = 0; i < n; i++)
	{
		uint32 member = members != NULL ? members[i] : i;

		if (*ivf_entry_key(entries, member) != IVF_ROW_VECTOR || entries->sources[member].is_killed)
			continue;
		vectors[count] = ivf_entry_vector(entries, member);
		residuals += square_distance(ivf, vectors[count++], old);
	}
	if (!ivf_ranges_mean(ivf, vectors, count, mean) ||
		!(count * square_distance(ivf, mean, old) > MARKED_GAIN * residuals))
		mean = NULL;
	pfree(vectors);
	return mean;
}

bool
ivf_ranges_keep_centroid(const IvfEntries *entries, const float *centroid)
{
	return better_centroid(entries, NULL, entries->n, centroid) == NULL;
}

void
ivf_ranges_shorten(const IvfIndex *ivf, const uint8 *before, uint8 *bound)
{
	const OrderedColumn *column = ivf->keys.columns;
	Size end = 1; /* of the bytes that are kept */

	for (; memcmp(before, bound, end) == 0; end += column++->size)
		if (column == ivf->keys.columns + ivf->keys.n)
			return;
	memset(bound + end, 0, ivf->leaves.bound_size - end);
}

/* Adds the sorted entries to the lists in whose ranges they are, and frees the order. */
static void
write_lists(IvfPartition *partition, const IvfEntries *entries, SortedEntries *sorted)
{
	for (uint32 c = 0, first = 0, end = 0; c < partition->k; c++, first = end)
	{
		ListRange *range = &partition->ranges[c];
		uint32 *members = sorted->numbers + first;
		const float *centroid;
		ListWriter writer;

		while (end < entries->n &&
			   (c + 1 == partition->k ||
				memcmp(bound_at(sorted, end), range[1].bound, sorted->size) < 0))
			end++;
		if (entries->level == 0 && partition->lists[c].block == 0 &&
			(centroid = better_centroid(entries, members, end - first, range->centroid)) != NULL)
		{
			range->centroid = centroid;
			range->centroid_id = ivf_new_id(entries->store);
		}
		writer = (ListWriter){entries,
							  range->centroid,
							  end - first,
							  entries->level > 0 ? IVF_SPARE_SLOTS : 0,
							  partition->lists[c],
							  range->centroid_id,
							  range->bound};
		ivf_list_add_members(&writer, members, end - first);
		partition->lists[c] = writer.list;
	}
	pfree(sorted->numbers);
	pfree(sorted->bounds);
}

IvfPartition
ivf_ranges_divide(const IvfEntries *entries, double total, uint32 most, const ListRange *whole)
{
	SortedEntries sorted = sort_entries(entries);
	uint32 k = (uint32) Min(Min(Max(rint(total / IVF_LIST_ROWS), 1), most), entries->n);
	IvfPartition partition = {
		.k = k, .ranges = palloc(k * sizeof(ListRange)), .lists = palloc0(k * sizeof(ListRef))};

	for (uint32 c = 0; c < k; c++)
	{
		uint32 first = (uint32) ((uint64) c * entries->n / k);
		uint8 *bound = partition.ranges[c].bound;

		partition.ranges[c] = *whole;
		if (c == 0)
			continue;
		memcpy(bound, bound_at(&sorted, first), sorted.size);
		/* an inner list begins where its first child does */
		if (entries->level == 0)
			ivf_ranges_shorten(entries->store->ivf, bound_at(&sorted, first - 1), bound);
		if (memcmp(partition.ranges[c - 1].bound, bound, sorted.size) >= 0)
			page_corrupted(entries->store->reader.rel, HNSWC_META_BLOCK,
						   "A list has keys that are repeated, or outside its range.");
	}
	write_lists(&partition, entries, &sorted);
	return partition;
}

void
ivf_ranges_add(IvfPartition *partition, const IvfEntries *entries)
{
	SortedEntries sorted = sort_entries(entries);

	write_lists(partition, entries, &sorted);
}
