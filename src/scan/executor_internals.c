/*
 * executor_internals.c: a scan's uses of private state of the executor, the heap and the btree.
 *
 * Each function says why it does not use a supported interface. Check them for each new major
 * version of PostgreSQL. docs/ARCHITECTURE.md lists such uses in other files.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/nbtree.h"
#include "access/relscan.h"
#include "access/tableam.h"
#include "compat.h"
#include "miscadmin.h"
#include "scan/executor_internals.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "storage/predicate.h"
#include "store/optimistic.h"

/* Number of pages by which prefetching into the CPU's cache is ahead of a sequential scan. */
#define PAGES_AHEAD 4

void
internals_check_row(VectorScan *so, const ItemPointerData *tid)
{
	const PageReader *table = &so->table_pages;
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(tid);
	BlockNumber nblocks;

	if (table->rel == NULL || likely(block < table->cache->nblocks))
		return;
	nblocks = RelationGetNumberOfBlocks(table->rel);
	if (block >= nblocks)
		ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
						errmsg("index \"%s\" is corrupted: it refers to block %u of table \"%s\", "
							   "which has only %u blocks",
							   RelationGetRelationName(so->desc->indexRelation), block,
							   RelationGetRelationName(table->rel), nblocks),
						errhint("REINDEX the index.")));
	table->cache->nblocks = nblocks;
}

void
internals_prefetch_line_pointer(VectorScan *so, const ItemPointerData *tid)
{
	Size end = SizeOfPageHeaderData + ItemPointerGetOffsetNumber(tid) * sizeof(ItemIdData);

	if (so->table_pages.rel != NULL)
		reader_prefetch(&so->table_pages, ItemPointerGetBlockNumber(tid), 0, Min(end, BLCKSZ));
}

void
internals_prefetch_row(VectorScan *so, const ItemPointerData *tid)
{
	internals_prefetch_line_pointer(so, tid);
	if (so->table_pages.rel != NULL)
		reader_request(&so->table_pages, ItemPointerGetBlockNumber(tid));
}

/*
 * Reads the line pointer without a pin, so the buffer may hold another page by now. That is
 * harmless, because the value only selects an address to prefetch.
 */
void
internals_prefetch_tuple(VectorScan *so, const ItemPointerData *tid)
{
	OffsetNumber number = ItemPointerGetOffsetNumber(tid);
	const BlockHint *hint;
	ItemIdData line;
	Page page;

	if (so->table_pages.rel == NULL || !so->table_pages.optimistic || number > MaxHeapTuplesPerPage)
		return;
	hint = reader_hint(&so->table_pages, ItemPointerGetBlockNumber(tid));
	if (hint->block != ItemPointerGetBlockNumber(tid))
		return;
	page = BufferGetPage(hint->buffer);
	line = *PageGetItemId(page, number);
	prefetch_line((const char *) page + ItemIdGetOffset(&line) % BLCKSZ);
}

/*
 * Stores the pinned page in the heap's private fetch state (xs_cbuf). Otherwise the heap would look
 * up each row's page in the buffer mapping table, with several cache misses; reader_pin() is
 * faster. Without this, a search of 60,000 rows of sift-200k-128 takes 5 % more CPU time, 11 % with
 * LIMIT 100, and 35 % if ivfflat pre-filters 1 % of the rows.
 */
