/*
 * ivf_partition.c: divides entries into new lists by k-means, and writes these; see
 * ivf_partition.h.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_partition.h"
#include "miscadmin.h"
#include "quantize/kmeans.h"
#include "scan/candidates.h"
#include "utils/memutils.h"

/* Maximum number of entries of a new list. So a list gets many more before it is split. */
#define LONG_LIST (3 * IVF_LIST_ROWS / 2)

/* Iterations of k-means. With more, searches of a grown index scan as many rows. */
#define ROUNDS 3

/*
 * An entry is an outlier if its squared distance from the centroid is this multiple of the median.
 * Outliers get a list of their own, because they would move the centroid away from all other
 * entries.
 */
#define OUTLIER_FACTOR 100
/* Number of times that outliers are looked for. The farthest ones hide others. */
#define OUTLIER_ROUNDS 3

IvfEntries *
ivf_entries_create(IvfStore *store, int level, const IncludedColumns *included)
{
	IvfEntries *entries = palloc(sizeof(IvfEntries));
	const IvfLevel *format = ivf_level(store->ivf, level);

	*entries = (IvfEntries){
		.store = store,
		.included = format->included_size > 0 ? included : NULL,
		.level = level,
		.format = format,
		.vectors = palloc(0),
		.data = palloc(0),
		.data_size = format->target_size + format->included_size + format->vector_size,
		.code = palloc(format->vector_size),
		.scratch = palloc(fastscan_scratch_size(&format->quantizer)),
	};
	return entries;
}

void
ivf_entries_free(IvfEntries *entries)
{
	pfree(entries->vectors);
	pfree(entries->data);
	pfree(entries->code);
	pfree(entries->scratch);
	pfree(entries);
}

double
ivf_entry_memory(const IvfIndex *ivf)
{
	const IvfLevel *format = &ivf->leaves;

	/* a split copies the vectors once, and the array may be a quarter larger than needed */
	return 2.25 * ivf->dims * sizeof(float) + format->target_size + format->included_size +
		   format->vector_size;
}

uint32
ivf_entries_fitting(const IvfIndex *ivf, double bytes)
{
	return (uint32) Min(Max(bytes / ivf_entry_memory(ivf), IVF_SPLIT_ROWS + IVF_LIST_ROWS),
						PG_INT32_MAX);
}

static inline float *
entry_vector(const IvfEntries *entries, uint32 i)
{
	return entries->vectors + i * entries->store->ivf->dims;
}

/* Appends an entry, and returns its data. */
static char *
append_entry(IvfEntries *entries)
{
	if (entries->n == entries->size)
	{
		entries->size += entries->size / 4 + 1;
		entries->vectors = repalloc_huge(entries->vectors,
										 entries->size * entries->store->ivf->dims * sizeof(float));
		entries->data = repalloc_huge(entries->data, entries->size * entries->data_size);
	}
	return entries->data + entries->n++ * entries->data_size;
}

void
ivf_entries_add_row(IvfEntries *entries, RowTarget row, const float *vector, const char *included)
{
	const IvfLevel *format = entries->format;
	char *data = append_entry(entries);

	Assert(entries->level == 0);
	ivf_transform(entries->store->ivf, vector, entry_vector(entries, entries->n - 1));
	memcpy(data, &row, format->target_size);
	data += format->target_size;
	if (format->included_size > 0)
		memcpy(data, included, format->included_size);
	if (format->vector_size > 0)
	{
		code_encode(entries->store->reader.state->vector_quantizer, vector, entries->code,
					entries->scratch);
		memcpy(data + format->included_size, entries->code, format->vector_size);
	}
}

void
ivf_entries_add_list(IvfEntries *entries, ListRef list, const float *centroid)
{
	Assert(entries->level > 0);
	memcpy(append_entry(entries), &list, sizeof(list));
	memcpy(entry_vector(entries, entries->n - 1), centroid,
		   entries->store->ivf->dims * sizeof(float));
}

void
ivf_entries_add_partition(IvfEntries *entries, const IvfPartition *partition)
{
	for (uint32 c = 0; c < partition->k; c++)
		if (partition->lists[c].block != 0)
			ivf_entries_add_list(entries, partition->lists[c],
								 partition->centroids + c * entries->store->ivf->dims);
}

void
ivf_read_centroid(IvfStore *store, BlockNumber block, float *centroid)
{
	ivf_segment_read(store, block, sizeof(SegmentHeader), store->ivf->dims * sizeof(float),
					 centroid, READ_CHECKED);
}

