/*
 * rerank.c: re-ranking, which computes the exact distances of the nearest candidates.
 *
 * First the candidates' elements are looked up, then their vectors: in the index's vector pages or,
 * if they have no copy, in the rows of the table (src/scan/table_rerank.c). If the nodes' codes are
 * the vectors, they give the distance.
 *
 * The exact distance is what the operator returns for the row, bit for bit (for L2 its square). So
 * rows come in the order that the operator gives them.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/hnsw_scan.h"
#include "port/pg_bitutils.h"
#include "scan/executor_internals.h"
#include "scan/table_rows.h"

/* Returns true if the scan searches the graph of a key. */
static bool
is_key_wanted(const VectorScan *so, NodeId key)
{
	GraphSource *graph = graph_source(so);
	int from = 0;
	int end = graph->keys.n;

	while (from < end)
	{
		int middle = from + (end - from) / 2;

		if (graph->keys.graphs[middle].key == key)
			return true;
		if (graph->keys.graphs[middle].key < key)
			from = middle + 1;
		else
			end = middle;
	}
	return false;
}

/*
 * Returns true if the row of a candidate will probably be read. The last candidates that are
 * re-ranked only prove that they are not among the nearest.
 */
static bool
is_row_expected(const VectorScan *so, const Candidate *candidate)
{
	return so->filter != NULL || rows_have_conditions(so) ||
		   candidate - so->queue.candidates < so->order.first + (double) so->order.nreturned;
}

/* The result of a test before re-ranking. */
typedef enum EarlyTest
{
	NOT_TESTED,
	PASSED,
	REJECTED,
} EarlyTest;

/*
 * Tests the elements that have a single row against the TID set and, if `in_table` is set, in the
 * table. Makes those that fail invalid.
 */
static void
test_rows(VectorScan *so, const Candidate *candidates, ElementRef *refs, int n, bool in_table,
		  EarlyTest *tests)
{
	int open[RERANK_BATCH];
	int nopen = 0;

	for (int i = 0; i < n; i++)
	{
		const NodeRow *row = &refs[i].row;

		if (!refs[i].valid || node_row_is_shared(row) || !ItemPointerIsValid(&row->heap_tid))
			continue;
		if (results_exclude(&so->results, &row->heap_tid))
			tests[i] = REJECTED;
		else if (in_table)
		{
			internals_prefetch_row(so, &row->heap_tid);
			open[nopen++] = i;
		}
	}
	for (int k = 0; k < nopen; k++)
		internals_prefetch_tuple(so, &refs[open[k]].row.heap_tid);
	for (int k = 0; k < nopen; k++)
	{
		int i = open[k];

		tests[i] = rows_test(so, (RowPlace){candidates[i].node}, &refs[i].row.heap_tid) ? PASSED
																						: REJECTED;
	}
	for (int i = 0; i < n; i++)
		refs[i].valid &= tests[i] != REJECTED;
}

/* Re-ranks an element from the table. A lazy scan only adds a lower bound, if it has one. */
static void
rerank_in_table(VectorScan *so, Candidate candidate, const NodeRow *row, EarlyTest test)
{
	double lower = -INFINITY;

	if (so->order.is_lazy)
	{
		candidate.bound = INFINITY;
		rerank_read_bounds(so, &candidate, 1);
		lower = scan_lazy_bound(so, candidate.dist - candidate.bound, candidate.bound);
	}
	if (code_can_estimate(lower))
	{
		ScanResult *result = results_add_element(&so->results, candidate.node, lower, row);

		result->is_bound = true;
		result->is_tested = test == PASSED;
	}
	else
		rows_rerank_element(so, candidate.node, *row);
}

void
rerank_candidates(VectorScan *so, const Candidate *candidates, int n)
{
	GraphSource *graph = graph_source(so);
	bool has_vectors = so->query.given && so->state->vector_quantizer != NULL;
	bool in_table = has_vectors && scan_reranks_in_table(so);
	ElementRef refs[RERANK_BATCH];
	EarlyTest tests[RERANK_BATCH] = {NOT_TESTED};

	page_store_elements(&graph->pages->reader,
						so->query.given && !has_vectors ? graph->by_code : NULL, candidates, n,
						refs);
	for (int i = 0; i < n; i++)
	{
		/* a row of another key is never returned, wherever a link has led */
		if (so->state->params.nkeys > 0 && !is_key_wanted(so, refs[i].key))
			refs[i].valid = false;
		scan_unmark_rows(so, &refs[i].row);
	}
	/* a cutoff needs the distances of rows that fail in the table */
	test_rows(so, candidates, refs, n,
			  so->cutoff == NULL && rows_have_conditions(so) &&
				  scan_observed_selectivity(so, false) < TEST_FIRST_SELECTIVITY,
			  tests);
	for (int i = 0; i < n && in_table && !so->order.is_lazy; i++)
		if (refs[i].valid && ItemPointerIsValid(&refs[i].row.heap_tid))
			internals_prefetch_row(so, &refs[i].row.heap_tid);
	for (int i = 0; i < n && in_table && !so->order.is_lazy; i++)
		if (refs[i].valid && ItemPointerIsValid(&refs[i].row.heap_tid))
			internals_prefetch_tuple(so, &refs[i].row.heap_tid);
	if (has_vectors)
		vectors_rerank(&graph->pages->reader, so->query.by_vector, refs, n, graph->vector_copy);
	for (int i = 0; i < n; i++)
		if (tests[i] == REJECTED)
		{
			rows_reject(so);
			so->counters.reranked--;
		}
		else if (refs[i].valid && in_table && refs[i].vector == NO_VECTOR)
			rerank_in_table(so, candidates[i], &refs[i].row, tests[i]);
		else if (refs[i].valid)
		{
			ScanResult *result =
				results_add_element(&so->results, candidates[i].node, refs[i].dist, &refs[i].row);

			result->is_tested = tests[i] == PASSED;
			if (ItemPointerIsValid(&result->heap_tid) && is_row_expected(so, &candidates[i]))
				internals_prefetch_row(so, &result->heap_tid);
		}
}

