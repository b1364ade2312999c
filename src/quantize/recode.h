/*
 * recode.h: moves the codes of fastscan.h to another centroid, without their exact vectors.
 *
 * A code is decoded, and the result is encoded again. The new code is "requantized": its `error`
 * covers all of its encodings. Its estimates are still unbiased, but their bounds differ. Each
 * encoding j adds an error vector e_j, which is orthogonal to the residual that it encodes. So for
 * a query q and the exact vector v:
 *
 *	METRIC_L2	the estimate is off by 2 <e_j, q - v> for each j, and by 2 <e_i, e_j> for each pair
 *	METRIC_IP	it is off by <e_j, q> for each j
 *
 * Unlike the error of a code from an exact vector, these are not 0 for a query at the centroid.
 * This is plain C, and allocates no memory.
 */
#ifndef HNSWC_RECODE_H
#define HNSWC_RECODE_H

#include "quantize/fastscan.h"

/* The error of a decoded vector. It is all zeros for an exact vector. */
typedef struct DecodeError
{
	float deviation; /* standard deviation of the vector's product with one of length 1 */
	float excess;    /* METRIC_L2: amount by which its squared distances are too large on average */
	const float *centroid; /* of the code that it was decoded from */
} DecodeError;

/* Returns the bytes of scratch memory for the functions below; enough for fastscan.h, too. */
extern size_t recode_scratch_size(const FastScanQuantizer *quantizer);

/*
 * Decodes a code into quantizer->dims floats; only the part in the block if code.further is NULL.
 * *error refers to `centroid` afterwards. Returns false if the code or the centroid is not finite.
 */
extern bool recode_decode(const FastScanQuantizer *quantizer, FastScanCode code,
						  const float *centroid, float *vector, DecodeError *error, void *scratch);

/* Like fastscan_encode(). The code is requantized unless error->deviation is 0. */
extern void recode_encode(const FastScanQuantizer *quantizer, const float *vector,
						  const DecodeError *error, const float *centroid, FastScanCode code,
						  void *scratch);

/*
 * Returns the query for a block with requantized codes. It keeps all rows whose distance may be
 * within query->block.threshold, by this number of standard deviations.
 */
extern BlockQuery recode_block_query(const FastScanQuantizer *quantizer, const FastScanQuery *query,
									 float deviations);

/*
 * Returns this number of standard deviations of an estimate from a requantized code with an
 * `error`.
 */
extern float recode_bound(const FastScanQuantizer *quantizer, const FastScanQuery *query,
						  float deviations, float estimate, float error);

#endif /* HNSWC_RECODE_H */
