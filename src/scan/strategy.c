/*
 * strategy.c: decides which source a scan asks for its next candidates.
 *
 * A scan searches the graph, or the lists of ivfflat, until this has cost as much as the
 * alternative would. Then it changes to the alternative: it collects the rows that pass the query's
 * filter and ranks only these, or it ranks all elements of the index in physical order. So a
 * scan costs at most about twice as much as the cheapest way, even if the planner's estimates are
 * wrong.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "access/heaptoast.h"
#include "access/relscan.h"
#include "scan/scan.h"
#include "scan/strategy.h"

/*
 * Returns the expected cost of searching until the LIMIT is met, and after that of the next step.
 * The OFFSET does not count, because it must not decide which rows are found.
 */
static double
cost_to_search(const HnswScan *so)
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
cost_of_table_vector(const HnswScan *so)
{
	bool is_toasted = so->state->shape.spec.dims * so->type->width > TOAST_TUPLE_THRESHOLD;

	return (is_toasted ? COST_OF_FETCHED_ROW : COST_OF_SET_ROW) + so->search->distance_cost;
}

/* Returns true if the scan's memory is enough for this number of results. */
static bool
results_fit(const HnswScan *so, double rows)
{
	return rows * sizeof(ScanResult) <= scan_memory(so);
}

/*
 * Returns the cost of ranking this number of rows: one by one, or all elements in physical order.
 * If there is no sweep, they are read from the table.
 */
static double
cost_to_rank(const HnswScan *so, double rows)
{
	double all = so->keys.rows * COST_OF_LISTED_ROW;
	double cost = Min(rows * COST_OF_SET_ROW, all);

	if (so->sweep == NULL)
		return results_fit(so, rows) ? rows * cost_of_table_vector(so) : INFINITY;
	/* sketches do not tell which rows are nearest, so all are read from the table */
	return so->type->sketch_dims > 0 ? cost + rows * COST_OF_FETCHED_ROW : cost;
}

/* Returns true if it is cheaper to collect and rank all rows that pass the filter. */
static bool
set_is_cheaper(const HnswScan *so)
{
	const RowFilter *filter = so->filter;
	double so_far = (double) so->counters.nodes * so->search->node_cost +
					(double) so->results.ndropped * COST_OF_FETCHED_ROW;
	double cost = cost_to_rank(so, filter->expected);

	/* the table is read only if a search has met rows that do not pass */
	if (filter->node == NULL && so->results.ndropped == 0)
		return false;
	if (filter->rows == NULL)
		cost += filter->collect_cost;
	return so_far >= cost || cost_to_search(so) > cost;
}

/*
 * Collects the rows that pass the filter, and returns the source that ranks them: one by one, or
 * with all others if they are many. If there is no sweep, the search then goes on and skips the
 * others.
 */
static CandidateSource *
collect_set(HnswScan *so)
{
	RowFilter *filter = so->filter;
	double rows;
	double pages;

	Assert(so->results.set == NULL);
	if (filter->rows == NULL)
		filter->rows = filter->collect(filter, so->desc);
	so->results.set = filter->rows;
	so->counters.by_set = filter->node != NULL;
	so->counters.by_table = !so->counters.by_set;
	rows = filter->rows->nrows;
	if (so->sweep == NULL)
		return results_fit(so, rows) ? so->rows : so->search;
	/* the vectors' pages lie between those of the elements, so a sweep reads them as well */
	pages = so->keys.rows * so->state->row_size / BLCKSZ;
	if (rows * sizeof(Candidate) > scan_memory(so) ||
		rows * COST_OF_SET_ROW > so->keys.rows * COST_OF_LISTED_ROW + pages * COST_OF_TABLE_PAGE)
		return so->sweep;
	return so->rows;
}

bool
scan_table_is_cheaper(const HnswScan *so)
{
	const FormData_pg_class *table = so->desc->heapRelation->rd_rel;
	double dropped = (double) (so->results.ndropped - so->results.nfailed);

	/* a search that is never replaced by a sweep has all its results in memory */
	if (so->sweep == NULL && so->source == so->search &&
		!results_fit(so, (double) so->results.ntaken))
		return true;
	return dropped * COST_OF_FETCHED_ROW >
		   table->relpages * COST_OF_TABLE_PAGE +
			   Max(table->reltuples, so->keys.rows) * cost_of_table_vector(so);
}

/*
 * Returns the source of the next candidates, which may have no more. Returns NULL if the scan has
 * to end.
 */
static CandidateSource *
next_source(HnswScan *so)
{
	if (so->keys.n == 0 || so->cut_off)
		return NULL;
	if (!so->query.given)
		return so->sweep != NULL ? so->sweep : so->search;
	/* the set, or the sweep, contains all rows that the scan may return */
	if (so->source != NULL && so->source != so->search)
		return so->source;
	if (so->filter != NULL && so->results.set == NULL && set_is_cheaper(so))
		return collect_set(so);
	/* a search that can find all rows applies the user's limits itself */
	if (so->source == NULL || so->sweep == NULL)
		return so->search;
	if (so->settings.iterative_scan == ITERATIVE_SCAN_OFF ||
		so->counters.nodes >= so->settings.max_scan_tuples)
		return NULL;
	/* joins may drop rows as well, and then there is no set to collect */
	if (so->search->ended || so->counters.nodes >= cost_to_rank(so, so->keys.rows))
		return so->sweep;
	return so->search;
}

bool
scan_search(HnswScan *so)
{
	for (;;)
	{
		CandidateSource *source = next_source(so);

		if (source == NULL || source->ended)
			return false;
		if (so->source != NULL && so->source != source)
			/* the new source also finds the rows that have been found but not returned */
			results_leave_out_returned(so);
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
