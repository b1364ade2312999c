/*
 * inverted_required.h: finds the rows that match conditions such as words @@ tsquery.
 *
 * Postings have no positions and no labels. So a row *may* match if it has suitable words, and it
 * *certainly* matches if no phrase and no label can change that. Both follow from which words the
 * row has.
 */
#ifndef HNSWC_INVERTED_REQUIRED_H
#define HNSWC_INVERTED_REQUIRED_H

#include "postgres.h"

#include "access/skey.h"
#include "inverted/inverted_row_set.h"
#include "inverted/inverted_segment.h"

/* AND, OR and NOT of words and prefixes. */
typedef struct Formula Formula;

/* The conditions with @@ of a scan. */
typedef struct Required
{
	Formula *possible; /* true for the rows that may match all of them */
	Formula *certain;  /* NULL if these rows certainly match */
	List *spare;       /* RowSets that are not in use */
	MemoryContext cxt;
} Required;

/*
 * Returns the conditions with @@ among a scan's keys, or NULL if there are none. The result and its
 * RowSets are allocated in the current context. It points into the keys' arguments.
 */
extern Required *inverted_required(const ScanKeyData *keys, int nkeys);
/* Returns true if a formula is true for a pending row. */
extern bool inverted_formula_holds(const Formula *formula, const RowTerms *row);
/*
 * Sets *rows to those of a segment that have a value and one of the keys, and for which a formula
 * is true. Reads only the lists of these keys. Returns false if a page has been reused.
 */
extern bool inverted_formula_rows(Required *required, Formula *formula,
								  const InvertedSegment *segment, const KeySet *keys, RowSet *rows);

#endif /* HNSWC_INVERTED_REQUIRED_H */
