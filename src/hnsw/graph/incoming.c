/*
 * incoming.c: counts the links that lead to each element, and adds some if they are too few.
 *
 * An element loses incoming links when its neighbors are deleted, and when inserts prune their full
 * lists. Nothing else restores them: a repair or a selection prefers hubs, which are near to all. A
 * search finds an element only if it expands one of the nodes that link to it.
 *
 * The new links come from the element's own neighbors, so no search is needed. A full list gives up
 * its link to the node with the most incoming ones. A selection would reject the element again.
 */
#include "postgres.h"

#include "hnsw/graph/incoming.h"

/*
 * Number of links that should lead to an element, but at most m / 2. After all of 3,000 random
 * vectors were replaced, searches for their own vectors missed 66 without a minimum, 33 with 3, and
 * 8 with 5, as after a REINDEX.
 */
#define MIN_INCOMING 5
/* Counts do not go beyond this. */
#define MAX_COUNT 15

/* Returns the count of a node; 0 for a node that is newer than the counts. */
static int
count_of(const IncomingLinks *incoming, NodeId node)
{
	return node < incoming->size ? (incoming->counts[node / 2] >> (node % 2 * 4)) & MAX_COUNT : 0;
}

/* Adds 1 or -1 to the count of a node. */
static inline void
change_count(IncomingLinks *incoming, NodeId node, int by)
{
	/* no branch on the count, because it is unpredictable */
	if (node < incoming->size)
		incoming->counts[node / 2] +=
			by * ((count_of(incoming, node) + by <= MAX_COUNT) << (node % 2 * 4));
}

void
incoming_reset(IncomingLinks *incoming, uint64 size, int m)
{
	if (incoming->counts != NULL)
		pfree(incoming->counts);
	incoming->size = size;
	incoming->least = Min(MIN_INCOMING, m / 2);
	incoming->counts = palloc_extended(size / 2 + 1, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
}

void
incoming_count(IncomingLinks *incoming, const NodeId *links, int n)
{
	/* a copy, whose fields need not be read again after each store */
	IncomingLinks local = *incoming;

	for (int i = 0; i < n; i++)
		change_count(&local, links[i], 1);
}

bool
incoming_are_few(const IncomingLinks *incoming, NodeId node)
{
	return count_of(incoming, node) < incoming->least;
}

/*
 * Returns the position of the link that a full list can spare best; -1 if each leads to a node that
 * would then have few.
 */
static int
find_spare_link(const IncomingLinks *incoming, const NodeId *links, int n)
{
	int best = 0;

	for (int i = 1; i < n; i++)
		if (count_of(incoming, links[i]) >= count_of(incoming, links[best]))
			best = i;
	return count_of(incoming, links[best]) > incoming->least ? best : -1;
}

/* Adds a link from `from` to `node`, unless an insert changes that list at the same time. */
static void
link_back(IncomingLinks *incoming, GraphStore *store, NodeId from, NodeId node)
{
	NodeId old[GRAPH_MAX_LINKS];
	NodeId wanted[GRAPH_MAX_LINKS];
	int n = store->neighbors(store, from, 0, GENERATION_ANY, old);
	int at = n < GRAPH_CAPACITY(store->m, 0) ? n : find_spare_link(incoming, old, n);

	if (at < 0 || from == node || graph_has_link(old, n, node))
		return;
	memcpy(wanted, old, n * sizeof(NodeId));
	wanted[at] = node;
	if (!store->relink(store, from, 0, old, n, wanted, Max(n, at + 1)))
		return;
	change_count(incoming, node, 1);
	if (at < n)
		change_count(incoming, old[at], -1);
}

void
incoming_add(IncomingLinks *incoming, GraphStore *store, NodeId node)
{
	NodeId neighbors[GRAPH_MAX_LINKS];
	int n = store->neighbors(store, node, 0, GENERATION_ANY, neighbors);

	for (int i = 0; i < n && incoming_are_few(incoming, node); i++)
		link_back(incoming, store, neighbors[i], node);
}
