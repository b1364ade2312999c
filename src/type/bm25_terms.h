/*
 * bm25_terms.h: the terms under which an index stores lexemes. The term of a lexeme is its hash.
 */
#ifndef HNSWC_BM25_TERMS_H
#define HNSWC_BM25_TERMS_H

#include "type/bm25.h"

/* Number of possible terms. They are counted from 0. */
#define BM25_TERMS PG_INT32_MAX

/* Returns the term of a lexeme of `length` bytes. */
extern int32 bm25_term(const char *lexeme, int length);
/*
 * Returns the terms of a detoasted tsvector, allocated in the current context. Of more than
 * ROW_MAX_TERMS terms it keeps the most frequent ones, but the size counts all.
 */
extern RowTerms bm25_row_terms(const struct varlena *value);
/* Returns the terms of a detoasted bm25_weights, allocated in the current context. */
extern QueryTerms bm25_query_terms(const struct varlena *value);
/* Returns the score of a row: the sum of bm25_term_score() by ascending term. */
extern double bm25_score(const RowTerms *row, const QueryTerms *query);

#endif /* HNSWC_BM25_TERMS_H */
