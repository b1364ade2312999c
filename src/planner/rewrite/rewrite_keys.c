/*
 * rewrite_keys.c: replaces conditions on other tables by a list of keys.
 *
 *   WHERE doc_id IN (SELECT id FROM docs WHERE owner = 5) ORDER BY embedding <-> $1 LIMIT 10
 *   WHERE EXISTS (SELECT 1 FROM docs d WHERE d.id = doc_id AND d.owner = 5) ...
 *   FROM chunks c JOIN docs d ON d.id = c.doc_id WHERE d.owner = 5 ...
 *
 * The planner treats these as joins, but a filtered scan (filtered_path.c) needs a condition on its
 * own table. So the first two conditions are replaced by the following one, and the join gets it in
 * addition:
 *
 *   doc_id = ANY (ARRAY(SELECT id FROM docs WHERE owner = 5))
 *
 * The subquery runs once, and an index on doc_id finds the rows for its keys.
 *
 * The result is the same, for these reasons:
 *   - In WHERE, null has the same effect as false. x IN (query), and EXISTS with x = key, are true
 *     if x equals one of the keys. So is x = ANY (array of the keys) with the same operator, even
 *     if there are nulls among the keys. The operator has to be strict.
 *   - A row of an inner join has a partner row that passes all conditions on the partner's table.
 *     So its key is among the keys of all partner rows that pass them.
 *   - The keys have exactly the operator's argument type.
 *
 * Queries are not changed if the subquery is volatile or refers to outer queries in another way.
 * Joins with tables that have row-level security are not changed either; IN and EXISTS keep their
 * subquery, with its security conditions.
 *
 * A query is changed only if this is likely to be faster: it orders by a distance of the table, the
 * table has an index for that distance and an index that can find rows by the column, and the
 * planner expects at most MAX_KEYS keys. If there are more keys, they are still all collected, as
 * a hash join would do, and looked up in the index one by one, as a nested loop would do.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "am/am.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/planner.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/filtered/filtered.h"
#include "planner/rewrite/rewrite.h"
#include "query/chain.h"
#include "query/comparison.h"
#include "query/order.h"
#include "query/plan_walker.h"
#include "query/subtransaction.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

/*
 * Maximum number of keys, by the planner's estimate. Looking up this many takes one or two
 * milliseconds.
 */
#define MAX_KEYS 1000

/* The table whose distance a query is ordered by. */
typedef struct SearchedTable
{
	Query *query;
	int number;
	Index levelsup; /* query levels between it and the condition that is looked at */
	const QueryLevel *level;
} SearchedTable;

/* Returns true if an expression or a query refers to nothing outside of its own query. */
static bool
is_self_contained(const void *node)
{
	Node *inside = copyObjectImpl(node);

	IncrementVarSublevelsUp(inside, 1, 1);
	return equal(inside, node);
}

/* The arguments and the result of plan_keys(). */
typedef struct KeysPlan
{
	const Query *keys;
	const QueryLevel *level;
	PlannedStmt *stmt;
} KeysPlan;

static void
plan_keys(void *arg)
{
	KeysPlan *plan = arg;

	plan->stmt =
		PLAN_QUERY(copyObject((Query *) plan->keys), plan->level->text, plan->level->params);
}

static void
note_custom_scan(Plan **plan, void *found)
{
	*(bool *) found |=
		IsA(*plan, CustomScan) && ((CustomScan *) *plan)->methods != &filtered_scan_methods;
}

/*
 * Returns true if a subquery can run on its own and is expected to return at most MAX_KEYS rows.
 * Plans the subquery for that, and returns false if this fails. Also returns false if another
 * extension executes the subquery: Citus, for example, needs the original condition to join the
 * tables on each worker.
 */
static bool
gives_few_keys(const Query *keys, const QueryLevel *level)
{
	KeysPlan plan = {keys, level};
	bool is_custom = false;

	if (keys->commandType != CMD_SELECT || keys->hasModifyingCTE || keys->rowMarks != NIL ||
		!is_self_contained(keys) || contain_volatile_functions((Node *) keys) ||
		!subtransaction_try(plan_keys, &plan))
		return false;
	plan_walk(plan.stmt, note_custom_scan, &is_custom);
	return !is_custom && plan.stmt->planTree->plan_rows <= MAX_KEYS;
}

