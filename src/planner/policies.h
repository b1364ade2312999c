/*
 * policies.h: the conditions of row-level security policies, and the keys that they fix.
 */
#ifndef HNSWC_POLICIES_H
#define HNSWC_POLICIES_H

#include "postgres.h"

#include "nodes/pathnodes.h"
#include "query/key_conditions.h"

/*
 * Returns the simplified conditions of the policies for a table of a query, or NIL if all its rows
 * pass. A partition has those of its parents. A condition that must wait for another policy, and so
 * cannot be an index condition, is returned as `condition IS TRUE`.
 */
extern List *policies_of_table(PlannerInfo *root, Index table);

/* Calls key_is_fixed() for a key column of one of the planner's indexes, counted from 0. */
extern bool policy_fixes_column(Node *condition, const IndexOptInfo *index, int column,
								Comparison *found);

#endif /* HNSWC_POLICIES_H */
