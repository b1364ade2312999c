/*
 * statistics.h: computes the statistics that the meta page stores.
 */
#ifndef HNSWC_STATISTICS_H
#define HNSWC_STATISTICS_H

#include "postgres.h"

#include "index/metapage.h"

/*
 * Fills in the statistics for an index with `tuples` rows. How far searches have to look is
 * measured, which runs some searches, only if the number of rows has changed a lot since the last
 * measurement. The caller holds no page lock.
 */
extern void statistics_compute(Relation index, double tuples, double removed,
							   IndexStatistics *statistics);

#endif /* HNSWC_STATISTICS_H */
