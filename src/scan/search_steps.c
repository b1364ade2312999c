/*
 * search_steps.c: how many rows each step of a search looks for, given the LIMIT and the filter.
 */
#include "postgres.h"

#include <math.h>

#include "scan/scan.h"
#include "scan/strategy.h"

/*
 * Number of imaginary rows passing the filter that an optimistic estimate of the selectivity adds
 * to the observed ones.
 */
#define OPTIMISM 2
/*
 * The number of rows that a step looks for is multiplied by this factor, because rows that are
 * found after farther ones may be dropped.
 */
#define STEP_RESERVE 1.1
/*
 * A search first looks for 10 neighbors, and in its second step for the whole LIMIT, but for at
 * most this number. A greater LIMIT is reached in further steps.
 */
#define MAX_SECOND_STEP 1000
/*
 * Minimum factor by which the number of neighbors searched for grows from one step to the next. It
 * is smaller with a filter, because then the query often lacks only a row or two.
 */
#define MIN_GROWTH 1.5
#define MIN_FILTERED_GROWTH 1.2
/*
 * A planner's selectivity below MIN_TRUSTED calls for a large beam width, which is wasted if the
 * estimate is wrong. The first search step then assumes ASSUMED_SELECTIVITY instead, which gives
 * about the beam width of a search without a filter.
 */
#define MIN_TRUSTED 0.07
#define ASSUMED_SELECTIVITY 0.3
/* Minimum selectivity at which the first search step may look for the whole LIMIT, not 10 rows. */
#define MIN_FOR_WHOLE_LIMIT 0.4

double
scan_next_step(const VectorScan *so, double passed, bool whole_limit)
{
	static const int digits[] = {1, 2, 5};
	double limit = Min(so->order.limit, MAX_SECOND_STEP);

	/*
	 * Search for the whole LIMIT only after a small step has measured the filter's selectivity, or
	 * if the caller asks for it. Never do so with a cutoff, which may end the scan long before the
	 * LIMIT.
	 */
	if (limit > EXPECTED_LIMIT && passed < limit && (whole_limit || passed >= EXPECTED_LIMIT / 2) &&
		so->cutoff == NULL)
		return limit * STEP_RESERVE;
	if (passed < 10)
		return 10;
	for (double unit = 10;; unit *= 10)
		for (int i = 0; i < lengthof(digits); i++)
			if (unit * digits[i] > passed)
				return unit * digits[i] * STEP_RESERVE;
}

static double
trusted(double selectivity)
{
	return selectivity < MIN_TRUSTED ? ASSUMED_SELECTIVITY : selectivity;
}

/*
 * Corrects the planner's number of rows that pass by what the scan knows of its sources. The other
 * conditions often have no statistics.
 */
static double
correct_by_sources(const VectorScan *so, double passing)
{
	const TidSet *tid_set = so->results.tid_set;
	double rows = tid_set != NULL ? Max(tid_set->nrows, 1) : so->filter->table_rows;
	ListCell *cell;

	if (so->results.tid_set_was_tested)
		return rows * Min(passing / Max(so->nodes.node->plan->plan_rows, 1), 1);
	foreach (cell, so->filter->unread)
		rows *= ((const TidSource *) lfirst(cell))->fraction;
	return Max(rows * trusted(Min(passing / so->filter->planned, 1)), 1);
}

