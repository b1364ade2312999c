/*
 * centroids.c: finds the clusters that are nearest to a vector. See centroids.h. Takes no locks.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "index/centroids.h"

bool
clusters_are_sound(const Clusters *clusters, uint64 size, uint32 nclusters, uint32 code_size)
{
	const uint32 *first = clusters_first(clusters);

	if (size < sizeof(Clusters) || clusters->size != size || nclusters == 0 ||
		clusters->nclusters != nclusters || clusters->ngroups > nclusters ||
		clusters_size(nclusters, clusters->ngroups, code_size) != size)
		return false;
	if (clusters->ngroups == 0)
		return nclusters == 1;
	if (clusters->code_size != code_size || first[0] != 0 || first[clusters->ngroups] != nclusters)
		return false;
	for (uint32 g = 0; g < clusters->ngroups; g++)
		if (first[g] >= first[g + 1])
			return false;
	return true;
}

ClusterFinder *
cluster_finder_create(const Clusters *clusters)
{
	ClusterFinder *finder = palloc0(sizeof(ClusterFinder));
	uint32 ncodes = clusters->ngroups + clusters->nclusters;

	finder->clusters = clusters;
	finder->near = palloc0(clusters->nclusters * sizeof(Candidate));
	if (clusters->ngroups == 0)
		return finder;
	finder->first = clusters_first(clusters);
	finder->bias = clusters_bias(clusters);
	finder->codes = palloc(ncodes * sizeof(void *));
	finder->distances = palloc(ncodes * sizeof(float));
	finder->groups = palloc(clusters->ngroups * sizeof(Candidate));
	for (uint32 i = 0; i < ncodes; i++)
		finder->codes[i] = clusters_codes(clusters) + (Size) i * clusters->code_size;
	return finder;
}

/*
 * Computes the distances of centroids [from, end) and writes them to `out`, numbered from `number`
 * on. Adds the bias if `cells` is set.
 */
static void
measure(ClusterFinder *finder, const CodeQuery *query, uint32 from, uint32 end, bool cells,
		uint32 number, Candidate *out)
{
	code_distances(query, finder->codes + from, end - from, finder->distances, NULL);
	for (uint32 i = 0; i < end - from; i++)
		out[i] = (Candidate){.dist = finder->distances[i] + (cells ? finder->bias[from + i] : 0),
							 .node = number + i};
}

uint32
clusters_around(ClusterFinder *finder, const CodeQuery *query, uint32 least, bool cells)
{
	uint32 ngroups = finder->clusters->ngroups;
	uint32 n = 0;

	if (ngroups == 0)
		return 1;
	measure(finder, query, 0, ngroups, cells, 0, finder->groups);
	candidates_sort(finder->groups, ngroups);
	for (uint32 g = 0; g < ngroups && n < least; g++)
	{
		uint32 first = finder->first[finder->groups[g].node];
		uint32 end = finder->first[finder->groups[g].node + 1];

		measure(finder, query, ngroups + first, ngroups + end, cells, first, finder->near + n);
		n += end - first;
	}
	return n;
}

uint32
cluster_find(ClusterFinder *finder, const CodeQuery *query, uint32 least)
{
	uint32 n = clusters_around(finder, query, least, true);
	const Candidate *nearest = finder->near;

	for (uint32 i = 1; i < n; i++)
		if (finder->near[i].dist < nearest->dist)
			nearest = &finder->near[i];
	return nearest->node;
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

/*
 * Returns the finished clusters, with encoded centroids. `centroids` has first the centroids of the
 * groups, then those of the clusters; first[g] is the first cluster of group g.
 */
static Clusters *
pack_clusters(const Quantizer *quantizer, const CodeSpec *spec, const float *centroids,
			  const uint32 *first, uint32 ngroups)
{
	uint32 ncodes = ngroups + first[ngroups];
	Clusters header = {
		.nclusters = first[ngroups], .ngroups = ngroups, .code_size = code_size(spec)};
	Clusters *clusters;
	void *scratch = cacheline_alloc(quantizer_scratch_size(quantizer));

	header.size = clusters_size(header.nclusters, ngroups, header.code_size);
	clusters = palloc0(header.size);
	*clusters = header;
	memcpy(clusters_first(clusters), first, (ngroups + 1) * sizeof(uint32));
	for (uint32 i = 0; i < ncodes; i++)
	{
		const float *centroid = centroids + (Size) i * spec->dims;

		clusters_bias(clusters)[i] = centroid_bias(spec, centroid);
		quantizer_encode(quantizer, centroid,
						 clusters_codes(clusters) + (Size) i * header.code_size, scratch);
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
	KMeans kmeans = kmeans_train(spec, sample, n, nclusters, rounds);

	if (kmeans.ngroups == 0)
		return one_cluster();
	return pack_clusters(quantizer, spec, kmeans.centroids, kmeans.first, kmeans.ngroups);
}
