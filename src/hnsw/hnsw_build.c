/*
 * hnsw_build.c: the BuildMethods of hnsw.
 *
 * The codes are trained with a sample, which also gives the clusters by which rows are placed on
 * pages. For an empty table the centroid is zero: codes are valid, but less accurate. Then the
 * steps of hnsw_build.h follow. Each reads the shuffle that the step before it has written.
 */
#include "postgres.h"

#include "hnsw/hnsw.h"
#include "hnsw/hnsw_build.h"
#include "index/build/sample.h"
#include "cacheline.h"
#include "hnsw/hnsw_index.h"
#include "miscadmin.h"
#include "seed.h"
#include "hnsw/vacuum/statistics.h"

/* The sample may take 1 / SAMPLE_MEMORY_DIVISOR of maintenance_work_mem. */
#define SAMPLE_MEMORY_DIVISOR 4
/* Fraction of the estimated number of rows that a build relies on. */
#define SURE_ROWS 0.99
/* Number of sample rows per cluster. */
#define CLUSTER_SAMPLE_ROWS 8
/* Number of element pages per cluster. */
#define CLUSTER_PAGES 16
/* Maximum number of clusters. It limits the sample, and the time to find a row's cluster. */
#define MAX_CLUSTERS 4096
/*
 * Rounds of k-means for placing rows. More rounds hardly move the centroids.
 */
#define PLACE_ROUNDS 3

/* The memory that the processes of a build share. */
typedef struct GraphShared
{
	ShuffleShared shuffles[GRAPH_STEPS - 1]; /* the results of the steps */
	pg_atomic_uint32 nparts;
	Clusters clusters; /* with its arrays */
} GraphShared;

/* Returns the number of clusters for placing rows. */
static uint32
count_clusters(double rows, const PageLayout *layout)
{
	return (uint32) Min(rows / layout->slots_per_page / CLUSTER_PAGES, MAX_CLUSTERS);
}

double
graph_build_memory(const IndexParams *params, double rows)
{
	PageLayout layout;

	params_layout(params, &layout);
	return (double) SAMPLE_MEMORY_DIVISOR * CLUSTER_SAMPLE_ROWS * count_clusters(rows, &layout) *
		   params->spec.dims * sizeof(float);
}

/* Returns the clusters by which rows are placed on pages, allocated in the current context. */
static Clusters *
train_clusters(const BuildSample *sample, const IndexState *state)
{
	MemoryContext old = MemoryContextSwitchTo(sample->cxt);
	Clusters *clusters = clusters_train(
		graph_state(state)->quantizer, &state->params.spec, sample->vectors, sample->n,
		count_clusters(sample_table_rows(sample), &graph_state(state)->layout), PLACE_ROUNDS);

	MemoryContextSwitchTo(old);
	return memcpy(palloc(clusters->size), clusters, clusters->size);
}

static void
make_plan(Relation index, const BuildSample *sample, BuildPlan *plan)
{
	Clusters *clusters = train_clusters(sample, state_get(index));

	plan->rows = SURE_ROWS * sample_table_rows(sample);
	plan->shared_size = offsetof(GraphShared, clusters) + clusters->size;
	plan->own = clusters;
}

static void
graph_prepare(Relation heap, Relation index, IndexInfo *info, IndexParams *params, BuildPlan *plan)
{
	Size row_size = params->spec.dims * sizeof(float);
	double fitting = maintenance_work_mem * 1024.0 / SAMPLE_MEMORY_DIVISOR / row_size;
	BuildSample *sample = sample_begin(heap, index, info, params->spec.dims, row_size,
									   Min(fitting, MAX_CLUSTERS * CLUSTER_SAMPLE_ROWS));
	void *code_params = cacheline_alloc(code_params_size(&params->spec));
	pg_prng_state random = seed_generator(0);
	PageLayout layout;

	params_layout(params, &layout);
	sample_extend(sample, count_clusters(sample_table_rows(sample), &layout) * CLUSTER_SAMPLE_ROWS);
	sample_remove_outliers(sample);
	code_train(&params->spec, pg_prng_uint64(&random), sample->vectors, sample->n, code_params);
	graph_index_create(index, plan != NULL ? MAIN_FORKNUM : INIT_FORKNUM, params, code_params);
	if (plan != NULL)
		make_plan(index, sample, plan);
	MemoryContextDelete(sample->cxt);
}

