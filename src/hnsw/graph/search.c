/*
 * search.c: searches one layer (Algorithm 2 of the paper), for scans, inserts and builds.
 *
 * Instead of the paper's two heaps there is one array sorted by distance, the candidate list, with
 * a cursor: no unexpanded candidate is before the cursor, and the farthest result is last. A node
 * is expanded by computing the distances of all its unvisited neighbors in one batch, which is
 * merged into the candidate list. For candidate lists of ordinary size that is faster than heaps.
 * While one batch is processed, the next is prefetched from memory.
 *
 * If the elements have 1-bit codes, new neighbors on layer 0 are not visited at once. They enter
 * the frontier (frontier.h), and a batch consists of the nearest nodes from there.
 *
 * Dead nodes take part in the search, since they may be the only connection to live ones, but they
 * do not count towards ef.
 *
 * With early termination (early_termination.c), nodes beyond a distance bound are discarded and all
 * others are expanded. Invariant: a discarded node is never nearer than a node that stays in the
 * candidate list.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/graph/graph.h"
#include "miscadmin.h"
#include "utils/memutils.h"

/* Initial size of the arrays of candidates. */
#define FIRST_SIZE 256
/*
 * Number of nodes that a descent keeps on layer 1, as starting points for layer 0: ef /
 * EF_PER_BREADTH, at least MIN_BREADTH. In data with clusters, the nearest node of layer 1 is often
 * in another cluster than the nearest node of layer 0. With one node, searches of 20,000 rows of
 * minilm-384 visit 10 % more nodes, and those of separate clusters lose up to 0.005 of their
 * recall. More than one node on the higher layers gains nothing.
 *
 * For inner products and bit strings, EF_PER_BREADTH is halved, because few nodes link to short
 * vectors, and distances of bit strings tie. That gains 0.002 and up to 0.02 of recall.
 */
#define MIN_BREADTH 3
#define EF_PER_BREADTH 8
/*
 * Expected number of nodes that a search expands on its way to the query, in addition to the ef
 * nodes of its result. Each adds about m visited nodes. Only used for the initial size of the
 * visited set.
 */
#define EXPANDED_ON_THE_WAY 8
/*
 * Number of nodes of the frontier that are visited together, so that the reads of their pages
 * overlap. With 4, inserts in memory were no faster.
 */
#define FRONTIER_BATCH 8

GraphSearch *
graph_search_create(GraphStore *store, bool keep)
{
	GraphSearch *search = palloc0(sizeof(GraphSearch));

	search->store = store;
	search->keep = keep;
	visited_init(&search->visited);
	search->candidates_size = search->discarded_size = FIRST_SIZE;
	search->candidates = palloc(FIRST_SIZE * sizeof(Candidate));
	search->discarded = palloc(FIRST_SIZE * sizeof(Candidate));
	search->detector = graph_detector_create(store);
	frontier_init(&search->frontier);
	return search;
}

/* Creates a search that lasts as long as `owner`, which runs it. */
static GraphSearch *
search_create_for(GraphSearch *owner, bool keep)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(owner));
	GraphSearch *search = graph_search_create(owner->store, keep);

	MemoryContextSwitchTo(old);
	return search;
}

/*
 * Makes room for n more nodes in search->candidates, and for moving all candidates, old and new, to
 * search->discarded.
 */
static inline void
search_reserve(GraphSearch *search, int n)
{
	int candidates = search->ncandidates + n;
	int discarded = search->ndiscarded + candidates;

	if (unlikely(candidates > search->candidates_size))
	{
		search->candidates_size = Max(2 * search->candidates_size, candidates);
		search->candidates =
			repalloc_huge(search->candidates, (Size) search->candidates_size * sizeof(Candidate));
	}
	if (unlikely(discarded > search->discarded_size))
	{
		search->discarded_size = Max(2 * search->discarded_size, discarded);
		search->discarded =
			repalloc_huge(search->discarded, (Size) search->discarded_size * sizeof(Candidate));
	}
}

