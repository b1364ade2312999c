/*
 * state.c: opens indexes, and caches what does not change until an index is rebuilt.
 *
 * Opening an index means reading its meta page and trained parameters, and initialising the coders.
 * This takes longer than a query, so each backend caches the result by relation file. A build
 * writes a new random uid to the meta page. Each later use compares it, and so notices when the
 * index was rebuilt in the same file or the file number was reused. States are freed only at the
 * end of a transaction, when no scan uses them.
 *
 * Locks: the share lock of the meta page while the constants are read. The uid, the entry point and
 * the statistics are aligned words and are read with only a pin (during recovery also with the
 * share lock). The exclusive lock of the meta page is taken to write.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "access/xloginsert.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "node/node.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

/* Number of states that a backend keeps after the end of a transaction. */
#define KEPT_STATES 32

typedef struct StateEntry
{
	RelLocator locator; /* hash key */
	IndexState *state;
} StateEntry;

static HTAB *states = NULL;
/*
 * States of indexes that were rebuilt in the same file. Cursors of this transaction may still use
 * them.
 */
static IndexState *retired = NULL;
static uint64 use_counter = 0;
/* See index_state_init(). */
static bool (*shape_is_of)(Relation index, const IndexShape *shape);

/* Returns the spec of the vectors by which candidates are re-ranked. */
static CodeSpec
rerank_spec(const IndexShape *shape)
{
	CodeSpec spec = shape->spec;

	spec.bits = shape->rerank == RERANK_HALF ? CODE_BITS_HALF : CODE_BITS_EXACT;
	return spec;
}

void
index_shape_layout(const IndexShape *shape, PageLayout *layout)
{
	CodeSpec vector_spec = rerank_spec(shape);
	uint32 vector_size = 0;

	if (shape->spec.bits != CODE_BITS_EXACT && shape->rerank != RERANK_TABLE)
		vector_size = code_size(&vector_spec);
	if (!page_layout_init(layout, code_size(&shape->spec), vector_size, shape->m, shape->nkeys > 0,
						  shape->included_size))
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("a node with %d dimensions of %d bits and m = %d does not fit a page",
						shape->spec.dims, shape->spec.bits, shape->m),
				 errhint("Use fewer bits or a smaller m.")));
}

/* Returns a new coder, allocated in the current context. */
static Coder *
make_coder(const CodeSpec *spec, const void *params)
{
	return coder_init(palloc_on_line(coder_size(spec)), spec, params);
}

void
index_read_meta(Relation index, MetaPage *meta)
{
	Buffer buffer;
	Page page;

	if (RelationGetNumberOfBlocks(index) == 0)
		page_corrupted(index, HNSWC_META_BLOCK, "the file is empty");
	/* check the version first, because other versions may have other kinds of page */
	index_check_version(index);
	buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_ANY, BUFFER_LOCK_SHARE);
	page = BufferGetPage(buffer);
	memcpy(meta, page_meta(page), sizeof(*meta));
	page_check(index, HNSWC_META_BLOCK, page, PAGE_META);
	page_unlock(buffer);
	if (meta->magic != HNSWC_MAGIC)
		page_corrupted(index, HNSWC_META_BLOCK, "the meta page has a wrong magic number");
}

/* Reads the parameter pages, `size` bytes from `block` on, into state->params. */
static void
read_params(Relation index, IndexState *state, BlockNumber block, uint32 size)
{
	char *to;

	if (size / PAGE_STREAM_SIZE >= RelationGetNumberOfBlocks(index))
		page_corrupted(index, HNSWC_META_BLOCK, "the parameters are larger than the file");
	state->params = to = palloc_on_line(size);
	while (size > 0)
	{
		uint32 part = Min(size, PAGE_STREAM_SIZE);
		Buffer buffer = page_lock(index, block, PAGE_PARAMS, BUFFER_LOCK_SHARE);

		memcpy(to, (char *) BufferGetPage(buffer) + PAGE_STREAM_START, part);
		page_unlock(buffer);
		to += part;
		size -= part;
		block++;
	}
}

/*
 * Raises an error if the layout stored on the meta page differs from the one computed from its
 * constants.
 */
static void
check_layout(Relation index, const MetaPage *meta, const IndexShape *shape,
			 const PageLayout *layout)
{
	if (meta->map_stride > MaxHeapTuplesPerPage || (meta->nkeys > 0) != (meta->key_root > 0) ||
		(meta->nlists > 0) != (meta->lists_block > 0) ||
		meta->params_size != shape_params_size(shape) || meta->code_size != layout->code_size ||
		meta->vector_size != layout->vector_size || meta->slot_size != layout->slot_size ||
		meta->slot_start != layout->slot_start || meta->slots_per_page != layout->slots_per_page)
		page_corrupted(index, HNSWC_META_BLOCK, "the meta page contradicts itself");
}

