/*
 * check_space.c: checks the meta page, and the chains of pages that start there.
 *
 * Proved here:
 *
 * - Each kind of node page has a free list, a chain of pages with free slots.  It leads from the
 *   head to the tail that the meta page names, and contains exactly the pages with
 *   PAGE_ON_FREE_LIST, each once.
 * - The page to which the meta page adds new nodes of a kind has this kind.
 * - New vectors are written after those of all elements.
 * - The statistics on the meta page are finite and not negative.
 * - An inverted list of ivfflat is a chain of pages, each of which names the list
 *   (ivf_next_page() raises these errors).  It ends at the page that the list's head names.
 *   Each page with elements is on the chain of a list.
 *
 * Pages are only appended to inverted lists, and never removed, so concurrent inserts do no harm.
 * If VACUUM replaces the lists, the old ones stay until the check has ended.
 * Free lists change at both ends, under the exclusive lock of the meta page.  So if a free list
 * looks wrong, it is read again while the meta page is locked.
 *
 * Locks: the share lock of one page at a time. The second read of a free list also holds the share
 * lock of the meta page.
 */
#include "postgres.h"

#include <math.h>

#include "check/check.h"
#include "miscadmin.h"

/*
 * Bit of check->flags: the page is on the chain of an inverted list.  No flag of a page's tail has
 * this value.
 */
#define ON_LIST 0x80

/* Copies the present tail of a page.  Returns false if the index has no such page of this kind. */
static bool
read_tail(HnswCheck *check, BlockNumber block, PageKind kind, PageTail *tail)
{
	Buffer buffer;

	if (block == HNSWC_META_BLOCK || block >= RelationGetNumberOfBlocks(check->index))
		return false;
	buffer = reader_lock_any(&check->reader, block, BUFFER_LOCK_SHARE);
	*tail = *page_tail(BufferGetPage(buffer));
	page_unlock(buffer);
	return tail->page_id == HNSWC_PAGE_ID && tail->kind == kind;
}

/*
 * Follows the free list of a kind, starting from a copy of the meta page.  Returns the first
 * problem, or NULL.
 */
static const char *
free_list_problem(HnswCheck *check, PageKind kind, const MetaPage *meta)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(check->index);
	uint8 *on = palloc_extended(nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	BlockNumber last = InvalidBlockNumber;
	PageTail tail;

	for (BlockNumber block = meta->free_head[kind]; block != InvalidBlockNumber;
		 block = tail.next_page)
	{
		if (!read_tail(check, block, kind, &tail) || !(tail.flags & PAGE_ON_FREE_LIST))
			return psprintf("block %u is on a free list, but cannot be", block);
		CHECK_FOR_INTERRUPTS();
		if (block < nblocks && on[block]++)
			return psprintf("block %u is on a free list twice", block);
		last = block;
	}
	if (last != meta->free_tail[kind])
		return psprintf("the last block of a free list is %u, but the meta page has %u", last,
						meta->free_tail[kind]);
	for (BlockNumber block = 0; block < check->nblocks; block++)
		if (check->kinds[block] == kind && (check->flags[block] & PAGE_ON_FREE_LIST) &&
			!on[block] && read_tail(check, block, kind, &tail) && (tail.flags & PAGE_ON_FREE_LIST))
			return psprintf("block %u should be on a free list, but is not", block);
	pfree(on);
	return NULL;
}

/* Checks the free list of a kind, and the page to which new slots are added. */
static void
check_free_space(HnswCheck *check, PageKind kind)
{
	MetaPage meta;
	PageTail tail;
	Buffer buffer;
	const char *problem;

	check_read_meta(check, &meta);
	if (meta.fill_page[kind] != InvalidBlockNumber &&
		!read_tail(check, meta.fill_page[kind], kind, &tail))
		page_corrupted(check->index, HNSWC_META_BLOCK,
					   psprintf("block %u is to be filled with slots of kind %d, but has none",
								meta.fill_page[kind], kind));
	if (free_list_problem(check, kind, &meta) == NULL)
		return;
	buffer = reader_lock_page(&check->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_SHARE);
	problem = free_list_problem(check, kind, page_meta(BufferGetPage(buffer)));
	page_unlock(buffer);
	if (problem != NULL)
		page_corrupted(check->index, HNSWC_META_BLOCK, problem);
}

/* Checks the fields of the meta page that other functions do not read. */
static void
check_meta(HnswCheck *check)
{
	MetaPage meta;
	double least = 0;
	bool has_map = false;

	check_read_meta(check, &meta);
	for (int i = 0; i < MAP_LEVELS; i++)
		has_map |= meta.map_roots[i] != 0;
	if ((meta.flags & ~(META_NO_NULL | META_NO_ZERO | META_MIXED_HASHES)) != 0 ||
		(has_map && meta.map_stride == 0) ||
		(meta.entry != NODE_NONE && (meta.nkeys > 0 || meta.nlists > 0)))
		page_corrupted(check->index, HNSWC_META_BLOCK, "a field that is not in use is not zero");
	if (!(meta.tuples >= 0 && meta.tuples < INFINITY) ||
		!(meta.reach.norm >= 0 && meta.reach.norm < INFINITY))
		page_corrupted(check->index, HNSWC_META_BLOCK, "the statistics are no numbers");
	for (int i = 0; i < GRAPH_REACH_OCTAVES; least = meta.reach.octaves[i++])
		if (!(meta.reach.octaves[i] >= least && meta.reach.octaves[i] < INFINITY))
			page_corrupted(check->index, HNSWC_META_BLOCK, "the statistics are no numbers");
	if (meta.vector_offset >= PAGE_STREAM_SIZE || meta.vector_block > meta.vector_end ||
		meta.vector_end > RelationGetNumberOfBlocks(check->index) ||
		(uint64) meta.vector_block * PAGE_STREAM_SIZE + meta.vector_offset < check->run_end)
		page_corrupted(check->index, HNSWC_META_BLOCK,
					   "new vectors are to be written where none can be");
}

/*
 * Marks the pages of an inverted list with ON_LIST, and checks that its last page is on the chain.
 */
static void
follow_list(HnswCheck *check, uint32 list)
{
	ListCursor cursor;
	Buffer buffer;
	ListHead head = ivf_list_open(&check->reader, list, &cursor);
	bool has_last = head.last == 0;

	while ((buffer = ivf_next_page(&check->reader, &cursor)) != InvalidBuffer)
	{
		BlockNumber block = BufferGetBlockNumber(buffer);

		page_unlock(buffer);
		has_last |= block == head.last;
		if (block < check->nblocks)
			check->flags[block] |= ON_LIST;
		CHECK_FOR_INTERRUPTS();
	}
	/* other pages may follow, which have been appended since the head was read */
	if (!has_last || (head.first == 0) != (head.last == 0))
		page_corrupted(check->index, check->state->lists_block + list / LISTS_PER_PAGE,
					   psprintf("list %u does not lead to its last page, %u", list, head.last));
}

void
check_space(HnswCheck *check)
{
	uint32 nlists = check->state->shape.nlists;

	check_meta(check);
	for (int kind = 0; kind < PAGE_NODE_KINDS; kind++)
		check_free_space(check, kind);
	for (uint32 list = 0; list < nlists; list++)
		follow_list(check, list);
	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < check->nblocks && nlists > 0; block++)
		if (check->kinds[block] == PAGE_ELEMENT && !(check->flags[block] & ON_LIST) &&
			check_node(check, node_address(check->layout, block, 0)) != 0)
			page_corrupted(check->index, block, "the page has elements, but is on no list");
}
