/*
 * score_column.c: the values that a column can have, according to constraints and conditions.
 *
 * For ORDER BY distance - rating, the range of `rating` tells how good a farther row can still be.
 * Valid CHECK constraints and the query's conditions on the table count, if they compare the column
 * with a constant. Statistics are never used, because the range has to hold for every row. A change
 * of a constraint invalidates the plan.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "access/table.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "planner/constraints.h"
#include "planner/score/score_node.h"
#include "planner/path_use.h"
#include "planner/unindexed_rows.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"

/*
 * Returns the AND-ed parts of a table's validated CHECK constraints, except those that may run user
 * code. Each is true or null for all rows that the query reads, also in child tables.
 */
static List *
check_constraints(PlannerInfo *root, const RelOptInfo *rel)
{
	const RangeTblEntry *rte = planner_rt_fetch(rel->relid, root);
	Relation table = table_open(rte->relid, NoLock); /* the planner holds a lock */
	const TupleConstr *constraints = RelationGetDescr(table)->constr;
	List *conditions = NIL;

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
	{
		const ConstrCheck *check = &constraints->check[i];
		ListCell *cell;

		if (!check->ccvalid || (check->ccnoinherit && rte->inh) ||
			!constraint_is_old(root, rel->relid, check->ccname))
			continue;
		/*
		 * Skip conditions with user-defined code. Constant folding could call their functions,
		 * which the query's user may not be allowed to execute.
		 */
		foreach (cell, order_conjuncts(stringToNode(check->ccbin)))
			if (expr_is_built_in(lfirst(cell)))
				conditions = lappend(conditions, eval_const_expressions(root, lfirst(cell)));
	}
	table_close(table, NoLock);
	ChangeVarNodes((Node *) conditions, 1, rel->relid, 0);
	return conditions;
}

static bool
is_column(Node *expr, void *column)
{
	return equal(expr_without_relabeling(expr), column);
}

/*
 * Narrows the range of a column's values by a condition that no row violates, if the condition
 * compares the column with a constant. Ignores other conditions.
 */
static void
apply_condition(ValueRange *range, Var *column, Node *condition)
{
	Comparison comparison;
	const Const *constant;
	ValueRange limit;
	int strategy;

	if (!comparison_find(condition, is_column, column, &comparison) || comparison.is_array ||
		!IsA(comparison.value, Const))
		return;
	constant = (const Const *) comparison.value;
	limit = interval_of_value(constant->consttype, constant->constvalue, constant->constisnull);
	strategy = get_op_opfamily_strategy(comparison.opno, expr_default_order((Node *) column));
	if (strategy == InvalidStrategy || limit.has_nan || limit.has_null)
		return;
	if (strategy >= BTEqualStrategyNumber)
		range->least = Max(range->least, limit.least);
	if (strategy <= BTEqualStrategyNumber)
	{
		range->greatest = Min(range->greatest, limit.greatest);
		range->has_nan = false;
	}
}

ValueRange
score_column_range(const Var *joined, void *arg)
{
	PlannerInfo *root = arg;
	const RelOptInfo *rel = root->simple_rel_array[joined->varno];
	ValueRange range = interval_of_type(getBaseType(joined->vartype));
	Var *column = copyObjectImpl(joined);
	ListCell *cell;

	if (rel == NULL || rel->rtekind != RTE_RELATION)
		return range;
	CLEAR_NULLING(column);
	foreach (cell, list_concat(check_constraints(root, rel),
							   extract_actual_clauses(rel->baserestrictinfo, false)))
		apply_condition(&range, column, lfirst(cell));
	if (range.least > range.greatest)
		range = (ValueRange){INFINITY, -INFINITY, range.has_nan};
	range.has_null =
		path_use_is_nullable_side(root, rel) || unindexed_may_be_null(root, rel, (Node *) column);
	return range;
}
