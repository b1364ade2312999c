/*
 * pq.h: the levels of rotated codes with less than one bit per dimension.
 *
 * The rotated direction is divided into groups of 8 dimensions (1/2 bit) or 16 (1/4 bit). A code
 * keeps one dimension of each group, in 4 bits: with 1/2 bit the one with the greatest absolute
 * value, and its sign; with 1/4 bit the greatest one. Its level is 1 or -1, and all others are 0.
 *
 * Of G groups, group g has the dimensions g, G + g, 2G + g and so on. In w = (G + 1) / 2 bytes,
 * byte j has group j in its lower bits, and w + j in its upper ones. So one register compares the
 * codes of many groups with a place in the group (dot_groups() in distance/kernels.inc.h).
 *
 * This is product quantization (Jegou, Douze and Schmid, 2011) with a fixed codebook. After the
 * random rotation every group looks like a Gaussian, so there is nothing to train. The squared
 * cosine of the angle between a vector and its code is .40 with 1/2 bit and .20 with 1/4 bit (1
 * bit: .64).
 *
 * `bits` is CODE_BITS_1_2 or CODE_BITS_1_4, and n is a multiple of 16.
 */
#ifndef HNSWC_PQ_H
#define HNSWC_PQ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns the number of bytes of the levels of n dimensions. */
extern size_t pq_size(int bits, size_t n);
/*
 * Chooses the levels for x and packs them. Sets sums[0] to the square of the levels, and sums[1] to
 * their product with x.
 */
extern void pq_pack(const float *x, int bits, size_t n, uint8_t *packed, float sums[2]);
extern void pq_unpack(const uint8_t *packed, int bits, size_t n, int8_t *levels);

#endif /* HNSWC_PQ_H */
