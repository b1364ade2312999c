/*
 * hnsw_scan.c: searches the graph of an hnsw index, in steps.
 *
 * The first step looks for 10 rows, the second for the LIMIT, the next ones for 20, 50, 100 and so
 * on. Each continues the search of the previous one. If a filter drops rows, a step looks for more
 * rows and uses a wider search (search_width()).
 *
 * Conditions on included columns are tested during the search: nodes that fail them are passed
 * through, but do not count as found.
 *
 * An index with key columns has a graph for each key. These graphs are searched one after the
 * other, and the results are merged.
 *
 * Locks: none.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "quantize/metric.h"
#include "quantize/width.h"
#include "distance/distance.h"
#include "scan/scan.h"
#include "scan/strategy.h"

/* Maximum number of candidates in the pool.  A wider search empties the pool and refills it. */
#define MAX_POOL 2000
/* Fraction of the pool, nearest first, in which the search has missed hardly any candidate. */
#define COMPLETE_FRACTION 0.7
/* Fraction of its candidates that a search may return after it has refilled its pool. */
#define DEEP_FRACTION 0.85
/*
 * Maximum number of candidates beyond the pool that are queued.  Their exact distance may be less
 * than that of some in the pool, because codes are approximate.
 */
#define MAX_RUNNERS_UP 256

/*
 * Relative tolerance of the limit by distance. Integer distances are often exactly at the limit,
 * and rounding must not exclude them.
 */
#define SLACK 1e-5f

typedef struct GraphSource
{
	CandidateSource source; /* first: CandidateSource is cast to GraphSource */
	GraphSearch *search;
	uint64 nbefore; /* candidates that left the pool when it was emptied */
} GraphSource;

/*
 * Returns the fraction of the nodes near the query that pass the quals. Looks at
 * the nearest nodes until `wanted` of them pass.
 */
static double
quals_selectivity(const HnswScan *so, const GraphSearch *search, double wanted)
{
	int nlive = 0;

	if (search->npool == 0)
		return scan_first_selectivity(so);
	for (int i = 0; i < search->npool; i++)
	{
		nlive += !(search->pool[i].flags & CANDIDATE_BRIDGE);
		if (nlive >= wanted)
			return wanted / (i + 1);
	}
	return (nlive + 1.0) / (search->npool + 1);
}

/*
 * Returns the width of the next search: the number of candidates to find, including those found
 * before, that pass the quals.
 */
static double
next_width(const HnswScan *so, const GraphSearch *search, const SearchAim *aim)
{
	double tested = so->quals != NULL ? quals_selectivity(so, search, aim->wanted) : 1;
	double width = scan_width(so, aim->wanted, aim->selectivity * tested);

	if (so->quals != NULL)
		/* of the nodes that the pool still lacks, only this fraction counts */
		width = search->nlive + ceil(Max(width - search->npool, 0) * tested);
	return width;
}

/*
 * Returns the limit by distance for a search of this width: the search may stop before it has found
 * `width` candidates if the others are much farther than the `rank`-th nearest one. On average it
 * then expands `width` nodes. bound.rank is 0 if there is no limit, for example because
 * hnswc.adaptive_search is off, or the index has no measured reach.
 */
static GraphBound
bound_for(const HnswScan *so, int width, int rank)
{
	const GraphReach *reach = &so->state->reach;
	const MetricProperties *metric = code_metric(so->state->shape.spec.metric);
	float octave = log2f((float) width / rank);
	int at = Min((int) Max(octave, 0.0f), GRAPH_REACH_OCTAVES - 1);
	float below = at > 0 ? reach->octaves[at - 1] : 0;
	GraphBound bound = {0};

	if (!so->settings.adaptive_search || so->settings.iterative_scan == ITERATIVE_SCAN_OFF)
		return bound;
	if (metric->is_product)
		bound.base =
			-reach->norm * (float) distance_length(so->query.vector, so->state->shape.spec.dims);
	bound.reach = (1 + SLACK) * exp2f(below + (octave - at) * (reach->octaves[at] - below));
	/* the values come from a page of the index, which may be corrupted */
	if (octave > 0 && reach->octaves[0] > 0 && bound.reach >= 1)
		bound.rank = rank;
	/* binary distances are integers, so most rows may have the next greater distance */
	if (metric->is_binary)
		bound.least = width;
	return bound;
}

/*
 * Returns true if a node that is visited may have a row that passes the quals.  If its duplicates
 * have other included columns than the node, they are tested later.
 */
static bool
row_passes_quals(const NodeRow *row, void *arg)
{
	const HnswScan *so = arg;

	if (row->duplicates != NODE_NONE && !row->uniform)
		return true;
	return (row->duplicates != NODE_NONE || ItemPointerIsValid(&row->heap_tid)) &&
		   included_quals_pass(so->quals, row->included);
}

