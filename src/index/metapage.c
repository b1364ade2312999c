/*
 * metapage.c: creates, reads and changes the meta page and the parameter pages.
 *
 * Locks: the share lock of the meta page to read it, the exclusive lock to change it.
 */
#include "postgres.h"

#include "access/xloginsert.h"
#include "index/metapage.h"
#include "index/version.h"
#include "miscadmin.h"

void
metapage_read(Relation index, MetaPage *meta)
{
	Buffer buffer;
	Page page;

	if (RelationGetNumberOfBlocks(index) == 0)
		page_corrupted(index, HNSWC_META_BLOCK, "The file is empty, but must have a meta page.");
	/* check the version first, because other versions may have other kinds of page */
	version_check(index);
	buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_ANY, BUFFER_LOCK_SHARE);
	page = BufferGetPage(buffer);
	memcpy(meta, page_meta(page), sizeof(*meta));
	page_check(index, HNSWC_META_BLOCK, page, PAGE_META);
	page_unlock(buffer);
	if (meta->magic != HNSWC_MAGIC)
		page_corrupted(index, HNSWC_META_BLOCK, "The magic number is 0x%08X, but must be 0x%08X.",
					   meta->magic, HNSWC_MAGIC);
}

/*
 * Initializes a page of the given kind: block *block, which is increased and already has this kind,
 * or a page that is appended if *block is InvalidBlockNumber. Returns its buffer, locked.
 */
static Buffer
new_page(Relation index, ForkNumber fork, PageKind kind, BlockNumber *block)
{
	Buffer buffer = *block == InvalidBlockNumber
						? page_append(index, fork)
						: page_lock(index, (*block)++, kind, BUFFER_LOCK_EXCLUSIVE);

	page_init(BufferGetPage(buffer), kind);
	return buffer;
}

/* Marks a page as dirty, logs it if `wal` is set, and releases its buffer. */
static void
finish_page(Buffer buffer, bool wal)
{
	START_CRIT_SECTION();
	MarkBufferDirty(buffer);
	if (wal)
		log_newpage_buffer(buffer, true);
	END_CRIT_SECTION();
	page_unlock(buffer);
}

uint64
metapage_new_uid(void)
{
	uint64 uid;

	if (!pg_strong_random(&uid, sizeof(uid)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR), errmsg("could not generate a random number")));
	return uid;
}

BlockNumber
metapage_write_params(Relation index, ForkNumber fork, const IndexShape *shape, const void *params,
					  BlockNumber *block, bool wal)
{
	BlockNumber first = InvalidBlockNumber;
	uint32 size = shape_params_size(shape);
	const char *from = params;

	while (size > 0)
	{
		uint32 part = Min(size, PAGE_STREAM_SIZE);
		Buffer buffer = new_page(index, fork, PAGE_PARAMS, block);
		Page page = BufferGetPage(buffer);

		first = Min(first, BufferGetBlockNumber(buffer));
		memcpy((char *) page + PAGE_STREAM_START, from, part);
		((PageHeader) page)->pd_lower = PAGE_STREAM_START + part;
		finish_page(buffer, wal);
		from += part;
		size -= part;
	}
	return first;
}

BlockNumber
metapage_write_heads(Relation index, ForkNumber fork, const IndexShape *shape, BlockNumber *block,
					 bool wal)
{
	BlockNumber first = InvalidBlockNumber;

	for (uint32 list = 0; list < shape->nlists; list += LISTS_PER_PAGE)
	{
		Buffer buffer = new_page(index, fork, PAGE_LISTS, block);

		first = Min(first, BufferGetBlockNumber(buffer));
		finish_page(buffer, wal);
	}
	return first;
}

