/*
 * metapage.c: creates, reads and changes the meta page and the parameter pages.
 *
 * Locks: the share lock of the meta page to read it, the exclusive lock to change it.
 */
#include "postgres.h"

#include <math.h>

#include "access/xloginsert.h"
#include "cacheline.h"
#include "index/metapage.h"
#include "index/version.h"
#include "miscadmin.h"
#include "seed.h"

/*
 * While an index doubles, about this number of inserts write their count to the meta page. The
 * standard deviation of the estimate is then at most 1 / sqrt(2 * COUNTING_INSERTS), or 2.2 %
 * (Morris, "Counting large numbers of events in small registers", 1978).
 */
#define COUNTING_INSERTS 1024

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

void
metapage_set_statistics(Relation index, const IndexStatistics *statistics)
{
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	MetaPage *meta = page_meta(BufferGetPage(buffer));

	if (meta->tuples != statistics->tuples || meta->replaced != statistics->replaced ||
		statistics->counted_inserts > 0 ||
		memcmp(&meta->termination, &statistics->termination, sizeof(meta->termination)) != 0)
	{
		PageEdit edit;
		int page;

		edit_init(&edit, WITHOUT_READER(index));
		page = edit_page(&edit, buffer);
		edit_set(&edit, page, &meta->tuples, statistics->tuples);
		edit_set(&edit, page, &meta->inserted,
				 meta->inserted - Min(meta->inserted, statistics->counted_inserts));
		edit_set(&edit, page, &meta->replaced, statistics->replaced);
		edit_write(&edit, page, &meta->termination, &statistics->termination,
				   sizeof(meta->termination));
		edit_commit(&edit);
		edit_free(&edit);
	}
	page_unlock(buffer);
}

void
metapage_count_insert(Relation index, const IndexState *state, const ItemPointerData *tid)
{
	/* one of `weight` rows counts for all of them */
	double weight = 1 + floor(state_estimate_rows(state) / COUNTING_INSERTS);
	Buffer buffer;
	MetaPage *meta;

	if (seed_row_fraction(tid) * weight >= 1)
		return;
	buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	meta = page_meta(BufferGetPage(buffer));
	edit_field(WITHOUT_READER(index), buffer, &meta->inserted,
			   (uint32) Min(meta->inserted + weight, PG_UINT32_MAX));
	page_unlock(buffer);
}

void
metapage_set_built(Relation index)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(index);
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);

	edit_field(WITHOUT_READER(index), buffer, &page_meta(BufferGetPage(buffer))->built_blocks,
			   nblocks);
	page_unlock(buffer);
}

void
metapage_set_flag(PageReader *reader, uint16 flag, bool value)
{
	Buffer buffer = reader_lock_page(reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	MetaPage *meta = page_meta(BufferGetPage(buffer));
	uint16 flags = value ? meta->flags | flag : meta->flags & ~flag;

	if (meta->flags != flags)
		edit_field(reader, buffer, &meta->flags, flags);
	page_unlock(buffer);
	reader->state->flags = flags;
}

static uint64
random_uid(void)
{
	uint64 uid;

	if (!pg_strong_random(&uid, sizeof(uid)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR), errmsg("could not generate a random number")));
	return uid;
}

void
metapage_init(MetaPage *meta, const IndexParams *params, Size params_size)
{
	memset(meta, 0, sizeof(*meta));
	meta->magic = HNSWC_MAGIC;
	meta->version = HNSWC_MIN_VERSION;
	meta->uid = random_uid();
	meta->kind = params->kind->id;
	meta->dims = params->spec.dims;
	meta->type = params->spec.type | (params->is_array ? META_TYPE_ARRAY : 0);
	meta->metric = params->spec.metric;
	meta->bits = params->spec.bits;
	meta->rerank = params->rerank;
	meta->vector_size = params_vector_size(params);
	meta->flags = META_NO_NULL | META_NO_ZERO;
	meta->params_size = params_size;
	meta->params_block = HNSWC_META_BLOCK + 1;
	meta->m = params->m;
	meta->ef_construction = params->ef_construction;
	meta->layers = params->layers;
	meta->nkeys = params->nkeys;
	meta->nincluded = params->nincluded;
	meta->included_size = params->included_size;
	meta->included_types = params->included_types;
}

void
metapage_append(Relation index, ForkNumber fork, PageKind kind, const void *data, Size size)
{
	Buffer buffer = page_append(index, fork);
	Page page = BufferGetPage(buffer);

	page_init(page, kind);
	if (size > 0)
	{
		PageHeader header = (PageHeader) page;

		memcpy((char *) page + PAGE_STREAM_START, data, size);
		header->pd_lower = Max(header->pd_lower, PAGE_STREAM_START + size);
	}
	START_CRIT_SECTION();
	MarkBufferDirty(buffer);
	if (fork == INIT_FORKNUM)
		log_newpage_buffer(buffer, true);
	END_CRIT_SECTION();
	page_unlock(buffer);
}

void
metapage_create(Relation index, ForkNumber fork, const MetaPage *meta, const void *code_params)
{
	Assert(RelationGetNumberOfBlocksInFork(index, fork) == 0);
	metapage_append(index, fork, PAGE_META, meta, sizeof(*meta));
	for (Size done = 0; done < meta->params_size; done += PAGE_STREAM_SIZE)
		metapage_append(index, fork, PAGE_PARAMS, (const char *) code_params + done,
						Min(meta->params_size - done, PAGE_STREAM_SIZE));
}

void *
metapage_read_params(Relation index, const MetaPage *meta, Size size)
{
	char *code_params = cacheline_alloc(size);
	BlockNumber block = meta->params_block;

	META_CHECK_EQUAL(params_size, size);
	for (Size done = 0; done < size; done += PAGE_STREAM_SIZE)
	{
		Buffer buffer = page_lock(index, block++, PAGE_PARAMS, BUFFER_LOCK_SHARE);

		memcpy(code_params + done, (char *) BufferGetPage(buffer) + PAGE_STREAM_START,
			   Min(size - done, PAGE_STREAM_SIZE));
		page_unlock(buffer);
	}
	return code_params;
}

void
metapage_check_pair(Relation index, const char *a_name, uint32 a, const char *b_name, uint32 b)
{
	if ((a == 0) != (b == 0))
		page_corrupted(index, HNSWC_META_BLOCK,
					   "Field \"%s\" is %u and field \"%s\" is %u, but both or neither must be 0.",
					   a_name, a, b_name, b);
}
