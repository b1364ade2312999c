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
 * Tables with at most one row are:
 * - Subqueries and WITH queries that aggregate without GROUP BY, have LIMIT 1 or no FROM, or read a
 *   single table of which they select one row by a unique index.
 * - Tables of which the query selects one row by a unique index. Each indexed column has to equal a
 *   value, or the only element of an array. The value may depend on other tables with one row.
 * - Functions that return one row, and unnest() of an array with one element.
 *
 * FROM has to consist of the searched table and of one-row tables without row-level security. All
 * joins have to be inner joins, and no subquery may be correlated. A condition with a column of a
 * one-row table must not be volatile.
 *
 * A subquery of one row, or a scalar function, is materialized, so that it runs once and all its
 * references see the same row. That computes all its columns, so those that the query does not use
 * are replaced by nulls. The others may then raise an error where PostgreSQL would have skipped
 * them, as in a CASE. That is accepted: even a cast or a division can fail, so a rule against such
 * errors would take the index from common queries.
 *
 * If a one-row table turns out to be empty, the query returns no rows, but the scan would still
 * read the whole vector index. To avoid that, an EXISTS condition on the one-row table is added.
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

#include "access/genam.h"
#include "access/stratnum.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_proc.h"
#include "compat.h"
#include "index/column/definition.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/rewrite/rewrite.h"
#include "query/chain.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

/*
 * Maximum number of one-row tables whose columns are replaced by subqueries; a query with more is
 * not rewritten. If a table's conditions refer to other one-row tables, its subquery contains
 * copies of their subqueries, so the query can grow exponentially with the number of tables.
 */
#define MAX_ONE_ROW_TABLES 5

/* A table in FROM that has at most one row. */
typedef struct OneRow
{
	const QueryLevel *level; /* the query whose FROM has the table */
	Index table;
	List *conditions; /* the query's WHERE and ON conditions that restrict this table */
} OneRow;

/* The column that is_column() looks for: a range table index and an attribute number. */
typedef struct Column
{
	Index table;
	AttrNumber number;
} Column;

static bool
is_column(Node *expr, void *arg)
{
	const Column *column = arg;
	const Var *var = (const Var *) expr;

	/* Look through casts that do not change the value, such as varchar to text. */
	while (IsA(var, RelabelType))
		var = (const Var *) ((const RelabelType *) var)->arg;
	return IsA(var, Var) && var->varno == column->table && var->varlevelsup == 0 &&
		   var->varattno == column->number;
}

/* Returns true if an array constant or constructor has exactly one element. */
static bool
is_one_element(Node *array)
{
	const Const *constant = (const Const *) array;
	ArrayType *value;

	if (IsA(array, ArrayExpr))
		return !((ArrayExpr *) array)->multidims &&
			   list_length(((ArrayExpr *) array)->elements) == 1;
	if (!IsA(array, Const) || constant->constisnull ||
		!OidIsValid(get_element_type(constant->consttype)))
		return false;
	value = DatumGetArrayTypeP(constant->constvalue);
	return ArrayGetNItems(ARR_NDIM(value), ARR_DIMS(value)) == 1;
}

/*
 * Returns true if one of `conditions` equates column `i` (from 0) of a btree index with a single
 * value. The caller ensures that the conditions refer only to `table` and to one-row tables.
 *
 * The operator has to be immutable. An operator that depends on a setting such as TimeZone may
 * match several column values: two timestamps equal the same timestamptz if daylight saving time
 * skips one of them.
 */
static bool
is_fixed_column(Relation index, int i, Index table, const List *conditions)
{
	Column column = {table, index->rd_index->indkey.values[i]};
	Comparison found;
	ListCell *cell;

	foreach (cell, conditions)
		if (comparison_find(lfirst(cell), is_column, &column, &found) && !found.needs_all &&
			(!found.is_array || is_one_element(found.value)) &&
			get_op_opfamily_strategy(found.opno, index->rd_opfamily[i]) == BTEqualStrategyNumber &&
			op_volatile(found.opno) == PROVOLATILE_IMMUTABLE &&
			found.collation == index->rd_indcollation[i] &&
			!bms_is_member((int) table, pull_varnos(NULL, found.value)))
			return true;
	return false;
}

/*
 * Returns true if `index` is a unique btree and the conditions equate each of its key columns with
 * a single value, so that at most one row passes. Other access methods are rejected because they
 * may define uniqueness differently, for example by overlapping periods.
 */
