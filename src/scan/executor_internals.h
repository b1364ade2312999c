/*
 * executor_internals.h: what a scan does with private state of the executor, heap and btree.
 */
#ifndef HNSWC_EXECUTOR_INTERNALS_H
#define HNSWC_EXECUTOR_INTERNALS_H

#include "postgres.h"

#include "access/htup_details.h"
#include "scan/scan.h"
#include "store/store.h"

/* Raises an error if a TID from the index points beyond the end of the table. */
extern void internals_check_row(VectorScan *so, const ItemPointerData *tid);
/* Prefetches a row's line pointer into the CPU's cache, if its page is in shared buffers. */
extern void internals_prefetch_line_pointer(VectorScan *so, const ItemPointerData *tid);
/* Starts to fetch a row's page from disk, or its line pointer into the CPU's cache. */
extern void internals_prefetch_row(VectorScan *so, const ItemPointerData *tid);
/*
 * Prefetches the start of a heap tuple into the CPU's cache. It reads the line pointer, so call it
 * some time after one of the two functions above.
 */
extern void internals_prefetch_tuple(VectorScan *so, const ItemPointerData *tid);
/*
 * Pins a row's heap page for the next table_index_fetch_tuple(), which saves a buffer lookup, and
 * releases the previous pin. Raises an error if the TID is beyond the end of the table.
 */
extern void internals_pin_row(VectorScan *so, const ItemPointerData *tid);
/*
 * Adds rows that the index scan has rejected itself, unseen by the executor, to EXPLAIN ANALYZE's
 * "Rows Removed by Filter" and "Rows Removed by Index Recheck".
 */
extern void internals_count_removed(VectorScan *so, double by_filter, double by_recheck);
/*
 * Adds the TIDs that a forward scan of a btree finds on its next page to a TID set. Returns the CPU
 * cost (strategy.h), which excludes reading buffers, or 0 at the end of the scan.
 */
extern double internals_read_btree(IndexScanDesc btree, TidSet *rows);

/*
 * State of a sequential scan of the heap that an index scan runs itself. Zero it before the first
 * internals_next_row().
 */
typedef struct TableCursor
{
	const TidSet *only;  /* if set, only these rows are read */
	BlockNumber soon[2]; /* pages whose tuples and whose line pointers are prefetched */
	TidCursor ahead;     /* for requesting the pages of `only` */
	PageSequence pages;  /* all pages, if `only` is NULL */
	Buffer buffer;       /* the present page, pinned; `rows` has its visible tuples */
	int nrows;
	int next_row;
	HeapTupleData rows[MaxHeapTuplesPerPage];
	OffsetNumber roots[MaxHeapTuplesPerPage]; /* the HOT chain root of each of `rows` */
} TableCursor;

/*
 * Stores the next visible row of the table in a slot, and sets *tid to its HOT chain root. At the
 * end, clears the slot, releases the pin and returns false. The table must be a heap.
 */
extern bool internals_next_row(VectorScan *so, TableCursor *cursor, TupleTableSlot *slot,
							   ItemPointerData *tid);
/* Ends a cursor without `only` before its last row: clears the slot, and releases the pin. */
extern void internals_stop_cursor(VectorScan *so, TableCursor *cursor, TupleTableSlot *slot);

#endif /* HNSWC_EXECUTOR_INTERNALS_H */
