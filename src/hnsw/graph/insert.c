/*
 * insert.c: inserts an element into the graph (Algorithm 1 of the paper), for builds and for single
 * inserts.
 *
 * Order: search all layers; select the new element's neighbors on each; write its nodes from layer
 * 0 upwards, each complete with its links; add links from its neighbors to it; last, make it the
 * entry point if it is on a new top layer. So every reachable node is complete, and an error or a
 * crash at any point leaves a valid graph.
 *
 * If the list of a neighbor is full, it is selected again from its old links and the new one. That
 * may remove the last link to a node. Builds and VACUUM connect such nodes (traversal.h).
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/graph/graph.h"
#include "miscadmin.h"

/*
 * Thresholds for giving a new element a node on the next higher layer, because its cluster has no
 * entry: no node at which searches arrive from that layer. That is assumed if the nearest starting
 * node of the insert's search is farther away than COVER_SPREAD times the 2m-th nearest node found.
 * The distance of the nearest node found is first subtracted from both. In uniform data the
 * quotient is less than 2; for a cluster without any entry it is more than 10.
 *
 * A cluster may never have 2m nodes, or needs its entry before it has them. Otherwise an insert may
 * miss the cluster and start a second part of it, which never gets a link to the first. So the test
 * is repeated with the node of rank EARLY_RANK and the factor EARLY_SPREAD. That factor is greater,
 * because the distances of few nodes are often similar by chance.
 */
#define COVER_SPREAD 3
#define EARLY_RANK 6
#define EARLY_SPREAD 30

/*
 * The ef of the quick search that only checks whether a new vector is already in the graph. With
 * most metrics, it is small enough that upper layers are searched with the minimum beam width
 * (MIN_BREADTH in search.c).
 */
#define NARROW_EF 24
/*
 * The ef for searching layer 0 when a build adds upper nodes to an element that is already linked
 * on layer 0. The search finds the element's own node, which would be the median candidate with a
 * smaller ef. search_needs_vectors() would conclude that half of the candidates are too near for
 * quantized codes to order, and the search would be repeated with exact distances.
 */
#define OWN_EF 3
/*
 * Pruning a full list of layer 0 frees 1 / SPARE_DIVISOR of it, so that the next back links need no
 * pruning. A third of them meet full lists otherwise, and pruning reads as many pages as the
 * search.
 */
#define SPARE_DIVISOR 8
/*
 * Beyond WIDEN_ROWS rows, the ef of an insert grows as this power of their number, up to
 * MAX_WIDENED_EF. If inserts fill minilm-384 with a constant ef of 64, searches visit 1.5 times the
 * nodes of a built graph for a recall of 0.99. With these values, they visit about as many, and the
 * last inserts read 1.7 times the pages.
 */
#define WIDEN_ROWS 50000
#define WIDEN_EXPONENT 0.27
#define MAX_WIDENED_EF 200
/*
 * An element's neighbors on layer 0 are selected from this multiple of ef nodes. The further ones
 * have been visited anyway, and give the lists that near nodes leave short their longer links.
 */
#define SELECTION_FACTOR 2
/*
 * SearchOptions.most_obsolete of inserts. If the mean of 1,500 rows is updated 150 times while they
 * arrive, its dead versions otherwise leave 520 rows unreachable. 2 to 8 leave at most two.
 */
#define MOST_OBSOLETE 8

/* The outcome of looking for an element's neighbors. */
typedef enum LinksStatus
{
	LINKS_FOUND,
	LINKS_NONE,     /* the graph is empty, or all nodes that were reached are dead */
	LINKS_ABSORBED, /* the row was added to an equal element, and needs no nodes */
} LinksStatus;

GraphInsert *
graph_insert_create(GraphStore *store, int ef_construction, int wanted)
{
	GraphInsert *insert = palloc0(sizeof(GraphInsert));

	insert->store = store;
	insert->ef = insert->ef_construction = ef_construction;
	insert->options.wanted = wanted;
	insert->options.most_obsolete = MOST_OBSOLETE;
	insert->search = graph_search_create(store, true);
	insert->select = graph_select_create(
		store, SELECTION_FACTOR * Max(ef_construction, MAX_WIDENED_EF) + GRAPH_MAX_M);
	return insert;
}