/*
 * Returns the distance of the rank-th nearest live node of the candidate list, which has at least
 * `rank` live nodes.
 */
static float
search_rank_dist(const GraphSearch *search, int rank)
{
	int at = rank - 1;

	Assert(rank > 0 && rank <= search->nlive);
	if (search->nlive < search->ncandidates)
		for (at = -1; rank > 0;)
			rank -= !(search->candidates[++at].flags & CANDIDATE_DEAD);
	return search->candidates[at].dist;
}

/*
 * Discards the farthest candidates until at most ef live ones remain, and all are within the
 * GraphBound. Sets search->limit.
 */
static void
search_trim(GraphSearch *search)
{
	const GraphBound *bound = &search->options.bound;
	float farthest = INFINITY;

	if (bound->rank > 0 && search->nlive >= Max(bound->rank, bound->least))
	{
		float dist = search_rank_dist(search, bound->rank);

		/* an estimate may be below bound->base; Max() then keeps the rank-th node in the list */
		farthest = Max(dist, bound->base + bound->ratio * (dist - bound->base));
		if (bound->least > 0)
			farthest = Max(farthest, search_rank_dist(search, bound->least));
	}
	while (search->ncandidates > 0 && (search->nlive > search->ef ||
									   search->candidates[search->ncandidates - 1].dist > farthest))
	{
		Candidate *last = &search->candidates[--search->ncandidates];

		search->nlive -= !(last->flags & CANDIDATE_DEAD);
		search->discarded[search->ndiscarded++] = *last;
	}
	if (search->nlive == search->ef)
		search->limit = search->candidates[search->ncandidates - 1].dist;
	else
		search->limit = isinf(farthest) ? NAN : farthest;
}

/*
 * Computes the query's distances to nodes that GraphStore.fetch has prefetched, and writes them to
 * search->found. Returns the number of nodes that still exist.
 */
static int
search_visit(GraphSearch *search, const NodeId *nodes, int n)
{
	GraphStore *store = search->store;
	Candidate *found = search->found;
	NodeId still[GRAPH_MAX_LINKS];
	const void *vectors[GRAPH_MAX_LINKS];

	n = store->visit(store, search->query.by_code, search->layer, nodes, n, found);
	if (!search->by_vectors)
		return n;
	for (int i = 0; i < n; i++)
		still[i] = found[i].node;
	store->codes(store, search->layer, still, n, NODE_COPY, vectors);
	for (int i = 0; i < n; i++)
		if (vectors[i] != NULL)
			found[i].dist = code_distance(search->query.by_vector, vectors[i], NULL);
		else
			found[i].flags |= CANDIDATE_ESTIMATED;
	return n;
}

/* Returns the number of candidates, of n sorted ones, that are no farther than dist. */
static inline int
candidates_within(const Candidate *candidates, int n, float dist)
{
	int within = 0;

	/* no branch on the comparison, because its result is unpredictable */
	while (n > 0)
	{
		int half = (n + 1) / 2;

		within += half & -(candidates[within + half - 1].dist <= dist);
		n -= half;
	}
	return within;
}

/* Returns true if an obsolete element at this distance is left out; see SearchOptions. */
static pg_noinline bool
search_ignores(const GraphSearch *search, float dist)
{
	int left = search->options.most_obsolete;

	for (int i = 0; left > 0 && i < search->ncandidates && search->candidates[i].dist < dist; i++)
		if ((search->candidates[i].flags & CANDIDATE_OBSOLETE) && --left == 0)
			return true;
	return false;
}

