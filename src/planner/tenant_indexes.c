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
#include "optimizer/paths.h"
#include "planner/planner.h"
#include "planner/policies.h"
#include "utils/lsyscache.h"

static Node *
column_expr(const IndexOptInfo *index, int column)
{
	return (Node *) list_nth_node(TargetEntry, index->indextlist, column)->expr;
}

static bool
is_fixed(const IndexOptInfo *index, int column, const List *policies)
{
	Comparison found;
	ListCell *cell;

	foreach (cell, policies)
		if (policy_fixes_column(lfirst(cell), index, column, &found))
			return true;
	return false;
}

/*
 * Returns the number of leading key columns by which `policies` confine the scans of an index.
 * Unless the index takes ranges of keys, that is all of them or none.
 */
static int
isolating_keys(const IndexOptInfo *index, const List *policies)
{
	int nkeys = handler_owns_index(index) ? handler_vector_column(index) : 0;
	int nfixed = 0;

	while (nfixed < nkeys && is_fixed(index, nfixed, policies))
		nfixed++;
	return nfixed == nkeys || handler_kind(index)->has_key_ranges ? nfixed : 0;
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

/* Returns true if `index` has the distance of `keyed`, but not all its isolating keys. */
static bool
lacks_keys(IndexOptInfo *index, const IndexOptInfo *keyed, const List *policies)
{
	int nkeys = column_with_distance(index, keyed);

	/* a scan would read the rows of other tenants in a range of an earlier column */
	if (nkeys > 0 && handler_owns_index(index) && handler_kind(index)->has_key_ranges)
		nkeys = isolating_keys(index, policies);
	for (int key = 0; nkeys >= 0 && key < isolating_keys(keyed, policies); key++)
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
	List *policies = list_length(rel->indexlist) > 1 ? policies_of_table(root, rel->relid) : NIL;
	List *forbidden = NIL;
	ListCell *keyed;
	ListCell *other;

	foreach (keyed, policies != NIL ? rel->indexlist : NIL)
		foreach (other, isolating_keys(lfirst(keyed), policies) > 0 ? rel->indexlist : NIL)
			/* if two isolating indexes each lack a key of the other, neither is safer */
			if (lacks_keys(lfirst(other), lfirst(keyed), policies) &&
				!(isolating_keys(lfirst(other), policies) > 0 &&
				  lacks_keys(lfirst(keyed), lfirst(other), policies)))
				forbidden = lappend(forbidden, lfirst(other));
	if (forbidden != NIL)
		rel->indexlist = list_difference_ptr(rel->indexlist, forbidden);
}
