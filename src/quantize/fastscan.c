/*
 * fastscan.c: encodes residuals for blocks, and prepares queries for them; see fastscan.h.
 *
 * The further bits of a row are two floats, scale and error, and then the bits of each level below
 * the highest. These are 1, 3 or 7 bits. They are packed in parts of 1, 2 and 4 bits, the lowest
 * first, for which distance->dot() has loops.
 */
#include <float.h>
#include <string.h>

#include "quantize/fastscan.h"
#include "quantize/pq.h"
#include "quantize/rabitq.h"
#include "quantize/width.h"

/*
 * Tangents of the angles that stand for other errors than those of the code: of lookup tables with
 * 7 bits together with a query of 8 bits, and of a scale with 16 bits.
 */
#define QUERY_TANGENT 0.03
#define SHORT_SCALE_ERROR 0x1p-9

/* The 16 combinations of four signs, as a panel. Bit d of a codeword's number is dimension d. */
static const float sign_codebook[4][PANEL_WIDTH] = {
	{-1, 1, -1, 1, -1, 1, -1, 1, -1, 1, -1, 1, -1, 1, -1, 1},
	{-1, -1, 1, 1, -1, -1, 1, 1, -1, -1, 1, 1, -1, -1, 1, 1},
	{-1, -1, -1, -1, 1, 1, 1, 1, -1, -1, -1, -1, 1, 1, 1, 1},
	{-1, -1, -1, -1, -1, -1, -1, -1, 1, 1, 1, 1, 1, 1, 1, 1},
};

/* The factors that turn a product with a decoded direction into an estimate. */
typedef struct Factors
{
	float scale;
	float error;
} Factors;

/* The parts of the scratch memory. */
typedef struct Scratch
{
	float *residual; /* dims */
	float *products; /* PANEL_WIDTH for each group */
	uint8_t *bytes;  /* as many: the lookup tables, or the levels and parts of them */
} Scratch;

static size_t
group_dims(int bits)
{
	return bits < 0 ? (size_t) (-4 * bits) : 4;
}

size_t
fastscan_padded(int dims, int bits)
{
	size_t unit = 8 * group_dims(bits);

	return ((size_t) dims + unit - 1) / unit * unit;
}

FastScanQuantizer
fastscan_quantizer(int dims, size_t padded, int bits, Metric metric, const float *codebooks)
{
	size_t code_size = padded / group_dims(bits) / 2;

	return (FastScanQuantizer){
		.dims = padded,
		.bits = bits,
		.metric = metric,
		.group_dims = group_dims(bits),
		.codebooks = bits < 0 ? codebooks : sign_codebook[0],
		.codebook_stride = bits < 0 ? pq_codebook_floats(group_dims(bits)) : 0,
		.code_size = code_size,
		.block_size = BLOCK_ROWS * (code_size + sizeof(float) + sizeof(uint32_t)),
		.further_size = bits > 1 ? sizeof(Factors) + padded / 8 * (size_t) (bits - 1) : 0,
		.widening = dims < CODE_FEW_DIMS ? sqrtf(CODE_FEW_DIMS / (float) dims) : 1,
	};
}

size_t
fastscan_scratch_size(const FastScanQuantizer *quantizer)
{
	return quantizer->dims * (sizeof(float) + PANEL_WIDTH / 4 * (sizeof(float) + 1));
}

static Scratch
divide_scratch(const FastScanQuantizer *quantizer, const void *scratch)
{
	float *residual = (float *) scratch;
	float *products = residual + quantizer->dims;

	return (Scratch){residual, products,
					 (uint8_t *) (products + quantizer->dims / 4 * PANEL_WIDTH)};
}

/*
 * Returns the factors for a decoded direction x, from sums[0] = |x|^2 and sums[1] = <x, r / |r|>.
 */
