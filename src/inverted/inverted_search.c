/*
 * inverted_search.c: finds the nearest rows of an inverted index.
 *
 * In each segment, the lists of the query's terms are added up in an accumulator for each row
 * (term-at-a-time; Turtle and Flood, Information Processing & Management 31, 1995, section 3).
 * The postings' scores are added in double and in the order of the query's terms, as sparse_ip()
 * and bm25_score() do, so the sums are equal. The frequencies of a prefix's words are first added
 * up for each row.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "distance/distance.h"
#include "inverted/inverted_search.h"
#include "miscadmin.h"
#include "type/bm25_terms.h"
#include "utils/memutils.h"

/* Number of adjacent accumulators that are skipped together if none of them is great enough. */
#define GROUP_ROWS 16

/*
 * Number of adjacent accumulators that memset() clears in the time that a single one takes. With
 * fewer postings than rows divided by this, only the accumulators that were used are cleared.
 */
#define CLEAR_RATIO 16

/* Has room for any row number, so that a corrupted list does no harm. */
typedef struct Accumulators
{
	double sums[SEGMENT_MAX_ROWS];
	uint8 groups[SEGMENT_MAX_ROWS / GROUP_ROWS]; /* 1: one of its sums has exceeded least_sum() */
	/* The first `nclean` sums are zero, except those of the rows in `touched`. */
	uint32 nclean;
	int ntouched;
	uint16 touched[SEGMENT_MAX_ROWS / CLEAR_RATIO];
} Accumulators;

/* The weights of a prefix in the rows. All have zero bits, except those of the first n `rows`. */
typedef struct PrefixWeights
{
	TermWeight of_row[SEGMENT_MAX_ROWS];
	int n;
	uint16 rows[SEGMENT_MAX_ROWS];
} PrefixWeights;

/* All searches of a process use these, but each only while it reads one segment. */
static Accumulators *accumulators = NULL;
static PrefixWeights *prefix_weights = NULL; /* NULL until a query has a prefix */

typedef struct Search
{
	InvertedStore *store;
	const InvertedQuery *query;
	double square;    /* of the query's length */
	double threshold; /* only nearer rows count */
	uint64 nfound;    /* rows that have been nearer than the threshold */
	/* The rows of the segment that have a key and the required words. NULL if all found do. */
	RowSet *eligible;
	InvertedResult result; /* until the end its hits are a heap, with the farthest one first */
} Search;

static inline bool
is_farther(const InvertedHit *a, const InvertedHit *b)
{
	return a->dist > b->dist || (a->dist == b->dist && a->number > b->number);
}

/* Puts a hit into a heap of n hits, in place of the one at position `at` or below it. */
static void
sift_down(InvertedHit *heap, int n, int at, InvertedHit hit)
{
	for (int child; (child = 2 * at + 1) < n; at = child)
	{
		child += child + 1 < n && is_farther(&heap[child + 1], &heap[child]);
		if (!is_farther(&heap[child], &hit))
			break;
		heap[at] = heap[child];
	}
	heap[at] = hit;
}

static void
make_heap(InvertedResult *result)
{
	for (int at = result->nhits / 2 - 1; at >= 0; at--)
		sift_down(result->hits, result->nhits, at, result->hits[at]);
}

/* Adds a row that is nearer than the threshold, unless the query excludes it. */
static void
add_hit(Search *search, double dist, ItemPointerData stored, RowAddress address)
{
	const InvertedQuery *query = search->query;
	InvertedResult *result = &search->result;
	InvertedHit hit = {.dist = dist, .number = search->nfound++, .address = address};

	if (dist < query->from || !inverted_tid_is_wanted(stored, query->skips_killed))
		return;
	hit.tid = inverted_tid(search->store, address.block, stored);
	if ((query->among != NULL && !tidset_has(query->among, &hit.tid)) ||
		(query->except != NULL && tidset_has(query->except, &hit.tid)))
		return;
	if (result->nhits == query->wanted)
		sift_down(result->hits, result->nhits, 0, hit);
	else
	{
		result->hits[result->nhits++] = hit;
		if (result->nhits < query->wanted)
			return;
		make_heap(result);
	}
	search->threshold = result->hits[0].dist;
}

/* InvertedWalk.visit_row */
static void
search_pending_row(InvertedWalk *walk, const PendingCursor *cursor)
{
	Search *search = walk->arg;
	const QueryTerms *query = &search->query->terms;
	const Required *required = search->query->required;
	const RowTerms *row = &cursor->row.terms;
	double sum;
	double dist;

	if (!inverted_row_is_among(&cursor->row, TAG_VALUE, search->query->keys) ||
		(required != NULL && !inverted_formula_holds(required->possible, row)))
		return;
	search->result.nmatches++;
	sum = search->store->scoring == SCORING_BM25 ? bm25_score(row, query)
												 : sparse_ip(row_terms_vector(row), query->vector);
	dist = inverted_neutral(search->store) - sum;
	if (search->store->scoring == SCORING_COSINE && sum != 0)
		dist = distance_cosine(sum, sparse_square(row_terms_vector(row)), search->square);
	search->result.npostings += row->n;
	if (dist < search->threshold)
		add_hit(search, dist, cursor->tid, cursor->address);
}

