/*
 * am_vacuum.c: the callbacks of VACUUM. src/vacuum and ivf/ivf_vacuum.c do the work.
 */
#include "postgres.h"

#include "am/am.h"
#include "ivf/ivf.h"
#include "vacuum/graph_vacuum.h"

/*
 * Returns true and raises a warning if the index has another format version, so that it cannot be
 * vacuumed.
 */
static bool
is_abandoned(Relation index, IndexBulkDeleteResult *stats)
{
	if (!version_abandon_if_old(index))
		return false;
	stats->estimated_count = true;
	ereport(WARNING,
			(errmsg("index \"%s\" is not in use because it has the format of another release",
					RelationGetRelationName(index)),
			 errhint("REINDEX the index.")));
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
	graph_vacuum(info, stats, callback, callback_state);
	return stats;
}

/*
 * If there was no bulk deletion before, runs once without removing rows, to count them and to
 * complete an interrupted run.
 */
IndexBulkDeleteResult *
hnswvacuumcleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats)
{
	if (info->analyze_only)
		return stats;
	if (stats == NULL)
	{
		stats = palloc0(sizeof(IndexBulkDeleteResult));
		if (!is_abandoned(info->index, stats))
			graph_vacuum(info, stats, NULL, NULL);
	}
	stats->num_pages = RelationGetNumberOfBlocks(info->index);
	/* rows inserted during vacuum may have been counted in the index but not in the table */
	if (!info->estimated_count)
		stats->num_index_tuples = Min(stats->num_index_tuples, info->num_heap_tuples);
	return stats;
}

/* Cleans up as for a graph, and then makes new lists if the current ones no longer fit the rows. */
IndexBulkDeleteResult *
ivfflatvacuumcleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats)
{
	stats = hnswvacuumcleanup(info, stats);
	if (!info->analyze_only && version_of(info->index) == HNSWC_VERSION)
		ivf_renew_lists(info->index, stats->num_index_tuples, options_of(info->index)->lists);
	return stats;
}
