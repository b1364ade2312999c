/*
 * duplicates.c: stores rows with equal vectors.
 *
 * Rows with equal vectors share one element. The element contains the first row; the heap TIDs of
 * the others are in lists that are linked from the element. Each list is a slot on a duplicate
 * page, and the number of lists is not limited. See also "Promotion" in the README.
 *
 * Invariants:
 *
 * - A list belongs to one element, its owner, while it is in use. It is linked from the owner,
 *   except for a moment after it was created and before it is freed.
 * - A heap TID never moves from one list to another, so a reader that reads the lists one after the
 *   other sees each TID once.
 * - Only the first list of an element gets new TIDs.
 * - A dead or freed list keeps its owner, its rows and its `next` until it is reused. So a reader
 *   that has read the element before a promotion finds the row in the list, and a later one finds
 *   it in the element.
 *
 * Locks: an element's first list is replaced or extended under the exclusive lock of the element's
 * page, which is taken before the duplicate page's lock. Only vacuum changes the other lists, under
 * the exclusive lock of the list's page. Lists are read under their page's share lock.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "hnsw/node/node.h"

/*
 * Adds a row to an element's first list. Returns false if there is no list or it is full. The
 * element's page is locked exclusively.
 */
static bool
first_list_add(PageReader *reader, NodeId owner, NodeId list, const NewElement *row)
{
	Buffer buffer;
	DuplicateSlot *slot;
	bool added = false;

	if (list == NODE_NONE)
		return false;
	buffer = node_lock_slot(reader, list, PAGE_DUPLICATE, BUFFER_LOCK_EXCLUSIVE, (Slot **) &slot);
	if (slot->state == SLOT_LIVE && slot->owner == owner &&
		slot->count < reader_layout(reader)->duplicates_per_slot)
	{
		PageEdit edit;

		edit_init(&edit, reader);
		edit_page(&edit, buffer);
		edit_write(&edit, 0, &slot->tids[slot->count], &row->heap_tid, sizeof(row->heap_tid));
		edit_set(&edit, 0, &slot->count, slot->count + 1);
		edit_commit(&edit);
		edit_free(&edit);
		added = true;
	}
	page_unlock(buffer);
	return added;
}

/* Creates a list that contains one row, and returns it. It is not linked from the element yet. */
static NodeId
new_list(PageReader *reader, NodeId owner, NodeId next, const NewElement *row)
{
	PageEdit edit;
	SlotPlace place;
	DuplicateSlot head = {0};

	edit_init(&edit, reader);
	alloc_slot(reader, &edit, PAGE_DUPLICATE, &place);
	head.owner = owner;
	head.count = 1;
	head.generation = place.generation;
	head.state = SLOT_LIVE;
	head.next = next;
	edit_write(&edit, place.page, place.target, &head, offsetof(DuplicateSlot, tids));
	edit_write(&edit, place.page, ((DuplicateSlot *) place.target)->tids, &row->heap_tid,
			   sizeof(row->heap_tid));
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(place.buffer);
	return place.node;
}

/*
 * Changes a list that is not linked yet. A list that is not needed any more gets a count of 0, so
 * that vacuum frees it.
 */
static void
change_new_list(PageReader *reader, NodeId list, NodeId next, uint16 count)
{
	DuplicateSlot *slot;
	Buffer buffer =
		node_lock_slot(reader, list, PAGE_DUPLICATE, BUFFER_LOCK_EXCLUSIVE, (Slot **) &slot);

	Assert(slot->state == SLOT_LIVE && slot->count == 1);
	edit_field(reader, buffer, &slot->next, next);
	if (count != slot->count)
		edit_field(reader, buffer, &slot->count, count);
	page_unlock(buffer);
}

/*
 * Adds a row to an element: to its first list if `list` is NODE_NONE. Otherwise `list` is a new
 * list that contains the row and whose `next` is *first, and it becomes the element's first list.
 * Sets *first to the element's present first list. Returns 1 if the row was added, 0 if this needs
 * a new list whose `next` is *first, and -1 if the element was removed.
 */
static int
try_add(PageReader *reader, NodeId element, int generation, const NewElement *row, NodeId list,
		NodeId *first)
{
	Slot *slot;
	Buffer buffer = node_lock_slot(reader, element, PAGE_ELEMENT, BUFFER_LOCK_EXCLUSIVE, &slot);
	bool is_live = slot->generation == generation && slot_is_live(slot);
	int result = 0;

	if (!is_live)
		result = -1;
	else if (list == NODE_NONE)
		result = first_list_add(reader, element, slot->next, row) ? 1 : 0;
	else if (slot->next == *first)
	{
		edit_field(reader, buffer, &slot->next, list);
		result = 1;
	}
	*first = slot->next;
	page_unlock(buffer);
	return result;
}

bool
duplicates_add(PageReader *reader, NodeId element, int generation, const NewElement *row)
{
	NodeId first = NODE_NONE;
	NodeId list = NODE_NONE;
	int result;

	Assert(ItemPointerIsValid(&row->heap_tid) && !reader->lock && !page_lock_is_held());
	while ((result = try_add(reader, element, generation, row, list, &first)) == 0)
	{
		/*
		 * The new list is created without holding a lock, because allocating its slot may lock the
		 * meta page.
		 */
		if (list == NODE_NONE)
			list = new_list(reader, element, first, row);
		else
			change_new_list(reader, list, first, 1);
		CHECK_FOR_INTERRUPTS();
	}
	if (result < 0 && list != NODE_NONE)
		change_new_list(reader, list, NODE_NONE, 0);
	return result > 0;
}

