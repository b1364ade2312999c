/*
 * margins.c: safety margins for thresholds and lower bounds of distances.
 *
 * A filter may compare the value of the SQL operator with a threshold (query/cutoff.h). The scan's
 * own distances are summed in another order, and for L2 they are squared. So the threshold gets a
 * margin for rounding, and is converted to the scan's unit.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "quantize/metric.h"
#include "distance/distance.h"
#include "scan/scan.h"

/*
 * Maximum relative difference between the scan's distance and the SQL operator's, which sum in
 * different orders. For cosine distances (1 - similarity), it is also added as an absolute error.
 */
#define ROUNDING 1e-4

/*
 * Fraction by which the error bounds of quantized distances are widened if a scan orders rows by
 * lower bounds of their distances (ScanOrder.is_lazy). A row that is nearer than its lower bound
 * may come out of order and be dropped. Without the margin, searches for 100 rows lost up to one
 * row in 3,000.
 */
#define LAZY_BOUND_MARGIN 0.5f

/* Returns the most that rounding can change a distance of the scan's metric. */
static double
rounding_error(const VectorScan *so, double dist)
{
	return ROUNDING * fabs(dist) + (code_metric(so->type->metric)->is_angular ? ROUNDING : 0);
}

double
scan_lazy_bound(const VectorScan *so, double lower, double error)
{
	return lower - LAZY_BOUND_MARGIN * error - rounding_error(so, lower);
}

double
scan_cutoff_dist(VectorScan *so)
{
	double dist = cutoff_distance(so->cutoff, so->desc->orderByData[0].sk_argument);

	if (isinf(dist))
		return dist;
	dist += rounding_error(so, dist);
	if (so->type->is_squared)
		dist = dist < 0 ? -INFINITY : dist * dist;
	return dist;
}
