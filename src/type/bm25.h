/*
 * bm25.h: the BM25 score of a tsvector, and the type "bm25_weights", which is a query for it.
 *
 * The score is Lucene's variant of BM25, with the factor k1 + 1 (Robertson and Zaragoza, "The
 * Probabilistic Relevance Framework: BM25 and Beyond", 2009, section 3.4). It is the sum of
 *
 *     weight * f * (k1 + 1) / (f + k1 * (1 - b + b * length / mean_length))
 *
 * over the query's lexemes. A position of a tsvector weighs 1, 2, 4 or 10 for the labels D, C, B
 * and A. `length` is the sum of these weights in the row, and f is their sum for the lexeme,
 * divided by mean_weight. That division rescales k1 as in Robertson, Zaragoza and Taylor, "Simple
 * BM25 extension to multiple weighted fields" (CIKM 2004), section 4.
 *
 * A bm25_weights has the lexemes' weights and all constants. So the score depends on nothing but
 * the row and this value.
 *
 * The term of a lexeme is its hash. Lexemes with the same term count as one word.
 */
#ifndef HNSWC_BM25_H
#define HNSWC_BM25_H

#include "postgres.h"

#include "compat.h"
#include "tsearch/ts_type.h"
#include "type/terms.h"

/* Number of possible terms. They are counted from 0. */
#define BM25_TERMS PG_INT32_MAX
/* The weight of a position with the label A. That of the label D is 1. */
#define BM25_MAX_POSITION_WEIGHT 10

typedef struct Bm25Constants
{
	double k1;
	double b;
	double mean_length; /* of the rows */
	double mean_weight; /* of their positions */
} Bm25Constants;

/* The layout in memory and on disk, which never changes. */
typedef struct Bm25Weights
{
	int32 vl_len_; /* varlena header; use the VARSIZE macros */
	int32 n;
	Bm25Constants constants;
	int32 terms[FLEXIBLE_ARRAY_MEMBER]; /* ascending */
	/* followed by n weights as floats, and by n lexemes that each end with a zero byte */
} Bm25Weights;

#define BM25_WEIGHTS(query) ((float *) ((query)->terms + (query)->n))
#define BM25_LEXEMES(query) ((char *) (BM25_WEIGHTS(query) + (query)->n))

/* A lexeme of a query. */
typedef struct Bm25Lexeme
{
	const char *text; /* need not end with a zero byte */
	int length;       /* bytes */
	float weight;
	int32 term;
} Bm25Lexeme;

/* bm25_weights.c */

/*
 * Returns a new value with n lexemes, and reorders these. Their `term` need not be set. The weights
 * of lexemes with the same term are added. Raises an error for an invalid constant or weight.
 */
extern Bm25Weights *bm25_weights_make(const Bm25Constants *constants, Bm25Lexeme *lexemes, int n);
/*
 * Returns the terms of a detoasted bm25_weights, which point into it. Raises ERRCODE_DATA_CORRUPTED
 * if the value is corrupted.
 */
extern QueryTerms bm25_query_terms(const struct varlena *value);
/* Returns the term of a lexeme of `length` bytes. */
extern int32 bm25_term(const char *lexeme, int length);

/* bm25.c */

/*
 * Returns the terms of a detoasted tsvector, allocated in the current context. Of more than
 * ROW_MAX_TERMS terms it keeps the most frequent ones, but the size counts all. Raises
 * ERRCODE_DATA_CORRUPTED if the value is corrupted.
 */
extern RowTerms bm25_row_terms(const struct varlena *value);
/* Returns the score of a row: the sum of bm25_term_score() by ascending term. */
extern double bm25_score(const RowTerms *row, const QueryTerms *query);
/* Returns the result of the operator <#> for a tsvector and a bm25_weights, both detoasted. */
extern double bm25_distance(const struct varlena *row, const struct varlena *query);

/*
 * Returns what a term adds to the score, given its weights in the query and in the row.
 *
 * The query's weight and the factors have the precision of a float, so all products are exact. The
 * result is therefore the same wherever the compiler fuses a multiplication with an addition.
 */
static inline double
bm25_term_score(Bm25Factors factors, double weight, TermWeight row)
{
	return weight * row.frequency /
		   (factors.per_frequency * row.frequency + factors.constant +
			factors.per_length * row.length);
}

#endif /* HNSWC_BM25_H */
