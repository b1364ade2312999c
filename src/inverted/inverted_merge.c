/*
 * inverted_merge.c: chooses segments of similar size, and merges them.
 *
 * This is geometric partitioning (Lester, Moffat and Zobel, CIKM 2005) with a limit on the size. A
 * row is rewritten about once for each tier. A merge keeps two pages of each source in memory.
 */
#include "postgres.h"

#include <math.h>

#include "inverted/inverted_write.h"

/*
 * Number of segments that are merged at most, and the ratio of the sizes of two adjacent tiers. A
 * greater number writes less WAL, but leaves more segments for each search to read.
 */
#define MERGE_WIDTH 4
/* A segment that is fuller than this is not merged. So any two others fit in one segment. */
#define FULL 0.5
/* Number of tiers. The last one has all segments that take only a few pages. */
#define TIERS 4

/* Number of pages at which a segment is at its limit. Only a dictionary can make it that large. */
#define MOST_PAGES (2 * SEGMENT_MAX_PAGES)

/* In MergeSource.numbers: the row has been removed. */
#define NO_NUMBER (-1)

typedef struct MergeSource
{
	InvertedSegment segment;
	int32 *numbers; /* for each row: its number in the new segment, or NO_NUMBER */
	PostingCursor cursor;
	bool has_postings; /* the cursor has not ended */
} MergeSource;

/* Returns the fraction of a segment's limits that it uses. */
static double
fullness(const SegmentRef *ref)
{
	return Max(
		Max((double) ref->nrows / SEGMENT_MAX_ROWS, (double) ref->nentries / SEGMENT_MAX_ENTRIES),
		(double) ref->npages / MOST_PAGES);
}

bool
inverted_segment_is_full(const SegmentRef *ref)
{
	return fullness(ref) > FULL;
}

/* Returns 0 for the largest segments that are not full, up to TIERS - 1; -1 for a full one. */
static int
tier_of(const SegmentRef *ref)
{
	return inverted_segment_is_full(ref)
			   ? -1
			   : (int) Min(log(FULL / fullness(ref)) / log(MERGE_WIDTH), TIERS - 1);
}

List *
inverted_merge_choose(const List *segments)
{
	for (int tier = TIERS - 1; tier >= 0; tier--)
	{
		List *chosen = NIL;
		double sum = 0;
		ListCell *cell;

		foreach (cell, segments)
		{
			if (tier_of(lfirst(cell)) != tier)
				continue;
			chosen = lappend(chosen, lfirst(cell));
			sum += fullness(lfirst(cell));
			if (list_length(chosen) == MERGE_WIDTH || sum > FULL)
				return chosen;
		}
		list_free(chosen);
	}
	return NIL;
}

/* Opens a segment, and gives its rows to the writer. Nobody else can replace the segment. */
static void
open_source(MergeSource *source, InvertedStore *store, const SegmentRef *ref, SegmentWriter *writer)
{
	PGAlignedBlock copy;
	RowPage rows = {0};

	Assert(reader_is_maintainer(&store->reader));
	inverted_segment_open(&source->segment, store, ref);
	source->numbers = palloc(ref->nrows * sizeof(int32));
	for (uint32 row = 0; row < ref->nrows; row++)
	{
		ItemPointerData tid;

		if (row == rows.end)
			inverted_segment_copy_rows(&source->segment, row, &rows, copy.data);
		tid = rows.tids[row - rows.first];
		source->numbers[row] =
			tid.ip_posid == ROW_REMOVED
				? NO_NUMBER
				: inverted_writer_add_row(
					  writer, tid, store->has_norms ? rows.norms[row - rows.first] : (RowNorm){0});
	}
	inverted_postings_begin(&source->cursor, &source->segment);
	source->has_postings = inverted_postings_next(&source->cursor);
}

/* Gives the source's present postings to the writer, except those of removed rows, and advances. */
static void
move_postings(MergeSource *source, SegmentWriter *writer)
{
	const PostingCursor *cursor = &source->cursor;
	uint16 rows[ENTRIES_PER_PAGE];
	TermWeight weights[ENTRIES_PER_PAGE];
	int n = 0;

	for (int k = 0; k < cursor->n; k++)
	{
		int32 number = source->numbers[cursor->rows[k]];

		rows[n] = (uint16) number;
		weights[n] = cursor->weights[k];
		n += number != NO_NUMBER;
	}
	inverted_writer_add_postings(writer, cursor->term, rows, weights, n);
	source->has_postings = inverted_postings_next(&source->cursor);
}

SegmentRef *
inverted_merge_segments(FreeSpace *space, uint64 id, const List *sources)
{
	int n = list_length(sources);
	MergeSource *all = palloc0(n * sizeof(MergeSource));
	SegmentWriter *writer = inverted_writer_create(space, id);

	for (int i = 0; i < n; i++)
		open_source(&all[i], space->store, list_nth(sources, i), writer);
	for (;;)
	{
		MergeSource *least = NULL;

		/* of equal terms take the first, whose rows have the lowest new numbers */
		for (MergeSource *source = all; source < all + n; source++)
			if (source->has_postings &&
				(least == NULL ||
				 inverted_compare_terms(space->store, source->cursor.term, least->cursor.term) < 0))
				least = source;
		if (least == NULL)
			break;
		move_postings(least, writer);
	}
	for (int i = 0; i < n; i++)
		pfree(all[i].numbers);
	pfree(all);
	return inverted_writer_finish(writer);
}
