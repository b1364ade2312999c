/*
 * rewrite_policy.c: lets an index find the rows that a policy with an access list permits.
 *
 *	USING (space IN (SELECT space FROM acl WHERE person = current_person()))
 *	USING (EXISTS (SELECT FROM acl WHERE acl.space = docs.space AND person = current_person()))
 *
 * PostgreSQL turns such a condition into a join if it is in WHERE, but not if it is a policy. It
 * then tests each row, so a search for a user who sees few rows reads the table. The condition
 * space = ANY (ARRAY(SELECT ...)) can use an index, but is slow for a user with many keys. So the
 * policy gets both:
 *
 *	coalesce(condition IS TRUE,
 *		space = ANY (ARRAY(SELECT space FROM acl WHERE ...)),
 *		NOT EXISTS (SELECT space FROM acl WHERE ... OFFSET MAX_FEW_KEYS))
 *
 * Only the first argument is evaluated as a part of the policy (expr_with_unreached()), which
 * therefore means what it meant. A filtered scan can take its TID set from the second. It does so
 * at once if the third shows that there are at most MAX_FEW_KEYS keys, and otherwise only if a
 * search finds too few rows, and looking up the keys costs less than going on.
 *
 * Other parts of the policies may keep the subquery from failing, as in tenant = current_tenant()
 * AND space IN (...). The copies must then not run before the subquery itself. So the third
 * argument is false, and the first begins with (SELECT true), by which the scan sees when a row has
 * got that far.
 *
 * Likewise, all rows may pass an earlier arm of an OR, as in is_public OR space IN (...). Such an
 * OR gets a last arm (SELECT true) IS NULL, which is reached once a row has failed all others. An
 * OR needs none if only its last arm depends on the row (filtered_optional.c).
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "planner/filtered/filtered.h"
#include "planner/rewrite/rewrite.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "query/marks.h"
#include "query/order.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"

/* Maximum number of keys that count as few. Reading them takes about a tenth of a search's time. */
#define MAX_FEW_KEYS 100


/* An IsColumn callback for an expression of only the query level that is *levels_up above it. */
static bool
is_of_level(Node *expr, void *levels_up)
{
	int level = *(int *) levels_up;

	return contain_vars_of_level(expr, level) && !contain_vars_of_level(expr, 1 - level) &&
		   !checkExprHasSubLink(expr);
}

/* Returns true and fills *found if a condition equates an expression of that level with a value. */
static bool
find_equality(Node *condition, int levels_up, Comparison *found)
{
	return IsA(condition, OpExpr) && comparison_find(condition, is_of_level, &levels_up, found) &&
		   op_mergejoinable(found->opno, exprType(found->column));
}

/* For `column IN (subquery)`, fills *found and returns a copy of the subquery. Otherwise NULL. */
static Query *
keys_of_in(const SubLink *link, Comparison *found)
{
	const Query *keys = (const Query *) link->subselect;

	return find_equality(link->testexpr, 0, found) &&
				   IsA(strip_implicit_coercions(found->value), Param) && keys->limitCount == NULL &&
				   keys->limitOffset == NULL && !keys->hasDistinctOn
			   ? copyObjectImpl(keys)
			   : NULL;
}

/*
 * For EXISTS (SELECT ... WHERE value = column AND others), fills *found and returns the query
 * SELECT value ... WHERE others. Otherwise returns NULL.
 */
static Query *
keys_of_exists(const SubLink *link, Comparison *found)
{
	Query *keys = copyObjectImpl(link->subselect);
	List *conditions = order_conjuncts(keys->jointree->quals);
	ListCell *cell;

	if (!order_is_plain(keys) || keys->hasWindowFuncs || keys->limitOffset != NULL)
		return NULL;
	foreach (cell, conditions)
		if (find_equality(lfirst(cell), 1, found))
		{
			conditions = list_delete_cell(conditions, cell);
			keys->jointree->quals =
				conditions != NIL ? (Node *) make_ands_explicit(conditions) : NULL;
			keys->targetList =
				list_make1(makeTargetEntry((Expr *) found->value, 1, pstrdup("key"), false));
			keys->sortClause = keys->windowClause = NIL;
			keys->limitCount = NULL;
			IncrementVarSublevelsUp(found->column, -1, 1);
			return keys;
		}
	return NULL;
}

/*
 * Returns a condition that is true if a query has few rows. It is the constant false if the query
 * might have to compute all its rows before it returns the first.
 */
static Node *
has_few_rows(const Query *keys)
{
	Query *rest = copyObjectImpl(keys);
	ListCell *cell;

	if (!order_is_plain(keys) || keys->hasWindowFuncs || keys->sortClause != NIL)
		return makeBoolConst(false, false);
	foreach (cell, keys->rtable)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_FUNCTION)
			return makeBoolConst(false, false);
	rest->limitOffset = expr_int8(MAX_FEW_KEYS);
	rest->limitOption = LIMIT_OPTION_COUNT;
	return (Node *) make_notclause((Expr *) joins_sublink(EXISTS_SUBLINK, rest));
}

/*
 * Returns two conditions: `column = ANY (ARRAY(subquery))`, which follows from `link`, and
 * has_few_rows() for the subquery. Returns NIL if `link` has no suitable form.
 */
