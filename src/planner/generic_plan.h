/*
 * generic_plan.h: decides whether a prepared search should be planned once or for each execution.
 */
#ifndef HNSWC_GENERIC_PLAN_H
#define HNSWC_GENERIC_PLAN_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Lowers the cost of `search`, the result of prefer_search(), so that the plan cache chooses its
 * generic plan, unless the values of parameters may give a better one.
 */
extern void generic_plan_favor(const PlannerInfo *root, Path *search);

/*
 * Raises the cost of a generic plan with a search that lacks an index, so that the plan cache keeps
 * making custom plans. `output` is the final relation of the statement's top query level.
 */
extern void generic_plan_charge(PlannerInfo *root, RelOptInfo *output);

#endif /* HNSWC_GENERIC_PLAN_H */
