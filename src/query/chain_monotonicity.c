/*
 * chain_monotonicity.c: the relation between a chain's value and its distance; see chain.h.
 *
 * A step that is monotonic on an interval maps its ends to the ends of the interval of its results.
 * chain_monotonicity() follows the steps in this way, from all distances that the metric has to all
 * values of the chain. The limits decide whether a step is monotonic: c / x is for x > 0, but not
 * if x may be 0. Rounding is monotonic, so a step with rounding is as well.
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

/* Returns true if a step with the operand c is monotonic for inputs of at least `least`. */
static bool
is_monotonic(const Step *step, double c, double least)
{
	switch (step->kind)
	{
		case STEP_ADD:
		case STEP_SUBTRACT:
			return !isinf(c);
		case STEP_MULTIPLY:
			/* the sign of c decides the direction, so c has to be known */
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
 * Returns true if a monotonic step reverses the order. Its results do not tell: those of 1e20 - x
 * are all equal as float8, but not as numeric.
 */
static bool
reverses(const Step *step, double c)
{
	if (step->kind == STEP_MULTIPLY || step->kind == STEP_DIVIDE || step->kind == STEP_POWER)
		return (c < 0) != (step->kind == STEP_DIVIDE && step->swapped);
	return step->kind == STEP_NEGATE || (step->kind == STEP_SUBTRACT && step->swapped);
}

/*
 * Returns the result of a monotonic step for the input x, without rounding. Negative inputs of
 * steps that need positive ones are rounding errors, and count as 0.
 */
static double
step_result(const Step *step, double c, double x)
{
	if (step->swapped)
		return step_compute(step->kind, c, step->kind == STEP_DIVIDE ? Max(x, 0.0) : x);
	return step_compute(step->kind, x, c);
}

/* Sets the limits of *monotonicity to those of a step's results. */
static void
follow_limits(const Step *step, double c, Monotonicity *monotonicity)
{
	/* the limits for an unknown c are replaced below */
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
		 * greatest() and least() give many rows the same value; check whether these are the nearest
		 * rows
		 */
		if (step->kind == STEP_ROUND ||
			(step->kind == STEP_GREATEST && !monotonicity->decreasing && !(c <= nearest)) ||
			(step->kind == STEP_LEAST && monotonicity->decreasing && !(c >= nearest)))
			monotonicity->has_many_ties = true;
		/* these replace null by c, which may be unknown */
		if (monotonicity->nulls == NULLS_STAY &&
			(step->kind == STEP_GREATEST || step->kind == STEP_LEAST ||
			 step->kind == STEP_COALESCE))
		{
			monotonicity->nulls =
				(monotonicity->decreasing ? c <= monotonicity->least : c >= monotonicity->greatest)
					? NULLS_LAST
					: NULLS_ANYWHERE;
			/* the following steps have to be monotonic for c, too */
			monotonicity->least = fmin(monotonicity->least, c);
			monotonicity->greatest = fmax(monotonicity->greatest, c);
		}
		/* if the query is a zero vector, all distances are NaN, which is greater than c */
		if (monotonicity->nulls == NULLS_LAST && metric->is_angular && !monotonicity->decreasing)
			monotonicity->nulls = NULLS_ANYWHERE;
	}
	return true;
}

/* Returns the maximum rounding error of a step's result. */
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
 * Returns true if a row at this distance may have a value of at most `bound` (is_less), or at least
 * `bound`.
 */
static bool
may_pass(const Chain *chain, const double *operands, bool is_less, double bound, double distance)
{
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
	return is_less ? least <= bound : greatest >= bound;
}

/* Returns the position of a number in the order of all float8 values; 0 for 0. */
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
chain_farthest(const Chain *chain, const double *operands, bool is_less, double bound)
{
	const MetricProperties *metric = code_metric(chain->call.function.element->metric);
	Monotonicity monotonicity;
	int64 near;
	int64 far;

	if (isnan(bound) || !chain_monotonicity(chain, operands, &monotonicity) ||
		may_pass(chain, operands, is_less, bound, metric->greatest))
		return INFINITY;
	if (!may_pass(chain, operands, is_less, bound, metric->least))
		return -INFINITY;
	near = position_of(metric->least);
	far = position_of(metric->greatest);
	while (near + 1 < far)
	{
		/* the mean, without an overflow */
		int64 middle = (near & far) + ((near ^ far) >> 1);

		if (may_pass(chain, operands, is_less, bound, value_at(middle)))
			near = middle;
		else
			far = middle;
	}
	return value_at(near);
}
