/*
 * term_access.c: decides which inverted indexes a user under row-level security may read.
 *
 * The decision depends on the query's policies and on the index option reveal_counts. A cached plan
 * stays safe, because PostgreSQL replans a prepared statement when the role changes.
 */
#include "postgres.h"

#include "am/am.h"
#include "catalog/pg_type.h"
#include "index/column/definition.h"
#include "index/column/element.h"
#include "index/column/ordered_key.h"
#include "index/version.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/restrictinfo.h"
#include "planner/policies.h"
#include "planner/term_access.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"

/* Returns true if rows with different values of the key columns share no postings. */
static bool
separates_keys(Relation index)
{
	return version_is_supported(index) && ordered_key_separates(index, state_get(index)->version);
}

/* Returns the key column that a condition on table 1 fixes, or NULL. */
static FixedKey *
find_fixed_key(Relation index, Node *condition)
{
	FixedKey *fixed = palloc0(sizeof(FixedKey));

	for (; fixed->column < element_column(index); fixed->column++)
		if (key_is_fixed(condition, key_expression(index, fixed->column),
						 index->rd_opfamily[fixed->column], index->rd_indcollation[fixed->column],
						 &fixed->comparison))
			return fixed;
	return NULL;
}

/* Returns true if one of some indexes has the option reveal_counts for all rows of `index`. */
static bool
is_revealed_by(Relation index, const List *others)
{
	ListCell *cell;

	foreach (cell, others)
	{
		Relation other = lfirst(cell);

		if (options_of(other)->reveal_counts &&
			definition_predicate(RelationGetRelid(other)) == NIL &&
			equal(element_expression(other), element_expression(index)))
			return true;
	}
	return false;
}

TermAccess
term_access_of(Relation index, const List *others, const List *policies, List **keys)
{
	bool reveals = options_of(index)->reveal_counts;
	bool hides_more = false; /* than the rows with other keys */
	Bitmapset *columns = NULL;
	ListCell *cell;

	*keys = NIL;
	if (policies == NIL)
		return TERM_ACCESS_ALL;
	foreach (cell, policies)
	{
		FixedKey *key = find_fixed_key(index, lfirst(cell));

		hides_more = hides_more || key == NULL;
		if (key == NULL)
			continue;
		columns = bms_add_member(columns, key->column);
		*keys = lappend(*keys, key);
	}
	if (*keys != NIL && bms_num_members(columns) == element_column(index) &&
		((!hides_more && separates_keys(index)) || reveals || is_revealed_by(index, others)))
		return TERM_ACCESS_KEYS;
	*keys = NIL;
	return reveals ? TERM_ACCESS_ALL : TERM_ACCESS_NONE;
}

/* Returns a copy of a table's conditions in which the table has the number 1. */
static Node *
for_table_1(const void *conditions, const RelOptInfo *rel)
{
	Node *copy = copyObjectImpl(conditions);

	ChangeVarNodes(copy, (int) rel->relid, 1, 0);
	return copy;
}

void
term_access_restrict(PlannerInfo *root, RelOptInfo *rel)
{
	List *policies = rel->indexlist != NIL ? policies_of_table(root, rel->relid) : NIL;
	List *infos = NIL;
	List *indexes = NIL;
	List *keys;
	ListCell *info;
	ListCell *index;

	foreach (info, policies != NIL ? rel->indexlist : NIL)
		if (handler_owns_index(lfirst(info)) && handler_kind(lfirst(info))->stores_terms)
		{
			Oid oid = lfirst_node(IndexOptInfo, info)->indexoid;

			infos = lappend(infos, lfirst(info));
			indexes = lappend(indexes, index_open(oid, NoLock));
			/* ALTER INDEX invalidates only plans that depend on the index itself */
			root->glob->relationOids = lappend_oid(root->glob->relationOids, oid);
		}
	if (indexes == NIL)
		return;
	policies = (List *) for_table_1(policies, rel);
	forboth(info, infos, index, indexes)
	{
		if (term_access_of(lfirst(index), indexes, policies, &keys) == TERM_ACCESS_NONE)
			rel->indexlist = list_delete_ptr(rel->indexlist, lfirst(info));
	}
	foreach (index, indexes)
		index_close(lfirst(index), NoLock);
}

bool
term_access_allows(PlannerInfo *root, const IndexOptInfo *info, const List *clauses)
{
	List *used = NIL;
	bool is_allowed = true;
	Relation index;
	ListCell *cell;

	if (root->qual_security_level == 0 || handler_vector_column(info) == 0)
		return true;
	foreach (cell, clauses)
		used = lappend(used, lfirst_node(IndexClause, cell)->rinfo->clause);
	index = index_open(info->indexoid, NoLock);
	foreach (cell, info->indrestrictinfo)
	{
		RestrictInfo *condition = lfirst(cell);

		if (!options_of(index)->reveal_counts &&
			condition->security_level < root->qual_security_level &&
			restriction_is_securely_promotable(condition, info->rel) &&
			!list_member(used, condition->clause) &&
			find_fixed_key(index, for_table_1(condition->clause, info->rel)) != NULL)
			is_allowed = false;
	}
	index_close(index, NoLock);
	return is_allowed;
}
