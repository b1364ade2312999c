/*
 * running_plan.h: finds the plan nodes around a running index scan.
 */
#ifndef HNSWC_RUNNING_PLAN_H
#define HNSWC_RUNNING_PLAN_H

#include "postgres.h"

#include "access/genam.h"
#include "nodes/execnodes.h"
#include "query/parent_nodes.h"

/* A row count that means "all rows": more than any table has. */
#define ALL_ROWS 1.0e18

#define SCORE_NODE_NAME "Vector Score"
#define JOIN_NODE_NAME "Vector Join"

/*
 * The plan node of an index scan, and the nodes above it that decide how many of its rows are
 * needed. The nodes outlive the scan.
 */
typedef struct ScanNodes
{
	PlanState *node;    /* an IndexScanState or a CustomScanState; NULL if it was not found */
	OpExpr *order;      /* the distance that the node orders by, or NULL */
	int marks;          /* LEFT_OUT_*: the plan's assumptions, such as "no vector is null" */
	LimitState *limit;  /* the LIMIT that ends the scan, or NULL */
	LimitState *page;   /* `limit`, or the outer LIMIT that a rewrite has copied it from */
	ScoreReader *score; /* node above that sorts by the distance and other columns, or NULL */
	JoinFilter *join;   /* node that tells the scan which rows pass the joins above, or NULL */
	bool is_direct;     /* each row is dropped or reaches `limit` before the next one is read */
	bool feeds_join;    /* each row is dropped or reaches `join` before the next one is read */
	bool may_drop;      /* nodes between the scan and `limit`, such as joins, may drop rows */
	double fraction;    /* share of the LIMIT expected from this scan; < 1 under Merge Append */
	double rows;        /* if `limit` is NULL: minimum number of rows that are read, or ALL_ROWS */
	bool is_fetched;    /* no plan node ends the scan; `rows` is what the client fetches first */
	/*
	 * The query may be another server's request to a shard, whose LIMIT includes an unknown OFFSET.
	 * So the first rows must not depend on it.
	 */
	bool is_stepwise;
} ScanNodes;

/*
 * Installs the hooks that remember the running query, so that an index scan can find its LIMIT and
 * filter in the plan. Called once, when the library is loaded.
 */
extern void running_init(void);

/*
 * Finds the plan node of `scan` in the running query, and the nodes above it, such as its LIMIT.
 * `filtered` is the custom scan node that has opened `scan` (planner/filtered), or NULL for a plain
 * index scan.
 */
extern ScanNodes running_nodes(IndexScanDesc scan, PlanState *filtered);

/*
 * Finds the Limit, Vector Score and Vector Join nodes above `node` in the running query's plan. The
 * result's `order` and `marks` describe an index scan's ORDER BY, and are not set.
 */
extern ScanNodes running_nodes_above(PlanState *node);

/*
 * Returns the count of the LIMIT above a scan, without its OFFSET; ALL_ROWS for LIMIT NULL. If
 * there is no LIMIT, returns the minimum number of rows that the query reads from the scan. With
 * ScanNodes.is_stepwise, any LIMIT counts as one of 10 rows, and the others count as its OFFSET.
 */
extern double running_limit(const ScanNodes *nodes);

/* Returns the OFFSET of the Limit node above a scan, or 0 if there is none. */
extern double running_offset(const ScanNodes *nodes);

/*
 * Returns true if a scan that runs out of rows may return those that it has found out of order.
 * With an OFFSET, they would shift rows of the previous page into this one.
 */
extern bool running_takes_late_rows(const ScanNodes *nodes);

/* Returns the executor's state of the innermost running query; NULL if there is none. */
extern EState *running_estate(void);

/* Returns the number of rows that a cursor is fetching now; ALL_ROWS for other queries. */
extern double running_fetched_rows(void);

/* Returns true if a call of a function is part of the innermost running query's plan. */
extern bool running_has_call(const FmgrInfo *call);

/* Returns the number of rows of a subquery's plan, but stops after more than `most`. Rewinds it. */
extern double running_count_rows(PlanState *plan, double most);

#endif /* HNSWC_RUNNING_PLAN_H */
