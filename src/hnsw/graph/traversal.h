/*
 * traversal.h: finds the nodes that can be reached by links, for builds and for VACUUM.
 *
 * Links are followed in passes over the addresses, so that few pages have to be in memory.
 * hnsw_check() has its own passes: it verifies the result, and cannot trust the pages.
 */
#ifndef HNSWC_TRAVERSAL_H
#define HNSWC_TRAVERSAL_H

#include "postgres.h"

#include "hnsw/graph/node_set.h"

/* A node leads to its neighbors, and possibly to its element's node on the layer below. */
#define TRAVERSAL_MAX_TARGETS (GRAPH_MAX_LINKS + 1)

/* Writes the nodes to which a node leads, and returns their number. */
typedef int (*TraversalTargets)(void *arg, NodeId node, NodeId *targets);

typedef struct Traversal
{
	TraversalTargets targets;
	void *arg;
	NodeSet *unreached;
	NodeSet pending; /* reached nodes whose links have not been followed */
	uint64 npending;
	uint64 first; /* no node before this address is pending when a pass ends */
} Traversal;

/* Starts a traversal, which removes the nodes that it reaches from a set and ignores all others. */
extern Traversal traversal_begin(NodeSet *unreached, TraversalTargets targets, void *arg);

/* Marks a node as reached. Accepts NODE_NONE. */
extern void traversal_mark(Traversal *traversal, NodeId node);

/* Marks all nodes that can be reached from the marked ones. Checks for interrupts. */
extern void traversal_follow(Traversal *traversal);

/* Frees the memory of a traversal, but not its set of unreached nodes. */
extern void traversal_end(Traversal *traversal);

#endif /* HNSWC_TRAVERSAL_H */
