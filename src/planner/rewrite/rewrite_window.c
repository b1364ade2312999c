/*
 * rewrite_window.c: queries that number rows by their distance and use only the first numbers.
 *
 *   SELECT id, row_number() OVER (ORDER BY v <=> $1) AS rank FROM t ORDER BY rank LIMIT 20
 *   SELECT id FROM (SELECT id, row_number() OVER (ORDER BY v <=> $1) AS rank FROM t) s
 *     WHERE rank <= 20
 *
 * Hybrid searches use these forms to merge the results of several criteria. PostgreSQL does not
 * know that the order by number is the order by distance, nor that it can stop after number 20. It
 * would compute all distances and sort the whole table. So the queries are rewritten to
 *
 *   SELECT id, row_number() OVER (ORDER BY v <=> $1) AS rank FROM t
 *     ORDER BY v <=> $1, rank LIMIT 20
 *   SELECT id FROM (SELECT id, row_number() OVER (ORDER BY v <=> $1) AS rank FROM t
 *     ORDER BY v <=> $1, rank LIMIT 20) s WHERE rank <= 20
 *
 * This is equivalent. A row that is farther away never has a smaller number, so sorting by distance
 * first does not change the order. With row_number(), the rows with numbers up to k are the first k
 * rows. With rank(), rows with equal distances share a number, so the rows with numbers up to k are
 * the first k rows and those with the same distance as the last of them: LIMIT ... WITH TIES. The
 * condition on the number remains in the query.
 *
 * A lower bound, as in rank BETWEEN 21 AND 30, becomes an OFFSET, because no row has a greater
 * number than its position. The search then knows the size of the page.
 *
 * Queries are not changed if rows are numbered by partition or by several windows.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_opfamily.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parse_clause.h"
#include "parser/parse_coerce.h"
#include "parser/parse_oper.h"
#include "parser/parse_relation.h"
#include "parser/parsetree.h"
#include "query/comparison.h"
#include "query/order.h"
#include "query/expression.h"
#include "planner/rewrite/rewrite.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

/*
 * Returns true if a query has exactly one window, and no grouping, DISTINCT, set operation, row
 * lock or set-returning function.
 */
static bool
is_numbering(const Query *query)
{
	return order_is_plain(query) && query->hasWindowFuncs && list_length(query->windowClause) == 1;
}

/*
 * Returns true if a target list entry is row_number(), rank() or dense_rank() OVER (ORDER BY
 * distance), without PARTITION BY, and a vector index or a foreign server can provide that order.
 */
static bool
is_rank(const TargetEntry *entry, const QueryLevel *level)
{
	const Query *query = level->query;
	const WindowFunc *function = (const WindowFunc *) entry->expr;
	const WindowClause *window = linitial_node(WindowClause, query->windowClause);

	return IsA(function, WindowFunc) &&
		   (function->winfnoid == F_ROW_NUMBER || function->winfnoid == F_RANK_ ||
			function->winfnoid == F_DENSE_RANK_) &&
		   window->partitionClause == NIL && window->orderClause != NIL &&
		   rewrite_has_index(
			   level, 0,
			   get_sortgroupclause_expr(linitial(window->orderClause), query->targetList));
}

/*
 * Returns a new ORDER BY list: the sort clauses of the query's only window, which begin with the
 * distance, followed by the clauses of `order` that the window does not have.
 */
static List *
order_with_distance(const Query *query, List *order)
{
	const WindowClause *window = linitial_node(WindowClause, query->windowClause);
	List *joined = copyObject(window->orderClause);
	ListCell *cell;

	Assert(window->orderClause != NIL);
	foreach (cell, order)
	{
		SortGroupClause *clause = lfirst_node(SortGroupClause, cell);

		if (get_sortgroupref_clause_noerr(clause->tleSortGroupRef, window->orderClause) == NULL)
			joined = lappend(joined, clause);
	}
	return joined;
}

void
rewrite_order_by_window(const QueryLevel *level)
{
	Query *query = level->query;
	SortGroupClause *first;

	if (!is_numbering(query) || query->limitCount == NULL || query->sortClause == NIL)
		return;
	first = linitial_node(SortGroupClause, query->sortClause);
	if (first->sortop == Int8LessOperator &&
		is_rank(get_sortgroupclause_tle(first, query->targetList), level))
		query->sortClause = order_with_distance(query, query->sortClause);
}

