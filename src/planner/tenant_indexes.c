/*
 * tenant_indexes.c: keeps a user's searches in the indexes that isolate the user's tenant.
 *
 * A search reads hidden rows near the query vector, and its time and buffer counts reveal them. An
 * index whose key columns are fixed by the row-level security policies reads only rows with the
 * permitted keys. That does not help if the user can get another index, for example by changing the
 * planner's costs. So the other indexes for the same distance are taken from the planner's list
 * before any path is made.
 *
 * The decision depends only on the policies in the query. PostgreSQL applies them again, and plans
 * anew, if a prepared statement runs with another role.
 */
#include "postgres.h"

#include "am/am.h"
#include "index/column/catalog.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/appendinfo.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "planner/planner.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "utils/lsyscache.h"

/* A column of an index, counted from 0. */
typedef struct IndexColumn
{
	IndexOptInfo *index;
	int column;
} IndexColumn;

/* Returns the conditions of the policies for a table. A partition has those of its parents. */
static List *
policy_conditions(PlannerInfo *root, Index table)
{
	AppendRelInfo *link = root->append_rel_array != NULL ? root->append_rel_array[table] : NULL;
	List *conditions = NIL;
	ListCell *cell;

	if (link != NULL)
		conditions = (List *) adjust_appendrel_attrs(
			root, (Node *) policy_conditions(root, link->parent_relid), 1, &link);
	foreach (cell, root->simple_rte_array[table]->securityQuals)
		conditions = list_concat(conditions, lfirst(cell));
	return conditions;
}

static bool
is_index_column(Node *expr, void *arg)
{
	const IndexColumn *key = arg;

	return match_index_to_operand(expr, key->column, key->index);
}

/* Returns true if a condition is one by which a scan selects the values of a key column. */
static bool
fixes_key(Node *condition, IndexColumn key)
{
	Comparison found;

	if (IsA(condition, NullTest))
		return ((NullTest *) condition)->nulltesttype == IS_NULL &&
			   is_index_column((Node *) ((NullTest *) condition)->arg, &key);
	return comparison_find(condition, is_index_column, &key, &found) && !found.needs_all &&
		   !contain_var_clause(found.value) && !contain_volatile_functions(found.value) &&
		   op_in_opfamily(found.opno, key.index->opfamily[key.column]);
}

/* Returns true if an index has key columns, and `policies` fix all of them. */
static bool
is_isolating(IndexOptInfo *index, const List *policies)
{
	int nkeys = handler_owns_index(index) ? handler_vector_column(index) : 0;

	for (int i = 0; i < nkeys; i++)
	{
		bool is_fixed = false;
		ListCell *cell;

		foreach (cell, policies)
			is_fixed = is_fixed || fixes_key(lfirst(cell), (IndexColumn){index, i});
		if (!is_fixed)
			return false;
	}
	return nkeys > 0;
}

static Node *
column_expr(const IndexOptInfo *index, int column)
{
	return (Node *) list_nth_node(TargetEntry, index->indextlist, column)->expr;
}

/* Returns the column that an index can order by the distance of `keyed`, or -1 if there is none. */
static int
column_with_distance(IndexOptInfo *index, const IndexOptInfo *keyed)
{
	int vector = handler_vector_column(keyed);
	Oid distance = catalog_distance(keyed->opfamily[vector], keyed->opcintype[vector]);

	for (int i = 0; i < index->nkeycolumns; i++)
		if (match_index_to_operand(column_expr(keyed, vector), i, index) &&
			OidIsValid(get_op_opfamily_sortfamily(distance, index->opfamily[i])))
			return i;
	return -1;
}

/* Returns true if `index` has the distance of `keyed`, but not all its key columns. */
static bool
lacks_keys(IndexOptInfo *index, const IndexOptInfo *keyed)
{
	int nkeys = column_with_distance(index, keyed);

	for (int key = 0; nkeys >= 0 && key < handler_vector_column(keyed); key++)
	{
		bool has_key = false;

		for (int i = 0; i < nkeys; i++)
			has_key = has_key || match_index_to_operand(column_expr(keyed, key), i, index);
		if (!has_key)
			return true;
	}
	return false;
}

void
tenant_indexes_restrict(PlannerInfo *root, RelOptInfo *rel)
{
	List *policies = root->qual_security_level > 0 && list_length(rel->indexlist) > 1
						 ? policy_conditions(root, rel->relid)
						 : NIL;
	List *forbidden = NIL;
	ListCell *keyed;
	ListCell *other;

	foreach (keyed, policies != NIL ? rel->indexlist : NIL)
		foreach (other, is_isolating(lfirst(keyed), policies) ? rel->indexlist : NIL)
			/* if two isolating indexes each lack a key of the other, neither is safer */
			if (lacks_keys(lfirst(other), lfirst(keyed)) &&
				!(is_isolating(lfirst(other), policies) &&
				  lacks_keys(lfirst(keyed), lfirst(other))))
				forbidden = lappend(forbidden, lfirst(other));
	if (forbidden != NIL)
		rel->indexlist = list_difference_ptr(rel->indexlist, forbidden);
}
