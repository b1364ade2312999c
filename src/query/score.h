/*
 * score.h: the best value that a sort key can have for rows beyond a distance.
 *
 *   0.8 * (1 - (v <=> $1)) + 0.2 * least(exp(-age / 30), 1)
 *
 * A score is a number that is computed from a distance and from other columns of a row. It is
 * compiled to a list of terms, which are evaluated by interval arithmetic (interval.h). An
 * expression that is not known can have any value of its type.
 *
 * Scores are compared as keys: float8 values of which the smallest comes first in the query's
 * order. Null and NaN have an infinite key.
 */
#ifndef HNSWC_SCORE_H
#define HNSWC_SCORE_H

#include "postgres.h"

#include "query/chain.h"
#include "query/interval.h"

/* A compiled score. It is a varlena without pointers, so a plan can have it as a bytea. */
typedef struct Score Score;

/* Returns the values that a column can have. */
typedef ValueRange (*ColumnRange)(const Var *column, void *arg);

/*
 * Compiles a sort key, whose rows will be read in the order of the distance `call`. Sets *operands
 * to the expressions in it that are the same for all rows, such as parameters. Their values are
 * assumed to be 0.5 until score_set_operand() is called. The sort key evaluates all of them for
 * each row, or they cannot raise an error.
 */
extern Score *score_compile(Node *expr, bool descending, bool nulls_first, const DistanceCall *call,
							ColumnRange column_range, void *arg, List **operands);

/* Sets the value of operand number n, counted from 0. */
extern void score_set_operand(Score *score, int n, Datum value, bool isnull);

/*
 * Returns the kinds of rows that are in no index, but may not come last: LEFT_OUT_NO_NULL and
 * LEFT_OUT_NO_ZERO (left_out.h). From then on the score assumes that there are no such rows.
 */
extern int score_exclude_unindexed(Score *score);

/* Returns a lower bound for the keys of all rows that are at least at this distance. */
extern double score_bound(Score *score, double distance);

/* Returns a lower bound for the keys of the rows that are in no index. */
extern double score_bound_unindexed(Score *score);

/* Returns true if the bound grows with the distance, so that a search can end before all rows. */
extern bool score_is_bounded(Score *score);

/* Returns the key of a row's score. */
extern double score_key(const Score *score, Datum value, bool isnull);

/* Returns the score that has a key. */
extern double score_of_key(const Score *score, double key);

#endif /* HNSWC_SCORE_H */
