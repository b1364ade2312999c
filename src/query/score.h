/*
 * score.h: the best value that a sort key can have for rows beyond a distance.
 *
 *   0.8 * (1 - (v <=> $1)) + 0.2 * least(exp(-age / 30), 1)
 *
 * A score is a number that is computed from a distance and from other columns of a row. It is
 * compiled to a list of terms, one for each subexpression, which are evaluated by interval
 * arithmetic (interval.h). An unsupported subexpression is assumed to have any value of its type.
 *
 * Scores are compared as keys: a key is the score as a float8, negated for DESC, so the smallest
 * key comes first in the query's order. Null and NaN have an infinite key.
 */
#ifndef HNSWC_SCORE_H
#define HNSWC_SCORE_H

#include "postgres.h"

#include "query/chain.h"
#include "query/interval.h"

/*
 * A compiled score. It is a varlena without pointers, so a plan can store it as a bytea constant.
 */
typedef struct Score Score;

/* Callback that returns the range of values of a column in an ORDER BY expression. */
typedef ValueRange (*ColumnRange)(const Var *column, void *arg);

/*
 * Compiles the ORDER BY expression `expr`, for computing the best value that unread rows can have
 * while rows are read in the order of the distance `call`. column_range(column, arg) supplies the
 * ranges of the columns.
 *
 * Sets *operands to the subexpressions that are the same for all rows but are not constants, such
 * as parameters. Their values are assumed to be 0.5, a typical weight, until score_set_operand() is
 * called. It is safe to evaluate them once there is a row: either `expr` evaluates them for every
 * row, or they cannot raise an error.
 */
extern Score *score_compile(Node *expr, bool descending, bool nulls_first, const DistanceCall *call,
							ColumnRange column_range, void *arg, List **operands);

/*
 * Supplies the run-time value of a row-independent part of the score, such as a parameter. n is its
 * position, from 0, in the list `operands` of score_compile().
 */
extern void score_set_operand(Score *score, int n, Datum value, bool isnull);

/*
 * Checks whether rows that an index leaves out could sort anywhere but last by this score. Returns
 * LEFT_OUT_NO_NULL if null vectors could, combined with LEFT_OUT_NO_ZERO if zero vectors could
 * (left_out.h). From then on, score_bound() assumes that those rows do not exist, which the caller
 * has to ensure.
 */
extern int score_exclude_unindexed(Score *score);

/*
 * Returns a lower bound for the keys of all rows at `distance` or farther, and of the rows that the
 * index leaves out. A row with a smaller key sorts before all rows that a scan at `distance` has
 * yet to return.
 */
extern double score_bound(Score *score, double distance);

/*
 * Returns a lower bound for the keys of the rows that an index leaves out: null vectors and, for
 * cosine, zero vectors.
 */
extern double score_bound_unindexed(Score *score);

/*
 * Returns true if the best possible score is worse for far rows than for near ones. Only then can a
 * search in the order of the distance stop before it has read all rows.
 */
extern bool score_is_bounded(Score *score);

/* Converts a row's score to a key. */
extern double score_key(const Score *score, Datum value, bool isnull);

/* Converts a key back to the score, for EXPLAIN. */
extern double score_of_key(const Score *score, double key);

#endif /* HNSWC_SCORE_H */
