/*
 * candidates.h: entries with estimated distances, and how to order them.
 */
#ifndef HNSWC_CANDIDATES_H
#define HNSWC_CANDIDATES_H

#include "postgres.h"

#include "index/entry.h"

/* A node and its estimated distance to the query of a search. */
typedef struct Candidate
{
	float dist; /* estimated distance to the query */
	/*
	 * error bound: the true distance is rarely below dist - bound; may be left 0 until the scan
	 * needs it to decide on re-ranking
	 */
	float bound;
	NodeId node;
	/*
	 * Reuse counter of the node's slot in the index page, when the search visited it. If the slot
	 * has another value later, it no longer holds this node.
	 */
	uint16 generation;
	uint16 flags; /* CANDIDATE_ANY_GENERATION, and CANDIDATE_* flags of the graph search */
} Candidate;

/*
 * Flag: Candidate.generation is unknown, so do not check whether another node has taken the slot.
 */
#define CANDIDATE_ANY_GENERATION 0x0020

/* Sorts by distance, nearest first. Equal distances may change their order. */
extern void candidates_sort(Candidate *candidates, size_t n);

/* Moves the `wanted` nearest of n candidates to the front of the array, in no particular order. */
extern void candidates_select(Candidate *candidates, uint32 n, uint32 wanted);

#endif /* HNSWC_CANDIDATES_H */
