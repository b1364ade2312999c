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
 * - The centroids and their candidate are finite, and on parameter pages of their own.
 *
 * Free lists change at both ends, under the exclusive lock of the meta page.  So if a free list
 * looks wrong, it is read again while the meta page is locked.
 *
 * Locks: the share lock of one page at a time. The second read of a free list also holds the share
 * lock of the meta page.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/hnsw_check.h"
#include "miscadmin.h"

/*
 * Copies the current tail of a page. Returns NULL if the index has such a page in this slot class,
 * and otherwise the reason, as a clause that follows the block number in a message.
 */
static const char *
read_tail(GraphCheck *check, BlockNumber block, int slot_class, PageTail *tail)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(check->common->index);
	Buffer buffer;

	if (block == HNSWC_META_BLOCK)
		return "which is the meta page";
	if (block >= nblocks)
		return psprintf("but the index has only %u blocks", nblocks);
	buffer = reader_lock_any(&check->common->reader, block, BUFFER_LOCK_SHARE);
	*tail = *page_tail(BufferGetPage(buffer));
	page_unlock(buffer);
	if (tail->page_id != HNSWC_PAGE_ID)
		return "which is not initialized";
	if (tail->kind != slot_class_kind(slot_class))
		return psprintf("which is of kind \"%s\"", page_kind_name(tail->kind));
	if (page_slot_class(check->layout, tail) != slot_class)
		return slot_class == SLOT_CLASS_OF_COPIES ? "which has no vectors" : "which has vectors";
	return NULL;
}

/*
 * Follows the free list of a slot class, starting from a copy of the meta page. Returns the first
 * problem, as the predicate of a sentence about the list, or NULL.
 */
static const char *
free_list_problem(GraphCheck *check, int slot_class, const MetaPage *meta)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(check->common->index);
	uint8 *on = palloc_extended(nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	BlockNumber last = InvalidBlockNumber;
	PageTail tail;

	for (BlockNumber block = meta->free_head[slot_class]; block != InvalidBlockNumber;
		 block = tail.next_page)
	{
		const char *problem = read_tail(check, block, slot_class, &tail);

		if (problem != NULL)
			return psprintf("leads to block %u, %s", block, problem);
		if (!(tail.flags & PAGE_ON_FREE_LIST))
			return psprintf("leads to block %u, whose free list flag is not set", block);
		CHECK_FOR_INTERRUPTS();
		if (block < nblocks && on[block]++)
			return psprintf("returns to block %u instead of ending", block);
		last = block;
	}
	if (last != meta->free_tail[slot_class])
		return psprintf("ends at block %u, but field \"free_tail\" is %u", last,
						meta->free_tail[slot_class]);
	for (BlockNumber block = 0; block < check->common->nblocks; block++)
		if (check->kinds[block] == slot_class_kind(slot_class) &&
			(check->flags[block] & PAGE_ON_FREE_LIST) && !on[block] &&
			read_tail(check, block, slot_class, &tail) == NULL && (tail.flags & PAGE_ON_FREE_LIST))
			return psprintf("does not contain block %u, whose free list flag is set", block);
	pfree(on);
	return NULL;
}

/* Checks the free list of a slot class, and the page to which new slots are added. */
static void
check_free_space(GraphCheck *check, int slot_class)
{
	MetaPage meta;
	PageTail tail;
	Buffer buffer;
	const char *problem;

	check_read_meta(check->common, &meta);
	if (meta.fill_page[slot_class] != InvalidBlockNumber &&
		(problem = read_tail(check, meta.fill_page[slot_class], slot_class, &tail)) != NULL)
		page_corrupted(
			check->common->index, HNSWC_META_BLOCK, "The fill page of kind \"%s\" is block %u, %s.",
			page_kind_name(slot_class_kind(slot_class)), meta.fill_page[slot_class], problem);
	if (free_list_problem(check, slot_class, &meta) == NULL)
		return;
	buffer =
		reader_lock_page(&check->common->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_SHARE);
	problem = free_list_problem(check, slot_class, page_meta(BufferGetPage(buffer)));
	page_unlock(buffer);
	if (problem != NULL)
		page_corrupted(check->common->index, HNSWC_META_BLOCK, "The free list of kind \"%s\" %s.",
					   page_kind_name(slot_class_kind(slot_class)), problem);
}

