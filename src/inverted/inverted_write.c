/*
 * inverted_write.c: writes the pages of segments and directories.
 *
 * Locks: one page at a time; the meta page while the file is extended.
 */
#include "postgres.h"

#include "inverted/inverted_write.h"
#include "miscadmin.h"

struct SegmentWriter
{
	FreeSpace *space;
	SegmentRef ref; /* without `root` and `npages` */
	int npages;
	PageRef pages[SEGMENT_MAX_PAGES];
	TextSize total; /* only meaningful for BM25 */

	/* The rows that have not been written. */
	int nrows;
	RowNorm norms[ROWS_PER_PAGE(false)];
	ItemPointerData tids[ROWS_PER_PAGE(false)];

	/* The list page that has not been written; see ListPage. */
	int nterms;
	int npostings;
	int32 terms[ENTRIES_PER_PAGE];
	TermWeight weights[ENTRIES_PER_PAGE];
	uint16 ends[ENTRIES_PER_PAGE];
	uint16 rows[ENTRIES_PER_PAGE];
	int32 last_term; /* of the last posting; -1 before the first */
};

/* One of the arrays that follow a PartHeader. */
typedef struct PagePiece
{
	const void *data;
	Size size; /* bytes; may be 0 */
} PagePiece;

/* Returns the exclusively locked buffer of a free page. The page may be empty. */
static Buffer
take_page(FreeSpace *space)
{
	PageReader *reader = &space->store->reader;
	Buffer meta;
	Buffer buffer;

	for (int block; (block = bms_next_member(space->blocks, space->last)) >= 0;)
	{
		Page page;

		CHECK_FOR_INTERRUPTS();
		space->last = block;
		space->blocks = bms_del_member(space->blocks, block);
		buffer = reader_lock_any(reader, block, BUFFER_LOCK_EXCLUSIVE);
		page = BufferGetPage(buffer);
		if (PageIsNew(page))
			return buffer;
		if (page_kind(reader->rel, block, page) != PAGE_PENDING)
		{
			page_check(reader->rel, block, page, PAGE_IMMUTABLE);
			return buffer;
		}
		page_unlock(buffer);
	}
	meta = reader_lock_page(reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	buffer = page_append(reader->rel, MAIN_FORKNUM);
	page_unlock(meta);
	return buffer;
}

/* Writes a header and n arrays to a free page, in one WAL record. Returns its block. */
static BlockNumber
write_page(FreeSpace *space, PartHeader header, const PagePiece *pieces, int n)
{
	Buffer buffer;
	BlockNumber block;
	PageEdit edit;
	char *to;

	Assert(reader_is_maintainer(&space->store->reader));
	CHECK_FOR_INTERRUPTS();
	buffer = take_page(space);
	block = BufferGetBlockNumber(buffer);
	to = part_data(BufferGetPage(buffer));
	edit_init(&edit, &space->store->reader);
	/* a used page is not initialized again, because readers check its kind before they lock it */
	if (PageIsNew(BufferGetPage(buffer)))
		edit_fresh_page(&edit, buffer, PAGE_IMMUTABLE);
	else
		edit_page(&edit, buffer);
	edit_set(&edit, 0, part_header(BufferGetPage(buffer)), header);
	for (int i = 0; i < n; to += pieces[i++].size)
		if (pieces[i].size > 0)
			edit_write(&edit, 0, to, pieces[i].data, pieces[i].size);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	return block;
}

BlockNumber
inverted_directory_write(FreeSpace *space, uint64 id, const List *segments)
{
	BlockNumber next = 0;

	/* the last page first, because each has the block of the next */
	for (int end = list_length(segments), n; end > 0; end -= n)
	{
		SegmentRef refs[SEGMENTS_PER_PAGE];

		n = Min(end, SEGMENTS_PER_PAGE);
		for (int i = 0; i < n; i++)
			refs[i] = *(const SegmentRef *) list_nth(segments, end - n + i);
		next = write_page(space,
						  (PartHeader){.id = id, .part = PART_DIRECTORY, .count = n, .next = next},
						  &(PagePiece){.data = refs, .size = n * sizeof(SegmentRef)}, 1);
	}
	return next;
}

void
inverted_directory_replace(FreeSpace *space, uint64 id, const List *segments, PendingPosition first)
{
	InvertedStore *store = space->store;
	BlockNumber directory = inverted_directory_write(space, id, segments);
	Buffer buffer = inverted_lock_meta(store, BUFFER_LOCK_EXCLUSIVE);

	Assert(reader_is_maintainer(&store->reader));
	store->meta.generation = id;
	store->meta.directory = directory;
	store->meta.first = first;
	edit_field(&store->reader, buffer, inverted_meta(BufferGetPage(buffer)), store->meta);
	page_unlock(buffer);
}

SegmentWriter *
inverted_writer_create(FreeSpace *space, uint64 id)
{
	SegmentWriter *writer = palloc(sizeof(SegmentWriter));

	writer->space = space;
	writer->ref = (SegmentRef){.id = id};
	writer->npages = writer->nrows = writer->nterms = writer->npostings = 0;
	writer->total = (TextSize){0};
	writer->last_term = -1;
	return writer;
}

/* Writes a row page or a list page, and adds it to the root. */
static void
add_page(SegmentWriter *writer, PartHeader header, const PagePiece *pieces, int n)
{
	if (writer->npages == SEGMENT_MAX_PAGES)
		page_corrupted(writer->space->store->reader.rel, writer->space->store->meta.directory,
					   "Segments have more entries than the directory says.");
	writer->pages[writer->npages++] =
		(PageRef){.block = write_page(writer->space, header, pieces, n),
				  .last_term = Max(writer->last_term, 0)};
}

static void
write_rows(SegmentWriter *writer)
{
	int n = writer->nrows;
	PagePiece pieces[] = {
		{.data = writer->norms, .size = writer->space->store->has_norms ? n * sizeof(RowNorm) : 0},
		{.data = writer->tids, .size = n * sizeof(ItemPointerData)},
	};

	if (n > 0)
		add_page(writer, (PartHeader){.id = writer->ref.id, .part = PART_ROWS, .count = n}, pieces,
				 lengthof(pieces));
	writer->nrows = 0;
}

static void
write_lists(SegmentWriter *writer)
{
	PartHeader header = {.id = writer->ref.id,
						 .part = PART_LISTS,
						 .count = writer->nterms,
						 .npostings = writer->npostings};
	PagePiece pieces[] = {
		{.data = writer->terms, .size = writer->nterms * sizeof(int32)},
		{.data = writer->weights, .size = writer->npostings * sizeof(TermWeight)},
		{.data = writer->ends, .size = writer->nterms * sizeof(uint16)},
		{.data = writer->rows, .size = writer->npostings * sizeof(uint16)},
	};

	if (writer->nterms > 0)
		add_page(writer, header, pieces, lengthof(pieces));
	writer->nterms = writer->npostings = 0;
}

uint16
inverted_writer_add_row(SegmentWriter *writer, ItemPointerData tid, RowNorm norm)
{
	Assert(writer->ref.nrows < SEGMENT_MAX_ROWS && writer->last_term < 0);
	writer->norms[writer->nrows] = norm;
	writer->total.length += norm.size.length;
	writer->total.npositions += norm.size.npositions;
	writer->tids[writer->nrows++] = tid;
	if (writer->nrows == ROWS_PER_PAGE(writer->space->store->has_norms))
		write_rows(writer);
	return (uint16) writer->ref.nrows++;
}

void
inverted_writer_add_posting(SegmentWriter *writer, int32 term, uint16 row, TermWeight weight)
{
	bool is_new = term != writer->last_term;

	Assert(term >= Max(writer->last_term, 0) && row < writer->ref.nrows);
	if (writer->nrows > 0)
		write_rows(writer);
	if (writer->nterms + writer->npostings + 1 + is_new > ENTRIES_PER_PAGE)
		write_lists(writer);
	if (is_new || writer->nterms == 0)
		writer->terms[writer->nterms++] = writer->last_term = term;
	writer->rows[writer->npostings] = row;
	writer->weights[writer->npostings++] = weight;
	writer->ends[writer->nterms - 1] = writer->npostings;
	writer->ref.nentries += 1 + is_new;
}

SegmentRef *
inverted_writer_finish(SegmentWriter *writer)
{
	SegmentRef *ref = NULL;

	write_rows(writer);
	write_lists(writer);
	if (writer->ref.nrows > 0)
	{
		bool has_total = writer->space->store->scoring == SCORING_BM25;
		PagePiece pieces[] = {
			{.data = writer->pages, .size = writer->npages * sizeof(PageRef)},
			{.data = &writer->total, .size = has_total ? sizeof(TextSize) : 0},
		};

		ref = palloc(sizeof(SegmentRef));
		*ref = writer->ref;
		ref->npages = writer->npages + 1;
		ref->root = write_page(
			writer->space, (PartHeader){.id = ref->id, .part = PART_ROOT, .count = writer->npages},
			pieces, lengthof(pieces));
	}
	pfree(writer);
	return ref;
}
