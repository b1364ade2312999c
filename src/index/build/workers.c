/*
 * workers.c: chooses the number of parallel workers of a build.
 *
 * The rules are those of plan_create_index_workers(), except that the TOAST table counts, too. Long
 * vectors are stored there, and may be a hundred times as large as the table's own pages.
 */
#include "postgres.h"

#include "access/table.h"
#include "index/build/build.h"
#include "miscadmin.h"
#include "optimizer/clauses.h"
#include "optimizer/paths.h"

/* Minimum of maintenance_work_mem per process, as for other parallel index builds. */
#define MIN_MEMORY_PER_PROCESS_KB (32 * 1024)

/* Returns true if a parallel worker may evaluate the index's expressions and its predicate. */
static bool
index_is_parallel_safe(const IndexInfo *info)
{
	PlannerInfo *root = makeNode(PlannerInfo);

	root->glob = makeNode(PlannerGlobal);
	return is_parallel_safe(root, (Node *) info->ii_Expressions) &&
		   is_parallel_safe(root, (Node *) info->ii_Predicate);
}

/* Returns the number of blocks of a table and its TOAST table. */
static int64
blocks_with_toast(Relation heap)
{
	int64 blocks = RelationGetNumberOfBlocks(heap);

	if (OidIsValid(heap->rd_rel->reltoastrelid))
	{
		Relation toast = table_open(heap->rd_rel->reltoastrelid, AccessShareLock);

		blocks += RelationGetNumberOfBlocks(toast);
		table_close(toast, AccessShareLock);
	}
	return blocks;
}

int
build_workers(Relation heap, const IndexInfo *info)
{
	int64 threshold = Max(min_parallel_table_scan_size, 1);
	int workers = 0;

	/* workers cannot read the local buffers of a temporary table */
	if (!IsUnderPostmaster || RelationUsesLocalBuffers(heap) || !index_is_parallel_safe(info))
		return 0;
	if (RelationGetParallelWorkers(heap, -1) >= 0)
		return Min(RelationGetParallelWorkers(heap, -1), max_parallel_maintenance_workers);
	for (int64 blocks = blocks_with_toast(heap); blocks >= threshold; threshold *= 3)
		workers++;
	workers = Min(workers, maintenance_work_mem / MIN_MEMORY_PER_PROCESS_KB - 1);
	return Max(Min(workers, max_parallel_maintenance_workers), 0);
}
