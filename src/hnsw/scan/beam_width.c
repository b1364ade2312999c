/*
 * beam_width.c: the number of candidates that a search of a graph looks for, and its cost.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/hnsw_options.h"
#include "hnsw/hnsw_scan.h"

/* Number of candidates that a search looks for, per wanted row. */
#define EF_PER_ROW 1.15
/*
 * Candidates that are added to ef_search for each row that fails a filter. That keeps the recall
 * within 0.01 of that without a filter.
 */
#define EF_PER_FAILING_ROW 0.75

/*
 * If 1 / r of the rows pass a filter, the part by which the base ef_search has grown with the
 * rows is multiplied by r to this power. Without that, a filter lowered the recall of a million
 * rows by up to 0.04. With 0.4, it lowers that of 10 million rows by up to 0.013, not 0.006.
 */
#define GROWN_EXPONENT 0.45

/*
 * The base ef_search is meant for EXPECTED_LIMIT rows. For r times as many, it is multiplied by
 * r to this power. In minilm-384, LIMIT 100 then has a recall of 0.987 instead of 0.975.
 */
#define LIMIT_EXPONENT 0.4

/*
 * Below a score node, ef_search is at least half the square root of the rows, up to this. In
 * minilm-384, a small boost then has a recall of 0.998 instead of 0.990.
 */
#define MAX_SCORE_EF_SEARCH 500

/*
 * The candidate list holds up to MAX_CANDIDATE_LIST nodes, or LIST_PER_EF_SEARCH times ef_search if
 * that is more. That leaves room for the growth of the default ef_search up to a LIMIT of 3,000.
 */
#define MAX_CANDIDATE_LIST 2000
#define LIST_PER_EF_SEARCH 10

double
search_cost(int m, double beam_width, double rows)
{
	double visits = (COST_OF_SEARCH + COST_PER_CANDIDATE * beam_width) * m / 16;

	/* in a small graph, most neighbors have been visited before */
	return visits * rows / (visits + rows);
}

double
search_beam_width(double ef_search, double wanted, double selectivity)
{
	double failing = wanted / selectivity - wanted;

	Assert(selectivity > 0 && selectivity <= 1);
	return Max(ef_search + EF_PER_FAILING_ROW * failing, EF_PER_ROW * wanted + failing);
}

double
scan_extra_rows(const VectorScan *so, double wanted)
{
	/* a score node asks for more rows than its query returns, and has its own minimum ef_search */
	if (so->nodes.score != NULL)
		return 0;
	/* a search for the ten neighbors of a row, as in hnswc_recall(), also finds that row */
	return Max(
		Min(wanted, so->nodes.is_stepwise ? ALL_ROWS : so->order.limit) - (EXPECTED_LIMIT + 1), 0);
}

/* Raises an ef_search to the minimum of a scan below a score node. */
static double
raise_for_score(const VectorScan *so, double ef_search)
{
	if (so->nodes.score == NULL)
		return ef_search;
	/* in a large graph, the default ef_search misses too many of the rows with the best scores */
	return Max(ef_search, (int) Min(sqrt(so->nrows) / 2, MAX_SCORE_EF_SEARCH));
}

double
scan_default_beam_width(const VectorScan *so, double wanted, double selectivity)
{
	double ef_search = graph_source(so)->default_ef_search;
	int base = graph_base_ef_search(so->nrows);

	Assert(ef_search > 0);
	ef_search += base * (pow(1 + scan_extra_rows(so, wanted) / EXPECTED_LIMIT, LIMIT_EXPONENT) - 1);
	ef_search = raise_for_score(so, ef_search);
	ef_search += (base - HNSWC_DEFAULT_EF_SEARCH) * (pow(selectivity, -GROWN_EXPONENT) - 1);
	return search_beam_width(ef_search, wanted, selectivity);
}

double
scan_beam_width(const VectorScan *so, double wanted, double selectivity)
{
	double beam_width =
		search_beam_width(raise_for_score(so, so->settings.beam_width), wanted, selectivity);

	if (graph_source(so)->default_ef_search == 0)
		return beam_width;
	return Max(beam_width, scan_default_beam_width(so, wanted, selectivity));
}

int
scan_max_candidates(const VectorScan *so)
{
	return Max(MAX_CANDIDATE_LIST, LIST_PER_EF_SEARCH * so->settings.beam_width);
}

double
scan_min_visits(const VectorScan *so)
{
	int by_default = graph_source(so)->default_ef_search;
	/* the user's limits do not grow with the rows, so allow for the added candidates' links */
	double links = (double) Max(by_default - HNSWC_DEFAULT_EF_SEARCH, 0) * GRAPH_MAX_EF_FACTOR *
				   GRAPH_CAPACITY(so->state->params.m, 0);

	return so->settings.beam_width + links;
}
