/*
 * reach.h: a statistic on the meta page, by which searches can be limited by distance.
 */
#ifndef HNSWC_REACH_H
#define HNSWC_REACH_H

#include "postgres.h"

#define REACH_OCTAVES 3

/*
 * Measured relation between the distance up to which a search looks and the nodes that it expands.
 */
typedef struct SearchReach
{
	/* log2 of the reach for an ef of 2, 4 and 8 times the rank; 0: unknown */
	float octaves[REACH_OCTAVES];
	/* common length of all vectors if distances are inner products; else 0 */
	float norm;
} SearchReach;

#endif /* HNSWC_REACH_H */