static bool
selects_one_row(Relation index, Index table, const List *conditions)
{
	const Form_pg_index form = index->rd_index;

	if (index->rd_rel->relam != BTREE_AM_OID || !form->indisunique || !form->indisvalid ||
		!form->indimmediate || definition_predicate(RelationGetRelid(index)) != NIL)
		return false;
	for (int i = 0; i < form->indnkeyatts; i++)
		if (form->indkey.values[i] == 0 || !is_fixed_column(index, i, table, conditions))
			return false;
	return true;
}

/* Returns true if the conditions select at most one row of a table by any unique index. */
static bool
is_one_row(const Query *query, Index table, const List *conditions)
{
	const RangeTblEntry *rte = rt_fetch(table, query->rtable);
	Relation relation;
	bool found = false;
	ListCell *cell;

	/* A unique index on an inheritance parent does not cover the rows of its children. */
	if (rte->tablesample != NULL || rte->securityQuals != NIL || conditions == NIL ||
		(rte->inh && rte->relkind != RELKIND_PARTITIONED_TABLE && has_subclass(rte->relid)))
		return false;
	/* the parser or the plan cache has already locked the table */
	relation = table_open(rte->relid, NoLock);
	foreach (cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		found |= selects_one_row(index, table, conditions);
		index_close(index, AccessShareLock);
	}
	table_close(relation, NoLock);
	return found;
}

/* Returns true if the query has LIMIT 1. */
static bool
is_limited_to_one(const Query *query)
{
	const Const *limit = expr_literal_number(query->limitCount);

	return limit != NULL && query->limitOption == LIMIT_OPTION_COUNT &&
		   limit->constvalue == Int32GetDatum(1);
}

/*
 * Returns true if a query is known to return at most one row. A query without FROM, such as SELECT
 * $1, counts only if it is materialized or volatile. Otherwise the planner pulls it up and
 * substitutes its values, which a vector index scan can then use without our help.
 */
static bool
returns_one_row(const Query *query, bool is_materialized)
{
	Index table = order_only_table(query);
	Joins joins;

	if (query->commandType != CMD_SELECT || query->setOperations != NULL || query->hasTargetSRFs ||
		query->groupClause != NIL || query->groupingSets != NIL || query->rowMarks != NIL)
		return false;
	if (query->hasAggs || is_limited_to_one(query))
		return true;
	if (query->jointree->fromlist == NIL)
		return is_materialized || expr_is_volatile((Node *) query);
	joins_find(query, &joins);
	return table != 0 && rt_fetch(table, query->rtable)->rtekind == RTE_RELATION &&
		   is_one_row(query, table, joins_conditions_on(&joins, table, NULL));
}

/* Returns true if a function in FROM has constant arguments and returns one row. */
static bool
is_one_row_function(const RangeTblEntry *rte)
{
	const FuncExpr *call;

	if (list_length(rte->functions) != 1 || rte->funcordinality ||
		!expr_is_constant((Node *) rte->functions))
		return false;
	call = (const FuncExpr *) linitial_node(RangeTblFunction, rte->functions)->funcexpr;
	return IsA(call, FuncExpr) && (!call->funcretset || (call->funcid == F_UNNEST_ANYARRAY &&
														 is_one_element(linitial(call->args))));
}

/*
 * Returns the subquery or WITH query that a FROM entry reads. Returns NULL for other entries, for
 * recursive WITH queries, and for subqueries that name_subquery() cannot turn into a WITH query.
 */
static const Query *
query_of(const QueryLevel *level, const RangeTblEntry *rte)
{
	const CommonTableExpr *cte = cte_of(level, rte);

	if (cte != NULL)
		return cte->cterecursive ? NULL : (const Query *) cte->ctequery;
	/*
	 * Since PostgreSQL 16, a view's entry keeps its relid for permission checks. Reject it, because
	 * the entry of a WITH query cannot carry these checks.
	 */
	return rte->rtekind == RTE_SUBQUERY && !rte->lateral && !rte->security_barrier &&
				   !OidIsValid(rte->relid)
			   ? rte->subquery
			   : NULL;
}

/* The column that find_use() looks for, and the query whose FROM has its table. */
typedef struct ColumnUse
{
	const Query *query;
	Column column;
	Index depth; /* number of subqueries of `query` that the walk has entered */
} ColumnUse;

/*
 * Tree walker that returns true if an expression uses a column, also as part of a whole row or of a
 * column that JOIN ... USING has merged.
 */
