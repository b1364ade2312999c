/*
 * edit_wal.c: changes pages in place and writes generic WAL records.
 *
 * An edit collects its changes as fragments. edit_commit() applies them in place, in one critical
 * section with the WAL record. The record has the format of PostgreSQL's generic WAL (for each page
 * a list of offset, length, bytes), so any server can replay it, even if this module is not
 * installed there. GenericXLogFinish() is not used for two reasons: it copies whole pages, so that
 * readers without a lock could see torn words, and it has to compare pages to find the changes.
 *
 * The caller holds the exclusive lock of every page of an edit.
 */
#include "postgres.h"

#include "access/generic_xlog.h"
#include "access/xloginsert.h"
#include "miscadmin.h"
#include "storage/buf_internals.h"
#include "store/store.h"

/* Initial size of a page's buffer for fragments, in bytes. It is doubled when it is full. */
#define FIRST_DELTA_SIZE 256
/* Size of a fragment's header in generic WAL: offset and length, each a uint16. */
#define FRAGMENT_HEADER (2 * sizeof(OffsetNumber))

StaticAssertDecl(EDIT_MAX_PAGES <= MAX_GENERIC_XLOG_PAGES,
				 "a generic WAL record cannot have more pages");

#ifdef USE_ASSERT_CHECKING
/* Returns true if this backend holds the exclusive lock of a page, or the page is local. */
static bool
page_is_mine(Buffer buffer)
{
	return BufferIsLocal(buffer) || BUFFER_IS_EXCLUSIVELY_MINE(buffer);
}
#endif

void
edit_init(PageEdit *edit, const PageReader *reader)
{
	memset(edit, 0, sizeof(*edit));
	edit->index = reader->rel;
	edit->wal = !reader->skip_wal && RelationNeedsWAL(reader->rel);
}

int
edit_page(PageEdit *edit, Buffer buffer)
{
	if (edit->npages == EDIT_MAX_PAGES)
		elog(ERROR, "too many pages in one edit");
	/* a WAL record can contain each page only once */
	for (int i = 0; i < edit->npages; i++)
		if (edit->pages[i].buffer == buffer)
			page_corrupted(edit->index, BufferGetBlockNumber(buffer),
						   "An address leads back to this page, which is already being changed.");
	Assert(page_is_mine(buffer));
	/* after a page has been logged, all of its changes have to be */
	Assert(edit->wal || !RelationNeedsWAL(edit->index) ||
		   PageGetLSN(BufferGetPage(buffer)) == InvalidXLogRecPtr);
	edit->pages[edit->npages].buffer = buffer;
	edit->pages[edit->npages].fresh = false;
	edit->pages[edit->npages].ndelta = 0;
	return edit->npages++;
}

int
edit_fresh_page(PageEdit *edit, Buffer buffer, PageKind kind)
{
	int n = edit_page(edit, buffer);

	/* nothing leads to the page yet, so it can be initialized before the commit */
	page_init(BufferGetPage(buffer), kind);
	edit->pages[n].fresh = true;
	return n;
}

void
edit_write(PageEdit *edit, int page, void *target, const void *data, Size size)
{
	char *base = BufferGetPage(edit->pages[page].buffer);
	OffsetNumber head[2];
	int needed;
	char *to;

	Assert((char *) target >= base && (char *) target + size <= base + BLCKSZ && size > 0);
	needed = edit->pages[page].ndelta + FRAGMENT_HEADER + size;
	if (needed > edit->pages[page].delta_size)
	{
		int new_size = Max(needed, Max(FIRST_DELTA_SIZE, 2 * edit->pages[page].delta_size));

		if (edit->pages[page].delta == NULL)
			edit->pages[page].delta = palloc(new_size);
		else
			edit->pages[page].delta = repalloc(edit->pages[page].delta, new_size);
		edit->pages[page].delta_size = new_size;
	}
	to = edit->pages[page].delta + edit->pages[page].ndelta;
	head[0] = (OffsetNumber) ((char *) target - base);
	head[1] = (OffsetNumber) size;
	memcpy(to, head, FRAGMENT_HEADER);
	memcpy(to + FRAGMENT_HEADER, data, size);
	edit->pages[page].ndelta = needed;
}

