/*
 * rewrite_union.c: vector searches of a UNION ALL whose branches have a WHERE clause.
 *
 *   SELECT id FROM (SELECT * FROM a WHERE ... UNION ALL SELECT * FROM b WHERE ...) u
 *     WHERE kind = 7 ORDER BY v <-> $1 LIMIT 10 OFFSET 5
 *
 * PostgreSQL merges ordered index scans of the branches of a UNION ALL only if the branches have no
 * WHERE. So each branch with a WHERE gets a copy of the outer conditions, of the ORDER BY, and of
 * LIMIT + OFFSET (here 15). The result is the same, because each of the first 15 rows overall is
 * among the first 15 of its own branch. A foreign table needs the copies even without a WHERE,
 * because its server uses a vector index only for a query with a LIMIT.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parse_clause.h"
#include "parser/parsetree.h"
#include "planner/rewrite/rewrite.h"
#include "query/expression.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"

/*
 * Returns a copy of an expression of `outer` for use in `part`, a branch of the UNION ALL that
 * `outer` reads. Columns of the UNION ALL are replaced by the branch's target list expressions.
 */
static Node *
in_part(const Query *outer, Query *part, Node *expr)
{
	Index table = order_only_table(outer);

	expr = copyObject(expr);
	IncrementVarSublevelsUp(expr, 2, 1);
	return REPLACE_VARS(expr, table, rt_fetch(table, outer->rtable), part->targetList,
						&part->hasSubLinks);
}

/* Copies the outer query's WHERE, ORDER BY and LIMIT + OFFSET into `part`, a UNION ALL branch. */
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
	part->limitOffset = order_copied_offset(outer);
	part->limitOption = LIMIT_OPTION_COUNT;
}

/*
 * Pushes the WHERE, ORDER BY and LIMIT of `outer` down into the branches of `tree`, a part of the
 * set operation `all`. A branch qualifies if it selects from one table with a WHERE or from a
 * foreign table, is combined only by UNION ALL, and needs no casts of its columns.
 */
static void
limit_parts(Query *outer, const Query *all, const Node *tree)
{
	const SetOperationStmt *top = castNode(SetOperationStmt, all->setOperations);
	const SetOperationStmt *operation = (const SetOperationStmt *) tree;

	if (IsA(tree, RangeTblRef))
	{
		Query *part = rt_fetch(((const RangeTblRef *) tree)->rtindex, all->rtable)->subquery;

		if (order_is_selection(part) &&
			(part->jointree->quals != NULL ||
			 rt_fetch(order_only_table(part), part->rtable)->relkind == RELKIND_FOREIGN_TABLE) &&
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
		!expr_is_volatile((Node *) query) && !order_uses_whole_row(query, table) &&
		!subquery_is_correlated(level) &&
		subqueries_can_be_copied(level,
								 (Node *) list_make4(query->targetList, query->jointree->quals,
													 query->limitCount, query->limitOffset)) &&
		rewrite_has_index(level, table, order_first_key(query)))
		limit_parts(query, all, all->setOperations);
}
