/*
 * path.h: index paths in the order of a distance.
 */
#ifndef HNSWC_PATH_H
#define HNSWC_PATH_H

#include "postgres.h"

#include "nodes/pathnodes.h"
#include "query/chain.h"

/* Adds paths for this extension's indexes, in the order of the query, to a table's paths. */
extern void paths_add(PlannerInfo *root, RelOptInfo *rel);

/*
 * Makes the scans of a searched table first test the conditions that the predicates of its partial
 * indexes imply. A plan with such an index tests the others only for its rows, and they may raise
 * errors for the rest.
 */
extern void paths_test_predicates_first(PlannerInfo *root, RelOptInfo *rel);

/*
 * Returns a path for an index in the order of the query's first sort key, even if the planner has
 * made the same path. Returns NULL if the index does not have this order, or if its key columns are
 * not fixed.
 */
extern IndexPath *path_by_distance(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *index);

/*
 * Returns the distance by which an index can return its rows in the order of the query's first sort
 * key, or NULL.
 */
extern OpExpr *path_first_order(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *info);

/*
 * Returns the distance by which an index can return its rows in the order of a sort key, whose
 * expression is `expr`. Returns NULL if the index does not have this order.
 */
extern OpExpr *path_order(PlannerInfo *root, IndexOptInfo *index, const PathKey *key, Node *expr);

/*
 * Returns true if a scan of an index may compute distances from rows of the table. User code in the
 * indexed expression may see only rows that pass the filter, so the scan has to evaluate the
 * filter, too. That is not possible if it is volatile.
 */
extern bool path_may_read_rows(const IndexOptInfo *index);

/* Makes scans test these RestrictInfos before the others of the same security level. */
extern void paths_test_first(List *conditions);

#endif /* HNSWC_PATH_H */