/* Visits a batch of nodes, and adds them to the candidate list or to the discarded ones. */
static void
search_visit_batch(GraphSearch *search, const NodeId *nodes, int n)
{
	Candidate *found = search->found;
	Candidate *candidates;
	int nfound = search_visit(search, nodes, n);
	int end = search->ncandidates;
	int nnear = 0;
	int rank[GRAPH_MAX_LINKS];

	if (!search->keep)
		search->ndiscarded = 0;
	search_reserve(search, nfound);
	for (int i = 0; i < nfound; i++)
	{
		bool near;

		if (unlikely(isnan(found[i].dist)))
			found[i].dist = INFINITY;
		if (unlikely(found[i].flags & CANDIDATE_OBSOLETE) && search_ignores(search, found[i].dist))
			continue;
		near = !(found[i].dist >= search->limit);
		search->discarded[search->ndiscarded] = found[i];
		search->ndiscarded += !near;
		found[nnear] = found[i];
		nnear += near;
	}
	if (nnear == 0)
		return;
	if (unlikely(search->options.detour_diameter > 0))
		graph_thin_clusters(search->detector, search, found, nnear);
	candidates = search->candidates;
	/* prefetch the links of the new candidates, because one of them may be expanded next */
	for (int i = 0; i < nnear; i++)
		search->store->fetch_links(search->store, found[i].node, search->layer);
	/* an insertion sort, because usually only a few nodes are near enough */
	for (int i = 1; i < nnear; i++)
	{
		Candidate next = found[i];
		int at = i;

		for (; at > 0 && found[at - 1].dist > next.dist; at--)
			found[at] = found[at - 1];
		found[at] = next;
	}
	for (int i = 0; i < nnear; i++)
		rank[i] = candidates_within(candidates, end, found[i].dist);
	/* merge from the end, so that each candidate of the candidate list moves only once */
	for (int i = nnear - 1; i >= 0; i--)
	{
		const Candidate *candidate = &found[i];

		memmove(&candidates[rank[i] + i + 1], &candidates[rank[i]],
				(end - rank[i]) * sizeof(Candidate));
		candidates[rank[i] + i] = *candidate;
		search->nlive += !(candidate->flags & CANDIDATE_DEAD);
		end = rank[i];
	}
	search->ncandidates += nnear;
	search->cursor = Min(search->cursor, end);
	search_trim(search);
}

/* Moves those of n nodes that the search has not met to the front, and returns their number. */
static inline int
search_keep_new(GraphSearch *search, NodeId *nodes, int n)
{
	n = visited_add_new(&search->visited, nodes, n);
	search->nvisited += n;
	return n;
}

/*
 * Expands the nearest candidate that has new neighbors: copies those neighbors to `neighbors`.
 * Returns their number; 0 if the whole candidate list is expanded.
 */
static inline int
search_expand(GraphSearch *search, NodeId *neighbors)
{
	GraphStore *store = search->store;
	int n = 0;

	while (n == 0 && search->cursor < search->ncandidates)
	{
		Candidate *candidate = &search->candidates[search->cursor++];

		if (candidate->flags & CANDIDATE_EXPANDED)
			continue;
		candidate->flags |= CANDIDATE_EXPANDED;
		n = store->neighbors(store, candidate->node, search->layer, candidate->generation,
							 neighbors);
		n = search_keep_new(search, neighbors, n);
	}
	return n;
}

/*
 * Returns true if new neighbors enter the frontier. The upper layers are small enough to stay in
 * memory. Among near-duplicates, 1-bit codes exclude no node, and a detour has to reach far ones.
 */
static inline bool
search_has_frontier(const GraphSearch *search)
{
	return search->store->estimate != NULL && search->layer == 0 && !search->by_vectors &&
		   search->options.detour_diameter == 0;
}

/*
 * Expands the nearest candidates, and adds their new neighbors to the frontier. Then moves the
 * nearest nodes of the frontier that are worth a visit to `batch`. Returns their number; 0 if the
 * whole candidate list is expanded, and no node is worth a visit.
 */
