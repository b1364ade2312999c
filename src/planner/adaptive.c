/*
 * adaptive.c: prefers plans whose time depends little on the planner's estimates.
 *
 * The exact plan reads all rows that pass the filter and sorts them. It seems cheapest if few rows
 * are expected. But statistics may be missing or outdated, conditions may be correlated, and a
 * generic plan serves all values. If many rows pass, it can take 100 times as long as a search.
 * The opposite mistake is cheap: a scan that finds too few rows changes to the bitmap or the table
 * (scan/strategy.c). So such a scan is chosen for any estimate.
 *
 * cost.c decides between the vector indexes. The costs of the best path are then limited here.
 */
#include "postgres.h"

#include "am/am.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "planner/adaptive.h"
#include "planner/cost.h"
#include "planner/filtered/filtered.h"
#include "planner/path.h"
#include "scan/strategy.h"
#include "utils/selfuncs.h"

/* Maximum cost of a scan that changes to the exact plan, relative to that plan. */
#define MAX_TOTAL_FACTOR 2.0
/*
 * Maximum startup cost of a preferred search, relative to the exact plan, and maximum fraction of
 * its rows that the LIMIT takes. It then costs 30 % of that plan, which beats two parallel workers.
 */
#define FIRST_ROWS_FRACTION 0.1
/* Minimum fraction of a scan's rows that joins have to keep. A scan cannot evaluate joins. */
#define MIN_JOIN_SELECTIVITY 0.5
/* Cost of a key's own graph, relative to the path that it has to beat. */
#define PREFERRED_FACTOR 0.95

/* Returns the number of rows that a search looks for. The LIMIT may be unknown. */
static double
wanted_rows(const PlannerInfo *root)
{
	return Max(root->tuple_fraction, EXPECTED_LIMIT);
}

/* Returns true if a path compares a key column with a value that is not known yet. */
static bool
has_unknown_key(const IndexPath *path)
{
	ListCell *cell;

	foreach (cell, get_quals_from_indexclauses(path->indexclauses))
	{
		Expr *clause = lfirst_node(RestrictInfo, cell)->clause;

		if ((IsA(clause, OpExpr) && !IsA(get_rightop(clause), Const)) ||
			(IsA(clause, ScalarArrayOpExpr) &&
			 !IsA(lsecond(((ScalarArrayOpExpr *) clause)->args), Const)))
			return true;
	}
	return false;
}

/*
 * Returns true if another index is better than a key's own graph, even for the largest key. If a
 * fraction s of the table's n rows pass the other conditions, that index reads at most s * n rows,
 * and the graph LIMIT / s.
 */
static bool
is_filter_narrower(PlannerInfo *root, const IndexPath *keyed)
{
	const IndexOptInfo *info = keyed->indexinfo;
	List *others = NIL;
	Selectivity selectivity;
	ListCell *cell;

	foreach (cell, info->indrestrictinfo)
		if (!is_redundant_with_indexclauses(lfirst(cell), keyed->indexclauses))
			others = lappend(others, lfirst(cell));
	selectivity = clauselist_selectivity(root, others, 0, JOIN_INNER, NULL);
	return path_is_filter_indexed(info) &&
		   selectivity * selectivity * info->rel->tuples < Max(root->limit_tuples, EXPECTED_LIMIT);
}

/*
 * A plan for an unknown key is made for a key of average size, and then used for the largest one,
 * too. The time of all other plans grows in proportion to the key's rows. The key's own graph is
 * hardly slower than they are even for few rows, so it gets a lower cost than all of them, unless
 * another condition is selective and has an index.
 */
void
adaptive_prefer_keys(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	if (root->query_pathkeys == NIL || root->tuple_fraction <= 0 ||
		!bms_is_empty(rel->lateral_relids))
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);
		IndexPath *keyed;
		double factor = 1;
		ListCell *other;

		if (!handler_owns_index(info) || handler_vector_column(info) == 0 ||
			(info->indpred != NIL && !info->predOK))
			continue;
		keyed = path_by_distance(root, rel, info);
		if (keyed == NULL || !has_unknown_key(keyed) ||
			keyed->path.startup_cost >= LAST_RESORT_COST || is_filter_narrower(root, keyed))
			continue;
		foreach (other, rel->pathlist)
		{
			const Path *path = lfirst(other);
			bool is_ordered = pathkeys_contained_in(keyed->path.pathkeys, path->pathkeys);

			if (path->param_info == NULL && !(is_ordered && IsA(path, IndexPath) &&
											  ((const IndexPath *) path)->indexclauses != NIL))
				factor = Min(factor,
							 PREFERRED_FACTOR *
								 (is_ordered ? path_cost_at_limit(root, path) : path->total_cost) /
								 path_cost_at_limit(root, &keyed->path));
		}
		keyed->path.startup_cost *= factor;
		keyed->path.total_cost *= factor;
		if (factor < 1)
			add_path(rel, &keyed->path);
	}
}