/*
 * Returns true if an index can find or filter rows by the values of a column. Any column of this
 * extension's indexes will do, and the first one of other indexes that support bitmap scans.
 */
static bool
narrows_by(Relation index, AttrNumber column)
{
	const Form_pg_index form = index->rd_index;
	bool ours = handler_owns_relation(index);

	for (int i = 0; i < (ours ? form->indnatts : 1); i++)
		if (form->indkey.values[i] == column)
			return form->indisvalid &&
				   (ours || (index->rd_indam->amgetbitmap != NULL &&
							 heap_attisnull(index->rd_indextuple, Anum_pg_index_indpred, NULL)));
	return false;
}

/*
 * Returns true if a table has an index for the distance, and an index that can find rows by a
 * column.
 */
static bool
has_indexes(const SearchedTable *table, AttrNumber column)
{
	Relation relation = table_open(rt_fetch(table->number, table->query->rtable)->relid, NoLock);
	bool narrows = false;
	ListCell *cell;

	foreach (cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		narrows |= narrows_by(index, column);
		index_close(index, AccessShareLock);
	}
	table_close(relation, NoLock);
	return narrows && rewrite_has_index(table->level, table->number, order_first_key(table->query));
}

/* Returns an expression without a cast that changes only its type, as from varchar to text. */
static Node *
without_relabel(Node *expr)
{
	return IsA(expr, RelabelType) ? (Node *) ((RelabelType *) expr)->arg : expr;
}

/* Returns true if an expression is a column of the searched table. */
static bool
is_searched_column(Node *expr, void *arg)
{
	const SearchedTable *table = arg;
	const Var *var = (const Var *) without_relabel(expr);

	return IsA(var, Var) && (int) var->varno == table->number &&
		   var->varlevelsup == table->levelsup && var->varattno > 0;
}

/* Returns true if a condition is an equality between a column of the searched table and a value. */
static bool
is_key_equality(SearchedTable *table, Node *condition, Comparison *equality)
{
	return IsA(condition, OpExpr) &&
		   comparison_find(condition, is_searched_column, table, equality) &&
		   op_mergejoinable(equality->opno, exprType(equality->column));
}

/*
 * Returns the function by which the executor can look up rows in a hash table of the keys, or
 * InvalidOid. It builds that table once. So PostgreSQL asks for it only if the array is a constant,
 * but the array of a self-contained subquery does not change either, and is never null.
 */
static Oid
hash_function(Oid opno, Oid type)
{
	Oid left;
	Oid right;

	return op_hashjoinable(opno, type) && get_op_hash_functions(opno, &left, &right) &&
				   left == right
			   ? left
			   : InvalidOid;
}

/*
 * Returns the condition column = ANY (ARRAY(keys)), with the column and the operator of `equality`.
 * Returns NULL if it would not be equivalent, or not faster.
 */
static Node *
any_of(const SearchedTable *table, const Comparison *equality, Query *keys)
{
	Oid type = exprType(equality->value);
	Node *operand = copyObject(equality->column);
	Var *column = castNode(Var, without_relabel(operand));
	ScalarArrayOpExpr *any;
	Oid left;
	Oid right;

	Assert(count_nonjunk_tlist_entries(keys->targetList) == 1);
	op_input_types(equality->opno, &left, &right);
	if (left != exprType(operand) || right != type || !OidIsValid(get_array_type(type)) ||
		OidIsValid(get_element_type(type)) || !op_strict(equality->opno) ||
		!has_indexes(table, column->varattno) || !gives_few_keys(keys, table->level))
		return NULL;
	column->varlevelsup = 0;
	any = makeNode(ScalarArrayOpExpr);
	any->opno = equality->opno;
	any->opfuncid = get_opcode(equality->opno);
	any->hashfuncid = hash_function(equality->opno, type);
	any->useOr = true;
	any->inputcollid = equality->collation;
	any->args = list_make2(operand, joins_sublink(ARRAY_SUBLINK, keys));
	any->location = -1;
	return (Node *) any;
}

