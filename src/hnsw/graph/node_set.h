/*
 * node_set.h: sets of nodes, for work on a whole index.
 */
#ifndef HNSWC_NODE_SET_H
#define HNSWC_NODE_SET_H

#include "postgres.h"

#include "hnsw/graph/graph.h"
#include "port/pg_bitutils.h"

/* A set of nodes, with one bit per node address (NodeId). */
typedef struct NodeSet
{
	uint64 size; /* only addresses below this can be members */
	uint64 *words;
} NodeSet;

/* Initializes an empty set for NodeIds below `size`, in the current memory context. */
static inline void
node_set_init(NodeSet *set, uint64 size)
{
	set->size = size;
	set->words =
		palloc_extended((size / 64 + 1) * sizeof(uint64), MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
}

/* Initializes a set that has all NodeIds below `size`, in the current memory context. */
static inline void
node_set_init_full(NodeSet *set, uint64 size)
{
	node_set_init(set, size);
	memset(set->words, 0xFF, size / 64 * sizeof(uint64));
	set->words[size / 64] = (UINT64CONST(1) << (size % 64)) - 1;
}

/* Returns true if a node is in a set. A NodeId beyond the end of the bitmap gives false. */
static inline bool
node_set_has(const NodeSet *set, NodeId node)
{
	return node < set->size && (set->words[node / 64] & (UINT64CONST(1) << (node % 64))) != 0;
}

/* Makes room for NodeIds below `size` in a set, which keeps its members. */
static inline void
node_set_grow(NodeSet *set, uint64 size)
{
	NodeSet old = *set;

	node_set_init(set, size);
	if (old.words != NULL)
	{
		memcpy(set->words, old.words, (old.size / 64 + 1) * sizeof(uint64));
		pfree(old.words);
	}
}

/* Adds a node to a set. Does nothing if its NodeId is beyond the end of the set's bitmap. */
static inline void
node_set_add(NodeSet *set, NodeId node)
{
	if (node < set->size)
		set->words[node / 64] |= UINT64CONST(1) << (node % 64);
}

/* Removes a member from a set. */
static inline void
node_set_remove(NodeSet *set, NodeId node)
{
	Assert(node_set_has(set, node));
	set->words[node / 64] &= ~(UINT64CONST(1) << (node % 64));
}

/*
 * Iterates over a set: sets *node to the first member whose NodeId is at least *next, and *next to
 * that NodeId + 1. Returns false if there is none. *next starts at 0. The set may change meanwhile.
 */
static inline bool
node_set_next(const NodeSet *set, uint64 *next, NodeId *node)
{
	uint64 word = *next / 64;
	uint64 members = set->words[word] & (PG_UINT64_MAX << (*next % 64));

	Assert(*next <= set->size);
	while (members == 0)
	{
		if (++word > set->size / 64)
			return false;
		members = set->words[word];
	}
	*node = (NodeId) (word * 64 + pg_rightmost_one_pos64(members));
	*next = (uint64) *node + 1;
	return true;
}

#endif /* HNSWC_NODE_SET_H */
