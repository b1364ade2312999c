/*
 * score_path.c: makes the path and the plan of a score node.
 *
 * The node's input has the distance, the sort keys, and the table columns that the query returns. A
 * Result node below the score node computes the sort keys from the distance, so that the distance
 * is computed only once. All other expressions are computed only for the rows that are returned.
 */
#include "postgres.h"

#include <limits.h>

#include "catalog/pg_type.h"
#include "compat.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/prefer_search.h"
#include "planner/replan.h"
#include "planner/score/score_node.h"
#include "query/expression.h"
#include "query/running_plan.h"
#include "query/score.h"
#include "utils/lsyscache.h"

static Node *
replace_aggregates(Node *expr, void *arg)
{
	if (expr != NULL && IsA(expr, Aggref))
		return (Node *) linitial_node(TargetEntry, ((Aggref *) expr)->args)->expr;
	return expression_tree_mutator(expr, replace_aggregates, arg);
}

Node *
score_for_one_row(Node *expr)
{
	return replace_aggregates(expr, NULL);
}

/*
 * Returns the calls of distance and similarity functions that an expression evaluates for each row.
 * Calls that CASE or coalesce() may skip are omitted: an index scan ordered by one could raise an
 * error that the query avoids.
 */
static List *
unguarded_distances(Node *expr)
{
	DistanceCall call;
	List *found = NIL;
	List *args = NIL;
	ListCell *cell;

	check_stack_depth();
	if (distance_call(expr, &call))
		return list_make1(expr);
	if (IsA(expr, CaseExpr))
	{
		const CaseExpr *choice = (const CaseExpr *) expr;

		/* A CASE always evaluates a distance that is in all branches, or in its first WHEN. */
		found = unguarded_distances((Node *) choice->defresult);
		foreach (cell, choice->args)
			found = list_intersection(
				found, unguarded_distances((Node *) lfirst_node(CaseWhen, cell)->result));
		args = list_make1(linitial_node(CaseWhen, choice->args)->expr);
	}
	else if (IsA(expr, CoalesceExpr))
		args = list_make1(linitial(((CoalesceExpr *) expr)->args));
	else if (IsA(expr, MinMaxExpr))
		args = ((MinMaxExpr *) expr)->args;
	else if (IsA(expr, RelabelType))
		args = list_make1(((RelabelType *) expr)->arg);
	else
		(void) expr_function(expr, &args);
	foreach (cell, args)
		found = list_concat_unique(found, unguarded_distances(lfirst(cell)));
	return found;
}

/*
 * Tree walker that extends a list of expressions (`list` is a List **) so that `expr` can be
 * computed from its members. Appends the missing Vars and PlaceHolderVars, but does not look into
 * subexpressions that are members already.
 */
static bool
collect_columns(Node *expr, void *list)
{
	if (expr == NULL || list_member(*(List **) list, expr))
		return false;
	if (!IsA(expr, Var) && !IsA(expr, PlaceHolderVar))
		return expression_tree_walker(expr, collect_columns, list);
	*(List **) list = lappend(*(List **) list, expr);
	return false;
}

/* Returns the position of an expression in a list, counted from 1, or 0 if it is not in it. */
static int
position_in(List *exprs, Node *expr)
{
	ListCell *cell;

	foreach (cell, exprs)
		if (equal(lfirst(cell), expr))
			return foreach_current_index(cell) + 1;
	return 0;
}

/*
 * Converts sort keys (ScoreKeys) to OID lists (column, sort operator, nulls first) for the plan's
 * custom_private, and adds their expressions to *columns, the columns of the node's input.
 *
 * A key that is the same for all rows does not affect the order, and becomes a null constant.
 * Otherwise setrefs.c could replace an equal expression in custom_exprs by a reference to that
 * column, but custom_exprs is evaluated without a scan tuple.
 */
static List *
make_keys(List *score_keys, List **columns)
{
	List *keys = NIL;
	ListCell *cell;

	foreach (cell, score_keys)
	{
		const ScoreKey *key = lfirst(cell);
		Node *expr = key->expr;

		if (expr_is_fixed(score_for_one_row(expr)))
			expr = (Node *) makeNullConst(exprType(expr), -1, exprCollation(expr));
		*columns = list_append_unique(*columns, expr);
		keys = lappend(keys,
					   list_make3_oid(position_in(*columns, expr), key->sortop, key->nulls_first));
	}
	return keys;
}

static List *
target_list(List *exprs)
{
	PathTarget *target = create_empty_pathtarget();

	target->exprs = exprs;
	return make_tlist_from_pathtarget(target);
}

/*
 * PlanCustomPath callback: makes the CustomScan of a score node, and puts a Result that computes
 * the sort keys above its input. path->custom_private has three lists: the input's columns, the
 * plan's custom_exprs, and the plan's custom_private.
 */