void
graph_insert_widen(GraphInsert *insert, double rows)
{
	double ef = insert->ef_construction * pow(rows / WIDEN_ROWS, WIDEN_EXPONENT);

	insert->ef = Max(insert->ef_construction, (int) Min(ef, MAX_WIDENED_EF));
}

int
graph_random_layer(int m, int layers, double random)
{
	int layer = (int) floor(-log(1.0 - random) / log(1.5 * m));

	return Min(layer, layers > 0 ? layers : GRAPH_MAX_LAYER);
}

/* Selects neighbors from the candidate list into insert->links[layer]. Returns their number. */
static int
insert_select(GraphInsert *insert, int layer)
{
	GraphStore *store = insert->store;
	GraphSearch *search = insert->search;
	NodeId *links = insert->links[layer];
	int n = graph_select(insert->select, layer, search->candidates, search->ncandidates,
						 &search->query, search->by_vectors, links);

	insert->nlinks[layer] = store->confirm(store, layer, links, n);
	Assert(insert->nlinks[layer] <= n && n <= graph_new_links(store, layer));
	return insert->nlinks[layer];
}

/*
 * Returns true if the last search entered its layer near its results, or found fewer than ef nodes.
 * See COVER_SPREAD for `rank` and `factor`.
 */
static bool
insert_is_covered(const GraphSearch *search, int rank, float factor)
{
	float nearest;
	float spread;

	Assert(search->ncandidates <= search->candidates_size);
	if (search->ncandidates < search->ef)
		return true;
	nearest = search->candidates[0].dist;
	spread = search->candidates[Min(rank, search->ncandidates) - 1].dist - nearest;
	/* equally far results give no scale; nearest_entry is infinite if all entries were dead */
	return spread <= 0 || search->nearest_entry - nearest <= factor * spread;
}

/*
 * Looks in the search's candidate list for an element equal to the new element, and adds the new
 * row to it as a duplicate. Returns false if none is equal. Equal codes have equal estimates, so
 * only candidates at the same distance as the new element's own code are compared.
 */
static bool
insert_absorbed(GraphInsert *insert, const GraphQuery *query, const GraphElement *element)
{
	GraphStore *store = insert->store;
	GraphSearch *search = insert->search;
	float own = search->by_vectors ? code_distance(query->by_vector, element->vector, NULL)
								   : code_distance(query->by_code, element->code, NULL);

	for (int i = 0; i < search->ncandidates; i++)
	{
		Candidate *candidate = &search->candidates[i];

		if (candidate->dist == own &&
			store->absorb(store, element, candidate->node, candidate->generation))
			return true;
	}
	return false;
}

/*
 * Searches layer 0 for a new element, and adds its row to the duplicates of an equal element.
 * Returns false if none is equal; then insert->search has the result of a complete search. The
 * first attempt stops at the first node that may be equal, which saves most of the work after an
 * UPDATE that left the vector unchanged.
 */
static bool
insert_search_equal(GraphInsert *insert, const GraphQuery *query, const GraphElement *element,
					int ef)
{
	GraphSearch *search = insert->search;
	SearchOptions until_equal = {.wanted = insert->options.wanted,
								 .most_obsolete = insert->options.most_obsolete,
								 .has_goal = true,
								 .goal = code_distance(query->by_code, element->code, NULL)};

	(void) graph_search(search, query, 0, ef, &until_equal);
	if (insert_absorbed(insert, query, element))
		return true;
	if (!search->limited)
		return false;
	(void) graph_search(search, query, 0, ef, &insert->options);
	return insert_absorbed(insert, query, element);
}

bool
graph_insert_duplicate(GraphInsert *insert, const GraphQuery *query, const GraphElement *element,
					   int ef_search)
{
	/* among a million rows, searches with an ef of 64 miss 3 % of the elements; with 190, 0.7 % */
	return insert_search_equal(insert, query, element, NARROW_EF) ||
		   (ef_search > insert->ef_construction &&
			insert_search_equal(insert, query, element, ef_search));
}