/*
 * Copies a fragment to its page. Aligned words are stored one by one, so that a reader without a
 * lock sees each word either old or new. So it does a fragment that is one aligned word of 8 bytes.
 */
static void
apply_fragment(char *target, const char *data, Size size)
{
	if (size == sizeof(uint64) && (uintptr_t) target % sizeof(uint64) == 0)
	{
		uint64 word;

		memcpy(&word, data, sizeof(word));
		*(volatile uint64 *) target = word;
	}
	else if (((uintptr_t) target | size) % sizeof(uint32) == 0)
	{
		volatile uint32 *words = (volatile uint32 *) target;

		for (Size i = 0; i < size / sizeof(uint32); i++)
		{
			uint32 word;

			memcpy(&word, data + i * sizeof(uint32), sizeof(word));
			words[i] = word;
		}
	}
	else
		memcpy(target, data, size);
}

/*
 * Applies all fragments of a page, in the order in which they were added. If they lower pd_lower,
 * the bytes after it become zeros, as in replay.
 */
static void
apply_delta(Page page, const char *delta, int size)
{
	const char *end = delta + size;
	PageHeader header = (PageHeader) page;
	LocationIndex old_lower = header->pd_lower;

	while (delta < end)
	{
		OffsetNumber head[2];

		memcpy(head, delta, FRAGMENT_HEADER);
		delta += FRAGMENT_HEADER;
		Assert(head[0] + head[1] <= BLCKSZ && delta + head[1] <= end);
		apply_fragment((char *) page + head[0], delta, head[1]);
		/* readers without a lock must see the fragments in this order, too */
		pg_write_barrier();
		delta += head[1];
	}
	if (header->pd_lower < old_lower)
		memset((char *) page + header->pd_lower, 0, old_lower - header->pd_lower);
}

void
edit_commit(PageEdit *edit)
{
	Assert(edit->npages > 0);
	START_CRIT_SECTION();
	/* a reader that finds the address of a new page must see the page initialized */
	pg_write_barrier();
	for (int i = 0; i < edit->npages; i++)
	{
		Assert(page_is_mine(edit->pages[i].buffer));
		apply_delta(BufferGetPage(edit->pages[i].buffer), edit->pages[i].delta,
					edit->pages[i].ndelta);
		MarkBufferDirty(edit->pages[i].buffer);
	}
	if (edit->wal)
	{
		XLogRecPtr lsn;

		XLogBeginInsert();
		for (int i = 0; i < edit->npages; i++)
		{
			if (edit->pages[i].fresh)
				XLogRegisterBuffer(i, edit->pages[i].buffer, REGBUF_FORCE_IMAGE | REGBUF_STANDARD);
			else
			{
				XLogRegisterBuffer(i, edit->pages[i].buffer, REGBUF_STANDARD);
				XLogRegisterBufData(i, edit->pages[i].delta, edit->pages[i].ndelta);
			}
		}
		lsn = XLogInsert(RM_GENERIC_ID, 0);
		for (int i = 0; i < edit->npages; i++)
			PageSetLSN(BufferGetPage(edit->pages[i].buffer), lsn);
	}
	END_CRIT_SECTION();
	edit->npages = 0;
}

void
edit_free(PageEdit *edit)
{
	for (int i = 0; i < EDIT_MAX_PAGES; i++)
		if (edit->pages[i].delta)
			pfree(edit->pages[i].delta);
	memset(edit, 0, sizeof(*edit));
}

void
edit_alone(const PageReader *reader, Buffer buffer, void *target, const void *data, Size size)
{
	PageEdit edit;

	edit_init(&edit, reader);
	edit_write(&edit, edit_page(&edit, buffer), target, data, size);
	edit_commit(&edit);
	edit_free(&edit);
}
