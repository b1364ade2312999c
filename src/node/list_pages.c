/*
 * list_pages.c: stores the inverted lists of an ivfflat index.
 *
 * There is one list for each cluster (index/centroids.h), and it contains the elements in this
 * cluster. Elements have the same format as in an HNSW index, but no links. A list is a chain of
 * element pages, each of which contains the number of the list. The head of the list contains the
 * first and the last page of the chain.
 *
 * New elements are added to slots that vacuum has freed, or to the last page. The head contains the
 * first page that may have freed slots, and the time from which on they may be reused. So nearly
 * all inserts read only two pages, however long the list is. The first insert after vacuum searches
 * the list from its start.
 *
 * No page refers to an element except the row map, whose entries are hints. So vacuum can free
 * elements without repairing links.
 *
 * VACUUM may replace all lists by new ones (ivf/ivf_vacuum.c). Their pages have other numbers, so
 * the pages of the former lists can be told apart. Vacuum adds these to the free list, from which
 * new lists take them when no scan can be reading the former lists any more.
 *
 * A page is added in two steps: it is appended to the file and becomes the fill page on the meta
 * page, and then it is added to the list. If an error or a crash happens in between, the next list
 * that needs a page gets it.
 *
 * Locks are taken in this order: meta page, page of heads, element pages. Elements are read under
 * the share lock of their page, so a live element is always complete. Distances are computed under
 * this lock, too, which takes as long as a few inserts.
 */
#include "postgres.h"

#include "cacheline.h"
#include "miscadmin.h"
#include "node/node.h"

/*
 * Minimum number of lists whose centroids are compared with a new row, if the index has more. The
 * nearest list is among them for nearly all rows.
 */
#define MEASURED_FOR_ROW 64

/* Returns the block that contains the head of a list. */
static BlockNumber
head_block(const PageReader *reader, uint32 list)
{
	Assert(list < reader->state->shape.nlists);
	return reader->state->lists_block + list / LISTS_PER_PAGE;
}

/* Returns the head of a list on the page that contains it. */
static ListHead *
page_head(Buffer buffer, uint32 list)
{
	ListHead *heads = (ListHead *) ((char *) BufferGetPage(buffer) + PAGE_STREAM_START);

	return &heads[list % LISTS_PER_PAGE];
}

/* Returns a copy of a list's head. */
static ListHead
read_head(PageReader *reader, uint32 list)
{
	Buffer buffer =
		reader_lock_page(reader, head_block(reader, list), PAGE_LISTS, BUFFER_LOCK_SHARE);
	ListHead head = *page_head(buffer, list);

	page_unlock(buffer);
	return head;
}

/*
 * Appends the fill page of the meta page to a list. The meta page, the page of the head, and the
 * last page of the list, if any, are locked exclusively.
 */
