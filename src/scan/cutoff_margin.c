/*
 * cutoff_margin.c: the distance at which a filter such as "distance < 0.5" ends a scan.
 *
 * The filter compares the value that the operator returns (query/cutoff.h).  The scan's distances
 * may differ from it: they are summed in another order, or
 * squared. So a margin is added to the filter's limit. Distances from copies in half precision
 * get a margin, too.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "quantize/metric.h"
#include "distance/distance.h"
#include "scan/scan.h"

/* Relative error between two ways to sum a distance; for cosine distances, also absolute. */
#define ROUNDING 1e-4
/* Relative error of an element in half precision. */
#define HALF_ROUNDING 0x1p-11

/*
 * Rounding a vector changes it by at most HALF_ROUNDING times its norm. For L1 and L2, this norm is
 * at most the query's norm plus the distance. For inner products it is known only if all rows have
 * the same; otherwise a row may be found late.
 */
double
scan_least_dist(const VectorScan *so, double dist)
{
	int dims = so->state->shape.spec.dims;
	double norm = distance_length(so->query.vector, dims);

	switch (so->type->metric)
	{
		case METRIC_L2: /* a square */
			return dist - 2 * HALF_ROUNDING * (norm * sqrt(dist) + dist);
		case METRIC_L1:
			return dist - HALF_ROUNDING * (norm * sqrt(dims) + dist);
		case METRIC_IP:
			return dist - HALF_ROUNDING * Max(so->state->reach.norm * norm, fabs(dist));
		default:
			return dist - HALF_ROUNDING;
	}
}

double
scan_cutoff_dist(VectorScan *so)
{
	double dist = cutoff_distance(so->cutoff, so->desc->orderByData[0].sk_argument);

	if (isinf(dist))
		return dist;
	dist += ROUNDING * fabs(dist) + (code_metric(so->type->metric)->is_angular ? ROUNDING : 0);
	if (so->type->is_squared)
		dist = dist < 0 ? -INFINITY : dist * dist;
	return dist;
}
