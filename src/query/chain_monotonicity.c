/*
 * chain_monotonicity.c: the relation between a chain's value and its distance; see chain.h.
 *
 * A step that is monotonic on an interval maps the interval's ends to the ends of the interval of
 * its results. chain_monotonicity() follows the steps in this way, from all distances that the
 * metric has to all values of the chain. The ends of its input interval decide whether a step is
 * monotonic: c / x is for x > 0, but not if x may be 0. Rounding is monotonic, so a step with
 * rounding is as well.
 *
 * chain_farthest() computes the value for single distances, to find by bisection where a condition
 * on the value ceases to be true.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "catalog/pg_type.h"
#include "quantize/metric.h"
#include "query/chain.h"

/*
 * Returns true if an operation such as x * c is monotonic in x for all x >= `least`. c is NaN if
 * its value is unknown or the operation has no second argument.
 */
static bool
is_monotonic(const Step *step, double c, double least)
{
	switch (step->kind)
	{
		case STEP_ADD:
		case STEP_SUBTRACT:
			return !isinf(c);
		case STEP_MULTIPLY:
			/* The sign of c decides whether x * c grows or falls, so c has to be known. */
			return isfinite(c) && c != 0;
		case STEP_DIVIDE:
			return isfinite(c) && c != 0 && (!step->swapped || least > 0);
		case STEP_POWER:
			return isfinite(c) && c != 0 && (c > 0 ? least >= 0 : least > 0);
		case STEP_LN:
			return least > 0;
		default:
			return true;
	}
}

/*
 * Returns true if the result of a monotonic operation on x and c falls when x grows. Comparing two
 * results would not be reliable: 1e20 - x is the same for all small x as float8, but not as
 * numeric.
 */
static bool
reverses(const Step *step, double c)
{
	if (step->kind == STEP_MULTIPLY || step->kind == STEP_DIVIDE || step->kind == STEP_POWER)
		return (c < 0) != (step->kind == STEP_DIVIDE && step->swapped);
	return step->kind == STEP_NEGATE || (step->kind == STEP_SUBTRACT && step->swapped);
}

/*
 * Returns the result of a monotonic operation for the input x and the other argument c, without
 * rounding. If the operation needs a positive input, as sqrt(x) and c / x do, a negative x is taken
 * for a rounding error and counts as 0.
 */
static double
step_result(const Step *step, double c, double x)
{
	if (step->swapped)
		return step_compute(step->kind, c, step->kind == STEP_DIVIDE ? Max(x, 0.0) : x);
	return step_compute(step->kind, x, c);
}

/*
 * Advances *monotonicity over one step: replaces the range and direction of the step's input by
 * those of its result. c is the step's operand, or NaN if unknown.
 */
static void
follow_limits(const Step *step, double c, Monotonicity *monotonicity)
{
	/* Use 0 in place of an unknown c (NaN). The resulting range is widened below. */
	double any = isnan(c) ? 0 : c;
	double first = step_result(step, any, monotonicity->least);
	double last = step_result(step, any, monotonicity->greatest);

	monotonicity->decreasing ^= reverses(step, c);
	monotonicity->least = Min(first, last);
	monotonicity->greatest = Max(first, last);
	if (step->kind == STEP_COALESCE)
	{
		monotonicity->least = fmin(monotonicity->least, c);
		monotonicity->greatest = fmax(monotonicity->greatest, c);
	}
	else if (step->kind == STEP_ROUND || (step->operand != NULL && isnan(c)))
	{
		monotonicity->least = step->kind == STEP_ROUND && monotonicity->least >= 0 ? 0 : -INFINITY;
		monotonicity->greatest = INFINITY;
	}
	else if (step->type == FLOAT4OID)
	{
		monotonicity->least = (float) monotonicity->least;
		monotonicity->greatest = (float) monotonicity->greatest;
	}
}