/* Returns a number that the sum of each row exceeds if the row is nearer than the threshold. */
static inline double
least_sum(const Search *search)
{
	if (search->store->scoring != SCORING_COSINE)
		return -search->threshold;
	return search->threshold <= 1 ? 0 : -INFINITY;
}

/* Sets the sums of the first `nrows` rows to zero. */
static void
clear_sums(uint32 nrows)
{
	uint32 nclean = accumulators->nclean;

	for (int i = 0; i < accumulators->ntouched; i++)
		accumulators->sums[accumulators->touched[i]] = 0;
	if (nclean < nrows)
		memset(accumulators->sums + nclean, 0, (nrows - nclean) * sizeof(double));
	accumulators->nclean = Max(nclean, nrows);
	accumulators->ntouched = 0;
}

/* Records for clear_sums() that the sums of n rows are about to change. */
static void
touch_sums(const uint16 *rows, int n)
{
	if (accumulators->ntouched + n > accumulators->nclean / CLEAR_RATIO)
		accumulators->nclean = accumulators->ntouched = 0;
	else
	{
		memcpy(accumulators->touched + accumulators->ntouched, rows, n * sizeof(uint16));
		accumulators->ntouched += n;
	}
}

/* Adds a posting's score to the accumulator of its row. `least` is from least_sum(). */
static inline void
add_score(Accumulators *to, uint32 row, double score, double least)
{
	if ((to->sums[row] += score) > least)
		to->groups[row / GROUP_ROWS] = 1;
}

/* Adds the postings of one of a prefix's words to its weights. */
static void
add_to_prefix(const uint16 *rows, const TermWeight *weights, int n)
{
	PrefixWeights *to = prefix_weights;

	for (int k = 0; k < n; k++)
	{
		TermWeight *sum = &to->of_row[rows[k]];

		/* a corrupted weight would leave the sum zero, and its row would be listed again */
		if (unlikely(weights[k].frequency == 0))
			continue;
		if (sum->bits == 0)
			to->rows[to->n++] = rows[k];
		*sum = bm25_add_weight(*sum, weights[k]);
	}
}

static void
clear_prefix(void)
{
	if (prefix_weights == NULL)
		prefix_weights = MemoryContextAllocZero(TopMemoryContext, sizeof(PrefixWeights));
	while (prefix_weights->n > 0)
		prefix_weights->of_row[prefix_weights->rows[--prefix_weights->n]].bits = 0;
}

/* Adds the scores of the prefix, which is the query's last term, to the accumulators. */
static void
add_prefix(Search *search)
{
	const QueryTerms *query = &search->query->terms;
	const PrefixWeights *from = prefix_weights;
	double weight = query->vector.values[query->vector.n - 1];
	double least = least_sum(search);

	touch_sums(from->rows, from->n);
	for (const uint16 *row = from->rows; row < from->rows + from->n; row++)
		add_score(accumulators, *row, bm25_term_score(query->factors, weight, from->of_row[*row]),
				  least);
}

/* A ListVisitor that adds the postings to the accumulators. `arg` is the Search. */
static void
add_list(void *arg, int position, const uint16 *rows, const TermWeight *weights, int n)
{
	Search *search = arg;
	Accumulators *to = accumulators;
	double weight = search->query->terms.vector.values[position];
	Bm25Factors factors = search->query->terms.factors;
	double least = least_sum(search);
	uint16 selected_rows[ENTRIES_PER_PAGE];
	TermWeight selected_weights[ENTRIES_PER_PAGE];

	search->result.npostings += n;
	if (search->query->required != NULL)
	{
		n = row_set_select(search->eligible, rows, n, selected_rows);
		for (int k = 0; k < n; k++)
		{
			selected_weights[k] = weights[selected_rows[k]];
			selected_rows[k] = rows[selected_rows[k]];
		}
		rows = selected_rows;
		weights = selected_weights;
	}
	prefetch_bytes(rows, n * sizeof(uint16));
	prefetch_bytes(weights, n * sizeof(TermWeight));
	if (query_term_is_prefix(&search->query->terms, position))
	{
		add_to_prefix(rows, weights, n);
		return;
	}
	touch_sums(rows, n);
	if (search->store->scoring == SCORING_BM25)
		for (int k = 0; k < n; k++)
			add_score(to, rows[k], bm25_term_score(factors, weight, weights[k]), least);
	else
		for (int k = 0; k < n; k++)
			add_score(to, rows[k], weight * weights[k].value, least);
}

