/*
 * unused_distance.c: removes the computation of distances that are not used.
 *
 * In SELECT id FROM t ORDER BY v <-> $1 LIMIT k the planner adds the distance to the target list as
 * a hidden column, to sort by it. If an index returns the rows in order, there is no sort, but the
 * executor still computes the column for every returned row. For that it has to fetch the row's
 * vector, usually from the TOAST table, which takes a large part of a fast query's time.
 *
 * unused_distance_remove() replaces the column by NULL if the node that computes it is directly
 * below a LIMIT. This is safe because only sorting, grouping and locking use hidden columns, and
 * none of these steps comes after the computation. LIMIT ... WITH TIES compares rows by their sort
 * columns, so these queries are not changed.
 */
#include "postgres.h"

#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "nodes/plannodes.h"
#include "query/chain.h"
#include "planner/planner.h"
#include "query/plan_walker.h"

/*
 * Returns the target list entry that computes a column of a plan. Follows the column through Result
 * nodes, which test a condition that is the same for all rows and may pass the column on.
 */
static TargetEntry *
computed_entry(const Plan *plan, TargetEntry *entry)
{
	while (IsA(plan, Result) && plan->lefttree != NULL && IsA(entry->expr, Var))
	{
		Assert(((Var *) entry->expr)->varno == OUTER_VAR);
		plan = plan->lefttree;
		entry = list_nth_node(TargetEntry, plan->targetlist, ((Var *) entry->expr)->varattno - 1);
	}
	return entry;
}

/*
 * A PlanVisitor: in the input of a Limit, replaces resjunk columns that compute a vector distance
 * by NULL. The rows are already in order, so these sort keys are not read.
 */
static void
drop_below_limit(Plan **plan, void *arg)
{
	const Plan *input = (*plan)->lefttree;
	ListCell *cell;

	if (!IsA(*plan, Limit) || ((Limit *) *plan)->limitOption != LIMIT_OPTION_COUNT)
		return;
	foreach (cell, input->targetlist)
	{
		TargetEntry *entry = computed_entry(input, lfirst(cell));
		Node *expr = (Node *) entry->expr;

		if (entry->resjunk && expr_has_distance(expr))
			entry->expr = (Expr *) makeNullConst(exprType(expr), -1, InvalidOid);
	}
}

void
unused_distance_remove(PlannedStmt *stmt)
{
	plan_walk(stmt, drop_below_limit, NULL);
}
