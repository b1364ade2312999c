/*
 * ivf_build.h: what the parts of a build share. ivf_build.c describes its steps.
 *
 * A temporary tree is a tree of pending inner lists. Its lowest entries have numbers of centroids
 * in place of leaves. All processes can search it as inserts search the index.
 */
#ifndef HNSWC_IVF_BUILD_H
#define HNSWC_IVF_BUILD_H

#include "postgres.h"

#include "index/build/build.h"
#include "index/build/shuffle.h"
#include "ivf/ivf_entries.h"
#include "ivf/ivf_search.h"
#include "miscadmin.h"
#include "storage/barrier.h"

/* The number that stands for the centroid of origin leaves. Trained centroids count from 1. */
#define IVF_ORIGIN 0

/* Maximum number of leaves that get their parents at once. The time grows with its square. */
#define IVF_PENDING_LEAVES (1 << 17)

/* The results of the leader's first sample of the table. */
typedef struct IvfCells
{
	uint32 ncells;       /* if there are several, they form the temporary tree */
	double fraction;     /* of the vectors, with which the leaves are trained */
	double length_limit; /* see ivf_product_sample_limit() */
	BlockNumber nblocks; /* of the table */
	bool is_concurrent;
	/* With key columns: the centroid of all leaves, or NULL for the origin. Leader only. */
	float *centroid;
} IvfCells;

/* The part of the training that all processes share. */
typedef struct IvfTraining
{
	IvfCells cells;
	Barrier barrier;             /* its phases are TrainingPhases */
	pg_atomic_uint64 next_block; /* first block of the table that no process has taken */
	ShuffleShared sample;        /* vectors of rows, by cell */
	ShuffleShared found;         /* centroids of leaves, by cell */
	SharedFileSet files;         /* has the file of IvfCentroids */
	uint32 ncentroids;           /* if there are several, they form the temporary tree */
} IvfTraining;

/* A process's access to the centroids of the leaves. */
typedef struct IvfCentroids IvfCentroids;

/* Returns a fraction of one process's part of maintenance_work_mem, in bytes. */
static inline Size
ivf_process_memory(int nprocesses, double fraction)
{
	return (Size) (fraction * maintenance_work_mem * 1024.0 / nprocesses);
}

/* Returns a process's access to a shuffle of all processes, with a fraction of its memory. */
static inline Shuffle *
ivf_join_shuffle(const BuildProcess *process, ShuffleShared *shared, Size record_size,
				 double fraction)
{
	return shuffle_open(record_size, ivf_process_memory(process->nprocesses, fraction), shared,
						process->seg);
}

/* Returns the format of the exact vectors with which leaves are trained. */
static inline CodeSpec
ivf_sample_spec(const IvfIndex *ivf)
{
	CodeSpec spec = ivf->params->spec;

	spec.bits = spec.type == ELEMENT_HALFVEC ? CODE_BITS_HALF : CODE_BITS_EXACT;
	return spec;
}

/* ivf_cells.c */

/* BuildMethods.prepare. Sets plan->own to IvfCells, and leaves plan->shared_size to the caller. */
extern void ivf_prepare_cells(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
							  BuildPlan *plan);

/* ivf_train.c */

/* Initializes the shared part of the training. The leader calls it before it starts workers. */
extern void ivf_training_init(IvfTraining *training, const BuildProcess *process,
							  const IvfCells *cells);

/*
 * Finds the centroids of the leaves together with the other processes, and waits until these are
 * the temporary tree. Returns them, allocated in the current context.
 */
extern IvfCentroids *ivf_train(IvfTraining *training, const BuildProcess *process, IvfStore *store);

/* Returns the centroid with a number. It is valid until the next call. */
extern const float *ivf_centroid(IvfCentroids *centroids, uint32 number);

/* Closes the file of the centroids, and frees their memory. */
extern void ivf_centroids_close(IvfCentroids *centroids);

/* ivf_tree.c */

/* Writes the inner lists above any number of leaves, within a quarter of maintenance_work_mem. */
typedef struct TreeWriter
{
	IvfEntries *leaves; /* those that have no parent yet */
	IvfEntries *parents;
	uint32 max_leaves;
} TreeWriter;

/* Returns a writer without leaves, allocated in the current context. Only the leader calls it. */
extern TreeWriter ivf_tree_begin(IvfStore *store);

/* Adds a leaf. Leaves that are near each other should be added together. */
extern void ivf_tree_add(TreeWriter *tree, ListRef leaf, const float *centroid);

/* Writes the remaining lists, frees the writer, and returns the root. All lists are pending. */
extern ListRef ivf_tree_end(TreeWriter *tree);

/* Like ivf_tree_add(), for the centroid of a temporary tree. Numbers count from 1. */
extern void ivf_tree_add_number(TreeWriter *tree, uint32 number, const float *centroid);

/* Like ivf_tree_end(), and makes the result the temporary tree. */
extern void ivf_tree_end_temporary(TreeWriter *tree);

/*
 * Returns the number of the centroid that is nearest to a transformed vector, in a temporary tree
 * of n centroids; 0 if it has none.
 */
extern uint32 ivf_tree_nearest(IvfSearch *search, uint32 n, const float *vector);

/*
 * Frees a temporary tree. `chain` is what IvfMeta.pending was after it had been written. Lists that
 * were written since then are no longer pending afterwards.
 */
extern void ivf_tree_free(IvfStore *store, BlockNumber chain);

#endif /* HNSWC_IVF_BUILD_H */
