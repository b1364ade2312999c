/*
 * strategy.c: decides which source a scan asks for its next candidates.
 *
 * Before each step it compares three costs: of searching on and testing rows in the table, of
 * searching with the set of rows that pass as a mask, and of ranking all rows of that set.
 * "Filters" in the README has the rules.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "access/heaptoast.h"
#include "access/relscan.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"

/*
 * A larger fraction of the rows is not collected before the first search. Without statistics, the
 * planner expects a third of them for any inequality.
 */
#define MAX_PLANNED_TID_SET 0.3
/* Factor by which a set or a search may exceed its estimate before the scan gives up on it. */
#define TOLERANCE 2
/*
 * Rows for each row of the LIMIT: the least of a set that is narrowed, and the most that remain. If
 * more pass, the scan soon finds enough of them by testing the nearest.
 */
#define MIN_ROWS_TO_NARROW 100
#define MAX_NARROWED_ROWS 20
/* A row that passes its trial is joined and read twice. So trials pay below this selectivity. */
#define MAX_PRECHECK_SELECTIVITY 0.25

/* The expected costs of a search. */
typedef struct SearchCost
{
	double search;
	double tests; /* of the rows that fail in the table, which a mask saves */
} SearchCost;

/* Returns the cost of a candidate that fails. A cutoff and joins get it only after re-ranking. */
static double
cost_of_test(const VectorScan *so)
{
	return (so->cutoff != NULL || so->nodes.join != NULL ? COST_OF_FETCHED_ROW
														 : COST_OF_TESTED_ROW) +
		   rows_filter_cost(so);
}

/*
 * Returns the cost of searching until the LIMIT is met, or of the next step once it is met.
 * `selectivity` is the fraction of the search's rows that pass. The OFFSET does not count, because
 * it must not decide which rows are found.
 */
static SearchCost
cost_to_search(const VectorScan *so, double selectivity)
{
	double passed = (double) (so->counters.examined - so->results.ndropped);
	double wanted = scan_next_step(so, passed, false);

	if ((so->nodes.is_direct || so->nodes.join != NULL) && so->cutoff == NULL &&
		passed < so->order.limit)
		wanted = so->order.limit;
	wanted = Max(wanted - passed, 1);
	return (SearchCost){
		so->search->first_cost(so, wanted, selectivity * scan_inline_selectivity(so)) +
			wanted * so->search->row_cost,
		(wanted / selectivity - wanted) * (cost_of_test(so) + so->search->row_cost)};
}

/* Returns the cost of the search until now. */
static double
cost_so_far(const VectorScan *so)
{
	return (double) so->counters.nodes * so->search->node_cost +
		   (double) so->results.ndropped * cost_of_test(so);
}

/*
 * Returns the cost of a row's exact distance, if the rows of the table are read in physical order.
 */
static double
cost_of_table_vector(const VectorScan *so)
{
	const FormData_pg_class *table = so->desc->heapRelation->rd_rel;
	double size = so->state->params.spec.dims * so->type->element_size;
	/* with STORAGE PLAIN, the table is large enough for its vectors */
	bool is_toasted =
		size > TOAST_TUPLE_THRESHOLD && (double) table->relpages * BLCKSZ < size * so->nrows;

	return (is_toasted ? COST_OF_FETCHED_ROW : COST_OF_EXACT_DISTANCE) + so->search->distance_cost;
}

/* Returns true if the scan's memory is enough for this number of results. */
static bool
results_fit(const VectorScan *so, double rows)
{
	return rows * sizeof(ScanResult) <= scan_memory(so);
}

double
scan_cost_of_tid_set(const VectorScan *so, double rows)
{
	return results_fit(so, rows) ? rows * (COST_OF_TABLE_PAGE + cost_of_table_vector(so))
								 : INFINITY;
}

bool
scan_add_tid_set(CandidateSource *source, VectorScan *so)
{
	Assert(so->results.tid_set != NULL && so->query.given);
	if (source->started)
		return false;
	rows_rerank_tid_set(so, so->results.tid_set);
	return true;
}

double
scan_prefilter_cost(const VectorScan *so)
{
	const TidSet *tid_set = so->results.tid_set;

	return tid_set != NULL ? so->methods->cost_of_all(so, (double) tid_set->nrows) : INFINITY;
}

/* Returns the size of the largest set that makes a search cheaper, as a mask or by replacing it. */
static double
largest_useful_tid_set(const VectorScan *so, SearchCost cost, double row_cost)
{
	return Max(cost.tests / row_cost,
			   (cost.search + cost.tests) / (row_cost + so->methods->cost_of_all(so, 1)));
}