/* Returns true if a node is in the search's candidate list. */
static bool
insert_has_found(const GraphSearch *search, NodeId node)
{
	for (int i = 0; i < search->ncandidates; i++)
		if (search->candidates[i].node == node)
			return true;
	return false;
}

/* Adds the nearest discarded nodes to the candidates on layer 0, except `own` and dead ones. */
static void
insert_add_discarded(GraphSearch *search, NodeId own)
{
	if (search->layer == 0)
		graph_search_extend(search, SELECTION_FACTOR * search->ef);
	graph_search_drop(search, own);
}

/*
 * Adds the neighbors selected one layer higher to the candidates on this one. In a large cluster
 * the search finds only nodes of the same cluster; the neighbors from the higher layer provide
 * links into other clusters. In a grown graph with near-duplicates, searches would otherwise read
 * 25 % more pages, and lose 0.003 of their recall.
 */
static void
insert_add_far(GraphInsert *insert, int layer)
{
	GraphStore *store = insert->store;
	GraphSearch *search = insert->search;
	NodeId far[GRAPH_MAX_M];
	int n = 0;

	for (int i = 0; layer < GRAPH_MAX_LAYER && i < insert->nlinks[layer + 1]; i++)
	{
		NodeId below = store->down(store, insert->links[layer + 1][i], layer + 1);

		if (below != NODE_NONE && !insert_has_found(search, below))
			far[n++] = below;
	}
	if (n > 0)
		graph_search_add(search, far, n);
}

/*
 * Returns true if the search of a layer only has to connect an element to the nodes at which
 * descents arrive: it has its node on layer 0 already, and has found neighbors on layer 1.
 */
static bool
insert_is_narrow(const GraphInsert *insert, const GraphElement *element, int layer)
{
	return layer == 0 && element->base != NODE_NONE && insert->nlinks[1] > 0;
}

/* Searches a layer for an element. Returns true if an equal element has taken its row instead. */
static bool
insert_search_layer(GraphInsert *insert, const GraphQuery *query, const GraphElement *element,
					int layer)
{
	int ef = insert_is_narrow(insert, element, layer) ? OWN_EF : insert->ef;

	if (layer == 0 && element->base == NODE_NONE)
		return insert_search_equal(insert, query, element, ef);
	(void) graph_search(insert->search, query, layer, ef, &insert->options);
	return false;
}

/* Returns the candidates' typical norm for inner products; otherwise the query's norm. */
static float
insert_usual_length(const GraphSearch *search)
{
	if (!search->store->metric->is_product || search->ncandidates == 0)
		return search->query.length;
	return graph_usual_length(search->detector, search->layer, search->candidates,
							  search->ncandidates, search->query.length);
}

/*
 * Returns true if an element needs a node above the layer just searched, because searches from
 * above would probably miss it. Drops the candidates that cannot become its neighbors.
 */
static bool
insert_needs_layer(GraphSearch *search, const GraphElement *element)
{
	int m = search->store->m;
	bool is_missed = !insert_is_covered(search, 2 * m, COVER_SPREAD) ||
					 !insert_is_covered(search, EARLY_RANK, EARLY_SPREAD);

	graph_search_drop(search, element->base);
	/* the first nodes need an entry on layer 1, before a distant element becomes the entry point */
	if (search->top == 0)
		return search->layer == 0 && search->ncandidates >= m;
	return search->layer < search->top &&
		   (is_missed || search->query.length > GRAPH_LONG_FACTOR * insert_usual_length(search));
}

/*
 * Selects an element's neighbors on the layer just searched, into insert->links. Returns false if
 * the search has to be repeated, because a concurrent VACUUM has removed all of them.
 */
