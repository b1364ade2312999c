/*
 * rabitq.h: the rounding of RaBitQ, which the codes of graphs and of inverted lists share.
 */
#ifndef HNSWC_RABITQ_H
#define HNSWC_RABITQ_H

#include <stddef.h>
#include <stdint.h>

/*
 * Rounds a rotated direction x, of length 1, to the grid with 1, 2, 4 or 8 bits per dimension that
 * makes the smallest angle with it. Tries up to `nscales` scales of the grid.
 *
 * Writes n levels to u. A level stands for u - BitsProperties.center. Sets sums[0] to the square of
 * the rounded vector, and sums[1] to its product with x.
 */
extern void rabitq_round(const float *x, int bits, int nscales, size_t n, uint8_t *u,
						 float sums[2]);

#endif /* HNSWC_RABITQ_H */