static bool
find_use(Node *node, void *arg)
{
	const ColumnUse *use = arg;
	const Var *var = (const Var *) node;
	List *merged;

	if (node != NULL && IsA(node, Query))
	{
		ColumnUse inner = {use->query, use->column, use->depth + 1};

		return query_tree_walker((Query *) node, find_use, &inner, 0);
	}
	if (node == NULL || !IsA(node, Var))
		return expression_tree_walker(node, find_use, arg);
	if (var->varlevelsup != use->depth)
		return false;
	if (var->varno == use->column.table)
		return var->varattno == use->column.number || var->varattno == InvalidAttrNumber;
	merged = rt_fetch(var->varno, use->query->rtable)->joinaliasvars;
	return merged != NIL &&
		   find_use(var->varattno > 0 ? list_nth(merged, var->varattno - 1) : merged,
					&(ColumnUse){use->query, use->column});
}

static bool
may_use(Query *query, Column column)
{
	ColumnUse use = {query, column};

	return query_tree_walker(query, find_use, &use, QTW_IGNORE_JOINALIASES);
}

/*
 * Replaces the unused columns of a one-row subquery by nulls, as PostgreSQL's planner does if it
 * does not materialize the subquery.
 */
static void
remove_unused_columns(const OneRow *row)
{
	Query *query = row->level->query;
	const RangeTblEntry *rte = rt_fetch(row->table, query->rtable);
	const Query *subquery = query_of(row->level, rte);
	ListCell *cell;

	if (subquery == NULL || cte_is_materialized(cte_of(row->level, rte)))
		return;
	foreach (cell, subquery->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		Node *expr = (Node *) entry->expr;

		if (entry->ressortgroupref == 0 && !contain_volatile_functions(expr) &&
			!may_use(query, (Column){row->table, entry->resno}))
			entry->expr =
				(Expr *) makeNullConst(exprType(expr), exprTypmod(expr), exprCollation(expr));
	}
}

/* Returns true if a query is, or is part of, the query of a view with security_barrier. */
static bool
is_behind_barrier(const QueryLevel *level)
{
	ListCell *cell;

	for (; level->outer != NULL; level = level->outer)
		foreach (cell, level->outer->query->rtable)
			if (lfirst_node(RangeTblEntry, cell)->subquery == level->query &&
				lfirst_node(RangeTblEntry, cell)->security_barrier)
				return true;
	return false;
}

/*
 * Returns a new OneRow if range table entry `table` yields at most one row under the query's
 * conditions, else NULL. `given` has the tables already known to have at most one row; their
 * columns count as constants.
 */
static OneRow *
find_one_row(const QueryLevel *level, const Joins *joins, Index table, const Bitmapset *given)
{
	const RangeTblEntry *rte = rt_fetch(table, level->query->rtable);
	OneRow *row = palloc0(sizeof(OneRow));
	const Query *query = query_of(level, rte);
	const CommonTableExpr *cte = cte_of(level, rte);

	row->level = level;
	row->table = table;
	row->conditions = joins_conditions_on(joins, table, given);
	if (rte->securityQuals != NIL)
		return NULL;
	/*
	 * Other references to a NOT MATERIALIZED query may use other columns of it. And an error in a
	 * column that PostgreSQL would skip could reveal a value that a view hides.
	 */
	if (query != NULL && !cte_is_materialized(cte) &&
		((cte != NULL && cte->cterefcount > 1) || is_behind_barrier(level)))
		return NULL;
	if (rte->rtekind == RTE_RELATION ? is_one_row(level->query, table, row->conditions)
		: query != NULL              ? returns_one_row(query, cte_is_materialized(cte))
									 : rte->rtekind == RTE_FUNCTION && is_one_row_function(rte))
		return row;
	return NULL;
}

/* Returns true if a query, or one around it, has a WITH query of this name. */
static bool
is_cte_name(const QueryLevel *level, const char *name)
{
	return level != NULL &&
		   (cte_named(level->query, name) != NULL || is_cte_name(level->outer, name));
}

/*
 * Converts a subquery in FROM to a WITH query, and attaches that to `owner`: the query that has
 * this FROM or, if the subquery refers to nothing outside itself, one around it.
 */
