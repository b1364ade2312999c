/*
 * optimistic.h: optimistic reads, which read a page without a pin and validate the read afterwards.
 *
 * A backend remembers in which buffer it last saw a block. read_begin() checks that the buffer
 * holds the block, the caller copies what it needs, and read_validate() checks that the buffer
 * still holds the block. If either check fails, the caller discards the copy and reads the page
 * with a pin. src/store/README explains why this is safe on each major version of PostgreSQL, and
 * which decisions must not rely on an optimistic read.
 *
 * Allowed only if PageReader.optimistic is set. Otherwise nothing in this file uses a buffer's
 * descriptor. Most callers use a PageView, which takes a pin if it has to.
 */
#ifndef HNSWC_OPTIMISTIC_H
#define HNSWC_OPTIMISTIC_H

#include "postgres.h"

#include "cacheline.h"
#include "executor/instrument.h"
#include "storage/buf_internals.h"
#include "store/store.h"

/*
 * Increments the usage count of a valid shared buffer up to its maximum, as ReadBuffer() does.
 * `state` is what the caller has just read. Does nothing if the header is locked, or if the state
 * has changed since then.
 */
static inline void
buffer_count_use(BufferDesc *buffer, BufferState state)
{
	Assert(state & BM_VALID);
	if (unlikely(BUF_STATE_GET_USAGECOUNT(state) < BM_MAX_USAGE_COUNT) && !(state & BM_LOCKED))
		(void) BUFFER_STATE_COMPARE_EXCHANGE(&buffer->state, &state, state + BUF_USAGECOUNT_ONE);
}

/* What the checks need of a reader. As a local variable, it stays in registers across barriers. */
typedef struct ReadChecks
{
	RelLocator locator;
	bool in_recovery;
} ReadChecks;

static inline ReadChecks
read_checks(const PageReader *reader)
{
	return (ReadChecks){reader->cache->locator, reader->lock};
}

/*
 * Returns true if replay may be changing a buffer, which it pins meanwhile. Unlike an edit, it may
 * write a word in several parts, and mark the buffer valid before it contains the page.
 */
static inline bool
may_be_replayed(const ReadChecks *checks, BufferDesc *buffer)
{
	return unlikely(checks->in_recovery) && BUF_STATE_GET_REFCOUNT(BUFFER_STATE(buffer)) > 0;
}

/*
 * The check before a read: returns true if a buffer contains a block, and is not being replayed.
 *
 * The tag has to be read before the state. PostgreSQL stores a new tag while the buffer header is
 * locked, and clears BM_VALID before it unlocks the header. So if the state, read after the block's
 * tag, is valid and unlocked, the buffer contains the block's bytes.
 */
static pg_attribute_always_inline bool
buffer_has_block(const ReadChecks *checks, BufferDesc *buffer, BlockNumber block)
{
	BufferState state;

	if (unlikely(!BUFFER_TAG_IS(&buffer->tag, &checks->locator, block)))
		return false;
	pg_read_barrier();
	state = BUFFER_STATE(buffer);
	if (unlikely((state & (BM_LOCKED | BM_VALID)) != BM_VALID) || may_be_replayed(checks, buffer))
		return false;
	buffer_count_use(buffer, state);
	pg_read_barrier();
	return true;
}

/*
 * The check after a read: returns true if what was read since buffer_has_block() is from the block.
 * This works because PostgreSQL changes a buffer's tag before it reads another block into it.
 */
static pg_attribute_always_inline bool
buffer_kept_block(const ReadChecks *checks, BufferDesc *buffer, BlockNumber block)
{
	pg_read_barrier();
	return likely(BUFFER_TAG_IS(&buffer->tag, &checks->locator, block)) &&
		   !may_be_replayed(checks, buffer);
}

/*
 * Sets the number of reads that wait for their validation, in builds with assertions. There must be
 * none when reads are counted, a view is closed, or a page is pinned.
 */
static inline void
set_unvalidated(PageReader *reader, int n)
{
#ifdef USE_ASSERT_CHECKING
	reader->nunvalidated = n;
#endif
}

/*
 * Starts an optimistic read. Returns the page, or NULL if the block has to be read with a pin: if
 * optimistic reads are not allowed, if it is not known to be in a buffer or to be of that kind, or
 * if its buffer may be replayed.
 */
static pg_attribute_always_inline Page
read_begin(PageReader *reader, BlockNumber block, PageKind kind)
{
	const BlockHint *hint = reader_hint(reader, block);
	ReadChecks checks = read_checks(reader);

	if (!reader->optimistic || hint->block != block || hint->kind != kind)
		return NULL;
	Assert(BufferIsValid(hint->buffer));
	if (!buffer_has_block(&checks, GetBufferDescriptor(hint->buffer - 1), block))
		return NULL;
	set_unvalidated(reader, reader->nunvalidated + 1);
	return BufferGetPage(hint->buffer);
}

/*
 * Returns true if what was read since read_begin() is from the block. The caller has not pinned any
 * page since read_begin().
 */
static inline bool
read_validate(PageReader *reader, BlockNumber block)
{
	const BlockHint *hint = reader_hint(reader, block);
	ReadChecks checks = read_checks(reader);

	Assert(hint->block == block);
	/* a view may be validated twice */
	set_unvalidated(reader, Max(reader->nunvalidated - 1, 0));
	return buffer_kept_block(&checks, GetBufferDescriptor(hint->buffer - 1), block);
}

