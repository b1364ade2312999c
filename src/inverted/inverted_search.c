/*
 * inverted_search.c: finds the nearest rows of an inverted index.
 *
 * In each segment, the lists of the query's terms are added up in an accumulator for each row
 * (term-at-a-time; Turtle and Flood, Information Processing & Management 31, 1995, section 3).
 * Products are added in double and by ascending term, as sparse_ip() does, so the sums are equal.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "distance/distance.h"
#include "inverted/inverted_search.h"
#include "miscadmin.h"
#include "store/optimistic.h"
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

/* All searches of a process use these, but each only while it reads one segment. */
static Accumulators *accumulators = NULL;

typedef struct Search
{
	InvertedStore *store;
	const InvertedQuery *query;
	double square;         /* of the query's length */
	double threshold;      /* only nearer rows count */
	uint64 nfound;         /* rows that have been nearer than the threshold */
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

	if (dist < query->from || stored.ip_posid == ROW_REMOVED ||
		(query->skips_killed && (stored.ip_posid & ROW_KILLED)))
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
search_pending_row(InvertedWalk *walk, const PendingCursor *row)
{
	Search *search = walk->arg;
	double sum = sparse_ip(row->vector, search->query->vector);
	double dist = inverted_neutral(search->store) - sum;

	if (search->store->has_squares && sum != 0)
		dist = distance_cosine(sum, sparse_square(row->vector), search->square);
	search->result.npostings += row->vector.n;
	if (dist < search->threshold)
		add_hit(search, dist, row->tid, row->address);
}

/* Returns a number that the sum of each row exceeds if the row is nearer than the threshold. */
static inline double
least_sum(const Search *search)
{
	if (!search->store->has_squares)
		return -search->threshold;
	return search->threshold <= 1 ? 0 : -INFINITY;
}

/*
 * Defines a function that returns the position of the first item from `low` to high - 1 whose term
 * is not less than `term`, or else `high`.
 */
#define DEFINE_FIND(name, type, field)                                \
	static int name(const type *items, int low, int high, int32 term) \
	{                                                                 \
		for (int n = high - low; n > 0;)                              \
		{                                                             \
			int half = n / 2;                                         \
			bool is_less = items[low + half] field < term;            \
                                                                      \
			low += is_less ? n - half : 0;                            \
			n = half;                                                 \
		}                                                             \
		return low;                                                   \
	}
DEFINE_FIND(find_page, PageRef, .last_term)
DEFINE_FIND(find_term, int32, )

/* Asks the operating system for the pages that have the query's terms, if reads are slow. */
static void
request_pages(const InvertedSegment *segment, SparseView query)
{
	PageReader *reader = &segment->store->reader;
	int page = segment->nrow_pages;

	for (int i = 0; i < query.n && page < segment->npages && reader_is_waiting(reader); i++)
	{
		int end = find_page(segment->pages, page, segment->npages - 1, query.indices[i] + 1) + 1;

		for (page = find_page(segment->pages, page, end, query.indices[i]); page < end; page++)
			reader_request(reader, segment->pages[page].block);
	}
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

/* Adds the postings of lists->terms[i] to the accumulators, with the query's weight for it. */
static void
add_list(Search *search, BlockNumber block, const ListPage *lists, int i, double weight)
{
	double least = least_sum(search);
	double *sums = accumulators->sums;
	uint8 *groups = accumulators->groups;
	const uint16 *rows = lists->rows;
	const float *weights = lists->weights;
	int start = i > 0 ? lists->ends[i - 1] : 0;
	int end = lists->ends[i];

	page_check_field(search->store->reader.rel, block, "end", end, start + 1, lists->npostings);
	touch_sums(rows + start, end - start);
	for (int k = start; k < end; k++)
	{
		uint32 row = rows[k];

		if ((sums[row] += weight * weights[k]) > least)
			groups[row / GROUP_ROWS] = 1;
	}
	search->result.npostings += end - start;
}

/* Sets the accumulators to the inner products. Returns false if a page has been reused. */
static bool
add_lists(Search *search, const InvertedSegment *segment)
{
	SparseView query = search->query->vector;
	int next = 0; /* the first of the query's terms that may be on further pages */

	request_pages(segment, query);
	clear_sums(TYPEALIGN(GROUP_ROWS, segment->ref.nrows));
	memset(accumulators->groups, least_sum(search) < 0, pages_for(segment->ref.nrows, GROUP_ROWS));
	for (int page = segment->nrow_pages; next < query.n; page++)
	{
		ListPage lists;
		Buffer buffer;
		int32 last_term;

		CHECK_FOR_INTERRUPTS();
		page = find_page(segment->pages, page, segment->npages, query.indices[next]);
		if (page == segment->npages)
			break;
		last_term = segment->pages[page].last_term;
		buffer = inverted_segment_lock_lists(segment, page, &lists);
		if (!BufferIsValid(buffer))
			return false;
		for (int i = 0; next < query.n && query.indices[next] <= last_term; next++)
		{
			i = find_term(lists.terms, i, lists.nterms - 1, query.indices[next]);
			if (lists.terms[i] == query.indices[next])
				add_list(search, segment->pages[page].block, &lists, i, query.values[next]);
			if (query.indices[next] == last_term)
				break;
		}
		page_unlock(buffer);
	}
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

/* Adds the rows whose sums are great enough. Returns false if a page has been reused. */
static bool
add_rows(Search *search, const InvertedSegment *segment)
{
	const double *sums = accumulators->sums;
	const uint8 *groups = accumulators->groups;
	const uint8 *end = groups + pages_for(segment->ref.nrows, GROUP_ROWS);
	double least = least_sum(search);
	Buffer buffer = InvalidBuffer;
	RowPage rows = {0};

	for (const uint8 *group = groups;
		 !is_complete(search) && (group = memchr(group, 1, end - group)) != NULL; group++)
	{
		uint32 first = (group - groups) * GROUP_ROWS;

		for (uint32 row = first; row < first + GROUP_ROWS; row++)
		{
			double dist = inverted_neutral(search->store) - sums[row];

			if (likely(!(sums[row] > least)) || row >= segment->ref.nrows)
				continue;
			if (row >= rows.end)
			{
				if (BufferIsValid(buffer))
					page_unlock(buffer);
				buffer = inverted_segment_lock_rows(segment, row, &rows);
				if (!BufferIsValid(buffer))
					return false;
			}
			if (search->store->has_squares && sums[row] != 0)
				dist = distance_cosine(sums[row], rows.squares[row - rows.first], search->square);
			if (dist < search->threshold)
				add_hit(search, dist, rows.tids[row - rows.first],
						inverted_row_address(&rows, row));
			least = least_sum(search);
		}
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
	if (!add_lists(search, segment) || !add_rows(search, segment))
		return false;
	walk->is_stopped = is_complete(search);
	return true;
}

InvertedResult
inverted_search(InvertedStore *store, const InvertedQuery *query)
{
	Search search = {.store = store,
					 .query = query,
					 .square = sparse_square(query->vector),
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
