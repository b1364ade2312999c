/*
 * incoming.h: counts the links that lead to each element, and adds some if they are too few.
 */
#ifndef HNSWC_INCOMING_H
#define HNSWC_INCOMING_H

#include "postgres.h"

#include "hnsw/graph/graph.h"

/* The numbers of links to the elements, with four bits for each node address. */
typedef struct IncomingLinks
{
	uint64 size; /* links to higher addresses are not counted */
	int least;   /* number of links that are enough */
	uint8 *counts;
} IncomingLinks;

/* Sets all counts to zero, for NodeIds below `size`. *incoming is zeroed before the first call. */
extern void incoming_reset(IncomingLinks *incoming, uint64 size, int m);
/* Counts the n links of an element. */
extern void incoming_count(IncomingLinks *incoming, const NodeId *links, int n);
/* Returns true if so few links lead to an element that searches may miss it. */
extern bool incoming_are_few(const IncomingLinks *incoming, NodeId node);
/*
 * Adds links to a live element from its neighbors, until they are enough. No neighbor may be dead.
 * This may remove the only path to another node, so a traversal has to follow.
 */
extern void incoming_add(IncomingLinks *incoming, GraphStore *store, NodeId node);

#endif /* HNSWC_INCOMING_H */
