/*
 * bm25.c: the size of a tsvector, and the operator that computes its BM25 score; see bm25.h.
 *
 * The operator searches the row and the query in turns for each other's next lexeme. So its time
 * depends on the shorter of the two, and it reads only a few entries of a row that does not match.
 */
#include "postgres.h"

#include "type/bm25.h"
#include "type/operand.h"
#include "type/value.h"

/* The weights of the labels D, C, B and A. They have the ratios of ts_rank()'s default weights. */
static const uint32 label_weights[] = {1, 2, 4, BM25_MAX_POSITION_WEIGHT};

/* Raises an error unless a tsvector has at least `size` bytes. */
static inline void
require_bytes(const TSVectorData *words, Size size)
{
	if (unlikely(size > VARSIZE(words)))
		value_corrupted("tsvector", "It has %zu bytes, but its contents need %zu.",
						(Size) VARSIZE(words), size);
}

static inline void
require_entries(const TSVectorData *words)
{
	require_bytes(words, DATAHDRSIZE);
	require_bytes(words, CALCDATASIZE((Size) (uint32) words->size, 0));
}

static pg_attribute_always_inline TextSize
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

TextSize
bm25_lexeme_size(const TSVectorData *words, const WordEntry *entry)
{
	return lexeme_size(words, entry);
}

TextSize
bm25_row_size(const TSVectorData *words)
{
	TextSize total = {0};

	require_entries(words);
	for (int i = 0; i < words->size; i++)
	{
		TextSize size = lexeme_size(words, &words->entries[i]);

		total.length += size.length;
		total.npositions += size.npositions;
	}
	return total;
}

/*
 * Compares entry i of a row with a lexeme of a query, like memcmp(). An entry that begins with a
 * prefix is equal to it.
 */
static inline int
compare_entry(const TSVectorData *words, int i, Bm25Lexeme lexeme)
{
	const WordEntry *entry = &words->entries[i];
	int length = lexeme.is_prefix ? Min(entry->len, lexeme.length) : entry->len;
	const uint8 *text = (const uint8 *) STRPTR(words) + entry->pos;

	require_bytes(words, CALCDATASIZE((Size) words->size, entry->pos + entry->len));
	/* most words differ within two bytes, for which a call of memcmp() does not pay */
	for (int k = 0; k < Min(length, lexeme.length); k++)
		if (text[k] != (uint8) lexeme.text[k])
			return text[k] - (uint8) lexeme.text[k];
	return length - lexeme.length;
}

/* Returns the first entry from `low` on that is not less than a lexeme, or words->size. */
static int
seek_in_row(const TSVectorData *words, int low, Bm25Lexeme lexeme)
{
	for (int high = words->size; low < high;)
	{
		int middle = low + (high - low) / 2;

		if (compare_entry(words, middle, lexeme) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Returns the first lexeme from `low` on that is not less than entry i of a row, or `high`. */
static int
seek_in_query(const Bm25Weights *query, int low, int high, const TSVectorData *words, int i)
{
	while (low < high)
	{
		int middle = low + (high - low) / 2;

		if (compare_entry(words, i, bm25_weights_lexeme(query, middle)) > 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* The score of a row, while it is added up. */
typedef struct RowScore
{
	const TSVectorData *words;
	const Bm25Weights *query;
	int next;      /* entry at which the search for the next lexeme begins */
	uint16 length; /* of the row. It is 0, and `factors` is not set, before the first match */
	Bm25Factors factors;
	double sum;
	double *nmatches; /* if not NULL, the matches are counted here instead */
} RowScore;

/* Adds the score of lexeme i of the query, and advances row->next to the first greater entry. */
static void
add_lexeme(RowScore *row, int i)
{
	const TSVectorData *words = row->words;
	Bm25Lexeme lexeme = bm25_weights_lexeme(row->query, i);
	int first = seek_in_row(words, row->next, lexeme);
	uint64 frequency = 0;

	for (row->next = first; row->next < words->size && compare_entry(words, row->next, lexeme) == 0;
		 row->next++)
		frequency += bm25_lexeme_size(words, &words->entries[row->next]).length;
	if (frequency == 0)
		return;
	if (row->nmatches != NULL)
	{
		row->nmatches[i] += lexeme.is_prefix ? row->next - first : 1;
		return;
	}
	if (row->length == 0)
	{
		uint32 length = bm25_row_size(words).length;

		row->length = Min(length, PG_UINT16_MAX);
		row->factors = bm25_factors(row->query);
	}
	row->sum += bm25_term_score(
		row->factors, lexeme.weight,
		(TermWeight){.frequency = Min(frequency, PG_UINT16_MAX), .length = row->length});
}

static void
add_all_lexemes(RowScore *row)
{
	const Bm25Weights *query = row->query;
	int nwords = query->n - (query->n > 0 && (query->ends[query->n - 1] & BM25_PREFIX));

	require_entries(row->words);
	for (int i = 0; i < nwords; i = seek_in_query(query, i + 1, nwords, row->words, row->next))
	{
		add_lexeme(row, i);
		if (row->next == row->words->size)
			break;
	}
	row->next = 0;
	if (nwords < query->n)
		add_lexeme(row, nwords);
}

void
bm25_count_matches(const TSVectorData *words, const Bm25Weights *query, double *nmatches)
{
	add_all_lexemes(&(RowScore){.words = words, .query = query, .nmatches = nmatches});
}

double
bm25_distance(const struct varlena *words, const struct varlena *query)
{
	RowScore row = {.words = (const TSVectorData *) words, .query = bm25_weights_open(query)};

	add_all_lexemes(&row);
	/* -sum would be printed as -0 for a row without any of the words */
	return 0 - row.sum;
}

static double
distance_of_operands(FunctionCallInfo fcinfo)
{
	/* a value with a one-byte header is not aligned, and has to be copied */
	return bm25_distance(pg_detoast_datum((struct varlena *) operand(fcinfo, 0)),
						 pg_detoast_datum((struct varlena *) operand(fcinfo, 1)));
}

/* The operator tsvector <#> bm25_weights. */
PG_FUNCTION_INFO_V1(tsvector_negative_bm25);
Datum
tsvector_negative_bm25(PG_FUNCTION_ARGS)
{
	PG_RETURN_FLOAT8(distance_of_operands(fcinfo));
}

/* The operator tsvector ?| bm25_weights, by which a bitmap scan rechecks rows. */
PG_FUNCTION_INFO_V1(tsvector_matches_bm25);
Datum
tsvector_matches_bm25(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(distance_of_operands(fcinfo) < 0);
}
