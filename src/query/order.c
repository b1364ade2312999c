/*
 * order.c: inspects and edits FROM, ORDER BY and LIMIT of a Query before planning; see order.h.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parse_clause.h"
#include "parser/parse_oper.h"
#include "query/expression.h"
#include "query/marks.h"
#include "query/order.h"
#include "utils/lsyscache.h"

/* LIMIT and OFFSET are each clamped to this value, so that their sum does not overflow an int8. */
#define MAX_ROWS (INT64CONST(1) << 61)
/*
 * Maximum nesting of ORDER BY ... LIMIT in a query that is rewritten to use an index. Three levels
 * allow a vector search in a subquery, and two outer queries that each re-rank its rows.
 */
#define MAX_ORDER_LEVELS 3

bool
order_has_limit(const Query *query)
{
	const Node *count = query->limitCount;

	return count != NULL && !(IsA(count, Const) && ((const Const *) count)->constisnull);
}

bool
order_is_plain(const Query *query)
{
	return query->commandType == CMD_SELECT && query->distinctClause == NIL &&
		   query->groupClause == NIL && query->groupingSets == NIL && query->havingQual == NULL &&
		   query->setOperations == NULL && query->rowMarks == NIL && !query->hasAggs &&
		   !query->hasTargetSRFs;
}

Index
order_only_table(const Query *query)
{
	const Node *from = query->jointree == NULL || list_length(query->jointree->fromlist) != 1
						   ? NULL
						   : linitial(query->jointree->fromlist);

	return from != NULL && IsA(from, RangeTblRef) ? ((const RangeTblRef *) from)->rtindex : 0;
}

/*
 * Tree walker that returns true if `node` has a whole-row reference to a table. `wanted` is a Var
 * with that table's varno and varlevelsup, as seen from the query level of `node`.
 */
static bool
find_whole_row(Node *node, void *wanted)
{
	const Var *var = (const Var *) node;
	Var row = *(const Var *) wanted;

	if (node == NULL)
		return false;
	if (IsA(node, Var))
		return var->varattno == 0 && var->varno == row.varno && var->varlevelsup == row.varlevelsup;
	if (!IsA(node, Query))
		return expression_tree_walker(node, find_whole_row, wanted);
	row.varlevelsup++;
	return query_tree_walker((Query *) node, find_whole_row, &row, 0);
}

bool
order_uses_whole_row(Query *query, Index table)
{
	Var row = {.varno = (int) table};

	return query_tree_walker(query, find_whole_row, &row, 0);
}

List *
order_conjuncts(Node *condition)
{
	List *flat = NIL;
	ListCell *cell;

	if (condition == NULL)
		return NIL;
	if (!is_andclause(condition))
		return list_make1(condition);
	foreach (cell, ((BoolExpr *) condition)->args)
		flat = list_concat(flat, order_conjuncts(lfirst(cell)));
	return flat;
}

TargetEntry *
order_target_entry(Query *query, Node *expr)
{
	TargetEntry *entry = tlist_member((Expr *) expr, query->targetList);

	if (entry == NULL)
	{
		entry = makeTargetEntry((Expr *) copyObject(expr), list_length(query->targetList) + 1, NULL,
								true);
		query->targetList = lappend(query->targetList, entry);
	}
	return entry;
}

/*
 * Returns a sort clause's strategy number in the default operator family of its type, or
 * InvalidStrategy for an operator of another family.
 */
static int
strategy_of(const Query *query, const SortGroupClause *clause)
{
	Node *expr = get_sortgroupclause_expr((SortGroupClause *) clause, query->targetList);

	return get_op_opfamily_strategy(clause->sortop, expr_default_order(expr));
}

Node *
order_first_key(const Query *query)
{
	SortGroupClause *first;

	if (!order_is_plain(query) || query->hasWindowFuncs || query->limitCount == NULL ||
		query->sortClause == NIL)
		return NULL;
	first = linitial_node(SortGroupClause, query->sortClause);
	return strategy_of(query, first) == InvalidStrategy
			   ? NULL
			   : get_sortgroupclause_expr(first, query->targetList);
}

/* Returns true if a query or expression has more than *allowed levels of ORDER BY with a LIMIT. */
static bool
nests_deeper(Node *node, void *allowed)
{
	int below = *(int *) allowed;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, nests_deeper, allowed);
	below -= order_first_key((Query *) node) != NULL;
	return below < 0 || query_tree_walker((Query *) node, nests_deeper, &below, 0);
}

bool
order_is_too_deep(Query *query)
{
	int allowed = MAX_ORDER_LEVELS;

	return nests_deeper((Node *) query, &allowed);
}

void
order_replace_key(Query *query, Node *expr)
{
	SortGroupClause *first = linitial_node(SortGroupClause, query->sortClause);
	bool ascending = strategy_of(query, first) == BTLessStrategyNumber;
	TargetEntry *entry = get_sortgroupclause_tle(first, query->targetList);
	Oid *sortop = &first->sortop;

	Assert(strategy_of(query, first) != InvalidStrategy);
	/*
	 * A resjunk entry serves only this sort key, so it can be overwritten. An output column has to
	 * stay, and the sort key gets another entry.
	 */
	if (entry->resjunk)
		entry->expr = (Expr *) expr;
	else
		first->tleSortGroupRef =
			assignSortGroupRef(order_target_entry(query, expr), query->targetList);
	get_sort_group_operators(exprType(expr), ascending, true, !ascending, ascending ? sortop : NULL,
							 &first->eqop, ascending ? NULL : sortop, &first->hashable);
}

Node *
order_limit_with_offset(const Query *query)
{
	Assert(query->limitCount != NULL);
	if (query->limitOffset == NULL)
		return query->limitCount;
	return expr_plus(
		expr_minmax(IS_LEAST, query->limitCount, MAX_ROWS),
		expr_minmax(IS_LEAST, expr_minmax(IS_GREATEST, query->limitOffset, 0), MAX_ROWS));
}

Node *
order_copied_offset(const Query *query)
{
	Const *none = makeNullConst(INT8OID, -1, InvalidOid);

	none->location = MARK_COPIED_OFFSET;
	return query->limitOffset != NULL ? (Node *) none : NULL;
}

bool
order_is_copied_offset(const Node *offset)
{
	return offset != NULL && IsA(offset, Const) &&
		   ((const Const *) offset)->location == MARK_COPIED_OFFSET;
}

bool
order_is_selection(const Query *query)
{
	return order_is_plain(query) && !query->hasWindowFuncs && query->sortClause == NIL &&
		   query->limitCount == NULL && query->limitOffset == NULL && query->cteList == NIL &&
		   order_only_table(query) != 0 && !expr_is_volatile((Node *) query->targetList);
}