void
duplicates_promote(PageReader *reader, Buffer buffer, Slot *shell, Buffer list_buffer,
				   DuplicateSlot *list)
{
	const PageLayout *layout = reader_layout(reader);
	SlotWords *target = (SlotWords *) shell;
	SlotWords head = {.slot = *shell};
	PageEdit edit;

	Assert(shell->state == SLOT_SHELL && list->count == 1 && list->next == NODE_NONE);
	head.slot.u.heap_tid = list->tids[0];
	head.slot.state = SLOT_LIVE;
	head.slot.next = NODE_NONE;
	edit_init(&edit, reader);
	edit_page(&edit, buffer);
	edit_set(&edit, 0, &target->words[0], head.words[0]);
	/* last, one store makes the own row valid and removes the list: see row_read() */
	edit_set(&edit, 0, &target->words[1], head.words[1]);
	edit_page(&edit, list_buffer);
	edit_set(&edit, 1, &list->state, SLOT_DEAD);
	edit_set(&edit, 1, &list_end(layout, list)->promoted,
			 xid_to_stored(U64FromFullTransactionId(ReadNextFullTransactionId())));
	edit_commit(&edit);
	edit_free(&edit);
}

/*
 * Returns true if replay may have reused the slot of a list since the cursor learned its address.
 * See "On a standby" in the README.
 */
static bool
may_be_reused(const PageReader *reader, const DuplicateCursor *cursor, DuplicateSlot *list)
{
	FullTransactionId since;
	FullTransactionId oldest_stamp;

	if (!reader->lock)
		return false;
	since = oldest_stamp = FullTransactionIdFromU64(Max(reader->first_xid, cursor->restart_xid));
	/* see graph_vacuum_free_xid() */
	FullTransactionIdRetreat(&oldest_stamp);
	return xid_from_stored(&list_end(reader_layout(reader), list)->freed) >=
			   U64FromFullTransactionId(oldest_stamp) &&
		   FullTransactionIdFollows(ReadNextFullTransactionId(), since);
}

/*
 * Moves a cursor to the present first list of its owner. Copies the owner's own row to *tid,
 * because it may have been promoted. Returns the number of rows, 0 or 1.
 */
static int
restart_at_owner(PageReader *reader, DuplicateCursor *cursor, ItemPointerData *tid)
{
	Slot *slot;
	Buffer buffer;
	bool has_row;

	cursor->restart_xid = U64FromFullTransactionId(ReadNextFullTransactionId());
	cursor->guard = (ChainGuard){0};
	buffer = node_lock_slot(reader, cursor->owner, PAGE_ELEMENT, BUFFER_LOCK_SHARE, &slot);
	cursor->list = slot_is_live(slot) ? slot->next : NODE_NONE;
	*tid = slot->u.heap_tid;
	has_row = slot->state == SLOT_LIVE && ItemPointerIsValid(tid);
	page_unlock(buffer);
	return has_row ? 1 : 0;
}

int
duplicates_next(PageReader *reader, DuplicateCursor *cursor, ItemPointerData *tids)
{
	const PageLayout *layout = reader_layout(reader);
	BlockNumber block = node_block(layout, cursor->list);
	DuplicateSlot *slot;
	Buffer buffer;
	int n;

	Assert(cursor->list != NODE_NONE && cursor->owner != NODE_NONE);
	/* an element may have millions of duplicates */
	CHECK_FOR_INTERRUPTS();
	buffer =
		node_lock_slot(reader, cursor->list, PAGE_DUPLICATE, BUFFER_LOCK_SHARE, (Slot **) &slot);
	if (may_be_reused(reader, cursor, slot))
	{
		page_unlock(buffer);
		return restart_at_owner(reader, cursor, tids);
	}
	chain_guard(&cursor->guard, reader, cursor->list, "duplicate lists");
	if (slot->count > layout->duplicates_per_slot)
		node_corrupted(reader, cursor->list,
					   "The duplicate list has %u rows, but room for only %u.", slot->count,
					   layout->duplicates_per_slot);
	if (slot->owner != cursor->owner)
		page_corrupted(reader->rel, block,
					   "The duplicate list in slot %u belongs to block %u, slot %u, but is "
					   "on the chain of block %u, slot %u.",
					   node_slot(layout, cursor->list), NODE_FORMAT_ARGS(layout, slot->owner),
					   NODE_FORMAT_ARGS(layout, cursor->owner));
	if (slot->state != SLOT_LIVE && slot->state != SLOT_DEAD && slot->state != SLOT_FREE)
		page_corrupted(
			reader->rel, block,
			"The duplicate list in slot %u has state %d, but must be live, dead or free.",
			node_slot(layout, cursor->list), slot->state);
	n = slot->count;
	memcpy(tids, slot->tids, n * sizeof(ItemPointerData));
	for (int i = 0; i < n; i++)
		if (!ItemPointerIsValid(&tids[i]))
			node_corrupted(reader, cursor->list,
						   "Row %d of the duplicate list has the invalid TID (%u,0).", i,
						   ItemPointerGetBlockNumberNoCheck(&tids[i]));
	cursor->list = slot->next;
	page_unlock(buffer);
	return n;
}
