/*
 * bm25_terms.c: turns the lexemes of rows and queries into terms, and matches these.
 */
#include "postgres.h"

#include "type/bm25_terms.h"
#include "type/value.h"

StaticAssertDecl(MAXSTRLEN <= WORD_MAX_SIZE, "a term has room for each lexeme");

static inline ByteString
entry_word(const TSVectorData *words, const WordEntry *entry)
{
	return (ByteString){STRPTR(words) + entry->pos, entry->len};
}

/* For qsort_arg(): orders the entries of the tsvector `words` by their lexemes. */
static int
compare_entries(const void *a, const void *b, void *words)
{
	return bytes_compare(entry_word(words, a), entry_word(words, b));
}

/* Returns the entries of a tsvector in order. Only those of an invalid value have to be sorted. */
static const WordEntry *
sorted_entries(const TSVectorData *words)
{
	WordEntry *entries = palloc(words->size * sizeof(WordEntry));

	memcpy(entries, words->entries, words->size * sizeof(WordEntry));
	qsort_arg(entries, words->size, sizeof(WordEntry), compare_entries, (void *) words);
	return entries;
}

RowTerms
bm25_row_terms(const struct varlena *value)
{
	const TSVectorData *tsvector = (const TSVectorData *) value;
	RowTerms row = {.size = bm25_row_size(tsvector)};
	const WordEntry *entries = sorted_entries(tsvector);
	ByteString *words = palloc(Min(tsvector->size, ROW_MAX_TERMS) * sizeof(ByteString));
	TermWeight *weights = palloc0(Min(tsvector->size, ROW_MAX_TERMS) * sizeof(TermWeight));
	Size nbytes = 0;

	for (const WordEntry *entry = entries; entry < entries + tsvector->size; entry++)
	{
		ByteString word = entry_word(tsvector, entry);
		uint32 frequency = bm25_lexeme_size(tsvector, entry).length;

		/* a tsvector that a client has sent in binary may repeat a lexeme */
		if (row.n == 0 || bytes_compare(words[row.n - 1], word) != 0)
		{
			if (row.n == ROW_MAX_TERMS || (nbytes += word.length) > ROW_MAX_BYTES)
				value_corrupted("tsvector", "Its lexemes take more than 1 MB.");
			words[row.n++] = word;
		}
		weights[row.n - 1] = bm25_add_weight(
			weights[row.n - 1], (TermWeight){.frequency = Min(frequency, PG_UINT16_MAX),
											 .length = Min(row.size.length, PG_UINT16_MAX)});
	}
	row.words = words;
	row.weights = weights;
	return row;
}

QueryTerms
bm25_query_terms(const struct varlena *value)
{
	const Bm25Weights *query = bm25_weights_open(value);

	/* the scans of a thousand partitions all read one value in place, so only check it */
	pfree(bm25_weights_lexemes(query));
	return (QueryTerms){.vector = {.n = query->n, .values = BM25_WEIGHTS(query)},
						.words = query,
						.has_prefix = query->n > 0 && (query->ends[query->n - 1] & BM25_PREFIX),
						.factors = bm25_factors(query)};
}

/*
 * Returns the position of the first word from `low` to high - 1 that is not less, else `high`. The
 * words are those of `row`, or of `query` if `row` is NULL.
 */
static inline int
find_word(const RowTerms *row, const QueryTerms *query, int low, int high, ByteString word)
{
	while (low < high)
	{
		int middle = (low + high) / 2;

		if (bytes_compare(row != NULL ? row->words[middle] : query_word(query, middle), word) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

int
bm25_find_word(const RowTerms *row, ByteString word)
{
	return find_word(row, NULL, 0, row->n, word);
}

/* The row and the query skip ahead in turns, so the time depends on the shorter one. */
bool
bm25_next_match(const RowTerms *row, const QueryTerms *query, WordMatch *match)
{
	int nwhole = query->vector.n - query->has_prefix;
	int position = match->position + 1;
	int at = match->end;

	while (position < nwhole &&
		   (at = find_word(row, NULL, at, row->n, query_word(query, position))) < row->n)
	{
		if (bytes_compare(row->words[at], query_word(query, position)) == 0)
		{
			*match = (WordMatch){position, at, at + 1};
			return true;
		}
		position = find_word(NULL, query, position + 1, nwhole, row->words[at]);
	}
	if (!query->has_prefix || match->position == nwhole)
		return false;
	at = find_word(row, NULL, 0, row->n, query_word(query, nwhole));
	*match = (WordMatch){nwhole, at, at};
	while (match->end < row->n &&
		   bytes_begin_with(row->words[match->end], query_word(query, nwhole)))
		match->end++;
	return match->end > at;
}

double
bm25_score(const RowTerms *row, const QueryTerms *query)
{
	double score = 0;

	for (WordMatch match = WORD_MATCH_START; bm25_next_match(row, query, &match);)
	{
		TermWeight weight = {.bits = 0};

		for (int i = match.first; i < match.end; i++)
			weight = bm25_add_weight(weight, row->weights[i]);
		score += bm25_term_score(query->factors, query->vector.values[match.position], weight);
	}
	return score;
}
