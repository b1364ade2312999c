/*
 * ivf_partition.h: divides entries into new lists, and writes these. Builds and splits use it.
 *
 * New lists are pending (ivf_alloc.c). The caller holds the maintenance lock, or builds the index.
 */
#ifndef HNSWC_IVF_PARTITION_H
#define HNSWC_IVF_PARTITION_H

#include "postgres.h"

#include "index/column/included_columns.h"
#include "ivf/ivf_segment.h"

/* A list with more entries than this is split. */
#define IVF_SPLIT_ROWS (2 * IVF_LIST_ROWS)

/* Maximum number of lists that replace others at once. A parent needs as many free slots. */
#define IVF_MAX_NEW_LISTS 32

/* Free slots of a new inner list. It is rewritten when fewer than IVF_MAX_NEW_LISTS are left. */
#define IVF_SPARE_SLOTS (3 * IVF_MAX_NEW_LISTS)

/* For ivf_partition(): no limit for the number of lists. */
#define IVF_ANY_NUMBER (PG_UINT32_MAX / 8)

/* Entries of one level, in memory. */
typedef struct IvfEntries
{
	IvfStore *store;
	const IncludedColumns *included; /* NULL: the entries have no included values */
	int level;
	const IvfLevel *format;
	uint32 n;
	uint32 size;
	float *vectors; /* transformed */
	/* for each entry: its target, then its included values, then its vector as it is stored */
	char *data;
	Size data_size;
	void *code; /* working memory for encoding */
	void *scratch;
} IvfEntries;

/* New lists. */
typedef struct IvfPartition
{
	uint32 k;
	float *centroids;
	ListRef *lists; /* block 0: the list has no entries, and does not exist */
} IvfPartition;

/* Returns an empty array of entries, allocated in the current context. */
extern IvfEntries *ivf_entries_create(IvfStore *store, int level, const IncludedColumns *included);

/* Appends a vector of a row. `vector` is not transformed. */
extern void ivf_entries_add_row(IvfEntries *entries, RowTarget row, const float *vector,
								const char *included);

/* Appends the entry that leads to a list with this centroid. */
extern void ivf_entries_add_list(IvfEntries *entries, ListRef list, const float *centroid);

/* Appends the entries that lead to the lists of a partition. */
extern void ivf_entries_add_partition(IvfEntries *entries, const IvfPartition *partition);

/* Returns the bytes of memory that the entry of a row takes while it is partitioned. */
extern double ivf_entry_memory(const IvfIndex *ivf);

/*
 * Returns the number of rows whose entries fit into this number of bytes; at least those of a leaf.
 */
extern uint32 ivf_entries_fitting(const IvfIndex *ivf, double bytes);

/* Frees the entries. */
extern void ivf_entries_free(IvfEntries *entries);

/*
 * Writes the entries to at most `most` new lists, whose centroids are found by k-means. They are a
 * sample of `total` entries; the others are passed to ivf_partition_add() later. k-means starts
 * with the `nseeds` centroids in `seeds`, as far as it needs them, or with some of the entries if
 * there are none. The result is allocated in the current context.
 */
extern IvfPartition ivf_partition(const IvfEntries *entries, double total, const float *seeds,
								  uint32 nseeds, uint32 most);

/* Adds each entry to the list of a partition whose centroid is nearest. */
extern void ivf_partition_add(IvfPartition *partition, const IvfEntries *entries);

/* Writes as many levels above the entries of lists as needed, and returns the root. Frees them. */
extern ListRef ivf_write_root(IvfEntries *entries);

/*
 * Writes entry i to a slot of a segment that readers may be using. The caller then sets the slot's
 * bit in the header.
 */
extern void ivf_write_entry(const IvfEntries *entries, uint32 i, const Segment *segment,
							uint32 slot);

/* Copies the centroid of a segment to ivf->dims floats. */
extern void ivf_read_centroid(IvfStore *store, BlockNumber block, float *centroid);

#endif /* HNSWC_IVF_PARTITION_H */
