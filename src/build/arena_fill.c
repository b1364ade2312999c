/*
 * arena_fill.c: chooses the pages on which elements are placed. See arena.h.
 *
 * Each cluster has a list of open pages: its pages with unused slots, except those that a process
 * is using for a row. Mostly that is one page or none. So there are about as many partly filled
 * pages as clusters, regardless of the number of processes, and the last rows of the build fill
 * these up.
 */
#include "postgres.h"

#include <math.h>

#include "build/arena.h"

/* If there are more rows than this multiple of the expected number, the estimate was wrong. */
#define MORE_THAN_EXPECTED 1.03
/* Number of pages that a key's graph fills before its elements are placed by their vectors. */
#define FEW_PAGES 8

static uint32
unused_slots(const Arena *arena, Page page)
{
	return arena->layout->slots_per_page - page_tail(page)->used;
}

/* Takes a cluster's first open page. Returns false if it has none. The caller holds open_lock. */
static bool
take_page(Arena *arena, uint32 cluster)
{
	BlockNumber block = arena->open[cluster];
	Page page;

	Assert(LWLockHeldByMeInMode(&arena->shared->open_lock, LW_EXCLUSIVE) &&
		   cluster < arena->shared->nclusters);
	if (block == InvalidBlockNumber)
		return false;
	page = arena_page(arena, arena->page_of_block[block]);
	Assert(unused_slots(arena, page) > 0 && unused_slots(arena, page) <= arena->shared->open_slots);
	arena->open[cluster] = page_tail(page)->next_page;
	page_tail(page)->next_page = InvalidBlockNumber;
	arena->shared->open_slots -= unused_slots(arena, page);
	arena->fill[PAGE_ELEMENT] = page;
	arena->fill_block[PAGE_ELEMENT] = block;
	arena->fill_cluster = cluster;
	return true;
}

/*
 * Takes an open page of the cluster. Returns false if it has none. Sets *last to true if the open
 * pages of all clusters have room for all rows that are still expected.
 */
static bool
take_own(Arena *arena, uint32 cluster, bool *last)
{
	ArenaShared *shared = arena->shared;
	bool taken;

	LWLockAcquire(&shared->open_lock, LW_EXCLUSIVE);
	taken = take_page(arena, cluster);
	*last =
		pg_atomic_read_u64(&shared->tuples) + (double) shared->open_slots >= shared->expected_rows;
	LWLockRelease(&shared->open_lock);
	return taken;
}

/*
 * Takes an open page of any cluster, preferably a near one, which is mostly in the same group.
 * Returns false if there is none. That happens after the expected number of rows: a few additional
 * rows share new pages, but if there are many, later rows are placed by cluster again.
 */
static bool
take_any(Arena *arena, uint32 cluster)
{
	ArenaShared *shared = arena->shared;
	bool taken = false;

	LWLockAcquire(&shared->open_lock, LW_EXCLUSIVE);
	for (uint32 away = 0; away < shared->nclusters && !taken; away++)
		taken = (away <= cluster && take_page(arena, cluster - away)) ||
				(cluster + away < shared->nclusters && take_page(arena, cluster + away));
	if (!taken && pg_atomic_read_u64(&shared->tuples) > MORE_THAN_EXPECTED * shared->expected_rows)
		shared->expected_rows = INFINITY;
	LWLockRelease(&shared->open_lock);
	return taken;
}

/*
 * Returns the cluster on whose pages a row is placed. All rows of a key with few rows go to the
 * same cluster, whatever their vectors are. Rows of larger keys are placed by their vectors, with a
 * different offset for each key.
 */
static uint32
place_of(Arena *arena, const CodeQuery *query)
{
	uint32 place = arena->key;

	if (arena->key == NODE_NONE || key_word(&arena->reader, arena->key, offsetof(KeySlot, count)) >=
									   FEW_PAGES * arena->layout->slots_per_page)
		place += cluster_find(arena->finder, query);
	return place % arena->shared->nclusters;
}

bool
arena_reserve(Arena *arena, const CodeQuery *query)
{
	uint32 cluster = place_of(arena, query);
	bool last;

	Assert(LWLockHeldByMe(&arena->shared->flush_lock) && arena->fill[PAGE_ELEMENT] == NULL);
	/*
	 * A row whose vector is in the arena already takes no slot on an open page, but room in a list
	 * of duplicates. So these lists could use up all chunks while there are open pages.
	 */
	if (arena->shared->nchunks + ARENA_SPARE_CHUNKS > arena->shared->max_chunks)
		return false;
	if (take_own(arena, cluster, &last))
		return true;
	arena->fill_cluster = cluster;
	if (!last && arena_add_page(arena, PAGE_ELEMENT, false))
		return true;
	if (take_any(arena, cluster))
		return true;
	return last && arena_add_page(arena, PAGE_ELEMENT, false);
}

void
arena_release(Arena *arena)
{
	ArenaShared *shared = arena->shared;
	Page page = arena->fill[PAGE_ELEMENT];

	Assert(page != NULL && page_tail(page)->next_page == InvalidBlockNumber);
	if (unused_slots(arena, page) > 0)
	{
		LWLockAcquire(&shared->open_lock, LW_EXCLUSIVE);
		page_tail(page)->next_page = arena->open[arena->fill_cluster];
		arena->open[arena->fill_cluster] = arena->fill_block[PAGE_ELEMENT];
		shared->open_slots += unused_slots(arena, page);
		LWLockRelease(&shared->open_lock);
	}
	arena->fill[PAGE_ELEMENT] = NULL;
}
