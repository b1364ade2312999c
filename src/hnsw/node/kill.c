/*
 * kill.c: marks a row of an element or of a list of duplicates as killed; see "Dead rows" in
 * src/scan/README.
 *
 * The mark is a bit of the row's TID (TID_KILLED). So it moves with the TID, and is overwritten
 * with it.
 *
 * Locks: the exclusive lock of the slot's page, under which the caller's function reads the table.
 */
#include "postgres.h"

#include "hnsw/node/node.h"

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
	for (uint32 i = 0; i < n && slot->state == SLOT_LIVE; i++)
		if (dead_row_is_at(row, &tids[i]))
			edit_field(reader, buffer, &tids[i].ip_posid, tids[i].ip_posid | TID_KILLED);
	page_unlock(buffer);
}
