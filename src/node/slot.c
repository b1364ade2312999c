/*
 * slot.c: pins slots, and reports pages and chains of slots that are corrupted; see slot.h.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "node/slot.h"

Buffer
node_pin(PageReader *reader, NodeId node, PageKind kind, Slot **slot)
{
	const PageLayout *layout = &reader->state->layout;
	Buffer buffer = reader_pin(reader, node_block(layout, node), kind);

	*slot = page_slot(layout, BufferGetPage(buffer), node_slot(layout, node));
	return buffer;
}

uint32
page_used(PageReader *reader, BlockNumber block, Page page)
{
	const PageLayout *layout = &reader->state->layout;
	PageTail *tail = page_tail(page);

	Assert(tail->kind < PAGE_NODE_KINDS);
	if (tail->used > layout->slots_per_page || tail->nfree > tail->used)
		page_corrupted(reader->index, block, "more slots in use than fit");
	/* full-page images leave out the bytes after pd_lower */
	if (tail->used > 0 &&
		((PageHeader) page)->pd_lower != layout->slot_start + tail->used * layout->slot_size)
		page_corrupted(reader->index, block, "the page's header contradicts its number of slots");
	return tail->used;
}

void
chain_broken(PageReader *reader, BlockNumber block, const char *what)
{
	if (!RecoveryInProgress())
		page_corrupted(reader->index, block, what);
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("canceling statement due to conflict with recovery"),
					errdetail("Rows of index \"%s\" that the query was reading have been replaced.",
							  RelationGetRelationName(reader->index))));
}

void
chain_guard(ChainGuard *guard, PageReader *reader, NodeId next)
{
	if (next != NODE_NONE && next == guard->remembered)
		chain_broken(reader, node_block(&reader->state->layout, next), "a list has no end");
	if (guard->steps++ == guard->limit)
	{
		guard->remembered = next;
		guard->steps = 0;
		guard->limit = 2 * guard->limit + 1;
	}
}
