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

/*
 * Number of blocks of a range. As it equals the bits of a word, a bitmap has `bits_per_block`
 * words.
 */
#define TIDSET_RANGE_BLOCKS 64

typedef struct TidSetRange
{
	uint32 first;          /* position of its bitmap in TidSet.words */
	uint32 bits_per_block; /* bits for each block, a power of two; 0 if it has no bitmap */
} TidSetRange;

typedef struct TidSet
{
	TidSetRange *ranges;
	uint32 nranges;
	uint32 bits_per_block; /* of new bitmaps */
	uint64 *words;
	uint32 nwords;
	uint32 size; /* room in `words` */
	int64 nrows;
	bool recheck; /* rows may be in the set that do not pass the filter */
} TidSet;

/* A position in a set, for tidset_read().  Starts as zeros. */
typedef struct TidCursor
{
	uint32 range;
	uint32 next; /* word of that range */
	uint64 left; /* rows of the word before */
} TidCursor;

/* Returns an empty set. */
extern TidSet *tidset_create(MemoryContext cxt);
/* Adds a row. */
extern void tidset_add(TidSet *set, const ItemPointerData *tid);
/* Copies up to `most` further rows, in order of their TIDs. Returns their number. */
extern int tidset_read(const TidSet *set, TidCursor *cursor, ItemPointerData *tids, int most);
/* Removes a row, if it is in the set. */
extern void tidset_remove(TidSet *set, const ItemPointerData *tid);

/* Returns the position of a row's bit in set->words. If it has none, returns 0, a clear bit. */
static inline uint64
tidset_position(const TidSet *set, const ItemPointerData *tid)
{
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(tid);
	uint32 place = (OffsetNumber) (ItemPointerGetOffsetNumberNoCheck(tid) - 1);
	/* the last range is always empty */
	TidSetRange range = set->ranges[Min(block / TIDSET_RANGE_BLOCKS, set->nranges - 1)];

	/* no branch, because the result is unpredictable */
	return ((uint64) range.first * 64 + block % TIDSET_RANGE_BLOCKS * range.bits_per_block +
			place) &
		   -(uint64) (place < range.bits_per_block);
}

/* Returns true if a row is in the set. The TID may have any value. */
static inline bool
tidset_has(const TidSet *set, const ItemPointerData *tid)
{
	uint64 position = tidset_position(set, tid);

	return set->words[position / 64] >> position % 64 & 1;
}

#endif /* HNSWC_TIDSET_H */
