/*
 * candidates.c: sorts candidates, and selects the nearest of many without sorting them.
 */
#include "postgres.h"

#include "scan/candidates.h"

/* Number of candidates that move_nearer() compares with the pivot in one branch-free loop. */
#define CHUNK 64

#define ST_SORT candidates_sort
#define ST_ELEMENT_TYPE Candidate
#define ST_COMPARE(a, b) (((a)->dist > (b)->dist) - ((a)->dist < (b)->dist))
#define ST_SCOPE
#define ST_DEFINE
#include "lib/sort_template.h"

/*
 * Moves the candidates nearer than `pivot`, or no farther if `equal` is set, to the front. Returns
 * their number. A NaN, as from a corrupted page, counts as equal, so that quickselect ends.
 */
static uint32
move_nearer(Candidate *candidates, uint32 n, float pivot, bool equal)
{
	uint32 nnear = 0;

	for (uint32 from = 0; from < n; from += CHUNK)
	{
		uint32 near[CHUNK];
		int found = 0;

		/* no branch on the comparison, because its result may be unpredictable */
		for (uint32 i = from; i < Min(from + CHUNK, n); i++)
		{
			near[found] = i;
			found += (candidates[i].dist < pivot) | (equal & !(candidates[i].dist > pivot));
		}
		for (int i = 0; i < found; i++)
		{
			Candidate swap = candidates[near[i]];

			candidates[near[i]] = candidates[nnear];
			candidates[nnear++] = swap;
		}
	}
	return nnear;
}

void
candidates_select(Candidate *candidates, uint32 n, uint32 wanted)
{
	/* quickselect: `candidates`, n and `wanted` shrink to the part that is still undecided */
	while (wanted > 0 && wanted < n)
	{
		float pivot = candidates[n / 2].dist;
		uint32 near = move_nearer(candidates, n, pivot, false);

		if (near < wanted)
		{
			near += move_nearer(candidates + near, n - near, pivot, true);
			if (near >= wanted)
				return;
			candidates += near;
			wanted -= near;
			n -= near;
		}
		else
			n = near;
	}
}
