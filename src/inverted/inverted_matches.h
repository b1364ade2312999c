/*
 * inverted_matches.h: counts or lists the rows of an inverted index that have the terms of a query.
 *
 * `keys` restricts these functions to the rows whose key is in the set, and they then read no
 * posting of another key. It is NULL for an index without key columns. Their results include dead
 * and uncommitted rows until VACUUM has removed these. A row that another session moves to a new
 * segment meanwhile may be included twice.
 *
 * They check no privileges, run no user code and can be canceled. The caller has opened the index,
 * whose format has to be supported (index/version.h). They allocate in the current context.
 */
#ifndef HNSWC_INVERTED_MATCHES_H
#define HNSWC_INVERTED_MATCHES_H

#include "postgres.h"

#include "index/column/key_set.h"
#include "inverted/inverted_required.h"
#include "storage/itemptr.h"
#include "type/terms.h"

/* The statistics that BM25 needs. Rows whose value is null do not count. */
typedef struct WordStatistics
{
	double nrows;
	double length;     /* of all rows; see TextSize */
	double npositions; /* in all rows */
	/*
	 * For each word of the query, in its order: the number of rows that have it. For a prefix, the
	 * sum of these numbers over all words that begin with it, which may exceed `nrows`.
	 */
	double *nmatches;
} WordStatistics;

/*
 * Adds the statistics of an index to *sum, whose array the caller has allocated. An index on a
 * sparsevec needs key columns and an empty query, and has only `nrows`. If
 * `keys` is NULL, they are those of the whole index, also if it has key columns.
 */
extern void inverted_add_statistics(Relation index, const KeySet *keys, const QueryTerms *query,
									WordStatistics *sum);

/* Receives n TIDs, in any order, and returns false if it needs no more. No page is locked. */
typedef bool (*TidVisitor)(void *arg, ItemPointerData *tids, int n);

/*
 * Visits the rows that have at least one term of the query. For a tsvector, these are exactly the
 * rows with a negative distance. For a sparsevec they include those.
 */
extern void inverted_visit_matches(Relation index, const KeySet *keys, const QueryTerms *query,
								   bool skips_killed, TidVisitor visit, void *arg);

/* Visits the rows that may match. Those that certainly do go to the first visitor. */
extern void inverted_visit_required(Relation index, const KeySet *keys, Required *required,
									bool skips_killed, TidVisitor visit, TidVisitor visit_uncertain,
									void *arg);

/* Visits the rows whose value is null, or else a zero vector under cosine. `keys` is not NULL. */
extern void inverted_visit_vectorless(Relation index, const KeySet *keys, bool is_null,
									  bool skips_killed, TidVisitor visit, void *arg);

#endif /* HNSWC_INVERTED_MATCHES_H */
