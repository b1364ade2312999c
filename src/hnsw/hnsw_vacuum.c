/*
 * hnsw_vacuum.c: removes deleted rows from an index, and updates its statistics.
 *
 * A vacuum run has three steps. Each reads all node pages, and repairing may read them a few more
 * times to follow links. Vector pages are only read to erase copies.
 *
 * - Mark: looks up every row. An element without rows becomes dead, and so do its nodes on higher
 *   layers. An element that has lost its own row but has duplicates becomes a shell (SLOT_SHELL).
 *   If it has only one, that becomes its own row. Lists of duplicates are read after all elements.
 * - Repair: connects the live nodes to which only dead ones lead. Then waits for running inserts;
 *   inserts that start later do not link to dead nodes. Then every live node that links to a dead
 *   one gets a new list of neighbors, and a dead entry point is replaced. After that, no scan that
 *   starts can reach a dead node. Finally, live nodes that have become hard to reach are linked
 *   again.
 * - Free: erases and frees the dead slots. They may be reused when all transactions that are
 *   running now have ended.
 *
 * A run may be interrupted anywhere by an error or a crash. After every change the index is valid.
 * The next run finds the remaining dead nodes and treats them as if it had marked them itself.
 *
 * Memory: one byte per block, twelve bits per slot, and the links of dead elements as far as they
 * fit into maintenance_work_mem.
 *
 * Locks: a node's page, and at most one further page that has a part of its element. No page lock
 * is held while neighbors are selected.
 */
#include "postgres.h"

#include "access/transam.h"
#include "am/am.h"
#include "commands/progress.h"
#include "commands/vacuum.h"
#include "compat.h"
#include "hnsw/hnsw.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "hnsw/hnsw_vacuum.h"
#include "hnsw/vacuum/statistics.h"

/* Returns true if a row was deleted. `block` contains its address. */
static bool
row_is_gone(GraphVacuum *vacuum, BlockNumber block, ItemPointerData tid)
{
	/* queries on a standby may see a killed row, so only the callback decides */
	tid = tid_unmarked(&tid);
	if (!ItemPointerIsValid(&tid))
		page_corrupted(vacuum->info->index, block, "A row has the invalid TID (%u,0).",
					   ItemPointerGetBlockNumberNoCheck(&tid));
	return vacuum->callback != NULL && vacuum->callback(&tid, vacuum->callback_state);
}

/* Records a dead node, whose graph has to be repaired and whose slot is freed at the end. */
static void
add_dead(GraphVacuum *vacuum, BlockNumber block, NodeId node, Slot *slot)
{
	const PageLayout *layout = vacuum->layout;
	NodeId key = layout->key_offset > 0 ? *slot_key(layout, slot) : NODE_NONE;
	NodeId links[GRAPH_MAX_LINKS];
	GraphToRepair *graph;
	bool found;

	dead_nodes_add(
		&vacuum->marked, node, slot->layer, links,
		links_read(slot_links(layout, slot), GRAPH_CAPACITY(layout->m, slot->layer), links));
	vacuum->blocks[block] |= BLOCK_HAS_FREE;
	graph = hash_search(vacuum->to_repair, &key, HASH_ENTER, &found);
	if (!found)
		*graph = (GraphToRepair){.key = key, .top = NODE_NONE, .top_layer = -1};
}

/* Returns true if a row with a vector was deleted, and counts it as removed or as remaining. */
static bool
count_row(GraphVacuum *vacuum, BlockNumber block, ItemPointerData tid)
{
	bool is_gone = row_is_gone(vacuum, block, tid);

	vacuum->stats->tuples_removed += is_gone;
	vacuum->stats->num_index_tuples += !is_gone;
	return is_gone;
}

/*
 * Adds the removal of the deleted rows in a live element's own slot to the edit. Returns the
 * element's state after the edit. An element whose lists of duplicates will all become empty is
 * marked as a shell here; settle_shell() marks it as dead later.
 */
