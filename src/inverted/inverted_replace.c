/*
 * inverted_replace.c: replaces pending rows or segments by a new segment.
 *
 * The new segment and a new directory are written to free pages. Then one WAL record changes the
 * meta page. There is no list of free pages: all that the present directory does not use are free.
 *
 * Locks: the caller holds the maintenance lock. One page at a time.
 */
#include "postgres.h"

#include "am/am.h"
#include "inverted/inverted_write.h"
#include "utils/memutils.h"

typedef struct Replacement
{
	MemoryContext caller; /* the current context is a child of this one */
	FreeSpace space;
	uint64 id;      /* of the new segment and the new directory */
	List *segments; /* of the present directory */
	List *blocks;   /* of the present directory */
	BlockNumber nblocks;
} Replacement;

/* Reads the meta page and the directory, and switches to a new memory context. */
static Replacement
begin_replacement(InvertedStore *store)
{
	Replacement replacement = {.caller = CurrentMemoryContext, .space.store = store};
	Buffer meta = inverted_lock_meta(store, BUFFER_LOCK_SHARE);

	Assert(locks_holds_maintenance(store->reader.rel));
	/* under this lock, no insert is about to initialize one of these blocks */
	replacement.nblocks = Min(RelationGetNumberOfBlocks(store->reader.rel), PG_INT32_MAX);
	page_unlock(meta);
	MemoryContextSwitchTo(AllocSetContextCreate(CurrentMemoryContext, "inverted replacement",
												ALLOCSET_DEFAULT_SIZES));
	replacement.id = store->meta.generation + 1;
	inverted_read_directory(store, store->meta.directory, store->meta.generation,
							&replacement.segments, &replacement.blocks);
	return replacement;
}

/* Removes a block that is in use from the free space. */
static void
keep_block(Replacement *replacement, BlockNumber block, BlockNumber referrer)
{
	FreeSpace *space = &replacement->space;

	if (block >= replacement->nblocks || !bms_is_member((int) block, space->blocks))
		page_corrupted(space->store->reader.rel, referrer,
					   "Block %u does not exist, or is used twice.", block);
	space->blocks = bms_del_member(space->blocks, (int) block);
}

/* Returns a new list of a segment's blocks. Reads its root and its dictionary's inner pages. */
static List *
segment_blocks(InvertedStore *store, const SegmentRef *ref)
{
	InvertedSegment segment;

	inverted_segment_open(&segment, store, ref);
	return inverted_segment_blocks(&segment);
}

/* Removes the blocks of a segment from the free space. */
static void
keep_segment(Replacement *replacement, const SegmentRef *ref)
{
	InvertedStore *store = replacement->space.store;
	List *blocks = segment_blocks(store, ref);
	ListCell *cell;

	foreach (cell, blocks)
		keep_block(replacement, lfirst_int(cell),
				   foreach_current_index(cell) == 0 ? store->meta.directory : ref->root);
	list_free(blocks);
}

/* Returns the number of the present full segments that already existed in a generation. */
static int
count_full_segments(const Replacement *replacement, uint64 generation)
{
	int count = 0;
	ListCell *cell;

	foreach (cell, replacement->segments)
	{
		const SegmentRef *ref = lfirst(cell);

		count += ref->id <= generation && inverted_segment_is_full(ref);
	}
	return count;
}

/*
 * Sets the free space to all blocks outside of full segments. These segments make up most of a
 * large index and rarely change, so the result is cached, and only the roots of new ones are read.
 */
static void
skip_full_segments(Replacement *replacement)
{
	FreeSpace *space = &replacement->space;
	IndexState *state = space->store->reader.state;
	SpaceCache *cache = &((InvertedState *) state)->space;
	SpaceCache known = {0};
	Bitmapset *blocks;
	MemoryContext old;
	ListCell *cell;

	if (count_full_segments(replacement, cache->generation) == cache->nfull)
		known = *cache;
	space->blocks =
		bms_add_range(bms_copy(known.blocks), (int) Max(known.nblocks, FIRST_PENDING_BLOCK + 1),
					  (int) replacement->nblocks - 1);
	foreach (cell, replacement->segments)
	{
		const SegmentRef *ref = lfirst(cell);

		if (ref->id > known.generation && inverted_segment_is_full(ref))
			keep_segment(replacement, ref);
	}
	old = MemoryContextSwitchTo(state->cxt);
	blocks = bms_copy(space->blocks);
	MemoryContextSwitchTo(old);
	bms_free(cache->blocks);
	*cache = (SpaceCache){
		.blocks = blocks,
		.nblocks = replacement->nblocks,
		.generation = space->store->meta.generation,
		.nfull = count_full_segments(replacement, space->store->meta.generation),
	};
}

