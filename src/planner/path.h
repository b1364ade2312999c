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
 * If a table has a vector index for the query's order, makes its scans first test the conditions
 * that the predicate of a usable partial index implies. A plan with the partial index evaluates the
 * other conditions only for rows that satisfy the predicate. They may raise errors for other rows,
 * which must not happen just because a vector search was chosen instead.
 */
extern void paths_test_predicates_first(PlannerInfo *root, RelOptInfo *rel);

/*
 * Returns a path for an index in the order of the query's first sort key, even if the planner has
 * made the same path. Returns NULL if the index does not have this order, or if the query lacks an
 * equality condition for a key column.
 */
extern IndexPath *path_by_distance(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *index);

/* Returns path_order() for the query's first sort key, or NULL if there is none. */
extern OpExpr *path_first_order(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *info);

/*
 * Returns the ORDER BY operator (indexed expression <op> query vector) with which an index returns
 * its rows in the order of a sort key, whose expression is `expr`. Returns NULL if the index does
 * not have this order.
 */
extern OpExpr *path_order(PlannerInfo *root, IndexOptInfo *index, const PathKey *key, Node *expr);

/*
 * Returns true if a scan of an index may compute distances from rows of the table. User code in the
 * indexed expression must not see rows that row-level security hides, so the scan has to evaluate
 * the filter before the executor does. A volatile filter must not run twice, so with such code the
 * result is then false.
 */
extern bool path_may_read_rows(PlannerInfo *root, const IndexPath *path);

/* Makes scans test these RestrictInfos before the others of the same security level. */
extern void paths_test_first(List *conditions);

/* Removes the plain scans of an index from the paths of its table. */
extern void path_remove_all(RelOptInfo *rel, const IndexOptInfo *info);
/* Adds a result of path_by_distance(), which may be NULL, unless the table has an equal path. */
extern void path_add_if_missing(PlannerInfo *root, RelOptInfo *rel, IndexPath *path);

#endif /* HNSWC_PATH_H */
