/*
 * inverted_write.c: writes and zeroes free pages, and writes directories.
 *
 * Locks: one page at a time; the meta page while the file is extended.
 */
#include "postgres.h"

#include "inverted/inverted_write.h"
#include "miscadmin.h"

/*
 * Takes the next of the free blocks, and returns its exclusively locked buffer. The page may be
 * empty. Returns InvalidBuffer if there is none.
 */
static Buffer
take_free_page(FreeSpace *space)
{
	PageReader *reader = &space->store->reader;

	Assert(reader_is_maintainer(reader));
	for (int block; (block = bms_next_member(space->blocks, space->last)) >= 0;)
	{
		Buffer buffer;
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
	return InvalidBuffer;
}

/* Like take_free_page(), but extends the file if no block is free. */
static Buffer
take_page(FreeSpace *space)
{
	PageReader *reader = &space->store->reader;
	Buffer buffer = take_free_page(space);
	Buffer meta;

	if (BufferIsValid(buffer))
		return buffer;
	meta = reader_lock_page(reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	buffer = page_append(reader->rel, MAIN_FORKNUM);
	page_unlock(meta);
	return buffer;
}

BlockNumber
inverted_page_write(FreeSpace *space, PartHeader header, const PagePiece *pieces, int n)
{
	Buffer buffer;
	BlockNumber block;
	PageEdit edit;
	char *to;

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
	edit_set(&edit, 0, &((PageHeader) BufferGetPage(buffer))->pd_lower,
			 PAGE_STREAM_START + PAGE_STREAM_SIZE);
	edit_set(&edit, 0, part_header(BufferGetPage(buffer)), header);
	for (int i = 0; i < n; to += pieces[i++].size)
		if (pieces[i].size > 0)
			edit_write(&edit, 0, to, pieces[i].data, pieces[i].size);
	(void) inverted_edit_zeros(&edit, to, part_data(BufferGetPage(buffer)) + PART_SIZE);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	return block;
}

bool
inverted_page_erase(FreeSpace *space)
{
	Buffer buffer = take_free_page(space);
	PageHeader page;

	if (!BufferIsValid(buffer))
		return false;
	page = (PageHeader) BufferGetPage(buffer);
	/* the bytes after pd_lower become zeros without being logged, also in a full-page image */
	if (page->pd_lower > PAGE_STREAM_START)
		edit_field(&space->store->reader, buffer, &page->pd_lower, PAGE_STREAM_START);
	page_unlock(buffer);
	return true;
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
		next = inverted_page_write(
			space, (PartHeader){.id = id, .part = PART_DIRECTORY, .count = n, .next = next},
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
