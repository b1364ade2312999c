/*
 * rewrite_join.c: the joins of a query that is rewritten.
 *
 * A rewrite replaces references to a joined table with at most one row by subqueries:
 *
 *	(SELECT expression FROM table WHERE the conditions on that table)
 *
 * This file finds the conditions and makes the subquery.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "planner/rewrite/rewrite.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"

static void
add_join(Node *node, Joins *joins)
{
	JoinExpr *join = (JoinExpr *) node;

	if (IsA(node, RangeTblRef))
		joins->inner = bms_add_member(joins->inner, ((RangeTblRef *) node)->rtindex);
	else if (!IsA(node, JoinExpr) || join->alias != NULL || join->jointype != JOIN_INNER)
		joins->has_others = true;
	/*
	 * Do not descend into (a JOIN b) AS j: the alias hides the names a and b, so a condition that a
	 * rewrite adds to WHERE could not refer to them.
	 */
	if (!IsA(node, JoinExpr) || join->alias != NULL)
		return;
	if (join->jointype == JOIN_INNER || join->jointype == JOIN_LEFT)
		add_join(join->larg, joins);
	if (join->jointype == JOIN_INNER || join->jointype == JOIN_RIGHT)
		add_join(join->rarg, joins);
	if (join->jointype == JOIN_INNER)
		joins->places = lappend(joins->places, &join->quals);
}

void
joins_find(const Query *query, Joins *joins)
{
	ListCell *cell;

	*joins = (Joins){.places = list_make1(&query->jointree->quals)};
	foreach (cell, query->jointree->fromlist)
		add_join(lfirst(cell), joins);
}

List *
joins_conditions(const Joins *joins)
{
	List *conditions = NIL;
	ListCell *cell;

	foreach (cell, joins->places)
		conditions = list_concat(conditions, order_conjuncts(*(Node **) lfirst(cell)));
	return conditions;
}

List *
joins_conditions_on(const Joins *joins, Index table, const Bitmapset *given)
{
	List *own = NIL;
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
	{
		Bitmapset *tables = bms_difference(pull_varnos(NULL, lfirst(cell)), given);

		if (bms_equal(tables, bms_make_singleton(table)) && !expr_is_volatile(lfirst(cell)))
			own = lappend(own, lfirst(cell));
	}
	return own;
}

List *
joins_thresholds(const Joins *joins)
{
	List *found = NIL;
	Bound bound;
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
		if (bound_find(lfirst(cell), &bound) &&
			bms_membership(pull_varnos(NULL, lfirst(cell))) == BMS_MULTIPLE)
			found = lappend(found, lfirst(cell));
	return found;
}

/*
 * Callback for replace_rte_variables(). joins_table_query() has copied a table of the outer query
 * into a new subquery, as range table entry 1. Makes a Var of that table refer to the copy.
 */
static Node *
own_column(CONST_SINCE_19 Var *var, replace_rte_variables_context *context)
{
	Var *column = copyObject((Var *) var);

	Assert(var->varlevelsup > 0);
	column->varno = column->varnosyn = 1;
	column->varattnosyn = column->varattno;
	column->varlevelsup--;
	return (Node *) column;
}

Query *
joins_table_query(const Query *outer, Index table, const Node *expr, const List *conditions)
{
	RangeTblEntry *rte = copyObject(rt_fetch(table, outer->rtable));
	RangeTblRef *reference = makeNode(RangeTblRef);
	Query *query = makeNode(Query);
	List *parts =
		list_make2(copyObjectImpl(expr), make_ands_explicit(copyObject((List *) conditions)));

	/* The new subquery is not set up to enforce row-level security. */
	Assert(rte->securityQuals == NIL && rte->rtekind != RTE_SUBQUERY);
	if (rte->rtekind == RTE_CTE)
		rte->ctelevelsup++;
	IncrementVarSublevelsUp((Node *) parts, 1, 0);
	parts = (List *) replace_rte_variables((Node *) parts, (int) table, 1, own_column, NULL, NULL);
	reference->rtindex = 1;
	query->commandType = CMD_SELECT;
	query->canSetTag = true;
	query->rtable = list_make1(rte);
	COPY_PERMISSIONS(rte, outer, query);
	query->jointree = makeFromExpr(list_make1(reference), lsecond(parts));
	query->targetList = list_make1(makeTargetEntry(linitial(parts), 1, pstrdup("value"), false));
	query->hasSubLinks = checkExprHasSubLink((Node *) parts);
	return query;
}

Node *
joins_sublink(SubLinkType type, Query *query)
{
	SubLink *link = makeNode(SubLink);

	link->subLinkType = type;
	link->subselect = (Node *) query;
	link->location = -1;
	return (Node *) link;
}
