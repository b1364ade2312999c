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

/* The way in which a TidSource finds its TIDs. */
typedef enum TidSetOrigin
{
	TIDS_FROM_BTREE,  /* one scan of a btree, which can pause after any page */
	TIDS_FROM_BITMAP, /* a bitmap scan of other indexes or for an OR, which cannot pause */
	TIDS_FROM_GIN,    /* the same for a GIN index, which calls a function for each row */
	TIDS_FROM_RANGES, /* a bitmap scan of a BRIN index, which finds only whole pages */
	TIDS_FROM_KEYS,   /* a bitmap scan for a policy's access list with many keys */
} TidSetOrigin;

/* A way to find the rows that pass a part of the filter. */
typedef struct TidSource
{
	TidSetOrigin origin;
	ExprState *conditions; /* that part; NULL if the plan node's filter has it */
	double planned;        /* the planner's estimate of the fraction of the table that passes */
	double fraction;       /* that estimate, corrected by rows_sample() and by `rows` */
	bool is_sampled;
	/* the planner's cost of a bitmap, or a btree's cost until now */
	double cost;
	TidSet *rows; /* collected so far */
} TidSource;

/*
 * The part of a Filtered Vector Scan node that provides the TID set, and may keep it across
 * rescans. The scan writes only the estimates of the sources.
 */
typedef struct RowFilter
{
	/*
	 * Collects the TIDs of an unread source. After the last one, removes it from `unread`, and
	 * restricts `rows` to them. A btree pauses once its cost exceeds `budget`, and the next call
	 * continues. NULL if the node has no source for its present parameters.
	 */
	void (*collect)(struct RowFilter *filter, TidSource *source, double budget);
	/*
	 * For TIDS_FROM_KEYS, which can take longer than a search: returns the number of keys, but may
	 * stop counting after `most`; INFINITY if collect() must not look them up.
	 */
	double (*count_keys)(struct RowFilter *filter, double most);
	List *unread;      /* TidSources */
	TidSet *rows;      /* the rows that all other sources have found; NULL if there is none */
	List *conditions;  /* the ExprStates of all sources (Recheck Cond) */
	List *unproven;    /* those that a member of `rows` may fail */
	double table_rows; /* as the planner has assumed */
	double planned;    /* the planner's estimate of the number of rows that pass all sources */
	PlanState *node;
} RowFilter;

/*
 * Returns the CPU cost of evaluating a filter's conditions for one row, in visited graph nodes
 * (strategy.h). Buffers that the filter reads, for example in subqueries, are not included.
 */
extern double filter_cost_of_row(List *conditions);

/* Sets the filter of a scan, before its first row. The scan returns only rows that pass it. */
extern void scan_set_filter(IndexScanDesc scan, RowFilter *filter);

#endif /* HNSWC_FILTER_H */
