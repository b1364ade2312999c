/*
 * table_rerank.c: re-ranks candidates and TID sets by their exact vectors in the table.
 *
 * Vectors in a TOAST table are read in batches, so that their pages can be requested together.
 */
#include "postgres.h"

#include <math.h>

#include "compat.h"
#include "executor/executor.h"
#include "scan/executor_internals.h"
#include "scan/strategy.h"
#include "scan/table_reader.h"
#include "type/toast_cache.h"

/* Maximum number of vectors that are read from the TOAST table together. */
#define TOAST_BATCH 32

/*
 * A scan with a cutoff has to end even if no row passes the filter, so rows get their distances
 * before they are tested. While the cutoff is far and most rows fail in the table, only one in
 * this number does. If 2 % of imagenet-1280 pass, that saves 40 % of the time.
 */
#define MEASURE_INTERVAL 8

/* A batch of rows whose vectors rows_end_batch() will read from the TOAST table together. */
typedef struct ToastedRows
{
	ToastReader *reader;
	int n;
	/* number of leading rows already given to the joins above; a row they drop need not be read */
	int nprechecked;
	ToastValue values[TOAST_BATCH];
	ScanResult results[TOAST_BATCH]; /* the future result for each of `values`; `dist` is not set */
} ToastedRows;

void
rows_close_toast(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;

	if (rows == NULL)
		return;
	Assert(rows->n == 0);
	toast_reader_close(rows->reader);
	pfree(rows);
	so->table->toasted = NULL;
}

/*
 * Adds a row for which rows_examine() has just returned ROW_IS_TOASTED to the batch of vectors to
 * read from the TOAST table. Reads the batch if it is full.
 */
static void
add_toasted(VectorScan *so, ScanResult row)
{
	TableReader *table = so->table;

	if (table->toasted == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(table->estate->es_query_cxt);

		table->toasted = palloc0(sizeof(ToastedRows));
		table->toasted->reader =
			toast_reader_open(so->desc->heapRelation, &so->state->toast_cache, so->state->cxt);
		MemoryContextSwitchTo(old);
	}
	table->toasted->values[table->toasted->n] = table->toast_value;
	table->toasted->results[table->toasted->n++] = row;
	if (table->toasted->n == TOAST_BATCH)
		rows_end_batch(so);
}

int
rows_end_batch(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;
	MemoryContext old;
	int nadded = 0;

	if (rows == NULL || rows->n == 0)
		return 0;
	old = MemoryContextSwitchTo(GetPerTupleMemoryContext(so->table->estate));
	toast_reader_find(rows->reader, rows->values, rows->n);
	for (int i = 0; i < rows->n; i++)
	{
		const ScanResult *row = &rows->results[i];
		struct varlena *stored = toast_reader_read(rows->reader, &rows->values[i]);
		/*
		 * if toast_reader_read() failed, let PostgreSQL fetch the value or report the missing chunk
		 */
		struct varlena *value =
			pg_detoast_datum(stored != NULL ? stored : (struct varlena *) rows->values[i].pointer);
		double dist = so->type->distance(so->type, value, so->query.value);
		ScanResult *result;

		if (so->table->caches_vectors)
			toast_cache_add((struct varlena *) rows->values[i].pointer, value);
		pfree(value);
		if (isnan(dist))
			continue;
		result = results_add(&so->results, row->element, dist, &row->heap_tid, NODE_NONE);
		result->is_tested = row->is_tested;
		result->nrejected = row->nrejected;
		nadded++;
	}
	rows->n = rows->nprechecked = 0;
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(so->table->estate);
	return nadded;
}

const ItemPointerData *
rows_next_precheck(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;

	if (rows == NULL || rows->nprechecked == rows->n)
		return NULL;
	rows->results[rows->nprechecked].nrejected = (uint32) so->results.nrejected;
	return &rows->results[rows->nprechecked++].heap_tid;
}

void
rows_drop_prechecked(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;
	int at = --rows->nprechecked;

	rows->n--;
	memmove(&rows->values[at], &rows->values[at + 1], (rows->n - at) * sizeof(ToastValue));
	memmove(&rows->results[at], &rows->results[at + 1], (rows->n - at) * sizeof(ScanResult));
	so->results.nrejected++;
	so->counters.examined++;
}

/* Returns true if the next row from the index needs its distance, even if it fails the filter. */
static bool
cutoff_needs_distance(VectorScan *so)
{
	return so->cutoff != NULL && (scan_may_end_soon(so) || so->results.tid_set != NULL ||
								  so->table->nreranked++ % MEASURE_INTERVAL == 0 ||
								  scan_observed_selectivity(so, false) >= TEST_FIRST_SELECTIVITY);
}

/*
 * Fetches and tests a row, and adds it to so->results with its exact distance. Returns false if it
 * was not added: it is invisible, fails the filter, or has a toasted vector that is left to
 * rows_end_batch().
 */
