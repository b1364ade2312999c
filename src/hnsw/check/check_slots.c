/*
 * check_slots.c: checks the references between slots, while other sessions write.
 *
 * Proved here:
 *
 * - A live node's links lead to nodes of its layer and of its key's graph.  These may be dead, if a
 *   VACUUM is running or was interrupted, but not free.
 * - The links of dead and free nodes are not maintained.  They lead to slots on pages of the right
 *   kind, so that a search that has reached a dead or free node can follow them.
 * - A live node above layer 0 belongs to an element that is not free and has the same code.  It
 *   leads down to the same element's node one layer lower, and is the only node that leads there.
 * - The lists of duplicates of a live element or of a key are in use, belong to it, and end.
 * - A list with a row that the check's snapshot sees is among the lists of its owner.  Other
 *   lists may not be: an insert has not linked them yet or has failed, or VACUUM has emptied them.
 *
 * Most links are checked with the states that check_pages.c recorded. Everything else, and a link
 * that contradicts these, is decided by check_reference(). The README explains why its result is
 * certain.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "hnsw/hnsw_check.h"

/* The words of a slot that contain the address of another. */
typedef enum RefKind
{
	REF_LINK,
	REF_DOWN,    /* upper node: the node one layer lower */
	REF_ELEMENT, /* upper node: its element */
	REF_LIST,    /* element, key or list: the next list of duplicates */
	REF_KEY,
} RefKind;

/* The subjects of error messages. */
static const char *const ref_names[] = {
	[REF_LINK] = "A link",
	[REF_DOWN] = "The downlink",
	[REF_ELEMENT] = "The reference to the node's element",
	[REF_LIST] = "The reference to the next duplicate list",
	[REF_KEY] = "The reference to the node's key",
};

/* Returns an address that a slot contains.  `i` is the number of a link. */
static NodeId
ref_target(const PageLayout *layout, Slot *from, RefKind ref, int i)
{
	switch (ref)
	{
		case REF_LINK:
			return slot_links(layout, from)[i];
		case REF_ELEMENT:
			return slot_base(from);
		case REF_KEY:
			return *slot_key(layout, from);
		case REF_LIST:
			return slot_list(from);
		default:
			return from->next;
	}
}

/* Returns the kind of the page that a reference leads to. */
static PageKind
ref_page(RefKind ref, const Slot *from)
{
	switch (ref)
	{
		case REF_LIST:
			return PAGE_DUPLICATE;
		case REF_KEY:
			return PAGE_KEY;
		case REF_ELEMENT:
			return PAGE_ELEMENT;
		default:
			return layer_kind(from->layer - (ref == REF_DOWN));
	}
}

static const char *
other_element(const PageLayout *layout, NodeId element)
{
	return psprintf("which belongs to another element, at block %u, slot %u",
					NODE_FORMAT_ARGS(layout, element));
}

/* Returns why `from` must not refer to `to`, as a clause like SlotCopy.problem; NULL if it may. */
static const char *
ref_problem(const GraphCheck *check, RefKind ref, const SlotCopy *from, const SlotCopy *to)
{
	const PageLayout *layout = check->layout;
	Slot *a = from->slot;
	Slot *b = to->slot;
	const char *problem = check_state_problem(b);
	int layer = a->layer - (ref == REF_DOWN);

	if (problem != NULL || ref == REF_KEY)
		return problem;
	if (ref == REF_LIST)
	{
		NodeId owner = ((DuplicateSlot *) b)->owner;

		if (b->state == SLOT_DEAD)
			return "which is dead";
		if (owner !=
			(from->tail.kind == PAGE_DUPLICATE ? ((DuplicateSlot *) a)->owner : from->node))
			return other_element(layout, owner);
		/* the byte with the RowClass of lists and keys is 0 in an element */
		return a->layer == b->layer ? NULL : "which has rows of another class";
	}
	if (layout->key_offset > 0 && *slot_key(layout, a) != *slot_key(layout, b))
		return check_key_problem(layout, b);
	if (ref == REF_ELEMENT)
		return memcmp(slot_code(a), slot_code(b), layout->code_size) == 0
				   ? NULL
				   : "which has a different code";
	if (b->layer != layer)
		return psprintf("which is on layer %d instead of %d", b->layer, layer);
	if (ref == REF_DOWN && b->layer > 0 && slot_base(a) != slot_base(b))
		return other_element(layout, slot_base(b));
	return NULL;
}

/*
 * Checks an address in a live slot, and returns it.  Returns NODE_NONE if the slot does not have
 * the reference any more.  Raises an error if the reference is wrong.
 */
static NodeId
check_reference(GraphCheck *check, NodeId node, PageKind kind, RefKind ref, int i)
{
	const PageLayout *layout = check->layout;
	SlotCopy *from = check->from;
	SlotCopy *to = check->to;

	Assert(i == 0 || ref == REF_LINK);
	for (;;)
	{
		NodeId target;

		if (!check_slot_read(check, from, node, kind) || !slot_is_live(from->slot))
			return NODE_NONE;
		target = ref_target(layout, from->slot, ref, i);
		if (target == NODE_NONE)
			return NODE_NONE;
		if (check_slot_read(check, to, target, ref_page(ref, from->slot)))
			to->problem = ref_problem(check, ref, from, to);
		if (to->problem == NULL)
			return target;
		if (check_slot_read(check, check->again, node, kind) &&
			memcmp(check->again->slot, from->slot, layout->slot_size) == 0)
			check_failed(check, node, "%s leads to block %u, slot %u, %s.", ref_names[ref],
						 NODE_FORMAT_ARGS(layout, target), to->problem);
	}
}

