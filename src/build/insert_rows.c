/*
 * insert_rows.c: inserts heap tuples into the index, in every process of a build.
 *
 * Rows of ivfflat are inserted into their lists on pages, as INSERT does it. Rows of a graph are
 * inserted into the arena. The first process that finds memory used up writes the arena to the
 * file. From then on all processes insert through the page store, as INSERT does.
 *
 * Locks: the arena's flush_lock is held shared while a row is inserted into the arena, and
 * exclusively while the arena is written out.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "build/build.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "seed.h"

/* Number of rows between two progress reports. */
#define REPORT_ROWS 256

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
build_rows_create(Relation heap, Relation index, IndexInfo *info, ArenaShared *shared,
				  dsa_area *area)
{
	BuildRows *rows = palloc0(sizeof(BuildRows));

	rows->heap = heap;
	rows->index = index;
	rows->info = info;
	rows->state = state_get(index);
	rows->type = element_type(index, rows->state->shape.spec.dims);
	rows->shared = shared;
	rows->row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build row", ALLOCSET_DEFAULT_SIZES);
	rows->build_quantizer = build_quantizer(rows->state);
	if (rows->state->shape.nlists > 0)
		rows->lists = ivf_finder_create(rows->state);
	rows->arena = arena_attach(shared, area, index, rows->state);
	arena_store_init(rows->arena, rows->state, rows->build_quantizer);
	rows->insert = graph_insert_create(&rows->arena->store, rows->state->shape.ef_construction);
	rows->probe = graph_probe_create(&rows->arena->store, rows->state->shape.spec.dims);
	rows->vector = cacheline_alloc(rows->state->shape.spec.dims * sizeof(float));
	rows->code = cacheline_alloc(rows->state->layout.code_size);
	if (shared->side_size > 0)
		rows->side_code = cacheline_alloc(shared->side_size);
	if (rows->state->layout.vector_size > 0)
		rows->stored = cacheline_alloc(rows->state->layout.vector_size);
	rows->scratch = cacheline_alloc(scratch_size(rows));
	rows->key_columns = key_columns_open(index, rows->state);
	rows->included_columns = included_columns_open(index, element_column(index));
	return rows;
}

/* Encodes rows->vector in all the forms that the index or the build stores. */
static void
encode_row(BuildRows *rows)
{
	quantizer_encode(rows->state->quantizer, rows->vector, rows->code, rows->scratch);
	if (rows->side_code)
		quantizer_encode(rows->build_quantizer, rows->vector, rows->side_code, rows->scratch);
	if (rows->stored)
		quantizer_encode(rows->state->vector_quantizer, rows->vector, rows->stored, rows->scratch);
}

/* Inserts the current row into the graph. `code` is the code that the graph's store compares. */
static void
insert_element(BuildRows *rows, const void *code, ItemPointer tid, int layer)
{
	NewElement stored = {*tid, rows->code, rows->stored, rows->included};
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
	graph_probe_vector(rows->probe, rows->vector);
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
insert_in_list(BuildRows *rows, ItemPointer tid)
{
	NewElement stored = {*tid, rows->code, rows->stored};

	if (rows->pages == NULL)
		rows->pages = page_store_open(rows->index, rows->state, false);
	ivf_insert(rows->pages, ivf_list_of(rows->lists, rows->vector), &stored);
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
	graph_probe_vector(rows->probe, rows->vector);
	insert_element(rows, rows->code, tid, layer);
}

static void
insert_in_graph(BuildRows *rows, ItemPointer tid)
{
	int layer =
		graph_random_layer(rows->state->shape.m, rows->state->shape.layers, seed_row_fraction(tid));

	if (insert_in_memory(rows, tid, layer))
		return;
	flush_full_arena(rows);
	insert_in_pages(rows, tid, layer);
}

static void
report_row(BuildRows *rows)
{
	uint64 tuples = pg_atomic_add_fetch_u64(&rows->shared->tuples, 1);

	if (rows->report && tuples % REPORT_ROWS == 0)
		progress_rows(tuples);
}

/*
 * Records that a row was not indexed, by clearing `flag` in the meta page. No plan uses the index
 * yet, so none has to be invalidated.
 */
static void
leave_out(Relation index, IndexState *state, uint16 flag)
{
	if (state->flags & flag)
		metapage_set_flag(index, state, flag, false, false);
}

static void
build_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	BuildRows *rows = arg;
	int column = element_column(index);
	MemoryContext old;
	bool indexed;

	CHECK_FOR_INTERRUPTS();
	if (isnull[column])
	{
		leave_out(index, rows->state, META_NO_NULL);
		return;
	}
	old = MemoryContextSwitchTo(rows->row_cxt);
	indexed = element_read(rows->type, rows->state->shape.spec.dims, values[column], rows->vector);
	if (indexed && rows->key_columns != NULL)
		key_columns_probe(rows->key_columns, index, values, isnull, &rows->key);
	if (indexed)
		rows->included = included_columns_write(rows->included_columns, values, isnull);
	MemoryContextSwitchTo(old);
	if (!indexed)
	{
		MemoryContextReset(rows->row_cxt);
		leave_out(index, rows->state, META_NO_ZERO);
		return;
	}
	encode_row(rows);
	if (rows->lists != NULL)
		insert_in_list(rows, tid);
	else
		insert_in_graph(rows, tid);
	MemoryContextReset(rows->row_cxt);
	report_row(rows);
}

double
build_rows_scan(BuildRows *rows, TableScanDesc scan)
{
	/* a serial scan starts at the first block, so that the same table gives the same index */
	return table_index_build_scan(rows->heap, rows->index, rows->info, scan != NULL, rows->report,
								  build_row, rows, scan);
}

void
build_rows_finish(BuildRows *rows)
{
	Assert(!LWLockHeldByMe(&rows->shared->flush_lock));
	progress_phase(PHASE_WRITE);
	if (!rows->shared->flushed)
		arena_flush(rows->arena);
}