/* Converts the condition column IN (query), or returns NULL. */
static Node *
from_in(SearchedTable *table, const SubLink *link)
{
	Query *keys = castNode(Query, link->subselect);
	Comparison equality;

	table->levelsup = 0;
	if (link->testexpr == NULL || !is_key_equality(table, link->testexpr, &equality) ||
		!IsA(without_relabel(equality.value), Param) ||
		count_nonjunk_tlist_entries(keys->targetList) != 1)
		return NULL;
	keys = copyObject(keys);
	if (IsA(equality.value, RelabelType))
	{
		TargetEntry *key = linitial_node(TargetEntry, keys->targetList);
		RelabelType *cast = copyObject((RelabelType *) equality.value);

		/* the cast must not change how the subquery sorts or groups */
		if (key->ressortgroupref != 0 || keys->setOperations != NULL)
			return NULL;
		cast->arg = key->expr;
		key->expr = (Expr *) cast;
	}
	return any_of(table, &equality, keys);
}

/*
 * Converts the condition EXISTS (SELECT FROM ... WHERE key = column AND conditions), or returns
 * NULL.
 */
static Node *
from_exists(SearchedTable *table, const SubLink *link)
{
	Query *keys = copyObject(castNode(Query, link->subselect));
	List *conditions;
	Comparison equality;
	ListCell *cell;

	if (!order_is_plain(keys) || keys->hasWindowFuncs || keys->cteList != NIL ||
		keys->limitCount != NULL || keys->limitOffset != NULL)
		return NULL;
	conditions = order_conjuncts(keys->jointree->quals);
	table->levelsup = 1;
	foreach (cell, conditions)
	{
		if (!is_key_equality(table, lfirst(cell), &equality) || !is_self_contained(equality.value))
			continue;
		keys->jointree->quals =
			(Node *) make_ands_explicit(list_delete_ptr(list_copy(conditions), lfirst(cell)));
		keys->targetList =
			list_make1(makeTargetEntry((Expr *) equality.value, 1, pstrdup("key"), false));
		keys->sortClause = NIL;
		return any_of(table, &equality, keys);
	}
	return NULL;
}

/*
 * Returns a condition on the searched table that follows from an inner join with a table that has
 * conditions of its own. Returns NULL if there is none.
 */
static Node *
from_join(SearchedTable *table)
{
	const Query *query = table->query;
	Joins joins;
	ListCell *cell;

	joins_find(table->query, &joins);
	table->levelsup = 0;
	foreach (cell, bms_is_member(table->number, joins.inner) ? joins_conditions(&joins) : NIL)
	{
		Comparison equality;
		const Var *key;
		const RangeTblEntry *partner;
		List *own;

		if (!is_key_equality(table, lfirst(cell), &equality) ||
			!IsA(without_relabel(equality.value), Var))
			continue;
		key = (const Var *) without_relabel(equality.value);
		if (key->varlevelsup > 0 || key->varattno <= 0 || key->varno == table->number ||
			!bms_is_member(key->varno, joins.inner))
			continue;
		partner = rt_fetch(key->varno, query->rtable);
		own = joins_conditions_on(&joins, key->varno, NULL);
		if (partner->rtekind == RTE_RELATION && partner->securityQuals == NIL &&
			partner->tablesample == NULL && own != NIL)
			return any_of(table, &equality,
						  joins_table_query(query, key->varno, equality.value, own));
	}
	return NULL;
}

void
rewrite_filter_by_keys(const QueryLevel *level)
{
	Query *query = level->query;
	SearchedTable table = {.query = query, .level = level};
	Bitmapset *tables = pull_varnos(NULL, order_first_key(query));
	List *conditions;
	Node *added;
	bool changed = false;
	ListCell *cell;

	Assert(expr_has_distance(order_first_key(query)));
	if (hnsw_filtered_scan == FILTERED_SCAN_OFF ||
		!bms_get_singleton_member(tables, &table.number) ||
		rt_fetch(table.number, query->rtable)->rtekind != RTE_RELATION)
		return;
	added = list_length(query->rtable) > 1 ? from_join(&table) : NULL;
	conditions = list_copy(order_conjuncts(query->jointree->quals));
	foreach (cell, conditions)
	{
		SubLink *link = lfirst(cell);
		Node *any = NULL;

		if (!IsA(link, SubLink))
			continue;
		if (link->subLinkType == ANY_SUBLINK)
			any = from_in(&table, link);
		else if (link->subLinkType == EXISTS_SUBLINK)
			any = from_exists(&table, link);
		if (any == NULL)
			continue;
		lfirst(cell) = any;
		changed = true;
	}
	if (added != NULL)
	{
		conditions = lappend(conditions, added);
		query->hasSubLinks = changed = true;
	}
	if (changed)
		query->jointree->quals = (Node *) make_ands_explicit(conditions);
}
