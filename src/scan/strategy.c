/*
 * strategy.c: decides how a scan finds its next candidates.
 *
 * Before each search step it compares the costs of post-filter, inline filter and pre-filter.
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
 * Maximum size of a TID set, as a fraction of the index's rows, that is collected before the first
 * search. It is below one third, the planner's guess for an inequality without statistics.
 */
#define MAX_PLANNED_TID_SET 0.3
/*
 * Slack for wrong estimates. The btree for a WHERE condition is read up to this multiple of the
 * expected or useful number of TIDs. The approximate search is abandoned when it has cost this
 * multiple of computing the distances of all matching rows.
 */
#define TOLERANCE 2
/*
 * Limits for narrow_tid_set(), as multiples of the LIMIT: the minimum size of a TID set whose rows
 * are all tested against the rest of the filter, and the maximum number that may pass. If more
 * pass, the scan soon finds enough of them by testing the nearest rows.
 */
#define MIN_ROWS_TO_NARROW 100
#define MAX_NARROWED_ROWS 20
/*
 * Selectivity below which rows are prechecked. A row that passes is fetched and joined twice, so
 * this pays only if most rows fail.
 */
#define MAX_PRECHECK_SELECTIVITY 0.25

/* Expected costs (strategy.h) of continuing the search. */
typedef struct SearchCost
{
	double search;
	/* cost of fetching rows that then fail WHERE; saved if the TIDs that pass are known */
	double tests;
} SearchCost;

/*
 * Returns the cost of a candidate that fails the post-filter. It is higher with a cutoff that is
 * near or with joins, because the candidate is then re-ranked before it is tested.
 */
static double
cost_of_test(const VectorScan *so)
{
	return (scan_may_end_soon(so) || so->nodes.join != NULL ? COST_OF_FETCHED_ROW
															: COST_OF_TESTED_ROW) +
		   rows_filter_cost(so);
}

/*
 * Returns the cost of searching until the LIMIT is met or, if the executor asks for rows beyond it,
 * of finding one more batch of rows. `selectivity` is the fraction of the rows found that pass the
 * filter. The OFFSET is ignored, so that queries that differ only in OFFSET choose the same filter
 * strategy, and return consistent result pages.
 */
static SearchCost
cost_to_search(const VectorScan *so, double selectivity)
{
	double passed = (double) (so->counters.examined - so->results.ndropped);
	double wanted = scan_next_step(so, passed, false);
	double failing;

	if ((so->nodes.is_direct || so->nodes.join != NULL) && so->cutoff == NULL &&
		passed < so->order.limit)
		wanted = so->order.limit;
	wanted = Max(wanted - passed, 1);
	failing = wanted / selectivity - wanted;
	/* the keys may have far fewer rows than the table, which other strategies read */
	if (so->state->params.nkeys > 0)
		failing = Min(failing, Max(so->nrows - (double) so->counters.examined, 0));
	return (SearchCost){
		so->search->first_cost(so, wanted, selectivity * scan_inline_selectivity(so)) +
			wanted * so->search->row_cost,
		failing * (cost_of_test(so) + so->search->row_cost)};
}

/*
 * Returns the cost of the search until now: of its visited nodes, and of the rows that the filter
 * or the plan nodes above the scan have rejected.
 */
static double
cost_so_far(const VectorScan *so)
{
	return (double) so->counters.entries * so->search->entry_cost +
		   (double) so->results.ndropped * cost_of_test(so);
}

/* Returns the cost of a row's exact distance, if the table is read in physical order. */
static double
cost_of_table_vector(const VectorScan *so)
{
	const FormData_pg_class *table = so->desc->heapRelation->rd_rel;
	double size = so->state->params.spec.dims * so->type->element_size;
	/* a table that is large enough to hold its vectors has them inline (STORAGE PLAIN) */
	bool is_toasted =
		size > TOAST_TUPLE_THRESHOLD && (double) table->relpages * BLCKSZ < size * so->nrows;

	return (is_toasted ? COST_OF_FETCHED_ROW : COST_OF_EXACT_DISTANCE) + so->search->distance_cost;
}

/* Returns true if this many re-ranked rows fit within the scan's memory limit. */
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

/*
 * Returns the largest number of TIDs of matching rows that is worth collecting at `row_cost` each.
 * With them, the scan can skip all other rows without fetching them, which saves cost.tests, or
 * compute the distances of just these rows, which also saves cost.search.
 */