static SlotState
prune_element(GraphVacuum *vacuum, PageEdit *edit, BlockNumber block, Slot *slot)
{
	ItemPointerData second = slot_second(slot);
	bool has_own = slot->state == SLOT_LIVE && !count_row(vacuum, block, slot->u.heap_tid);
	bool has_second = slot->second != 0 && !count_row(vacuum, block, second);
	SlotState state = slot_list(slot) != NODE_NONE ? SLOT_SHELL : SLOT_DEAD;

	if (has_own || has_second)
		state = SLOT_LIVE;
	/* the UPDATE may have been rolled back */
	if (has_own && (slot->u.heap_tid.ip_posid & TID_REPLACED))
		edit_set(edit, 0, &slot->u.heap_tid.ip_posid, slot->u.heap_tid.ip_posid & ~TID_REPLACED);
	if (!has_own && has_second)
		duplicates_edit_own(edit, slot, &second);
	else if (state != slot->state || (slot->second != 0 && !has_second))
		duplicates_edit_state(edit, slot, state);
	return state;
}

/* Adds the changes of a node to the edit, and records it. An upper node dies with its element. */
static void
mark_node(GraphVacuum *vacuum, PageEdit *edit, BlockNumber block, NodeId node, Slot *slot)
{
	uint8 state = slot->state;

	if (slot_is_live(slot) && slot->layer == 0)
		state = prune_element(vacuum, edit, block, slot);
	else if (slot_is_live(slot) && node_set_has(&vacuum->marked.dead, slot_base(slot)))
		edit_set(edit, 0, &slot->state, state = SLOT_DEAD);
	if (state == SLOT_SHELL)
		node_set_add(&vacuum->pruned, node);
	if (state == SLOT_DEAD)
		add_dead(vacuum, block, node, slot);
	else if (slot_is_live(slot))
		node_set_add(&vacuum->marked.live, node);
}

/* Records that a page has free slots, or slots to free. The next run frees those of a new page. */
static void
note_free_slots(GraphVacuum *vacuum, BlockNumber block, PageKind kind)
{
	if (block < vacuum->nblocks)
		vacuum->blocks[block] = kind | BLOCK_HAS_FREE;
}

/* Removes the deleted rows of a list of duplicates, and moves the others to its start. */
static void
prune_list(GraphVacuum *vacuum, PageEdit *edit, BlockNumber block, DuplicateSlot *list)
{
	const PageLayout *layout = vacuum->layout;
	int left = 0;

	/* left by an interrupted run */
	if (list->state == SLOT_DEAD)
		note_free_slots(vacuum, block, PAGE_DUPLICATE);
	if (list->state != SLOT_LIVE)
		return;
	if (list->count > layout->duplicates_per_slot)
		page_corrupted(vacuum->info->index, block,
					   "A duplicate list has %u rows, but room for only %u.", list->count,
					   layout->duplicates_per_slot);
	/* the owner may be on a page that was added since the run started */
	if (list->owner >= vacuum->pruned.size &&
		node_block(layout, list->owner) >= RelationGetNumberOfBlocks(vacuum->info->index))
		page_corrupted(vacuum->info->index, block,
					   "A duplicate list belongs to block %u, slot %u, but the index has only %u "
					   "blocks.",
					   NODE_FORMAT_ARGS(layout, list->owner),
					   RelationGetNumberOfBlocks(vacuum->info->index));
	for (int i = 0; i < list->count; i++)
	{
		/* the statistics count only rows with a vector */
		if ((list->rows == ROWS_WITH_VECTOR ? count_row : row_is_gone)(vacuum, block,
																	   list->tids[i]))
			continue;
		if (left < i)
			edit_write(edit, 0, &list->tids[left], &list->tids[i], sizeof(ItemPointerData));
		left++;
	}
	if (left < list->count)
		edit_set(edit, 0, &list->count, left);
	if (left == 0)
	{
		node_set_add(&vacuum->pruned, list->owner);
		note_free_slots(vacuum, block, PAGE_DUPLICATE);
	}
}