static Factors
make_factors(const FastScanQuantizer *quantizer, double length, const float sums[2])
{
	double square_tangent;

	/* the residual is 0, or the codewords say nothing about it */
	if (!(sums[1] > 0))
		return (Factors){0, (float) length};
	square_tangent = fmax(sums[0] / ((double) sums[1] * sums[1]) - 1, 0);
	return (Factors){
		(float) (length / sums[1]),
		(float) (length * quantizer->widening *
				 sqrt((square_tangent + QUERY_TANGENT * QUERY_TANGENT) / (quantizer->dims - 1))),
	};
}

/* Returns the upper 16 bits of a float that is not negative, rounded to the nearest. */
static uint32_t
upper_half(float value)
{
	uint32_t bits;

	memcpy(&bits, &value, sizeof(bits));
	return (bits + 0x8000) >> 16;
}

/*
 * Rounds a direction to the levels of RaBitQ. Writes the further bits, and replaces the levels in
 * `bytes` by a codeword for each group. Sets `sums` for the codewords, as make_factors() needs it.
 */
static void
encode_levels(const FastScanQuantizer *quantizer, const float *direction, double length,
			  uint8_t *bytes, uint8_t *further, float sums[2])
{
	size_t n = quantizer->dims;
	int lower_bits = quantizer->bits - 1;
	uint8_t *part = bytes + n;
	Factors factors;
	float product = 0;

	if (length > 0)
		rabitq_round(direction, quantizer->bits, WIDTH_TRIALS, n, bytes, sums);
	else
		memset(bytes, 0, n);
	factors = make_factors(quantizer, length, sums);
	if (lower_bits > 0)
		memcpy(further, &factors, sizeof(factors));
	/* parts of 1, 2 and 4 bits begin at the bits 0, 1 and 3 */
	for (int width = 1; width <= lower_bits; width *= 2)
	{
		for (size_t i = 0; i < n; i++)
			part[i] = bytes[i] >> (width - 1) & ((1 << width) - 1);
		distance->pack(part, further + sizeof(factors) + n / 8 * (size_t) (width - 1), width, n);
	}
	for (size_t i = 0; i < n; i += 4)
	{
		int codeword = 0;

		for (size_t d = 0; d < 4; d++)
			codeword |= bytes[i + d] >> lower_bits << d;
		for (size_t d = 0; d < 4; d++)
			product += direction[i + d] * sign_codebook[d][codeword];
		bytes[i / 4] = (uint8_t) codeword;
	}
	sums[0] = (float) n;
	sums[1] = product;
}

void
fastscan_encode(const FastScanQuantizer *quantizer, const float *vector, const float *centroid,
				uint8_t *block, size_t row, uint8_t *further, void *scratch)
{
	Scratch memory = divide_scratch(quantizer, scratch);
	size_t n = quantizer->dims;
	uint8_t *adds = block + BLOCK_ROWS * quantizer->code_size;
	double residual_sums[2];
	float sums[2] = {0, 0};
	double length;
	float add;
	Factors factors;
	uint32_t word;

	distance->residual(memory.residual, vector, 1, centroid, 1, n, residual_sums);
	length = sqrt(residual_sums[0]);
	add = (float) residual_sums[0];
	if (quantizer->metric == METRIC_IP)
		add = (float) (residual_sums[1] / fmax(distance_length(centroid, n), FLT_MIN));
	if (length > 0)
		distance->residual(memory.residual, vector, 1, centroid, 1 / length, n, residual_sums);

	if (quantizer->bits < 0)
		pq_encode(quantizer->codebooks, n, quantizer->group_dims, memory.residual, memory.products,
				  memory.bytes, sums);
	else
		encode_levels(quantizer, memory.residual, length, memory.bytes, further, sums);
	for (size_t j = 0; j < quantizer->code_size; j++)
	{
		const uint8_t *codewords = memory.bytes + j / 4 * 8 + j % 4;

		block[block_position(row, j)] = (uint8_t) (codewords[0] | codewords[4] << 4);
	}
	factors = make_factors(quantizer, length, sums);
	word = upper_half(factors.scale) << 16 |
		   upper_half(factors.error + (float) (SHORT_SCALE_ERROR * length));
	memcpy(adds + row * sizeof(add), &add, sizeof(add));
	memcpy(adds + BLOCK_ROWS * sizeof(add) + row * sizeof(word), &word, sizeof(word));
}

