/*
 * check_pages.c: checks each page by itself.
 *
 * Writers change a page in one critical section under its exclusive lock (store/edit_wal.c).  So a
 * copy that was made under the share lock must follow all rules of docs/FORMAT.md for a single
 * page.  Its kind must also fit its place in a group of blocks (hnsw_format.h).
 *
 * The first pass also records the kind of each block and the state of each node, which the later
 * steps use to check references between pages.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "hnsw/hnsw_check.h"

/*
 * Transaction ids by which the stamp of a free slot may be ahead of the next id.  After a crash,
 * ids that left no trace in the WAL are assigned again, and a standby knows only the ids that it
 * has replayed.
 */
#define MAX_XIDS_AHEAD (1024 * 1024)

/* The name of the slots on a kind of page, for messages, and the states that they may have. */
typedef struct SlotRule
{
	const char *name;
	uint8 states; /* a bit for each SlotState */
	const char *state_names;
} SlotRule;

static const SlotRule slot_rules[PAGE_NODE_KINDS] = {
	[PAGE_ELEMENT] = {"element", 1 << SLOT_LIVE | 1 << SLOT_SHELL | 1 << SLOT_DEAD | 1 << SLOT_FREE,
					  "live, shell, dead or free"},
	[PAGE_UPPER] = {"upper node", 1 << SLOT_LIVE | 1 << SLOT_DEAD | 1 << SLOT_FREE,
					"live, dead or free"},
	[PAGE_DUPLICATE] = {"duplicate list", 1 << SLOT_LIVE | 1 << SLOT_DEAD | 1 << SLOT_FREE,
						"live, dead or free"},
	[PAGE_KEY] = {"key", 1 << SLOT_LIVE, "live"},
};

/* Returns the first byte before `end` that is not zero, or NULL. */
static const uint8 *
first_nonzero(const void *from, const void *end)
{
	for (const uint8 *at = from; at < (const uint8 *) end; at++)
		if (*at != 0)
			return at;
	return NULL;
}

/*
 * Checks a node's array of links.  Each link is another node and occurs once; the unused rest of
 * the array is zero.
 */
static void
verify_links(GraphCheck *check, NodeId node, Slot *slot)
{
	const PageLayout *layout = check->layout;
	const NodeId *links = slot_links(layout, slot);
	int capacity = GRAPH_CAPACITY(layout->m, slot->layer);
	uint32 end = layout->key_offset > 0 ? layout->key_offset : layout->slot_size;
	const uint8 *extra;
	int n = 0;

	for (; n < capacity && links[n] != NODE_NONE; n++)
	{
		if (links[n] == node)
			check_failed(check, node, "Link %d leads to the node itself.", n);
		for (int i = 0; i < n; i++)
			if (links[i] == links[n])
				check_failed(check, node, "Links %d and %d both lead to block %u, slot %u.", i, n,
							 NODE_FORMAT_ARGS(layout, links[n]));
	}
	extra = first_nonzero(&links[n], (char *) slot + end);
	if (extra != NULL)
		check_failed(
			check, node,
			"Byte %d of the slot is 0x%02X, but must be zero because it follows the last of "
			"%d links.",
			(int) (extra - (const uint8 *) slot), *extra, n);
	if (slot_is_live(slot))
		check->counts.links += n;
}

/* Checks the transaction id with which VACUUM stamped a free slot. */
static void
verify_free_xid(GraphCheck *check, NodeId node, Slot *slot, const PageTail *tail)
{
	uint64 freed = xid_from_stored(slot_freed(check->layout, tail->kind, slot));
	uint64 next = U64FromFullTransactionId(ReadNextFullTransactionId());

	if (freed > next + MAX_XIDS_AHEAD)
		check_failed(check, node,
					 "The slot was freed at transaction %llu, but the next transaction is %llu.",
					 (unsigned long long) freed, (unsigned long long) next);
	/* a list that was freed before any element led to it has the stamp 0 */
	if (freed != 0 && freed < tail->free_xid)
		check_failed(check, node,
					 "The slot was freed at transaction %llu, before its page's free_xid %llu.",
					 (unsigned long long) freed, (unsigned long long) tail->free_xid);
}