/* Fills in *shape from the meta page. Raises an error if its values are impossible. */
static void
meta_shape(Relation index, const MetaPage *meta, IndexShape *shape)
{
	memset(shape, 0, sizeof(*shape));
	shape->spec.dims = meta->dims;
	shape->spec.metric = meta->metric;
	shape->spec.bits = meta->bits;
	shape->spec.type = meta->type;
	shape->rerank = meta->rerank;
	shape->m = meta->m;
	shape->ef_construction = meta->ef_construction;
	shape->layers = meta->layers;
	shape->map_stride = meta->map_stride;
	shape->nkeys = meta->nkeys;
	shape->nlists = meta->nlists;
	shape->nincluded = meta->nincluded;
	shape->included_size = meta->included_size;
	shape->included_types = meta->included_types;
	if (meta->metric >= METRICS || (meta->nincluded > 0) != (meta->included_size > 0) ||
		meta->included_size > INCLUDED_MOST_SIZE || code_size(&shape->spec) == 0 ||
		meta->rerank > RERANK_TABLE || meta->layers > 1 ||
		(meta->nlists > 0 ? meta->m != 0 : meta->m < GRAPH_MIN_M || meta->m > GRAPH_MAX_M))
		page_corrupted(index, HNSWC_META_BLOCK, "the meta page contradicts itself");
	/* the clusters follow the parameters of the codes */
	if (meta->nlists > 0 && meta->params_size > shape_params_size(shape))
		shape->clusters_size = meta->params_size - shape_params_size(shape);
}

/* Checks the clusters, which were read with the parameters, and creates their coder. */
static void
read_clusters(Relation index, IndexState *state)
{
	CodeSpec spec = cluster_spec(&state->shape.spec);

	state->clusters = shape_clusters(&state->shape, state->params);
	if (!clusters_are_sound(state->clusters, state->shape.clusters_size, state->shape.nlists,
							code_size(&spec)))
		page_corrupted(index, HNSWC_META_BLOCK + 1,
					   "the clusters of the lists contradict themselves");
	state->cluster_coder = make_coder(&spec, state->params);
}

/*
 * Returns the horizon that decides when freed slots may be reused. That of the table ignores the
 * snapshots of other databases, and what logical replication needs of the catalogs. The table's own
 * kind of horizon is another one in the transaction that creates it, and this result is kept
 * longer: then the horizon is that of all databases.
 */
static GlobalVisState *
find_horizon(Relation index)
{
	Relation heap = RelationIdGetRelation(index->rd_index->indrelid);
	GlobalVisState *horizon = GlobalVisTestFor(RELATION_IS_LOCAL(heap) ? NULL : heap);

	RelationClose(heap);
	return horizon;
}

