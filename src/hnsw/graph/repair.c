/*
 * repair.c: replaces links to nodes that VACUUM removes.
 *
 * A node that links to removed nodes keeps its other neighbors. Replacements are selected from the
 * neighbors of the removed nodes. If these are nearly all removed, too, the walk continues through
 * removed nodes until it has found enough live ones. This needs no search, so removing 20 % of an
 * index costs a fraction of building it. A node for which too few candidates are found is marked
 * `needs_search`, and the caller has to search for its neighbors.
 *
 * A repair adds links from a node, but not to it. So a node that has lost most of its neighbors, or
 * its nearest ones, is marked `needs_search`, too: the near nodes that linked to it are probably
 * gone, and the remaining nodes have nearer candidates to link to. An example is the last version
 * of a vector that was updated in small steps. To search for every node that has lost a link would
 * cost more than a build.
 *
 * The neighbors that a node keeps are not selected again. Many of them were inserted later and
 * linked from here so that they can be reached. A selection would reject them. They also prune
 * candidates that are nearer than they are, so pruned ones fill the list up to its old length.
 *
 * Usually only the node's own page is read: the links of removed nodes are in memory
 * (dead_nodes.h), and candidates are compared by their 1-bit codes.
 *
 * Removed nodes keep their links until their slots are reused, so searches can pass through them
 * during the repair.
 *
 * Source: Singh et al., "FreshDiskANN" (2021), algorithm 4, consolidates deletes in this way.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/graph/dead_nodes.h"
#include "miscadmin.h"

/*
 * Maximum number of candidates, and of removed nodes whose links are followed to find them, as a
 * multiple of the capacity of a neighbor list on layer 0.
 */
#define REPAIR_LISTS 8
/* Number of candidates that is enough, as a multiple of the capacity of the node's list. */
#define USEFUL_LISTS 2
/*
 * Number of links by which a repair may lengthen a neighbor list, because replacements are farther
 * away than the removed neighbors. Under the streaming runbook, they raised recall by 0.004.
 */
#define SPARE_LINKS 3
/*
 * If at most this fraction of a node's neighbors survives a VACUUM, the node is linked again as if
 * it were new (graph_reconnect()). With 25 %, searches with ef = 10 missed none of 400 rows whose
 * vectors had been updated 20 to 120 times; without reconnecting they missed 19.
 *
 * Bit strings use the higher fraction FEW_KEPT_WIDE. Their distances often tie, so a search for the
 * node may end early, at nodes that have no strictly nearer neighbor. Only links from those dead
 * ends help, which reconnecting adds. For random bits and m = 4, that gains 0.016 of recall.
 */
#define FEW_KEPT 0.25
#define FEW_KEPT_WIDE 0.5
/*
 * A node is also linked again if it has lost this many neighbors at the start of its list, where a
 * selection puts the nearest ones. All others may be far away. Without that, searches with ef = 20
 * missed 10 of 2,000 rows that had been updated 60 times, and with it none. It applies to 1 % of
 * the nodes if a random fifth of the rows is deleted.
 *
 * VERSIONS_LOST are enough if the first is ENCLOSED_FACTOR times nearer than the next live one, as
 * a row's earlier versions are. Otherwise searches with ef = 10 miss about one in 200 such rows.
 * The distances cost two reads, and a search about a hundred: with NEAREST_LOST = 2, removing a
 * random tenth of the rows read four times as many pages.
 */
#define NEAREST_LOST 3
#define VERSIONS_LOST 2
/*
 * A node is enclosed if, in a sample of its removed neighbors, all but one are ENCLOSED_FACTOR
 * times nearer than the live nodes that they lead to. If a random 75 to 99 % of the rows are
 * deleted, or all have a few dead versions, hardly any node is, and repairs hide none. Searching
 * for them all through the removed nodes would make such a VACUUM take 1.5 to 3 times as long.
 */
#define ENCLOSING_SAMPLE 4
#define ENCLOSED_FACTOR 4

GraphRepair *
graph_repair_create(GraphStore *store, const DeadNodes *removed)
{
	GraphRepair *repair = palloc0(sizeof(GraphRepair));

	repair->store = store;
	repair->size = REPAIR_LISTS * GRAPH_CAPACITY(store->m, 0);
	repair->select = graph_select_create(store, repair->size);
	repair->removed = removed;
	visited_init(&repair->met);
	repair->nodes = palloc(repair->size * sizeof(NodeId));
	repair->dead = palloc(repair->size * sizeof(NodeId));
	return repair;
}

