/*
 * join_hash.c: lookups in joined rows that have no index.
 *
 * A nested loop would read all of these rows for each row of the search. A hash join in its place
 * would lose the order of the search if it needed several batches. So the nested loop stays, and
 * its inner side becomes a hash join with a single outer row. That keeps its table between lookups.
 */
#include "postgres.h"

#include "compat.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/paramassign.h"
#include "optimizer/tlist.h"
#include "planner/join/join.h"
#include "utils/lsyscache.h"

/* Bytes that a hash table needs for a row, besides its columns. */
#define HASHED_ROW_OVERHEAD 48

bool
join_can_hash(double rows, int width)
{
	return rows * (width + HASHED_ROW_OVERHEAD) <= (double) get_hash_memory_limit();
}

/* Returns true if an expression has columns, and a plan returns all of them. */
static bool
is_computed_from(Node *expr, const Plan *plan)
{
	List *columns = pull_var_clause(expr, PVC_INCLUDE_PLACEHOLDERS);

	return columns != NIL &&
		   list_difference(columns, get_tlist_exprs(plan->targetlist, true)) == NIL;
}

/* Returns a copy of a join's condition as outer = inner, or NULL if it cannot be hashed. */
static OpExpr *
hashable_condition(const NestLoop *loop, Node *condition)
{
	OpExpr *equal = (OpExpr *) copyObject(condition);

	if (!is_opclause(equal) || list_length(equal->args) != 2 || contain_subplans(condition) ||
		!op_hashjoinable(equal->opno, exprType(linitial(equal->args))) ||
		!OidIsValid(get_commutator(equal->opno)))
		return NULL;
	if (!is_computed_from(linitial(equal->args), outerPlan(loop)))
		CommuteOpExpr(equal);
	return is_computed_from(linitial(equal->args), outerPlan(loop)) &&
				   is_computed_from(lsecond(equal->args), innerPlan(loop))
			   ? equal
			   : NULL;
}

/* Replaces columns by parameters of a nested loop, which it adds to root->curOuterParams. */
static Node *
replace_by_parameters(Node *node, void *root)
{
	if (node != NULL && IsA(node, Var))
		return (Node *) replace_nestloop_param_var(root, (Var *) node);
	if (node != NULL && IsA(node, PlaceHolderVar))
		return (Node *) replace_nestloop_param_placeholdervar(root, (PlaceHolderVar *) node);
	return expression_tree_mutator(node, replace_by_parameters, root);
}

/* Gives a new node the columns and the estimates of its child. */
static void
copy_output(Plan *node, const Plan *child)
{
	node->targetlist = copyObject(child->targetlist);
	node->startup_cost = node->total_cost = child->total_cost;
	node->plan_rows = child->plan_rows;
	node->plan_width = child->plan_width;
}

/* The loop still tests all of its conditions, so the hash join only drops rows that would fail. */
static void
hash_inner_side(PlannerInfo *root, NestLoop *loop)
{
	Plan *rows = IsA(innerPlan(loop), Material) ? outerPlan(innerPlan(loop)) : innerPlan(loop);
	HashJoin *join = makeNode(HashJoin);
	Hash *hash = makeNode(Hash);
	Result *one_row = makeNode(Result);
	List *outer_params = root->curOuterParams;
	ListCell *cell;

	if (!join_can_hash(rows->plan_rows, rows->plan_width))
		return;
	root->curOuterParams = NIL;
	foreach (cell, loop->join.joinqual)
	{
		OpExpr *equal = hashable_condition(loop, lfirst(cell));

		if (equal == NULL)
			continue;
		linitial(equal->args) = replace_by_parameters(linitial(equal->args), root);
		join->hashclauses = lappend(join->hashclauses, equal);
		join->hashoperators = lappend_oid(join->hashoperators, equal->opno);
		join->hashcollations = lappend_oid(join->hashcollations, equal->inputcollid);
		join->hashkeys = lappend(join->hashkeys, linitial(equal->args));
		hash->hashkeys = lappend(hash->hashkeys, lsecond(equal->args));
	}
	loop->nestParams = root->curOuterParams;
	root->curOuterParams = outer_params;
	if (join->hashclauses == NIL)
		return;
	RESULT_IS_ONE_ROW(one_row);
	one_row->plan.plan_rows = 1;
	copy_output(&hash->plan, rows);
	copy_output(&join->join.plan, rows);
	join->join.jointype = JOIN_INNER;
	outerPlan(hash) = rows;
	outerPlan(join) = &one_row->plan;
	innerPlan(join) = &hash->plan;
	innerPlan(loop) = &join->join.plan;
}

void
join_hash_lookups(PlannerInfo *root, Plan *plan)
{
	for (; plan != NULL; plan = outerPlan(plan))
		if (IsA(plan, NestLoop) && ((NestLoop *) plan)->nestParams == NIL)
			hash_inner_side(root, (NestLoop *) plan);
}

bool
join_is_hashed_lookup(const Plan *inner)
{
	return IsA(inner, HashJoin) && IsA(outerPlan(inner), Result) &&
		   outerPlan(inner)->targetlist == NIL;
}
