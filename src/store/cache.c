/*
 * cache.c: what a backend remembers of an index's file in its own memory: the size, the buffer in
 * which each block was last seen, and whether reads wait for the disk.
 *
 * Size and buffers may be out of date and are checked when they are used. The hints are a
 * direct-mapped cache: blocks whose numbers are equal modulo the size of the array replace each
 * other. The array grows with the number of blocks that the backend reads, not with the file: many
 * clients connect for a single query, and an array for a large file takes ten milliseconds and 12
 * MB.
 */
#include "postgres.h"

#include "executor/instrument.h"
#include "port/pg_bitutils.h"
#include "store/store.h"

/* Greatest size of a new array of hints, and of one that has grown. */
#define FIRST_HINTS 4096
#define MAX_HINTS (1024 * 1024)

/*
 * A read that takes longer, in microseconds, has waited for the disk. One from the kernel's cache
 * takes 2 to 10, and one from an SSD 60 or more.
 */
#define SLOW_READ_TIME 40

/* Number of reads for which a new session assumes that they wait: about those of one search. */
#define FIRST_READS 256

/* Gives a cache an array of this size, a power of two, and keeps the hints that it has. */
static void
set_size(PageCache *cache, uint32 nhints)
{
	BlockHint *old = cache->hints;
	uint32 nold = cache->nhints;

	cache->hints = MemoryContextAlloc(cache->cxt, nhints * sizeof(BlockHint));
	cache->nhints = nhints;
	cache->nreplaced = 0;
	/*
	 * Block i ^ 1 never maps to hint i, so an empty hint matches no lookup, not even one of
	 * InvalidBlockNumber.
	 */
	for (uint32 i = 0; i < nhints; i++)
		cache->hints[i] = (BlockHint){i ^ 1, InvalidBuffer, 0};
	for (uint32 i = 0; i < nold; i++)
		if (old[i].buffer != InvalidBuffer)
			cache->hints[old[i].block & (nhints - 1)] = old[i];
	if (old)
		pfree(old);
}

void
page_cache_init(PageCache *cache, Relation index, MemoryContext cxt)
{
	*cache = (PageCache){.locator = RELATION_LOCATOR(index),
						 .cxt = cxt,
						 .nfast = FAST_READS - FIRST_READS,
						 .nblocks = RelationGetNumberOfBlocks(index)};
	set_size(cache, pg_nextpower2_32(Min(cache->nblocks + 2, FIRST_HINTS)));
}

void
page_cache_remember(PageCache *cache, BlockHint hint)
{
	const BlockHint *old = &cache->hints[hint.block & (cache->nhints - 1)];

	if (old->block == hint.block)
		hint.run = old->run;
	cache->nreplaced += old->buffer != InvalidBuffer && old->block != hint.block;
	if (cache->nreplaced > cache->nhints / 4 && cache->nhints < Min(cache->nblocks, MAX_HINTS))
		set_size(cache, 2 * cache->nhints);
	cache->hints[hint.block & (cache->nhints - 1)] = hint;
}

ReadTimer
read_timer_start(void)
{
	ReadTimer timer = {.nread = pgBufferUsage.shared_blks_read};

	INSTR_TIME_SET_CURRENT(timer.start);
	return timer;
}

void
read_timer_stop(ReadTimer timer, PageCache *cache)
{
	instr_time time;

	cache->nfast += cache->nfast < FAST_READS;
	if (pgBufferUsage.shared_blks_read == timer.nread)
		return;
	INSTR_TIME_SET_CURRENT(time);
	INSTR_TIME_SUBTRACT(time, timer.start);
	if (INSTR_TIME_GET_MICROSEC(time) > SLOW_READ_TIME)
		cache->nfast = 0;
}
