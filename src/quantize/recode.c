/*
 * recode.c: decodes codes, and encodes the results again; see recode.h.
 *
 * The error of RaBitQ has a random direction only if the vector does not depend on the rotation. A
 * decoded vector does: it is on the grid of its old code. If the centroid shifts by less than a
 * step of the grid, rounding gives the old levels again, and the shift is lost. Queries often have
 * the direction of the shift, so their estimates would be biased. Therefore the shift is
 * exaggerated until the error in its direction is no larger than in others.
 */
#include <float.h>

#include "quantize/recode.h"
#include "quantize/fastscan_internal.h"
#include "quantize/bits.h"

/* Error in the direction of the shift that counts as random, in standard deviations. */
#define RANDOM_BIAS 1.5

/* Maximum number of encodings of a vector. With 4 bits, the first one is usually kept. */
#define MAX_ATTEMPTS 12

/* Maximum length of a decoded vector. Without a limit, errors could grow until they overflow. */
#define LONGEST_DECODED (1.5 * FASTSCAN_LONGEST)

/* The state of recode_encode(). */
typedef struct Recoding
{
	const FastScanQuantizer *quantizer;
	double length;       /* of the residual */
	float *direction;    /* of the residual */
	float *shift;        /* the part of the centroid's shift that is orthogonal to the residual */
	double shift_length; /* never 0 */
	float *work;
	float inherited; /* DecodeError.deviation */
	void *scratch;
} Recoding;

size_t
recode_scratch_size(const FastScanQuantizer *quantizer)
{
	return 3 * quantizer->dims * sizeof(float) + fastscan_scratch_size(quantizer);
}

static double
product(const float *a, const float *b, size_t n)
{
	return distance->sum(METRIC_IP, elements_floats(a), elements_floats(b), n);
}

/* Shifts each of n bytes to the left by `nbits` bits, and puts those of `part` in their place. */
static void
append_bits(uint8_t *levels, const uint8_t *part, int nbits, size_t n)
{
	for (size_t i = 0; i < n; i += sizeof(uint64_t))
	{
		uint64_t high;
		uint64_t low;

		memcpy(&high, levels + i, sizeof(high));
		memcpy(&low, part + i, sizeof(low));
		high = high << nbits | low;
		memcpy(levels + i, &high, sizeof(high));
	}
}

/* Writes the vector that a code's `scale` is multiplied with to x. `scratch` has 2 * dims bytes. */
static void
decode_direction(const FastScanQuantizer *quantizer, FastScanCode code, float *x, uint8_t *scratch)
{
	static const uint8_t signs[PANEL_WIDTH][4] = {
		{0, 0, 0, 0}, {1, 0, 0, 0}, {0, 1, 0, 0}, {1, 1, 0, 0}, {0, 0, 1, 0}, {1, 0, 1, 0},
		{0, 1, 1, 0}, {1, 1, 1, 0}, {0, 0, 0, 1}, {1, 0, 0, 1}, {0, 1, 0, 1}, {1, 1, 0, 1},
		{0, 0, 1, 1}, {1, 0, 1, 1}, {0, 1, 1, 1}, {1, 1, 1, 1},
	};
	size_t n = quantizer->dims;
	uint8_t *levels = scratch;
	uint8_t *part = scratch + n;

	for (size_t j = 0, size = quantizer->code_size; j < size; j += 4)
	{
		const uint8_t *first = code.block + block_position(code.row, j);

		for (size_t k = 0; k < 4; k++)
		{
			uint8_t byte = first[block_position(0, k)];

			part[2 * j + k] = byte & 15;
			part[2 * j + k + 4] = byte >> 4;
		}
	}
	if (quantizer->bits < 0)
	{
		for (size_t g = 0; g < 2 * quantizer->code_size; g++)
			for (size_t d = 0; d < quantizer->group_dims; d++)
				*x++ = quantizer
						   ->codebooks[g * quantizer->codebook_stride + d * PANEL_WIDTH + part[g]];
		return;
	}
	for (size_t g = 0; g < n / 4; g++)
		memcpy(levels + 4 * g, signs[part[g]], 4);
	if (code.further == NULL)
	{
		distance->line_values(levels, -1, 2, n, x);
		return;
	}
	for (int nbits = quantizer->bits / 2; nbits > 0; nbits /= 2)
	{
		distance->unpack(code.further + sizeof(Factors) + n / 8 * (size_t) (nbits - 1), part, nbits,
						 n);
		append_bits(levels, part, nbits, n);
	}
	distance->line_values(levels, -bits_properties[quantizer->bits].center, 1, n, x);
}

bool
recode_decode(const FastScanQuantizer *quantizer, FastScanCode code, const float *centroid,
			  float *vector, DecodeError *error, void *scratch)
{
	size_t n = quantizer->dims;
	float *x = scratch;
	float add;
	Factors factors = get_block_factors(quantizer, code, &add);
	double length;

	if (code.further != NULL)
		memcpy(&factors, code.further, sizeof(factors));
	decode_direction(quantizer, code, x, (uint8_t *) (x + n));
	(void) distance->subtract(vector, centroid, -factors.scale, x, n);
	if (quantizer->metric == METRIC_IP && (length = distance_length(centroid, n)) > FLT_MIN)
	{
		/* `add` is the part in the centroid's direction, which matters most for similar vectors */
		double times = (add - factors.scale * product(x, centroid, n) / length) / length;

		for (size_t i = 0; i < n; i++)
			vector[i] += (float) (times * centroid[i]);
	}
	length = distance_length(vector, n);
	if (!isfinite(length + add + factors.error) || factors.error < 0)
		return false;
	*error = (DecodeError){factors.error, 0, centroid};
	if (quantizer->metric == METRIC_L2)
		error->excess = (float) ((double) factors.scale * factors.scale * product(x, x, n) - add);
	if (length > LONGEST_DECODED || factors.error > LONGEST_DECODED)
	{
		/* only the maximum length of the exact vector is known */
		memset(vector, 0, n * sizeof(float));
		*error = (DecodeError){FASTSCAN_LONGEST, 0, centroid};
	}
	return true;
}

