/*
 * hnsw_scan.c: searches the graph of an hnsw index, in steps.
 *
 * The first step looks for 10 rows, the second for the LIMIT, the next ones for 20, 50, 100 and so
 * on. Each continues the search of the previous one. If a filter drops rows, a step looks for more
 * rows and uses a larger ef_search (search_beam_width()).
 *
 * An index with key columns has a graph for each key. These graphs are searched one after the
 * other, and the results are merged.
 *
 * Locks: none.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_options.h"
#include "hnsw/hnsw_scan.h"
#include "quantize/metric.h"
#include "quantize/bits.h"
#include "distance/distance.h"

/*
 * Fraction of the candidate list, nearest first, in which the search has missed hardly any
 * candidate.
 */
#define COMPLETE_FRACTION 0.7
/* Fraction of its candidates that a search may return after it has refilled its candidate list. */
#define DEEP_FRACTION 0.85
/*
 * Maximum number of candidates beyond the candidate list that are queued. Their exact distance may
 * be less than the distance of some in the list, because codes are approximate.
 */
#define MAX_RUNNERS_UP 256

/*
 * Relative tolerance of the early-termination limit. Integer distances are often exactly at the
 * limit, and rounding must not exclude them.
 */
#define SLACK 1e-5f
/*
 * A search keeps at least ef_search / LEAST_DIVISOR candidates, at any distance. So a larger
 * ef_search finds more, even if the early-termination ratio was measured on other rows.
 */
#define LEAST_DIVISOR 2
/*
 * Early-termination ratios of hard sets, for squared distances. Embeddings of text have 0.06 to
 * 0.09 for each octave, and easy sets up to 0.17.
 */
static const TerminationStats hard_set = {{0.07f, 0.14f, 0.21f}};

/* Returns log2 of the ratio with which searches expand `beam_width` nodes on average. */
static float
log_ratio(const TerminationStats *termination, double beam_width, int rank)
{
	float octave = log2f((float) beam_width / rank);
	int at = Min((int) Max(octave, 0.0f), TERMINATION_OCTAVES - 1);
	float below = at > 0 ? termination->octaves[at - 1] : 0;

	return below + (octave - at) * (termination->octaves[at] - below);
}

/*
 * Like log_ratio(), for the default ef_search, which is `base` plus a reserve. The reserve is meant
 * for hard sets, so it raises the ratio of the base only up to theirs. That saves easy sets a third
 * of their time. The ratio of hard sets also applies until VACUUM has measured a graph that inserts
 * have filled. That raises the recall of short queries to e5-384 from 0.95 to 0.98.
 */
static float
default_log_ratio(const TerminationStats *measured, int beam_width, int base, int rank)
{
	float hard = log_ratio(&hard_set, beam_width, rank);

	if (measured->octaves[0] == 0)
		return hard;
	return Max(Min(hard, log_ratio(measured, beam_width, rank)), log_ratio(measured, base, rank));
}

/*
 * Returns the early-termination bound for a search: the search may stop before it has found
 * `beam_width` candidates if the others are much farther than the aim->rank-th nearest one. On
 * average it then expands `beam_width` nodes. bound.rank is 0 if there is no bound, for example
 * because hnswc.adaptive_search is off, or the index has no measured early-termination ratio.
 */
