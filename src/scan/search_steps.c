/*
 * search_steps.c: how many rows each step of a search looks for, given the LIMIT and the filter.
 */
#include "postgres.h"

#include <math.h>

#include "scan/scan.h"
#include "scan/strategy.h"

/* An optimistic estimate assumes this number of further rows that pass. */
#define OPTIMISM 2
/* Results that a step looks for, relative to a round number such as 20: some are found too late. */
#define STEP_RESERVE 1.1
/* Maximum number of rows that the second step looks for. Wider searches proceed in parts anyway. */
#define MAX_SECOND_STEP 1000
/*
 * Minimum growth of the number of results from one step to the next. With a filter, the next step
 * often lacks only a row or two.
 */
#define MIN_GROWTH 1.5
#define MIN_FILTERED_GROWTH 1.2
/*
 * If the planner expects fewer rows to pass than MIN_TRUSTED, a wrong estimate would be expensive.
 * Then the first search assumes ASSUMED_SELECTIVITY, with which it is about as wide as without a
 * filter.
 */
#define MIN_TRUSTED 0.07
#define ASSUMED_SELECTIVITY 0.3
/* If fewer rows are expected to pass, the first search is a small one even for a large LIMIT. */
#define MIN_FOR_WHOLE_LIMIT 0.4

double
scan_next_step(const VectorScan *so, double passed, bool whole_limit)
{
	static const int digits[] = {1, 2, 5};
	double limit = Min(so->order.limit, MAX_SECOND_STEP);

	/*
	 * The first rows show how many pass, before a wide search depends on that. A filter on the
	 * distance may end the scan long before the LIMIT.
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

double
scan_planned_selectivity(const VectorScan *so)
{
	const PlanState *node = so->nodes.node;
	double passing;

	if (so->join.has_tid_set || (so->results.tid_set != NULL && so->cutoff != NULL))
		return Min(Max(so->results.tid_set->nrows, 1) / so->nrows, 1);
	/* with a filter on the distance, the nearest rows are those that pass */
	if (node == NULL || so->cutoff != NULL)
		return 1;
	passing = so->nodes.is_direct ? outerPlanState(so->nodes.limit)->plan->plan_rows
								  : node->plan->plan_rows;
	if (so->nodes.join != NULL)
		passing = Min(passing, so->nodes.join->selectivity * Max(scan_counted_rows(so), 1));
	if (so->results.tid_set != NULL)
		return Min(Min(passing / so->filter->expected, 1) * Max(so->results.tid_set->nrows, 1) /
					   so->nrows,
				   1);
	/* if the last count is outdated, so is the planner's estimate */
	if (so->state->params.nkeys == 0 && scan_counted_rows(so) >= 1)
		return Min(passing / scan_counted_rows(so), 1);
	return Min(passing / so->nrows, 1);
}

static double
trusted(double selectivity)
{
	return selectivity < MIN_TRUSTED ? ASSUMED_SELECTIVITY : selectivity;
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
scan_observed_selectivity(const VectorScan *so, bool optimistic)
{
	double seen = (double) (so->counters.examined - so->results.ndropped_before_inline);
	double passed = (double) (so->counters.examined - so->results.ndropped);
	double prior = Min(scan_planned_selectivity(so) / scan_inline_selectivity(so), 1);
	double weight = so->results.tid_set != NULL ? 1 / prior : Min(1 / prior, MAX_ESTIMATE_WEIGHT);

	if (optimistic)
	{
		prior = trusted(prior);
		weight = OPTIMISM / prior;
	}
	return (passed + prior * weight) / (seen + weight);
}

SearchAim
scan_next_aim(const VectorScan *so, const CandidateSource *source, bool whole_limit)
{
	double selectivity = scan_observed_selectivity(so, true);
	double passed = (double) (so->counters.examined - so->results.ndropped);
	SearchAim aim;

	/* a result may have several rows */
	if (source->started)
		passed = Min(passed, (double) (so->results.ntaken + so->results.nrejected) * selectivity);
	aim.wanted = scan_next_step(so, passed, whole_limit && selectivity >= MIN_FOR_WHOLE_LIMIT);
	aim.rank = aim.wanted / selectivity;
	if (source->started)
		/* a search for no more than the one before would find nothing new */
		aim.rank =
			Max(aim.rank,
				(double) source->target * (selectivity < 1 ? MIN_FILTERED_GROWTH : MIN_GROWTH) + 1);
	if (selectivity == 1)
		aim.wanted = aim.rank;
	aim.selectivity = aim.wanted / aim.rank;
	return aim;
}
