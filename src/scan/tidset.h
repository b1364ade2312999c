/*
 * tidset.h: a set of table rows, by their TIDs: the rows that pass a query's filter.
 *
 * The table is divided into ranges of blocks. Each range that has rows in the set has a bitmap,
 * with equally many bits for each block. So rows are added in any order, and tested in constant
 * time.
 */
#ifndef HNSWC_TIDSET_H
#define HNSWC_TIDSET_H

#include "postgres.h"

#include "storage/itemptr.h"
#include "store/store.h"

/*
 * Number of table blocks that share one bitmap of a TID set. It equals the number of bits in a
 * word, so a bitmap has as many words as it has bits per block.
 */
#define TIDSET_RANGE_BLOCKS 64

/* Locates a TID set's bitmap for one range of TIDSET_RANGE_BLOCKS consecutive table blocks. */
typedef struct TidSetRange
{
	uint32 first;          /* index in TidSet.words at which the range's bitmap starts */
	uint32 bits_per_block; /* one bit per offset number; a power of two, or 0 without a bitmap */
} TidSetRange;

/* A set of heap TIDs. */
typedef struct TidSet
{
	TidSetRange *ranges;
	uint32 nranges;
	uint32 bits_per_block; /* for new bitmaps: enough for the greatest offset number so far */
	uint64 *words;
	uint32 nwords;
	uint32 size; /* allocated length of `words` */
	int64 nrows;
	int64 nlossy; /* number of pages that tidset_add_page() has added */
	/* members may fail the index conditions that selected them, as with a lossy bitmap */
	bool recheck;
} TidSet;

/* A position in a TID set, for tidset_read(). Zero it to start at the first TID. */
typedef struct TidCursor
{
	uint32 range; /* current range of table blocks, as an index in TidSet.ranges */
	uint32 next;  /* the next word to load from the bitmap of `range` */
	uint64 left;  /* bits of the last loaded word that have not been returned yet */
	/* the state of tidset_read_ahead() */
	BlockNumber requested_end; /* pages before this block have been requested or read */
	BlockNumber trigger;       /* a read from this block on requests the next group of pages */
	int group_size;            /* number of pages in the last group */
} TidCursor;

/* Returns an empty TID set, allocated in `cxt`. */
extern TidSet *tidset_create(MemoryContext cxt);
/* Makes room for a TID, for tidset_add(). Raises an error if it is invalid. */
extern void tidset_widen(TidSet *set, const ItemPointerData *tid);
/* Adds the offsets 1 to `last` of a page, counts them as `nrows` rows, and sets `recheck`. */
extern void tidset_add_page(TidSet *set, BlockNumber block, OffsetNumber last, int nrows);
/* Returns the first block from `block` on that has a row in the set, or InvalidBlockNumber. */
extern BlockNumber tidset_next_block(const TidSet *set, BlockNumber block);
/* Copies the next TIDs in physical order to `tids`, at most `most`. Returns their number. */
extern int tidset_read(const TidSet *set, TidCursor *cursor, ItemPointerData *tids, int most);
/* Moves a cursor over n TIDs, which must exist. */
extern void tidset_skip(const TidSet *set, TidCursor *cursor, int64 n);
/* Returns the number of TIDs that tidset_read() finds. */
extern int64 tidset_count(const TidSet *set);
/* Removes the TIDs that `other` lacks. Does not change `recheck`. */
extern void tidset_intersect(TidSet *set, const TidSet *other);
/*
 * Asks the operating system for the table pages of the set's next rows, while reads are slow. Call
 * it with each TID that the cursor has returned, before reading the row, and without a page lock.
 * Does nothing while the rows are found in shared buffers, or if the table is not a heap.
 */
extern void tidset_read_ahead(const TidSet *set, TidCursor *cursor, PageReader *table,
							  const ItemPointerData *tid);
/* Removes a TID, if it is present. Does not change `nrows`, which counts only additions. */
extern void tidset_remove(TidSet *set, const ItemPointerData *tid);
/* Removes all TIDs. */
extern void tidset_clear(TidSet *set);

/*
 * Returns the position of a TID's bit in set->words. If no bitmap covers the TID, returns 0, the
 * position of a bit that is never set.
 */
static inline uint64
tidset_position(const TidSet *set, const ItemPointerData *tid)
{
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(tid);
	uint32 place = (OffsetNumber) (ItemPointerGetOffsetNumberNoCheck(tid) - 1);
	/* blocks beyond the array map to its last range, which is always empty */
	TidSetRange range = set->ranges[Min(block / TIDSET_RANGE_BLOCKS, set->nranges - 1)];

	/* mask instead of branching, because the CPU cannot predict whether the TID is covered */
	return ((uint64) range.first * 64 + block % TIDSET_RANGE_BLOCKS * range.bits_per_block +
			place) &
		   -(uint64) (place < range.bits_per_block);
}

/* Adds a TID, and counts it in `nrows` even if it was present. Raises an error if it is invalid. */
static inline void
tidset_add(TidSet *set, const ItemPointerData *tid)
{
	uint64 position;

	while (unlikely((position = tidset_position(set, tid)) == 0))
		tidset_widen(set, tid);
	set->words[position / 64] |= UINT64CONST(1) << position % 64;
	set->nrows++;
}

/* Returns about the number of pages in the ranges that have a member. */
static inline double
tidset_most_pages(const TidSet *set)
{
	return (double) set->nwords / Max(set->bits_per_block, 1) * TIDSET_RANGE_BLOCKS;
}

/* Returns true if a TID is in the TID set. Safe for any value, even an invalid TID. */
static inline bool
tidset_has(const TidSet *set, const ItemPointerData *tid)
{
	uint64 position = tidset_position(set, tid);

	return set->words[position / 64] >> position % 64 & 1;
}

#endif /* HNSWC_TIDSET_H */
