/*
 * am_vacuum.c: the callbacks of VACUUM. The kind of index does the work.
 */
#include "postgres.h"

#include "access/xact.h"
#include "am/am.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "query/subtransaction.h"

double
maintenance_memory(void)
{
	bool has_own = MyBackendType == B_AUTOVAC_WORKER && autovacuum_work_mem != -1;

	return (has_own ? autovacuum_work_mem : maintenance_work_mem) * 1024.0;
}

void
maintenance_try(Relation index, void (*reorganize)(void *arg), void *arg)
{
	ErrorData *error = NULL;

	if (IsInParallelMode())
		reorganize(arg);
	else
		error = subtransaction_run(reorganize, arg);
	if (error == NULL)
		return;
	if (ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_OPERATOR_INTERVENTION ||
		error->sqlerrcode == ERRCODE_INDEX_CORRUPTED || error->sqlerrcode == ERRCODE_DATA_CORRUPTED)
		ReThrowError(error);
	ereport(WARNING, (errcode(error->sqlerrcode),
					  errmsg("could not reorganize index \"%s\": %s",
							 RelationGetRelationName(index), error->message),
					  errdetail("The index stays valid, and the next VACUUM tries again.")));
}

/*
 * Returns true and raises a warning if the index has a format that is too old, so that it cannot be
 * vacuumed.
 */
static bool
is_abandoned(Relation index, IndexBulkDeleteResult *stats)
{
	if (!version_abandon_if_old(index))
		return false;
	stats->estimated_count = true;
	version_warn_unused(index);
	return true;
}

IndexBulkDeleteResult *
hnswbulkdelete(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
			   IndexBulkDeleteCallback callback, void *callback_state)
{
	if (stats == NULL)
		stats = palloc0(sizeof(IndexBulkDeleteResult));
	if (is_abandoned(info->index, stats))
		return stats;
	kind_of(info->index)->bulk_delete(info, stats, callback, callback_state);
	return stats;
}

IndexBulkDeleteResult *
hnswvacuumcleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats)
{
	bool deleted = stats != NULL;

	if (info->analyze_only)
		return stats;
	if (!deleted)
		stats = palloc0(sizeof(IndexBulkDeleteResult));
	/* the bulk deletion has raised the warning */
	if (deleted ? version_is_supported(info->index) : !is_abandoned(info->index, stats))
		kind_of(info->index)->cleanup(info, stats, deleted);
	stats->num_pages = RelationGetNumberOfBlocks(info->index);
	/* rows inserted during vacuum may have been counted in the index but not in the table */
	if (!info->estimated_count)
		stats->num_index_tuples = Min(stats->num_index_tuples, info->num_heap_tuples);
	return stats;
}
