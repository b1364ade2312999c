/*
 * hnsw_prewarm.c: reads a part of an hnsw index into shared buffers, for hnswc_prewarm().
 *
 * The kind of a page is only known after reading it. So the whole file is read in physical order
 * through a small ring of buffers (BAS_BULKREAD), and each page that is wanted is read again
 * without the ring. In this way copies of vectors displace no other pages. Pages with priority are
 * read once more at the end.
 */
#include "postgres.h"

#include "admin/admin.h"
#include "hnsw/hnsw.h"
#include "hnsw/node/node.h"
#include "miscadmin.h"

/* `kind` is PAGE_ANY for an empty page. */
static bool
is_wanted(const PageLayout *layout, PrewarmWhat what, PageKind kind)
{
	if (what == PREWARM_UPPER)
		return kind != PAGE_ELEMENT && page_belongs_in_memory(layout, kind);
	return what == PREWARM_ALL || (kind != PAGE_VECTOR && kind != PAGE_ANY);
}

BlockNumber
graph_prewarm(PageReader *reader, PrewarmWhat what)
{
	const PageLayout *layout = reader_layout(reader);
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);
	BufferAccessStrategy ring = GetAccessStrategy(BAS_BULKREAD);
	bool *has_priority = palloc_extended(nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	BlockNumber nwanted = 0;

	for (BlockNumber block = 0; block < nblocks; block++)
	{
		Buffer buffer;
		PageKind kind;

		CHECK_FOR_INTERRUPTS();
		buffer = reader_pin_any(reader, block, ring);
		kind = PageIsNew(BufferGetPage(buffer)) ? PAGE_ANY : page_tail(BufferGetPage(buffer))->kind;
		reader_unpin(reader, buffer);
		if (!is_wanted(layout, what, kind))
			continue;
		has_priority[block] = page_belongs_in_memory(layout, kind);
		page_load(reader->rel, block);
		nwanted++;
	}
	for (BlockNumber block = 0; block < nblocks; block++)
		if (has_priority[block])
			prewarm_with_priority(reader->rel, block);
	pfree(has_priority);
	FreeAccessStrategy(ring);
	return nwanted;
}
