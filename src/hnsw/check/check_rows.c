/*
 * check_rows.c: checks the rows of an hnsw index against the table.
 *
 * check_pages() records the TID of each row with the node that stores it.  Proved here:
 *
 * - The index has no row twice, and none beyond the end of the table.
 * - The row map leads from each row in an element to that element, if the check's snapshot sees it.
 * - With heapallindexed, each row has the same vector and key columns as in the table.
 *
 * VACUUM may remove a row during the check, and an insert may then reuse its TID for another node.
 * So a TID that was found twice is an error only if both nodes still have it when read again.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "hnsw/hnsw_check.h"

/* Returns true if a TID from a slot equals the row's TID. */
static bool
is_row(const ItemPointerData *stored, const IndexedRow *row)
{
	ItemPointerData tid = tid_unmarked(stored);

	return memcmp(&tid, &row->tid, sizeof(tid)) == 0;
}

/* Copies a row's node to check->to, and returns how often the node has the row now. */
static int
node_has_row(GraphCheck *check, IndexedRow *row)
{
	const PageLayout *layout = check->layout;
	PageKind kind = row->slot == ROW_IN_LIST ? PAGE_DUPLICATE : PAGE_ELEMENT;
	Slot *slot = check->to->slot;
	DuplicateSlot *list = (DuplicateSlot *) slot;
	int n = 0;

	if (!check_slot_read(check, check->to, row->node, kind))
		return 0;
	if (kind == PAGE_ELEMENT)
	{
		NodeRow rows = row_read(slot);

		return is_row(&rows.heap_tid, row) + is_row(&rows.second_tid, row);
	}
	if (slot->state != SLOT_LIVE)
		return 0;
	for (int i = 0; i < Min(list->count, layout->duplicates_per_slot); i++)
		n += is_row(&list->tids[i], row);
	return n;
}

/* Checks that the index has each row once, and that its block exists. */
static void
check_each_once(GraphCheck *check)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(check->common->heap);

	for (int64 i = 0; i < check->common->nrows; i++)
	{
		IndexedRow *row = &check->common->rows[i];
		IndexedRow *next = row + 1;
		BlockNumber block = ItemPointerGetBlockNumber(&row->tid);

		CHECK_FOR_INTERRUPTS();
		if (i + 1 < check->common->nrows && ItemPointerEquals(&row->tid, &next->tid) &&
			(row->node == next->node
				 ? node_has_row(check, row) > 1
				 : node_has_row(check, row) > 0 && node_has_row(check, next) > 0 &&
					   node_has_row(check, row) > 0))
			check_failed(check, next->node, "Row (%u,%u) is also stored at block %u, slot %u.",
						 TID_FORMAT_ARGS(&row->tid), NODE_FORMAT_ARGS(check->layout, row->node));
		/* the table may have grown */
		if (block >= nblocks && node_has_row(check, row) > 0 &&
			block >= (nblocks = RelationGetNumberOfBlocks(check->common->heap)))
			check_failed(check, row->node,
						 "Row (%u,%u) is beyond the end of the table, which has %u blocks.",
						 TID_FORMAT_ARGS(&row->tid), nblocks);
	}
}

/* Raises the error that the row map's entry for an element's row is `entry`, not the element. */
static void
report_map_entry(GraphCheck *check, IndexedRow *row, const MapCursor *cursor, NodeId entry)
{
	SlotCopy *copy = check->to;

	if (cursor->leaves[map_part(&row->tid)] == 0)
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
 * Counts the elements to which the row map leads from their own row. It must lead to all of them,
 * also from a second row.
 */
static void
check_map(GraphCheck *check)
{
	MapCursor cursor = {0};

	for (int64 i = 0; i < check->common->nrows; i++)
	{
		IndexedRow *row = &check->common->rows[i];
		NodeId node;

		CHECK_FOR_INTERRUPTS();
		if (row->slot == ROW_IN_LIST || !rowmap_covers(&row->tid))
			continue;
		rowmap_find(&check->common->reader, &cursor, &row->tid, 1, &node);
		if (node == row->node)
			check->counts.mapped += row->slot == ROW_OWN;
		else if (node_has_row(check, row) > 0 && check_row_visible(check, &row->tid))
			report_map_entry(check, row, &cursor, node);
	}
}

/*
 * Returns true if the slot of a list may not name the element of its former rows any more: a row
 * was promoted from it during the check, and replay may have reused it.
 */
static bool
has_lost_owner(const GraphCheck *check, DuplicateSlot *list)
{
	const PageReader *reader = &check->common->reader;

	return reader->lock &&
		   xid_from_stored(&list_end(check->layout, list)->promoted) >= reader->first_xid;
}

/* A RowVerifier. */
static void
verify_row(IndexCheck *common, IndexedRow *row, const IndexRow *values, const char *problem,
		   void *arg)
{
	GraphCheck *check = arg;
	const ItemPointerData *tid = &row->tid;
	DuplicateSlot *list = (DuplicateSlot *) check->to->slot;
	bool in_list = row->slot == ROW_IN_LIST;
	SlotCopy *owner = check->from;
	RowClass stored;

	(void) node_has_row(check, row);
	if (in_list && has_lost_owner(check, list))
		return;
	stored = in_list ? list->rows : ROWS_WITH_VECTOR;
	if (values == NULL || (stored == ROWS_WITH_VECTOR && !row_has_vector(values)))
		check_failed(check, row->node, "Row (%u,%u) is in the index, but its vector is %s.",
					 TID_FORMAT_ARGS(tid), problem);
	if (!check_slot_read(check, owner, in_list ? list->owner : row->node, owner_kind(stored)))
		check_failed(check, row->node, "Row (%u,%u) belongs to block %u, slot %u, %s.",
					 TID_FORMAT_ARGS(tid), NODE_FORMAT_ARGS(check->layout, owner->node),
					 owner->problem);
	if (stored == ROWS_WITH_VECTOR)
		memcpy(check->codes.vector, values->vector, values->dims * sizeof(float));
	if (stored != key_row_class(values) ||
		(stored == ROWS_WITH_VECTOR && !check_has_vector(check, owner)))
		check_failed(check, row->node, "The vector differs from that of row (%u,%u).",
					 TID_FORMAT_ARGS(tid));
	if (check->key_columns != NULL &&
		!check_row_key(
			check, stored == ROWS_WITH_VECTOR ? *slot_key(check->layout, owner->slot) : owner->node,
			values))
		check_failed(check, row->node, "The key differs from that of row (%u,%u).",
					 TID_FORMAT_ARGS(tid));
}

void
check_rows(GraphCheck *check)
{
	check_sort_rows(check->common);
	check_each_once(check);
	if (check->common->heapallindexed)
		check_table(check->common, verify_row, check);
	check_map(check);
}
