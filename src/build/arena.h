/*
 * arena.h: the memory in which a graph is built, as images of the index's node pages.
 *
 * Each page of the arena is the image of a block that is already reserved in the file, so slots,
 * links and addresses are final. Vectors, keys and the row map are not kept in memory: they are
 * written to their pages through shared buffers, as INSERT does it. At the end of the build, or
 * when memory is used up, arena_flush() copies the arena's pages to their blocks. Later rows are
 * inserted through the page store.
 *
 * Serial and parallel builds use the same code. Memory is allocated in chunks, by palloc or from a
 * DSA area that all workers attach.
 *
 * Elements of one cluster (build/centroids.h) go to the same pages, because a search visits nodes
 * that are near each other. A process owns a page while it inserts a row there. Between rows the
 * page is on its cluster's list of open pages (arena_fill.c).
 *
 * Locks:
 *
 * - flush_lock: held shared while working in the arena, exclusively to flush it
 * - the meta page's exclusive lock: held while a page is added
 * - open_lock: held while an open page is taken or put back
 * - locks[]: spinlocks, chosen by node address, held while a neighbor list or a chain of
 *   duplicates is changed
 *
 * A process holds at most one of them in addition to flush_lock. Neighbor lists are read without a
 * lock. A process fills slots only on pages that it owns.
 */
#ifndef HNSWC_ARENA_H
#define HNSWC_ARENA_H

#include "postgres.h"

#include "graph/graph.h"
#include "build/centroids.h"
#include "build/centroids.h"
#include "node/node.h"
#include "port/atomics.h"
#include "storage/lwlock.h"
#include "storage/spin.h"
#include "utils/dsa.h"

#define ARENA_CHUNK_PAGES 16
/* Number of chunks that are left for rows in progress when the arena accepts no more rows. */
#define ARENA_SPARE_CHUNKS 8
#define ARENA_SPINLOCKS 1024
#define ARENA_NO_PAGE PG_UINT32_MAX

/* Input of a build. */
typedef struct ArenaPlan
{
	Size memory_limit;
	double max_rows; /* upper limit of the number of rows */
	double rows;     /* estimated number of rows, rather too low than too high */
	Size side_size;  /* see ArenaShared */
	const Clusters *clusters;
} ArenaPlan;

/* State shared by all processes of a build. Its size is arena_shared_size() bytes. */
typedef struct ArenaShared
{
	LWLock flush_lock;
	LWLock open_lock;
	pg_atomic_uint32 entry;
	pg_atomic_uint64 tuples; /* rows inserted so far */
	/* the arena was written out and freed: insert through the page store */
	bool flushed;
	Size memory_limit;
	/* protected by the meta page's exclusive lock */
	Size memory_used;
	/* Maximum size of the DSA area in bytes. It needs its own limit because its segments grow. */
	Size area_limit;
	bool full;     /* memory is used up: pages are added only if they have to be */
	bool shm_full; /* memory is used up because /dev/shm is full */
	uint32 npages; /* pages in the arena */
	uint32 nchunks;
	/* protected by open_lock */
	uint64 open_slots; /* unused slots on all open pages */
	/*
	 * Expected number of rows. The last of them are placed on any open page; see arena_reserve().
	 */
	double expected_rows;
	/* constant after arena_shared_init() */
	uint32 max_chunks;
	uint32 max_blocks;
	uint32 nclusters;
	Size clusters_size;
	Size side_size; /* bytes per node of the build's own codes; 0: it uses the stored ones */
	slock_t locks[ARENA_SPINLOCKS];
	/*
	 * These arrays follow: dsa_pointer chunks[max_chunks]; uint32 page_of_block[max_blocks];
	 * BlockNumber open[nclusters], each cluster's first open page, with the others linked by
	 * next_page; Clusters.
	 */
} ArenaShared;

/* One process's access to the arena, which is a GraphStore. */
typedef struct Arena
{
	GraphStore store; /* must be first: functions of the GraphStore cast it to Arena */
	ArenaShared *shared;
	dsa_pointer *shared_chunks;
	uint32 *page_of_block;
	BlockNumber *open;
	ClusterFinder *finder;
	dsa_area *area; /* NULL: chunks are palloc'd */
	char **chunks;  /* their addresses in this process; NULL if not attached yet */
	Size chunk_size;
	PageReader reader; /* for pages that are not in the arena */
	const PageLayout *layout;
	MemoryContext cxt;
	/*
	 * Pages that this process is filling, one per kind. It has an element page only while it
	 * inserts a row.
	 */
	Page fill[PAGE_NODE_KINDS];
	BlockNumber fill_block[PAGE_NODE_KINDS];
	uint32 fill_cluster; /* cluster of the element page */
	NodeId key;          /* key whose graph is in use; NODE_NONE without key columns */
	const void **code_pointers;
	float *distances;
	char *vector_copy;
	char *copies; /* vectors returned by the last call of GraphStore.codes */
	Size copies_size;
} Arena;

