/*
 * strategy.h: the costs of the ways to find a query's rows, for scans and for the planner.
 *
 * The unit of all costs is the time that a search takes to visit one node of the graph, about 60 to
 * 100 ns. `bench/run costs` measures them.
 */
#ifndef HNSWC_STRATEGY_H
#define HNSWC_STRATEGY_H

#include "postgres.h"

#include "executor/instrument.h"

/* Cost of a graph search for each unit of ef_search, with default index options. */
#define COST_PER_CANDIDATE 12.0
/* Cost of a row's exact distance, if its vector is on a page of the table that is pinned. */
#define COST_OF_EXACT_DISTANCE 3.0
/* Costs of adding a row to a TID set: directly from a btree, and by way of a bitmap. */
#define COST_OF_BTREE_ROW 0.1
#define COST_OF_BITMAP_ROW 0.7
/* Cost of testing a row of the table whose page was prefetched. */
#define COST_OF_TESTED_ROW 5.0
/* Cost of re-ranking a row and returning it to the executor; also of reading a toasted vector. */
#define COST_OF_FETCHED_ROW 30.0
/*
 * Costs of reading the table in physical order: of a page, and of applying the filter to a row. A
 * page of the index costs the same.
 */
#define COST_OF_TABLE_PAGE 1.2
#define COST_OF_TABLE_ROW 0.2
/* Cost of a buffer access by the executor, as in a subquery or join, with the work on the page. */
#define COST_OF_BUFFER 4.0

/*
 * Fraction of a search's cost that is spent on reading TIDs from a btree even if the TID set is
 * expected to be too large to help. This detects small TID sets that the planner overestimates.
 */
#define MIN_TID_SET_SHARE 0.1
/*
 * Maximum weight of the planner's selectivity when it is averaged with the observed one, as a
 * number of tested rows.
 */
#define MAX_ESTIMATE_WEIGHT 30

/* Number of rows that a query is expected to read if it has no LIMIT, or the LIMIT is not known. */
#define EXPECTED_LIMIT 10

/* Returns the cost of all buffers that this process has read. Only differences have a meaning. */
static inline double
cost_of_buffers(void)
{
	return COST_OF_BUFFER *
		   (double) (pgBufferUsage.shared_blks_hit + pgBufferUsage.shared_blks_read +
					 pgBufferUsage.local_blks_hit + pgBufferUsage.local_blks_read);
}

#endif /* HNSWC_STRATEGY_H */
