/*
 * train.c: computes the centroid of a sample, without outliers.
 *
 * Codes are made from the difference between a vector and the centroid, so the centroid has to be
 * close to the vectors. A single outlier at 10^7 would move the mean of a thousand vectors so far
 * away that their differences, and so their codes, would be nearly equal. So outliers are removed
 * from the sample first. They are recognized by their distance from the median of every dimension,
 * which a minority cannot move. The unit of that distance is the radius that contains 80 %
 * of the sample.
 *
 * Sums are in double, in which the square of a float32 cannot overflow.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "quantize/metric.h"
#include "quantize/quantizer_internal.h"

/*
 * Maximum number of vectors from which medians are computed. With 255, their error is about an
 * eighth of a standard deviation, which is enough here.
 */
#define MEDIAN_VECTORS 255
/* Maximum number of vectors from which the radius is computed. */
#define RADIUS_VECTORS 1023
/* Fraction of these vectors that is within the radius. Vectors equal to the center do not count. */
#define RADIUS_FRACTION 0.8
/*
 * Vectors farther from the center than this multiple of the radius are outliers. A smaller limit
 * would remove ordinary vectors of long-tailed data. Outliers below the limit do little harm: if
 * they are 1 % of the sample, they move the centroid by 1/25 of the radius.
 */
#define ORDINARY_RADII 4
/* Number of dimensions that are summed in one pass over the sample. */
#define TRAIN_CHUNK 64

bool
code_normalize(float *vector, size_t n)
{
	double length = distance_length(vector, n);

	if (length <= 0)
		return false;
	for (size_t i = 0; i < n; i++)
		vector[i] = (float) (vector[i] / length);
	return true;
}

static int
compare_doubles(const void *a, const void *b)
{
	double x = *(const double *) a;
	double y = *(const double *) b;

	return (x > y) - (x < y);
}

/* Returns the squared L2 distance between a vector and `center`. */
static double
distance_square(const float *vector, const float *center, size_t dims)
{
	double sum = 0;

	for (size_t i = 0; i < dims; i++)
	{
		double d = (double) vector[i] - center[i];

		sum += d * d;
	}
	return sum;
}

/* Sets `center` to the median of every dimension. */
static void
find_medians(const float *sample, size_t n, size_t dims, float *center)
{
	double column[MEDIAN_VECTORS];

	n = n < MEDIAN_VECTORS ? n : MEDIAN_VECTORS;
	for (size_t i = 0; i < dims; i++)
	{
		for (size_t k = 0; k < n; k++)
			column[k] = sample[k * dims + i];
		qsort(column, n, sizeof(double), compare_doubles);
		center[i] = (float) column[n / 2];
	}
}

/*
 * Returns the squared radius around `center` that contains RADIUS_FRACTION of the sample, or 0 if
 * all vectors equal the center.
 */
static double
find_radius(const float *sample, size_t n, size_t dims, const float *center)
{
	double squares[RADIUS_VECTORS] = {0};
	size_t nsquares = 0;

	n = n < RADIUS_VECTORS ? n : RADIUS_VECTORS;
	for (size_t k = 0; k < n; k++)
	{
		squares[nsquares] = distance_square(sample + k * dims, center, dims);
		nsquares += squares[nsquares] > 0;
	}
	qsort(squares, nsquares, sizeof(double), compare_doubles);
	return nsquares > 0 ? squares[(size_t) ((double) (nsquares - 1) * RADIUS_FRACTION)] : 0;
}

static void
swap_vectors(float *a, float *b, size_t dims)
{
	for (size_t i = 0; i < dims; i++)
	{
		float keep = a[i];

		a[i] = b[i];
		b[i] = keep;
	}
}

size_t
code_remove_outliers(float *sample, size_t n, size_t dims, float *center)
{
	size_t nordinary = 0;
	double max_square;

	if (n == 0)
		return 0;
	find_medians(sample, n, dims, center);
	max_square = ORDINARY_RADII * ORDINARY_RADII * find_radius(sample, n, dims, center);
	for (size_t k = 0; k < n; k++)
	{
		float *vector = sample + k * dims;

		if (distance_square(vector, center, dims) > max_square)
			continue;
		if (nordinary < k)
			swap_vectors(sample + nordinary * dims, vector, dims);
		nordinary++;
	}
	return nordinary;
}

/* Writes the lowest `size` bytes of a number in little-endian order. */
static void
store_le(uint8_t *bytes, uint64_t value, size_t size)
{
	for (size_t i = 0; i < size; i++)
		bytes[i] = (uint8_t) (value >> (8 * i));
}

void
code_train(const CodeSpec *spec, uint64_t seed, const float *sample, size_t n, void *params)
{
	size_t dims = (size_t) spec->dims;
	uint8_t *centroid = (uint8_t *) params + CODE_SEED_SIZE;
	double sums[TRAIN_CHUNK];

	store_le(params, seed, CODE_SEED_SIZE);
	if (!code_metric(spec->metric)->has_centroid)
		return;
	for (size_t done = 0; done < dims; done += TRAIN_CHUNK)
	{
		size_t count = dims - done < TRAIN_CHUNK ? dims - done : TRAIN_CHUNK;

		memset(sums, 0, sizeof(sums));
		for (size_t k = 0; k < n; k++)
			for (size_t i = 0; i < count; i++)
				sums[i] += sample[k * dims + done + i];
		for (size_t i = 0; i < count; i++)
		{
			float mean = n > 0 ? code_clamp(sums[i] / (double) n) : 0;
			uint32_t bits;

			memcpy(&bits, &mean, sizeof(bits));
			store_le(centroid + (done + i) * sizeof(float), bits, sizeof(float));
		}
	}
}
