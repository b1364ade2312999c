/*
 * hnsw_build.c: the BuildMethods of hnsw.
 *
 * A sample gives the centroid of the codes, and the clusters by which rows are placed on
 * pages. Then the steps follow, in which all processes take part. They pass their results on in
 * shuffles.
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
/*
 * Rounds of k-means for placing rows. More rounds hardly move the centroids.
 */
#define PLACE_ROUNDS 3

/* The steps after the table scan. */
typedef enum GraphStep
{
	STEP_END_SCAN,
	STEP_WRITE,
	STEP_ASSIGN,
	STEP_ROUNDS, /* two steps for each round: its parts are filled, and then compared */
	STEP_SELECT = STEP_ROUNDS + 2 * PART_ROUNDS,
	STEP_LINK_BACK,
	STEP_INSERT,
} GraphStep;

/* Number of the shuffles in GraphBuild that are shared. */
#define SHARED_SHUFFLES (5 + PART_ROUNDS)

/* The memory that the processes of a build share. */
typedef struct GraphShared
{
	ShuffleShared shuffles[SHARED_SHUFFLES];
	GraphCounters counters;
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

double
graph_build_files(const IndexParams *params, double rows)
{
	PageLayout layout;
	double edges = graph_expected_edges(params) * sizeof(CandidateEdge);
	double back = params->m * sizeof(BackLink);
	double part_row;
	double parts;
	double before_last_round;

	params_layout(params, &layout);
	part_row = offsetof(PartRow, code) + layout.code_size;
	parts = part_row * FIRST_FANOUT / PART_ROUNDS;
	before_last_round = sizeof(Assignment) + part_row + edges * (PART_ROUNDS - 1) / PART_ROUNDS;
	/* the peak is when all pages are written, in the last round, or when all links are selected */
	return rows * Max(Max(graph_row_size(&layout) + part_row, edges + back),
					  parts + Max(before_last_round, edges));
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

/* Returns a store whose changes are not logged. */
static PageStore *
open_build_store(Relation index)
{
	PageStore *pages = page_store_open(index, state_get(index));

	pages->reader.skip_wal = true;
	return pages;
}

/* Returns true if all vectors of a sample are equal, so that their mean would be a copy of one. */
static bool
has_one_vector(const BuildSample *sample)
{
	return sample->n <= 1 || memcmp(sample->vectors, sample->vectors + sample->dims,
									(Size) (sample->n - 1) * sample->dims * sizeof(float)) == 0;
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
	if (code_has_centroids(&params->spec))
		sample_find_rare_rows(sample);
	sample_extend(sample, count_clusters(sample_table_rows(sample), &layout) * CLUSTER_SAMPLE_ROWS);
	sample_remove_outliers(sample);
	code_train(&params->spec, pg_prng_uint64(&random), sample->vectors,
			   sample_has_few_rows(sample) || has_one_vector(sample) ? 0 : sample->n, code_params);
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
	pg_atomic_init_u32(&shared->counters.ngraphs, 0);
	pg_atomic_init_u64(&shared->counters.assigned, 0);
	memcpy(&shared->clusters, clusters, clusters->size);
}

/* Returns this process's access to the shared shuffle with this number. */
static Shuffle *
open_shuffle(BuildProcess *process, int number, Size record_size, int divisor)
{
	GraphShared *shared = process->shared;
	GraphBuild *build = process->own;

	Assert(number < SHARED_SHUFFLES);
	return shuffle_open(record_size, build->memory / divisor, &shared->shuffles[number],
						process->seg);
}

static void
graph_begin_rows(BuildProcess *process)
{
	GraphShared *shared = process->shared;
	GraphBuild *build = process->own = palloc0(sizeof(GraphBuild));
	IndexState *state = state_get(process->index);
	const PageLayout *layout = &graph_state(state)->layout;
	int nshuffles = 0;

	build->heap = process->heap;
	build->state = state;
	build->pages = open_build_store(process->index);
	build->part_row_size = offsetof(PartRow, code) + layout->code_size;
	build->nprocesses = process->nprocesses;
	build->is_leader = process->is_leader;
	build->memory = (Size) maintenance_work_mem * 1024 / process->nprocesses;
	build->counters = &shared->counters;
	build->rows = graph_rows_create(build, &shared->clusters);
	build->table = open_shuffle(process, nshuffles++, graph_row_size(layout), 4);
	build->graphs = open_shuffle(process, nshuffles++, build->part_row_size, 4);
	build->assigned = shuffle_create(sizeof(Assignment) + build->part_row_size, build->memory / 16);
	for (int round = 0; round < PART_ROUNDS; round++)
		build->parts[round] = open_shuffle(process, nshuffles++, build->part_row_size, 4);
	build->edges = open_shuffle(process, nshuffles++, sizeof(CandidateEdge), 4);
	build->back = open_shuffle(process, nshuffles++, sizeof(BackLink), 16);
	build->chosen = open_shuffle(process, nshuffles++, sizeof(Chosen), 4);
}

static void
graph_add_row(BuildProcess *process, const IndexRow *row)
{
	graph_rows_add(process->own, row);
}

/* Begins to read the input of a phase. The leader reports the phase, and then its progress. */
static void
begin_phase(const BuildProcess *process, BuildPhase phase, Shuffle *input)
{
	if (process->is_leader)
		progress_phase(phase);
	shuffle_begin_reading(input, process->is_leader ? progress_input : NULL);
}

static void
fill_round(GraphBuild *build, int round)
{
	graph_fill_parts(build, round);
	if (round == PART_ROUNDS - 1)
		shuffle_free(build->assigned);
	shuffle_end_writing(build->parts[round]);
}

static void
compare_round(const BuildProcess *process, int round)
{
	GraphBuild *build = process->own;

	begin_phase(process, PHASE_COMPARE, build->parts[round]);
	progress_round(round, PART_ROUNDS);
	graph_compare_parts(build, round);
	shuffle_free(build->parts[round]);
	if (round == PART_ROUNDS - 1)
		shuffle_end_writing(build->edges);
}

static void
graph_step(BuildProcess *process, int step)
{
	GraphBuild *build = process->own;
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build step", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);

	switch (step)
	{
		case STEP_END_SCAN:
			shuffle_end_writing(build->table);
			break;
		case STEP_WRITE:
			begin_phase(process, PHASE_WRITE, build->table);
			graph_rows_write(build);
			shuffle_free(build->table);
			shuffle_end_writing(build->graphs);
			break;
		case STEP_ASSIGN:
			begin_phase(process, PHASE_PARTITION, build->graphs);
			graph_assign_parts(build);
			shuffle_free(build->graphs);
			shuffle_end_writing(build->assigned);
			shuffle_begin_reading(build->assigned, NULL);
			(void) shuffle_next_bucket(build->assigned, NULL);
			break;
		case STEP_SELECT:
			begin_phase(process, PHASE_SELECT, build->edges);
			graph_select_links(build);
			shuffle_free(build->edges);
			shuffle_end_writing(build->back);
			shuffle_end_writing(build->chosen);
			break;
		case STEP_LINK_BACK:
			shuffle_begin_reading(build->back, NULL);
			graph_link_back(build);
			shuffle_free(build->back);
			break;
		case STEP_INSERT:
			begin_phase(process, PHASE_INSERT, build->chosen);
			graph_insert_chosen(build);
			shuffle_free(build->chosen);
			break;
		default:
			if ((step - STEP_ROUNDS) % 2 == 0)
				fill_round(build, (step - STEP_ROUNDS) / 2);
			else
				compare_round(process, (step - STEP_ROUNDS) / 2);
	}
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
	.nsteps = STEP_INSERT + 1,
	.finish = graph_finish,
	.compute_statistics = statistics_compute,
};
