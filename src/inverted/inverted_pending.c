/*
 * inverted_pending.c: appends and reads pending rows.
 *
 * The rows are a stream of bytes on a ring of pages. A row exists as soon as InvertedMeta.end is
 * beyond it. So a long row can be written by several WAL records, and what a failed insert has left
 * is overwritten by the next one. The ring gets a further page if all of its pages are in use.
 *
 * Locks: an append holds the meta page exclusively, and locks at most two pending pages. Erasing
 * holds it in share mode, and locks one pending page. Readers lock one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_store.h"
#include "miscadmin.h"
#include "type/sparsevec.h"

/* Returns the bytes of a pending row after its header and its sizes. */
static Size
contents_size(const InvertedStore *store, PendingSizes sizes)
{
	return sizes.nterms * PENDING_ELEMENT_SIZE +
		   (store->scoring == SCORING_BM25 ? sizeof(TextSize) : 0) +
		   TYPEALIGN(sizeof(PendingHeader), store->key_size + sizes.nbytes);
}

PendingCursor
inverted_pending_begin(InvertedStore *store)
{
	PendingCursor cursor = {.store = store, .next = store->meta.first, .page = palloc(BLCKSZ)};

	initStringInfo(&cursor.contents);
	initStringInfo(&cursor.words);
	return cursor;
}