/* Returns the scan of a vector index that gives a path its order, or NULL. */
static const Path *
search_of(const Path *path)
{
	OpExpr *distance;

	while (IsA(path, NestPath))
		path = ((const JoinPath *) path)->outerjoinpath;
	return filtered_path_index(path, &distance) != NULL ? path : NULL;
}

/* Returns the search that reaches the LIMIT at the lowest cost, or NULL. */
static Path *
best_search(const PlannerInfo *root, const RelOptInfo *rel)
{
	Path *best = NULL;
	ListCell *cell;

	foreach (cell, rel->pathlist)
	{
		Path *path = lfirst(cell);

		if (path->param_info == NULL && path->pathkeys != NIL &&
			path->startup_cost < LAST_RESORT_COST && search_of(path) != NULL &&
			(best == NULL || path_cost_at_limit(root, path) < path_cost_at_limit(root, best)))
			best = path;
	}
	return best;
}

/* Returns the cheapest path that is no search, or NULL. */
static const Path *
best_exact(const RelOptInfo *rel)
{
	ListCell *cell;

	/* the list is sorted by total cost */
	foreach (cell, rel->pathlist)
		if (((Path *) lfirst(cell))->param_info == NULL && search_of(lfirst(cell)) == NULL)
			return lfirst(cell);
	return NULL;
}

/* Returns true if a path looks up one value in a unique index. */
static bool
is_unique_lookup(const IndexPath *path)
{
	Bitmapset *fixed = NULL;
	ListCell *cell;

	foreach (cell, path->indexclauses)
	{
		const IndexClause *clause = lfirst_node(IndexClause, cell);

		if (clause->rinfo->mergeopfamilies != NIL)
			fixed = bms_add_member(fixed, clause->indexcol);
	}
	return path->indexinfo->unique && bms_num_members(fixed) == path->indexinfo->nkeycolumns;
}

/* Returns true if a scan can collect the rows that pass about as fast as the exact plan. */
static bool
can_replace_exact(PlannerInfo *root, const Path *scan)
{
	const Path *exact = best_exact(scan->parent);
	OpExpr *distance;
	const IndexOptInfo *index = filtered_path_index(scan, &distance);

	if (exact == NULL ||
		(IsA(scan, IndexPath) && path_use_may_end_early((const IndexPath *) scan)) ||
		contain_volatile_functions((Node *) index->rel->baserestrictinfo))
		return false;
	if (exact->pathtype == T_SeqScan)
		return true;
	if (IsA(exact, IndexPath) ? is_unique_lookup((const IndexPath *) exact)
							  : !IsA(exact, BitmapHeapPath))
		return false;
	return IsA(scan, CustomPath) || (handler_vector_column(index) > 0 &&
									 !is_filter_narrower(root, (const IndexPath *) scan));
}

/*
 * Returns true if the joins of a path keep most rows of its scan, and if joining the rows of the
 * LIMIT one by one costs less than reading the searched table.
 */
static bool
are_joins_cheap(const PlannerInfo *root, const Path *path, const Path *scan)
{
	const RelOptInfo *table = scan->parent;

	return path->parent->rows >= table->rows * MIN_JOIN_SELECTIVITY &&
		   (path->total_cost - scan->total_cost) / scan->rows * wanted_rows(root) <=
			   table->pages * seq_page_cost + table->tuples * cpu_tuple_cost;
}

/*
 * Makes the planner expect more rows of a path than the LIMIT takes, so that it does not sort them
 * all. The cost of an incremental sort depends on the rows of the table, or of its parent.
 */
static void
expect_more_rows(PlannerInfo *root, Path *path, RelOptInfo *table)
{
	double rows = clamp_row_est(wanted_rows(root) / FIRST_ROWS_FRACTION);

	if (IS_OTHER_REL(table))
		table = find_base_rel(root, bms_singleton_member(table->top_parent_relids));
	path->rows = Max(path->rows, rows);
	path->parent->rows = Max(path->parent->rows, rows);
	table->rows = Max(table->rows, rows);
}

void
adaptive_prefer_search(PlannerInfo *root, RelOptInfo *rel)
{
	Relids tables = IS_OTHER_REL(rel) ? rel->top_parent_relids : rel->relids;
	Path *path = bms_is_subset(root->all_baserels, tables) ? best_search(root, rel) : NULL;
	const Path *scan;
	const Path *exact;

	if (path == NULL)
		return;
	scan = search_of(path);
	/* without a filter and with a known LIMIT, nothing is uncertain */
	if (scan->parent->baserestrictinfo == NIL && root->tuple_fraction >= 1)
		return;
	exact = best_exact(rel);
	if (exact == NULL || !path_use_takes_few(root, scan->parent) ||
		!are_joins_cheap(root, path, scan) || !can_replace_exact(root, scan))
		return;
	expect_more_rows(root, path, scan->parent);
	path->startup_cost = Min(path->startup_cost, exact->total_cost * FIRST_ROWS_FRACTION);
	path->total_cost = Min(path->total_cost, exact->total_cost * MAX_TOTAL_FACTOR);
	rel->pathlist = list_delete_ptr(rel->pathlist, path);
	add_path(rel, path);
}
