/*
 * ivf_segment.h: reads, writes, allocates and frees the segments of lists.
 *
 * A segment may be erased or reused while it is read. So readers copy what they need, and
 * then call ivf_segment_is_valid(). Unless a function says otherwise, the caller holds no page
 * lock.
 */
#ifndef HNSWC_IVF_SEGMENT_H
#define HNSWC_IVF_SEGMENT_H

#include "postgres.h"

#include "index/metapage.h"
#include "ivf/ivf_index.h"
#include "port/pg_bitutils.h"
#include "store/optimistic.h"

/* The access of one scan, insert or VACUUM to the lists of an index. */
typedef struct IvfStore
{
	PageReader reader;
	const IvfIndex *ivf;
} IvfStore;

/* A segment whose header has been read. */
typedef struct Segment
{
	ListRef ref;
	const IvfLevel *format;
	const SegmentLayout *layout;
	SegmentHeader header;
} Segment;

/* For ivf_segment_open(): the segment may have any level. */
#define IVF_ANY_LEVEL (-1)

/* ivf_segment.c */

/* Initializes a store for an opened index. */
extern void ivf_store_init(IvfStore *store, Relation index, IndexState *state);

/* Copies the index's part of the meta page, under its share lock. */
extern void ivf_read_meta(IvfStore *store, IvfMeta *meta);

/*
 * Reads the header of a segment, which is expected on this level. Returns false if the segment
 * belongs to another list now. Raises ERRCODE_INDEX_CORRUPTED if the header is impossible.
 */
extern bool ivf_segment_open(IvfStore *store, ListRef ref, int level, Segment *segment);

/*
 * Like ivf_segment_open(), for callers whose locks keep the list from being replaced: another id is
 * corruption.
 */
extern void ivf_segment_open_locked(IvfStore *store, ListRef ref, int level, Segment *segment);

/* Raises ERRCODE_INDEX_CORRUPTED for a list of which a segment has another id. */
pg_noreturn extern void ivf_raise_wrong_id(IvfStore *store, ListRef ref);

/*
 * Returns the segment after this one in its list; its block is 0 at the end. `count` is the number
 * of the list's segments so far. Raises ERRCODE_INDEX_CORRUPTED if the list has a cycle.
 */
extern ListRef ivf_segment_next(IvfStore *store, const Segment *segment, uint32 count);

/* A position in the segments of a list. The caller initializes the first four fields. */
typedef struct ListCursor
{
	IvfStore *store;
	ListRef next;
	int level;      /* expected */
	bool is_locked; /* the caller's locks keep the list from being replaced */
	bool is_replaced;
	uint32 count; /* of the segments so far */
	Segment segment;
} ListCursor;

/*
 * Opens the next segment. Returns false after the last one. If the segment has another id, it sets
 * is_replaced and returns false, or raises ERRCODE_INDEX_CORRUPTED if the list is locked.
 */
extern bool ivf_cursor_next(ListCursor *cursor);

/*
 * Returns true if the segment still belongs to its list, so that all copies from it are right. Sets
 * *stamp to its present stamp, unless that is NULL.
 */
extern bool ivf_segment_is_valid(IvfStore *store, ListRef ref, uint32 *stamp);

/* The protection of ivf_segment_read() against concurrent changes. */
typedef enum ReadMode
{
	READ_CHECKED, /* a value that is being written may be copied in part */
	READ_LOCKED,  /* each page is copied under its share lock */
} ReadMode;

/* Copies bytes of the stream of the segment at `block`. */
extern void ivf_segment_read(IvfStore *store, BlockNumber block, uint32 offset, uint32 size,
							 void *to, ReadMode mode);

/* Writes bytes to the stream, with an edit for each page. Only bytes that change are logged. */
extern void ivf_segment_write(IvfStore *store, BlockNumber block, uint32 offset, uint32 size,
							  const void *from);

/* Locks the first page of a segment exclusively, and sets *header. Release it by page_unlock(). */
extern Buffer ivf_segment_lock(IvfStore *store, BlockNumber block, SegmentHeader **header);

/* Marks a row as killed if it is still in this slot of a leaf's segment. */
extern void ivf_kill_row(IvfStore *store, ListRef segment, int size_class, uint32 slot,
						 const DeadRow *row);

/* Raises ERRCODE_INDEX_CORRUPTED unless a TID that was read from a segment is valid. */
static inline void
ivf_check_tid(IvfStore *store, BlockNumber block, const ItemPointerData *tid)
{
	OffsetNumber offset = ItemPointerGetOffsetNumberNoCheck(tid);

	if (unlikely(!OffsetNumberIsValid(offset)))
		page_corrupted(store->reader.rel, block, "A row has offset %u, expected 1 to %u.", offset,
					   MaxOffsetNumber);
}

/* Copies the targets of all slots of a leaf's segment, under the share locks of their pages. */
extern void ivf_read_rows(IvfStore *store, const Segment *segment, RowTarget *rows);

/*
 * Copies the keys of all slots of a segment, and their targets, as they were when it was opened.
 * Returns false if its entries have changed since then.
 */
extern bool ivf_read_keys(IvfStore *store, const Segment *segment, uint8 *keys, void *targets);

