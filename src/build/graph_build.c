/*
 * graph_build.c: the BuildMethods of hnsw.
 *
 * The codes are trained with a sample, which also gives the clusters by which rows are placed on
 * pages. For an empty table the centroid is zero: codes are valid, but less accurate. All processes
 * insert into one arena (graph_rows.c). With workers, its memory is a DSA area.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/heaptoast.h"
#include "access/htup_details.h"
#include "build/graph_build.h"
#include "build/sample.h"
#include "cacheline.h"
#include "index/graph_index.h"
#include "miscadmin.h"
#include "quantize/metric.h"
#include "seed.h"
#include "vacuum/statistics.h"

/* The sample may take 1 / SAMPLE_MEMORY_DIVISOR of maintenance_work_mem. */
#define SAMPLE_MEMORY_DIVISOR 4
/* Fraction of the estimated number of rows that a build relies on. */
#define SURE_ROWS 0.99
/* Number of sample rows per cluster. */
#define CLUSTER_SAMPLE_ROWS 8
/*
 * Number of element pages per cluster. Each cluster leaves about half a page unused, which is 1 %
 * with this value.
 */
#define CLUSTER_PAGES 48
/*
 * Maximum number of clusters, so that finding a row's cluster is cheap compared with inserting the
 * row.
 */
#define MAX_CLUSTERS 4096
/*
 * Rounds of k-means for placing rows. More rounds hardly move the centroids and do not fill pages
 * better.
 */
#define PLACE_ROUNDS 3
/* The row map has room for the greatest offset in the sample plus 1 / SPARE_OFFSETS of it. */
#define SPARE_OFFSETS 8
/*
 * Vector pages that are being filled may take 1 / BUFFERS_DIVISOR of shared buffers, because
 * vectors are written row by row.
 */
#define BUFFERS_DIVISOR 4
/* Size of the DSA area's part within the segment, in bytes. The area grows by further segments. */
#define AREA_INITIAL_SIZE (256 * 1024)

/* Returns the estimated size of a vector within its heap tuple, in bytes. */
static Size
vector_width(const BuildSample *sample)
{
	Size size = (Size) sample->dims * sample->type->width;

	if (code_metric(sample->type->metric)->is_binary)
		size = sample->dims / BITS_PER_BYTE;
	if (sample->type->sketch_dims > 0 || size > TOAST_TUPLE_TARGET)
		return TOAST_POINTER_SIZE;
	return size;
}

/*
 * Estimates the greatest number of rows on a page of a table that is still empty. Values of
 * variable length are assumed to be short.
 */
static int
expected_offsets(const BuildSample *sample, Relation heap, Relation index)
{
	TupleDesc columns = RelationGetDescr(heap);
	Oid type = TupleDescAttr(RelationGetDescr(index), element_column(index))->atttypid;
	Size width = MAXALIGN(SizeofHeapTupleHeader);

	for (int i = 0; i < columns->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(columns, i);

		if (column->attisdropped)
			continue;
		if (column->attlen > 0)
			width += column->attlen;
		else
			width += column->atttypid == type ? vector_width(sample) : 1;
	}
	return (BLCKSZ - SizeOfPageHeaderData) / (MAXALIGN(width) + sizeof(ItemIdData));
}

/*
 * Returns the number of entries that the row map has for each block of the table. It is based on
 * the greatest offset in the sample, or on the estimated width of a row if the table is empty.
 */
static int
choose_map_stride(const BuildSample *sample, Relation heap, Relation index)
{
	int limit = sample->max_offset > 0 ? sample->max_offset : expected_offsets(sample, heap, index);

	return Min(limit + Max(limit / SPARE_OFFSETS, 1), MaxHeapTuplesPerPage);
}

/* Returns the number of clusters for placing rows. */
static uint32
count_clusters(const BuildSample *sample, const PageLayout *layout)
{
	double pages = sample_table_rows(sample) / layout->slots_per_page;
	/* rows that do not fit into memory are not placed by cluster */
	double in_memory = (double) maintenance_work_mem * 1024 / BLCKSZ;
	double run = (double) layout->slots_per_page * layout->vector_size / PAGE_STREAM_SIZE + 1;
	double limit = Min(NBuffers / BUFFERS_DIVISOR / run, MAX_CLUSTERS);

	/* a page with one slot has no place for a neighbor */
	if (layout->slots_per_page < 2)
		return 1;
	return (uint32) Min(Min(pages, in_memory) / CLUSTER_PAGES, limit);
}


