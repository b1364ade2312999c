/*
 * order.h: what a query reads and sorts, before it is planned.
 */
#ifndef HNSWC_ORDER_H
#define HNSWC_ORDER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Returns true if nothing except window functions and sorting happens between the rows that a query
 * reads and its LIMIT: no grouping, DISTINCT, set operation, row lock or set-returning function.
 */
extern bool order_is_plain(const Query *query);

/* Returns the number of the only table of a query's FROM, or 0 if FROM is anything else. */
extern Index order_only_table(const Query *query);

/*
 * Returns true if a query, or a subquery in it, uses a row of one of its tables as a single value.
 * A rewrite cannot replace such a reference: ROW(...) has neither the type nor the column names.
 */
extern bool order_uses_whole_row(Query *query, Index table);

/*
 * Returns the conditions that are joined by AND in a condition, at any depth. Returns NIL for NULL.
 */
extern List *order_conjuncts(Node *condition);

/*
 * Returns the first expression of ORDER BY of a query with a LIMIT. Returns NULL if the query is
 * not plain, if it has window functions, and if the expression is not sorted by its type's default
 * operators.
 */
extern Node *order_first_key(const Query *query);

/*
 * Returns true if a query has too many nested levels of ORDER BY with a LIMIT to be rewritten.
 * Rewrites copy subqueries or plan them in advance, so their work grows exponentially with these.
 */
extern bool order_is_too_deep(Query *query);

/*
 * Replaces the first expression of ORDER BY, keeping the direction. order_first_key(query) must not
 * be NULL. The old expression stays in the target list if the query returns it.
 */
extern void order_replace_key(Query *query, Node *expr);

/*
 * Returns the entry of the query's target list that computes an expression. Adds a hidden one if
 * there is none.
 */
extern TargetEntry *order_target_entry(Query *query, Node *expr);
/*
 * Returns LIMIT + OFFSET of a query that has a LIMIT. A null LIMIT means all rows, and a null
 * OFFSET means none. For a negative number, the query itself raises the error.
 */
extern Node *order_limit_with_offset(const Query *query);
/* Returns true if a query only selects columns and rows from one table. */
extern bool order_is_selection(const Query *query);

#endif /* HNSWC_ORDER_H */
