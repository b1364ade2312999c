/*
 * build.h: CREATE INDEX for all kinds of index. src/index/README lists the files.
 */
#ifndef HNSWC_BUILD_H
#define HNSWC_BUILD_H

#include "postgres.h"

#include "access/genam.h"
#include "index/column/index_row.h"
#include "index/metapage.h"
#include "nodes/execnodes.h"
#include "storage/dsm.h"
#include "storage/shm_toc.h"

/* One of the processes of a build. */
typedef struct BuildProcess
{
	Relation heap;
	Relation index;
	bool is_leader;   /* it runs CREATE INDEX, and reports the progress */
	dsm_segment *seg; /* NULL if the build has no workers */
	int nprocesses;   /* maximum number of processes, with the leader */
	void *shared;     /* BuildPlan.shared_size bytes that all processes share */
	void *own;        /* for the kind's state of this process */
} BuildProcess;

/* The leader's estimates for a build, made before the table is scanned. */
typedef struct BuildPlan
{
	double rows;      /* estimated number of rows, rather too low than too high */
	Size shared_size; /* bytes of memory that all processes share */
	void *own;        /* for init_shared() */
} BuildPlan;

/* The steps of a build that depend on the kind of index, in the order in which they are called. */
typedef struct BuildMethods
{
	/*
	 * Learns from a sample of the table, and writes the pages of an index without rows. If `plan`
	 * is NULL, reads no rows and writes the init fork.
	 */
	void (*prepare)(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
					BuildPlan *plan);
	/* Initializes process->shared, in the leader. */
	void (*init_shared)(BuildProcess *process, const BuildPlan *plan);

	/* Each process that takes part in the table scan calls the following three. */
	void (*begin_rows)(BuildProcess *process);
	/*
	 * Takes a row of the table; see row_has_vector(). The current context is not freed before the
	 * end of the build.
	 */
	void (*add_row)(BuildProcess *process, const IndexRow *row);
	/* Called for 0 to nsteps - 1. A step begins when all processes have ended the one before. */
	void (*step)(BuildProcess *process, int step);
	int nsteps;

	/* Completes the index in shared buffers. Only the leader calls it. */
	void (*finish)(BuildProcess *process);
	/* Computes the statistics, while workers write the WAL. NULL if the number of rows is all. */
	void (*compute_statistics)(Relation index, double tuples, double removed,
							   IndexStatistics *statistics);
} BuildMethods;

/* build.c */

/* Returns the steps that build an index. */
extern const BuildMethods *build_methods(Relation index);

/*
 * Builds an index with the given parameters in its empty file, and logs it. May start parallel
 * workers. Allocates in the current context.
 */
extern void build_index(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
						IndexBuildResult *result);

/* Entry point of the build's parallel workers. */
extern PGDLLEXPORT void hnsw_parallel_build_main(dsm_segment *seg, shm_toc *toc);

/* workers.c */

/* Returns the number of workers that a build should request. */
extern int build_workers(Relation heap, const IndexInfo *info);

/* progress.c: called only by the process that runs CREATE INDEX */

/* Phases of a build, in order; but in a parallel build, the last two overlap. */
typedef enum BuildPhase
{
	PHASE_TRAIN = 1, /* PostgreSQL's PROGRESS_CREATEIDX_SUBPHASE_INITIALIZE */
	PHASE_SORT,
	PHASE_WRITE,
	PHASE_PARTITION, /* this one and the next four are only for hnsw */
	PHASE_COMPARE,
	PHASE_SELECT,
	PHASE_INSERT,
	PHASE_CONNECT,
	PHASE_MEASURE,
	PHASE_LOG,
} BuildPhase;

/* Returns the name of a phase for pg_stat_progress_create_index; NULL if it is unknown. */
extern char *hnswbuildphasename(int64 phase);

/* Reports that a phase begins. */
extern void progress_phase(BuildPhase phase);
/*
 * Says that the present phase has `count` rounds with inputs of similar size, and that the one with
 * this number begins. The first is 0.
 */
extern void progress_round(int number, int count);
/* Sets the expected number of rows, and the number of rows done to 0. */
extern void progress_expect(double rows);
/* Reports the number of rows that have been done so far by all processes. */
extern void progress_rows(uint64 rows);
/* Reports how much of its input the present phase has read, in bytes. It is shown in blocks. */
extern void progress_input(uint64 read, uint64 total);
/* Reports the final number of rows. */
extern void progress_end(uint64 rows);

#endif /* HNSWC_BUILD_H */
