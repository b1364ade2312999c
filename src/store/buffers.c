/*
 * buffers.c: pins and locks pages quickly, and checks them.
 *
 * A search reads hundreds of pages, nearly all of them in shared buffers. Most of ReadBuffer()'s
 * time is spent in the buffer mapping table. So the backend remembers in which buffer it last saw a
 * block, and calls ReadRecentBuffer(), which checks that buffer and pins it. If the buffer holds
 * another block by now, ReadBuffer() is called. Callers that read many pages prefetch buffer
 * descriptors and page contents into the CPU's cache first.
 *
 * ReadRecentBuffer() does not increment the usage count, by which the clock sweep chooses buffers
 * to evict. So buffer_count_use() does that, as for optimistic reads (optimistic.h). With
 * hnswc.optimistic_reads off, ReadBuffer() is called at regular intervals instead.
 *
 * Checks: only this file reads index pages into buffers (test/layers/check-layers has the
 * exceptions). A block number may come from a corrupted page, so it is compared with the size of
 * the file before the block is read. Before a page is locked, its kind is checked, and that this
 * backend has not locked it already. Pages are locked in the order of their kinds, so a corrupted
 * index can cause an error but no deadlock.
 *
 * A pin is enough to read a page, except during recovery: replay may mark a buffer valid before it
 * has copied the page image into it. So during recovery readers take the share lock as well.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/transam.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "store/optimistic.h"
#include "store/store.h"
#include "utils/guc.h"
#include "utils/resowner.h"

/* The setting hnswc.optimistic_reads. */
static bool optimistic_reads = BUFFER_INTERNALS_ARE_TESTED;

/*
 * Maximum number of page locks that a backend holds: those of an edit, and pages that lead to them.
 */
#define MAX_LOCKED (4 * EDIT_MAX_PAGES)

/*
 * Without optimistic reads, one of this number of pins of a page is taken by ReadBuffer(). That
 * adds about 3 % to a search.
 */
#define USES_PER_LOOKUP 32

/* The shared buffers that this backend has locked; see count_locked(). */
static Buffer locked[MAX_LOCKED];
static int nlocked = 0;

void
buffers_init(void)
{
	DefineCustomBoolVariable(
		"hnswc.optimistic_reads", "Allows searches to read pages without pinning them.",
		"Turn this off if the server does not use PostgreSQL's standard buffer manager.",
		&optimistic_reads, BUFFER_INTERNALS_ARE_TESTED, PGC_SUSET, 0, NULL, NULL, NULL);
}

void
page_reader_init(PageReader *reader, Relation index, PageCache *cache)
{
	reader->rel = index;
	reader->cache = cache;
	reader->state = NULL;
	reader->lock = RecoveryInProgress();
	reader->optimistic = optimistic_reads && !RelationUsesLocalBuffers(index);
	reader->skip_wal = false;
	reader->strategy = NULL;
	reader->run_start = reader->run_length = 0;
	reader->nunvalidated = 0;
	reader->first_xid = reader->lock ? U64FromFullTransactionId(ReadNextFullTransactionId()) : 0;
	Assert(cache->nhints > 0 && (cache->nhints & (cache->nhints - 1)) == 0);
}

void
page_reader_init_table(PageReader *reader, Relation table, PageCache *cache, MemoryContext cxt)
{
	reader->rel = NULL;
	if (table->rd_tableam != GetHeapamTableAmRoutine())
		return;
	if (cache->nhints == 0)
		page_cache_init(cache, table, cxt);
	/* ALTER TABLE may have moved the table */
	cache->locator = RELATION_LOCATOR(table);
	page_reader_init(reader, table, cache);
	reader->lock = false;
}

void
page_corrupted(Relation index, BlockNumber block, const char *format, ...)
{
	char detail[CORRUPTION_DETAIL_SIZE];
	va_list args;

	va_start(args, format);
	vsnprintf(detail, sizeof(detail), format, args);
	va_end(args);
	ereport(ERROR,
			(errcode(ERRCODE_INDEX_CORRUPTED),
			 errmsg("index \"%s\" is corrupted at block %u", RelationGetRelationName(index), block),
			 errdetail_internal("%s", detail), errhint("REINDEX the index.")));
}

void
page_field_corrupted(Relation index, BlockNumber block, const char *name, int64 found, int64 min,
					 int64 max)
{
	if (min == max)
		page_corrupted(index, block, "Field \"%s\" is %lld, but must be %lld.", name,
					   (long long) found, (long long) min);
	page_corrupted(index, block, "Field \"%s\" is %lld, but must be between %lld and %lld.", name,
				   (long long) found, (long long) min, (long long) max);
}

