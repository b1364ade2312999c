/*
 * optimistic_reads.c: runs the checks of store/optimistic.h on a private buffer descriptor. It gets
 * the states that a real one has only for a moment.
 */
#include "postgres.h"

#include "fmgr.h"
#include "storage/buf_internals.h"

static BufferDesc descriptor;

#undef GetBufferDescriptor
#define GetBufferDescriptor(id) (&descriptor)
#define reader_pin pretend_to_pin
#include "store/optimistic.h"

PG_MODULE_MAGIC;

#define BLOCK 2
#define EXPECT(condition) \
	if (!(condition))     \
	elog(WARNING, "not true: %s", #condition)

static BlockHint hint = {.block = BLOCK, .buffer = 1, .kind = PAGE_ELEMENT};
static PageCache cache = {.hints = &hint, .nhints = 1};
static PageReader reader = {.cache = &cache, .optimistic = true};

Buffer
pretend_to_pin(PageReader *unused, BlockNumber block, PageKind kind)
{
	return hint.buffer;
}

static void
set_buffer(BlockNumber block, BufferState state)
{
	INIT_BUFFER_TAG(descriptor.tag, cache.locator, block);
	descriptor.state.value = state;
}

static bool
begins(BlockNumber block, BufferState state)
{
	set_buffer(block, state);
	return read_begin(&reader, BLOCK, PAGE_ELEMENT) != NULL;
}

static bool
confirms(BlockNumber block, BufferState state, const char *copy)
{
	PageView view = {.block = BLOCK};

	set_buffer(block, state);
	return view_confirms(&reader, &view, copy, "same", 4);
}

PG_FUNCTION_INFO_V1(test_optimistic_reads);
Datum
test_optimistic_reads(PG_FUNCTION_ARGS)
{
	EXPECT(begins(BLOCK, BM_VALID + BUF_REFCOUNT_ONE));
	EXPECT(!begins(BLOCK + 1, BM_VALID));
	EXPECT(!begins(BLOCK, 0));
	EXPECT(!begins(BLOCK, BM_VALID | BM_LOCKED));
	EXPECT(confirms(BLOCK, BM_VALID, "same"));
	EXPECT(!confirms(BLOCK + 1, BM_VALID, "same"));
	EXPECT(!confirms(BLOCK, BM_VALID, "torn"));

	/* during recovery, a pin may be that of replay */
	reader.lock = true;
	EXPECT(begins(BLOCK, BM_VALID));
	EXPECT(!begins(BLOCK, BM_VALID + BUF_REFCOUNT_ONE));
	EXPECT(!confirms(BLOCK, BM_VALID + BUF_REFCOUNT_ONE, "same"));
	PG_RETURN_VOID();
}
