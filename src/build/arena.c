/*
 * arena.c: allocates the memory of a build and writes its pages to the file. See arena.h.
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "build/arena.h"
#include "miscadmin.h"
#include "storage/dsm_impl.h"
#include "utils/memutils.h"

/* Maximum overhead of a shared memory segment, in bytes. */
#define SEGMENT_OVERHEAD (64 * 1024)
/* Bytes left free in /dev/shm for other processes. */
#define SHM_RESERVE (16 * 1024 * 1024)

static uint32
max_node_pages(const PageLayout *layout, const ArenaPlan *plan)
{
	/*
	 * Room for the nodes of layer 0 and of upper layers, and for partly filled pages of each
	 * process and each cluster.
	 */
	double pages = plan->max_rows * 2.1 / layout->slots_per_page + 1024 + plan->clusters->nclusters;
	/*
	 * Elements are still added to the open pages, about one per cluster, after memory is used up.
	 * Their upper nodes and duplicates may need new pages.
	 */
	double beyond = 2 * ARENA_SPARE_CHUNKS * ARENA_CHUNK_PAGES + plan->clusters->nclusters;

	return (uint32) Min(pages, (double) plan->memory_limit / BLCKSZ + beyond);
}

static uint32
max_chunks(const PageLayout *layout, const ArenaPlan *plan)
{
	return max_node_pages(layout, plan) / ARENA_CHUNK_PAGES + 1;
}

/*
 * Returns an upper limit for the number of the last block whose page is in the arena, including the
 * other pages before it: parameters, vectors, keys (each row may have its own) and the row map.
 */
static uint32
max_blocks(const PageLayout *layout, const ArenaPlan *plan)
{
	double run = (double) layout->slots_per_page * layout->vector_size / PAGE_STREAM_SIZE;
	double others =
		(layout->key_offset > 0 ? 1.0 / layout->slots_per_page : 0) + 1.2 / MAP_PAGE_WORDS;
	double blocks = max_node_pages(layout, plan) * (1.0 + 1.02 * run) + plan->max_rows * others +
					page_extent(layout, MaxBlockNumber) + 64;

	return (uint32) Min(blocks, (double) page_max_block(layout));
}

/* Returns the start of the arrays that follow ArenaShared. */
static dsa_pointer *
shared_chunks(ArenaShared *shared)
{
	return (dsa_pointer *) ((char *) shared + MAXALIGN(sizeof(ArenaShared)));
}

static uint32 *
shared_pages(ArenaShared *shared)
{
	return (uint32 *) ((char *) shared_chunks(shared) +
					   MAXALIGN(shared->max_chunks * sizeof(dsa_pointer)));
}

static BlockNumber *
shared_open(ArenaShared *shared)
{
	return (BlockNumber *) ((char *) shared_pages(shared) +
							MAXALIGN(shared->max_blocks * sizeof(uint32)));
}

static Clusters *
shared_clusters(ArenaShared *shared)
{
	return (Clusters *) ((char *) shared_open(shared) +
						 MAXALIGN(shared->nclusters * sizeof(BlockNumber)));
}

Size
arena_shared_size(const PageLayout *layout, const ArenaPlan *plan)
{
	return MAXALIGN(sizeof(ArenaShared)) +
		   MAXALIGN(max_chunks(layout, plan) * sizeof(dsa_pointer)) +
		   MAXALIGN(max_blocks(layout, plan) * sizeof(uint32)) +
		   MAXALIGN(plan->clusters->nclusters * sizeof(BlockNumber)) +
		   MAXALIGN(plan->clusters->size);
}

void
arena_shared_init(ArenaShared *shared, const PageLayout *layout, const ArenaPlan *plan)
{
	int tranche = build_tranche();

	memset(shared, 0, sizeof(*shared));
	LWLockInitialize(&shared->flush_lock, tranche);
	LWLockInitialize(&shared->open_lock, tranche);
	pg_atomic_init_u32(&shared->entry, NODE_NONE);
	pg_atomic_init_u64(&shared->tuples, 0);
	shared->memory_limit = plan->memory_limit;
	shared->expected_rows = plan->rows;
	shared->max_chunks = max_chunks(layout, plan);
	shared->max_blocks = max_blocks(layout, plan);
	shared->memory_used = arena_shared_size(layout, plan);
	shared->side_size = plan->side_size;
	shared->nclusters = plan->clusters->nclusters;
	shared->clusters_size = plan->clusters->size;
	for (int i = 0; i < ARENA_SPINLOCKS; i++)
		SpinLockInit(&shared->locks[i]);
	memset(shared_pages(shared), 0xFF, shared->max_blocks * sizeof(uint32)); /* ARENA_NO_PAGE */
	/* InvalidBlockNumber */
	memset(shared_open(shared), 0xFF, shared->nclusters * sizeof(BlockNumber));
	memcpy(shared_clusters(shared), plan->clusters, plan->clusters->size);
}