static void
link_page(PageReader *reader, uint32 list, Buffer meta_buffer, Buffer head_buffer,
		  Buffer last_buffer, bool wal)
{
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	ListHead *head = page_head(head_buffer, list);
	BlockNumber block = meta->fill_page[PAGE_ELEMENT];
	Buffer buffer = reader_lock_page(reader, block, PAGE_ELEMENT, BUFFER_LOCK_EXCLUSIVE);
	PageTail *tail = page_tail(BufferGetPage(buffer));
	PageEdit edit;
	int m;
	int h;

	if (tail->used > 0)
		page_corrupted(reader->index, block, "the page in store is in use");
	edit_init(&edit, reader->index, wal);
	m = edit_page(&edit, meta_buffer);
	h = edit_page(&edit, head_buffer);
	edit_set(&edit, m, &meta->fill_page[PAGE_ELEMENT], InvalidBlockNumber);
	edit_set(&edit, edit_page(&edit, buffer), &tail->list, reader->state->first_list + list);
	if (BufferIsValid(last_buffer))
		edit_set(&edit, edit_page(&edit, last_buffer),
				 &page_tail(BufferGetPage(last_buffer))->next_page, block);
	else
		edit_set(&edit, h, &head->first, block);
	edit_set(&edit, h, &head->last, block);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

/*
 * Appends a page to a list if its last page is `full`; otherwise another backend has done so.
 * Returns the last page. The caller holds no page lock.
 */
static BlockNumber
add_page(PageReader *reader, uint32 list, BlockNumber full, bool wal)
{
	Buffer meta_buffer = alloc_lock_meta(reader);
	Buffer head_buffer;
	Buffer last_buffer = InvalidBuffer;
	BlockNumber fill;
	BlockNumber last;

	fill = page_meta(BufferGetPage(meta_buffer))->fill_page[PAGE_ELEMENT];
	if (fill == InvalidBlockNumber || fill == full)
		alloc_next_page(reader, PAGE_ELEMENT, meta_buffer, wal);
	head_buffer =
		reader_lock_page(reader, head_block(reader, list), PAGE_LISTS, BUFFER_LOCK_EXCLUSIVE);
	if (page_head(head_buffer, list)->last == full)
	{
		if (full != 0)
			last_buffer = reader_lock_page(reader, full, PAGE_ELEMENT, BUFFER_LOCK_EXCLUSIVE);
		link_page(reader, list, meta_buffer, head_buffer, last_buffer, wal);
		if (BufferIsValid(last_buffer))
			page_unlock(last_buffer);
	}
	last = page_head(head_buffer, list)->last;
	page_unlock(head_buffer);
	page_unlock(meta_buffer);
	return last;
}

/*
 * Changes the first page with free slots in a list's head, and the time from which on they may be
 * reused, if the first page still is `expected`. The caller holds no page lock.
 */
static void
set_free(PageReader *reader, uint32 list, BlockNumber expected, BlockNumber block, uint64 wait_xid,
		 bool wal)
{
	Buffer buffer =
		reader_lock_page(reader, head_block(reader, list), PAGE_LISTS, BUFFER_LOCK_EXCLUSIVE);
	ListHead *head = page_head(buffer, list);

	if (head->free == expected)
	{
		PageEdit edit;
		int h;

		edit_init(&edit, reader->index, wal);
		h = edit_page(&edit, buffer);
		edit_set(&edit, h, &head->free, block);
		edit_set(&edit, h, &head->wait_xid, wait_xid);
		edit_commit(&edit);
		edit_free(&edit);
	}
	page_unlock(buffer);
}

/*
 * Returns the first page of a list, from `block` on, that has a freed slot which may be reused; 0
 * if there is none. Sets *any if there are freed slots at all.
 */
static BlockNumber
find_freed(PageReader *reader, uint32 list, BlockNumber block, bool *any)
{
	ListCursor cursor = {list, block};
	Buffer buffer;

	*any = false;
	while ((buffer = ivf_next_page(reader, &cursor)) != InvalidBuffer)
	{
		Page page = BufferGetPage(buffer);
		uint32 slot;
		bool found;

		block = BufferGetBlockNumber(buffer);
		(void) page_used(reader, block, page);
		*any |= page_tail(page)->nfree > 0;
		found = alloc_find_freed(reader->state, page, &slot);
		page_unlock(buffer);
		if (found)
			return block;
		CHECK_FOR_INTERRUPTS();
	}
	return 0;
}

/*
 * Allocates a slot that vacuum has freed. Returns false if none may be reused yet. In this case it
 * updates the head of the list, so that inserts do not search again until all slots that are free
 * now may be reused.
 */
static bool
take_freed(PageReader *reader, PageEdit *edit, uint32 list, const ListHead *head, SlotPlace *place)
{
	bool any;
	BlockNumber block;

	if (head->free == 0 || !alloc_may_reuse(reader->state, head->wait_xid))
		return false;
	block = find_freed(reader, list, head->free, &any);
	if (block == 0)
	{
		uint64 next = U64FromFullTransactionId(ReadNextFullTransactionId());

		any |= head->free != head->first;
		set_free(reader, list, head->free, any ? head->first : 0, next, edit->wal);
		return false;
	}
	if (block != head->free)
		set_free(reader, list, head->free, block, 0, edit->wal);
	return alloc_take_slot(reader, edit, PAGE_ELEMENT, block, place);
}

void
ivf_alloc_slot(PageReader *reader, PageEdit *edit, uint32 list, SlotPlace *place)
{
	ListHead head = read_head(reader, list);
	BlockNumber last = head.last;

	Assert(!reader->lock && !page_lock_is_held());
	if (take_freed(reader, edit, list, &head, place))
		return;
	while (last == 0 || !alloc_take_slot(reader, edit, PAGE_ELEMENT, last, place))
	{
		CHECK_FOR_INTERRUPTS();
		last = add_page(reader, list, last, edit->wal);
	}
}

bool
ivf_note_free(PageReader *reader, BlockNumber block)
{
	Buffer buffer = reader_lock_page(reader, block, PAGE_ELEMENT, BUFFER_LOCK_SHARE);
	uint32 list = page_tail(BufferGetPage(buffer))->list - reader->state->first_list;
	ListHead head;

	page_unlock(buffer);
	if (list >= reader->state->shape.nlists)
		return false;
	head = read_head(reader, list);
	if (head.free != head.first || head.wait_xid != 0)
		set_free(reader, list, head.free, head.first, 0, true);
	return true;
}

BlockNumber
ivf_list_end(PageReader *reader, uint32 list)
{
	ListHead head = read_head(reader, list);

	if (head.free != 0)
		set_free(reader, list, head.free, 0, 0, true);
	return head.last;
}

bool
ivf_has_element(PageReader *reader, NodeId element)
{
	Slot *slot;
	Buffer buffer = node_pin(reader, element, PAGE_ELEMENT, &slot);
	bool current = page_is_current(reader->state, page_tail(BufferGetPage(buffer)));

	reader_unpin(reader, buffer);
	return current;
}

ListHead
ivf_list_open(PageReader *reader, uint32 list, ListCursor *cursor)
{
	ListHead head = read_head(reader, list);

	*cursor = (ListCursor){list, head.first == 0 ? InvalidBlockNumber : head.first};
	return head;
}

Buffer
ivf_next_page(PageReader *reader, ListCursor *cursor)
{
	Buffer buffer;
	const PageTail *tail;

	if (cursor->next == InvalidBlockNumber)
		return InvalidBuffer;
	buffer = reader_lock_page(reader, cursor->next, PAGE_ELEMENT, BUFFER_LOCK_SHARE);
	tail = page_tail(BufferGetPage(buffer));
	if (tail->list != reader->state->first_list + cursor->list || (tail->flags & PAGE_ON_FREE_LIST))
		chain_broken(reader, cursor->next, "the page belongs to another list");
	cursor->next = tail->next_page;
	if (cursor->next != InvalidBlockNumber)
		chain_guard(&cursor->guard, reader, node_address(&reader->state->layout, cursor->next, 0),
					"pages");
	return buffer;
}

ListFinder *
ivf_finder_create(const IndexState *state)
{
	ListFinder *finder = palloc(sizeof(ListFinder));

	Assert(state->shape.nlists > 0);
	finder->state = state;
	finder->clusters = cluster_finder_create(state->clusters);
	finder->query = cacheline_alloc(code_query_size(state->cluster_quantizer));
	finder->scratch = cacheline_alloc(quantizer_scratch_size(state->cluster_quantizer));
	finder->near = finder->clusters->near;
	return finder;
}

/* Makes finder->query from a vector. */
static void
set_query(ListFinder *finder, const float *vector)
{
	if (finder->state->shape.nlists > 1)
		quantizer_query(finder->state->cluster_quantizer, finder->query, vector, finder->scratch);
}

uint32
ivf_list_of(ListFinder *finder, const float *vector)
{
	set_query(finder, vector);
	return cluster_find(finder->clusters, finder->query, MEASURED_FOR_ROW);
}

uint32
ivf_lists_near(ListFinder *finder, const float *vector, uint32 least)
{
	set_query(finder, vector);
	return clusters_around(finder->clusters, finder->query, least, false);
}

void
ivf_insert(PageStore *pages, uint32 list, const NewElement *element)
{
	const GraphElement node = {.code = element->code, .stored = element};

	pages->list = list;
	(void) pages->store.create(&pages->store, &node, 0, NODE_NONE, NULL, 0);
}
