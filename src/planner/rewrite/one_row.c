/*
 * one_row.c: finds tables in FROM that have at most one row, and makes subqueries that read them.
 *
 * Tables with at most one row are:
 * - Subqueries and WITH queries that aggregate without GROUP BY, have LIMIT 1 or no FROM, or read a
 *   single table of which they select one row by a unique index.
 * - Tables of which the query selects one row by a unique index. Each indexed column has to equal a
 *   value, or the only element of an array. The value may depend on other tables with one row.
 * - Functions that return one row, and unnest() of an array with one element.
 *
 * A rewrite refers to such a table several times. It must not compute a column that PostgreSQL
 * would skip because of a condition or a CASE, since that could raise an error, which might even
 * show a value that a view hides. So a lookup by a unique key is repeated for each reference, and
 * computes only the column that is asked for. Of any other subquery, PostgreSQL computes all
 * columns that the query uses, after the conditions that it can push down. Such a subquery, or a
 * scalar function, is materialized, so that it runs once and all its references see the same row.
 *
 * One difference remains: a scan computes its query vector even if it then finds no row. So within
 * a view with security_barrier, nothing that may fail is taken from such a table.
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
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/rewrite/one_row.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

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
	const Var *var = (const Var *) expr_without_relabeling(expr);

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

Query *
one_row_subquery(const QueryLevel *level, const RangeTblEntry *rte)
{
	const CommonTableExpr *cte = cte_of(level, rte);

	if (cte != NULL)
		return cte->cterecursive ? NULL : (Query *) cte->ctequery;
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

static bool may_use(const QueryLevel *level, Column column);

/*
 * Returns false if PostgreSQL does not compute an output column of a query, because that is a
 * subquery in the FROM of a query that has no use for the column.
 */
static bool
is_output_used(const QueryLevel *level, const TargetEntry *entry)
{
	const Query *outer = level->outer != NULL ? level->outer->query : NULL;
	QueryLevel inner;
	ListCell *cell;

	if (outer == NULL || outer->commandType != CMD_SELECT || outer->setOperations != NULL ||
		outer->rowMarks != NIL || entry->ressortgroupref != 0 || entry->resjunk ||
		level->query->hasTargetSRFs || expr_is_volatile((Node *) entry->expr))
		return true;
	foreach (cell, outer->rtable)
		if (subquery_of(level->outer, lfirst(cell), &inner) && inner.query == level->query)
			return cte_is_materialized(cte_of(level->outer, lfirst(cell))) ||
				   may_use(level->outer, (Column){foreach_current_index(cell) + 1, entry->resno});
	return true;
}

/* Returns true unless PostgreSQL can leave out a column of an entry of a query's FROM. */
static bool
may_use(const QueryLevel *level, Column column)
{
	ColumnUse use = {level->query, column};
	Query rest = *level->query;
	ListCell *cell;

	foreach (cell, level->query->targetList)
		if (find_use(lfirst(cell), &use) && is_output_used(level, lfirst(cell)))
			return true;
	rest.targetList = NIL;
	return query_tree_walker(&rest, find_use, &use, QTW_IGNORE_JOINALIASES);
}

/*
 * Returns true if PostgreSQL would merge a subquery of one row into the query that has it in FROM.
 * It then computes a column only where that query evaluates it.
 */
static bool
is_pulled_up(const Query *query)
{
	return order_is_plain(query) && !query->hasWindowFuncs && query->sortClause == NIL &&
		   query->limitCount == NULL && query->limitOffset == NULL && query->cteList == NIL &&
		   !contain_volatile_functions((Node *) query->targetList);
}

/*
 * Returns true if conditions on a one-row subquery can be tested before its columns are computed.
 * Without a LIMIT, it has only one row before DISTINCT and window functions, too.
 */
static bool
takes_conditions(const Query *query)
{
	return query->limitCount == NULL && query->limitOffset == NULL;
}

/*
 * Returns true if one_row_prepare() can make a subquery compute no more than PostgreSQL would.
 * `conditions` are those on its columns alone. Other references to a NOT MATERIALIZED query may use
 * other columns of it, and have other conditions.
 */
static bool
can_materialize(const Query *query, const CommonTableExpr *cte, List *conditions)
{
	return (cte == NULL || cte->cterefcount == 1) &&
		   !(takes_conditions(query) && checkExprHasSubLink((Node *) conditions));
}

