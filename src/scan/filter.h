/*
 * filter.h: the interface by which a scan obtains a TID set of the rows that pass the query's
 * filter, for use as an inline filter or a pre-filter.
 *
 * Collecting the TIDs takes time in proportion to their number, or to the table. So it is done on
 * request, when strategy.c expects it to pay.
 */
#ifndef HNSWC_FILTER_H
#define HNSWC_FILTER_H

#include "postgres.h"

#include "access/genam.h"
#include "nodes/execnodes.h"
#include "scan/tidset.h"

/* The way in which RowFilter.collect() finds the TIDs. */
typedef enum TidSetOrigin
{
	TIDS_FROM_BTREE,  /* one scan of a btree, which can pause after any row */
	TIDS_FROM_BITMAP, /* a bitmap scan of one or more indexes, which cannot pause */
	TIDS_FROM_RANGES, /* a bitmap scan of a BRIN index, which finds only whole pages */
	TIDS_FROM_TABLE,  /* a sequential scan of the table, which cannot pause */
} TidSetOrigin;

/*
 * A provider of the TID set of rows that pass the filter: a Filtered Vector Scan node, or
 * table_scan.c for a plain index scan. Only the provider writes this struct. The scan reads it and
 * calls collect().
 */
typedef struct RowFilter
{
	/*
	 * Adds the TIDs of rows that pass to `rows`, and sets is_complete after the last one. With
	 * TIDS_FROM_BTREE it pauses once there are more than `most`, and the next call continues. NULL
	 * if the node cannot collect TIDs for its present parameters.
	 */
	void (*collect)(struct RowFilter *filter, IndexScanDesc scan, double most);
	TidSetOrigin origin;
	/*
	 * Set if collect() with INFINITY looks up the keys of a policy's access list, whatever the
	 * origin is. That can take longer than a search. Returns their number, but may stop counting
	 * after `most`; INFINITY if collect() must not look them up.
	 */
	double (*count_keys)(struct RowFilter *filter, double most);
	TidSet *rows;     /* TIDs collected so far; a plan node may keep them across rescans */
	bool is_complete; /* `rows` has all rows that pass */
	/* the conditions that define `rows` (Recheck Cond), to test a row fetched from the table */
	ExprState *conditions;
	double expected; /* the planner's estimate of the size of the complete TID set */
	/* cost of collecting `expected` TIDs; with TIDS_FROM_TABLE, only of reading the pages */
	double collect_cost;
	PlanState *node; /* the Filtered Vector Scan node; NULL for a plain index scan */
} RowFilter;

/*
 * Returns the CPU cost of evaluating a filter's conditions for one row, in visited graph nodes
 * (strategy.h). Buffers that the filter reads, for example in subqueries, are not included.
 */
extern double filter_cost_of_row(List *conditions);

/* Sets the filter of a scan, before its first row. The scan returns only rows that pass it. */
extern void scan_set_filter(IndexScanDesc scan, RowFilter *filter);

#endif /* HNSWC_FILTER_H */
