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

/* A list is full if it needs a split, and has this multiple of the entries that were expected. */
#define SAMPLE_RESERVE 1.25

/* Iterations of k-means. With more, searches of a grown index scan as many rows. */
#define ROUNDS 3
/* Iterations for the leaves of a build, which have no seeds. 16 are no better for minilm-384. */
#define BUILD_ROUNDS 8

/*
 * An entry is an outlier if its squared distance from the centroid is this multiple of the median.
 * Outliers get a list of their own, because they would move the centroid away from all other
 * entries.
 */
#define OUTLIER_FACTOR 100
/* Number of times that outliers are looked for. The farthest ones hide others. */
#define OUTLIER_ROUNDS 3

/* A centroid represents a long row up to this squared distance, relative to its squared length. */
#define REPRESENTED 0.5

double
ivf_entry_memory(const IvfIndex *ivf)
{
	const IvfLevel *format = &ivf->leaves;

	/* a split copies the vectors once, and the array may be 25 % larger than needed */
	return 2.25 * ivf->dims * sizeof(float) + sizeof(EntrySource) + format->target_size +
		   format->included_size + format->vector_size +
		   (ivf_is_ordered(ivf) ? ivf_encoded_size(format) + format->bound_size : 0);
}

uint32
ivf_entries_fitting(const IvfIndex *ivf, double bytes)
{
	return (uint32) Min(Max(bytes / ivf_entry_memory(ivf), IVF_SPLIT_ROWS + IVF_LIST_ROWS),
						PG_INT32_MAX);
}

void
ivf_entries_add_partition(IvfEntries *entries, const IvfPartition *partition)
{
	for (uint32 c = 0; c < partition->k; c++)
		if (partition->lists[c].block == 0)
			continue;
		else if (partition->ranges != NULL)
			ivf_entries_add_child(entries, partition->lists[c], partition->ranges[c].bound);
		else
			ivf_entries_add_list(entries, partition->lists[c],
								 partition->centroids + c * entries->store->ivf->dims);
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
		ListWriter writer = {entries, partition->centroids + c * entries->store->ivf->dims, n,
							 entries->level > 0 ? IVF_SPARE_SLOTS : 0, partition->lists[c]};

		CHECK_FOR_INTERRUPTS();
		ivf_list_add_members(&writer, members, n);
		partition->lists[c] = writer.list;
	}
	pfree(members);
}

/* Returns the squared distance of entry i from centroid c. */
static float
distance_from(const IvfEntries *entries, uint32 i, const float *centroids, uint32 c)
{
	size_t dims = entries->store->ivf->dims;

	return (float) distance->sum(METRIC_L2, elements_floats(ivf_entry_vector(entries, i)),
								 elements_floats(centroids + c * dims), dims);
}

/* Returns a new array with the routing vectors of k centroids. */
static float *
routing_vectors(const IvfIndex *ivf, const float *centroids, uint32 k)
{
	float *vectors = palloc_extended(k * ivf->dims * sizeof(float), MCXT_ALLOC_HUGE);

	memcpy(vectors, centroids, k * ivf->dims * sizeof(float));
	for (uint32 c = 0; c < k; c++)
		ivf_make_routing_vector(ivf, vectors + c * ivf->dims);
	return vectors;
}

/* Like kmeans_assign(), but by the routing vectors of the centroids. */
static void
assign(const IvfIndex *ivf, const float *vectors, uint32 n, const float *centroids, uint32 k,
	   uint32 *owners)
{
	float *routing = routing_vectors(ivf, centroids, k);

	kmeans_assign(vectors, n, ivf->dims, routing, k, owners);
	pfree(routing);
}

