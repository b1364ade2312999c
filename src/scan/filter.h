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
#include "scan/rowset.h"

/* The origin of a set's rows. */
typedef enum SetOrigin
{
	SET_FROM_BTREE,  /* one scan of a btree, which can pause after any row */
	SET_FROM_BITMAP, /* a bitmap of any indexes */
	SET_FROM_TABLE,
} SetOrigin;

typedef struct RowFilter
{
	/*
	 * Adds the rows that pass to `rows`. Returns true if that has all of them. SET_FROM_BTREE
	 * pauses and returns false as soon as it has more than `most`.
	 */
	bool (*collect)(struct RowFilter *filter, IndexScanDesc scan, double most);
	SetOrigin origin;
	RowSet *rows;          /* kept when the scan is repeated */
	bool is_complete;      /* collect() has returned true */
	ExprState *conditions; /* of a filtered scan: true for the rows of the set */
	double expected;       /* number of rows, by the planner */
	double collect_cost;   /* for that number, in nodes that a search visits */
	PlanState *node;       /* the node of a filtered scan; NULL for an index scan */
} RowFilter;

/* Sets the filter of a scan, before its first row. The scan returns only rows that pass it. */
extern void scan_set_filter(IndexScanDesc scan, RowFilter *filter);

#endif /* HNSWC_FILTER_H */
