/*
 * cost.h: the parts of cost.c that other files need to compare paths.
 */
#ifndef HNSWC_COST_H
#define HNSWC_COST_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Penalty for a vector index path that is to be used only if the user has disabled all other paths
 * (PATH_LAST_RESORT). It exceeds the cost of any ordinary plan, but not disable_cost.
 */
#define LAST_RESORT_COST 1.0e9

/* Returns the cost of an ordered path until the query's LIMIT is reached. */
extern Cost path_cost_at_limit(const PlannerInfo *root, const Path *path);

/*
 * Returns true if a non-vector index of the table, such as a btree, has a column that the filter of
 * a path uses. Its index conditions do not count.
 */
extern bool path_is_filter_indexed(const IndexPath *path);

/* If path_cost_at_limit() exceeds `most`, sets both costs of the path to that. */
extern void path_cap_cost(const PlannerInfo *root, Path *path, Cost most);

#endif /* HNSWC_COST_H */
