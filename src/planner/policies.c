/*
 * policies.c: the conditions of row-level security policies, and the keys that they fix.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/appendinfo.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "planner/policies.h"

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

bool
policy_fixes_column(Node *condition, const IndexOptInfo *index, int column, Comparison *found)
{
	return key_is_fixed(condition,
						(Node *) list_nth_node(TargetEntry, index->indextlist, column)->expr,
						index->opfamily[column], index->indexcollations[column], found);
}
