/*
 * check_heap.c: checks the index's rows against the table.
 *
 * check_pages() records the TID of each row with the node that stores it.  Proved here:
 *
 * - The index has no row twice, and none beyond the end of the table.
 * - The row map leads from an element's own row to the element, if the check's snapshot sees it. In
 *   an ivfflat index it may also lead to a copy of the element that VACUUM was making when it was
 *   interrupted, or to whatever has taken the copy's place. Scans notice this.
 * - With heapallindexed, as in amcheck: the index has each row of the table that the check's
 *   snapshot sees, with the same vector, key columns and included columns.  Rows that cannot be
 *   indexed are not in the index, and a flag on its meta page says that the table has such rows.
 *   These are nulls and, for cosine distance, zero vectors.
 *
 * VACUUM may remove a row during the check, and an insert may then reuse its TID for another node.
 * So a TID that was found twice is an error only if both nodes still have it when read again.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "catalog/index.h"
#include "check/check.h"
#include "column/element.h"
#include "column/included_columns.h"
#include "miscadmin.h"
#include "nodes/execnodes.h"
#include "utils/memutils.h"


static int
row_compare(const void *a, const void *b)
{
	return ItemPointerCompare((ItemPointer) & ((const IndexedRow *) a)->tid,
							  (ItemPointer) & ((const IndexedRow *) b)->tid);
}

/*
 * Copies a row's node to check->to, and returns how often the node has the row now.  If `included`
 * is not NULL, counts only rows with these included columns.
 */
static int
node_has_row(HnswCheck *check, IndexedRow *row, const char *included)
{
	const PageLayout *layout = check->layout;
	PageKind kind = check->kinds[node_block(layout, row->node)];
	Slot *slot = check->to->slot;
	DuplicateSlot *list = (DuplicateSlot *) slot;
	int n = 0;

	Assert(kind == PAGE_ELEMENT || kind == PAGE_DUPLICATE);
	if (!check_slot_read(check, check->to, row->node, kind) || slot->state != SLOT_LIVE)
		return 0;
	if (kind == PAGE_ELEMENT)
		return ItemPointerEquals(&slot->u.heap_tid, &row->tid) &&
			   (included == NULL ||
				memcmp(slot_included(layout, slot), included, layout->included_size) == 0);
	for (int i = 0; i < Min(list->count, layout->duplicates_per_slot); i++)
		n += ItemPointerEquals(&list->tids[i], &row->tid) &&
			 (included == NULL ||
			  memcmp(duplicate_included(layout, list, i), included, layout->included_size) == 0);
	return n;
}

/* Checks that the index has each row once, and that its block exists. */
static void
check_each_once(HnswCheck *check)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(check->heap);

	for (int64 i = 0; i < check->nrows; i++)
	{
		IndexedRow *row = &check->rows[i];
		IndexedRow *next = row + 1;
		BlockNumber block = ItemPointerGetBlockNumber(&row->tid);

		CHECK_FOR_INTERRUPTS();
		if (i + 1 < check->nrows && row_compare(row, next) == 0 &&
			(row->node == next->node
				 ? node_has_row(check, row, NULL) > 1
				 : node_has_row(check, row, NULL) > 0 && node_has_row(check, next, NULL) > 0 &&
					   node_has_row(check, row, NULL) > 0))
			check_failed(check, next->node, "Row (%u,%u) is also stored at block %u, slot %u.",
						 TID_FORMAT_ARGS(&row->tid), NODE_FORMAT_ARGS(check->layout, row->node));
		/* the table may have grown */
		if (block >= nblocks && node_has_row(check, row, NULL) > 0 &&
			block >= (nblocks = RelationGetNumberOfBlocks(check->heap)))
			check_failed(check, row->node,
						 "Row (%u,%u) is beyond the end of the table, which has %u blocks.",
						 TID_FORMAT_ARGS(&row->tid), nblocks);
	}
}

/* Raises the error that the row map's entry for an element's row is `entry`, not the element. */
static void
report_map_entry(HnswCheck *check, IndexedRow *row, const MapCursor *cursor, NodeId entry)
{
	SlotCopy *copy = check->to;

	if (cursor->block == 0)
		check_failed(check, row->node,
					 "The row map has no leaf page for the element's row (%u,%u).",
					 TID_FORMAT_ARGS(&row->tid));
	if (entry == NODE_NONE)
		check_failed(check, row->node, "The row map has no entry for the element's row (%u,%u).",
					 TID_FORMAT_ARGS(&row->tid));
	if (check_slot_read(check, copy, entry, PAGE_ELEMENT))
		copy->problem = "which is another element";
	check_failed(check, row->node,
				 "The row map entry for the element's row (%u,%u) leads to block %u, slot %u, %s.",
				 TID_FORMAT_ARGS(&row->tid), NODE_FORMAT_ARGS(check->layout, entry), copy->problem);
}

/*
 * Counts the elements to which the row map leads from their own row. In a graph it must lead to all
 * of them.
 */