static double
largest_useful_tid_set(const VectorScan *so, SearchCost cost, double row_cost)
{
	return Max(cost.tests / row_cost,
			   (cost.search + cost.tests) / (row_cost + so->methods->cost_of_all(so, 1)));
}

/*
 * Returns the total number of TIDs that should have been collected from the filter's btree before
 * the next search step. If too many rows seem to match for collecting to pay, still returns a small
 * number, in case the estimate is wrong and the btree scan ends early.
 */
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
	/*
	 * Before the first search, the number of matching TIDs is only the planner's guess. So limit
	 * the time spent in the btree by the cost of an unfiltered search.
	 */
	if (so->source == NULL)
		useful = Min(expected, unfiltered.search / COST_OF_BTREE_ROW);
	return Max(least, TOLERANCE * useful);
}

/*
 * Returns true if the search of a graph has cost as much as a full index scan. A hard query may
 * reach that in its first step. It then still gets a second one, if that is much cheaper.
 */
static bool
full_scan_is_due(const VectorScan *so)
{
	double full_scan = so->search->finds_all ? INFINITY : so->methods->cost_of_all(so, so->nrows);

	return so->counters.entries >= full_scan &&
		   (so->counters.rounds > 1 ||
			TOLERANCE * cost_to_search(so, scan_observed_selectivity(so, false)).search >=
				full_scan);
}

/* Returns the cost of collecting a TID set of `rows` rows by a bitmap scan or a sequential scan. */
static double
cost_of_whole_tid_set(const VectorScan *so, double rows)
{
	const RowFilter *filter = so->filter;

	if (filter->origin == TIDS_FROM_TABLE)
		return filter->collect_cost +
			   rows_collect_cost(so) * Max(so->desc->heapRelation->rd_rel->reltuples, so->nrows);
	if (filter->origin == TIDS_FROM_RANGES)
		return COST_OF_BITMAP_PAGE * so->desc->heapRelation->rd_rel->relpages * rows / so->nrows;
	return Max(rows * COST_OF_BITMAP_ROW, filter->collect_cost * Min(rows / filter->expected, 1));
}

/*
 * Returns the cost of the tests that a bitmap is expected to save if it is read before the first
 * search. Returns 0 for a cheap filter, because the search is then a cheap way to check the
 * planner's estimate. The bitmap of a BRIN index is usually cheaper still, because it has no rows.
 */
static double
cost_of_planned_tests(const VectorScan *so)
{
	if (so->filter->origin == TIDS_FROM_TABLE ||
		(so->filter->origin != TIDS_FROM_RANGES && rows_filter_cost(so) <= MAX_CHEAP_FILTER_COST))
		return 0;
	return cost_to_search(so, Min(so->filter->expected / so->nrows, 1)).tests;
}

/*
 * Returns the gain, which may be negative, of collecting the TIDs of all rows that pass the filter
 * by a bitmap scan or a sequential scan. Unlike a btree scan, these cannot stop halfway if there
 * are too many. Sets *collect to the cost of collecting them.
 */
static double
gain_of_whole_tid_set(const VectorScan *so, double *collect)
{
	bool by_table = so->filter->origin == TIDS_FROM_TABLE;
	/* before the first search no row has been tested, so assume the worst case: all rows pass */
	double selectivity = so->source == NULL ? 1 : scan_observed_selectivity(so, by_table);
	double rows = selectivity * so->nrows;
	SearchCost cost = cost_to_search(so, selectivity);
	double prefilter = so->methods->cost_of_all(so, rows);

	*collect = cost_of_whole_tid_set(so, rows);
	/*
	 * Do not read the table if at least half of the rejected rows were rejected above the scan, as
	 * by joins. The TID set would reflect only the scan's filter, and still contain them.
	 */
	if (by_table && 2 * so->results.nfailed <= so->results.ndropped)
		return 0;
	if (so->source == NULL)
		return so->filter->count_keys != NULL ? 0
											  : cost.search + cost_of_planned_tests(so) - *collect;
	/*
	 * If a condition such as "distance < 0.5" may end the search at any time, compare with what the
	 * search has cost so far, not with a forecast. But if several steps have not reached it, use
	 * the last chance before a full index scan.
	 */
	if (scan_may_end_soon(so) && !(so->counters.rounds > 1 && full_scan_is_due(so)))
		return cost_so_far(so) - (*collect + prefilter);
	return Max(cost.search + cost.tests, cost_so_far(so)) -
		   (*collect + Min(prefilter, cost.search));
}

