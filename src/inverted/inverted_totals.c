/*
 * inverted_totals.c: computes the totals of a dictionary; see inverted_totals.h.
 */
#include "postgres.h"

#include "inverted/inverted_totals.h"

struct Totals
{
	const InvertedStore *store;
	TermTable *entries;
	StringInfoData sizes;         /* with key columns: the TextSize of each row */
	uint32 all[TOTAL_KINDS];      /* of all keys */
	char all_keys[TERM_MAX_SIZE]; /* that key, and room for the rest of a term */
};

Totals *
inverted_totals_create(const InvertedStore *store)
{
	Totals *totals = palloc0(sizeof(Totals));

	totals->store = store;
	totals->entries = inverted_table_create();
	initStringInfo(&totals->sizes);
	memset(totals->all_keys, ALL_KEYS_BYTE, store->key_size);
	return totals;
}

static inline void
count_row(uint32 *sums, TextSize size)
{
	sums[TOTAL_ROWS]++;
	sums[TOTAL_LENGTH] += size.length;
	sums[TOTAL_POSITIONS] += size.npositions;
}

void
inverted_totals_add_row(Totals *totals, RowNorm norm)
{
	count_row(totals->all, norm.size);
	if (totals->store->key_size > 0)
		appendBinaryStringInfo(&totals->sizes, (const char *) &norm.size, sizeof(TextSize));
}

static void
add_to_entry(Totals *totals, ByteString text, uint32 count)
{
	bool found;

	*inverted_table_enter(totals->entries, text, &found) += count;
}

/* Adds a sum of each TotalKind that the index has to the entries of a key. */
static void
add_to_key(Totals *totals, const char *key, const uint32 *sums)
{
	TotalKind last = totals->store->scoring == SCORING_BM25 ? TOTAL_POSITIONS : TOTAL_ROWS;
	char buffer[TERM_MAX_SIZE];

	for (TotalKind kind = 0; kind <= last; kind++)
		add_to_entry(totals, inverted_total_term(totals->store, key, kind, buffer), sums[kind]);
}

void
inverted_totals_add_postings(Totals *totals, Term term, const uint16 *rows, int n)
{
	const InvertedStore *store = totals->store;
	TermTag tag = inverted_term_tag(store, term);
	uint32 sums[TOTAL_KINDS] = {0};

	if (tag == TAG_VALUE)
	{
		for (int k = 0; k < n; k++)
			count_row(sums, ((const TextSize *) totals->sizes.data)[rows[k]]);
		add_to_key(totals, term.text.data, sums);
	}
	else if (tag != TAG_WORD)
		totals->all[TOTAL_ROWS] -= n;
	else if (store->key_size > 0 && store->scoring == SCORING_BM25)
	{
		memcpy(totals->all_keys + store->key_size, term.text.data + store->key_size,
			   term.text.length - store->key_size);
		add_to_entry(totals, (ByteString){totals->all_keys, term.text.length}, n);
	}
}

const TermTable *
inverted_totals_finish(Totals *totals)
{
	add_to_key(totals, totals->all_keys, totals->all);
	inverted_table_sort(totals->entries);
	return totals->entries;
}
