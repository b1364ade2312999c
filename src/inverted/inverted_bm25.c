/*
 * inverted_bm25.c: bm25_query() parses a text, and weighs its words by the statistics of indexes.
 *
 * A word's weight is the number of its positions in the text, times its inverse document frequency
 * ln(1 + (N - n + 0.5) / (n + 0.5)). N is the number of rows, and n the number of those with the
 * word. Both include dead and uncommitted rows, and a row that is moved during the walk may count
 * twice, but then in both.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "access/genam.h"
#include "inverted/inverted_bm25.h"
#include "inverted/inverted_matches.h"
#include "type/bm25_terms.h"
#include "utils/builtins.h"
#include "utils/syscache.h"

/* Returns the statistics of a query's terms in some opened indexes, and closes these. */
static WordStatistics
read_statistics(const Bm25Weights *query, List *indexes)
{
	QueryTerms terms = bm25_query_terms((const struct varlena *) query);
	WordStatistics statistics = {.nmatches = palloc0(query->n * sizeof(double))};
	ListCell *cell;

	foreach (cell, indexes)
	{
		inverted_add_statistics(lfirst(cell), NULL, &terms, &statistics);
		index_close(lfirst(cell), NoLock);
	}
	return statistics;
}

/* Returns the lexemes of the query's text, each with the number of its positions as its weight. */
static Bm25Weights *
parse_query(const Bm25Arguments *arguments)
{
	Bm25Constants constants = {
		.k1 = arguments->k1, .b = arguments->b, .mean_length = 1, .mean_weight = 1};
	TSVector words = DatumGetTSVector(DirectFunctionCall2(
		to_tsvector_byid, ObjectIdGetDatum(arguments->config), PointerGetDatum(arguments->query)));
	Bm25Lexeme *lexemes = palloc(words->size * sizeof(Bm25Lexeme));

	for (int i = 0; i < words->size; i++)
	{
		const WordEntry *entry = &words->entries[i];

		lexemes[i] = (Bm25Lexeme){.text = STRPTR(words) + entry->pos,
								  .length = entry->len,
								  .weight = (float) POSDATALEN(words, entry)};
	}
	return bm25_weights_make(&constants, lexemes, words->size);
}

static Bm25Weights *
compute_weights(const Bm25Arguments *arguments)
{
	Bm25Weights *query;
	WordStatistics statistics;

	if (!SearchSysCacheExists1(TSCONFIGOID, ObjectIdGetDatum(arguments->config)))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						errmsg("text search configuration with OID %u does not exist",
							   arguments->config)));
	query = parse_query(arguments);
	statistics =
		read_statistics(query, inverted_bm25_open_indexes(arguments->source, arguments->column));
	/* the limits only matter if an index is corrupted */
	if (statistics.length > 0 && statistics.npositions > 0)
	{
		query->constants.mean_length = statistics.length / statistics.nrows;
		query->constants.mean_weight =
			Min(Max(statistics.length / statistics.npositions, 1), BM25_MAX_POSITION_WEIGHT);
	}
	for (int i = 0; i < query->n; i++)
	{
		double n = Min(statistics.nmatches[i], statistics.nrows);

		BM25_WEIGHTS(query)[i] *= log1p((statistics.nrows - n + 0.5) / (n + 0.5));
	}
	return query;
}

/* Returns null if any argument but the last one is null. */
PG_FUNCTION_INFO_V1(inverted_bm25_query);
Datum
inverted_bm25_query(PG_FUNCTION_ARGS)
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
	};
	PG_RETURN_POINTER(inverted_bm25_cached(fcinfo->flinfo, &arguments, compute_weights));
}