static bool
is_valid_tid(const ItemPointerData *stored)
{
	return tid_unmarked(stored).ip_posid != InvalidOffsetNumber;
}

static void
verify_element(GraphCheck *check, NodeId node, Slot *slot)
{
	ItemPointerData second = slot_second(slot);

	if (slot->state != SLOT_LIVE && slot->second != 0)
		check_failed(check, node, "The element has a second row, but no row of its own.");
	if (!slot_is_live(slot) && slot->next != NODE_NONE)
		check_failed(check, node,
					 "The element is %s, but has a duplicate list at block %u, slot %u.",
					 slot->state == SLOT_DEAD ? "dead" : "free",
					 NODE_FORMAT_ARGS(check->layout, slot->next));
	if (slot->state == SLOT_LIVE && !is_valid_tid(&slot->u.heap_tid))
		check_failed(check, node, "The element has the invalid TID (%u,0).",
					 ItemPointerGetBlockNumberNoCheck(&slot->u.heap_tid));
	if (slot->second != 0 && !is_valid_tid(&second))
		check_failed(check, node, "The element's second row has the invalid TID (%u,0).",
					 ItemPointerGetBlockNumberNoCheck(&second));
	if (slot_list(slot) != NODE_NONE)
		check->marks[node] |= MARK_HAD_LIST;
	else if (slot->state == SLOT_LIVE)
		check_note_tid(check->common, node, ROW_OWN, slot->u.heap_tid);
	if (slot->second != 0)
		check_note_tid(check->common, node, ROW_SECOND, second);
	check->counts.duplicates += slot->second != 0;
	check->counts.elements += slot_is_live(slot);
	verify_links(check, node, slot);
}

static void
verify_upper(GraphCheck *check, NodeId node, Slot *slot)
{
	if (slot->state != SLOT_FREE && slot->u.base[2] != 0)
		check_failed(check, node,
					 "The word after the address of the node's element is %u, but must be 0.",
					 slot->u.base[2]);
	if (slot->state != SLOT_FREE && slot->layer == 1 && slot->next != slot_base(slot))
		check_failed(check, node,
					 "The node on layer 1 leads down to block %u, slot %u, but its element is at "
					 "block %u, slot %u.",
					 NODE_FORMAT_ARGS(check->layout, slot->next),
					 NODE_FORMAT_ARGS(check->layout, slot_base(slot)));
	check->counts.upper_nodes += slot->state == SLOT_LIVE;
	verify_links(check, node, slot);
}

/* Checks the rows of a list of duplicates, and records them. */
static void
verify_list(GraphCheck *check, NodeId node, const DuplicateSlot *list)
{
	if (list->state != SLOT_LIVE)
		return;
	if (list->count > check->layout->duplicates_per_slot)
		check_failed(check, node, "The duplicate list has %u rows, but room for only %u.",
					 list->count, check->layout->duplicates_per_slot);
	for (int i = 0; i < list->count; i++)
	{
		if (!is_valid_tid(&list->tids[i]))
			check_failed(check, node, "Row %d of the duplicate list has the invalid TID (%u,0).", i,
						 ItemPointerGetBlockNumberNoCheck(&list->tids[i]));
		check_note_tid(check->common, node, ROW_IN_LIST, list->tids[i]);
	}
	if (list->rows == ROWS_WITH_VECTOR)
		check->counts.duplicates += list->count;
}

static void
verify_key(GraphCheck *check, NodeId node, const KeySlot *key)
{
	for (int i = 0; i < KEY_CHILDREN; i++)
		if (key->children[i] == node)
			check_failed(check, node, "Child %d of the key is the key itself.", i);
	if (key->size > key_room(check->layout))
		check_failed(check, node, "The key has %u bytes, but room for only %u.", key->size,
					 key_room(check->layout));
}