static void
name_subquery(const QueryLevel *level, RangeTblEntry *rte, Query *owner)
{
	CommonTableExpr *cte = makeNode(CommonTableExpr);
	ListCell *cell;

	/* A WITH query cannot have LATERAL references to other FROM entries. */
	Assert(rte->rtekind == RTE_SUBQUERY && !rte->lateral);
	cte->ctename = psprintf("one row %d", list_length(owner->cteList) + 1);
	while (is_cte_name(level, cte->ctename))
		cte->ctename = psprintf("%s'", cte->ctename);
	cte->ctematerialized = CTEMaterializeDefault;
	cte->ctequery = (Node *) rte->subquery;
	cte->location = -1;
	cte->cterefcount = 1;
	cte->aliascolnames = copyObject(rte->eref->colnames);
	cte->ctecolnames = copyObject(rte->eref->colnames);
	foreach (cell, rte->subquery->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);

		if (entry->resjunk)
			continue;
		cte->ctecoltypes = lappend_oid(cte->ctecoltypes, exprType((Node *) entry->expr));
		cte->ctecoltypmods = lappend_int(cte->ctecoltypmods, exprTypmod((Node *) entry->expr));
		cte->ctecolcollations =
			lappend_oid(cte->ctecolcollations, exprCollation((Node *) entry->expr));
	}
	/* A WITH query has to come after those that it reads, and before those that read it. */
	owner->cteList =
		owner == level->query ? lappend(owner->cteList, cte) : lcons(cte, owner->cteList);
	rte->rtekind = RTE_CTE;
	rte->subquery = NULL;
	rte->alias = copyObject(rte->eref);
	rte->ctename = cte->ctename;
	for (rte->ctelevelsup = 0; level->query != owner; level = level->outer)
		rte->ctelevelsup++;
	rte->self_reference = false;
	rte->coltypes = copyObject(cte->ctecoltypes);
	rte->coltypmods = copyObject(cte->ctecoltypmods);
	rte->colcollations = copyObject(cte->ctecolcollations);
}

/*
 * Returns the query SELECT expr FROM table WHERE conditions for a table of one row. If the table is
 * itself a subquery, it becomes a WITH query, so that it is still evaluated only once.
 */
static Query *
row_query(const OneRow *row, const Node *expr)
{
	Query *query = row->level->query;
	RangeTblEntry *rte = rt_fetch(row->table, query->rtable);

	if (rte->rtekind == RTE_SUBQUERY)
		name_subquery(row->level, rte, query);
	if (rte->rtekind == RTE_CTE)
	{
		/*
		 * Count the new subquery's reference, and override any NOT MATERIALIZED. The planner then
		 * materializes the WITH query, so that all references see the same row.
		 */
		cte_of(row->level, rte)->ctematerialized = CTEMaterializeDefault;
		cte_of(row->level, rte)->cterefcount++;
	}
	return joins_table_query(query, row->table, expr, row->conditions);
}

/*
 * Callback for replace_rte_variables(). Returns the scalar subquery that replaces `var`, a column
 * of the one-row table in context->callback_arg.
 */
static Node *
column_value(CONST_SINCE_19 Var *var, replace_rte_variables_context *context)
{
	Query *query = row_query(context->callback_arg, (const Node *) var);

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
	const Query *query = query_of(row->level, rt_fetch(row->table, row->level->query->rtable));

	return row->conditions != NIL ||
		   (query != NULL &&
			(query->havingQual != NULL || query->limitCount != NULL || query->limitOffset != NULL ||
			 (!query->hasAggs &&
			  (query->jointree->fromlist != NIL || query->jointree->quals != NULL))));
}

/* Returns a condition that is true if a table with at most one row has a row. */
static Node *
row_exists(const OneRow *row)
{
	row->level->query->hasSubLinks = true;
	return joins_sublink(EXISTS_SUBLINK, row_query(row, makeBoolConst(true, false)));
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
	List *added = NIL;
	ListCell *cell;

	Assert(rt_fetch(row->table, query->rtable)->securityQuals == NIL);
	/*
	 * Collect the table's conditions again. This function runs once for each one-row table, and its
	 * earlier runs have replaced the other tables' columns in the conditions by subqueries.
	 */
	row->conditions = joins_conditions_on(joins, row->table, NULL);
	order_replace_key(query, with_values(row, order_first_key(query)));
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
		added = lappend(added, row_exists(row));
	if (added != NIL)
		query->jointree->quals = (Node *) make_ands_explicit(
			list_concat(order_conjuncts(query->jointree->quals), added));
}

/* Returns the conditions that limit a distance, and have columns of more than one table. */
static List *
joined_thresholds(const Joins *joins)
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

/*
 * Returns the columns of a one-row table as Vars if the table is an input, else NIL. An immutable
 * function does not count if its arguments are known, because the planner turns it into a constant.
 */
