/*
 * path_use.h: which queries may use an ordered path, although its index may lack rows.
 */
#ifndef HNSWC_PATH_USE_H
#define HNSWC_PATH_USE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Tells if a query may use an ordered path of a vector index, which may not return all rows. */
typedef enum PathUse
{
	PATH_FREE,        /* the path may be used at its normal cost */
	PATH_LAST_RESORT, /* used only if the user has disabled all other paths */
	PATH_NEVER,
} PathUse;

/*
 * Decides whether an ordered vector index path may be used, which depends on whether it returns all
 * rows that the query level needs. If the answer relies on the table currently having no null or
 * zero vectors, sets the flag LEFT_OUT_NO_NULL or LEFT_OUT_NO_ZERO in the path's ORDER BY OpExpr,
 * so that this assumption is checked again at execution (query/left_out.h).
 */
extern PathUse path_use(PlannerInfo *root, const IndexPath *path);

/* Returns true if a query level has a LIMIT that is small in relation to the rows of a table. */
extern bool path_use_takes_few(const PlannerInfo *root, double rows);

/*
 * Returns true if settings such as hnsw.max_scan_tuples or iterative_scan = off may end the path's
 * scan before it has found all rows.
 */
extern bool path_use_may_end_early(const IndexPath *path);

/*
 * If the query level needs all rows, makes sure that no foreign server is asked to sort them by a
 * distance, because it might use an approximate index scan and lose rows. Call it after the paths
 * of a table, a join or ORDER BY have been added.
 */
extern void path_use_foreign(const PlannerInfo *root, RelOptInfo *rel);

/* Returns true if a table or a join is, or may become, the nullable side of a later join. */
extern bool path_use_is_nullable_side(const PlannerInfo *root, const RelOptInfo *rel);

#endif /* HNSWC_PATH_USE_H */
