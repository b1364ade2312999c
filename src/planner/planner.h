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

/* unused_distance.c */

/* Removes the computation of unused distances from a finished plan. */
extern void unused_distance_remove(PlannedStmt *stmt);

#endif /* HNSWC_PLANNER_H */