void
rerank_read_bounds(void *arg, Candidate *candidates, int n)
{
	const VectorScan *so = arg;
	GraphSource *graph = graph_source(so);
	/* the estimates of a sketch may be wrong by any amount */
	bool is_unbounded = so->type->sketch_dims > 0;
	bool has_bounds = so->query.given && so->state->vector_quantizer != NULL && !is_unbounded;
	NodeId nodes[BOUND_BATCH] = {0};
	Candidate found[BOUND_BATCH];

	for (int i = 0; i < n; i++)
		nodes[i] = candidates[i].node;
	if (has_bounds)
	{
		page_store_fetch(&graph->pages->store, nodes, n);
		nodes_estimate(&graph->pages->reader, graph->by_code, 0, nodes, n, true, found, NULL);
	}
	for (int i = 0; i < n; i++)
	{
		/* a node that was removed in the meantime is noticed when its element is read */
		if (has_bounds && found[i].node != NODE_NONE)
			candidates[i].bound = found[i].bound;
		else if (is_unbounded)
			candidates[i].bound = INFINITY;
		else if (so->query.given && so->state->vector_quantizer == NULL)
			/* the estimate is the exact distance, except for rounding */
			candidates[i].bound = code_rounding(graph->by_code, candidates[i].dist);
	}
}

/* Orders TIDs by their bytes, for qsort() and bsearch(). */
static int
compare_tids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(ItemPointerData));
}

/* Returns true if the scan has got a row of the cursor's element before the last restart. */
static bool
is_repeated(const DuplicateCursor *cursor, const ItemPointerData *tid)
{
	return cursor->restart_xid != 0 &&
		   (compare_tids(tid, &cursor->own_row) == 0 ||
			(cursor->nsorted > 0 &&
			 bsearch(tid, cursor->rows, cursor->nsorted, sizeof(*tid), compare_tids) != NULL));
}

/* Appends n rows to cursor->rows, whose size is a power of two. Frees it after the last list. */
static void
remember_rows(const VectorScan *so, DuplicateCursor *cursor, const ItemPointerData *tids, int n)
{
	if (cursor->list == NODE_NONE && cursor->rows != NULL)
		pfree(cursor->rows);
	else if (cursor->list != NODE_NONE && n > 0)
	{
		Size size = pg_nextpower2_64(cursor->nrows + n) * sizeof(*tids);

		if (cursor->rows == NULL)
			cursor->rows = MemoryContextAlloc(so->scan_cxt, size);
		else if (cursor->nrows + n > pg_nextpower2_64(cursor->nrows))
			cursor->rows = repalloc_huge(cursor->rows, size);
		memcpy(cursor->rows + cursor->nrows, tids, n * sizeof(*tids));
		cursor->nrows += n;
	}
}

/* Leaves out the rows that are killed, and those that a cursor finds again after a restart. */
int
rerank_read_duplicates(void *arg, DuplicateCursor *cursor, const ItemPointerData **tids)
{
	const VectorScan *so = arg;
	GraphSource *graph = graph_source(so);
	uint64 restart_xid = cursor->restart_xid;
	int n = duplicates_next(&graph->pages->reader, cursor, graph->tids);
	int npassing = 0;

	if (cursor->restart_xid != restart_xid && cursor->nrows > 0)
	{
		qsort(cursor->rows, cursor->nrows, sizeof(ItemPointerData), compare_tids);
		cursor->nsorted = cursor->nrows;
	}
	for (int i = 0; i < n; i++)
		if (!scan_unmark(so, &graph->tids[i]) && !is_repeated(cursor, &graph->tids[i]))
			graph->tids[npassing++] = graph->tids[i];
	if (graph->pages->reader.lock)
		remember_rows(so, cursor, graph->tids, npassing);
	*tids = graph->tids;
	return npassing;
}