/* Returns true if a page of kind `found` is of the expected kind, which may be a PAGE_ANY. */
static inline bool
kind_matches(uint8 found, PageKind kind)
{
	return found == kind || kind == PAGE_ANY ||
		   (kind == PAGE_ANY_NODE && (found == PAGE_ELEMENT || found == PAGE_UPPER));
}

/* Names of the kinds of page in error messages, as in docs/FORMAT.md. */
static const char *const kind_names[] = {
	[PAGE_ELEMENT] = "element",
	[PAGE_UPPER] = "upper",
	[PAGE_DUPLICATE] = "duplicate",
	[PAGE_VECTOR] = "vector",
	[PAGE_KEY] = "key",
	[PAGE_KEY_ROOT] = "key root",
	[PAGE_SEGMENT] = "segment",
	[PAGE_SEGMENT_REST] = "segment continuation",
	[PAGE_PARAMS] = "parameters",
	[PAGE_META] = "meta",
	[PAGE_MAP_LEAF] = "row map",
	[PAGE_MAP_INNER] = "row map directory",
	[PAGE_ONE_BIT] = "1-bit codes",
	[PAGE_PENDING] = "pending",
	[PAGE_IMMUTABLE] = "immutable",
	[PAGE_ANY_NODE] = "element or upper",
	[PAGE_ANY] = "any",
};

const char *
page_kind_name(int kind)
{
	return kind >= 0 && kind < lengthof(kind_names) ? kind_names[kind] : "unknown";
}

void
page_check(Relation index, BlockNumber block, Page page, PageKind kind)
{
	PageHeader header = (PageHeader) page;
	PageTail *tail = page_tail(page);
	int special;

	if (kind == PAGE_ANY)
		return;
	if (PageIsNew(page))
		page_corrupted(index, block, "The page is empty, but must be of kind \"%s\".",
					   kind_names[kind]);
	page_check_field(index, block, "page size", PageGetPageSize(page), BLCKSZ, BLCKSZ);
	page_check_field(index, block, "page_id", tail->page_id, HNSWC_PAGE_ID, HNSWC_PAGE_ID);
	page_check_field(index, block, "kind", tail->kind, 0, PAGE_KINDS - 1);
	special = BLCKSZ - page_tail_size(tail->kind);
	page_check_field(index, block, "pd_special", header->pd_special, special, special);
	page_check_field(index, block, "pd_upper", header->pd_upper, special, special);
	if (!kind_matches(tail->kind, kind))
		page_corrupted(index, block, "The page is of kind \"%s\", but must be of kind \"%s\".",
					   kind_names[tail->kind], kind_names[kind]);
}

PageKind
page_kind(Relation index, BlockNumber block, Page page)
{
	uint8 kind = page_tail(page)->kind;

	/* larger values are arguments of functions and never stored: PAGE_META raises the error */
	page_check(index, block, page, kind < PAGE_KINDS ? kind : PAGE_META);
	return kind;
}

/* Raises an error if a block is beyond the end of a file of `nblocks` blocks. */
static void
check_block(Relation index, BlockNumber block, BlockNumber nblocks)
{
	if (block >= nblocks)
		page_corrupted(index, block, "The index refers to this block, but has only %u blocks.",
					   nblocks);
}

/*
 * Raises an error if a block is beyond the end of the file. Reads the file's size again if the
 * remembered one is too small.
 */
static void
reader_check_block(PageReader *reader, BlockNumber block)
{
	if (block >= reader->cache->nblocks)
	{
		reader->cache->nblocks = RelationGetNumberOfBlocks(reader->rel);
		check_block(reader->rel, block, reader->cache->nblocks);
	}
}

/* Stores the block, buffer and kind of a pinned page as a hint for later reads, if it is shared. */
static void
reader_remember(PageReader *reader, Buffer buffer, uint8 kind)
{
	BlockNumber block = BufferGetBlockNumber(buffer);

	if (!BufferIsLocal(buffer))
		page_cache_remember(reader->cache,
							(BlockHint){.block = block, .buffer = buffer, .kind = kind});
}

/*
 * Pins a block with ReadBuffer(), which increments its usage count, and stores its buffer as a
 * hint. Checks the page, and takes the share lock during recovery.
 */
static pg_noinline Buffer
reader_pin_slowly(PageReader *reader, BlockNumber block, PageKind kind)
{
	ReadTimer timer;
	Buffer buffer;

	reader_check_block(reader, block);
	reader_send_requests(reader);
	timer = read_timer_start();
	buffer = ReadBuffer(reader->rel, block);
	read_timer_stop(timer, reader->cache);
	if (reader->lock)
		LockBuffer(buffer, BUFFER_LOCK_SHARE);
	page_check(reader->rel, block, BufferGetPage(buffer), kind);
	reader_remember(reader, buffer, page_tail(BufferGetPage(buffer))->kind);
	return buffer;
}

/*
 * Pins the buffer of a hint, and locks it during recovery. Returns false if it has another block.
 */
