/*
 * am_scan.c: the callbacks of a scan in order of distance.  src/scan finds the rows.
 *
 * The index is opened and the query is read when the first row is asked for.
 *
 * What a scan did is counted for hnsw_last_scan(), EXPLAIN and the log of slow scans. The numbers
 * of blocks are the differences of PostgreSQL's own counters before and after each call. Time is
 * measured only if hnsw.log_min_duration is set.
 *
 * Vacuum may have removed a row whose TID is returned. That is harmless under an MVCC snapshot,
 * which does not see a row that has taken its place. Other snapshots are refused.
 *
 * Locks: none.  src/node/README explains why pins are enough.
 */
#include "postgres.h"

#include <limits.h>

#include "access/relscan.h"
#include "am/am.h"
#include "executor/instrument.h"
#include "pgstat.h"
#include "scan/scan.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

ScanCounters last_scan;

/* The setting hnsw.log_min_duration, in milliseconds; negative: off. */
static double log_min_duration = -1;

void
counters_init(void)
{
	DefineCustomRealVariable(
		"hnsw.log_min_duration", "Sets the minimum duration of index scans that are logged.",
		"Only the time within the index counts. 0 logs all scans, -1 none.", &log_min_duration, -1,
		-1, INT_MAX, PGC_SUSET, GUC_UNIT_MS, NULL, NULL, NULL);
}

const char *
counters_strategy(const ScanCounters *counters)
{
	if (!counters->has_query)
		return "sweep";
	if (counters->by_set && counters->rounds == 0)
		return "bitmap";
	if (counters->by_lists)
		return counters->by_set ? "lists, bitmap" : counters->by_table ? "lists, table" : "lists";
	if (counters->by_set)
		return "graph, bitmap";
	if (counters->by_table)
		return "graph, table";
	return counters->swept > 0 ? "graph, sweep" : "graph";
}

static void
log_scan(Relation index, const ScanCounters *counters)
{
	ereport(LOG, (errmsg("scan of index \"%s\" took %.3f ms", RelationGetRelationName(index),
						 counters->milliseconds),
				  errdetail("strategy: %s; ef_search: %d, ef: %d, rounds: %d; nodes: " INT64_FORMAT
							", re-ranked: " INT64_FORMAT ", returned: " INT64_FORMAT
							", kept back: " INT64_FORMAT ", swept: " INT64_FORMAT
							", table rows: " INT64_FORMAT "; blocks hit: " INT64_FORMAT
							", read: " INT64_FORMAT,
							counters_strategy(counters), counters->ef_search, counters->ef,
							counters->rounds, counters->nodes, counters->reranked,
							counters->returned, counters->kept_back, counters->swept,
							counters->table_rows, counters->blocks_hit, counters->blocks_read)));
}

/*
 * Adds the counters of a scan to the totals of earlier ones. Counters that cannot be added, such as
 * `ef`, get the value of this scan, and so do the blocks and the time.
 */
static void
counters_add(ScanCounters *totals, const ScanCounters *counters)
{
	ScanCounters sums = *counters;

	sums.rounds += totals->rounds;
	sums.nodes += totals->nodes;
	sums.reranked += totals->reranked;
	sums.returned += totals->returned;
	sums.kept_back += totals->kept_back;
	sums.swept += totals->swept;
	sums.table_rows += totals->table_rows;
	*totals = sums;
}

/* Counts the blocks and the time of a call by the executor, which began with these values. */
static void
count_call(ScanCounters *counters, const BufferUsage *before, instr_time start)
{
	counters->blocks_hit += pgBufferUsage.shared_blks_hit - before->shared_blks_hit +
							pgBufferUsage.local_blks_hit - before->local_blks_hit;
	counters->blocks_read += pgBufferUsage.shared_blks_read - before->shared_blks_read +
							 pgBufferUsage.local_blks_read - before->local_blks_read;
	if (!INSTR_TIME_IS_ZERO(start))
	{
		instr_time end;

		INSTR_TIME_SET_CURRENT(end);
		INSTR_TIME_SUBTRACT(end, start);
		counters->timed = true;
		counters->milliseconds += INSTR_TIME_GET_MILLISEC(end);
	}
}

