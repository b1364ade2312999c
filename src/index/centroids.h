/*
 * centroids.h: divides the vector space into clusters. A build stores rows of the same cluster on
 * the same pages; an ivfflat index has one inverted list per cluster.
 *
 * A cluster is the set of vectors that are nearer to its centroid than to any other. The centroids
 * are found by k-means on a sample (quantize/kmeans.c), on two levels: groups, and clusters within
 * each group. So finding one of k clusters takes a multiple of sqrt(k) distance computations.
 * Centroids are stored as codes.
 *
 * Clusters contain no pointers, so they may be copied to shared memory or to pages. Rows with equal
 * vectors are always in the same cluster.
 */
#ifndef HNSWC_CLUSTER_H
#define HNSWC_CLUSTER_H

#include "postgres.h"

#include "quantize/quantizer.h"
#include "graph/graph.h"
#include "quantize/kmeans.h"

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

StaticAssertDecl(sizeof(Clusters) == 24, "Clusters are part of the on-disk format of ivfflat");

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

/*
 * Returns true if data that was read from pages, `size` bytes, is consistent and has `nclusters`
 * clusters and codes of `code_size` bytes. Then the functions below stay within the data.
 */
extern bool clusters_are_sound(const Clusters *clusters, uint64 size, uint32 nclusters,
							   uint32 code_size);

/* Rounds of k-means for the lists of ivfflat. Ten rounds give the same recall. */
#define LIST_ROUNDS 5

/* Returns the clusters of kmeans_train(), with centroids that `quantizer` has encoded. */
extern Clusters *clusters_train(const Quantizer *quantizer, const CodeSpec *spec, float *sample,
								uint32 n, uint32 nclusters, int rounds);

/* Memory for finding clusters. Each process needs its own. */
typedef struct ClusterFinder
{
	const Clusters *clusters;
	const uint32 *first;
	const float *bias;
	const void **codes;
	float *distances;
	Candidate *groups;
	Candidate *near; /* results of clusters_around(); node is the number of the cluster */
} ClusterFinder;

/* Returns a new finder for these clusters, allocated in the current context. */
extern ClusterFinder *cluster_finder_create(const Clusters *clusters);
/*
 * Measures the clusters in the groups nearest to a query, and writes them to finder->near,
 * unsorted. Returns their number, which is at least `least`, or the number of all clusters if there
 * are fewer. `query` must have been made by the quantizer of the centroids.
 *
 * If `cells` is set, the distances include the bias, so that the nearest cluster is the one that
 * the query belongs to. Otherwise they are the query's own distances, which differ from these for
 * inner products.
 */
extern uint32 clusters_around(ClusterFinder *finder, const CodeQuery *query, uint32 least,
							  bool cells);
/*
 * Returns the cluster that a vector belongs to, a number from 0 on: the nearest of those that
 * clusters_around() measures. Clusters with adjacent numbers are usually in the same group.
 */
extern uint32 cluster_find(ClusterFinder *finder, const CodeQuery *query, uint32 least);

#endif /* HNSWC_CLUSTER_H */