/* Fills in the meta page of a new index without rows. */
static void
fill_meta(MetaPage *meta, const IndexShape *shape, const PageLayout *layout)
{
	BlockNumber next_block =
		HNSWC_META_BLOCK + 1 + pages_for(shape_params_size(shape), PAGE_STREAM_SIZE);

	meta->magic = HNSWC_MAGIC;
	meta->version = HNSWC_VERSION;
	meta->uid = metapage_new_uid();
	meta->dims = shape->spec.dims;
	meta->m = shape->m;
	meta->ef_construction = shape->ef_construction;
	meta->type = shape->spec.type;
	meta->metric = shape->spec.metric;
	meta->bits = shape->spec.bits;
	meta->rerank = shape->rerank;
	meta->code_size = layout->code_size;
	meta->vector_size = layout->vector_size;
	meta->slot_size = layout->slot_size;
	meta->slot_start = layout->slot_start;
	meta->slots_per_page = layout->slots_per_page;
	meta->flags = META_NO_NULL | META_NO_ZERO;
	meta->params_size = shape_params_size(shape);
	meta->params_block = HNSWC_META_BLOCK + 1;
	meta->entry = NODE_NONE;
	for (int kind = 0; kind < PAGE_NODE_KINDS; kind++)
	{
		meta->fill_page[kind] = InvalidBlockNumber;
		meta->free_head[kind] = InvalidBlockNumber;
		meta->free_tail[kind] = InvalidBlockNumber;
	}
	meta->vector_block = meta->vector_end = 0;
	meta->vector_offset = 0;
	meta->tuples = 0;
	meta->map_stride = shape->map_stride;
	memset(&meta->reach, 0, sizeof(meta->reach));
	meta->built_blocks = 0;
	meta->layers = shape->layers;
	meta->nkeys = shape->nkeys;
	meta->key_root = shape->nkeys > 0 ? next_block : 0;
	meta->nlists = shape->nlists;
	meta->lists_block = shape->nlists > 0 ? next_block : 0;
	meta->nincluded = shape->nincluded;
	meta->included_size = shape->included_size;
	meta->included_types = shape->included_types;
	meta->first_list = 0;
	meta->next_list = shape->nlists;
	meta->former_params = 0;
	meta->lists_inserted = 0;
	meta->lists_xid = 0;
}

void
metapage_set_statistics(Relation index, const IndexStatistics *statistics)
{
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	MetaPage *meta = page_meta(BufferGetPage(buffer));

	if (meta->tuples != statistics->tuples || statistics->inserted > 0 ||
		memcmp(&meta->reach, &statistics->reach, sizeof(meta->reach)) != 0)
	{
		PageEdit edit;
		int page;

		edit_init(&edit, index, true);
		page = edit_page(&edit, buffer);
		edit_set(&edit, page, &meta->tuples, statistics->tuples);
		edit_write(&edit, page, &meta->reach, &statistics->reach, sizeof(meta->reach));
		edit_set(&edit, page, &meta->lists_inserted, meta->lists_inserted + statistics->inserted);
		edit_commit(&edit);
		edit_free(&edit);
	}
	page_unlock(buffer);
}

void
metapage_set_built(Relation index)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(index);
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);

	edit_field(index, buffer, &page_meta(BufferGetPage(buffer))->built_blocks, nblocks, true);
	page_unlock(buffer);
}

void
metapage_set_flag(Relation index, IndexState *state, uint16 flag, bool value, bool wal)
{
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	MetaPage *meta = page_meta(BufferGetPage(buffer));
	uint16 flags = value ? meta->flags | flag : meta->flags & ~flag;

	if (meta->flags != flags)
		edit_field(index, buffer, &meta->flags, flags, wal);
	page_unlock(buffer);
	state->flags = flags;
}

void
metapage_create(Relation index, ForkNumber fork, const IndexShape *shape, const void *params,
				bool wal)
{
	PageLayout layout;
	Buffer buffer;
	Page page;
	BlockNumber end = InvalidBlockNumber;

	shape_layout(shape, &layout);
	Assert(RelationGetNumberOfBlocksInFork(index, fork) == 0);
	buffer = new_page(index, fork, PAGE_META, &end);
	Assert(BufferGetBlockNumber(buffer) == HNSWC_META_BLOCK);
	page = BufferGetPage(buffer);
	fill_meta(page_meta(page), shape, &layout);
	((PageHeader) page)->pd_lower = PAGE_STREAM_START + sizeof(MetaPage);
	finish_page(buffer, wal);
	(void) metapage_write_params(index, fork, shape, params, &end, wal);
	if (shape->nkeys > 0)
		finish_page(new_page(index, fork, PAGE_KEY_ROOT, &end), wal);
	(void) metapage_write_heads(index, fork, shape, &end, wal);
}
