/*
 * kill.c: marks a row of an element or of a list of duplicates as killed; see "Dead rows" in
 * src/scan/README. Also marks the row of an element as replaced.
 *
 * A mark is a bit of the row's TID (TID_MARKS). So it moves with the TID, and is overwritten
 * with it.
 *
 * Locks: the exclusive lock of the slot's page, under which the caller's function reads the table.
 */
#include "postgres.h"

#include "hnsw/node/node.h"

/* Marks a TID of a locked slot as killed if it equals the dead row's. `offset` is in the slot. */
static void
kill_if_equal(PageReader *reader, Buffer buffer, ItemPointerData tid, OffsetNumber *offset,
			  const DeadRow *row)
{
	tid.ip_posid &= ~TID_REPLACED;
	if (dead_row_is_at(row, &tid))
		edit_field(reader, buffer, offset, *offset | TID_KILLED);
}

void
node_kill_row(PageReader *reader, NodeId node, PageKind kind, const DeadRow *row)
{
	Slot *slot;
	Buffer buffer = node_lock_slot(reader, node, kind, BUFFER_LOCK_EXCLUSIVE, &slot);
	ItemPointerData *tids = &slot->u.heap_tid;
	uint32 n = 1;

	if (kind == PAGE_DUPLICATE)
	{
		tids = ((DuplicateSlot *) slot)->tids;
		n = Min(((DuplicateSlot *) slot)->count, reader_layout(reader)->duplicates_per_slot);
	}
	else if (slot->second != 0)
		kill_if_equal(reader, buffer, slot_second(slot), &slot->second, row);
	for (uint32 i = 0; i < n && slot->state == SLOT_LIVE; i++)
		kill_if_equal(reader, buffer, tids[i], &tids[i].ip_posid, row);
	page_unlock(buffer);
}

void
node_mark_replaced(PageReader *reader, NodeId element, const ItemPointerData *tid)
{
	Slot *slot;
	Buffer buffer = node_lock_slot(reader, element, PAGE_ELEMENT, BUFFER_LOCK_EXCLUSIVE, &slot);

	Assert(graph_state(reader->state)->has_second_rows);
	if (slot->state == SLOT_LIVE && memcmp(&slot->u.heap_tid, tid, sizeof(*tid)) == 0)
		edit_field(reader, buffer, &slot->u.heap_tid.ip_posid, tid->ip_posid | TID_REPLACED);
	page_unlock(buffer);
}
