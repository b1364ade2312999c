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
#include "inverted/inverted_store.h"
#include "type/bm25_terms.h"
#include "utils/builtins.h"
#include "utils/syscache.h"

typedef struct Statistics
{
	QueryTerms query;
	double nrows;
	double length;     /* of all rows */
	double npositions; /* in all rows */
	double *nmatches;  /* for each term of the query: the rows that have it */
	int *in_segment;   /* the same for one segment, which counts only if it is read completely */
} Statistics;

static void
add_rows(Statistics *statistics, uint32 nrows, TextSize size)
{
	statistics->nrows += nrows;
	statistics->length += size.length;
	statistics->npositions += size.npositions;
}

/* InvertedWalk.visit_row */
static void
count_pending_row(InvertedWalk *walk, const PendingCursor *cursor)
{
	Statistics *statistics = walk->arg;

	add_rows(statistics, 1, cursor->row.size);
	for (int i = 0; i < cursor->row.n; i++)
	{
		int position = query_terms_find(&statistics->query, cursor->row.terms[i]);

		if (position >= 0)
			statistics->nmatches[position]++;
	}
}

/* A ListVisitor. `arg` is Statistics.in_segment. */
static void
count_postings(void *arg, int position, const uint16 *rows, const TermWeight *weights, int n)
{
	((int *) arg)[position] += n;
}

/* InvertedWalk.visit_segment */
static bool
count_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	Statistics *statistics = walk->arg;
	SparseView query = statistics->query.vector;

	memset(statistics->in_segment, 0, query.n * sizeof(int));
	if (!inverted_segment_visit_lists(segment, query, count_postings, statistics->in_segment))
		return false;
	add_rows(statistics, segment->ref.nrows, segment->total);
	for (int i = 0; i < query.n; i++)
		statistics->nmatches[i] += statistics->in_segment[i];
	return true;
}

/* Returns the statistics of a query's terms in some opened indexes, and closes these. */
static Statistics
read_statistics(const Bm25Weights *query, List *indexes)
{
	Statistics statistics = {.query = bm25_query_terms((const struct varlena *) query),
							 .nmatches = palloc0(query->n * sizeof(double)),
							 .in_segment = palloc(query->n * sizeof(int))};
	ListCell *cell;

	foreach (cell, indexes)
	{
		InvertedStore store;
		InvertedWalk walk = {.store = &store,
							 .visit_row = count_pending_row,
							 .visit_segment = count_segment,
							 .arg = &statistics};

		inverted_store_init(&store, lfirst(cell), state_get(lfirst(cell)));
		inverted_walk(&walk);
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
	Statistics statistics;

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
		Bm25Lexeme lexeme = bm25_weights_lexeme(query, i);
		int position = query_terms_find(&statistics.query, bm25_term(lexeme.text, lexeme.length));
		double n = Min(statistics.nmatches[position], statistics.nrows);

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