/* Like kmeans_iterate(), but by the routing vectors of the centroids. */
static void
iterate(const IvfIndex *ivf, const float *vectors, uint32 n, float *centroids, uint32 k, int rounds,
		uint32 *owners)
{
	for (int round = 0; round < (k > 1 ? rounds : 1); round++)
	{
		assign(ivf, vectors, n, centroids, k, owners);
		kmeans_move(vectors, n, ivf->dims, centroids, k, owners);
	}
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

/* Returns a new array with the number of entries of each cluster. */
static uint32 *
count_members(const Clustering *clusters)
{
	uint32 *counts = palloc0(clusters->k * sizeof(uint32));

	for (uint32 i = 0; i < clusters->entries->n; i++)
		counts[clusters->owners[i]]++;
	return counts;
}

/* Returns the cluster with the most entries, and sets *count to their number. */
static uint32
largest_cluster(const Clustering *clusters, uint32 *count)
{
	uint32 *counts = count_members(clusters);
	uint32 largest = 0;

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
	uint32 ncopied = n < clusters->entries->n ? n : 0;
	float *two = palloc_extended((2 + ncopied) * dims * sizeof(float), MCXT_ALLOC_HUGE);
	float *vectors = ncopied > 0 ? two + 2 * dims : clusters->entries->vectors;
	uint32 *sides = palloc(n * sizeof(uint32));
	uint32 other = add_cluster(clusters);
	uint32 nother = 0;

	for (uint32 i = 0; i < ncopied; i++)
		memcpy(vectors + i * dims, ivf_entry_vector(clusters->entries, clusters->members[i]),
			   dims * sizeof(float));
	kmeans_seed(vectors, n, dims, two, 2);
	iterate(clusters->entries->store->ivf, vectors, n, two, 2, ROUNDS + 1, sides);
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
	pfree(two);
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
		sorted[i].dist = distance_from(clusters->entries, sorted[i].node, clusters->centroids, c);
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
	assign(entries->store->ivf, entries->vectors, entries->n, clusters->centroids, clusters->k,
		   clusters->owners);
	while (clusters->k < wanted)
		split_cluster(clusters, largest_cluster(clusters, &count));
	/*
	 * if one cluster has become two, k-means has seen all entries already; skipping it saves 10 to
	 * 18 % of the time to fill an index by inserts
	 */
	if (nseeds != 1 || wanted != 2)
		iterate(entries->store->ivf, entries->vectors, entries->n, clusters->centroids, clusters->k,
				nseeds == 0 && entries->level == 0 ? BUILD_ROUNDS : ROUNDS, clusters->owners);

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
		 count > Max(IVF_LONG_LIST * entries->n / total, 1) && clusters->k < most;
		 largest = largest_cluster(clusters, &count))
		split_cluster(clusters, largest);
}

bool
ivf_needs_origin_leaf(const IvfIndex *ivf, const float *vector, const float *centroid,
					  double length_limit)
{
	double length;

	if (isinf(length_limit))
		return false;
	length = distance_length(vector, ivf->dims);
	return length > length_limit &&
		   (centroid == NULL ||
			distance->sum(METRIC_L2, elements_floats(vector), elements_floats(centroid),
						  ivf->dims) > REPRESENTED * length * length);
}

/*
 * Returns true if entry i needs an origin leaf instead of its owner. The centroid of a tiny list is
 * near its rows in any case, so that does not count.
 */
static bool
needs_origin_leaf(const IvfPartition *partition, const IvfEntries *entries, uint32 i, uint32 owner,
				  bool is_tiny)
{
	const IvfIndex *ivf = entries->store->ivf;

	return ivf_needs_origin_leaf(ivf, ivf_entry_vector(entries, i),
								 is_tiny ? NULL : partition->centroids + owner * ivf->dims,
								 partition->length_limit);
}

/*
 * Returns the origin leaf for another row, and adds one if the last is full. If no list can be
 * added, returns the full one, or `owner` if there is none.
 */
static uint32
origin_leaf(IvfPartition *partition, size_t dims, uint32 owner)
{
	uint32 k = partition->k;

	if (k < partition->most && (k == partition->nclusters || partition->room[k - 1] < 1))
	{
		partition->centroids = repalloc_huge(partition->centroids, (k + 1) * dims * sizeof(float));
		partition->lists = repalloc(partition->lists, (k + 1) * sizeof(ListRef));
		partition->room = repalloc(partition->room, (k + 1) * sizeof(double));
		memset(partition->centroids + k * dims, 0, dims * sizeof(float));
		partition->lists[k] = (ListRef){0};
		partition->room[k] = IVF_LONG_LIST;
		partition->k++;
	}
	return partition->k > partition->nclusters ? partition->k - 1 : owner;
}

/* Moves long rows to origin leaves. `counts` has the number of entries of each cluster. */
static void
separate_long_rows(IvfPartition *partition, const IvfEntries *entries, const uint32 *counts,
				   uint32 *owners)
{
	size_t dims = entries->store->ivf->dims;

	for (uint32 i = 0; i < entries->n; i++)
		if (needs_origin_leaf(partition, entries, i, owners[i], counts[owners[i]] < BLOCK_ROWS))
		{
			owners[i] = origin_leaf(partition, dims, owners[i]);
			partition->room[owners[i]]--;
		}
	if (partition->k == partition->nclusters)
		return;
	kmeans_move(entries->vectors, entries->n, dims, partition->centroids, partition->k, owners);
	memset(partition->centroids + partition->nclusters * dims, 0,
		   (partition->k - partition->nclusters) * dims * sizeof(float));
}

