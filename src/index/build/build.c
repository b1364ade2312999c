/*
 * build.c: the steps of a build, with or without parallel workers.
 *
 * The leader works like a worker. All processes read the table by one parallel scan, and pass the
 * rows to the kind of index. Then they run its steps, and the leader completes the index
 * in shared buffers. Then all processes write the pages to the WAL, some blocks at a time. Before
 * the leader joins in, it computes the statistics, which only reads the index. They are stored
 * after all pages are logged.
 *
 * A barrier separates these phases. A worker that starts after the table scan only logs pages.
 *
 * Pages are logged only at the end. Until then no other session sees the index, and after a crash
 * its file is removed.
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "access/parallel.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "access/xloginsert.h"
#include "index/build/build.h"
#include "cacheline.h"
#include "catalog/index.h"
#include "library.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/barrier.h"
#include "storage/buf_internals.h"
#include "storage/dsm_impl.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

/*
 * A worker loads the library that is installed now, which may be a later release than its leader
 * has. Their shared memory may have different layouts. So this key includes the release's number,
 * and a worker that does not find it leaves all work to the leader.
 */
#define KEY_SHARED (UINT64CONST(0xA500000000000001) + ((uint64) HNSWC_RELEASE << 8))
#define KEY_SCAN UINT64CONST(0xA500000000000002)
#define KEY_KIND UINT64CONST(0xA500000000000003)
#define KEY_QUERY_TEXT UINT64CONST(0xA500000000000004)

/* Number of rows between two progress reports. */
#define REPORT_ROWS 256
/* Number of blocks that a process logs at a time. */
#define LOG_BLOCKS 256
/* Bytes of /dev/shm that a build leaves to other processes. */
#define SHM_RESERVE (16 * 1024 * 1024)

typedef struct BuildShared
{
	Oid heap;
	Oid index;
	bool concurrent;
	int nprocesses;
	Barrier barrier; /* its phases: the table scan, each step, BuildMethods.finish, logging */
	pg_atomic_uint64 heap_tuples;
	pg_atomic_uint64 index_tuples;
	pg_atomic_flag broken_hot_chain;
	pg_atomic_uint64 log_next; /* first block that no process has taken for logging */
	BlockNumber log_end;       /* number of blocks to log; set after BuildMethods.finish */
} BuildShared;

/* The state of a process. */
typedef struct Build
{
	BuildProcess process;
	const BuildMethods *methods;
	IndexInfo *info;
	PageReader reader;
	BuildShared *shared;
	ParallelTableScanDesc scan; /* NULL without workers */
	IndexRow *row;
	MemoryContext row_cxt;
	uint32 nuncounted; /* rows that are not in BuildShared.index_tuples yet */

	/* Only in the leader of workers. */
	ParallelContext *pcxt;
	Snapshot snapshot;
} Build;

static void
count_rows(Build *build)
{
	uint64 tuples = pg_atomic_add_fetch_u64(&build->shared->index_tuples, build->nuncounted);

	build->nuncounted = 0;
	if (build->process.is_leader)
		progress_rows(tuples);
}

/* The callback of the table scan. */
static void
add_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	Build *build = arg;
	MemoryContext old = MemoryContextSwitchTo(build->row_cxt);
	uint16 left_out = row_values_read(build->row, tid, values, isnull);

	MemoryContextSwitchTo(old);
	CHECK_FOR_INTERRUPTS();
	if (left_out == 0 || build->reader.state->stores_vectorless)
		build->methods->add_row(&build->process, build->row);
	if (left_out == 0 && ++build->nuncounted == REPORT_ROWS)
		count_rows(build);
	/* no plan uses the index yet, so none has to be invalidated */
	if (build->reader.state->flags & left_out)
		metapage_set_flag(&build->reader, left_out, false);
	MemoryContextReset(build->row_cxt);
}

static void
wait_for_others(Build *build)
{
	(void) BarrierArriveAndWait(&build->shared->barrier, WAIT_EVENT_PARALLEL_CREATE_INDEX_SCAN);
}

/* Passes this process's part of the rows to the kind of index. */
static void
scan_table(Build *build)
{
	BuildProcess *process = &build->process;
	double heap_tuples;

	reader_init(&build->reader, process->index, state_get(process->index));
	build->reader.skip_wal = true;
	build->row = row_values_create(process->index, &build->reader.state->params);
	build->row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build row", ALLOCSET_DEFAULT_SIZES);
	build->methods->begin_rows(process);
	if (process->is_leader)
		progress_phase(PHASE_SORT);
	/* a serial scan starts at the first block, so that the same table gives the same index */
	heap_tuples = table_index_build_scan(
		process->heap, process->index, build->info, build->scan != NULL, process->is_leader,
		add_row, build,
		build->scan != NULL ? TABLE_BEGINSCAN_PARALLEL(process->heap, build->scan) : NULL);
	count_rows(build);
	pg_atomic_fetch_add_u64(&build->shared->heap_tuples, (int64) heap_tuples);
	if (build->info->ii_BrokenHotChain)
		(void) pg_atomic_test_set_flag(&build->shared->broken_hot_chain);
}

