/*
 * filter.h: the set of rows that pass a query's filter, for a scan that returns them in order of
 * distance.
 *
 * Collecting the set takes time in proportion to the table or to the set. strategy.c decides when
 * that pays.
 */
#ifndef HNSWC_FILTER_H
#define HNSWC_FILTER_H

#include "postgres.h"

#include "access/genam.h"
#include "nodes/execnodes.h"
#include "scan/tidset.h"

/* The origin of a set's rows. */
typedef enum TidSetOrigin
{
	TIDS_FROM_BTREE,  /* one scan of a btree, which can pause after any row */
	TIDS_FROM_BITMAP, /* a bitmap of any indexes */
	TIDS_FROM_TABLE,
} TidSetOrigin;

/* Only the provider of collect() writes this struct: a filtered scan, or table_scan.c. */
typedef struct RowFilter
{
	/*
	 * Adds the rows that pass to `rows`, and sets is_complete if that has all of them.
	 * TIDS_FROM_BTREE pauses as soon as it has more than `most`.
	 */
	void (*collect)(struct RowFilter *filter, IndexScanDesc scan, double most);
	TidSetOrigin origin;
	TidSet *rows;          /* kept when the scan is repeated */
	bool is_complete;      /* `rows` has all rows that pass */
	ExprState *conditions; /* of a filtered scan: true for the rows of the set */
	double expected;       /* number of rows, by the planner */
	double collect_cost;   /* for that number; for a table without the tests of its rows */
	PlanState *node;       /* the node of a filtered scan; NULL for an index scan */
} RowFilter;

/* Returns the cost of testing a row by a node's filter, without the buffers that this reads. */
extern double filter_cost_of_row(const PlanState *node);

/* Sets the filter of a scan, before its first row. The scan returns only rows that pass it. */
extern void scan_set_filter(IndexScanDesc scan, RowFilter *filter);

#endif /* HNSWC_FILTER_H */