/* A range of bytes of a segment's stream. */
typedef struct Range
{
	uint32 offset;
	uint32 size;
} Range;

/* The ranges that contain a slot. It shares the first SHARED_RANGES with the slots of its block. */
typedef union SlotRanges
{
	struct
	{
		Range block, included, target, further, vector;
	};
	Range all[5];
} SlotRanges;

#define SHARED_RANGES 2

static SlotRanges
slot_ranges(const Segment *segment, uint32 slot)
{
	const SegmentLayout *layout = segment->layout;
	const IvfLevel *format = segment->format;
	uint32 block_size = format->quantizer.block_size;
	uint32 included_size = BLOCK_ROWS * format->included_size;
	uint32 further_size = format->quantizer.further_size;

	Assert(slot < layout->capacity);
	return (SlotRanges){{
		.block = {layout->blocks + slot / BLOCK_ROWS * block_size, block_size},
		.included = {layout->included + slot / BLOCK_ROWS * included_size, included_size},
		.target = {layout->targets + slot * format->target_size, format->target_size},
		.further = {layout->further + slot * further_size, further_size},
		.vector = {layout->vectors + slot * format->vector_size, format->vector_size},
	}};
}

/* Encodes entry i into a slot of `image`, a copy of a segment's stream that has the centroid. */
static void
put_entry(const IvfEntries *entries, uint32 i, const Segment *segment, uint32 slot, uint8 *image)
{
	const IvfLevel *format = entries->format;
	const char *data = entries->data + i * entries->data_size;
	SlotRanges ranges = slot_ranges(segment, slot);

	fastscan_encode(&format->quantizer, entry_vector(entries, i),
					(const float *) (image + sizeof(SegmentHeader)), image + ranges.block.offset,
					slot % BLOCK_ROWS, image + ranges.further.offset, entries->scratch);
	memcpy(image + ranges.target.offset, data, format->target_size);
	data += format->target_size;
	if (entries->included != NULL)
		included_columns_put(entries->included, data, (char *) image + ranges.included.offset,
							 slot % BLOCK_ROWS);
	memcpy(image + ranges.vector.offset, data + format->included_size, format->vector_size);
}

void
ivf_write_entry(const IvfEntries *entries, uint32 i, const Segment *segment, uint32 slot)
{
	IvfStore *store = entries->store;
	BlockNumber block = segment->ref.block;
	SlotRanges ranges = slot_ranges(segment, slot);
	uint8 *image = palloc(segment->layout->end);

	ivf_read_centroid(store, block, (float *) (image + sizeof(SegmentHeader)));
	for (const Range *range = ranges.all; range < ranges.all + SHARED_RANGES; range++)
		ivf_segment_read(store, block, range->offset, range->size, image + range->offset,
						 READ_CHECKED);
	put_entry(entries, i, segment, slot, image);
	for (const Range *range = ranges.all; range < ranges.all + lengthof(ranges.all); range++)
		ivf_segment_write(store, block, range->offset, range->size, image + range->offset);
	pfree(image);
}

/*
 * Puts a new segment at the start of a list, or creates the list. Fills it with the first of the n
 * entries whose numbers are in `members`, and returns how many it has taken.
 */
static uint32
write_segment(const IvfEntries *entries, const uint32 *members, uint32 n, const float *centroid,
			  ListRef *list)
{
	IvfStore *store = entries->store;
	SegmentHeader header = {.id = list->block != 0 ? list->id : ivf_new_id(store),
							.next = list->block,
							.level = (uint8) entries->level};
	Segment segment;
	uint8 *image;

	ivf_segment_allocate(store, &header,
						 Min(n + (entries->level > 0 ? IVF_SPARE_SLOTS : 0), IVF_MAX_SLOTS), 0,
						 &segment);
	Assert(entries->level == 0 || (header.next == 0 && n <= segment.layout->capacity));
	n = segment.header.nwritten = Min(n, segment.layout->capacity);
	image = palloc0(segment.layout->end);
	memcpy(image + sizeof(SegmentHeader), centroid, store->ivf->dims * sizeof(float));
	for (uint32 slot = 0; slot < n; slot++)
	{
		put_entry(entries, members[slot], &segment, slot, image);
		segment.header.live[slot / BLOCK_ROWS] |= 1U << slot % BLOCK_ROWS;
	}
	/* its children have lower ids */
	segment.header.stamp = entries->level > 0 ? header.id : 0;
	memcpy(image, &segment.header, sizeof(SegmentHeader));
	ivf_segment_write(store, segment.ref.block, 0, segment.layout->end, image);
	*list = segment.ref;
	pfree(image);
	return n;
}

