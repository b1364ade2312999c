/*
 * cutoff_margin.c: the distance at which a filter such as "distance < 0.5" ends a scan.
 *
 * The filter compares the value of the SQL operator with a threshold (query/cutoff.h). The scan's
 * own distances are summed in another order, and for L2 they are squared. So the threshold gets a
 * margin for rounding, and is converted to the scan's unit.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "quantize/metric.h"
#include "distance/distance.h"
#include "scan/scan.h"

/* Relative error between two ways to sum a distance; for cosine distances, also absolute. */
#define ROUNDING 1e-4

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