static int
search_advance_frontier(GraphSearch *search, NodeId *batch)
{
	GraphStore *store = search->store;
	int wanted = search->options.wanted;
	FrontierLimits limits = {
		search->limit, search->nlive >= wanted ? search_rank_dist(search, wanted) : search->limit};
	int nbatch;

	do
	{
		int n = 0;

		for (int i = 0; i < FRONTIER_BATCH && n + GRAPH_MAX_LINKS <= ONE_BIT_QUEUE; i++)
		{
			NodeId neighbors[GRAPH_MAX_LINKS];
			int nnew = search_expand(search, neighbors);

			store->fetch_one_bit(store, neighbors, nnew);
			n += nnew;
		}
		(void) store->estimate(store, search->query.by_code,
							   frontier_reserve(&search->frontier, n));
		frontier_added(&search->frontier, n, limits);
		nbatch = frontier_take(&search->frontier, limits, FRONTIER_BATCH, batch);
	} while (nbatch == 0 && search->cursor < search->ncandidates);
	return nbatch;
}

/*
 * Writes the next nodes to visit to `batch`, and starts to prefetch them. Returns their number; 0
 * if the search is complete or visit_limit is reached.
 */
static int
search_next_batch(GraphSearch *search, NodeId *batch)
{
	int64 limit = search->options.visit_limit;
	int nbatch;

	search->limited = limit > 0 && search->visited.count >= limit;
	if (search->limited)
		return 0;
	nbatch = search_has_frontier(search) ? search_advance_frontier(search, batch)
										 : search_expand(search, batch);
	search->store->fetch(search->store, batch, nbatch);
	return nbatch;
}

/* Returns true if the candidate list has a live node at exactly SearchOptions.goal. */
static bool
search_has_goal(const GraphSearch *search)
{
	float goal = search->options.goal;
	int n;

	if (likely(!search->options.has_goal) || search->by_vectors)
		return false;
	n = candidates_within(search->candidates, search->ncandidates, goal);
	return n > 0 && search->candidates[n - 1].dist == goal &&
		   !(search->candidates[n - 1].flags & CANDIDATE_DEAD);
}

/*
 * Expands candidates, nearest first, until the whole candidate list is expanded or visit_limit is
 * reached. While a batch is being prefetched, the next one is already chosen. So a candidate may be
 * expanded that the pending batch would have displaced, but nearly always it would have been
 * expanded anyway.
 */
static void
search_run(GraphSearch *search)
{
	NodeId *batch = search->batches[0];
	NodeId *ahead = search->batches[1];
	int nbatch = search_next_batch(search, batch);

	while (nbatch > 0)
	{
		NodeId *done = batch;
		int nahead = search_next_batch(search, ahead);

		search_visit_batch(search, batch, nbatch);
		CHECK_FOR_INTERRUPTS();
		if (search_has_goal(search))
		{
			search->limited = true;
			return;
		}
		if (nahead == 0)
			nahead = search_next_batch(search, ahead);
		batch = ahead;
		nbatch = nahead;
		ahead = done;
	}
}

/* Returns true if a search by codes has run to its end, and could be repeated by vectors. */
static bool
search_can_use_vectors(const GraphSearch *search)
{
	return !search->by_vectors && search->query.by_vector != NULL && search->ncandidates > 0 &&
		   !search->limited;
}

/*
 * Returns true if the layer has to be searched again by vectors: the median candidate is within the
 * quantization error of the query, so the order of the nearer half means nothing.
 */
static bool
search_needs_vectors(const GraphSearch *search)
{
	GraphStore *store = search->store;
	NodeId middle;
	const void *code;

	if (!search_can_use_vectors(search))
		return false;
	middle = search->candidates[(search->ncandidates - 1) / 2].node;
	store->codes(store, search->layer, &middle, 1, NODE_CODE, &code);
	return code != NULL && code_closeness(search->query.by_code, code).is_within_error;
}

/* Sets the parameters for a layer, and forgets all nodes but those in search->visited. */
static void
search_begin(GraphSearch *search, int layer, int ef, SearchOptions options)
{
	search->layer = layer;
	search->ef = options.bound.rank > 0 ? options.bound.most : ef;
	search->options = options;
	search->ncandidates = search->nlive = search->cursor = search->ndiscarded = 0;
	frontier_reset(&search->frontier);
	search->limit = NAN;
	search->limited = false;
}

