/*
 * am_scan.c: the callbacks of a scan in order of distance.  src/scan finds the rows.
 *
 * The query is read when the first row is asked for.
 *
 * Vacuum may have removed a row whose TID is returned. That is harmless under an MVCC snapshot,
 * which does not see a row that has taken its place. Other snapshots are refused.
 *
 * kill_prior_tuple is not used: the scan reads the rows before the executor does, and marks the
 * dead ones itself ("Dead rows" in src/scan/README).
 *
 * Locks: none.  src/hnsw/node/README explains why pins are enough.
 */
#include "postgres.h"

#include "access/relscan.h"
#include "am/am.h"
#include "compat.h"
#include "index/column/catalog.h"
#include "pgstat.h"
#include "query/hidden_rows.h"
#include "scan/scan.h"
#include "scan/table_rows.h"
#include "storage/bufmgr.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"

IndexScanDesc
hnswbeginscan(Relation index, int nkeys, int norderbys)
{
	return scan_begin(index, nkeys, norderbys);
}

/* Completes the counters of a search that ends, and publishes them. */
static void
end_search(VectorScan *so)
{
	so->counters.hint = rows_hint(so);
	counters_end(so->desc->indexRelation, &so->counters, so->order.nreturned);
}

void
hnswrescan(IndexScanDesc scan, ScanKey keys, int nkeys, ScanKey orderbys, int norderbys)
{
	VectorScan *so = (VectorScan *) scan->opaque;
	Relation index = scan->indexRelation;
	Oid type;

	if (keys && scan->numberOfKeys > 0)
		memmove(scan->keyData, keys, scan->numberOfKeys * sizeof(ScanKeyData));
	if (orderbys && scan->numberOfOrderBys > 0)
		memmove(scan->orderByData, orderbys, scan->numberOfOrderBys * sizeof(ScanKeyData));
	/* a bitmap scan needs nothing more */
	if (scan->numberOfOrderBys == 0)
		return;
	/* a superuser may have added operators for other types to the family */
	type = scan->orderByData[0].sk_subtype;
	if (OidIsValid(type) && type != index->rd_opcintype[element_column(index)] &&
		type != catalog_query_type(index))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("index \"%s\" cannot be ordered by the distance from a value of type %s",
						RelationGetRelationName(index), format_type_be(type))));
	if (!IsMVCCSnapshot(scan->xs_snapshot))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot scan index \"%s\" with a non-MVCC snapshot",
							   RelationGetRelationName(index))));
	if (scan_is_started(so))
	{
		end_search(so);
		counters_add(&so->totals, &so->counters);
		scan_reset(so);
	}
}

void
hnswendscan(IndexScanDesc scan)
{
	VectorScan *so = (VectorScan *) scan->opaque;

	if (scan_is_started(so))
		end_search(so);
	scan_close(so);
	scan->opaque = NULL;
}

bool
hnswgettuple(IndexScanDesc scan, ScanDirection dir)
{
	VectorScan *so = (VectorScan *) scan->opaque;
	MemoryContext cxt PG_USED_FOR_ASSERTS_ONLY = CurrentMemoryContext;
	ScanCall call;
	bool found;

	Assert(ScanDirectionIsForward(dir));
	if (scan->numberOfOrderBys == 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot scan index \"%s\" without order",
							   RelationGetRelationName(scan->indexRelation)),
						errhint("Add an ORDER BY clause with the distance operator of the index's "
								"operator class.")));
	counters_enter(&call);
	if (!scan_is_started(so))
	{
		PGSTAT_COUNT_INDEX_SCAN(scan);
		scan_start(so);
	}
	found = scan_next_row(so);
	Assert(CurrentMemoryContext == cxt);
	/* after the search, because VACUUM may have removed rows while it ran */
	CHECK_SNAPSHOT_AGE(scan->xs_snapshot, scan->indexRelation);
	scan->xs_recheck = so->rechecks_keys;
	scan->xs_recheckorderby = false;
	counters_leave(&so->counters, &call);
	return found;
}

bool
scan_counters(IndexScanDesc scan, ScanCounters *counters)
{
	VectorScan *so;

	if (scan == NULL || scan->indexRelation->rd_indam->amgettuple != hnswgettuple)
		return false;
	so = (VectorScan *) scan->opaque;
	*counters = so->totals;
	if (scan_is_started(so))
	{
		so->counters.hint = rows_hint(so);
		counters_add(counters, &so->counters);
	}
	return OidIsValid(counters->index) && !hidden_rows_possible(counters->index);
}
