/*
 * prefer_search.h: makes sure that the plan of a search is fast even if the estimates are wrong.
 */
#ifndef HNSWC_PREFER_SEARCH_H
#define HNSWC_PREFER_SEARCH_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* A path is made to win by lowering its cost to this fraction of the competing path's. */
#define PREFERRED_FACTOR 0.95

/*
 * If the best search of a table or a join has a small LIMIT and can switch to pre-filtering while
 * it runs, caps its costs relative to the exact plan, and saves it for prefer_search(). Call it
 * after the paths of `rel` have been added.
 */
extern void prefer_note_search(PlannerInfo *root, RelOptInfo *rel);

/*
 * Makes `score`, the path of a score node, cheaper than `exact`. Does so only if its search `input`
 * can switch to pre-filtering, because wrong row estimates then do little harm.
 */
extern void prefer_score(PlannerInfo *root, Path *score, const Path *input, const Path *exact);

/*
 * If prefer_note_search() has saved a search for this query level, makes it the only path of
 * `output`, whatever number of rows the planner expects. `output` is the last upper relation that
 * sorts the rows (ORDER BY, or a window), and `input` is the relation that it reads. Returns the
 * search, or NULL if there is none.
 */
extern Path *prefer_search(PlannerInfo *root, const RelOptInfo *input, RelOptInfo *output);

/*
 * Returns the cost of the exact plan if prefer_note_search() has saved a search for this query
 * level, otherwise 0.
 */
extern Cost prefer_exact_cost(PlannerInfo *root);

/* Lowers the costs of a search, so that it starts no JIT compilation, which would take longer. */
extern void prefer_no_jit(Path *search);

#endif /* HNSWC_PREFER_SEARCH_H */
