/*
 * build.h: declarations shared by the files of CREATE INDEX. The README lists the files.
 */
#ifndef HNSWC_BUILD_H
#define HNSWC_BUILD_H

#include "postgres.h"

#include "access/genam.h"
#include "access/tableam.h"
#include "build/arena.h"
#include "column/element.h"
#include "column/included_columns.h"
#include "column/key_columns.h"
#include "node/node.h"
#include "nodes/execnodes.h"
#include "storage/dsm.h"
#include "storage/shm_toc.h"

/* Phases of a build, in order; but in a parallel build, the last two overlap. */
typedef enum BuildPhase
{
	PHASE_TRAIN = 1, /* PostgreSQL's PROGRESS_CREATEIDX_SUBPHASE_INITIALIZE */
	PHASE_INSERT,
	PHASE_INSERT_ON_DISK, /* maintenance_work_mem is used up */
	PHASE_LISTS,          /* ivfflat: replaces the two phases above */
	PHASE_WRITE,
	PHASE_MEASURE,
	PHASE_LOG,
} BuildPhase;

/* State of one process of a build: everything that inserting a row needs, allocated once. */
typedef struct BuildRows
{
	Relation heap;
	Relation index;
	IndexInfo *info;
	IndexState *state;
	const ElementType *type;
	ArenaShared *shared;
	bool report; /* this process reports progress */
	MemoryContext row_cxt;

	Arena *arena;
	const Quantizer *build_quantizer; /* makes the codes that the build compares */
	/*
	 * For rows inserted after the arena was flushed, and for all rows of ivfflat; NULL until it is
	 * needed.
	 */
	PageStore *pages;
	GraphInsert *insert; /* into the arena, or into `pages` if that is not NULL */
	GraphProbe *probe;
	ListFinder *lists; /* NULL: a graph */

	/* the current row */
	float *vector;
	void *code;
	void *side_code; /* NULL: the build compares `code` */
	void *stored;    /* the vector as the index stores it; NULL if it stores none */
	void *scratch;
	KeyColumns *key_columns; /* NULL: there are none */
	KeyProbe key;
	IncludedColumns *included_columns;
	const char *included; /* NULL: there are none */
} BuildRows;

/* sample.c */

typedef struct BuildSample BuildSample;

/*
 * Reads a random sample of the table. If `heap` is NULL, the sample is empty. Free it with
 * build_sample_free().
 */
extern BuildSample *build_sample(Relation heap, Relation index, IndexInfo *info,
								 const IndexShape *shape);
/*
 * Returns the number of rows with which the centroids of `nlists` lists are trained, if this may
 * take `memory` bytes.
 */
extern uint32 lists_sample_size(const CodeSpec *spec, uint32 nlists, double memory);
/*
 * Returns the bytes of memory that an ivfflat build of a table with `rows` rows needs for its
 * sample.
 */
extern double build_sample_bytes(const IndexShape *shape, double rows);
/*
 * Learns the parameters of the codes from the sample and writes them, code_params_size() bytes, to
 * `params`.
 */
extern void build_train(const BuildSample *sample, const IndexShape *shape, void *params);
/*
 * Computes the lists of an ivfflat index from the sample: about shape->nlists, or fewer if there
 * are few rows, which a NOTICE reports. Updates shape->nlists and sets shape->clusters_size.
 * Returns the parameters that the index stores, shape_params_size() bytes, which start with
 * `params`, the parameters of the codes.
 */
extern void *build_lists(const BuildSample *sample, IndexShape *shape, const void *params);
/*
 * Sets plan->rows, the estimated number of rows, and plan->clusters, by which rows are placed on
 * pages. The index must have its parameters already.
 */
extern void build_place(const BuildSample *sample, const IndexState *state, ArenaPlan *plan);
/*
 * Returns the number of entries that the row map has for each block of the table. It is based on
 * the greatest offset in the sample, or on the estimated width of a row if the table is empty.
 */
extern int build_map_stride(const BuildSample *sample, Relation heap, Relation index);
/* Frees the sample and everything that was allocated with it. */
extern void build_sample_free(BuildSample *sample);

/* progress.c: called only by the process that runs CREATE INDEX */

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

/* insert_rows.c */

/*
 * Returns the specification of the codes that the build compares: the stored codes, or finer ones
 * if these are too coarse. The finer ones are kept only during the build.
 */
extern CodeSpec build_spec(const CodeSpec *stored);
/*
 * Returns a quantizer for the codes of build_spec(): the index's own, or one allocated in the
 * current memory context.
 */
extern const Quantizer *build_quantizer(const IndexState *state);
/* Returns the bytes per node of the finer codes; 0 if the build compares the stored codes. */
extern Size build_side_size(const CodeSpec *stored);
/*
 * Allocates the state of one process of a build in the current memory context. The arena takes its
 * memory from `area`, or from this process if that is NULL.
 */
extern BuildRows *build_rows_create(Relation heap, Relation index, IndexInfo *info,
									ArenaShared *shared, dsa_area *area);
/*
 * Inserts all rows that `scan` returns, or the whole table if it is NULL. Returns the number of
 * heap tuples read.
 */
extern double build_rows_scan(BuildRows *rows, TableScanDesc scan);
/*
 * Writes the arena to the file unless that was done when memory was used up. Call it after all
 * processes have inserted their rows.
 */
extern void build_rows_finish(BuildRows *rows);

/* parallel.c */

/* Returns the number of workers that a build should request. */
extern int build_workers(Relation heap, Relation index, IndexInfo *info);
/*
 * Builds the index with up to `nworkers` workers in addition to this process, and measures searches
 * in it. Returns false, without having changed anything, if no worker could be started.
 */
extern bool build_parallel(Relation heap, Relation index, IndexInfo *info, int nworkers,
						   const ArenaPlan *plan, IndexBuildResult *result,
						   IndexStatistics *statistics);
/* Entry point of the build's parallel workers. */
extern PGDLLEXPORT void hnsw_parallel_build_main(dsm_segment *seg, shm_toc *toc);

#endif /* HNSWC_BUILD_H */
