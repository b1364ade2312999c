/*
 * check_read.c: copies slots for the steps of hnswc_check(), and tests whether the check's
 * snapshot sees a row.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "hnsw/hnsw_check.h"
#include "miscadmin.h"

void
check_each_slot(GraphCheck *check, uint32 kinds, uint8 mask, uint8 value, CheckVisitor visit)
{
	const PageLayout *layout = check->layout;

	Assert(kinds < 1 << PAGE_NODE_KINDS && (value & ~mask) == 0);
	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < check->common->nblocks; block++)
	{
		PageKind kind = check->kinds[block];
		PageKind now = kind;
		bool copied = false;

		for (uint32 i = 0; i < layout->slots_per_page && kind < PAGE_NODE_KINDS; i++)
		{
			NodeId node = node_address(layout, block, i);

			if (!(kinds & (1 << kind)) || check_node(check, node) == 0 ||
				(check->marks[node] & mask) != value)
				continue;
			if (!copied && !check_copy_page(check->common, block, &now))
				page_corrupted(check->common->index, block,
							   "The page was of kind \"%s\", but is empty now.",
							   page_kind_name(kind));
			if (now != kind)
				page_corrupted(check->common->index, block,
							   "The page was of kind \"%s\", but is of kind \"%s\" now.",
							   page_kind_name(kind), page_kind_name(now));
			copied = true;
			visit(check, node, page_slot(layout, check->common->page, i), kind);
		}
	}
}

SlotCopy *
check_slot_create(GraphCheck *check)
{
	SlotCopy *copy = palloc0(sizeof(SlotCopy));

	copy->slot = palloc0(check->layout->slot_size);
	return copy;
}

bool
check_slot_read(GraphCheck *check, SlotCopy *copy, NodeId node, PageKind kind)
{
	const PageLayout *layout = check->layout;
	BlockNumber block = node_block(layout, node);
	Buffer buffer;
	Page page;

	Assert(kind < PAGE_NODE_KINDS || kind == PAGE_ANY_NODE);
	CHECK_FOR_INTERRUPTS();
	copy->node = node;
	copy->problem = NULL;
	memset(copy->slot, 0, layout->slot_size);
	if (block == HNSWC_META_BLOCK)
		copy->problem = "which is on the meta page";
	else if (block >= check->common->nblocks &&
			 block >= RelationGetNumberOfBlocks(check->common->index))
		copy->problem = psprintf("but the index has only %u blocks",
								 RelationGetNumberOfBlocks(check->common->index));
	if (copy->problem != NULL)
		return false;
	buffer = reader_lock_any(&check->common->reader, block, BUFFER_LOCK_SHARE);
	page = BufferGetPage(buffer);
	copy->tail = *page_tail(page);
	if (PageIsNew(page))
		copy->problem = "which is on an empty page";
	else if (copy->tail.page_id != HNSWC_PAGE_ID)
		copy->problem = psprintf("which is on a page with page_id %u instead of %u",
								 copy->tail.page_id, HNSWC_PAGE_ID);
	else if (kind == PAGE_ANY_NODE ? copy->tail.kind > PAGE_UPPER : copy->tail.kind != kind)
		copy->problem = psprintf("which is on a page of kind \"%s\" instead of \"%s\"",
								 page_kind_name(copy->tail.kind), page_kind_name(kind));
	else if (node_slot(layout, node) >= Min(copy->tail.used, layout->slots_per_page))
		copy->problem = psprintf("but that page has only %u used slots", copy->tail.used);
	else
		memcpy(copy->slot, page_slot(layout, page, node_slot(layout, node)), layout->slot_size);
	page_unlock(buffer);
	return copy->problem == NULL;
}

const char *
check_state_problem(const Slot *slot)
{
	if (slot_is_live(slot) || slot->state == SLOT_DEAD)
		return NULL;
	if (slot->state == SLOT_FREE)
		return "which is free";
	return psprintf("which has the invalid state %d", slot->state);
}

const char *
check_key_problem(const PageLayout *layout, Slot *slot)
{
	return psprintf("which belongs to another key, at block %u, slot %u",
					NODE_FORMAT_ARGS(layout, *slot_key(layout, slot)));
}

bool
check_row_visible(GraphCheck *check, const ItemPointerData *tid)
{
	IndexFetchTableData *fetch;
	ItemPointerData at = tid_unmarked(tid);
	bool call_again = false;
	bool all_dead;
	bool found;

	/* a corrupted TID may be beyond the end of the table */
	if (ItemPointerGetBlockNumber(&at) >= RelationGetNumberOfBlocks(check->common->heap))
		return false;
	fetch = TABLE_INDEX_FETCH_BEGIN(check->common->heap);
	found = table_index_fetch_tuple(fetch, &at, check->common->snapshot, check->heap_row,
									&call_again, &all_dead);
	ExecClearTuple(check->heap_row);
	table_index_fetch_end(fetch);
	return found;
}

bool
check_complete(GraphCheck *check, const Slot *slot)
{
	if (slot->layer > 0)
	{
		if (!slot_is_live(slot) ||
			!check_slot_read(check, check->from, slot_base(slot), PAGE_ELEMENT))
			return false;
		slot = check->from->slot;
	}
	return slot->state == SLOT_LIVE && check_row_visible(check, &slot->u.heap_tid);
}
