/*
 * inverted_bm25.c: bm25_query() parses a text, and weighs its words by the statistics of a table.
 *
 * A word's weight is the number of its positions in the text, times its inverse document frequency
 * ln(1 + (N - n + 0.5) / (n + 0.5)). N is the number of rows, and n the number of those with the
 * word. In an index, both include dead and uncommitted rows, and a row that is moved during the
 * walk may count twice, but then in both. For a prefix, n is the sum over its words, at most N. If
 * only invisible rows have a word or prefix, its n is 0 (inverted_bm25_visible.c).
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "access/genam.h"
#include "inverted/inverted_bm25.h"
#include "type/bm25_terms.h"
#include "utils/memutils.h"

/* Adds the statistics of some Bm25Indexes to *sum. */
static void
count_indexes(const List *indexes, const Bm25Weights *query, WordStatistics *sum)
{
	QueryTerms terms = bm25_query_terms((const struct varlena *) query);
	List *key_sets = inverted_bm25_key_sets(indexes);
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "bm25_query index", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	double *listed = sum->nmatches;
	double *unlisted = MemoryContextAllocZero(old, query->n * sizeof(double));
	ListCell *index;
	ListCell *keys;

	forboth(index, indexes, keys, key_sets)
	{
		sum->nmatches = inverted_bm25_has_lists(lfirst(index)) ? listed : unlisted;
		inverted_add_statistics(((Bm25Index *) lfirst(index))->index, lfirst(keys), &terms, sum);
		MemoryContextReset(cxt);
	}
	inverted_bm25_forget_invisible(indexes, key_sets, query, unlisted, listed);
	for (int i = 0; i < query->n; i++)
		listed[i] += unlisted[i];
	sum->nmatches = listed;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
}

static Bm25Weights *
compute_weights(const Bm25Arguments *arguments)
{
	Bm25Weights *query = inverted_bm25_parse(arguments);
	Bm25Source source = inverted_bm25_open_source(arguments);
	WordStatistics sum = {.nmatches = palloc0(query->n * sizeof(double))};
	ListCell *cell;

	if (source.lacks_index)
		inverted_bm25_count_rows(&source, query, &sum);
	else
		count_indexes(source.indexes, query, &sum);
	foreach (cell, source.indexes)
		index_close(((Bm25Index *) lfirst(cell))->index, NoLock);
	/* the limits only matter if an index is corrupted */
	if (sum.nrows > 0 && sum.length > 0 && sum.npositions > 0)
	{
		query->constants.mean_length = sum.length / sum.nrows;
		query->constants.mean_weight =
			Min(Max(sum.length / sum.npositions, 1), BM25_MAX_POSITION_WEIGHT);
	}
	for (int i = 0; i < query->n; i++)
	{
		double n = Min(sum.nmatches[i], sum.nrows);

		BM25_WEIGHTS(query)[i] *= log1p((sum.nrows - n + 0.5) / (n + 0.5));
	}
	return query;
}

/* Returns null if any argument but the last one is null. */
static Datum
weigh_text(FunctionCallInfo fcinfo, bool has_prefix)
{
	Bm25Arguments arguments;

	for (int i = 0; i < 5; i++)
		if (PG_ARGISNULL(i))
			PG_RETURN_NULL();
	arguments = (Bm25Arguments){
		.source = PG_GETARG_OID(0),
		.config = PG_GETARG_OID(1),
		.query = PG_GETARG_TEXT_PP(2),
		.k1 = PG_GETARG_FLOAT8(3),
		.b = PG_GETARG_FLOAT8(4),
		.column = PG_ARGISNULL(5) ? NULL : NameStr(*PG_GETARG_NAME(5)),
		.has_prefix = has_prefix,
	};
	PG_RETURN_POINTER(inverted_bm25_cached(fcinfo->flinfo, &arguments, compute_weights));
}

PG_FUNCTION_INFO_V1(inverted_bm25_query);
Datum
inverted_bm25_query(PG_FUNCTION_ARGS)
{
	return weigh_text(fcinfo, false);
}

PG_FUNCTION_INFO_V1(inverted_bm25_prefix_query);
Datum
inverted_bm25_prefix_query(PG_FUNCTION_ARGS)
{
	return weigh_text(fcinfo, true);
}