/* Marks the dead nodes of a locked page, or removes deleted rows from its lists of duplicates. */
static void
mark_page(GraphVacuum *vacuum, BlockNumber block, Buffer buffer)
{
	const PageLayout *layout = vacuum->layout;
	Page page = BufferGetPage(buffer);
	uint32 used = page_used(vacuum->reader, block, page);
	PageEdit edit;

	edit_init(&edit, vacuum->reader);
	edit_page(&edit, buffer);
	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, page, i);

		if (page_tail(page)->kind == PAGE_DUPLICATE)
			prune_list(vacuum, &edit, block, (DuplicateSlot *) slot);
		else
			mark_node(vacuum, &edit, block, node_address(layout, block, i), slot);
	}
	if (edit.pages[0].ndelta > 0)
		edit_commit(&edit);
	edit_free(&edit);
	if (page_tail(page)->nfree > 0)
		note_free_slots(vacuum, block, page_tail(page)->kind);
}

/*
 * Marks the blocks that contain the vectors of an element page, so that they are not read. Some may
 * be beyond vacuum->nblocks.
 */
static void
skip_vectors(GraphVacuum *vacuum, BlockNumber block, const PageTail *tail)
{
	const PageLayout *layout = vacuum->layout;
	BlockNumber end;

	if (!page_has_vectors(layout, tail) || tail->used == 0)
		return;
	end = (BlockNumber) ((vector_position(layout, tail->vector_block, tail->vector_offset,
										  layout->slots_per_page) +
						  PAGE_STREAM_SIZE - 1) /
						 PAGE_STREAM_SIZE);
	if (tail->vector_block <= HNSWC_META_BLOCK || end <= tail->vector_block)
		page_corrupted(vacuum->info->index, block,
					   "Field \"vector_block\" is %u, which cannot be a vector page.",
					   tail->vector_block);
	if (block >= tail->vector_block && block < end)
		page_corrupted(vacuum->info->index, block,
					   "The page's vectors are in blocks %u to %u, which include the page itself.",
					   tail->vector_block, end - 1);
	for (BlockNumber vectors = tail->vector_block; vectors < Min(end, vacuum->nblocks); vectors++)
		vacuum->blocks[vectors] = BLOCK_OTHER;
}

/*
 * Records the kind of a block, and marks its dead elements. Lists of duplicates are pruned later,
 * and upper nodes are marked when all dead elements are known.
 */
static void
mark_block(GraphVacuum *vacuum, BlockNumber block)
{
	Buffer buffer = reader_lock_any(vacuum->reader, block, BUFFER_LOCK_EXCLUSIVE);
	Page page = BufferGetPage(buffer);
	PageTail *tail = page_tail(page);
	PageKind kind;

	if (PageIsNew(page))
	{
		/*
		 * The server stopped after extending the file and before writing the page. An insert may
		 * use it before links are repaired, so it stays a PAGE_ELEMENT, as all blocks are at first.
		 */
		vacuum->blocks[block] |= BLOCK_WAS_EMPTY;
		page_unlock(buffer);
		return;
	}
	kind = page_kind(vacuum->info->index, block, page);
	vacuum->blocks[block] = kind < PAGE_NODE_KINDS ? kind : BLOCK_OTHER;
	if (kind == PAGE_ELEMENT)
	{
		skip_vectors(vacuum, block, tail);
		mark_page(vacuum, block, buffer);
	}
	page_unlock(buffer);
}

/*
 * Removes the deleted rows from all lists of duplicates. An insert may have moved a deleted second
 * row to a list before this run read its element. So the lists are read after all elements, and
 * include those on pages that have been added or initialized meanwhile.
 */
static void
prune_lists(GraphVacuum *vacuum)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(vacuum->info->index);

	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < nblocks; block++)
	{
		Buffer buffer;
		Page page;

		if (block < vacuum->nblocks && vacuum->blocks[block] != PAGE_DUPLICATE &&
			!(vacuum->blocks[block] & BLOCK_WAS_EMPTY))
			continue;
		VACUUM_DELAY_POINT();
		buffer = reader_lock_any(vacuum->reader, block, BUFFER_LOCK_EXCLUSIVE);
		page = BufferGetPage(buffer);
		if (!PageIsNew(page) && page_kind(vacuum->info->index, block, page) == PAGE_DUPLICATE)
			mark_page(vacuum, block, buffer);
		page_unlock(buffer);
	}
}