static void
check_links(GraphCheck *check, NodeId node, Slot *slot, PageKind kind)
{
	const PageLayout *layout = check->layout;
	NodeId links[GRAPH_MAX_LINKS];
	int n = links_read(slot_links(layout, slot), GRAPH_CAPACITY(layout->m, slot->layer), links);

	for (int i = 0; i < n; i++)
	{
		uint8 seen = check_node(check, links[i]);
		bool was_there = check_was_on(check, links[i], kind);

		if (slot_is_live(slot))
		{
			if (!was_there || (seen & NODE_STATE) == NODE_FREE ||
				(seen & NODE_LAYER) != slot->layer ||
				(check->node_keys != NULL && check->node_keys[links[i]] != *slot_key(layout, slot)))
				(void) check_reference(check, node, kind, REF_LINK, i);
		}
		else if (!was_there && !check_slot_read(check, check->to, links[i], kind))
			check_failed(check, node, "A link of the removed node leads to block %u, slot %u, %s.",
						 NODE_FORMAT_ARGS(layout, links[i]), check->to->problem);
	}
}

/* Checks the references of a live upper node to its element and to the node one layer lower. */
static void
check_down(GraphCheck *check, NodeId node)
{
	NodeId below;

	if (check_reference(check, node, PAGE_UPPER, REF_ELEMENT, 0) == NODE_NONE)
		return;
	below = check_reference(check, node, PAGE_UPPER, REF_DOWN, 0);
	if (below == NODE_NONE || below >= check->nnodes)
		return;
	/* on a standby, the slot of the other node may have been reused */
	if ((check->marks[below] & MARK_HAS_UPPER) && !RecoveryInProgress())
		check_failed(check, node,
					 "The downlink leads to block %u, slot %u, and so does that of another node.",
					 NODE_FORMAT_ARGS(check->layout, below));
	check->marks[below] |= MARK_HAS_UPPER;
}

void
check_lists_of(GraphCheck *check, NodeId owner, PageKind kind)
{
	ChainGuard guard = {0};
	NodeId list = check_reference(check, owner, kind, REF_LIST, 0);

	while (list != NODE_NONE)
	{
		chain_guard(&guard, &check->common->reader, list, "duplicate lists");
		if (list < check->nnodes)
			check->marks[list] |= MARK_LISTED;
		list = check_reference(check, list, PAGE_DUPLICATE, REF_LIST, 0);
	}
}

/*
 * Checks a list that was not found with its element: a CheckVisitor.  The element's present lists
 * are read once more, as a scan reads them, because they may have changed since.
 */
static void
check_lost_list(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	const DuplicateSlot *list = (const DuplicateSlot *) slot;
	const PageLayout *layout = check->layout;
	ItemPointerData tids[BLCKSZ / sizeof(ItemPointerData)];
	DuplicateCursor cursor = {.owner = list->owner, .owner_is_key = list->rows != ROWS_WITH_VECTOR};
	bool visible = false;

	Assert(kind == PAGE_DUPLICATE);
	for (int i = 0; i < list->count && list->state == SLOT_LIVE && !visible; i++)
		visible = check_row_visible(check, &list->tids[i]);
	if (!visible)
		return;
	if (check_slot_read(check, check->from, list->owner, owner_kind(list->rows)))
		cursor.list = slot_list(check->from->slot);
	while (cursor.list != NODE_NONE && cursor.list != node)
		(void) duplicates_next(&check->common->reader, &cursor, tids);
	/* VACUUM may have promoted the row since the list was read */
	if (cursor.list == NODE_NONE && check_slot_read(check, check->to, node, PAGE_DUPLICATE) &&
		check->to->slot->state == SLOT_LIVE && check->to->slot->generation == list->generation)
		check_failed(
			check, node, "The duplicate list is not on the chain of its %s at block %u, slot %u.",
			cursor.owner_is_key ? "key" : "element", NODE_FORMAT_ARGS(layout, list->owner));
}

/* Checks a node and the slots that it refers to: a CheckVisitor. */
static void
check_node_references(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	check_links(check, node, (Slot *) slot, kind);
	if (!slot_is_live(slot))
		return;
	if (check->node_keys != NULL &&
		!check_was_on(check, *slot_key(check->layout, (Slot *) slot), PAGE_KEY))
		(void) check_reference(check, node, kind, REF_KEY, 0);
	check_entry_layer(check, node, slot);
	if (kind == PAGE_UPPER)
	{
		check_down(check, node);
		return;
	}
	/* VACUUM may have promoted a duplicate before check_pages() read its list */
	if ((check->marks[node] & MARK_HAD_LIST) && slot->state == SLOT_LIVE)
		check_note_tid(check->common, node, ROW_OWN, slot->u.heap_tid);
	check_code(check, node, slot, page_tail(check->common->page));
	if (slot_list(slot) != NODE_NONE)
		check_lists_of(check, node, PAGE_ELEMENT);
}

void
check_references(GraphCheck *check)
{
	check_each_slot(check, 1 << PAGE_ELEMENT | 1 << PAGE_UPPER, 0, 0, check_node_references);
	check_each_slot(check, 1 << PAGE_DUPLICATE, MARK_LISTED, 0, check_lost_list);
}
