/*
 * key_choice.c: chooses among a table's vector indexes, if one of them has key columns.
 *
 * The time of a range scan grows with the matching rows, while a graph search gets faster. The
 * planner's costs cannot tell where they cross, because they count cached pages as reads. So the
 * searches are compared by the costs of scan/strategy.h, and the slower ones are withdrawn.
 *
 * A generic plan serves all values of its parameters. It gets the range scan only if that is faster
 * even for the largest range. Otherwise generic_plan.c has the statement planned for each
 * execution.
 *
 * With a condition such as tenant = $1 on a key column, the plan is made for a tenant of average
 * size, and then used for the largest one, too. Searching the tenant's own rows is hardly slower
 * than other plans even for few rows, while their time grows in proportion to the tenant's rows. So
 * that search is chosen, unless another condition is selective and has an index.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "catalog/pg_statistic.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "planner/cost.h"
#include "planner/key_paths.h"
#include "planner/key_choice.h"
#include "planner/path.h"
#include "planner/path_use.h"
#include "planner/prefer_search.h"
#include "query/expression.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

/* Cost of a row that a graph ranks by its code after a B-tree has found it. */
#define COST_OF_PREFILTERED_ROW 1.2

/* Cost of re-ranking the best rows of a range or a TID set, beyond that in a graph search. */
#define COST_OF_RESULTS 200.0

/* A way to search the table. */
typedef struct Search
{
	IndexPath *path;
	double cost; /* as in scan/strategy.h */
} Search;

static bool
has_key_ranges(const IndexOptInfo *index)
{
	return handler_owns_index(index) && handler_vector_column(index) > 0 &&
		   handler_kind(index)->has_key_ranges;
}

/* Returns the fraction of the rows that have the most common value of a key column. */
static double
largest_fraction(PlannerInfo *root, const IndexOptInfo *index, int column)
{
	VariableStatData stats;
	AttStatsSlot common;
	double fraction = 0;

	examine_variable(root, (Node *) list_nth_node(TargetEntry, index->indextlist, column)->expr, 0,
					 &stats);
	if (HeapTupleIsValid(stats.statsTuple) &&
		get_attstatsslot(&common, stats.statsTuple, STATISTIC_KIND_MCV, InvalidOid,
						 ATTSTATSSLOT_NUMBERS))
	{
		fraction = common.nnumbers > 0 ? common.numbers[0] : 0;
		free_attstatsslot(&common);
	}
	ReleaseVariableStats(stats);
	return fraction;
}

/*
 * Returns the fraction of the rows that pass some conditions. For those in which a parameter of the
 * statement selects the keys of `ranges`, it assumes the value that passes most.
 */
static double
most_passing(PlannerInfo *root, const IndexPath *ranges, List *conditions)
{
	double fraction = 1;
	ListCell *cell;

	foreach (cell, ranges->indexclauses)
	{
		const IndexClause *clause = lfirst(cell);

		if (!list_member_ptr(conditions, clause->rinfo) ||
			!expr_has_param((Node *) clause->rinfo->clause, PARAM_EXTERN))
			continue;
		conditions = list_difference_ptr(conditions, list_make1(clause->rinfo));
		if (key_values(root, ranges->indexinfo, clause) == 1)
			fraction *= Max(largest_fraction(root, ranges->indexinfo, clause->indexcol),
							clause_selectivity(root, (Node *) clause->rinfo, 0, JOIN_INNER, NULL));
	}
	return fraction * clauselist_selectivity(root, conditions, 0, JOIN_INNER, NULL);
}

/* Returns the conditions of a table on columns that have an index for bitmaps, such as a B-tree. */
static List *
indexed_conditions(const RelOptInfo *rel)
{
	Bitmapset *indexed = NULL;
	List *conditions = NIL;
	ListCell *cell;

	foreach (cell, rel->indexlist)
		if (!handler_owns_index(lfirst(cell)))
			pull_varattnos(linitial(lfirst_node(IndexOptInfo, cell)->indextlist), rel->relid,
						   &indexed);
	foreach (cell, rel->baserestrictinfo)
	{
		Bitmapset *columns = NULL;

		pull_varattnos((Node *) lfirst_node(RestrictInfo, cell)->clause, rel->relid, &columns);
		if (bms_overlap(columns, indexed))
			conditions = lappend(conditions, lfirst(cell));
	}
	return conditions;
}

