/*
 * rewrite.h: rewrites queries to equivalent ones for which the planner can use an index.
 *
 *	rewrite.c          applies the rewrites; removes rounding from ORDER BY
 *	rewrite_function.c searches in SQL functions
 *	rewrite_union.c    searches of a UNION ALL
 *	rewrite_window.c   window functions that number rows by distance
 *	rewrite_one_row.c  distances from a value in a table of one row
 *	rewrite_input.c    distances from the result of a function in FROM, or of a query without FROM
 *	rewrite_policy.c   policies with an access list
 *	one_row.[ch]       finds tables of one row, for rewrite_one_row.c and rewrite_input.c
 *	rewrite_join.c     finds join conditions and builds subqueries
 *	rewrite_cte.c      finds WITH queries and subqueries, and tells whether they are correlated
 *	rewrite_index.c    whether a table has an index that a rewritten query can use
 */
#ifndef HNSWC_REWRITE_H
#define HNSWC_REWRITE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/pathnodes.h"
#include "nodes/primnodes.h"

/* A query with a link to its enclosing query, for resolving references to outer WITH queries. */
typedef struct QueryLevel
{
	Query *query;
	const struct QueryLevel *outer; /* NULL for the top-level query */
} QueryLevel;

/* Properties of a rewritten statement that restrict its plan. */
typedef struct RewriteResult
{
	/* an added scalar subquery may raise an error, so it must run only if its value is needed */
	bool needs_lazy_subqueries;
} RewriteResult;

/* rewrite.c */

/*
 * Rewrites a query and all queries inside it, in place and before planning, to equivalent forms in
 * which a vector index can provide the order by distance. `knows_params` is true for a custom plan,
 * in which the planner replaces the statement's parameters by their values.
 */
extern RewriteResult rewrite_queries(Query *parse, bool knows_params);

/* rewrite_cte.c */

/* Returns a query's WITH query by name, or NULL. */
extern CommonTableExpr *cte_named(const Query *query, const char *name);
/* Returns the WITH query that an entry of a query's FROM refers to, or NULL for other entries. */
extern CommonTableExpr *cte_of(const QueryLevel *level, const RangeTblEntry *rte);
/*
 * Returns true if PostgreSQL runs a WITH query only once, and computes all its columns. Returns
 * false for NULL. The rules are those of SS_process_ctes(), except for a NOT MATERIALIZED query
 * that has several references and reads an outer recursive query. The result is then false, which
 * can only prevent a rewrite.
 */
extern bool cte_is_materialized(const CommonTableExpr *cte);
/*
 * Sets *inner to the query that the FROM entry `rte` reads. Returns true if that is a subquery, or
 * a non-recursive WITH query with no other reference, so that changing it affects only `rte`.
 */
extern bool subquery_of(const QueryLevel *level, const RangeTblEntry *rte, QueryLevel *inner);
/*
 * Returns true if level->query, or a WITH query in its FROM, refers to columns of an outer query,
 * or if a subquery refers to columns of level->query. Row-level security policies are ignored.
 */
extern bool subquery_is_correlated(const QueryLevel *level);
/*
 * Returns true unless a subquery in `expr`, an expression of level->query, reads a sample or a
 * foreign table, or locks rows. Its copy might then return other rows. The caller checks for
 * volatile functions. planner/repeatable.c has these rules for subqueries that have been planned.
 */
extern bool subqueries_can_be_copied(const QueryLevel *level, Node *expr);

/* rewrite_index.c */

/*
 * Returns true if `expr` contains a distance on a column that has a matching vector index, or that
 * belongs to a foreign table, whose server may have one. Only columns of range table entry `table`
 * of level->query count; 0 means any entry. Takes and releases AccessShareLock on tables and
 * indexes.
 */
extern bool rewrite_has_index(const QueryLevel *level, Index table, Node *expr);
/*
 * Returns true if a query or one of its subqueries returns or sorts by a distance on a column that
 * has a matching vector index or belongs to a foreign table. With `only_foreign`, only foreign
 * tables count.
 */
extern bool rewrite_has_search(Query *query, bool only_foreign);

/* rewrite_function.c */