void
inverted_pending_end(PendingCursor *cursor)
{
	pfree(cursor->page);
	pfree(cursor->contents.data);
	pfree(cursor->words.data);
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

/*
 * Returns the next `size` bytes of the stream, which belong to the row at cursor->address. They are
 * valid until the next call. Returns NULL if a page has been reused.
 */
static const char *
read_bytes(PendingCursor *cursor, Size size)
{
	uint64 room = cursor->store->meta.end.offset - cursor->next.offset;

	page_check_field(cursor->store->reader.rel, cursor->address.block, "size of a row", size, 0,
					 Min(room, PG_INT64_MAX));
	resetStringInfo(&cursor->contents);
	while (cursor->contents.len < size)
	{
		Size n = size - cursor->contents.len;
		const char *piece = read_piece(cursor, &n);

		if (piece == NULL || n == size)
			return piece;
		appendBinaryStringInfo(&cursor->contents, piece, (int) n);
	}
	return cursor->contents.data;
}

/* Reads the sizes of a row with this header. Returns false if a page has been reused. */
static bool
read_sizes(PendingCursor *cursor, PendingHeader header, PendingSizes *sizes)
{
	const InvertedStore *store = cursor->store;
	BlockNumber block = cursor->address.block;
	bool has_value = header.kind == TAG_VALUE;
	const char *bytes;

	if (!store->has_dictionary)
	{
		*sizes = (PendingSizes){.nterms = header.nterms};
		page_check_field(store->reader.rel, block, "nterms", sizes->nterms, 0, SPARSEVEC_MAX_NNZ);
		return true;
	}
	page_check_field(store->reader.rel, block, "kind", header.kind, TAG_VALUE,
					 store->key_size > 0 ? TAG_NULL : TAG_VALUE);
	if ((bytes = read_bytes(cursor, sizeof(PendingSizes))) == NULL)
		return false;
	*sizes = *(const PendingSizes *) bytes;
	page_check_field(store->reader.rel, block, "nterms", sizes->nterms, 0,
					 has_value ? ROW_MAX_TERMS : 0);
	page_check_field(store->reader.rel, block, "nbytes", sizes->nbytes, 0,
					 store->scoring == SCORING_BM25 ? ROW_MAX_BYTES : 0);
	return true;
}

/* Returns the words of a row, which have these lengths and are stored at `text`. */
static const ByteString *
split_words(PendingCursor *cursor, PendingSizes sizes, const int32 *lengths, const char *text)
{
	Relation index = cursor->store->reader.rel;
	ByteString *words;
	int64 nbytes = 0;

	enlargeStringInfo(&cursor->words, sizes.nterms * sizeof(ByteString));
	words = (ByteString *) cursor->words.data;
	for (uint32 i = 0; i < sizes.nterms; nbytes += lengths[i++])
	{
		page_check_field(index, cursor->address.block, "length of a word", lengths[i], 0,
						 Min(sizes.nbytes - nbytes, WORD_MAX_SIZE));
		words[i] = (ByteString){text + nbytes, lengths[i]};
	}
	page_check_field(index, cursor->address.block, "nbytes", sizes.nbytes, nbytes, nbytes);
	return words;
}

/* Sets cursor->row to a row with these contents. */
static void
set_row(PendingCursor *cursor, PendingHeader header, PendingSizes sizes, const char *contents)
{
	const InvertedStore *store = cursor->store;
	const int32 *numbers = (const int32 *) contents;
	RowTerms terms = {.n = (int) sizes.nterms,
					  .weights = (const TermWeight *) numbers + sizes.nterms};
	const char *key = (const char *) (terms.weights + terms.n);

	if (store->scoring == SCORING_BM25)
	{
		terms.size = *(const TextSize *) key;
		key += sizeof(TextSize);
		terms.words = split_words(cursor, sizes, numbers, key + store->key_size);
	}
	else
		terms.indices = numbers;
	cursor->tid = header.tid;
	cursor->row = (InvertedRow){.kind = store->has_dictionary ? header.kind : TAG_VALUE,
								.key = (const uint8 *) key,
								.terms = terms};
}

bool
inverted_pending_next(PendingCursor *cursor)
{
	while (cursor->next.offset < cursor->store->meta.end.offset)
	{
		const char *bytes;
		PendingHeader header;
		PendingSizes sizes;

		cursor->address = (RowAddress){.id = cursor->next.offset / PART_SIZE,
									   .block = cursor->next.block,
									   .part = PART_PENDING,
									   .at = cursor->next.offset % PART_SIZE};
		if ((bytes = read_bytes(cursor, sizeof(header))) == NULL)
			return false;
		header = *(const PendingHeader *) bytes;
		/* padding */
		if (header.tid.ip_posid == ROW_REMOVED && header.nterms == 0)
			continue;
		if (!read_sizes(cursor, header, &sizes) ||
			(bytes = read_bytes(cursor, contents_size(cursor->store, sizes))) == NULL)
			return false;
		if (header.tid.ip_posid != ROW_REMOVED)
		{
			set_row(cursor, header, sizes, bytes);
			return true;
		}
	}
	return false;
}

void
inverted_pending_check_row(const PendingCursor *cursor)
{
	const PageReader *reader = &cursor->store->reader;
	const RowTerms *row = &cursor->row.terms;
	BlockNumber block = cursor->address.block;

	if (cursor->store->key_size > 0)
		page_check_field(reader->rel, block, "first byte", cursor->row.key[0], 0, TOTALS_MARK - 1);
	for (int i = 0; i < row->n; i++)
	{
		if (row->words == NULL)
			page_check_field(reader->rel, block, "term", row->indices[i],
							 i > 0 ? row->indices[i - 1] + 1 : 0,
							 reader->state->params.spec.dims - 1);
		else if (i > 0 && bytes_compare(row->words[i - 1], row->words[i]) >= 0)
			page_corrupted(reader->rel, block, "Term %d is not greater than the one before.", i);
		inverted_check_weight(cursor->store, block, row->weights[i]);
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

/*
 * Appends a row or padding of `size` bytes to the stream. The buffer `meta` is locked exclusively.
 */
static void
append_row(InvertedStore *store, Buffer meta, const char *row, Size size)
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
				   row + done, n);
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

/* Returns a row as the stream has it, in the current context. */
static StringInfoData
write_row(const InvertedStore *store, const ItemPointerData *tid, const InvertedRow *row)
{
	const RowTerms *terms = &row->terms;
	PendingHeader header = {.tid = *tid};
	PendingSizes sizes = {.nterms = terms->n, .nbytes = inverted_word_bytes(terms)};
	StringInfoData bytes;

	initStringInfo(&bytes);
	header.nterms = store->has_dictionary ? row->kind : terms->n;
	appendBinaryStringInfo(&bytes, (const char *) &header, sizeof(header));
	if (store->has_dictionary)
		appendBinaryStringInfo(&bytes, (const char *) &sizes, sizeof(sizes));
	for (int i = 0; i < terms->n; i++)
	{
		int32 number = terms->words != NULL ? terms->words[i].length : terms->indices[i];

		appendBinaryStringInfo(&bytes, (const char *) &number, sizeof(number));
	}
	if (terms->n > 0)
		appendBinaryStringInfo(&bytes, (const char *) terms->weights,
							   terms->n * sizeof(TermWeight));
	if (store->scoring == SCORING_BM25)
		appendBinaryStringInfo(&bytes, (const char *) &terms->size, sizeof(TextSize));
	appendBinaryStringInfo(&bytes, (const char *) row->key, store->key_size);
	for (int i = 0; terms->words != NULL && i < terms->n; i++)
		appendBinaryStringInfo(&bytes, terms->words[i].data, terms->words[i].length);
	while (bytes.len % sizeof(PendingHeader) != 0)
		appendStringInfoChar(&bytes, 0);
	return bytes;
}

bool
inverted_pending_append(InvertedStore *store, const ItemPointerData *tid, const InvertedRow *row,
						uint64 limit)
{
	StringInfoData bytes = write_row(store, tid, row);
	Buffer meta = inverted_lock_meta(store, BUFFER_LOCK_EXCLUSIVE);
	bool has_room = inverted_pending_size(store) < limit;

	if (has_room)
		append_row(store, meta, bytes.data, bytes.len);
	page_unlock(meta);
	pfree(bytes.data);
	return has_room;
}

void
inverted_pending_end_page(InvertedStore *store)
{
	char *zeros = palloc0(PART_SIZE);
	Buffer meta = inverted_lock_meta(store, BUFFER_LOCK_EXCLUSIVE);
	Size at = store->meta.end.offset % PART_SIZE;

	if (at > 0)
		append_row(store, meta, zeros, PART_SIZE - at);
	page_unlock(meta);
	pfree(zeros);
}

/* Zeroes what no reader needs of a page of the ring. Returns the ring's next page. */
static BlockNumber
erase_page(InvertedStore *store, BlockNumber block)
{
	Buffer meta = inverted_lock_meta(store, BUFFER_LOCK_SHARE);
	Buffer buffer = reader_lock_page(&store->reader, block, PAGE_PENDING, BUFFER_LOCK_EXCLUSIVE);
	PartHeader *header = part_header(BufferGetPage(buffer));
	char *data = part_data(BufferGetPage(buffer));
	BlockNumber next = header->next;
	uint64 last = store->meta.end.offset / PART_SIZE;
	bool is_used = header->id >= store->meta.first.offset / PART_SIZE && header->id <= last;
	Size kept = !is_used ? 0 : header->id < last ? PART_SIZE : store->meta.end.offset % PART_SIZE;
	PageEdit edit;

	edit_init(&edit, &store->reader);
	edit_page(&edit, buffer);
	if (inverted_edit_zeros(&edit, data + kept, data + PART_SIZE))
	{
		/* a reader with an earlier meta page would take the zeros for padding, and miss rows */
		if (!is_used)
			edit_set(&edit, 0, &header->id, ERASED_PENDING_ID);
		edit_commit(&edit);
	}
	edit_free(&edit);
	page_unlock(buffer);
	page_unlock(meta);
	return next;
}

void
inverted_pending_erase(InvertedStore *store)
{
	BlockNumber block = FIRST_PENDING_BLOCK;

	for (BlockNumber n = 1; (block = erase_page(store, block)) != FIRST_PENDING_BLOCK; n++)
	{
		CHECK_FOR_INTERRUPTS();
		inverted_check_ring(store->reader.rel, block, n);
	}
}

void
inverted_check_ring(Relation index, BlockNumber block, BlockNumber n)
{
	if (n >= RelationGetNumberOfBlocks(index))
		page_corrupted(index, block, "The ring of pending pages does not end.");
}
