/*
 * kmeans.h: k-means in two levels: groups, and clusters within each group.
 */
#ifndef HNSWC_KMEANS_H
#define HNSWC_KMEANS_H

#include "postgres.h"

#include "quantize/quantizer.h"

/* Minimum number of sample rows per cluster. */
#define MIN_SAMPLE_PER_CLUSTER 4

typedef struct KMeans
{
	uint32 ngroups;   /* 0: there is only one cluster, and the other fields are not set */
	uint32 *first;    /* group g has the clusters first[g] to first[g + 1] - 1 */
	float *centroids; /* those of the groups, then those of the clusters */
} KMeans;

/*
 * Computes at most about `nclusters` clusters from a sample of n vectors in random order; fewer if
 * the sample is small or has few different vectors. May multiply the sample by a power of two, in
 * place. `rounds` is the number of Lloyd's iterations. Allocates in the current context.
 */
extern KMeans kmeans_train(const CodeSpec *spec, float *sample, uint32 n, uint32 nclusters,
						   int rounds);

#endif /* HNSWC_KMEANS_H */