/* Adds n optimistic reads to PostgreSQL's statistics, as buffer hits. */
static inline void
read_count(const PageReader *reader, int n)
{
	Assert(n >= 0 && reader->nunvalidated == 0);
	pgBufferUsage.shared_blks_hit += n;
	PGSTAT_COUNT_BUFFER_HITS(reader->rel, n);
}

/*
 * A page that is read in place: optimistically if that is possible, otherwise as by reader_pin(). A
 * view starts as zeros and ends with view_close(). In between, the caller pins no other page.
 */
typedef struct PageView
{
	Page page; /* NULL: none */
	BlockNumber block;
	PageKind kind;
	Buffer pinned; /* InvalidBuffer if the page is read optimistically */
} PageView;

/* Releases the page of a view, if it has one. The view can be used again. */
static inline void
view_close(PageReader *reader, PageView *view)
{
	Assert(reader->nunvalidated == 0);
	if (view->pinned != InvalidBuffer)
		reader_unpin(reader, view->pinned);
	else if (view->page != NULL)
		read_count(reader, 1);
	*view = (PageView){0};
}

/* Pins a page for a view that has no pin. Raises the errors of reader_pin(). */
static inline void
view_pin(PageReader *reader, PageView *view, BlockNumber block, PageKind kind)
{
	Buffer buffer = reader_pin(reader, block, kind);

	*view = (PageView){BufferGetPage(buffer), block, kind, buffer};
}

/*
 * Moves a view to a block, unless it is there, and returns the page. Its contents may be wrong
 * until view_is_valid() has returned true. Raises the errors of reader_pin().
 */
static inline Page
view_page(PageReader *reader, PageView *view, BlockNumber block, PageKind kind)
{
	if (view->page != NULL && view->block == block)
	{
		set_unvalidated(reader, view->pinned == InvalidBuffer);
		return view->page;
	}
	view_close(reader, view);
	*view = (PageView){read_begin(reader, block, kind), block, kind};
	if (view->page == NULL)
		view_pin(reader, view, block, kind);
	return view->page;
}

/*
 * Returns false if the last read has to be repeated, beginning with view_page(). The page is then
 * pinned.
 */
static inline bool
view_is_valid(PageReader *reader, PageView *view)
{
	if (view->pinned != InvalidBuffer || likely(read_validate(reader, view->block)))
		return true;
	view_pin(reader, view, view->block, view->kind);
	return false;
}

/*
 * Like view_is_valid(), for a copy of bytes of the page that must not be wrong even in the rare
 * case that a validation misses (src/store/README). Compares it with the page once more.
 */
static inline bool
view_confirms(PageReader *reader, PageView *view, const void *copy, const void *from, Size size)
{
	if (view->pinned != InvalidBuffer)
		return true;
	if (!view_is_valid(reader, view))
		return false;
	pg_read_barrier();
	if (likely(memcmp(copy, from, size) == 0))
		return view_is_valid(reader, view);
	view_pin(reader, view, view->block, view->kind);
	return false;
}

/*
 * Prefetches what a later read of a page will touch into the CPU's cache: `size` bytes from
 * `offset` on, and the buffer's descriptor. Reads neither, and does not wait for memory.
 */
static inline void
reader_prefetch(PageReader *reader, BlockNumber block, Size offset, Size size)
{
	const BlockHint *hint = reader_hint(reader, block);

	if (likely(hint->block == block))
	{
		prefetch_bytes((const char *) BufferGetPage(hint->buffer) + offset, size);
		prefetch_line(GetBufferDescriptor(hint->buffer - 1));
	}
}

/*
 * Prefetches the descriptor of a block's buffer. Returns where the page probably is, only for
 * prefetching parts of it.
 */
static inline Page
reader_prefetch_page(PageReader *reader, BlockNumber block)
{
	const BlockHint *hint = reader_hint(reader, block);

	if (unlikely(hint->block != block))
		return BufferBlocks;
	prefetch_line(GetBufferDescriptor(hint->buffer - 1));
	return BufferGetPage(hint->buffer);
}

/*
 * Returns true if reads are slow and a block is not known to be in shared buffers. The buffer's tag
 * is read without a lock, so the answer may be wrong.
 */
static inline bool
reader_may_wait_for(PageReader *reader, BlockNumber block)
{
	const BlockHint *hint = reader_hint(reader, block);

	return reader_is_waiting(reader) &&
		   (hint->block != block || !reader->optimistic ||
			GetBufferDescriptor(hint->buffer - 1)->tag.blockNum != block);
}

/*
 * Lets the operating system start to read a page if it is not in shared buffers, unless reads are
 * fast. A page may be requested in vain, or not be. The caller holds no page lock.
 */
static inline void
reader_request(PageReader *reader, BlockNumber block)
{
	Assert(!page_lock_is_held());
	if (reader_may_wait_for(reader, block))
		reader_read_ahead(reader, block);
}

/* Starts to fetch a part of a page, from disk or into the CPU's cache. */
static inline void
reader_fetch(PageReader *reader, BlockNumber block, Size offset, Size size)
{
	reader_prefetch(reader, block, offset, size);
	reader_request(reader, block);
}

#endif /* HNSWC_OPTIMISTIC_H */