/* Sets search->eligible, unless that is NULL. Returns false if a page has been reused. */
static bool
find_eligible(Search *search, const InvertedSegment *segment)
{
	const InvertedQuery *query = search->query;
	bool is_valid;

	if (search->eligible == NULL)
		return true;
	if (query->required != NULL)
		is_valid = inverted_formula_rows(query->required, query->required->possible, segment,
										 query->keys, search->eligible);
	else
	{
		row_set_reset(search->eligible, segment->ref.nrows, false);
		is_valid = inverted_visit_kind(segment, query->keys, TAG_VALUE, row_set_add_postings,
									   search->eligible);
		search->result.npostings += search->eligible->most;
	}
	search->result.nmatches += search->eligible->most;
	return is_valid;
}

/* Sets the accumulators to the rows' sums. Returns false if a page has been reused. */
static bool
add_lists(Search *search, const InvertedSegment *segment)
{
	const InvertedQuery *query = search->query;

	clear_sums(TYPEALIGN(GROUP_ROWS, segment->ref.nrows));
	memset(accumulators->groups, least_sum(search) < 0, pages_for(segment->ref.nrows, GROUP_ROWS));
	if (query->terms.has_prefix)
		clear_prefix();
	if (!inverted_visit_terms(segment, query->keys, &query->terms, add_list, search))
		return false;
	if (query->terms.has_prefix)
		add_prefix(search);
	return true;
}

/*
 * Returns true if no further row can be among the nearest. This ends a search for some of the many
 * rows that have no term of the query.
 */
static inline bool
is_complete(const Search *search)
{
	return search->threshold <= search->query->from;
}

/* Returns the first row from `row` on that is eligible and whose sum exceeds `least`, or `end`. */
static inline uint32
next_candidate(const Search *search, uint32 row, uint32 end, double least)
{
	const uint8 *groups = accumulators->groups;

	for (; row < end; row++)
	{
		/* only eligible rows have a sum above 0 */
		if (search->eligible != NULL && least < 0)
			row = row_set_next(search->eligible, row, end);
		else if (row % GROUP_ROWS == 0)
		{
			const uint8 *group =
				memchr(groups + row / GROUP_ROWS, 1, pages_for(end - row, GROUP_ROWS));

			row = group != NULL ? (uint32) (group - groups) * GROUP_ROWS : end;
		}
		if (row >= end || unlikely(accumulators->sums[row] > least))
			break;
	}
	return row;
}

/* Adds the rows whose sums are great enough. Returns false if a page has been reused. */
static bool
add_rows(Search *search, const InvertedSegment *segment)
{
	uint32 end = segment->ref.nrows;
	Buffer buffer = InvalidBuffer;
	RowPage rows = {0};

	for (uint32 row = 0;
		 !is_complete(search) && (row = next_candidate(search, row, end, least_sum(search))) < end;
		 row++)
	{
		double sum = accumulators->sums[row];
		double dist = inverted_neutral(search->store) - sum;

		if (row >= rows.end)
		{
			if (BufferIsValid(buffer))
				page_unlock(buffer);
			buffer = inverted_segment_lock_rows(segment, row, &rows);
			if (!BufferIsValid(buffer))
				return false;
		}
		if (search->store->scoring == SCORING_COSINE && sum != 0)
			dist = distance_cosine(sum, rows.norms[row - rows.first].square, search->square);
		if (dist < search->threshold)
			add_hit(search, dist, rows.tids[row - rows.first], inverted_row_address(&rows, row));
	}
	if (BufferIsValid(buffer))
		page_unlock(buffer);
	return true;
}

/* InvertedWalk.visit_segment */
static bool
search_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	Search *search = walk->arg;

	search->result.nsegments++;
	if (!find_eligible(search, segment))
		return false;
	if ((search->eligible == NULL || search->eligible->most > 0) &&
		(!add_lists(search, segment) || !add_rows(search, segment)))
		return false;
	walk->is_stopped = is_complete(search);
	return true;
}

InvertedResult
inverted_search(InvertedStore *store, const InvertedQuery *query)
{
	Search search = {.store = store,
					 .query = query,
					 .square =
						 store->scoring == SCORING_COSINE ? sparse_square(query->terms.vector) : 0,
					 .threshold = query->before};
	InvertedWalk walk = {.store = store,
						 .visit_row = search_pending_row,
						 .visit_segment = search_segment,
						 .arg = &search};
	InvertedResult *result = &search.result;

	if (accumulators == NULL)
	{
		accumulators = MemoryContextAlloc(TopMemoryContext, sizeof(Accumulators));
		accumulators->nclean = accumulators->ntouched = 0;
	}
	/* rows without a posting count, too, but only those of the keys */
	if ((query->keys != NULL && least_sum(&search) < 0) || query->required != NULL)
		search.eligible = palloc(sizeof(RowSet));
	result->hits = palloc(query->wanted * sizeof(InvertedHit));
	inverted_walk(&walk);
	make_heap(result);
	for (int n = result->nhits - 1; n > 0; n--)
	{
		InvertedHit farthest = result->hits[0];

		CHECK_FOR_INTERRUPTS();
		sift_down(result->hits, n, 0, result->hits[n]);
		result->hits[n] = farthest;
	}
	return *result;
}
