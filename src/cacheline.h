/*
 * cacheline.h: memory that is aligned to the CPU's cache lines, and prefetching of cache lines.
 */
#ifndef HNSWC_CACHELINE_H
#define HNSWC_CACHELINE_H

#include "postgres.h"

#include "utils/memutils.h"

/* Bytes in a cache line. */
#define CACHELINE_SIZE 64

/*
 * Allocates memory that begins with a cache line, as the code layer needs it. It must not be passed
 * to pfree() or repalloc(); it is freed with the current memory context.
 */
static inline void *
cacheline_alloc(Size size)
{
	return (void *) TYPEALIGN(CACHELINE_SIZE,
							  MemoryContextAllocHuge(CurrentMemoryContext, size + CACHELINE_SIZE));
}

/*
 * Starts fetching the cache line of an address into the CPU's second-level cache. The first-level
 * cache can wait for only 10 to 20 lines at a time, and further requests stall; the second-level
 * cache can wait for many more.
 */
static inline void
prefetch_line(const void *address)
{
	__builtin_prefetch(address, 0, 2);
}

/*
 * Starts fetching all cache lines of the bytes [from, from + size) into the second-level cache. The
 * empty asm statement keeps compilers from removing calls of a function that only prefetches.
 */
static inline void
prefetch_bytes(const void *from, Size size)
{
	/* The number of steps does not depend on the alignment, so that the CPU can predict it. */
	for (Size offset = 0; offset + 1 < size; offset += CACHELINE_SIZE)
	{
		prefetch_line((const char *) from + offset);
		__asm__ volatile("");
	}
	prefetch_line((const char *) from + size - 1);
}

#endif /* HNSWC_CACHELINE_H */
