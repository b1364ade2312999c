/*
 * clusters.c: finds the clusters that are nearest to a vector. See clusters.h. Takes no locks.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "hnsw/build/clusters.h"
#include "quantize/kmeans.h"
#include "quantize/metric.h"

/* Minimum number of sample rows per cluster. */
#define MIN_SAMPLE_PER_CLUSTER 4

ClusterFinder *
cluster_finder_create(const Clusters *clusters)
{
	ClusterFinder *finder = palloc0(sizeof(ClusterFinder));
	uint32 ncodes = clusters->ngroups + clusters->nclusters;

	finder->clusters = clusters;
	if (clusters->ngroups == 0)
		return finder;
	finder->codes = palloc(ncodes * sizeof(void *));
	finder->distances = palloc(ncodes * sizeof(float));
	for (uint32 i = 0; i < ncodes; i++)
		finder->codes[i] = clusters_codes(clusters) + (Size) i * clusters->code_size;
	return finder;
}

/* Returns the number of the centroid in [from, end) that is nearest by L2, counted from `from`. */
static uint32
find_nearest(ClusterFinder *finder, const CodeQuery *query, uint32 from, uint32 end)
{
	const float *bias = clusters_bias(finder->clusters) + from;
	float *distances = finder->distances;
	float least = INFINITY;
	uint32 nearest = 0;

	code_distances(query, finder->codes + from, end - from, distances, NULL);
	for (uint32 i = 0; i < end - from; i++)
		if (distances[i] + bias[i] < least)
		{
			least = distances[i] + bias[i];
			nearest = i;
		}
	return nearest;
}

uint32
cluster_find(ClusterFinder *finder, const CodeQuery *query)
{
	uint32 ngroups = finder->clusters->ngroups;
	const uint32 *first;

	if (ngroups == 0)
		return 0;
	first = clusters_first(finder->clusters) + find_nearest(finder, query, 0, ngroups);
	return first[0] + find_nearest(finder, query, ngroups + first[0], ngroups + first[1]);
}

/*
 * Returns a value to be added to inner product distances from a centroid. With it they have the
 * same order as squared L2 distances. Returns 0 for other metrics.
 */
static float
centroid_bias(const CodeSpec *spec, const float *centroid)
{
	if (!code_metric(spec->metric)->is_product)
		return 0.0f;
	return (float) (0.5 * pow(distance_length(centroid, spec->dims), 2));
}

/* Returns the finished clusters, with encoded centroids. */
static Clusters *
pack_clusters(const Quantizer *quantizer, const CodeSpec *spec, const KMeans *kmeans)
{
	const uint32 *first = kmeans->first;
	uint32 ngroups = kmeans->ngroups;
	uint32 ncodes = ngroups + first[ngroups];
	Clusters header = {
		.nclusters = first[ngroups], .ngroups = ngroups, .code_size = code_size(spec)};
	Clusters *clusters;
	void *scratch = cacheline_alloc(code_scratch_size(quantizer));

	header.size = clusters_size(header.nclusters, ngroups, header.code_size);
	clusters = palloc0(header.size);
	*clusters = header;
	memcpy(clusters_first(clusters), first, (ngroups + 1) * sizeof(uint32));
	for (uint32 i = 0; i < ncodes; i++)
	{
		float *centroid = i < ngroups ? kmeans->groups + (Size) i * spec->dims
									  : kmeans->centroids + (Size) (i - ngroups) * spec->dims;

		for (int d = 0; d < spec->dims && code_metric(spec->metric)->is_binary; d++)
			centroid[d] = rintf(centroid[d]);
		clusters_bias(clusters)[i] = centroid_bias(spec, centroid);
		code_encode(quantizer, centroid, clusters_codes(clusters) + (Size) i * header.code_size,
					scratch);
	}
	return clusters;
}

static Clusters *
one_cluster(void)
{
	Clusters *clusters = palloc0(sizeof(Clusters));

	clusters->size = sizeof(Clusters);
	clusters->nclusters = 1;
	return clusters;
}

Clusters *
clusters_train(const Quantizer *quantizer, const CodeSpec *spec, float *sample, uint32 n,
			   uint32 nclusters, int rounds)
{
	uint32 k = Min(nclusters, n / MIN_SAMPLE_PER_CLUSTER);
	KMeans kmeans;

	if (k < 2)
		return one_cluster();
	kmeans = kmeans_train(sample, n, spec->dims, (uint32) ceil(sqrt(k)), k, rounds);
	return kmeans.first[kmeans.ngroups] > 1 ? pack_clusters(quantizer, spec, &kmeans)
											: one_cluster();
}