/* Copies the counters of a scan that ends to last_scan, and logs them if the scan was slow. */
static void
counters_end(const HnswScan *so)
{
	last_scan = so->counters;
	if (last_scan.timed && log_min_duration >= 0 && last_scan.milliseconds >= log_min_duration)
		log_scan(so->desc->indexRelation, &last_scan);
}

void
scan_set_filter(IndexScanDesc scan, RowFilter *filter)
{
	scan_open(scan, filter);
}

void
hnswrescan(IndexScanDesc scan, ScanKey keys, int nkeys, ScanKey orderbys, int norderbys)
{
	HnswScan *so = (HnswScan *) scan->opaque;
	Relation index = scan->indexRelation;
	Oid type;

	if (keys && scan->numberOfKeys > 0)
		memmove(scan->keyData, keys, scan->numberOfKeys * sizeof(ScanKeyData));
	if (orderbys && scan->numberOfOrderBys > 0)
		memmove(scan->orderByData, orderbys, scan->numberOfOrderBys * sizeof(ScanKeyData));
	if (scan->numberOfOrderBys == 0)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot scan index \"%s\" without order", RelationGetRelationName(index)),
				 errhint("Order by the distance of the index's operator class.")));
	/* a superuser may have added operators for other types to the family */
	type = scan->orderByData[0].sk_subtype;
	if (OidIsValid(type) && type != index->rd_opcintype[index_vector_column(index)])
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("index \"%s\" cannot be ordered by the distance from a value of type %s",
						RelationGetRelationName(index), format_type_be(type))));
	if (!IsMVCCSnapshot(scan->xs_snapshot))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("index \"%s\" cannot be scanned with a snapshot that is not MVCC",
							   RelationGetRelationName(index))));
	if (so != NULL && scan_is_started(so))
	{
		counters_end(so);
		counters_add(&so->totals, &so->counters);
		scan_reset(so);
	}
}

void
hnswendscan(IndexScanDesc scan)
{
	HnswScan *so = (HnswScan *) scan->opaque;

	if (so != NULL && scan_is_started(so))
		counters_end(so);
	if (so != NULL)
		scan_close(so);
	scan->opaque = NULL;
}

bool
hnswgettuple(IndexScanDesc scan, ScanDirection dir)
{
	HnswScan *so = (HnswScan *) scan->opaque;
	MemoryContext cxt PG_USED_FOR_ASSERTS_ONLY = CurrentMemoryContext;
	BufferUsage before = pgBufferUsage;
	instr_time start;
	bool found;

	Assert(ScanDirectionIsForward(dir));
	INSTR_TIME_SET_ZERO(start);
	if (log_min_duration >= 0)
		INSTR_TIME_SET_CURRENT(start);
	if (so == NULL || !scan_is_started(so))
	{
		ScanSettings settings;

		PGSTAT_COUNT_INDEX_SCAN(scan);
		scan_open(scan, NULL);
		so = (HnswScan *) scan->opaque;
		settings = settings_of(scan->indexRelation);
		scan_start(so, &settings);
	}
	found = scan_next_row(so);
	Assert(CurrentMemoryContext == cxt);
	/* of several conditions on a key column, the index has tested one */
	scan->xs_recheck = scan->numberOfKeys > so->state->shape.nkeys;
	scan->xs_recheckorderby = false;
	count_call(&so->counters, &before, start);
	return found;
}

bool
scan_counters(IndexScanDesc scan, ScanCounters *counters)
{
	const HnswScan *so;

	if (scan == NULL || scan->indexRelation->rd_indam->amgettuple != hnswgettuple ||
		scan->opaque == NULL)
		return false;
	so = (const HnswScan *) scan->opaque;
	*counters = so->totals;
	if (scan_is_started(so))
		counters_add(counters, &so->counters);
	return OidIsValid(counters->index);
}
