/*
 * subquery.c: the subquery for one partition; see split.h.
 *
 * A subquery returns columns, the expressions of ORDER BY, and the distance. All other expressions
 * of the query are computed from these after the subqueries' results have been merged. So a server
 * that can sort the rows can also compute everything that is returned.
 *
 * Some expressions are the same for all rows, but cannot be pushed down to a foreign server, such
 * as now() or an uncorrelated subquery. They are "hoisted" into Shards.values: a local one-row
 * subquery computes them once, and the partitions' subqueries refer to its columns.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parse_clause.h"
#include "parser/parsetree.h"
#include "query/chain.h"
#include "query/expression.h"
#include "planner/shard/split.h"
#include "rewrite/rewriteManip.h"

/*
 * Context of place_expr(), which translates an expression of the original query for the subquery of
 * the partition `table`. That subquery is `depth` query levels below the original query.
 */
typedef struct Place
{
	const Shards *shards;
	const ShardTable *table;
	int depth;
} Place;

/*
 * Returns a Var for the output column in which the per-partition subqueries return `expr`. Adds
 * `expr` to their output list, shards->shipped, if it is not there yet.
 */
static Var *
shipped_var(Shards *shards, Node *expr, Index levelsup)
{
	int column = 0;
	ListCell *cell;

	foreach (cell, shards->shipped)
	{
		column++;
		if (equal(lfirst(cell), expr))
			break;
	}
	if (cell == NULL)
	{
		shards->shipped = lappend(shards->shipped, copyObject(expr));
		column++;
	}
	return makeVar(shards->rows_rti, column, exprType(expr), exprTypmod(expr), exprCollation(expr),
				   levelsup);
}

/*
 * Returns the expression that replaces `var`, a column of the partitioned table, in the outer
 * query: an output column of the per-partition subqueries, cast back to the type of `var` if
 * needed.
 */
static Node *
ship_column(const Var *var, Shards *shards)
{
	Var *column = copyObject((Var *) var);
	Node *returned;

	/* Only queries that read nothing but the partitioned table are rewritten. */
	Assert(var->varno == shards->table);
	column->varlevelsup = 0;
	returned = shard_based((Node *) column);
	if (!list_member(shards->order, returned))
		returned = shard_packed((Node *) column);
	return shard_unpacked((Node *) shipped_var(shards, returned, var->varlevelsup), column);
}

static Node *
ship_column_inside(CONST_SINCE_19 Var *var, replace_rte_variables_context *context)
{
	return ship_column(var, context->callback_arg);
}

/*
 * Returns true if an expression computes the vector distance that the query sorts by, even if it is
 * written differently: as a function instead of an operator, or with its arguments swapped.
 */
static bool
is_order_distance(const Shards *shards, Node *node)
{
	DistanceCall order;
	DistanceCall call;

	return distance_call(node, &call) && distance_call(shards->distance, &order) &&
		   call.function.role == order.function.role && same_distance(&call, &order);
}

static Node *
ship(Node *node, void *arg)
{
	Shards *shards = arg;

	if (node == NULL)
		return NULL;
	if (IsA(node, Query))
		return replace_rte_variables(node, shards->table, 1, ship_column_inside, shards, NULL);
	if (IsA(node, Var) && ((Var *) node)->varlevelsup == 0)
		return ship_column((Var *) node, shards);
	if (list_member(shards->order, node))
		return (Node *) shipped_var(shards, node, 0);
	if (is_order_distance(shards, node))
		return (Node *) shipped_var(shards, shards->distance, 0);
	return expression_tree_mutator(node, ship, arg);
}

Node *
shard_ship(Node *node, Shards *shards)
{
	return ship(node, shards);
}

/*
 * Returns true if a node is a computation that can be evaluated as an expression of its own.
 * Constants, parameters and columns need no computation; lists and named arguments cannot stand
 * alone.
 */
static bool
is_operation(const Node *node)
{
	switch (nodeTag(node))
	{
		case T_Const:
		case T_Param:
		case T_Var:
		case T_List:
		case T_NamedArgExpr:
			return false;
		default:
			return true;
	}
}

/*
 * Returns true if an expression has a part that the planner cannot fold to a constant: a column,
 * subquery, aggregate or cast to a domain, or a parameter of a generic plan.
 */
