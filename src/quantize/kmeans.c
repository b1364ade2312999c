/*
 * kmeans.c: computes clusters by k-means in two levels, from a sample.
 *
 * Initial centroids are chosen by k-means++ (Arthur and Vassilvitskii, 2007), followed by Lloyd's
 * iterations. They use squared L2 distances of the sample's float32 vectors. That is exact for L2
 * and cosine, and good enough for other metrics. For bit strings, each number of a mean is rounded
 * to 0 or 1.
 *
 * Sums of squares are float32. So a sample with very large or very small numbers is multiplied by a
 * power of two first.
 */
#include "postgres.h"

#include <math.h>

#include "quantize/kmeans.h"
#include "quantize/metric.h"
#include "distance/distance.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "seed.h"

/* A sample is scaled if its greatest absolute value is outside this range. */
#define SMALL_SAMPLE 0x1p-40f
#define LARGE_SAMPLE 0x1p40f

typedef struct Training
{
	const float *sample;
	size_t dims;
	int rounds;
	bool binary;
	uint32 *owners; /* index of the nearest centroid for each of the current rows */
	uint32 *counts;
	float *sums;
	/*
	 * For each of the current rows, while initial centroids are chosen: the squared distance to the
	 * nearest centroid so far.
	 */
	float *nearest;
	pg_prng_state random;
} Training;

static inline const float *
training_row(const Training *training, uint32 row)
{
	return training->sample + (Size) row * training->dims;
}

/* Sets training->owners to the nearest of k centroids for each of n rows. */
static void
assign_rows(Training *training, const uint32 *rows, uint32 n, const float *centroids, uint32 k)
{
	size_t dims = training->dims;

	for (uint32 i = 0; i < n; i++)
	{
		const float *vector = training_row(training, rows[i]);
		float best = INFINITY;

		CHECK_FOR_INTERRUPTS();
		training->owners[i] = 0;
		for (uint32 c = 0; c < k; c++)
		{
			float dist = distance->sum(METRIC_L2, elements_floats(vector),
									   elements_floats(centroids + (Size) c * dims), dims);

			if (dist < best)
			{
				best = dist;
				training->owners[i] = c;
			}
		}
	}
}

/* Moves each centroid to the mean of its rows. A centroid without rows stays. */
static void
move_centroids(Training *training, const uint32 *rows, uint32 n, float *centroids, uint32 k)
{
	size_t dims = training->dims;

	memset(training->counts, 0, k * sizeof(uint32));
	memset(training->sums, 0, k * dims * sizeof(float));
	for (uint32 i = 0; i < n; i++)
	{
		const float *vector = training_row(training, rows[i]);
		float *sum = training->sums + training->owners[i] * dims;

		training->counts[training->owners[i]]++;
		for (size_t d = 0; d < dims; d++)
			sum[d] += vector[d];
	}
	for (uint32 c = 0; c < k; c++)
		for (size_t d = 0; d < dims && training->counts[c] > 0; d++)
		{
			float mean = training->sums[c * dims + d] / (float) training->counts[c];

			centroids[c * dims + d] = training->binary ? rintf(mean) : mean;
		}
}

/*
 * Chooses k rows as initial centroids. Each is drawn with a probability proportional to its squared
 * distance from the nearest centroid chosen before. Returns their number, which is lower if there
 * are fewer different rows.
 */
static uint32
seed_centroids(Training *training, const uint32 *rows, uint32 n, float *centroids, uint32 k)
{
	size_t dims = training->dims;
	uint32 chosen = (uint32) pg_prng_uint64_range(&training->random, 0, n - 1);

	for (uint32 i = 0; i < n; i++)
		training->nearest[i] = INFINITY;
	for (uint32 c = 0; c < k; c++)
	{
		float *centroid = centroids + (Size) c * dims;
		double left = 0;

		CHECK_FOR_INTERRUPTS();
		memcpy(centroid, training_row(training, rows[chosen]), dims * sizeof(float));
		for (uint32 i = 0; i < n; i++)
		{
			float dist = distance->sum(METRIC_L2, elements_floats(training_row(training, rows[i])),
									   elements_floats(centroid), dims);

			training->nearest[i] = Min(training->nearest[i], dist);
			left += training->nearest[i];
		}
		if (left <= 0)
			return c + 1;
		left *= pg_prng_double(&training->random);
		for (chosen = 0; chosen < n - 1 && left >= training->nearest[chosen]; chosen++)
			left -= training->nearest[chosen];
	}
	return k;
}

