/*
 * expression.h: properties of expressions that the planner and running scans need.
 */
#ifndef HNSWC_EXPRESSION_H
#define HNSWC_EXPRESSION_H

#include "postgres.h"

#include "nodes/primnodes.h"

/*
 * Returns true if an expression or a Query calls a volatile function. Unlike
 * contain_volatile_functions(), it also sees default arguments, which only the planner adds.
 */
extern bool expr_is_volatile(Node *expr);
/*
 * Returns true if an expression has the same value for all rows of a scan and can be evaluated at
 * any time: it has no columns of its own query level, volatile functions or subqueries.
 */
extern bool expr_is_fixed(Node *expr);
/* Returns true if an expression has no columns (even outer), volatile functions or subqueries. */
extern bool expr_is_constant(Node *expr);
/*
 * Returns true if an expression has a parameter of this kind: PARAM_EXTERN for those of the
 * statement, such as $1; PARAM_EXEC for results of subqueries and columns of outer queries.
 */
extern bool expr_has_param(Node *expr, ParamKind kind);
/*
 * Returns true if planning and evaluating an expression runs only immutable functions of PostgreSQL
 * and of C libraries, which only a superuser can install. Everything else is user code, and may run
 * only where PostgreSQL would run it (see README). Returns true for NULL.
 *
 * Pass the tree that is stored in the catalog: element_expression(), definition_predicate(). In the
 * trees of the planner and the relation cache, SQL functions have been inlined under a search_path
 * that the session's user chose.
 */
extern bool expr_is_built_in(Node *stored);
/*
 * Returns true unless evaluating an expression is known to raise no error. An expression is safe if
 * it has only columns, constants, parameters and leakproof functions. `results` has the IDs of
 * PARAM_EXEC parameters that count as unsafe, because their first use may run a subquery (an
 * InitPlan).
 */
extern bool expr_may_fail(Node *expr, const Bitmapset *results);
/*
 * Returns true if an expression has a window function that depends on later rows, such as ntile().
 */
extern bool expr_has_forward_window_function(Node *expr);
/*
 * Returns the constant of a literal, also if the parser has cast it to a wider type. Returns NULL
 * for null and for other expressions. Evaluates nothing.
 */
extern const Const *expr_literal_number(const Node *expr);
/*
 * Returns the btree operator family that ORDER BY uses by default for an expression's type, or
 * InvalidOid if the type has none.
 */
extern Oid expr_default_order(Node *expr);
/* Returns true if `sortop` is the operator that ORDER BY expr DESC uses. */
extern bool expr_sorts_descending(Node *expr, Oid sortop);
/*
 * Returns the function that an expression calls, and its arguments in *args. Returns InvalidOid for
 * other expressions.
 */
extern Oid expr_function(Node *expr, List **args);
/* Returns an expression without outer casts that do not change its value, as varchar to text. */
extern Node *expr_without_relabeling(const void *expr);
/* Returns a constant of type int8. */
extern Node *expr_int8(int64 value);
/* Builds `condition IS TRUE`, or another such test. */
extern Node *expr_boolean_test(Node *condition, BoolTestType type);
/*
 * Builds the int8 expression greatest(value, limit) or least(value, limit). As usual in SQL, it
 * yields `limit` if `value` is null.
 */
extern Node *expr_minmax(MinMaxOp op, Node *value, int64 limit);

/* Returns the expression `a + b`, or `+ b` if a is NULL. */
extern Node *expr_plus(Node *a, Node *b);

/* Returns the int8 expression `a - b`. */
extern Node *expr_minus(Node *a, Node *b);

/*
 * Returns a coalesce() that means `condition IS TRUE`. Its further arguments are the conditions in
 * `unreached`, which are planned with it but never evaluated.
 */
extern Node *expr_with_unreached(Node *condition, List *unreached);
/* Returns the condition in a result of expr_with_unreached(), and NULL for any other expression. */
extern Node *expr_reached_part(const Node *expr);

#endif /* HNSWC_EXPRESSION_H */
