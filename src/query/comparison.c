/*
 * comparison.c: conditions that compare a column with a value; see comparison.h.
 */
#include "postgres.h"

#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "query/comparison.h"
#include "utils/lsyscache.h"

/* Fills *comparison from `column operator value` or `value operator column`. */
static bool
find_operator(const OpExpr *clause, IsColumn is_column, void *arg, Comparison *comparison)
{
	Node *left;
	Node *right;

	if (list_length(clause->args) != 2)
		return false;
	left = linitial(clause->args);
	right = lsecond(clause->args);
	comparison->collation = clause->inputcollid;
	if (is_column(left, arg))
	{
		comparison->column = left;
		comparison->opno = clause->opno;
		comparison->value = right;
		return true;
	}
	comparison->column = right;
	comparison->opno = get_commutator(clause->opno);
	comparison->value = left;
	return OidIsValid(comparison->opno) && is_column(right, arg);
}

bool
comparison_find(Node *condition, IsColumn is_column, void *arg, Comparison *comparison)
{
	Assert(condition != NULL);
	memset(comparison, 0, sizeof(*comparison));
	if (IsA(condition, OpExpr) && find_operator((OpExpr *) condition, is_column, arg, comparison))
		return true;
	if (IsA(condition, ScalarArrayOpExpr))
	{
		const ScalarArrayOpExpr *clause = (const ScalarArrayOpExpr *) condition;

		comparison->column = linitial(clause->args);
		comparison->opno = clause->opno;
		comparison->collation = clause->inputcollid;
		comparison->value = lsecond(clause->args);
		comparison->is_array = true;
		comparison->needs_all = !clause->useOr;
		return is_column(comparison->column, arg);
	}
	/*
	 * The remaining forms are `column` and `NOT column` for a boolean column. Test the whole
	 * condition first: the caller's "column" may be an indexed expression that itself starts with
	 * an operator or with NOT.
	 */
	comparison->column = condition;
	comparison->opno = BooleanEqualOperator;
	comparison->collation = InvalidOid;
	comparison->value = makeBoolConst(true, false);
	if (exprType(condition) != BOOLOID)
		return false;
	if (is_column(condition, arg))
		return true;
	comparison->value = makeBoolConst(false, false);
	comparison->column =
		is_notclause(condition) ? (Node *) get_notclausearg((Expr *) condition) : NULL;
	return comparison->column != NULL && is_column(comparison->column, arg);
}
