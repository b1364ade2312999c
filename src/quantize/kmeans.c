/*
 * kmeans.c: k-means; see kmeans.h.
 */
#include "postgres.h"

#include <math.h>

#include "miscadmin.h"
#include "quantize/kmeans.h"
#include "quantize/pq.h"

/* Number of rows that are assigned between two checks for interrupts. */
#define CHUNK_ROWS 256

/* Groups are trained with this number of rows each. More rows do not improve searches. */
#define ROWS_PER_GROUP 256

/* Iterations for a codebook. After these, its error falls by less than 1 %. */
#define CODEBOOK_ROUNDS 12

static void *
allocate(Size n, Size size)
{
	return palloc_extended(n * size, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
}

void
kmeans_seed(const float *vectors, uint32 n, size_t dims, float *centroids, uint32 k)
{
	Assert(k <= n);
	for (uint64 c = 0; c < k; c++)
		memcpy(centroids + c * dims, vectors + c * n / k * dims, dims * sizeof(float));
}

/*
 * Returns the centroids as panels for distance->nearest(). They are moved by the first centroid, so
 * that an offset of all vectors costs no precision, and scaled, so that products do not overflow.
 */
static float *
make_panels(const float *centroids, uint32 k, size_t dims)
{
	size_t npanels = (k + PANEL_WIDTH - 1) / PANEL_WIDTH;
	float *panels = allocate(npanels * (dims + 1) * PANEL_WIDTH, sizeof(float));
	double greatest = 0;
	double scale;

	for (size_t c = 1; c < k; c++)
		for (size_t d = 0; d < dims; d++)
			greatest = Max(greatest, fabs((double) centroids[c * dims + d] - centroids[d]));
	scale = greatest > 0 ? 1 / (4 * greatest * (double) dims) : 0;
	for (size_t c = 0; c < npanels * PANEL_WIDTH; c++)
	{
		float *column = panels + c / PANEL_WIDTH * (dims + 1) * PANEL_WIDTH + c % PANEL_WIDTH;
		double bias = c < k ? 0 : -INFINITY;

		for (size_t d = 0; d < dims && c < k; d++)
		{
			double element = centroids[c * dims + d];

			column[d * PANEL_WIDTH] = (float) ((element - centroids[d]) * scale);
			bias -= column[d * PANEL_WIDTH] * (element + centroids[d]) / 2;
		}
		column[dims * PANEL_WIDTH] = (float) bias;
	}
	return panels;
}

void
kmeans_assign(const float *vectors, uint32 n, size_t dims, const float *centroids, uint32 k,
			  uint32 *owners)
{
	float *panels;

	if (k == 1)
	{
		memset(owners, 0, n * sizeof(uint32));
		return;
	}
	panels = make_panels(centroids, k, dims);
	for (size_t i = 0; i < n; i += CHUNK_ROWS)
	{
		CHECK_FOR_INTERRUPTS();
		distance->nearest(vectors + i * dims, Min(CHUNK_ROWS, n - i), dims, panels,
						  (k + PANEL_WIDTH - 1) / PANEL_WIDTH, owners + i);
	}
	/* centroids from a corrupted page may be NaN, and then the padding of a panel may win */
	for (uint32 i = 0; i < n; i++)
		owners[i] = Min(owners[i], k - 1);
	pfree(panels);
}

void
kmeans_move(const float *vectors, uint32 n, size_t dims, float *centroids, uint32 k,
			const uint32 *owners)
{
	double *sums = allocate(k * dims, sizeof(double));
	uint32 *counts = allocate(k, sizeof(uint32));

	for (size_t i = 0; i < n; i++)
	{
		counts[owners[i]]++;
		distance->accumulate(sums + owners[i] * dims, vectors + i * dims, dims);
	}
	for (size_t c = 0; c < k; c++)
		for (size_t d = 0; d < dims && counts[c] > 0; d++)
			centroids[c * dims + d] = (float) (sums[c * dims + d] / counts[c]);
	pfree(counts);
	pfree(sums);
}

void
kmeans_iterate(const float *vectors, uint32 n, size_t dims, float *centroids, uint32 k, int rounds,
			   uint32 *owners)
{
	for (int round = 0; round < (k > 1 ? rounds : 1); round++)
	{
		kmeans_assign(vectors, n, dims, centroids, k, owners);
		kmeans_move(vectors, n, dims, centroids, k, owners);
	}
}

/* Sorts rows by their owners, in place. Returns where the rows of each of the k owners end. */
static uint32 *
sort_by_owner(float *vectors, uint32 n, size_t dims, uint32 *owners, uint32 k)
{
	uint32 *next = allocate(k + 1, sizeof(uint32));
	uint32 *ends = allocate(k, sizeof(uint32));
	float *spare = palloc(dims * sizeof(float));

	for (uint32 i = 0; i < n; i++)
		ends[owners[i]]++;
	for (uint32 c = 0; c < k; c++)
		next[c + 1] = ends[c] += next[c];
	for (uint32 c = 0; c < k; c++)
		while (next[c] < ends[c])
		{
			size_t from = next[c];
			uint32 owner = owners[from];
			size_t to = next[owner]++;

			if (to == from)
				continue;
			memcpy(spare, vectors + to * dims, dims * sizeof(float));
			memcpy(vectors + to * dims, vectors + from * dims, dims * sizeof(float));
			memcpy(vectors + from * dims, spare, dims * sizeof(float));
			owners[from] = owners[to];
			owners[to] = owner;
		}
	return ends;
}

KMeans
kmeans_train(float *sample, uint32 n, size_t dims, uint32 ngroups, uint32 nclusters, int rounds)
{
	uint32 ntrained = (uint32) Min(n, (uint64) ngroups * ROWS_PER_GROUP);
	KMeans kmeans = {
		.first = allocate(ngroups + 1, sizeof(uint32)),
		.groups = allocate(ngroups * dims, sizeof(float)),
		.centroids = allocate((nclusters + ngroups) * dims, sizeof(float)),
		.owners = allocate(n, sizeof(uint32)),
	};
	uint32 *ends;

	kmeans_seed(sample, ntrained, dims, kmeans.groups, ngroups);
	kmeans_iterate(sample, ntrained, dims, kmeans.groups, ngroups, rounds, kmeans.owners);
	kmeans_assign(sample, n, dims, kmeans.groups, ngroups, kmeans.owners);
	ends = sort_by_owner(sample, n, dims, kmeans.owners, ngroups);
	for (uint64 g = 0, start = 0; g < ngroups; start = ends[g++])
	{
		uint32 nrows = (uint32) (ends[g] - start);
		uint32 k = (uint32) Max((uint64) ends[g] * nclusters / n - start * nclusters / n, 1);
		uint32 first = kmeans.first[kmeans.ngroups];
		float *centroids = kmeans.centroids + first * dims;

		if (nrows == 0)
			continue;
		kmeans_seed(sample + start * dims, nrows, dims, centroids, k);
		kmeans_iterate(sample + start * dims, nrows, dims, centroids, k, rounds,
					   kmeans.owners + start);
		for (uint64 i = start; i < ends[g]; i++)
			kmeans.owners[i] += first;
		memmove(kmeans.groups + kmeans.ngroups * dims, kmeans.groups + g * dims,
				dims * sizeof(float));
		kmeans.first[++kmeans.ngroups] = first + k;
	}
	return kmeans;
}

void
kmeans_train_codebooks(const float *directions, uint32 n, size_t dims, size_t group_dims,
					   float *codebooks)
{
	float *parts = allocate(n * group_dims, sizeof(float));
	float *codewords = allocate(PANEL_WIDTH * group_dims, sizeof(float));
	uint32 *owners = allocate(n, sizeof(uint32));

	for (size_t at = 0; at < dims; at += group_dims, codebooks += pq_codebook_floats(group_dims))
	{
		for (size_t i = 0; i < n; i++)
			memcpy(parts + i * group_dims, directions + i * dims + at, group_dims * sizeof(float));
		for (size_t i = 0; i < PANEL_WIDTH * group_dims; i++)
			codewords[i] = codebooks[i % group_dims * PANEL_WIDTH + i / group_dims];
		kmeans_iterate(parts, n, group_dims, codewords, PANEL_WIDTH, CODEBOOK_ROUNDS, owners);
		for (size_t k = 0; k < PANEL_WIDTH; k++)
		{
			const float *codeword = codewords + k * group_dims;

			for (size_t d = 0; d < group_dims; d++)
				codebooks[d * PANEL_WIDTH + k] = codeword[d];
			codebooks[group_dims * PANEL_WIDTH + k] =
				(float) (-pow(distance_length(codeword, group_dims), 2) / 2);
		}
	}
}
