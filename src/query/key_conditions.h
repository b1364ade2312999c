/*
 * key_conditions.h: the conditions by which a scan selects the values of a column of its index.
 *
 * PostgreSQL passes no OR to an index, and under row-level security no @@. So such conditions stay
 * in the filter of the index scan, and the scan derives further scan keys from them.
 */
#ifndef HNSWC_KEY_CONDITIONS_H
#define HNSWC_KEY_CONDITIONS_H

#include "postgres.h"

#include "access/skey.h"
#include "nodes/execnodes.h"
#include "query/comparison.h"

/* An OR of conditions that each fix the same key column (a key union), or words @@ query. */
typedef struct FilterKey
{
	int column;        /* counted from 0 */
	List *comparisons; /* Comparisons, all with the same operator */
	bool has_null;     /* an arm is IS NULL */
	List *states;      /* for a running scan: the ExprStates of the comparisons' values */
} FilterKey;

/* Returns a column of an index, counted from 0, as a simplified expression of table 1. */
extern Node *key_expression(Relation index, int column);

/*
 * Returns true if a scan selects the values of a key column by a condition: =, = ANY or IS NULL,
 * with a value that has no columns and is not volatile. `key` is the column or its expression, and
 * `family` and `collation` are those of the index. Fills *found, whose `value` is NULL for IS NULL.
 * If found->collation is another one, key_conditions_match() gives the index a copy.
 */
extern bool key_is_fixed(Node *condition, Node *key, Oid family, Oid collation, Comparison *found);

/* Returns the FilterKey that a condition on the table with this number is, or NULL. */
extern FilterKey *filter_key_find(Node *condition, Relation index, Index table);
/* Returns the FilterKeys in the filter of an index scan's plan node, which may be NULL. */
extern List *filter_keys_open(PlanState *node, Relation index);
/*
 * Evaluates the values of a running scan's FilterKey, in the current context. For a key union, the
 * scan key has SK_SEARCHARRAY, and also SK_SEARCHNULL if the null key is selected, too.
 */
extern ScanKeyData filter_key_evaluate(const FilterKey *keys, PlanState *node);

#endif /* HNSWC_KEY_CONDITIONS_H */
