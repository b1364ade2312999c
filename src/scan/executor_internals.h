/*
 * executor_internals.h: what a scan does with private state of the executor and of the heap.
 */
#ifndef HNSWC_EXECUTOR_INTERNALS_H
#define HNSWC_EXECUTOR_INTERNALS_H

#include "postgres.h"

#include "scan/scan.h"

/* Starts to fetch a row's page from disk, or its line pointer into the CPU's cache. */
extern void internals_prefetch_row(VectorScan *so, const ItemPointerData *tid);
/* Prefetches the row itself into the CPU's cache. Call it some time after the function above. */
extern void internals_prefetch_tuple(VectorScan *so, const ItemPointerData *tid);
/* Gives the executor the pinned page of the row that is returned. */
extern void internals_pin_row(VectorScan *so, const ItemPointerData *tid);
/* Adds rows that the scan has tested and not returned to the plan node's instrumentation. */
extern void internals_count_removed(VectorScan *so, double by_filter, double by_recheck);

/*
 * Sets roots[i] to the offset by which indexes know the row at offset i + 1, for all rows on the
 * page of a slot's row. Takes the page's share lock.
 */
extern void internals_read_roots(TupleTableSlot *slot, OffsetNumber *roots);

#endif /* HNSWC_EXECUTOR_INTERNALS_H */
