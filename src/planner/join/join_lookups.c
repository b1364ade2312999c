/*
 * join_lookups.c: plans the nested loops that join each row of a search with the other tables.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "planner/join/join.h"
#include "planner/replan.h"
#include "planner/searches.h"
#include "planner/standard_paths.h"
#include "scan/strategy.h"

/*
 * Planner cost up to which looking up one row in a joined table counts as cheap: about 0.1 ms. A
 * lookup by a primary key costs 0.3 to 8.5.
 */
#define MAX_LOOKUP_COST (2000 * cpu_tuple_cost)
/*
 * A lookup in a unique index replaces the planner's choice if it costs at most this factor more,
 * because it reads only one row even if the estimates are wrong.
 */
#define UNIQUE_LOOKUP_FACTOR 2
/*
 * Planner cost of computing a row's distance and sorting the row, in the exact plan: about 0.5
 * microseconds.
 */
#define SORTED_ROW_COST (10 * cpu_tuple_cost)

/*
 * Callback of replan_table() that makes PostgreSQL's standard paths for a joined table. Among
 * lookups of similar cost it keeps the one in a unique index: see UNIQUE_LOOKUP_FACTOR.
 */
static bool
add_lookup_paths(Replan *replan, RelOptInfo *rel)
{
	RelOptInfo unique = *rel;
	ListCell *cell;
	ListCell *other;

	standard_paths_recreate(replan->root, rel);
	unique.indexlist = NIL;
	foreach (cell, rel->indexlist)
		if (lfirst_node(IndexOptInfo, cell)->unique && list_length(rel->indexlist) > 1)
			unique.indexlist = lappend(unique.indexlist, lfirst(cell));
	create_index_paths(replan->root, &unique);
	foreach (cell, unique.pathlist)
		foreach (other, path_is_unique_lookup(lfirst(cell)) ? rel->pathlist : NIL)
		{
			Path *lookup = lfirst(cell);
			const Path *chosen = lfirst(other);

			if (lookup->param_info != NULL && lookup->param_info == chosen->param_info &&
				lookup->total_cost <= UNIQUE_LOOKUP_FACTOR * chosen->total_cost)
				lfirst(other) = lookup;
		}
	return true;
}

/* Returns true if a relation is a table that is small enough to scan for each outer row. */
static bool
is_small_table(const RelOptInfo *rel)
{
	return rel->rtekind == RTE_RELATION && rel->part_scheme == NULL &&
		   rel->tuples <= MAX_RESCANNED_ROWS;
}

/* Returns the cost of joining one more outer row in a nested loop. */
static Cost
lookup_cost(PlannerInfo *root, const JoinPath *join)
{
	const Path *inner = join->innerjoinpath;
	bool is_stored = inner->param_info == NULL && ExecMaterializesOutput(inner->pathtype);
	QualCost conditions;

	cost_qual_eval(&conditions, join->joinrestrictinfo, root);
	return (is_stored ? inner->rows * cpu_operator_cost : inner->total_cost) +
		   inner->rows * (cpu_tuple_cost + conditions.per_tuple);
}

/*
 * Reduces the cost of a parameterized path to that of finding its rows in one table, because
 * join_lookup_path() prefers index lookups only up to a cost of MAX_LOOKUP_COST. Subtracts the cost
 * of the conditions, which every plan has to evaluate. Charges an Append for one child, because the
 * executor usually prunes all partitions but one.
 */
static void
keep_access_cost(PlannerInfo *root, Path *lookup)
{
	QualCost conditions;

	cost_qual_eval(
		&conditions,
		list_concat_copy(lookup->parent->baserestrictinfo, lookup->param_info->ppi_clauses), root);
	if (IsA(lookup, AppendPath))
		lookup->total_cost /= Max(list_length(((AppendPath *) lookup)->subpaths), 1);
	lookup->total_cost = Max(lookup->total_cost - conditions.startup - conditions.per_tuple, 0);
	lookup->startup_cost = Min(lookup->startup_cost, lookup->total_cost);
}

/*
 * Takes back the penalty that join_lookup_path() has added to the unparameterized paths in `scans`,
 * from each of them in the tree `path` and from the nodes above them. Returns the amount that was
 * subtracted from `path` itself.
 */
