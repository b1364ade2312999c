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
#include "store/store.h"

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
	double collect_cost;   /* for that number; for a table without the tests of its rows */
	PlanState *node;       /* the node of a filtered scan; NULL for an index scan */
} RowFilter;

/* The part of a join node (planner/join) that the scans in its first child know. */
typedef struct JoinFilter
{
	CustomScanState css;

	/*
	 * Lets the node go on to collect the rows that pass the joins. Returns those of a heap once it
	 * has all of them, and NULL before. `next_step` is the cost of the search that would follow.
	 */
	const RowSet *(*take_turn)(struct JoinFilter *filter, PageReader *table, double next_step);
	double selectivity; /* expected fraction of the table's rows that pass, by the planner */
	bool has_passed;    /* a row has passed the joins; the next scan that is called clears this */
	bool allows_trials; /* the node discards the rows for which `is_trial` is set */
	bool is_trial;      /* the scan's last row is only being tested, and may come again */
	bool has_cutoff;    /* a filter on the distance may end the scans at any time */
	/* The scans add to these two. */
	double nrows;   /* rows that have been tested by the filter or the joins */
	double work;    /* cost of the searches, and of the buffers that the joins have read */
	double buffers; /* cost_of_buffers() when a scan last returned */
} JoinFilter;

/* Returns the cost of testing a row by a node's filter, without the buffers that this reads. */
extern double filter_cost_of_row(const PlanState *node);

/* Sets the filter of a scan, before its first row. The scan returns only rows that pass it. */
extern void scan_set_filter(IndexScanDesc scan, RowFilter *filter);

#endif /* HNSWC_FILTER_H */