static GraphBound
bound_for(const VectorScan *so, const GraphQuery *query, int beam_width, const SearchAim *aim)
{
	const TerminationStats *termination = &so->state->termination;
	const MetricProperties *metric = code_metric(so->state->params.spec.metric);
	const GraphSettings *settings = graph_own_settings(&so->settings);
	bool is_measured = termination->octaves[0] != 0;
	int rank = (int) aim->rank;
	int reserve = so->settings.beam_width - graph_base_ef_search(so->nrows);
	int base = Max(beam_width - reserve, rank);
	GraphBound bound = {.most = GRAPH_MAX_EF_FACTOR * beam_width};
	float log2_ratio = log_ratio(termination, beam_width, rank);

	if (!settings->adaptive_search || so->settings.iterative_scan == ITERATIVE_SCAN_OFF)
		return bound;
	/* binary distances are integers, so most rows may have the next greater distance */
	bound.least = metric->is_binary ? beam_width : beam_width / LEAST_DIVISOR;
	if (metric->is_squared && !settings->ef_search_is_set)
	{
		log2_ratio = default_log_ratio(termination, beam_width, base, rank);
		/* an assumed ratio may be far too low */
		if (!is_measured)
			bound.least = Max(bound.least, base);
	}
	else if (metric->is_squared && !is_measured && graph_source(so)->default_ef_search > 0)
	{
		/* keep `beam_width` candidates, and those that the assumed ratio gives a default search */
		int by_default =
			(int) Min(scan_default_beam_width(so, aim->wanted, aim->selectivity), beam_width);

		log2_ratio = log_ratio(&hard_set, by_default, rank);
		bound.least = beam_width;
		bound.most = Max(beam_width, GRAPH_MAX_EF_FACTOR * by_default);
	}
	if (metric->is_product)
		bound.base = -termination->norm * query->length;
	bound.ratio = (1 + SLACK) * exp2f(log2_ratio);
	/* it is 0 if nothing was measured, and may be anything if the meta page is corrupted */
	if (beam_width > rank && log2_ratio > 0)
		bound.rank = rank;
	return bound;
}

/* Returns SearchOptions.wanted for the present step. */
static int
count_wanted(const VectorScan *so)
{
	return (int) Min(so->search->target, scan_max_candidates(so));
}

/* Turns the store of a GraphSource to one of the scan's graphs. */
static void
use_graph(void *arg, int number)
{
	GraphSource *graph = arg;

	graph->pages->key = graph->keys.graphs[number].key;
}

/* Makes the first search of a scan.  Several keys are searched as if they had one graph. */
static void
begin_search(VectorScan *so, GraphSearch *search, const SearchAim *aim)
{
	GraphSource *graph = graph_source(so);
	double limit = Min(so->settings.max_scan_tuples, scan_memory(so) / GRAPH_BYTES_PER_VISITED);
	GraphQuery query = {graph->by_code,
						graph->pages->store.vector_quantizer != NULL ? so->query.by_vector : NULL,
						(float) distance_length(so->query.vector, so->state->params.spec.dims)};
	int beam_width =
		(int) Min(scan_beam_width(so, aim->wanted, aim->selectivity), scan_max_candidates(so));
	SearchOptions options = {.wanted = count_wanted(so),
							 .bound = bound_for(so, &query, beam_width, aim),
							 .visit_limit = (int64) Max(limit, scan_min_visits(so))};

	so->counters.extent = beam_width;
	if (graph->keys.n > 1)
	{
		graph_search_several(search, &query, beam_width, &options, graph->keys.n, use_graph, graph);
		return;
	}
	use_graph(graph, 0);
	(void) graph_search(search, &query, 0, beam_width, &options);
}

/* Returns true if a search can be continued: it reached no limit and has more candidates. */
static bool
can_continue(const GraphSearch *search)
{
	return !search->limited && graph_search_has_more(search);
}

/* Searches for the next `beam_width` candidates. The present ones have been queued. */
static void
refill_candidates(VectorScan *so, GraphSource *graph, int beam_width)
{
	graph->nbefore += graph->search->nlive;
	graph_search_next(graph->search, beam_width, count_wanted(so));
}

/* Continues a search for more results. */
static void
continue_search(VectorScan *so, GraphSource *graph, const SearchAim *aim)
{
	SearchOptions *options = &graph->search->options;

	/* only the first step may exceed the user's limit */
	options->visit_limit = Min(options->visit_limit, so->settings.max_scan_tuples);
	if (graph->nbefore > 0 || aim->rank > scan_max_candidates(so))
		refill_candidates(so, graph, scan_max_candidates(so));
	else
		graph_search_continue(
			graph->search,
			(int) Min(scan_beam_width(so, aim->wanted, aim->selectivity), scan_max_candidates(so)),
			count_wanted(so));
	so->counters.extent = graph->search->ef;
}