static bool
insert_choose_links(GraphInsert *insert, const GraphElement *element)
{
	GraphSearch *search = insert->search;
	int layer = search->layer;

	/* the graph has no such layer */
	if (search->nentries == 0)
		return true;
	graph_search_drop(search, element->base);
	if (layer == 0)
		insert->is_short = GRAPH_LONG_FACTOR * search->query.length < insert_usual_length(search);
	if (!insert_is_narrow(insert, element, layer))
	{
		insert_add_discarded(search, element->base);
		insert_add_far(insert, layer);
	}
	return search->ncandidates == 0 || insert_select(insert, layer) > 0;
}

/*
 * Selects an element's neighbors on all layers from *top down. With `may_raise`, first raises *top
 * for as long as searches would miss the element.
 */
static LinksStatus
insert_find_links(GraphInsert *insert, const GraphQuery *query, const GraphElement *element,
				  int *top, bool may_raise)
{
	memset(insert->nlinks, 0, sizeof(insert->nlinks));
	for (int layer = *top; layer >= 0;)
	{
		CHECK_FOR_INTERRUPTS();
		Assert(layer <= GRAPH_MAX_LAYER);
		if (insert_search_layer(insert, query, element, layer))
			return LINKS_ABSORBED;
		if (may_raise && layer == *top && insert_needs_layer(insert->search, element))
			layer = ++*top;
		else if (insert_choose_links(insert, element))
			layer--;
	}
	return insert->nlinks[0] > 0 ? LINKS_FOUND : LINKS_NONE;
}

/*
 * Returns true if the index has to store a new element's vector: the nearest candidates on layer 0
 * include GRAPH_MIN_GROUP near-duplicates, or a node with an equal code that did not absorb the
 * row.
 */
static bool
insert_is_near_duplicate(const GraphSearch *search, const GraphElement *element)
{
	const CodeQuery *query = search->query.by_code;
	float own = code_distance(query, element->code, NULL);
	/* candidates to examine; with inner products, longer vectors may precede the near-duplicates */
	int most = search->store->metric->is_product ? 4 * GRAPH_MIN_GROUP : GRAPH_MIN_GROUP + 1;
	int ngroup = 0;

	for (int i = 0; i < Min(search->ncandidates, most) && ngroup < GRAPH_MIN_GROUP; i++)
	{
		const void *code;

		search->store->codes(search->store, 0, &search->candidates[i].node, 1, NODE_CODE, &code);
		if (code != NULL && code_closeness(query, code).is_near_duplicate)
			ngroup += code_distance(query, code, NULL) == own ? GRAPH_MIN_GROUP : 1;
	}
	return ngroup >= GRAPH_MIN_GROUP;
}

/*
 * Selects a new list for `node` into `wanted`, from the n nodes of `list`: its full list, and then
 * a new neighbor. Returns the length; 0 if the new neighbor is rejected, or `node` no longer
 * exists.
 */
static int
prune_full_list(GraphInsert *insert, int layer, NodeId node, const NodeId *list, int n,
				NodeId *wanted)
{
	int capacity = n - 1;
	/*
	 * The old neighbors exist: before VACUUM frees one, it changes this list, and then relink()
	 * fails.
	 */
	SelectAround around = {.base = node,
						   .layer = layer,
						   .nodes = list,
						   .n = n,
						   .limit = capacity - (layer == 0 ? capacity / SPARE_DIVISOR : 0),
						   .allows_one_bit = layer == 0};
	int nwanted = graph_select_around(insert->select, &around, wanted);

	return graph_has_link(wanted, nwanted, list[capacity]) ? nwanted : 0;
}

/* Adds a link from `node` to `target`, unless the list of `node` is full and rejects it. */
static void
add_link(GraphInsert *insert, int layer, NodeId node, NodeId target)
{
	GraphStore *store = insert->store;

	Assert(target != NODE_NONE && layer >= 0 && layer <= GRAPH_MAX_LAYER);
	/* in a corrupted index, a new node may have been written at the address of its neighbor */
	if (node == target)
		return;
	for (;;)
	{
		NodeId list[GRAPH_MAX_LINKS + 1];
		NodeId pruned[GRAPH_MAX_LINKS];
		int nold = store->neighbors(store, node, layer, GENERATION_ANY, list);
		bool is_full = nold == GRAPH_CAPACITY(store->m, layer);
		int n = nold + 1;

		Assert(nold <= GRAPH_CAPACITY(store->m, layer));
		if (graph_has_link(list, nold, target))
			return;
		list[nold] = target;
		if (is_full)
			n = prune_full_list(insert, layer, node, list, n, pruned);
		if (n == 0 || store->relink(store, node, layer, list, nold, is_full ? pruned : list, n))
			return;
		CHECK_FOR_INTERRUPTS();
	}
}

