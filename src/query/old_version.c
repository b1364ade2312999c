/*
 * old_version.c: finds the version of a row that a running UPDATE replaces.
 *
 * aminsert gets only the new version. But the executor has the old one in a slot of the table's
 * ResultRelInfo: ri_oldTupleSlot for UPDATE and MERGE, and oc_Existing for ON CONFLICT DO UPDATE.
 * That ResultRelInfo is recognized by the IndexInfo that aminsert gets, which it has created for
 * itself. So a statement in a trigger, or another one on the same table, is never taken for it, and
 * it lives as long as the IndexInfo. The slot may be left from an earlier row, as when MERGE
 * inserts one. So it counts only if its tuple in the heap points to the new version.
 *
 * COPY, logical replication and CREATE INDEX CONCURRENTLY have no such slot, and get no hint. Nor
 * does a row that moves to another partition, or one of a table that is not a heap.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "query/old_version.h"
#include "query/running_plan.h"
#include "storage/bufmgr.h"

/* In IndexInfo.ii_AmCache: the running query has no ResultRelInfo with this IndexInfo. */
static ResultRelInfo no_target;

/* Returns the ResultRelInfo of the running query that has opened an index, or &no_target. */
static ResultRelInfo *
find_target(const IndexInfo *info)
{
	const EState *estate = running_estate();
	ListCell *cell;

	if (estate == NULL)
		return &no_target;
	foreach (cell, list_concat_copy(estate->es_opened_result_relations,
									estate->es_tuple_routing_result_relations))
	{
		ResultRelInfo *target = lfirst(cell);

		for (int i = 0; i < target->ri_NumIndices; i++)
			if (target->ri_IndexRelationInfo[i] == info)
				return target;
	}
	return &no_target;
}

/*
 * If the heap tuple `old` has been updated to `tid`, returns the root of its HOT chain, which is
 * what indexes store. Otherwise returns an invalid TID.
 */
static ItemPointerData
root_if_replaced(PageReader *heap, ItemPointerData old, ItemPointer tid)
{
	Buffer buffer = reader_pin(heap, ItemPointerGetBlockNumber(&old), PAGE_ANY);
	Page page = BufferGetPage(buffer);
	HeapTupleHeader tuple = NULL;
	OffsetNumber roots[MaxHeapTuplesPerPage];

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	if (old.ip_posid <= Min(PageGetMaxOffsetNumber(page), MaxHeapTuplesPerPage) &&
		ItemIdIsNormal(PageGetItemId(page, old.ip_posid)))
		tuple = (HeapTupleHeader) PageGetItem(page, PageGetItemId(page, old.ip_posid));
	if (tuple == NULL || memcmp(&tuple->t_ctid, tid, sizeof(*tid)) != 0)
		ItemPointerSetInvalid(&old);
	else if (HeapTupleHeaderIsHeapOnly(tuple))
	{
		heap_get_root_tuples(page, roots);
		old.ip_posid = roots[old.ip_posid - 1];
	}
	LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
	reader_unpin(heap, buffer);
	return old;
}

ItemPointerData
old_version_find(Relation heap, IndexState *state, IndexInfo *info, ItemPointer tid)
{
	const ResultRelInfo *target;
	const TupleTableSlot *slot;
	PageReader pages;

	if (info->ii_AmCache == NULL)
		info->ii_AmCache = find_target(info);
	target = info->ii_AmCache;
	slot = target->ri_onConflict != NULL ? target->ri_onConflict->oc_Existing
										 : target->ri_oldTupleSlot;
	if (TupIsNull(slot) || !ItemPointerIsValid(&slot->tts_tid))
		return (ItemPointerData){0};
	page_reader_init_table(&pages, heap, &state->heap_cache, state->cxt);
	return pages.rel != NULL ? root_if_replaced(&pages, slot->tts_tid, tid) : (ItemPointerData){0};
}
