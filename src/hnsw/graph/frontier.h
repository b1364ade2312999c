/*
 * frontier.h: the nodes that a search has met, but of which it has read only the 1-bit codes.
 *
 * A search meets about 15 nodes for each one that it expands. Visiting a node reads its page, which
 * may be on disk. So new neighbors wait in the frontier, and only those that may be near enough are
 * visited, nearest first. In a Candidate of the frontier, `dist` is the estimate from the 1-bit
 * code, and `bound` its standard deviation.
 *
 * Source: Subramanya et al., "DiskANN" (NeurIPS 2019), section 3.3.
 */
#ifndef HNSWC_FRONTIER_H
#define HNSWC_FRONTIER_H

#include "postgres.h"

#include "scan/candidates.h"

/*
 * `nodes` has two parts: a heap of nodes that may be worth a visit, with the nearest first; and
 * nodes that were too far when they were last tested, and wait for frontier_reconsider().
 */
typedef struct Frontier
{
	Candidate *nodes;
	int nheap;
	int n;    /* in both parts */
	int size; /* allocated length of `nodes` */
} Frontier;

/* The distances that decide whether a node is worth a visit. If one is NAN, all nodes are. */
typedef struct FrontierLimits
{
	float candidate; /* from this distance on, a node cannot enter the candidate list */
	float result;    /* distance of the farthest node that the search has to find */
} FrontierLimits;

/* Initializes an empty frontier in the current memory context, where its memory stays. */
extern void frontier_init(Frontier *frontier);
/* Removes all nodes. */
extern void frontier_reset(Frontier *frontier);
/* Returns room for n nodes. The caller writes them there, and then calls frontier_added(). */
extern Candidate *frontier_reserve(Frontier *frontier, int n);
extern void frontier_added(Frontier *frontier, int n, FrontierLimits limits);
/*
 * Removes up to `most` of the nearest nodes that are worth a visit, writes them to `nodes`, and
 * returns their number. A node that has once been too far is not tested again, so the limits must
 * not grow without a call of frontier_reconsider().
 */
extern int frontier_take(Frontier *frontier, FrontierLimits limits, int most, NodeId *nodes);
/* Lets frontier_take() test all nodes again. */
extern void frontier_reconsider(Frontier *frontier);

#endif /* HNSWC_FRONTIER_H */