/* Adds links from `node` to its selected neighbors, insert->links[layer]. */
static void
link_to_neighbors(GraphInsert *insert, int layer, NodeId node)
{
	for (int i = 0; i < insert->nlinks[layer]; i++)
		add_link(insert, layer, node, insert->links[layer][i]);
}

/* Adds back links: those from the selected neighbors to `node`. */
static void
link_from_neighbors(GraphInsert *insert, int layer, NodeId node)
{
	for (int i = 0; i < insert->nlinks[layer]; i++)
		add_link(insert, layer, insert->links[layer][i], node);
}

/* Makes the new element the entry point unless the present one is on the same or a higher layer. */
static void
insert_raise_entry(GraphStore *store, NodeId created, int layer)
{
	Assert(created != NODE_NONE && layer <= GRAPH_MAX_LAYER);
	for (;;)
	{
		int top;
		NodeId entry = store->entry(store, &top);

		if (entry != NODE_NONE && top >= layer)
			return;
		/* fails if another insert has changed the entry point: check again */
		if (store->set_entry(store, entry, created, layer))
			return;
		CHECK_FOR_INTERRUPTS();
	}
}

void
graph_insert(GraphInsert *insert, const GraphQuery *query, GraphElement *element, int layer)
{
	GraphStore *store = insert->store;
	NodeId created[GRAPH_MAX_LAYER + 1] = {element->base};
	bool exists = element->base != NODE_NONE;
	int top;
	NodeId entry = store->entry(store, &top);
	LinksStatus status = insert_find_links(insert, query, element, &layer, true);

	Assert(layer >= 0 && layer <= GRAPH_MAX_LAYER);
	if (status == LINKS_ABSORBED)
		return;
	element->is_near_duplicate =
		status == LINKS_FOUND && !exists && insert_is_near_duplicate(insert->search, element);
	for (int on = exists; on <= layer; on++)
	{
		created[on] = store->create(store, element, on, on == 0 ? NODE_NONE : created[on - 1],
									insert->links[on], insert->nlinks[on]);
		element->base = created[0];
	}
	while (status == LINKS_NONE)
	{
		/* the new element replaces the entry point, if there is one */
		if (store->set_entry(store, entry, created[layer], layer))
			return;
		/* another insert has changed the entry point: link to the nodes that exist now */
		entry = store->entry(store, &top);
		status = insert_find_links(insert, query, element, &layer, false);
		for (int on = 0; on <= layer && status == LINKS_FOUND; on++)
			(void) store->relink(store, created[on], on, insert->links[on], 0, insert->links[on],
								 insert->nlinks[on]);
		CHECK_FOR_INTERRUPTS();
	}
	/* all nodes of the element are complete before other nodes link to them */
	for (int on = 0; on <= layer; on++)
		Assert(created[on] != NODE_NONE);
	if (exists)
		link_to_neighbors(insert, 0, created[0]);
	for (int on = 0; on <= layer; on++)
		link_from_neighbors(insert, on, created[on]);
	insert_raise_entry(store, created[layer], layer);
}

void
graph_reconnect(GraphInsert *insert, const GraphProbe *probe, NodeId node, int layer)
{
	GraphSearch *search = insert->search;

	if (!graph_search(search, &probe->query, layer, insert->ef_construction, &insert->options))
		return;
	insert_add_discarded(search, node);
	(void) insert_select(insert, layer);
	link_to_neighbors(insert, layer, node);
	link_from_neighbors(insert, layer, node);
}
