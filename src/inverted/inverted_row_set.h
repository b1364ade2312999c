/*
 * inverted_row_set.h: a set of the rows of one segment, as a bitmap.
 */
#ifndef HNSWC_INVERTED_ROW_SET_H
#define HNSWC_INVERTED_ROW_SET_H

#include "postgres.h"

#include "inverted/inverted_format.h"
#include "port/pg_bitutils.h"

/* A list is searched instead of read if it is this many times as long as a set. */
#define ROW_SET_SEARCH_RATIO 16

typedef struct RowSet
{
	uint32 end;  /* number of the segment's rows */
	uint32 most; /* it has no more members than this */
	/* Has room for any row number, also of a corrupted list. Bits from `end` on are undefined. */
	uint64 words[SEGMENT_MAX_ROWS / 64];
} RowSet;

static inline uint32
row_set_words(const RowSet *set)
{
	return (set->end + 63) / 64;
}

/* Makes a set empty, or full, for a segment with `end` rows. */
static inline void
row_set_reset(RowSet *set, uint32 end, bool is_full)
{
	set->end = end;
	set->most = is_full ? end : 0;
	memset(set->words, is_full ? 0xFF : 0, row_set_words(set) * sizeof(uint64));
}

static inline void
row_set_add(RowSet *set, uint32 row)
{
	set->words[row / 64] |= UINT64CONST(1) << row % 64;
}

/* A ListVisitor that adds the rows to the RowSet `arg`. */
static inline void
row_set_add_postings(void *arg, int position, const uint16 *rows, const TermWeight *weights, int n)
{
	for (int k = 0; k < n; k++)
		row_set_add(arg, rows[k]);
	((RowSet *) arg)->most += n;
}

/* Returns the first member from `row` to end - 1, or else a number that is at least `end`. */
static inline uint32
row_set_next(const RowSet *set, uint32 row, uint32 end)
{
	for (; row < end; row = TYPEALIGN(64, row + 1))
		if (set->words[row / 64] >> row % 64 != 0)
			return row + pg_rightmost_one_pos64(set->words[row / 64] >> row % 64);
	return end;
}

/* Writes the positions of the members among n ascending rows, and returns their number. */
static inline int
row_set_select(const RowSet *set, const uint16 *rows, int n, uint16 *positions)
{
	uint32 end = Min(rows[n - 1] + 1U, set->end);
	int nfound = 0;

	if (set->most * ROW_SET_SEARCH_RATIO >= (uint32) n)
	{
		for (int k = 0; k < n; k++)
		{
			positions[nfound] = (uint16) k;
			nfound += set->words[rows[k] / 64] >> rows[k] % 64 & 1;
		}
		return nfound;
	}
	for (uint32 row = rows[0]; nfound < n && (row = row_set_next(set, row, end)) < end; row++)
	{
		int at = 0;

		for (int left = n; left > 1; left -= left / 2)
			at += rows[at + left / 2] <= row ? left / 2 : 0;
		positions[nfound] = (uint16) at;
		nfound += rows[at] == row;
	}
	return nfound;
}

#endif /* HNSWC_INVERTED_ROW_SET_H */