/*
 * Computes k centroids, k > 0, from n rows of the sample, or fewer if there are not as many
 * different rows. Sets training->owners to each row's centroid. Returns the number of centroids.
 */
static uint32
find_centroids(Training *training, const uint32 *rows, uint32 n, float *centroids, uint32 k)
{
	k = seed_centroids(training, rows, n, centroids, k);
	for (int round = 0; round < training->rounds; round++)
	{
		assign_rows(training, rows, n, centroids, k);
		move_centroids(training, rows, n, centroids, k);
	}
	assign_rows(training, rows, n, centroids, k);
	return k;
}

/*
 * Sorts the rows 0 to n - 1 by their centroids, the groups. Group g has the rows from
 * rows[start[g]] to rows[start[g + 1] - 1]. Removes groups without rows, and returns the number of
 * groups left.
 */
static uint32
sort_by_group(const Training *training, uint32 n, uint32 k, float *centroids, uint32 *rows,
			  uint32 *start)
{
	uint32 ngroups = 0;
	uint32 sorted = 0;

	for (uint32 c = 0; c < k; c++)
	{
		start[ngroups] = sorted;
		for (uint32 i = 0; i < n; i++)
			if (training->owners[i] == c)
				rows[sorted++] = i;
		if (sorted == start[ngroups])
			continue;
		memmove(centroids + ngroups * training->dims, centroids + c * training->dims,
				training->dims * sizeof(float));
		ngroups++;
	}
	start[ngroups] = sorted;
	return ngroups;
}

/*
 * Returns the power of two by which the sample has to be multiplied; 1 if its numbers are in range.
 */
static double
sample_scale(const float *sample, Size n)
{
	float least;
	float greatest;

	distance->range(sample, n, &least, &greatest);
	greatest = Max(greatest, -least);
	if (greatest == 0 || (greatest >= SMALL_SAMPLE && greatest <= LARGE_SAMPLE))
		return 1.0;
	return ldexp(1.0, -ilogbf(greatest));
}

static void
scale_floats(float *x, double scale, Size n)
{
	for (Size i = 0; i < n; i++)
		x[i] = (float) (x[i] * scale);
}

KMeans
kmeans_train(const CodeSpec *spec, float *sample, uint32 n, uint32 nclusters, int rounds)
{
	uint32 k = Min(nclusters, n / MIN_SAMPLE_PER_CLUSTER);
	uint32 ngroups = (uint32) ceil(sqrt(k));
	uint32 most = k + ngroups; /* each group gets at least one cluster */
	Training training = {.sample = sample, .dims = spec->dims, .random = seed_generator(0)};
	double scale;
	float *centroids;
	uint32 *rows;
	uint32 *start;
	uint32 *first;

	if (k < 2)
		return (KMeans){0};
	scale = sample_scale(sample, (Size) n * training.dims);
	if (scale != 1.0)
		scale_floats(sample, scale, (Size) n * training.dims);
	training.rounds = rounds;
	training.binary = code_metric(spec->metric)->is_binary;
	training.owners = palloc(n * sizeof(uint32));
	training.nearest = palloc(n * sizeof(float));
	training.counts = palloc(most * sizeof(uint32));
	training.sums = cacheline_alloc(most * training.dims * sizeof(float));
	centroids = cacheline_alloc((ngroups + most) * training.dims * sizeof(float));
	rows = palloc(n * sizeof(uint32));
	start = palloc((ngroups + 1) * sizeof(uint32));
	first = palloc((ngroups + 1) * sizeof(uint32));

	for (uint32 i = 0; i < n; i++)
		rows[i] = i;
	ngroups = find_centroids(&training, rows, n, centroids, ngroups);
	ngroups = sort_by_group(&training, n, ngroups, centroids, rows, start);
	first[0] = 0;
	for (uint32 g = 0; g < ngroups; g++)
	{
		uint32 share = (uint32) ((uint64) start[g + 1] * k / n - (uint64) start[g] * k / n);

		first[g + 1] =
			first[g] + find_centroids(&training, rows + start[g], start[g + 1] - start[g],
									  centroids + (Size) (ngroups + first[g]) * training.dims,
									  Max(share, 1));
	}
	if (first[ngroups] == 1)
		return (KMeans){0};
	if (scale != 1.0)
		scale_floats(centroids, 1.0 / scale, (Size) (ngroups + first[ngroups]) * training.dims);
	return (KMeans){ngroups, first, centroids};
}
