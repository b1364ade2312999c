/*
 * interval.c: interval arithmetic for the numbers of SQL; see interval.h.
 *
 * An operation that is monotonic in each argument has its extremes at the limits of the arguments.
 * As in PostgreSQL, NaN is greater than all numbers, and greatest() and least() ignore nulls.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "query/interval.h"
#include "utils/builtins.h"

static bool
has_numbers(ValueRange a)
{
	return a.least <= a.greatest;
}

static bool
has_zero(ValueRange a)
{
	return a.least <= 0 && a.greatest >= 0;
}

static bool
has_infinity(ValueRange a)
{
	return isinf(a.least) || isinf(a.greatest);
}

/* Adds a number or NaN to a range. */
static void
include(ValueRange *a, double x)
{
	a->has_nan |= isnan(x) != 0;
	a->least = x < a->least ? x : a->least;
	a->greatest = x > a->greatest ? x : a->greatest;
}

ValueRange
interval_of_type(Oid type)
{
	if (type == BOOLOID)
		return (ValueRange){0, 1, .has_null = true};
	if (type == INT2OID || type == INT4OID || type == INT8OID)
		return (ValueRange){(double) PG_INT64_MIN, (double) PG_INT64_MAX, .has_null = true};
	return (ValueRange){-INFINITY, INFINITY, .has_nan = true, .has_null = true};
}

ValueRange
interval_of_value(Oid type, Datum value, bool isnull)
{
	ValueRange range = RANGE_EMPTY;

	if (isnull)
		range.has_null = true;
	else if (type == FLOAT8OID)
		include(&range, DatumGetFloat8(value));
	else if (type == FLOAT4OID)
		include(&range, DatumGetFloat4(value));
	else if (type == NUMERICOID)
		include(&range, DatumGetFloat8(DirectFunctionCall1(numeric_float8_no_overflow, value)));
	else if (type == INT8OID)
		include(&range, (double) DatumGetInt64(value));
	else if (type == INT4OID)
		include(&range, DatumGetInt32(value));
	else if (type == INT2OID)
		include(&range, DatumGetInt16(value));
	else
		return interval_of_type(type);
	return range;
}

ValueRange
interval_union(ValueRange a, ValueRange b)
{
	return (ValueRange){Min(a.least, b.least), Max(a.greatest, b.greatest), a.has_nan || b.has_nan,
						a.has_null || b.has_null};
}

/*
 * Returns the range of an arithmetic operation's results for arguments in the ranges a and b. Each
 * range must contain a number. The caller handles null and NaN arguments.
 */
static ValueRange
compute_numbers(StepKind kind, ValueRange a, ValueRange b)
{
	ValueRange result = RANGE_EMPTY;

	if ((kind == STEP_DIVIDE && b.least < 0 && b.greatest > 0) ||
		(kind == STEP_POWER && a.least < 0))
		return (ValueRange){-INFINITY, INFINITY, .has_nan = true};
	/*
	 * If the divisor's range ends at 0, give that zero the sign of the other divisors, so that
	 * dividing by it yields the infinity that their quotients approach.
	 */
	if (kind == STEP_DIVIDE && b.least == 0)
		b.least = 0.0;
	if (kind == STEP_DIVIDE && b.greatest == 0)
		b.greatest = -0.0;
	include(&result, step_compute(kind, a.least, b.least));
	include(&result, step_compute(kind, a.least, b.greatest));
	include(&result, step_compute(kind, a.greatest, b.least));
	include(&result, step_compute(kind, a.greatest, b.greatest));
	if (kind == STEP_ABS && has_zero(a))
		include(&result, 0);
	if (kind == STEP_MULTIPLY)
		result.has_nan = (has_zero(a) && has_infinity(b)) || (has_zero(b) && has_infinity(a));
	return result;
}

/*
 * Returns the range of an arithmetic operation's results, including the null or NaN that follows
 * from a null or NaN argument.
 */
static ValueRange
arithmetic(StepKind kind, ValueRange a, ValueRange b)
{
	ValueRange result =
		has_numbers(a) && has_numbers(b) ? compute_numbers(kind, a, b) : RANGE_EMPTY;

	if ((a.has_nan && (b.has_nan || has_numbers(b))) || (b.has_nan && has_numbers(a)))
	{
		result.has_nan = true;
		/* power(NaN, 0) and power(1, NaN) are 1, not NaN. */
		if (kind == STEP_POWER)
			include(&result, 1);
	}
	result.has_null = a.has_null || b.has_null;
	return result;
}

/* Returns the values of `a` that greatest(a, b) or least(a, b) may return, except null. */
static ValueRange
winners(StepKind kind, ValueRange a, ValueRange b)
{
	a.has_null = false;
	if (b.has_null || (kind == STEP_LEAST && b.has_nan))
		return a;
	if (kind == STEP_GREATEST)
		a.least = Max(a.least, b.least);
	else
		a = (ValueRange){a.least, Min(a.greatest, b.greatest)};
	return has_numbers(a) && has_numbers(b) ? a : (ValueRange){INFINITY, -INFINITY, a.has_nan};
}

ValueRange
interval_step(StepKind kind, ValueRange a, ValueRange b)
{
	ValueRange result;

	Assert(kind != STEP_ROUND);
	if (kind == STEP_COALESCE)
		result = a.has_null ? interval_union(a, b) : a;
	else if (kind == STEP_GREATEST || kind == STEP_LEAST)
		result = interval_union(winners(kind, a, b), winners(kind, b, a));
	else
		return arithmetic(kind, a, b);
	result.has_null = a.has_null && b.has_null;
	return result;
}

ValueRange
interval_widen(ValueRange a, double error)
{
	a.least *= a.least > 0 ? 1 - error : 1 + error;
	a.greatest *= a.greatest > 0 ? 1 + error : 1 - error;
	return a;
}
