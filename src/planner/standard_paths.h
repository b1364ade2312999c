/*
 * standard_paths.h: lets PostgreSQL's planner create its own paths for a table once more.
 */
#ifndef HNSWC_STANDARD_PATHS_H
#define HNSWC_STANDARD_PATHS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Returns the paths that PostgreSQL makes for a table with these indexes, without joins: a list of
 * Path. Does not change the table's own paths.
 */
extern List *standard_paths_of_indexes(PlannerInfo *root, const RelOptInfo *rel, List *indexes);

/*
 * Replaces all paths of a table by PostgreSQL's standard paths, with the current estimates. Call it
 * before joins are planned.
 */
extern void standard_paths_recreate(PlannerInfo *root, RelOptInfo *rel);

/* Returns the RelOptInfos of a table's children, except those that the planner has excluded. */
extern List *standard_paths_children(const PlannerInfo *root, const RelOptInfo *rel);

/* Returns true if a path looks up one value in a unique index. */
extern bool path_is_unique_lookup(const Path *path);

#endif /* HNSWC_STANDARD_PATHS_H */