/* Appends the nodes not met before to repair->nodes or repair->dead, as far as they fit. */
static void
repair_meet(GraphRepair *repair, const NodeId *nodes, int n)
{
	for (int i = 0; i < n; i++)
	{
		if (!visited_add(&repair->met, nodes[i]))
			continue;
		if (!node_set_has(&repair->removed->dead, nodes[i]))
		{
			if (repair->nnodes < repair->size)
				repair->nodes[repair->nnodes++] = nodes[i];
		}
		else if (repair->ndead < repair->size)
			repair->dead[repair->ndead++] = nodes[i];
	}
}

/*
 * Collects candidates in repair->nodes: the live nodes of `list`, the neighbors of `node`, and then
 * those reachable through its dead ones. Returns false if it has no dead neighbor.
 */
static bool
repair_collect(GraphRepair *repair, NodeId node, int layer, const NodeId *list, int n)
{
	GraphStore *store = repair->store;
	int capacity = GRAPH_CAPACITY(store->m, layer);
	int nlinked;

	visited_reset(&repair->met, (USEFUL_LISTS + 1) * capacity);
	visited_add(&repair->met, node);
	repair->nnodes = repair->ndead = 0;
	repair_meet(repair, list, n);
	nlinked = repair->ndead;
	repair->nkept = repair->nnodes;
	/* removed and surviving neighbors add up to n, unless `list` contains a node twice */
	Assert(nlinked + repair->nkept <= n);
	for (int i = 0; i < repair->ndead; i++)
	{
		NodeId links[GRAPH_MAX_LINKS];

		/*
		 * Stop when there are enough candidates. The first nlinked removed nodes are direct
		 * neighbors of `node`. The others are more hops away: follow their links only until the
		 * candidates would fill one neighbor list.
		 */
		if (repair->nnodes >= (i < nlinked ? USEFUL_LISTS : 1) * capacity)
			break;
		repair_meet(repair, links,
					dead_nodes_links(repair->removed, store, repair->dead[i], layer, links));
	}
	return nlinked > 0;
}

/* Returns the number of removed nodes at the start of a list, where the nearest ones are. */
static int
count_nearest_lost(const GraphRepair *repair, const NodeId *list, int n)
{
	int nlost = 0;

	while (nlost < n && node_set_has(&repair->removed->dead, list[nlost]))
		nlost++;
	return nlost;
}

bool
graph_is_among_dead(const GraphRepair *repair, const NodeId *list, int n)
{
	int nkept = 0;

	for (int i = 0; i < n; i++)
		nkept += !node_set_has(&repair->removed->dead, list[i]);
	return nkept <= (repair->store->metric->wide ? FEW_KEPT_WIDE : FEW_KEPT) * n ||
		   count_nearest_lost(repair, list, n) >= NEAREST_LOST;
}

/*
 * Sets the probe to a node's vector, and *own to the distance between that and the node's code.
 * Returns false if the node no longer exists.
 */
static bool
probe_own(GraphProbe *probe, NodeId node, int layer, float *own)
{
	Candidate found;

	if (!graph_probe_node(probe, node, layer) ||
		probe->store->visit(probe->store, probe->query.by_code, layer, &node, 1, &found) == 0)
		return false;
	*own = found.dist;
	return true;
}

/* Returns how much farther from the probe a node is than `own`; INFINITY if it does not exist. */
static float
distance_beyond(GraphProbe *probe, NodeId node, int layer, float own)
{
	GraphStore *store = probe->store;
	Candidate found;

	store->fetch(store, &node, 1);
	if (store->visit(store, probe->query.by_code, layer, &node, 1, &found) == 0)
		return INFINITY;
	return fabsf(found.dist - own);
}