/* Returns the number of rows that the scan should have read from the btree by now. */
static double
btree_rows_to_read(const VectorScan *so)
{
	double selectivity = scan_observed_selectivity(so, false);
	double useful = largest_useful_tid_set(so, cost_to_search(so, selectivity), COST_OF_BTREE_ROW);
	double expected = so->source == NULL ? so->filter->expected : selectivity * so->nrows;
	SearchCost unfiltered = cost_to_search(so, 1);
	double tests = (double) so->results.ndropped * COST_OF_TESTED_ROW;
	double least = MIN_TID_SET_SHARE * (unfiltered.search + tests) / COST_OF_BTREE_ROW;

	if (so->source == NULL)
		useful = Min(useful, MAX_PLANNED_TID_SET * so->nrows);
	if (Max(expected, so->filter->rows->nrows) > useful)
		return least;
	/* a wrong estimate of the planner must cost little */
	if (so->source == NULL)
		useful = Min(expected, unfiltered.search / COST_OF_BTREE_ROW);
	return Max(least, TOLERANCE * useful);
}

/* Returns true if a set that can only be collected as a whole is worth its cost, *collect. */
static bool
whole_tid_set_pays(const VectorScan *so, double *collect)
{
	const RowFilter *filter = so->filter;
	bool by_table = filter->origin == TIDS_FROM_TABLE;
	/* before the first search, any number of rows may pass */
	double selectivity = so->source == NULL ? 1 : scan_observed_selectivity(so, by_table);
	double rows = selectivity * so->nrows;
	SearchCost cost = cost_to_search(so, selectivity);
	double prefilter = so->methods->cost_of_all(so, rows);

	*collect = by_table ? filter->collect_cost +
							  rows_filter_cost(so) *
								  Max(so->desc->heapRelation->rd_rel->reltuples, so->nrows)
						: Max(rows * COST_OF_BITMAP_ROW,
							  filter->collect_cost * Min(rows / filter->expected, 1));
	/* the set does not help against rows that joins drop */
	if (by_table && 2 * so->results.nfailed <= so->results.ndropped)
		return false;
	if (so->source == NULL)
		return *collect < cost.search;
	/* a filter on the distance may end the search at any time */
	if (so->cutoff != NULL)
		return *collect + prefilter < cost_so_far(so);
	return *collect + Min(prefilter, cost.search) < Max(cost.search + cost.tests, cost_so_far(so));
}

/* Discards what the present source has found, except for the rows that have been returned. */
static void
discard_found(VectorScan *so)
{
	queue_reset(&so->queue);
	results_leave_out_returned(&so->results);
}

/* Makes the scan return only rows of a set from now on. */
static void
use_tid_set(VectorScan *so, const TidSet *tid_set)
{
	so->results.tid_set = tid_set;
	if (so->source == &so->unordered || (so->source == so->search && so->search->filters_inline))
	{
		discard_found(so);
		so->results.ndropped_before_inline = so->results.ndropped;
		so->source->started = so->source->ended = false;
	}
}

void
scan_ask_join(VectorScan *so, double next_step)
{
	JoinFilter *join = so->nodes.join;
	ScanJoin before = so->join;
	const TidSet *tid_set;

	if (so->join.has_tid_set)
		return;
	/* the rows that wait in the output have not been joined yet */
	so->join.nrows = (double) (so->results.nfailed + so->order.nreturned) + so->join.nunread;
	so->join.work = cost_so_far(so) + ((double) so->counters.table_vectors - so->join.nunread) *
										  cost_of_table_vector(so);
	tid_set = join->report(join,
						   (ScanReport){so->join.nrows - before.nrows, so->join.work - before.work,
										next_step, so->cutoff != NULL},
						   &so->table_pages);
	if (tid_set == NULL || !rows_may_read_table(so) ||
		(so->results.tid_set != NULL && so->results.tid_set->nrows <= tid_set->nrows))
		return;
	so->join.has_tid_set = so->counters.by_join = so->results.tid_set_was_tested = true;
	use_tid_set(so, tid_set);
}

bool
scan_prechecks_pay(const VectorScan *so)
{
	return so->nodes.feeds_join && so->nodes.join->allows_prechecks && so->order.nreturned > 0 &&
		   !so->join.has_tid_set && so->cutoff == NULL &&
		   scan_observed_selectivity(so, false) < MAX_PRECHECK_SELECTIVITY;
}

/*
 * Collects the rows that pass the filter as far as that pays. Sets results.tid_set if it has all.
 */
static void
collect_tid_set(VectorScan *so)
{
	RowFilter *filter = so->filter;
	double cost;

	if (!filter->is_complete && filter->origin == TIDS_FROM_BTREE)
		filter->collect(filter, so->desc, btree_rows_to_read(so));
	else if (!filter->is_complete && whole_tid_set_pays(so, &cost))
	{
		/* the set of the joins may be cheaper, and has passed the filter, too */
		if (so->nodes.join != NULL)
			scan_ask_join(so, cost);
		if (so->join.has_tid_set)
			return;
		filter->collect(filter, so->desc, INFINITY);
	}
	if (!filter->is_complete)
		return;
	so->counters.by_table = filter->origin == TIDS_FROM_TABLE;
	so->counters.by_bitmap = !so->counters.by_table;
	use_tid_set(so, filter->rows);
}

