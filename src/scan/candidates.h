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
	float dist;  /* estimated distance to the query */
	float bound; /* the true distance is rarely below dist - bound; a search sets 0 */
	NodeId node;
	/* of the slot when it was visited; if it has changed, the slot was reused */
	uint16 generation;
	uint16 flags; /* the one below, and those that a kind defines */
} Candidate;

/* The generation is unknown: the node that is in the slot now is accepted. */
#define CANDIDATE_ANY_GENERATION 0x0020

/* Sorts by distance, nearest first. */
extern void candidates_sort(Candidate *candidates, size_t n);

/* Moves the `wanted` nearest of n candidates to the front of the array, in no particular order. */
extern void candidates_select(Candidate *candidates, uint32 n, uint32 wanted);

#endif /* HNSWC_CANDIDATES_H */
