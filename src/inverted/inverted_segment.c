/*
 * inverted_segment.c: reads the pages of a segment.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_store.h"
#include "miscadmin.h"
#include "store/optimistic.h"

bool
inverted_segment_open(InvertedSegment *segment, InvertedStore *store, const SegmentRef *ref)
{
	Buffer buffer = inverted_lock(store, ref->root, PART_ROOT, ref->id, BUFFER_LOCK_SHARE);
	const PageRef *pages;

	if (!BufferIsValid(buffer))
		return false;
	segment->store = store;
	segment->ref = *ref;
	segment->nrow_pages = (int) pages_for(ref->nrows, ROWS_PER_PAGE(store->has_norms));
	segment->npages = (int) ref->npages - 1;
	page_check_field(store->reader.rel, ref->root, "count",
					 part_header(BufferGetPage(buffer))->count, segment->npages, segment->npages);
	pages = (const PageRef *) part_data(BufferGetPage(buffer));
	memcpy(segment->pages, pages, segment->npages * sizeof(PageRef));
	if (store->scoring == SCORING_BM25)
		segment->total = *(const TextSize *) (pages + segment->npages);
	page_unlock(buffer);
	return true;
}

/* Returns the block of the page that has the row with this number. */
static BlockNumber
block_of_row(const InvertedSegment *segment, uint32 row)
{
	Assert(row < segment->ref.nrows);
	return segment->pages[row / ROWS_PER_PAGE(segment->store->has_norms)].block;
}

/* Returns the contents of that page. */
static RowPage
row_page(const InvertedSegment *segment, uint32 row, Page page)
{
	uint32 per_page = ROWS_PER_PAGE(segment->store->has_norms);
	uint32 first = row - row % per_page;
	uint32 n = Min(per_page, segment->ref.nrows - first);
	uint16 at = segment->store->has_norms ? n * sizeof(RowNorm) : 0;
	BlockNumber block = block_of_row(segment, row);

	page_check_field(segment->store->reader.rel, block, "count", part_header(page)->count, n, n);
	return (RowPage){
		.first = first,
		.end = first + n,
		.norms = (const RowNorm *) part_data(page),
		.tids = (const ItemPointerData *) (part_data(page) + at),
		.address = {.id = segment->ref.id, .block = block, .part = PART_ROWS, .at = at},
	};
}

Buffer
inverted_segment_lock_rows(const InvertedSegment *segment, uint32 row, RowPage *rows)
{
	Buffer buffer = inverted_lock(segment->store, block_of_row(segment, row), PART_ROWS,
								  segment->ref.id, BUFFER_LOCK_SHARE);

	if (BufferIsValid(buffer))
		*rows = row_page(segment, row, BufferGetPage(buffer));
	return buffer;
}

bool
inverted_segment_copy_rows(const InvertedSegment *segment, uint32 row, RowPage *rows, Page copy)
{
	if (!inverted_copy(segment->store, block_of_row(segment, row), PART_ROWS, segment->ref.id,
					   copy))
		return false;
	*rows = row_page(segment, row, copy);
	return true;
}

/* Returns the contents of the list page segment->pages[number]. */
static ListPage
list_page(const InvertedSegment *segment, int number, Page page)
{
	Relation index = segment->store->reader.rel;
	const PartHeader *header = part_header(page);
	const PageRef *ref = &segment->pages[number];
	ListPage lists = {.nterms = header->count,
					  .npostings = (int) header->npostings,
					  .terms = (const int32 *) part_data(page)};

	page_check_field(index, ref->block, "count", header->count, 1, ENTRIES_PER_PAGE / 2);
	page_check_field(index, ref->block, "npostings", header->npostings, header->count,
					 ENTRIES_PER_PAGE - header->count);
	page_check_field(index, ref->block, "last term", lists.terms[lists.nterms - 1], ref->last_term,
					 ref->last_term);
	lists.weights = (const TermWeight *) (lists.terms + lists.nterms);
	lists.ends = (const uint16 *) (lists.weights + lists.npostings);
	lists.rows = lists.ends + lists.nterms;
	return lists;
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

bool
inverted_segment_visit_lists(const InvertedSegment *segment, SparseView query, ListVisitor visit,
							 void *arg)
{
	int next = 0; /* the first of the query's terms that may be on further pages */

	request_pages(segment, query);
	for (int page = segment->nrow_pages; next < query.n; page++)
	{
		const PageRef *ref;
		ListPage lists;
		Buffer buffer;

		CHECK_FOR_INTERRUPTS();
		page = find_page(segment->pages, page, segment->npages, query.indices[next]);
		if (page == segment->npages)
			break;
		ref = &segment->pages[page];
		buffer = inverted_lock(segment->store, ref->block, PART_LISTS, segment->ref.id,
							   BUFFER_LOCK_SHARE);
		if (!BufferIsValid(buffer))
			return false;
		lists = list_page(segment, page, BufferGetPage(buffer));
		for (int i = 0; next < query.n && query.indices[next] <= ref->last_term; next++)
		{
			i = find_term(lists.terms, i, lists.nterms - 1, query.indices[next]);
			if (lists.terms[i] == query.indices[next])
			{
				int start = i > 0 ? lists.ends[i - 1] : 0;

				page_check_field(segment->store->reader.rel, ref->block, "end", lists.ends[i],
								 start + 1, lists.npostings);
				visit(arg, next, lists.rows + start, lists.weights + start, lists.ends[i] - start);
			}
			/* the list of the page's last term may continue on the next page */
			if (query.indices[next] == ref->last_term)
				break;
		}
		page_unlock(buffer);
	}
	return true;
}

bool
inverted_segment_next_postings(const InvertedSegment *segment, PostingCursor *cursor)
{
	Relation index = segment->store->reader.rel;
	const ListPage *lists = &cursor->lists;
	int64 last_term = cursor->n > 0 ? cursor->term : -1;
	int last_row = cursor->n > 0 ? cursor->rows[cursor->n - 1] : -1;
	BlockNumber block;
	int i;
	int start;

	if (cursor->next_term == lists->nterms)
	{
		int number = segment->nrow_pages + cursor->npages;

		if (number == segment->npages)
			return false;
		cursor->is_reused = !inverted_copy(segment->store, segment->pages[number].block, PART_LISTS,
										   segment->ref.id, cursor->page.data);
		if (cursor->is_reused)
			return false;
		cursor->lists = list_page(segment, number, cursor->page.data);
		cursor->npages++;
		cursor->next_term = 0;
	}
	block = segment->pages[segment->nrow_pages + cursor->npages - 1].block;
	i = cursor->next_term++;
	start = i > 0 ? lists->ends[i - 1] : 0;
	/* only the first list of a page can continue the previous one */
	page_check_field(index, block, "term", lists->terms[i], Max(last_term + (i > 0), 0),
					 segment->store->reader.state->params.spec.dims - 1);
	page_check_field(index, block, "end", lists->ends[i],
					 i < lists->nterms - 1 ? start + 1 : Max(start + 1, lists->npostings),
					 lists->npostings);
	if (lists->terms[i] != last_term)
		last_row = -1;
	cursor->term = lists->terms[i];
	cursor->n = lists->ends[i] - start;
	cursor->rows = lists->rows + start;
	cursor->weights = lists->weights + start;
	for (int k = 0; k < cursor->n; last_row = cursor->rows[k++])
	{
		page_check_field(index, block, "row", cursor->rows[k], last_row + 1,
						 segment->ref.nrows - 1);
		inverted_check_weight(segment->store, block, cursor->weights[k]);
	}
	return true;
}