/* Returns a new state for an index with this meta page, allocated in the current context. */
static IndexState *
create_state(Relation index, const MetaPage *meta)
{
	IndexShape shape;
	IndexState *state;
	MemoryContext cxt;
	MemoryContext old;

	meta_shape(index, meta, &shape);
	cxt = AllocSetContextCreate(CurrentMemoryContext, "hnsw index state", ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(cxt);
	state = palloc0(sizeof(IndexState));
	state->cxt = cxt;
	state->uid = meta->uid;
	state->shape = shape;
	state->key_root = meta->key_root;
	if (!shape_is_of(index, &shape))
		page_corrupted(
			index, HNSWC_META_BLOCK,
			"the meta page is that of an index of another type, operator class or dimensions");
	index_shape_layout(&shape, &state->layout);
	check_layout(index, meta, &shape, &state->layout);
	read_params(index, state, meta->params_block, meta->params_size);
	Assert(state->layout.slots_per_page > 0);
	state->coder = make_coder(&shape.spec, state->params);
	state->lists_block = meta->lists_block;
	state->first_list = meta->first_list;
	if (shape.nlists > 0)
		read_clusters(index, state);
	if (shape.spec.bits != CODE_BITS_EXACT)
	{
		CodeSpec vector_spec = rerank_spec(&shape);

		state->vector_coder = make_coder(&vector_spec, state->params);
	}
	page_cache_init(&state->cache, index, cxt);
	state->horizon = find_horizon(index);
	MemoryContextSwitchTo(old);
	return state;
}

/*
 * Reads the parts of the meta page that change into the state, except the entry point. Returns
 * false if the index was rebuilt since the state was created.
 */
static bool
read_changing(Relation index, IndexState *state)
{
	PageReader reader;
	Buffer buffer;
	MetaPage *meta;
	bool same;

	reader_init(&reader, index, state);
	buffer = reader_pin(&reader, HNSWC_META_BLOCK, PAGE_META);
	meta = page_meta(BufferGetPage(buffer));
	same = meta->uid == state->uid && meta->magic == HNSWC_MAGIC;
	/*
	 * another backend may be changing these, so that some words are old and others new; that is
	 * harmless
	 */
	state->tuples = meta->tuples;
	state->reach = meta->reach;
	state->built_blocks = meta->built_blocks;
	state->flags = meta->flags;
	memcpy(state->map_roots, meta->map_roots, sizeof(state->map_roots));
	reader_unpin(&reader, buffer);
	return same;
}

IndexState *
index_state_get(Relation index)
{
	RelLocator locator = RELATION_LOCATOR(index);
	StateEntry *cached;
	bool found;

	cached = hash_search(states, &locator, HASH_ENTER, &found);
	if (!found)
		cached->state = NULL;
	/* VACUUM may replace the lists of an ivfflat index even while its state is being created */
	while (cached->state == NULL || !read_changing(index, cached->state))
	{
		MetaPage meta;
		IndexState *state;

		if (cached->state != NULL)
		{
			cached->state->next_retired = retired;
			retired = cached->state;
			cached->state = NULL;
		}
		index_read_meta(index, &meta);
		state = create_state(index, &meta);
		/* Keep the complete state. An error before this point frees it. */
		MemoryContextSetParent(state->cxt, CacheMemoryContext);
		/* look it up again, because the hash table may have changed while the index was read */
		cached = hash_search(states, &locator, HASH_ENTER, &found);
		cached->state = state;
	}
	cached->state->last_used = ++use_counter;
	return cached->state;
}

/*
 * Frees retired states and, if there are too many, those that were not used for long. Called at the
 * end of each transaction, when nothing refers to a state.
 */
static void
drop_states(XactEvent event, void *arg)
{
	HASH_SEQ_STATUS seq;
	StateEntry *cached;

	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT && event != XACT_EVENT_PREPARE)
		return;
	while (retired != NULL)
	{
		IndexState *next = retired->next_retired;

		MemoryContextDelete(retired->cxt);
		retired = next;
	}
	if (hash_get_num_entries(states) <= KEPT_STATES)
		return;
	hash_seq_init(&seq, states);
	while ((cached = hash_seq_search(&seq)) != NULL)
		if (cached->state == NULL || cached->state->last_used + KEPT_STATES < use_counter)
		{
			if (cached->state)
				MemoryContextDelete(cached->state->cxt);
			hash_search(states, &cached->locator, HASH_REMOVE, NULL);
		}
}

void
index_state_init(bool (*shape_is_possible)(Relation index, const IndexShape *shape))
{
	HASHCTL ctl = {0};

	shape_is_of = shape_is_possible;
	ctl.keysize = sizeof(RelLocator);
	ctl.entrysize = sizeof(StateEntry);
	states = hash_create("hnsw index states", KEPT_STATES, &ctl, HASH_ELEM | HASH_BLOBS);
	RegisterXactCallback(drop_states, NULL);
}

/*
 * Initialises a page of the given kind: block *block, which is increased and already has this kind,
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

/* Returns a random number that identifies the contents of the meta page. */
static uint64
new_uid(void)
{
	uint64 uid;

	if (!pg_strong_random(&uid, sizeof(uid)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR), errmsg("could not generate a random number")));
	return uid;
}

/* Writes the parameter pages, see new_page(). Returns the first block. */
static BlockNumber
write_params(Relation index, ForkNumber fork, const IndexShape *shape, const void *params,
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

/* Writes pages with the heads of empty lists, see new_page(). Returns the first block. */
static BlockNumber
write_heads(Relation index, ForkNumber fork, const IndexShape *shape, BlockNumber *block, bool wal)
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

/* Returns the number of pages for n items, of which a page has room for `per_page`. */
static uint32
count_pages(uint32 n, uint32 per_page)
{
	return (n + per_page - 1) / per_page;
}

/* Fills in the meta page of a new index without rows. */
static void
fill_meta(MetaPage *meta, const IndexShape *shape, const PageLayout *layout)
{
	BlockNumber next_block =
		HNSWC_META_BLOCK + 1 + count_pages(shape_params_size(shape), PAGE_STREAM_SIZE);

	meta->magic = HNSWC_MAGIC;
	meta->version = HNSWC_VERSION;
	meta->uid = new_uid();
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
index_set_statistics(Relation index, const IndexStatistics *statistics)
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
index_set_built(Relation index)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(index);
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);

	edit_field(index, buffer, &page_meta(BufferGetPage(buffer))->built_blocks, nblocks, true);
	page_unlock(buffer);
}

