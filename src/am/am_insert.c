/*
 * am_insert.c: the callback aminsert, which adds one row to an index of any kind.
 */
#include "postgres.h"

#include "am/am.h"
#include "index/column/index_row.h"
#include "miscadmin.h"
#include "query/old_version.h"
#include "storage/sinval.h"
#include "storage/standby.h"
#include "utils/inval.h"
#include "utils/memutils.h"

/*
 * Invalidates the plans that read a table, in all sessions, here and on standbys. That happens at
 * once and not at the end of the transaction, because the transaction may be aborted.
 */
static void
invalidate_plans(Relation heap)
{
	SharedInvalidationMessage message = {0};

	/* this session's own plans, before its next command */
	CacheInvalidateRelcache(heap);
	message.rc.id = SHAREDINVALRELCACHE_ID;
	message.rc.dbId = MyDatabaseId;
	message.rc.relId = RelationGetRelid(heap);
	if (XLogStandbyInfoActive() && RelationNeedsWAL(heap))
		LogStandbyInvalidations(1, &message, false);
	SendSharedInvalidMessages(&message, 1);
}

/*
 * Records that a row of the table is left out of searches, because it is null or has no direction.
 *
 * Plans may rely on all rows having a vector, if the flag on the meta page says so. No such plan
 * may be used after the row is visible. So the flag is cleared first, which is logged, and then the
 * plans made before are invalidated. The row becomes visible at the end of its transaction, which
 * is later than both, also in the WAL and so on standbys.
 *
 * Each backend sends one invalidation for an index, when it leaves out its first row, even if the
 * flag is cleared already: the backend that cleared it may not have sent its message yet, or may
 * have failed before it could. After one message no older plan is left, so one is enough. It does
 * not matter whether the transaction commits.
 *
 * A statement that got its plan before the message may take its snapshot after the row's
 * transaction has ended. Its scan then sees the cleared flag, and reads the table instead: see
 * query/left_out.h.
 */
static void
leave_out(PageReader *reader, Relation heap, uint16 flag)
{
	IndexState *state = reader->state;

	if (state->broadcast & flag)
		return;
	metapage_set_flag(reader, flag, false);
	Assert(!(state->flags & flag));
	invalidate_plans(heap);
	state->broadcast |= flag;
}

bool
hnswinsert(Relation index, Datum *values, bool *isnull, ItemPointer heap_tid, Relation heap,
		   IndexUniqueCheck checkUnique, bool indexUnchanged, IndexInfo *indexInfo)
{
	MemoryContext cxt;
	MemoryContext old;
	IndexState *state;
	PageReader reader;
	IndexRow *row;
	uint16 left_out;

	if (version_abandon_if_old(index))
		return false;
	state = state_get(index);
	reader_init(&reader, index, state);
	cxt = AllocSetContextCreate(CurrentMemoryContext, "hnsw insert", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(cxt);
	row = row_values_create(index, &state->params);
	left_out = row_values_read(row, heap_tid, values, isnull);
	row->is_unchanged = indexUnchanged;
	row->old_tid = old_version_find(heap, state, indexInfo, heap_tid);
	if (left_out != 0)
		leave_out(&reader, heap, left_out);
	if (left_out == 0 || state->stores_vectorless)
	{
		bool adds_entry;

		/* ALTER TABLE keeps the index's file, and may later restore the column's type */
		if (row->columns != NULL && row->columns->types != state->params.included_types &&
			!(state->flags & META_MIXED_HASHES))
			metapage_set_flag(&reader, META_MIXED_HASHES, true);
		adds_entry = state->params.kind->insert(heap, index, state, row);
		/*
		 * A new version of a row does not count if it shares the old one's entry. An UPDATE
		 * alone is no proof: a trigger may have set the vector, or the row enters a partial index.
		 */
		if (left_out == 0 && (adds_entry || !(indexUnchanged || ItemPointerIsValid(&row->old_tid))))
			metapage_count_insert(index, state, heap_tid);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return false;
}
