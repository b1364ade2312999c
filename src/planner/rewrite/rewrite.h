/*
 * rewrite.h: rewrites queries to equivalent ones for which the planner can use an index.
 *
 *	rewrite.c          calls the other files; orders by rounded distances
 *	rewrite_function.c searches in SQL functions
 *	rewrite_union.c    searches of a UNION ALL
 *	rewrite_window.c     window functions that number rows by distance
 *	rewrite_one_row.c  distances from a value in a table of one row
 *	rewrite_join.c     for the previous file: joins, and subqueries for their tables
 *	rewrite_cte.c      finds WITH queries and subqueries, and tells whether they are correlated
 *	rewrite_index.c    whether a table has an index that a rewritten query can use
 */
#ifndef HNSWC_REWRITE_H
#define HNSWC_REWRITE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/pathnodes.h"
#include "nodes/primnodes.h"

/* A query and its outer queries. */
typedef struct QueryLevel
{
	Query *query;
	const struct QueryLevel *outer; /* NULL for the outermost */
} QueryLevel;

/* rewrite.c */

/* Rewrites a query that is about to be planned, and all queries inside it. */
extern void rewrite_queries(Query *parse);

/* rewrite_cte.c */

/* Returns a query's WITH query by name, or NULL. */
extern CommonTableExpr *cte_named(const Query *query, const char *name);
/* Returns the WITH query that an entry of a query's FROM refers to, or NULL for other entries. */
extern CommonTableExpr *cte_of(const QueryLevel *level, const RangeTblEntry *rte);
/*
 * Returns true and fills *inner if an entry of FROM is a subquery, or the only use of a WITH query.
 */
extern bool subquery_of(const QueryLevel *level, const RangeTblEntry *rte, QueryLevel *inner);
/*
 * Returns true if a query or one of the WITH queries in its FROM uses columns of outer queries, or
 * if its subqueries use its own columns. Row-level security policies do not count.
 */
extern bool subquery_is_correlated(const QueryLevel *level);

/* rewrite_index.c */

/*
 * Returns true if an index or another server can search a table of a query by a distance in `expr`.
 * If `table` is 0, any of its tables counts. Locks indexes and child tables for a moment.
 */
extern bool rewrite_has_index(const QueryLevel *level, Index table, Node *expr);
/*
 * Returns true if a query, or one inside it, returns or sorts by a distance with an index. With
 * `only_foreign`, indexes do not count.
 */
extern bool rewrite_has_search(Query *query, bool only_foreign);

/* rewrite_function.c */

/*
 * Replaces calls of SQL functions in FROM by their queries, if these have a search. Returns what
 * the plan then depends on, in invalItems and dependsOnRole; NULL if nothing was replaced.
 */
extern PlannerGlobal *rewrite_inline_functions(Query *parse);

/* rewrite_window.c */

/*
 * Replaces ORDER BY rank by an order by the distance and then the rank, if `rank` numbers the rows
 * by their distance.
 */
extern void rewrite_order_by_window(const QueryLevel *level);
/* For WHERE rank <= k, adds a LIMIT to the subquery that numbers its rows by their distance. */
extern void rewrite_limit_windows(const QueryLevel *level);

/* The following functions expect that order_first_key() finds a distance. */

/* rewrite_union.c */

/* If a query searches a UNION ALL, gives its ORDER BY and LIMIT to the queries of the UNION ALL. */
extern void rewrite_limit_union(const QueryLevel *level);

/* rewrite_one_row.c */

/*
 * If a query orders by the distance from a column of a table with one row, replaces the column by
 * its value.
 */
extern void rewrite_one_row_table(const QueryLevel *level);

/* rewrite_join.c */

/* The joins between the tables of a query's FROM. */
typedef struct Joins
{
	/* Tables whose rows pass all conditions of WHERE before an outer join can make them null. */
	Bitmapset *inner;
	bool has_others; /* FROM also has tables that are not in `inner` */
	List *places;    /* addresses of WHERE and of the ON clauses of inner joins, as Node ** */
} Joins;

/* Fills *joins. Does not change the query. */
extern void joins_find(const Query *query, Joins *joins);
/* Returns the conditions of WHERE and of the inner joins. All rows of the query pass them. */
extern List *joins_conditions(const Joins *joins);
/*
 * Returns the conditions among joins_conditions() that depend only on one table and on the tables
 * `given`, and are not volatile.
 */
extern List *joins_conditions_on(const Joins *joins, Index table, const Bitmapset *given);
/*
 * Returns the query SELECT expr FROM table WHERE conditions, for use as a subquery of `outer`. The
 * table is one of outer's FROM; it must not be a subquery or have row-level security.
 */
extern Query *joins_table_query(const Query *outer, Index table, const Node *expr,
								const List *conditions);
/* Returns an EXISTS, ARRAY or scalar subquery expression. The caller sets Query.hasSubLinks. */
extern Node *joins_sublink(SubLinkType type, Query *query);

#endif /* HNSWC_REWRITE_H */
