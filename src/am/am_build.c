/*
 * am_build.c: CREATE INDEX and REINDEX: trains the codes, inserts all rows and logs the pages.
 *
 * Pages are logged once, at the end of the build. Until then no other session sees the index, and
 * after a crash its file is removed.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xloginsert.h"
#include "am/am.h"
#include "build/build.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "vacuum/statistics.h"

/*
 * Writes the pages of an index without rows. The codes are trained with a sample of the table's
 * rows, which is returned. If `info` is NULL the sample is empty.
 */
static BuildSample *
create_pages(Relation heap, Relation index, IndexInfo *info, ForkNumber fork, bool wal)
{
	IndexShape shape;
	BuildSample *sample;
	void *params;

	options_shape(index, &shape);
	params = cacheline_alloc(code_params_size(&shape.spec));
	sample = build_sample(info != NULL ? heap : NULL, index, info, &shape);
	build_train(sample, &shape, params);
	if (shape.nlists > 0)
		params = build_lists(sample, &shape, params);
	shape.map_stride = options_of(index)->row_map ? build_map_stride(sample, heap, index) : 0;
	metapage_create(index, fork, &shape, params, wal);
	return sample;
}

/* Returns an upper bound for the number of the table's rows. */
static double
max_rows(Relation heap)
{
	return Max((double) RelationGetNumberOfBlocks(heap) * MaxHeapTuplesPerPage,
			   MaxHeapTuplesPerPage);
}

static void
make_plan(Relation heap, Relation index, const BuildSample *sample, ArenaPlan *plan)
{
	IndexState *state = state_get(index);

	plan->memory_limit = (Size) maintenance_work_mem * 1024;
	plan->max_rows = max_rows(heap);
	plan->by_lists = state->shape.nlists > 0;
	/* rows are compared only with the centroids of the lists, which have codes of their own */
	plan->side_size = plan->by_lists ? 0 : build_side_size(&state->shape.spec);
	build_place(sample, state, plan);
}

static void
build_serial(Relation heap, Relation index, IndexInfo *info, const ArenaPlan *plan,
			 IndexBuildResult *result)
{
	IndexState *state = state_get(index);
	ArenaShared *shared = cacheline_alloc(arena_shared_size(&state->layout, plan));
	BuildRows *rows;

	arena_shared_init(shared, &state->layout, plan);
	rows = build_rows_create(heap, index, info, shared, NULL);
	rows->report = true;
	result->heap_tuples = build_rows_scan(rows, NULL);
	result->index_tuples = pg_atomic_read_u64(&shared->tuples);
	build_rows_finish(rows);
	progress_phase(PHASE_LOG);
	if (RelationNeedsWAL(index))
		log_newpage_range(index, MAIN_FORKNUM, 0, RelationGetNumberOfBlocks(index), true);
}

/* Adds the index's name to errors, including those of workers: ALTER TABLE may build several. */
static void
add_context(void *index)
{
	errcontext("building index \"%s\"", RelationGetRelationName((Relation) index));
}

IndexBuildResult *
hnswbuild(Relation heap, Relation index, IndexInfo *info)
{
	IndexBuildResult *result = palloc0(sizeof(IndexBuildResult));
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	ErrorContextCallback context = {error_context_stack, add_context, index};
	BuildSample *sample;
	ArenaPlan plan;
	IndexStatistics statistics;
	int nworkers;

	if (RelationGetNumberOfBlocks(index) != 0)
		elog(ERROR, "index \"%s\" already contains data", RelationGetRelationName(index));
	error_context_stack = &context;
	progress_phase(PHASE_TRAIN);
	sample = create_pages(heap, index, info, MAIN_FORKNUM, false);
	make_plan(heap, index, sample, &plan);
	build_sample_free(sample);
	progress_expect(plan.rows);
	progress_phase(plan.by_lists ? PHASE_LISTS : PHASE_INSERT);
	nworkers = build_workers(heap, index, info);
	if (nworkers == 0 || !build_parallel(heap, index, info, nworkers, &plan, result, &statistics))
	{
		build_serial(heap, index, info, &plan, result);
		progress_phase(PHASE_MEASURE);
		statistics_compute(index, result->index_tuples, &statistics);
	}
	metapage_set_statistics(index, &statistics);
	metapage_set_built(index);
	progress_end((uint64) result->index_tuples);
	error_context_stack = context.previous;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return result;
}

void
hnswbuildempty(Relation index)
{
	/* CREATE INDEX has locked the table */
	Relation heap = table_open(index->rd_index->indrelid, NoLock);

	build_sample_free(create_pages(heap, index, NULL, INIT_FORKNUM, true));
	table_close(heap, NoLock);
}