void
internals_pin_row(VectorScan *so, const ItemPointerData *tid)
{
	IndexFetchHeapData *fetch = (IndexFetchHeapData *) so->desc->xs_heapfetch;
	BlockNumber block = ItemPointerGetBlockNumber(tid);
	Buffer buffer;

	internals_check_row(so, tid);
	if (so->table_pages.rel == NULL || !so->table_pages.optimistic || fetch == NULL ||
		(BufferIsValid(fetch->xs_cbuf) && BufferGetBlockNumber(fetch->xs_cbuf) == block))
		return;
	buffer = reader_pin(&so->table_pages, block, PAGE_ANY);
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
 * Takes the matches of a page from the btree's private state, as btgetbitmap() does. A call of
 * index_getnext_tid() for each would take three times as long if keys repeat.
 */
double
internals_read_btree(IndexScanDesc btree, TidSet *rows)
{
	BTScanPos page = &((BTScanOpaque) btree->opaque)->currPos;
	int first;

	CHECK_FOR_INTERRUPTS();
	if (index_getnext_tid(btree, ForwardScanDirection) == NULL)
		return 0;
	first = page->itemIndex;
	page->itemIndex = page->lastItem;
	for (int i = first; i <= page->itemIndex; i++)
		tidset_add(rows, &page->items[i].heapTid);
	pgstat_count_index_tuples(btree->indexRelation, page->itemIndex - first);
	return COST_OF_BTREE_ROW * (page->itemIndex - first + 1) +
		   COST_OF_BTREE_ENTRY *
			   (page->items[page->itemIndex].indexOffset - page->items[first].indexOffset + 1);
}

/* Returns the page that a cursor reads n pages after `block`, or InvalidBlockNumber. */
static BlockNumber
page_after(const TableCursor *cursor, BlockNumber block, int n)
{
	for (; n > 0 && block != InvalidBlockNumber; n--)
		block = cursor->only != NULL ? tidset_next_block(cursor->only, block + 1) : block + 1;
	return block;
}

/* Finds the visible rows of the cursor's page, as a bitmap heap scan does. */
static void
find_visible_rows(VectorScan *so, TableCursor *cursor)
{
	BlockNumber block = BufferGetBlockNumber(cursor->buffer);
	Snapshot snapshot = so->desc->xs_snapshot;
	Page page;
	bool all_visible;

	CHECK_FOR_INTERRUPTS();
	for (int i = 0; i < lengthof(cursor->soon); i++)
		cursor->soon[i] = cursor->soon[i] == 0 ? page_after(cursor, block, (i + 1) * PAGES_AHEAD)
											   : page_after(cursor, cursor->soon[i], 1);
	reader_prefetch(&so->table_pages, cursor->soon[1], 0, SizeOfPageHeaderData);
	cursor->nrows = cursor->next_row = 0;
	LockBuffer(cursor->buffer, BUFFER_LOCK_SHARE);
	page = BufferGetPage(cursor->buffer);
	/* as in heapam.c, a standby does not trust the page's flag */
	all_visible = PageIsAllVisible(page) && !snapshot->takenDuringRecovery;
	for (int root = 1; root <= Min(PageGetMaxOffsetNumber(page), MaxHeapTuplesPerPage); root++)
	{
		HeapTuple row = &cursor->rows[cursor->nrows];
		ItemId item = PageGetItemId(page, root);
		ItemPointerData tid;

		ItemPointerSet(&tid, block, root);
		if (cursor->only != NULL && !tidset_has(cursor->only, &tid))
			continue;
		/* prefetch the same offset of a later page: tuples lie at similar offsets on all pages */
		reader_prefetch(&so->table_pages, cursor->soon[0], ItemIdGetOffset(item) % BLCKSZ, 1);
		cursor->roots[cursor->nrows] = root;
		if (all_visible && ItemIdIsNormal(item))
		{
			*row =
				(HeapTupleData){ItemIdGetLength(item), tid, RelationGetRelid(so->table_pages.rel),
								(HeapTupleHeader) PageGetItem(page, item)};
			cursor->nrows += !HeapTupleIsHeapOnly(row);
		}
		else
			cursor->nrows += heap_hot_search_buffer(&tid, so->table_pages.rel, cursor->buffer,
													snapshot, row, NULL, true);
	}
	LockBuffer(cursor->buffer, BUFFER_LOCK_UNLOCK);
}

/* Replaces cursor->buffer by the next page, or by InvalidBuffer at the end. */
static void
next_page(VectorScan *so, TableCursor *cursor)
{
	BlockNumber block = 0;
	ItemPointerData tid;

	if (BufferIsValid(cursor->buffer))
	{
		block = BufferGetBlockNumber(cursor->buffer) + 1;
		reader_unpin(&so->table_pages, cursor->buffer);
	}
	cursor->buffer = cursor->only == NULL ? page_sequence_next(&cursor->pages) : InvalidBuffer;
	if (cursor->only == NULL ||
		(block = tidset_next_block(cursor->only, block)) == InvalidBlockNumber)
		return;
	ItemPointerSet(&tid, block, FirstOffsetNumber);
	internals_check_row(so, &tid);
	tidset_read_ahead(cursor->only, &cursor->ahead, &so->table_pages, &tid);
	cursor->buffer = reader_pin(&so->table_pages, block, PAGE_ANY);
}

/*
 * Reads heap pages directly, because the table access method's scan returns the TID of a row's
 * visible version, whereas indexes have its HOT chain root. With a few wide rows on each page, that
 * scan also spends half of its time in the buffer mapping table.
 */
bool
internals_next_row(VectorScan *so, TableCursor *cursor, TupleTableSlot *slot, ItemPointerData *tid)
{
	Relation table = so->table_pages.rel;

	if (!BufferIsValid(cursor->buffer))
	{
		Assert(table != NULL && so->desc->xs_snapshot->snapshot_type == SNAPSHOT_MVCC);
		PredicateLockRelation(table, so->desc->xs_snapshot);
		if (cursor->only == NULL)
		{
			pgstat_count_heap_scan(table);
			page_sequence_begin(&cursor->pages, &so->table_pages);
		}
	}
	while (cursor->next_row == cursor->nrows)
	{
		ExecClearTuple(slot);
		next_page(so, cursor);
		if (!BufferIsValid(cursor->buffer))
			return false;
		find_visible_rows(so, cursor);
	}
	pgstat_count_heap_getnext(table);
	*tid = cursor->rows[cursor->next_row].t_self;
	ItemPointerSetOffsetNumber(tid, cursor->roots[cursor->next_row]);
	ExecStoreBufferHeapTuple(&cursor->rows[cursor->next_row++], slot, cursor->buffer);
	return true;
}

void
internals_stop_cursor(VectorScan *so, TableCursor *cursor, TupleTableSlot *slot)
{
	Assert(cursor->only == NULL);
	ExecClearTuple(slot);
	reader_unpin(&so->table_pages, cursor->buffer);
	page_sequence_end(&cursor->pages);
}