/* Writes the numbers of the entries of cluster c to `members`, and returns how many there are. */
static uint32
find_members(const uint32 *owners, uint32 n, uint32 c, uint32 *members)
{
	uint32 count = 0;

	for (uint32 i = 0; i < n; i++)
		if (owners[i] == c)
			members[count++] = i;
	return count;
}

/* Adds each entry to the list of its owner. */
static void
write_lists(IvfPartition *partition, const IvfEntries *entries, const uint32 *owners)
{
	uint32 *members = palloc(entries->n * sizeof(uint32));

	for (uint32 c = 0; c < partition->k; c++)
	{
		uint32 n = find_members(owners, entries->n, c, members);

		CHECK_FOR_INTERRUPTS();
		for (uint32 done = 0; done < n;)
			done += write_segment(entries, members + done, n - done,
								  partition->centroids + c * entries->store->ivf->dims,
								  &partition->lists[c]);
	}
	pfree(members);
}

/* Clusters of entries that are being improved. */
typedef struct Clustering
{
	const IvfEntries *entries;
	size_t dims;
	uint32 k;
	float *centroids;
	uint32 *owners;
	uint32 *members; /* scratch memory for find_members() */
} Clustering;

static void
move_centroids(Clustering *clusters)
{
	kmeans_move(clusters->entries->vectors, clusters->entries->n, clusters->dims,
				clusters->centroids, clusters->k, clusters->owners);
}

/* Adds a cluster without entries, and returns its number. */
static uint32
add_cluster(Clustering *clusters)
{
	clusters->centroids =
		repalloc_huge(clusters->centroids, (clusters->k + 1) * clusters->dims * sizeof(float));
	return clusters->k++;
}

/* Returns the cluster with the most entries, and sets *count to their number. */
static uint32
largest_cluster(const Clustering *clusters, uint32 *count)
{
	uint32 *counts = palloc0(clusters->k * sizeof(uint32));
	uint32 largest = 0;

	for (uint32 i = 0; i < clusters->entries->n; i++)
		counts[clusters->owners[i]]++;
	for (uint32 c = 1; c < clusters->k; c++)
		largest = counts[c] > counts[largest] ? c : largest;
	*count = counts[largest];
	pfree(counts);
	return largest;
}

/* Splits a cluster with at least two entries by k-means; into halves if nearly all are equal. */
static void
split_cluster(Clustering *clusters, uint32 c)
{
	size_t dims = clusters->dims;
	uint32 n = find_members(clusters->owners, clusters->entries->n, c, clusters->members);
	float *vectors = palloc_extended((n + 2) * dims * sizeof(float), MCXT_ALLOC_HUGE);
	float *two = vectors + n * dims;
	uint32 *sides = palloc(n * sizeof(uint32));
	uint32 other = add_cluster(clusters);
	uint32 nother = 0;

	for (uint32 i = 0; i < n; i++)
		memcpy(vectors + i * dims, entry_vector(clusters->entries, clusters->members[i]),
			   dims * sizeof(float));
	kmeans_seed(vectors, n, dims, two, 2);
	kmeans_iterate(vectors, n, dims, two, 2, ROUNDS + 1, sides);
	for (uint32 i = 0; i < n; i++)
		nother += sides[i];
	if (Min(nother, n - nother) <= n / 32)
	{
		for (uint32 i = 0; i < n; i++)
			sides[i] = i >= n / 2;
		kmeans_move(vectors, n, dims, two, 2, sides);
	}
	for (uint32 i = 0; i < n; i++)
		clusters->owners[clusters->members[i]] = sides[i] ? other : c;
	memcpy(clusters->centroids + c * dims, two, dims * sizeof(float));
	memcpy(clusters->centroids + other * dims, two + dims, dims * sizeof(float));
	pfree(sides);
	pfree(vectors);
}

