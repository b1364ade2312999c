/*
 * duplicates.c: stores rows with equal vectors, and rows without a vector.
 *
 * Rows with equal vectors share one element. The element contains the first row, and from format 10
 * on a second one. If there are more, the heap TIDs of all but the first are in lists that are
 * linked from the element. Each list is a slot on a duplicate page, and the number of lists is not
 * limited. See also "Second rows" and "Promotion" in the README.
 *
 * A key for rows without a vector has such lists, too. It has no row of its own.
 *
 * Invariants:
 *
 * - A list belongs to one element or key, its owner, while it is in use. It is linked from the
 *   owner, except for a moment after it was created and before it is freed.
 * - A heap TID never moves from one list to another, so a reader that reads the lists one after the
 *   other sees each TID once.
 * - Only the first list of an owner gets new TIDs.
 * - A second row moves to a list in the edit that links the list, so no row is ever stored twice.
 * - A dead or freed list keeps its owner, its rows and its `next` until it is reused. So a reader
 *   that has read the element before a promotion finds the row in the list, and a later one finds
 *   it in the element.
 *
 * Locks: an owner's first list is replaced or extended under the exclusive lock of the owner's
 * page, which is taken before the duplicate page's lock. Only vacuum changes the other lists, under
 * the exclusive lock of the list's page. Lists are read under their page's share lock.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "hnsw/node/node.h"

/*
 * Adds a row to an owner's first list. Returns false if there is no list or it is full. The
 * owner's page is locked exclusively.
 */
static bool
first_list_add(PageReader *reader, NodeId owner, NodeId list, const ItemPointerData *tid)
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
		edit_write(&edit, 0, &slot->tids[slot->count], tid, sizeof(*tid));
		edit_set(&edit, 0, &slot->count, slot->count + 1);
		edit_commit(&edit);
		edit_free(&edit);
		added = true;
	}
	page_unlock(buffer);
	return added;
}

/* Creates a list that contains one row, and returns it. It is not linked from the owner yet. */
static NodeId
new_list(PageReader *reader, NodeId owner, NodeId next, RowClass rows, const ItemPointerData *tid)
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
	head.rows = rows;
	head.next = next;
	edit_write(&edit, place.page, place.target, &head, offsetof(DuplicateSlot, tids));
	edit_write(&edit, place.page, ((DuplicateSlot *) place.target)->tids, tid, sizeof(*tid));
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

/* Returns the word of a slot's header with its state and further rows, changed to these. */
static uint64
word_with(const Slot *slot, SlotState state, uint16 second, NodeId next)
{
	SlotWords head = {.slot = *slot};

	head.slot.state = state;
	head.slot.second = second;
	head.slot.next = next;
	return head.words[1];
}

/*
 * Makes a new list, which has one row, the first list of an owner whose page is locked exclusively.
 * The list takes over a second row, whose place its address gets.
 */
static void
link_new_list(PageReader *reader, Buffer buffer, Slot *owner, NodeId list)
{
	Buffer list_buffer = InvalidBuffer;
	PageEdit edit;

	edit_init(&edit, reader);
	edit_page(&edit, buffer);
	edit_set(&edit, 0, &((SlotWords *) owner)->words[1], word_with(owner, owner->state, 0, list));
	if (owner->second != 0)
	{
		DuplicateSlot *slot;

		/* a reader that finds the list waits for this lock */
		list_buffer =
			node_lock_slot(reader, list, PAGE_DUPLICATE, BUFFER_LOCK_EXCLUSIVE, (Slot **) &slot);
		edit_page(&edit, list_buffer);
		edit_set(&edit, 1, &slot->tids[1], slot->tids[0]);
		edit_set(&edit, 1, &slot->tids[0], slot_second(owner));
		edit_set(&edit, 1, &slot->count, 2);
	}
	edit_commit(&edit);
	edit_free(&edit);
	if (BufferIsValid(list_buffer))
		page_unlock(list_buffer);
}

/* The state of duplicates_add(). */
typedef struct Addition
{
	NodeId owner;
	int generation;
	RowClass rows;
	const ItemPointerData *tid;
	NodeId first; /* the owner's first list, when it was last read */
	NodeId list;  /* a new list that contains the row and whose `next` is `first`; or NODE_NONE */
} Addition;

/*
 * Adds a row to its owner: by linking add->list if there is one, or else to the owner itself or its
 * first list. Updates add->first. Returns 1 if the row was added, 0 if this needs a new list whose
 * `next` is add->first, and -1 if the owner was removed.
 */
