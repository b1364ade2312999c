/*
 * graph_rows.c: inserts rows into the graph, in every process of a build.
 *
 * Rows are inserted into the arena. The first process that finds memory used up writes the arena to
 * the file. From then on all processes insert through the page store, as INSERT does.
 *
 * Locks: the arena's flush_lock is held shared while a row is inserted into the arena, and
 * exclusively while the arena is written out.
 */
#include "postgres.h"

#include "build/graph_build.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "seed.h"

CodeSpec
build_spec(const CodeSpec *stored)
{
	CodeSpec spec = *stored;

	spec.bits = Max(spec.bits, CODE_FINE_BITS);
	return spec;
}

Size
build_side_size(const CodeSpec *stored)
{
	CodeSpec spec = build_spec(stored);

	return spec.bits != stored->bits ? code_size(&spec) : 0;
}

const Quantizer *
build_quantizer(const IndexState *state)
{
	CodeSpec spec = build_spec(&state->shape.spec);

	if (spec.bits == state->shape.spec.bits)
		return state->quantizer;
	return quantizer_init(cacheline_alloc(quantizer_size(&spec)), &spec, state->params);
}

static Size
scratch_size(const BuildRows *rows)
{
	Size size = Max(quantizer_scratch_size(rows->state->quantizer),
					quantizer_scratch_size(rows->build_quantizer));

	if (rows->state->vector_quantizer)
		size = Max(size, quantizer_scratch_size(rows->state->vector_quantizer));
	return size;
}

BuildRows *
build_rows_create(Relation index, ArenaShared *shared, dsa_area *area, bool report)
{
	BuildRows *rows = palloc0(sizeof(BuildRows));

	rows->index = index;
	rows->report = report;
	rows->state = state_get(index);
	rows->shared = shared;
	rows->row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build row", ALLOCSET_DEFAULT_SIZES);
	rows->build_quantizer = build_quantizer(rows->state);
	rows->arena = arena_attach(shared, area, index, rows->state);
	arena_store_init(rows->arena, rows->state, rows->build_quantizer);
	rows->insert = graph_insert_create(&rows->arena->store, rows->state->shape.ef_construction);
	rows->probe = graph_probe_create(&rows->arena->store, rows->state->shape.spec.dims);
	rows->code = cacheline_alloc(rows->state->layout.code_size);
	if (shared->side_size > 0)
		rows->side_code = cacheline_alloc(shared->side_size);
	if (rows->state->layout.vector_size > 0)
		rows->stored = cacheline_alloc(rows->state->layout.vector_size);
	rows->scratch = cacheline_alloc(scratch_size(rows));
	rows->key_columns = key_columns_open(index, rows->state);
	return rows;
}

/* Encodes rows->row->vector in all the forms that the index or the build stores. */
static void
encode_row(BuildRows *rows)
{
	quantizer_encode(rows->state->quantizer, rows->row->vector, rows->code, rows->scratch);
	if (rows->side_code)
		quantizer_encode(rows->build_quantizer, rows->row->vector, rows->side_code, rows->scratch);
	if (rows->stored)
		quantizer_encode(rows->state->vector_quantizer, rows->row->vector, rows->stored,
						 rows->scratch);
}

/* Inserts the current row into the graph. `code` is the code that the graph's store compares. */
static void
insert_element(BuildRows *rows, const void *code, ItemPointer tid, int layer)
{
	NewElement stored = {*tid, rows->code, rows->stored, rows->row->included};
	GraphElement element = {code, rows->stored, &stored, NODE_NONE};

	graph_insert(rows->insert, &rows->probe->query, &element, layer);
}

/*
 * Returns the address of the current row's key, and adds the key if it does not exist. Comparing
 * keys allocates memory, which is freed after the row.
 */
static NodeId
make_key(BuildRows *rows, PageReader *reader)
{
	MemoryContext old = MemoryContextSwitchTo(rows->row_cxt);
	NodeId key = key_make(reader, &rows->key, false);

	MemoryContextSwitchTo(old);
	return key;
}

