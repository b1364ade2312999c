/*
 * traversal.c: finds the nodes that can be reached by links; see traversal.h.
 */
#include "postgres.h"

#include "hnsw/graph/traversal.h"
#include "miscadmin.h"

Traversal
traversal_begin(GraphStore *store, NodeSet *unreached, TraversalTargets targets, void *arg)
{
	Traversal traversal = {store, targets, arg, unreached, .first = PG_UINT64_MAX};

	node_set_init(&traversal.pending, unreached->size);
	return traversal;
}

void
traversal_mark(Traversal *traversal, NodeId node)
{
	if (node == NODE_NONE || !node_set_has(traversal->unreached, node))
		return;
	node_set_remove(traversal->unreached, node);
	node_set_add(&traversal->pending, node);
	traversal->npending++;
	traversal->first = Min(traversal->first, node);
}

void
traversal_follow(Traversal *traversal)
{
	while (traversal->npending > 0)
	{
		uint64 next = traversal->first;
		NodeId node;

		traversal->first = PG_UINT64_MAX;
		while (traversal->npending > 0 && node_set_next(&traversal->pending, &next, &node))
		{
			NodeId targets[TRAVERSAL_MAX_TARGETS];
			int n;

			traversal->store->read_ahead(traversal->store, &traversal->pending, node);
			n = traversal->targets(traversal->arg, node, targets);
			CHECK_FOR_INTERRUPTS();
			node_set_remove(&traversal->pending, node);
			traversal->npending--;
			for (int i = 0; i < n; i++)
				traversal_mark(traversal, targets[i]);
		}
	}
	traversal->first = PG_UINT64_MAX;
}

/*
 * Adds a link to a node whose n links are known, unless it has it. If there is no room, replaces
 * the last. Returns false if the list has changed.
 */
static bool
append_link(GraphStore *store, NodeId node, int layer, const NodeId *links, int n, NodeId target)
{
	NodeId wanted[GRAPH_MAX_LINKS];
	int last = Min(n, GRAPH_CAPACITY(store->m, layer) - 1);

	for (int i = 0; i < n; i++)
		if (links[i] == target)
			return true;
	memcpy(wanted, links, last * sizeof(NodeId));
	wanted[last] = target;
	return store->relink(store, node, layer, links, n, wanted, last + 1);
}

bool
traversal_link(Traversal *traversal, NodeId node, int layer)
{
	GraphStore *store = traversal->store;
	NodeId own[GRAPH_MAX_LINKS];
	NodeId other[GRAPH_MAX_LINKS];
	int nown = store->neighbors(store, node, layer, GENERATION_ANY, own);
	int nearest = 0;
	int nother;

	while (nearest < nown && node_set_has(traversal->unreached, own[nearest]))
		nearest++;
	if (nearest == nown)
		return false;
	nother = store->neighbors(store, own[nearest], layer, GENERATION_ANY, other);
	/* the last link is the node itself if an insert has just added it */
	if (nother == GRAPH_CAPACITY(store->m, layer) && other[nother - 1] != node &&
		!append_link(store, node, layer, own, nown, other[nother - 1]))
		return false;
	return append_link(store, own[nearest], layer, other, nother, node);
}

void
traversal_end(Traversal *traversal)
{
	pfree(traversal->pending.words);
}
