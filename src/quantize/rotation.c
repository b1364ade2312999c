/*
 * rotation.c: the random rotation that is applied to vectors before they are quantized.
 *
 * A round changes the signs of random elements and then applies a Hadamard transform. A few rounds
 * come close enough to a random rotation. Section 3.2 of "RaBitQ" asks for a random orthogonal
 * matrix, but its authors use a Hadamard transform in practice as well.
 *
 * The transform needs a length that is a power of two. For other lengths, even rounds transform the
 * longest such part at the start of the vector, and odd rounds a part of the same length at its
 * end. If these parts overlap only a little, they exchange too little. So after every odd round a
 * butterfly mixes the two halves of the vector. (After even rounds it would do harm: a single large
 * value could then survive all rounds.)
 *
 * Signs, transform and butterfly are each their own inverse, so the inverse rotation applies the
 * same steps in reverse order.
 */
#include "distance/distance.h"
#include "quantize/rotation.h"

/*
 * Number of rounds if the length is a power of two, and for other lengths. The latter is even, so
 * that both ends of the vector are transformed equally often.
 */
#define ROUNDS_WHOLE 3
#define ROUNDS_OVERLAP 4

/* Returns the length of the transform: the greatest power of two up to n. */
static size_t
transform_length(size_t n)
{
	size_t length = 1;

	while (length * 2 <= n)
		length *= 2;
	return length;
}

/* Mixes the first and the last elements, of which there are a multiple of 16 each. */
static void
mix_halves(float *x, size_t n)
{
	size_t half = n / 2 / 16 * 16;

	distance->butterfly(x, x + (n - half), half);
}

/* The generator is splitmix64 (Steele et al., 2014), which has no weak seeds. */
void
rotation_signs(uint64_t seed, uint32_t *signs, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++)
	{
		uint64_t z = (seed += UINT64_C(0x9E3779B97F4A7C15));

		z = (z ^ (z >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
		z = (z ^ (z >> 27)) * UINT64_C(0x94D049BB133111EB);
		signs[i] = (uint32_t) ((z ^ (z >> 31)) >> 32);
	}
}

void
rotation_apply(const uint32_t *signs, float *x, size_t n)
{
	size_t length = transform_length(n);

	for (int round = 0; round < (length == n ? ROUNDS_WHOLE : ROUNDS_OVERLAP); round++)
	{
		distance->flip(x, signs, round, n);
		distance->hadamard(round % 2 == 0 ? x : x + (n - length), length);
		if (length < n && round % 2 == 1)
			mix_halves(x, n);
	}
}

void
rotation_undo(const uint32_t *signs, float *x, size_t n)
{
	size_t length = transform_length(n);

	for (int round = (length == n ? ROUNDS_WHOLE : ROUNDS_OVERLAP) - 1; round >= 0; round--)
	{
		if (length < n && round % 2 == 1)
			mix_halves(x, n);
		distance->hadamard(round % 2 == 0 ? x : x + (n - length), length);
		distance->flip(x, signs, round, n);
	}
}