static inline bool
pin_by_hint(PageReader *reader, const BlockHint *hint)
{
	if (!ReadRecentBuffer(reader->cache->locator, MAIN_FORKNUM, hint->block, hint->buffer))
		return false;
	PGSTAT_COUNT_BUFFER_HITS(reader->rel, 1);
	if (reader->lock)
		LockBuffer(hint->buffer, BUFFER_LOCK_SHARE);
	return true;
}

/*
 * Like pin_by_hint(), but counts the use of the buffer. Also returns false if that has to be done
 * by ReadBuffer().
 */
static inline bool
pin_and_count_use(PageReader *reader, BlockHint *hint)
{
	BufferDesc *buffer;

	if (!reader->optimistic)
		return ++hint->uses < USES_PER_LOOKUP && pin_by_hint(reader, hint);
	if (!pin_by_hint(reader, hint))
		return false;
	buffer = GetBufferDescriptor(hint->buffer - 1);
	buffer_count_use(buffer, BUFFER_STATE(buffer));
	return true;
}

Buffer
reader_pin(PageReader *reader, BlockNumber block, PageKind kind)
{
	BlockHint *hint = reader_hint(reader, block);

	Assert(reader->nunvalidated == 0);
	Assert(!reader->lock || InterruptHoldoffCount == 0); /* no other page is locked */
	if (hint->block == block && kind_matches(hint->kind, kind) && pin_and_count_use(reader, hint))
	{
		Assert(block < reader->cache->nblocks);
		Assert(kind_matches(page_tail(BufferGetPage(hint->buffer))->kind, kind));
		return hint->buffer;
	}
	return reader_pin_slowly(reader, block, kind);
}

Buffer
reader_pin_any(PageReader *reader, BlockNumber block, BufferAccessStrategy strategy)
{
	BlockHint *hint = reader_hint(reader, block);
	Buffer buffer;

	if (hint->block == block &&
		(strategy != NULL ? pin_by_hint(reader, hint) : pin_and_count_use(reader, hint)))
		return hint->buffer;
	reader_check_block(reader, block);
	buffer = ReadBufferExtended(reader->rel, MAIN_FORKNUM, block, RBM_NORMAL, strategy);
	if (reader->lock)
		LockBuffer(buffer, BUFFER_LOCK_SHARE);
	reader_remember(reader, buffer, PAGE_ANY);
	return buffer;
}

void
page_load(Relation index, BlockNumber block)
{
	CHECK_FOR_INTERRUPTS();
	ReleaseBuffer(ReadBuffer(index, block));
}

void
reader_unpin(PageReader *reader, Buffer buffer)
{
	Assert(BufferIsValid(buffer));
	if (reader->lock)
		UnlockReleaseBuffer(buffer);
	else
		ReleaseBuffer(buffer);
}

/*
 * Returns the number of entries in locked[]. After an error, PostgreSQL releases the locks without
 * page_unlock(). That is noticed here, because interrupts are held off as long as a page is locked.
 */
static int
count_locked(void)
{
	if (InterruptHoldoffCount == 0)
		nlocked = 0;
	return nlocked;
}

#ifdef USE_ASSERT_CHECKING
bool
page_lock_is_held(void)
{
	return count_locked() > 0;
}

/*
 * Returns a page's place in the order of locks of src/hnsw/node/README, or 0 if it has none. That
 * of the meta page is asserted by reader_lock_page().
 */
static int
lock_rank(Buffer buffer)
{
	static const uint8 ranks[PG_UINT8_MAX + 1] = {
		[PAGE_ELEMENT] = 2,   [PAGE_UPPER] = 2,  [PAGE_KEY] = 2,
		[PAGE_DUPLICATE] = 3, [PAGE_VECTOR] = 4, [PAGE_ONE_BIT] = 5,
	};
	Page page = BufferGetPage(buffer);

	return PageIsNew(page) ? 0 : ranks[page_tail(page)->kind];
}
#endif

void
page_lock_pinned(Relation index, Buffer buffer, int mode)
{
	if (count_locked() == MAX_LOCKED)
		elog(ERROR, "too many pages of index \"%s\" are locked", RelationGetRelationName(index));
	for (int i = 0; i < nlocked; i++)
		if (locked[i] == buffer)
			page_corrupted(index, BufferGetBlockNumber(buffer),
						   "An address leads back to this page, which is already locked.");
	LockBuffer(buffer, mode);
	for (int i = 0; i < nlocked; i++)
		Assert(lock_rank(buffer) == 0 || lock_rank(buffer) >= lock_rank(locked[i]));
	if (!BufferIsLocal(buffer))
		locked[nlocked++] = buffer;
}

