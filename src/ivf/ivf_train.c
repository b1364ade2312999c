/*
 * ivf_train.c: finds the centroids of the leaves, in all processes of a build.
 *
 * The processes read the whole table, and shuffle a random part of its vectors by cell. Random
 * blocks would be slower to read, and their rows may be similar. Then each cell is divided by
 * k-means. The leader numbers the centroids cell by cell, and writes them to a file and to the
 * temporary tree. A worker that starts late only waits for that.
 *
 * Of a process's memory, half is for the shuffle and half for a cell. The cache of centroids later
 * takes a quarter.
 */
#include "postgres.h"

#include <math.h>

#include "access/tableam.h"
#include "catalog/index.h"
#include "common/hashfn.h"
#include "index/build/temp_file.h"
#include "ivf/ivf_build.h"
#include "ivf/ivf_partition.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

/* Maximum number of adjacent blocks that a process takes at a time. */
#define MAX_RANGE_BLOCKS 4096
/* Number of such ranges for each process in a small table, so that all end at the same time. */
#define MIN_RANGES 32

#define CENTROIDS_FILE "centroids"

typedef enum TrainingPhase
{
	TRAINING_SAMPLE,
	TRAINING_CLUSTER,
	TRAINING_PUBLISH,
	TRAINING_DONE,
} TrainingPhase;

struct IvfCentroids
{
	size_t dims;
	TempFile *file;  /* the centroids from number 1 on; NULL if there are none */
	uint32 nslots;   /* of a cache, in which a centroid has the slot number % nslots */
	uint32 *numbers; /* by slot; at first, all slots have IVF_ORIGIN */
	float *vectors;
};

/* The state of a process. */
typedef struct Trainer
{
	IvfTraining *shared;
	const BuildProcess *process;
	IvfStore *store;
	IvfSearch *search;
	IndexRow *row;
	MemoryContext row_cxt;
	Quantizer *exact; /* for the vectors in `sample` */
	Size code_size;
	void *code;
	void *scratch;
	float *vector;
	Shuffle *sample;
	Shuffle *found;
} Trainer;

void
ivf_training_init(IvfTraining *training, const BuildProcess *process, const IvfCells *cells)
{
	training->cells = *cells;
	BarrierInit(&training->barrier, 0);
	/* workers have to wait for the leader */
	(void) BarrierAttach(&training->barrier);
	pg_atomic_init_u64(&training->next_block, 0);
	if (process->seg == NULL)
		return;
	shuffle_init_shared(&training->sample, process->nprocesses, process->seg);
	shuffle_init_shared(&training->found, process->nprocesses, process->seg);
	SharedFileSetInit(&training->files, process->seg);
}

/* Returns true if the vector at a position of a row belongs to the sample. */
static bool
is_sampled(const Trainer *trainer, ItemPointer tid, int position)
{
	uint32 hash = murmurhash32(murmurhash32(ItemPointerGetBlockNumber(tid)) +
							   ((uint32) position << 16) + ItemPointerGetOffsetNumber(tid));

	return hash < trainer->shared->cells.fraction * 0x1p32;
}

/* Adds a vector to the sample of its cell. */
static void
add_vector(Trainer *trainer, const float *vector)
{
	uint32 cell;

	ivf_transform(trainer->store->ivf, vector, trainer->vector);
	cell = ivf_tree_nearest(trainer->search, trainer->shared->cells.ncells, trainer->vector);
	code_encode(trainer->exact, vector, trainer->code, trainer->scratch);
	memcpy(shuffle_add(trainer->sample, cell), trainer->code, trainer->code_size);
}

/* The callback of the table scan. Other rows than those of the sample are not detoasted. */
static void
sample_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	Trainer *trainer = arg;
	IndexRow *row = trainer->row;
	MemoryContext old;
	uint16 left_out;

	CHECK_FOR_INTERRUPTS();
	if (!row->type->is_array && !is_sampled(trainer, tid, 0))
		return;
	old = MemoryContextSwitchTo(trainer->row_cxt);
	left_out = row_values_read(row, tid, values, isnull);
	MemoryContextSwitchTo(old);
	for (int i = 0; left_out == 0 && i < row->vectors.n; i++)
		if (is_sampled(trainer, tid, i))
			add_vector(trainer, element_get(&row->vectors, i));
	MemoryContextReset(trainer->row_cxt);
}

