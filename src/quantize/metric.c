/*
 * metric.c: the table of metrics.
 *
 * alpha is the factor by which the selection of neighbors prunes, see
 * hnsw/graph/select_neighbors.c. It is 1.1 for squared distances, which include cosine distances
 * because these are proportional to squared distances of unit vectors. For L1 and Jaccard it is the
 * square root of that. For inner products, which may be negative, a factor has no meaning. Hamming
 * distances have few different values, so ties prune enough without a factor.
 */
#include <assert.h>
#include <math.h>

#include "quantize/metric.h"

static const MetricProperties metrics[] = {
	[METRIC_L2] = {.has_centroid = true,
				   .is_squared = true,
				   .greatest = INFINITY,
				   .default_bits = 4,
				   .alpha = 1.1},
	[METRIC_IP] = {.has_centroid = true,
				   .is_product = true,
				   .least = -INFINITY,
				   .greatest = INFINITY,
				   .default_bits = 4,
				   .alpha = 1.0,
				   .fill = true},
	[METRIC_COSINE] = {.has_centroid = true,
					   .is_angular = true,
					   .is_squared = true,
					   .greatest = 2,
					   .default_bits = 4,
					   .alpha = 1.1},
	/* L1 codes are not rotated, so their errors are larger and they need more bits */
	[METRIC_L1] = {.greatest = INFINITY, .default_bits = 8, .alpha = 1.049},
	[METRIC_HAMMING] = {.is_binary = true,
						.greatest = INFINITY,
						.default_bits = CODE_BITS_EXACT,
						.alpha = 1.0,
						.fill = true,
						.wide = true},
	[METRIC_JACCARD] = {.is_binary = true,
						.greatest = 1,
						.default_bits = CODE_BITS_EXACT,
						.alpha = 1.049,
						.fill = true,
						.wide = true},
};

static_assert(sizeof(metrics) / sizeof(metrics[0]) == METRICS, "every metric has a row");

const MetricProperties *
code_metric(Metric metric)
{
	/* alpha is 0 only in a row that was left out */
	assert(metric < METRICS && metrics[metric].alpha > 0);
	return &metrics[metric];
}