static Cost
remove_penalty(Path *path, const List *scans, Cost penalty)
{
	Cost sum = 0;

	if (list_member_ptr(scans, path))
		sum = penalty;
	else if (IsA(path, NestPath) || IsA(path, HashPath) || IsA(path, MergePath))
		sum = remove_penalty(((JoinPath *) path)->outerjoinpath, scans, penalty) +
			  remove_penalty(((JoinPath *) path)->innerjoinpath, scans, penalty);
	else if (IsA(path, MaterialPath))
		sum = remove_penalty(((MaterialPath *) path)->subpath, scans, penalty);
	else if (IsA(path, UniquePath))
		sum = remove_penalty(((UniquePath *) path)->subpath, scans, penalty);
	path->startup_cost = Max(path->startup_cost - sum, 0);
	path->total_cost = Max(path->total_cost - sum, 0);
	return sum;
}

/*
 * Restores the planner's original row estimates in the nested loops of `path`, and recomputes their
 * costs. join_lookup_path() has planned them as if the vector index scan below them were free and
 * returned all rows.
 */
static void
set_loop_costs(PlannerInfo *root, Path *path)
{
	const JoinPath *join = (const JoinPath *) path;
	const RelOptInfo *estimate = find_join_rel(root, path->parent->relids);

	if (!IsA(path, NestPath))
		return;
	set_loop_costs(root, join->outerjoinpath);
	path->rows = estimate != NULL ? estimate->rows : path->rows;
	path->startup_cost = join->outerjoinpath->startup_cost + join->innerjoinpath->startup_cost;
	path->total_cost = join->outerjoinpath->total_cost + join->innerjoinpath->total_cost +
					   join->outerjoinpath->rows * lookup_cost(root, join);
}

Path *
join_lookup_path(PlannerInfo *root, Path *search, Relids unrepeatable)
{
	Replan replan = replan_begin(root);
	RelOptInfo *table = search->parent;
	Path estimates = *search;
	Cost penalty = search_table_rows(search) * MAX_LOOKUP_COST;
	List *scans = NIL;
	Path *path;
	ListCell *cell;

	replan.root->tuple_fraction = 0;
	/*
	 * add_path() compares costs fuzzily: the vector index scan's cost would hide the differences
	 * between the joins' costs
	 */
	search->startup_cost = search->total_cost = 0;
	replan_save(&replan, table);
	table->pathlist = list_make1(search);
	table->rows = search->rows = search_table_rows(search);
	set_cheapest(table);
	foreach (cell, root->initial_rels)
	{
		RelOptInfo *rel = lfirst(cell);
		ListCell *scan;

		if (rel == table || rel->rtekind != RTE_RELATION || IS_DUMMY_REL(rel) ||
			bms_is_member(rel->relid, unrepeatable))
			continue;
		(void) replan_table(&replan, rel, rel->reltarget, add_lookup_paths);
		foreach (scan, is_small_table(rel) ? NIL : rel->pathlist)
		{
			if ((path = lfirst(scan))->param_info != NULL)
			{
				keep_access_cost(root, path);
				continue;
			}
			path->startup_cost += penalty;
			path->total_cost += penalty;
			scans = lappend(scans, path);
		}
	}
	path = get_cheapest_path_for_pathkeys(replan_joins(&replan)->pathlist, search->pathkeys, NULL,
										  TOTAL_COST, false);
	replan_end(&replan);
	*search = estimates;
	if (path == NULL || search_table_rows(path) == 0)
		return NULL;
	(void) remove_penalty(path, scans, penalty);
	set_loop_costs(root, path);
	return path;
}

bool
join_lookups_cost_more(PlannerInfo *root, const Path *path, double rows, const Path *exact)
{
	double sorted_rows = exact->rows;
	Cost cost = 0;

	for (; IsA(path, NestPath); path = ((const JoinPath *) path)->outerjoinpath)
	{
		const Path *inner = ((const JoinPath *) path)->innerjoinpath;
		Cost lookup = lookup_cost(root, (const JoinPath *) path);
		double factor = 1;

		if (is_small_table(inner->parent) || !bms_is_empty(inner->parent->lateral_relids))
			continue;
		if (IS_JOIN_REL(inner->parent) && inner->param_info == NULL &&
			inner->total_cost > exact->total_cost)
			return true;
		if (IsA(inner, MaterialPath) &&
			((const MaterialPath *) inner)->subpath->pathtype == T_SeqScan)
			factor = inner->parent->tuples / inner->rows;
		/*
		 * Assume that the exact plan sorts at least as many rows as this inner side has. Without
		 * statistics, the planner's estimate for the join does not grow with the inner side.
		 */
		sorted_rows = Max(sorted_rows, inner->rows) * factor;
		if (inner->param_info == NULL || lookup > inner->rows * MAX_LOOKUP_COST)
			cost += Max(rows, EXPECTED_LIMIT) * lookup * factor;
	}
	return cost > exact->total_cost + Min(sorted_rows, search_table_rows(path)) * SORTED_ROW_COST;
}