/*
 * Does this process's part of the table scan and of all steps.
 *
 * After an error the leader waits for its workers to end before it releases its resources. Since
 * PostgreSQL 19 these include page locks, which the workers may be waiting for. So page locks are
 * released here.
 */
static void
take_part(Build *build)
{
	PG_TRY();
	{
		scan_table(build);
		wait_for_others(build);
		if (build->process.is_leader)
			progress_phase(PHASE_WRITE);
		for (int step = 0; step < build->methods->nsteps; step++)
		{
			build->methods->step(&build->process, step);
			wait_for_others(build);
		}
	}
	PG_CATCH();
	{
		RELEASE_PAGE_LOCKS();
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* Writes pages to the WAL until all are taken. */
static void
log_pages(Relation index, BuildShared *shared)
{
	for (;;)
	{
		uint64 block = pg_atomic_fetch_add_u64(&shared->log_next, LOG_BLOCKS);

		CHECK_FOR_INTERRUPTS();
		if (block >= shared->log_end)
			break;
		log_newpage_range(index, MAIN_FORKNUM, (BlockNumber) block,
						  (BlockNumber) Min(block + LOG_BLOCKS, shared->log_end), true);
	}
}

/* Initializes the memory that the processes share. It has been allocated. */
static void
init_shared(Build *build, const BuildPlan *plan)
{
	BuildShared *shared = build->shared;

	memset(shared, 0, sizeof(*shared));
	shared->heap = RelationGetRelid(build->process.heap);
	shared->index = RelationGetRelid(build->process.index);
	shared->concurrent = build->info->ii_Concurrent;
	shared->nprocesses = build->process.nprocesses;
	BarrierInit(&shared->barrier, 0);
	/* before workers start, so that they wait for the leader even if they finish early */
	(void) BarrierAttach(&shared->barrier);
	pg_atomic_init_u64(&shared->heap_tuples, 0);
	pg_atomic_init_u64(&shared->index_tuples, 0);
	pg_atomic_init_flag(&shared->broken_hot_chain);
	pg_atomic_init_u64(&shared->log_next, 0);
	build->methods->init_shared(&build->process, plan);
}

static void
estimate_chunk(ParallelContext *pcxt, Size size)
{
	shm_toc_estimate_chunk(&pcxt->estimator, size);
	shm_toc_estimate_keys(&pcxt->estimator, 1);
}

static void *
add_chunk(ParallelContext *pcxt, uint64 key, Size size)
{
	void *chunk = shm_toc_allocate(pcxt->toc, size);

	shm_toc_insert(pcxt->toc, key, chunk);
	return chunk;
}

/* Ends the parallel mode, after which the build has no workers. */
static void
end_workers(Build *build)
{
	if (IsMVCCSnapshot(build->snapshot))
		UnregisterSnapshot(build->snapshot);
	DestroyParallelContext(build->pcxt);
	ExitParallelMode();
	build->pcxt = NULL;
	build->scan = NULL;
	build->process.seg = NULL;
}

/* Returns true if there is enough dynamic shared memory. /dev/shm is small in many containers. */
static bool
shm_has_room(Size wanted)
{
	struct statvfs fs;

	if (dynamic_shared_memory_type != DSM_IMPL_POSIX || statvfs("/dev/shm", &fs) != 0)
		return true;
	return (double) fs.f_bavail * fs.f_frsize >= (double) wanted + SHM_RESERVE;
}

/* Starts workers. Returns false, with everything undone, if none could be started. */
static bool
start_workers(Build *build, int nworkers, const BuildPlan *plan)
{
	Relation heap = build->process.heap;
	Size text_size = debug_query_string != NULL ? strlen(debug_query_string) + 1 : 0;
	Size scan_size;
	ParallelContext *pcxt;

	if (nworkers == 0 || !shm_has_room(plan->shared_size))
		return false;
	EnterParallelMode();
	pcxt = build->pcxt = CreateParallelContext(psprintf("$libdir/%s", this_library->name),
											   "hnsw_parallel_build_main", nworkers);
	build->snapshot =
		build->info->ii_Concurrent ? RegisterSnapshot(GetTransactionSnapshot()) : SnapshotAny;
	scan_size = table_parallelscan_estimate(heap, build->snapshot);
	estimate_chunk(pcxt, sizeof(BuildShared));
	estimate_chunk(pcxt, scan_size);
	estimate_chunk(pcxt, plan->shared_size);
	estimate_chunk(pcxt, text_size);
	InitializeParallelDSM(pcxt);
	if (pcxt->seg != NULL)
	{
		build->shared = add_chunk(pcxt, KEY_SHARED, sizeof(BuildShared));
		build->scan = add_chunk(pcxt, KEY_SCAN, scan_size);
		table_parallelscan_initialize(heap, build->scan, build->snapshot);
		if (text_size > 0)
			memcpy(add_chunk(pcxt, KEY_QUERY_TEXT, text_size), debug_query_string, text_size);
		build->process.shared = add_chunk(pcxt, KEY_KIND, plan->shared_size);
		build->process.seg = pcxt->seg;
		build->process.nprocesses = nworkers + 1;
		init_shared(build, plan);
		LaunchParallelWorkers(pcxt);
		if (pcxt->nworkers_launched > 0)
			return true;
	}
	end_workers(build);
	return false;
}

const BuildMethods *
build_methods(Relation index)
{
	const IndexKind *kind = kind_of(index);

	return element_column(index) > 0 && kind->build_with_keys != NULL ? kind->build_with_keys
																	  : kind->build;
}

void
build_index(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
			IndexBuildResult *result)
{
	Build build = {{heap, index, .is_leader = true}, build_methods(index), info};
	IndexStatistics statistics = {0};
	BuildPlan plan = {0};

	progress_phase(PHASE_TRAIN);
	build.methods->prepare(heap, index, info, params, &plan);
	progress_expect(plan.rows);
	if (!start_workers(&build, build_workers(heap, info), &plan))
	{
		build.shared = palloc(sizeof(BuildShared));
		build.process.shared = cacheline_alloc(plan.shared_size);
		build.process.nprocesses = 1;
		init_shared(&build, &plan);
	}
	take_part(&build);
	result->heap_tuples = (double) pg_atomic_read_u64(&build.shared->heap_tuples);
	result->index_tuples = (double) pg_atomic_read_u64(&build.shared->index_tuples);
	info->ii_BrokenHotChain |= !pg_atomic_unlocked_test_flag(&build.shared->broken_hot_chain);

	build.methods->finish(&build.process);
	build.shared->log_end = RelationNeedsWAL(index) ? RelationGetNumberOfBlocks(index) : 0;
	wait_for_others(&build);
	statistics.tuples = result->index_tuples;
	if (build.methods->compute_statistics != NULL)
	{
		progress_phase(PHASE_MEASURE);
		build.methods->compute_statistics(index, result->index_tuples, 0, &statistics);
	}
	progress_phase(PHASE_LOG);
	log_pages(index, build.shared);
	if (build.pcxt != NULL)
	{
		WaitForParallelWorkersToFinish(build.pcxt);
		end_workers(&build);
	}
	metapage_set_statistics(index, &statistics);
	metapage_set_built(index);
	progress_end((uint64) result->index_tuples);
}

void
hnsw_parallel_build_main(dsm_segment *seg, shm_toc *toc)
{
	BuildShared *shared = shm_toc_lookup(toc, KEY_SHARED, true);
	Build build = {.shared = shared};
	BuildProcess *process = &build.process;
	LOCKMODE heap_lock;
	LOCKMODE index_lock;

	if (shared == NULL)
		return;
	heap_lock = shared->concurrent ? ShareUpdateExclusiveLock : ShareLock;
	index_lock = shared->concurrent ? RowExclusiveLock : AccessExclusiveLock;
	build.scan = shm_toc_lookup(toc, KEY_SCAN, false);
	debug_query_string = shm_toc_lookup(toc, KEY_QUERY_TEXT, true);
	pgstat_report_activity(STATE_RUNNING, debug_query_string);
	process->heap = table_open(shared->heap, heap_lock);
	process->index = index_open(shared->index, index_lock);
	process->seg = seg;
	process->nprocesses = shared->nprocesses;
	process->shared = shm_toc_lookup(toc, KEY_KIND, false);
	build.methods = build_methods(process->index);
	build.info = BuildIndexInfo(process->index);
	build.info->ii_Concurrent = shared->concurrent;

	if (BarrierAttach(&shared->barrier) == 0)
		take_part(&build);
	while (BarrierPhase(&shared->barrier) < build.methods->nsteps + 2)
		wait_for_others(&build);
	log_pages(process->index, shared);
	index_close(process->index, index_lock);
	table_close(process->heap, heap_lock);
}
