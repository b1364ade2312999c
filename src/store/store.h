/*
 * store.h: reads, locks and changes the pages of an index file, whatever the pages contain.
 *
 * A reader takes a pin, and during recovery the share lock as well. A writer locks one page
 * exclusively, or several in the order given in src/hnsw/node/README. No page lock is held during a
 * search or a distance computation. See src/store/README.
 */
#ifndef HNSWC_STORE_H
#define HNSWC_STORE_H

#include "postgres.h"

#include "compat.h"
#include "storage/bufmgr.h"
#include "storage/lockdefs.h"
#include "store/page.h"
#include "utils/rel.h"

/* The buffer in which a block was last seen. It may hold another block by now. */
typedef struct BlockHint
{
	BlockNumber block; /* in an empty hint, a number that never maps to this hint */
	Buffer buffer;     /* InvalidBuffer in an empty hint */
	uint8 kind;        /* PageKind if it was checked, else PAGE_ANY; in a table, any number */
	uint8 uses;        /* pins since the last ReadBuffer() */
	uint8 run;         /* pages from this one on that were last read together; 0 if unknown */
} BlockHint;

/* The size of an index's file and the buffers of its blocks, as a backend remembers them. */
typedef struct PageCache
{
	RelLocator locator;
	MemoryContext cxt;   /* where the hints are allocated */
	BlockNumber nblocks; /* size of the file when it was last read; the file may have grown */
	BlockHint *hints;    /* the hint of a block is hints[block % nhints] */
	uint32 nhints;       /* a power of two */
	uint32 nreplaced; /* hints that were replaced by those of other blocks since it has this size */
	uint32 nfast;     /* consecutive reads that did not wait for the disk, up to FAST_READS */
} PageCache;

/* cache.c */

/* Initializes a cache without hints for an index; hints will be allocated in `cxt`. */
extern void page_cache_init(PageCache *cache, Relation index, MemoryContext cxt);
/* Adds the hint of a block, and makes the array larger if it is too small for the blocks in use. */
extern void page_cache_remember(PageCache *cache, BlockHint hint);

/*
 * Number of consecutive fast reads after which pages are no longer requested ahead. A search that
 * waits for the disk has a few hundred in a row, because their requests hide the wait.
 */
#define FAST_READS 1024

/* The state before a read of a page. */
typedef struct ReadTimer
{
	instr_time start;
	int64 nread; /* pgBufferUsage.shared_blks_read */
} ReadTimer;

/* Call these before and after a read of the cache's file. They note if it waited for the disk. */
extern ReadTimer read_timer_start(void);
extern void read_timer_stop(ReadTimer timer, PageCache *cache);

/* buffers.c */

/* Defines the setting hnswc.optimistic_reads. Called once, when the library is loaded. */
extern void buffers_init(void);
/*
 * Reads an index's pages for one scan, insert, vacuum or build. Functions that take a reader
 * release their pins before they return, except reader_pin(), reader_pin_any() and those that lock.
 */
typedef struct PageReader
{
	Relation rel; /* an index, or a table */
	PageCache *cache;
	struct IndexState *state;      /* the opened index, see hnsw/node/node.h; NULL if not needed */
	bool lock;                     /* take the share lock with each pin: during recovery */
	bool optimistic;               /* buffers may be read without a pin, see optimistic.h */
	bool skip_wal;                 /* set by a build, which logs all pages at its end */
	BufferAccessStrategy strategy; /* used by reader_lock_page() and reader_lock_any() */
	uint64 first_xid;      /* during recovery: the next FullTransactionId when the reader started */
	BlockNumber run_start; /* these two: the pages that read_ahead.c has yet to request */
	uint32 run_length;
	int nunvalidated; /* optimistic reads that wait for their validation; only for assertions */
} PageReader;

/* Initializes a reader without a strategy and without an opened index. Its edits are logged. */
extern void page_reader_init(PageReader *reader, Relation index, PageCache *cache);
/*
 * Initializes a reader for a table, and its cache in `cxt` if that is still zeros. Sets
 * reader->rel to NULL if the table is not a heap. Its pins come without a lock, also during
 * recovery.
 */