/*
 * Finds the ef nearest nodes of a layer, or those within options.bound, from search->entries. If
 * the codes are too imprecise to order the candidates, sets search->by_vectors and starts again.
 */
static void
search_layer(GraphSearch *search, int layer, int ef, SearchOptions options)
{
	GraphStore *store = search->store;
	NodeId *batch = search->batches[0];
	/*
	 * Cap for the visited set's initial size: the number of nodes in the index. That estimate may
	 * be outdated, so also allow a quarter of what the set has allocated already.
	 */
	double most = Max(store->size, search->visited.allocated / 4);
	double expected = Min((ef + EXPANDED_ON_THE_WAY) * 1.5 * store->m, most);
	int n;

	for (;;)
	{
		search_begin(search, layer, ef, options);
		visited_reset_below(&search->visited, (uint32) expected, store->end);
		memcpy(batch, search->entries, search->nentries * sizeof(NodeId));
		n = search_keep_new(search, batch, search->nentries);
		store->fetch(store, batch, n);
		search_visit_batch(search, batch, n);
		search->nearest_entry = search->nlive > 0 ? search_rank_dist(search, 1) : INFINITY;
		search_run(search);
		if (!search_needs_vectors(search))
			return;
		search->by_vectors = true;
	}
}

/*
 * Sets search->entries to the nodes that the nearest `breadth` candidates have one layer down. If
 * all nodes found are dead, they may have no links to live ones. Then the entry point's element,
 * which is live, is added.
 */
static void
search_step_down(GraphSearch *search, int breadth)
{
	GraphStore *store = search->store;
	int top;

	search->nentries = 0;
	for (int i = 0; i < breadth && i < search->ncandidates; i++)
	{
		NodeId below = store->down(store, search->candidates[i].node, search->layer);

		search->entries[search->nentries] = below;
		search->nentries += below != NODE_NONE;
	}
	if (search->nlive == 0)
	{
		NodeId node = store->entry(store, &top);

		for (; node != NODE_NONE && top >= search->layer; top--)
			node = store->down(store, node, top);
		search->entries[search->nentries] = node;
		search->nentries += node != NODE_NONE;
	}
}

/* Returns the number of nodes to keep on an upper layer of a descent; see MIN_BREADTH. */
static int
search_breadth(const GraphSearch *search, int layer, int ef)
{
	int breadth = ef / (search->store->metric->fill ? EF_PER_BREADTH / 2 : EF_PER_BREADTH);

	return layer > 1 ? 1 : Max(MIN_BREADTH, Min(breadth, GRAPH_MAX_BREADTH));
}

/*
 * Descends from the entry point to a layer, and searches it. With `by_vectors`, uses exact
 * distances from the start. Does nothing about near-duplicate clusters that trap the search.
 */
static void
search_descend(GraphSearch *search, const GraphQuery *query, int layer, int ef,
			   const SearchOptions *options, bool by_vectors)
{
	SearchOptions upper = *options;

	Assert(ef > 0 && layer >= 0 && options->wanted > 0);
	upper.bound.rank = 0;
	upper.has_goal = false;
	search->query = *query;
	search->by_vectors = by_vectors;
	search->entries[0] = search->store->entry(search->store, &search->top);
	search->nentries = search->top >= layer;
	for (int above = search->top; above > layer && search->nentries > 0; above--)
	{
		int breadth = options->detour_diameter > 0 ? ef : search_breadth(search, above, ef);

		search_layer(search, above, breadth, upper);
		search_step_down(search, breadth);
	}
	search_layer(search, layer, ef, *options);
}