/*
 * Returns how many of the discarded candidates are needed in addition to the candidate list,
 * because codes only estimate distances. Negative if the candidate list has more than enough.
 * `target` is the number of rows to be returned.
 */
static int
count_beyond(const VectorScan *so, const GraphSearch *search, const SearchAim *aim, uint64 target)
{
	int beyond;

	if (so->type->sketch_dims > 0)
		return 64 + search->ef;
	if (so->state->vector_quantizer == NULL)
		return 0;
	beyond = bits_properties[so->state->params.spec.bits].runners_up;
	/*
	 * Distances lie closer together at higher ranks, so the same error moves a row by more places.
	 * One more candidate for each row had the same recall as three, with a mean similarity of 0.94.
	 * The queue re-ranks only those that their error bounds cannot exclude.
	 */
	beyond +=
		(int) Min(scan_extra_rows(so, aim->wanted) / aim->selectivity, scan_max_candidates(so));
	/* nodes without a vector may have displaced nearer ones */
	for (int i = 0; i < search->ncandidates && search->by_vectors; i++)
		beyond += (search->candidates[i].flags & CANDIDATE_ESTIMATED) != 0;
	return beyond + (int) Min(target, search->ncandidates) - search->ncandidates;
}

/*
 * Queues the nodes of the candidate list, and the nearest of the discarded ones that are needed,
 * except those that have been queued before.
 */
static void
queue_found(VectorScan *so, GraphSearch *search, const SearchAim *aim, uint64 target)
{
	int beyond = count_beyond(so, search, aim, target);
	Candidate *out;
	int end;
	int n = 0;

	if (target == PG_UINT64_MAX)
	{
		graph_search_visit_frontier(search);
		beyond = search->ndiscarded;
	}
	else
		beyond = beyond > 0 ? graph_search_runners_up(search, Min(beyond, MAX_RUNNERS_UP)) : 0;
	end = search->ncandidates + (search->by_vectors ? search->ndiscarded : beyond);
	out = queue_reserve(&so->queue, end);
	for (int i = 0; i < end; i++)
	{
		Candidate *candidate = i < search->ncandidates
								   ? &search->candidates[i]
								   : &search->discarded[i - search->ncandidates];

		if (candidate->flags & (CANDIDATE_DEAD | CANDIDATE_TAKEN))
			continue;
		/* among near-duplicates, only its error bound can exclude a node without a vector */
		if (i >= search->ncandidates + beyond && !(candidate->flags & CANDIDATE_ESTIMATED))
			continue;
		out[n++] = *candidate;
		candidate->flags |= CANDIDATE_TAKEN;
	}
	queue_added(&so->queue, n);
}

/* Returns how many rows the scan may take after a step, before it has to search again. */
static uint64
count_complete(const VectorScan *so, const GraphSource *graph, const SearchAim *aim)
{
	const GraphSearch *search = graph->search;

	/* as with pgvector, all nodes that were visited before the limit can be returned */
	if (so->counters.entries >= so->settings.max_scan_tuples)
		return PG_UINT64_MAX;
	if (aim->selectivity == 1 && graph->nbefore > 0)
		return (uint64) ((graph->nbefore + search->nlive) * DEEP_FRACTION);
	/*
	 * A result is never replaced, so further rows of the LIMIT wait for the step meant for them. So
	 * do rows that may be in the frontier.
	 */
	if (aim->selectivity == 1 && search->frontier.n == 0 &&
		scan_extra_rows(so, aim->wanted) == scan_extra_rows(so, ALL_ROWS))
		return (uint64) Max(aim->rank, search->nlive * COMPLETE_FRACTION);
	return (uint64) aim->rank;
}