bool
chain_monotonicity(const Chain *chain, const double *operands, Monotonicity *monotonicity)
{
	const MetricProperties *metric = code_metric(chain->call.function.element->metric);

	*monotonicity =
		(Monotonicity){.least = metric->least, .greatest = metric->greatest, .nulls = NULLS_STAY};
	for (int i = chain->nsteps - 1; i >= 0; i--)
	{
		const Step *step = &chain->steps[i];
		double c = operands[i];
		double nearest = monotonicity->decreasing ? monotonicity->greatest : monotonicity->least;

		if (!is_monotonic(step, c, monotonicity->least))
			return false;
		follow_limits(step, c, monotonicity);
		Assert(monotonicity->least <= monotonicity->greatest);
		/*
		 * Check whether the nearest rows may get equal values of the expression. round() causes
		 * ties everywhere. greatest(x, c) and least(x, c) do among the rows that they clamp to c.
		 * The comparisons are negated so that an unknown c (NaN) counts as clamping.
		 */
		if (step->kind == STEP_ROUND ||
			(step->kind == STEP_GREATEST && !monotonicity->decreasing && !(c <= nearest)) ||
			(step->kind == STEP_LEAST && monotonicity->decreasing && !(c >= nearest)))
			monotonicity->has_many_ties = true;
		/*
		 * greatest(), least() and coalesce() give the value c to rows with a null distance. These
		 * rows sort last only if c is known to be at least as bad as the value of the farthest
		 * possible row.
		 */
		if (monotonicity->nulls == NULLS_STAY &&
			(step->kind == STEP_GREATEST || step->kind == STEP_LEAST ||
			 step->kind == STEP_COALESCE))
		{
			monotonicity->nulls =
				(monotonicity->decreasing ? c <= monotonicity->least : c >= monotonicity->greatest)
					? NULLS_LAST
					: NULLS_ANYWHERE;
			/* c is now a possible result, so the outer operations must be monotonic for c, too. */
			monotonicity->least = fmin(monotonicity->least, c);
			monotonicity->greatest = fmax(monotonicity->greatest, c);
		}
		/*
		 * Cosine distances from a zero query vector are all NaN. NaN sorts after the number that
		 * has replaced null, so in ascending order the null rows may not be last.
		 */
		if (monotonicity->nulls == NULLS_LAST && metric->is_angular && !monotonicity->decreasing)
			monotonicity->nulls = NULLS_ANYWHERE;
	}
	return true;
}

/* Returns the maximum absolute rounding error of an operation that has computed `result`. */
static double
step_error(const Step *step, double result)
{
	if (isinf(result))
		return 0;
	return step->type == FLOAT4OID ? FLOAT4_ROUNDING * fabs(result) + FLT_MIN
								   : STEP_ROUNDING * fabs(result);
}

/* Returns an upper limit for the result of round(x, c) or trunc(x, c), whichever way ties go. */
static double
greatest_rounded(const Step *step, double c, double x)
{
	double unit = step->operand == NULL ? 1 : pow(10, -c);
	double units = x / unit;

	if (!isfinite(units) || !isnormal(unit))
		return isinf(unit) ? INFINITY : x + unit;
	units += STEP_ROUNDING * fabs(units);
	return unit * (step->truncates ? trunc(units) : floor(units + 0.5));
}

/*
 * Returns true if, for a row at `distance`, `bound` may hold if its other side is `value`.
 * Computes with an interval, to cover the rounding errors that the executor
 * may make.
 */
static bool
may_pass(const Bound *bound, const double *operands, double value, double distance)
{
	const Chain *chain = &bound->chain;
	double least = distance;
	double greatest = distance;

	for (int i = chain->nsteps - 1; i >= 0; i--)
	{
		const Step *step = &chain->steps[i];
		double first = step_result(step, operands[i], least);
		double last = step_result(step, operands[i], greatest);

		least = Min(first, last);
		greatest = Max(first, last);
		if (step->kind == STEP_ROUND)
		{
			least = -greatest_rounded(step, operands[i], -least);
			greatest = greatest_rounded(step, operands[i], greatest);
		}
		least -= step_error(step, least);
		greatest += step_error(step, greatest);
	}
	if (bound->is_strict)
		return bound->is_less ? least < value : greatest > value;
	return bound->is_less ? least <= value : greatest >= value;
}

/*
 * Returns the position of a number in the order of all float8 values; 0 for 0. Adjacent values have
 * adjacent positions, so a bisection over positions ends within 64 iterations.
 */
static int64
position_of(double value)
{
	int64 bits;

	memcpy(&bits, &value, sizeof(bits));
	return bits >= 0 ? bits : PG_INT64_MIN - bits;
}

static double
value_at(int64 position)
{
	int64 bits = position >= 0 ? position : PG_INT64_MIN - position;
	double value;

	memcpy(&value, &bits, sizeof(value));
	return value;
}

double
chain_farthest(const Bound *bound, const double *operands, double value)
{
	const Chain *chain = &bound->chain;
	const MetricProperties *metric = code_metric(chain->call.function.element->metric);
	Monotonicity monotonicity;
	int64 near;
	int64 far;

	if (isnan(value) || !chain_monotonicity(chain, operands, &monotonicity) ||
		may_pass(bound, operands, value, metric->greatest))
		return INFINITY;
	if (!may_pass(bound, operands, value, metric->least))
		return -INFINITY;
	near = position_of(metric->least);
	far = position_of(metric->greatest);
	while (near + 1 < far)
	{
		/* The mean of near and far, computed without their sum, which could overflow. */
		int64 middle = (near & far) + ((near ^ far) >> 1);

		if (may_pass(bound, operands, value, value_at(middle)))
			near = middle;
		else
			far = middle;
	}
	return value_at(near);
}