static List *
input_columns(const OneRow *row, bool knows_params)
{
	const Query *search = row->level->query;
	const RangeTblEntry *rte = rt_fetch(row->table, search->rtable);
	const Query *query = query_of(row->level, rte);
	List *exprs = NIL;
	List *columns = NIL;
	ListCell *cell;

	/* A subquery becomes a WITH query, which would keep the planner from pulling up the search. */
	if (rte->rtekind == RTE_SUBQUERY && order_is_plain(search) && search->limitCount == NULL)
		return NIL;
	if (query != NULL && query->jointree->fromlist == NIL)
		exprs = get_tlist_exprs(query->targetList, false);
	else if (rte->rtekind == RTE_FUNCTION)
	{
		Node *call = linitial_node(RangeTblFunction, rte->functions)->funcexpr;

		if (!expression_returns_set(call) && !type_is_rowtype(exprType(call)) &&
			(contain_mutable_functions(call) ||
			 (!knows_params && expr_has_param(call, PARAM_EXTERN))))
			exprs = list_make1(call);
	}
	foreach (cell, exprs)
		columns = lappend(columns, makeVar((int) row->table, foreach_current_index(cell) + 1,
										   exprType(lfirst(cell)), exprTypmod(lfirst(cell)),
										   exprCollation(lfirst(cell)), 0));
	return columns;
}

/*
 * Converts a scalar function in FROM to a WITH query, so that it is still called only once. That is
 * attached to the query with the LIMIT, because the planner pulls up no subquery that has a WITH.
 */
static void
name_function(const OneRow *row, const Node *column)
{
	RangeTblEntry *rte = rt_fetch(row->table, row->level->query->rtable);
	const QueryLevel *owner = row->level;

	while (owner->query->limitCount == NULL)
		owner = owner->outer;
	rte->subquery = joins_table_query(row->level->query, row->table, column, NIL);
	rte->rtekind = RTE_SUBQUERY;
	rte->functions = NIL;
	rte->lateral = false;
	name_subquery(row->level, rte, owner->query);
}

bool
rewrite_one_row_table(const QueryLevel *level, bool knows_params)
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
	if (bms_membership(tables) != BMS_MULTIPLE && joined_thresholds(&joins) == NIL)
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
					: find_one_row(level, &joins, table, given);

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
		!rewrite_has_index(level, searched, expr))
		return false;
	foreach (cell, rows)
	{
		OneRow *row = lfirst(cell);
		List *columns = input_columns(row, knows_params);

		if (columns != NIL && rt_fetch(row->table, query->rtable)->rtekind == RTE_FUNCTION)
			name_function(row, linitial(columns));
		else
			remove_unused_columns(row);
	}
	foreach (cell, rows)
		use_values(lfirst(cell), &joins);
	return rows != NIL;
}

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
	BooleanTest *test = makeNode(BooleanTest);
	List *parts = NIL;
	ListCell *cell;

	foreach (cell, joins_conditions(joins))
		if (expr_is_constant(lfirst(cell)))
			parts = lappend(parts, copyObjectImpl(lfirst(cell)));
	test->arg = make_ands_explicit(lappend(parts, row_exists(row)));
	test->booltesttype = IS_TRUE;
	test->location = -1;
	return (Node *) test;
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
		name_function(row, linitial(columns));
	else
		remove_unused_columns(row);
	values->commandType = CMD_SELECT;
	values->canSetTag = true;
	values->hasSubLinks = true;
	values->jointree = makeFromExpr(NIL, NULL);
	foreach (cell, columns)
	{
		AttrNumber number = lfirst_node(Var, cell)->varattno;
		Node *value = joins_sublink(EXPR_SUBLINK, row_query(row, lfirst(cell)));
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

/*
 * Replaces the inputs that supply a value to the sort key `key`, or to a threshold of a distance.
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
	tables = bms_intersect(pull_varnos(NULL, (Node *) lcons(key, joined_thresholds(&joins))),
						   joins.inner);
	/* A volatile condition on an input alone is tested once, but would be tested for each row. */
	foreach (cell, joins_conditions(&joins))
		if (expr_is_volatile(lfirst(cell)))
			tables = bms_del_members(tables, pull_varnos(NULL, lfirst(cell)));
	for (int table = -1; (table = bms_next_member(tables, table)) >= 0;)
	{
		OneRow *row = find_one_row(level, &joins, table, NULL);
		List *columns = row != NULL ? input_columns(row, knows_params) : NIL;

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
