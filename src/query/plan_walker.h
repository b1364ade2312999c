/*
 * plan_walker.h: visits all nodes of a finished plan.
 */
#ifndef HNSWC_PLAN_WALKER_H
#define HNSWC_PLAN_WALKER_H

#include "postgres.h"

#include "nodes/plannodes.h"

/* Called with a plan node. May replace it by setting *plan to another node, but not to NULL. */
typedef void (*PlanVisitor)(Plan **plan, void *arg);

/*
 * Calls visit for each node of a statement's plan and its subplans. A node is visited before its
 * inputs; if visit replaces it, the inputs of the new node are visited.
 */
extern void plan_walk(PlannedStmt *stmt, PlanVisitor visit, void *arg);

#endif /* HNSWC_PLAN_WALKER_H */
