/*
 * adaptive.h: makes sure that the plan of a search is fast even if the estimates are wrong.
 */
#ifndef HNSWC_ADAPTIVE_H
#define HNSWC_ADAPTIVE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* adaptive.c */

/*
 * Makes sure that an index with key columns is used if the key is a parameter. Call it after all
 * other paths of the table have been added.
 */
extern void adaptive_prefer_keys(PlannerInfo *root, RelOptInfo *rel);

/*
 * Makes the best search among the paths of a table or a join cheaper than sorting its rows, if the
 * search can change to the exact plan itself. Call it after the paths have been added.
 */
extern void adaptive_prefer_search(PlannerInfo *root, RelOptInfo *rel);

/* generic_plan.c */

/*
 * Returns true if a generic plan is being made for the search of a table, and it may lack an index
 * or a join order that plans for known parameters have.
 */
extern bool generic_plan_is_worse(PlannerInfo *root, RelOptInfo *rel);

#endif /* HNSWC_ADAPTIVE_H */
