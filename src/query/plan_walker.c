/*
 * plan_walker.c: visits all nodes of a finished plan.
 *
 * PostgreSQL has a walker for the state of a running plan, but not for the plan itself.
 * visit_plan() names every kind of node that has inputs outside of lefttree and righttree, except
 * BitmapAnd and BitmapOr, whose inputs only build bitmaps.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "query/plan_walker.h"

static void visit_plan(Plan **plan, PlanVisitor visit, void *arg);

static void
visit_list(List *plans, PlanVisitor visit, void *arg)
{
	ListCell *cell;

	foreach (cell, plans)
		visit_plan((Plan **) &lfirst(cell), visit, arg);
}

static void
visit_plan(Plan **plan, PlanVisitor visit, void *arg)
{
	if (*plan == NULL)
		return;
	check_stack_depth();
	visit(plan, arg);
	Assert(*plan != NULL);
	if (IsA(*plan, Append))
		visit_list(((Append *) *plan)->appendplans, visit, arg);
	else if (IsA(*plan, MergeAppend))
		visit_list(((MergeAppend *) *plan)->mergeplans, visit, arg);
	else if (IsA(*plan, SubqueryScan))
		visit_plan(&((SubqueryScan *) *plan)->subplan, visit, arg);
	else if (IsA(*plan, CustomScan))
		visit_list(((CustomScan *) *plan)->custom_plans, visit, arg);
	visit_plan(&(*plan)->lefttree, visit, arg);
	visit_plan(&(*plan)->righttree, visit, arg);
}

void
plan_walk(PlannedStmt *stmt, PlanVisitor visit, void *arg)
{
	visit_plan(&stmt->planTree, visit, arg);
	visit_list(stmt->subplans, visit, arg);
}