static void
check_map(HnswCheck *check)
{
	MapCursor cursor = {0};
	SlotCopy *copy = check->to;

	for (int64 i = 0; i < check->nrows; i++)
	{
		IndexedRow *row = &check->rows[i];
		NodeId node;

		CHECK_FOR_INTERRUPTS();
		if (!check_was_on(check, row->node, PAGE_ELEMENT) ||
			ItemPointerGetOffsetNumber(&row->tid) > check->state->shape.map_stride)
			continue;
		node = rowmap_find(&check->reader, &cursor, &row->tid);
		if (node == row->node)
			check->counts.mapped++;
		else if (check->state->shape.nlists == 0 && node_has_row(check, row, NULL) > 0 &&
				 check_complete(check, copy->slot))
			report_map_entry(check, row, &cursor, node);
	}
}

/* A scan of the table that compares its rows with the index. */
typedef struct HeapScan
{
	HnswCheck *check;
	const ElementType *type;
	IncludedColumns *included;
	bool has_included; /* included columns can be compared: their types have not changed */
	MemoryContext row_cxt;
	bool any_null; /* the table has a null that is not indexed */
	bool any_zero; /* the table has a zero vector that is not indexed */
} HeapScan;

/*
 * Checks that the index has a row of the table.  Called by table_index_build_scan() for each row
 * that the check's snapshot sees.
 */
static void
verify_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	HeapScan *heap = arg;
	HnswCheck *check = heap->check;
	SlotCopy *element = check->from;
	IndexedRow wanted = {*tid};
	IndexedRow *row = bsearch(&wanted, check->rows, check->nrows, sizeof(IndexedRow), row_compare);
	int column = element_column(index);
	MemoryContext old = MemoryContextSwitchTo(heap->row_cxt);
	bool indexed = !isnull[column] && element_read(heap->type, check->state->shape.spec.dims,
												   values[column], check->codes.vector);
	const char *included = included_columns_write(heap->included, values, isnull);

	CHECK_FOR_INTERRUPTS();
	heap->any_null |= isnull[column];
	heap->any_zero |= !isnull[column] && !indexed;
	check->counts.heap_rows++;
	if (indexed && row == NULL)
		ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
						errmsg("index \"%s\" does not have row (%u,%u) of table \"%s\"",
							   RelationGetRelationName(index), TID_FORMAT_ARGS(tid),
							   RelationGetRelationName(check->heap)),
						errhint("REINDEX the index.")));
	if (indexed)
	{
		bool has_row = node_has_row(check, row, heap->has_included ? included : NULL) > 0;
		bool in_list = check->to->tail.kind == PAGE_DUPLICATE;

		(void) check_slot_read(check, element,
							   in_list ? ((DuplicateSlot *) check->to->slot)->owner : row->node,
							   PAGE_ELEMENT);
		if (element->problem != NULL)
			check_failed(check, row->node, "Row (%u,%u) belongs to block %u, slot %u, %s.",
						 TID_FORMAT_ARGS(tid), NODE_FORMAT_ARGS(check->layout, element->node),
						 element->problem);
		if (!check_has_vector(check, element))
			check_failed(check, row->node, "The vector differs from that of row (%u,%u).",
						 TID_FORMAT_ARGS(tid));
		if (!check_row_key(check, element, values, isnull))
			check_failed(check, row->node, "The key differs from that of row (%u,%u).",
						 TID_FORMAT_ARGS(tid));
		if (!has_row)
			check_failed(check, row->node, "The included values differ from those of row (%u,%u).",
						 TID_FORMAT_ARGS(tid));
	}
	else if (row != NULL)
		check_failed(check, row->node, "Row (%u,%u) is in the index, but its vector is %s.",
					 TID_FORMAT_ARGS(tid), isnull[column] ? "null" : "zero");
	MemoryContextSwitchTo(old);
	MemoryContextReset(heap->row_cxt);
}

static void
check_table(HnswCheck *check)
{
	HeapScan heap = {.check = check,
					 .type = element_type(check->index, check->state->shape.spec.dims)};
	IndexInfo *info = BuildIndexInfo(check->index);
	TableScanDesc scan;
	MetaPage meta;

	heap.row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw check row", ALLOCSET_DEFAULT_SIZES);
	heap.included = included_columns_open(check->index, element_column(check->index));
	heap.has_included = included_columns_are_current(heap.included, check->state);
	/*
	 * ii_Concurrent: use the scan's snapshot, as the first scan of CREATE INDEX CONCURRENTLY does
	 */
	info->ii_Concurrent = true;
	scan = table_beginscan_strat(check->heap, check->snapshot, 0, NULL, true, false);
	table_index_build_scan(check->heap, check->index, info, true, false, verify_row, &heap, scan);
	/* the planner relies on the flags that say that all rows are indexed */
	check_read_meta(check, &meta);
	if (heap.any_null && (meta.flags & META_NO_NULL))
		page_corrupted(check->index, HNSWC_META_BLOCK,
					   "The table has null vectors, but the meta page says that it has none.");
	if (heap.any_zero && (meta.flags & META_NO_ZERO))
		page_corrupted(check->index, HNSWC_META_BLOCK,
					   "The table has zero vectors, but the meta page says that it has none.");
}

void
check_rows(HnswCheck *check)
{
	qsort(check->rows, check->nrows, sizeof(IndexedRow), row_compare);
	check_each_once(check);
	if (check->heapallindexed)
		check_table(check);
	check_map(check);
}
