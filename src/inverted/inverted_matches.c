/*
 * inverted_matches.c: counts or lists the rows that have the terms of a query, by one walk.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_matches.h"
#include "inverted/inverted_walk.h"
#include "type/bm25_terms.h"

typedef struct Counting
{
	const KeySet *keys;
	const QueryTerms *query;
	WordStatistics *sum;
	double *in_segment; /* like sum->nmatches; a segment counts only if it is read completely */
} Counting;

/* InvertedWalk.visit_row */
static void
count_pending_row(InvertedWalk *walk, const PendingCursor *cursor)
{
	const Counting *counting = walk->arg;
	const RowTerms *row = &cursor->row.terms;
	WordStatistics *sum = counting->sum;

	if (!inverted_row_is_among(&cursor->row, TAG_VALUE, counting->keys))
		return;
	sum->nrows++;
	sum->length += row->size.length;
	sum->npositions += row->size.npositions;
	for (WordMatch match = WORD_MATCH_START; bm25_next_match(row, counting->query, &match);)
		sum->nmatches[match.position] += match.end - match.first;
}

/* InvertedWalk.visit_segment */
static bool
count_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	const Counting *counting = walk->arg;
	WordStatistics *sum = counting->sum;
	int n = counting->query->vector.n;
	double totals[TOTAL_KINDS] = {0};

	memset(counting->in_segment, 0, n * sizeof(double));
	if (!inverted_add_counts(segment, counting->keys, counting->query, totals,
							 counting->in_segment))
		return false;
	sum->nrows += totals[TOTAL_ROWS];
	sum->length += totals[TOTAL_LENGTH];
	sum->npositions += totals[TOTAL_POSITIONS];
	for (int i = 0; i < n; i++)
		sum->nmatches[i] += counting->in_segment[i];
	return true;
}

/* Does a walk of an index with these visitors. */
static void
walk_index(Relation index, InvertedWalk walk)
{
	InvertedStore store;

	inverted_store_init(&store, index, state_get(index));
	walk.store = &store;
	inverted_walk(&walk);
}

void
inverted_add_statistics(Relation index, const KeySet *keys, const QueryTerms *query,
						WordStatistics *sum)
{
	Counting counting = {.keys = keys,
						 .query = query,
						 .sum = sum,
						 .in_segment = palloc(query->vector.n * sizeof(double))};

	walk_index(index, (InvertedWalk){.visit_row = count_pending_row,
									 .visit_segment = count_segment,
									 .arg = &counting,
									 .reads_only_dictionaries = true});
	pfree(counting.in_segment);
}

typedef struct Listing
{
	const KeySet *keys;
	TermTag kind;
	const QueryTerms *query; /* NULL: all rows of the kind */
	bool skips_killed;
	TidVisitor visit;
	void *arg;
	Required *required; /* NULL, or conditions that replace `query` */
	TidVisitor visit_uncertain;
	RowSet rows;
	RowSet certain;
} Listing;

/* Returns true if a row has a term of the query. */
static bool
has_any_term(const RowTerms *row, const QueryTerms *query)
{
	WordMatch match = WORD_MATCH_START;

	if (row->words != NULL)
		return bm25_next_match(row, query, &match);
	for (int i = 0, k = 0; i < row->n && k < query->vector.n;)
	{
		if (row->indices[i] == query->vector.indices[k])
			return true;
		if (row->indices[i] < query->vector.indices[k])
			i++;
		else
			k++;
	}
	return false;
}

/* InvertedWalk.visit_row */
static void
list_pending_row(InvertedWalk *walk, const PendingCursor *cursor)
{
	const Listing *listing = walk->arg;
	const Required *required = listing->required;
	const RowTerms *row = &cursor->row.terms;
	TidVisitor visit = listing->visit;
	ItemPointerData tid;

	if (walk->is_stopped || !inverted_row_is_among(&cursor->row, listing->kind, listing->keys) ||
		!inverted_tid_is_wanted(cursor->tid, listing->skips_killed) ||
		(listing->query != NULL && !has_any_term(row, listing->query)) ||
		(required != NULL && !inverted_formula_holds(required->possible, row)))
		return;
	if (required != NULL && required->certain != NULL &&
		!inverted_formula_holds(required->certain, row))
		visit = listing->visit_uncertain;
	tid = inverted_tid(walk->store, cursor->address.block, cursor->tid);
	walk->is_stopped = !visit(listing->arg, &tid, 1);
}