void
arena_bound_area(ArenaShared *shared, dsa_area *area)
{
	shared->area_limit = Max(shared->memory_limit, shared->memory_used) - shared->memory_used;
	dsa_set_size_limit(area, shared->area_limit);
}

Arena *
arena_attach(ArenaShared *shared, dsa_area *area, Relation index, IndexState *state)
{
	Arena *arena = palloc0(sizeof(Arena));

	arena->shared = shared;
	arena->shared_chunks = shared_chunks(shared);
	arena->page_of_block = shared_pages(shared);
	arena->open = shared_open(shared);
	arena->finder = cluster_finder_create(shared_clusters(shared));
	arena->area = area;
	arena->chunks = palloc0(shared->max_chunks * sizeof(char *));
	arena->layout = &state->layout;
	arena->chunk_size = ARENA_CHUNK_PAGES *
						(BLCKSZ + (Size) state->layout.slots_per_page * (shared->side_size + 1));
	arena->cxt = CurrentMemoryContext;
	reader_init(&arena->reader, index, state);
	return arena;
}

char *
arena_attach_chunk(Arena *arena, uint32 chunk)
{
	/* palloc'd chunks are attached from the start */
	Assert(arena->area != NULL && chunk < arena->shared->max_chunks);
	arena->chunks[chunk] = dsa_get_address(arena->area, arena->shared_chunks[chunk]);
	return arena->chunks[chunk];
}

/* Returns true if /dev/shm has room for another `wanted` bytes and SHM_RESERVE. */
static bool
shm_has_room(Size wanted)
{
	struct statvfs fs;

	if (dynamic_shared_memory_type != DSM_IMPL_POSIX || statvfs("/dev/shm", &fs) != 0)
		return true;
	return (double) fs.f_bavail * fs.f_frsize >= (double) wanted + SHM_RESERVE;
}

bool
arena_shm_fits(Size bytes)
{
	/* segments of the area grow, so it may take up to half more than is used */
	return shm_has_room(bytes + bytes / 2);
}

/*
 * Allocates a chunk from the DSA area. Returns an invalid pointer if there is no room. With
 * `force`, raises the area's limit first if necessary.
 */
static dsa_pointer
allocate_chunk(Arena *arena, bool force)
{
	ArenaShared *shared = arena->shared;
	int flags = DSA_ALLOC_HUGE | DSA_ALLOC_NO_OOM;
	dsa_pointer chunk = dsa_allocate_extended(arena->area, arena->chunk_size, flags);

	if (DsaPointerIsValid(chunk))
		return chunk;
	shared->full = true;
	if (!force)
		return InvalidDsaPointer;
	shared->area_limit += arena->chunk_size + SEGMENT_OVERHEAD;
	dsa_set_size_limit(arena->area, shared->area_limit);
	return dsa_allocate_extended(arena->area, arena->chunk_size, flags);
}

/*
 * Adds a chunk. Returns false if memory is used up, unless `force` is set. Once shared->full is
 * set, chunks are added only with `force`, for upper layers. Elements do not get the unused rest of
 * these chunks, because their upper nodes would soon need another one. The caller holds the
 * exclusive lock of the meta page.
 */
static bool
add_chunk(Arena *arena, bool force)
{
	ArenaShared *shared = arena->shared;

	Assert(shared->nchunks <= shared->max_chunks);
	if (shared->memory_used + arena->chunk_size > shared->memory_limit)
		shared->full = true;
	else if (!shared->full && arena->area &&
			 !shm_has_room(shared->memory_used / 2 + 2 * arena->chunk_size))
		shared->full = shared->shm_full = true;
	if (shared->nchunks == shared->max_chunks || (shared->full && !force))
		return false;
	if (arena->area)
	{
		dsa_pointer chunk = allocate_chunk(arena, force);

		if (!DsaPointerIsValid(chunk))
			return false;
		arena->shared_chunks[shared->nchunks] = chunk;
	}
	else
		arena->chunks[shared->nchunks] = MemoryContextAllocHuge(arena->cxt, arena->chunk_size);
	shared->memory_used += arena->chunk_size;
	shared->nchunks++;
	return true;
}

