/*
 * am_insert.c: adds one row to an index.
 *
 * This file encodes the vector. graph_insert() searches for its neighbors and links it. In an
 * ivfflat index the row is added to the nearest list.
 *
 * Locks: the insert lock, shared, from before the search until the last link is written. VACUUM
 * waits for it, so that no insert links to an element that is being removed. In an ivfflat index,
 * the lock of the lists.
 */
#include "postgres.h"

#include "am/am.h"
#include "cacheline.h"
#include "column/element.h"
#include "column/included_columns.h"
#include "column/key_columns.h"
#include "miscadmin.h"
#include "seed.h"
#include "storage/sinval.h"
#include "storage/standby.h"
#include "utils/inval.h"

static void *
encode(const Quantizer *quantizer, Size size, const float *vector)
{
	void *code = cacheline_alloc(size);

	quantizer_encode(quantizer, vector, code, cacheline_alloc(quantizer_scratch_size(quantizer)));
	return code;
}

/* Adds a row to its list. */
static void
insert_in_list(Relation index, const float *vector, ItemPointer heap_tid)
{
	NewElement element = {*heap_tid};
	IndexState *state;
	PageStore *pages;

	locks_acquire_lists(index, ShareLock);
	/* VACUUM may have replaced the lists before the lock was granted */
	state = state_get(index);
	Assert(state->shape.nlists > 0);
	pages = page_store_open(index, state, true);
	element.code = encode(state->quantizer, state->layout.code_size, vector);
	if (state->layout.vector_size > 0)
		element.vector = encode(state->vector_quantizer, state->layout.vector_size, vector);
	if (state->list_finder == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(state->cxt);

		state->list_finder = ivf_finder_create(state);
		MemoryContextSwitchTo(old);
	}
	ivf_insert(pages, ivf_list_of(state->list_finder, vector), &element);
	locks_release_lists(index, ShareLock);
}

static void
insert_row(Relation index, IndexState *state, const float *vector, NewElement *stored,
		   const KeyProbe *key)
{
	PageStore *pages = page_store_open(index, state, true);
	GraphInsert *insert = graph_insert_create(&pages->store, state->shape.ef_construction);
	GraphProbe *probe = graph_probe_create(&pages->store, state->shape.spec.dims);
	GraphElement element = {.stored = stored, .base = NODE_NONE};
	BlockNumber lock;

	Assert(state->shape.nlists == 0 && ItemPointerIsValid(&stored->heap_tid));
	element.code = stored->code = encode(state->quantizer, state->layout.code_size, vector);
	if (state->layout.vector_size > 0)
		element.vector = stored->vector =
			encode(state->vector_quantizer, state->layout.vector_size, vector);
	graph_probe_vector(probe, vector);
	lock = locks_begin_insert(index);
	if (state->shape.nkeys > 0)
		pages->key = key_make(&pages->reader, key, true);
	graph_insert(insert, &probe->query, &element,
				 graph_random_layer(state->shape.m, state->shape.layers,
									seed_row_fraction(&stored->heap_tid)));
	locks_end_insert(index, lock);
}

/*
 * Invalidates the plans that read a table, in all sessions, here and on standbys. That happens at
 * once and not at the end of the transaction, because the transaction may be aborted.
 */
static void
invalidate_plans(Relation heap)
{
	SharedInvalidationMessage message = {0};

	/* this session's own plans, before its next command */
	CacheInvalidateRelcache(heap);
	message.rc.id = SHAREDINVALRELCACHE_ID;
	message.rc.dbId = MyDatabaseId;
	message.rc.relId = RelationGetRelid(heap);
	if (XLogStandbyInfoActive() && RelationNeedsWAL(heap))
		LogStandbyInvalidations(1, &message, false);
	SendSharedInvalidMessages(&message, 1);
}

/*
 * Records that a row of the table is not in the index, because it is null or has no direction.
 *
 * Plans may rely on the index having all rows, if the flag on the meta page says so. No such plan
 * may be used after the row is visible. So the flag is cleared first, which is logged, and then the
 * plans made before are invalidated. The row becomes visible at the end of its transaction, which
 * is later than both, also in the WAL and so on standbys.
 *
 * Each backend sends one invalidation for an index, when it leaves out its first row, even if the
 * flag is cleared already: the backend that cleared it may not have sent its message yet, or may
 * have failed before it could. After one message no older plan is left, so one is enough. It does
 * not matter whether the transaction commits.
 *
 * A statement that got its plan before the message may take its snapshot after the row's
 * transaction has ended. Its scan then sees the cleared flag, and reads the table instead: see
 * query/left_out.h.
 */
static void
leave_out(Relation index, IndexState *state, Relation heap, uint16 flag)
{
	if (state->broadcast & flag)
		return;
	metapage_set_flag(index, state, flag, false, true);
	Assert(!(state->flags & flag));
	invalidate_plans(heap);
	state->broadcast |= flag;
}

bool
hnswinsert(Relation index, Datum *values, bool *isnull, ItemPointer heap_tid, Relation heap,
		   IndexUniqueCheck checkUnique, bool indexUnchanged, IndexInfo *indexInfo)
{
	MemoryContext cxt;
	MemoryContext old;
	IndexState *state;
	int column = element_column(index);
	float *vector;

	if (version_abandon_if_old(index))
		return false;
	state = state_get(index);
	if (isnull[column])
	{
		leave_out(index, state, heap, META_NO_NULL);
		return false;
	}
	cxt = AllocSetContextCreate(CurrentMemoryContext, "hnsw insert", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(cxt);
	vector = cacheline_alloc(state->shape.spec.dims * sizeof(float));
	if (element_read(element_type(index, state->shape.spec.dims), state->shape.spec.dims,
					 values[column], vector))
	{
		KeyProbe key = {0};
		NewElement stored = {*heap_tid};

		if (state->shape.nkeys > 0)
			key_columns_probe(key_columns_open(index, state), index, values, isnull, &key);
		if (state->shape.nincluded > 0)
		{
			IncludedColumns *included = included_columns_open(index, column);

			/* ALTER TABLE keeps the index's file, and may later restore the column's type */
			if (included->types != state->shape.included_types &&
				!(state->flags & META_MIXED_HASHES))
				metapage_set_flag(index, state, META_MIXED_HASHES, true, true);
			stored.included = included_columns_write(included, values, isnull);
		}
		if (state->shape.nlists > 0)
			insert_in_list(index, vector, heap_tid);
		else
			insert_row(index, state, vector, &stored, &key);
	}
	else
		leave_out(index, state, heap, META_NO_ZERO);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return false;
}
