/*
 * rewrite_union.c: searches of a UNION ALL whose queries have conditions.
 *
 *   SELECT id FROM (SELECT * FROM a WHERE ... UNION ALL SELECT * FROM b WHERE ...) u
 *     WHERE kind = 7 ORDER BY v <-> $1 LIMIT 10 OFFSET 5
 *
 * PostgreSQL merges the tables of a UNION ALL in the order of their indexes only if the queries
 * have no WHERE. So each query with a WHERE gets the outer conditions, ORDER BY v <-> $1 and LIMIT
 * 15. The result is the same, because each of the first 15 rows is among the first 15 of its own
 * query.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/makefuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parse_clause.h"
#include "parser/parsetree.h"
#include "planner/rewrite/rewrite.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"

/* Returns an expression of the outer query as a query of its UNION ALL computes it. */
static Node *
in_part(const Query *outer, Query *part, Node *expr)
{
	Index table = order_only_table(outer);

	expr = copyObject(expr);
	IncrementVarSublevelsUp(expr, 2, 1);
	return REPLACE_VARS(expr, table, rt_fetch(table, outer->rtable), part->targetList,
						&part->hasSubLinks);
}

/* Gives a query of the UNION ALL the conditions, the order and the LIMIT of the outer query. */
static void
limit_part(Query *outer, Query *part)
{
	ListCell *cell;

	part->hasSubLinks |= outer->hasSubLinks;
	part->jointree->quals =
		make_and_qual(part->jointree->quals, in_part(outer, part, outer->jointree->quals));
	foreach (cell, outer->sortClause)
	{
		SortGroupClause *clause = copyObject(lfirst_node(SortGroupClause, cell));
		Node *expr = in_part(outer, part, get_sortgroupclause_expr(clause, outer->targetList));

		clause->tleSortGroupRef =
			assignSortGroupRef(order_target_entry(part, expr), part->targetList);
		part->sortClause = lappend(part->sortClause, clause);
	}
	part->limitCount = in_part(outer, part, order_limit_with_offset(outer));
	part->limitOption = LIMIT_OPTION_COUNT;
}

/* Limits the queries in a tree of set operations that are combined by UNION ALL without casts. */
static void
limit_parts(Query *outer, const Query *all, const Node *tree)
{
	const SetOperationStmt *top = castNode(SetOperationStmt, all->setOperations);
	const SetOperationStmt *operation = (const SetOperationStmt *) tree;

	if (IsA(tree, RangeTblRef))
	{
		Query *part = rt_fetch(((const RangeTblRef *) tree)->rtindex, all->rtable)->subquery;

		if (order_is_selection(part) && part->jointree->quals != NULL &&
			tlist_same_datatypes(part->targetList, top->colTypes, false) &&
			tlist_same_collations(part->targetList, top->colCollations, false))
			limit_part(outer, part);
	}
	else if (operation->op == SETOP_UNION && operation->all &&
			 equal(operation->colTypes, top->colTypes))
	{
		limit_parts(outer, all, operation->larg);
		limit_parts(outer, all, operation->rarg);
	}
}

void
rewrite_limit_union(const QueryLevel *level)
{
	Query *query = level->query;
	Index table = order_only_table(query);
	const RangeTblEntry *rte = table != 0 ? rt_fetch(table, query->rtable) : NULL;
	const Query *all = rte != NULL && rte->rtekind == RTE_SUBQUERY ? rte->subquery : NULL;

	if (all != NULL && all->setOperations != NULL && all->limitCount == NULL &&
		all->limitOffset == NULL && all->cteList == NIL && query->cteList == NIL &&
		!rte->security_barrier && query->limitOption == LIMIT_OPTION_COUNT &&
		!contain_volatile_functions((Node *) query) && !order_uses_whole_row(query, table) &&
		!subquery_is_correlated(level) && rewrite_has_index(level, table, order_first_key(query)))
		limit_parts(query, all, all->setOperations);
}
