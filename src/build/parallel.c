/*
 * parallel.c: builds an index with several processes.
 *
 * The leader inserts rows like a worker. All processes read the table by one parallel scan and
 * insert into one arena in a DSA area. When all have finished, the leader writes the arena to the
 * file. Then all processes write the pages to the WAL, some blocks at a time; with long vectors
 * this takes most of the time that is not spent on the graph. Before the leader joins in, it
 * measures searches, which only reads the index. The result is stored after all pages are logged.
 *
 * A barrier separates these phases. A worker that starts late joins in the present phase.
 *
 * The shared memory segment holds BuildShared, the parallel table scan, ArenaShared, the control
 * data of the DSA area, and the query text.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "access/xloginsert.h"
#include "build/build.h"
#include "catalog/index.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/planner.h"
#include "pgstat.h"
#include "storage/barrier.h"
#include "storage/buf_internals.h"
#include "tcop/tcopprot.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"
#include "vacuum/statistics.h"

#define KEY_SHARED UINT64CONST(0xA500000000000001)
#define KEY_SCAN UINT64CONST(0xA500000000000002)
#define KEY_ARENA UINT64CONST(0xA500000000000003)
#define KEY_AREA UINT64CONST(0xA500000000000004)
#define KEY_QUERY_TEXT UINT64CONST(0xA500000000000005)

/* Size of the DSA area's part within the segment, in bytes. The area grows by further segments. */
#define AREA_INITIAL_SIZE (256 * 1024)
/* Minimum of maintenance_work_mem per process, as for other parallel index builds. */
#define MIN_MEMORY_PER_PROCESS_KB (32 * 1024)
/* Number of blocks that a process logs at a time. */
#define LOG_BLOCKS 256

typedef struct BuildShared
{
	Oid heap;
	Oid index;
	bool concurrent;
	Barrier barrier; /* its phase is a ParallelPhase */
	pg_atomic_uint64 heap_tuples;
	pg_atomic_flag broken_hot_chain;
	pg_atomic_uint64 log_next; /* first block that no process has taken for logging */
	BlockNumber log_end;       /* number of blocks to log; set in PARALLEL_WRITE */
} BuildShared;

typedef enum ParallelPhase
{
	PARALLEL_INSERT,
	PARALLEL_WRITE, /* the leader writes the pages, and the workers wait */
	PARALLEL_LOG,
} ParallelPhase;

typedef struct BuildLeader
{
	ParallelContext *pcxt;
	Snapshot snapshot;
	BuildShared *shared;
	ArenaShared *arena;
	dsa_area *area;
	char *area_place;
	ParallelTableScanDesc scan;
} BuildLeader;

/*
 * Returns true if the index has neither expressions nor a predicate, which may not be safe to
 * evaluate in a parallel worker.
 */
static bool
is_plain_index(IndexInfo *info)
{
	return info->ii_Expressions == NIL && info->ii_Predicate == NIL;
}

/*
 * Returns the number of workers for a table with long vectors. plan_create_index_workers() counts
 * only the table's own pages, so this function applies the same rule to these and the TOAST table's
 * pages.
 */
static int
workers_for_toast(Relation heap)
{
	int64 blocks = RelationGetNumberOfBlocks(heap);
	int64 threshold = Max(min_parallel_table_scan_size, 1);
	int workers = 0;

	if (OidIsValid(heap->rd_rel->reltoastrelid))
	{
		Relation toast = table_open(heap->rd_rel->reltoastrelid, AccessShareLock);

		blocks += RelationGetNumberOfBlocks(toast);
		table_close(toast, AccessShareLock);
	}
	for (; blocks >= threshold && workers < max_parallel_maintenance_workers; threshold *= 3)
		workers++;
	while (workers > 0 && maintenance_work_mem / (workers + 1) < MIN_MEMORY_PER_PROCESS_KB)
		workers--;
	return workers;
}

int
build_workers(Relation heap, Relation index, IndexInfo *info)
{
	int workers;

	/* workers cannot read a temporary table's local buffers, nor the catalog during bootstrap */
	if (heap->rd_rel->relpersistence == RELPERSISTENCE_TEMP || !IsNormalProcessingMode() ||
		max_parallel_maintenance_workers == 0)
		return 0;
	workers = plan_create_index_workers(RelationGetRelid(heap), RelationGetRelid(index));
	if (workers == 0 && is_plain_index(info) && RelationGetParallelWorkers(heap, -1) == -1)
		workers = workers_for_toast(heap);
	return workers;
}

