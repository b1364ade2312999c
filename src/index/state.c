/*
 * state.c: opens indexes, and caches what does not change until an index is rebuilt.
 *
 * A build writes a new random uid to the meta page, which invalidates the cached
 * states. See "Opening an index" and "Invariants" in the README.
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
static ParamsCheck check_params;

Quantizer *
state_make_quantizer(const CodeSpec *spec, const void *code_params)
{
	return code_quantizer_init(cacheline_alloc(code_quantizer_size(spec)), spec, code_params);
}

void
state_raise_no_quantizer(Relation index, const MetaPage *meta)
{
	page_corrupted(index, HNSWC_META_BLOCK,
				   "No quantizer supports type %d with metric %d, %u dimensions and %d bits.",
				   meta->type, meta->metric, meta->dims, meta->bits);
}

/* Fills in *params from the meta page. Raises an error if its values are impossible. */
static void
meta_params(Relation index, const MetaPage *meta, IndexParams *params)
{
	CodeSpec exact;

	memset(params, 0, sizeof(*params));
	params->kind = kind_of(index);
	params->spec.dims = meta->dims;
	params->spec.metric = meta->metric;
	params->spec.bits = meta->bits;
	params->spec.type = meta->type & ~META_TYPE_ARRAY;
	params->is_array = (meta->type & META_TYPE_ARRAY) != 0;
	params->rerank = meta->rerank;
	params->m = meta->m;
	params->ef_construction = meta->ef_construction;
	params->layers = meta->layers;
	params->nkeys = meta->nkeys;
	params->nincluded = meta->nincluded;
	params->included_size = meta->included_size;
	params->included_types = meta->included_types;
	META_CHECK_EQUAL(kind, params->kind->id);
	META_CHECK_RANGE(metric, 0, METRICS - 1);
	META_CHECK_PAIR(nincluded, included_size);
	META_CHECK_RANGE(included_size, 0, index->rd_indam->amcaninclude ? INCLUDED_MAX_SIZE : 0);
	META_CHECK_RANGE(rerank, 0, RERANK_TABLE);
	META_CHECK_RANGE(untrained, 0, meta->version == VERSION_UNTRAINED);
	exact = params_rerank_spec(params);
	if (!params->kind->stores_terms && code_size(&exact) == 0)
		state_raise_no_quantizer(index, meta);
}

/* Returns a new state for an index with this meta page, in a child of the current context. */
static IndexState *
state_create(Relation index, const MetaPage *meta)
{
	IndexParams params;
	IndexState *state;
	MemoryContext cxt;
	MemoryContext old;

	meta_params(index, meta, &params);
	cxt = AllocSetContextCreate(CurrentMemoryContext, "hnsw index state", ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(cxt);
	state = palloc0(params.kind->state_size);
	state->cxt = cxt;
	state->uid = meta->uid;
	state->version = meta->version;
	state->params = params;
	state->stores_vectorless = params.nkeys > 0 && meta->version >= VERSION_VECTORLESS;
	check_params(index, &params);
	params.kind->open(index, state, meta);
	META_CHECK_EQUAL(vector_size, params_vector_size(&params));
	if (params.spec.bits != CODE_BITS_EXACT)
	{
		CodeSpec vector_spec = params_rerank_spec(&params);

		state->vector_quantizer = state_make_quantizer(&vector_spec, NULL);
	}
	page_cache_init(&state->cache, index, cxt);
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
	state->termination = meta->termination;
	state->replaced = meta->replaced;
	state->inserted = meta->inserted;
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
state_init(ParamsCheck params_check)
{
	HASHCTL ctl = {0};

	check_params = params_check;
	ctl.keysize = sizeof(RelLocator);
	ctl.entrysize = sizeof(StateEntry);
	states = hash_create("hnsw index states", KEPT_STATES, &ctl, HASH_ELEM | HASH_BLOBS);
	RegisterXactCallback(drop_states, NULL);
}
