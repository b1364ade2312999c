/*
 * generic_plan.c: decides whether a prepared search should be planned once or for each execution.
 *
 * After five executions of a prepared statement, PostgreSQL changes to a generic plan if that seems
 * cheaper. For a search it often does, because default estimates let many rows pass. This is
 * harmless if the running scan can still switch to pre-filtering by another index. But some plans
 * need the parameters' values:
 *
 *   - An index supports a condition only after it is simplified: $1 IS NULL OR owner = $1, owner =
 *     coalesce($1, owner), CASE, data->>$1 = $2, or path LIKE $1. A generic plan can use only some
 *     of these, and only one at a time (filtered_optional.c).
 *   - A condition has to imply the predicate of a partial index, which may be the vector index.
 *   - The size of a range of keys decides between two vector indexes (key_choice.c).
 *
 * With path LIKE $1 on 60,000 rows, of which 10 pass, the generic plan takes 23 ms instead of 0.1.
 * A statement that fetches result pages must not change its plan either, because a search with
 * other estimates misses other rows (pages.c).
 *
 * Such a plan is charged for reading the table. But the cost of a statement also decides about JIT
 * compilation, which takes longer than most searches. So the charge is added only at the top of the
 * statement, where no join can multiply it any more, and it stops short of the thresholds for JIT.
 *
 * A search whose plan does not depend on the values gets a cap on its cost instead, so that the
 * generic plan wins.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "compat.h"
#include "jit/jit.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/planner.h"
#include "optimizer/restrictinfo.h"
#include "planner/cost.h"
#include "planner/filtered/filtered.h"
#include "planner/generic_plan.h"
#include "planner/key_paths.h"
#include "planner/key_choice.h"
#include "planner/prefer_search.h"
#include "planner/searches.h"
#include "query/chain.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "utils/lsyscache.h"

/*
 * Fraction of a threshold for JIT up to which a plan is charged. The rest is left for nodes that
 * the planner adds later, such as the Materialize of a scrollable cursor.
 */
#define MAX_JIT_FRACTION 0.9
/*
 * Cost, in operators, that PostgreSQL's plan cache adds to a custom plan of one table for planning
 * it; see cached_plan_cost().
 */
#define PLANNING_OPERATORS 2000

/* An IsColumn callback that accepts only the first column that it gets. `arg` points to a Var *. */
static bool
is_first_column(Node *expr, void *arg)
{
	Node **first = arg;

	expr = expr_without_relabeling(expr);
	if (*first == NULL && IsA(expr, Var))
		*first = expr;
	return equal(expr, *first);
}

/*
 * Returns true if a table's filter is cheap, is a range or a value of a single column, and depends
 * on unknown parameters. It may also have required words, which the index applies in any plan.
 */
static bool
has_simple_filter(const IndexOptInfo *index)
{
	List *required = key_required_words(index);
	List *others = list_difference_ptr(index->rel->baserestrictinfo, required);
	Node *column = NULL;
	bool has_param = expr_has_param((Node *) extract_actual_clauses(required, false), PARAM_EXTERN);
	Comparison found;
	ListCell *cell;

	foreach (cell, others)
	{
		if (!comparison_find((Node *) lfirst_node(RestrictInfo, cell)->clause, is_first_column,
							 &column, &found) ||
			found.is_array || !expr_is_fixed(found.value) ||
			!op_in_opfamily(found.opno, expr_default_order(column)))
			return false;
		has_param |= expr_has_param(found.value, PARAM_EXTERN);
	}
	return has_param && filter_cost_of_row(others) <= MAX_CHEAP_FILTER_COST;
}

/*
 * Returns a cap on the cost of a search in a generic plan.
 *
 * The plan cache uses a generic plan only if it is cheaper than planning and running the custom
 * plans. A scan with a simple filter is the same in both and chooses its strategy at run time, so
 * only the estimates make their costs differ. With this cap, the generic plan wins, unless it is
 * charged, or has many scans of partitions that the custom plans prune.
 *
 * Returns INFINITY for all other scans, which the values of parameters may make faster: PostgreSQL
 * hashes only constant arrays, and estimates decide which of several indexes is read first.
 */
