/*
 * default_selectivity.c: finds conditions whose selectivity is only PostgreSQL's default.
 *
 * Without statistics, as for metadata->>'lang' = 'en', PostgreSQL assumes that 0.5 % of the rows
 * pass, and prefers to read the table. If most rows pass, that takes hundreds of times as long as a
 * search. The opposite mistake is cheap: a scan that finds too few rows reads the table itself, and
 * takes about twice as long as that alone (scan/strategy.c). So the index's costs assume that many
 * rows pass such conditions.
 */
#include "postgres.h"

#include <float.h>

#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "planner/path.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

/* Returns true if there are statistics for an expression, or if it is unique. */
static bool
has_statistics(PlannerInfo *root, Node *expr)
{
	VariableStatData data;
	bool found;

	examine_variable(root, expr, 0, &data);
	found = HeapTupleIsValid(data.statsTuple) || data.isunique;
	ReleaseVariableStats(data);
	return found;
}

/* Returns true if the selectivity of a condition, or of a part of it, is a default. */
static bool
is_guessed(Node *condition, void *root)
{
	List *operands;
	Oid opno;
	ListCell *cell;

	switch (nodeTag(condition))
	{
		case T_BoolExpr:
			return expression_tree_walker(condition, is_guessed, root);
		case T_NullTest:
			return !has_statistics(root, (Node *) ((NullTest *) condition)->arg);
		case T_OpExpr:
		case T_DistinctExpr:
			opno = ((OpExpr *) condition)->opno;
			operands = ((OpExpr *) condition)->args;
			break;
		case T_ScalarArrayOpExpr:
			opno = ((ScalarArrayOpExpr *) condition)->opno;
			operands = ((ScalarArrayOpExpr *) condition)->args;
			break;
		default:
			return !has_statistics(root, condition);
	}
	foreach (cell, operands)
	{
		Node *operand = lfirst(cell);

		/* of all comparisons with an unknown value, only equality is estimated from statistics */
		if (contain_var_clause(operand) ? !has_statistics(root, operand)
										: get_oprrest(opno) != F_EQSEL && !IsA(operand, Const))
			return true;
	}
	return false;
}

double
default_selectivity_correction(PlannerInfo *root, const IndexPath *path)
{
	List *guessed = NIL;
	ListCell *cell;

	if (root->tuple_fraction <= 0)
		return 1;
	foreach (cell, path->indexinfo->indrestrictinfo)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);

		/* the scan cannot change to the table then */
		if (contain_volatile_functions((Node *) condition))
			return 1;
		if (!is_redundant_with_indexclauses(condition, path->indexclauses) &&
			is_guessed((Node *) condition->clause, root))
			guessed = lappend(guessed, condition);
	}
	return DEFAULT_INEQ_SEL /
		   Max(Min(clauselist_selectivity(root, guessed, 0, JOIN_INNER, NULL), DEFAULT_INEQ_SEL),
			   DBL_EPSILON);
}
