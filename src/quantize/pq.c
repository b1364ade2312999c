/*
 * pq.c: see pq.h.
 */
#include <math.h>
#include <string.h>

#include "quantize/pq.h"

/* Returns the number of dimensions in a group. */
static inline size_t
group_dims(int bits)
{
	return (size_t) (-4 * bits);
}

size_t
pq_size(int bits, size_t n)
{
	return (n / group_dims(bits) + 1) / 2;
}

void
pq_pack(const float *x, int bits, size_t n, uint8_t *packed, float sums[2])
{
	size_t dims = group_dims(bits);
	size_t ngroups = n / dims;
	size_t width = pq_size(bits, n);

	memset(packed, 0, width);
	sums[0] = (float) ngroups;
	sums[1] = 0;
	for (size_t g = 0; g < ngroups; g++)
	{
		size_t kept = 0;
		float greatest = -INFINITY;

		for (size_t i = 0; i < dims; i++)
		{
			float signed_value = x[i * ngroups + g];
			bool is_negative = dims == 8 && signed_value < 0;
			float value = is_negative ? -signed_value : signed_value;

			if (value > greatest)
			{
				greatest = value;
				kept = is_negative ? i + dims : i;
			}
		}
		sums[1] += greatest;
		packed[g % width] |= (uint8_t) (kept << (g / width * 4));
	}
}

void
pq_unpack(const uint8_t *packed, int bits, size_t n, int8_t *levels)
{
	size_t dims = group_dims(bits);
	size_t ngroups = n / dims;
	size_t width = pq_size(bits, n);

	memset(levels, 0, n);
	for (size_t g = 0; g < ngroups; g++)
	{
		size_t kept = packed[g % width] >> (g / width * 4) & 15;

		levels[(kept & (dims - 1)) * ngroups + g] = (kept & dims) != 0 ? -1 : 1;
	}
}
