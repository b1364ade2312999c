/*
 * unindexed_rows.c: whether an index lacks rows that a query may want.
 *
 * An index has all rows if its meta page says that no row was left out. Nulls are also impossible
 * if the column is NOT NULL or if the filter excludes them.
 */
#include "postgres.h"

#include <math.h>

#include "access/genam.h"
#include "access/stratnum.h"
#include "access/table.h"
#include "am/am.h"
#include "quantize/metric.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "planner/constraints.h"
#include "planner/unindexed_rows.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

/* Returns true if a table's conditions exclude all rows for which an expression is null. */
static bool
are_nulls_excluded(const RelOptInfo *rel, const void *expr)
{
	NullTest *test = makeNode(NullTest);
	ListCell *cell;

	/*
	 * An operand of a domain is relabeled as its base type, but the argument of IS NOT NULL is not.
	 * A cast to a domain without constraints is itself a relabeling, and vanishes from an operand.
	 */
	foreach (cell, rel->baserestrictinfo)
	{
		const NullTest *given = (const NullTest *) lfirst_node(RestrictInfo, cell)->clause;

		if (IsA(given, NullTest) && given->nulltesttype == IS_NOT_NULL &&
			equal(expr_without_relabeling(given->arg), expr_without_relabeling(expr)))
			return true;
	}
	test->arg = copyObjectImpl(expr_without_relabeling(expr));
	test->nulltesttype = IS_NOT_NULL;
	test->location = -1;
	return predicate_implied_by(list_make1(test), rel->baserestrictinfo, false);
}

bool
unindexed_is_not_null(PlannerInfo *root, const RelOptInfo *rel, AttrNumber column)
{
	const RangeTblEntry *rte = planner_rt_fetch(rel->relid, root);
	Relation table;
	bool yes;

	/* with plain inheritance, a child table need not have its parent's NOT NULL constraint */
	if (column < 1 || column > rel->max_attr ||
		(rte->inh && rte->relkind != RELKIND_PARTITIONED_TABLE))
		return false;
	/* the planner already holds a lock on the table */
	table = table_open(rte->relid, NoLock);
	yes = IS_NOT_NULL_COLUMN(table, column);
	table_close(table, NoLock);
	return yes && constraint_column_is_old(root, rel->relid, column);
}

bool
unindexed_may_be_null(PlannerInfo *root, const RelOptInfo *rel, const Node *expr)
{
	return !are_nulls_excluded(rel, expr) &&
		   !(IsA(expr, Var) && unindexed_is_not_null(root, rel, ((const Var *) expr)->varattno));
}

bool
unindexed_none(PlannerInfo *root, const IndexOptInfo *index, OpExpr *distance, bool nulls,
			   bool zeros)
{
	const Node *element = linitial(distance->args);
	Relation relation;
	const IndexState *state;

	Assert(handler_owns_index(index));
	if (!nulls && !zeros)
		return true;
	/* do not read the index if enable_indexscan is off: it may be corrupted */
	if (!enable_indexscan)
		return false;
	relation = index_open(index->indexoid, NoLock);
	state = state_get(relation);
	index_close(relation, NoLock);
	nulls = nulls && unindexed_may_be_null(root, index->rel, element);
	zeros = zeros && code_metric(state->params.spec.metric)->is_angular;
	if ((nulls && !(state->flags & META_NO_NULL)) || (zeros && !(state->flags & META_NO_ZERO)))
		return false;
	left_out_mark(distance, (nulls ? LEFT_OUT_NO_NULL : 0) | (zeros ? LEFT_OUT_NO_ZERO : 0));
	return true;
}

/*
 * Returns true if `condition` is an upper bound on the distance `call` that a NaN distance cannot
 * pass. Such a condition rejects zero vectors, whose cosine distance is NaN.
 */
static bool
excludes_nan(Node *condition, const DistanceCall *call)
{
	Bound bound;
	const Const *limit;
	int strategy;

	if (!bound_find(condition, &bound) || !bound.is_less || bound.chain.nsteps > 0 ||
		!same_distance(&bound.chain.call, call))
		return false;
	/*
	 * In PostgreSQL, NaN is greater than all numbers, and equal to itself. So it fails every strict
	 * upper bound, but is sure to fail <= only if the bound is known not to be NaN.
	 */
	limit = expr_literal_number(bound.value);
	strategy =
		get_op_opfamily_strategy(((OpExpr *) condition)->opno, expr_default_order(bound.value));
	return strategy == BTLessStrategyNumber || strategy == BTGreaterStrategyNumber ||
		   (limit != NULL && isfinite(chain_operand(limit->consttype, limit->constvalue)));
}

void
unindexed_mark_excluded(PlannerInfo *root, const RelOptInfo *rel, OpExpr *distance)
{
	DistanceCall call;
	ListCell *cell;

	if (!unindexed_may_be_null(root, rel, linitial(distance->args)))
		left_out_mark(distance, LEFT_OUT_NULLS_FAIL);
	foreach (cell, rel->baserestrictinfo)
		if (distance_call((Node *) distance, &call) &&
			excludes_nan((Node *) lfirst_node(RestrictInfo, cell)->clause, &call))
			left_out_mark(distance, LEFT_OUT_ZEROS_FAIL);
}

static bool
find_expression(Node *node, void *expr)
{
	if (node == NULL)
		return false;
	if (IsA(node, RestrictInfo))
		node = (Node *) ((RestrictInfo *) node)->clause;
	return equal(node, expr) || expression_tree_walker(node, find_expression, expr);
}

bool
unindexed_nulls_wanted(const IndexOptInfo *index, Node *element)
{
	Node *filter = (Node *) index->rel->baserestrictinfo;
	ListCell *cell;

	if (are_nulls_excluded(index->rel, element))
		return false;
	foreach (cell, lappend(pull_var_clause(element, PVC_RECURSE_PLACEHOLDERS), element))
		if (find_expression(filter, lfirst(cell)) && !are_nulls_excluded(index->rel, lfirst(cell)))
			return true;
	return false;
}
