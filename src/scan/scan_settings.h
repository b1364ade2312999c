/*
 * scan_settings.h: the settings of a scan. am/settings.c computes them from the session's settings
 * and the index's options.
 */
#ifndef HNSWC_SCAN_SETTINGS_H
#define HNSWC_SCAN_SETTINGS_H

#include "postgres.h"

#define HNSWC_MAX_EF_SEARCH 1000

typedef enum IterativeScan
{
	ITERATIVE_SCAN_OFF,
	ITERATIVE_SCAN_STRICT,
	ITERATIVE_SCAN_RELAXED,
} IterativeScan;

/* The values of the settings of the same names. */
typedef struct ScanSettings
{
	int ef_search;
	bool adaptive_search;
	int iterative_scan; /* IterativeScan */
	int max_scan_tuples;
	double scan_mem_multiplier;
	int m; /* hnsw: the option, for the planner */

	/* ivfflat. ef_search is hnswc.leaves, which may be 0. */
	int probes;
	int max_probes;
	int lists;      /* the option, which is the unit of the two above */
	int min_leaves; /* that the recall which is asked for needs */
} ScanSettings;

#endif /* HNSWC_SCAN_SETTINGS_H */