/* Returns the factor that brings numbers up to this absolute value into [-limit, limit]. */
static float
scale_into(float greatest, float limit)
{
	return greatest > limit * FLT_MIN ? limit / greatest : 0;
}

void
fastscan_prepare(const FastScanQuantizer *quantizer, const float *vector, const float *centroid,
				 Metric metric, float deviations, FastScanQuery *query, void *scratch)
{
	Scratch memory = divide_scratch(quantizer, scratch);
	size_t n = quantizer->dims;
	BlockQuery *block = &query->block;
	float times = metric == METRIC_L2 ? 2 : 1; /* of <r, y> in the distance */
	float square;
	float greatest;

	if (metric == METRIC_L2)
	{
		block->base = square = distance->subtract(memory.residual, vector, 1, centroid, n);
		block->add_weight = 1;
	}
	else
	{
		double product =
			distance->sum(METRIC_IP, elements_floats(vector), elements_floats(centroid), n);
		double length = quantizer->metric == METRIC_IP ? distance_length(centroid, n) : 0;
		double along = length > FLT_MIN ? product / length : 0;

		square = distance->subtract(memory.residual, vector,
									along != 0 ? (float) (along / length) : 0, centroid, n);
		block->base = (float) -product;
		block->add_weight = (float) -along;
	}
	greatest =
		distance->group_products(memory.residual, n, quantizer->group_dims, quantizer->codebooks,
								 quantizer->codebook_stride, memory.products);
	distance->round_bytes(memory.products, scale_into(greatest, TABLE_ZERO - 1), TABLE_ZERO,
						  n / quantizer->group_dims * PANEL_WIDTH, memory.bytes);
	block->tables = memory.bytes;
	block->step = times * greatest / (TABLE_ZERO - 1);
	query->level_step = times;
	query->weight = times * sqrtf(square);
	block->bound_weight = deviations * query->weight;
}

void
fastscan_prepare_refine(const FastScanQuantizer *quantizer, FastScanQuery *query,
						const void *scratch)
{
	const float *residual = divide_scratch(quantizer, scratch).residual;
	float least;
	float greatest;

	distance->range(residual, quantizer->dims, &least, &greatest);
	greatest = greatest > -least ? greatest : -least;
	distance->round_bytes(residual, scale_into(greatest, INT8_MAX), 128, quantizer->dims,
						  (uint8_t *) query->levels);
	query->level_sum =
		(float) distance->center((uint8_t *) query->levels, query->levels, 8, quantizer->dims);
	query->level_step *= greatest / INT8_MAX;
}

/*
 * With B bits, a level is 2^(B-1) * (sign + 1) / 2 + lower, and stands for level - center. The
 * product of y with the signs is known from the block.
 */
float
fastscan_refine(const FastScanQuantizer *quantizer, const FastScanQuery *query, float known,
				float product, const uint8_t *further, float *deviation)
{
	size_t n = quantizer->dims;
	float sign_weight = (float) (1 << quantizer->bits) / 4;
	const uint8_t *parts = further + sizeof(Factors);
	int32_t lower = 0;
	Factors factors;

	for (int width = 1; width < quantizer->bits; width *= 2)
		lower += distance->dot(parts + n / 8 * (size_t) (width - 1), query->levels, width, n) *
				 (1 << (width - 1));
	memcpy(&factors, further, sizeof(factors));
	*deviation = factors.error * query->weight;
	return known - factors.scale *
					   (sign_weight * product +
						query->level_step *
							((float) lower + (sign_weight - code_widths[quantizer->bits].center) *
												 query->level_sum));
}
