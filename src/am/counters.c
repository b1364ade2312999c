/*
 * counters.c: counts what a scan did, for hnswc_last_scan(), EXPLAIN and the log of slow scans.
 *
 * The numbers of blocks are the differences of PostgreSQL's own counters before and after each
 * call. Time is measured only if hnswc.log_min_duration is set.
 */
#include "postgres.h"

#include <limits.h>

#include "am/counters.h"
#include "index/kind.h"
#include "query/partition.h"
#include "utils/guc.h"
#include "utils/memutils.h"

ScanCounters last_scan;

/* The setting hnswc.log_min_duration, in milliseconds; negative: off. */
static double log_min_duration = -1;
static bool log_missing_indexes = true;
/* The indexes for which this session has logged a hint. A partitioned one counts once. */
static List *hinted_indexes = NIL;

void
counters_init(void)
{
	DefineCustomRealVariable(
		"hnswc.log_min_duration",
		"Sets the minimum execution time above which index scans are logged.",
		"Only the time spent in the index counts. 0 logs all scans, and -1 disables logging.",
		&log_min_duration, -1, -1, INT_MAX, PGC_SUSET, GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomBoolVariable("hnswc.log_missing_indexes",
							 "Logs the indexes that the filter of a slow search lacks.",
							 "Each session logs at most one hint for each searched index.",
							 &log_missing_indexes, true, PGC_SUSET, 0, NULL, NULL, NULL);
}

const char *
counters_strategy(const ScanCounters *counters)
{
	const char *tids = counters->by_join ? "join" : counters->by_bitmap ? "bitmap" : NULL;

	if (!counters->has_query)
		return "full index scan";
	if (tids != NULL && counters->rounds == 0)
		return tids;
	if (tids != NULL || counters->by_table)
		return psprintf("%s, %s", counters->search, tids != NULL ? tids : "table");
	return counters->full_scan_rows > 0 ? psprintf("%s, full index scan", counters->search)
										: counters->search;
}

static void
log_scan(Relation index, const ScanCounters *counters)
{
	const IndexKind *kind = counters->kind;

	ereport(LOG, (errmsg("scan of index \"%s\" took %.3f ms", RelationGetRelationName(index),
						 counters->milliseconds),
				  errdetail("strategy: %s; %s: %d, %s: %d, rounds: %d; nodes: " INT64_FORMAT
							", re-ranked: " INT64_FORMAT ", returned: " INT64_FORMAT
							", out of order: " INT64_FORMAT ", full scan rows: " INT64_FORMAT
							", table rows: " INT64_FORMAT "; blocks hit: " INT64_FORMAT
							", read: " INT64_FORMAT,
							counters_strategy(counters), kind->beam_width_name,
							counters->beam_width, kind->extent_name, counters->extent,
							counters->rounds, counters->entries, counters->reranked,
							counters->examined, counters->out_of_order, counters->full_scan_rows,
							counters->table_rows, counters->blocks_hit, counters->blocks_read)));
}

/* Returns a count with a comma between its thousands. */
static char *
grouped(int64 n)
{
	return n < 1000 ? psprintf("%d", (int) n)
					: psprintf("%s,%03d", grouped(n / 1000), (int) (n % 1000));
}

/* The statement and its context may have the compared values, and a client may be restricted. */
static void
log_hint(Relation index, const ScanCounters *counters, int64 nreturned)
{
	Oid oid = partition_root(RelationGetRelid(index));
	MemoryContext old;

	if (list_member_oid(hinted_indexes, oid))
		return;
	old = MemoryContextSwitchTo(TopMemoryContext);
	hinted_indexes = lappend_oid(hinted_indexes, oid);
	MemoryContextSwitchTo(old);
	ereport(LOG_SERVER_ONLY,
			(errmsg("search of index \"%s\" tested %s rows to return %s",
					RelationGetRelationName(index), grouped(counters->tested), grouped(nreturned)),
			 errhint("%s", counters->hint), errhidestmt(true), errhidecontext(true)));
}

void
counters_add(ScanCounters *totals, const ScanCounters *counters)
{
	ScanCounters sums = *counters;

	sums.rounds += totals->rounds;
	sums.entries += totals->entries;
	sums.reranked += totals->reranked;
	sums.examined += totals->examined;
	sums.out_of_order += totals->out_of_order;
	sums.full_scan_rows += totals->full_scan_rows;
	sums.table_rows += totals->table_rows;
	sums.hint = sums.hint != NULL ? sums.hint : totals->hint;
	*totals = sums;
}

void
counters_enter(ScanCall *call)
{
	call->blocks_hit = pgBufferUsage.shared_blks_hit + pgBufferUsage.local_blks_hit;
	call->blocks_read = pgBufferUsage.shared_blks_read + pgBufferUsage.local_blks_read;
	INSTR_TIME_SET_ZERO(call->start);
	if (log_min_duration >= 0)
		INSTR_TIME_SET_CURRENT(call->start);
}

void
counters_leave(ScanCounters *counters, const ScanCall *call)
{
	ScanCall now;

	counters_enter(&now);
	counters->blocks_hit += now.blocks_hit - call->blocks_hit;
	counters->blocks_read += now.blocks_read - call->blocks_read;
	if (INSTR_TIME_IS_ZERO(call->start) || INSTR_TIME_IS_ZERO(now.start))
		return;
	INSTR_TIME_SUBTRACT(now.start, call->start);
	counters->timed = true;
	counters->milliseconds += INSTR_TIME_GET_MILLISEC(now.start);
}

void
counters_end(Relation index, const ScanCounters *counters, int64 nreturned)
{
	char *hint = counters->hint ? MemoryContextStrdup(TopMemoryContext, counters->hint) : NULL;

	if (last_scan.hint != NULL)
		pfree(unconstify(char *, last_scan.hint));
	last_scan = *counters;
	last_scan.hint = hint;
	if (hint != NULL && log_missing_indexes)
		log_hint(index, counters, nreturned);
	if (counters->timed && log_min_duration >= 0 && counters->milliseconds >= log_min_duration)
		log_scan(index, counters);
}
