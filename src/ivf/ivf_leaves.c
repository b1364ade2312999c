/*
 * ivf_leaves.c: the number of leaves that the settings let a scan read.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_scan.h"

/*
 * Leaves that are read for ivfflat.probes, relative to its fraction of the option `lists`. The
 * lists of pgvector that queries hit are longer than the average.
 */
#define PROBES_RESERVE 1.25

/* Returns the number of leaves that stand for a number of lists, as pgvector counts them. */
static double
leaves_of_probes(const ScanSettings *settings, int probes, double nleaves)
{
	const IvfSettings *own = ivf_own_settings(settings);

	if (probes >= own->lists)
		return INFINITY;
	return Max(PROBES_RESERVE * probes / own->lists * nleaves, probes);
}

double
ivf_first_leaves(const ScanSettings *settings, double nleaves, double automatic)
{
	const IvfSettings *own = ivf_own_settings(settings);
	double leaves = settings->beam_width > 0 ? settings->beam_width
					: own->probes > 0        ? leaves_of_probes(settings, own->probes, nleaves)
											 : automatic;

	return ceil(Min(Max(leaves, own->min_leaves), nleaves));
}

double
ivf_max_leaves(const ScanSettings *settings, double nleaves, double before)
{
	const IvfSettings *own = ivf_own_settings(settings);
	double first = ivf_leaves_are_automatic(settings) ? 0 : ivf_first_leaves(settings, nleaves, 0);

	if (settings->iterative_scan == ITERATIVE_SCAN_OFF && before > 0)
		return before;
	if (settings->iterative_scan == ITERATIVE_SCAN_OFF && first > 0)
		return first;
	if (!settings->reads_part)
		return INFINITY;
	return ceil(Max(leaves_of_probes(settings, own->max_probes, nleaves), first));
}