/* Raises ERRCODE_INDEX_CORRUPTED if a list must not be on an owner's chain. */
static void
verify_list(GraphVacuum *vacuum, NodeId owner, NodeId node, const DuplicateSlot *list)
{
	const PageLayout *layout = vacuum->layout;

	if (list->state != SLOT_LIVE)
		node_corrupted(vacuum->reader, node, "The duplicate list has state %d, but must be live.",
					   list->state);
	if (list->owner != owner)
		node_corrupted(vacuum->reader, node,
					   "The duplicate list belongs to block %u, slot %u, but is on the "
					   "chain of block %u, slot %u.",
					   NODE_FORMAT_ARGS(layout, list->owner), NODE_FORMAT_ARGS(layout, owner));
}

/*
 * Removes empty lists of duplicates from the chain of an owner, which is on a page of this kind.
 * The first list may get a new row as long as the owner is not locked; the others are changed by
 * vacuum only.
 */
static void
unlink_empty_lists(GraphVacuum *vacuum, NodeId owner, PageKind kind)
{
	NodeId at = owner; /* the owner, or the last list that is not empty */
	NodeId next;
	ChainGuard guard = {NODE_NONE};

	do
	{
		Slot *slot;
		Buffer buffer = node_lock_slot(vacuum->reader, at, at == owner ? kind : PAGE_DUPLICATE,
									   BUFFER_LOCK_EXCLUSIVE, &slot);

		next = slot_is_live(slot) ? slot_list(slot) : NODE_NONE;
		if (next != NODE_NONE)
		{
			DuplicateSlot *list;
			Buffer list_buffer = node_pin(vacuum->reader, next, PAGE_DUPLICATE, (Slot **) &list);

			chain_guard(&guard, vacuum->reader, next, "duplicate lists");
			verify_list(vacuum, owner, next, list);
			if (list->count == 0)
				edit_field(vacuum->reader, buffer, &slot->next, list->next);
			else
				at = next;
			reader_unpin(vacuum->reader, list_buffer);
		}
		page_unlock(buffer);
		VACUUM_DELAY_POINT();
	} while (next != NODE_NONE);
}

/*
 * If an element is a shell: marks it as dead if it has no row, and promotes the row if it has one.
 */
static void
settle_shell(GraphVacuum *vacuum, NodeId element)
{
	const PageLayout *layout = vacuum->layout;
	Slot *slot;
	Buffer buffer =
		node_lock_slot(vacuum->reader, element, PAGE_ELEMENT, BUFFER_LOCK_EXCLUSIVE, &slot);

	if (slot->state == SLOT_SHELL && slot->next == NODE_NONE)
	{
		edit_field(vacuum->reader, buffer, &slot->state, SLOT_DEAD);
		add_dead(vacuum, node_block(layout, element), element, slot);
	}
	else if (slot->state == SLOT_SHELL)
	{
		BlockNumber block = node_block(layout, slot->next);
		DuplicateSlot *list;
		Buffer list_buffer = node_lock_slot(vacuum->reader, slot->next, PAGE_DUPLICATE,
											BUFFER_LOCK_EXCLUSIVE, (Slot **) &list);

		if (list->next == NODE_NONE && list->count == 1)
		{
			duplicates_promote(vacuum->reader, buffer, slot, list_buffer, list);
			note_free_slots(vacuum, block, PAGE_DUPLICATE);
		}
		page_unlock(list_buffer);
	}
	page_unlock(buffer);
}

