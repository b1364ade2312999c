/*
 * fastscan.h: codes of residuals, which are scanned in blocks of 32 and refined by further bits.
 *
 * A residual r is a vector minus the centroid of its list, after a rotation. Its code has two
 * parts:
 *
 * - 4 bits for each group of dimensions select one of 16 codewords. These parts are stored in
 *   blocks (distance.h), and scanned with lookup tables. With 1 bit per dimension or more, the
 *   codewords are the 16 combinations of the signs of 4 dimensions, which is RaBitQ. With less, a
 *   group has 8 or 16 dimensions and a trained codebook, which is product quantization (pq.h).
 * - With 2, 4 or 8 bits, the further bits of each dimension are stored separately. Together with
 *   the signs they are the levels of extended RaBitQ. They are read only for rows that have a
 *   chance.
 *
 * Both parts estimate <r, y> as scale * <x, y>, where x is the decoded direction and scale is |r|^2
 * / <x, r>. The standard deviation is error * |y| (Gao and Long, "RaBitQ", SIGMOD 2024, 3.2). For a
 * query q and the centroid c, the distances are:
 *
 *	METRIC_L2	|y|^2 + |r|^2 - 2 <r, y>		with y = q - c
 *	METRIC_IP	-<q, c> - a <u, r> - <r, y>		with u = c / |c|, a = <q, u> and y = q - a u
 *
 * |r|^2 or <u, r> is stored with the code as `add`. Codes that were made for METRIC_L2 can be
 * searched by METRIC_IP, too: then a is 0.
 *
 * All vectors have a length of at most FASTSCAN_LONGEST. This is plain C, and allocates no memory.
 */
#ifndef HNSWC_FASTSCAN_H
#define HNSWC_FASTSCAN_H

#include "quantize/quantizer.h"

/* Maximum length of vectors. Squares of their differences fit into a float32. */
#define FASTSCAN_LONGEST 0x1p50

typedef struct FastScanQuantizer
{
	size_t dims;            /* a multiple of 8 groups */
	int bits;               /* 1, 2, 4, 8, CODE_BITS_1_2 or CODE_BITS_1_4 */
	Metric metric;          /* METRIC_L2 or METRIC_IP */
	size_t group_dims;      /* 4, 8 or 16 */
	const float *codebooks; /* a panel of codewords for each group, or one for all */
	size_t codebook_stride; /* floats from one panel to the next */
	size_t code_size;       /* bytes of a row's code in a block, without its factors */
	size_t block_size;      /* bytes of a block, with the factors */
	size_t further_size;    /* bytes of a row's further bits, with their factors; 0: none */
	float widening;         /* factor for errors, above 1 for vectors with few dimensions */
} FastScanQuantizer;

/* Returns true if codes can have this number of bits. */
static inline bool
fastscan_has_bits(int bits)
{
	return bits == CODE_BITS_1_4 || bits == CODE_BITS_1_2 || bits == 1 || bits == 2 || bits == 4 ||
		   bits == 8;
}

/* Returns the number of dimensions to which vectors are padded for codes with these bits. */
extern size_t fastscan_padded(int dims, int bits);

/*
 * Returns a quantizer for vectors with `dims` dimensions that are padded to `padded`. `codebooks`
 * (pq.h) is used only with less than 1 bit.
 */
extern FastScanQuantizer fastscan_quantizer(int dims, size_t padded, int bits, Metric metric,
											const float *codebooks);

/* Returns the bytes of scratch memory that the functions below need. */
extern size_t fastscan_scratch_size(const FastScanQuantizer *quantizer);

/* The place of a code. */
typedef struct FastScanCode
{
	uint8_t *block;
	size_t row;       /* in the block */
	uint8_t *further; /* further_size bytes; NULL if that is 0 */
} FastScanCode;

/* Encodes an exact vector. Other rows of the block do not change. */
extern void fastscan_encode(const FastScanQuantizer *quantizer, const float *vector,
							const float *centroid, FastScanCode code, void *scratch);

/* Copies the part of a row's code that is in its block to block_size / BLOCK_ROWS bytes. */
extern void fastscan_get_row(const FastScanQuantizer *quantizer, const uint8_t *block, size_t row,
							 uint8_t *bytes);

/* Copies the result of fastscan_get_row() to a row of a block. Other rows do not change. */
extern void fastscan_put_row(const FastScanQuantizer *quantizer, uint8_t *block, size_t row,
							 const uint8_t *bytes);

/* Returns the `scale` in a code's block, which is roughly proportional to its residual's length. */
extern float fastscan_scale(const FastScanQuantizer *quantizer, FastScanCode code);

/* A query, prepared for the rows of one centroid. */
typedef struct FastScanQuery
{
	BlockQuery block; /* its tables are in the scratch memory; the caller sets its threshold */
	int8_t *levels;   /* y, rounded; the caller provides dims + DISTANCE_PADDING bytes */
	float level_step; /* difference in distance for each unit of a product with `levels` */
	float level_sum;
	float weight; /* standard deviation of a distance, divided by the code's error */
	Metric metric;
	float length; /* METRIC_IP: |q| */
} FastScanQuery;

/*
 * Prepares a query by `metric` for distance->scan_block(). The bounds of its estimates are
 * `deviations` standard deviations.
 */
extern void fastscan_prepare(const FastScanQuantizer *quantizer, const float *vector,
							 const float *centroid, Metric metric, float deviations,
							 FastScanQuery *query, void *scratch);

/*
 * Completes the query for fastscan_refine(). The scratch memory must not have been used since
 * fastscan_prepare(). It is not needed afterwards.
 */
extern void fastscan_prepare_refine(const FastScanQuantizer *quantizer, FastScanQuery *query,
									const void *scratch);

/*
 * Returns a better estimate from a row's further bits, and from its values `known` and `product` in
 * BlockEstimates. Sets *error to the `error` of the whole code.
 */
extern float fastscan_refine(const FastScanQuantizer *quantizer, const FastScanQuery *query,
							 float known, float product, const uint8_t *further, float *error);

#endif /* HNSWC_FASTSCAN_H */
