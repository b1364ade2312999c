/*
 * bm25_terms.h: a tsvector and a bm25_weights as terms (terms.h), and their score.
 */
#ifndef HNSWC_BM25_TERMS_H
#define HNSWC_BM25_TERMS_H

#include "type/bm25.h"

/*
 * These return the terms of a detoasted tsvector or bm25_weights. They point into the value, or are
 * allocated in the current context. Raise ERRCODE_DATA_CORRUPTED if it is corrupted.
 */
extern RowTerms bm25_row_terms(const struct varlena *value);
extern QueryTerms bm25_query_terms(const struct varlena *value);

/* A term of a query that a row has. Start with WORD_MATCH_START. */
typedef struct WordMatch
{
	int position; /* in the query */
	int first;    /* the row's words from `first` to end - 1; only a prefix has several */
	int end;
} WordMatch;

#define WORD_MATCH_START ((WordMatch){.position = -1})

/* Returns the position of the row's first word that is not less than `word`, or else row->n. */
extern int bm25_find_word(const RowTerms *row, ByteString word);
/* Advances to the query's next term that the row has. Returns false at the end. */
extern bool bm25_next_match(const RowTerms *row, const QueryTerms *query, WordMatch *match);
/* Returns the score of a row: the sum of bm25_term_score() in the order of the query's terms. */
extern double bm25_score(const RowTerms *row, const QueryTerms *query);

/* Returns the weight of a prefix in a row after a further word. It starts with zero bits. */
static inline TermWeight
bm25_add_weight(TermWeight sum, TermWeight word)
{
	word.frequency = Min(sum.frequency + word.frequency, PG_UINT16_MAX);
	return word;
}

/* Returns the word at a position of a query. */
static inline ByteString
query_word(const QueryTerms *query, int position)
{
	Bm25Lexeme lexeme = bm25_weights_lexeme(query->words, position);

	return (ByteString){lexeme.text, lexeme.length};
}

#endif /* HNSWC_BM25_TERMS_H */
