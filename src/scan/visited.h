/*
 * visited.h: the set of nodes that a search has visited.
 *
 * This is a hash table with linear probing, mostly less than 25 % full, so the first probe nearly
 * always suffices. Emptying the table costs a memset. So each search states how many nodes it
 * expects to visit, and uses only as much of the allocated table as these need.
 */
#ifndef HNSWC_VISITED_H
#define HNSWC_VISITED_H

#include "postgres.h"

/* The nodes that a search has visited. */
typedef struct VisitedSet
{
	MemoryContext cxt;
	uint32 *keys;     /* a node's address in each bucket; 0, which no node has, if empty */
	uint32 allocated; /* number of buckets allocated */
	uint32 mask;      /* number of buckets in use - 1; that number is a power of two */
	uint32 shift;     /* 32 - log2(buckets in use) */
	uint32 count;     /* number of nodes in the set */
} VisitedSet;

/* Creates an empty set in the current memory context, where its memory stays. */
extern void visited_init(VisitedSet *set);
/* Empties the set. `expected` is the number of nodes that the next search is expected to visit. */
extern void visited_reset(VisitedSet *set, uint32 expected);
/* Doubles the set's hash table. Raises an error if it would become too large. */
extern void visited_grow(VisitedSet *set);

/*
 * Adds n nodes. Moves those that were not in the set to the front of the array, and returns their
 * number.
 */
static inline int
visited_add_new(VisitedSet *set, uint32 *nodes, int n)
{
	uint32 *keys;
	uint32 mask;
	uint32 shift;
	int added = 0;

	while (unlikely(set->count + n > set->mask / 2))
		visited_grow(set);
	/* copy the fields to local variables, so that they stay in registers */
	keys = set->keys;
	mask = set->mask;
	shift = set->shift;
	for (int i = 0; i < n; i++)
	{
		uint32 key = nodes[i];
		uint32 at = (key * 0x9E3779B1u) >> shift;

		while ((keys[at] != key) & (keys[at] != 0))
			at = (at + 1) & mask;
		/* no branch, because whether a node was visited before is unpredictable */
		nodes[added] = key;
		added += keys[at] == 0;
		keys[at] = key;
	}
	set->count += added;
	return added;
}

/* Returns true if a node is in the set. */
static inline bool
visited_has(const VisitedSet *set, uint32 node)
{
	uint32 at = (node * 0x9E3779B1u) >> set->shift;

	while (set->keys[at] != node && set->keys[at] != 0)
		at = (at + 1) & set->mask;
	return set->keys[at] != 0;
}

/* Adds a node. Returns false if it was already in the set. */
static inline bool
visited_add(VisitedSet *set, uint32 node)
{
	return visited_add_new(set, &node, 1) > 0;
}

#endif /* HNSWC_VISITED_H */