static bool
is_unknown(Node *node, void *shards)
{
	return node != NULL &&
		   (IsA(node, Var) || IsA(node, SubLink) || IsA(node, Aggref) ||
			IsA(node, CoerceToDomain) || (IsA(node, Param) && !((Shards *) shards)->has_params) ||
			expression_tree_walker(node, is_unknown, shards));
}

/*
 * Returns true if arguments of `node` that are the same for all rows, such as now(), may be
 * evaluated separately, once before the scan. That is wrong for CASE, for example, whose branches
 * may never be needed, or for an array cast, whose element expression runs for each element.
 */
static bool
has_independent_operands(const Node *node)
{
	switch (nodeTag(node))
	{
		case T_ArrayExpr:
		case T_BoolExpr:
		case T_CollateExpr:
		case T_DistinctExpr:
		case T_FuncExpr:
		case T_List:
		case T_NamedArgExpr:
		case T_NullTest:
		case T_OpExpr:
		case T_RelabelType:
		case T_ScalarArrayOpExpr:
		case T_SubscriptingRef:
			return true;
		default:
			return false;
	}
}

/* Returns true if an expression has a subquery, or an aggregate of an outer query. */
static bool
needs_other_query(Node *node, void *arg)
{
	return node != NULL && (IsA(node, SubLink) || IsA(node, Aggref) || IsA(node, GroupingFunc) ||
							expression_tree_walker(node, needs_other_query, arg));
}

/* Expression mutator for shard_hoist(). */
static Node *
hoist(Node *node, void *arg)
{
	Shards *shards = arg;

	if (node == NULL)
		return NULL;
	if (IsA(node, Aggref) || IsA(node, GroupingFunc) || IsA(node, WindowFunc))
	{
		shards->failed = true; /* an outer query's aggregate cannot be moved into a subquery */
		return node;
	}
	if (is_operation(node) && !contain_vars_of_level(node, 0))
	{
		/* Leave an expression in place if the planner will fold it to a constant. */
		if (!contain_mutable_functions(node) && !is_unknown(node, shards))
			return node;
		shards->values = lappend(shards->values, copyObject(node));
		return (Node *) makeVar(shards->values_rti, list_length(shards->values), exprType(node),
								exprTypmod(node), exprCollation(node), 0);
	}
	if (has_independent_operands(node))
		return expression_tree_mutator(node, hoist, arg);
	shards->failed |= needs_other_query(node, NULL);
	return node;
}

Node *
shard_hoist(Node *node, Shards *shards)
{
	Bitmapset *columns = NULL;

	node = hoist(node, shards);
	if (shards->failed)
		return node;
	/*
	 * Give up if the expression has a whole-row reference or a system column, because these differ
	 * between servers. tableoid is allowed: it becomes a constant.
	 */
	pull_varattnos(node, shards->table, &columns);
	for (int column = FirstLowInvalidHeapAttributeNumber + 1; column <= 0; column++)
		if (column != TableOidAttributeNumber &&
			bms_is_member(column - FirstLowInvalidHeapAttributeNumber, columns))
			shards->failed = true;
	return node;
}

Query *
shard_empty_query(void)
{
	Query *query = makeNode(Query);

	query->commandType = CMD_SELECT;
	query->canSetTag = true;
	query->jointree = makeFromExpr(NIL, NULL);
	return query;
}

RangeTblEntry *
shard_subquery(Query *query, const char *name)
{
	RangeTblEntry *rte = makeNode(RangeTblEntry);
	ListCell *cell;

	rte->rtekind = RTE_SUBQUERY;
	rte->subquery = query;
	rte->inFromCl = true;
	rte->eref = makeAlias(name, NIL);
	foreach (cell, query->targetList)
		rte->eref->colnames = lappend(rte->eref->colnames,
									  makeString(pstrdup(lfirst_node(TargetEntry, cell)->resname)));
	rte->alias = copyObject(rte->eref);
	return rte;
}

