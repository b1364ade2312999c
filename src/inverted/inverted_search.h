/*
 * inverted_search.h: finds the nearest rows of an inverted index, with their exact distances.
 */
#ifndef HNSWC_INVERTED_SEARCH_H
#define HNSWC_INVERTED_SEARCH_H

#include "postgres.h"

#include "inverted/inverted_required.h"
#include "inverted/inverted_walk.h"
#include "scan/tidset.h"

/* A row that a search has found. */
typedef struct InvertedHit
{
	double dist;
	uint64 number; /* in the order in which the rows were found, which decides between ties */
	RowAddress address;
	ItemPointerData tid;
} InvertedHit;

/* The rows that a search looks for. */
typedef struct InvertedQuery
{
	QueryTerms terms;     /* if there are none, all rows have the distance inverted_neutral() */
	const KeySet *keys;   /* only rows with these keys count; NULL without key columns */
	Required *required;   /* only rows that may match these conditions count, unless it is NULL */
	int wanted;           /* maximum number of rows; at least 1 */
	double from;          /* their distances are at least this, */
	double before;        /* and less than this */
	const TidSet *among;  /* only these rows count, unless it is NULL */
	const TidSet *except; /* these rows do not count, unless it is NULL */
	bool skips_killed;
} InvertedQuery;

typedef struct InvertedResult
{
	/* The nearest rows, in ascending order of distance. A row may be among them several times. */
	InvertedHit *hits;
	int nhits;
	int nsegments;   /* that were read */
	double nmatches; /* about as many rows may match InvertedQuery.required */
	int64 npostings; /* that were read, and terms of pending rows */
} InvertedResult;

/* Returns the distance of a row that has no term of the query. */
static inline double
inverted_neutral(const InvertedStore *store)
{
	return store->scoring == SCORING_COSINE ? 1 : 0;
}

/*
 * Returns the nearest of the rows that a query asks for, allocated in the current context. The
 * distances have all bits of the operator's results. If query->before is at most
 * inverted_neutral(), it looks only at rows that have a term of the query. Holds no lock when it
 * returns, and runs no user code.
 */
extern InvertedResult inverted_search(InvertedStore *store, const InvertedQuery *query);

#endif /* HNSWC_INVERTED_SEARCH_H */
