/*
 * terms.h: rows and queries as an inverted index sees them, whatever their SQL types are.
 *
 * A term is a number that stands for a dimension of a sparsevec, or for a lexeme of a tsvector. The
 * operator class supplies the terms of a row and of a query (ElementType.row_terms and
 * ElementType.query_terms).
 */
#ifndef HNSWC_TERMS_H
#define HNSWC_TERMS_H

#include "postgres.h"

#include "distance/sparse.h"

/* Maximum number of terms of a row. */
#define ROW_MAX_TERMS 16000

/* The weight of a term in a row. It is stored on disk. */
typedef union TermWeight
{
	float value; /* of a sparsevec: the element */
	/* Of a tsvector. Both numbers are sums of the weights of positions, and at most 65,535. */
	struct
	{
		uint16 frequency; /* of the term */
		uint16 length;    /* of the whole row */
	};
	uint32 bits;
} TermWeight;

/* The size of a tsvector, or the sum of several sizes. It is stored on disk. */
typedef struct TextSize
{
	uint32 length; /* sum of the weights of all positions */
	uint32 npositions;
} TextSize;

typedef struct RowTerms
{
	int n;
	const int32 *terms; /* ascending, and not negative */
	const TermWeight *weights;
	TextSize size; /* zeros for a sparsevec */
} RowTerms;

/* The constants of the BM25 formula, in the form that bm25_term_score() takes. */
typedef struct Bm25Factors
{
	double per_frequency;
	double per_length;
	double constant;
} Bm25Factors;

typedef struct QueryTerms
{
	SparseView vector;   /* the terms and their weights */
	Bm25Factors factors; /* zeros for a sparsevec */
} QueryTerms;

/* Returns the terms of a sparsevec as a vector. */
static inline SparseView
row_terms_vector(const RowTerms *row)
{
	return (SparseView){row->n, row->terms, (const float *) row->weights};
}

/* Returns the position of a term in a query, or -1. */
static inline int
query_terms_find(const QueryTerms *query, int32 term)
{
	int low = 0;

	for (int n = query->vector.n; n > 1; n -= n / 2)
		low += query->vector.indices[low + n / 2] <= term ? n / 2 : 0;
	return query->vector.n > 0 && query->vector.indices[low] == term ? low : -1;
}

#endif /* HNSWC_TERMS_H */
