/*
 * shard.h: searches of a partitioned table whose partitions lie on other servers.
 *
 * Such a search is planned as one subquery for each partition, which its server runs as a whole.
 * split.h shows the form that a query gets.
 */
#ifndef HNSWC_SHARD_H
#define HNSWC_SHARD_H

#include "postgres.h"

#include "compat.h"
#include "optimizer/planner.h"

/*
 * Installs the hooks for split searches and defines the setting hnswc.partial_results. Call it
 * once, when the library is loaded.
 */
extern void shard_init(void);

/*
 * Plans a statement with one subquery for each partition, using the planner function `plan`.
 * Returns NULL if the statement has no search that can be split, or if a server cannot run its
 * whole subquery. Does not change `parse`.
 */
extern PlannedStmt *shard_plan(PLANNER_PARAMETERS, planner_hook_type plan);

/* Prepares the subquery of a shard for its server. Called when the planner has opened a table. */
extern void shard_describe_table(PlannerInfo *root, const RelOptInfo *rel);

#endif /* HNSWC_SHARD_H */