/* Returns true if ranking all rows of the set is cheaper than searching with it as a mask. */
static bool
prefilter_is_cheaper(const VectorScan *so)
{
	double prefilter = scan_prefilter_cost(so);

	return !isinf(prefilter) &&
		   (so->search->ended ||
			TOLERANCE * prefilter < (double) so->counters.nodes * so->search->node_cost ||
			prefilter < cost_to_search(so, scan_observed_selectivity(so, false)).search);
}

/*
 * Removes the rows from the set that fail the rest of the filter, if nearly all do. Otherwise the
 * scan would test them in the order of their distances, each on another page.
 */
static void
narrow_tid_set(VectorScan *so)
{
	double rows = (double) so->results.tid_set->nrows;
	double wanted = Max(so->order.limit, EXPECTED_LIMIT);
	double pages = Min(rows, so->desc->heapRelation->rd_rel->relpages);
	SearchCost cost;
	TidSet *passing;

	if (so->filter->origin == TIDS_FROM_TABLE || so->nodes.node->qual == NULL ||
		!rows_test_whole_filter(so) || so->cutoff != NULL || rows < MIN_ROWS_TO_NARROW * wanted)
		return;
	cost = cost_to_search(so, scan_observed_selectivity(so, false));
	if (!prefilter_is_cheaper(so) && cost_so_far(so) + cost.search + cost.tests <
										 pages * COST_OF_TABLE_PAGE + rows * rows_filter_cost(so))
		return;
	so->results.tid_set_was_tested = true;
	passing = rows_narrow_tid_set(so, MAX_NARROWED_ROWS * wanted);
	if (passing != NULL)
		so->results.tid_set = passing;
}

bool
scan_table_is_cheaper(const VectorScan *so)
{
	const FormData_pg_class *table = so->desc->heapRelation->rd_rel;
	double dropped = (double) (so->results.ndropped - so->results.nfailed);

	/* a search that is never replaced has all its results in memory */
	if (so->search->finds_all && so->source == so->search &&
		!results_fit(so, (double) (so->results.ntaken + so->results.nrejected)))
		return true;
	return so->nodes.join == NULL && so->cutoff == NULL &&
		   dropped * COST_OF_FETCHED_ROW >
			   table->relpages * COST_OF_TABLE_PAGE +
				   Max(table->reltuples, so->nrows) * cost_of_table_vector(so);
}

/*
 * Returns the source of the next candidates, which may have no more. Returns NULL if the scan has
 * to end.
 */
static CandidateSource *
next_source(VectorScan *so)
{
	if (so->is_empty || so->is_stopped ||
		(so->nodes.score != NULL && !so->nodes.score->charge(so->nodes.score, 0)))
		return NULL;
	/* the exact source has all rows that the scan may return */
	if (so->source == &so->exact && so->query.given)
		return so->source;
	if (so->filter != NULL && so->results.tid_set == NULL)
		collect_tid_set(so);
	if (so->nodes.join != NULL)
	{
		SearchCost step = cost_to_search(so, scan_observed_selectivity(so, true));

		/* the step may end before half of its rows are tested */
		scan_ask_join(so, Min(step.search + step.tests / 2, scan_prefilter_cost(so)));
	}
	if (!so->query.given && so->results.tid_set != NULL)
		return &so->unordered;
	if (!so->query.given)
		return so->search->finds_all ? so->search : &so->exact;
	if (so->results.tid_set != NULL && !so->results.tid_set_was_tested)
		narrow_tid_set(so);
	if (prefilter_is_cheaper(so))
		return &so->exact;
	/* a search that can find all rows applies the user's limits itself */
	if (so->source == NULL || so->search->finds_all)
		return so->search;
	if (so->settings.iterative_scan == ITERATIVE_SCAN_OFF ||
		so->counters.nodes >= so->settings.max_scan_tuples)
		return NULL;
	/* joins may drop rows as well, and then there is no set to collect */
	if (so->search->ended || so->counters.nodes >= so->methods->cost_of_all(so, so->nrows))
		return &so->exact;
	return so->search;
}

bool
scan_search(VectorScan *so)
{
	for (;;)
	{
		CandidateSource *source = next_source(so);

		if (source == NULL || source->ended)
			return false;
		/* the new source also finds the rows that have been found but not returned */
		if (so->source != NULL && so->source != source)
			discard_found(so);
		/* invariant 2: only a source that has all remaining rows may replace another one */
		Assert(so->source == NULL || so->source == source || source != so->search);
		Assert(!page_lock_is_held());
		so->source = source;
		source->horizon = INFINITY;
		source->ended = !source->advance(source, so);
		source->started = true;
		if (!source->ended)
			return true;
	}
}