RangeTblEntry *
shard_values(Shards *shards)
{
	Query *query = shard_empty_query();
	ListCell *cell;

	/*
	 * OFFSET 0 prevents the planner from pulling this one-row subquery up. Its expressions would
	 * then be copied into each partition's subquery instead of being computed once.
	 */
	query->limitOffset = expr_int8(0);
	foreach (cell, shards->values)
	{
		int column = foreach_current_index(cell) + 1;

		query->targetList =
			lappend(query->targetList, makeTargetEntry(copyObject(lfirst(cell)), column,
													   psprintf("value%d", column), false));
	}
	/* The expressions have moved into a subquery, so adjust their references to outer queries. */
	IncrementVarSublevelsUp((Node *) query->targetList, 1, 0);
	query->hasSubLinks = checkExprHasSubLink((Node *) query->targetList);
	return shard_subquery(query, "given");
}

/*
 * Translates a Var of the original query for one partition's subquery. A column of the partitioned
 * table becomes the partition's column, and tableoid becomes a constant. Any other Var refers to
 * something outside the subquery, so only its varlevelsup changes.
 */
static Node *
place_var(const Var *var, const Place *place)
{
	const Shards *shards = place->shards;
	Var *placed = copyObject((Var *) var);

	if (var->varlevelsup > 0 || var->varno == shards->values_rti)
	{
		placed->varlevelsup += place->depth;
		return (Node *) placed;
	}
	Assert(var->varno == shards->table);
	if (var->varattno == TableOidAttributeNumber)
		return (Node *) makeConst(OIDOID, -1, InvalidOid, sizeof(Oid),
								  ObjectIdGetDatum(place->table->relid), false, true);
	Assert(var->varattno > 0 && var->varattno <= place->table->map->maplen);
	return (Node *) makeVar(1, place->table->map->attnums[var->varattno - 1], var->vartype,
							var->vartypmod, var->varcollid, 0);
}

static Node *
place_expr(Node *node, void *place)
{
	if (node == NULL)
		return NULL;
	Assert(!IsA(node, SubLink));
	if (IsA(node, Var))
		return place_var((Var *) node, place);
	return expression_tree_mutator(node, place_expr, place);
}

/*
 * Returns the range table entry for a partition in its subquery `query`. The partition is accessed
 * as the same user as the partitioned table.
 */
static RangeTblEntry *
table_entry(Query *query, const Shards *shards, const ShardTable *table)
{
	RangeTblEntry *rte = makeNode(RangeTblEntry);

	rte->rtekind = RTE_RELATION;
	rte->relid = table->relid;
	rte->relkind = table->relkind;
	rte->rellockmode = AccessShareLock;
	rte->inFromCl = true;
	rte->eref = makeAlias(SHARD_TABLE_NAME, copyObject(table->columns));
	SET_CHECKED_USER(query, rte,
					 CHECKED_USER(shards->query, rt_fetch(shards->table, shards->query->rtable)));
	return rte;
}

/* Gives a partition's subquery the ORDER BY of the original query. */
static void
add_order(Query *query, const Shards *shards)
{
	ListCell *cell;
	ListCell *clause;

	forboth(cell, shards->order, clause, shards->clauses)
	{
		SortGroupClause *sort = copyObject(lfirst_node(SortGroupClause, clause));
		int column = 0;

		/* Find the sort key in `shipped`, the subquery's output list, which has all sort keys. */
		while (!equal(list_nth(shards->shipped, column), lfirst(cell)))
			column++;
		sort->tleSortGroupRef =
			assignSortGroupRef(list_nth(query->targetList, column), query->targetList);
		query->sortClause = lappend(query->sortClause, sort);
	}
}

Query *
shard_query(const Shards *shards, const ShardTable *table, int depth)
{
	Query *query = shard_empty_query();
	Place place = {shards, table, depth};
	Node *condition;
	RangeTblRef *ref = makeNode(RangeTblRef);
	ListCell *cell;

	Assert(!shards->failed && list_length(shards->returned) == list_length(shards->shipped));
	query->queryId = SHARD_QUERY_ID;
	query->rtable = list_make1(table_entry(query, shards, table));
	ref->rtindex = 1;
	condition = place_expr(shards->condition, &place);
	query->jointree = makeFromExpr(list_make1(ref), condition);
	foreach (cell, shards->returned)
	{
		Node *expr = place_expr(lfirst(cell), &place);
		int column = foreach_current_index(cell) + 1;

		query->targetList =
			lappend(query->targetList,
					makeTargetEntry((Expr *) expr, column, psprintf("column%d", column), false));
	}
	add_order(query, shards);
	query->limitCount = place_expr(shards->limit, &place);
	query->limitOption = LIMIT_OPTION_COUNT;
	return query;
}
