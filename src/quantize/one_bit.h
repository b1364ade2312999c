/*
 * one_bit.h: 1-bit codes, which are shortened RaBitQ codes.
 *
 * A 1-bit code keeps only the sign of each level of a code with 4 or 8 bits. Its estimates have
 * about seven times the error of 4 bits. That is enough to tell which codes are worth reading, as
 * DiskANN does with product quantization (Subramanya et al., NeurIPS 2019, section 3.1).
 */
#ifndef HNSWC_ONE_BIT_H
#define HNSWC_ONE_BIT_H

#include "quantize/quantizer.h"

/*
 * Returns the size of a 1-bit code in bytes, a multiple of 8. Returns 0 if codes of this
 * specification cannot be shortened: they are not RaBitQ codes, or have too few dimensions.
 */
extern size_t one_bit_size(const CodeSpec *spec);

/*
 * Writes the 1-bit code for a code of the quantizer, in one_bit_size() bytes. The result is the
 * same on all CPUs. Both are aligned to 4 bytes.
 */
extern void one_bit_encode(const Quantizer *quantizer, const void *code, void *one_bit);

/*
 * Estimates the distances from a query to n 1-bit codes, and the standard deviations of these
 * estimates. The query is one for the quantizer's own codes. If float32 cannot hold an estimate,
 * its distance is -INFINITY and its deviation 0. No result is NaN.
 */
extern void one_bit_distances(const CodeQuery *query, const void *const *codes, int n, float *dist,
							  float *deviation);

/*
 * Estimates the distance between the vectors of two 1-bit codes. The error is about twice that of
 * one_bit_distances(). Codes with different centroids cannot be compared; the result is infinite.
 */
extern float one_bit_distance_between(const Quantizer *quantizer, const void *a, const void *b);

#endif /* HNSWC_ONE_BIT_H */
