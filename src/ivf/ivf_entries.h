/*
 * ivf_entries.h: entries of lists in memory: reads them from slots, and writes them to slots.
 */
#ifndef HNSWC_IVF_ENTRIES_H
#define HNSWC_IVF_ENTRIES_H

#include "postgres.h"

#include "index/column/index_row.h"
#include "ivf/ivf_segment.h"
#include "quantize/recode.h"

/* The state of an entry that was read from a list. It is all zeros for a new entry. */
typedef struct EntrySource
{
	DecodeError error; /* of its vector */
	uint32 list;       /* id */
	bool is_killed;
	bool was_requantized;
} EntrySource;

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
	EntrySource *sources;
	/*
	 * For each entry: its target, its included values, its vector as it is stored, and its key.
	 * With key columns, the code that it had in its list follows.
	 */
	char *data;
	Size data_size;
	Size kept_size; /* of that code */
	void *code;     /* working memory for encoding */
	uint8 *block;
	void *scratch;
} IvfEntries;

/* An entry that has been encoded for the centroid of a list. */
typedef struct EncodedEntry
{
	float length; /* of its vector, for SegmentHeader.longest; otherwise 0 */
	bool is_killed;
	bool is_requantized;
	/* its row of a block, its further bits, and then its part of IvfEntries.data */
	uint8 bytes[FLEXIBLE_ARRAY_MEMBER];
} EncodedEntry;

/* Adds new segments to a pending list. The caller initializes the first seven fields. */
typedef struct ListWriter
{
	const IvfEntries *entries; /* only tells the format */
	const float *centroid;
	uint32 nleft;       /* number of entries that will be added */
	uint32 nspare;      /* number of slots to leave free */
	ListRef list;       /* its first segment; block 0: the list does not exist yet */
	uint32 centroid_id; /* only with key columns, like the next field */
	const uint8 *bound;
	Segment segment;
	uint8 *image; /* the stream of the segment that is being filled, or NULL */
} ListWriter;

/* Returns an empty array of entries, allocated in the current context. */
extern IvfEntries *ivf_entries_create(IvfStore *store, int level, const IncludedColumns *included);

/* Allocates memory for this number of entries, which saves growing in steps. */
extern void ivf_entries_reserve(IvfEntries *entries, uint32 size);

/* Appends the vector of a row at this position. A row without a vector gets zeros. */
extern void ivf_entries_add_row(IvfEntries *entries, const IndexRow *row, int position);

/* With key columns: appends the entry that leads to a list with this lower bound. */
extern void ivf_entries_add_child(IvfEntries *entries, ListRef list, const uint8 *bound);

/* Appends the entry that leads to a list with this centroid. */
extern void ivf_entries_add_list(IvfEntries *entries, ListRef list, const float *centroid);

/*
 * Appends the entries of a segment whose bits are set in `slots`. They keep a pointer to the
 * list's `centroid`. Reads only the index: rows are decoded, unless it has their exact vectors.
 * The caller holds the maintenance lock, so these slots are not reused.
 */
extern void ivf_entries_read(IvfEntries *entries, const Segment *segment, const uint32 *slots,
							 const float *centroid);

/* With key columns: appends the entry of a leaf that has been encoded for this centroid. */
extern void ivf_entries_add_encoded(IvfEntries *entries, const EncodedEntry *encoded,
									const float *centroid);

/* Removes the entries that were read from the list with this id. */
extern void ivf_entries_remove_list(IvfEntries *entries, uint32 id);

/* Returns the transformed vector of entry i. */
static inline float *
ivf_entry_vector(const IvfEntries *entries, uint32 i)
{
	return entries->vectors + i * entries->format->quantizer.dims;
}

/* Returns the key of entry i: that of its row, or the bound of its child. */
static inline uint8 *
ivf_entry_key(const IvfEntries *entries, uint32 i)
{
	return (uint8 *) entries->data + (i + 1) * entries->data_size - entries->kept_size -
		   entries->format->key_size;
}

/* Writes the key of a row to ivf->leaves.key_size bytes. May allocate in the current context. */
extern void ivf_write_key(const IvfIndex *ivf, const IndexRow *row, uint8 *key);

/* Writes the bound of an entry, whose key and target are given, to format->bound_size bytes. */
extern void ivf_make_bound(const IvfLevel *format, const uint8 *key, const void *target,
						   uint8 *bound);

/*
 * Returns true if entry i will have a requantized code in a list with this centroid. With key
 * columns, it keeps its code if `centroid` is the pointer with which it was read.
 */
extern bool ivf_entry_is_requantized(const IvfEntries *entries, uint32 i, const float *centroid);

/* Returns the row of entry i of a leaf. */
extern RowTarget ivf_entry_row(const IvfEntries *entries, uint32 i);

/* Gives entry i of a leaf its exact vector, which is not transformed. */
extern void ivf_entry_set_exact(IvfEntries *entries, uint32 i, const float *vector);

/* Frees the entries. */
extern void ivf_entries_free(IvfEntries *entries);

/*
 * Writes the exact entry i to a slot of a segment that readers may be using. The caller then sets
 * the slot's bit in the header.
 */
extern void ivf_write_entry(const IvfEntries *entries, uint32 i, const Segment *segment,
							uint32 slot);

/*
 * Fills the slots whose bits are set with zeros, except for their targets. They have no entries,
 * and no insert can use them meanwhile. `entries` only tells the format.
 */
extern void ivf_erase_slots(const IvfEntries *entries, const Segment *segment, const uint32 *slots);

/* Returns the size of an EncodedEntry of a level, in bytes. It is a multiple of 4. */
extern Size ivf_encoded_size(const IvfLevel *format);

/* Encodes entry i for a list with this centroid. Sets all bytes of *encoded. */
extern void ivf_entry_encode(const IvfEntries *entries, uint32 i, const float *centroid,
							 EncodedEntry *encoded);

/*
 * Encodes the n entries whose numbers are in `members`, which it reorders, and adds them to a list.
 */
extern void ivf_list_add_members(ListWriter *writer, uint32 *members, uint32 n);

/*
 * Adds an entry to a list. Allocates and writes segments as needed; after the last entry,
 * writer->list is complete. Requantized entries should come first. The caller holds the maintenance
 * lock, or builds the index.
 */
extern void ivf_list_add(ListWriter *writer, const EncodedEntry *encoded);

#endif /* HNSWC_IVF_ENTRIES_H */
