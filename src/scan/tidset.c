/*
 * tidset.c: a set of table rows; see tidset.h.
 */
#include "postgres.h"

#include <math.h>

#include "port/pg_bitutils.h"
#include "scan/tidset.h"
#include "store/optimistic.h"

/*
 * Pages are requested in groups, so that adjacent ones share a request. The next group is requested
 * when half of the last one has been read. The first group is small, because the reader may stop
 * after a few rows, and each further one is twice as large. A disk needs some dozens of requests at
 * a time to reach its throughput.
 */
#define FIRST_GROUP_PAGES 16
#define MAX_GROUP_PAGES 64

TidSet *
tidset_create(MemoryContext cxt)
{
	TidSet *set = MemoryContextAllocZero(cxt, sizeof(TidSet));

	set->nranges = set->nwords = set->size = 1;
	set->ranges = MemoryContextAllocZero(cxt, sizeof(TidSetRange));
	set->words = MemoryContextAllocZero(cxt, sizeof(uint64));
	return set;
}

/* Enlarges an array of *size items to at least n, and returns it. New items are zeroed. */
static void *
grow(void *array, uint32 *size, uint64 n, Size item_size)
{
	Size before = *size * item_size;

	if (n <= *size)
		return array;
	if (n > PG_INT32_MAX)
		elog(ERROR, "too many rows in a TID set");
	*size = pg_nextpower2_32((uint32) n);
	array = repalloc_huge(array, *size * item_size);
	memset((char *) array + before, 0, *size * item_size - before);
	return array;
}

static inline void
set_bit(uint64 *words, uint64 position)
{
	words[position / 64] |= UINT64CONST(1) << position % 64;
}

/*
 * Allocates a bitmap for the range of TIDSET_RANGE_BLOCKS table blocks that contains `tid`, with
 * enough bits per block for its offset number. Moves the bits of the range's previous bitmap, if
 * any.
 */
void
tidset_widen(TidSet *set, const ItemPointerData *tid)
{
	uint32 number = ItemPointerGetBlockNumberNoCheck(tid) / TIDSET_RANGE_BLOCKS;
	TidSetRange old;

	if (!ItemPointerIsValid(tid))
		elog(ERROR, "invalid TID for a TID set");
	set->bits_per_block =
		Max(set->bits_per_block, pg_nextpower2_32(ItemPointerGetOffsetNumber(tid)));
	set->ranges = grow(set->ranges, &set->nranges, number + 2, sizeof(TidSetRange));
	set->words =
		grow(set->words, &set->size, (uint64) set->nwords + set->bits_per_block, sizeof(uint64));
	old = set->ranges[number];
	for (uint32 i = 0; i < old.bits_per_block; i++)
		for (uint64 left = set->words[old.first + i]; left != 0; left &= left - 1)
		{
			uint32 bit = i * 64 + pg_rightmost_one_pos64(left);

			set_bit(set->words + set->nwords,
					bit / old.bits_per_block * set->bits_per_block + bit % old.bits_per_block);
		}
	memset(set->words + old.first, 0, old.bits_per_block * sizeof(uint64));
	set->ranges[number] = (TidSetRange){set->nwords, set->bits_per_block};
	set->nwords += set->bits_per_block;
}

void
tidset_add_page(TidSet *set, BlockNumber block, OffsetNumber last, int nrows)
{
	ItemPointerData tid;
	uint64 end;

	ItemPointerSet(&tid, block, last);
	tidset_add(set, &tid);
	end = tidset_position(set, &tid);
	for (uint64 position = end - (last - 1); position < end;)
		if (position % 64 == 0 && position + 64 <= end)
		{
			set->words[position / 64] = PG_UINT64_MAX;
			position += 64;
		}
		else
			set_bit(set->words, position++);
	set->nrows += nrows - 1;
	set->nlossy++;
	set->recheck = true;
}

/* Loads the next word that has a member, unless cursor->left has one. Returns false at the end. */
static inline bool
next_word(const TidSet *set, TidCursor *cursor)
{
	while (cursor->left == 0)
	{
		const TidSetRange *range = &set->ranges[cursor->range];

		if (cursor->next < range->bits_per_block)
			cursor->left = set->words[range->first + cursor->next++];
		else if (cursor->range == set->nranges - 1)
			return false;
		else
		{
			cursor->range++;
			cursor->next = 0;
		}
	}
	return true;
}