static bool
graph_advance(CandidateSource *source, VectorScan *so)
{
	GraphSource *graph = (GraphSource *) source;
	GraphSearch *search = graph->search;
	SearchAim aim = so->settings.iterative_scan == ITERATIVE_SCAN_OFF
						? (SearchAim){EXPECTED_LIMIT, EXPECTED_LIMIT, 1}
						: scan_next_aim(so, source, false);
	int64 visited = search->nvisited;
	double missing;

	Assert(so->query.given && graph->keys.n > 0 && aim.rank >= 1);
	source->target = so->settings.iterative_scan == ITERATIVE_SCAN_OFF
						 ? (uint64) so->settings.beam_width
						 : (uint64) aim.rank;
	if (!source->started)
	{
		graph->nbefore = 0;
		begin_search(so, search, &aim);
	}
	else if (can_continue(search))
	{
		/* a cursor passes through the nodes of rows that are newer than it */
		centroids_load(&graph->pages->reader);
		continue_search(so, graph, &aim);
	}
	else
		return false;
	/*
	 * With a filter, a search may need more candidates than the candidate list holds. But when it
	 * has cost as much as reading all elements of the index, that is the better way.
	 */
	while (aim.selectivity < 1 && can_continue(search) &&
		   so->counters.entries + search->nvisited - visited < so->nrows * COST_OF_LISTED_ROW &&
		   (missing = scan_beam_width(so, aim.wanted, aim.selectivity) - (double) graph->nbefore -
					  scan_max_candidates(so)) > 0)
	{
		queue_found(so, search, &aim, (uint64) aim.rank);
		refill_candidates(so, graph, (int) Min(ceil(missing), scan_max_candidates(so)));
	}
	so->counters.rounds++;
	so->counters.entries += search->nvisited - visited;
	if (so->settings.iterative_scan != ITERATIVE_SCAN_OFF)
		source->target = count_complete(so, graph, &aim);
	queue_found(so, search, &aim, source->target);
	return true;
}

static void
graph_kill_row(VectorScan *so, RowPlace place, const DeadRow *row)
{
	if (place.node != NODE_NONE)
		node_kill_row(&graph_source(so)->pages->reader, place.node,
					  place.is_duplicate ? PAGE_DUPLICATE : PAGE_ELEMENT, row);
}

/* The rows that pass a selective filter are often far away, which doubles the cost on average. */
static double
graph_first_cost(const VectorScan *so, double wanted, double selectivity)
{
	return (2 - selectivity) *
		   search_cost(so->state->params.m, scan_beam_width(so, wanted, selectivity), so->nrows);
}

static double
cost_of_full_scan(const VectorScan *so)
{
	const PageLayout *layout = &graph_state(so->state)->layout;
	/*
	 * the vectors' pages lie between those of the elements, so a full index scan reads them as well
	 */
	double pages = so->nrows * (layout->slot_size + usual_vector_size(layout)) / BLCKSZ;

	return so->nrows * COST_OF_LISTED_ROW + pages * COST_OF_TABLE_PAGE;
}

/* Returns the cost of looking up the rows of a TID set; INFINITY if memory is too small for it. */
static double
cost_of_lookups(const VectorScan *so, double rows)
{
	Size row_size = row_source_is_lazy(so) ? sizeof(float) : sizeof(Candidate);

	return rows * row_size <= scan_memory(so) ? rows * COST_OF_MAPPED_ROW : INFINITY;
}

static bool
graph_add_all(CandidateSource *source, VectorScan *so)
{
	GraphSource *graph = graph_source(so);

	if (!source->started)
	{
		graph->row_source = NULL;
		if (so->results.tid_set == NULL ||
			cost_of_lookups(so, (double) so->results.tid_set->nrows) > cost_of_full_scan(so))
		{
			full_scan_begin(&graph->full_scan, so);
			return full_scan_advance(&graph->full_scan, so);
		}
		graph->row_source = row_source_begin(so);
	}
	if (graph->row_source == NULL)
		return !so->query.given && full_scan_advance(&graph->full_scan, so);
	source->horizon = row_source_advance(graph->row_source, so);
	if (source->horizon == INFINITY)
		graph->row_source = NULL;
	return true;
}

