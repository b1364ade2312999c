/*
 * inverted_pending.c: appends and reads pending rows.
 *
 * The rows are a stream of bytes on a ring of pages. A row exists as soon as InvertedMeta.end is
 * beyond it. So a long row can be written by several WAL records, and what a failed insert has left
 * is overwritten by the next one. The ring gets a further page if all of its pages are in use.
 *
 * Locks: an append holds the meta page exclusively, and locks at most two pending pages. Everyone
 * else locks one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_store.h"

/* Returns the bytes of a pending row after its header. */
static Size
contents_size(const InvertedStore *store, int nterms)
{
	return nterms * PENDING_ELEMENT_SIZE + (store->scoring == SCORING_BM25 ? sizeof(TextSize) : 0);
}

PendingCursor
inverted_pending_begin(InvertedStore *store)
{
	return (PendingCursor){.store = store, .next = store->meta.first, .page = palloc(BLCKSZ)};
}

void
inverted_pending_end(PendingCursor *cursor)
{
	pfree(cursor->page);
	if (cursor->elements != NULL)
		pfree(cursor->elements);
}

/*
 * Returns the next bytes of the stream, and sets *size to their number: at most *size, and only up
 * to the end of their page. Returns NULL if that has been reused.
 */
static const char *
read_piece(PendingCursor *cursor, Size *size)
{
	PendingPosition *next = &cursor->next;
	Size at = next->offset % PART_SIZE;

	if (at == 0 || cursor->copied != next->block)
		cursor->is_reused = !inverted_copy(cursor->store, next->block, PART_PENDING,
										   next->offset / PART_SIZE, cursor->page);
	if (cursor->is_reused)
		return NULL;
	cursor->copied = next->block;
	*size = Min(*size, PART_SIZE - at);
	next->offset += *size;
	if (at + *size == PART_SIZE)
		next->block = part_header(cursor->page)->next;
	return part_data(cursor->page) + at;
}

/* Returns the next `size` bytes of the stream, or NULL if a page has been reused. */
static const char *
read_elements(PendingCursor *cursor, Size size)
{
	for (Size done = 0, n; done < size; done += n)
	{
		const char *piece;

		n = size - done;
		piece = read_piece(cursor, &n);
		if (piece == NULL || n == size)
			return piece;
		if (cursor->elements == NULL)
			cursor->elements = palloc(contents_size(cursor->store, ROW_MAX_TERMS));
		memcpy(cursor->elements + done, piece, n);
	}
	return size > 0 ? cursor->elements : part_data(cursor->page);
}

bool
inverted_pending_next(PendingCursor *cursor)
{
	uint64 end = cursor->store->meta.end.offset;

	while (cursor->next.offset < end)
	{
		PendingPosition start = cursor->next;
		Size size = sizeof(PendingHeader);
		const PendingHeader *header = (const PendingHeader *) read_piece(cursor, &size);
		const char *elements;
		int64 room; /* bytes of the stream that are left for terms and weights */
		int n;

		if (header == NULL)
			return false;
		n = header->nterms;
		cursor->tid = header->tid;
		room = (int64) (end - cursor->next.offset - contents_size(cursor->store, 0));
		page_check_field(cursor->store->reader.rel, start.block, "nterms", n, 0,
						 Min(room / (int64) PENDING_ELEMENT_SIZE, ROW_MAX_TERMS));
		elements = read_elements(cursor, contents_size(cursor->store, n));
		if (elements == NULL)
			return false;
		if (cursor->tid.ip_posid == ROW_REMOVED)
			continue;
		cursor->address = (RowAddress){.id = start.offset / PART_SIZE,
									   .block = start.block,
									   .part = PART_PENDING,
									   .at = start.offset % PART_SIZE};
		cursor->row = (RowTerms){.n = n,
								 .terms = (const int32 *) elements,
								 .weights = (const TermWeight *) elements + n};
		if (cursor->store->scoring == SCORING_BM25)
			cursor->row.size = *(const TextSize *) (cursor->row.weights + n);
		return true;
	}
	return false;
}

