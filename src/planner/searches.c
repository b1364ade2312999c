/*
 * searches.c: recognizes searches among the planner's paths; see searches.h.
 */
#include "postgres.h"

#include "compat.h"
#include "planner/cost.h"
#include "planner/filtered/filtered.h"
#include "planner/searches.h"
#include "query/running_plan.h"

static bool
is_custom_path(const Path *path, const char *name)
{
	return IsA(path, CustomPath) &&
		   strcmp(((const CustomPath *) path)->methods->CustomName, name) == 0;
}

bool
search_is_join_node(const Path *path)
{
	return is_custom_path(path, JOIN_NODE_NAME);
}

List *
search_inputs(const Path *path)
{
	if (search_is_join_node(path))
		return list_make1(linitial(((const CustomPath *) path)->custom_paths));
	if (path->pathtype == T_Unique && path->pathkeys != NIL)
		return list_make1(UNIQUE_INPUT(path));
	switch (nodeTag(path))
	{
		case T_AppendPath:
			return ((const AppendPath *) path)->subpaths;
		case T_IncrementalSortPath:
			return list_make1(((const SortPath *) path)->subpath);
		case T_MergeAppendPath:
			return ((const MergeAppendPath *) path)->subpaths;
		case T_NestPath:
			return list_make1(((const JoinPath *) path)->outerjoinpath);
		case T_ProjectionPath:
			return list_make1(((const ProjectionPath *) path)->subpath);
		case T_WindowAggPath:
			return list_make1(((const WindowAggPath *) path)->subpath);
		default:
			return NIL;
	}
}

double
search_table_rows(const Path *path)
{
	OpExpr *distance;
	const IndexOptInfo *index = filtered_path_index(path, &distance);
	double rows = 0;
	ListCell *cell;

	if (path->pathkeys == NIL || path->param_info != NULL)
		return 0;
	if (index != NULL)
		return Max(index->rel->tuples, 1);
	foreach (cell, search_inputs(path))
		rows += search_table_rows(lfirst(cell));
	return rows;
}

bool
search_is_in(const Path *path)
{
	OpExpr *distance;
	ListCell *cell;

	if (IsA(path, SubqueryScanPath))
		return search_is_in(((const SubqueryScanPath *) path)->subpath);
	if (IsA(path, GroupPath))
		return search_is_in(((const GroupPath *) path)->subpath);
	if (IsA(path, AggPath) && ((const AggPath *) path)->aggstrategy == AGG_SORTED)
		return search_is_in(((const AggPath *) path)->subpath);
	if (IsA(path, ProjectSetPath))
		return search_is_in(((const ProjectSetPath *) path)->subpath);
	foreach (cell, search_inputs(path))
		if (search_is_in(lfirst(cell)))
			return true;
	return is_custom_path(path, SCORE_NODE_NAME) || filtered_path_index(path, &distance) != NULL;
}

Path *
search_best_path(const PlannerInfo *root, const RelOptInfo *rel)
{
	Path *best = NULL;
	ListCell *cell;

	foreach (cell, rel->pathlist)
	{
		Path *path = lfirst(cell);

		if (path->startup_cost < LAST_RESORT_COST && search_table_rows(path) > 0 &&
			(best == NULL || path_cost_at_limit(root, path) < path_cost_at_limit(root, best)))
			best = path;
	}
	return best;
}

const Path *
search_exact_path(const RelOptInfo *rel)
{
	ListCell *cell;

	/* add_path() keeps the pathlist sorted by total cost, so the first match is the cheapest */
	foreach (cell, rel->pathlist)
		if (((Path *) lfirst(cell))->param_info == NULL && search_table_rows(lfirst(cell)) == 0)
			return lfirst(cell);
	return NULL;
}