void
page_unlock(Buffer buffer)
{
	for (int i = 0; i < nlocked; i++)
		if (locked[i] == buffer)
			locked[i] = locked[--nlocked];
	UnlockReleaseBuffer(buffer);
}

/*
 * Checks the kind of a pinned page and locks it. The kind can be read before the page is locked,
 * because it is written before any other page refers to this one, and never changes. During
 * recovery, replay may still be writing the page, so the kind is checked under the lock.
 */
static void
lock_kind(Relation index, Buffer buffer, PageKind kind, int mode)
{
	bool recovery = RecoveryInProgress();

	if (!recovery)
		page_check(index, BufferGetBlockNumber(buffer), BufferGetPage(buffer), kind);
	page_lock_pinned(index, buffer, mode);
	if (recovery)
		page_check(index, BufferGetBlockNumber(buffer), BufferGetPage(buffer), kind);
}

/* Pins a block with the reader's strategy, checks its kind and locks it. */
static Buffer
read_and_lock(PageReader *reader, BlockNumber block, PageKind kind, int mode)
{
	Buffer buffer;

	reader_check_block(reader, block);
	buffer = ReadBufferExtended(reader->rel, MAIN_FORKNUM, block, RBM_NORMAL, reader->strategy);
	lock_kind(reader->rel, buffer, kind, mode);
	return buffer;
}

Buffer
reader_lock_page(PageReader *reader, BlockNumber block, PageKind kind, int mode)
{
	Assert(mode == BUFFER_LOCK_SHARE || mode == BUFFER_LOCK_EXCLUSIVE);
	Assert(mode == BUFFER_LOCK_SHARE || !reader->lock);
	Assert(kind != PAGE_META || !page_lock_is_held()); /* the meta page is locked first */
	if (reader->strategy == NULL)
	{
		Buffer buffer = reader_pin(reader, block, kind);

		/* during recovery, the pin comes with the share lock */
		if (!reader->lock)
			page_lock_pinned(reader->rel, buffer, mode);
		return buffer;
	}
	return read_and_lock(reader, block, kind, mode);
}

Buffer
reader_lock_any(PageReader *reader, BlockNumber block, int mode)
{
	return read_and_lock(reader, block, PAGE_ANY, mode);
}

Buffer
page_lock(Relation index, BlockNumber block, PageKind kind, int mode)
{
	Buffer buffer;

	Assert(kind != PAGE_META || !page_lock_is_held()); /* the meta page is locked first */
	check_block(index, block, RelationGetNumberOfBlocks(index));
	buffer = ReadBuffer(index, block);
	lock_kind(index, buffer, kind, mode);
	return buffer;
}

/* Releases everything that a resource owner holds, and deletes it. Works after an error, too. */
static void
release_owner(ResourceOwner owner)
{
	ResourceOwnerRelease(owner, RESOURCE_RELEASE_BEFORE_LOCKS, false, false);
	ResourceOwnerRelease(owner, RESOURCE_RELEASE_LOCKS, false, false);
	ResourceOwnerRelease(owner, RESOURCE_RELEASE_AFTER_LOCKS, false, false);
	ResourceOwnerDelete(owner);
}

/*
 * Appends an empty block and returns its pinned buffer. Does not take the extension lock, because
 * the caller prevents concurrent extensions: see src/store/README.
 *
 * If the block cannot be written, from PostgreSQL 16 on its buffer stays marked as being written
 * until its resource owner is released. The next backend that appends a block gets the same buffer
 * and waits for it, uninterruptibly, because it holds a page lock. The leader of a parallel build
 * would release its owner only after its workers have ended, and these may be waiting. So the
 * buffer gets a resource owner of its own, which is released at once after an error.
 */
static Buffer
append_block(Relation index, ForkNumber fork)
{
	ResourceOwner outer = CurrentResourceOwner;
	ResourceOwner own;
	volatile Buffer buffer = InvalidBuffer;

	if (!BUFFER_IO_IS_OWNED)
		return ReadBufferExtended(index, fork, P_NEW, RBM_NORMAL, NULL);
	own = ResourceOwnerCreate(outer, "hnsw append");
	PG_TRY();
	{
		CurrentResourceOwner = own;
		buffer = ReadBufferExtended(index, fork, P_NEW, RBM_NORMAL, NULL);
		/* the caller's resource owner gets a pin of its own */
		CurrentResourceOwner = outer;
		IncrBufferRefCount(buffer);
	}
	PG_FINALLY();
	{
		CurrentResourceOwner = outer;
		release_owner(own);
	}
	PG_END_TRY();
	return buffer;
}

Buffer
page_append(Relation index, ForkNumber fork)
{
	Buffer buffer = append_block(index, fork);

	page_lock_pinned(index, buffer, BUFFER_LOCK_EXCLUSIVE);
	Assert(PageIsNew(BufferGetPage(buffer)));
	return buffer;
}