/* Checks a slot, and records its state, layer and key. */
static void
verify_slot(GraphCheck *check, NodeId node, Slot *slot, const PageTail *tail)
{
	const SlotRule *rule = &slot_rules[tail->kind];
	const GraphState *graph = graph_state(check->common->state);
	bool has_class = tail->kind > PAGE_UPPER && graph->common.stores_vectorless;

	Assert(node < check->nnodes);
	if (slot->state > SLOT_FREE || !(rule->states & (1 << slot->state)))
		check_failed(check, node, "The %s has state %d, but must be %s.", rule->name, slot->state,
					 rule->state_names);
	if (slot->second != 0 && !(tail->kind == PAGE_ELEMENT && graph->has_second_rows))
		check_failed(check, node, "Field \"reserved\" is %u, but must be 0.", slot->second);
	/* in lists and keys, the byte of the layer holds a RowClass */
	if (has_class && slot->layer > ROWS_ZERO)
		check_failed(check, node, "The %s has rows of class %d, but the last class is %d.",
					 rule->name, slot->layer, ROWS_ZERO);
	if (tail->kind != PAGE_UPPER && !has_class && slot->layer != 0)
		check_failed(check, node, "The %s is on layer %d, but must be on layer 0.", rule->name,
					 slot->layer);
	if (tail->kind == PAGE_UPPER && (slot->layer == 0 || slot->layer > GRAPH_MAX_LAYER))
		check_failed(check, node, "The upper node is on layer %d, but must be on layer 1 to %d.",
					 slot->layer, GRAPH_MAX_LAYER);
	if (tail->kind == PAGE_ELEMENT)
		verify_element(check, node, slot);
	else if (tail->kind == PAGE_UPPER)
		verify_upper(check, node, slot);
	else if (tail->kind == PAGE_KEY)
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
verify_run(GraphCheck *check, BlockNumber block, const PageTail *tail)
{
	uint64 start = (uint64) tail->vector_block * PAGE_STREAM_SIZE + tail->vector_offset;
	bool has_vectors = page_has_vectors(check->layout, tail);

	if (tail->vector_block == InvalidBlockNumber && tail->vector_offset == 0 &&
		(!has_vectors || tail->used == 0))
		return;
	if (!has_vectors)
		page_corrupted(check->common->index, block,
					   "The page has no vectors, but says that they start at block %u, offset %u.",
					   tail->vector_block, tail->vector_offset);
	page_check_field(check->common->index, block, "vector_block", tail->vector_block, 0,
					 MaxBlockNumber);
	page_check_field(check->common->index, block, "vector_offset", tail->vector_offset, 0,
					 PAGE_STREAM_SIZE - 1);
	if (start < check->run_end)
		page_corrupted(
			check->common->index, block,
			"The page's vectors start at block %u, offset %u, but those of earlier pages "
			"end at block %u, offset %u.",
			STREAM_FORMAT_ARGS(start), STREAM_FORMAT_ARGS(check->run_end));
	check->run_end = start + (uint64) check->layout->slots_per_page * check->layout->vector_size;
}

static void
verify_node_page(GraphCheck *check, BlockNumber block)
{
	const PageLayout *layout = check->layout;
	PageTail *tail = page_tail(check->common->page);
	PageHeader header = (PageHeader) check->common->page;
	uint32 used;
	uint32 nfree = 0;

	page_check_field(check->common->index, block, "pd_lower", header->pd_lower,
					 SizeOfPageHeaderData, header->pd_special);
	used = page_used(&check->common->reader, block, check->common->page);
	if (used == 0 && header->pd_lower != SizeOfPageHeaderData)
		page_corrupted(check->common->index, block,
					   "Field \"pd_lower\" is %u, but must be %zu because no slot is used.",
					   header->pd_lower, SizeOfPageHeaderData);
	check_unused(check->common, block, SizeOfPageHeaderData, layout->slot_start);
	page_check_field(check->common->index, block, "flags", tail->flags, 0, PAGE_ON_FREE_LIST);
	for (int i = 0; i < lengthof(tail->reserved); i++)
		page_check_field(check->common->index, block, "reserved", tail->reserved[i], 0, 0);
	if (!(tail->flags & PAGE_ON_FREE_LIST) && tail->next_page != InvalidBlockNumber)
		page_corrupted(check->common->index, block,
					   "Field \"next_page\" is %u, but the page is not on a free list.",
					   tail->next_page);
	if (used > 0 && block > page_max_block(layout))
		page_corrupted(check->common->index, block,
					   "The page has nodes, but node addresses end at block %u.",
					   page_max_block(layout));
	verify_run(check, block, tail);
	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, check->common->page, i);

		verify_slot(check, node_address(layout, block, i), slot, tail);
		nfree += slot->state == SLOT_FREE;
	}
	check->counts.free += nfree;
	if (nfree != tail->nfree)
		page_corrupted(check->common->index, block, "Field \"nfree\" is %u, but %u slots are free.",
					   tail->nfree, nfree);
	check_unused(check->common, block, header->pd_lower, header->pd_special);
}

