/*
 * build.h: CREATE INDEX for all kinds of index. The README lists the files.
 */
#ifndef HNSWC_BUILD_H
#define HNSWC_BUILD_H

#include "postgres.h"

#include "access/genam.h"
#include "column/index_row.h"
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
	double rows; /* estimated number of rows, rather too low than too high */
	/* Bytes of shared memory: shared_size, and process_size for each process. */
	Size shared_size;
	Size process_size;
	void *own; /* for init_shared() */
} BuildPlan;

/* The steps of a build that depend on the kind of index, in the order in which they are called. */
typedef struct BuildMethods
{
	/*
	 * Learns from a sample of the table, and writes the pages of an index without rows. If `plan`
	 * is NULL, reads no rows and writes the init fork.
	 */
	void (*prepare)(Relation heap, Relation index, IndexInfo *info, IndexShape *shape,
					BuildPlan *plan);
	/* Initializes process->shared, in the leader. */
	void (*init_shared)(BuildProcess *process, const BuildPlan *plan);

	/* Each process that scans a part of the table calls the following three. */
	void (*begin_rows)(BuildProcess *process);
	/* The memory of the current context is not freed before the end of the build. */
	void (*add_row)(BuildProcess *process, const IndexRow *row);
	void (*end_rows)(BuildProcess *process); /* may be NULL */

	/* Writes the index to shared buffers. The leader calls it after all rows have been added. */
	void (*write)(BuildProcess *process);
	/* Computes the statistics, while workers write the WAL. NULL if the number of rows is all. */
	void (*compute_statistics)(Relation index, double tuples, IndexStatistics *statistics);
	/* Releases what init_shared() or begin_rows() has attached to. May be NULL. */
	void (*end)(BuildProcess *process);
} BuildMethods;

/* build.c */

/*
 * Builds an index with this shape in its empty file, and logs it. May start parallel workers.
 * Allocates in the current context.
 */
extern void build_index(Relation heap, Relation index, IndexInfo *info, IndexShape *shape,
						IndexBuildResult *result);

/* Entry point of the build's parallel workers. */
extern PGDLLEXPORT void hnsw_parallel_build_main(dsm_segment *seg, shm_toc *toc);

/* workers.c */

/* Returns the number of workers that a build should request. */
extern int build_workers(Relation heap, Relation index, IndexInfo *info);

/* progress.c: called only by the process that runs CREATE INDEX */

/* Phases of a build, in order; but in a parallel build, the last two overlap. */
typedef enum BuildPhase
{
	PHASE_TRAIN = 1, /* PostgreSQL's PROGRESS_CREATEIDX_SUBPHASE_INITIALIZE */
	PHASE_INSERT,
	PHASE_INSERT_ON_DISK, /* maintenance_work_mem is used up */
	PHASE_SORT,           /* ivfflat: replaces the two phases above */
	PHASE_WRITE,
	PHASE_MEASURE,
	PHASE_LOG,
} BuildPhase;

/* Returns the name of a phase for pg_stat_progress_create_index; NULL if it is unknown. */
extern char *hnswbuildphasename(int64 phase);

/* Reports that a phase begins. */
extern void progress_phase(BuildPhase phase);
/* Sets the expected number of rows, and the number of rows done to 0. */
extern void progress_expect(double rows);
/* Reports the number of rows inserted so far by all processes. */
extern void progress_rows(uint64 rows);
/* Reports the final number of rows. */
extern void progress_end(uint64 rows);

#endif /* HNSWC_BUILD_H */