/* Returns the clusters by which rows are placed on pages, allocated in the current context. */
static Clusters *
train_clusters(const BuildSample *sample, const IndexState *state)
{
	CodeSpec spec = build_spec(&state->shape.spec);
	MemoryContext old = MemoryContextSwitchTo(sample->cxt);
	Clusters *clusters = clusters_train(build_quantizer(state), &spec, sample->vectors, sample->n,
										count_clusters(sample, &state->layout), PLACE_ROUNDS);

	MemoryContextSwitchTo(old);
	return memcpy(palloc(clusters->size), clusters, clusters->size);
}

static void
make_plan(Relation heap, Relation index, const BuildSample *sample, BuildPlan *plan)
{
	IndexState *state = state_get(index);
	ArenaPlan *arena = plan->own = palloc(sizeof(ArenaPlan));

	*arena = (ArenaPlan){
		.memory_limit = (Size) maintenance_work_mem * 1024,
		.max_rows = Max(RelationGetNumberOfBlocks(heap), 1) * (double) MaxHeapTuplesPerPage,
		.rows = SURE_ROWS * sample_table_rows(sample),
		.side_size = build_side_size(&state->shape.spec),
		.clusters = train_clusters(sample, state),
	};
	plan->rows = arena->rows;
	plan->shared_size = AREA_INITIAL_SIZE + arena_shared_size(&state->layout, arena);
}

static void
graph_prepare(Relation heap, Relation index, IndexInfo *info, IndexShape *shape, BuildPlan *plan)
{
	Size row_size = shape->spec.dims * sizeof(float);
	double fitting = maintenance_work_mem * 1024.0 / SAMPLE_MEMORY_DIVISOR / row_size;
	BuildSample *sample = sample_begin(heap, index, info, shape->spec.dims, row_size,
									   Min(fitting, MAX_CLUSTERS * CLUSTER_SAMPLE_ROWS));
	void *params = cacheline_alloc(code_params_size(&shape->spec));
	pg_prng_state random = seed_generator(0);
	PageLayout layout;

	shape_layout(shape, &layout);
	sample_extend(sample, count_clusters(sample, &layout) * CLUSTER_SAMPLE_ROWS);
	sample_remove_outliers(sample);
	code_train(&shape->spec, pg_prng_uint64(&random), sample->vectors, sample->n, params);
	if (shape->map_stride != 0)
		shape->map_stride = choose_map_stride(sample, heap, index);
	graph_index_create(index, plan != NULL ? MAIN_FORKNUM : INIT_FORKNUM, shape, params);
	if (plan != NULL)
		make_plan(heap, index, sample, plan);
	MemoryContextDelete(sample->cxt);
}

/* Returns the arena's shared state. It follows the DSA area in the shared memory. */
static ArenaShared *
shared_arena(const BuildProcess *process)
{
	return (ArenaShared *) ((char *) process->shared + AREA_INITIAL_SIZE);
}

static void
graph_init_shared(BuildProcess *process, const BuildPlan *plan)
{
	ArenaShared *shared = shared_arena(process);
	dsa_area *area = NULL;

	arena_shared_init(shared, &state_get(process->index)->layout, plan->own);
	if (process->seg != NULL)
	{
		area = dsa_create_in_place(process->shared, AREA_INITIAL_SIZE, shared->flush_lock.tranche,
								   process->seg);
		arena_bound_area(shared, area);
	}
	process->own = build_rows_create(process->index, shared, area, true);
}

static void
graph_begin_rows(BuildProcess *process)
{
	if (process->is_leader)
		progress_phase(PHASE_INSERT);
	else
		process->own = build_rows_create(process->index, shared_arena(process),
										 dsa_attach_in_place(process->shared, process->seg), false);
}

static void
graph_add_row(BuildProcess *process, const IndexRow *row)
{
	build_rows_insert(process->own, row);
}

static void
graph_write(BuildProcess *process)
{
	BuildRows *rows = process->own;

	if (!rows->shared->flushed)
		arena_flush(rows->arena);
}

static void
graph_end(BuildProcess *process)
{
	BuildRows *rows = process->own;

	if (rows->arena->area != NULL)
		dsa_detach(rows->arena->area);
}

const BuildMethods graph_build_methods = {
	.prepare = graph_prepare,
	.init_shared = graph_init_shared,
	.begin_rows = graph_begin_rows,
	.add_row = graph_add_row,
	.write = graph_write,
	.compute_statistics = statistics_compute,
	.end = graph_end,
};
