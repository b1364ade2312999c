/*
 * prefer_search.c: prefers plans whose time depends little on the planner's estimates.
 *
 * The exact plan seems cheapest if few rows are expected. But statistics may be missing or
 * outdated, conditions may be correlated, and a generic plan serves all values. If many rows pass,
 * it can take 100 times as long as a search. The opposite mistake is cheap: a scan that finds too
 * few rows switches to pre-filtering, with a TID set from another index, from the table or from the
 * joins (scan/strategy.c). So a scan that can switch is chosen for any estimate.
 *
 * cost.c decides between the vector indexes.
 */
#include "postgres.h"

#include "am/am.h"
#include "jit/jit.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "planner/limit.h"
#include "planner/prefer_search.h"
#include "planner/cost.h"
#include "planner/filtered/filtered.h"
#include "planner/join/join.h"
#include "planner/key_choice.h"
#include "planner/key_paths.h"
#include "planner/match_paths.h"
#include "planner/path.h"
#include "planner/replan.h"
#include "planner/searches.h"
#include "planner/standard_paths.h"
#include "query/expression.h"
#include "scan/strategy.h"
#include "utils/selfuncs.h"

/*
 * Cap on the total cost of a search that can switch to pre-filtering while it runs, relative to the
 * total cost of the exact plan.
 */
#define MAX_TOTAL_FACTOR 2.0
/*
 * Cap on the startup cost of a vector search that is to be chosen whatever the row estimates are,
 * relative to the total cost of the exact plan. The low startup cost keeps add_path() from
 * discarding the search.
 */
#define FIRST_ROWS_FRACTION 0.1
/*
 * A partition that is not searched by a vector index has to be sorted. If it is expected to return
 * more than this number of rows, a join over vector index scans of the other partitions is not
 * forced, but has to win by its cost.
 */
#define MAX_SORTED_ROWS 200
/*
 * A vector search is chosen regardless of its cost only if its LIMIT is a small fraction of the
 * table's rows. A threshold in WHERE (v <-> $1 < 0.3) usually ends the search long before the
 * LIMIT, so the LIMIT may then be larger by this factor. A search that does fill the larger LIMIT
 * takes about twice as long as a sort.
 */
#define THRESHOLD_FACTOR 5

/*
 * Returns true if a vector scan that switches to pre-filtering can collect the rows that pass the
 * filter about as fast as the exact plan. `in_join_node` says that the scan is below a join node,
 * whose pre-filter subplan collects them.
 */
static bool
can_replace_exact(PlannerInfo *root, const Path *scan, bool in_join_node)
{
	const Path *exact = search_exact_path(scan->parent);
	OpExpr *distance;
	const IndexOptInfo *index = filtered_path_index(scan, &distance);

	if (in_join_node)
		return true;
	if (exact == NULL ||
		(IsA(scan, IndexPath) && path_use_may_end_early((const IndexPath *) scan)) ||
		!repeatable_filter(root, scan))
		return false;
	if (exact->pathtype == T_SeqScan || match_is_path(exact) ||
		(IsA(exact, BitmapHeapPath) && key_required_words(index) != NIL &&
		 handler_vector_column(index) == 0))
		return true;
	if (IsA(exact, IndexPath) ? path_is_unique_lookup(exact) : !IsA(exact, BitmapHeapPath))
		return false;
	return IsA(scan, CustomPath) ||
		   (handler_vector_column(index) > 0 &&
			!key_choice_filter_is_narrower(root, (const IndexPath *) scan));
}

/*
 * Returns true if a search takes at most a few times as long as the exact plan for any selectivity,
 * because all its scans can switch to pre-filtering. `in_join_node` says that `path` is below a
 * join node.
 */
static bool
is_adaptive(PlannerInfo *root, const Path *path, bool in_join_node)
{
	OpExpr *distance;
	ListCell *cell;

	if (filtered_path_index(path, &distance) != NULL)
		return can_replace_exact(root, path, in_join_node);
	if (search_table_rows(path) == 0)
		return !in_join_node || path->rows <= MAX_SORTED_ROWS;
	foreach (cell, search_inputs(path))
		if (!is_adaptive(root, lfirst(cell), in_join_node || search_is_join_node(path)))
			return false;
	return in_join_node || join_keeps_rows(path);
}

/*
 * Returns true if `search` should be chosen whatever the row estimates are: its LIMIT is small for
 * the table, and it stays fast if few rows pass the filter.
 */
static bool
is_preferred(PlannerInfo *root, const Path *search)
{
	double factor = expr_has_distance((Node *) root->parse->jointree) ? THRESHOLD_FACTOR : 1;

	return path_use_takes_few(root, factor * search_table_rows(search)) &&
		   is_adaptive(root, search, false);
}

