/*
 * rewrite_input.c: takes a function or a query without FROM out of the FROM of a search.
 *
 * A scalar function that is not volatile, or a query without FROM, is called an input here. Citus
 * needs no join with an input, so the input can be taken out of FROM. That also works in queries
 * with other joins, correlated subqueries, window functions and groups:
 *
 *	SELECT id FROM t JOIN u USING (id), f($1) q ORDER BY t.v <=> q LIMIT 20
 *
 * becomes
 *
 *	WITH input AS (SELECT q FROM f($1) q)
 *	SELECT id FROM t JOIN u USING (id), (SELECT (SELECT q FROM input) AS q) q
 *	  WHERE EXISTS (SELECT FROM input) ORDER BY t.v <=> q LIMIT 20
 *
 * The query's expressions do not change. PostgreSQL's planner pulls the new subquery up, and so
 * replaces each reference to q by the scalar subquery.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/rewrite/one_row.h"
#include "query/chain.h"
#include "query/expression.h"
#include "rewrite/rewriteManip.h"
#include "utils/fmgroids.h"

/*
 * Returns the condition that runs an input before the search. That is needed even if the input is
 * known to have a row. It may check the user's access, which a CASE around the distance must not
 * skip. And postgres_fdw would otherwise run it while it sends the value, with another search_path.
 *
 * Conditions without columns, such as $1 <> '', may prevent an error in the input, so they are
 * tested first. IS TRUE keeps the planner from reordering the parts.
 */
static Node *
input_condition(const OneRow *row, const Joins *joins)
{
	List *parts = NIL;
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
		if (expr_is_constant(lfirst(cell)))
			parts = lappend(parts, copyObjectImpl(lfirst(cell)));
	return expr_boolean_test((Node *) make_ands_explicit(lappend(parts, one_row_exists(row))),
							 IS_TRUE);
}

/* Replaces an input by a subquery without FROM that has a scalar subquery for each column. */
static void
replace_input(OneRow *row, const Joins *joins, const List *columns)
{
	Query *query = row->level->query;
	RangeTblEntry *rte = rt_fetch(row->table, query->rtable);
	Query *values = makeNode(Query);
	ListCell *cell;

	/* The input's conditions stay in the query. */
	row->conditions = NIL;
	if (rte->rtekind == RTE_FUNCTION)
		one_row_name_function(row, linitial(columns));
	else
		one_row_prepare(row, joins);
	values->commandType = CMD_SELECT;
	values->canSetTag = true;
	values->hasSubLinks = true;
	values->jointree = makeFromExpr(NIL, NULL);
	foreach (cell, columns)
	{
		AttrNumber number = lfirst_node(Var, cell)->varattno;
		Node *value = joins_sublink(EXPR_SUBLINK, one_row_query(row, lfirst(cell)));
		char *name = pstrdup(strVal(list_nth(rte->eref->colnames, number - 1)));

		IncrementVarSublevelsUp(value, 1, 0);
		values->targetList =
			lappend(values->targetList, makeTargetEntry((Expr *) value, number, name, false));
	}
	query->jointree->quals = make_and_qual(query->jointree->quals, input_condition(row, joins));
	cte_of(row->level, rte)->cterefcount--;
	*rte = (RangeTblEntry){.type = T_RangeTblEntry,
						   .rtekind = RTE_SUBQUERY,
						   .subquery = values,
						   .alias = copyObject(rte->eref),
						   .eref = rte->eref,
						   .inFromCl = true};
}

/*
 * Returns true if a query, or one around it, refers to columns of an outer query. It then runs once
 * for each outer row, and so does a volatile subquery in its FROM, but not a WITH query.
 */
static bool
runs_for_outer_rows(const QueryLevel *level)
{
	return level->outer != NULL &&
		   (contain_vars_of_level((Node *) level->query, 1) || runs_for_outer_rows(level->outer));
}

/* Returns the conditions that an index applies if their values are known: thresholds and @@. */
static List *
indexable_conditions(const Joins *joins)
{
	List *found = joins_thresholds(joins);
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
	{
		List *args;
		Oid function = expr_function(lfirst(cell), &args);

		if (function == F_TS_MATCH_VQ || function == F_TS_MATCH_QV)
			found = lappend(found, lfirst(cell));
	}
	return found;
}

/*
 * Replaces the inputs that supply a value to the sort key `key`, or to an indexable condition.
 * If `key` is a column of one of the query's own subqueries or WITH queries, and that has no LIMIT,
 * does so there.
 */
static void
replace_inputs_of_key(const QueryLevel *level, Node *key, bool knows_params)
{
	Query *query = level->query;
	Bitmapset *tables;
	Joins joins;
	ListCell *cell;

	check_stack_depth();
	if (query->commandType != CMD_SELECT || query->setOperations != NULL ||
		query->rowMarks != NIL || query->groupingSets != NIL || query->hasTargetSRFs)
		return;
	if (IsA(key, Var) && ((Var *) key)->varlevelsup == 0 && ((Var *) key)->varattno > 0)
	{
		const RangeTblEntry *rte = rt_fetch(((Var *) key)->varno, query->rtable);
		QueryLevel inner;

		if (subquery_of(level, rte, &inner) && inner.query->limitCount == NULL &&
			inner.outer == level && !cte_is_materialized(cte_of(level, rte)) &&
			!rte->security_barrier)
			replace_inputs_of_key(
				&inner,
				(Node *) get_tle_by_resno(inner.query->targetList, ((Var *) key)->varattno)->expr,
				knows_params);
		return;
	}
	if (!expr_has_distance(key) || expr_is_volatile(key))
		return;
	joins_find(query, &joins);
	tables = bms_intersect(pull_varnos(NULL, (Node *) lcons(key, indexable_conditions(&joins))),
						   joins.inner);
	/* A volatile condition on an input alone is tested once, but would be tested for each row. */
	foreach (cell, joins_conditions(&joins))
		if (expr_is_volatile(lfirst(cell)))
			tables = bms_del_members(tables, pull_varnos(NULL, lfirst(cell)));
	for (int table = -1; (table = bms_next_member(tables, table)) >= 0;)
	{
		OneRow *row = one_row_find(level, &joins, table, NULL);
		List *columns = row != NULL ? one_row_input_columns(row, knows_params) : NIL;

		if (columns != NIL && !runs_for_outer_rows(level) && rewrite_has_index(level, 0, key))
			replace_input(row, &joins, columns);
	}
}

void
rewrite_inputs(const QueryLevel *level, bool knows_params)
{
	const Query *query = level->query;
	List *order = query->sortClause;

	if (order == NIL && list_length(query->windowClause) == 1)
		order = linitial_node(WindowClause, query->windowClause)->orderClause;
	if (order != NIL && query->limitCount != NULL)
		replace_inputs_of_key(level, get_sortgroupclause_expr(linitial(order), query->targetList),
							  knows_params);
}
