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
 * pass. A partition has those of its parents.
 */
extern List *policies_of_table(PlannerInfo *root, Index table);

/*
 * Returns true if a scan can select the values of a key column by a condition: =, = ANY or IS NULL,
 * with a value that has no columns and is not volatile. `key` is the column or its expression, and
 * `family` its operator family. Fills *found, whose `value` is NULL for IS NULL.
 */
extern bool policy_fixes_key(Node *condition, Node *key, Oid family, Comparison *found);

#endif /* HNSWC_POLICIES_H */
