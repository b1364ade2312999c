/*
 * visited.c: allocates, empties and grows the set of visited nodes.
 */
#include "postgres.h"

#include "scan/visited.h"

/* log2 of the minimum number of buckets in the hash table of a search's visited nodes. */
#define MIN_BITS 8

/*
 * Maximum size of the bitmap for each node that a search is expected to visit. Emptying that many
 * bytes takes about as long as the bitmap saves.
 */
#define MAX_BYTES_PER_NODE 64

void
visited_init(VisitedSet *set)
{
	*set = (VisitedSet){.cxt = CurrentMemoryContext};
	visited_reset(set, 0);
}

/* Empties the hash table, and gives it room for this number of nodes. */
static void
reset_table(VisitedSet *set, uint32 expected)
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
	set->nhashed = 0;
}

void
visited_reset(VisitedSet *set, uint32 expected)
{
	reset_table(set, expected);
	set->count = set->nbits = 0;
}

void
visited_reset_below(VisitedSet *set, uint32 expected, double end)
{
	uint32 nwords;

	if (end >= Min(8.0 * MAX_BYTES_PER_NODE * expected, PG_INT32_MAX))
	{
		visited_reset(set, expected);
		return;
	}
	visited_reset(set, 0);
	nwords = (uint32) end / 32 + 1;
	if (nwords > set->nwords)
	{
		if (set->bits != NULL)
			pfree(set->bits);
		set->bits = MemoryContextAlloc(set->cxt, nwords * sizeof(uint32));
		set->nwords = nwords;
	}
	memset(set->bits, 0, nwords * sizeof(uint32));
	set->nbits = 32 * nwords;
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
	reset_table(set, (old.mask + 1) / 2);
	set->nhashed = old.nhashed;
	for (uint32 at = 0; at <= old.mask; at++)
		if (old.keys[at] != 0)
			*visited_bucket(set, old.keys[at]) = old.keys[at];
	pfree(old.keys);
}
