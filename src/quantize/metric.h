/*
 * metric.h: the properties of each metric that quantizers, graphs and the planner depend on.
 *
 * To add a metric, add a row to the table in metric.c, a family of codes that computes it, and an
 * operator class. Only two things are elsewhere: how a family computes the distance, and the size
 * of its rounding errors (scan/margins.c).
 */
#ifndef HNSWC_METRIC_H
#define HNSWC_METRIC_H

#include <stdbool.h>

#include "quantize/quantizer.h"

typedef struct MetricProperties
{
	bool is_binary; /* the elements of vectors are 0 and 1 */
	/* codes are made from the vector minus a centroid, after a rotation */
	bool has_centroid;
	/* vectors are scaled to length 1; a zero vector has no distance */
	bool is_angular;
	/*
	 * the distance grows with the lengths of both vectors, may be negative and does not obey the
	 * triangle inequality
	 */
	bool is_product;
	bool is_squared; /* the distance is proportional to a squared Euclidean distance */
	double least;    /* smallest and greatest possible distance */
	double greatest;
	int default_bits; /* bits a dimension, for vectors of CODE_FEW_DIMS or more dimensions */

	/*
	 * The remaining fields control the selection of neighbors; see hnsw/graph/select_neighbors.c.
	 */
	double alpha; /* factor by which selection prunes */
	bool fill;    /* pruned candidates fill the free places of a list of neighbors */
	bool wide;    /* a new node gets as many links as layer 0 has room for */
} MetricProperties;

/* Returns the properties of a metric. */
extern const MetricProperties *code_metric(Metric metric);

#endif /* HNSWC_METRIC_H */
