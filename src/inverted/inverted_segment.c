/*
 * inverted_segment.c: reads the pages of a segment.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_segment.h"
#include "miscadmin.h"
#include "store/optimistic.h"

static bool
read_root(InvertedSegment *segment, InvertedStore *store, const SegmentRef *ref, bool with_pages)
{
	Buffer buffer = inverted_lock(store, ref->root, PART_ROOT, ref->id, BUFFER_LOCK_SHARE);
	int npages = (int) ref->npages - 1; /* without the root */
	PartHeader header;

	if (!BufferIsValid(buffer))
		return false;
	header = *part_header(BufferGetPage(buffer));
	segment->store = store;
	segment->ref = *ref;
	segment->nrow_pages = (int) pages_for(ref->nrows, ROWS_PER_PAGE(store->has_norms));
	segment->npages = header.count;
	segment->dictionary = (Dictionary){
		.store = store, .id = ref->id, .top = header.dictionary, .npages = npages - header.count};
	page_check_field(store->reader.rel, ref->root, "count", header.count,
					 store->has_dictionary ? segment->nrow_pages : npages,
					 Min(npages - store->has_dictionary, SEGMENT_MAX_PAGES));
	page_check_field(store->reader.rel, ref->root, "dictionary", header.dictionary,
					 store->has_dictionary, store->has_dictionary ? MaxBlockNumber : 0);
	if (with_pages)
		memcpy(segment->pages, part_data(BufferGetPage(buffer)), segment->npages * sizeof(PageRef));
	page_unlock(buffer);
	return true;
}

bool
inverted_segment_open(InvertedSegment *segment, InvertedStore *store, const SegmentRef *ref)
{
	return read_root(segment, store, ref, true);
}

bool
inverted_segment_open_dictionary(InvertedSegment *segment, InvertedStore *store,
								 const SegmentRef *ref)
{
	return read_root(segment, store, ref, false);
}

List *
inverted_segment_blocks(const InvertedSegment *segment)
{
	List *blocks = list_make1_int((int) segment->ref.root);

	for (int i = 0; i < segment->npages; i++)
		blocks = lappend_int(blocks, (int) segment->pages[i].block);
	return inverted_dictionary_blocks(&segment->dictionary, &blocks) ? blocks : NIL;
}

/* Returns the page that has the row with this number, without its arrays. */
static RowPage
place_rows(const InvertedSegment *segment, uint32 row)
{
	uint32 per_page = ROWS_PER_PAGE(segment->store->has_norms);
	uint32 first = row - row % per_page;
	uint32 n = Min(per_page, segment->ref.nrows - first);

	Assert(row < segment->ref.nrows);
	return (RowPage){.first = first,
					 .end = first + n,
					 .address = {.id = segment->ref.id,
								 .block = segment->pages[row / per_page].block,
								 .part = PART_ROWS,
								 .at = segment->store->has_norms ? n * sizeof(RowNorm) : 0}};
}

/* Completes a result of place_rows() from its page. */
static void
read_rows(const InvertedSegment *segment, RowPage *rows, Page page)
{
	page_check_field(segment->store->reader.rel, rows->address.block, "count",
					 part_header(page)->count, rows->end - rows->first, rows->end - rows->first);
	rows->norms = (const RowNorm *) part_data(page);
	rows->tids = (const ItemPointerData *) (part_data(page) + rows->address.at);
}

Buffer
inverted_segment_lock_rows(const InvertedSegment *segment, uint32 row, RowPage *rows)
{
	PageReader *reader = &segment->store->reader;
	Buffer buffer;

	*rows = place_rows(segment, row);
	reader_prefetch(reader, rows->address.block, PAGE_STREAM_START, sizeof(PartHeader));
	reader_prefetch(reader, rows->address.block,
					PAGE_STREAM_START + sizeof(PartHeader) + inverted_row_address(rows, row).at,
					sizeof(ItemPointerData));
	buffer = inverted_lock(segment->store, rows->address.block, PART_ROWS, segment->ref.id,
						   BUFFER_LOCK_SHARE);
	if (BufferIsValid(buffer))
		read_rows(segment, rows, BufferGetPage(buffer));
	return buffer;
}

