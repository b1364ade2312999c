/*
 * cost.h: the parts of cost.c that other files need to compare paths.
 */
#ifndef HNSWC_COST_H
#define HNSWC_COST_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Cost that is added to a path of last resort (PATH_LAST_RESORT). It exceeds the cost of any
 * ordinary plan, but not the penalty for a path that the user has disabled.
 */
#define LAST_RESORT_COST 1.0e9

/* Returns the cost of an ordered path until the query's LIMIT is reached. */
extern Cost path_cost_at_limit(const PlannerInfo *root, const Path *path);

/*
 * Returns true if an index of another access method has a column that the query's conditions use,
 * other than a key column of the vector index `info`.
 */
extern bool path_is_filter_indexed(const IndexOptInfo *info);

#endif /* HNSWC_COST_H */
