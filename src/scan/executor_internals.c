/*
 * executor_internals.c: everything that a scan does with private state of the executor and of the
 * heap.
 *
 * Each function says why it does not use a supported interface. Check them for each new major
 * version of PostgreSQL. Other files only read plan nodes (query/running_plan.c).
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/relscan.h"
#include "access/tableam.h"
#include "compat.h"
#include "scan/executor_internals.h"
#include "scan/scan.h"
#include "store/optimistic.h"

/* Raises an error if a row of the index is beyond the end of the table. */
static void
check_row_address(VectorScan *so, const ItemPointerData *tid)
{
	const PageReader *heap = &so->heap;
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(tid);
	BlockNumber nblocks;

	if (heap->index == NULL || likely(block < heap->cache->nblocks))
		return;
	nblocks = RelationGetNumberOfBlocks(heap->index);
	if (block >= nblocks)
		ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
						errmsg("index \"%s\" is corrupted: it refers to block %u of table \"%s\", "
							   "which has only %u",
							   RelationGetRelationName(so->desc->indexRelation), block,
							   RelationGetRelationName(heap->index), nblocks),
						errhint("REINDEX the index.")));
	heap->cache->nblocks = nblocks;
}

void
internals_prefetch_row(VectorScan *so, const ItemPointerData *tid)
{
	Size end = SizeOfPageHeaderData + ItemPointerGetOffsetNumber(tid) * sizeof(ItemIdData);

	if (so->heap.index != NULL)
		reader_fetch(&so->heap, ItemPointerGetBlockNumber(tid), 0, Min(end, BLCKSZ));
}

/*
 * The line pointer is read without a pin, from whatever is in the buffer now. Nothing but the CPU's
 * cache depends on it.
 */
void
internals_prefetch_tuple(VectorScan *so, const ItemPointerData *tid)
{
	OffsetNumber number = ItemPointerGetOffsetNumber(tid);
	const BlockHint *hint;
	ItemIdData line;
	Page page;

	if (so->heap.index == NULL || !so->heap.optimistic || number > MaxHeapTuplesPerPage)
		return;
	hint = reader_hint(&so->heap, ItemPointerGetBlockNumber(tid));
	if (hint->block != ItemPointerGetBlockNumber(tid))
		return;
	page = BufferGetPage(hint->buffer);
	line = *PageGetItemId(page, number);
	prefetch_line((const char *) page + ItemIdGetOffset(&line) % BLCKSZ);
}

/*
 * For each row, the executor looks up its page in the buffer mapping table, and then waits for
 * memory several times. For ten rows this takes 10 % of a fast query's time. reader_pin() is
 * faster, and the scan has prefetched the page into the CPU's cache. The executor does not
 * look up a page that it has already.
 */
void
internals_pin_row(VectorScan *so, const ItemPointerData *tid)
{
	IndexFetchHeapData *fetch = (IndexFetchHeapData *) so->desc->xs_heapfetch;
	BlockNumber block = ItemPointerGetBlockNumber(tid);
	Buffer buffer;

	check_row_address(so, tid);
	if (so->heap.index == NULL || !so->heap.optimistic || fetch == NULL ||
		(BufferIsValid(fetch->xs_cbuf) && BufferGetBlockNumber(fetch->xs_cbuf) == block))
		return;
	buffer = reader_pin(&so->heap, block, PAGE_ANY);
	if (BufferIsValid(fetch->xs_cbuf))
		ReleaseBuffer(fetch->xs_cbuf);
	HEAP_FETCH_SET_BUFFER(fetch, buffer, block);
}

/*
 * EXPLAIN ANALYZE shows how many rows the filter has removed. The executor cannot count those that
 * the scan does not return, and an access method has no supported way to report them.
 */
void
internals_count_removed(VectorScan *so, double by_filter, double by_recheck)
{
	InstrCountFiltered1(so->nodes.node, by_filter);
	InstrCountFiltered2(so->nodes.node, by_recheck);
}

/*
 * A sequential scan returns the position of the visible version of a row, but indexes have that of
 * its first version. The table access method has no function for this; its own scan for index
 * builds does the same.
 */
void
internals_read_roots(TupleTableSlot *slot, OffsetNumber *roots)
{
	Buffer buffer = ((BufferHeapTupleTableSlot *) slot)->buffer;

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	heap_get_root_tuples(BufferGetPage(buffer), roots);
	LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
}
