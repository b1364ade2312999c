/*
 * bm25.c: the terms of a tsvector, and the operator that computes its BM25 score; see bm25.h.
 */
#include "postgres.h"

#include "type/bm25.h"
#include "type/operand.h"
#include "type/value.h"

/* The weights of the labels D, C, B and A. They have the ratios of ts_rank()'s default weights. */
static const uint32 label_weights[] = {1, 2, 4, BM25_MAX_POSITION_WEIGHT};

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

/* Raises an error unless a tsvector has at least `size` bytes. */
static inline void
require_bytes(const TSVectorData *words, Size size)
{
	if (unlikely(size > VARSIZE(words)))
		value_corrupted("tsvector", "It has %zu bytes, but its contents need %zu.",
						(Size) VARSIZE(words), size);
}

/* Returns the size of one lexeme. Without positions, it counts as one with the label D. */
static inline TextSize
lexeme_size(const TSVectorData *words, const WordEntry *entry)
{
	Size strings = CALCDATASIZE((Size) words->size, 0);
	Size end = entry->pos + entry->len;
	const WordEntryPosVector *positions;
	TextSize size = {0};

	require_bytes(words, strings + (entry->haspos ? SHORTALIGN(end) + sizeof(uint16) : end));
	if (entry->haspos)
	{
		positions = _POSVECPTR(words, entry);
		size.npositions = positions->npos;
		require_bytes(words, strings + SHORTALIGN(end) + (1 + size.npositions) * sizeof(uint16));
		for (uint32 i = 0; i < size.npositions; i++)
			size.length += label_weights[WEP_GETWEIGHT(positions->pos[i])];
	}
	return size.npositions > 0 ? size : (TextSize){.length = 1, .npositions = 1};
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

/*
 * Does the work of bm25_row_terms(). If `query` is not NULL, it may leave out the terms that the
 * query lacks, which saves sorting them. The result's `terms` is the start of its only allocation.
 */
static RowTerms
read_terms(const TSVectorData *words, const QueryTerms *query)
{
	RowTerms row = {0};
	TermFrequency *all;
	int32 *terms;
	TermWeight *weights;

	require_bytes(words, DATAHDRSIZE);
	require_bytes(words, CALCDATASIZE((Size) (uint32) words->size, 0));
	all = palloc(words->size * sizeof(TermFrequency));
	for (const WordEntry *entry = words->entries; entry < words->entries + words->size; entry++)
	{
		TextSize size = lexeme_size(words, entry);
		int32 term = bm25_term(STRPTR(words) + entry->pos, entry->len);

		row.size.length += size.length;
		row.size.npositions += size.npositions;
		if (query == NULL || words->size > ROW_MAX_TERMS || query_terms_find(query, term) >= 0)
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

RowTerms
bm25_row_terms(const struct varlena *value)
{
	return read_terms((const TSVectorData *) value, NULL);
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

double
bm25_distance(const struct varlena *row, const struct varlena *query)
{
	QueryTerms wanted = bm25_query_terms(query);
	RowTerms found = read_terms((const TSVectorData *) row, &wanted);
	double score = bm25_score(&found, &wanted);

	pfree((void *) found.terms);
	/* -score would be printed as -0 for a row without any of the words */
	return 0 - score;
}

/* The operator tsvector <#> bm25_weights. */
PG_FUNCTION_INFO_V1(tsvector_negative_bm25);
Datum
tsvector_negative_bm25(PG_FUNCTION_ARGS)
{
	/* a value with a one-byte header is not aligned, and has to be copied */
	PG_RETURN_FLOAT8(bm25_distance(pg_detoast_datum((struct varlena *) operand(fcinfo, 0)),
								   pg_detoast_datum((struct varlena *) operand(fcinfo, 1))));
}