static void
graph_init_shared(BuildProcess *process, const BuildPlan *plan)
{
	GraphShared *shared = process->shared;
	const Clusters *clusters = plan->own;

	for (int i = 0; i < lengthof(shared->shuffles) && process->seg != NULL; i++)
		shuffle_init_shared(&shared->shuffles[i], process->nprocesses, process->seg);
	pg_atomic_init_u32(&shared->nparts, 0);
	memcpy(&shared->clusters, clusters, clusters->size);
}

static void
graph_begin_rows(BuildProcess *process)
{
	GraphShared *shared = process->shared;
	GraphBuild *build = process->own = palloc0(sizeof(GraphBuild));
	IndexState *state = state_get(process->index);
	Size row_size = offsetof(PartRow, code) + graph_state(state)->layout.code_size;
	Size sizes[] = {row_size, row_size, sizeof(CandidateEdge), sizeof(Chosen)};

	build->state = state;
	build->pages = page_store_open(process->index, state, false);
	build->quantizer = graph_state(state)->quantizer;
	build->part_row_size = row_size;
	build->memory = (Size) maintenance_work_mem * 1024 / process->nprocesses;
	build->nparts = &shared->nparts;
	node_set_init(&build->elements, 0);
	build->rows = graph_rows_create(build, &shared->clusters);
	for (int i = 0; i < lengthof(build->shuffles); i++)
	{
		build->shuffles[i] = shuffle_create(sizes[i], build->memory / 4);
		if (process->seg != NULL)
			shuffle_attach(build->shuffles[i], &shared->shuffles[i], process->seg);
	}
}

static void
graph_add_row(BuildProcess *process, const IndexRow *row)
{
	graph_rows_add(process->own, row, process->sort);
}

static void
graph_step(BuildProcess *process, int step)
{
	static const BuildPhase phases[GRAPH_STEPS] = {PHASE_WRITE, PHASE_WRITE, PHASE_COMPARE,
												   PHASE_SELECT, PHASE_INSERT};
	GraphBuild *build = process->own;
	Shuffle *input = step > STEP_WRITE ? build->shuffles[step - 1] : NULL;
	Shuffle *output = step < STEP_INSERT ? build->shuffles[step] : NULL;
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build step", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);

	if (process->is_leader)
		progress_phase(phases[step]);
	if (input != NULL)
		shuffle_begin_reading(input, process->is_leader ? progress_input : NULL);
	switch ((GraphStep) step)
	{
		case STEP_WRITE:
			if (process->is_leader)
				graph_rows_write(build, process->sort, output);
			break;
		case STEP_SPLIT:
			graph_split_graphs(build, input, output);
			break;
		case STEP_COMPARE:
			graph_compare_parts(build, input, output);
			break;
		case STEP_SELECT:
			graph_select_links(build, input, output);
			break;
		case STEP_INSERT:
			graph_insert_chosen(build, input);
			break;
	}
	if (input != NULL)
		shuffle_free(input);
	if (output != NULL)
		shuffle_end_writing(output);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
}

static void
graph_finish(BuildProcess *process)
{
	progress_phase(PHASE_CONNECT);
	graph_connect(process->own);
}

const BuildMethods graph_build_methods = {
	.prepare = graph_prepare,
	.init_shared = graph_init_shared,
	.begin_rows = graph_begin_rows,
	.add_row = graph_add_row,
	.step = graph_step,
	.nsteps = GRAPH_STEPS,
	.finish = graph_finish,
	.compute_statistics = statistics_compute,
};