void
inverted_pending_check_row(const PendingCursor *cursor)
{
	const PageReader *reader = &cursor->store->reader;
	const RowTerms *row = &cursor->row;

	for (int i = 0; i < row->n; i++)
	{
		page_check_field(reader->rel, cursor->address.block, "term", row->terms[i],
						 i > 0 ? row->terms[i - 1] + 1 : 0, reader->state->params.spec.dims - 1);
		inverted_check_weight(cursor->store, cursor->address.block, row->weights[i]);
	}
}

/*
 * Adds the page after the full one `last`, which is page 0 of the edit, to the edit. That is the
 * ring's next page, or a new one if the next has the first pending row. Returns its locked buffer.
 */
static Buffer
add_next_page(InvertedStore *store, PageEdit *edit, Buffer last)
{
	PartHeader *before = part_header(BufferGetPage(last));
	PartHeader header = {.id = before->id + 1, .part = PART_PENDING, .next = before->next};
	Buffer buffer;
	int page;

	if (before->next == store->meta.first.block)
	{
		buffer = page_append(store->reader.rel, MAIN_FORKNUM);
		page = edit_fresh_page(edit, buffer, PAGE_PENDING);
		edit_set(edit, 0, &before->next, BufferGetBlockNumber(buffer));
	}
	else
	{
		buffer =
			reader_lock_page(&store->reader, before->next, PAGE_PENDING, BUFFER_LOCK_EXCLUSIVE);
		page = edit_page(edit, buffer);
		header.next = part_header(BufferGetPage(buffer))->next;
	}
	edit_set(edit, page, part_header(BufferGetPage(buffer)), header);
	return buffer;
}

/* Appends a row of `size` bytes to the stream. The buffer `meta` is locked exclusively. */
static void
append_row(InvertedStore *store, Buffer meta, const PendingHeader *row, Size size)
{
	PendingPosition *end = &store->meta.end;
	Buffer buffer =
		reader_lock_page(&store->reader, end->block, PAGE_PENDING, BUFFER_LOCK_EXCLUSIVE);
	PageEdit edit;

	edit_init(&edit, &store->reader);
	page_check_field(store->reader.rel, end->block, "id",
					 (int64) part_header(BufferGetPage(buffer))->id, end->offset / PART_SIZE,
					 end->offset / PART_SIZE);
	for (Size done = 0; done < size;)
	{
		Size at = end->offset % PART_SIZE;
		Size n = Min(size - done, PART_SIZE - at);
		Buffer written = buffer;

		edit_write(&edit, edit_page(&edit, buffer), part_data(BufferGetPage(buffer)) + at,
				   (const char *) row + done, n);
		done += n;
		end->offset += n;
		if (at + n == PART_SIZE)
			buffer = add_next_page(store, &edit, written);
		end->block = BufferGetBlockNumber(buffer);
		if (done == size)
			edit_set(&edit, edit_page(&edit, meta), &inverted_meta(BufferGetPage(meta))->end, *end);
		edit_commit(&edit);
		if (written != buffer)
			page_unlock(written);
	}
	page_unlock(buffer);
	edit_free(&edit);
}

bool
inverted_pending_append(InvertedStore *store, const ItemPointerData *tid, const RowTerms *row,
						uint64 limit)
{
	Size size = sizeof(PendingHeader) + contents_size(store, row->n);
	PendingHeader *header = palloc(size);
	int32 *terms = (int32 *) (header + 1);
	TermWeight *weights = (TermWeight *) (terms + row->n);
	Buffer meta;
	bool has_room;

	*header = (PendingHeader){.tid = *tid, .nterms = row->n};
	memcpy(terms, row->terms, row->n * sizeof(int32));
	memcpy(weights, row->weights, row->n * sizeof(TermWeight));
	if (store->scoring == SCORING_BM25)
		*(TextSize *) (weights + row->n) = row->size;
	meta = inverted_lock_meta(store, BUFFER_LOCK_EXCLUSIVE);
	has_room = inverted_pending_size(store) < limit;
	if (has_room)
		append_row(store, meta, header, size);
	page_unlock(meta);
	pfree(header);
	return has_room;
}