static List *
key_conditions(const QueryLevel *level, SubLink *link)
{
	Comparison found;
	Query *keys = link->subLinkType == ANY_SUBLINK      ? keys_of_in(link, &found)
				  : link->subLinkType == EXISTS_SUBLINK ? keys_of_exists(link, &found)
														: NULL;
	ScalarArrayOpExpr *any;
	Node *array;
	Oid type;

	if (keys == NULL || contain_vars_of_level((Node *) keys, 1) ||
		expr_is_volatile((Node *) link) || !subqueries_can_be_copied(level, (Node *) link))
		return NIL;
	type = get_array_type(exprType(found.value));
	if (!OidIsValid(type) || !OidIsValid(get_array_type(exprType(
								 (Node *) linitial_node(TargetEntry, keys->targetList)->expr))))
		return NIL;
	array = joins_sublink(ARRAY_SUBLINK, keys);
	array = coerce_to_target_type(NULL, array, exprType(array), type, -1, COERCION_IMPLICIT,
								  COERCE_IMPLICIT_CAST, -1);
	if (array == NULL)
		return NIL;
	any = makeNode(ScalarArrayOpExpr);
	any->opno = found.opno;
	any->opfuncid = get_opcode(found.opno);
	any->useOr = true;
	any->inputcollid = found.collation;
	any->args = list_make2(copyObjectImpl(found.column), array);
	any->location = -1;
	return list_make2(any, has_few_rows(keys));
}

/* Returns the subquery (SELECT true). */
static Node *
select_true(void)
{
	Query *query = makeNode(Query);

	query->commandType = CMD_SELECT;
	query->canSetTag = true;
	query->jointree = makeFromExpr(NIL, NULL);
	query->targetList = list_make1(
		makeTargetEntry((Expr *) makeBoolConst(true, false), 1, pstrdup("reached"), false));
	return joins_sublink(EXPR_SUBLINK, query);
}

/* Appends the last arm to an OR that has array conditions, if it needs one. */
static void
add_last_arm(BoolExpr *either, bool is_guarded)
{
	List *policies = NIL;
	NullTest *last;
	ListCell *cell;

	foreach (cell, either->args)
		is_guarded |= lnext(either->args, cell) != NULL && contain_vars_of_level(lfirst(cell), 0);
	(void) filtered_find_policies((Node *) either, &policies);
	if (!is_guarded || policies == NIL)
		return;
	last = makeNode(NullTest);
	last->arg = (Expr *) select_true();
	last->nulltesttype = IS_NULL;
	last->location = MARK_LAST_ARM;
	either->args = lappend(either->args, last);
}

/*
 * Returns a policy with array conditions for its subqueries, which may be below AND and OR.
 * `is_guarded` says that other conditions may decide whether `policy` is evaluated.
 */
static Node *
with_keys(const QueryLevel *level, Node *policy, bool is_guarded)
{
	List *keys = IsA(policy, SubLink) ? key_conditions(level, (SubLink *) policy) : NIL;
	ListCell *cell;

	foreach (cell, is_andclause(policy) || is_orclause(policy) ? ((BoolExpr *) policy)->args : NIL)
		lfirst(cell) = with_keys(level, lfirst(cell), is_andclause(policy));
	if (is_orclause(policy))
		add_last_arm((BoolExpr *) policy, is_guarded);
	if (keys == NIL)
		return policy;
	if (is_guarded)
	{
		policy = (Node *) make_andclause(list_make2(select_true(), policy));
		llast(keys) = makeBoolConst(false, false);
	}
	return expr_with_unreached(policy, keys);
}

/* Returns true if a query, or one that has it in FROM, has a distance with an index of `table`. */
static bool
is_searched(const QueryLevel *level, Index table)
{
	ListCell *cell;

	if (rewrite_has_index(level, table, (Node *) level->query->targetList))
		return true;
	foreach (cell, level->outer != NULL ? level->outer->query->rtable : NIL)
		if (lfirst_node(RangeTblEntry, cell)->subquery == level->query)
			return is_searched(level->outer, foreach_current_index(cell) + 1);
	return false;
}

/* The context of rewrite_tables(). */
typedef struct Walk
{
	const QueryLevel *outer; /* the query that contains the node */
	bool *is_changed;        /* set if a policy may have changed */
} Walk;

/* Tree walker for rewrite_policies(). */
static bool
rewrite_tables(Node *node, void *context)
{
	const Walk *walk = context;
	QueryLevel level = {(Query *) node, walk->outer};
	Walk inner = {&level, walk->is_changed};
	ListCell *table;
	ListCell *cell;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, rewrite_tables, context);
	(void) query_tree_walker(level.query, rewrite_tables, &inner, 0);
	foreach (table, level.query->rtable)
	{
		List *policies = lfirst_node(RangeTblEntry, table)->securityQuals;

		if (checkExprHasSubLink((Node *) policies) &&
			is_searched(&level, foreach_current_index(table) + 1))
		{
			*walk->is_changed = true;
			foreach (cell, policies)
				lfirst(cell) = with_keys(&level, lfirst(cell), list_length(policies) > 1);
		}
	}
	return false;
}

bool
rewrite_policies(Query *parse)
{
	bool is_changed = false;
	Walk walk = {NULL, &is_changed};

	(void) rewrite_tables((Node *) parse, &walk);
	return is_changed;
}
