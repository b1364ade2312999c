/*
 * scalar.c: codes of 4 and 8 bits a dimension for the L1 distance.
 *
 * A rotation does not preserve L1 distances, so the elements are quantized as they are. Each vector
 * has its own line lo + step * u, where u is the level of an element. With 4 bits, outliers
 * should not determine the line: it starts as the best one for a Gaussian and is improved by a few
 * rounds of Lloyd's iteration (assign the nearest levels, then fit the line by least squares). If
 * many elements are exactly zero, as in histograms and sparse data, the line is moved so that a
 * level represents zero. Dimensions in which both vectors are zero then add nothing to the
 * distance.
 *
 *	offset	size		field
 *	0		4			lo
 *	4		4			step
 *	8		4			absolute: sum of |error| over the dimensions
 *	12		4			norm: root of the sum of error^2
 *	16		dims*bits/8	levels: a byte each for 8 bits, else packed as distance.h describes for dims
 *						rounded up to 16
 */
#include <math.h>
#include <string.h>

#include "quantize/quantizer_internal.h"
#include "quantize/bits.h"

typedef struct ScalarFactors
{
	float lo;
	float step;
	float absolute;
	float norm;
} ScalarFactors;

_Static_assert(sizeof(ScalarFactors) == CODE_FACTORS_SIZE, "factors are 16 bytes on disk");

/*
 * Steps up to this size count as 0, because their inverse may overflow. All elements are then taken
 * to be equal.
 */
#define SMALLEST_STEP 1e-37f

/* A level represents zero if at least 1 / ZERO_DIVISOR of the elements are zero. */
#define ZERO_DIVISOR 4

/*
 * Error bounds, see scalar_bound(): the number of standard deviations, and the maximum rounding
 * error relative to the estimate.
 */
#define BOUND_DEVIATIONS 3.5
#define BOUND_ROUNDING 1e-6

/*
 * Estimates cannot be ordered up to this multiple of a code's absolute error. A vector's estimate
 * from its own code is that error already. At 4 times the error, elements differ by one level on
 * average.
 */
#define CLOSE_ERRORS 4

/* Sets *lo and *step to the line from which line_fit() starts. `u` is scratch memory. */
static void
line_start(const float *v, size_t n, int bits, uint8_t *u, float *lo, float *step)
{
	const BitsProperties *properties = &bits_properties[bits];
	float top = (float) code_top(bits);
	float min;
	float max;
	double sums[6];

	distance->range(v, n, &min, &max);
	if (properties->line_extent > 0)
	{
		float mean;
		float extent;

		distance->line_levels(v, 0, 0, 0, n, u, sums);
		mean = (float) (sums[2] / (double) n);
		distance->line_levels(v, mean, 0, 0, n, u, sums);
		extent = (float) sqrt(sums[5] / (double) n) * properties->line_extent;
		if (isfinite(extent))
		{
			min = mean - extent > min ? mean - extent : min;
			max = mean + extent < max ? mean + extent : max;
		}
	}
	*lo = min;
	*step = max > min ? max / top - min / top : 0;
}

/* Returns the line that fits the vector v best, and sets u to the levels of its elements. */
static ScalarFactors
line_fit(const float *v, size_t n, int bits, uint8_t *u)
{
	int rounds = bits_properties[bits].line_rounds;
	float top = (float) code_top(bits);
	size_t zeros = 0;
	ScalarFactors line;
	double sums[6];
	size_t i;

	line_start(v, n, bits, u, &line.lo, &line.step);
	while (rounds-- > 0 && line.step > SMALLEST_STEP)
	{
		double spread;
		double slope;

		distance->line_levels(v, line.lo, line.step, top, n, u, sums);
		spread = (double) n * sums[1] - sums[0] * sums[0];
		slope = ((double) n * sums[3] - sums[0] * sums[2]) / spread;
		if (!(spread > 0) || !isfinite(slope) || !(slope > SMALLEST_STEP))
			break;
		line.step = (float) slope;
		line.lo = code_clamp(line.lo + (sums[2] - slope * sums[0]) / (double) n);
	}

	for (i = 0; i < n; i++)
		zeros += v[i] == 0;
	if (zeros >= (n + ZERO_DIVISOR - 1) / ZERO_DIVISOR && line.step > SMALLEST_STEP)
	{
		float level = floorf(-line.lo / line.step + 0.5f);

		level = level < 0 ? 0 : level;
		level = level > top ? top : level;
		line.lo = -(level * line.step);
	}
	if (!(line.step > SMALLEST_STEP))
		line.step = 0;
	distance->line_levels(v, line.lo, line.step, top, n, u, sums);
	line.absolute = code_clamp(sums[4]);
	line.norm = code_clamp(sqrt(sums[5]));
	return line;
}