void
index_set_flag(Relation index, IndexState *state, uint16 flag, bool value, bool wal)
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
index_create_pages(Relation index, ForkNumber fork, const IndexShape *shape, const void *params,
				   bool wal)
{
	PageLayout layout;
	Buffer buffer;
	Page page;
	BlockNumber end = InvalidBlockNumber;

	index_shape_layout(shape, &layout);
	Assert(RelationGetNumberOfBlocksInFork(index, fork) == 0);
	buffer = new_page(index, fork, PAGE_META, &end);
	Assert(BufferGetBlockNumber(buffer) == HNSWC_META_BLOCK);
	page = BufferGetPage(buffer);
	fill_meta(page_meta(page), shape, &layout);
	((PageHeader) page)->pd_lower = PAGE_STREAM_START + sizeof(MetaPage);
	finish_page(buffer, wal);
	(void) write_params(index, fork, shape, params, &end, wal);
	if (shape->nkeys > 0)
		finish_page(new_page(index, fork, PAGE_KEY_ROOT, &end), wal);
	(void) write_heads(index, fork, shape, &end, wal);
}

/* Returns true if a block exists and its page is of that kind. */
static bool
has_kind(Relation index, BlockNumber block, PageKind kind)
{
	Buffer buffer;
	bool same;

	if (block >= RelationGetNumberOfBlocks(index))
		return false;
	buffer = page_lock(index, block, PAGE_ANY, BUFFER_LOCK_SHARE);
	same = page_tail(BufferGetPage(buffer))->kind == kind;
	page_unlock(buffer);
	return same;
}

/*
 * Returns the first page for the heads of new lists if these can use the pages of others, whose
 * parameters start at `block`. Returns InvalidBlockNumber if the others had fewer pages.
 */
static BlockNumber
find_heads(Relation index, const MetaPage *meta, BlockNumber block)
{
	BlockNumber heads = block + count_pages(meta->params_size, PAGE_STREAM_SIZE);

	if (!has_kind(index, heads - 1, PAGE_PARAMS))
		return InvalidBlockNumber;
	while (has_kind(index, heads, PAGE_PARAMS))
		heads++;
	return has_kind(index, heads + count_pages(meta->nlists, LISTS_PER_PAGE) - 1, PAGE_LISTS)
			   ? heads
			   : InvalidBlockNumber;
}

IndexState *
index_add_lists(Relation index, const IndexState *state, const Clusters *clusters, MetaPage *meta)
{
	IndexShape shape = state->shape;
	bool wal = RelationNeedsWAL(index);
	char *params;
	Buffer buffer;
	MetaPage *target;
	BlockNumber block = InvalidBlockNumber;
	BlockNumber heads = InvalidBlockNumber;
	PageEdit edit;
	int page;

	shape.nlists = clusters->nclusters;
	shape.clusters_size = clusters->size;
	params = palloc0(shape_params_size(&shape));
	memcpy(params, state->params, code_params_size(&shape.spec));
	memcpy(shape_clusters(&shape, params), clusters, clusters->size);

	buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	target = page_meta(BufferGetPage(buffer));
	*meta = *target;
	meta->uid = new_uid();
	meta->params_size = shape_params_size(&shape);
	meta->nlists = shape.nlists;
	if (target->former_params != 0 && alloc_may_reuse(state, target->lists_xid))
		heads = find_heads(index, meta, target->former_params);
	if (heads != InvalidBlockNumber)
	{
		block = target->former_params;
		alloc_log_reuse(index, block, target->lists_xid);
	}
	meta->params_block = write_params(index, MAIN_FORKNUM, &shape, params, &block, wal);
	meta->lists_block = write_heads(index, MAIN_FORKNUM, &shape, &heads, wal);
	meta->first_list = target->next_list;
	meta->next_list = meta->first_list + shape.nlists;
	edit_init(&edit, index, true);
	page = edit_page(&edit, buffer);
	edit_set(&edit, page, &target->next_list, meta->next_list);
	/* if VACUUM is interrupted, the next one overwrites these pages */
	edit_set(&edit, page, &target->former_params, meta->params_block);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	pfree(params);
	return create_state(index, meta);
}

void
index_use_lists(Relation index, const MetaPage *meta)
{
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	MetaPage *target = page_meta(BufferGetPage(buffer));
	PageEdit edit;
	int page;

	edit_init(&edit, index, true);
	page = edit_page(&edit, buffer);
	edit_set(&edit, page, &target->former_params, target->params_block);
	edit_set(&edit, page, &target->uid, meta->uid);
	edit_set(&edit, page, &target->params_size, meta->params_size);
	edit_set(&edit, page, &target->params_block, meta->params_block);
	edit_set(&edit, page, &target->nlists, meta->nlists);
	edit_set(&edit, page, &target->lists_block, meta->lists_block);
	edit_set(&edit, page, &target->first_list, meta->first_list);
	edit_set(&edit, page, &target->lists_inserted, 0);
	edit_set(&edit, page, &target->lists_xid,
			 U64FromFullTransactionId(ReadNextFullTransactionId()));
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}