/* Reports the progress. `done` goes from 0 to 1 for reading the table, and to 2 for the cells. */
static void
report_progress(const Trainer *trainer, double done)
{
	uint64 size = (uint64) trainer->shared->cells.nblocks * BLCKSZ;

	if (trainer->process->is_leader)
		progress_input((uint64) (done / 2 * (double) size), size);
}

/* Reads ranges of the table's blocks until all are taken, and adds to the sample. */
static void
sample_table(Trainer *trainer)
{
	const BuildProcess *process = trainer->process;
	BlockNumber nblocks = trainer->shared->cells.nblocks;
	BlockNumber step = Min(nblocks / (MIN_RANGES * process->nprocesses) + 1, MAX_RANGE_BLOCKS);
	IndexInfo *info = BuildIndexInfo(process->index);
	uint64 first;

	info->ii_Concurrent = trainer->shared->cells.is_concurrent;
	while ((first = pg_atomic_fetch_add_u64(&trainer->shared->next_block, step)) < nblocks)
	{
		report_progress(trainer, (double) first / nblocks);
		/* as in sample.c, rows that are not visible to all are used, too */
		table_index_build_range_scan(process->heap, process->index, info, false,
									 !info->ii_Concurrent, false, (BlockNumber) first,
									 (BlockNumber) Min(step, nblocks - first), sample_row, trainer,
									 NULL);
	}
	shuffle_end_writing(trainer->sample);
}

/*
 * Finds the centroids for the cell that has just been taken, which has `count` vectors in the
 * sample. If these do not fit into memory, it uses a part of them.
 */
static void
cluster_cell(Trainer *trainer, uint32 cell, uint64 count)
{
	const IvfIndex *ivf = trainer->store->ivf;
	const IvfCells *cells = &trainer->shared->cells;
	uint32 n = (uint32) Min(
		count, ivf_entries_fitting(ivf, ivf_process_memory(trainer->process->nprocesses, 0.5)));
	MemoryContext old = MemoryContextSwitchTo(trainer->row_cxt);
	float *vectors = palloc_extended(n * ivf->dims * sizeof(float), MCXT_ALLOC_HUGE);
	IvfPartition partition;

	for (uint64 i = 0, taken = 0; shuffle_read(trainer->sample, trainer->code, 1) > 0; i++)
		if (taken * count <= i * n && taken < n)
		{
			float *vector = vectors + taken++ * ivf->dims;

			code_decode(trainer->exact, trainer->code, vector, trainer->scratch);
			ivf_transform(ivf, vector, vector);
		}
	partition = ivf_find_centroids(trainer->store, vectors, n, (double) count / cells->fraction,
								   cells->length_limit);
	MemoryContextSwitchTo(old);
	for (uint32 c = 0; c < partition.k; c++)
		memcpy(shuffle_add(trainer->found, cell), partition.centroids + c * ivf->dims,
			   ivf->dims * sizeof(float));
	MemoryContextReset(trainer->row_cxt);
}

/* Takes cells until none is left, and finds their centroids. */
static void
cluster_cells(Trainer *trainer)
{
	uint32 cell;
	uint64 count;

	shuffle_begin_reading(trainer->sample, NULL);
	while ((count = shuffle_next_bucket(trainer->sample, &cell)) > 0)
	{
		report_progress(trainer, 1 + (cell - 1.0) / trainer->shared->cells.ncells);
		cluster_cell(trainer, cell, count);
	}
	shuffle_free(trainer->sample);
	shuffle_end_writing(trainer->found);
}

/*
 * Frees the tree of the cells, and writes the centroids to a new temporary tree and a new file.
 * Returns the file, or NULL if there are no centroids. Only the leader calls it.
 */
