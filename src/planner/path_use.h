/*
 * path_use.h: which queries may use an ordered path, although its index may lack rows.
 */
#ifndef HNSWC_PATH_USE_H
#define HNSWC_PATH_USE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

typedef enum PathUse
{
	PATH_FREE,        /* the path may be used at its normal cost */
	PATH_LAST_RESORT, /* used only if the user has disabled all other paths */
	PATH_NEVER,
} PathUse;

/*
 * Returns whether an ordered path may be used, which depends on whether it returns all rows that
 * the query level needs. May mark the path's distance: see query/left_out.h.
 */
extern PathUse path_use(PlannerInfo *root, const IndexPath *path);

/* Returns true if a query level has a LIMIT that is small in relation to the rows of a table. */
extern bool path_use_takes_few(const PlannerInfo *root, double rows);

/* Returns true if the settings may end a scan before it has found all rows. */
extern bool path_use_may_end_early(const IndexPath *path);

/*
 * If the query level needs all rows, makes sure that no other server is asked to sort them by a
 * distance. Call it after the paths of a table, a join or ORDER BY have been added.
 */
extern void path_use_foreign(const PlannerInfo *root, RelOptInfo *rel);

/* Returns true if a table or a join is, or may become, the nullable side of a later join. */
extern bool path_use_is_nullable_side(const PlannerInfo *root, const RelOptInfo *rel);

#endif /* HNSWC_PATH_USE_H */
