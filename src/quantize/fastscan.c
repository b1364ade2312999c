/*
 * fastscan.c: encodes residuals for blocks, and prepares queries for them; see fastscan.h.
 *
 * The further bits of a row are two floats, scale and error, and then the bits of each level below
 * the highest. These are 1, 3 or 7 bits. They are packed in parts of 1, 2 and 4 bits, the lowest
 * first, for which distance->dot() has loops.
 */
#include <float.h>
#include <string.h>

#include "quantize/fastscan_internal.h"
#include "quantize/pq.h"
#include "quantize/rabitq.h"
#include "quantize/bits.h"

/* The 16 combinations of four signs, as a panel. Bit d of a codeword's number is dimension d. */
static const float sign_codebook[4][PANEL_WIDTH] = {
	{-1, 1, -1, 1, -1, 1, -1, 1, -1, 1, -1, 1, -1, 1, -1, 1},
	{-1, -1, 1, 1, -1, -1, 1, 1, -1, -1, 1, 1, -1, -1, 1, 1},
	{-1, -1, -1, -1, 1, 1, 1, 1, -1, -1, -1, -1, 1, 1, 1, 1},
	{-1, -1, -1, -1, -1, -1, -1, -1, 1, 1, 1, 1, 1, 1, 1, 1},
};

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

/* Copies `nbits` bits of each of n levels to `part`, from bit `first` on. */
static void
extract_bits(const uint8_t *levels, int first, int nbits, size_t n, uint8_t *part)
{
	uint64_t mask = UINT64_C(0x0101010101010101) * ((1U << nbits) - 1);

	for (size_t i = 0; i < n; i += sizeof(mask))
	{
		uint64_t word;

		memcpy(&word, levels + i, sizeof(word));
		word = word >> first & mask;
		memcpy(part + i, &word, sizeof(word));
	}
}

/*
 * Rounds a direction to the levels of RaBitQ. Writes the further bits, and a codeword for each
 * group to memory.bytes. Sets `sums` for the codewords, as make_factors() needs it.
 */
static void
encode_levels(const FastScanQuantizer *quantizer, const float *direction, double length,
			  int nscales, Scratch memory, uint8_t *further, float sums[2])
{
	uint8_t *bytes = memory.bytes;
	size_t n = quantizer->dims;
	int lower_bits = quantizer->bits - 1;
	uint8_t *part = bytes + n;
	Factors factors;

	if (length > 0)
		rabitq_round(direction, quantizer->bits, nscales, n, bytes, sums);
	else
		memset(bytes, 0, n);
	factors = make_factors(quantizer, length, sums);
	if (lower_bits > 0)
		memcpy(further, &factors, sizeof(factors));
	/* parts of 1, 2 and 4 bits begin at the bits 0, 1 and 3 */
	for (int nbits = 1; nbits <= lower_bits; nbits *= 2)
	{
		extract_bits(bytes, nbits - 1, nbits, n, part);
		distance->pack(part, further + sizeof(factors) + n / 8 * (size_t) (nbits - 1), nbits, n);
	}
	extract_bits(bytes, lower_bits, 1, n, part);
	for (size_t i = 0; i < n; i += 4)
		bytes[i / 4] = (uint8_t) (part[i] | part[i + 1] << 1 | part[i + 2] << 2 | part[i + 3] << 3);
	distance->line_values(part, -1, 2, n, memory.products);
	sums[0] = (float) n;
	sums[1] = (float) distance->sum(METRIC_IP, elements_floats(direction),
									elements_floats(memory.products), n);
}

double
fastscan_residual(const FastScanQuantizer *quantizer, const float *vector, const float *centroid,
				  float *direction, float *add)
{
	size_t n = quantizer->dims;
	double sums[2];
	double length;

	distance->residual(direction, vector, 1, centroid, 1, n, sums);
	length = sqrt(sums[0]);
	*add = (float) sums[0];
	if (quantizer->metric == METRIC_IP)
		*add = (float) (sums[1] / fmax(distance_length(centroid, n), FLT_MIN));
	if (length > 0)
		distance->residual(direction, vector, 1, centroid, 1 / length, n, sums);
	return length;
}

Factors
fastscan_round(const FastScanQuantizer *quantizer, const float *direction, double length,
			   int nscales, FastScanCode code, void *scratch)
{
	Scratch memory = divide_scratch(quantizer, scratch);
	float sums[2] = {0, 0};

	if (quantizer->bits < 0)
		pq_encode(quantizer->codebooks, quantizer->dims, quantizer->group_dims, direction,
				  memory.products, memory.bytes, sums);
	else
		encode_levels(quantizer, direction, length, nscales, memory, code.further, sums);
	for (size_t j = 0, size = quantizer->code_size; j < size; j += 4)
	{
		const uint8_t *codewords = memory.bytes + 2 * j;
		uint8_t *first = code.block + block_position(code.row, j);

		for (size_t k = 0; k < 4; k++)
			first[block_position(0, k)] = (uint8_t) (codewords[k] | codewords[k + 4] << 4);
	}
	return make_factors(quantizer, length, sums);
}

void
fastscan_encode(const FastScanQuantizer *quantizer, const float *vector, const float *centroid,
				FastScanCode code, void *scratch)
{
	float *direction = divide_scratch(quantizer, scratch).residual;
	float add;
	double length = fastscan_residual(quantizer, vector, centroid, direction, &add);

	put_block_factors(quantizer, code, add,
					  fastscan_round(quantizer, direction, length, GRID_SCALES, code, scratch),
					  length);
}

float
fastscan_scale(const FastScanQuantizer *quantizer, FastScanCode code)
{
	float add;

	return get_block_factors(quantizer, code, &add).scale;
}

void
fastscan_get_row(const FastScanQuantizer *quantizer, const uint8_t *block, size_t row,
				 uint8_t *bytes)
{
	size_t size = quantizer->code_size;

	for (size_t j = 0; j < size; j++)
		bytes[j] = block[block_position(row, j)];
	/* `add`, and then the factors */
	for (size_t j = size; j < quantizer->block_size / BLOCK_ROWS; j += sizeof(float))
		memcpy(bytes + j, block + BLOCK_ROWS * j + row * sizeof(float), sizeof(float));
}

void
fastscan_put_row(const FastScanQuantizer *quantizer, uint8_t *block, size_t row,
				 const uint8_t *bytes)
{
	size_t size = quantizer->code_size;

	for (size_t j = 0; j < size; j++)
		block[block_position(row, j)] = bytes[j];
	for (size_t j = size; j < quantizer->block_size / BLOCK_ROWS; j += sizeof(float))
		memcpy(block + BLOCK_ROWS * j + row * sizeof(float), bytes + j, sizeof(float));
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
		query->length = (float) sqrt(square + along * along);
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
	block->square_weight = 0;
	query->metric = metric;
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
				float product, const uint8_t *further, float *error)
{
	size_t n = quantizer->dims;
	float sign_weight = (float) (1 << quantizer->bits) / 4;
	const uint8_t *parts = further + sizeof(Factors);
	int32_t lower = 0;
	Factors factors;

	for (int nbits = 1; nbits < quantizer->bits; nbits *= 2)
		lower += distance->dot(parts + n / 8 * (size_t) (nbits - 1), query->levels, nbits, n) *
				 (1 << (nbits - 1));
	memcpy(&factors, further, sizeof(factors));
	*error = factors.error;
	return known - factors.scale * (sign_weight * product +
									query->level_step *
										((float) lower +
										 (sign_weight - bits_properties[quantizer->bits].center) *
											 query->level_sum));
}