extern void page_reader_init_table(PageReader *reader, Relation table, PageCache *cache,
								   MemoryContext cxt);
/*
 * Pins a block, and during recovery also takes its share lock; release it with reader_unpin().
 * Raises ERRCODE_INDEX_CORRUPTED if the block is beyond the end of the file or not of that kind, so
 * the number may come from a corrupted page. During recovery the caller holds no page lock.
 *
 * With PAGE_ANY, the reader may be one for a table.
 */
extern Buffer reader_pin(PageReader *reader, BlockNumber block, PageKind kind);
/*
 * Pins a block like reader_pin(), but accepts every kind of page and empty pages, and uses a buffer
 * access strategy. For callers that read all blocks.
 */
extern Buffer reader_pin_any(PageReader *reader, BlockNumber block, BufferAccessStrategy strategy);
/*
 * Reads an existing block into shared buffers, and increments its usage count. Checks for
 * interrupts.
 */
extern void page_load(Relation index, BlockNumber block);
/* Releases what reader_pin() or reader_pin_any() has taken: the pin, and the lock if any. */
extern void reader_unpin(PageReader *reader, Buffer buffer);
/*
 * Pins a block with the reader's strategy and locks it; `mode` is BUFFER_LOCK_SHARE or
 * BUFFER_LOCK_EXCLUSIVE. The caller releases it with page_unlock().
 *
 * Raises ERRCODE_INDEX_CORRUPTED if the block is beyond the end of the file, of another kind, or
 * already locked by this backend. These are checked before waiting for the lock, because the number
 * may come from a corrupted page and a wait for a page lock cannot be canceled.
 */
extern Buffer reader_lock_page(PageReader *reader, BlockNumber block, PageKind kind, int mode);
/*
 * Locks a block like reader_lock_page(), but accepts every kind of page and empty pages: the caller
 * tests PageIsNew() and calls page_check().
 */
extern Buffer reader_lock_any(PageReader *reader, BlockNumber block, int mode);
/*
 * Locks a block like reader_lock_page(), without a reader. Asks the operating system for the size
 * of the file. The caller may hold the lock of the meta page, which is locked before all others.
 */
extern Buffer page_lock(Relation index, BlockNumber block, PageKind kind, int mode);
/*
 * Locks a pinned buffer. Raises ERRCODE_INDEX_CORRUPTED if this backend has locked it already: then
 * a corrupted address leads back to a page that is being changed, and the backend would wait for
 * itself.
 */
extern void page_lock_pinned(Relation index, Buffer buffer, int mode);
/* Releases the lock and the pin of a page that a function of this file has locked. */
extern void page_unlock(Buffer buffer);
/*
 * Appends a block to a fork. Returns its buffer, locked exclusively; the page is empty and the
 * caller initializes it.
 *
 * The relation's extension lock is not taken, so the caller has to prevent concurrent extensions:
 * it holds the exclusive lock of the meta page, or the fork is not visible to other backends yet.
 */
extern Buffer page_append(Relation index, ForkNumber fork);
#ifdef USE_ASSERT_CHECKING
/*
 * Returns true if this backend holds the lock of an index page in shared buffers. For assertions:
 * no lock may be held during a search.
 */
extern bool page_lock_is_held(void);
#endif

/* Returns true if reads may wait for the disk, so that it pays to request pages ahead. */
static inline bool
reader_is_waiting(const PageReader *reader)
{
	return reader->cache->nfast < FAST_READS;
}

/* Returns the hint that a block maps to. It may describe another block. */
static inline BlockHint *
reader_hint(PageReader *reader, BlockNumber block)
{
	return &reader->cache->hints[block & (reader->cache->nhints - 1)];
}

/* Remembers that this number of pages is read together, from a block on that was just read. */
static inline void
reader_note_run(PageReader *reader, BlockNumber block, uint32 npages)
{
	if (reader_hint(reader, block)->block == block)
		reader_hint(reader, block)->run = (uint8) Min(npages, PG_UINT8_MAX);
}