static bool
rerank_row(VectorScan *so, RowOrigin origin, NodeId element, RowPlace place,
		   const ItemPointerData *tid)
{
	RowVerdict verdict;
	double dist;
	bool is_tested;

	/* rows with equal vectors may share an index entry, but only some may pass the filter */
	if (results_exclude(&so->results, tid))
		return false;
	so->counters.table_rows++;
	if (!rows_fetch(so, place, tid))
		return false;
	is_tested = origin != FROM_INDEX || !cutoff_needs_distance(so) ||
				!rows_measure_untested(so, &verdict, &dist);
	if (is_tested)
		verdict = rows_examine(so, origin, &dist);
	ExecClearTuple(so->table->slot);
	if (verdict == ROW_PASSES)
		results_add(&so->results, element, dist, tid, NODE_NONE)->is_tested = is_tested;
	else if (verdict == ROW_IS_TOASTED)
		add_toasted(so, (ScanResult){.element = element,
									 .heap_tid = *tid,
									 .is_tested = is_tested,
									 .nrejected = (uint32) so->results.nrejected});
	else if (verdict == ROW_FAILS_CONDITIONS || verdict == ROW_FAILS_FILTER)
	{
		rows_reject(so);
		if (origin == FROM_INDEX)
			internals_count_removed(so, verdict == ROW_FAILS_FILTER, verdict != ROW_FAILS_FILTER);
	}
	return verdict == ROW_PASSES;
}

bool
rows_rerank_row(VectorScan *so, const ItemPointerData *tid)
{
	return rerank_row(so, FROM_INDEX, NODE_NONE, (RowPlace){NODE_NONE}, tid) ||
		   rows_end_batch(so) > 0;
}

void
rows_rerank_element(VectorScan *so, NodeId element, NodeRow row)
{
	DuplicateCursor cursor = {element, row.duplicates, row.heap_tid};

	if (ItemPointerIsValid(&row.heap_tid))
		rerank_row(so, FROM_INDEX, element, (RowPlace){element}, &row.heap_tid);
	if (ItemPointerIsValid(&row.second_tid))
		rerank_row(so, FROM_INDEX, element, (RowPlace){element}, &row.second_tid);
	while (cursor.list != NODE_NONE)
	{
		RowPlace place = {cursor.list, true};
		const ItemPointerData *tids;
		int nrows = so->methods->read_duplicates(so, &cursor, &tids);

		for (int k = 0; k < nrows; k++)
			rerank_row(so, FROM_INDEX, element, place, &tids[k]);
	}
}

void
rows_rerank_bounds(VectorScan *so)
{
	double needed = so->order.is_lazy ? 1 : so->order.limit - (double) so->results.ntaken;
	ScanResult bounds[TOAST_BATCH];
	int n = results_remove_bounds(&so->results, (int) Max(Min(needed, TOAST_BATCH), 1), bounds);

	for (int i = 0; i < n; i++)
		if (ItemPointerIsValid(&bounds[i].heap_tid))
			internals_prefetch_row(so, &bounds[i].heap_tid);
	for (int i = 0; i < n; i++)
		if (ItemPointerIsValid(&bounds[i].heap_tid))
			internals_prefetch_tuple(so, &bounds[i].heap_tid);
	for (int i = 0; i < n; i++)
		rows_rerank_element(so, bounds[i].element, results_rows_of(&bounds[i]));
}

void
rows_rerank_tid_set(VectorScan *so, const TidSet *rows)
{
	TidCursor cursor = {0};
	ItemPointerData tids[RERANK_BATCH];
	int n;

	while ((n = tidset_read(rows, &cursor, tids, RERANK_BATCH)) > 0)
	{
		for (int i = 0; i < n; i++)
		{
			tidset_read_ahead(rows, &cursor, &so->table_pages, &tids[i]);
			internals_prefetch_line_pointer(so, &tids[i]);
		}
		for (int i = 0; i < n; i++)
			internals_prefetch_tuple(so, &tids[i]);
		for (int i = 0; i < n; i++)
			rerank_row(so, FROM_TID_SET, NODE_NONE, (RowPlace){NODE_NONE}, &tids[i]);
	}
	rows_end_batch(so);
}

bool
rows_add_unordered(CandidateSource *source, VectorScan *so)
{
	ItemPointerData tid;

	if (!source->started)
		so->table->unordered = (TidCursor){0};
	if (tidset_read(so->results.tid_set, &so->table->unordered, &tid, 1) == 0)
		return false;
	tidset_read_ahead(so->results.tid_set, &so->table->unordered, &so->table_pages, &tid);
	rerank_row(so, FROM_TID_SET, NODE_NONE, (RowPlace){NODE_NONE}, &tid);
	return true;
}
