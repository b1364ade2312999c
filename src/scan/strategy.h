/*
 * strategy.h: the costs of the ways to find a query's rows, for scans and for the planner.
 *
 * The unit of all costs is a node of the graph that a search visits, about 60 to 100 ns.
 * `bench/run costs` measures them.
 */
#ifndef HNSWC_STRATEGY_H
#define HNSWC_STRATEGY_H

#include "postgres.h"

/* Constant part of a search's cost, with m = 16. */
#define COST_OF_SEARCH 400.0
/* Cost of a search for each candidate that it looks for, with m = 16. */
#define COST_PER_CANDIDATE 12.0
/* Cost of estimating the distance of an element if all are read in physical order. */
#define COST_OF_LISTED_ROW 0.15
/*
 * Cost of a leaf of ivfflat, with its part of the descent, and of each row that is scanned there.
 */
#define COST_OF_LEAF 10.0
#define COST_OF_SCANNED_CODE 0.02
/* For arrays: cost of an entry that is scanned, and of one multiplication in max_sim(). */
#define COST_OF_GAIN 0.25
#define COST_OF_PRODUCT 0.002
/*
 * Cost of adding a row to a set, finding its element by the row map, and estimating its distance.
 */
#define COST_OF_SET_ROW 3.0
/* Cost of reading a row of the table by its TID. */
#define COST_OF_FETCHED_ROW 30.0
/*
 * Costs of reading the table in physical order: of a page, and of applying the filter to a row. A
 * page of the index costs the same.
 */
#define COST_OF_TABLE_PAGE 2.5
#define COST_OF_TABLE_ROW 0.2

/* Number of rows that a query is expected to read if it has no LIMIT, or the LIMIT is not known. */
#define EXPECTED_LIMIT 10

/* Returns the cost of a search for `width` candidates in a graph with `rows` elements. */
extern double search_cost(int m, double width, double rows);

/*
 * Returns the width of a search for `wanted` rows that pass a filter: the number of candidates to
 * look for. With this width, the search misses as few of these rows as a search with ef_search
 * misses of the nearest 10.
 *
 * `selectivity` is the fraction of the rows near the query that pass. `planned` is the fraction of
 * all rows that the planner expects to pass. The fewer rows pass, the wider the search. But wide
 * searches miss less, so the part of ef_search that exceeds the wanted rows is only multiplied by 1
 * / sqrt(selectivity). If `planned` is greater than `selectivity`, the rows that pass are in other
 * regions than the query, and few links lead there. Then this part is greater, up to 1 /
 * selectivity times.
 */
extern double search_width(int ef_search, double wanted, double selectivity, double planned);

#endif /* HNSWC_STRATEGY_H */
