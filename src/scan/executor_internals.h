/*
 * executor_internals.h: what a scan does with private state of the executor and of the heap.
 */
#ifndef HNSWC_EXECUTOR_INTERNALS_H
#define HNSWC_EXECUTOR_INTERNALS_H

#include "postgres.h"

#include "access/htup_details.h"
#include "scan/scan.h"
#include "store/store.h"

/* Starts to fetch a row's page from disk, or its line pointer into the CPU's cache. */
extern void internals_prefetch_row(VectorScan *so, const ItemPointerData *tid);
/* Prefetches the row itself into the CPU's cache. Call it some time after the function above. */
extern void internals_prefetch_tuple(VectorScan *so, const ItemPointerData *tid);
/* Gives the executor the pinned page of the row that is returned. */
extern void internals_pin_row(VectorScan *so, const ItemPointerData *tid);
/* Adds rows that the scan has tested and not returned to the plan node's instrumentation. */
extern void internals_count_removed(VectorScan *so, double by_filter, double by_recheck);


/* A sequential scan of the table. It starts as zeros. */
typedef struct TableCursor
{
	PageSequence pages;
	Buffer buffer; /* the pinned page, which has the following rows */
	int nrows;
	int next_row;
	HeapTupleData rows[MaxHeapTuplesPerPage];
	OffsetNumber roots[MaxHeapTuplesPerPage];
} TableCursor;

/*
 * Stores the next visible row of the table in a slot, and sets *tid to the TID that indexes have
 * for it. At the end, clears the slot, releases the pin and returns false. The table is a heap.
 */
extern bool internals_next_row(VectorScan *so, TableCursor *cursor, TupleTableSlot *slot,
							   ItemPointerData *tid);

#endif /* HNSWC_EXECUTOR_INTERNALS_H */