/* Inserts the current row into the arena. Returns false if the arena is full or was written out. */
static bool
insert_in_memory(BuildRows *rows, ItemPointer tid, int layer)
{
	ArenaShared *shared = rows->shared;
	bool done = false;

	if (shared->flushed)
		return false;
	graph_probe_vector(rows->probe, rows->row->vector);
	LWLockAcquire(&shared->flush_lock, LW_SHARED);
	if (!shared->flushed && rows->key_columns != NULL)
		rows->arena->key = make_key(rows, &rows->arena->reader);
	if (!shared->flushed && arena_reserve(rows->arena, rows->probe->query.by_code))
	{
		insert_element(rows, rows->side_code ? rows->side_code : rows->code, tid, layer);
		arena_release(rows->arena);
		done = true;
	}
	LWLockRelease(&shared->flush_lock);
	return done;
}

/*
 * Reports that the remaining rows do not fit into memory, and which limit was reached. `level` is
 * NOTICE for the client, or LOG_SERVER_ONLY for the server's log, which omits notices by default.
 */
static void
report_full(int level, ArenaShared *shared)
{
	int64 tuples = (int64) pg_atomic_read_u64(&shared->tuples);

	if (shared->shm_full)
		ereport(level,
				(errmsg("hnsw graph no longer fits into /dev/shm after " INT64_FORMAT " tuples",
						tuples),
				 errdetail("Building will take significantly more time."),
				 errhint("Make /dev/shm as large as maintenance_work_mem, or set "
						 "max_parallel_maintenance_workers to 0.")));
	else
		ereport(level,
				(errmsg("hnsw graph no longer fits into maintenance_work_mem after " INT64_FORMAT
						" tuples",
						tuples),
				 errdetail("Building will take significantly more time."),
				 errhint("Increase maintenance_work_mem to speed up builds.")));
}

/*
 * Writes out the arena because memory is used up, unless another process has done so. Takes
 * flush_lock exclusively.
 */
static void
flush_full_arena(BuildRows *rows)
{
	ArenaShared *shared = rows->shared;

	if (shared->flushed)
		return;
	LWLockAcquire(&shared->flush_lock, LW_EXCLUSIVE);
	if (!shared->flushed)
	{
		report_full(NOTICE, shared);
		report_full(LOG_SERVER_ONLY, shared);
		arena_flush(rows->arena);
	}
	Assert(shared->flushed);
	LWLockRelease(&shared->flush_lock);
}

static void
insert_in_pages(BuildRows *rows, ItemPointer tid, int layer)
{
	IndexState *state = rows->state;

	Assert(rows->shared->flushed && !LWLockHeldByMe(&rows->shared->flush_lock));
	if (rows->pages == NULL)
	{
		rows->pages = page_store_open(rows->index, state, false);
		rows->insert = graph_insert_create(&rows->pages->store, state->shape.ef_construction);
		rows->probe = graph_probe_create(&rows->pages->store, state->shape.spec.dims);
		if (rows->report)
			progress_phase(PHASE_INSERT_ON_DISK);
	}
	if (rows->key_columns != NULL)
		rows->pages->key = make_key(rows, &rows->pages->reader);
	graph_probe_vector(rows->probe, rows->row->vector);
	insert_element(rows, rows->code, tid, layer);
}

void
build_rows_insert(BuildRows *rows, const IndexRow *row)
{
	const IndexShape *shape = &rows->state->shape;
	ItemPointerData tid = row->tid;
	int layer = graph_random_layer(shape->m, shape->layers, seed_row_fraction(&tid));

	rows->row = row;
	if (rows->key_columns != NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(rows->row_cxt);

		key_columns_probe(rows->key_columns, rows->index, row->values, row->isnull, &rows->key);
		MemoryContextSwitchTo(old);
	}
	encode_row(rows);
	if (!insert_in_memory(rows, &tid, layer))
	{
		flush_full_arena(rows);
		insert_in_pages(rows, &tid, layer);
	}
	MemoryContextReset(rows->row_cxt);
	pg_atomic_fetch_add_u64(&rows->shared->tuples, 1);
}
