/*
 * margins.c: compares distances with a cutoff; safety margins for that and for lower bounds.
 *
 * A filter may compare the value of the SQL operator with a threshold (query/cutoff.h). The scan's
 * own distances are summed in another order, and for L2 they are squared. So the threshold gets a
 * margin for rounding, and is converted to the scan's unit.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/relscan.h"
#include "quantize/metric.h"
#include "distance/distance.h"
#include "scan/scan.h"
#include "scan/table_rows.h"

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

/*
 * The distance grows by about the same amount whenever the number of rows doubles. A cutoff is near
 * if it is expected within this number of doublings. A step has two or three of them, and the first
 * few rows give only a rough rate.
 */
#define NEAR_DOUBLINGS 6

/*
 * Returns the most that rounding can change a distance of the scan's metric. Unless the index is
 * exact, that is never 0, so that "distance < 0" does not end a scan at the distance 0.
 */
static double
rounding_error(const VectorScan *so, double dist)
{
	if (so->state->params.kind->is_exact)
		return 0;
	return ROUNDING * fabs(dist) + (code_metric(so->type->metric)->is_angular ? ROUNDING : DBL_MIN);
}

double
scan_lazy_bound(const VectorScan *so, double lower, double error)
{
	return lower - LAZY_BOUND_MARGIN * error - rounding_error(so, lower);
}

/*
 * Returns the greatest distance, in the units of ScanResult.dist, at which a row may pass
 * so->cutoff; INFINITY if any distance may.
 */
static double
cutoff_limit(VectorScan *so)
{
	double dist = cutoff_distance(so->cutoff, so->desc->orderByData[0].sk_argument);

	if (isinf(dist))
		return dist;
	dist += rounding_error(so, dist);
	if (so->type->is_squared)
		dist = dist < 0 ? -INFINITY : dist * dist;
	return dist;
}

bool
scan_is_beyond_cutoff(VectorScan *so, const ScanResult *nearest)
{
	CutoffProgress *progress = &so->cutoff_progress;

	if (!rows_may_use_cutoff(so, &nearest->heap_tid))
		return false;
	/*
	 * The expression that the distance is compared with may raise an error. So evaluate it only
	 * once there is a row to test, as the executor does.
	 */
	if (isnan(progress->limit))
		progress->limit = cutoff_limit(so);
	if (so->counters.examined >= 2 * progress->examined)
	{
		progress->is_near =
			progress->limit - nearest->dist <= NEAR_DOUBLINGS * (nearest->dist - progress->dist);
		progress->examined = so->counters.examined;
		progress->dist = nearest->dist;
	}
	return nearest->dist > progress->limit;
}

bool
scan_may_end_soon(const VectorScan *so)
{
	return so->cutoff != NULL && so->cutoff_progress.is_near;
}
