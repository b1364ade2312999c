/*
 * ivf_build.c: the BuildMethods of ivfflat.
 *
 * 1. The leader divides the space into cells of some thousand rows (ivf_cells.c).
 * 2. All processes divide a sample of each cell into the centroids of leaves (ivf_train.c).
 * 3. All processes read the table. They find each row's nearest centroid in the temporary tree,
 *    which may be that of another cell, encode the row for it, and shuffle the codes.
 * 4. All processes write the codes to leaves.
 * 5. The leader writes the inner lists above the leaves that exist (ivf_tree.c).
 *
 * Codes are shuffled twice: by ranges of centroids among the processes, and then by centroid within
 * one. A bucket for each centroid would be read from the files in tiny pieces.
 *
 * If the column has arrays, each of their vectors counts as a row here.
 *
 * Of a process's memory, half is for the first shuffle, and an eighth for the second.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf.h"
#include "ivf/ivf_build.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_split.h"

/* A bucket of the first shuffle has at least this number of centroids, unless it is the last. */
#define BUCKET_CENTROIDS 32
/* Maximum number of these buckets. The time to read a shuffle grows with buckets times runs. */
#define MAX_BUCKETS 1024

typedef struct IvfShared
{
	IvfTraining training;
	ShuffleShared rows;        /* ShuffledRows, by range of centroids */
	ShuffleShared leaves;      /* WrittenLeaves, by the same ranges */
	pg_atomic_uint64 nrows;    /* in the shuffle */
	pg_atomic_uint64 nwritten; /* rows that have been written to leaves */
} IvfShared;

/* A row in a shuffle. An EncodedEntry follows. */
typedef struct ShuffledRow
{
	uint32 centroid;
} ShuffledRow;

typedef struct WrittenLeaf
{
	ListRef ref;
	uint32 centroid;
} WrittenLeaf;

/* The state of a process. */
typedef struct IvfBuild
{
	IvfStore store;
	IvfShared *shared;
	IvfSearch *search;
	IvfCentroids *centroids;
	uint32 bucket_centroids;
	BlockNumber temporary_tree; /* the chain of its segments; only valid in the leader */
	IvfEntries *entry;          /* the row that is being encoded */
	Size row_size;              /* of a ShuffledRow with its entry */
	uint64 nrows;               /* that this process has added */
	Shuffle *rows;
	Shuffle *leaves;
} IvfBuild;

static EncodedEntry *
entry_of(ShuffledRow *row)
{
	return (EncodedEntry *) (row + 1);
}

static void
ivf_prepare(Relation heap, Relation index, IndexInfo *info, IndexParams *params, BuildPlan *plan)
{
	ivf_prepare_cells(heap, index, info, params, plan);
	if (plan != NULL)
		plan->shared_size = sizeof(IvfShared);
}

static void
ivf_init_shared(BuildProcess *process, const BuildPlan *plan)
{
	IvfShared *shared = process->shared;

	ivf_training_init(&shared->training, process, plan->own);
	pg_atomic_init_u64(&shared->nrows, 0);
	pg_atomic_init_u64(&shared->nwritten, 0);
	if (process->seg == NULL)
		return;
	shuffle_init_shared(&shared->rows, process->nprocesses, process->seg);
	shuffle_init_shared(&shared->leaves, process->nprocesses, process->seg);
}

static void
ivf_begin_rows(BuildProcess *process)
{
	IvfBuild *build = process->own = palloc0(sizeof(IvfBuild));
	IvfShared *shared = build->shared = process->shared;
	IvfMeta meta;

	ivf_store_init(&build->store, process->index, state_get(process->index));
	build->store.reader.skip_wal = true;
	build->centroids = ivf_train(&shared->training, process, &build->store);
	build->bucket_centroids = Max(BUCKET_CENTROIDS, shared->training.ncentroids / MAX_BUCKETS + 1);
	ivf_read_meta(&build->store, &meta);
	build->temporary_tree = meta.pending;
	build->search = ivf_search_create(&build->store);
	build->entry = ivf_entries_create(&build->store, 0, included_columns_open(process->index));
	build->row_size = sizeof(ShuffledRow) + ivf_encoded_size(build->entry->format);
	build->rows = ivf_join_shuffle(process, &shared->rows, build->row_size, 0.5);
	build->leaves = ivf_join_shuffle(process, &shared->leaves, sizeof(WrittenLeaf), 1.0 / 16);
}

/* Returns the number of the centroid for a row's transformed vector. */
static uint32
choose_centroid(IvfBuild *build, const float *vector)
{
	const IvfTraining *training = &build->shared->training;
	uint32 nearest = ivf_tree_nearest(build->search, training->ncentroids, vector);

	if (ivf_needs_origin_leaf(build->store.ivf, vector, ivf_centroid(build->centroids, nearest),
							  training->cells.length_limit))
		return IVF_ORIGIN;
	return nearest;
}

