/*
 * ivf_vacuum.c: VACUUM of an ivfflat index: removes deleted rows, and replaces the lists that are
 * due.
 *
 * A row is removed by clearing its bit, and its slot can be reused at once. A scan that has seen
 * the bit may then return the TID of a newer row, which its snapshot does not see.
 *
 * The work is bounded, whatever other sessions insert: only lists that are due when they are first
 * seen are replaced, and those that result from them.
 *
 * Locks: one page at a time. The maintenance lock for the leaves that splits have made during the
 * deletion, while the headers of all lists are read, and for each replacement.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "commands/vacuum.h"
#include "compat.h"
#include "index/metapage.h"
#include "ivf/ivf.h"
#include "ivf/ivf_split.h"
#include "nodes/makefuncs.h"
#include "optimizer/clauses.h"

typedef struct Deletion
{
	IndexBulkDeleteCallback callback;
	void *callback_state;
	double nremoved;
} Deletion;

/* Clears bits in a segment's header. Returns false if the segment has been reused. */
static bool
clear_slots(IvfStore *store, ListRef ref, const uint32 *dead)
{
	SegmentHeader *header;
	Buffer buffer = ivf_segment_lock(store, ref.block, &header);
	bool valid = header->id == ref.id;
	uint32 live[IVF_MAX_BLOCKS];

	for (int b = 0; b < IVF_MAX_BLOCKS; b++)
		live[b] = header->live[b] & ~dead[b];
	if (valid)
		edit_alone(store->reader.index, buffer, header->live, live, sizeof(live), true);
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
			dead[slot / BLOCK_ROWS] |= 1U << slot % BLOCK_ROWS;
			ndead++;
			deletion->nremoved += rows[slot].position == 0;
		}
	}
	return ndead == 0 || clear_slots(store, segment->ref, dead);
}

/* IvfWalk.visit */
static bool
delete_in_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	Segment segment = *first;

	for (uint32 n = 1; first->header.level == 0; n++)
	{
		ListRef next = ivf_segment_next(walk->store, &segment, n);

		VACUUM_DELAY_POINT();
		if (!delete_in_segment(walk->store, walk->arg, &segment))
			return false;
		if (next.block == 0)
			break;
		if (!ivf_segment_open(walk->store, next, 0, &segment))
			return false;
	}
	return true;
}

static void
open_store(IvfStore *store, IndexVacuumInfo *info)
{
	ivf_store_init(store, info->index, state_get(info->index), true);
	store->reader.strategy = info->strategy;
}

/* Completes a walk under the maintenance lock, so that splits cannot keep it from ending. */
static void
walk_without_splits(IvfWalk *walk)
{
	Relation index = walk->store->reader.index;

	(void) locks_acquire_list(index, MAINTENANCE_LOCK, true);
	ivf_walk(walk);
	locks_release_list(index, MAINTENANCE_LOCK);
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
	walk_without_splits(&walk);
	stats->tuples_removed += deletion.nremoved;
}

typedef struct Survey
{
	double nrows;
	double nentries; /* of leaves */
	double npages;
	List *due; /* of ListRef */
} Survey;

/* Returns the number of a leaf's entries that are the first vector of their row. */
static uint32
count_first_vectors(IvfStore *store, ListRef leaf)
{
	RowTarget rows[IVF_MAX_SLOTS];
	Segment segment;
	uint32 count = 0;

	for (uint32 n = 1; leaf.block != 0; leaf = ivf_segment_next(store, &segment, n++))
	{
		ivf_segment_open_locked(store, leaf, 0, &segment);
		ivf_read_rows(store, &segment, rows);
		for (uint32 slot = 0; slot < segment.layout->capacity; slot++)
			count += ivf_slot_is_live(&segment.header, slot) && rows[slot].position == 0;
	}
	return count;
}

/* IvfWalk.visit. The caller holds the maintenance lock. */
static bool
survey_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	Survey *survey = walk->arg;
	ListCounts counts;

	VACUUM_DELAY_POINT();
	if (!ivf_count_list(walk->store, first->ref, &counts))
		return false;
	if (counts.level == 0)
	{
		survey->nentries += counts.nlive;
		survey->nrows += walk->store->ivf->shape->is_array
							 ? count_first_vectors(walk->store, first->ref)
							 : counts.nlive;
	}
	survey->npages += counts.npages;
	if (ivf_list_is_due(&counts))
		survey->due = ivf_append_ref(survey->due, first->ref);
	return true;
}

/*
 * Returns true if the vectors of rows can be computed now. During a parallel VACUUM, even its
 * leader must not call a function that is PARALLEL UNSAFE.
 */
static bool
can_compute_vectors(Relation index)
{
	Query *query = makeNode(Query);

	query->targetList = list_make1(makeTargetEntry(element_expression(index), 1, NULL, false));
	return !IsInParallelMode() || max_parallel_hazard(query) != PROPARALLEL_UNSAFE;
}

void
ivf_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted)
{
	/* VACUUM has locked the table */
	Relation heap = table_open(info->index->rd_index->indrelid, NoLock);
	Survey survey = {0};
	IvfStore store;
	IvfWalk walk;
	int64 budget;

	open_store(&store, info);
	ivf_walk_init(&walk, &store, survey_list, &survey);
	walk_without_splits(&walk);
	store.reader.strategy = NULL;
	if (survey.due != NIL && !can_compute_vectors(info->index))
	{
		ereport(WARNING,
				(errmsg("lists of index \"%s\" were not split or merged",
						RelationGetRelationName(info->index)),
				 errdetail("Its expression is parallel unsafe, and this VACUUM is parallel."),
				 errhint("Use VACUUM (PARALLEL 0).")));
		survey.due = NIL;
	}
	/* each list for the rows that there are now is written a few times at most */
	budget = 16 * (list_length(survey.due) + (int64) survey.nentries / IVF_LIST_ROWS);
	for (; survey.due != NIL && budget > 0; budget--)
	{
		ListRef list = *(const ListRef *) llast(survey.due);

		survey.due = list_delete_last(survey.due);
		(void) locks_acquire_list(info->index, MAINTENANCE_LOCK, true);
		survey.due = list_concat(survey.due, ivf_replace_list(&store, heap, list));
		locks_release_list(info->index, MAINTENANCE_LOCK);
		VACUUM_DELAY_POINT();
	}
	table_close(heap, NoLock);

	stats->num_index_tuples = survey.nrows;
	stats->num_pages = RelationGetNumberOfBlocks(info->index);
	stats->pages_free = stats->pages_deleted =
		(BlockNumber) Max(stats->num_pages - store.ivf->first_block - survey.npages, 0);
	metapage_set_statistics(info->index, &(IndexStatistics){.tuples = survey.nrows});
}