/* Checks that a statistic on the meta page is finite and at least `min`. */
static void
verify_statistic(GraphCheck *check, const char *name, double value, double min)
{
	if (!(value >= min && value < INFINITY))
		page_corrupted(check->common->index, HNSWC_META_BLOCK,
					   "Field \"%s\" is %g, but must be finite and at least %g.", name, value, min);
}

/* Checks the fields of the meta page that other functions do not read. */
static void
check_meta(GraphCheck *check)
{
	Relation index = check->common->index;
	MetaPage meta;
	uint64 next_vector;

	check_read_meta(check->common, &meta);
	page_check_field(index, HNSWC_META_BLOCK, "flags", meta.flags, 0,
					 META_NO_NULL | META_NO_ZERO | META_MIXED_HASHES);
	if (meta.entry != NODE_NONE && meta.nkeys > 0)
		page_corrupted(index, HNSWC_META_BLOCK,
					   "Field \"entry\" is %u, but must be 0 in an index with key columns.",
					   meta.entry);
	verify_statistic(check, "tuples", meta.tuples, 0);
	verify_statistic(check, "norm", meta.termination.norm, 0);
	for (int i = 0; i < TERMINATION_OCTAVES; i++)
		verify_statistic(check, "termination_ratios", meta.termination.octaves[i],
						 i > 0 ? meta.termination.octaves[i - 1] : 0);
	page_check_field(index, HNSWC_META_BLOCK, "vector_offset", meta.vector_offset, 0,
					 PAGE_STREAM_SIZE - 1);
	page_check_field(index, HNSWC_META_BLOCK, "vector_end", meta.vector_end, meta.vector_block,
					 RelationGetNumberOfBlocks(index));
	next_vector = (uint64) meta.vector_block * PAGE_STREAM_SIZE + meta.vector_offset;
	if (next_vector < check->run_end)
		page_corrupted(
			index, HNSWC_META_BLOCK,
			"New vectors start at block %u, offset %u, but existing ones end at block %u, "
			"offset %u.",
			STREAM_FORMAT_ARGS(next_vector), STREAM_FORMAT_ARGS(check->run_end));
}

/* Checks the list of centroids as it is stored; this backend may have loaded it long ago. */
static void
check_centroids(GraphCheck *check)
{
	PageReader *reader = &check->common->reader;
	CentroidMeta meta = centroids_read_meta(reader);
	bool can_grow =
		graph_state(reader->state)->has_list && meta.counts.appended < MAX_APPENDED_CENTROIDS;
	BlockNumber least = check->layout->first_group;

	page_check_field(reader->rel, HNSWC_META_BLOCK, "supporters", meta.counts.supporters, 0,
					 can_grow ? PG_UINT8_MAX : 0);
	for (int i = 0; i < lengthof(meta.blocks); i++)
		if (meta.blocks[i] != 0)
		{
			page_check_field(reader->rel, HNSWC_META_BLOCK, "centroid_blocks", meta.blocks[i],
							 least, MaxBlockNumber);
			page_unlock(page_lock(reader->rel, meta.blocks[i], PAGE_PARAMS, BUFFER_LOCK_SHARE));
			least = meta.blocks[i] + 1;
		}
	for (int i = 0; i < meta.counts.appended + (meta.counts.supporters > 0); i++)
		pfree(centroids_read(reader, &meta, i));
	centroids_load(reader);
}

void
check_space(GraphCheck *check)
{
	check_meta(check);
	check_centroids(check);
	for (int slot_class = 0; slot_class < SLOT_CLASSES; slot_class++)
		check_free_space(check, slot_class);
}
