/*
 * traversal.c: finds the nodes that can be reached by links; see traversal.h.
 */
#include "postgres.h"

#include "hnsw/graph/traversal.h"
#include "miscadmin.h"

Traversal
traversal_begin(GraphInsert *insert, GraphProbe *probe, NodeSet *unreached,
				TraversalTargets targets, void *arg)
{
	Traversal traversal = {insert->store,         insert, probe, targets, arg, unreached,
						   .first = PG_UINT64_MAX};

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
 * Adds a link to a node whose n links are known. If there is no room, replaces the last. Returns
 * false if the list has changed.
 */
static bool
append_link(GraphStore *store, NodeId node, int layer, const NodeId *links, int n, NodeId target)
{
	NodeId wanted[GRAPH_MAX_LINKS];
	int last = Min(n, GRAPH_CAPACITY(store->m, layer) - 1);

	memcpy(wanted, links, last * sizeof(NodeId));
	wanted[last] = target;
	return store->relink(store, node, layer, links, n, wanted, last + 1);
}

/* Returns the first neighbor of a node that has been reached; NODE_NONE if there is none. */
static NodeId
reached_neighbor(const Traversal *traversal, NodeId node, int layer)
{
	NodeId links[GRAPH_MAX_LINKS];
	int n = traversal->store->neighbors(traversal->store, node, layer, GENERATION_ANY, links);

	for (int i = 0; i < n; i++)
		if (!node_set_has(traversal->unreached, links[i]))
			return links[i];
	return NODE_NONE;
}

/*
 * Returns the nearest other live node that a search for a node finds; NODE_NONE if there is none.
 */
static NodeId
nearest_found(Traversal *traversal, NodeId node, int layer)
{
	GraphInsert *insert = traversal->insert;
	GraphSearch *search = insert->search;

	if (!graph_probe_node(traversal->probe, node, layer))
		return NODE_NONE;
	(void) graph_search(search, &traversal->probe->query, layer, insert->ef_construction,
						&insert->options);
	graph_search_drop(search, node);
	return search->ncandidates > 0 ? search->candidates[0].node : NODE_NONE;
}

/*
 * Adds a link from `from` to `node`. If the list of `from` is full, its last link moves to `node`.
 * Returns false if an insert has changed one of the lists meanwhile.
 */
static bool
link_from(GraphStore *store, NodeId from, NodeId node, int layer)
{
	NodeId own[GRAPH_MAX_LINKS];
	NodeId other[GRAPH_MAX_LINKS];
	int nown = store->neighbors(store, node, layer, GENERATION_ANY, own);
	int nother = store->neighbors(store, from, layer, GENERATION_ANY, other);

	if (graph_has_link(other, nother, node))
		return true;
	if (nother == GRAPH_CAPACITY(store->m, layer) &&
		!graph_has_link(own, nown, other[nother - 1]) &&
		!append_link(store, node, layer, own, nown, other[nother - 1]))
		return false;
	return append_link(store, from, layer, other, nother, node);
}

void
traversal_connect(Traversal *traversal, NodeId node, int layer)
{
	NodeId from = reached_neighbor(traversal, node, layer);

	if (from == NODE_NONE)
		from = nearest_found(traversal, node, layer);
	while (from != NODE_NONE && !link_from(traversal->store, from, node, layer))
		CHECK_FOR_INTERRUPTS();
	traversal_mark(traversal, node);
	traversal_follow(traversal);
}

void
traversal_end(Traversal *traversal)
{
	pfree(traversal->pending.words);
}
