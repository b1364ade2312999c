/*
 * visited.c: allocates, empties and grows the set of visited nodes.
 */
#include "postgres.h"

#include "scan/visited.h"

/* log2 of the minimum number of buckets in the hash table of a search's visited nodes. */
#define MIN_BITS 8

void
visited_init(VisitedSet *set)
{
	*set = (VisitedSet){.cxt = CurrentMemoryContext};
	visited_reset(set, 0);
}

void
visited_reset(VisitedSet *set, uint32 expected)
{
	int bits = MIN_BITS;
	uint32 size;

	while (UINT64CONST(1) << bits < 4 * (uint64) expected)
		bits++;
	size = (uint32) 1 << bits;
	if (size > set->allocated)
	{
		if (set->keys != NULL)
			pfree(set->keys);
		set->keys = MemoryContextAllocHuge(set->cxt, (Size) size * sizeof(uint32));
		set->allocated = size;
	}
	memset(set->keys, 0, (Size) size * sizeof(uint32));
	set->mask = size - 1;
	set->shift = 32 - bits;
	set->count = 0;
}

void
visited_grow(VisitedSet *set)
{
	VisitedSet old = *set;

	if (old.mask > PG_UINT32_MAX / 8)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("too many nodes visited by one search")));
	set->keys = NULL;
	set->allocated = 0;
	visited_reset(set, (old.mask + 1) / 2);
	for (uint32 at = 0; at <= old.mask; at++)
		if (old.keys[at] != 0)
			visited_add(set, old.keys[at]);
	pfree(old.keys);
}