static Cost
cost_for_plan_cache(const Path *path)
{
	OpExpr *distance;
	const IndexOptInfo *index = filtered_path_index(path, &distance);
	Cost cost = 0;
	ListCell *cell;

	if (index != NULL)
		return key_ranges_are_whole_filter(path) ||
					   (has_simple_filter(index) && !handler_kind(index)->scan->needs_estimates)
				   ? PLANNING_OPERATORS * cpu_operator_cost
				   : INFINITY;
	/* a partition that is sorted */
	if (search_table_rows(path) == 0)
		return path->total_cost;
	foreach (cell, search_inputs(path))
		cost += cost_for_plan_cache(lfirst(cell));
	return cost;
}

/* Returns true if a statement reads only one table, so that its plan is nothing but the search. */
static bool
reads_one_table(const PlannerInfo *root)
{
	return root->parent_root == NULL && root->glob->subplans == NIL &&
		   bms_membership(root->all_baserels) == BMS_SINGLETON;
}

void
generic_plan_favor(const PlannerInfo *root, Path *search)
{
	if (search != NULL && reads_one_table(root))
		path_cap_cost(root, search, cost_for_plan_cache(search));
}

/* Returns true if the values of parameters may decide whether an index supports a condition. */
static bool
needs_values(Node *condition, void *unused)
{
	ListCell *cell;

	if (!expr_has_param(condition, PARAM_EXTERN))
		return false;
	if (IsA(condition, BoolExpr))
		return expression_tree_walker(condition, needs_values, NULL);
	if (!contain_var_clause(condition))
		return true;
	if (IsA(condition, ScalarArrayOpExpr))
		return expr_has_param(linitial(((ScalarArrayOpExpr *) condition)->args), PARAM_EXTERN);
	/* support functions derive index conditions from constants, such as the prefix of a pattern */
	if (!IsA(condition, OpExpr) ||
		OidIsValid(get_func_support(get_opcode(((OpExpr *) condition)->opno))))
		return true;
	foreach (cell, ((OpExpr *) condition)->args)
		if (expr_has_param(lfirst(cell), PARAM_EXTERN) && contain_var_clause(lfirst(cell)))
			return true;
	return false;
}

/*
 * Returns true if an index covers one of `columns` (from pull_varattnos()), not counting the vector
 * of a vector index.
 */
static bool
has_column(const IndexOptInfo *index, const Bitmapset *columns)
{
	Bitmapset *indexed = NULL;

	for (int i = 0; i < index->ncolumns; i++)
		if (!handler_owns_index(index) || i != handler_vector_column(index))
			pull_varattnos(list_nth(index->indextlist, i), index->rel->relid, &indexed);
	return bms_overlap(indexed, columns);
}

/* Returns true if a condition on its table can use an index only with known parameters. */
static bool
needs_custom_plan(const IndexOptInfo *index)
{
	Bitmapset *in_predicate = NULL;
	ListCell *cell;

	pull_varattnos((Node *) index->indpred, index->rel->relid, &in_predicate);
	foreach (cell, index->rel->baserestrictinfo)
	{
		Node *condition = (Node *) lfirst_node(RestrictInfo, cell)->clause;
		Bitmapset *columns = NULL;

		if (!expr_has_param(condition, PARAM_EXTERN))
			continue;
		pull_varattnos(condition, index->rel->relid, &columns);
		if ((!index->predOK && bms_overlap(in_predicate, columns)) ||
			(has_column(index, columns) && needs_values(condition, NULL)))
			return true;
	}
	return false;
}

/* Returns true if a query's rows are sorted by a distance, which a subquery may compute. */
static bool
is_sorted_by_distance(const Query *query)
{
	Node *key = query->sortClause != NIL
					? get_sortgroupclause_expr(linitial(query->sortClause), query->targetList)
					: NULL;
	ListCell *cell;

	check_stack_depth();
	foreach (cell, query->rtable)
	{
		const Query *subquery = lfirst_node(RangeTblEntry, cell)->subquery;
		Bitmapset *columns = NULL;

		if (subquery == NULL)
			continue;
		pull_varattnos(key, foreach_current_index(cell) + 1, &columns);
		if (key == NULL ? is_sorted_by_distance(subquery)
						: columns != NULL && expr_has_distance((Node *) subquery->targetList))
			return true;
	}
	return expr_has_distance(key);
}

