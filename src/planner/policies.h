/*
 * policies.h: the conditions of row-level security policies, and the keys that they fix.
 */
#ifndef HNSWC_POLICIES_H
#define HNSWC_POLICIES_H

#include "postgres.h"

#include "nodes/pathnodes.h"
#include "query/comparison.h"

/*
 * Returns the simplified conditions of the policies for a table of a query, or NIL if all its rows
 * pass. A partition has those of its parents. A condition that must wait for another policy, and so
 * cannot be an index condition, is returned as `condition IS TRUE`.
 */
extern List *policies_of_table(PlannerInfo *root, Index table);

/*
 * Returns true if a scan selects the values of a key column by a condition: =, = ANY or IS NULL,
 * with a value that has no columns and is not volatile. `key` is the column or its expression, and
 * `family` and `collation` are those of the index. Fills *found, whose `value` is NULL for IS NULL.
 * If found->collation is another one, key_conditions_match() gives the index a copy.
 */
extern bool policy_fixes_key(Node *condition, Node *key, Oid family, Oid collation,
							 Comparison *found);

/* Calls policy_fixes_key() for a key column of one of the planner's indexes, counted from 0. */
extern bool policy_fixes_column(Node *condition, const IndexOptInfo *index, int column,
								Comparison *found);

#endif /* HNSWC_POLICIES_H */
