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

/* Cost of a graph search, in node visits, per unit of ef_search, with default index options. */
#define COST_PER_CANDIDATE 12.0
/* Cost of a row's exact distance, if its vector is on a page of the table that is pinned. */
#define COST_OF_EXACT_DISTANCE 3.0
/*
 * Costs of adding a row to the TID set (the rows that pass the filter): directly from a btree, and
 * by way of a bitmap, of other indexes or of GIN. An entry of a btree has all rows with its key.
 */
#define COST_OF_BTREE_ROW 0.07
#define COST_OF_BTREE_ENTRY 0.3
#define COST_OF_BITMAP_ROW 0.7
#define COST_OF_GIN_ROW 2.0
/* Cost of adding a whole page to the TID set, by way of the bitmap of a BRIN index. */
#define COST_OF_BITMAP_PAGE 0.3
/* Cost of evaluating the query's filter on a heap row whose page was prefetched. */
#define COST_OF_TESTED_ROW 5.0
/*
 * A filter is costly if evaluating it takes longer than fetching the row. That is true of
 * to_tsvector(), but not of up to 25 plain operators.
 */
#define MAX_CHEAP_FILTER_COST COST_OF_TESTED_ROW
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
/* Cost of a row that a plan node returns or filters out, or that is sought in a hashed subquery. */
#define COST_OF_PLAN_ROW 0.7
/* Cost of looking up one key of an array in a btree. */
#define COST_OF_KEY (2 * COST_OF_BUFFER)

/*
 * Work spent on collecting the TIDs of the rows that pass the filter, as a fraction of the vector
 * search's cost, even if too many are expected for that to pay off. This detects filters that pass
 * far fewer rows than estimated.
 */
#define MIN_TID_SET_SHARE 0.1
/*
 * A scan averages the planner's estimate of its filter's selectivity with the fraction of rows that
 * have passed so far. The estimate counts as at most this many tested rows.
 */
#define MAX_ESTIMATE_WEIGHT 30

/*
 * Rows are tested before they are re-ranked if at most this fraction of them passes. With rerank =
 * index and 20,000 rows of minilm-384, a search then reads 357 pages instead of 453 if 10 % pass.
 * If 80 % pass, it would read 84 instead of 75.
 */
#define TEST_FIRST_SELECTIVITY 0.6

/* Number of rows that a query is expected to read if it has no LIMIT, or the LIMIT is not known. */
#define EXPECTED_LIMIT 10

/*
 * Returns the cost of this process's buffer accesses so far, in visits of graph nodes. The
 * difference between two calls measures the work done between them.
 */
static inline double
cost_of_buffers(void)
{
	return COST_OF_BUFFER *
		   (double) (pgBufferUsage.shared_blks_hit + pgBufferUsage.shared_blks_read +
					 pgBufferUsage.local_blks_hit + pgBufferUsage.local_blks_read);
}

#endif /* HNSWC_STRATEGY_H */