/*
 * Returns the charge for one execution of a query level: 0, unless it has a search that lacks an
 * index. If it lacks one for the filter, it may cost as much as the exact plan. If it lacks a
 * partial vector index, it sorts the rows that pass, which may be most of the table. A search
 * for result pages is charged as much as possible.
 */
static Cost
level_charge(PlannerInfo *root)
{
	Cost charge = 0;
	Cost exact;

	if (expr_has_param(root->parse->limitOffset, PARAM_EXTERN) &&
		is_sorted_by_distance(root->parse))
		return LAST_RESORT_COST;
	if (root->parse->sortClause == NIL && !root->parse->hasWindowFuncs)
		return 0;
	exact = prefer_exact_cost(root);
	if (exact == 0 && !expr_has_distance((Node *) root->parse->targetList))
		return 0;
	for (int i = 1; i < root->simple_rel_array_size; i++)
	{
		RelOptInfo *rel = root->simple_rel_array[i];
		ListCell *cell;

		foreach (cell, rel != NULL ? rel->indexlist : NIL)
		{
			const IndexOptInfo *index = lfirst(cell);

			if (key_ranges_need_values(index))
				return LAST_RESORT_COST;
			if (!needs_custom_plan(index))
				continue;
			charge = Max(charge, exact);
			if (handler_owns_index(index) && !index->predOK)
				charge = Max(charge, create_seqscan_path(root, rel, NULL, 0)->total_cost);
		}
	}
	return charge;
}

/*
 * Returns the greatest ratio of its charge to its cost for a query level and the subqueries in its
 * FROM. Unlike the charge, this ratio does not depend on how often a join runs the level.
 */
static double
charge_ratio(PlannerInfo *root)
{
	double ratio = level_charge(root);

	check_stack_depth();
	if (ratio > 0)
	{
		const Path *cheapest = linitial(fetch_upper_rel(root, UPPERREL_FINAL, NULL)->pathlist);

		ratio /= Max(cheapest->total_cost, 1);
	}
	for (int i = 1; i < root->simple_rel_array_size; i++)
		if (root->simple_rel_array[i] != NULL && root->simple_rel_array[i]->subroot != NULL)
			ratio = fmax(ratio, charge_ratio(root->simple_rel_array[i]->subroot));
	return ratio;
}

/* Returns how much can be added to a statement's cost without starting a further step of JIT. */
static Cost
room_below_jit(Cost cost)
{
	double thresholds[] = {jit_above_cost, jit_inline_above_cost, jit_optimize_above_cost};
	Cost room = INFINITY;

	for (int i = 0; i < lengthof(thresholds); i++)
		if (cost <= thresholds[i])
			room = Min(room, MAX_JIT_FRACTION * thresholds[i] - cost);
	return Max(room, 0);
}

/*
 * Adds a charge to the top path of a statement. The planner may still remove a Subquery Scan there,
 * so its input is charged, too.
 */
static void
add_charge(Path *path, Cost charge)
{
	path->startup_cost += charge;
	path->total_cost += charge;
	if (IsA(path, SubqueryScanPath))
		add_charge(((SubqueryScanPath *) path)->subpath, charge);
}

void
generic_plan_charge(PlannerInfo *root, RelOptInfo *output)
{
	double ratio;
	Path *path;
	Cost cost;
	ListCell *cell;

	if (root->glob->boundParams != NULL)
		return;
	ratio = charge_ratio(root);
	/* WITH queries and subqueries in expressions, of all levels */
	foreach (cell, root->glob->subroots)
		ratio = fmax(ratio, charge_ratio(lfirst(cell)));
	if (ratio == 0)
		return;
	/* Choose the path first, as the planner would. A path's total cost already reflects a LIMIT. */
	set_cheapest(output);
	path = get_cheapest_fractional_path(output,
										root->parse->limitCount != NULL ? 0 : root->tuple_fraction);
	output->pathlist = list_make1(path);
	/* the planner will add the costs of the InitPlans */
	cost = path->total_cost;
	foreach (cell, root->init_plans)
		cost +=
			lfirst_node(SubPlan, cell)->startup_cost + lfirst_node(SubPlan, cell)->per_call_cost;
	add_charge(path, Min(ratio * cost, room_below_jit(cost)));
}
