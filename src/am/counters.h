/*
 * counters.h: counts what a scan did, and shows it.
 */
#ifndef HNSWC_COUNTERS_H
#define HNSWC_COUNTERS_H

#include "postgres.h"

#include "executor/instrument.h"
#include "scan/scan_counters.h"
#include "utils/rel.h"

/* PostgreSQL's counters when the executor called the access method. */
typedef struct ScanCall
{
	int64 blocks_hit;
	int64 blocks_read;
	instr_time start; /* zero if time is not measured */
} ScanCall;

/* The counters of the scan that ended last in this session. */
extern ScanCounters last_scan;

/* Defines the settings hnswc.log_min_duration and hnswc.log_missing_indexes. */
extern void counters_init(void);
/* Returns the name of the scan's strategy, such as "graph". May allocate in the current context. */
extern const char *counters_strategy(const ScanCounters *counters);

/* Call these before and after the work for a row. They add its blocks and time to the counters. */
extern void counters_enter(ScanCall *call);
extern void counters_leave(ScanCounters *counters, const ScanCall *call);

/*
 * Adds the counters of a scan to the totals of earlier ones. Counters that cannot be added, such as
 * `extent`, get the value of this scan, and so do the blocks and the time.
 */
extern void counters_add(ScanCounters *totals, const ScanCounters *counters);

/*
 * Copies the counters of a scan that ends to last_scan. Logs them if the scan was slow, and logs
 * its hint. `nreturned` is the number of rows that the executor has fetched.
 */
extern void counters_end(Relation index, const ScanCounters *counters, int64 nreturned);

#endif /* HNSWC_COUNTERS_H */
