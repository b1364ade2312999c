/*
 * search_width.c: how many rows each step of a search looks for, given the LIMIT and the filter.
 */
#include "postgres.h"

#include <math.h>

#include "scan/scan.h"
#include "scan/strategy.h"

/*
 * Weight of the planner's estimate of the fraction of passing rows: it counts like this number of
 * returned rows.
 */
#define ESTIMATE_WEIGHT 10
/* Results that a step looks for, relative to a round number such as 20: some are found too late. */
#define STEP_RESERVE 1.1
/* Maximum number of rows that the second step looks for. Wider searches proceed in parts anyway. */
#define MAX_SECOND_STEP 1000
/* Minimum growth of the number of results from one step to the next. */
#define MIN_GROWTH 1.5
/*
 * Minimum fraction of passing rows that the first search assumes, because the planner may be wrong.
 */
#define MIN_PLANNED_SELECTIVITY 0.1

double
scan_next_step(const VectorScan *so, double passed, bool whole_page)
{
	static const int digits[] = {1, 2, 5};
	double page = Min(so->order.page, MAX_SECOND_STEP);

	/* a filter on the distance may end the scan long before the LIMIT */
	if (page > EXPECTED_LIMIT && passed < page && (whole_page || so->counters.rounds > 0) &&
		so->cutoff == NULL)
		return page * STEP_RESERVE;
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

	/* with a filter on the distance, the nearest rows are those that pass */
	if (node == NULL || so->cutoff != NULL)
		return 1;
	passing = so->nodes.is_direct ? outerPlanState(so->nodes.limit)->plan->plan_rows
								  : node->plan->plan_rows;
	/* if the last count is outdated, so is the planner's estimate */
	if (so->state->shape.nkeys == 0 && scan_counted_rows(so) >= 1)
		return Min(passing / scan_counted_rows(so), 1);
	return Min(passing / so->nrows, 1);
}

double
scan_observed_selectivity(const VectorScan *so)
{
	double returned = (double) so->counters.returned;
	double passed = returned - (double) so->results.ndropped;
	double planned = so->quals != NULL ? 1 : scan_planned_selectivity(so);

	return (passed + planned * ESTIMATE_WEIGHT) / (returned + ESTIMATE_WEIGHT);
}

double
scan_first_selectivity(const VectorScan *so)
{
	return Max(scan_planned_selectivity(so), MIN_PLANNED_SELECTIVITY);
}

SearchAim
scan_next_aim(const VectorScan *so, const CandidateSource *source, bool whole_page)
{
	double selectivity = scan_observed_selectivity(so);
	SearchAim aim;

	aim.wanted = scan_next_step(so, (double) so->results.ntaken * selectivity, whole_page);
	aim.rank =
		aim.wanted / (source->started ? selectivity : Max(selectivity, MIN_PLANNED_SELECTIVITY));
	if (source->started)
		/* a search for no more than the one before would find nothing new */
		aim.rank = Max(aim.rank, (double) source->target * MIN_GROWTH + 1);
	if (selectivity == 1)
		aim.wanted = aim.rank;
	aim.selectivity = aim.wanted / aim.rank;
	return aim;
}
