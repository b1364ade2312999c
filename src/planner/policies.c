/*
 * policies.c: the conditions of row-level security policies, and the keys that they fix.
 */
#include "postgres.h"

#include "index/column/element.h"
#include "optimizer/appendinfo.h"
#include "optimizer/optimizer.h"
#include "planner/policies.h"
#include "query/expression.h"
#include "utils/lsyscache.h"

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
		conditions = list_concat(conditions, lfirst(cell));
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

bool
policy_fixes_key(Node *condition, Node *key, Oid family, Comparison *found)
{
	*found = (Comparison){0};
	if (IsA(condition, NullTest))
		return ((NullTest *) condition)->nulltesttype == IS_NULL &&
			   is_key((Node *) ((NullTest *) condition)->arg, key);
	return comparison_find(condition, is_key, key, found) && !found->needs_all &&
		   !contain_vars_of_level(found->value, 0) && !expr_is_volatile(found->value) &&
		   get_op_opfamily_strategy(found->opno, family) == HNSWC_EQUAL_STRATEGY;
}
