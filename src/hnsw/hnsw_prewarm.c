/*
 * hnsw_prewarm.c: reads a part of an hnsw index into shared buffers, for hnsw_prewarm().
 *
 * The kind of a page is only known after reading it. So the whole file is read in
 * physical order through a small ring of buffers (BAS_BULKREAD), and each page that is to stay in
 * memory is read again without the ring. In this way copies of vectors displace no other pages.
 */
#include "postgres.h"

#include "hnsw/hnsw.h"
#include "miscadmin.h"

static bool
is_wanted(PrewarmWhat what, Page page)
{
	PageKind kind;

	if (PageIsNew(page))
		return false;
	kind = page_tail(page)->kind;
	if (what == PREWARM_NODES)
		return kind != PAGE_VECTOR;
	return kind != PAGE_VECTOR && kind != PAGE_ELEMENT && kind != PAGE_DUPLICATE &&
		   kind != PAGE_MAP_LEAF && kind != PAGE_MAP_INNER;
}

BlockNumber
graph_prewarm(PageReader *reader, PrewarmWhat what)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);
	BufferAccessStrategy ring = GetAccessStrategy(BAS_BULKREAD);
	BlockNumber nwanted = 0;

	for (BlockNumber block = 0; block < nblocks; block++)
	{
		Buffer buffer;
		bool wanted;

		CHECK_FOR_INTERRUPTS();
		buffer = reader_pin_any(reader, block, ring);
		wanted = is_wanted(what, BufferGetPage(buffer));
		reader_unpin(reader, buffer);
		if (!wanted)
			continue;
		reader_unpin(reader, reader_pin_any(reader, block, NULL));
		nwanted++;
	}
	Assert(nwanted <= nblocks);
	FreeAccessStrategy(ring);
	return nwanted;
}
