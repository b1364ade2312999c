/*
 * thresholds.c: prepares a table's conditions, so that a threshold on the distance can end a scan.
 *
 * The running scan finds its cutoff in the finished plan (query/cutoff.c). Two facts that it needs
 * are known only to the planner: that two subqueries are equal, and which conditions are policies.
 */
#include "postgres.h"

#include "am/am.h"
#include "optimizer/optimizer.h"
#include "planner/path.h"
#include "planner/planner.h"
#include "query/chain.h"
#include "query/cutoff.h"

/* Returns the scalar subquery of this query level whose result `expr` is, or NULL. */
static Query *
scalar_subquery(const PlannerInfo *root, const Node *expr)
{
	const Param *param = (const Param *) expr;
	ListCell *cell;

	foreach (cell, IsA(expr, Param) && param->paramkind == PARAM_EXEC ? root->init_plans : NIL)
	{
		const SubPlan *plan = lfirst_node(SubPlan, cell);

		if (plan->subLinkType == EXPR_SUBLINK && list_member_int(plan->setParam, param->paramid))
			return list_nth_node(PlannerInfo, root->glob->subroots, plan->plan_id - 1)->parse;
	}
	return NULL;
}

/*
 * Returns true if two planned queries that are equal to this one have the same result. The planner
 * takes parts out of a Query that has subqueries in FROM or WITH, such as the branches of a UNION.
 */
static bool
is_comparable(const Query *query)
{
	ListCell *cell;

	foreach (cell, query->rtable)
	{
		RTEKind kind = lfirst_node(RangeTblEntry, cell)->rtekind;

		if (kind != RTE_RELATION && kind != RTE_RESULT && kind != RTE_CTE)
			return false;
	}
	return query->cteList == NIL && !contain_volatile_functions((Node *) query);
}

/*
 * If `operand`, an argument of a threshold's distance, is a copy of the subquery that gives ORDER
 * BY its query vector, makes it refer to the result of that subquery. The scan computes its query
 * vector in any case, whereas a copy would have to wait for a row that passes the other conditions.
 */
static void
share_query_vector(PlannerInfo *root, RelOptInfo *rel, Node *operand)
{
	Query *subquery = scalar_subquery(root, operand);
	ListCell *cell;

	if (subquery == NULL || !is_comparable(subquery))
		return;
	foreach (cell, rel->indexlist)
	{
		const OpExpr *order =
			handler_owns_index(lfirst(cell)) ? path_first_order(root, rel, lfirst(cell)) : NULL;

		if (order != NULL && equal(subquery, scalar_subquery(root, lsecond(order->args))))
			((Param *) operand)->paramid = lsecond_node(Param, order->args)->paramid;
	}
}

void
thresholds_prepare(PlannerInfo *root, RelOptInfo *rel)
{
	bool has_threshold = false;
	Bound bound;
	ListCell *cell;

	foreach (cell, root->query_pathkeys != NIL ? rel->baserestrictinfo : NIL)
		if (bound_find((Node *) lfirst_node(RestrictInfo, cell)->clause, &bound))
		{
			share_query_vector(root, rel, bound.chain.call.left);
			share_query_vector(root, rel, bound.chain.call.right);
			has_threshold = true;
		}
	/* if a view reads the table with its owner's privileges, any condition may hide rows */
	foreach (cell, has_threshold && !OidIsValid(rel->userid) ? rel->baserestrictinfo : NIL)
		if (lfirst_node(RestrictInfo, cell)->security_level >= root->qual_security_level)
			cutoff_mark_own((Node *) lfirst_node(RestrictInfo, cell)->clause);
}
