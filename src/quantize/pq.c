/*
 * pq.c: encodes directions by product quantization; see pq.h.
 */
#include <math.h>
#include <string.h>

#include "quantize/pq.h"

/*
 * Length of a default codeword, in standard deviations: the mean of the greatest of 16 Gaussians.
 */
#define CODEWORD_LENGTH 1.77

/* The codewords are the axes: 16, or 8 in both directions. */
void
pq_default(float *codebooks, size_t dims, size_t group_dims)
{
	float length = (float) (CODEWORD_LENGTH / sqrt((double) dims));

	for (size_t i = 0; i < dims; i += group_dims, codebooks += pq_codebook_floats(group_dims))
	{
		memset(codebooks, 0, pq_codebook_floats(group_dims) * sizeof(float));
		for (size_t k = 0; k < PANEL_WIDTH; k++)
		{
			codebooks[k % group_dims * PANEL_WIDTH + k] = k < group_dims ? length : -length;
			codebooks[group_dims * PANEL_WIDTH + k] = -length * length / 2;
		}
	}
}

void
pq_encode(const float *codebooks, size_t dims, size_t group_dims, const float *direction,
		  float *products, uint8_t *codewords, float sums[2])
{
	size_t stride = pq_codebook_floats(group_dims);

	(void) distance->group_products(direction, dims, group_dims, codebooks, stride, products);
	sums[0] = sums[1] = 0;
	for (size_t g = 0; g < dims / group_dims; g++, products += PANEL_WIDTH)
	{
		const float *bias = codebooks + g * stride + group_dims * PANEL_WIDTH;
		size_t best = 0;

		for (size_t k = 1; k < PANEL_WIDTH; k++)
			best = products[k] + bias[k] > products[best] + bias[best] ? k : best;
		codewords[g] = (uint8_t) best;
		sums[0] -= 2 * bias[best];
		sums[1] += products[best];
	}
}
