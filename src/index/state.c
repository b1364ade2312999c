/*
 * state.c: opens indexes, and caches what does not change until an index is rebuilt.
 *
 * Opening an index means reading its meta page and trained parameters, and initializing the
 * quantizers. This takes longer than a query, so each backend caches the result by relation file. A
 * build writes a new random uid to the meta page. Each later use compares it, and so notices when
 * the index was rebuilt in the same file or the file number was reused. States are freed only at
 * the end of a transaction, when no scan uses them.
 *
 * Locks: the share lock of the meta page while the constants are read. The uid, the entry point and
 * the statistics are aligned words and are read with only a pin (during recovery also with the
 * share lock).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "cacheline.h"
#include "index/metapage.h"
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
/* See state_init(). */
static ShapeCheck check_shape;

/* Returns a new quantizer, allocated in the current context. */
static Quantizer *
make_quantizer(const CodeSpec *spec, const void *params)
{
	return quantizer_init(cacheline_alloc(quantizer_size(spec)), spec, params);
}

/* Reads the parameter pages, `size` bytes from `block` on, into state->params. */
static void
read_params(Relation index, IndexState *state, BlockNumber block, uint32 size)
{
	char *to;

	if (size / PAGE_STREAM_SIZE >= RelationGetNumberOfBlocks(index))
		page_corrupted(index, HNSWC_META_BLOCK,
					   "The parameters have %u bytes, but the index has only %u blocks.", size,
					   RelationGetNumberOfBlocks(index));
	state->params = to = cacheline_alloc(size);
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

/* Raises an error unless a field of the meta page is between min and max. */
#define CHECK_META_RANGE(field, min, max) \
	page_check_field(index, HNSWC_META_BLOCK, #field, meta->field, min, max)
#define CHECK_META_EQUAL(field, value) CHECK_META_RANGE(field, value, value)

/* Raises an error unless two fields of the meta page are both zero or both not zero. */
#define CHECK_META_PAIR(a, b) check_pair(index, #a, meta->a, #b, meta->b)

static void
check_pair(Relation index, const char *a_name, uint32 a, const char *b_name, uint32 b)
{
	if ((a == 0) != (b == 0))
		page_corrupted(index, HNSWC_META_BLOCK,
					   "Field \"%s\" is %u and field \"%s\" is %u, but both or neither must be 0.",
					   a_name, a, b_name, b);
}

/*
 * Raises an error if the layout stored on the meta page differs from the one computed from its
 * constants.
 */
static void
check_layout(Relation index, const MetaPage *meta, const IndexShape *shape,
			 const PageLayout *layout)
{
	CHECK_META_RANGE(map_stride, 0, MaxHeapTuplesPerPage);
	CHECK_META_PAIR(nkeys, key_root);
	CHECK_META_PAIR(nlists, lists_block);
	CHECK_META_EQUAL(params_size, shape_params_size(shape));
	CHECK_META_EQUAL(code_size, layout->code_size);
	CHECK_META_EQUAL(vector_size, layout->vector_size);
	CHECK_META_EQUAL(slot_size, layout->slot_size);
	CHECK_META_EQUAL(slot_start, layout->slot_start);
	CHECK_META_EQUAL(slots_per_page, layout->slots_per_page);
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
	CHECK_META_RANGE(metric, 0, METRICS - 1);
	CHECK_META_PAIR(nincluded, included_size);
	CHECK_META_RANGE(included_size, 0, INCLUDED_MAX_SIZE);
	if (code_size(&shape->spec) == 0)
		page_corrupted(index, HNSWC_META_BLOCK,
					   "No quantizer supports type %d with metric %d, %u dimensions and %d bits.",
					   meta->type, meta->metric, meta->dims, meta->bits);
	CHECK_META_RANGE(rerank, 0, RERANK_TABLE);
	CHECK_META_RANGE(layers, 0, 1);
	if (meta->nlists > 0)
		CHECK_META_EQUAL(m, 0);
	else
		CHECK_META_RANGE(m, GRAPH_MIN_M, GRAPH_MAX_M);
	/* the clusters follow the parameters of the codes */
	if (meta->nlists > 0 && meta->params_size > shape_params_size(shape))
		shape->clusters_size = meta->params_size - shape_params_size(shape);
}

/* Checks the clusters, which were read with the parameters, and creates their quantizer. */
static void
read_clusters(Relation index, IndexState *state)
{
	CodeSpec spec = cluster_spec(&state->shape.spec);

	state->clusters = shape_clusters(&state->shape, state->params);
	if (!clusters_are_sound(state->clusters, state->shape.clusters_size, state->shape.nlists,
							code_size(&spec)))
		page_corrupted(index, HNSWC_META_BLOCK + 1,
					   "the clusters of the lists contradict themselves");
	state->cluster_quantizer = make_quantizer(&spec, state->params);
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

IndexState *
state_create(Relation index, const MetaPage *meta)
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
	check_shape(index, &shape);
	shape_layout(&shape, &state->layout);
	check_layout(index, meta, &shape, &state->layout);
	read_params(index, state, meta->params_block, meta->params_size);
	Assert(state->layout.slots_per_page > 0);
	state->quantizer = make_quantizer(&shape.spec, state->params);
	state->lists_block = meta->lists_block;
	state->first_list = meta->first_list;
	if (shape.nlists > 0)
		read_clusters(index, state);
	if (shape.spec.bits != CODE_BITS_EXACT)
	{
		CodeSpec vector_spec = shape_rerank_spec(&shape);

		state->vector_quantizer = make_quantizer(&vector_spec, state->params);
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
state_get(Relation index)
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
		metapage_read(index, &meta);
		state = state_create(index, &meta);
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
state_init(ShapeCheck shape_check)
{
	HASHCTL ctl = {0};

	check_shape = shape_check;
	ctl.keysize = sizeof(RelLocator);
	ctl.entrysize = sizeof(StateEntry);
	states = hash_create("hnsw index states", KEPT_STATES, &ctl, HASH_ELEM | HASH_BLOBS);
	RegisterXactCallback(drop_states, NULL);
}
