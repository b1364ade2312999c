/*
 * bm25_terms.c: turns the lexemes of rows and queries into the terms of an index.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "type/bm25_terms.h"

typedef struct TermFrequency
{
	int32 term;
	uint32 frequency;
} TermFrequency;

#define ST_SORT sort_by_term
#define ST_ELEMENT_TYPE TermFrequency
#define ST_COMPARE(a, b) ((a)->term - (b)->term)
#define ST_SCOPE static
#define ST_DEFINE
#include "lib/sort_template.h"

/* For qsort(): the most frequent terms first, and among equally frequent ones the lowest. */
static int
compare_frequencies(const void *first, const void *second)
{
	const TermFrequency *a = first;
	const TermFrequency *b = second;

	if (a->frequency != b->frequency)
		return a->frequency > b->frequency ? -1 : 1;
	return a->term - b->term;
}

int32
bm25_term(const char *lexeme, int length)
{
	return (int32) (hash_bytes((const unsigned char *) lexeme, length) % BM25_TERMS);
}

/* Sorts n terms, and adds up the frequencies of equal ones. Returns how many are distinct. */
static int
merge_equal_terms(TermFrequency *all, int n)
{
	int ndistinct = 0;

	sort_by_term(all, n);
	for (int i = 0; i < n; i++)
	{
		if (ndistinct > 0 && all[ndistinct - 1].term == all[i].term)
			all[ndistinct - 1].frequency += all[i].frequency;
		else
			all[ndistinct++] = all[i];
	}
	return ndistinct;
}

RowTerms
bm25_row_terms(const struct varlena *value)
{
	const TSVectorData *words = (const TSVectorData *) value;
	RowTerms row = {.size = bm25_row_size(words)};
	TermFrequency *all;
	int32 *terms;
	TermWeight *weights;

	all = palloc(words->size * sizeof(TermFrequency));
	for (const WordEntry *entry = words->entries; entry < words->entries + words->size; entry++)
	{
		TextSize size = bm25_lexeme_size(words, entry);
		int32 term = bm25_term(STRPTR(words) + entry->pos, entry->len);

		all[row.n++] = (TermFrequency){.term = term, .frequency = size.length};
	}
	row.n = merge_equal_terms(all, row.n);
	if (row.n > ROW_MAX_TERMS)
	{
		qsort(all, row.n, sizeof(TermFrequency), compare_frequencies);
		row.n = ROW_MAX_TERMS;
		sort_by_term(all, row.n);
	}
	row.terms = terms = palloc(row.n * (sizeof(int32) + sizeof(TermWeight)));
	row.weights = weights = (TermWeight *) (terms + row.n);
	for (int i = 0; i < row.n; i++)
	{
		terms[i] = all[i].term;
		weights[i].frequency = Min(all[i].frequency, PG_UINT16_MAX);
		weights[i].length = Min(row.size.length, PG_UINT16_MAX);
	}
	pfree(all);
	return row;
}

QueryTerms
bm25_query_terms(const struct varlena *value)
{
	const Bm25Weights *query = (const Bm25Weights *) value;
	const Bm25Lexeme *lexemes = bm25_weights_lexemes(query);
	TermFrequency *all = palloc(query->n * sizeof(TermFrequency));
	int32 *terms = palloc(query->n * sizeof(int32));
	float *weights = palloc0(query->n * sizeof(float));
	QueryTerms result = {.vector = {0, terms, weights}, .factors = bm25_factors(query)};

	for (int i = 0; i < query->n; i++)
		all[i] = (TermFrequency){.term = bm25_term(lexemes[i].text, lexemes[i].length)};
	result.vector.n = merge_equal_terms(all, query->n);
	for (int i = 0; i < result.vector.n; i++)
		terms[i] = all[i].term;
	for (int i = 0; i < query->n; i++)
		weights[query_terms_find(&result, bm25_term(lexemes[i].text, lexemes[i].length))] +=
			lexemes[i].weight;
	return result;
}

double
bm25_score(const RowTerms *row, const QueryTerms *query)
{
	double score = 0;

	for (int i = 0; i < row->n; i++)
	{
		int position = query_terms_find(query, row->terms[i]);

		if (position >= 0)
			score +=
				bm25_term_score(query->factors, query->vector.values[position], row->weights[i]);
	}
	return score;
}