/*
 * Returns the factors with which a code stands for the residual. Sets *bias to its error in the
 * direction of the shift, or to 0 if that can be random.
 */
static Factors
fit_code(const Recoding *recoding, FastScanCode code, double *bias)
{
	size_t n = recoding->quantizer->dims;
	float *x = recoding->work;
	float sums[2];
	Factors factors;
	double error;
	double beyond;

	decode_direction(recoding->quantizer, code, x, recoding->scratch);
	sums[0] = (float) product(x, x, n);
	sums[1] = (float) product(x, recoding->direction, n);
	factors = make_factors(recoding->quantizer, recoding->length, sums);
	error = factors.scale * product(x, recoding->shift, n) / recoding->shift_length;
	beyond = fmax(fabs(error) - RANDOM_BIAS * factors.error, 0);
	*bias = beyond > recoding->inherited / 4 ? error : 0;
	/* two standard deviations cover the remaining bias for any query */
	factors.error = (float) hypot(hypot(factors.error, recoding->inherited), beyond / 2);
	return factors;
}

/* Writes the code of the residual after it has been moved against the shift by this distance. */
static void
round_moved(const Recoding *recoding, double move, FastScanCode code)
{
	const float *direction = recoding->direction;
	double sums[2];

	if (move != 0)
	{
		double times = move / recoding->shift_length / recoding->length;

		distance->residual(recoding->work, recoding->shift, times, direction,
						   -1 / hypot(1, move / recoding->length), recoding->quantizer->dims, sums);
		direction = recoding->work;
	}
	/* trying more scales would gain little, compared with the error that the vector has already */
	(void) fastscan_round(recoding->quantizer, direction, recoding->length, 1, code,
						  recoding->scratch);
}

/*
 * Writes a code without bias, and returns its factors. The distance by which the residual is moved
 * for this is doubled until the bias changes its sign, and then bisected.
 */
static Factors
round_without_bias(const Recoding *recoding, FastScanCode code)
{
	double move = 0;
	double too_little = 0;
	double too_much = 0;

	for (int attempt = 1;; attempt++)
	{
		Factors factors;
		double bias;

		round_moved(recoding, move, code);
		factors = fit_code(recoding, code, &bias);
		if (bias == 0 || attempt == MAX_ATTEMPTS)
			return factors;
		if (bias * move > 0)
			too_little = move;
		else
			too_much = move;
		move = move == 0 ? bias : too_much == 0 ? 2 * move : (too_little + too_much) / 2;
	}
}

void
recode_encode(const FastScanQuantizer *quantizer, const float *vector, const DecodeError *error,
			  const float *centroid, FastScanCode code, void *scratch)
{
	size_t n = quantizer->dims;
	float *floats = scratch;
	Recoding recoding = {
		.quantizer = quantizer,
		.direction = floats,
		.shift = floats + n,
		.work = floats + 2 * n,
		.inherited = error->deviation,
		.scratch = floats + 3 * n,
	};
	Factors factors;
	double bias;
	float add;

	if (error->deviation == 0)
	{
		fastscan_encode(quantizer, vector, centroid, code, scratch);
		return;
	}
	recoding.length = fastscan_residual(quantizer, vector, centroid, recoding.direction, &add);
	(void) distance->subtract(recoding.work, centroid, 1, error->centroid, n);
	(void) distance->subtract(recoding.shift, recoding.work,
							  (float) product(recoding.work, recoding.direction, n),
							  recoding.direction, n);
	recoding.shift_length = fmax(distance_length(recoding.shift, n), FLT_MIN);
	factors = round_without_bias(&recoding, code);
	if (code.further != NULL)
	{
		memcpy(code.further, &factors, sizeof(factors));
		code.further = NULL;
		factors = fit_code(&recoding, code, &bias);
	}
	put_block_factors(quantizer, code, add - error->excess, factors, recoding.length);
}

/* Returns the standard deviation of the terms 2 <e_i, e_j>, divided by the square of `error`. */
static inline float
pair_weight(const FastScanQuantizer *quantizer)
{
	return sqrtf(2 * (float) quantizer->dims) / quantizer->widening;
}

static inline float
greater(float a, float b)
{
	return a > b ? a : b;
}

BlockQuery
recode_block_query(const FastScanQuantizer *quantizer, const FastScanQuery *query, float deviations)
{
	BlockQuery block = query->block;

	if (query->metric == METRIC_IP)
		block.bound_weight = deviations * query->length;
	else
	{
		block.bound_weight =
			deviations * greater(query->weight, 2 * sqrtf(greater(block.threshold, 0)));
		block.square_weight = deviations * pair_weight(quantizer);
	}
	return block;
}

float
recode_bound(const FastScanQuantizer *quantizer, const FastScanQuery *query, float deviations,
			 float estimate, float error)
{
	float most = deviations * error;
	float farthest;

	if (query->metric == METRIC_IP)
		return most * query->length;
	/* the greatest |q - v| with |q - v|^2 - 2 * most * |q - v| <= estimate */
	farthest = most + sqrtf(most * most + greater(estimate, 0));
	return most * greater(greater(query->weight, 2 * farthest), error * pair_weight(quantizer));
}
