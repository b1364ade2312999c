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
	int beam_width;     /* the value of IndexKind.beam_width_setting; 0: automatic */
	int iterative_scan; /* IterativeScan */
	int max_scan_tuples;
	double scan_mem_multiplier;
	bool reads_part; /* a setting of the kind limits the search to a part of the index */
	const void *own; /* the settings that only the kind has */
} ScanSettings;

#endif /* HNSWC_SCAN_SETTINGS_H */
