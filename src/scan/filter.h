/*
 * filter.h: the set of rows that pass a query's filter, for a scan that returns them in order of
 * distance.
 *
 * Collecting the set takes time in proportion to the table or to the set.  So a scan starts without
 * it, unless the set is small, and drops the rows that do not pass.  When the search
 * has cost as much as the set would, the set is collected and all its rows are ranked.
 */
#ifndef HNSWC_FILTER_H
#define HNSWC_FILTER_H

#include "postgres.h"

#include "access/genam.h"
#include "nodes/execnodes.h"
#include "scan/rowset.h"

typedef struct RowFilter
{
	/* Returns the rows that pass, in memory that lives as long as the filter needs `rows`. */
	RowSet *(*collect)(struct RowFilter *filter, IndexScanDesc scan);
	RowSet *rows;          /* NULL until they have been collected; kept when the scan is repeated */
	ExprState *conditions; /* of a filtered scan: true for the rows of the set */
	double expected;       /* number of rows, by the planner */
	double collect_cost;   /* in nodes that a search visits */
	PlanState *node;       /* the node of a filtered scan; NULL for an index scan */
} RowFilter;

/* Sets the filter of a scan, before its first row. The scan returns only rows that pass it. */
extern void scan_set_filter(IndexScanDesc scan, RowFilter *filter);

#endif /* HNSWC_FILTER_H */
