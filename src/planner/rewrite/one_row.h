/*
 * one_row.h: tables in FROM that have at most one row, for rewrite_one_row.c and rewrite_input.c.
 */
#ifndef HNSWC_ONE_ROW_H
#define HNSWC_ONE_ROW_H

#include "postgres.h"

#include "planner/rewrite/rewrite.h"

/* A table in FROM that has at most one row. */
typedef struct OneRow
{
	const QueryLevel *level; /* the query whose FROM has the table */
	Index table;
	List *conditions; /* the query's WHERE and ON conditions that restrict this table */
	bool is_repeated; /* a subquery that runs for each reference, instead of being materialized */
} OneRow;

/*
 * Returns the subquery or WITH query that a FROM entry reads. Returns NULL for other entries, for
 * recursive WITH queries, and for subqueries that name_subquery() cannot turn into a WITH query.
 */
extern Query *one_row_subquery(const QueryLevel *level, const RangeTblEntry *rte);
/* Returns true if a query is, or is part of, the query of a view with security_barrier. */
extern bool one_row_is_behind_barrier(const QueryLevel *level);
/* Returns true if computing a column of a subquery may raise an error. */
extern bool one_row_column_may_fail(const Query *subquery);
/*
 * Returns a new OneRow if range table entry `table` yields at most one row under the query's
 * conditions, else NULL. `given` has the tables already known to have at most one row; their
 * columns count as constants.
 */
extern OneRow *one_row_find(const QueryLevel *level, const Joins *joins, Index table,
							const Bitmapset *given);
/*
 * Prepares a subquery that will be materialized, so that it computes no more than PostgreSQL would:
 * copies the query's conditions on its columns into it, and replaces unused columns by nulls.
 */
extern void one_row_prepare(const OneRow *row, const Joins *joins);
/*
 * Returns the query SELECT expr FROM table WHERE conditions for a table of one row. If the table is
 * itself a subquery, it becomes a WITH query.
 */
extern Query *one_row_query(const OneRow *row, const Node *expr);
/* Returns a condition that is true if a table with at most one row has a row. */
extern Node *one_row_exists(const OneRow *row);
/*
 * Returns the columns of a one-row table as Vars if the table is an input, else NIL. An immutable
 * function does not count if its arguments are known, because the planner turns it into a constant.
 */
extern List *one_row_input_columns(const OneRow *row, bool knows_params);
/*
 * Converts a scalar function in FROM to a WITH query, so that it is still called only once. That is
 * attached to the query with the LIMIT, because the planner pulls up no subquery that has a WITH.
 */
extern void one_row_name_function(const OneRow *row, const Node *column);

#endif /* HNSWC_ONE_ROW_H */