/*
 * Inlines the SQL functions in FROM whose bodies return or sort by a vector distance, so that the
 * other query rewrites can see them. Changes `parse` in place. Returns NULL if nothing was inlined.
 * Otherwise the caller has to add the result's invalItems and dependsOnRole to the plan, so that a
 * cached plan is invalidated if a function or the role changes.
 */
extern PlannerGlobal *rewrite_inline_functions(Query *parse);

/* rewrite_window.c */

/*
 * Replaces ORDER BY rank LIMIT k by ORDER BY distance, rank LIMIT k, if `rank` is row_number(),
 * rank() or dense_rank() OVER (ORDER BY distance). A vector index can then provide the order.
 */
extern void rewrite_order_by_window(const QueryLevel *level);
/*
 * If the query has WHERE rank <= k, and `rank` is row_number() or rank() OVER (ORDER BY distance)
 * in a subquery, adds ORDER BY distance LIMIT k to the subquery, so that it can use a vector index.
 */
extern void rewrite_limit_windows(const QueryLevel *level);

/*
 * rewrite_limit_union() and rewrite_one_row_table() require a query with a LIMIT whose first sort
 * key (order_first_key()) contains a distance.
 */

/* rewrite_union.c */

/*
 * If a query selects the nearest rows of a UNION ALL, copies its WHERE, ORDER BY and LIMIT into the
 * branches that have a WHERE of their own, so that each can use a vector index. PostgreSQL merges
 * ordered index scans only for branches without a WHERE.
 */
extern void rewrite_limit_union(const QueryLevel *level);

/* rewrite_one_row.c */

/*
 * If the query vector in ORDER BY, or a threshold of the distance, is a column of a joined table
 * with at most one row, replaces that column by a scalar subquery, which an index scan can use.
 * Returns true if it has changed the query.
 */
extern bool rewrite_one_row_table(const QueryLevel *level, bool knows_params,
								  RewriteResult *result);

/* rewrite_input.c */

/*
 * Does the same as rewrite_one_row_table() for any query with a LIMIT, including those with other
 * joins, window functions or groups, but only if the table is a non-volatile scalar function or a
 * query without FROM.
 */
extern void rewrite_inputs(const QueryLevel *level, bool knows_params);

/* rewrite_policy.c */

/*
 * Adds conditions of the form column = ANY (array) to the row-level security policies of searched
 * tables, for their subqueries with IN and EXISTS. The policies pass the same rows as before.
 * Returns false if there are no such subqueries.
 */
extern bool rewrite_policies(Query *parse);

/* rewrite_join.c */

/* A query's inner-joined tables and their conditions, collected for rewriting the query. */
typedef struct Joins
{
	/*
	 * Range table indexes of the tables that are neither on the nullable side of an outer join nor
	 * inside a join with an alias.
	 */
	Bitmapset *inner;
	bool has_others; /* FROM also has tables that are not in `inner` */
	List *places;    /* addresses of WHERE and of the ON clauses of inner joins, as Node ** */
} Joins;

/* Collects the tables and conditions of a query's join tree in *joins. Does not change `query`. */
extern void joins_find(const Query *query, Joins *joins);
/* Returns the conditions of WHERE and of the inner joins. All rows of the query pass them. */
extern List *joins_conditions(const Joins *joins);
/*
 * Returns the non-volatile conditions of WHERE and of inner joins that refer to `table`, and to no
 * other tables except those in `given`. Tables are identified by their range table indexes.
 */
extern List *joins_conditions_on(const Joins *joins, Index table, const Bitmapset *given);
/* Returns the conditions that limit a distance, and have columns of more than one table. */
extern List *joins_thresholds(const Joins *joins);
/*
 * Returns the query SELECT expr FROM table WHERE conditions, for use as a subquery of `outer`.
 * `table` is an index into outer's range table. That entry must not be a subquery or have row-level
 * security.
 */
extern Query *joins_table_query(const Query *outer, Index table, const Node *expr,
								const List *conditions);
/* Returns an EXISTS, ARRAY or scalar subquery expression. The caller sets Query.hasSubLinks. */
extern Node *joins_sublink(SubLinkType type, Query *query);

#endif /* HNSWC_REWRITE_H */
