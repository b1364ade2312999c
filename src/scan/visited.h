/*
 * visited.h: the set of nodes that a search has visited.
 *
 * Nodes below some address have a bit each. All others are in a hash table with linear probing,
 * which is mostly less than 25 % full. The bitmap is several times as fast, but emptying either
 * costs a memset. So each search states how many nodes it expects to visit, and gets a bitmap only
 * if the index is small for that number. A set's size thus never depends on the index's size.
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
	uint32 nhashed;   /* number of nodes in the hash table */
	uint32 count;     /* number of nodes in the set */
	uint32 nbits;     /* nodes with a lower address are in `bits` */
	uint32 nwords;    /* allocated length of `bits` */
	uint32 *bits;
} VisitedSet;

/* Creates an empty set in the current memory context, where its memory stays. */
extern void visited_init(VisitedSet *set);
/* Empties the set. `expected` is the number of nodes that the next search is expected to visit. */
extern void visited_reset(VisitedSet *set, uint32 expected);
/* Like visited_reset(), for nodes whose addresses are usually below `end`. */
extern void visited_reset_below(VisitedSet *set, uint32 expected, double end);
/* Doubles the set's hash table. Raises an error if it would become too large. */
extern void visited_grow(VisitedSet *set);

/* Returns the bucket that has a node, or the empty one in which it belongs. */
static inline uint32 *
visited_bucket(const VisitedSet *set, uint32 node)
{
	uint32 at = (node * 0x9E3779B1u) >> set->shift;

	while ((set->keys[at] != node) & (set->keys[at] != 0))
		at = (at + 1) & set->mask;
	return &set->keys[at];
}

/*
 * Adds n nodes. Moves those that were not in the set to the front of the array, and returns their
 * number.
 */
static inline int
visited_add_new(VisitedSet *set, uint32 *nodes, int n)
{
	VisitedSet local;
	int added = 0;

	while (unlikely(set->nhashed + n > set->mask / 2))
		visited_grow(set);
	/* a local copy stays in registers */
	local = *set;
	for (int i = 0; i < n; i++)
	{
		uint32 node = nodes[i];
		bool is_new;

		/* no branch on is_new, because it is unpredictable */
		if (node < local.nbits)
		{
			is_new = !(local.bits[node / 32] >> node % 32 & 1);
			local.bits[node / 32] |= 1u << node % 32;
		}
		else
		{
			uint32 *bucket = visited_bucket(&local, node);

			is_new = *bucket == 0;
			*bucket = node;
			local.nhashed += is_new;
		}
		nodes[added] = node;
		added += is_new;
	}
	set->nhashed = local.nhashed;
	set->count += added;
	return added;
}

/* Returns true if a node is in the set. */
static inline bool
visited_has(const VisitedSet *set, uint32 node)
{
	return node < set->nbits ? set->bits[node / 32] >> node % 32 & 1
							 : *visited_bucket(set, node) != 0;
}

/* Adds a node. Returns false if it was already in the set. */
static inline bool
visited_add(VisitedSet *set, uint32 node)
{
	return visited_add_new(set, &node, 1) > 0;
}

#endif /* HNSWC_VISITED_H */