static TempFile *
publish_centroids(Trainer *trainer, MemoryContext file_cxt)
{
	IvfTraining *shared = trainer->shared;
	TreeWriter tree = ivf_tree_begin(trainer->store);
	TempFile *file = NULL;

	ivf_free_pending(trainer->store);
	shared->ncentroids = 0;
	shuffle_begin_reading(trainer->found, NULL);
	while (shuffle_next_bucket(trainer->found, NULL) > 0)
		while (shuffle_read(trainer->found, trainer->vector, 1) > 0)
		{
			if (file == NULL)
			{
				MemoryContext old = MemoryContextSwitchTo(file_cxt);

				file = temp_file_create(trainer->process->seg != NULL ? &shared->files.fs : NULL,
										CENTROIDS_FILE);
				MemoryContextSwitchTo(old);
			}
			temp_file_write(file, trainer->vector, trainer->store->ivf->dims * sizeof(float));
			ivf_tree_add_number(&tree, ++shared->ncentroids, trainer->vector);
		}
	ivf_tree_end_temporary(&tree);
	if (file != NULL)
		temp_file_end_writing(file);
	return file;
}

static void
wait_for_others(IvfTraining *training)
{
	(void) BarrierArriveAndWait(&training->barrier, WAIT_EVENT_PARALLEL_CREATE_INDEX_SCAN);
}

/* Does a process's part of all phases. Returns the file of the centroids to the leader. */
static TempFile *
take_part(IvfTraining *training, const BuildProcess *process, IvfStore *store)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat training", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	Size vector_size = store->ivf->dims * sizeof(float);
	CodeSpec spec = ivf_sample_spec(store->ivf);
	Trainer trainer = {training, process, store, ivf_search_create(store)};
	TempFile *file = NULL;

	trainer.row = row_values_create(process->index, store->ivf->params);
	trainer.row_cxt = AllocSetContextCreate(cxt, "ivfflat training row", ALLOCSET_DEFAULT_SIZES);
	trainer.exact = state_make_quantizer(&spec, NULL);
	trainer.code_size = code_size(&spec);
	trainer.code = palloc0(trainer.code_size);
	trainer.scratch = palloc(code_scratch_size(trainer.exact));
	trainer.vector = palloc(vector_size);
	trainer.sample = ivf_join_shuffle(process, &training->sample, trainer.code_size, 0.5);
	trainer.found = ivf_join_shuffle(process, &training->found, vector_size, 1.0 / 16);

	sample_table(&trainer);
	wait_for_others(training);
	cluster_cells(&trainer);
	wait_for_others(training);
	if (process->is_leader)
		file = publish_centroids(&trainer, old);
	shuffle_free(trainer.found);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return file;
}

IvfCentroids *
ivf_train(IvfTraining *training, const BuildProcess *process, IvfStore *store)
{
	IvfCentroids *centroids = palloc0(sizeof(IvfCentroids));
	Size size = store->ivf->dims * sizeof(float);

	if (process->is_leader || BarrierAttach(&training->barrier) == TRAINING_SAMPLE)
		centroids->file = take_part(training, process, store);
	while (BarrierPhase(&training->barrier) < TRAINING_DONE)
		wait_for_others(training);
	if (!process->is_leader && training->ncentroids > 0)
	{
		SharedFileSetAttach(&training->files, process->seg);
		centroids->file = temp_file_open(&training->files.fs, CENTROIDS_FILE);
		if (centroids->file == NULL)
			ereport(ERROR, (errcode_for_file_access(),
							errmsg("could not open temporary file \"%s\": %m", CENTROIDS_FILE)));
	}
	centroids->dims = store->ivf->dims;
	centroids->nslots =
		Min(training->ncentroids, ivf_process_memory(process->nprocesses, 0.25) / size) + 1;
	centroids->numbers = palloc0(centroids->nslots * sizeof(uint32));
	centroids->vectors =
		palloc_extended(centroids->nslots * size, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	return centroids;
}

const float *
ivf_centroid(IvfCentroids *centroids, uint32 number)
{
	Size size = centroids->dims * sizeof(float);
	uint32 slot = number % centroids->nslots;
	float *vector = centroids->vectors + slot * centroids->dims;

	if (centroids->numbers[slot] == number)
		return vector;
	if (number == IVF_ORIGIN)
		memset(vector, 0, size);
	else
		temp_file_read(centroids->file, (FileRange){(int64) (number - 1) * size, size}, vector,
					   size);
	centroids->numbers[slot] = number;
	return vector;
}

void
ivf_centroids_close(IvfCentroids *centroids)
{
	if (centroids->file != NULL)
		temp_file_close(centroids->file);
	pfree(centroids->numbers);
	pfree(centroids->vectors);
	pfree(centroids);
}
