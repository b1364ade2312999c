/*
 * strategy.c: decides which source a scan asks for its next candidates.
 *
 * A scan searches until this has cost as much as the exact source would. Then it changes to that
 * source, which adds the rows that pass the query's filter, or all rows. So a scan costs at most
 * about twice as much as the cheapest way, even if the planner's estimates are wrong.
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
 * Returns the expected cost of searching until the LIMIT is met, and after that of the next step.
 * The OFFSET does not count, because it must not decide which rows are found.
 */
static double
cost_to_search(const VectorScan *so)
{
	double passed = (double) (so->counters.returned - so->results.ndropped);
	double wanted = scan_next_step(so, passed, false);
	double selectivity = scan_observed_selectivity(so);
	double dropped;

	/* a filter on the distance ends the scan before it drops many rows */
	if (so->source != NULL && so->cutoff != NULL)
		return 0;
	if (so->nodes.is_direct && passed < so->order.page)
		wanted = so->order.page;
	wanted = Max(wanted - passed, 1);
	dropped = wanted / selectivity * (1 - selectivity) * COST_OF_FETCHED_ROW;
	if (so->source != NULL)
		return dropped;
	return dropped + so->search->first_cost(so, wanted, selectivity);
}

/*
 * Returns the cost of a row's exact distance, if the rows of the table are read in physical order.
 */
static double
cost_of_table_vector(const VectorScan *so)
{
	bool is_toasted = so->state->shape.spec.dims * so->type->width > TOAST_TUPLE_THRESHOLD;

	return (is_toasted ? COST_OF_FETCHED_ROW : COST_OF_SET_ROW) + so->search->distance_cost;
}

/* Returns true if the scan's memory is enough for this number of results. */
static bool
results_fit(const VectorScan *so, double rows)
{
	return rows * sizeof(ScanResult) <= scan_memory(so);
}

double
scan_cost_of_set(const VectorScan *so, double rows)
{
	return results_fit(so, rows) ? rows * cost_of_table_vector(so) : INFINITY;
}

bool
scan_add_set(CandidateSource *source, VectorScan *so)
{
	Assert(so->results.set != NULL && so->query.given);
	if (source->started)
		return false;
	rows_rerank_set(so, so->results.set);
	return true;
}

/* Returns true if it is cheaper to collect and rank all rows that pass the filter. */
static bool
set_is_cheaper(const VectorScan *so)
{
	const RowFilter *filter = so->filter;
	double so_far = (double) so->counters.nodes * so->search->node_cost +
					(double) so->results.ndropped * COST_OF_FETCHED_ROW;
	double cost = so->methods->cost_of_all(so, filter->expected);

	/* the table is read only if a search has met rows that do not pass */
	if (filter->node == NULL && so->results.ndropped == 0)
		return false;
	if (filter->rows == NULL)
		cost += filter->collect_cost;
	return so_far >= cost || cost_to_search(so) > cost;
}

/*
 * Collects the rows that pass the filter, and returns the exact source. If they are too many for
 * it, the search goes on and skips the others.
 */
static CandidateSource *
collect_set(VectorScan *so)
{
	RowFilter *filter = so->filter;

	Assert(so->results.set == NULL);
	if (filter->rows == NULL)
		filter->rows = filter->collect(filter, so->desc);
	so->results.set = filter->rows;
	so->counters.by_set = filter->node != NULL;
	so->counters.by_table = !so->counters.by_set;
	return isinf(so->methods->cost_of_all(so, filter->rows->nrows)) ? so->search : &so->exact;
}

bool
scan_table_is_cheaper(const VectorScan *so)
{
	const FormData_pg_class *table = so->desc->heapRelation->rd_rel;
	double dropped = (double) (so->results.ndropped - so->results.nfailed);

	/* a search that is never replaced has all its results in memory */
	if (so->search->finds_all && so->source == so->search &&
		!results_fit(so, (double) so->results.ntaken))
		return true;
	return dropped * COST_OF_FETCHED_ROW >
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
	if (so->is_empty || so->cut_off)
		return NULL;
	if (!so->query.given)
		return so->search->finds_all ? so->search : &so->exact;
	/* the exact source has all rows that the scan may return */
	if (so->source == &so->exact)
		return so->source;
	if (so->filter != NULL && so->results.set == NULL && set_is_cheaper(so))
		return collect_set(so);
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
		if (so->source != NULL && so->source != source)
		{
			/* the new source also finds the rows that have been found but not returned */
			queue_reset(&so->queue);
			results_leave_out_returned(&so->results);
		}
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
