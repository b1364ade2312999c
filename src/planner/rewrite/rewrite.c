/*
 * rewrite.c: rewrites queries to equivalent ones for which the planner can use an index.
 *
 * Each rewrite has its own file. This file applies them to all query levels, and has the rewrite of
 * rounded distances: ORDER BY round((1 - (v <=> $1))::numeric, 4) DESC LIMIT 20 may return rows
 * with equal rounded values in any order. So the query can be sorted by the unrounded value
 * instead, if there is no second sort key. This helps because an index path cannot provide the
 * order of a numeric, and is inefficient for rounded values.
 *
 * Queries are not changed if they have set operations or set-returning functions, or if they do not
 * sort by one of this extension's distances. Only rewrite_inputs() accepts DISTINCT and grouping.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "am/am.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parse_clause.h"
#include "parser/parse_oper.h"
#include "parser/parsetree.h"
#include "query/chain.h"
#include "query/order.h"
#include "query/expression.h"
#include "planner/rewrite/rewrite.h"
#include "utils/lsyscache.h"

/*
 * Returns true if `step` is round() or trunc(), or returns a numeric. The latter counts as rounding
 * because a vector index path cannot provide a numeric's order.
 */
static bool
is_rounding(const Step *step)
{
	return step->type == NUMERICOID || step->kind == STEP_ROUND;
}

/*
 * Returns the input of the innermost rounding operation in `chain`. For round((1 -
 * distance)::numeric, 4), the result is 1 - distance.
 *
 * Returns NULL if nothing is rounded, or if that input sorts differently from the whole expression,
 * apart from ties. Both have to rise, or both fall, with the distance: reversing the sort direction
 * would put zero vectors, whose cosine distance is NaN, at the other end of the result.
 */
static Node *
unrounded(Chain *chain)
{
	double operands[CHAIN_MAX_STEPS];
	Chain inner = *chain;
	Monotonicity monotonicity;
	Monotonicity inner_monotonicity;
	int innermost = chain->nsteps - 1;

	while (innermost >= 0 && !is_rounding(&chain->steps[innermost]))
		innermost--;
	if (innermost < 0)
		return NULL;
	inner.nsteps = chain->nsteps - innermost - 1;
	memmove(inner.steps, &chain->steps[innermost + 1], inner.nsteps * sizeof(Step));
	chain_constants(chain, operands);
	if (!chain_monotonicity(chain, operands, &monotonicity) ||
		!chain_monotonicity(&inner, &operands[innermost + 1], &inner_monotonicity) ||
		monotonicity.nulls != NULLS_STAY ||
		monotonicity.decreasing != inner_monotonicity.decreasing)
		return NULL;
	Assert(chain->steps[innermost].source != NULL);
	return chain->steps[innermost].source;
}

/*
 * Replaces ORDER BY round(distance) LIMIT k by ORDER BY distance LIMIT k, which suits a vector
 * index. That only decides the order of ties.
 */
static void
order_by_unrounded(const QueryLevel *level)
{
	Query *query = level->query;
	Node *rounded = order_first_key(query);
	Node *expr;
	Chain chain;

	Assert(expr_has_distance(rounded));
	if (query->limitOption != LIMIT_OPTION_COUNT || list_length(query->sortClause) != 1 ||
		expr_is_volatile(rounded) || !subqueries_can_be_copied(level, rounded))
		return;
	if (!chain_find(rounded, &chain))
		return;
	expr = unrounded(&chain);
	if (expr != NULL && rewrite_has_index(level, 0, expr))
		order_replace_key(query, expr);
}

/* State of the walk in rewrite_query(). */
typedef struct RewriteWalk
{
	const QueryLevel *outer; /* the enclosing query, or NULL */
	bool knows_params;       /* see rewrite_queries() */
	RewriteResult *result;
} RewriteWalk;

/*
 * Tree walker that rewrites all queries in `node`, in place, so that they can use vector indexes.
 * A query is rewritten before its subqueries, because it may give them an ORDER BY and a LIMIT,
 * which allow further rewrites.
 */
static bool
rewrite_query(Node *node, void *arg)
{
	Query *query = (Query *) node;
	const RewriteWalk *walk = arg;
	QueryLevel level = {query, walk->outer};
	RewriteWalk inner = {&level, walk->knows_params, walk->result};
	bool has_values = false;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, rewrite_query, arg);
	rewrite_limit_windows(&level);
	rewrite_order_by_window(&level);
	if (expr_has_distance(order_first_key(query)) && !order_is_too_deep(query))
	{
		order_by_unrounded(&level);
		rewrite_limit_union(&level);
		has_values = rewrite_one_row_table(&level, walk->knows_params, walk->result);
	}
	if (!has_values)
		rewrite_inputs(&level, walk->knows_params);
	return query_tree_walker(query, rewrite_query, &inner, 0);
}

RewriteResult
rewrite_queries(Query *parse, bool knows_params)
{
	RewriteResult result = {0};

	(void) rewrite_query((Node *) parse, &(RewriteWalk){NULL, knows_params, &result});
	return result;
}