/*
 * Returns a private upper relation, by which prefer_note_search() passes data to prefer_search().
 * Its pathlist is NIL, or has the preferred search and a dummy path with the total cost of the
 * exact plan.
 */
static RelOptInfo *
noted_paths(PlannerInfo *root)
{
	/* the planner's own relation has no relids, and shard.c uses other stages with these */
	return fetch_upper_rel(root, UPPERREL_WINDOW, root->all_baserels);
}

void
prefer_note_search(PlannerInfo *root, RelOptInfo *rel)
{
	Relids tables = top_relids(rel);
	Path *path = bms_is_subset(root->all_baserels, tables) ? search_best_path(root, rel) : NULL;
	const Path *exact = path != NULL ? search_exact_path(rel) : NULL;
	Path *costs;

	/* without a filter and with a known LIMIT, the estimates are reliable, so let costs decide */
	if (exact == NULL ||
		(IS_SIMPLE_REL(rel) && rel->baserestrictinfo == NIL && root->tuple_fraction >= 1) ||
		!is_preferred(root, path))
		return;
	path->startup_cost = Min(path->startup_cost, exact->total_cost * FIRST_ROWS_FRACTION);
	path->total_cost = Min(path->total_cost, exact->total_cost * MAX_TOTAL_FACTOR);
	if (IS_OTHER_REL(rel))
		return;
	/* Save only the cost of `exact`: the planner frees that path if a parallel one is cheaper. */
	costs = makeNode(Path);
	costs->total_cost = exact->total_cost;
	noted_paths(root)->pathlist = list_make2(path, costs);
}

void
prefer_score(PlannerInfo *root, Path *score, const Path *input, const Path *exact)
{
	if (!is_adaptive(root, input, false))
		return;
	score->startup_cost =
		Min(score->startup_cost,
			PREFERRED_FACTOR * (exact->startup_cost - limit_cost_of_offset(root, exact)));
	score->total_cost = score->startup_cost;
}

/*
 * Returns a path that projects `search` to the columns of `output`, with an incremental sort if
 * further sort keys follow the distance. Returns NULL if the query has set-returning or window
 * functions, or if incremental sorts are disabled.
 */
static Path *
sort_ties(PlannerInfo *root, Path *search, RelOptInfo *output)
{
	Path *path = (Path *) create_projection_path(root, search->parent, search,
												 root->upper_targets[UPPERREL_WINDOW]);
	int nsorted;

	if (root->parse->hasTargetSRFs || root->parse->hasWindowFuncs || !enable_incremental_sort)
		return NULL;
	if (!pathkeys_count_contained_in(root->sort_pathkeys, path->pathkeys, &nsorted))
		path = (Path *) create_incremental_sort_path(root, output, path, root->sort_pathkeys,
													 nsorted, root->limit_tuples);
	return (Path *) create_projection_path(root, path->parent, path,
										   root->upper_targets[UPPERREL_ORDERED]);
}

void
prefer_no_jit(Path *search)
{
	Cost most = jit_above_cost > 0 ? jit_above_cost / 2 : LAST_RESORT_COST;

	search->startup_cost = Min(search->startup_cost, most);
	search->total_cost = Min(search->total_cost, most);
}

Cost
prefer_exact_cost(PlannerInfo *root)
{
	List *noted = bms_is_empty(root->all_baserels) ? NIL : noted_paths(root)->pathlist;

	return noted != NIL ? ((Path *) lsecond(noted))->total_cost : 0;
}

Path *
prefer_search(PlannerInfo *root, const RelOptInfo *input, RelOptInfo *output)
{
	List *noted = bms_is_empty(root->all_baserels) ? NIL : noted_paths(root)->pathlist;
	Path *path;

	if (noted == NIL)
		return NULL;
	path = search_best_path(root, output);
	/*
	 * The planner discards the ordered vector index path if it expects an incremental sort to read
	 * all rows before it returns the first. Rebuild it from the path that prefer_note_search()
	 * saved.
	 */
	if (path == NULL && !IS_UPPER_REL(input))
		path = sort_ties(root, linitial(noted), output);
	if (path == NULL)
		return NULL;
	output->pathlist = list_make1(path);
	/*
	 * The search is now the only path, so its cost matters only for the plan cache and for JIT
	 * compilation. Lower the cost to below the JIT threshold. A LATERAL join multiplies the cost by
	 * its number of loops, so also lower it to the cost of the exact plan.
	 */
	path_cap_cost(root, path, prefer_exact_cost(root));
	prefer_no_jit(path);
	return path;
}