/* Makes the first search of a scan.  Several keys are searched as if they had one graph. */
static void
begin_search(HnswScan *so, GraphSearch *search, const SearchAim *aim)
{
	double limit = Min(so->settings.max_scan_tuples, scan_memory(so) / GRAPH_BYTES_PER_VISITED);
	bool limited = false;
	GraphQuery query = {so->query.by_code,
						so->pages->store.vector_quantizer != NULL ? so->query.by_vector : NULL};
	int width;
	GraphBound bound;

	if (so->quals != NULL && so->settings.max_scan_tuples == INT_MAX)
		/* beyond this, reading all elements of the index is cheaper */
		limit = Min(limit, Max(so->keys.rows, so->state->tuples) * COST_OF_LISTED_ROW);
	search->visit_limit = (int64) Max(limit, so->settings.ef_search);
	so->pages->wanted = so->quals != NULL ? row_passes_quals : NULL;
	so->pages->wanted_arg = so;
	search->npool = search->nlive = 0;
	so->counters.ef = width = (int) Min(next_width(so, search, aim), MAX_POOL);
	bound = bound_for(so, width, (int) aim->rank);
	for (int i = 0; i < so->keys.n; i++)
	{
		so->pages->key = so->keys.graphs[i].key;
		(void) graph_search(search, &query, 0, width, &bound);
		limited |= search->limited;
		if (so->keys.n > 1)
			graph_search_set_aside(search);
	}
	if (so->keys.n > 1)
		graph_search_unite(search);
	search->limited = limited;
}

/* Returns true if a search can be continued: it reached no limit and has more candidates. */
static bool
can_continue(const GraphSearch *search)
{
	return !search->limited && search->ndiscarded > 0;
}

/* Searches for the next `width` candidates. The present ones have been queued. */
static void
refill_pool(GraphSource *graph, int width)
{
	graph->nbefore += graph->search->nlive;
	graph->search->npool = graph->search->nlive = 0;
	graph_search_continue(graph->search, width);
}

/* Continues a search for more results. */
static void
continue_search(HnswScan *so, GraphSource *graph, const SearchAim *aim)
{
	if (graph->nbefore > 0 || aim->rank > MAX_POOL)
		refill_pool(graph, MAX_POOL);
	else
		graph_search_continue(graph->search,
							  (int) Min(next_width(so, graph->search, aim), MAX_POOL));
	so->counters.ef = graph->search->ef;
}

/*
 * Returns how many of the discarded candidates are needed in addition to the pool, because codes
 * only estimate distances.  Negative if the pool has more than enough.  `target` is the number of
 * rows to be returned.
 */
static int
count_beyond(const HnswScan *so, const GraphSearch *search, uint64 target)
{
	int bits = so->state->shape.spec.bits;

	if (so->type->sketch_dims > 0)
		return 64 + search->ef;
	if (so->state->vector_quantizer == NULL)
		return 0;
	/* with coarse codes, near rows may be beyond the pool even if few are returned */
	if (bits < CODE_FINE_BITS)
		return code_widths[bits].runners_up + search->ef / 8;
	return (int) Min(target, search->npool) - search->npool + code_widths[bits].runners_up;
}

/*
 * Queues the candidates of the pool, and the nearest of the discarded ones that are needed, except
 * those that have been queued before.
 */
static void
queue_found(HnswScan *so, GraphSearch *search, uint64 target)
{
	int beyond = count_beyond(so, search, target);
	Candidate *out;
	int n = 0;

	beyond = beyond > 0 ? graph_search_runners_up(search, Min(beyond, MAX_RUNNERS_UP)) : 0;
	out = queue_reserve(so, search->npool + beyond);
	for (int i = 0; i < search->npool + beyond; i++)
	{
		Candidate *candidate =
			i < search->npool ? &search->pool[i] : &search->discarded[i - search->npool];

		if (candidate->flags & (CANDIDATE_BRIDGE | CANDIDATE_TAKEN))
			continue;
		out[n++] = *candidate;
		candidate->flags |= CANDIDATE_TAKEN;
	}
	queue_added(so, n);
}