/* Sets *tid to the next member of the TID set in physical order. Returns false at the end. */
static inline bool
next_row(const TidSet *set, TidCursor *cursor, ItemPointerData *tid)
{
	uint32 width;
	uint32 bit;

	if (!next_word(set, cursor))
		return false;
	width = set->ranges[cursor->range].bits_per_block;
	bit = (cursor->next - 1) * 64 + pg_rightmost_one_pos64(cursor->left);
	ItemPointerSet(tid,
				   cursor->range * TIDSET_RANGE_BLOCKS + (bit >> pg_rightmost_one_pos32(width)),
				   (bit & (width - 1)) + 1);
	cursor->left &= cursor->left - 1;
	return true;
}

int
tidset_read(const TidSet *set, TidCursor *cursor, ItemPointerData *tids, int most)
{
	TidCursor local = *cursor; /* stays in registers */
	int n = 0;

	while (n < most && next_row(set, &local, &tids[n]))
		n++;
	*cursor = local;
	return n;
}

void
tidset_skip(const TidSet *set, TidCursor *cursor, int64 n)
{
	/* unlike next_word(), this has no unpredictable branch on empty words */
	for (int found; (found = pg_popcount64(cursor->left)) < n; n -= found)
	{
		while (cursor->next == set->ranges[cursor->range].bits_per_block)
			*cursor = (TidCursor){cursor->range + 1};
		cursor->left = set->words[set->ranges[cursor->range].first + cursor->next++];
	}
	for (; n > 0; n--)
		cursor->left &= cursor->left - 1;
}

int64
tidset_count(const TidSet *set)
{
	int64 n = 0;

	for (uint32 i = 0; i < set->nwords; i++)
		n += pg_popcount64(set->words[i]);
	return n;
}

void
tidset_intersect(TidSet *set, const TidSet *other)
{
	for (uint32 range = 0; range < set->nranges; range++)
	{
		TidSetRange own = set->ranges[range];
		TidSetRange theirs = other->ranges[Min(range, other->nranges - 1)];

		for (uint32 i = 0; i < own.bits_per_block; i++)
		{
			uint64 *word = &set->words[own.first + i];
			TidCursor cursor = {range, i + 1, *word};
			ItemPointerData tid;

			if (theirs.bits_per_block == own.bits_per_block)
				*word &= other->words[theirs.first + i];
			else
				while (cursor.left != 0 && next_row(set, &cursor, &tid))
					if (!tidset_has(other, &tid))
						tidset_remove(set, &tid);
		}
	}
	/* a lossy page has more members than rows */
	set->nrows = Min(set->nrows, other->nrows);
	set->nrows = (int64) fmin(set->nrows, tidset_count(set));
	set->nlossy = Min(set->nlossy, other->nlossy);
}

BlockNumber
tidset_next_block(const TidSet *set, BlockNumber block)
{
	uint32 number = Min(block / TIDSET_RANGE_BLOCKS, set->nranges - 1);
	TidSetRange range = set->ranges[number];
	uint32 bit = block % TIDSET_RANGE_BLOCKS * range.bits_per_block;
	TidCursor cursor = {.range = number,
						.next = bit / 64 + 1,
						.left = set->words[range.first + bit / 64] & PG_UINT64_MAX << bit % 64};
	ItemPointerData tid;

	return next_row(set, &cursor, &tid) ? ItemPointerGetBlockNumber(&tid) : InvalidBlockNumber;
}

/* Requests the next group of pages for a cursor that has reached `block`. */
static pg_noinline void
request_group(const TidSet *set, TidCursor *cursor, PageReader *table, BlockNumber block)
{
	/* the cursor may have passed the requested pages while it did not have to wait */
	cursor->requested_end = Max(cursor->requested_end, block);
	cursor->group_size = Min(Max(2 * cursor->group_size, FIRST_GROUP_PAGES), MAX_GROUP_PAGES);
	for (int i = 0; i < cursor->group_size; i++)
	{
		BlockNumber next = tidset_next_block(set, cursor->requested_end);

		if (next == InvalidBlockNumber)
		{
			cursor->trigger = InvalidBlockNumber;
			break;
		}
		if (i == cursor->group_size / 2)
			cursor->trigger = next;
		reader_request(table, next);
		cursor->requested_end = next + 1;
	}
	reader_send_requests(table);
}

void
tidset_read_ahead(const TidSet *set, TidCursor *cursor, PageReader *table,
				  const ItemPointerData *tid)
{
	BlockNumber block = ItemPointerGetBlockNumber(tid);

	if (table->rel != NULL && block >= cursor->trigger && reader_may_wait_for(table, block))
		request_group(set, cursor, table, block);
}

void
tidset_remove(TidSet *set, const ItemPointerData *tid)
{
	uint64 position = tidset_position(set, tid);

	set->words[position / 64] &= ~(UINT64CONST(1) << position % 64);
}

void
tidset_clear(TidSet *set)
{
	memset(set->words, 0, set->nwords * sizeof(uint64));
	set->nrows = set->nlossy = 0;
}