/* Copies the centroid of a segment to ivf->dims floats. */
extern void ivf_read_centroid(IvfStore *store, BlockNumber block, float *centroid);

/* Returns the bit of a slot in a bitmap of IVF_MAX_BLOCKS words. */
static inline bool
ivf_slots_have(const uint32 *slots, uint32 slot)
{
	return (slots[slot / BLOCK_ROWS] >> slot % BLOCK_ROWS) & 1;
}

/* Sets the bit of a slot in a bitmap of IVF_MAX_BLOCKS words. */
static inline void
ivf_slots_add(uint32 *slots, uint32 slot)
{
	slots[slot / BLOCK_ROWS] |= 1U << slot % BLOCK_ROWS;
}

/* Returns true if a slot has an entry. */
static inline bool
ivf_slot_is_live(const SegmentHeader *header, uint32 slot)
{
	return ivf_slots_have(header->live, slot);
}

/* Returns true if the entry in a slot is marked as killed. */
static inline bool
ivf_slot_is_killed(const SegmentHeader *header, uint32 slot)
{
	return ivf_slots_have(header->killed, slot);
}

/* Returns the number of entries of a segment. */
static inline uint32
ivf_count_live(const SegmentHeader *header)
{
	return (uint32) pg_popcount((const char *) header->live, sizeof(header->live));
}

/* The numbers of SegmentHeader, added up for a list. */
typedef struct ListCounts
{
	int level;
	uint32 nlive;
	uint32 capacity;
	uint32 nwritten;
	uint32 ninserted;
	uint32 nrequantized; /* entries in the slots before SegmentHeader.nrequantized */
	uint32 split_tried;
	uint32 npages;
} ListCounts;

/* Adds a segment to the counts of its list, which start as zeros. */
extern void ivf_count_segment(ListCounts *counts, const Segment *segment);

/* Counts a list. Returns false if it has been replaced. */
extern bool ivf_count_list(IvfStore *store, ListRef list, ListCounts *counts);

/* The part of a range of a stream that is on one page. */
typedef struct PagePart
{
	BlockNumber block;
	PageKind kind;
	uint32 offset; /* on the page */
	uint32 size;
} PagePart;

/* Returns the first part of a range. */
static inline PagePart
ivf_first_part(BlockNumber segment, uint32 offset, uint32 size)
{
	uint32 page = offset / PAGE_STREAM_SIZE;

	offset %= PAGE_STREAM_SIZE;
	return (PagePart){segment + page, page == 0 ? PAGE_SEGMENT : PAGE_SEGMENT_REST,
					  PAGE_STREAM_START + offset, Min(size, PAGE_STREAM_SIZE - offset)};
}

/* Starts to fetch bytes of a segment's stream: from disk, and the first `cached` into the CPU. */
static inline void
ivf_segment_fetch(IvfStore *store, BlockNumber block, uint32 offset, uint32 size, uint32 cached)
{
	for (uint32 done = 0; done < cached;)
	{
		PagePart part = ivf_first_part(block, offset + done, cached - done);

		reader_prefetch(&store->reader, part.block, part.offset, part.size);
		done += part.size;
	}
	if (reader_is_waiting(&store->reader))
		for (uint32 page = offset / PAGE_STREAM_SIZE; page * PAGE_STREAM_SIZE < offset + size;
			 page++)
			reader_request(&store->reader, block + page);
}

/*
 * Returns bytes of a segment's stream for an estimate: in place, or in `copy` if they are on
 * several pages. They may be wrong until view_is_valid() has returned true.
 */
static inline const void *
ivf_segment_view(IvfStore *store, PageView *view, BlockNumber block, uint32 offset, uint32 size,
				 void *copy)
{
	for (uint32 done = 0; done < size;)
	{
		PagePart part = ivf_first_part(block, offset + done, size - done);
		const char *data = view_page(&store->reader, view, part.block, part.kind) + part.offset;

		if (likely(part.size == size))
			return data;
		memcpy((char *) copy + done, data, part.size);
		if (view_is_valid(&store->reader, view))
			done += part.size;
	}
	return copy;
}

/* ivf_alloc.c */

/* Locks the meta page exclusively, and sets *meta. Release it by page_unlock(). */
extern Buffer ivf_lock_meta(IvfStore *store, IvfMeta **meta);

/* Returns the id for a new list. */
extern uint32 ivf_new_id(IvfStore *store);

/*
 * Allocates an empty segment for the list, the level and the centroid_id of `header`, and opens it.
 * It has about `nslots` slots; an inner list has at least `nslots`. The caller writes its centroid
 * before its first entry.
 *
 * If `after` is not 0, the segment becomes the successor of that one, and the caller holds the lock
 * of the leaf. Otherwise its successor is header->next, it is pending, and the caller holds the
 * maintenance lock.
 */
extern void ivf_segment_allocate(IvfStore *store, const SegmentHeader *header, uint32 nslots,
								 BlockNumber after, Segment *segment);

/* Erases and frees all pending segments. The caller holds the maintenance lock. */
extern void ivf_free_pending(IvfStore *store);

/* Like ivf_free_pending(), but also erases the free segments that still have their contents. */
extern void ivf_erase_unused_segments(IvfStore *store);

#endif /* HNSWC_IVF_SEGMENT_H */
