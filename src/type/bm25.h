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
 * The last lexeme of a query may be a prefix. It is one term of the sum, and its f comes from all
 * lexemes of the row that begin with it.
 */
#ifndef HNSWC_BM25_H
#define HNSWC_BM25_H

#include "postgres.h"

#include <float.h>

#include "compat.h"
#include "tsearch/ts_type.h"
#include "type/terms.h"

/* The weight of a position with the label A. That of the label D is 1. */
#define BM25_MAX_POSITION_WEIGHT 10

typedef struct Bm25Constants
{
	double k1;
	double b;
	double mean_length; /* of the rows */
	double mean_weight; /* of their positions */
} Bm25Constants;

/*
 * The layout in memory and on disk. The whole words are ordered by their bytes, as in a tsvector,
 * and the prefix follows them.
 *
 * Stored values may also have the unordered form, whose `ends` lack BM25_ORDERED and mean nothing.
 * It has its lexemes in any order, and no prefix.
 */
typedef struct Bm25Weights
{
	int32 vl_len_; /* varlena header; use the VARSIZE macros */
	int32 n;
	Bm25Constants constants;
	uint32 ends[FLEXIBLE_ARRAY_MEMBER]; /* flags, and the offset after each lexeme's zero byte */
	/* followed by n weights as floats, and by n lexemes that each end with a zero byte */
} Bm25Weights;

#define BM25_ORDERED 0x80000000
#define BM25_PREFIX 0x40000000
#define BM25_END(query, i) ((query)->ends[i] & ~(BM25_ORDERED | BM25_PREFIX))
#define BM25_WEIGHTS(query) ((float *) ((query)->ends + (query)->n))
#define BM25_LEXEMES(query) ((char *) (BM25_WEIGHTS(query) + (query)->n))

/* A lexeme of a query. */
typedef struct Bm25Lexeme
{
	const char *text; /* need not end with a zero byte */
	int length;       /* bytes; a whole word may have none, or more than a tsvector allows */
	float weight;
	bool is_prefix;
} Bm25Lexeme;

/* bm25_weights.c */

/*
 * Returns a new value with n lexemes, and reorders these. The weights of equal lexemes are added.
 * Raises an error for an invalid constant or weight, an empty prefix, or more than one prefix.
 */
extern Bm25Weights *bm25_weights_make(const Bm25Constants *constants, Bm25Lexeme *lexemes, int n);
/*
 * Returns a detoasted value itself, or a new one if it has the unordered form. Raises
 * ERRCODE_DATA_CORRUPTED if its size or its constants are invalid. Does not check the lexemes of an
 * ordered value, so that its time does not depend on their number.
 */
extern const Bm25Weights *bm25_weights_open(const struct varlena *value);
/* Raises ERRCODE_DATA_CORRUPTED for lexeme i, counted from 0. */
pg_noreturn extern void bm25_weights_corrupted(int i);
/*
 * Returns a new array with the query->n lexemes of a detoasted value, in their order. Raises
 * ERRCODE_DATA_CORRUPTED if any part of the value is corrupted.
 */
extern Bm25Lexeme *bm25_weights_lexemes(const Bm25Weights *query);
/* Returns the factors of a value that one of the functions above has checked. */
extern Bm25Factors bm25_factors(const Bm25Weights *query);

static inline bool
bm25_weight_is_valid(float weight)
{
	return weight > 0 && weight <= FLT_MAX;
}

/*
 * Returns lexeme i of a result of bm25_weights_open(), which points into it. Raises
 * ERRCODE_DATA_CORRUPTED if the lexeme is corrupted.
 */
static inline Bm25Lexeme
bm25_weights_lexeme(const Bm25Weights *query, int i)
{
	const char *texts = BM25_LEXEMES(query);
	uint32 start = i > 0 ? BM25_END(query, i - 1) : 0;
	uint32 end = BM25_END(query, i);

	if (unlikely(start >= end || end > VARSIZE(query) - (texts - (const char *) query) ||
				 !bm25_weight_is_valid(BM25_WEIGHTS(query)[i])))
		bm25_weights_corrupted(i);
	return (Bm25Lexeme){.text = texts + start,
						.length = (int) (end - start - 1),
						.weight = BM25_WEIGHTS(query)[i],
						.is_prefix = (query->ends[i] & BM25_PREFIX) != 0};
}

/* bm25.c. Its functions raise ERRCODE_DATA_CORRUPTED if a part that they read is corrupted. */

/* Returns the size of a detoasted tsvector. Reads all its entries. */
extern TextSize bm25_row_size(const TSVectorData *words);
/* Returns the size of one entry. Without positions, it counts as one with the label D. */
extern TextSize bm25_lexeme_size(const TSVectorData *words, const WordEntry *entry);
/*
 * Adds 1 to nmatches[i] if a detoasted tsvector has lexeme i of a result of bm25_weights_open().
 * For a prefix, adds the number of the row's lexemes that begin with it.
 */
extern void bm25_count_matches(const TSVectorData *words, const Bm25Weights *query,
							   double *nmatches);
/*
 * Returns the result of the operator <#> for a tsvector and a bm25_weights, both detoasted. The
 * score is the sum of bm25_term_score() in the order of the query's lexemes.
 */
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
