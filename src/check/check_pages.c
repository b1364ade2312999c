/*
 * check_pages.c: checks each page by itself.
 *
 * Writers change a page in one critical section under its exclusive lock (store/edit_wal.c).  So a
 * copy that was made under the share lock must follow all rules of docs/FORMAT.md for a single
 * page.
 *
 * The first pass also records the kind of each block and the state of each node, which the later
 * steps use to check references between pages.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "check/check.h"

/*
 * Transaction ids by which the stamp of a free slot may be ahead of the next id.  After a crash,
 * ids that left no trace in the WAL are assigned again, and a standby knows only the ids that it
 * has replayed.
 */
#define MAX_XIDS_AHEAD (1024 * 1024)

/* By kind of page: a bit for each SlotState that its slots may have. */
static const uint8 allowed_states[PAGE_NODE_KINDS] = {
	[PAGE_ELEMENT] = 1 << SLOT_LIVE | 1 << SLOT_SHELL | 1 << SLOT_DEAD | 1 << SLOT_FREE,
	[PAGE_UPPER] = 1 << SLOT_LIVE | 1 << SLOT_DEAD | 1 << SLOT_FREE,
	[PAGE_DUPLICATE] = 1 << SLOT_LIVE | 1 << SLOT_FREE,
	[PAGE_KEY] = 1 << SLOT_LIVE,
};

/* Records that a node stores this row. */
static void
note_row(HnswCheck *check, const ItemPointerData *tid, NodeId node)
{
	if (!ItemPointerIsValid(tid))
		check_failed(check, node, "the address of a row is none");
	if (check->nrows == check->rows_size)
	{
		check->rows_size *= 2;
		check->rows = repalloc_huge(check->rows, check->rows_size * sizeof(IndexedRow));
	}
	check->rows[check->nrows++] = (IndexedRow){*tid, node};
}

static bool
all_zero(const char *from, const char *end)
{
	while (from < end)
		if (*from++ != 0)
			return false;
	return true;
}

/*
 * Checks a node's array of links.  Each link is another node and occurs once; the unused rest of
 * the array is zero.
 */
static void
verify_links(HnswCheck *check, NodeId node, Slot *slot)
{
	const PageLayout *layout = check->layout;
	const NodeId *links = slot_links(layout, slot);
	int capacity = GRAPH_CAPACITY(layout->m, slot->layer);
	int n = 0;

	for (; n < capacity && links[n] != NODE_NONE; n++)
	{
		if (links[n] == node)
			check_failed(check, node, "the node links to itself");
		for (int i = 0; i < n; i++)
			if (links[i] == links[n])
				check_failed(check, node, "two links lead to block %u, slot %u",
							 node_block(layout, links[n]), node_slot(layout, links[n]));
	}
	if (!all_zero((const char *) &links[n],
				  (const char *) slot +
					  (layout->key_offset > 0 ? layout->key_offset : layout->slot_size)))
		check_failed(check, node, "the list of links does not end after %d links", n);
	if (slot_is_live(slot))
		check->counts.links += n;
}

/* Checks the transaction id with which VACUUM stamped a free slot. */
static void
verify_free_xid(HnswCheck *check, NodeId node, Slot *slot, const PageTail *tail)
{
	uint64 freed = slot_freed(tail->kind, slot);
	uint64 next = U64FromFullTransactionId(ReadNextFullTransactionId());

	/* a list that was freed before any element led to it has the stamp 0 */
	if (freed > next + MAX_XIDS_AHEAD || (freed != 0 && freed < tail->free_xid))
		check_failed(check, node,
					 "the slot was freed by transaction " UINT64_FORMAT
					 ", but the first of its page by " UINT64_FORMAT
					 ", and the next transaction is " UINT64_FORMAT,
					 freed, tail->free_xid, next);
}

static void
verify_element(HnswCheck *check, NodeId node, Slot *slot)
{
	if (!slot_is_live(slot) && slot->next != NODE_NONE)
		check_failed(check, node, "an element that is removed has duplicates");
	if (slot->state == SLOT_LIVE)
		note_row(check, &slot->u.heap_tid, node);
	check->counts.elements += slot_is_live(slot);
	verify_links(check, node, slot);
}

static void
verify_upper(HnswCheck *check, NodeId node, Slot *slot)
{
	if (slot->state != SLOT_FREE && slot->u.base[2] != 0)
		check_failed(check, node, "the address of the node's element is none");
	if (slot->state != SLOT_FREE && slot->layer == 1 && slot->next != slot_base(slot))
		check_failed(check, node, "the node below one on layer 1 is not its element");
	check->counts.upper_nodes += slot->state == SLOT_LIVE;
	verify_links(check, node, slot);
}

static void
verify_list(HnswCheck *check, NodeId node, const DuplicateSlot *list)
{
	if (list->state != SLOT_LIVE)
		return;
	if (list->count > check->layout->duplicates_per_slot)
		check_failed(check, node, "a list of duplicates has %u rows, but room for %u", list->count,
					 check->layout->duplicates_per_slot);
	for (int i = 0; i < list->count; i++)
		note_row(check, &list->tids[i], node);
	check->counts.duplicates += list->count;
}

static void
verify_key(HnswCheck *check, NodeId node, const KeySlot *key)
{
	for (int i = 0; i < KEY_CHILDREN; i++)
		if (key->children[i] == node)
			check_failed(check, node, "a key leads to itself");
	if (key->size > key_room(check->layout))
		check_failed(check, node, "a key has %u bytes, but room for %u", key->size,
					 key_room(check->layout));
}