/* Marks the dead nodes of the index, and collects them. */
static void
vacuum_mark(GraphVacuum *vacuum)
{
	bool report = vacuum->info->report_progress;
	uint64 next = 0;
	NodeId node;

	if (report)
		pgstat_progress_update_param(PROGRESS_SCAN_BLOCKS_TOTAL, vacuum->nblocks);
	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < vacuum->nblocks; block++)
	{
		if (report)
			pgstat_progress_update_param(PROGRESS_SCAN_BLOCKS_DONE, block);
		if (vacuum->blocks[block] == BLOCK_OTHER)
			continue;
		VACUUM_DELAY_POINT();
		page_store_read_ahead(vacuum->pages, NULL, block);
		mark_block(vacuum, block);
	}
	prune_lists(vacuum);
	while (node_set_next(&vacuum->pruned, &next, &node))
	{
		bool is_key = vacuum->blocks[node_block(vacuum->layout, node)] == PAGE_KEY;

		unlink_empty_lists(vacuum, node, is_key ? PAGE_KEY : PAGE_ELEMENT);
		if (!is_key)
			settle_shell(vacuum, node);
	}
	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < vacuum->nblocks; block++)
		if (vacuum->blocks[block] == PAGE_UPPER)
		{
			Buffer buffer =
				reader_lock_page(vacuum->reader, block, PAGE_UPPER, BUFFER_LOCK_EXCLUSIVE);

			mark_page(vacuum, block, buffer);
			page_unlock(buffer);
			VACUUM_DELAY_POINT();
		}
}

/* Frees all dead slots and empty lists of duplicates, and completes the free lists. */
static void
vacuum_free(GraphVacuum *vacuum)
{
	FullTransactionId free_xid = InvalidFullTransactionId;

	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < vacuum->nblocks; block++)
		if (vacuum->blocks[block] & BLOCK_HAS_FREE)
		{
			PageKind kind = vacuum->blocks[block] & BLOCK_KIND;
			bool listed;

			VACUUM_DELAY_POINT();
			page_store_read_ahead(vacuum->pages, &vacuum->marked.dead, block);
			if (!FullTransactionIdIsValid(free_xid))
				free_xid = graph_vacuum_free_xid(vacuum->info->index);
			if (alloc_free_slots(vacuum->reader, block, kind, free_xid, &listed) == 0)
				vacuum->stats->pages_deleted++;
			if (!listed)
				alloc_list_page(vacuum->reader, block, kind);
		}
}

/* Opens the index and allocates the sets, in the current context. */
static void
vacuum_init(GraphVacuum *vacuum)
{
	Relation index = vacuum->info->index;
	IndexState *state = state_get(index);
	HASHCTL ctl = {.keysize = sizeof(NodeId),
				   .entrysize = sizeof(GraphToRepair),
				   .hcxt = CurrentMemoryContext};
	uint64 size;

	vacuum->pages = page_store_open(index, state);
	vacuum->reader = &vacuum->pages->reader;
	vacuum->reader->strategy = vacuum->info->strategy;
	vacuum->layout = &graph_state(state)->layout;
	vacuum->nblocks = RelationGetNumberOfBlocks(index);
	vacuum->blocks = palloc_extended(vacuum->nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	size = (uint64) vacuum->nblocks * vacuum->layout->slots_per_page;
	dead_nodes_init(&vacuum->marked, size, vacuum->layout->m, maintenance_memory());
	node_set_init(&vacuum->pruned, size);
	vacuum->to_repair =
		hash_create("hnsw graphs to repair", 64, &ctl, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
}

void
graph_vacuum(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, IndexBulkDeleteCallback callback,
			 void *callback_state)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw vacuum", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	GraphVacuum vacuum = {info, stats, callback, callback_state};
	double removed_before = stats->tuples_removed;
	uint32 inserted = state_get(info->index)->inserted;
	IndexStatistics statistics;

	Assert(info->index->rd_rel->relkind == RELKIND_INDEX);
	stats->num_index_tuples = 0;
	stats->pages_deleted = 0;
	vacuum_init(&vacuum);
	vacuum_mark(&vacuum);
	if (hash_get_num_entries(vacuum.to_repair) > 0)
		graph_vacuum_repair(&vacuum);
	vacuum_free(&vacuum);
	centroids_erase_candidate(vacuum.pages);
	statistics_compute(info->index, stats->num_index_tuples, stats->tuples_removed - removed_before,
					   &statistics);
	statistics.counted_inserts = inserted;
	metapage_set_statistics(info->index, &statistics);
	stats->num_pages = RelationGetNumberOfBlocks(info->index);
	stats->pages_free = stats->pages_deleted;
	stats->estimated_count = false;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
}

void
graph_vacuum_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted)
{
	if (!deleted)
		graph_vacuum(info, stats, NULL, NULL);
}
