/*
 * dead_nodes.c: keeps the links of the elements that VACUUM removes in memory; see dead_nodes.h.
 */
#include "postgres.h"

#include "hnsw/graph/dead_nodes.h"
#include "utils/hsearch.h"

/* Approximate bytes that a hash table needs for an entry, in addition to its contents. */
#define ENTRY_OVERHEAD 32

typedef struct DeadLinks
{
	NodeId node; /* hash key */
	int n;
	NodeId links[FLEXIBLE_ARRAY_MEMBER];
} DeadLinks;

void
dead_nodes_init(DeadNodes *nodes, uint64 size, int m, double memory)
{
	HASHCTL ctl = {.keysize = sizeof(NodeId),
				   .entrysize = offsetof(DeadLinks, links) + GRAPH_CAPACITY(m, 0) * sizeof(NodeId),
				   .hcxt = CurrentMemoryContext};

	node_set_init(&nodes->dead, size);
	node_set_init(&nodes->live, size);
	nodes->links = hash_create("hnsw dead links", 256, &ctl, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	nodes->room = memory / (ctl.entrysize + ENTRY_OVERHEAD);
}

void
dead_nodes_add(DeadNodes *nodes, NodeId node, int layer, const NodeId *links, int n)
{
	DeadLinks *entry;

	node_set_add(&nodes->dead, node);
	/* the upper layers are small enough to stay in shared buffers */
	if (layer > 0 || nodes->room < 1)
		return;
	nodes->room--;
	entry = hash_search(nodes->links, &node, HASH_ENTER, NULL);
	entry->n = n;
	memcpy(entry->links, links, n * sizeof(NodeId));
}

int
dead_nodes_links(const DeadNodes *nodes, GraphStore *store, NodeId node, int layer, NodeId *out)
{
	const DeadLinks *entry = layer == 0 ? hash_search(nodes->links, &node, HASH_FIND, NULL) : NULL;
	const NodeId *links = entry != NULL ? entry->links : out;
	int n = entry != NULL ? entry->n : store->neighbors(store, node, layer, GENERATION_ANY, out);
	int nknown = 0;

	for (int i = 0; i < n; i++)
		if (node_set_has(&nodes->live, links[i]) || node_set_has(&nodes->dead, links[i]))
			out[nknown++] = links[i];
	return nknown;
}
