/*
 * scan_settings.h: the settings of a scan. IndexKind.settings computes them from the session's
 * settings and the index's options.
 */
#ifndef HNSWC_SCAN_SETTINGS_H
#define HNSWC_SCAN_SETTINGS_H

#include "postgres.h"

typedef enum IterativeScan
{
	ITERATIVE_SCAN_OFF,
	ITERATIVE_SCAN_STRICT,
	ITERATIVE_SCAN_RELAXED,
} IterativeScan;

/* The settings that apply to a scan. */
typedef struct ScanSettings
{
	/* hnsw: ef_search; ivfflat: number of lists (k-means tree leaves) to read; 0: automatic */
	int beam_width;
	int iterative_scan; /* enum IterativeScan: whether and how to search on for more rows */
	int max_scan_tuples;
	double scan_mem_multiplier;
	bool reads_part; /* ivfflat.max_probes limits the search to a part of the index */
	const void *own; /* struct with the settings that are specific to hnsw or to ivfflat */
} ScanSettings;

#endif /* HNSWC_SCAN_SETTINGS_H */
