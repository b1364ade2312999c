/*
 * table_rows.h: reads the table for a scan.
 */
#ifndef HNSWC_TABLE_ROWS_H
#define HNSWC_TABLE_ROWS_H

#include "postgres.h"

#include "scan/scan.h"

/* table_rows.c */

/* Prepares so->table_pages and so->table, in the current memory context. */
extern void rows_open(VectorScan *so);
/* Frees the scan's TableReader. */
extern void rows_close(VectorScan *so);
/* Returns the cost of evaluating the filter for a row, judging by the tests until now. */
extern double rows_filter_cost(const VectorScan *so);
/* Returns true if the scan evaluates the whole filter of its plan node, which is not volatile. */
extern bool rows_test_whole_filter(const VectorScan *so);
/* Returns true if rows_test() evaluates conditions, for which it reads the row. */
extern bool rows_have_conditions(const VectorScan *so);
/*
 * Returns true if a row of the index is visible, and passes what the scan evaluates of the filter.
 */
extern bool rows_test(VectorScan *so, RowPlace place, const ItemPointerData *tid);
/* Counts a candidate that has failed the filter before its exact distance was computed. */
extern void rows_reject(VectorScan *so);
/* Returns true if so->cutoff may end the scan at this row, because the row is not hidden. */
extern bool rows_may_use_cutoff(VectorScan *so, const ItemPointerData *tid);

/* table_rerank.c */

/*
 * Closes the TOAST table if it is open. Call it before a row is returned: the lock of an idle
 * cursor would keep VACUUM from truncating that table, or conflict with recovery.
 */
extern void rows_close_toast(VectorScan *so);
/*
 * Must follow the calls of rows_rerank_element(). Reads the vectors that they have left in the
 * TOAST table, and adds their rows to the results. Returns the number of these.
 */
extern int rows_end_batch(VectorScan *so);
/* Returns the next of the rows that wait for rows_end_batch(); NULL after the last. */
extern const ItemPointerData *rows_next_precheck(VectorScan *so);
/* Rejects the row that rows_next_precheck() has just returned, so that its vector is not read. */
extern void rows_drop_prechecked(VectorScan *so);
/* Re-ranks a row that the index has. Returns true if it has been added to the results. */
extern bool rows_rerank_row(VectorScan *so, const ItemPointerData *tid);
/* Re-ranks the rows of one element from the table and adds them to the results. */
extern void rows_rerank_element(VectorScan *so, NodeId element, const ItemPointerData *heap_tid,
								NodeId duplicates);
/*
 * Replaces the nearest result, which is a bound, by its exact distance. If vectors are in the TOAST
 * table, it does so for further results that the query is sure to need. Call rows_end_batch() next.
 */
extern void rows_rerank_bounds(VectorScan *so);
/*
 * Computes the distances of rows, and adds those that are visible to the snapshot to the results.
 */
extern void rows_rerank_tid_set(VectorScan *so, const TidSet *rows);
/*
 * Tests the rows of results.tid_set in physical order, and returns those that pass. Gives up and
 * returns NULL as soon as it expects more than `most` of them.
 */
extern TidSet *rows_narrow_tid_set(VectorScan *so, double most);
/*
 * CandidateSource.advance for a scan without a query vector: adds the next row of results.tid_set.
 */
extern bool rows_add_unordered(CandidateSource *source, VectorScan *so);

/* table_scan.c */

/* Returns true if the scan can read all rows of the table, and the user's limits allow it. */
extern bool rows_may_read_table(const VectorScan *so);
/*
 * Reads the table, and adds all rows to the output that pass, are farther than `after`, and are not
 * in results.done. `left_out` has LEFT_OUT_NO_NULL and LEFT_OUT_NO_ZERO for the kinds of rows that
 * are added although the index does not have them. Raises a serialization failure if their place in
 * the order is not known.
 */
extern void rows_sort_table(VectorScan *so, double after, int left_out);
/*
 * If the scan has a filter, adds the rows to the output that pass it but are not in the index.
 * `kinds` is like `left_out` above.
 */
extern void rows_add_unindexed(VectorScan *so, int kinds);
/*
 * Returns a filter for an index scan with a WHERE clause, which reads the table to find the rows
 * that pass.  Returns NULL if that is not possible, for example if the clause has volatile
 * functions.
 */
extern RowFilter *rows_create_filter(VectorScan *so);

#endif /* HNSWC_TABLE_ROWS_H */