double
scan_planned_selectivity(const VectorScan *so)
{
	const PlanState *node = so->nodes.node;
	bool has_sources = so->filter != NULL;
	double passing;

	if (so->join.has_tid_set || (so->results.tid_set_was_tested && so->cutoff != NULL))
		return Min(Max(so->results.tid_set->nrows, 1) / so->nrows, 1);
	/* count only the sources: "distance < 0.5" rejects no row until it ends the scan */
	if (node == NULL || so->cutoff != NULL)
		return has_sources ? Min(correct_by_sources(so, INFINITY) / so->nrows, 1) : 1;
	/* a generic plan knows far less about the keys' rows than the scan does */
	if (so->nkeys > 0 && node->plan->qual == NIL && !so->nodes.may_drop && so->nodes.join == NULL)
		return 1;
	passing = so->nodes.is_direct ? outerPlanState(so->nodes.limit)->plan->plan_rows
								  : node->plan->plan_rows;
	if (so->nodes.join != NULL)
		passing = Min(passing, so->nodes.join->selectivity * Max(scan_counted_rows(so), 1));
	if (so->results.tid_set != NULL)
		return Min(correct_by_sources(so, passing) / so->nrows, 1);
	if (has_sources)
		passing = correct_by_sources(so, passing);
	/*
	 * `passing` is the planner's estimate, so divide by the row count of the last ANALYZE or VACUUM
	 * instead of the present one: if that count is outdated, so is `passing`.
	 */
	if (so->state->params.nkeys == 0 && scan_counted_rows(so) >= 1)
		return Min(passing / scan_counted_rows(so), 1);
	return Min(passing / so->nrows, 1);
}

double
scan_first_selectivity(const VectorScan *so)
{
	return trusted(scan_planned_selectivity(so));
}

double
scan_inline_selectivity(const VectorScan *so)
{
	if (so->quals != NULL)
		return scan_planned_selectivity(so);
	if (so->results.tid_set != NULL && so->search->filters_inline)
		return Min(Max(so->results.tid_set->nrows, 1) / so->nrows, 1);
	return 1;
}

double
scan_blend(double passed, double seen, double prior, bool optimistic)
{
	double weight = optimistic ? OPTIMISM / trusted(prior) : Min(1 / prior, MAX_ESTIMATE_WEIGHT);

	return (passed + (optimistic ? OPTIMISM : prior * weight)) / (seen + weight);
}

double
scan_observed_selectivity(const VectorScan *so, bool optimistic)
{
	double seen = (double) (so->counters.examined - so->results.ndropped_before_inline);
	double passed = (double) (so->counters.examined - so->results.ndropped);
	double prior = Min(scan_planned_selectivity(so) / scan_inline_selectivity(so), 1);

	/* the size of a TID set is no guess, so it has its full weight */
	if (so->results.tid_set != NULL && !optimistic)
		return (passed + 1) / (seen + 1 / prior);
	return scan_blend(passed, seen, prior, optimistic);
}

/* Returns true if the search runs instead of reading sources whose sizes a sample has checked. */
static bool
sources_are_sampled(const VectorScan *so)
{
	ListCell *cell;

	if (so->filter == NULL || so->results.tid_set != NULL)
		return false;
	foreach (cell, so->filter->unread)
		if (!((const TidSource *) lfirst(cell))->is_sampled)
			return false;
	return true;
}

SearchAim
scan_next_aim(const VectorScan *so, const CandidateSource *source, bool whole_limit)
{
	/*
	 * A first step for too few rows would often find none, and make the scan abandon its search.
	 * That takes 1.35 times as long if 5 to 7 % of the rows of minilm-384 pass.
	 */
	double selectivity = scan_observed_selectivity(so, source->started || !sources_are_sampled(so));
	double passed = (double) (so->counters.examined - so->results.ndropped);
	SearchAim aim;

	/*
	 * The search counts index entries, but `passed` counts rows, and rows with equal vectors may
	 * share an entry. So cap it at the estimated number of entries that have passed.
	 */
	if (source->started)
		passed = Min(passed, (double) (so->results.ntaken + so->results.nrejected) * selectivity);
	aim.wanted = scan_next_step(so, passed, whole_limit && selectivity >= MIN_FOR_WHOLE_LIMIT);
	aim.rank = aim.wanted / selectivity;
	if (source->started)
		/* look for more neighbors than the previous step did, or nothing new would be found */
		aim.rank =
			Max(aim.rank,
				(double) source->target * (selectivity < 1 ? MIN_FILTERED_GROWTH : MIN_GROWTH) + 1);
	if (selectivity == 1)
		aim.wanted = aim.rank;
	aim.selectivity = aim.wanted / aim.rank;
	return aim;
}