/*
 * Adds a page to the file, and its image to the arena. Returns false if the arena has no room for
 * its block number. The meta page is locked exclusively.
 */
static bool
add_page(Arena *arena, PageKind kind, Buffer meta_buffer)
{
	ArenaShared *shared = arena->shared;
	Page page = arena_page(arena, shared->npages);
	BlockNumber block;
	Buffer buffer;

	alloc_next_page(&arena->reader, kind, meta_buffer, false);
	block = page_meta(BufferGetPage(meta_buffer))->fill_page[kind];
	if (block >= shared->max_blocks)
		return false;
	Assert(arena->page_of_block[block] == ARENA_NO_PAGE);
	buffer = reader_pin(&arena->reader, block, kind);
	memcpy(page, BufferGetPage(buffer), BLCKSZ);
	reader_unpin(&arena->reader, buffer);
	arena->page_of_block[block] = shared->npages++;
	arena->fill[kind] = page;
	arena->fill_block[kind] = block;
	return true;
}

bool
arena_add_page(Arena *arena, PageKind kind, bool force)
{
	ArenaShared *shared = arena->shared;
	Buffer meta_buffer = alloc_lock_meta(&arena->reader);
	bool added;

	Assert(!shared->flushed);
	added = (force || !shared->full) &&
			(shared->npages < shared->nchunks * ARENA_CHUNK_PAGES || add_chunk(arena, force)) &&
			add_page(arena, kind, meta_buffer);
	page_unlock(meta_buffer);
	if (!added && force)
		ereport(ERROR, (errcode(ERRCODE_OUT_OF_MEMORY),
						errmsg("out of memory while building an hnsw index")));
	return added;
}

/*
 * Copies a page to its block. If it has unused slots, adds it to the free list of its kind:
 * heads[kind] and tails[kind] are the first and the last page of that list.
 */
static void
flush_page(Arena *arena, BlockNumber block, Page page, BlockNumber *heads, BlockNumber *tails)
{
	PageTail *tail = page_tail(page);
	Buffer buffer;

	Assert(tail->kind < PAGE_NODE_KINDS && tail->used <= arena->layout->slots_per_page &&
		   tail->nfree == 0);
	if (tail->used < arena->layout->slots_per_page)
	{
		tail->next_page = heads[tail->kind];
		tail->flags |= PAGE_ON_FREE_LIST;
		heads[tail->kind] = block;
		if (tails[tail->kind] == InvalidBlockNumber)
			tails[tail->kind] = block;
	}
	if (tail->used > 0)
		((PageHeader) page)->pd_lower =
			arena->layout->slot_start + tail->used * arena->layout->slot_size;
	buffer = reader_lock_page(&arena->reader, block, tail->kind, BUFFER_LOCK_EXCLUSIVE);
	START_CRIT_SECTION();
	memcpy(BufferGetPage(buffer), page, BLCKSZ);
	MarkBufferDirty(buffer);
	END_CRIT_SECTION();
	page_unlock(buffer);
}

void
arena_flush(Arena *arena)
{
	ArenaShared *shared = arena->shared;
	BlockNumber heads[PAGE_NODE_KINDS];
	BlockNumber tails[PAGE_NODE_KINDS];
	Buffer buffer;
	MetaPage *meta;

	Assert(!shared->flushed);
	for (int kind = 0; kind < PAGE_NODE_KINDS; kind++)
		heads[kind] = tails[kind] = InvalidBlockNumber;
	for (BlockNumber block = 0; block < shared->max_blocks; block++)
		if (arena->page_of_block[block] != ARENA_NO_PAGE)
		{
			CHECK_FOR_INTERRUPTS(); /* interrupts are not served while flush_lock is held */
			flush_page(arena, block, arena_page(arena, arena->page_of_block[block]), heads, tails);
		}

	buffer = reader_lock_page(&arena->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	meta = page_meta(BufferGetPage(buffer));
	START_CRIT_SECTION();
	meta->entry = pg_atomic_read_u32(&shared->entry);
	for (int kind = 0; kind < PAGE_NODE_KINDS; kind++)
	{
		meta->free_head[kind] = heads[kind];
		meta->free_tail[kind] = tails[kind];
	}
	MarkBufferDirty(buffer);
	END_CRIT_SECTION();
	page_unlock(buffer);

	if (arena->area)
		for (uint32 i = 0; i < shared->nchunks; i++)
			dsa_free(arena->area, arena->shared_chunks[i]);
	else
		for (uint32 i = 0; i < shared->nchunks; i++)
			pfree(arena->chunks[i]);
	shared->flushed = true;
}
