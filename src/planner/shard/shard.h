/*
 * shard.h: searches of a partitioned table whose partitions lie on other servers.
 */
#ifndef HNSWC_SHARD_H
#define HNSWC_SHARD_H

#include "postgres.h"

#include "compat.h"
#include "optimizer/planner.h"

/*
 * Installs the planner and executor hooks that push ORDER BY distance LIMIT down to foreign
 * partitions, and defines the setting hnswc.partial_results. Call it once, when the library is
 * loaded.
 */
extern void shard_init(void);

/*
 * Splits each vector search of a table with foreign partitions, and plans the result with `plan`.
 * Returns NULL if no search can be split, or if a foreign server cannot run its whole subquery. The
 * caller then plans `parse`, which is unchanged.
 */
extern PlannedStmt *shard_plan(PLANNER_PARAMETERS, planner_hook_type plan);

/*
 * Called when the planner has opened a table. If `root` is the subquery that shard_plan() has
 * generated to read one postgres_fdw partition, gives its enum and domain columns types that
 * postgres_fdw can push down.
 */
extern void shard_describe_table(PlannerInfo *root, const RelOptInfo *rel);

#endif /* HNSWC_SHARD_H */