static int
try_add(PageReader *reader, Addition *add)
{
	Slot *slot;
	Buffer buffer =
		node_lock_slot(reader, add->owner, owner_kind(add->rows), BUFFER_LOCK_EXCLUSIVE, &slot);
	int result = 1;

	if (slot->generation != add->generation || !slot_is_live(slot))
		result = -1;
	else if (add->list != NODE_NONE && slot_list(slot) == add->first)
		link_new_list(reader, buffer, slot, add->list);
	else if (add->list != NODE_NONE)
		result = 0;
	else if (graph_state(reader->state)->has_second_rows && add->rows == ROWS_WITH_VECTOR &&
			 slot->state == SLOT_LIVE && slot->second == 0 && slot->next == NODE_NONE)
		edit_field(reader, buffer, &((SlotWords *) slot)->words[1],
				   word_with(slot, SLOT_LIVE, ItemPointerGetOffsetNumber(add->tid),
							 ItemPointerGetBlockNumber(add->tid)));
	else
		result = first_list_add(reader, add->owner, slot_list(slot), add->tid) ? 1 : 0;
	add->first = slot_list(slot);
	page_unlock(buffer);
	return result;
}

bool
duplicates_add(PageReader *reader, NodeId owner, int generation, RowClass rows,
			   const ItemPointerData *tid)
{
	Addition add = {owner, generation, rows, tid};
	int result;

	Assert(ItemPointerIsValid(tid) && !reader->lock && !page_lock_is_held());
	while ((result = try_add(reader, &add)) == 0)
	{
		/*
		 * The new list is created without holding a lock, because allocating its slot may lock the
		 * meta page.
		 */
		if (add.list == NODE_NONE)
			add.list = new_list(reader, owner, add.first, rows, tid);
		else
			change_new_list(reader, add.list, add.first, 1);
		CHECK_FOR_INTERRUPTS();
	}
	if (result < 0 && add.list != NODE_NONE)
		change_new_list(reader, add.list, NODE_NONE, 0);
	return result > 0;
}

void
duplicates_edit_state(PageEdit *edit, Slot *element, SlotState state)
{
	edit_set(edit, 0, &((SlotWords *) element)->words[1],
			 word_with(element, state, 0, slot_list(element)));
}

void
duplicates_edit_own(PageEdit *edit, Slot *element, const ItemPointerData *own)
{
	SlotWords *target = (SlotWords *) element;
	SlotWords head = {.slot = *element};

	head.slot.u.heap_tid = *own;
	/* readers ignore the TID of a shell */
	if (element->state != SLOT_SHELL)
		edit_set(edit, 0, &element->state, SLOT_SHELL);
	edit_set(edit, 0, &target->words[0], head.words[0]);
	/* last, one store makes the own row valid and removes the others: see row_read() */
	edit_set(edit, 0, &target->words[1], word_with(element, SLOT_LIVE, 0, NODE_NONE));
}

void
duplicates_promote(PageReader *reader, Buffer buffer, Slot *shell, Buffer list_buffer,
				   DuplicateSlot *list)
{
	const PageLayout *layout = reader_layout(reader);
	PageEdit edit;

	Assert(shell->state == SLOT_SHELL && list->count == 1 && list->next == NODE_NONE);
	edit_init(&edit, reader);
	edit_page(&edit, buffer);
	duplicates_edit_own(&edit, shell, &list->tids[0]);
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
 * Moves a cursor to the present first list of its owner. Copies an element's own row to `tids`,
 * because it may have been promoted. Returns the number of rows, 0 or 1.
 */
static int
restart_at_owner(PageReader *reader, DuplicateCursor *cursor, ItemPointerData *tids)
{
	Slot *slot;
	Buffer buffer;
	int n = 0;

	cursor->restart_xid = U64FromFullTransactionId(ReadNextFullTransactionId());
	cursor->guard = (ChainGuard){0};
	buffer = node_lock_slot(reader, cursor->owner, cursor->owner_is_key ? PAGE_KEY : PAGE_ELEMENT,
							BUFFER_LOCK_SHARE, &slot);
	cursor->list = slot_is_live(slot) ? slot_list(slot) : NODE_NONE;
	/* a second row was added after the lists were gone, so the scan's snapshot cannot see it */
	if (!cursor->owner_is_key && slot->state == SLOT_LIVE && ItemPointerIsValid(&slot->u.heap_tid))
		tids[n++] = slot->u.heap_tid;
	page_unlock(buffer);
	return n;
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
