/*
 * other_table_method.c: a table access method that works like the heap, but is not known to.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "fmgr.h"

PG_MODULE_MAGIC;

static TableAmRoutine methods;

/* Scans a table for an index build. The heap's own function refuses other access methods. */
static double
scan_for_build(Relation table, Relation index, struct IndexInfo *info, bool allow_sync,
			   bool any_visible, bool progress, BlockNumber start, BlockNumber nblocks,
			   IndexBuildCallback callback, void *state, TableScanDesc scan)
{
	double rows;

	table->rd_tableam = GetHeapamTableAmRoutine();
	rows =
		table->rd_tableam->index_build_range_scan(table, index, info, allow_sync, any_visible,
												  progress, start, nblocks, callback, state, scan);
	table->rd_tableam = &methods;
	return rows;
}

PG_FUNCTION_INFO_V1(other_table_method);
Datum
other_table_method(PG_FUNCTION_ARGS)
{
	methods = *GetHeapamTableAmRoutine();
	methods.index_build_range_scan = scan_for_build;
	PG_RETURN_POINTER(&methods);
}
