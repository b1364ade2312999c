/*
 * inverted_vacuum.c: VACUUM of an inverted index.
 *
 * The deletion removes rows by changing their TIDs in place. The cleanup turns the pending rows
 * into a segment, rewrites the segments that have removed rows, and merges small ones. Then it
 * zeroes all free pages, so that nothing of a removed row remains in the file. Its work is bounded,
 * whatever other sessions insert.
 *
 * Locks: one page at a time, except for pending rows (inverted_pending.c). The maintenance lock for
 * each replacement, for each batch of zeroed pages, and for the segments that others have written
 * during the deletion. VACUUM does not sleep while it holds that lock.
 */
#include "postgres.h"

#include "commands/vacuum.h"
#include "compat.h"
#include "inverted/inverted.h"
#include "inverted/inverted_walk.h"
#include "inverted/inverted_write.h"

/* Number of free pages that are zeroed under one lock: less work than rewriting a full segment. */
#define ERASE_BATCH 256

typedef struct Deletion
{
	IndexBulkDeleteCallback callback;
	void *callback_state;
	uint64 generation; /* when the deletion began */
	double nremoved;
} Deletion;

/* Sleeps if VACUUM's cost limit asks for it. Inserts must not have to wait for that. */
static void
throttle(const InvertedStore *store)
{
	Assert(!locks_holds_maintenance(store->reader.rel));
	VACUUM_DELAY_POINT();
}

/* Returns true if a row that is stored on this block has to be removed, and then counts it. */
static bool
is_deleted(InvertedWalk *walk, BlockNumber block, ItemPointerData stored)
{
	Deletion *deletion = walk->arg;
	ItemPointerData tid = inverted_tid(walk->store, block, stored);
	bool deleted = deletion->callback(&tid, deletion->callback_state);

	deletion->nremoved += deleted;
	return deleted;
}

/* InvertedWalk.visit_row */
static void
delete_pending_row(InvertedWalk *walk, const PendingCursor *row)
{
	if (is_deleted(walk, row->address.block, row->tid))
		inverted_remove_rows(walk->store, &row->address, 1);
}

/* InvertedWalk.visit_segment. It writes one WAL record for each page that has deleted rows. */
static bool
delete_in_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	PGAlignedBlock copy;

	for (RowPage rows = {0}; rows.end < segment->ref.nrows;)
	{
		RowAddress deleted[ROWS_PER_PAGE(false)];
		int n = 0;

		/* never sleep for new segments: they could be written faster than they are visited */
		if (segment->ref.id <= ((Deletion *) walk->arg)->generation)
			throttle(walk->store);
		if (!inverted_segment_copy_rows(segment, rows.end, &rows, copy.data))
			return false;
		for (uint32 row = rows.first; row < rows.end; row++)
			if (rows.tids[row - rows.first].ip_posid != ROW_REMOVED &&
				is_deleted(walk, rows.address.block, rows.tids[row - rows.first]))
				deleted[n++] = inverted_row_address(&rows, row);
		inverted_remove_rows(walk->store, deleted, n);
	}
	return true;
}

void
inverted_delete_rows(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
					 IndexBulkDeleteCallback callback, void *callback_state)
{
	Deletion deletion = {.callback = callback, .callback_state = callback_state};
	InvertedStore store;
	InvertedWalk walk = {.store = &store,
						 .visit_row = delete_pending_row,
						 .visit_segment = delete_in_segment,
						 .arg = &deletion};

	inverted_store_init(&store, info->index, state_get(info->index));
	store.reader.strategy = info->strategy;
	inverted_read_meta(&store);
	deletion.generation = store.meta.generation;
	inverted_walk(&walk);
	/* a replacement may have copied rows before they were removed */
	locks_acquire_maintenance(info->index);
	inverted_walk(&walk);
	locks_release_maintenance(info->index);
	stats->tuples_removed += deletion.nremoved;
}

/* Calls inverted_replace_segments() under the maintenance lock. */
static bool
replace_in_turn(InvertedStore *store, uint64 id)
{
	bool is_replaced;

	throttle(store);
	locks_acquire_maintenance(store->reader.rel);
	is_replaced = inverted_replace_segments(store, id);
	/* an unthrottled VACUUM takes the lock again before a waiting insert can get it */
	inverted_flush(store);
	locks_release_maintenance(store->reader.rel);
	return is_replaced;
}

/* Zeroes all bytes of the file that belong to no row. */
static void
erase_free_space(InvertedStore *store)
{
	int nblocks = (int) Min(RelationGetNumberOfBlocks(store->reader.rel), PG_INT32_MAX);
	bool has_more = true;

	inverted_pending_erase(store);
	for (int last = 0; has_more && last < nblocks;)
	{
		throttle(store);
		locks_acquire_maintenance(store->reader.rel);
		has_more = inverted_erase_free_pages(store, &last, ERASE_BATCH);
		inverted_flush(store);
		locks_release_maintenance(store->reader.rel);
	}
}

/*
 * Does the replacements that are due, and zeroes what they free. `arg` is the InvertedStore. It
 * does not depend on a deletion by this VACUUM, so it completes one that was interrupted.
 */
static void
replace_due_parts(void *arg)
{
	InvertedStore *store = arg;
	InvertedCounts counts;
	ListCell *cell;

	/* a pending page can be zeroed only as a whole */
	inverted_pending_end_page(store);
	for (uint64 end = store->meta.end.offset; store->meta.first.offset < end;)
	{
		throttle(store);
		locks_acquire_maintenance(store->reader.rel);
		(void) inverted_replace_pending(store, 1);
		locks_release_maintenance(store->reader.rel);
	}
	counts = inverted_count_rows(store, true);
	foreach (cell, counts.segments)
	{
		const SegmentCounts *segment = lfirst(cell);

		if (segment->nremoved > 0)
			(void) replace_in_turn(store, segment->ref.id);
	}
	for (int n = list_length(counts.segments); n > 1 && replace_in_turn(store, 0); n--)
		;
	erase_free_space(store);
}

void
inverted_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted)
{
	IndexStatistics statistics = {0};
	InvertedStore store;
	InvertedCounts counts;

	/* without VACUUM's strategy, because searches need the new segments at once */
	inverted_store_init(&store, info->index, state_get(info->index));
	maintenance_try(info->index, replace_due_parts, &store);
	statistics.counted_inserts = state_get(info->index)->inserted;
	counts = inverted_count_rows(&store, true);
	stats->num_index_tuples = statistics.tuples = counts.nrows;
	stats->pages_free = stats->pages_deleted =
		(BlockNumber) Max(RelationGetNumberOfBlocks(info->index) - counts.npages, 0);
	metapage_set_statistics(info->index, &statistics);
}
