/*
 * slot.c: pins slots, and reports pages and chains of slots that are corrupted; see slot.h.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "hnsw/node/slot.h"

Buffer
node_pin(PageReader *reader, NodeId node, PageKind kind, Slot **slot)
{
	const PageLayout *layout = reader_layout(reader);
	Buffer buffer = reader_pin(reader, node_block(layout, node), kind);

	*slot = page_slot(layout, BufferGetPage(buffer), node_slot(layout, node));
	return buffer;
}

void
node_corrupted(const PageReader *reader, NodeId node, const char *format, ...)
{
	char detail[CORRUPTION_DETAIL_SIZE];
	va_list args;

	va_start(args, format);
	vsnprintf(detail, sizeof(detail), format, args);
	va_end(args);
	ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
					errmsg("index \"%s\" is corrupted at block %u, slot %u",
						   RelationGetRelationName(reader->rel),
						   NODE_FORMAT_ARGS(reader_layout(reader), node)),
					errdetail_internal("%s", detail), errhint("REINDEX the index.")));
}

uint32
page_used(PageReader *reader, BlockNumber block, Page page)
{
	const PageLayout *layout = reader_layout(reader);
	PageTail *tail = page_tail(page);
	uint32 end = layout->slot_start + tail->used * layout->slot_size;

	Assert(tail->kind < PAGE_NODE_KINDS);
	page_check_field(reader->rel, block, "used", tail->used, 0, layout->slots_per_page);
	page_check_field(reader->rel, block, "nfree", tail->nfree, 0, tail->used);
	/* full-page images leave out the bytes after pd_lower */
	if (tail->used > 0 && ((PageHeader) page)->pd_lower != end)
		page_corrupted(reader->rel, block,
					   "Field \"pd_lower\" is %u, but the %u used slots end at byte %u.",
					   ((PageHeader) page)->pd_lower, tail->used, end);
	return tail->used;
}

void
chain_guard(ChainGuard *guard, PageReader *reader, NodeId next, const char *members)
{
	const PageLayout *layout = reader_layout(reader);

	if (next != NODE_NONE && next == guard->remembered)
	{
		if (!RecoveryInProgress())
			page_corrupted(reader->rel, node_block(layout, next),
						   "A chain of %s returns to slot %u instead of ending.", members,
						   node_slot(layout, next));
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("canceling statement due to conflict with recovery"),
				 errdetail("Rows of index \"%s\" that the query was reading have been replaced.",
						   RelationGetRelationName(reader->rel))));
	}
	if (guard->steps++ == guard->limit)
	{
		guard->remembered = next;
		guard->steps = 0;
		guard->limit = 2 * guard->limit + 1;
	}
}
