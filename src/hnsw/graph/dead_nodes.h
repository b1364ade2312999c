/*
 * dead_nodes.h: what a VACUUM knows about the nodes that it removes, without reading their pages.
 *
 * About 30 nodes link to a dead one, and the repair of each needs the dead node's links. These
 * nodes are far apart in the file, so the links are kept in memory.
 */
#ifndef HNSWC_DEAD_NODES_H
#define HNSWC_DEAD_NODES_H

#include "postgres.h"

#include "hnsw/graph/node_set.h"

typedef struct DeadNodes
{
	NodeSet dead;
	/*
	 * The nodes that were live when their pages were read. Only VACUUM removes nodes, so those that
	 * are not in `dead` still exist.
	 */
	NodeSet live;
	struct HTAB *links; /* of dead elements, by their addresses */
	double room;        /* number of further elements whose links fit into memory */
} DeadNodes;

/*
 * Initializes empty sets for addresses below `size`, in the current memory context. Links take up
 * to `memory` bytes.
 */
extern void dead_nodes_init(DeadNodes *nodes, uint64 size, int m, double memory);
/* Adds a dead node of a layer, which has n links. */
extern void dead_nodes_add(DeadNodes *nodes, NodeId node, int layer, const NodeId *links, int n);
/*
 * Copies those links of a dead node that lead to members of nodes->dead or nodes->live to `out`,
 * and returns their number. The others may lead to free slots. Reads the node if its links are not
 * in memory.
 */
extern int dead_nodes_links(const DeadNodes *nodes, GraphStore *store, NodeId node, int layer,
							NodeId *out);

#endif /* HNSWC_DEAD_NODES_H */
