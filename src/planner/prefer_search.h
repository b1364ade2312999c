/*
 * prefer_search.h: makes sure that the plan of a search is fast even if the estimates are wrong.
 */
#ifndef HNSWC_PREFER_SEARCH_H
#define HNSWC_PREFER_SEARCH_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* prefer_search.c */

/*
 * Makes sure that an index with key columns is used if the key is a parameter. Call it after all
 * other paths of the table have been added.
 */
extern void prefer_keys(PlannerInfo *root, RelOptInfo *rel);

/*
 * If the best search of a table or a join can change its strategy, limits its costs by those of the
 * exact plan, and notes it for prefer_search(). Call it after the paths have been added.
 */
extern void prefer_note_search(PlannerInfo *root, RelOptInfo *rel);

/* Makes a score node cheaper than its exact plan if its input can change its strategy. */
extern void prefer_score(PlannerInfo *root, Path *score, const Path *input, const Path *exact);

/*
 * Makes the noted search the only path of the last step that sorts a query level's rows, whatever
 * number of rows the planner expects. `input` is the step before.
 */
extern void prefer_search(PlannerInfo *root, const RelOptInfo *input, RelOptInfo *output);

/* generic_plan.c */

/* Returns true if a generic plan is being made, which may lack an index that custom plans have. */
extern bool generic_plan_loses_index(const PlannerInfo *root);

#endif /* HNSWC_PREFER_SEARCH_H */
