/*
 * terms.h: rows and queries as an inverted index sees them, whatever their SQL types are.
 *
 * A term is a dimension of a sparsevec, or a word, which is a lexeme of a tsvector. The operator
 * class supplies the terms of a row and of a query (ElementType.row_terms and
 * ElementType.query_terms).
 */
#ifndef HNSWC_TERMS_H
#define HNSWC_TERMS_H

#include "postgres.h"

#include "distance/sparse.h"

/*
 * Maximum number of a row's terms, and maximum bytes of its words. No valid tsvector exceeds them,
 * because its lexemes are distinct and take about 1 MB at most.
 */
#define ROW_MAX_TERMS (1 << 19)
#define ROW_MAX_BYTES (1 << 22)
/* Maximum bytes of a row's word. A WordEntry has 11 bits for that number. */
#define WORD_MAX_SIZE 2047

/* Bytes that need not end with a zero, and may contain zeros. */
typedef struct ByteString
{
	const char *data;
	int length;
} ByteString;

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
	const int32 *indices;    /* of a sparsevec: its dimensions, ascending and not negative */
	const ByteString *words; /* of a tsvector: distinct and ascending; NULL for a sparsevec */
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
	SparseView vector; /* the number of terms, their weights, and the dimensions of a sparsevec */
	/* The rest is zero for a sparsevec. */
	/* The words, which query_word() returns. They are distinct and ascending, except the prefix. */
	const struct Bm25Weights *words;
	bool has_prefix; /* the last word stands for all words that begin with it */
	Bm25Factors factors;
} QueryTerms;

/* Returns the terms of a sparsevec as a vector. */
static inline SparseView
row_terms_vector(const RowTerms *row)
{
	return (SparseView){row->n, row->indices, (const float *) row->weights};
}

/* Returns true if the term at this position of a query is a prefix. */
static inline bool
query_term_is_prefix(const QueryTerms *query, int position)
{
	return query->has_prefix && position == query->vector.n - 1;
}

/* Compares like memcmp(), in the order of a tsvector: a string precedes its extensions. */
static inline int
bytes_compare(ByteString a, ByteString b)
{
	int order = memcmp(a.data, b.data, Min(a.length, b.length));

	return order != 0 ? order : a.length - b.length;
}

static inline bool
bytes_begin_with(ByteString string, ByteString prefix)
{
	return string.length >= prefix.length && memcmp(string.data, prefix.data, prefix.length) == 0;
}

/* Returns the length of the common beginning of two strings, which is at least `known`. */
static inline int
bytes_in_common(ByteString a, ByteString b, int known)
{
	while (known < Min(a.length, b.length) && a.data[known] == b.data[known])
		known++;
	return known;
}

#endif /* HNSWC_TERMS_H */
