/*
 * fastscan_internal.h: the steps of encoding, for fastscan.c and recode.c.
 */
#ifndef HNSWC_FASTSCAN_INTERNAL_H
#define HNSWC_FASTSCAN_INTERNAL_H

#include <math.h>
#include <string.h>

#include "quantize/fastscan.h"

/*
 * Tangents of the angles that stand for other errors than those of the code: of lookup tables with
 * 7 bits together with a query of 8 bits, and of a scale with 16 bits.
 */
#define QUERY_TANGENT 0.03
#define SHORT_SCALE_ERROR 0x1p-9

/* The factors that turn a product with a decoded direction into an estimate. */
typedef struct Factors
{
	float scale;
	float error;
} Factors;

/*
 * Returns the factors for a decoded direction x, from sums[0] = |x|^2 and sums[1] = <x, r / |r|>.
 */
static inline Factors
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
static inline uint32_t
upper_half(float value)
{
	uint32_t bits;

	memcpy(&bits, &value, sizeof(bits));
	return (bits + 0x8000) >> 16;
}

/* Writes `add` and the factors of a code to its block, for a residual of this length. */
static inline void
put_block_factors(const FastScanQuantizer *quantizer, FastScanCode code, float add, Factors factors,
				  double length)
{
	uint8_t *at = code.block + BLOCK_ROWS * quantizer->code_size + code.row * sizeof(add);
	uint32_t word = upper_half(factors.scale) << 16 |
					upper_half(factors.error + (float) (SHORT_SCALE_ERROR * length));

	memcpy(at, &add, sizeof(add));
	memcpy(at + BLOCK_ROWS * sizeof(add), &word, sizeof(word));
}

/* Returns the factors of a code in its block, and sets *add. */
static inline Factors
get_block_factors(const FastScanQuantizer *quantizer, FastScanCode code, float *add)
{
	const uint8_t *at = code.block + BLOCK_ROWS * quantizer->code_size + code.row * sizeof(*add);
	uint32_t word;
	uint32_t halves[2];
	Factors factors;

	memcpy(add, at, sizeof(*add));
	memcpy(&word, at + BLOCK_ROWS * sizeof(*add), sizeof(word));
	halves[0] = word & 0xFFFF0000;
	halves[1] = word << 16;
	memcpy(&factors, halves, sizeof(factors));
	return factors;
}

/* Sets the direction of a vector's residual, or zeros, and its *add. Returns its length. */
extern double fastscan_residual(const FastScanQuantizer *quantizer, const float *vector,
								const float *centroid, float *direction, float *add);

/*
 * Writes the code of a residual, except for its numbers in the block, and returns the factors for
 * these. `nscales` is for rabitq_round(). `direction` may be at the start of `scratch`.
 */
extern Factors fastscan_round(const FastScanQuantizer *quantizer, const float *direction,
							  double length, int nscales, FastScanCode code, void *scratch);

#endif /* HNSWC_FASTSCAN_INTERNAL_H */
