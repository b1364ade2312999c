/*
 * traversal.h: finds the nodes that can be reached by links, and connects the others, for builds
 * and for VACUUM.
 *
 * Links are followed in repeated passes over the nodes in physical order, so that few pages have to
 * be in memory. hnswc_check() has its own passes: it verifies the result, and cannot trust the
 * pages.
 */
#ifndef HNSWC_TRAVERSAL_H
#define HNSWC_TRAVERSAL_H

#include "postgres.h"

#include "hnsw/graph/node_set.h"

/* Maximum links to follow from a node: its neighbors, and the same vector's node one layer down. */
#define TRAVERSAL_MAX_TARGETS (GRAPH_MAX_LINKS + 1)

/* Callback: writes the nodes that `node` links to into `targets`, and returns their number. */
typedef int (*TraversalTargets)(void *arg, NodeId node, NodeId *targets);

/* State of a walk along graph links that finds which nodes are reachable. */
typedef struct Traversal
{
	GraphStore *store;
	/* working memory of the searches of traversal_connect() */
	GraphInsert *insert;
	GraphProbe *probe;
	TraversalTargets targets;
	void *arg;
	NodeSet *unreached;
	NodeSet pending; /* reached nodes whose links have not been followed */
	uint64 npending;
	/* lowest node added to `pending` since the last pass began; the next pass starts here */
	uint64 first;
} Traversal;

/*
 * Starts a traversal of the nodes in `unreached`. Each node that is reached is removed from that
 * set. Links to nodes outside the set are not followed.
 */
extern Traversal traversal_begin(GraphInsert *insert, GraphProbe *probe, NodeSet *unreached,
								 TraversalTargets targets, void *arg);

/*
 * Marks a node as reached, so that traversal_follow() follows its links. Ignores NODE_NONE and
 * nodes that are not in traversal->unreached.
 */
extern void traversal_mark(Traversal *traversal, NodeId node);

/*
 * Follows links from the nodes given to traversal_mark(), and removes all reachable nodes from
 * traversal->unreached. Checks for interrupts.
 */
extern void traversal_follow(Traversal *traversal);

/*
 * Adds a link to an unreached node, marks it, and follows its links. The link comes from its first
 * neighbor that has been reached, or else from the nearest node that a search finds; so the store
 * has to use the node's graph. If that list is full, its last link moves to the unreached node. So
 * all reached nodes stay reachable, and one traversal is enough.
 */
extern void traversal_connect(Traversal *traversal, NodeId node, int layer);

/* Frees the memory of a traversal, but not its set of unreached nodes. */
extern void traversal_end(Traversal *traversal);

#endif /* HNSWC_TRAVERSAL_H */
