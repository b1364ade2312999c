/*
 * planner.h: the hooks in PostgreSQL's planner and executor; see README.
 */
#ifndef HNSWC_PLANNER_H
#define HNSWC_PLANNER_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/pathnodes.h"
#include "nodes/plannodes.h"

/* hooks.c */

/* Installs all hooks. Call it once, when the library is loaded. */
extern void hooks_init(void);

/*
 * Makes the planner ignore all other indexes of the table that has this index, until it is called
 * with InvalidOid. That is also needed after an error.
 */
extern void hooks_use_only(Oid index);

/* pgvector_indexes.c */

/* Keeps the planner from searching those of pgvector's indexes that one of ours replaces. */
extern void pgvector_hide_replaced(const RelOptInfo *rel, const IndexOptInfo *own);

/* Returns a table to pgvector's indexes if it needs them. Call it after our paths were added. */
extern void pgvector_choose_paths(PlannerInfo *root, RelOptInfo *rel);

/* unused_distance.c */

/* Removes the computation of unused distances from a finished plan. */
extern void unused_distance_remove(PlannedStmt *stmt);

#endif /* HNSWC_PLANNER_H */