/* Makes a detour; see the README. Its result is in search->detour. */
static void
search_detour(GraphSearch *search, float diameter)
{
	GraphQuery query = {search->query.by_code, NULL, search->query.length};
	SearchOptions options = {.wanted = GRAPH_DETOUR_EF,
							 .visit_limit = search->options.visit_limit,
							 .detour_diameter = diameter};
	GraphSearch *detour;

	if (search->detour == NULL)
		search->detour = search_create_for(search, false);
	detour = search->detour;
	detour->nvisited = 0;
	search_descend(detour, &query, search->layer, GRAPH_DETOUR_EF, &options, false);
	search->nvisited += detour->nvisited;
	search->nearest_entry = Min(search->nearest_entry, detour->nearest_entry);
}

/* Continues the search from the nodes that its detour has found. */
static void
search_follow_detour(GraphSearch *search)
{
	const GraphSearch *detour = search->detour;
	NodeId *batch = search->batches[0];
	int n;

	for (int i = 0; i < detour->ncandidates; i++)
		batch[i] = detour->candidates[i].node;
	n = search_keep_new(search, batch, detour->ncandidates);
	search->store->fetch(search->store, batch, n);
	search_visit_batch(search, batch, n);
	search_run(search);
}

/* Corrects the result of a descent if a near-duplicate cluster fills the candidate list. */
static void
search_resolve_cluster(GraphSearch *search, int ef)
{
	ClusterEffects effects = graph_detect_cluster(search->detector, search);
	bool has_detour = effects.detour_diameter > 0;

	if (has_detour)
	{
		search_detour(search, effects.detour_diameter);
		search_follow_detour(search);
		effects = graph_detect_cluster(search->detector, search);
	}
	if (effects.unordered && search_can_use_vectors(search))
	{
		float nearest_entry = search->nearest_entry;

		search->nentries = Min(search->ncandidates, GRAPH_MAX_BREADTH);
		for (int i = 0; i < search->nentries; i++)
			search->entries[i] = search->candidates[i].node;
		search->by_vectors = true;
		search_layer(search, search->layer, ef, search->options);
		search->nearest_entry = nearest_entry;
		/* the cluster's codes share their error, so it may be farther away than it seemed */
		if (has_detour)
			search_follow_detour(search);
	}
}

bool
graph_search(GraphSearch *search, const GraphQuery *query, int layer, int ef,
			 const SearchOptions *options)
{
	search_descend(search, query, layer, ef, options, false);
	/* a search turns to vectors only among nodes that nearly equal the query, so none is nearer */
	if (!search->limited && !search->by_vectors)
		search_resolve_cluster(search, ef);
	return search->nentries > 0;
}

int
graph_search_runners_up(GraphSearch *search, int n)
{
	n = Min(n, search->ndiscarded);
	candidates_select(search->discarded, search->ndiscarded, n);
	candidates_sort(search->discarded, n);
	return n;
}

/* Moves the nearest discarded candidates to the candidate list until it has ef live nodes. */
static void
search_refill(GraphSearch *search)
{
	while (search->nlive < search->ef && search->ndiscarded > 0)
	{
		int n = graph_search_runners_up(search, search->ef - search->nlive);

		search_reserve(search, n);
		Assert(search->ncandidates == 0 ||
			   search->candidates[search->ncandidates - 1].dist <= search->discarded[0].dist);
		for (int i = 0; i < n; i++)
			search->nlive += !(search->discarded[i].flags & CANDIDATE_DEAD);
		memcpy(&search->candidates[search->ncandidates], search->discarded, n * sizeof(Candidate));
		search->ncandidates += n;
		search->ndiscarded -= n;
		memmove(search->discarded, search->discarded + n, search->ndiscarded * sizeof(Candidate));
	}
	search_trim(search);
}

void
graph_search_extend(GraphSearch *search, int ef)
{
	Assert(search->keep);
	/* live nodes that are in the candidate list stay there, even if they are more than ef */
	search->ef = Max(ef, search->nlive);
	search->options.bound.rank = 0;
	search_refill(search);
}