/*
 * Returns the cost of the rows that fail a filter, until `wanted` of the `found` rows have passed.
 */
static double
cost_of_tests(double wanted, double found, double passing)
{
	return Min(wanted * (found / passing - 1), found) * COST_OF_TESTED_ROW;
}

/* Returns the cost of a search until its LIMIT. See most_passing() for `ranges`. */
static double
cost_of_search(PlannerInfo *root, const IndexPath *path, const IndexPath *ranges)
{
	const IndexOptInfo *info = path->indexinfo;
	Relation index = index_open(info->indexoid, NoLock);
	ScanSettings settings = settings_of(index);
	const ScanMethods *methods = kind_of(index)->scan;
	double keys = key_count(root, info, path->indexclauses);
	double wanted = Max(root->limit_tuples, EXPECTED_LIMIT);
	double scanned = Max(info->tuples * most_passing(root, ranges, key_bounds(root, path)), 1);
	double passing =
		Max(info->rel->tuples * most_passing(root, ranges, info->rel->baserestrictinfo), 1);
	double found = Max(info->tuples * most_passing(root, ranges, key_path_quals(path)), passing);
	/* a larger LIMIT needs as wide a search as a filter that leaves ten of its rows */
	double cost = keys * methods->planned_cost(&settings, scanned / keys,
											   passing / found * EXPECTED_LIMIT / wanted) +
				  cost_of_tests(wanted, found, passing);

	index_close(index, NoLock);
	if (has_key_ranges(info))
		return cost + COST_OF_RESULTS;
	if (handler_vector_column(info) > 0)
		return cost;
	/* a filtered scan may rank the rows that another index finds */
	found =
		Max(info->rel->tuples * most_passing(root, ranges, indexed_conditions(info->rel)), passing);
	return Min(cost, COST_OF_RESULTS + cost_of_tests(wanted, found, passing) +
						 found * (methods->add_all == scan_add_tid_set ? COST_OF_TESTED_ROW
																	   : COST_OF_PREFILTERED_ROW));
}

/* Returns the cheapest one of some IndexPaths. Unless it is given, each is its own `ranges`. */
static Search
cheapest(PlannerInfo *root, const List *paths, const IndexPath *ranges)
{
	Search best = {NULL, INFINITY};
	ListCell *cell;

	foreach (cell, paths)
	{
		Search search = {lfirst(cell), cost_of_search(root, lfirst(cell),
													  ranges != NULL ? ranges : lfirst(cell))};

		if (best.path == NULL || search.cost < best.cost)
			best = search;
	}
	return best;
}

/*
 * Returns true if an index condition compares a key column with a value that is unknown at planning
 * time, such as a parameter.
 */
static bool
has_unknown_key(const IndexPath *path)
{
	ListCell *cell;

	foreach (cell, key_path_quals(path))
	{
		Expr *clause = lfirst_node(RestrictInfo, cell)->clause;

		/* the arms of a key union may hide a parameter anywhere */
		if (is_orclause(clause))
			return true;
		if ((IsA(clause, OpExpr) && !IsA(get_rightop(clause), Const)) ||
			(IsA(clause, ScalarArrayOpExpr) &&
			 !IsA(lsecond(((ScalarArrayOpExpr *) clause)->args), Const)))
			return true;
	}
	return false;
}

bool
key_choice_filter_is_narrower(PlannerInfo *root, const IndexPath *keyed)
{
	const IndexOptInfo *info = keyed->indexinfo;
	List *others = NIL;
	Selectivity selectivity;
	ListCell *cell;

	foreach (cell, info->indrestrictinfo)
		if (!key_path_applies(keyed, lfirst(cell)))
			others = lappend(others, lfirst(cell));
	selectivity = clauselist_selectivity(root, others, 0, JOIN_INNER, NULL);
	return path_is_filter_indexed(keyed) &&
		   selectivity * selectivity * info->rel->tuples < Max(root->limit_tuples, EXPECTED_LIMIT);
}

