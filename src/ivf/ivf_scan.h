/*
 * ivf_scan.h: what the two sources of ivfflat share: ivf_scan.c, and ivf_max_sim.c for arrays.
 */
#ifndef HNSWC_IVF_SCAN_H
#define HNSWC_IVF_SCAN_H

#include "postgres.h"

#include "ivf/ivf_options.h"
#include "scan/scan.h"

/*
 * A search for r times as many rows reads r to the power of this times as many leaves. For arrays,
 * so does one with a filter that 1 / r of the rows pass.
 */
#define LEAVES_EXPONENT 0.3

/*
 * Cost of a leaf of ivfflat, with its part of the descent, and of each row that is scanned there.
 */
#define COST_OF_LEAF 20.0
#define COST_OF_SCANNED_CODE 0.02
/* Cost of a row that a search finds: several others are refined with it, and all are sorted. */
#define COST_OF_REFINED_ROW 8.0
/* For arrays: cost of an entry that is scanned, and of one multiplication in max_sim(). */
#define COST_OF_GAIN 0.25
#define COST_OF_PRODUCT 0.002

/* ivf_leaves.c */

/* Returns true if no setting or option says how many leaves are read. */
static inline bool
ivf_leaves_are_automatic(const ScanSettings *settings)
{
	return settings->beam_width == 0 && ivf_own_settings(settings)->probes == 0;
}

/*
 * Returns the number of leaves that a search for ten rows reads first, of `nleaves`. Without
 * settings, it is `automatic`.
 */
extern double ivf_first_leaves(const ScanSettings *settings, double nleaves, double automatic);

/*
 * Returns the maximum number of leaves that a step may read, of `nleaves`. `before` is the number
 * for the step before it, or 0.
 */
extern double ivf_max_leaves(const ScanSettings *settings, double nleaves, double before);

/* ivf_scan.c */

/* Returns the number of leaves, of `nleaves`, with which a search begins if nothing is set. */
extern double ivf_default_leaves(double nleaves, bool is_array);

/* ivf_max_sim.c */

/* Like ivf_default_leaves(), for each vector of a query that is an array. */
extern double ivf_max_sim_default_leaves(double nleaves);

/* Returns the source for an index on arrays of vectors, allocated in the current context. */
extern CandidateSource *ivf_max_sim_create(VectorScan *so);

/* Prepares that source for a new query. Raises the errors of max_sim() for the query's array. */
extern void ivf_max_sim_start(VectorScan *so);

#endif /* HNSWC_IVF_SCAN_H */
