/*
 * key_conditions.h: the conditions that select values of an index's key column.
 *
 * PostgreSQL passes no OR to an index. So an OR such as tenant = $1 OR tenant IS NULL, a key union,
 * stays in the filter of the index scan, and the scan derives a further scan key from it.
 */
#ifndef HNSWC_KEY_CONDITIONS_H
#define HNSWC_KEY_CONDITIONS_H

#include "postgres.h"

#include "access/skey.h"
#include "nodes/execnodes.h"
#include "query/comparison.h"

/* An OR of conditions that each fix the same key column. */
typedef struct KeyUnion
{
	int column;        /* counted from 0 */
	List *comparisons; /* Comparisons, all with the same operator */
	bool has_null;     /* an arm is IS NULL */
	List *states;      /* for a running scan: the ExprStates of the comparisons' values */
} KeyUnion;

/* Returns a column of an index, counted from 0, as a simplified expression of table 1. */
extern Node *key_expression(Relation index, int column);

/*
 * Returns true if a scan selects the values of a key column by a condition: =, = ANY or IS NULL,
 * with a value that has no columns and is not volatile. `key` is the column or its expression, and
 * `family` and `collation` are those of the index. Fills *found, whose `value` is NULL for IS NULL.
 * If found->collation is another one, key_conditions_match() gives the index a copy.
 */
extern bool key_is_fixed(Node *condition, Node *key, Oid family, Oid collation, Comparison *found);

/* Returns the key union that a condition on the table with this number is, or NULL. */
extern KeyUnion *key_union_find(Node *condition, Relation index, Index table);
/* Returns the KeyUnions in the filter of an index scan's plan node, which may be NULL. */
extern List *key_unions_open(PlanState *node, Relation index);
/*
 * Evaluates the values of a running scan's key union, in the current context. The scan key has
 * SK_SEARCHARRAY, and also SK_SEARCHNULL if the null key is selected besides the array's values.
 */
extern ScanKeyData key_union_evaluate(const KeyUnion *keys, PlanState *node);

#endif /* HNSWC_KEY_CONDITIONS_H */