/* Checks a slot, and records its state, layer and key. */
static void
verify_slot(HnswCheck *check, NodeId node, Slot *slot, const PageTail *tail)
{
	Assert(node < check->nnodes);
	if (slot->state > SLOT_FREE || !(allowed_states[tail->kind] & (1 << slot->state)))
		check_failed(check, node, "the state of a slot is %d", slot->state);
	if (slot->uniform > (tail->kind == PAGE_ELEMENT && check->layout->included_size > 0))
		check_failed(check, node, "the reserved bytes of a slot are not zero");
	if ((slot->layer > 0) != (tail->kind == PAGE_UPPER) || slot->layer > GRAPH_MAX_LAYER)
		check_failed(check, node, "a slot on this page is on layer %d", slot->layer);
	if (tail->kind == PAGE_ELEMENT)
		verify_element(check, node, slot);
	else if (tail->kind == PAGE_UPPER)
		verify_upper(check, node, slot);
	else if (tail->kind == PAGE_DUPLICATE)
		verify_list(check, node, (DuplicateSlot *) slot);
	else
		verify_key(check, node, (KeySlot *) slot);
	if (slot->state == SLOT_FREE)
		verify_free_xid(check, node, slot, tail);
	check->counts.dead += slot->state == SLOT_DEAD;
	check->nodes[node] = slot->layer | (slot->state == SLOT_FREE   ? NODE_FREE
										: slot->state == SLOT_DEAD ? NODE_DEAD
																   : NODE_LIVE);
	if (check->node_keys != NULL && tail->kind <= PAGE_UPPER)
		check->node_keys[node] = *slot_key(check->layout, slot);
}

/*
 * Checks the place of the vectors of a page's slots.  Pages and places are allocated together, both
 * in ascending order.
 */
static void
verify_run(HnswCheck *check, BlockNumber block, const PageTail *tail)
{
	uint64 start = (uint64) tail->vector_block * PAGE_STREAM_SIZE + tail->vector_offset;
	bool has_vectors = tail->kind == PAGE_ELEMENT && check->layout->vector_size > 0;

	if (tail->vector_block == InvalidBlockNumber && tail->vector_offset == 0 &&
		(!has_vectors || tail->used == 0))
		return;
	if (!has_vectors)
		page_corrupted(check->index, block, "a page without vectors has a place for them");
	if (tail->vector_block == InvalidBlockNumber || tail->vector_offset >= PAGE_STREAM_SIZE ||
		start < check->run_end)
		page_corrupted(check->index, block, "its vectors are not where vectors can be");
	check->run_end = start + (uint64) check->layout->slots_per_page * check->layout->vector_size;
}

static void
verify_node_page(HnswCheck *check, BlockNumber block)
{
	const PageLayout *layout = check->layout;
	PageTail *tail = page_tail(check->page);
	uint32 used = page_used(&check->reader, block, check->page);
	uint32 nfree = 0;
	bool in_list = tail->kind == PAGE_ELEMENT && check->state->shape.nlists > 0;

	if (!all_zero(check->page + SizeOfPageHeaderData, check->page + layout->slot_start) ||
		(used == 0 && ((PageHeader) check->page)->pd_lower != SizeOfPageHeaderData) ||
		(tail->flags & ~PAGE_ON_FREE_LIST) != 0 || tail->reserved != 0 ||
		(!in_list && tail->list != 0))
		page_corrupted(check->index, block, "the reserved bytes of the page are not zero");
	if (!in_list && !(tail->flags & PAGE_ON_FREE_LIST) && tail->next_page != InvalidBlockNumber)
		page_corrupted(check->index, block, "the page is on no free list, but another follows it");
	if (used > 0 && block > page_max_block(layout))
		page_corrupted(check->index, block, "nodes on this page have no address");
	verify_run(check, block, tail);
	if (!page_is_current(check->state, tail))
		return;
	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, check->page, i);

		verify_slot(check, node_address(layout, block, i), slot, tail);
		nfree += slot->state == SLOT_FREE;
	}
	check->counts.free += nfree;
	if (nfree != tail->nfree)
		page_corrupted(check->index, block,
					   psprintf("%u slots are free, but the page counts %u", nfree, tail->nfree));
}

void
check_pages(HnswCheck *check)
{
	PageHeader header = (PageHeader) check->page;

	for (BlockNumber block = HNSWC_META_BLOCK; block < check->nblocks; block++)
	{
		PageKind kind;

		if (!check_copy_page(check, block, &kind))
		{
			check->kinds[block] = BLOCK_EMPTY;
			check->counts.empty_pages++;
			continue;
		}
		if (header->pd_lower < SizeOfPageHeaderData || header->pd_lower > header->pd_special ||
			(page_is_words(kind) && header->pd_lower < PAGE_STREAM_START + PAGE_STREAM_SIZE))
			page_corrupted(check->index, block,
						   psprintf("the page ends at byte %u", header->pd_lower));
		if (!all_zero(check->page + header->pd_lower, check->page + header->pd_special))
			page_corrupted(check->index, block, "what is not in use is not zero");
		if (kind < PAGE_NODE_KINDS)
			verify_node_page(check, block);
		else if (page_tail(check->page)->flags != 0)
			page_corrupted(check->index, block, "the reserved bytes of the page are not zero");
		check->kinds[block] = (uint8) kind;
		if (kind == PAGE_ELEMENT && !page_is_current(check->state, page_tail(check->page)))
			check->kinds[block] = BLOCK_FORMER;
		check->flags[block] = page_tail(check->page)->flags;
		check->counts.pages[kind]++;
	}
}