/* Moves the outliers of a cluster to a new one. Returns false if it has none. */
static bool
separate_outliers(Clustering *clusters, uint32 c)
{
	uint32 n = find_members(clusters->owners, clusters->entries->n, c, clusters->members);
	Candidate *sorted = palloc(n * sizeof(Candidate));
	uint32 end = n;

	for (uint32 i = 0; i < n; i++)
	{
		sorted[i].node = clusters->members[i];
		sorted[i].dist = (float) distance->sum(
			METRIC_L2, elements_floats(entry_vector(clusters->entries, sorted[i].node)),
			elements_floats(clusters->centroids + c * clusters->dims), clusters->dims);
	}
	candidates_sort(sorted, n);
	while (end > 0 && sorted[end - 1].dist > OUTLIER_FACTOR * sorted[n / 2].dist)
		clusters->owners[sorted[--end].node] = clusters->k;
	pfree(sorted);
	if (end < n)
		(void) add_cluster(clusters);
	return end < n;
}

/* Finds the clusters for ivf_partition(), which has the same arguments. */
static void
find_clusters(Clustering *clusters, double total, const float *seeds, uint32 nseeds, uint32 most)
{
	const IvfEntries *entries = clusters->entries;
	uint32 wanted = (uint32) Min(Max(rint(total / IVF_LIST_ROWS), 1), most * 3 / 4);
	size_t dims = clusters->dims;
	uint32 count;
	uint32 largest;

	wanted = Min(wanted, entries->n);
	clusters->k = nseeds > 0 ? Min(nseeds, wanted) : wanted;
	clusters->centroids = palloc_extended(clusters->k * dims * sizeof(float), MCXT_ALLOC_HUGE);
	if (nseeds > 0)
		memcpy(clusters->centroids, seeds, clusters->k * dims * sizeof(float));
	else
		kmeans_seed(entries->vectors, entries->n, dims, clusters->centroids, clusters->k);
	kmeans_assign(entries->vectors, entries->n, dims, clusters->centroids, clusters->k,
				  clusters->owners);
	while (clusters->k < wanted)
		split_cluster(clusters, largest_cluster(clusters, &count));
	kmeans_iterate(entries->vectors, entries->n, dims, clusters->centroids, clusters->k, ROUNDS,
				   clusters->owners);

	for (int round = 0; round < OUTLIER_ROUNDS; round++)
	{
		bool any = false;

		for (uint32 c = 0, k = clusters->k; c < k && clusters->k < most * 7 / 8; c++)
			any |= separate_outliers(clusters, c);
		if (!any)
			break;
		move_centroids(clusters);
	}
	for (largest = largest_cluster(clusters, &count);
		 count > Max(LONG_LIST * entries->n / total, 1) && clusters->k < most;
		 largest = largest_cluster(clusters, &count))
		split_cluster(clusters, largest);
}

IvfPartition
ivf_partition(const IvfEntries *entries, double total, const float *seeds, uint32 nseeds,
			  uint32 most)
{
	Clustering clusters = {
		.entries = entries,
		.dims = entries->store->ivf->dims,
		.owners = palloc(entries->n * sizeof(uint32)),
		.members = palloc(entries->n * sizeof(uint32)),
	};
	IvfPartition partition;

	Assert(entries->n > 0 && total >= entries->n);
	find_clusters(&clusters, total, seeds, nseeds, most);
	partition =
		(IvfPartition){clusters.k, clusters.centroids, palloc0(clusters.k * sizeof(ListRef))};
	write_lists(&partition, entries, clusters.owners);
	pfree(clusters.members);
	pfree(clusters.owners);
	return partition;
}

void
ivf_partition_add(IvfPartition *partition, const IvfEntries *entries)
{
	uint32 *owners = palloc(entries->n * sizeof(uint32));

	Assert(entries->level == 0);
	kmeans_assign(entries->vectors, entries->n, entries->store->ivf->dims, partition->centroids,
				  partition->k, owners);
	write_lists(partition, entries, owners);
	pfree(owners);
}

ListRef
ivf_write_root(IvfEntries *entries)
{
	ListRef root = {0};

	while (entries->n > 1)
	{
		IvfPartition partition = ivf_partition(entries, entries->n, NULL, 0, IVF_ANY_NUMBER);
		IvfEntries *above = ivf_entries_create(entries->store, entries->level + 1, NULL);

		if (entries->level > IVF_MAX_LEVEL)
			elog(ERROR, "the tree of an ivfflat index has too many levels");
		ivf_entries_add_partition(above, &partition);
		ivf_entries_free(entries);
		entries = above;
	}
	if (entries->n == 1)
		memcpy(&root, entries->data, sizeof(root));
	ivf_entries_free(entries);
	return root;
}
