/*
 * pq.h: product quantization (Jegou, Douze and Schmid, 2011) of directions, with 4 bits per group.
 *
 * A direction is divided into groups of 8 or 16 dimensions. Each group has a codebook of 16
 * codewords, and is replaced by the nearest of them. A codebook is a panel (distance.h), followed
 * by -|codeword|^2 / 2 for each codeword. kmeans.h trains codebooks.
 */
#ifndef HNSWC_PQ_H
#define HNSWC_PQ_H

#include "distance/distance.h"

/* Returns the number of floats in a group's codebook. */
static inline size_t
pq_codebook_floats(size_t group_dims)
{
	return (group_dims + 1) * PANEL_WIDTH;
}

/*
 * Writes codebooks that need no training, for directions with `dims` dimensions. They are close to
 * the best ones for random directions.
 */
extern void pq_default(float *codebooks, size_t dims, size_t group_dims);

/*
 * Writes the number of each group's nearest codeword to `codewords`. Sets sums[0] to the square of
 * the decoded direction, and sums[1] to its product with the direction. `products` is scratch
 * memory for PANEL_WIDTH floats per group.
 */
extern void pq_encode(const float *codebooks, size_t dims, size_t group_dims,
					  const float *direction, float *products, uint8_t *codewords, float sums[2]);

#endif /* HNSWC_PQ_H */