static void
scalar_encode(const Quantizer *quantizer, const float *vector, void *code, void *scratch)
{
	size_t dims = (size_t) quantizer->spec.dims;
	int bits = quantizer->spec.bits;
	uint8_t *u = scratch;
	uint8_t *packed = (uint8_t *) code + sizeof(ScalarFactors);
	ScalarFactors line;

	line = line_fit(vector, dims, bits, u);
	memset(u + dims, 0, quantizer->padded - dims);
	memset(code, 0, quantizer->size);
	memcpy(code, &line, sizeof(line));
	distance->pack(u, packed, bits, bits == 8 ? dims : quantizer->padded);
}

/* Returns the levels of a code, one in each byte. Unpacks them to `u` unless they have 8 bits. */
static const uint8_t *
scalar_levels(const Quantizer *quantizer, const void *code, uint8_t *u)
{
	const uint8_t *packed = (const uint8_t *) code + sizeof(ScalarFactors);

	if (quantizer->spec.bits == 8)
		return packed;
	distance->unpack(packed, u, quantizer->spec.bits, quantizer->padded);
	return u;
}

static void
scalar_decode(const Quantizer *quantizer, const void *code, float *vector, void *scratch)
{
	const uint8_t *u = scalar_levels(quantizer, code, scratch);
	ScalarFactors line;

	memcpy(&line, code, sizeof(line));
	distance->line_values(u, line.lo, line.step, (size_t) quantizer->spec.dims, vector);
}

/*
 * Returns the error bound of an estimate. The error is never more than the sum of the absolute
 * errors of all dimensions. Nearly equal vectors reach that sum, because each error then adds to
 * the distance. For vectors farther apart, most errors are as likely to add as to subtract, and a
 * multiple of the standard deviation is enough. Only dimensions whose difference is smaller than
 * their error always add: about absolute / estimate of them, or twice as many if values are close
 * together.
 */
static double
scalar_bound(const CodeQuery *query, const ScalarFactors *line, double estimate)
{
	double absolute = (double) line->absolute + query->error;
	double variance = (double) line->norm * line->norm + (double) query->norm * query->norm;
	double bound = absolute;

	if (estimate > absolute)
	{
		double likely = BOUND_DEVIATIONS * sqrt(variance) + 2 * absolute * absolute / estimate;

		bound = likely < bound ? likely : bound;
	}
	return bound + BOUND_ROUNDING * estimate;
}

static float
scalar_distance(const CodeQuery *query, const void *code, float *bound)
{
	const Quantizer *quantizer = query->quantizer;
	size_t dims = (size_t) quantizer->spec.dims;
	const float *q = query->data;
	const uint8_t *u =
		scalar_levels(quantizer, code, (uint8_t *) query->data + dims * sizeof(float));
	ScalarFactors line;
	double d;

	memcpy(&line, code, sizeof(line));
	d = distance->line_l1(u, line.lo, line.step, q, dims);
	if (!(d < CODE_LARGE))
	{
		/* the distance has to be compressed, or float32 is not sufficient to compute it */
		d = 0;
		for (size_t i = 0; i < dims; i++)
			d += fabs((double) line.lo + (double) line.step * u[i] - q[i]);
	}
	if (bound != NULL)
		*bound = code_compressed_bound(d, scalar_bound(query, &line, d));
	return code_compressed(d);
}

static void
scalar_distances(const CodeQuery *query, const void *const *codes, int n, float *dist, float *bound)
{
	for (int i = 0; i < n; i++)
		dist[i] = scalar_distance(query, codes[i], bound != NULL ? &bound[i] : NULL);
}

static void
scalar_query(CodeQuery *query, const float *vector, void *scratch)
{
	(void) scratch;
	memcpy(query->data, vector, (size_t) query->quantizer->spec.dims * sizeof(float));
}

static void
scalar_query_code(CodeQuery *query, const void *code, void *scratch)
{
	ScalarFactors line;

	memcpy(&line, code, sizeof(line));
	scalar_decode(query->quantizer, code, query->data, scratch);
	query->error = line.absolute;
	query->norm = line.norm;
}

static CodeCloseness
scalar_closeness(const CodeQuery *query, const void *code)
{
	ScalarFactors line;
	float limit;

	memcpy(&line, code, sizeof(line));
	limit = code_compressed(CLOSE_ERRORS * fmax(line.absolute, query->error));
	return (CodeCloseness){.is_within_error = scalar_distance(query, code, NULL) <= limit};
}

const CodeFamily scalar_family = {
	.encode = scalar_encode,
	.decode = scalar_decode,
	.query = scalar_query,
	.query_code = scalar_query_code,
	.distances = scalar_distances,
	.closeness = scalar_closeness,
};
