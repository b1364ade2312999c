/*
 * inverted_totals.h: computes the totals of a segment's dictionary (inverted_format.h) from its
 * rows and lists. Writers and the check use it.
 */
#ifndef HNSWC_INVERTED_TOTALS_H
#define HNSWC_INVERTED_TOTALS_H

#include "postgres.h"

#include "inverted/inverted_store.h"
#include "inverted/inverted_term_table.h"

typedef struct Totals Totals;

/* Returns empty totals for an index with dictionaries. They allocate in the current context. */
extern Totals *inverted_totals_create(const InvertedStore *store);
/* Adds the segment's next row. All rows come before the postings. */
extern void inverted_totals_add_row(Totals *totals, RowNorm norm);
/* Adds n postings of a term, which have valid rows. */
extern void inverted_totals_add_postings(Totals *totals, Term term, const uint16 *rows, int n);
/* Returns the entries, in a sorted table. */
extern const TermTable *inverted_totals_finish(Totals *totals);

#endif /* HNSWC_INVERTED_TOTALS_H */