/* Copies the conditions on the columns of a one-row subquery into its HAVING or WHERE. */
static void
push_conditions(const OneRow *row, const Joins *joins, Query *subquery)
{
	RangeTblEntry *rte = rt_fetch(row->table, row->level->query->rtable);
	Node **place = subquery->hasAggs ? &subquery->havingQual : &subquery->jointree->quals;
	ListCell *cell;

	foreach (cell, joins_conditions_on(joins, row->table, NULL))
	{
		bool has_sublinks = subquery->hasSubLinks;
		Node *condition;

		if (contain_vars_of_level(lfirst(cell), 1))
			continue;
		condition = REPLACE_VARS(copyObjectImpl(lfirst(cell)), row->table, rte,
								 subquery->targetList, &has_sublinks);
		if (!expr_is_volatile(condition) && !contain_windowfuncs(condition))
			*place = make_and_qual(*place, condition);
	}
}

void
one_row_prepare(const OneRow *row, const Joins *joins)
{
	Query *query = row->level->query;
	const RangeTblEntry *rte = rt_fetch(row->table, query->rtable);
	Query *subquery = one_row_subquery(row->level, rte);
	ListCell *cell;

	if (subquery == NULL || row->is_repeated || cte_is_materialized(cte_of(row->level, rte)))
		return;
	if (takes_conditions(subquery))
		push_conditions(row, joins, subquery);
	foreach (cell, subquery->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		Node *expr = (Node *) entry->expr;

		if (entry->ressortgroupref == 0 && !contain_volatile_functions(expr) &&
			!may_use(row->level, (Column){row->table, entry->resno}))
			entry->expr =
				(Expr *) makeNullConst(exprType(expr), exprTypmod(expr), exprCollation(expr));
	}
}

bool
one_row_is_behind_barrier(const QueryLevel *level)
{
	ListCell *cell;

	for (; level->outer != NULL; level = level->outer)
		foreach (cell, level->outer->query->rtable)
			if (lfirst_node(RangeTblEntry, cell)->subquery == level->query &&
				lfirst_node(RangeTblEntry, cell)->security_barrier)
				return true;
	return false;
}

bool
one_row_column_may_fail(const Query *subquery)
{
	return expr_may_fail((Node *) get_tlist_exprs(subquery->targetList, false), NULL);
}

OneRow *
one_row_find(const QueryLevel *level, const Joins *joins, Index table, const Bitmapset *given)
{
	const RangeTblEntry *rte = rt_fetch(table, level->query->rtable);
	OneRow *row = palloc0(sizeof(OneRow));
	const Query *query = one_row_subquery(level, rte);
	const CommonTableExpr *cte = cte_of(level, rte);
	List *own = joins_conditions_on(joins, table, NULL);

	row->level = level;
	row->table = table;
	row->conditions = joins_conditions_on(joins, table, given);
	if (rte->securityQuals != NIL)
		return NULL;
	if (query != NULL && !cte_is_materialized(cte))
	{
		if (one_row_is_behind_barrier(level) && one_row_column_may_fail(query))
			return NULL;
		row->is_repeated = is_pulled_up(query);
		if (row->is_repeated ? expr_is_volatile((Node *) query) ||
								   !subqueries_can_be_copied(level, (Node *) query)
							 : !can_materialize(query, cte, own))
			return NULL;
	}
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

Query *
one_row_query(const OneRow *row, const Node *expr)
{
	Query *query = row->level->query;
	RangeTblEntry *rte = rt_fetch(row->table, query->rtable);

	if (rte->rtekind == RTE_SUBQUERY)
		name_subquery(row->level, rte, query);
	if (rte->rtekind == RTE_CTE)
	{
		/*
		 * Count the new subquery's reference. The planner then materializes the WITH query, so that
		 * all references see the same row, unless it is told not to.
		 */
		cte_of(row->level, rte)->ctematerialized =
			row->is_repeated ? CTEMaterializeNever : CTEMaterializeDefault;
		cte_of(row->level, rte)->cterefcount++;
	}
	return joins_table_query(query, row->table, expr, row->conditions);
}

Node *
one_row_exists(const OneRow *row)
{
	row->level->query->hasSubLinks = true;
	return joins_sublink(EXISTS_SUBLINK, one_row_query(row, makeBoolConst(true, false)));
}

List *
one_row_input_columns(const OneRow *row, bool knows_params)
{
	const Query *search = row->level->query;
	const RangeTblEntry *rte = rt_fetch(row->table, search->rtable);
	const Query *query = one_row_subquery(row->level, rte);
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

void
one_row_name_function(const OneRow *row, const Node *column)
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
