/*
 * inverted_walk.c: visits all rows of an index, while other sessions may replace its parts.
 *
 * Rows only move to segments with greater ids than all others. So after a page has been reused, the
 * rows that a walk has missed are in segments with greater ids than those that it has visited.
 */
#include "postgres.h"

#include "inverted/inverted_walk.h"
#include "miscadmin.h"
#include "store/optimistic.h"

/* Visits what the walk has not visited. Returns false if a page has been reused. */
static bool
walk_once(InvertedWalk *walk)
{
	InvertedStore *store = walk->store;
	InvertedSegment segment;
	List *segments = NIL;
	ListCell *cell;

	CHECK_FOR_INTERRUPTS();
	walk->nattempts++;
	inverted_read_meta(store);
	if (!inverted_read_directory(store, store->meta.directory, store->meta.generation, &segments,
								 NULL))
		return false;
	walk->nsegments = list_length(segments);
	if (!walk->has_pending)
	{
		PendingCursor cursor = inverted_pending_begin(store);

		while (inverted_pending_next(&cursor))
			if (walk->visit_row != NULL)
				walk->visit_row(walk, &cursor);
		inverted_pending_end(&cursor);
		if (cursor.is_reused)
			return false;
		walk->has_pending = true;
	}
	foreach (cell, segments)
	{
		const SegmentRef *ref = lfirst(cell);

		CHECK_FOR_INTERRUPTS();
		if (ref->id <= walk->last_id || walk->is_stopped)
			continue;
		if (lnext(segments, cell) != NULL)
			reader_prefetch(&store->reader,
							((const SegmentRef *) lfirst(lnext(segments, cell)))->root,
							PAGE_STREAM_START,
							walk->reads_only_dictionaries ? sizeof(PartHeader) : PAGE_STREAM_SIZE);
		if (!(walk->reads_only_dictionaries ? inverted_segment_open_dictionary
											: inverted_segment_open)(&segment, store, ref) ||
			!walk->visit_segment(walk, &segment))
			return false;
		walk->last_id = ref->id;
	}
	return true;
}

void
inverted_walk(InvertedWalk *walk)
{
	while (!walk_once(walk))
		;
}

BlockNumber
inverted_other_pages(const InvertedWalk *walk)
{
	const InvertedMeta *meta = &walk->store->meta;
	uint64 npending = meta->end.offset / PART_SIZE - meta->first.offset / PART_SIZE + 1;

	return 1 + npending + pages_for(walk->nsegments, SEGMENTS_PER_PAGE);
}

/* InvertedWalk.visit_row */
static void
count_pending_row(InvertedWalk *walk, const PendingCursor *row)
{
	((InvertedCounts *) walk->arg)->npending += row->row.kind == TAG_VALUE;
}

/* InvertedWalk.visit_segment */
static bool
count_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	InvertedCounts *counts = walk->arg;
	SegmentCounts *own = palloc0(sizeof(SegmentCounts));
	double totals[TOTAL_KINDS] = {0};

	if (walk->store->key_size == 0)
		totals[TOTAL_ROWS] = segment->ref.nrows;
	else if (!inverted_add_counts(segment, NULL, &(QueryTerms){0}, totals, NULL))
		return false;
	own->ref = segment->ref;
	for (RowPage rows = {0}; counts->reads_tids && rows.end < own->ref.nrows;)
	{
		Buffer buffer = inverted_segment_lock_rows(segment, rows.end, &rows);

		if (!BufferIsValid(buffer))
			return false;
		for (uint32 i = 0; i < rows.end - rows.first; i++)
			own->nremoved += rows.tids[i].ip_posid == ROW_REMOVED;
		page_unlock(buffer);
	}
	counts->nrows += Max(totals[TOTAL_ROWS] - own->nremoved, 0);
	counts->npages += own->ref.npages;
	counts->segments = lappend(counts->segments, own);
	return true;
}

InvertedCounts
inverted_count_rows(InvertedStore *store, bool reads_tids)
{
	InvertedCounts counts = {.reads_tids = reads_tids};
	InvertedWalk walk = {.store = store,
						 .visit_row = count_pending_row,
						 .visit_segment = count_segment,
						 .arg = &counts};

	inverted_walk(&walk);
	counts.nrows += counts.npending;
	counts.npages += inverted_other_pages(&walk);
	return counts;
}
