/*
 * rewrite_one_row.c: rewrites ORDER BY distances from a column of a table that has at most one row.
 *
 *	WITH taste AS (SELECT avg(v) AS v FROM liked)
 *	  SELECT id FROM t, taste ORDER BY t.v <=> taste.v LIMIT 20
 *	SELECT b.id FROM t a JOIN t b ON b.id <> a.id WHERE a.id = 7 ORDER BY a.v <=> b.v LIMIT 20
 *
 * An index can return rows in the order of their distance from a single value. But the planner only
 * sees a distance between columns of two tables, so it would join them, compute all distances and
 * sort. So columns of tables that have at most one row are replaced by subqueries:
 *
 *	... ORDER BY t.v <=> (SELECT v FROM taste) LIMIT 20
 *	... WHERE b.id <> (SELECT id FROM t WHERE id = 7)
 *	  ORDER BY (SELECT v FROM t WHERE id = 7) <=> b.v LIMIT 20
 *
 * The same is done if only a threshold comes from such a table, as in WHERE t.v <=> $1 <
 * settings.max_distance. A scan can end at a threshold only if it is not a join condition.
 *
 * The join remains, for the columns that the query returns. Its equality conditions remain, too,
 * because Citus needs them to see that the joined rows are on one server.
 *
 * FROM has to consist of the searched table and of one-row tables without row-level security. All
 * joins have to be inner joins, and no subquery may be correlated. A condition with a column of a
 * one-row table must not be volatile.
 *
 * If a one-row table turns out to be empty, the query returns no rows, but the scan would still
 * read the whole vector index. To avoid that, an EXISTS condition on the one-row table is added.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/rewrite/one_row.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"

/*
 * Maximum number of one-row tables whose columns are replaced by subqueries; a query with more is
 * not rewritten. If a table's conditions refer to other one-row tables, its subquery contains
 * copies of their subqueries, so the query can grow exponentially with the number of tables.
 */
#define MAX_ONE_ROW_TABLES 5

/*
 * Callback for replace_rte_variables(). Returns the scalar subquery that replaces `var`, a column
 * of the one-row table in context->callback_arg.
 */
static Node *
column_value(CONST_SINCE_19 Var *var, replace_rte_variables_context *context)
{
	Query *query = one_row_query(context->callback_arg, (const Node *) var);

	Assert(var->varlevelsup == 0);
	/*
	 * Add LIMIT 1: a snapshot that is older than the unique index may still see duplicates, for
	 * which a scalar subquery would raise an error.
	 */
	query->limitCount = expr_int8(1);
	return joins_sublink(EXPR_SUBLINK, query);
}

/* Returns a copy of `expr` with scalar subqueries in place of the one-row table's columns. */
static Node *
with_values(const OneRow *row, Node *expr)
{
	return replace_rte_variables(expr, (int) row->table, 0, column_value, (void *) row,
								 &row->level->query->hasSubLinks);
}

/* Returns true if a table that has at most one row may have none. */
static bool
may_be_none(const OneRow *row)
{
	const Query *query =
		one_row_subquery(row->level, rt_fetch(row->table, row->level->query->rtable));

	return row->conditions != NIL ||
		   (query != NULL &&
			(query->havingQual != NULL || query->limitCount != NULL || query->limitOffset != NULL ||
			 (!query->hasAggs &&
			  (query->jointree->fromlist != NIL || query->jointree->quals != NULL))));
}

/* Returns true if a condition compares two values by an operator "=", as JOIN ... USING does. */
static bool
is_equality(const Node *condition)
{
	return IsA(condition, OpExpr) &&
		   strcmp(get_opname(((const OpExpr *) condition)->opno), "=") == 0;
}

/*
 * Replaces the columns of a one-row table by scalar subqueries, in the query's first sort key and
 * in its join conditions, so that a vector index scan can use them as constants. For an equality,
 * the rewritten condition is added and the original is kept. If the table may be empty, adds an
 * EXISTS condition.
 */
static void
use_values(OneRow *row, const Joins *joins)
{
	Query *query = row->level->query;
	TargetEntry *key = get_sortgroupclause_tle(linitial(query->sortClause), query->targetList);
	List *added = NIL;
	ListCell *cell;

	Assert(rt_fetch(row->table, query->rtable)->securityQuals == NIL);
	/*
	 * Collect the table's conditions again. This function runs once for each one-row table, and its
	 * earlier runs have replaced the other tables' columns in the conditions by subqueries.
	 */
	row->conditions = joins_conditions_on(joins, row->table, NULL);
	key->expr = (Expr *) with_values(row, (Node *) key->expr);
	foreach (cell, joins->places)
	{
		Node **place = lfirst(cell);
		List *conditions = order_conjuncts(*place);
		ListCell *part;

		foreach (part, conditions)
		{
			Node *condition = lfirst(part);

			if (list_member_ptr(row->conditions, condition) ||
				!bms_is_member((int) row->table, pull_varnos(NULL, condition)))
				continue;
			if (!is_equality(condition))
				lfirst(part) = with_values(row, condition);
			else
				added = lappend(added, with_values(row, condition));
		}
		if (conditions != NIL)
			*place = (Node *) make_ands_explicit(conditions);
	}
	if (may_be_none(row))
		added = lappend(added, one_row_exists(row));
	if (added != NIL)
		query->jointree->quals = (Node *) make_ands_explicit(
			list_concat(order_conjuncts(query->jointree->quals), added));
}

