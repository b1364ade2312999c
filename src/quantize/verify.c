/*
 * verify.c: checks whether a code can be a code of a given vector.
 *
 * Codes of the same vector that were made on different CPUs need not be equal, because their
 * kernels add in different orders. Factors may differ in their last digits and a level by one. If
 * two grids are equally good, all levels may differ. But each of these codes represents the vector
 * equally well. So the check decodes the code and measures its distance from the vector. The
 * distance may be larger than for a new code by one step of the grid in one dimension. Factors that
 * decoding does not use are compared directly.
 */
#include <math.h>
#include <string.h>

#include "quantize/quantizer_internal.h"
#include "quantize/metric.h"

/* Number of factors at the start of rotated and scalar codes. */
#define FACTORS 4

/* The step of a rotated code's grid is at most STEP * 2^-bits standard deviations. */
#define STEP 6.0
/*
 * Maximum relative difference between equally good grids: of the squared error of the decoded
 * vector, and of the factors that are estimated from the grid.
 */
#define ERROR_SHARE 0.03
#define ESTIMATE_SHARE 0.25
/*
 * ERROR_SHARE and ESTIMATE_SHARE for vectors that were rounded to half precision, which may lead to
 * another grid.
 */
#define ROUGH_ERROR_SHARE 0.25
#define ROUGH_ESTIMATE_SHARE 0.5
/* Maximum relative difference between the scales of two equally good grids. */
#define GRID_SHARE 1.5
/*
 * Maximum relative difference between float32 sums that add the elements of a vector in different
 * orders.
 */
#define ROUNDING 1e-5
/*
 * ROUNDING for vectors that were rounded to half precision, whose elements have a relative error of
 * 2^-11.
 */
#define ROUGH_ROUNDING 1e-3

/* Maximum difference between a factor of two codes: share * the factor + rest. */
typedef struct Tolerance
{
	double share;
	double rest;
} Tolerance;

/*
 * Returns true if n factors of two codes agree. Returns false if one of them is NaN.
 */
static bool
factors_agree(const void *code, const void *expected, const Tolerance *tolerance, int n)
{
	for (int i = 0; i < n; i++)
	{
		float a;
		float b;

		memcpy(&a, (const char *) code + i * sizeof(a), sizeof(a));
		memcpy(&b, (const char *) expected + i * sizeof(b), sizeof(b));
		if (!(fabs((double) a - b) <= tolerance[i].share * fabs((double) b) + tolerance[i].rest))
			return false;
	}
	return true;
}

/* Returns the square of the L2 distance between times * a and b. */
static double
square_between(const float *a, double times, const float *b, size_t n)
{
	double sum = 0;

	for (size_t i = 0; i < n; i++)
		sum += (times * a[i] - b[i]) * (times * a[i] - b[i]);
	return sum;
}

bool
code_matches_vector(const Quantizer *quantizer, const CodeComparison *comparison, const void *code,
					void *scratch)
{
	const CodeSpec *spec = &quantizer->spec;
	size_t dims = (size_t) spec->dims;
	const float *vector = comparison->vector;
	const void *expected = comparison->expected;
	double error_share = comparison->rough ? ROUGH_ERROR_SHARE : ERROR_SHARE;
	double share = comparison->rough ? ROUGH_ESTIMATE_SHARE : ESTIMATE_SHARE;
	double length = distance_length(vector, dims);
	double times = 1;
	double rounding;
	double step = 0;
	double error;
	float factors[FACTORS];

	if (memcmp(code, expected, quantizer->size) == 0)
		return true;
	if (code_metric(spec->metric)->is_binary)
		return false;
	if (quantizer->family == &rabitq_family && spec->metric == METRIC_COSINE && length > 0)
	{
		/* codes are made from the vector scaled to length 1 */
		times = 1 / length;
		length = 1;
	}
	length += sqrt(quantizer->centroid_square);
	rounding = (comparison->rough ? ROUGH_ROUNDING : ROUNDING) * length;
	if (quantizer->family == &exact_family)
	{
		/* decoding does not use the inverse length, which precedes the elements */
		size_t at = code_head_size(spec) - sizeof(float);

		if (spec->metric == METRIC_COSINE &&
			!factors_agree((const char *) code + at, (const char *) expected + at,
						   &(Tolerance){ROUNDING, 0}, 1))
			return false;
	}
	else if (quantizer->family == &scalar_family)
	{
		memcpy(factors, expected, sizeof(factors));
		step = factors[1];
		if (!factors_agree(code, expected,
						   (Tolerance[]){{0, 2 * step + rounding},
										 {share, rounding},
										 {share, step + (double) dims * rounding},
										 {share, step + rounding}},
						   FACTORS))
			return false;
	}
	else
	{
		memcpy(factors, expected, sizeof(factors));
		step = STEP * factors[2] / sqrt((double) quantizer->padded) /
			   (spec->bits < 1 ? 1 : 1 << spec->bits);
		if (!factors_agree(
				code, expected,
				(Tolerance[]){{0, 2 * rounding * length},
							  {GRID_SHARE, 0},
							  {0, rounding},
							  {share, (step + rounding) / sqrt((double) quantizer->padded)}},
				FACTORS))
			return false;
	}
	quantizer_decode(quantizer, expected, comparison->decoded, scratch);
	error = square_between(vector, times, comparison->decoded, dims);
	quantizer_decode(quantizer, code, comparison->decoded, scratch);
	/* an error in one dimension adds to the square of the distance */
	return sqrt(square_between(vector, times, comparison->decoded, dims)) <=
		   sqrt(error * (1 + error_share) + step * step) + rounding;
}
