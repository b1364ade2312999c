/*
 * order.h: inspects and edits FROM, ORDER BY and LIMIT of a Query before planning.
 */
#ifndef HNSWC_ORDER_H
#define HNSWC_ORDER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Returns true if a query has a LIMIT other than the constant NULL, which means LIMIT ALL. */
extern bool order_has_limit(const Query *query);

/*
 * Returns true if nothing except window functions and sorting happens between the rows that a query
 * reads and its LIMIT: no grouping, DISTINCT, set operation, row lock or set-returning function.
 */
extern bool order_is_plain(const Query *query);

/* Returns the range table index of the only item in FROM; 0 if FROM is empty or has a join. */
extern Index order_only_table(const Query *query);

/*
 * Returns true if a query, or a subquery in it, has a whole-row reference to the range table entry
 * `table`. A query rewrite cannot replace that reference by ROW(...), which has neither the table's
 * row type nor its column names.
 */
extern bool order_uses_whole_row(Query *query, Index table);

/*
 * Returns the conditions that are joined by AND in a condition, at any depth. Returns NIL for NULL.
 */
extern List *order_conjuncts(Node *condition);

/*
 * Returns the first expression of ORDER BY of a query with a LIMIT. Returns NULL if the query fails
 * order_is_plain() (it has grouping or DISTINCT, for example), if it has window functions, and if
 * the expression is not sorted by its type's default operators.
 */
extern Node *order_first_key(const Query *query);

/*
 * Returns true if a query has too many nested levels of ORDER BY with a LIMIT to be rewritten to
 * use an index. Rewrites copy subqueries or plan them in advance, so their work grows exponentially
 * with the number of levels.
 */
extern bool order_is_too_deep(Query *query);

/*
 * Replaces the first expression of ORDER BY, keeping the direction. order_first_key(query) must not
 * be NULL. The old expression stays in the target list if the query returns it.
 */
extern void order_replace_key(Query *query, Node *expr);

/*
 * Returns the entry of the query's target list that computes an expression. Adds a resjunk entry if
 * there is none.
 */
extern TargetEntry *order_target_entry(Query *query, Node *expr);
/*
 * Returns an expression for LIMIT + OFFSET of a query that has a LIMIT. A null LIMIT means all
 * rows, and a null OFFSET means none. For a negative number, the query itself raises the error.
 */
extern Node *order_limit_with_offset(const Query *query);
/*
 * Returns the OFFSET for a subquery whose LIMIT is order_limit_with_offset(query): OFFSET NULL with
 * a mark, or NULL if `query` has no OFFSET. The mark makes the planner and the scan size the search
 * by the outer LIMIT, so that it finds the same rows for each result page.
 */
extern Node *order_copied_offset(const Query *query);
/* Returns true for the result of order_copied_offset(), in a Query or in a Limit node. */
extern bool order_is_copied_offset(const Node *offset);
/*
 * Returns true if a query is just SELECT ... FROM one item [WHERE ...], without sorting, grouping,
 * LIMIT, WITH or volatile output columns.
 */
extern bool order_is_selection(const Query *query);

#endif /* HNSWC_ORDER_H */
