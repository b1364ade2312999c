/*
 * ivf_vacuum.c: VACUUM of an ivfflat index: removes deleted rows, replaces the lists that are due,
 * and erases what the rows have left (ivf_erase.c).
 *
 * A row is removed by clearing its bit, and its slot can be reused at once. A scan that has seen
 * the bit may then return the TID of a newer row, which its snapshot does not see.
 *
 * The work is bounded, whatever other sessions insert: only lists that are due when they are first
 * seen are replaced, and those that result from them.
 *
 * Locks: one page at a time. The maintenance lock for the leaves that splits have made during the
 * deletion, and while the headers of all lists are read. For replacements see ivf_split.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "am/am.h"
#include "commands/vacuum.h"
#include "compat.h"
#include "index/metapage.h"
#include "ivf/ivf.h"
#include "ivf/ivf_split.h"
#include "ivf/ivf_renew.h"

typedef struct Deletion
{
	IndexBulkDeleteCallback callback;
	void *callback_state;
	double nremoved;
} Deletion;

/*
 * Clears bits in a segment's header. If the centroid is a copy of one of these rows, the leaf
 * becomes due in the same edit. Returns false if the segment has been reused.
 */
static bool
clear_slots(IvfStore *store, const Segment *segment, const uint32 *dead)
{
	bool is_due = ivf_centroid_copies(store, segment, dead);
	SegmentHeader *header;
	Buffer buffer = ivf_segment_lock(store, segment->ref.block, &header);
	bool valid = header->id == segment->ref.id;
	uint32 live[IVF_MAX_BLOCKS];
	PageEdit edit;

	for (int b = 0; b < IVF_MAX_BLOCKS; b++)
		live[b] = header->live[b] & ~dead[b];
	if (valid)
	{
		edit_init(&edit, &store->reader);
		edit_write(&edit, edit_page(&edit, buffer), header->live, live, sizeof(live));
		if (is_due)
			edit_set(&edit, 0, &header->split_tried, Max(header->split_tried, IVF_DUE));
		edit_commit(&edit);
		edit_free(&edit);
	}
	page_unlock(buffer);
	return valid;
}

/* Removes the deleted rows of a segment. Returns false if it has been reused. */
static bool
delete_in_segment(IvfStore *store, Deletion *deletion, const Segment *segment)
{
	RowTarget rows[IVF_MAX_SLOTS];
	uint32 dead[IVF_MAX_BLOCKS] = {0};
	uint32 ndead = 0;

	ivf_read_rows(store, segment, rows);
	if (!ivf_segment_is_valid(store, segment->ref, NULL))
		return false;
	for (uint32 slot = 0; slot < segment->layout->capacity; slot++)
	{
		if (!ivf_slot_is_live(&segment->header, slot))
			continue;
		ivf_check_tid(store, segment->ref.block, &rows[slot].tid);
		if (deletion->callback(&rows[slot].tid, deletion->callback_state))
		{
			ivf_slots_add(dead, slot);
			ndead++;
			deletion->nremoved += rows[slot].position == 0;
		}
	}
	return ndead == 0 || clear_slots(store, segment, dead);
}

/* IvfWalk.visit */
static bool
delete_in_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	ListCursor cursor = {walk->store, first->ref, 0};

	while (first->header.level == 0 && ivf_cursor_next(&cursor))
	{
		VACUUM_DELAY_POINT();
		if (!delete_in_segment(walk->store, walk->arg, &cursor.segment))
			return false;
	}
	return !cursor.is_replaced;
}

static void
open_store(IvfStore *store, IndexVacuumInfo *info)
{
	ivf_store_init(store, info->index, state_get(info->index));
	store->reader.strategy = info->strategy;
}

void
ivf_delete_rows(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
				IndexBulkDeleteCallback callback, void *callback_state)
{
	Deletion deletion = {callback, callback_state};
	IvfStore store;
	IvfWalk walk;

	open_store(&store, info);
	ivf_walk_init(&walk, &store, delete_in_list, &deletion);
	(void) ivf_walk_once(&walk);
	/* splits may have copied deleted rows to leaves that the walk has not seen */
	ivf_walk_without_splits(&walk);
	stats->tuples_removed += deletion.nremoved;
}

