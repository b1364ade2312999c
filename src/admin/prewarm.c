/*
 * prewarm.c: hnsw_prewarm(index, what) reads an index, or the part of it that every search needs,
 * into shared buffers.
 *
 * In a graph, the kind of a page is only known after reading it. So the whole file is read in
 * physical order through a small ring of buffers (BAS_BULKREAD), and each page that is to stay in
 * memory is read again without the ring. In this way vectors, which are most of the file, do not
 * displace other pages.
 *
 * Locks: none but pins; during recovery the share lock of one page at a time.
 */
#include "postgres.h"

#include "am/am.h"
#include "ivf/ivf.h"
#include "miscadmin.h"
#include "admin/admin.h"
#include "storage/bufmgr.h"
#include "utils/builtins.h"

static bool
is_wanted(PrewarmWhat what, Page page)
{
	PageKind kind;

	if (what == PREWARM_ALL)
		return true;
	if (PageIsNew(page))
		return false;
	kind = page_tail(page)->kind;
	if (what == PREWARM_NODES)
		return kind != PAGE_VECTOR;
	return kind != PAGE_VECTOR && kind != PAGE_ELEMENT && kind != PAGE_DUPLICATE &&
		   kind != PAGE_MAP_LEAF && kind != PAGE_MAP_INNER;
}

/* Reads the first blocks and keeps those that are wanted; returns their number. */
static BlockNumber
read_blocks(PageReader *reader, BlockNumber nblocks, PrewarmWhat what)
{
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

BlockNumber
prewarm_graph(Relation index, PrewarmWhat what)
{
	PageReader reader;

	reader_init(&reader, index, state_get(index));
	return read_blocks(&reader, RelationGetNumberOfBlocks(index), what);
}

/* IvfWalk.visit: reads the pages of a list before those of its vectors, and counts them. */
static bool
read_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	PageReader *reader = &walk->store->reader;
	Segment segment = *first;

	for (uint32 n = 1;; n++)
	{
		uint32 npages = pages_for(segment.layout->vectors, PAGE_STREAM_SIZE);
		ListRef next = ivf_segment_next(walk->store, &segment, n);

		for (uint32 i = 0; i < npages; i++)
			reader_unpin(reader, reader_pin(reader, segment.ref.block + i,
											i == 0 ? PAGE_SEGMENT : PAGE_SEGMENT_REST));
		*(BlockNumber *) walk->arg += npages;
		if (next.block == 0 || !ivf_segment_open(walk->store, next, 0, &segment))
			return true;
	}
}

BlockNumber
prewarm_lists(Relation index, PrewarmWhat what)
{
	BlockNumber nwanted;
	IvfStore store;
	IvfWalk walk;

	if (what == PREWARM_ALL)
		return prewarm_graph(index, what);
	ivf_store_init(&store, index, state_get(index), false);
	nwanted = read_blocks(&store.reader, store.ivf->first_block, what);
	ivf_walk_init(&walk, &store, read_list, &nwanted);
	walk.min_level = what == PREWARM_UPPER;
	ivf_walk(&walk);
	return nwanted;
}

static PrewarmWhat
parse_what(const char *what)
{
	if (strcmp(what, "upper") == 0)
		return PREWARM_UPPER;
	if (strcmp(what, "nodes") == 0)
		return PREWARM_NODES;
	if (strcmp(what, "all") != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid value for argument \"what\": \"%s\"", what),
						errhint("Valid values are \"upper\", \"nodes\", and \"all\".")));
	return PREWARM_ALL;
}

PG_FUNCTION_INFO_V1(hnsw_prewarm);

Datum
hnsw_prewarm(PG_FUNCTION_ARGS)
{
	PrewarmWhat what = parse_what(text_to_cstring(PG_GETARG_TEXT_PP(1)));
	BlockNumber nwanted;
	IndexTarget target;

	target_open(&target, PG_GETARG_OID(0), true);
	nwanted = kind_of(target.index)->prewarm(target.index, what);
	target_close(&target);
	PG_RETURN_INT64(nwanted);
}