/* Returns the size of ArenaShared and the arrays after it, in bytes. */
extern Size arena_shared_size(const PageLayout *layout, const ArenaPlan *plan);
/* Initializes ArenaShared and the arrays after it. Copies the plan's clusters. */
extern void arena_shared_init(ArenaShared *shared, const PageLayout *layout, const ArenaPlan *plan);
/* Limits the size of a new DSA area for the arena's chunks to the memory that is left. */
extern void arena_bound_area(ArenaShared *shared, dsa_area *area);
/* Creates this process's access to the arena, in the current memory context. */
extern Arena *arena_attach(ArenaShared *shared, dsa_area *area, Relation index, IndexState *state);

/*
 * Returns true if there is enough dynamic shared memory for a build that needs `bytes`. /dev/shm is
 * small in many containers.
 */
extern bool arena_shm_fits(Size bytes);

/*
 * Reserves a slot for a new element, if possible on a page of its cluster. Returns false if memory
 * is used up. `query` is the element's vector, made by the quantizer that was passed to
 * arena_store_init(). The caller holds flush_lock shared until it has inserted the element and
 * called arena_release().
 */
extern bool arena_reserve(Arena *arena, const CodeQuery *query);
/*
 * Returns the page of the element that was just inserted to its cluster's open pages, if it has
 * unused slots. The caller still holds flush_lock shared.
 */
extern void arena_release(Arena *arena);
/*
 * Copies the arena's pages to their blocks, completes the meta page, and frees the arena's memory.
 * The caller holds flush_lock exclusively, or is the only process still at work.
 */
extern void arena_flush(Arena *arena);

/*
 * For files of build/ only: adds a page of a kind, which this process then fills. Returns false if
 * memory is used up. With `force`, exceeds the memory limit, and raises an error if that fails.
 * Locks the meta page.
 */
extern bool arena_add_page(Arena *arena, PageKind kind, bool force);
/*
 * For files of build/ only: attaches a chunk that another process has allocated, and returns its
 * address.
 */
extern char *arena_attach_chunk(Arena *arena, uint32 chunk);
/*
 * For files of build/ only: takes the next slot of this process's page of a kind, adding a page if
 * necessary. Returns the slot and sets *node to its address.
 */
extern Slot *arena_take_slot(Arena *arena, PageKind kind, NodeId *node);
/* Sets the arena's GraphStore. `quantizer` makes the codes that the build compares. */
extern void arena_store_init(Arena *arena, IndexState *state, const Quantizer *quantizer);

/* Returns the address of a chunk in this process, and attaches the chunk if necessary. */
static inline char *
arena_chunk(Arena *arena, uint32 chunk)
{
	char *address = arena->chunks[chunk];

	Assert(chunk < arena->shared->nchunks);
	return likely(address != NULL) ? address : arena_attach_chunk(arena, chunk);
}

/* Returns a page by its number in the arena, which is not its block number. */
static inline Page
arena_page(Arena *arena, uint32 number)
{
	return (Page) (arena_chunk(arena, number / ARENA_CHUNK_PAGES) +
				   (Size) (number % ARENA_CHUNK_PAGES) * BLCKSZ);
}

/* Returns a node's slot. */
static inline Slot *
arena_slot(Arena *arena, NodeId node)
{
	BlockNumber block = node_block(arena->layout, node);

	Assert(node != NODE_NONE && block < arena->shared->max_blocks &&
		   arena->page_of_block[block] != ARENA_NO_PAGE);
	return page_slot(arena->layout, arena_page(arena, arena->page_of_block[block]),
					 node - block * arena->layout->slots_per_page);
}

/*
 * After the pages of a chunk, the arena stores additional data for each of the chunk's slots: first
 * all codes of side_size bytes, then one byte per slot (see arena_selected()). Returns the start of
 * these data, and sets *slot to the index of the node's slot within the chunk.
 */
static inline char *
arena_beside(Arena *arena, NodeId node, Size *slot)
{
	uint32 number = arena->page_of_block[node_block(arena->layout, node)];

	*slot = (Size) (number % ARENA_CHUNK_PAGES) * arena->layout->slots_per_page +
			node_slot(arena->layout, node);
	return arena_chunk(arena, number / ARENA_CHUNK_PAGES) + (Size) ARENA_CHUNK_PAGES * BLCKSZ;
}

/* Returns a node's code as the build compares it. */
static inline void *
arena_code(Arena *arena, NodeId node)
{
	Size side_size = arena->shared->side_size;
	Size slot;
	char *beside;

	if (side_size == 0)
		return slot_code(arena->layout, arena_slot(arena, node));
	beside = arena_beside(arena, node, &slot);
	return beside + slot * side_size;
}

/*
 * Returns a pointer to the number of neighbors that were selected together; see
 * GraphStore.selected.
 */
static inline uint8 *
arena_selected(Arena *arena, NodeId node)
{
	Size slot;
	char *beside = arena_beside(arena, node, &slot);
	Size slots = (Size) ARENA_CHUNK_PAGES * arena->layout->slots_per_page;

	return (uint8 *) beside + slots * arena->shared->side_size + slot;
}

#endif /* HNSWC_ARENA_H */