/* Returns the number that reader_note_run() has remembered for a block, or else `guess`. */
static inline uint32
reader_expected_run(PageReader *reader, BlockNumber block, uint32 guess)
{
	const BlockHint *hint = reader_hint(reader, block);

	return hint->block == block && hint->run > 0 ? hint->run : guess;
}

/* Size of the buffer for the detail of an error about corruption, in bytes. */
#define CORRUPTION_DETAIL_SIZE 256

/*
 * Raises ERRCODE_INDEX_CORRUPTED with the names of the index and the block. `format` and its
 * arguments are the detail: a sentence with the value that was found and the one that was expected.
 */
pg_noreturn extern void page_corrupted(Relation index, BlockNumber block, const char *format, ...)
	pg_attribute_printf(3, 4);
/* Raises the error of page_check_field(). */
pg_noreturn extern void page_field_corrupted(Relation index, BlockNumber block, const char *name,
											 int64 found, int64 min, int64 max);

/*
 * Raises ERRCODE_INDEX_CORRUPTED unless a field of a page is between min and max, inclusive. `name`
 * is the field's name in docs/FORMAT.md.
 */
static inline void
page_check_field(Relation index, BlockNumber block, const char *name, int64 found, int64 min,
				 int64 max)
{
	if (unlikely(found < min || found > max))
		page_field_corrupted(index, block, name, found, min, max);
}

/* Returns the name of a PageKind for error messages; "unknown" if there is no such kind. */
extern const char *page_kind_name(int kind);
/*
 * Raises ERRCODE_INDEX_CORRUPTED if a page is empty, does not belong to this access method, or is
 * not of that kind. PAGE_ANY accepts every page.
 */
extern void page_check(Relation index, BlockNumber block, Page page, PageKind kind);
/* Returns the kind of a page, which may be any kind that exists on disk. Raises the same error. */
extern PageKind page_kind(Relation index, BlockNumber block, Page page);

/* read_ahead.c */

/*
 * Asks the operating system to start reading a block that will be pinned soon, unless it is in
 * shared buffers or does not exist. The request may wait for adjacent ones, until the reader next
 * calls ReadBuffer(). The caller holds no page lock. Call reader_fetch() instead, which remembers
 * most blocks that are in shared buffers.
 */
extern void reader_read_ahead(PageReader *reader, BlockNumber block);
/* Sends the requests that still wait. */
extern void reader_send_requests(PageReader *reader);

/* sequence.c */

/*
 * Returns the strategy for reading all of this number of blocks, which may be NULL. As in
 * PostgreSQL's sequential scans, a large file must not displace other pages.
 */
extern BufferAccessStrategy strategy_for_reading(BlockNumber nblocks);

/* Reads all pages of a table in physical order. */
typedef struct PageSequence
{
	PageReader *reader;
	BlockNumber next; /* the next block to request */
	BlockNumber nblocks;
	BufferAccessStrategy strategy;
	struct ReadStream *stream; /* NULL if the pages are pinned by their hints */
} PageSequence;

/* Starts a sequence. It has to stay at its address, and be ended in the same context. */
extern void page_sequence_begin(PageSequence *sequence, PageReader *reader);
/* Returns the next page, pinned. After the last, ends the sequence and returns InvalidBuffer. */
extern Buffer page_sequence_next(PageSequence *sequence);
/* Ends a sequence before its last page. */
extern void page_sequence_end(PageSequence *sequence);

/* edit_wal.c */

/* Maximum number of pages that one edit can change. */
#define EDIT_MAX_PAGES 4

/*
 * Changes to at most EDIT_MAX_PAGES pages, which are applied together and logged in one WAL record.
 * The caller holds the exclusive lock of each buffer from edit_page() until edit_commit() has
 * returned, and then releases the buffers.
 *
 * GenericXLogFinish() would copy whole pages over the buffers. An edit writes only the bytes that
 * change, in place, because readers hold no lock: they must see each aligned word either old or
 * new. The WAL record has the format that generic WAL's redo function expects.
 */
typedef struct PageEdit
{
	Relation index;
	bool wal;
	int npages;
	struct
	{
		Buffer buffer;
		bool fresh;  /* the page is new: log a full image */
		char *delta; /* fragments: uint16 offset, uint16 length, bytes */
		int ndelta;  /* bytes used in delta */
		int delta_size;
	} pages[EDIT_MAX_PAGES];
} PageEdit;

