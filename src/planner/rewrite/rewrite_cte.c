/*
 * rewrite_cte.c: the WITH queries and subqueries that a query refers to.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "planner/rewrite/rewrite.h"

CommonTableExpr *
cte_named(const Query *query, const char *name)
{
	ListCell *cell;

	foreach (cell, query->cteList)
		if (strcmp(lfirst_node(CommonTableExpr, cell)->ctename, name) == 0)
			return lfirst(cell);
	return NULL;
}

CommonTableExpr *
cte_of(const QueryLevel *level, const RangeTblEntry *rte)
{
	if (rte->rtekind != RTE_CTE)
		return NULL;
	for (Index up = rte->ctelevelsup; level != NULL && up > 0; up--)
		level = level->outer;
	return level != NULL ? cte_named(level->query, rte->ctename) : NULL;
}

/* Tree walker that returns true if a query, or one inside it, changes or locks rows. */
static bool
find_change_or_lock(Node *node, void *arg)
{
	Query *query = (Query *) node;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, find_change_or_lock, arg);
	return query->commandType != CMD_SELECT || query->rowMarks != NIL ||
		   query_tree_walker(query, find_change_or_lock, arg, 0);
}

bool
cte_is_materialized(const CommonTableExpr *cte)
{
	/* not expr_is_volatile(): PostgreSQL decides this before it adds default arguments */
	return cte != NULL &&
		   (cte->ctematerialized == CTEMaterializeAlways ||
			(cte->ctematerialized == CTEMaterializeDefault && cte->cterefcount > 1) ||
			cte->cterecursive || find_change_or_lock(cte->ctequery, NULL) ||
			contain_volatile_functions(cte->ctequery));
}

bool
subquery_of(const QueryLevel *level, const RangeTblEntry *rte, QueryLevel *inner)
{
	const CommonTableExpr *cte = cte_of(level, rte);

	*inner = (QueryLevel){rte->subquery, level};
	if (cte == NULL)
		return rte->rtekind == RTE_SUBQUERY;
	inner->query = castNode(Query, cte->ctequery);
	for (Index up = rte->ctelevelsup; up > 0; up--)
		inner->outer = inner->outer->outer;
	return cte->cterefcount == 1 && !cte->cterecursive;
}

/*
 * Tree walker for subquery_is_correlated(). *depth is the number of subqueries entered so far. At
 * depth 0, returns true for a Var of an outer query. Inside a subquery, also returns true for a Var
 * of the query at depth 0.
 */
static bool
find_outer_column(Node *node, void *depth)
{
	Index below = *(Index *) depth + 1;

	if (node == NULL)
		return false;
	if (IsA(node, Var))
		return ((Var *) node)->varlevelsup >= Max(*(Index *) depth, 1);
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, find_outer_column, &below, 0);
	return expression_tree_walker(node, find_outer_column, depth);
}

bool
subquery_is_correlated(const QueryLevel *level)
{
	Index depth = 0;
	ListCell *cell;

	foreach (cell, level->query->rtable)
	{
		const RangeTblEntry *rte = lfirst(cell);
		const CommonTableExpr *cte = cte_of(level, rte);

		if (find_outer_column(cte != NULL ? cte->ctequery : (Node *) rte->subquery, &depth))
			return true;
	}
	return query_tree_walker(level->query, find_outer_column, &depth, QTW_IGNORE_RANGE_TABLE);
}

/*
 * Tree walker for subqueries_can_be_copied(). `level` is the QueryLevel that contains `node`. Also
 * looks into the WITH queries that the planner may inline, because each copy would then run them.
 */
static bool
find_unrepeatable_input(Node *node, void *level)
{
	QueryLevel inner = {(Query *) node, level};

	if (node == NULL)
		return false;
	if (IsA(node, RangeTblEntry))
	{
		const RangeTblEntry *rte = (const RangeTblEntry *) node;
		const CommonTableExpr *cte = cte_of(level, rte);

		if (cte == NULL || cte_is_materialized(cte))
			return rte->tablesample != NULL || rte->relkind == RELKIND_FOREIGN_TABLE;
		(void) subquery_of(level, rte, &inner);
		return find_unrepeatable_input((Node *) inner.query, (void *) inner.outer);
	}
	if (IsA(node, Query))
		return inner.query->rowMarks != NIL ||
			   query_tree_walker(inner.query, find_unrepeatable_input, &inner,
								 QTW_EXAMINE_RTES_BEFORE);
	return expression_tree_walker(node, find_unrepeatable_input, level);
}

bool
subqueries_can_be_copied(const QueryLevel *level, Node *expr)
{
	return !find_unrepeatable_input(expr, (void *) level);
}
