/*
 * filtered_optional.c: finds conditions that apply only for some values of parameters.
 *
 *	the query has                                 guard                     condition
 *	$1 IS NULL OR owner = $1                      ($1 IS NULL) IS NOT TRUE  owner = $1
 *	owner = coalesce($1, owner)                   $1 IS NOT NULL            owner = $1
 *	CASE WHEN $1 > 0 THEN owner = $1 ELSE true    ($1 > 0) IS TRUE          owner = $1
 *
 * No index supports the forms on the left. So each is divided into an indexable condition and a
 * "guard", which tells whether the condition applies and is the same for all rows. If the guard is
 * true when a scan starts, a bitmap for the condition contains all rows that pass the original
 * form.
 *
 * The planner evaluates the condition's comparison values to estimate its selectivity, and the scan
 * evaluates the guard, although the original query might evaluate neither. So a form is accepted
 * only if neither can raise an error.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "planner/filtered/filtered.h"
#include "query/expression.h"

static Expr *
not_true(Expr *expr)
{
	return (Expr *) expr_boolean_test((Node *) expr, IS_NOT_TRUE);
}

static Expr *
any_of(List *arms)
{
	return list_length(arms) > 1 ? make_orclause(arms) : linitial(arms);
}

/*
 * For `$1 IS NULL OR owner = $1`, returns the arms that depend on the row, and sets *guard to the
 * test that none of the other arms is true. Returns NULL unless there are arms of both kinds.
 */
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

/*
 * For a CASE with a single WHEN that is the same for all rows, returns the THEN branch if it has
 * columns, else the ELSE branch. Sets *guard to the test that this branch is taken. Returns NULL
 * for any other CASE.
 */
static Expr *
from_case(const CaseExpr *clause, Expr **guard)
{
	const CaseWhen *when = linitial_node(CaseWhen, clause->args);
	bool in_then = contain_var_clause((Node *) when->result);

	if (clause->arg != NULL || list_length(clause->args) > 1 || !expr_is_fixed((Node *) when->expr))
		return NULL;
	*guard = (Expr *) expr_boolean_test((Node *) when->expr, in_then ? IS_TRUE : IS_NOT_TRUE);
	return in_then ? when->result : clause->defresult;
}

/*
 * For `owner = coalesce($1, owner)`, returns `owner = $1` and sets *guard to `$1 IS NOT NULL`.
 * Returns NULL if no argument of the operator is a coalesce() of this form.
 */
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

static Expr *
constant(GuardValue value)
{
	return (Expr *) makeConst(INT4OID, -1, InvalidOid, sizeof(int32), value, false, true);
}

/* Returns CASE WHEN test THEN result ELSE otherwise END, or `result` if `test` is NULL. */
static Expr *
if_else(Expr *test, Expr *result, GuardValue otherwise)
{
	CaseExpr *choice = makeNode(CaseExpr);
	CaseWhen *when = makeNode(CaseWhen);

	when->expr = test;
	when->result = result;
	choice->casetype = INT4OID;
	choice->args = list_make1(when);
	choice->defresult = constant(otherwise);
	return test != NULL ? (Expr *) choice : result;
}

/*
 * Returns true if a subexpression without columns, such as 1 / $1, may raise an error. `results` is
 * the Bitmapset of the Params that InitPlans compute, which count as able to fail.
 */
static bool
has_failing_value(Node *expr, void *results)
{
	return contain_var_clause(expr) ? expression_tree_walker(expr, has_failing_value, results)
									: expr_may_fail(expr, results);
}

/*
 * Returns the IDs of the Params that are set by InitPlans of this query level and of outer ones.
 * Evaluating one of these Params may run its subquery, and so raise an error.
 */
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
	List *are_few = NIL;
	Expr *keys = filtered_policy_keys(clause, &are_few);
	Expr *condition = NULL;
	Expr *applies = NULL;
	Expr *value;

	/* in the policy `is_admin() OR space IN (...)`, the keys do not apply to an admin */
	if (is_orclause(keys != NULL ? keys : clause))
		condition = from_or((BoolExpr *) (keys != NULL ? keys : clause), &applies);
	if (keys != NULL)
		condition = condition != NULL ? condition : keys;
	else if (IsA(clause, CaseExpr))
		condition = from_case((CaseExpr *) clause, &applies);
	else if (IsA(clause, OpExpr))
		condition = from_coalesce((OpExpr *) clause, &applies);
	/* a policy's keys can fail only if the policy itself does: see rewrite_policy.c */
	if (condition == NULL ||
		(keys == NULL &&
		 has_failing_value((Node *) list_make2(applies, condition), subquery_results(root))))
		return NULL;
	/*
	 * An index scan evaluates the condition before row-level security policies and the conditions
	 * of security barrier views. If there are any, the condition has to be leakproof.
	 */
	if (restriction->security_level > rel->baserestrict_min_security &&
		contain_leaked_vars((Node *) condition))
		return NULL;
	value = if_else(keys != NULL ? make_ands_explicit(are_few) : NULL, constant(GUARD_USABLE),
					GUARD_MANY_KEYS);
	*guard = if_else(applies, value, GUARD_UNUSABLE);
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
