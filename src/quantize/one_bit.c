/*
 * one_bit.c: shortens RaBitQ codes to 1 bit per dimension, and estimates distances from them.
 *
 * The symbols are those of rabitq.c. s is the vector of the signs of x, with elements +1 and -1.
 * Like x, it gives an unbiased estimate of products with o, if it is divided by <s, o> (Gao and
 * Long, "RaBitQ", SIGMOD 2024, section 3.2). That factor is estimated from the longer code, so no
 * vector is needed: o is replaced by its projection on x, which gives
 * r / <s, o> = g <x, x> / <s, x>. The longer code's usual estimate, g <x, s>, would be 1.5 % too
 * high with 4 bits, because s depends on the rounding errors of x.
 *
 * After the rotation, the elements of o are nearly Gaussian. So <s, o> is within a few percent of
 * sqrt(2 n / pi), and the radius and the error need not be stored: both follow from `rescale`.
 */
#include <math.h>
#include <string.h>

#include "quantize/bits.h"
#include "quantize/centroid_list.h"
#include "quantize/metric.h"
#include "quantize/one_bit.h"
#include "quantize/quantizer_internal.h"

#define PI 3.14159265f
/*
 * Standard deviation of rescale * <s, y> as an estimate of r <o, y>, for rescale = 1 and a y of
 * length 1 at a right angle to o: sqrt(1 - 2 / pi).
 */
#define UNIT_DEVIATION 0.6028f
/*
 * The error of an estimate is proportional to the sine of the angle between the two residuals. The
 * angle is only estimated, too, so the square of its cosine is lowered by this fraction. That is
 * about twice the standard deviation of that square for equal vectors with 256 dimensions.
 */
#define SQUARE_COSINE_MARGIN 0.06f
/*
 * With 4 bits, the projection of o on x gives a <s, o> that is too high by this factor, because
 * Gaussian elements are nearer to 0 than the middle of their levels, on average. Measured by
 * test/c/one_bit_test.c.
 */
#define FOUR_BIT_EXCESS 1.005
/* Maximum rounding error of an estimate, relative to the sum of its terms' absolute values. */
#define ROUNDING 1e-6f

/*
 * In a OneBitCode, `add` is as in the longer code. `rescale` is r / <s, o>, with the number of the
 * centroid; see centroid_number().
 */
#define NUMBER_OFFSET offsetof(OneBitCode, rescale)

/* Returns the bytes of the signs of a code with n dimensions. Unused bits are zero. */
static size_t
signs_size(size_t n)
{
	return CODE_ROUND_UP(n, 64) / 8;
}

size_t
one_bit_size(const CodeSpec *spec)
{
	if (!code_metric(spec->metric)->has_centroid || (spec->bits != 4 && spec->bits != 8) ||
		spec->dims < ONE_BIT_MIN_DIMS)
		return 0;
	return sizeof(OneBitCode) + signs_size(spec_padded(spec));
}

void
one_bit_encode(const Quantizer *quantizer, const void *code, void *one_bit)
{
	static const int8_t zeros[CODE_MAX_DIMS];
	const RabitqFactors *factors = code;
	OneBitCode *out = one_bit;
	size_t n = quantizer->padded;
	int8_t x[CODE_MAX_DIMS + DISTANCE_PADDING];
	double sum; /* of the absolute values of x */
	double squares;
	double weight;

	(void) distance->center((const uint8_t *) (factors + 1), x, quantizer->spec.bits, n);
	memset(out->signs, 0, signs_size(n));
	for (size_t i = 0; i < n; i += 8)
	{
		unsigned signs = 0;

		for (size_t j = 0; j < 8; j++)
			signs |= (unsigned) (x[i + j] > 0) << j;
		out->signs[i / 8] = (uint8_t) signs;
	}
	sum = distance->sum(METRIC_L1, elements_bytes(x), elements_bytes(zeros), n);
	squares = distance->sum(METRIC_IP, elements_bytes(x), elements_bytes(x), n);
	/* center() doubles levels of less than 8 bits */
	weight = quantizer->spec.bits == 4 ? FOUR_BIT_EXCESS / 2 : 1;
	out->add = factors->add;
	out->rescale = sum > 0 ? code_clamp(weight * factors->rescale * squares / sum) : 0;
	set_centroid_number(&out->rescale, code_centroid_of(code));
}

/* Returns a view's query for 1-bit codes. Prepares it on its first use. */
static const SignQuery *
sign_query(const CodeQuery *view)
{
	const Quantizer *quantizer = view->quantizer;
	SignQuery *query = view_signs(view);
	const int8_t *levels = view->data;
	int8_t *q = (int8_t *) query + SIGN_QUERY_HEADER;
	size_t width = signs_size(quantizer->padded);
	bool is_l2 = quantizer->spec.metric == METRIC_L2;
	float unit = (float) view->unit;
	float weight = is_l2 ? 2 * unit : unit; /* of the residuals' product in the distance */

	if (query->q != NULL)
		return query;
	memset(q, 0, 8 * width + DISTANCE_PADDING);
	for (size_t j = 0; j < quantizer->padded / 8; j++)
		for (size_t k = 0; k < 8; k++)
			q[k * width + j] = levels[8 * j + k];
	*query = (SignQuery){
		.q = q,
		.n = 8 * width,
		.scale = 2 * view->scale,
		/* the product of -1 in each dimension with the query's residual */
		.offset = view->offset / bits_properties[quantizer->spec.bits].center,
		.unit = unit,
		.add = is_l2 ? view->radius * view->radius : (float) view->add,
		.weight = weight,
		.error = weight * UNIT_DEVIATION,
		.square = view->radius * view->radius,
		.kept = 1 - SQUARE_COSINE_MARGIN,
		/* gives the square of the part of the query's residual that is parallel to o */
		.along = PI / 2 / (float) quantizer->padded,
		.rounding = ROUNDING,
		.least = CODE_MIN_ESTIMATE,
		.greatest = CODE_MAX_ESTIMATE,
	};
	return query;
}

void
one_bit_distances(const CodeQuery *query, const void *const *codes, int n, float *dist,
				  float *deviation)
{
	for (int i = 0, run; i < n; i += run)
	{
		run = centroid_run(codes + i, n - i, NUMBER_OFFSET);
		distance->sign_distances(
			sign_query(rabitq_view(query, centroid_number(codes[i], NUMBER_OFFSET))), codes + i,
			(size_t) run, dist + i, deviation + i);
	}
}

/*
 * Two Gaussian vectors at an angle of t differ in the fraction t / pi of their signs (Charikar,
 * "Similarity estimation techniques from rounding algorithms", STOC 2002, section 3).
 */
float
one_bit_distance_between(const Quantizer *quantizer, const void *a, const void *b)
{
	const OneBitCode *x = a;
	const OneBitCode *y = b;
	float n = (float) quantizer->padded;
	float differing = (float) distance->hamming(x->signs, y->signs, signs_size(quantizer->padded));
	double product = (double) x->rescale * y->rescale * (2 * n / PI * cosf(PI * differing / n));
	double sum = (double) x->add + y->add;

	if (centroid_number(x, NUMBER_OFFSET) != centroid_number(y, NUMBER_OFFSET))
		return INFINITY;
	if (quantizer->spec.metric == METRIC_L2)
		return code_compressed(sum - 2 * product);
	return code_compressed(sum - centroid_at(quantizer, centroid_number(x, NUMBER_OFFSET))->square -
						   product + (quantizer->spec.metric == METRIC_COSINE));
}
