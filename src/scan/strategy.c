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
 * Slack for wrong estimates. A btree is read up to this multiple of its expected cost. The
 * approximate search is abandoned when it has cost this multiple of computing the distances of all
 * matching rows.
 */
#define TOLERANCE 2
/* A pre-filter reviews its TID set whenever its failed tests have grown by this factor. */
#define REVIEW_GROWTH 1.25
/* After this fraction of its rows, a pre-filter has done nearly all work of ranking the others. */
#define MAX_RANKED_SHARE 0.06
/*
 * Selectivity below which rows are prechecked. A row that passes is fetched and joined twice, so
 * this pays only if most rows fail.
 */
#define MAX_PRECHECK_SELECTIVITY 0.25

/* Expected costs (strategy.h) of continuing the search. */
typedef struct SearchCost
{
	double wanted; /* number of rows that have to pass */
	double search;
	/* cost of fetching rows that then fail WHERE; saved if the TIDs that pass are known */
	double tests;
} SearchCost;

static double
rows_passed(const VectorScan *so)
{
	return (double) (so->counters.examined - so->results.ndropped);
}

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
 * Returns true if the search of a graph has ended, as at its memory limit. Without a TID set, a
 * full index scan replaces it.
 */
static bool
graph_has_ended(const VectorScan *so)
{
	return so->search->ended && !so->search->finds_all;
}

/*
 * Returns the cost of searching until `wanted` rows have passed, or at least one more.
 * `selectivity` is the fraction of the rows found that pass the filter.
 */
static SearchCost
cost_to_find(const VectorScan *so, double wanted, double selectivity)
{
	double failing;
	double search;

	wanted = Max(wanted - rows_passed(so), 1);
	failing = wanted / selectivity - wanted;
	/* the keys may have far fewer rows than the table, which other strategies read */
	if (so->nkeys > 0)
		failing = Min(failing, Max(so->nrows - (double) so->counters.examined, 0));
	search = graph_has_ended(so)
				 ? so->methods->cost_of_all(so, so->nrows)
				 : so->search->first_cost(so, wanted, selectivity * scan_inline_selectivity(so));
	return (SearchCost){wanted, search + wanted * so->search->row_cost,
						failing * (cost_of_test(so) + so->search->row_cost)};
}

/*
 * Returns the cost of searching until the LIMIT is met or, if the executor asks for rows beyond it,
 * of finding one more batch of rows. The OFFSET is ignored, so that queries that differ only in
 * OFFSET choose the same filter strategy, and return consistent result pages.
 */