/* Returns true if searches may miss a node whose n neighbors repair_collect() has just examined. */
static bool
repair_needs_search(const GraphRepair *repair, GraphProbe *probe, NodeId node, int layer,
					const NodeId *list, int n)
{
	int nlost = count_nearest_lost(repair, list, n);
	float own;

	if (repair->nnodes < GRAPH_CAPACITY(repair->store->m, layer) / 2 ||
		graph_is_among_dead(repair, list, n))
		return true;
	/* more than a few neighbors are kept, so list[nlost] exists */
	return nlost >= VERSIONS_LOST && probe_own(probe, node, layer, &own) &&
		   ENCLOSED_FACTOR * distance_beyond(probe, list[0], layer, own) <
			   distance_beyond(probe, list[nlost], layer, own);
}

bool
graph_is_enclosed(GraphRepair *repair, GraphProbe *probe, NodeId node)
{
	GraphStore *store = repair->store;
	NodeId list[GRAPH_MAX_LINKS];
	int n = store->neighbors(store, node, 0, GENERATION_ANY, list);
	int nnear = 0;
	float own;
	float far;

	if (!graph_is_among_dead(repair, list, n) || !repair_collect(repair, node, 0, list, n) ||
		!probe_own(probe, node, 0, &own))
		return false;
	if (repair->nnodes < store->m)
		return true;
	far = distance_beyond(probe, repair->nodes[repair->nnodes - 1], 0, own);
	for (int i = 0; i < ENCLOSING_SAMPLE; i++)
	{
		/* repair->dead begins with the node's own removed neighbors */
		int at = Min(n - repair->nkept, repair->ndead) * (2 * i + 1) / (2 * ENCLOSING_SAMPLE);

		nnear += ENCLOSED_FACTOR * distance_beyond(probe, repair->dead[at], 0, own) < far;
	}
	return nnear >= ENCLOSING_SAMPLE - 1;
}

void
graph_redirect_links(GraphRepair *repair, GraphProbe *probe, NodeId node)
{
	GraphStore *store = repair->store;
	NodeId neighbors[GRAPH_MAX_LINKS];
	int nneighbors = store->neighbors(store, node, 0, GENERATION_ANY, neighbors);
	float own;

	if (!probe_own(probe, node, 0, &own))
		return;
	for (int i = 0; i < nneighbors; i++)
	{
		NodeId from = neighbors[i];
		NodeId old[GRAPH_MAX_LINKS];
		NodeId wanted[GRAPH_MAX_LINKS];
		float near;
		int n;

		if (from == node || node_set_has(&repair->removed->dead, from))
			continue;
		n = store->neighbors(store, from, 0, GENERATION_ANY, old);
		near = distance_beyond(probe, from, 0, own) / ENCLOSED_FACTOR;
		memcpy(wanted, old, n * sizeof(NodeId));
		for (int at = 0; at < n && !graph_has_link(wanted, n, node); at++)
			if (node_set_has(&repair->removed->dead, old[at]) &&
				distance_beyond(probe, old[at], 0, own) < near)
			{
				wanted[at] = node;
				/* if an insert has changed the list, the other neighbors have to do */
				(void) store->relink(store, from, 0, old, n, wanted, n);
			}
	}
}

bool
graph_repair_node(GraphRepair *repair, GraphProbe *probe, NodeId node, int layer)
{
	GraphStore *store = repair->store;
	int capacity = GRAPH_CAPACITY(store->m, layer);
	NodeId old[GRAPH_MAX_LINKS];
	NodeId wanted[GRAPH_MAX_LINKS];

	for (;;)
	{
		int nold = store->neighbors(store, node, layer, GENERATION_ANY, old);
		SelectAround around;
		int nwanted;

		if (!repair_collect(repair, node, layer, old, nold))
			return false;
		around = (SelectAround){.base = node,
								.layer = layer,
								.nodes = repair->nodes,
								.n = repair->nnodes,
								.nkept = repair->nkept,
								.least = Min(nold, capacity),
								.limit = Min(Max(nold + SPARE_LINKS, store->m), capacity),
								.allows_one_bit = layer == 0};
		Assert(around.limit >= Min(nold, capacity) && repair->nkept <= around.limit);
		nwanted = graph_select_around(repair->select, &around, wanted);
		if (nwanted < 0)
			return false;
		Assert(nwanted <= around.limit);
		repair->needs_search = repair_needs_search(repair, probe, node, layer, old, nold);
		if (store->relink(store, node, layer, old, nold, wanted, nwanted))
			return true;
		CHECK_FOR_INTERRUPTS();
	}
}