/* Checks that a page of this kind may be at its place in a group. Overwrites the page's copy. */
static void
verify_group(GraphCheck *check, BlockNumber block, PageKind kind)
{
	const PageLayout *layout = check->layout;
	bool in_group = layout->one_bit_size > 0 && block >= layout->first_group;
	BlockNumber start = in_group ? group_start(layout, block) : InvalidBlockNumber;
	PageKind first = in_group ? check->kinds[start] : PAGE_ANY;

	if (kind == PAGE_ONE_BIT && block != start)
		page_corrupted(check->common->index, block,
					   "The page has 1-bit codes, but is not the first page of a group.");
	if (!in_group || kind == PAGE_VECTOR)
		return;
	/* a first page that a crash has left empty may have been initialized since it was read */
	if (check->kinds[start] == BLOCK_EMPTY)
		(void) check_copy_page(check->common, start, &first);
	if (first != PAGE_ONE_BIT)
		page_corrupted(
			check->common->index, block,
			"The page is of kind \"%s\", but its group has no page of 1-bit codes at block %u.",
			page_kind_name(kind), start);
}

/*
 * Reads the lists of duplicates after all elements, also those on new pages. An insert may have
 * moved a second row to a list before its element was read.
 */
static void
verify_lists(GraphCheck *check)
{
	IndexCheck *common = check->common;
	BlockNumber nblocks = RelationGetNumberOfBlocks(common->index);

	for (BlockNumber block = HNSWC_META_BLOCK; block < nblocks; block++)
	{
		PageKind kind;

		if ((block < common->nblocks && check->kinds[block] != PAGE_DUPLICATE &&
			 check->kinds[block] != BLOCK_EMPTY) ||
			!check_copy_page(common, block, &kind) || kind != PAGE_DUPLICATE)
			continue;
		for (uint32 i = 0; i < page_used(&common->reader, block, common->page); i++)
			verify_list(check, node_address(check->layout, block, i),
						(DuplicateSlot *) page_slot(check->layout, common->page, i));
	}
}

void
check_pages(GraphCheck *check)
{
	for (BlockNumber block = HNSWC_META_BLOCK; block < check->common->nblocks; block++)
	{
		PageKind kind;

		if (!check_copy_page(check->common, block, &kind))
		{
			check->kinds[block] = BLOCK_EMPTY;
			check->counts.empty_pages++;
			continue;
		}
		/* the kinds of ivfflat's pages follow those that all graphs have */
		if (kind != PAGE_ONE_BIT)
			page_check_field(check->common->index, block, "kind", kind, 0, PAGE_SEGMENT - 1);
		if (kind < PAGE_NODE_KINDS)
			verify_node_page(check, block);
		else
			check_page(check->common, block, kind);
		check->kinds[block] = (uint8) kind;
		check->flags[block] = page_tail(check->common->page)->flags;
		check->counts.pages[kind]++;
		verify_group(check, block, kind);
	}
	verify_lists(check);
}
