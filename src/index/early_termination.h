/*
 * early_termination.h: a statistic on the meta page, by which searches can be limited by distance.
 */
#ifndef HNSWC_EARLY_TERMINATION_H
#define HNSWC_EARLY_TERMINATION_H

#include "postgres.h"

#define TERMINATION_OCTAVES 3

/*
 * Measured relation between the distance up to which a search looks and the nodes that it expands.
 */
typedef struct TerminationStats
{
	/* log2 of the early-termination ratio for an ef of 2, 4 and 8 times the rank; 0: unknown */
	float octaves[TERMINATION_OCTAVES];
	/* common length of all vectors if distances are inner products; else 0 */
	float norm;
} TerminationStats;

#endif /* HNSWC_EARLY_TERMINATION_H */