static double
graph_cost_of_all(const VectorScan *so, double rows)
{
	double cost = fmin(cost_of_lookups(so, rows), cost_of_full_scan(so));

	/* sketches do not tell which rows are nearest, so all are read from the table */
	return so->type->sketch_dims > 0 ? cost + rows * COST_OF_FETCHED_ROW : cost;
}

static CandidateSource *
graph_create_source(VectorScan *so)
{
	Relation index = so->desc->indexRelation;
	const PageLayout *layout = &graph_state(so->state)->layout;
	GraphSource *graph = palloc0(sizeof(GraphSource));

	graph->pages = page_store_open(index, so->state);
	graph->code_memory = cacheline_alloc(code_query_size(graph_state(so->state)->quantizer));
	graph->scratch = cacheline_alloc(code_scratch_size(graph_state(so->state)->quantizer));
	graph->vector_copy = cacheline_alloc(layout->vector_size);
	graph->tids = palloc(layout->duplicates_per_slot * sizeof(ItemPointerData));
	graph->keys.graphs = &graph->keys.whole;
	graph->keys.n = 1;
	graph->keys.columns = key_columns_open(index, so->state);
	graph->source.advance = graph_advance;
	graph->source.first_cost = graph_first_cost;
	graph->source.entry_cost = 1;
	graph->source.kill_row = graph_kill_row;
	graph->search = graph_search_create(&graph->pages->store, true);
	return &graph->source;
}

/* Prepares the query for the codes, and finds the graphs of the keys that the scan asks for. */
static void
graph_start(VectorScan *so)
{
	GraphSource *graph = graph_source(so);
	ScanQuery *query = &so->query;
	const GraphSettings *settings = graph_own_settings(&so->settings);
	double largest = graph->keys.columns != NULL ? 0 : so->nrows;
	int by_default;

	reader_init(&graph->pages->reader, so->desc->indexRelation, so->state);
	so->exact.row_cost = row_source_is_lazy(so) ? COST_OF_RANKED_ROW : 0;
	centroids_load(&graph->pages->reader);
	/* no vector of the common length is farther from the centroid than twice that */
	if (query->given)
		graph->by_code =
			code_search_query(graph_state(so->state)->quantizer, graph->code_memory, query->vector,
							  2 * so->state->termination.norm, graph->scratch);
	if (so->state->vector_quantizer == NULL)
		query->by_vector = graph->by_code;
	if (graph->keys.columns != NULL)
	{
		graph->keys.n = key_find_all(graph->keys.columns, &graph->pages->reader, so->keys,
									 so->nkeys, ROWS_WITH_VECTOR, &graph->keys.graphs);
		so->is_empty = graph->keys.n == 0;
		so->nrows = 0;
		for (int i = 0; i < graph->keys.n; i++)
		{
			so->nrows += graph->keys.graphs[i].count;
			largest = Max(largest, graph->keys.graphs[i].count);
		}
		so->nrows = Max(so->nrows, 1);
	}
	/* several small graphs miss fewer rows than one large graph, so they need less reserve */
	by_default =
		Max(graph_default_ef_search(&so->settings, largest), graph_base_ef_search(so->nrows));
	so->settings.beam_width =
		settings->ef_search_is_set ? graph_ef_search(&so->settings, so->nrows) : by_default;
	graph->default_ef_search =
		!settings->ef_search_is_set || settings->given_ef_search >= by_default ? by_default : 0;
}

static double
graph_planned_cost(const ScanSettings *settings, double rows, double selectivity)
{
	return search_cost(
		graph_own_settings(settings)->m,
		search_beam_width(graph_ef_search(settings, rows), EXPECTED_LIMIT, selectivity), rows);
}

const ScanMethods graph_scan_methods = {
	.name = "graph",
	.create = graph_create_source,
	.start = graph_start,
	.add_all = graph_add_all,
	.cost_of_all = graph_cost_of_all,
	.add_vectorless = full_scan_vectorless,
	.rerank = rerank_candidates,
	.read_bounds = rerank_read_bounds,
	.read_duplicates = rerank_read_duplicates,
	.planned_cost = graph_planned_cost,
};
