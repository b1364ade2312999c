/*
 * running_plan.h: finds the plan nodes around a running index scan.
 */
#ifndef HNSWC_RUNNING_PLAN_H
#define HNSWC_RUNNING_PLAN_H

#include "postgres.h"

#include "access/genam.h"
#include "nodes/execnodes.h"
#include "query/parent_nodes.h"

/* A number of rows that stands for all. */
#define ALL_ROWS 1.0e18

#define SCORE_NODE_NAME "Vector Score"
#define JOIN_NODE_NAME "Vector Join"

/* The plan node of a scan, and what reads its rows. The nodes outlive the scan. */
typedef struct ScanNodes
{
	PlanState *node;    /* an IndexScanState or a CustomScanState; NULL if it was not found */
	OpExpr *order;      /* the distance that the node orders by, or NULL */
	int marks;          /* of that distance: see left_out.h */
	LimitState *limit;  /* the LIMIT that ends the scan, or NULL */
	ScoreReader *score; /* the score node that ends the scan, or NULL */
	JoinFilter *join;   /* the join node that sorts the scan's rows, or NULL */
	bool is_direct;     /* each row is dropped or reaches `limit` before the next one is read */
	bool feeds_join;    /* the same for `join` */
	bool may_drop;      /* nodes between the scan and `limit`, such as joins, may drop rows */
	double fraction;    /* expected fraction of the LIMIT's rows that come from this scan */
	double rows;     /* without a LIMIT: the number of rows that are read at least, or ALL_ROWS */
	bool is_fetched; /* only the client ends the scan, and `rows` is what it fetches first */
} ScanNodes;

/* Installs the hooks that remember the running query. Called once, when the library is loaded. */
extern void running_init(void);

/*
 * Returns the nodes that belong to a scan of the running query. `filtered` is the filtered scan
 * that uses `scan`, or NULL for an index scan.
 */
extern ScanNodes running_nodes(IndexScanDesc scan, PlanState *filtered);

/* Returns what reads the rows of any node of the running query. `order` is not set. */
extern ScanNodes running_nodes_above(PlanState *node);

/* Returns the count of a scan's LIMIT; without a LIMIT, nodes->rows. */
extern double running_limit(const ScanNodes *nodes);

/* Returns the OFFSET of that LIMIT, or 0. */
extern double running_offset(const ScanNodes *nodes);

/* Returns the number of rows that a cursor is fetching now; ALL_ROWS for other queries. */
extern double running_fetched_rows(void);

#endif /* HNSWC_RUNNING_PLAN_H */
