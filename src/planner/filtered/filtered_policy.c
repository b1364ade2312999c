/*
 * filtered_policy.c: finds and counts the keys that rewrite_policy.c has added to a policy.
 */
#include "postgres.h"

#include <math.h>

#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "planner/filtered/filtered.h"
#include "query/expression.h"
#include "query/marks.h"
#include "query/running_plan.h"
#include "utils/array.h"

static bool
is_last_arm(const Node *expr)
{
	return expr != NULL && IsA(expr, NullTest) &&
		   ((const NullTest *) expr)->location == MARK_LAST_ARM;
}

bool
filtered_find_policies(Node *expr, void *found)
{
	if (expr_reached_part(expr) == NULL && !is_last_arm(expr))
		return expression_tree_walker(expr, filtered_find_policies, found);
	*(List **) found = lappend(*(List **) found, expr);
	return false;
}

/* Returns the (SELECT true) of a result of filtered_find_policies(), or NULL if it has none. */
static Node *
guard_of(const Node *found)
{
	const Node *policy = expr_reached_part(found);

	if (is_last_arm(found))
		return (Node *) ((const NullTest *) found)->arg;
	return is_andclause(policy) ? linitial(((const BoolExpr *) policy)->args) : NULL;
}

/* Returns the parameter for a subquery's result. It has an execPlan until the subquery has run. */
static const ParamExecData *
result_of(const EState *estate, Node *subquery)
{
	return &estate->es_param_exec_vals[castNode(Param, subquery)->paramid];
}

/* Returns the length of the result of ARRAY(subquery), but stops counting after `most`. */
static double
count_elements(const ParamExecData *array, double most)
{
	const ArrayType *value;

	if (array->execPlan != NULL)
		return running_count_rows(((SubPlanState *) array->execPlan)->planstate, most);
	value = DatumGetArrayTypeP(array->value);
	return ArrayGetNItems(ARR_NDIM(value), ARR_DIMS(value));
}

double
filtered_count_keys(const PlanState *scan, double most)
{
	List *policies = NIL;
	double count = 0;
	ListCell *cell;

	(void) filtered_find_policies((Node *) scan->plan->qual, &policies);
	foreach (cell, policies)
	{
		Node *guard = guard_of(lfirst(cell));

		if (guard != NULL && result_of(scan->state, guard)->execPlan != NULL)
			return INFINITY;
	}
	foreach (cell, policies)
		if (!is_last_arm(lfirst(cell)))
		{
			const CoalesceExpr *both = lfirst(cell);
			Node *array = lsecond(lsecond_node(ScalarArrayOpExpr, both->args)->args);

			count += count_elements(result_of(scan->state, strip_implicit_coercions(array)),
									most - count);
		}
	return count;
}

Expr *
filtered_policy_keys(Expr *policy, List **are_few)
{
	bool has_last_arm = is_orclause(policy) && is_last_arm(llast(((BoolExpr *) policy)->args));
	List *args = NIL;
	bool is_changed = false;
	ListCell *cell;

	if (expr_reached_part((Node *) policy) != NULL)
	{
		args = ((CoalesceExpr *) policy)->args;
		*are_few = lappend(*are_few, llast(args));
		return lsecond(args);
	}
	/* this comes before the tests of the arms' lists, and keeps them from running */
	if (has_last_arm)
		*are_few = lappend(*are_few, makeBoolConst(false, false));
	foreach (cell, is_andclause(policy) || is_orclause(policy) ? ((BoolExpr *) policy)->args : NIL)
	{
		Expr *keys = filtered_policy_keys(lfirst(cell), are_few);

		is_changed |= keys != NULL;
		/* once a row has reached the last arm, those that are the same for all rows are false */
		if (keys != NULL || !has_last_arm || !expr_is_fixed(lfirst(cell)))
			args = lappend(args, keys != NULL ? keys : lfirst(cell));
	}
	if (!is_changed)
		return NULL;
	return list_length(args) > 1 ? makeBoolExpr(((BoolExpr *) policy)->boolop, args, -1)
								 : linitial(args);
}