/*
 * Inserts this process's share of the rows and adds its counts to the shared ones.
 *
 * After an error the leader waits for its workers to end before it releases its resources. Since
 * PostgreSQL 19 these include page locks, which the workers may be waiting for. So page locks are
 * released here.
 */
static void
participate(BuildRows *rows, BuildShared *shared, ParallelTableScanDesc scan)
{
	volatile double heap_tuples = 0;

	PG_TRY();
	{
		heap_tuples = build_rows_scan(rows, TABLE_BEGINSCAN_PARALLEL(rows->heap, scan));
	}
	PG_CATCH();
	{
		RELEASE_PAGE_LOCKS();
		PG_RE_THROW();
	}
	PG_END_TRY();
	pg_atomic_fetch_add_u64(&shared->heap_tuples, (int64) heap_tuples);
	if (rows->info->ii_BrokenHotChain)
		(void) pg_atomic_test_set_flag(&shared->broken_hot_chain);
	(void) BarrierArriveAndWait(&shared->barrier, WAIT_EVENT_PARALLEL_CREATE_INDEX_SCAN);
}

/*
 * Writes pages to the WAL until all are taken. The leader must have written all pages to their
 * buffers.
 */
static void
log_share(Relation index, BuildShared *shared)
{
	Assert(BarrierPhase(&shared->barrier) == PARALLEL_LOG);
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

static void
leader_fill(BuildLeader *leader, Relation heap, Relation index, IndexInfo *info,
			const IndexState *state, const ArenaPlan *plan)
{
	ParallelContext *pcxt = leader->pcxt;

	leader->shared = add_chunk(pcxt, KEY_SHARED, sizeof(BuildShared));
	memset(leader->shared, 0, sizeof(BuildShared));
	leader->shared->heap = RelationGetRelid(heap);
	leader->shared->index = RelationGetRelid(index);
	leader->shared->concurrent = info->ii_Concurrent;
	BarrierInit(&leader->shared->barrier, 0);
	/* before workers start, so that they wait for the leader even if they finish early */
	(void) BarrierAttach(&leader->shared->barrier);
	pg_atomic_init_u64(&leader->shared->heap_tuples, 0);
	pg_atomic_init_flag(&leader->shared->broken_hot_chain);
	pg_atomic_init_u64(&leader->shared->log_next, 0);

	leader->scan = add_chunk(pcxt, KEY_SCAN, table_parallelscan_estimate(heap, leader->snapshot));
	table_parallelscan_initialize(heap, leader->scan, leader->snapshot);
	leader->arena = add_chunk(pcxt, KEY_ARENA, arena_shared_size(&state->layout, plan));
	arena_shared_init(leader->arena, &state->layout, plan);
	leader->area_place = add_chunk(pcxt, KEY_AREA, AREA_INITIAL_SIZE);
	leader->area = dsa_create_in_place(leader->area_place, AREA_INITIAL_SIZE,
									   leader->arena->flush_lock.tranche, pcxt->seg);
	arena_bound_area(leader->arena, leader->area);
	if (debug_query_string)
	{
		Size size = strlen(debug_query_string) + 1;

		memcpy(add_chunk(pcxt, KEY_QUERY_TEXT, size), debug_query_string, size);
	}
}

static void
leader_end(BuildLeader *leader)
{
	if (leader->area)
		dsa_detach(leader->area);
	if (IsMVCCSnapshot(leader->snapshot))
		UnregisterSnapshot(leader->snapshot);
	DestroyParallelContext(leader->pcxt);
	ExitParallelMode();
}

/*
 * Creates the segment and starts workers. Returns false, with everything undone, if none could be
 * started.
 */
static bool
leader_begin(BuildLeader *leader, Relation heap, Relation index, IndexInfo *info, int nworkers,
			 const ArenaPlan *plan)
{
	IndexState *state = state_get(index);
	Size shared_size = arena_shared_size(&state->layout, plan);
	ParallelContext *pcxt;

	if (!arena_shm_fits(shared_size))
		return false;
	EnterParallelMode();
	pcxt = leader->pcxt =
		CreateParallelContext("$libdir/hnswc", "hnsw_parallel_build_main", nworkers);
	leader->snapshot =
		info->ii_Concurrent ? RegisterSnapshot(GetTransactionSnapshot()) : SnapshotAny;
	estimate_chunk(pcxt, sizeof(BuildShared));
	estimate_chunk(pcxt, table_parallelscan_estimate(heap, leader->snapshot));
	estimate_chunk(pcxt, shared_size);
	estimate_chunk(pcxt, AREA_INITIAL_SIZE);
	if (debug_query_string)
		estimate_chunk(pcxt, strlen(debug_query_string) + 1);
	InitializeParallelDSM(pcxt);
	if (pcxt->seg == NULL)
	{
		leader_end(leader);
		return false;
	}
	leader_fill(leader, heap, index, info, state, plan);
	LaunchParallelWorkers(pcxt);
	if (pcxt->nworkers_launched == 0)
	{
		leader_end(leader);
		return false;
	}
	return true;
}

bool
build_parallel(Relation heap, Relation index, IndexInfo *info, int nworkers, const ArenaPlan *plan,
			   IndexBuildResult *result, IndexStatistics *statistics)
{
	BuildLeader leader = {0};
	BuildShared *shared;
	BuildRows *rows;

	if (!leader_begin(&leader, heap, index, info, nworkers, plan))
		return false;
	shared = leader.shared;
	rows = build_rows_create(heap, index, info, leader.arena, leader.area);
	rows->report = true;
	participate(rows, shared, leader.scan);
	result->heap_tuples = pg_atomic_read_u64(&shared->heap_tuples);
	result->index_tuples = pg_atomic_read_u64(&leader.arena->tuples);
	info->ii_BrokenHotChain |= !pg_atomic_unlocked_test_flag(&shared->broken_hot_chain);
	build_rows_finish(rows);
	shared->log_end = RelationNeedsWAL(index) ? RelationGetNumberOfBlocks(index) : 0;
	(void) BarrierArriveAndWait(&shared->barrier, WAIT_EVENT_PARALLEL_CREATE_INDEX_SCAN);
	progress_phase(PHASE_MEASURE);
	statistics_compute(index, result->index_tuples, statistics);
	progress_phase(PHASE_LOG);
	log_share(index, shared);
	WaitForParallelWorkersToFinish(leader.pcxt);
	leader_end(&leader);
	return true;
}

void
hnsw_parallel_build_main(dsm_segment *seg, shm_toc *toc)
{
	BuildShared *shared = shm_toc_lookup(toc, KEY_SHARED, false);
	ArenaShared *arena = shm_toc_lookup(toc, KEY_ARENA, false);
	LOCKMODE heap_lock = shared->concurrent ? ShareUpdateExclusiveLock : ShareLock;
	LOCKMODE index_lock = shared->concurrent ? RowExclusiveLock : AccessExclusiveLock;
	dsa_area *area;
	Relation heap;
	Relation index;
	IndexInfo *info;
	int phase;

	debug_query_string = shm_toc_lookup(toc, KEY_QUERY_TEXT, true);
	pgstat_report_activity(STATE_RUNNING, debug_query_string);
	heap = table_open(shared->heap, heap_lock);
	index = index_open(shared->index, index_lock);
	info = BuildIndexInfo(index);
	info->ii_Concurrent = shared->concurrent;
	area = dsa_attach_in_place(shm_toc_lookup(toc, KEY_AREA, false), seg);
	phase = BarrierAttach(&shared->barrier);
	if (phase == PARALLEL_INSERT)
		participate(build_rows_create(heap, index, info, arena, area), shared,
					shm_toc_lookup(toc, KEY_SCAN, false));
	if (phase <= PARALLEL_WRITE)
		(void) BarrierArriveAndWait(&shared->barrier, WAIT_EVENT_PARALLEL_CREATE_INDEX_SCAN);
	log_share(index, shared);
	dsa_detach(area);
	index_close(index, index_lock);
	table_close(heap, heap_lock);
}