static Plan *
score_plan(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *path, List *tlist, List *clauses,
		   List *plans)
{
	CustomScan *scan = makeNode(CustomScan);
	Result *keys = makeNode(Result);
	List *columns = linitial(path->custom_private);
	Plan *input = linitial(plans);

	keys->plan.targetlist = target_list((List *) score_for_one_row((Node *) columns));
	keys->plan.lefttree = input;
	keys->plan.startup_cost = input->startup_cost;
	keys->plan.total_cost = input->total_cost;
	keys->plan.plan_rows = input->plan_rows;
	keys->plan.plan_width = input->plan_width;
	scan->scan.plan.targetlist = tlist;
	scan->custom_plans = list_make2(keys, lsecond(plans));
	scan->custom_scan_tlist = target_list(columns);
	scan->custom_exprs = lsecond(path->custom_private);
	scan->custom_private = lthird(path->custom_private);
	scan->methods = &score_scan_methods;
	return &scan->scan.plan;
}

static const CustomPathMethods score_path_methods = {
	.CustomName = SCORE_NODE_NAME,
	.PlanCustomPath = score_plan,
};

/*
 * Returns the CustomPath of a score node. It has the children `input` (ordered by distance) and
 * `exact`. The startup cost covers reading `reads` rows of the input. The total cost adds the exact
 * plan, which is expected to run if all rows are fetched.
 */
static CustomPath *
make_path(Path *input, double reads, Path *exact)
{
	CustomPath *path = makeNode(CustomPath);

	path->path.pathtype = T_CustomScan;
	path->path.parent = exact->parent;
	path->path.pathtarget = exact->pathtarget;
	path->path.rows = exact->rows;
	path->path.pathkeys = exact->pathkeys;
	path->path.startup_cost = input->startup_cost + (input->total_cost - input->startup_cost) *
														Min(reads / Max(input->rows, 1), 1);
	path->path.total_cost = path->path.startup_cost + exact->total_cost;
	PATH_INHERIT_DISABLED(&path->path, input);
	path->custom_paths = list_make2(input, exact);
	path->methods = &score_path_methods;
	return path;
}

/*
 * Returns the path of a score node that reads rows in the order of `distance`, one of the distances
 * in the first sort key (the score). Returns NULL if far rows can score as well as near ones, if no
 * index provides its order, or if the node is expected to read too many rows and fall back to
 * `exact`.
 */
static Path *
path_for_distance(PlannerInfo *root, const ScoreQuery *ranking, Path *exact, Node *distance)
{
	const ScoreKey *first = linitial(ranking->order);
	Node *expr = first->expr;
	ScoreInput input = {distance, .rows = ranking->limit * SCORE_READS_PER_ROW};
	PathTarget *target = create_empty_pathtarget();
	List *columns = list_make1(distance);
	List *private;
	List *operands;
	DistanceCall call;
	Score *score;
	Path *ordered;
	CustomPath *path;
	double budget;

	(void) distance_call(distance, &call);
	score = score_compile(score_for_one_row(expr), expr_sorts_descending(expr, first->sortop),
						  first->nulls_first, &call, score_column_range, root, &operands);
	input.is_similarity = call.function.role == FUNCTION_SIMILARITY;
	input.marks = score_exclude_unindexed(score);
	if (!score_is_bounded(score))
		return NULL;
	private =
		list_make1(makeConst(BYTEAOID, -1, InvalidOid, -1, PointerGetDatum(score), false, false));
	private = lappend(private, make_keys(ranking->order, &columns));
	private = lappend(private, make_keys(ranking->group, &columns));
	private = lappend(private, make_keys(ranking->within, &columns));
	(void) collect_columns((Node *) exact->pathtarget->exprs, &columns);
	target->exprs = list_make1(distance);
	(void) collect_columns(score_for_one_row((Node *) columns), &target->exprs);
	ordered = score_input_path(root, &input, set_pathtarget_cost_width(root, target), &budget);
	if (ordered == NULL || budget < input.rows)
		return NULL;
	private =
		list_concat(private, list_make3(makeInteger(input.is_similarity),
										makeInteger(position_in(exact->pathtarget->exprs, expr)),
										makeInteger((int) Min(budget, INT_MAX))));
	Assert(intVal(list_nth(private, SCORE_EXACT_COLUMN)) > 0);
	path = make_path(ordered, input.rows, exact);
	prefer_score(root, &path->path, ordered, exact);
	path->custom_private = list_make3(columns, operands, private);
	return &path->path;
}

Path *
score_path(PlannerInfo *root, const ScoreQuery *ranking, Path *exact)
{
	const ScoreKey *score = linitial(ranking->order);
	Path *best = NULL;
	ListCell *cell;

	if (!repeatable_expressions(root) || !bms_is_empty(unrepeatable_tables(root)))
		return NULL;
	foreach (cell, unguarded_distances(score_for_one_row(score->expr)))
	{
		Path *path = path_for_distance(root, ranking, exact, lfirst(cell));

		if (best == NULL || (path != NULL && path->startup_cost < best->startup_cost))
			best = path;
	}
	return best;
}
