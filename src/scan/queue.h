/*
 * queue.h: the candidates of a scan, until their exact distances are known.
 */
#ifndef HNSWC_QUEUE_H
#define HNSWC_QUEUE_H

#include "postgres.h"

#include "scan/candidates.h"
#include "utils/tuplesort.h"

/* Number of candidates whose error bounds are read together, so that their reads overlap. */
#define BOUND_BATCH 16

/* Sets the `bound` of n candidates, at most BOUND_BATCH, to the error bounds of their estimates. */
typedef void (*BoundReader)(void *arg, Candidate *candidates, int n);

/* Candidates, sorted by their estimated distances as far as needed. */
typedef struct CandidateQueue
{
	MemoryContext cxt;
	BoundReader read_bounds;
	void *arg; /* for read_bounds */
	Candidate *candidates;
	int n;
	int size;
	int next;    /* those before have been re-ranked */
	int nsorted; /* candidates from here on are in no order, and not nearer than those before */
	/*
	 * The `bound` of the candidates before this one is set: the minimum of the exact distances of
	 * the candidate and those after it, up to here.
	 */
	int nbounded;
	float greatest_bound;  /* greatest error bound known; INFINITY if none is */
	Tuplesortstate *spill; /* holds further candidates, which are farther; NULL if there are none */
} CandidateQueue;

/* Initializes an empty queue that allocates in `cxt`. Call queue_reset() before that is reset. */
extern void queue_init(CandidateQueue *queue, MemoryContext cxt, BoundReader read_bounds,
					   void *arg);

/* Empties the queue. */
extern void queue_reset(CandidateQueue *queue);
/*
 * Returns room for n more candidates.  After writing them, in any order, the caller passes their
 * number to queue_added().
 */
extern Candidate *queue_reserve(CandidateQueue *queue, int n);
/* Adds the n candidates that were written to the memory from queue_reserve(). */
extern void queue_added(CandidateQueue *queue, int n);
/*
 * Moves the candidates to a sort in temporary files if they take more than `memory` bytes.
 * For a source that adds all its candidates before the first is re-ranked; `last`: it has added
 * all.
 */
extern void queue_limit_memory(CandidateQueue *queue, double memory, bool last);
/*
 * Returns true if a candidate that has not been re-ranked may be nearer than `dist`, which is in
 * the units of the estimates.
 */
extern bool queue_may_be_nearer(CandidateQueue *queue, float dist);
/*
 * Removes up to `most` of the nearest candidates, and returns their number. *candidates is valid
 * until the queue is used again.
 */
extern int queue_take(CandidateQueue *queue, int most, const Candidate **candidates);

#endif /* HNSWC_QUEUE_H */
