/*
 * exact.c: codes that hold the vector itself: as float32, as half-precision numbers with a common
 * scale, as signed bytes, or as bits.
 *
 *	offset	size			field
 *	0		4				half: scale, a power of two; an element is scale * half
 *	0 or 4	4				cosine: 1 / length of the vector; 0 if the length is out of the range in
 *							which float32 estimates are accurate
 *	...		dims * 4 or 2	floats or halves; padded to a multiple of 4
 *			or dims			signed bytes of an int8vec; padded as well
 *			or dims / 8		bit i of the vector is bit i % 8 of byte i / 8; padded as well
 *
 * The scale brings the greatest element of a vector to between 2^14 and 2^15. So halves do not
 * overflow, and an element that is at least 2^-28 of the greatest has a relative error of at most
 * 2^-11. The elements of a halfvec are stored without loss.
 *
 * code_exact_distance() computes distances as SQL's operators do, so rows are returned in the
 * operator's order. Estimates are the same, rounded to float32, but estimates of the cosine use
 * stored lengths and are faster.
 */
#include <math.h>
#include <string.h>

#include "quantize/metric.h"
#include "quantize/operator.h"
#include "quantize/quantizer_internal.h"

/* Exponent of the greatest element of a code, as a half. */
#define HALF_EXPONENT 14
/* The smallest number that overflows when it is rounded to a half. */
#define HALF_OVERFLOW 65520.0f
/*
 * Range of vector lengths for which cosines are estimated in float32. Within it, neither the
 * products of elements nor those of inverse lengths overflow or underflow.
 */
#define SHORTEST 0x1p-40
#define LONGEST 0x1p40
/*
 * Maximum rounding error of an estimated cosine distance of n dimensions. It is the expected
 * difference of two float32 sums of n terms, plus a few steps. Measured with a thousand terms, sums
 * differ by 5 % of it on average and by 20 % at most.
 */
#define COSINE_ROUNDING(n) ((float) (0x1p-24 * (8 + sqrt((double) (n)))))

double (*code_other_operator)(ElementTypeId type, Metric metric, Elements a, Elements b,
							  size_t n) = NULL;

/*
 * Returns the elements that begin at x: of a code, after its head, or of a query for exact codes.
 */
static inline Elements
exact_elements(const CodeSpec *spec, const void *x)
{
	float scale;

	if (code_metric(spec->metric)->is_binary)
		return elements_bits(x);
	if (spec->bits == CODE_BITS_EXACT)
		return spec->type == ELEMENT_INT8VEC ? elements_bytes(x) : elements_floats(x);
	memcpy(&scale, (const char *) x - code_head_size(spec), sizeof(scale));
	return elements_halves(x, scale);
}

/* Returns 1 / length of a vector, or 0 if the length is not within SHORTEST to LONGEST. */
static float
inverse_length(const float *vector, size_t dims)
{
	double length = distance_length(vector, dims);

	return length >= SHORTEST && length <= LONGEST ? (float) (1 / length) : 0;
}

/* Returns the scale, a power of two, by which a vector is divided to store it as halves. */
static float
half_scale(const float *vector, size_t dims)
{
	float min;
	float max;
	int exponent;

	distance->range(vector, dims, &min, &max);
	max = fmaxf(max, -min);
	if (!(max > 0))
		return 1;
	exponent = ilogbf(max) - HALF_EXPONENT;
	/*
	 * do not scale a vector of halves whose greatest element is above 2^15: it would lose subnormal
	 * elements
	 */
	if (exponent > 0 && max < HALF_OVERFLOW)
		exponent = 0;
	/* both the scale and its inverse have to be normal floats */
	return ldexpf(1.0f, exponent < -126 ? -126 : exponent);
}

/*
 * Writes a vector in the format of an exact code, and returns its elements. `to` has to be
 * filled with zeros.
 */
static Elements
write_exact(const CodeSpec *spec, const float *vector, void *to)
{
	size_t dims = (size_t) spec->dims;
	Elements v = exact_elements(spec, to);

	if (v.kind == ELEMENTS_FLOATS)
		memcpy(to, vector, dims * sizeof(float));
	else if (v.kind == ELEMENTS_BYTES)
		for (size_t i = 0; i < dims; i++)
			((int8_t *) to)[i] = (int8_t) vector[i];
	else
		for (size_t i = 0; i < dims; i++)
			((uint8_t *) to)[i / 8] |= (uint8_t) ((vector[i] != 0) << i % 8);
	return v;
}

static void
exact_encode(const Quantizer *quantizer, const float *vector, void *code, void *scratch)
{
	const CodeSpec *spec = &quantizer->spec;
	size_t dims = (size_t) spec->dims;
	char *elements = (char *) code + code_head_size(spec);

	memset(code, 0, quantizer->size);
	if (spec->bits == CODE_BITS_EXACT)
		write_exact(spec, vector, elements);
	else
	{
		float scale = half_scale(vector, dims);

		memcpy(code, &scale, sizeof(scale));
		distance->half_from_f32((half *) elements, vector, 1 / scale, dims);
		distance->f32_from_half(scratch, (half *) elements, scale, dims);
		vector = scratch;
	}
	if (spec->metric == METRIC_COSINE)
	{
		float inverse = inverse_length(vector, dims);

		memcpy(elements - sizeof(inverse), &inverse, sizeof(inverse));
	}
}