static SearchCost
cost_to_search(const VectorScan *so, double selectivity)
{
	bool aims_at_limit = (so->nodes.is_direct || so->nodes.join != NULL) && so->cutoff == NULL &&
						 rows_passed(so) < so->order.limit;

	return cost_to_find(
		so, aims_at_limit ? so->order.limit : scan_next_step(so, rows_passed(so), false),
		selectivity);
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

/* Returns the fraction of the TID set's rows near the query that pass the rest of the filter. */
static double
passing_in_tid_set(const VectorScan *so, bool optimistic)
{
	double planned = scan_planned_selectivity(so) * so->nrows / Max(so->results.tid_set->nrows, 1);

	return scan_blend(so->results.tests.nrows - so->results.tests.nfailed, so->results.tests.nrows,
					  Min(planned, 1), optimistic);
}

/*
 * Returns the cost of finishing with a TID set of `rows` rows, of which the fraction `passing`
 * passes: by a pre-filter, or by a search if that is still possible and cheaper. Ordering the set
 * costs `ordering`.
 */
static double
cost_with_tid_set(const VectorScan *so, SearchCost cost, double rows, double passing,
				  double ordering)
{
	double failing = Min(cost.wanted / Min(passing, 1) - cost.wanted, rows);
	double prefilter = ordering + Min(failing, rows * MAX_RANKED_SHARE) * so->exact.row_cost;

	return (so->source == &so->exact ? prefilter : Min(prefilter, cost.search)) +
		   failing * (cost_of_test(so) + so->search->row_cost);
}

/*
 * Returns what a TID set of `rows` rows would save, if the fraction `passing` of them passes. A
 * forecast may be far too low, so the scan is expected to go on for as long as it has run.
 */
static double
gain_of_tid_set(const VectorScan *so, double rows, double passing, bool optimistic)
{
	const TidSet *present = so->results.tid_set;
	double selectivity = scan_observed_selectivity(so, optimistic);
	/*
	 * The first step sees too few rows to forecast a large LIMIT, so count only the second one.
	 * Otherwise LIMIT 100 takes 1.4 times as long if 5 % of the rows pass (bench/run selectivity).
	 */
	SearchCost cost =
		optimistic && present == NULL && so->counters.rounds == 1
			? cost_to_find(so, scan_next_step(so, rows_passed(so), false), selectivity)
			: cost_to_search(so, selectivity);
	double prefilter = so->methods->cost_of_all(so, rows);
	double past = cost_so_far(so);
	double rest = cost.search + cost.tests;

	if (present != NULL)
	{
		past = so->results.tests.nfailed * cost_of_test(so);
		rest =
			cost_with_tid_set(so, cost, (double) present->nrows, passing_in_tid_set(so, optimistic),
							  so->source == &so->exact ? 0 : scan_prefilter_cost(so));
	}
	/*
	 * If a condition such as "distance < 0.5" may end the search at any time, there is no forecast.
	 * But if the search has ended before it, or several steps have not reached it, use the last
	 * chance before a full index scan.
	 */
	if (so->source != NULL && scan_may_end_soon(so) && !graph_has_ended(so) &&
		!(so->counters.rounds > 1 && full_scan_is_due(so)))
		return past - prefilter;
	if (present == NULL && so->counters.rounds <= 1)
		past = 0; /* each search needs its first step */
	return Max(rest, past) - cost_with_tid_set(so, cost, rows, passing, prefilter);
}

/* Returns the fraction of the table that a source is expected to find. */
static double
fraction_of(const VectorScan *so, const TidSource *source)
{
	double fraction = source->fraction;

	/* without a sample, the rows near the query have to correct the planner */
	if (!source->is_sampled && so->source == so->search)
		fraction *= scan_observed_selectivity(so, false) * scan_inline_selectivity(so) /
					scan_planned_selectivity(so);
	return Min(Max(fraction, source->rows->nrows / so->filter->table_rows), 1);
}

/* Returns the cost of reading a source to its end. */
static double
cost_of_source(const VectorScan *so, const TidSource *source)
{
	const FormData_pg_class *table = so->desc->heapRelation->rd_rel;
	double read = (double) source->rows->nrows;
	double fraction = fraction_of(so, source);

	if (source->origin == TIDS_FROM_BTREE)
		return COST_OF_KEY + (fraction * so->filter->table_rows - read) *
								 (read > 0 ? source->cost / read : COST_OF_BTREE_ROW);
	/* a bitmap cannot stop halfway, so assume the worst until some rows have been tested */
	if (!source->is_sampled && so->source == NULL)
		fraction = 1;
	if (source->origin == TIDS_FROM_RANGES)
		return COST_OF_BITMAP_PAGE * table->relpages * fraction;
	return Max(fraction * so->filter->table_rows *
				   (source->origin == TIDS_FROM_GIN ? COST_OF_GIN_ROW : COST_OF_BITMAP_ROW),
			   source->cost * Min(fraction / source->planned, 1));
}

/* Returns what reading a source would save. The first one counts on others that are cheap. */
static double
gain_of_source(const VectorScan *so, const TidSource *source)
{
	const TidSet *present = so->results.tid_set;
	double rows = present != NULL ? (double) present->nrows : so->filter->table_rows;
	double passing = scan_planned_selectivity(so) * so->nrows / Max(rows, 1);
	SearchCost cost = cost_to_search(so, scan_observed_selectivity(so, false));
	double fraction = 1;
	ListCell *cell;

	if (source->origin == TIDS_FROM_KEYS && so->source == NULL)
		return 0;
	foreach (cell, so->filter->unread)
		if (lfirst(cell) == source ||
			(present == NULL && cost_of_source(so, lfirst(cell)) < cost.search + cost.tests))
			fraction *= fraction_of(so, lfirst(cell));
	/* a set that is no cheaper to order than all rows only saves tests */
	if (present == NULL &&
		so->methods->cost_of_all(so, rows * fraction) >= so->methods->cost_of_all(so, rows))
		return Max(cost.tests, cost_so_far(so)) * (1 - fraction);
	return gain_of_tid_set(so, rows * fraction, passing / fraction, false);
}

/*
 * Returns true if it pays to look up the keys of an access list. `gain` is a forecast, which may be
 * far too high, so the keys may cost only as much as the search until now, or as reading the table
 * if that is due.
 */
static bool
keys_pay(VectorScan *so, double gain)
{
	double table = so->desc->heapRelation->rd_rel->relpages * COST_OF_TABLE_PAGE +
				   so->nrows * Max(rows_filter_cost(so), COST_OF_PLAN_ROW);
	double most = gain > table ? table : Min(gain, cost_so_far(so));

	return COST_OF_KEY * so->filter->count_keys(so->filter, most / COST_OF_KEY) <= most;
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
 * Makes the scan skip all rows outside `tid_set` from now on. Restarts so->source, unless that is a
 * search which does not read the TID set itself.
 */
static void
use_tid_set(VectorScan *so, const TidSet *tid_set)
{
	TableTests *tests = &so->results.tests;
	double nrows = (double) tid_set->nrows;
	/* assume that the rows that have failed are spread evenly */
	double nfailed =
		floor(tests->nfailed * Min(nrows / (tests->among > 0 ? tests->among : so->nrows), 1));

	*tests = (TableTests){tests->nrows - tests->nfailed + nfailed, nfailed, Max(nrows, 1)};
	so->results.tid_set = tid_set;
	if (so->source == NULL || (so->source == so->search && !so->search->filters_inline))
		return;
	discard_found(so);
	if (so->source != &so->exact)
		so->results.ndropped_before_inline = so->results.ndropped;
	so->source->started = so->source->ended = false;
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

/* Reads a source, a btree only up to a total cost of `budget`. Uses its TIDs if it has ended. */
static void
read_source(VectorScan *so, TidSource *source, double budget)
{
	so->filter->collect(so->filter, source, budget);
	if (list_member_ptr(so->filter->unread, source))
		return;
	so->counters.by_bitmap = true;
	use_tid_set(so, so->filter->rows);
}

/* Returns what a scan may spend on each source, whatever its estimate is. */
static double
share_of_source(const VectorScan *so)
{
	return MIN_TID_SET_SHARE *
		   fmin(cost_to_search(so, 1).search + so->results.ndropped * COST_OF_TESTED_ROW,
				scan_prefilter_cost(so));
}

/* Samples the unread sources, or those whose rows have refuted the planner. Returns true if any. */
static bool
sample_sources(VectorScan *so, bool only_refuted)
{
	bool any = false;
	ListCell *cell;

	foreach (cell, so->query.given ? so->filter->unread : NIL)
	{
		TidSource *source = lfirst(cell);

		if (!only_refuted || source->fraction > source->planned)
			any |= rows_sample(so, source, share_of_source(so));
	}
	return any;
}

/* Reads the source that pays most. Returns false if none does. */
static bool
read_best_source(VectorScan *so)
{
	TidSource *best = NULL;
	double best_gain = 0;
	double best_cost = 0;
	ListCell *cell;

	foreach (cell, so->filter->unread)
	{
		TidSource *source = lfirst(cell);
		double cost = cost_of_source(so, source);
		double gain = gain_of_source(so, source) - cost;

		if (gain > best_gain && (source->origin != TIDS_FROM_KEYS || keys_pay(so, gain)))
		{
			best = source;
			best_gain = gain;
			best_cost = cost;
		}
	}
	if (best == NULL)
		return false;
	/* the join node may collect its TID set more cheaply */
	if (so->nodes.join != NULL && best->origin != TIDS_FROM_BTREE)
		scan_ask_join(so, best_cost);
	if (!so->join.has_tid_set)
		read_source(so, best,
					best->cost + Min(TOLERANCE * (best->cost + best_cost), best_cost + best_gain));
	return true;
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
	if (so->counters.by_table)
		search += cost_so_far(so) + so->desc->heapRelation->rd_rel->relpages * COST_OF_TABLE_PAGE +
				  so->nrows * COST_OF_TABLE_ROW;
	return so->search->ended || TOLERANCE * prefilter < spent || prefilter < search;
}

/* Returns true if it pays to test all rows of the TID set, or else of the table. */
static bool
testing_all_pays(const VectorScan *so)
{
	const TidSet *tid_set = so->results.tid_set;
	bool is_lossy = tid_set != NULL && tid_set->nlossy > 0;
	double passing;

	if (so->results.tid_set_was_tested || so->table_pages.rel == NULL ||
		(tid_set != NULL && !so->query.given))
		return false;
	/* a lossy page has all offsets that it could have */
	if (is_lossy && prefilter_is_cheaper(so))
		return true;
	if (!rows_have_conditions(so) || !(is_lossy || rows_test_whole_filter(so)))
		return false;
	/* wait for rows that fail in the table: its TID set would keep those that joins reject */
	if (tid_set == NULL &&
		(2 * so->results.nfailed <= so->results.ndropped || so->nodes.score != NULL))
		return false;
	passing = tid_set != NULL ? passing_in_tid_set(so, true) * (double) tid_set->nrows
							  : scan_observed_selectivity(so, true) * so->nrows;
	return gain_of_tid_set(so, passing, 1, true) > rows_collect_cost(so) &&
		   (tid_set != NULL || rows_may_read_table(so));
}

/*
 * Gets the TID set of the whole filter from the table, if that pays. Its rows are tested in
 * physical order, whereas each of the nearest rows is on another page.
 */
static void
test_all_rows(VectorScan *so)
{
	if (!testing_all_pays(so))
		return;
	/* the join node may collect its TID set more cheaply */
	if (so->nodes.join != NULL && so->source != &so->exact)
		scan_ask_join(so, rows_collect_cost(so));
	if (so->join.has_tid_set)
		return;
	so->counters.by_table = so->results.tid_set == NULL;
	use_tid_set(so, rows_collect(so));
	so->results.tid_set_was_tested = true;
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

/* Reads the filter's sources, as far as that is expected to pay. This may restart the search. */
static void
read_sources(VectorScan *so)
{
	ListCell *cell;

	if (so->filter == NULL || so->results.tid_set_was_tested)
		return;
	/* a rescan finds the TID set of the last one */
	if (so->results.tid_set == NULL && so->filter->rows != NULL)
	{
		so->counters.by_bitmap = true;
		use_tid_set(so, so->filter->rows);
	}
	/* this completes the btrees that have few rows */
	foreach (cell, list_copy(so->filter->unread))
	{
		TidSource *source = lfirst(cell);

		if (source->origin == TIDS_FROM_BTREE && !source->is_sampled &&
			(so->results.tid_set == NULL || share_of_source(so) > COST_OF_KEY))
			read_source(so, source, share_of_source(so));
	}
	/* no source is given up on the planner's word alone */
	while (so->filter->unread != NIL && !so->results.tid_set_was_tested &&
		   (sample_sources(so, true) || read_best_source(so) || sample_sources(so, false)))
		CHECK_FOR_INTERRUPTS();
}

/*
 * Tries to get a TID set, or a smaller one, as far as that is expected to pay: from the filter,
 * from the joins, and by testing the rows of the set. This may restart the search.
 */
static void
improve_tid_set(VectorScan *so)
{
	read_sources(so);
	/* if the table is read instead, the joins get no budget for a step of the search */
	if (so->nodes.join != NULL && !testing_all_pays(so))
	{
		SearchCost step = cost_to_search(so, scan_observed_selectivity(so, true));

		/* only half of the tests, because the LIMIT may be met before all rows are tested */
		scan_ask_join(so, Min(step.search + step.tests / 2, scan_prefilter_cost(so)));
	}
	test_all_rows(so);
}

void
scan_review(VectorScan *so)
{
	TableTests *tests = &so->results.tests;

	if (tests->nfailed < tests->next_review + RERANK_BATCH || so->source != &so->exact ||
		!so->query.given || so->results.tid_set == NULL)
		return;
	tests->next_review = tests->nfailed * REVIEW_GROWTH;
	read_sources(so);
	test_all_rows(so);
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