/* Starts an edit. It is logged unless the reader skips WAL, or the index needs none. */
extern void edit_init(PageEdit *edit, const PageReader *reader);
/* Replaces the reader in a logged edit of a page from page_lock(). */
#define WITHOUT_READER(index) (&(const PageReader){.rel = (index)})
/*
 * Adds a page, whose buffer is locked exclusively. Returns its number for edit_write(). Raises
 * ERRCODE_INDEX_CORRUPTED if the page is already part of the edit.
 */
extern int edit_page(PageEdit *edit, Buffer buffer);
/* Adds an empty page like edit_page(), and initializes it at once as a page of that kind. */
extern int edit_fresh_page(PageEdit *edit, Buffer buffer, PageKind kind);
/*
 * Copies `size` bytes of `data` into the edit. edit_commit() writes them to `target`, an address
 * within the page with the number `page`.
 */
extern void edit_write(PageEdit *edit, int page, void *target, const void *data, Size size);
/* Calls edit_write() for one field of a page, for example edit_set(edit, n, &tail->used, value). */
#define edit_set(edit, page, field, value)                                    \
	do                                                                        \
	{                                                                         \
		__typeof__(*(field)) edit_value = (value);                            \
		edit_write((edit), (page), (field), &edit_value, sizeof(edit_value)); \
	} while (0)
/*
 * Applies the changes in the order in which they were added, marks the pages dirty and writes the
 * WAL record. The edit is empty afterwards and can be used again. Lowering pd_lower fills the bytes
 * after it with zeros.
 */
extern void edit_commit(PageEdit *edit);
/* Frees the memory of an edit. The buffers are the caller's. */
extern void edit_free(PageEdit *edit);
/* Writes `size` bytes to one page in an edit of its own. The caller holds the exclusive lock. */
extern void edit_alone(const PageReader *reader, Buffer buffer, void *target, const void *data,
					   Size size);
/* Calls edit_alone() for one field of a page. */
#define edit_field(reader, buffer, field, value)                                  \
	do                                                                            \
	{                                                                             \
		__typeof__(*(field)) edit_value = (value);                                \
		edit_alone((reader), (buffer), (field), &edit_value, sizeof(edit_value)); \
	} while (0)


/* locks.c */

/*
 * Takes the lock that lets vacuum wait for this insert. The insert holds it from before its search
 * until it has written its last link. Does not wait for vacuum. Returns the lock for
 * locks_end_insert(). The caller holds no page lock.
 */
extern BlockNumber locks_begin_insert(Relation index);
/* Releases the lock. After an error, the end of the transaction releases it instead. */
extern void locks_end_insert(Relation index, BlockNumber lock);
/*
 * Waits until all inserts that are running now have ended. Called by vacuum only, which holds no
 * page lock.
 */
extern void locks_wait_for_inserts(Relation index);

/*
 * The maintenance lock lets one session at a time change an ivfflat tree, a graph's list of
 * centroids, or the segments of an inverted index. The caller holds no page lock when it requests
 * the lock. After an error, the end of the transaction or subtransaction releases it.
 */
extern void locks_acquire_maintenance(Relation index);
/* Takes the maintenance lock only if that needs no waiting, and then returns true. */
extern bool locks_try_maintenance(Relation index);
extern void locks_release_maintenance(Relation index);
/* Returns true if this backend holds the maintenance lock. */
extern bool locks_holds_maintenance(Relation index);

/* These acquire, release and test the exclusive lock of the ivfflat leaf at `block`. */
extern void locks_acquire_leaf(Relation index, BlockNumber block);
extern void locks_release_leaf(Relation index, BlockNumber block);
extern bool locks_holds_leaf(Relation index, BlockNumber block);

/*
 * Returns true if no other session can reorganize the reader's index, because this backend holds
 * the maintenance lock or is building the index.
 */
static inline bool
reader_is_maintainer(const PageReader *reader)
{
	return reader->skip_wal || locks_holds_maintenance(reader->rel);
}

#endif /* HNSWC_STORE_H */
