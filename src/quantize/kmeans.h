/*
 * kmeans.h: k-means by Lloyd's iterations, with squared L2 distances.
 *
 * Vectors are n rows of `dims` floats, of any magnitude. Memory is allocated in the current
 * context. The results depend only on the arguments and the instruction set.
 */
#ifndef HNSWC_KMEANS_H
#define HNSWC_KMEANS_H

#include "postgres.h"

#include "quantize/quantizer.h"

/* Sets k centroids to rows that are spread evenly over the n rows. k is at most n. */
extern void kmeans_seed(const float *vectors, uint32 n, size_t dims, float *centroids, uint32 k);

/* Sets owners[i] to the number of the centroid that is nearest to row i. */
extern void kmeans_assign(const float *vectors, uint32 n, size_t dims, const float *centroids,
						  uint32 k, uint32 *owners);

/* Moves each centroid to the mean of the rows that it owns. A centroid without rows stays. */
extern void kmeans_move(const float *vectors, uint32 n, size_t dims, float *centroids, uint32 k,
						const uint32 *owners);

/* Calls kmeans_assign() and kmeans_move() in turn, `rounds` times. */
extern void kmeans_iterate(const float *vectors, uint32 n, size_t dims, float *centroids, uint32 k,
						   int rounds, uint32 *owners);

/* Clusters in two levels: groups, and clusters within each group. */
typedef struct KMeans
{
	uint32 ngroups;
	uint32 *first;    /* group g has the clusters first[g] to first[g + 1] - 1 */
	float *groups;    /* centroids of the groups */
	float *centroids; /* of the clusters */
	uint32 *owners;   /* the cluster of each row of the sample */
} KMeans;

/*
 * Computes about `nclusters` clusters in at most `ngroups` groups from a sample in random order,
 * whose rows it sorts by group. Each group has clusters in proportion to its rows. Both numbers are
 * at least 1 and at most n.
 */
extern KMeans kmeans_train(float *sample, uint32 n, size_t dims, uint32 ngroups, uint32 nclusters,
						   int rounds);

/* Improves the codebooks of product quantization (pq.h) for a sample of directions. */
extern void kmeans_train_codebooks(const float *directions, uint32 n, size_t dims,
								   size_t group_dims, float *codebooks);

#endif /* HNSWC_KMEANS_H */
