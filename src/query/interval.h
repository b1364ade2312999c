/*
 * interval.h: interval arithmetic for the numbers of SQL, with null and NaN.
 *
 * Each function returns an interval that contains the results of its operation for all values of
 * its arguments. Values for which PostgreSQL raises an error have no result.
 */
#ifndef HNSWC_INTERVAL_H
#define HNSWC_INTERVAL_H

#include "postgres.h"

#include <math.h>

#include "query/step.h"

/*
 * The values that an SQL expression may have: the numbers from `least` to `greatest`, and possibly
 * NaN and null. There are no numbers if least > greatest. The limits may be infinite.
 */
typedef struct ValueRange
{
	double least;
	double greatest;
	bool has_nan;
	bool has_null;
} ValueRange;

#define RANGE_EMPTY ((ValueRange){INFINITY, -INFINITY})

/* Returns all values of a type, including null. A boolean counts as 0 or 1. */
extern ValueRange interval_of_type(Oid type);

/* Returns the range of one value. For a type that is not a number, returns all values. */
extern ValueRange interval_of_value(Oid type, Datum value, bool isnull);

/* Returns the smallest range that contains the ranges a and b. */
extern ValueRange interval_union(ValueRange a, ValueRange b);

/*
 * Returns the range of an operation's results for arguments in the ranges a and b, without a margin
 * for rounding errors. For an operation with one argument, pass its range as both. STEP_ROUND is
 * not supported.
 */
extern ValueRange interval_step(StepKind kind, ValueRange a, ValueRange b);

/* Returns `a` with both limits moved outwards by the fraction `error`, to cover rounding. */
extern ValueRange interval_widen(ValueRange a, double error);

#endif /* HNSWC_INTERVAL_H */