/*
 * Removes a full segment, which has just left the directory, from the cache that find_space() has
 * filled. Otherwise VACUUM would read all roots again for each segment that it rewrites.
 */
static void
forget_full_segment(InvertedStore *store, const SegmentRef *ref)
{
	IndexState *state = store->reader.state;
	SpaceCache *cache = &((InvertedState *) state)->space;
	List *blocks = segment_blocks(store, ref);
	MemoryContext old = MemoryContextSwitchTo(state->cxt);
	ListCell *cell;

	foreach (cell, blocks)
		cache->blocks = bms_add_member(cache->blocks, lfirst_int(cell));
	cache->nfull--;
	MemoryContextSwitchTo(old);
}

/* Finds the free pages: those that neither the directory nor one of its segments uses. */
static FreeSpace *
find_space(Replacement *replacement)
{
	ListCell *cell;

	skip_full_segments(replacement);
	foreach (cell, replacement->blocks)
		keep_block(replacement, lfirst_int(cell), HNSWC_META_BLOCK);
	foreach (cell, replacement->segments)
		if (!inverted_segment_is_full(lfirst(cell)))
			keep_segment(replacement, lfirst(cell));
	return &replacement->space;
}

/*
 * Makes `added`, which may be NULL, a part of the index, in place of the segments `removed` and of
 * the pending rows before `first`.
 */
static void
commit_replacement(Replacement *replacement, SegmentRef *added, const List *removed,
				   PendingPosition first)
{
	List *segments = list_difference_ptr(replacement->segments, removed);

	inverted_directory_replace(&replacement->space, replacement->id,
							   added != NULL ? lappend(segments, added) : segments, first);
}

static void
end_replacement(Replacement *replacement)
{
	MemoryContextDelete(MemoryContextSwitchTo(replacement->caller));
}

bool
inverted_replace_pending(InvertedStore *store, uint64 least)
{
	Replacement replacement = begin_replacement(store);
	bool is_due = inverted_pending_size(store) >= least;

	if (is_due)
	{
		double most = (double) inverted_pending_size(store) / PENDING_ELEMENT_SIZE;
		double nbytes =
			store->has_dictionary ? most * (store->key_size + 2 * PENDING_ELEMENT_SIZE) : 0;
		RowBatch *batch = inverted_batch_create(
			find_space(&replacement), replacement.id,
			Min(inverted_batch_memory(most, most, nbytes), maintenance_memory()));
		PendingCursor cursor = inverted_pending_begin(store);
		PendingPosition first = cursor.next;
		bool has_row;

		while ((has_row = inverted_pending_next(&cursor)) &&
			   inverted_batch_has_room(batch, &cursor.row))
		{
			inverted_pending_check_row(&cursor);
			inverted_batch_add(batch, cursor.tid, &cursor.row);
			first = cursor.next;
		}
		commit_replacement(&replacement, inverted_batch_finish(batch), NIL,
						   has_row ? first : cursor.next);
	}
	end_replacement(&replacement);
	return is_due;
}

bool
inverted_replace_segments(InvertedStore *store, uint64 id)
{
	Replacement replacement = begin_replacement(store);
	List *sources = id == 0 ? inverted_merge_choose(replacement.segments) : NIL;
	bool is_due;
	ListCell *cell;

	foreach (cell, replacement.segments)
		if (((const SegmentRef *) lfirst(cell))->id == id)
			sources = list_make1(lfirst(cell));
	is_due = sources != NIL;
	if (is_due)
		commit_replacement(
			&replacement,
			inverted_merge_segments(find_space(&replacement), replacement.id, sources), sources,
			store->meta.first);
	if (is_due && inverted_segment_is_full(linitial(sources)))
		forget_full_segment(store, linitial(sources));
	end_replacement(&replacement);
	return is_due;
}

bool
inverted_erase_free_pages(InvertedStore *store, int *last, int n)
{
	Replacement replacement = begin_replacement(store);
	FreeSpace *space = find_space(&replacement);

	space->last = *last;
	while (n > 0 && inverted_page_erase(space))
		n--;
	*last = space->last;
	end_replacement(&replacement);
	return n == 0;
}