/* Gives a visitor the TIDs of some rows, one row page at a time. */
static bool
list_set(InvertedWalk *walk, const InvertedSegment *segment, const RowSet *set, TidVisitor visit)
{
	const Listing *listing = walk->arg;

	for (uint32 row = row_set_next(set, 0, set->end); row < set->end && !walk->is_stopped;)
	{
		ItemPointerData tids[ROWS_PER_PAGE(false)];
		RowPage rows;
		Buffer buffer = inverted_segment_lock_rows(segment, row, &rows);
		int n = 0;

		if (!BufferIsValid(buffer))
			return false;
		for (; row < rows.end; row = row_set_next(set, row + 1, set->end))
			if (inverted_tid_is_wanted(rows.tids[row - rows.first], listing->skips_killed))
				tids[n++] =
					inverted_tid(walk->store, rows.address.block, rows.tids[row - rows.first]);
		page_unlock(buffer);
		walk->is_stopped = !visit(listing->arg, tids, n);
	}
	return true;
}

/* InvertedWalk.visit_segment */
static bool
list_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	Listing *listing = walk->arg;
	RowSet *rows = &listing->rows;

	row_set_reset(rows, segment->ref.nrows, false);
	return (listing->query != NULL ? inverted_visit_terms(segment, listing->keys, listing->query,
														  row_set_add_postings, rows)
								   : inverted_visit_kind(segment, listing->keys, listing->kind,
														 row_set_add_postings, rows)) &&
		   list_set(walk, segment, rows, listing->visit);
}

/* InvertedWalk.visit_segment for Listing.required */
static bool
list_required(InvertedWalk *walk, const InvertedSegment *segment)
{
	Listing *listing = walk->arg;
	Required *required = listing->required;
	RowSet *rows = &listing->rows;
	RowSet *certain = &listing->certain;

	if (!inverted_formula_rows(required, required->possible, segment, listing->keys, rows))
		return false;
	if (required->certain == NULL || rows->most == 0)
		return list_set(walk, segment, rows, listing->visit);
	if (!inverted_formula_rows(required, required->certain, segment, listing->keys, certain))
		return false;
	for (uint32 i = 0; i < row_set_words(rows); i++)
		rows->words[i] &= ~certain->words[i];
	return list_set(walk, segment, certain, listing->visit) &&
		   list_set(walk, segment, rows, listing->visit_uncertain);
}

static void
list_rows(Relation index, Listing *listing)
{
	walk_index(index, (InvertedWalk){.visit_row = list_pending_row,
									 .visit_segment =
										 listing->required != NULL ? list_required : list_segment,
									 .arg = listing});
}

void
inverted_visit_matches(Relation index, const KeySet *keys, const QueryTerms *query,
					   bool skips_killed, TidVisitor visit, void *arg)
{
	list_rows(index, &(Listing){keys, TAG_VALUE, query, skips_killed, visit, arg});
}

void
inverted_visit_required(Relation index, const KeySet *keys, Required *required, bool skips_killed,
						TidVisitor visit, TidVisitor visit_uncertain, void *arg)
{
	list_rows(index, &(Listing){keys, TAG_VALUE, NULL, skips_killed, visit, arg, required,
								visit_uncertain});
}

void
inverted_visit_vectorless(Relation index, const KeySet *keys, bool is_null, bool skips_killed,
						  TidVisitor visit, void *arg)
{
	list_rows(index,
			  &(Listing){keys, is_null ? TAG_NULL : TAG_ZERO, NULL, skips_killed, visit, arg});
}
