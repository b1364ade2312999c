/*
 * inverted_merge.c: chooses segments of similar size, and merges them.
 *
 * This is geometric partitioning (Lester, Moffat and Zobel, CIKM 2005) with a limit on the size. A
 * row is rewritten about once for each tier. A merge keeps one page of each source in memory.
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
	return Max((double) ref->nrows / SEGMENT_MAX_ROWS,
			   (double) ref->nentries / SEGMENT_MAX_ENTRIES);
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
	source->has_postings = inverted_segment_next_postings(&source->segment, &source->cursor);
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
		const PostingCursor *cursor;

		/* of equal terms take the first, whose rows have the lowest new numbers */
		for (MergeSource *source = all; source < all + n; source++)
			if (source->has_postings && (least == NULL || source->cursor.term < least->cursor.term))
				least = source;
		if (least == NULL)
			break;
		cursor = &least->cursor;
		for (int k = 0; k < cursor->n; k++)
			if (least->numbers[cursor->rows[k]] != NO_NUMBER)
				inverted_writer_add_posting(writer, cursor->term, least->numbers[cursor->rows[k]],
											cursor->weights[k]);
		least->has_postings = inverted_segment_next_postings(&least->segment, &least->cursor);
	}
	for (int i = 0; i < n; i++)
		pfree(all[i].numbers);
	pfree(all);
	return inverted_writer_finish(writer);
}
