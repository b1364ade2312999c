/*
 * candidates_order.h: sorts a small number of candidates by distance without branches.
 *
 * The result of comparing two distances is unpredictable, so a sort spends most of its time on
 * mispredicted branches. Here each candidate is compared with all others, four at a time: its
 * position is the number of candidates that come before it.
 */
#ifndef HNSWC_CANDIDATES_ORDER_H
#define HNSWC_CANDIDATES_ORDER_H

#include "postgres.h"

#include <math.h>

#include "scan/candidates.h"

/* Maximum number of candidates for candidates_order(). For more, an ordinary sort is faster. */
#define ORDER_MAX_CANDIDATES 256

/* SIMD vectors that GCC and Clang support on every architecture. */
typedef float FourFloats __attribute__((vector_size(16)));
typedef int32 FourInts __attribute__((vector_size(16)));

StaticAssertDecl(ORDER_MAX_CANDIDATES % 4 == 0, "the last four are filled up");

/* Loads four floats, which need not be aligned. */
static inline FourFloats
four_floats(const float *from)
{
	FourFloats four;

	memcpy(&four, from, sizeof(four));
	return four;
}

/*
 * Sets order[i] to the index of the i-th nearest of n candidates, n <= ORDER_MAX_CANDIDATES. Equal
 * distances keep their order.
 */
static inline void
candidates_order(const Candidate *candidates, int n, int *order)
{
	const FourInts lanes = {0, 1, 2, 3};
	float dist[ORDER_MAX_CANDIDATES];
	/* for each candidate, its sorted position negated, because a true SIMD comparison yields -1 */
	FourInts place[ORDER_MAX_CANDIDATES / 4];
	int nfours = (n + 3) / 4;

	Assert(n <= ORDER_MAX_CANDIDATES);
	/* a NaN compares false with everything and would have no position */
	for (int i = 0; i < n; i++)
		dist[i] = candidates[i].dist < INFINITY ? candidates[i].dist : INFINITY;
	for (int i = n; i < 4 * nfours; i++)
		dist[i] = INFINITY;
	memset(place, 0, nfours * sizeof(FourInts));
	for (int i = 0; i < n; i++)
	{
		float one = dist[i];
		FourFloats four = {one, one, one, one};
		FourFloats own = four_floats(&dist[i / 4 * 4]);

		for (int k = 0; k < i / 4; k++)
			place[k] += four < four_floats(&dist[4 * k]);
		place[i / 4] += (four < own) | ((four == own) & (lanes > i % 4));
		for (int k = i / 4 + 1; k < nfours; k++)
			place[k] += four <= four_floats(&dist[4 * k]);
	}
	for (int i = 0; i < n; i++)
		order[-place[i / 4][i % 4]] = i;
}

#endif /* HNSWC_CANDIDATES_ORDER_H */