static void
exact_decode(const Quantizer *quantizer, const void *code, float *vector, void *scratch)
{
	const CodeSpec *spec = &quantizer->spec;
	size_t dims = (size_t) spec->dims;
	Elements v = exact_elements(spec, (const char *) code + code_head_size(spec));

	(void) scratch;
	if (v.kind == ELEMENTS_FLOATS)
		memcpy(vector, v.x, dims * sizeof(float));
	else if (v.kind == ELEMENTS_HALVES)
		distance->f32_from_half(vector, v.x, v.scale, dims);
	else if (v.kind == ELEMENTS_BYTES)
		for (size_t i = 0; i < dims; i++)
			vector[i] = ((const int8_t *) v.x)[i];
	else
		for (size_t i = 0; i < dims; i++)
			vector[i] = (float) (((const uint8_t *) v.x)[i / 8] >> i % 8 & 1);
}

static double
operator_distance(const CodeQuery *query, const void *code)
{
	const CodeSpec *spec = &query->quantizer->spec;

	return code_operator_distance(spec->type, spec->metric, query->elements,
								  exact_elements(spec, (const char *) code + code_head_size(spec)),
								  (size_t) spec->dims);
}

/*
 * Returns the maximum amount by which code_exact_distance() may be less than an estimate. Hamming
 * distances are integers that float32 represents exactly. So are sums, unless they were too large
 * or too small for float32. The sums of bytes are integers that are rounded if they are large.
 */
static float
exact_rounding(const CodeQuery *query, float estimate)
{
	double vanished = (double) query->quantizer->spec.dims * FLT_MIN;

	switch (query->quantizer->spec.metric)
	{
		case METRIC_HAMMING:
			return 0;
		case METRIC_JACCARD:
			return FLT_EPSILON * estimate;
		case METRIC_COSINE:
			return COSINE_ROUNDING(query->quantizer->spec.dims);
		default:
			if (query->quantizer->spec.type == ELEMENT_INT8VEC)
				return FLT_EPSILON * fabsf(estimate);
			if (fabsf(estimate) >= CODE_LARGE)
				return CODE_LARGE_ROUNDING * fabsf(estimate);
			if (fabsf(estimate) < vanished)
				return (float) vanished;
			/* another library adds the terms in another order, as estimates of cosines do */
			return code_other_operator != NULL
					   ? COSINE_ROUNDING(query->quantizer->spec.dims) * fabsf(estimate)
					   : 0;
	}
}

static float
exact_distance(const CodeQuery *query, const void *code, float *bound)
{
	const CodeSpec *spec = &query->quantizer->spec;
	Elements v = exact_elements(spec, (const char *) code + code_head_size(spec));
	float inverse = 0;
	float estimate;

	if (spec->metric == METRIC_COSINE)
		memcpy(&inverse, (const char *) v.x - sizeof(inverse), sizeof(inverse));
	inverse *= query->inverse;
	if (inverse > 0)
		estimate = (float) (1 - distance->sum(METRIC_IP, query->elements, v, (size_t) spec->dims) *
									inverse);
	else
	{
		double exact = distance_between(spec->metric, query->elements, v, (size_t) spec->dims);

		/* the cosine distance of a zero vector is NaN; it is ordered as if at a right angle */
		estimate = code_compressed(isnan(exact) ? 1 : exact);
	}
	if (bound != NULL)
		*bound = exact_rounding(query, estimate);
	return estimate;
}

static void
exact_distances(const CodeQuery *query, const void *const *codes, int n, float *dist, float *bound)
{
	for (int i = 0; i < n; i++)
		dist[i] = exact_distance(query, codes[i], bound != NULL ? &bound[i] : NULL);
}

static void
exact_query(CodeQuery *query, const float *vector, void *scratch)
{
	const CodeSpec *spec = &query->quantizer->spec;
	size_t dims = (size_t) spec->dims;

	(void) scratch;
	if (spec->bits == CODE_BITS_EXACT)
	{
		memset(query->data, 0, query->quantizer->size);
		query->elements = write_exact(spec, vector, query->data);
	}
	else
	{
		memcpy(query->data, vector, dims * sizeof(float));
		query->elements = elements_floats(query->data);
	}
	if (spec->metric == METRIC_COSINE)
		query->inverse = inverse_length(vector, dims);
}

static void
exact_query_code(CodeQuery *query, const void *code, void *scratch)
{
	const CodeSpec *spec = &query->quantizer->spec;
	const char *elements = (const char *) code + code_head_size(spec);

	if (spec->bits == CODE_BITS_EXACT)
	{
		memcpy(query->data, elements, query->quantizer->size - code_head_size(spec));
		query->elements = exact_elements(spec, query->data);
		if (spec->metric == METRIC_COSINE)
			memcpy(&query->inverse, elements - sizeof(float), sizeof(float));
		return;
	}
	exact_decode(query->quantizer, code, scratch, NULL);
	exact_query(query, scratch, NULL);
}

const CodeFamily exact_family = {
	.encode = exact_encode,
	.decode = exact_decode,
	.query = exact_query,
	.query_code = exact_query_code,
	.distances = exact_distances,
	.exact_distance = operator_distance,
	.rounding = exact_rounding,
};
