/*
 * table_rows.h: reads the table for a scan.
 */
#ifndef HNSWC_TABLE_ROWS_H
#define HNSWC_TABLE_ROWS_H

#include "postgres.h"

#include "scan/scan.h"

/* table_rows.c */

/*
 * Prepares the scan to read table rows: sets up so->table_pages and so->table, in the current
 * memory context.
 */
extern void rows_open(VectorScan *so);
/* Frees the scan's TableReader. */
extern void rows_close(VectorScan *so);
/*
 * Returns the cost of evaluating the filter for one row, in visited graph nodes (strategy.h).
 * Includes the Recheck Cond, unless the TID set makes it unnecessary, and the filter's own buffer
 * reads, as in subqueries, at their average so far.
 */
extern double rows_filter_cost(const VectorScan *so);
/*
 * Returns true if the scan evaluates its plan node's filter itself. A volatile filter is left to
 * the executor.
 */
extern bool rows_test_whole_filter(const VectorScan *so);
/*
 * Returns true if rows_test() has conditions to evaluate, and so has to fetch each row even from an
 * all-visible page.
 */
extern bool rows_have_conditions(const VectorScan *so);
/*
 * Returns true if a row found in the index is visible, is in the filter's TID set if the scan has
 * one, and passes the plan node's conditions. A volatile filter is not evaluated.
 */
extern bool rows_test(VectorScan *so, RowPlace place, const ItemPointerData *tid);
/*
 * Corrects the estimate of a source by testing its conditions on a sample of the table, at a cost
 * of at most `budget`. Returns false if they are unknown or costly, or have been sampled.
 */
extern bool rows_sample(VectorScan *so, TidSource *source, double budget);
/*
 * If the filter has rejected many rows, returns the CREATE INDEX commands that would spare the scan
 * most of them. Otherwise returns NULL. The text lasts as long as the scan's plan node.
 */
extern const char *rows_hint(const VectorScan *so);
/* Counts a candidate that has failed the filter before its exact distance was computed. */
extern void rows_reject(VectorScan *so);
/*
 * Returns true if this row may be compared with the query's threshold on the distance (so->cutoff),
 * to end the scan. If cutoff_guard() requires it, the row has to be visible, and pass the index
 * conditions and the conditions that precede the threshold in the filter. Otherwise ending the scan
 * could reveal a hidden row's distance, or raise an error that the executor would not raise.
 */
extern bool rows_may_use_cutoff(VectorScan *so, const ItemPointerData *tid);

/* table_rerank.c */

/*
 * Closes the TOAST table if it is open. Call it before a row is returned: the lock of an idle
 * cursor would keep VACUUM from truncating that table, or conflict with recovery.
 */
extern void rows_close_toast(VectorScan *so);
/*
 * Reads the toasted vectors that re-ranking has put off in order to read them together, and adds
 * their rows to so->results. Returns the number of rows added. Must follow a series of calls of
 * rows_rerank_element().
 */
extern int rows_end_batch(VectorScan *so);
/*
 * Returns the next row whose toasted vector waits for rows_end_batch(), so that the joins can test
 * the row before the vector is read. Returns NULL after the last one.
 */
extern const ItemPointerData *rows_next_precheck(VectorScan *so);
/*
 * Call when the joins have dropped the row that rows_next_precheck() last returned. Removes the row
 * from the batch of toasted vectors to read.
 */
extern void rows_drop_prechecked(VectorScan *so);
/*
 * Reads a row found in the index from the table, and adds it to so->results with its exact
 * distance. Returns false if it was not added, because it is invisible or fails the filter.
 */
extern bool rows_rerank_row(VectorScan *so, const ItemPointerData *tid);
/*
 * Re-ranks the rows of one element by their vectors in the table, and adds them to so->results.
 * Rows with toasted vectors are added only by the next rows_end_batch().
 */
extern void rows_rerank_element(VectorScan *so, NodeId element, NodeRow row);
/*
 * Computes the exact distance of the nearest result, which so far has only a lower bound. Includes
 * further results that the LIMIT needs, so that their reads overlap, unless the scan is lazy
 * (ScanOrder.is_lazy). Call rows_end_batch() next, for the toasted vectors.
 */
extern void rows_rerank_bounds(VectorScan *so);
/*
 * Reads all rows of a TID set from the table, and adds those that are visible and pass the filter
 * to so->results, with their exact distances.
 */
extern void rows_rerank_tid_set(VectorScan *so, const TidSet *rows);
/*
 * CandidateSource.advance for a NULL or zero query vector, for which any order is right: adds the
 * next row of the filter's TID set to so->results.
 */
extern bool rows_add_unordered(CandidateSource *source, VectorScan *so);

/* table_scan.c */

/* Returns true if no setting limits the scan to fewer rows than the table has. */
extern bool rows_may_return_all(const VectorScan *so);
/*
 * Returns true if the scan may read the whole table instead of the index: that is possible and
 * safe, and no setting such as hnsw.max_scan_tuples limits the scan to fewer rows.
 */
extern bool rows_may_read_table(const VectorScan *so);
/*
 * Reads the whole table, and adds all rows to so->output that pass the filter and have not been
 * returned (results.done). Rows that the index omits are added if `left_out` says so:
 * LEFT_OUT_NO_NULL for null vectors, LEFT_OUT_NO_ZERO for zero vectors. The plan assumed that there
 * are none, so this raises a serialization failure if the table cannot be read safely, or if their
 * place in the query's order is unknown.
 */
extern void rows_sort_table(VectorScan *so, int left_out);
/*
 * Returns the rows that are visible and pass the filter: of so->results.tid_set, or else of the
 * table, which must be a heap. Reads them in physical order. They may be beyond a cutoff.
 */
extern TidSet *rows_collect(VectorScan *so);
/* Returns the cost (strategy.h) of rows_collect(). */
extern double rows_collect_cost(const VectorScan *so);

#endif /* HNSWC_TABLE_ROWS_H */
