/*
 * policies.c: the conditions of row-level security policies, and the keys that they fix.
 */
#include "postgres.h"

#include "access/transam.h"
#include "index/column/element.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/appendinfo.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "planner/policies.h"
#include "query/expression.h"
#include "utils/lsyscache.h"

static Node *
is_true(Node *condition)
{
	BooleanTest *test = makeNode(BooleanTest);

	test->arg = (Expr *) condition;
	test->booltesttype = IS_TRUE;
	test->location = -1;
	return (Node *) test;
}

List *
policies_of_table(PlannerInfo *root, Index table)
{
	AppendRelInfo *link = root->append_rel_array != NULL ? root->append_rel_array[table] : NULL;
	List *conditions = NIL;
	ListCell *cell;

	if (root->qual_security_level == 0)
		return NIL;
	if (link != NULL)
		conditions = (List *) adjust_appendrel_attrs(
			root, (Node *) policies_of_table(root, link->parent_relid), 1, &link);
	foreach (cell, root->simple_rte_array[table]->securityQuals)
	{
		bool is_first = conditions == NIL;
		ListCell *each;

		/* the rule of restriction_is_securely_promotable() */
		foreach (each, lfirst(cell))
			conditions = lappend(conditions, is_first || !contain_leaked_vars(lfirst(each))
												 ? lfirst(each)
												 : is_true(lfirst(each)));
	}
	return conditions;
}

static Node *
without_relabeling(Node *expr)
{
	while (IsA(expr, RelabelType))
		expr = (Node *) ((RelabelType *) expr)->arg;
	return expr;
}

/* An IsColumn callback. */
static bool
is_key(Node *expr, void *key)
{
	return equal(without_relabeling(expr), without_relabeling(key));
}

/* Returns true if an equality has the same results with an index's collation as with its own. */
static bool
suits_collation(const Comparison *equality, Oid collation)
{
	return !OidIsValid(collation) || equality->collation == collation ||
		   (equality->opno < FirstUnpinnedObjectId && OidIsValid(equality->collation) &&
			get_collation_isdeterministic(equality->collation) &&
			get_collation_isdeterministic(collation));
}

bool
policy_fixes_key(Node *condition, Node *key, Oid family, Oid collation, Comparison *found)
{
	*found = (Comparison){0};
	if (IsA(condition, NullTest))
		return ((NullTest *) condition)->nulltesttype == IS_NULL &&
			   is_key((Node *) ((NullTest *) condition)->arg, key);
	return comparison_find(condition, is_key, key, found) && !found->needs_all &&
		   !contain_vars_of_level(found->value, 0) && !expr_is_volatile(found->value) &&
		   get_op_opfamily_strategy(found->opno, family) == HNSWC_EQUAL_STRATEGY &&
		   suits_collation(found, collation);
}

bool
policy_fixes_column(Node *condition, const IndexOptInfo *index, int column, Comparison *found)
{
	return policy_fixes_key(condition,
							(Node *) list_nth_node(TargetEntry, index->indextlist, column)->expr,
							index->opfamily[column], index->indexcollations[column], found);
}