/* Like ivf_partition(), but sets the list of each entry in `owners` instead of writing it. */
static IvfPartition
divide(const IvfEntries *entries, double total, const float *seeds, uint32 nseeds, uint32 most,
	   double length_limit, uint32 *owners)
{
	Clustering clusters = {
		.entries = entries,
		.dims = entries->store->ivf->dims,
		.owners = owners,
		.members = palloc(entries->n * sizeof(uint32)),
	};
	IvfPartition partition;
	uint32 *counts;

	Assert(entries->n > 0 && total >= entries->n);
	find_clusters(&clusters, total, seeds, nseeds, most);
	partition = (IvfPartition){
		.k = clusters.k,
		.centroids = clusters.centroids,
		.lists = palloc0(clusters.k * sizeof(ListRef)),
		.room = palloc(clusters.k * sizeof(double)),
		.nclusters = clusters.k,
		.most = most,
		.length_limit = length_limit,
	};
	counts = count_members(&clusters);
	for (uint32 c = 0; c < clusters.k; c++)
		partition.room[c] =
			Max(SAMPLE_RESERVE * counts[c] * total / entries->n, IVF_SPLIT_ROWS) - counts[c];
	separate_long_rows(&partition, entries, counts, clusters.owners);
	pfree(counts);
	pfree(clusters.members);
	return partition;
}

IvfPartition
ivf_partition(const IvfEntries *entries, double total, const float *seeds, uint32 nseeds,
			  uint32 most, double length_limit)
{
	uint32 *owners = palloc(entries->n * sizeof(uint32));
	IvfPartition partition = divide(entries, total, seeds, nseeds, most, length_limit, owners);

	write_lists(&partition, entries, owners);
	pfree(owners);
	return partition;
}

/*
 * Returns true if a partition has this centroid. Equal rows give many equal centroids, which would
 * all be compared with each of these rows. If half of 60,000 rows are equal, this saves a third of
 * the build's time.
 */
static bool
has_centroid(const IvfPartition *partition, const float *centroid, size_t dims)
{
	for (uint32 c = 0; c < partition->k; c++)
		if (memcmp(partition->centroids + c * dims, centroid, dims * sizeof(float)) == 0)
			return true;
	return false;
}

IvfPartition
ivf_find_centroids(IvfStore *store, float *vectors, uint32 n, double total, double length_limit)
{
	size_t dims = store->ivf->dims;
	uint32 *owners = palloc(n * sizeof(uint32));
	IvfEntries entries = {store, .format = &store->ivf->leaves, .n = n, .vectors = vectors};
	IvfPartition all = divide(&entries, total, NULL, 0, IVF_ANY_NUMBER, length_limit, owners);
	IvfPartition used = {.centroids = all.centroids};
	bool *is_used = palloc0(all.k * sizeof(bool));

	for (uint32 i = 0; i < n; i++)
		is_used[owners[i]] = true;
	for (uint32 c = 0; c < all.nclusters; c++)
		if (is_used[c] && !has_centroid(&used, all.centroids + c * dims, dims))
			memmove(used.centroids + used.k++ * dims, all.centroids + c * dims,
					dims * sizeof(float));
	return used;
}

/*
 * Returns the list that is nearest to entry i and not full, or `owner` if all are full. `routing`
 * has the routing vectors of the lists.
 */
static uint32
nearest_with_room(const IvfPartition *partition, const float *routing, const IvfEntries *entries,
				  uint32 i, uint32 owner)
{
	float least = INFINITY;

	CHECK_FOR_INTERRUPTS();
	for (uint32 c = 0; c < partition->nclusters && least > 0; c++)
	{
		float dist = partition->room[c] >= 1 ? distance_from(entries, i, routing, c) : INFINITY;

		if (dist < least)
		{
			least = dist;
			owner = c;
		}
	}
	return owner;
}

void
ivf_partition_add(IvfPartition *partition, const IvfEntries *entries)
{
	uint32 *owners = palloc(entries->n * sizeof(uint32));
	float *routing =
		routing_vectors(entries->store->ivf, partition->centroids, partition->nclusters);

	Assert(entries->level == 0);
	kmeans_assign(entries->vectors, entries->n, entries->store->ivf->dims, routing,
				  partition->nclusters, owners);
	for (uint32 i = 0; i < entries->n; i++)
	{
		if (needs_origin_leaf(partition, entries, i, owners[i],
							  partition->lists[owners[i]].block == 0))
			owners[i] = origin_leaf(partition, entries->store->ivf->dims, owners[i]);
		else if (partition->room[owners[i]] < 1)
			owners[i] = nearest_with_room(partition, routing, entries, i, owners[i]);
		partition->room[owners[i]]--;
	}
	write_lists(partition, entries, owners);
	pfree(routing);
	pfree(owners);
}

ListRef
ivf_write_root(IvfEntries *entries)
{
	ListRef root = {0};

	while (entries->n > 1)
	{
		IvfPartition partition =
			ivf_is_ordered(entries->store->ivf)
				? ivf_ranges_divide(entries, entries->n, IVF_ANY_NUMBER, &(ListRange){0})
				: ivf_partition(entries, entries->n, NULL, 0, IVF_ANY_NUMBER, INFINITY);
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
