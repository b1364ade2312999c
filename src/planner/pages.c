/*
 * pages.c: gives all result pages of a search the plan of the first page.
 *
 * Queries that differ only in their OFFSET have to return parts of one sequence of rows. A search
 * may miss rows, so each plan has a sequence of its own, and a change of plan between two pages
 * repeats or skips rows. PostgreSQL uses the OFFSET in three places. limit_ignore_offset() undoes
 * the first, and this file the others:
 *
 *   - the number of rows for which paths are chosen (tuple_fraction and limit_tuples);
 *   - the cost of a sort, which keeps LIMIT + OFFSET rows;
 *   - the cost of the Limit node, by which it chooses between the last paths.
 */
#include "postgres.h"

#include "compat.h"
#include "planner/cost.h"
#include "planner/limit.h"
#include "planner/planner.h"
#include "planner/prefer_search.h"
#include "planner/searches.h"

/*
 * add_path() takes costs within this factor for equal (STD_FUZZ_FACTOR), and then keeps the path
 * with the lower total cost. A search that it has discarded for one page must not win on another.
 */
#define FUZZ_FACTOR 1.01

void
pages_choose_path(PlannerInfo *root, RelOptInfo *output)
{
	Path *best = NULL;
	Cost least = 0;
	bool has_search = false;
	ListCell *cell;

	foreach (cell, root->tuple_fraction >= 1 ? output->pathlist : NIL)
		has_search |= search_is_in(lfirst(cell));
	if (!has_search)
		return;
	/* the paths are sorted by their disabled nodes, and then by total cost */
	foreach (cell, output->pathlist)
	{
		Path *path = lfirst(cell);
		Cost cost = path_cost_at_limit(root, path) - limit_cost_of_offset(root, path);

		if (best == NULL ||
			(cost * FUZZ_FACTOR < least && PATH_DISABLED_NODES(path) == PATH_DISABLED_NODES(best)))
		{
			best = path;
			least = cost;
		}
	}
	output->pathlist = list_make1(best);
	/* PostgreSQL charges for a tenth of the rows if the OFFSET is unknown */
	if (root->parse->limitOffset != NULL && !IsA(root->parse->limitOffset, Const) &&
		least < LAST_RESORT_COST && search_is_in(best))
		prefer_no_jit(best);
}