static bool
graph_advance(CandidateSource *source, HnswScan *so)
{
	GraphSource *graph = (GraphSource *) source;
	GraphSearch *search = graph->search;
	SearchAim aim = so->settings.iterative_scan == ITERATIVE_SCAN_OFF
						? (SearchAim){EXPECTED_LIMIT, EXPECTED_LIMIT, 1}
						: scan_next_aim(so, source, false);
	int64 visited = search->nvisited;
	double missing;

	Assert(so->query.given && so->keys.n > 0 && aim.rank >= 1);
	if (!source->started)
	{
		graph->nbefore = 0;
		begin_search(so, search, &aim);
	}
	else if (can_continue(search))
		continue_search(so, graph, &aim);
	else
		return false;
	/* widen if fewer nodes near the query passed the quals than expected */
	if (so->quals != NULL && can_continue(search) && next_width(so, search, &aim) > search->nlive)
		continue_search(so, graph, &aim);
	/*
	 * With a filter, a search may have to be wider than the pool. But when it has cost as much as
	 * reading all elements of the index, that is the better way.
	 */
	while (aim.selectivity < 1 && so->quals == NULL && can_continue(search) &&
		   so->counters.nodes + search->nvisited - visited < so->keys.rows * COST_OF_LISTED_ROW &&
		   (missing = next_width(so, search, &aim) - (double) graph->nbefore - MAX_POOL) > 0)
	{
		queue_found(so, search, (uint64) aim.rank);
		refill_pool(graph, (int) Min(ceil(missing), MAX_POOL));
	}
	so->counters.rounds++;
	so->counters.nodes += search->nvisited - visited;
	/* if it reached its limit because hardly any row passes the quals, all elements are read */
	if (search->limited && so->quals != NULL && so->counters.nodes < so->settings.max_scan_tuples)
		return false;
	source->target = (uint64) aim.rank;
	if (so->settings.iterative_scan == ITERATIVE_SCAN_OFF)
		source->target = so->settings.ef_search;
	else if (aim.selectivity == 1 && graph->nbefore > 0)
		source->target = (uint64) ((graph->nbefore + search->nlive) * DEEP_FRACTION);
	else if (aim.selectivity == 1)
		source->target = Max(source->target, (uint64) (search->nlive * COMPLETE_FRACTION));
	queue_found(so, search, source->target);
	return true;
}

static void
graph_kill_row(HnswScan *so, RowPlace place, const DeadRow *row)
{
	if (place.node != NODE_NONE)
		node_kill_row(&so->pages->reader, place.node, place.kind, row);
}

static double
graph_first_cost(const HnswScan *so, double wanted, double selectivity)
{
	return search_cost(so->state->shape.m, scan_width(so, wanted, selectivity), so->keys.rows);
}

static void
graph_create_sources(HnswScan *so)
{
	Relation index = so->desc->indexRelation;
	GraphSource *graph = palloc0(sizeof(GraphSource));

	so->pages = page_store_open(index, so->state, true);
	so->query.code_memory = cacheline_alloc(code_query_size(so->state->quantizer));
	so->keys.columns = key_columns_open(index, so->state);
	graph->source.advance = graph_advance;
	graph->source.first_cost = graph_first_cost;
	graph->source.node_cost = 1;
	graph->source.kill_row = graph_kill_row;
	graph->search = graph_search_create(&so->pages->store, true);
	so->search = &graph->source;
	so->rows = row_source_create(so);
	so->sweep = sweep_source_create(so);
}

/* Prepares the query for the codes, and finds the graphs of the keys that the scan asks for. */
static void
graph_start(HnswScan *so)
{
	ScanQuery *query = &so->query;

	reader_init(&so->pages->reader, so->desc->indexRelation, so->state);
	so->pages->wanted = NULL;
	if (query->given)
		query->by_code = quantizer_query(so->state->quantizer, query->code_memory, query->vector,
										 query->scratch);
	if (so->state->vector_quantizer == NULL)
		query->by_vector = query->by_code;
	if (so->keys.columns == NULL)
		return;
	so->keys.n = key_columns_find(so->keys.columns, &so->pages->reader, so->desc->keyData,
								  so->desc->numberOfKeys, &so->keys.graphs);
	so->keys.rows = 0;
	for (int i = 0; i < so->keys.n; i++)
		so->keys.rows += so->keys.graphs[i].count;
	so->keys.rows = Max(so->keys.rows, 1);
}

/* With conditions on included columns, reading all elements may be cheaper than a search. */
static double
graph_planned_cost(const ScanSettings *settings, double rows, double selectivity)
{
	double passing = Max(selectivity, 1 / rows);
	double width = search_width(settings->ef_search, EXPECTED_LIMIT, passing, passing);
	double cost = search_cost(settings->m, width, rows);

	return selectivity == 1 ? cost : Min(cost, rows * COST_OF_LISTED_ROW);
}

const ScanMethods graph_scan_methods = {
	.name = "graph",
	.create = graph_create_sources,
	.start = graph_start,
	.planned_cost = graph_planned_cost,
	.rejected_cost = COST_PER_CANDIDATE,
};