static void
ivf_add_row(BuildProcess *process, const IndexRow *row)
{
	IvfBuild *build = process->own;

	for (int i = 0; i < row->vectors.n; i++)
	{
		ShuffledRow *shuffled;
		uint32 centroid;

		CHECK_FOR_INTERRUPTS();
		build->entry->n = 0;
		ivf_entries_add_row(build->entry, row, i);
		centroid = choose_centroid(build, build->entry->vectors);
		shuffled = shuffle_add(build->rows, centroid / build->bucket_centroids);
		shuffled->centroid = centroid;
		ivf_entry_encode(build->entry, 0, ivf_centroid(build->centroids, centroid),
						 entry_of(shuffled));
		build->nrows++;
	}
}

/*
 * Writes the n rows of the bucket that has just been taken from `rows`, which have one centroid. If
 * n exceeds IVF_SPLIT_ROWS, as it may with equal rows, several leaves share the centroid. `row` is
 * working memory.
 */
static void
write_centroid(IvfBuild *build, Shuffle *rows, uint32 centroid, uint64 n, ShuffledRow *row)
{
	for (uint64 nleaves = n > IVF_SPLIT_ROWS ? (n - 1) / IVF_LONG_LIST + 1 : 1; nleaves > 0;
		 nleaves--)
	{
		ListWriter writer = {build->entry, ivf_centroid(build->centroids, centroid),
							 (uint32) (n / nleaves)};

		n -= writer.nleft;
		while (writer.nleft > 0 && shuffle_read(rows, row, 1) > 0)
			ivf_list_add(&writer, entry_of(row));
		*(WrittenLeaf *) shuffle_add(build->leaves, centroid / build->bucket_centroids) =
			(WrittenLeaf){writer.list, centroid};
	}
}

/* Takes ranges of centroids until none is left, and writes their rows to leaves. */
static void
write_leaves(BuildProcess *process)
{
	IvfBuild *build = process->own;
	Shuffle *range =
		shuffle_create(build->row_size, ivf_process_memory(process->nprocesses, 0.125));
	ShuffledRow *row = palloc(build->row_size);
	uint32 centroid;
	uint64 n;

	if (process->is_leader)
		progress_expect((double) pg_atomic_read_u64(&build->shared->nrows));
	shuffle_begin_reading(build->rows, process->is_leader ? progress_input : NULL);
	while (shuffle_next_bucket(build->rows, NULL) > 0)
	{
		while (shuffle_read(build->rows, row, 1) > 0)
			memcpy(shuffle_add(range, row->centroid), row, build->row_size);
		shuffle_end_writing(range);
		shuffle_begin_reading(range, NULL);
		while ((n = shuffle_next_bucket(range, &centroid)) > 0)
		{
			write_centroid(build, range, centroid, n, row);
			n = pg_atomic_add_fetch_u64(&build->shared->nwritten, (int64) n);
			if (process->is_leader)
				progress_rows(n);
		}
		shuffle_reset(range);
	}
	shuffle_free(range);
	shuffle_free(build->rows);
	shuffle_end_writing(build->leaves);
}

static void
ivf_step(BuildProcess *process, int step)
{
	IvfBuild *build = process->own;

	if (step == 0)
	{
		shuffle_end_writing(build->rows);
		pg_atomic_fetch_add_u64(&build->shared->nrows, (int64) build->nrows);
		return;
	}
	write_leaves(process);
	if (process->is_leader)
		return;
	shuffle_free(build->leaves);
	ivf_centroids_close(build->centroids);
}

/* Frees the temporary tree, and reuses its segments for the inner lists above the leaves. */
static void
ivf_finish(BuildProcess *process)
{
	IvfBuild *build = process->own;
	TreeWriter tree = ivf_tree_begin(&build->store);
	uint32 nleaves = 0;
	WrittenLeaf leaf;

	ivf_tree_free(&build->store, build->temporary_tree);
	shuffle_begin_reading(build->leaves, NULL);
	while (shuffle_next_bucket(build->leaves, NULL) > 0)
		for (; shuffle_read(build->leaves, &leaf, 1) > 0; nleaves++)
			ivf_tree_add(&tree, leaf.ref, ivf_centroid(build->centroids, leaf.centroid));
	shuffle_free(build->leaves);
	ivf_centroids_close(build->centroids);
	ivf_set_root(&build->store, ivf_tree_end(&tree), nleaves);
}

const BuildMethods ivf_build_methods = {
	.prepare = ivf_prepare,
	.init_shared = ivf_init_shared,
	.begin_rows = ivf_begin_rows,
	.add_row = ivf_add_row,
	.step = ivf_step,
	.nsteps = 2,
	.finish = ivf_finish,
};
