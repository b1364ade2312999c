/*
 * ivf_partition.h: divides entries into new lists, and writes these. Builds and splits use it.
 *
 * New lists are pending (ivf_alloc.c). The caller holds the maintenance lock, or builds the index.
 */
#ifndef HNSWC_IVF_PARTITION_H
#define HNSWC_IVF_PARTITION_H

#include "postgres.h"

#include "ivf/ivf_entries.h"

/* A list with more entries than this is split. */
#define IVF_SPLIT_ROWS (2 * IVF_LIST_ROWS)

/* Maximum number of entries of a cluster. So a new list gets many more before it is split. */
#define IVF_LONG_LIST (3 * IVF_LIST_ROWS / 2)

/* Maximum number of lists that replace others at once. A parent needs as many free slots. */
#define IVF_MAX_NEW_LISTS 32

/* Free slots of a new inner list. It is rewritten when fewer than IVF_MAX_NEW_LISTS are left. */
#define IVF_SPARE_SLOTS (3 * IVF_MAX_NEW_LISTS)

/* For ivf_partition(): no limit for the number of lists. */
#define IVF_ANY_NUMBER (PG_UINT32_MAX / 8)

/* A list of an index with key columns. All zeros describe the first list of a new tree. */
typedef struct ListRange
{
	uint8 bound[IVF_MAX_BOUND_SIZE]; /* the start of its range */
	const float *centroid;           /* NULL for an inner list */
	uint32 centroid_id;
} ListRange;

/* New lists. */
typedef struct IvfPartition
{
	uint32 k;
	float *centroids;
	ListRange *ranges;   /* with key columns; then only `k` and `lists` are set besides it */
	ListRef *lists;      /* block 0: the list has no entries, and does not exist */
	double *room;        /* number of entries that each list can get until it is full */
	uint32 nclusters;    /* lists that k-means has found; those after them are origin leaves */
	uint32 most;         /* maximum of k */
	double length_limit; /* longer rows may need an origin leaf */
} IvfPartition;

/* Appends the entries that lead to the lists of a partition. */
extern void ivf_entries_add_partition(IvfEntries *entries, const IvfPartition *partition);

/* Returns the bytes of memory that the entry of a row takes while it is partitioned. */
extern double ivf_entry_memory(const IvfIndex *ivf);

/*
 * Returns the number of rows whose entries fit into this number of bytes; at least those of a leaf.
 */
extern uint32 ivf_entries_fitting(const IvfIndex *ivf, double bytes);

/*
 * Writes the entries to at most `most` new lists, whose centroids are found by k-means. They are a
 * sample of `total` entries; the others are passed to ivf_partition_add() later. k-means starts
 * with the `nseeds` centroids in `seeds`, as far as it needs them, or with some of the entries if
 * there are none. Rows longer than `length_limit` may go to origin leaves ("Long rows" in the
 * README). The result is allocated in the current context.
 */
extern IvfPartition ivf_partition(const IvfEntries *entries, double total, const float *seeds,
								  uint32 nseeds, uint32 most, double length_limit);

/*
 * Like ivf_partition() for n transformed vectors of rows, but writes nothing. The result has only
 * `k` and `centroids`, without those of origin leaves and of empty lists.
 */
extern IvfPartition ivf_find_centroids(IvfStore *store, float *vectors, uint32 n, double total,
									   double length_limit);

/*
 * Returns true if a transformed vector is longer than `length_limit`, and searches would not find
 * it by this centroid, which may be NULL.
 */
extern bool ivf_needs_origin_leaf(const IvfIndex *ivf, const float *vector, const float *centroid,
								  double length_limit);

/*
 * Adds each entry to the nearest list of a partition that is not full. Without that limit, equal
 * rows would all go to one of several lists with equal centroids. With little memory, a split of
 * 6,000 equal rows would then take four times as long.
 */
extern void ivf_partition_add(IvfPartition *partition, const IvfEntries *entries);

/* Writes as many levels above the entries of lists as needed, and returns the root. Frees them. */
extern ListRef ivf_write_root(IvfEntries *entries);

/* ivf_ranges.c: the same for an index with key columns */

/*
 * Like ivf_partition(), but divides the entries by their keys. `whole` has the start of their
 * range, and the centroid that the new lists keep unless another one is much better.
 */
extern IvfPartition ivf_ranges_divide(const IvfEntries *entries, double total, uint32 most,
									  const ListRange *whole);

/* Adds each entry to the list of a partition in whose range it is. */
extern void ivf_ranges_add(IvfPartition *partition, const IvfEntries *entries);

/* Returns true if a leaf with all of these entries would keep this centroid. */
extern bool ivf_ranges_keep_centroid(const IvfEntries *entries, const float *centroid);

/*
 * Sets `mean` to that of n transformed vectors. Returns false if it is unfit as a centroid, because
 * they are few, or because it is a copy of one of them.
 */
extern bool ivf_ranges_mean(const IvfIndex *ivf, const float *const *vectors, uint32 n,
							float *mean);

/* Clears those parts of a row's bound that are not needed to tell it from the bound before it. */
extern void ivf_ranges_shorten(const IvfIndex *ivf, const uint8 *before, uint8 *bound);

#endif /* HNSWC_IVF_PARTITION_H */