void
graph_search_continue(GraphSearch *search, int ef, int wanted)
{
	graph_search_extend(search, ef);
	search->options.wanted = wanted;
	search->cursor = 0;
	/* if several graphs were searched, only the earlier ones may have used the frontier */
	if (search_has_frontier(search))
		frontier_reconsider(&search->frontier);
	else
		graph_search_visit_frontier(search);
	search_run(search);
}

void
graph_search_next(GraphSearch *search, int ef, int wanted)
{
	search->ncandidates = search->nlive = 0;
	graph_search_continue(search, ef, wanted);
}

void
graph_search_visit_frontier(GraphSearch *search)
{
	FrontierLimits all = {NAN, NAN};
	NodeId *batch = search->batches[0];
	int n;

	Assert(search->keep);
	frontier_reconsider(&search->frontier);
	while ((n = frontier_take(&search->frontier, all, GRAPH_MAX_LINKS, batch)) > 0)
	{
		CHECK_FOR_INTERRUPTS();
		search->store->fetch(search->store, batch, n);
		search_visit_batch(search, batch, n);
	}
}

/* Adds n nodes to the discarded ones. */
static void
search_discard(GraphSearch *search, const Candidate *nodes, int n)
{
	search->ndiscarded += n;
	search_reserve(search, 0);
	memcpy(&search->discarded[search->ndiscarded - n], nodes, n * sizeof(Candidate));
}

void
graph_search_several(GraphSearch *search, const GraphQuery *query, int ef,
					 const SearchOptions *options, int n, void (*use_graph)(void *arg, int number),
					 void *arg)
{
	/* no node of the frontier is worth a visit before the search is continued */
	FrontierLimits none = {-INFINITY, -INFINITY};
	GraphSearch *part;

	Assert(search->keep && n > 0);
	if (search->part == NULL)
		search->part = search_create_for(search, true);
	part = search->part;
	part->nvisited = 0;
	search->query = *query;
	search_begin(search, 0, ef, *options);
	for (int i = 0; i < n; i++)
	{
		use_graph(arg, i);
		if (search->ndiscarded == 0)
			(void) graph_search(part, query, 0, ef, options);
		else
		{
			/* once a graph has needed vectors, all later ones use them, and may still be trapped */
			search_descend(part, query, 0, ef, options, part->by_vectors);
			if (!part->limited)
				search_resolve_cluster(part, ef);
		}
		search_discard(search, part->discarded, part->ndiscarded);
		search_discard(search, part->candidates, part->ncandidates);
		memcpy(frontier_reserve(&search->frontier, part->frontier.n), part->frontier.nodes,
			   part->frontier.n * sizeof(Candidate));
		frontier_added(&search->frontier, part->frontier.n, none);
		search->limited |= part->limited;
	}
	search->by_vectors = part->by_vectors;
	search->nvisited += part->nvisited;
	visited_reset(&search->visited, search->ndiscarded + search->frontier.n);
	for (int i = 0; i < search->ndiscarded; i++)
		visited_add(&search->visited, search->discarded[i].node);
	for (int i = 0; i < search->frontier.n; i++)
		visited_add(&search->visited, search->frontier.nodes[i].node);
	search_refill(search);
	search->cursor = search->ncandidates;
}

void
graph_search_drop(GraphSearch *search, NodeId node)
{
	int n = 0;

	for (int i = 0; i < search->ncandidates; i++)
		if (!(search->candidates[i].flags & CANDIDATE_DEAD) && search->candidates[i].node != node)
			search->candidates[n++] = search->candidates[i];
	search->ncandidates = search->nlive = n;
}

void
graph_search_add(GraphSearch *search, NodeId *nodes, int n)
{
	search->store->fetch(search->store, nodes, n);
	search->nvisited += n;
	n = search_visit(search, nodes, n);
	search_reserve(search, n);
	for (int i = 0; i < n; i++)
		if (!(search->found[i].flags & CANDIDATE_DEAD))
			search->candidates[search->ncandidates++] = search->found[i];
	candidates_sort(search->candidates, search->ncandidates);
}
