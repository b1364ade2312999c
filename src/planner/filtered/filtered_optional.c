/*
 * filtered_optional.c: finds conditions that apply only for some values of parameters.
 *
 *	the query has                                 guard                     condition
 *	$1 IS NULL OR owner = $1                      ($1 IS NULL) IS NOT TRUE  owner = $1
 *	owner = coalesce($1, owner)                   $1 IS NOT NULL            owner = $1
 *	CASE WHEN $1 > 0 THEN owner = $1 ELSE true    $1 > 0                    owner = $1
 *
 * No index supports these forms. But a guard has the same value for all rows. If it is true when
 * a scan starts, all rows that pass are in the bitmap of the condition.
 *
 * The planner evaluates the condition's values for its estimate, and the scan evaluates the guard,
 * although the query might skip both. So neither may be able to raise an error.
 */
#include "postgres.h"

#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "planner/filtered/filtered.h"
#include "query/expression.h"

static Expr *
not_true(Expr *expr)
{
	BooleanTest *test = makeNode(BooleanTest);

	test->arg = expr;
	test->booltesttype = IS_NOT_TRUE;
	test->location = -1;
	return (Expr *) test;
}

static Expr *
any_of(List *arms)
{
	return list_length(arms) > 1 ? make_orclause(arms) : linitial(arms);
}

static Expr *
from_or(const BoolExpr *clause, Expr **guard)
{
	List *fixed = NIL;
	List *others = NIL;
	ListCell *cell;

	foreach (cell, clause->args)
		if (expr_is_fixed(lfirst(cell)))
			fixed = lappend(fixed, lfirst(cell));
		else
			others = lappend(others, lfirst(cell));
	if (fixed == NIL || others == NIL)
		return NULL;
	*guard = not_true(any_of(fixed));
	return any_of(others);
}

static Expr *
from_case(const CaseExpr *clause, Expr **guard)
{
	const CaseWhen *when = linitial_node(CaseWhen, clause->args);
	bool in_then = contain_var_clause((Node *) when->result);

	if (clause->arg != NULL || list_length(clause->args) > 1 || !expr_is_fixed((Node *) when->expr))
		return NULL;
	*guard = in_then ? when->expr : not_true(when->expr);
	return in_then ? when->result : clause->defresult;
}

static Expr *
from_coalesce(OpExpr *clause, Expr **guard)
{
	for (int i = 0; i < list_length(clause->args); i++)
	{
		Expr *operand = list_nth(clause->args, i);
		Expr *call = IsA(operand, RelabelType) ? ((RelabelType *) operand)->arg : operand;
		NullTest *test;

		if (!IsA(call, CoalesceExpr) || !contain_var_clause((Node *) call) ||
			!expr_is_fixed(linitial(((CoalesceExpr *) call)->args)))
			continue;
		test = makeNode(NullTest);
		test->arg = linitial(((CoalesceExpr *) call)->args);
		test->nulltesttype = IS_NOT_NULL;
		test->location = -1;
		*guard = (Expr *) test;
		clause = copyObject(clause);
		lfirst(list_nth_cell(clause->args, i)) =
			applyRelabelType((Node *) test->arg, exprType((Node *) operand), -1,
							 exprCollation((Node *) operand), COERCE_IMPLICIT_CAST, -1, false);
		return (Expr *) clause;
	}
	return NULL;
}

/* Returns true if a part of an expression that does not depend on the row may raise an error. */
static bool
has_failing_value(Node *expr, void *results)
{
	return contain_var_clause(expr) ? expression_tree_walker(expr, has_failing_value, results)
									: expr_may_fail(expr, results);
}

/* Returns the numbers of the parameters that subqueries of a query and its outer ones compute. */
static Bitmapset *
subquery_results(const PlannerInfo *root)
{
	Bitmapset *results = NULL;
	ListCell *plan;
	ListCell *param;

	for (; root != NULL; root = root->parent_root)
		foreach (plan, root->init_plans)
			foreach (param, lfirst_node(SubPlan, plan)->setParam)
				results = bms_add_member(results, lfirst_int(param));
	return results;
}

Expr *
filtered_optional_condition(const PlannerInfo *root, const RelOptInfo *rel,
							const RestrictInfo *restriction, Expr **guard)
{
	Expr *clause = restriction->clause;
	Expr *condition = NULL;

	if (is_orclause(clause))
		condition = from_or((BoolExpr *) clause, guard);
	else if (IsA(clause, CaseExpr))
		condition = from_case((CaseExpr *) clause, guard);
	else if (IsA(clause, OpExpr))
		condition = from_coalesce((OpExpr *) clause, guard);
	if (condition == NULL ||
		has_failing_value((Node *) list_make2(*guard, condition), subquery_results(root)))
		return NULL;
	/* an index evaluates the condition before all policies */
	if (restriction->security_level > rel->baserestrict_min_security &&
		contain_leaked_vars((Node *) condition))
		return NULL;
	return condition;
}

List *
filtered_guarded_conditions(const PlannerInfo *root, const RelOptInfo *rel)
{
	List *guarded = NIL;
	ListCell *cell;

	foreach (cell, rel->pathlist)
		if (IsA(lfirst(cell), BitmapHeapPath) && ((Path *) lfirst(cell))->param_info == NULL)
			return NIL;
	foreach (cell, rel->baserestrictinfo)
	{
		Node *clause = (Node *) lfirst_node(RestrictInfo, cell)->clause;

		if (is_orclause(clause) && has_failing_value(clause, subquery_results(root)))
			guarded = lappend(guarded, lfirst(cell));
	}
	return guarded;
}