static bool
is_int8_column(Node *expr, void *arg)
{
	return IsA(expr, Var) && ((Var *) expr)->varlevelsup == 0 && ((Var *) expr)->vartype == INT8OID;
}

/*
 * If a condition compares a bigint column with a value k, fills *bound and returns the B-tree
 * strategy. Otherwise returns InvalidStrategy. k has to be constant for the whole query. It also
 * has to be immutable, because it becomes a LIMIT, which is evaluated earlier than the condition.
 */
static int
find_bound(Node *condition, Comparison *bound)
{
	return IsA(condition, OpExpr) && comparison_find(condition, is_int8_column, NULL, bound) &&
				   expr_is_constant(bound->value) && !contain_mutable_functions(bound->value)
			   ? get_op_opfamily_strategy(bound->opno, INTEGER_BTREE_FAM_OID)
			   : InvalidStrategy;
}

/* Returns a bound's value as a bigint, but `least` in place of smaller values and of null. */
static Node *
value_of(const Comparison *bound, int64 least)
{
	return expr_minmax(IS_GREATEST,
					   coerce_to_target_type(NULL, copyObjectImpl(bound->value),
											 exprType(bound->value), INT8OID, -1, COERCION_IMPLICIT,
											 COERCE_IMPLICIT_CAST, -1),
					   least);
}

/* If a condition is a lower bound of `rank`, moves that part of a query's LIMIT to its OFFSET. */
static void
offset_rank(Query *query, const Var *rank, const List *conditions)
{
	ListCell *cell;

	foreach (cell, conditions)
	{
		Comparison bound;
		int strategy = find_bound(lfirst(cell), &bound);

		if (strategy < BTEqualStrategyNumber || !equal(bound.column, rank))
			continue;
		query->limitOffset = strategy == BTGreaterStrategyNumber
								 ? value_of(&bound, 0)
								 : expr_minus(value_of(&bound, 1), expr_int8(1));
		query->limitCount = expr_minmax(
			IS_GREATEST, expr_minus(query->limitCount, copyObjectImpl(query->limitOffset)), 0);
		return;
	}
}

/*
 * If a condition is rank <= k on a subquery that numbers its rows by distance, adds a LIMIT to the
 * subquery. `conditions` are all those of the outer query.
 */
static void
limit_rank(const QueryLevel *outer, Node *condition, const List *conditions)
{
	Comparison limit;
	int strategy = find_bound(condition, &limit);
	const Var *var;
	QueryLevel inner;
	Query *query;
	TargetEntry *entry;
	Oid function;

	if (strategy == InvalidStrategy || strategy > BTEqualStrategyNumber)
		return;
	var = (const Var *) limit.column;
	if (!subquery_of(outer, rt_fetch(var->varno, outer->query->rtable), &inner))
		return;
	query = inner.query;
	if (!is_numbering(query) || query->sortClause != NIL || query->limitCount != NULL ||
		query->limitOffset != NULL)
		return;
	entry = get_tle_by_resno(query->targetList, var->varattno);
	if (entry == NULL || !is_rank(entry, &inner))
		return;
	function = ((WindowFunc *) entry->expr)->winfnoid;
	if (function == F_DENSE_RANK_)
		return;
	/* a negative LIMIT raises an error */
	query->limitCount = value_of(&limit, 0);
	offset_rank(query, var, conditions);
	if (function == F_ROW_NUMBER)
	{
		SortGroupClause *by_rank = makeNode(SortGroupClause);

		by_rank->tleSortGroupRef = assignSortGroupRef(entry, query->targetList);
		get_sort_group_operators(INT8OID, true, true, false, &by_rank->sortop, &by_rank->eqop, NULL,
								 &by_rank->hashable);
		query->sortClause = order_with_distance(query, list_make1(by_rank));
		query->limitOption = LIMIT_OPTION_COUNT;
	}
	else
	{
		query->sortClause = order_with_distance(query, NIL);
		query->limitOption = LIMIT_OPTION_WITH_TIES;
	}
}

void
rewrite_limit_windows(const QueryLevel *level)
{
	const Query *query = level->query;
	List *conditions = query->commandType == CMD_SELECT && query->jointree != NULL
						   ? order_conjuncts(query->jointree->quals)
						   : NIL;
	ListCell *cell;

	foreach (cell, conditions)
		limit_rank(level, lfirst(cell), conditions);
}
