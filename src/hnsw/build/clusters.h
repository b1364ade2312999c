/*
 * clusters.h: divides the vector space into clusters. A build stores rows of the same cluster on
 * the same pages.
 *
 * A cluster is the set of vectors that are nearer to its centroid than to any other. The centroids
 * are found by k-means on a sample (quantize/kmeans.c), on two levels: groups, and clusters within
 * each group. So finding one of k clusters takes a multiple of sqrt(k) distance computations.
 * Centroids are stored as codes.
 *
 * Clusters contain no pointers, so they may be copied to shared memory. Rows with equal
 * vectors are always in the same cluster.
 */
#ifndef HNSWC_CLUSTERS_H
#define HNSWC_CLUSTERS_H

#include "postgres.h"

#include "quantize/quantizer.h"

/* The header of the clusters, which arrays follow. */
typedef struct Clusters
{
	uint64 size;      /* size in bytes, including the arrays after the struct */
	uint32 nclusters; /* at least 1 */
	uint32 ngroups;   /* 0: there is only one cluster, and no arrays follow */
	uint32 code_size;
	uint32 reserved; /* zero */
					 /*
					 * The arrays are: uint32 first[ngroups + 1]; float bias[ngroups + nclusters];
					 * the codes of the groups' centroids; the codes of the clusters' centroids.
					 */
} Clusters;

/* Returns the array `first`: group g has the clusters first[g] to first[g + 1] - 1. */
static inline uint32 *
clusters_first(const Clusters *clusters)
{
	return (uint32 *) ((char *) clusters + sizeof(Clusters));
}

/*
 * Returns the array `bias`. The distance from a centroid plus its bias sorts clusters in the same
 * order as the squared L2 distance.
 */
static inline float *
clusters_bias(const Clusters *clusters)
{
	return (float *) (clusters_first(clusters) + clusters->ngroups + 1);
}

/* Returns the codes, of the groups' centroids first. */
static inline char *
clusters_codes(const Clusters *clusters)
{
	return (char *) (clusters_bias(clusters) + clusters->ngroups + clusters->nclusters);
}

/* Returns the size in bytes of the Clusters with these numbers and this size of codes. */
static inline uint64
clusters_size(uint32 nclusters, uint32 ngroups, uint32 code_size)
{
	uint64 ncodes = (uint64) ngroups + nclusters;

	if (ngroups == 0)
		return sizeof(Clusters);
	return sizeof(Clusters) + (ngroups + 1) * sizeof(uint32) + ncodes * sizeof(float) +
		   ncodes * code_size;
}

/* Returns the clusters of kmeans_train(), with centroids that `quantizer` has encoded. */
extern Clusters *clusters_train(const Quantizer *quantizer, const CodeSpec *spec, float *sample,
								uint32 n, uint32 nclusters, int rounds);

/* Memory for finding clusters. Each process needs its own. */
typedef struct ClusterFinder
{
	const Clusters *clusters;
	const void **codes;
	float *distances;
} ClusterFinder;

/* Returns a new finder for these clusters, allocated in the current context. */
extern ClusterFinder *cluster_finder_create(const Clusters *clusters);
/*
 * Returns the cluster that a vector belongs to, a number from 0 on: the nearest one of the nearest
 * group. Clusters with adjacent numbers are usually in the same group. `query` must have been made
 * by the quantizer of the centroids.
 */
extern uint32 cluster_find(ClusterFinder *finder, const CodeQuery *query);

#endif /* HNSWC_CLUSTERS_H */
