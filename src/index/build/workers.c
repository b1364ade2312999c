/*
 * workers.c: chooses the number of parallel workers of a build.
 */
#include "postgres.h"

#include "access/table.h"
#include "index/build/build.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/planner.h"

/* Minimum of maintenance_work_mem per process, as for other parallel index builds. */
#define MIN_MEMORY_PER_PROCESS_KB (32 * 1024)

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