bool
inverted_segment_copy_rows(const InvertedSegment *segment, uint32 row, RowPage *rows, Page copy)
{
	*rows = place_rows(segment, row);
	if (!inverted_copy(segment->store, rows->address.block, PART_ROWS, segment->ref.id, copy))
		return false;
	read_rows(segment, rows, copy);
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

/* Starts to fetch the pages that have the terms, from disk or into the CPU's cache. */
static void
request_pages(const InvertedSegment *segment, TermRanges ranges)
{
	PageReader *reader = &segment->store->reader;
	int requested = -1; /* the page that was requested last */

	for (int i = 0; i < ranges.n; i++)
	{
		if (ranges.last[i] < ranges.first[i])
			continue;
		for (int page =
				 find_page(segment->pages, segment->nrow_pages, segment->npages, ranges.first[i]);
			 page < segment->npages; page++)
		{
			if (page != requested)
				reader_fetch(reader, segment->pages[page].block, PAGE_STREAM_START, PREFETCH_BYTES);
			requested = page;
			if (segment->pages[page].last_term > ranges.last[i])
				break;
		}
	}
}

/* A position among the lists of a segment. */
typedef struct ListReader
{
	const InvertedSegment *segment;
	int page;       /* position in segment->pages */
	Buffer buffer;  /* that page, share-locked; or InvalidBuffer */
	ListPage lists; /* of the locked page */
	int at;         /* position in lists.terms */
} ListReader;

/* Unlocks the reader's page, and continues with another one. */
static inline void
move_reader(ListReader *reader, int page)
{
	if (BufferIsValid(reader->buffer))
		page_unlock(reader->buffer);
	reader->buffer = InvalidBuffer;
	reader->page = page;
}

/* Locks the reader's page, unless it is locked. Returns false if it has been reused. */
static inline bool
lock_lists(ListReader *reader)
{
	const InvertedSegment *segment = reader->segment;

	if (BufferIsValid(reader->buffer))
		return true;
	CHECK_FOR_INTERRUPTS();
	reader->buffer = inverted_lock(segment->store, segment->pages[reader->page].block, PART_LISTS,
								   segment->ref.id, BUFFER_LOCK_SHARE);
	if (!BufferIsValid(reader->buffer))
		return false;
	reader->lists = list_page(segment, reader->page, BufferGetPage(reader->buffer));
	reader->at = 0;
	return true;
}

/* Visits the lists of the terms `first` to `last`, which are not before the reader's position. */
static inline bool
visit_range(ListReader *reader, int32 first, int32 last, ListVisitor visit, void *arg, int position)
{
	const InvertedSegment *segment = reader->segment;
	const ListPage *lists = &reader->lists;

	if (reader->page < segment->npages && segment->pages[reader->page].last_term < first)
		move_reader(reader, find_page(segment->pages, reader->page, segment->npages, first));
	/* the list of a page's last term may continue on the next page */
	for (; reader->page < segment->npages; move_reader(reader, reader->page + 1))
	{
		int i;

		if (!lock_lists(reader))
			return false;
		for (i = find_term(lists->terms, reader->at, lists->nterms - 1, first);
			 i < lists->nterms && lists->terms[i] <= last; i++)
		{
			int start = i > 0 ? lists->ends[i - 1] : 0;

			page_check_field(segment->store->reader.rel, segment->pages[reader->page].block, "end",
							 lists->ends[i], start + 1, lists->npostings);
			visit(arg, position, lists->rows + start, lists->weights + start,
				  lists->ends[i] - start);
		}
		reader->at = i;
		if (i < lists->nterms)
			break;
	}
	return true;
}

bool
inverted_segment_visit_lists(const InvertedSegment *segment, TermRanges ranges, ListVisitor visit,
							 void *arg)
{
	ListReader reader = {.segment = segment, .page = segment->nrow_pages};
	int32 passed = -1; /* the reader is after this term */

	request_pages(segment, ranges);
	for (int i = 0; i < ranges.n; i++)
	{
		if (ranges.last[i] < ranges.first[i])
			continue;
		if (ranges.first[i] <= passed)
			move_reader(&reader, segment->nrow_pages);
		passed = ranges.last[i];
		if (!visit_range(&reader, ranges.first[i], ranges.last[i], visit, arg, i))
			return false;
	}
	move_reader(&reader, segment->npages);
	return true;
}

void
inverted_postings_begin(PostingCursor *cursor, const InvertedSegment *segment)
{
	memset(cursor, 0, offsetof(PostingCursor, entries));
	cursor->segment = segment;
	cursor->term.number = -1;
	inverted_dictionary_begin(&cursor->entries, &segment->dictionary, cursor->leaf.data);
}

/*
 * Checks the count of the cursor's term, and advances to the dictionary's next entry. There always
 * is one, because totals follow the terms. Returns false if a page has been reused.
 */
static bool
next_entry(PostingCursor *cursor)
{
	DictionaryCursor *entries = &cursor->entries;
	Relation index = cursor->segment->store->reader.rel;

	if (cursor->nread > 0)
		page_check_field(index, entries->reader.block, "number of postings", entries->count,
						 cursor->nread, cursor->nread);
	cursor->nread = 0;
	if (!inverted_dictionary_next(entries) && !entries->is_reused)
		page_corrupted(index, entries->reader.block, "The dictionary ends before its totals.");
	cursor->is_reused = entries->is_reused;
	if (cursor->is_reused)
		return false;
	page_check_field(index, entries->reader.block, "number of a term", entries->term.number,
					 cursor->term.number + 1, cursor->term.number + 1);
	return true;
}

/* Advances the cursor to the term with this number. Returns false if a page has been reused. */
static bool
begin_term(PostingCursor *cursor, BlockNumber block, int32 number)
{
	const InvertedStore *store = cursor->segment->store;
	int32 least = cursor->term.number + 1;

	page_check_field(store->reader.rel, block, "term", number, least,
					 store->has_dictionary ? least : store->reader.state->params.spec.dims - 1);
	if (store->has_dictionary)
	{
		if (!next_entry(cursor))
			return false;
		cursor->term.text = cursor->entries.term.text;
		inverted_check_term(store, cursor->entries.reader.block, cursor->term.text);
	}
	cursor->term.number = number;
	return true;
}

/* Copies the next list page. Returns false at the end. */
static bool
next_list_page(PostingCursor *cursor)
{
	const InvertedSegment *segment = cursor->segment;
	int number = segment->nrow_pages + cursor->npages;

	if (number == segment->npages)
	{
		if (segment->store->has_dictionary && next_entry(cursor) &&
			!inverted_is_total(cursor->entries.term.text))
			page_corrupted(segment->store->reader.rel, cursor->entries.reader.block,
						   "Term %d has no list.", cursor->entries.term.number);
		return false;
	}
	cursor->is_reused = !inverted_copy(segment->store, segment->pages[number].block, PART_LISTS,
									   segment->ref.id, cursor->page.data);
	if (cursor->is_reused)
		return false;
	cursor->lists = list_page(segment, number, cursor->page.data);
	cursor->npages++;
	cursor->next_term = 0;
	return true;
}

/* Checks the postings that were read last. They have to follow the row `last_row`. */
static void
check_postings(const PostingCursor *cursor, BlockNumber block, int last_row)
{
	const InvertedStore *store = cursor->segment->store;
	bool has_weights = inverted_term_tag(store, cursor->term) == TAG_WORD;

	for (int k = 0; k < cursor->n; last_row = cursor->rows[k++])
	{
		page_check_field(store->reader.rel, block, "row", cursor->rows[k], last_row + 1,
						 cursor->segment->ref.nrows - 1);
		if (has_weights)
			inverted_check_weight(store, block, cursor->weights[k]);
		else
			page_check_field(store->reader.rel, block, "weight", cursor->weights[k].bits, 0, 0);
	}
}

bool
inverted_postings_next(PostingCursor *cursor)
{
	const InvertedSegment *segment = cursor->segment;
	const ListPage *lists = &cursor->lists;
	int last_row = cursor->n > 0 ? cursor->rows[cursor->n - 1] : -1;
	BlockNumber block;
	int i;
	int start;

	if (cursor->next_term == lists->nterms && !next_list_page(cursor))
		return false;
	block = segment->pages[segment->nrow_pages + cursor->npages - 1].block;
	i = cursor->next_term++;
	start = i > 0 ? lists->ends[i - 1] : 0;
	/* only the first list of a page can continue the previous one */
	if (i > 0 || cursor->n == 0 || lists->terms[i] != cursor->term.number)
	{
		if (!begin_term(cursor, block, lists->terms[i]))
			return false;
		last_row = -1;
	}
	page_check_field(segment->store->reader.rel, block, "end", lists->ends[i],
					 i < lists->nterms - 1 ? start + 1 : Max(start + 1, lists->npostings),
					 lists->npostings);
	cursor->n = lists->ends[i] - start;
	cursor->nread += cursor->n;
	cursor->rows = lists->rows + start;
	cursor->weights = lists->weights + start;
	check_postings(cursor, block, last_row);
	return true;
}