/* Adds a search of some keys, at a lower cost than the table's other paths without such keys. */
static void
add_preferred(PlannerInfo *root, RelOptInfo *rel, IndexPath *keyed)
{
	double factor = 1;
	ListCell *cell;

	foreach (cell, rel->pathlist)
	{
		const Path *path = lfirst(cell);
		bool is_ordered = pathkeys_contained_in(keyed->path.pathkeys, path->pathkeys);

		if (path->param_info == NULL && !(is_ordered && IsA(path, IndexPath) &&
										  ((const IndexPath *) path)->indexclauses != NIL))
			factor =
				Min(factor, PREFERRED_FACTOR *
								(is_ordered ? path_cost_at_limit(root, path) : path->total_cost) /
								path_cost_at_limit(root, &keyed->path));
	}
	keyed->path.startup_cost *= factor;
	keyed->path.total_cost *= factor;
	add_path(rel, &keyed->path);
}

void
key_choice_make(PlannerInfo *root, RelOptInfo *rel)
{
	List *indexes = NIL;
	List *searches[2] = {NIL, NIL}; /* by has_key_ranges() */
	List *kept;
	List *preferred = NIL;
	IndexPath *fastest = NULL;
	bool has_keys = false;
	ListCell *cell;

	if (root->query_pathkeys == NIL || !bms_is_empty(rel->lateral_relids))
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *index = lfirst(cell);

		if (!handler_owns_index(index) || (index->indpred != NIL && !index->predOK))
			continue;
		indexes = lappend(indexes, index);
		has_keys |= handler_vector_column(index) > 0;
	}
	foreach (cell, has_keys ? indexes : NIL)
	{
		IndexPath *path = path_by_distance(root, rel, lfirst(cell));
		bool is_range = has_key_ranges(lfirst(cell));

		if (path != NULL && path->path.startup_cost < LAST_RESORT_COST)
			searches[is_range] = lappend(searches[is_range], path);
	}
	kept = list_concat_copy(searches[true], searches[false]);
	if (searches[true] != NIL && list_length(kept) > 1)
	{
		Search range = cheapest(root, searches[true], NULL);
		Search other = cheapest(root, searches[false], range.path);

		fastest = range.cost <= other.cost ? range.path : other.path;
		kept = range.cost <= other.cost ? list_make1(range.path) : searches[false];
	}
	foreach (cell, root->tuple_fraction > 0 ? kept : NIL)
		if (handler_vector_column(lfirst_node(IndexPath, cell)->indexinfo) > 0 &&
			has_unknown_key(lfirst(cell)) && !key_choice_filter_is_narrower(root, lfirst(cell)))
			preferred = lappend(preferred, lfirst(cell));
	foreach (cell, list_concat_copy(searches[true], searches[false]))
	{
		IndexOptInfo *index = lfirst_node(IndexPath, cell)->indexinfo;

		if (list_member_ptr(kept, lfirst(cell)) &&
			(preferred == NIL || handler_vector_column(index) > 0))
			continue;
		index->amcanorderbyop = false;
		path_remove_all(rel, index);
	}
	/* the planner may have discarded the winner's path for one of these */
	if (preferred == NIL)
		path_add_if_missing(root, rel, fastest);
	foreach (cell, preferred)
		add_preferred(root, rel, lfirst(cell));
}

/* Returns true if a table's conditions have parameters of the statement. */
static bool
has_parameters(const RelOptInfo *rel)
{
	return expr_has_param((Node *) extract_actual_clauses(rel->baserestrictinfo, false),
						  PARAM_EXTERN);
}

bool
key_ranges_need_values(const IndexOptInfo *index)
{
	return !index->amcanorderbyop && has_key_ranges(index) && has_parameters(index->rel);
}

bool
key_ranges_are_whole_filter(const Path *path)
{
	const IndexPath *scan = (const IndexPath *) path;

	return IsA(path, IndexPath) && has_key_ranges(scan->indexinfo) &&
		   list_length(scan->indexclauses) >= list_length(scan->indexinfo->indrestrictinfo) &&
		   has_parameters(path->parent);
}
