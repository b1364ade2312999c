/*
 * queue.h: the candidates of a scan, until their exact distances are known.
 */
#ifndef HNSWC_QUEUE_H
#define HNSWC_QUEUE_H

#include "postgres.h"

#include "scan/candidates.h"
#include "utils/tuplesort.h"

/*
 * Number of candidates for which the error bounds of the estimated distances are read from the
 * index together, so that the reads overlap.
 */
#define BOUND_BATCH 16

/*
 * Sets the `bound` of n candidates, at most BOUND_BATCH, to the error bounds of their estimated
 * distances.
 */
typedef void (*BoundReader)(void *arg, Candidate *candidates, int n);

/*
 * Candidates that an index search has found and that wait for re-ranking. They are sorted lazily,
 * by the distances estimated from their quantized codes.
 */
typedef struct CandidateQueue
{
	MemoryContext cxt;
	BoundReader read_bounds;
	void *arg; /* first argument of read_bounds() */
	Candidate *candidates;
	int n;
	int size;
	int next;    /* index of the first candidate that has not been taken for re-ranking */
	int nsorted; /* length of the sorted prefix of `candidates`; no later one is nearer */
	/*
	 * End of the candidates whose error bounds have been read. For next <= i < nbounded,
	 * candidates[i].bound is no longer an error bound, but a lower bound of the exact distances of
	 * all candidates from i to nbounded - 1.
	 */
	int nbounded;
	float greatest_bound; /* greatest error bound read so far; INFINITY before the first */
	/* candidates that exceeded the memory limit, read back nearest first; or NULL */
	Tuplesortstate *spill;
} CandidateQueue;

/*
 * Initializes an empty queue that allocates in `cxt`. Call queue_reset() before `cxt` is reset, to
 * close temporary files.
 */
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
 * Moves the candidates to a tuplesort, which can spill to disk, if they take more than `memory`
 * bytes. Only for a caller that adds all its candidates before the first is re-ranked, such as a
 * full index scan. It must set `last` in its final call, which runs the sort.
 */
extern void queue_limit_memory(CandidateQueue *queue, double memory, bool last);
/*
 * Returns true if a candidate that has not been re-ranked may be nearer than `dist`, an exact
 * distance that code_compressed() has converted to the scale of the candidates' estimated
 * distances.
 */
extern bool queue_may_be_nearer(CandidateQueue *queue, float dist);
/*
 * Removes up to `most` of the nearest candidates, and returns their number. *candidates is valid
 * until the queue is used again.
 */
extern int queue_take(CandidateQueue *queue, int most, const Candidate **candidates);

#endif /* HNSWC_QUEUE_H */