/*
 * Returns true if it pays to look up the keys of an access list. `gain` is a forecast, which may be
 * far too high, so the keys may cost only as much as the search until now, or as reading the table
 * if that is due. If they cost more than the table, the scan goes on as a plain index scan.
 */
static bool
keys_pay(VectorScan *so, double gain)
{
	double table = so->desc->heapRelation->rd_rel->relpages * COST_OF_TABLE_PAGE +
				   so->nrows * Max(rows_collect_cost(so), COST_OF_PLAN_ROW);
	double most = gain > table ? table : Min(gain, cost_so_far(so));
	double keys = COST_OF_KEY * so->filter->count_keys(so->filter, most / COST_OF_KEY);

	if (keys > table && so->filter->origin != TIDS_FROM_BTREE)
		so->filter = rows_create_filter(so);
	return keys <= most;
}

/*
 * Discards all candidates and results, before the source restarts or is replaced. Rows that have
 * been returned will be skipped if they are found again.
 */
static void
discard_found(VectorScan *so)
{
	queue_reset(&so->queue);
	results_leave_out_returned(&so->results);
}

/*
 * Makes the scan skip all rows outside `tid_set` from now on. Restarts so->source if that reads the
 * TID set itself: a search that skips such rows before they become candidates, or the enumeration
 * of rows for a NULL or zero query vector.
 */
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
	/* rows that still wait in so->output do not count */
	so->join.nrows = (double) (so->results.nfailed + so->order.nreturned) + so->join.nunread;
	so->join.work = cost_so_far(so) + ((double) so->counters.table_vectors - so->join.nunread) *
										  cost_of_table_vector(so);
	tid_set = join->report(join,
						   (ScanReport){so->join.nrows - before.nrows, so->join.work - before.work,
										next_step, scan_may_end_soon(so)},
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
 * Collects TIDs of the rows that pass the filter, as far as that is expected to pay. Sets
 * so->results.tid_set once all have been collected.
 */
static void
collect_tid_set(VectorScan *so)
{
	RowFilter *filter = so->filter;
	double gain = 0;
	double cost = 0;

	if (!filter->is_complete && filter->origin == TIDS_FROM_BTREE)
		filter->collect(filter, so->desc, btree_rows_to_read(so));
	if (!filter->is_complete && (filter->origin != TIDS_FROM_BTREE || filter->count_keys != NULL))
		gain = gain_of_whole_tid_set(so, &cost);
	if (gain > 0 && (filter->count_keys == NULL || keys_pay(so, gain)))
	{
		/* the join node may collect its TID set more cheaply than the filter */
		if (so->nodes.join != NULL)
			scan_ask_join(so, cost);
		if (so->join.has_tid_set)
			return;
		filter->collect(filter, so->desc, INFINITY);
	}
	else if (so->filter != filter && so->filter != NULL)
		collect_tid_set(so);
	if (!filter->is_complete)
		return;
	so->counters.by_table = filter->origin == TIDS_FROM_TABLE;
	so->counters.by_bitmap = !so->counters.by_table;
	use_tid_set(so, filter->rows);
}

/*
 * Returns true if a pre-filter should replace the search, because that is exhausted, has already
 * cost far more, or is expected to cost more. A pre-filter misses no row, so it also wins if it
 * adds little to the cost of having read the table.
 */
static bool
prefilter_is_cheaper(const VectorScan *so)
{
	double prefilter = scan_prefilter_cost(so);
	double spent = (double) so->counters.entries * so->search->entry_cost;
	double search;

	if (isinf(prefilter))
		return false;
	search = cost_to_search(so, scan_observed_selectivity(so, false)).search;
	if (so->filter != NULL && so->filter->origin == TIDS_FROM_TABLE && so->filter->is_complete)
		search += cost_so_far(so) + cost_of_whole_tid_set(so, 0);
	return so->search->ended || TOLERANCE * prefilter < spent || prefilter < search;
}

/* Returns true if it pays to test all rows of the TID set, which are on this many table pages. */
static bool
testing_all_pays(const VectorScan *so, double pages)
{
	SearchCost cost = cost_to_search(so, scan_observed_selectivity(so, false));
	double tests =
		pages * COST_OF_TABLE_PAGE + (double) so->results.tid_set->nrows * rows_filter_cost(so);

	return prefilter_is_cheaper(so) || tests <= cost_so_far(so) + cost.search + cost.tests;
}

/*
 * A lossy TID set has all rows of some pages, and all offsets that they could have. If it pays,
 * reads these pages as the exact plan would, and replaces the set by the rows that pass.
 */
static void
resolve_lossy_pages(VectorScan *so)
{
	if (so->table_pages.rel == NULL || !testing_all_pays(so, (double) so->results.tid_set->nlossy))
		return;
	so->results.tid_set_was_tested = true;
	use_tid_set(so, rows_test_pages(so));
}

/*
 * The TID set may reflect only those conditions that have an index. If it pays, tests all its rows
 * against the rest of the filter, in physical order. If few pass, these become the new TID set.
 * Otherwise the scan would test nearly all rows in order of distance, each on another page.
 */
static void
narrow_tid_set(VectorScan *so)
{
	double rows = (double) so->results.tid_set->nrows;
	double wanted = Max(so->order.limit, EXPECTED_LIMIT);
	double pages = Min(rows, so->desc->heapRelation->rd_rel->relpages);
	TidSet *passing;

	if (so->filter->origin == TIDS_FROM_TABLE || so->nodes.node->qual == NULL ||
		!rows_test_whole_filter(so) || scan_may_end_soon(so) || rows < MIN_ROWS_TO_NARROW * wanted)
		return;
	if (!testing_all_pays(so, pages))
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

	/* an ivfflat search keeps all its results in memory, whereas a sort of the table can spill */
	if (so->search->finds_all && so->source == so->search &&
		!results_fit(so, (double) (so->results.ntaken + so->results.nrejected)))
		return true;
	return so->nodes.join == NULL && !scan_may_end_soon(so) &&
		   dropped * COST_OF_FETCHED_ROW >
			   table->relpages * COST_OF_TABLE_PAGE +
				   Max(table->reltuples, so->nrows) * cost_of_table_vector(so);
}

/*
 * Tries to get a TID set, or a smaller one, as far as that is expected to pay: from the filter,
 * from the joins, and by testing the rows of the set. This may restart the search.
 */
static void
improve_tid_set(VectorScan *so)
{
	if (so->filter != NULL && so->results.tid_set == NULL)
		collect_tid_set(so);
	if (so->nodes.join != NULL)
	{
		SearchCost step = cost_to_search(so, scan_observed_selectivity(so, true));

		/* only half of the tests, because the LIMIT may be met before all rows are tested */
		scan_ask_join(so, Min(step.search + step.tests / 2, scan_prefilter_cost(so)));
	}
	if (!so->query.given || so->results.tid_set == NULL || so->results.tid_set_was_tested)
		return;
	if (so->results.tid_set->nlossy > 0)
		resolve_lossy_pages(so);
	else
		narrow_tid_set(so);
}

/*
 * Returns the source that suits the present TID set and costs, or NULL if the settings allow no
 * further search. Changes nothing.
 */
static CandidateSource *
choose_source(VectorScan *so)
{
	if (!so->query.given && so->results.tid_set != NULL)
		return &so->unordered;
	if (!so->query.given)
		return so->search->finds_all ? so->search : &so->exact;
	if (prefilter_is_cheaper(so))
		return &so->exact;
	/*
	 * iterative_scan and max_scan_tuples never prevent the first search. ivfflat (finds_all)
	 * enforces its own limits.
	 */
	if (so->source == NULL || so->search->finds_all)
		return so->search;
	if (so->settings.iterative_scan == ITERATIVE_SCAN_OFF ||
		so->counters.entries >= so->settings.max_scan_tuples)
		return NULL;
	/*
	 * Fall back to enumerating the rows if the search is exhausted, or has already cost as much as
	 * a full index scan. Unlike the pre-filter above, this also works if the TIDs of the rows that
	 * pass are unknown, for example because it is joins that drop the rows.
	 */
	if (so->search->ended || full_scan_is_due(so))
		return &so->exact;
	return so->search;
}

/* Returns the source of the next candidates, which may be exhausted; NULL ends the scan. */
static CandidateSource *
next_source(VectorScan *so)
{
	if (so->is_empty || so->is_stopped ||
		(so->nodes.score != NULL && !so->nodes.score->charge(so->nodes.score, 0)))
		return NULL;
	/* a pre-filter or full index scan covers all remaining rows, so it is never replaced */
	if (so->source == &so->exact && so->query.given)
		return so->source;
	improve_tid_set(so);
	return choose_source(so);
}

bool
scan_search(VectorScan *so)
{
	for (;;)
	{
		CandidateSource *source = next_source(so);

		if (source == NULL || source->ended)
			return false;
		/* a new strategy, such as a full index scan, would find the queued candidates again */
		if (so->source != NULL && so->source != source)
			discard_found(so);
		/* never switch from an exact strategy back to the search, which may miss rows */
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