/*
 * Tree walker that returns true if a part of an expression may fail, and has columns only of the
 * tables in the Bitmapset `given`. A scan may evaluate such a part before it has found a row.
 */
static bool
has_failing_value(Node *expr, void *given)
{
	Bitmapset *tables = pull_varnos(NULL, expr);

	if (!bms_overlap(tables, given))
		return false;
	return bms_is_subset(tables, given) && !IsA(expr, List)
			   ? expr_may_fail(expr, NULL)
			   : expression_tree_walker(expr, has_failing_value, given);
}

/* Returns true if the rewrite could raise an error with a value that a view is meant to hide. */
static bool
may_reveal_values(const QueryLevel *level, const Joins *joins, int searched, Bitmapset *given)
{
	List *moved = list_make1(order_first_key(level->query));
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
		if (bms_is_member(searched, pull_varnos(NULL, lfirst(cell))))
			moved = lappend(moved, lfirst(cell));
	return one_row_is_behind_barrier(level) && has_failing_value((Node *) moved, given);
}

/*
 * Returns true if use_values() may copy the conditions, or move them to the scan of table
 * `searched`. It does not touch those that have no columns of other tables.
 */
static bool
conditions_can_be_copied(const QueryLevel *level, const Joins *joins, int searched)
{
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
		if (!bms_is_subset(pull_varnos(NULL, lfirst(cell)), bms_make_singleton(searched)) &&
			(expr_is_volatile(lfirst(cell)) || !subqueries_can_be_copied(level, lfirst(cell))))
			return false;
	return true;
}

bool
rewrite_one_row_table(const QueryLevel *level, bool knows_params, RewriteResult *result)
{
	Query *query = level->query;
	Node *expr = order_first_key(query);
	Bitmapset *tables = pull_varnos(NULL, expr);
	Bitmapset *given = NULL;
	List *rows = NIL;
	int before = -1;
	int searched;
	Joins joins;
	ListCell *cell;

	Assert(expr_has_distance(expr));
	if (expr_is_volatile(expr) || contain_subplans(expr))
		return false;
	joins_find(query, &joins);
	if (bms_membership(tables) != BMS_MULTIPLE && joins_thresholds(&joins) == NIL)
		return false;
	if (joins.has_others || subquery_is_correlated(level))
		return false;
	/*
	 * Repeat until no more one-row tables are found: a column of one such table may select a single
	 * row of another table, through a join on its unique key.
	 */
	while (before < list_length(rows))
	{
		before = list_length(rows);
		for (int table = -1; (table = bms_next_member(joins.inner, table)) >= 0;)
		{
			OneRow *row =
				bms_is_member(table, given) || bms_equal(tables, bms_make_singleton(table))
					? NULL
					: one_row_find(level, &joins, table, given);

			if (row == NULL)
				continue;
			rows = lappend(rows, row);
			given = bms_add_member(given, table);
			tables = bms_del_member(tables, table);
		}
	}
	if (list_length(rows) > MAX_ONE_ROW_TABLES ||
		!bms_get_singleton_member(bms_difference(joins.inner, given), &searched) ||
		rt_fetch(searched, query->rtable)->rtekind != RTE_RELATION ||
		!conditions_can_be_copied(level, &joins, searched) ||
		may_reveal_values(level, &joins, searched, given) ||
		!rewrite_has_index(level, searched, expr))
		return false;
	foreach (cell, rows)
	{
		OneRow *row = lfirst(cell);
		List *columns = one_row_input_columns(row, knows_params);

		if (columns != NIL && rt_fetch(row->table, query->rtable)->rtekind == RTE_FUNCTION)
			one_row_name_function(row, linitial(columns));
		else
			one_row_prepare(row, &joins);
		result->needs_lazy_subqueries |=
			row->is_repeated &&
			one_row_column_may_fail(one_row_subquery(level, rt_fetch(row->table, query->rtable)));
	}
	foreach (cell, rows)
		use_values(lfirst(cell), &joins);
	return rows != NIL;
}
