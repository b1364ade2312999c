/*
 * rowset.h: a set of table rows, by their TIDs: the rows that pass a query's filter.
 *
 * The table is divided into ranges of blocks. Each range that has rows in the set has a bitmap,
 * with equally many bits for each block. So rows are added in any order, and tested in constant
 * time.
 */
#ifndef HNSWC_ROWSET_H
#define HNSWC_ROWSET_H

#include "postgres.h"

#include "storage/itemptr.h"

/* Number of blocks of a range. As it equals the bits of a word, a bitmap has `width` words. */
#define ROWSET_RANGE_BLOCKS 64

typedef struct RowRange
{
	uint32 first; /* position of its bitmap in RowSet.words */
	uint32 width; /* bits for each block, a power of two; 0 if it has no bitmap */
} RowRange;

typedef struct RowSet
{
	RowRange *ranges;
	uint32 nranges;
	uint32 width; /* of new bitmaps */
	uint64 *words;
	uint32 nwords;
	uint32 size; /* room in `words` */
	int64 nrows;
	bool recheck; /* rows may be in the set that do not pass the filter */
} RowSet;

/* A position in a set, for rowset_read().  Starts as zeros. */
typedef struct RowCursor
{
	uint32 range;
	uint32 next; /* word of that range */
	uint64 left; /* rows of the word before */
} RowCursor;

/* Returns an empty set. */
extern RowSet *rowset_create(MemoryContext cxt);
/* Adds a row. */
extern void rowset_add(RowSet *set, const ItemPointerData *tid);
/* Copies up to `most` further rows, in order of their TIDs. Returns their number. */
extern int rowset_read(const RowSet *set, RowCursor *cursor, ItemPointerData *tids, int most);
/* Removes a row, if it is in the set. */
extern void rowset_remove(RowSet *set, const ItemPointerData *tid);

/* Returns the position of a row's bit in set->words. If it has none, returns 0, a clear bit. */
static inline uint64
rowset_position(const RowSet *set, const ItemPointerData *tid)
{
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(tid);
	uint32 place = (OffsetNumber) (ItemPointerGetOffsetNumberNoCheck(tid) - 1);
	/* the last range is always empty */
	RowRange range = set->ranges[Min(block / ROWSET_RANGE_BLOCKS, set->nranges - 1)];

	/* no branch, because the result is unpredictable */
	return ((uint64) range.first * 64 + block % ROWSET_RANGE_BLOCKS * range.width + place) &
		   -(uint64) (place < range.width);
}

/* Returns true if a row is in the set. The TID may have any value. */
static inline bool
rowset_has(const RowSet *set, const ItemPointerData *tid)
{
	uint64 position = rowset_position(set, tid);

	return set->words[position / 64] >> position % 64 & 1;
}

#endif /* HNSWC_ROWSET_H */
