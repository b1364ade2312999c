/*
 * check_read.c: copies pages and slots for the steps of hnsw_check(), and tests whether the check's
 * snapshot sees a row.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "check/check.h"
#include "miscadmin.h"

void
check_failed(HnswCheck *check, NodeId node, const char *format, ...)
{
	char what[512];
	va_list args;

	/* a lock on a page holds interrupts off */
	Assert(InterruptHoldoffCount == 0);
	va_start(args, format);
	vsnprintf(what, sizeof(what), format, args);
	va_end(args);
	ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
					errmsg("index \"%s\" is corrupted at block %u, slot %u: %s",
						   RelationGetRelationName(check->index), node_block(check->layout, node),
						   node_slot(check->layout, node), what),
					errhint("REINDEX the index.")));
}

bool
check_copy_page(HnswCheck *check, BlockNumber block, PageKind *kind)
{
	Buffer buffer;

	CHECK_FOR_INTERRUPTS();
	buffer = reader_lock_any(&check->reader, block, BUFFER_LOCK_SHARE);
	memcpy(check->page, BufferGetPage(buffer), BLCKSZ);
	page_unlock(buffer);
	if (PageIsNew(check->page))
		return false;
	*kind = page_kind(check->index, block, check->page);
	return true;
}

void
check_each_slot(HnswCheck *check, uint32 kinds, uint8 mask, uint8 value, CheckVisitor visit)
{
	const PageLayout *layout = check->layout;

	Assert(kinds < 1 << PAGE_NODE_KINDS && (value & ~mask) == 0);
	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < check->nblocks; block++)
	{
		PageKind kind = check->kinds[block];
		PageKind now;
		bool copied = false;

		for (uint32 i = 0; i < layout->slots_per_page && kind < PAGE_NODE_KINDS; i++)
		{
			NodeId node = node_address(layout, block, i);

			if (!(kinds & (1 << kind)) || check_node(check, node) == 0 ||
				(check->marks[node] & mask) != value)
				continue;
			if (!copied && (!check_copy_page(check, block, &now) || now != kind))
				page_corrupted(check->index, block, "the page has changed its kind");
			copied = true;
			visit(check, node, page_slot(layout, check->page, i), kind);
		}
	}
}

void
check_read_meta(HnswCheck *check, MetaPage *meta)
{
	Buffer buffer =
		reader_lock_page(&check->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_SHARE);

	memcpy(meta, page_meta(BufferGetPage(buffer)), sizeof(*meta));
	page_unlock(buffer);
	/* VACUUM gives an ivfflat index another uid when it replaces the lists */
	if (meta->uid != check->state->uid && check->state->shape.nlists == 0)
		page_corrupted(check->index, HNSWC_META_BLOCK, "the meta page is that of another build");
}

SlotCopy *
check_slot_create(HnswCheck *check)
{
	SlotCopy *copy = palloc0(sizeof(SlotCopy));

	copy->slot = palloc0(check->layout->slot_size);
	return copy;
}

bool
check_slot_read(HnswCheck *check, SlotCopy *copy, NodeId node, PageKind kind)
{
	const PageLayout *layout = check->layout;
	BlockNumber block = node_block(layout, node);
	Buffer buffer;
	Page page;

	Assert(kind < PAGE_NODE_KINDS || kind == PAGE_ANY_NODE);
	CHECK_FOR_INTERRUPTS();
	copy->node = node;
	copy->problem = "the file has no such node";
	memset(copy->slot, 0, layout->slot_size);
	if (block == HNSWC_META_BLOCK ||
		(block >= check->nblocks && block >= RelationGetNumberOfBlocks(check->index)))
		return false;
	buffer = reader_lock_any(&check->reader, block, BUFFER_LOCK_SHARE);
	page = BufferGetPage(buffer);
	copy->tail = *page_tail(page);
	if (PageIsNew(page))
		copy->problem = "the page is empty";
	else if (copy->tail.page_id != HNSWC_PAGE_ID ||
			 (kind == PAGE_ANY_NODE ? copy->tail.kind > PAGE_UPPER : copy->tail.kind != kind))
		copy->problem = "the page is of another kind";
	else if (node_slot(layout, node) >= Min(copy->tail.used, layout->slots_per_page))
		copy->problem = "the slot was never used";
	else
	{
		copy->problem = NULL;
		memcpy(copy->slot, page_slot(layout, page, node_slot(layout, node)), layout->slot_size);
	}
	page_unlock(buffer);
	return copy->problem == NULL;
}

bool
check_row_visible(HnswCheck *check, const ItemPointerData *tid)
{
	IndexFetchTableData *fetch;
	ItemPointerData at = *tid;
	bool call_again = false;
	bool all_dead;
	bool found;

	/* a corrupted TID may be beyond the end of the table */
	if (ItemPointerGetBlockNumber(&at) >= RelationGetNumberOfBlocks(check->heap))
		return false;
	fetch = TABLE_INDEX_FETCH_BEGIN(check->heap);
	found = table_index_fetch_tuple(fetch, &at, check->snapshot, check->heap_row, &call_again,
									&all_dead);
	ExecClearTuple(check->heap_row);
	table_index_fetch_end(fetch);
	return found;
}

bool
check_complete(HnswCheck *check, const Slot *slot)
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