/* The state of ivf_cleanup(). */
typedef struct Cleanup
{
	IvfStore store;
	Relation heap; /* NULL if it is not read */
	double nrows;
	double nentries; /* of leaves */
	double npages;   /* that are in use */
	List *due;       /* of ListRef */
} Cleanup;

/* With key columns: returns the number of a leaf segment's rows that have a vector. */
static uint32
count_vectors(IvfStore *store, const Segment *segment)
{
	uint32 size = segment->format->key_size;
	uint8 *keys = palloc(segment->layout->capacity * size);
	uint32 count = 0;

	ivf_segment_read(store, segment->ref.block, segment->layout->keys,
					 segment->layout->capacity * size, keys, READ_CHECKED);
	for (uint32 slot = 0; slot < segment->layout->capacity; slot++)
		count += ivf_slot_is_live(&segment->header, slot) && keys[slot * size] == IVF_ROW_VECTOR;
	pfree(keys);
	return count;
}

/* Returns the number of a leaf segment's entries that are the first vector of their row. */
static uint32
count_rows(IvfStore *store, const Segment *segment)
{
	RowTarget rows[IVF_MAX_SLOTS];
	uint32 count = 0;

	if (ivf_is_ordered(store->ivf))
		return count_vectors(store, segment);
	if (!store->ivf->params->is_array)
		return ivf_count_live(&segment->header);
	ivf_read_rows(store, segment, rows);
	for (uint32 slot = 0; slot < segment->layout->capacity; slot++)
		count += ivf_slot_is_live(&segment->header, slot) && rows[slot].position == 0;
	return count;
}

/* IvfWalk.visit. The caller holds the maintenance lock. */
static bool
survey_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	Cleanup *cleanup = walk->arg;
	ListCursor cursor = {walk->store, first->ref, first->header.level, .is_locked = true};
	ListCounts counts = {0};

	Assert(locks_holds_maintenance(walk->store->reader.rel));
	VACUUM_DELAY_POINT();
	while (ivf_cursor_next(&cursor))
	{
		ivf_count_segment(&counts, &cursor.segment);
		cleanup->nrows += counts.level == 0 ? count_rows(walk->store, &cursor.segment) : 0;
	}
	cleanup->nentries += counts.level == 0 ? counts.nlive : 0;
	cleanup->npages += counts.npages;
	if (ivf_list_is_due(walk->store->ivf, &counts, cleanup->heap != NULL))
		cleanup->due = ivf_append_ref(cleanup->due, first->ref);
	return true;
}

/* Replaces the due lists of a Cleanup, and those that become due by this. */
static void
replace_due_lists(void *arg)
{
	Cleanup *cleanup = arg;
	List *due = cleanup->due;
	/* each list for the rows that there are now is written a few times at most */
	int64 budget = 16 * (list_length(due) + (int64) cleanup->nentries / IVF_LIST_ROWS);

	for (; due != NIL && budget > 0; budget--)
	{
		ListRef list = *(const ListRef *) llast(due);

		due = list_delete_last(due);
		due = list_concat(due, ivf_replace_list(&cleanup->store, cleanup->heap, list));
		VACUUM_DELAY_POINT();
	}
}

void
ivf_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted)
{
	/* VACUUM has locked the table */
	Relation heap = table_open(info->index->rd_index->indrelid, NoLock);
	Cleanup cleanup = {.heap = ivf_can_renew(info->index) ? heap : NULL};
	IndexStatistics statistics = {.counted_inserts = state_get(info->index)->inserted};
	IvfWalk walk;

	open_store(&cleanup.store, info);
	cleanup.npages = cleanup.store.ivf->first_block;
	ivf_walk_init(&walk, &cleanup.store, survey_list, &cleanup);
	ivf_walk_without_splits(&walk);
	cleanup.store.reader.strategy = NULL;
	maintenance_try(info->index, replace_due_lists, &cleanup);
	table_close(heap, NoLock);
	cleanup.store.reader.strategy = info->strategy;
	ivf_erase(&cleanup.store);

	stats->num_index_tuples = statistics.tuples = cleanup.nrows;
	stats->num_pages = RelationGetNumberOfBlocks(info->index);
	stats->pages_free = stats->pages_deleted =
		(BlockNumber) Max(stats->num_pages - cleanup.npages, 0);
	metapage_set_statistics(info->index, &statistics);
}
