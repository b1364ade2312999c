/*
 * verify.c: checks whether a code can be a code of a given vector.
 *
 * Codes of the same vector that were made on different CPUs need not be equal, because their
 * kernels add in different orders. Factors may differ in their last digits and a level by one. If
 * two grids are equally good, all levels may differ. The same is true if the code was made from a
 * vector of which only a half-precision copy is known. So the check decodes the code and computes
 * its distance from the vector.
 *
 * Quantized codes are not checked if the squares of the vector's elements overflow or underflow in
 * float32. The smallest change of such a vector can lead to an entirely different code.
 */
#include <math.h>
#include <string.h>

#include "quantize/centroid_list.h"
#include "quantize/quantizer_internal.h"
#include "quantize/metric.h"

/* Number of factors at the start of RaBitQ and scalar codes. */
#define FACTORS 4

/* The step of a RaBitQ code's grid is at most STEP * 2^-bits standard deviations. */
#define STEP 6.0
/*
 * Maximum relative difference between equally good grids: of the squared error of the decoded
 * vector, and of the factors that are estimated from the grid.
 */
#define ERROR_TOLERANCE 0.03
#define ESTIMATE_TOLERANCE 0.25
/* Maximum relative difference between the scales of two equally good grids. */
#define GRID_TOLERANCE 1.5
/*
 * Maximum relative difference between float32 sums that add the elements of a vector in different
 * orders.
 */
#define ROUNDING 1e-5
/* Maximum error of a norm whose squares underflow in float32: sqrt(2^-149 * dimensions). */
#define UNDERFLOW_ERROR 0x1p-65
/*
 * Rounding may change the direction from the centroid to a vector whose distance from it is at most
 * this multiple of the rounding error. test/c/verify_test.c tests such vectors.
 */
#define NEAR_CENTROID 4

/* Maximum difference between a factor of two codes: relative * the factor + absolute. */
typedef struct Tolerance
{
	double relative;
	double absolute;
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
		if (!(fabs((double) a - b) <=
			  tolerance[i].relative * fabs((double) b) + tolerance[i].absolute))
			return false;
	}
	return true;
}

/* Returns the L2 distance between times * the vector and a code. Sets comparison->decoded. */
static double
decoding_error(const Quantizer *quantizer, const CodeComparison *comparison, const void *code,
			   double times, void *scratch)
{
	double sum = 0;

	code_decode(quantizer, code, comparison->decoded, scratch);
	for (int i = 0; i < quantizer->spec.dims; i++)
	{
		double difference = times * comparison->vector[i] - comparison->decoded[i];

		sum += difference * difference;
	}
	return sqrt(sum);
}

/*
 * Returns true if a scalar code is as far from the vector as its own factors say (scalar.c). It is
 * not compared with a new code, because Lloyd's iteration may end in another local optimum.
 * `length` is the vector's.
 */
static bool
scalar_matches(const Quantizer *quantizer, const CodeComparison *comparison, const void *code,
			   double length, double rounding, void *scratch)
{
	size_t dims = (size_t) quantizer->spec.dims;
	double norm = decoding_error(quantizer, comparison, code, 1, scratch);
	double absolute = 0;
	float factors[FACTORS];

	memcpy(factors, code, sizeof(factors));
	for (size_t i = 0; i < dims; i++)
		absolute += fabs((double) comparison->vector[i] - comparison->decoded[i]);
	return factors[1] >= 0 && factors[1] <= 2 * length &&
		   fabs(absolute - factors[2]) <= sqrt((double) dims) * rounding &&
		   fabs(norm - factors[3]) <= rounding + UNDERFLOW_ERROR;
}

/*
 * Returns true if the factors of a RaBitQ code (rabitq.c) agree with those of a new code, and if it
 * is about as near to times * the vector. `length` is the sum of that vector's and the centroid's.
 */
static bool
rabitq_matches(const Quantizer *quantizer, const CodeComparison *comparison, const void *code,
			   double times, double length, double rounding, void *scratch)
{
	double root = sqrt((double) quantizer->padded);
	double step;
	double error;
	float factors[FACTORS];
	Tolerance tolerances[FACTORS] = {
		{0, 2 * rounding * length}, {0, INFINITY}, {0, rounding}, {0, INFINITY}};

	memcpy(factors, comparison->expected, sizeof(factors));
	/* near the centroid, only the factors that do not depend on the direction are known */
	if (factors[2] <= NEAR_CENTROID * rounding)
		return factors_agree(code, factors, tolerances, FACTORS);
	step = STEP * factors[2] / root / (1 << quantizer->spec.bits);
	tolerances[1] = (Tolerance){GRID_TOLERANCE, 0};
	tolerances[3] = (Tolerance){ESTIMATE_TOLERANCE, (step + rounding) / root};
	error = decoding_error(quantizer, comparison, comparison->expected, times, scratch);
	/* decoding drops the error in the padding, which another grid may have in the vector */
	error = fmax(error, factors[2] * sin(atan(fabsf(factors[3]) * root / factors[2])));
	error *= sqrt(1 + ERROR_TOLERANCE);
	/* the level of one dimension may differ */
	return factors_agree(code, factors, tolerances, FACTORS) &&
		   decoding_error(quantizer, comparison, code, times, scratch) <=
			   hypot(error, step) + rounding;
}

bool
code_matches_vector(const Quantizer *quantizer, const CodeComparison *comparison, const void *code,
					void *scratch)
{
	const CodeSpec *spec = &quantizer->spec;
	double length = distance_length(comparison->vector, (size_t) spec->dims);
	double times = 1;
	double rounding;

	if (memcmp(code, comparison->expected, quantizer->size) == 0)
		return true;
	if (code_metric(spec->metric)->is_binary)
		return false;
	if (quantizer->family == &rabitq_family && spec->metric == METRIC_COSINE && length > 0)
	{
		/* codes are made from the vector scaled to length 1 */
		times = 1 / length;
		length = 1;
	}
	if (quantizer->family == &rabitq_family)
		length += sqrt(centroid_at(quantizer, code_centroid_of(code))->square);
	rounding = ROUNDING * length;
	if (quantizer->family == &exact_family)
	{
		/* only the inverse length, which precedes the elements, depends on the CPU */
		size_t at = code_head_size(spec) - sizeof(float);

		return (spec->metric != METRIC_COSINE ||
				factors_agree((const char *) code + at, (const char *) comparison->expected + at,
							  &(Tolerance){ROUNDING, 0}, 1)) &&
			   decoding_error(quantizer, comparison, code, 1, scratch) <=
				   decoding_error(quantizer, comparison, comparison->expected, 1, scratch);
	}
	if (!code_can_estimate(length * length) || !code_can_estimate(times * times))
		return true;
	if (quantizer->family == &scalar_family)
		return scalar_matches(quantizer, comparison, code, length, rounding, scratch);
	return rabitq_matches(quantizer, comparison, code, times, length, rounding, scratch);
}
