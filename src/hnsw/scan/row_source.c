/*
 * row_source.c: estimates the distance of each row of a TID set, such as the rows that pass the
 * query's filter.
 *
 * The row map leads from a row's TID to its element. An entry may be outdated, so the element is
 * used only if it has this TID. If the element has duplicates, the row may be in one of its lists,
 * which are read afterwards. Rows whose element was not found are read from the table. So each row
 * of the TID set is returned.
 *
 * Locks: none.
 */
#include "postgres.h"

#include "hnsw/hnsw_scan.h"
#include "miscadmin.h"
#include "scan/table_rows.h"

/* Elements that are fetched from memory together. */
#define BATCH 64

typedef struct RowBatch
{
	int n;
	NodeId nodes[BATCH];
	ItemPointerData tids[BATCH];
} RowBatch;

/* An element with duplicates, and its first list. */
typedef struct SharedElement
{
	Candidate candidate;
	NodeId duplicates;
	ItemPointerData own_tid;
} SharedElement;

typedef struct TidSetScan
{
	VectorScan *so;
	StringInfoData shared; /* SharedElement */
	TidSet *missing;       /* rows for which no element is known to have them */
} TidSetScan;

/* Estimates the distances of a batch that has been fetched. */
static void
estimate_batch(TidSetScan *tid_set, RowBatch *batch)
{
	VectorScan *so = tid_set->so;
	GraphSource *graph = graph_source(so);
	Candidate *out = queue_reserve(&so->queue, batch->n);
	int nout = 0;
	NodeRow rows[BATCH];
	Candidate found[BATCH];

	nodes_estimate(&graph->pages->reader, graph->by_code, 0, batch->nodes, batch->n, false, found,
				   rows);
	for (int i = 0; i < batch->n; i++)
	{
		bool is_live = found[i].node != NODE_NONE && !(found[i].flags & CANDIDATE_DEAD);
		bool is_killed = is_live && scan_unmark(so, &rows[i].heap_tid);
		bool is_own =
			is_live && memcmp(&rows[i].heap_tid, &batch->tids[i], sizeof(ItemPointerData)) == 0;

		if (is_live && rows[i].duplicates != NODE_NONE)
		{
			SharedElement element = {found[i], rows[i].duplicates, rows[i].heap_tid};

			appendBinaryStringInfo(&tid_set->shared, (const char *) &element, sizeof(element));
		}
		else if (is_own && !is_killed)
			out[nout++] = found[i];
		if (!is_own)
			tidset_add(tid_set->missing, &batch->tids[i]);
	}
	queue_added(&so->queue, nout);
	so->counters.nodes += batch->n;
}

/* Finds the elements of a batch of rows, and starts to fetch them. Removes the rows without one. */
static void
fetch_batch(TidSetScan *tid_set, MapCursor *map, RowBatch *batch)
{
	PageStore *pages = graph_source(tid_set->so)->pages;
	int n = 0;

	rowmap_find(&pages->reader, map, batch->tids, batch->n, batch->nodes);
	for (int i = 0; i < batch->n; i++)
		if (batch->nodes[i] == NODE_NONE)
			tidset_add(tid_set->missing, &batch->tids[i]);
		else
		{
			batch->nodes[n] = batch->nodes[i];
			batch->tids[n++] = batch->tids[i];
		}
	batch->n = n;
	page_store_fetch(&pages->store, batch->nodes, n);
}

/* Looks up and estimates all rows of the TID set. */
static void
estimate_tid_set(TidSetScan *tid_set, const TidSet *rows)
{
	MapCursor map = {0};
	TidCursor cursor = {0};
	RowBatch batch;

	while ((batch.n = tidset_read(rows, &cursor, batch.tids, BATCH)) > 0)
	{
		CHECK_FOR_INTERRUPTS();
		fetch_batch(tid_set, &map, &batch);
		estimate_batch(tid_set, &batch);
	}
}

static int
shared_compare(const void *a, const void *b)
{
	NodeId x = ((const SharedElement *) a)->candidate.node;
	NodeId y = ((const SharedElement *) b)->candidate.node;

	return (x > y) - (x < y);
}

/* Adds each element with duplicates once to the candidates, and removes its rows from `missing`. */
static void
add_shared(TidSetScan *tid_set)
{
	VectorScan *so = tid_set->so;
	GraphSource *graph = graph_source(so);
	SharedElement *shared = (SharedElement *) tid_set->shared.data;
	int n = tid_set->shared.len / (int) sizeof(SharedElement);

	qsort(shared, n, sizeof(SharedElement), shared_compare);
	/* an element that was read for several rows may have had duplicates only some of the times */
	for (int i = so->queue.n - 1; i >= 0 && n > 0; i--)
		if (bsearch(&(SharedElement){so->queue.candidates[i]}, shared, n, sizeof(SharedElement),
					shared_compare) != NULL)
			so->queue.candidates[i] = so->queue.candidates[--so->queue.n];
	for (int i = 0; i < n; i++)
	{
		DuplicateCursor cursor = {shared[i].candidate.node, shared[i].duplicates};

		if (i > 0 && shared[i - 1].candidate.node == shared[i].candidate.node)
			continue;
		*queue_reserve(&so->queue, 1) = shared[i].candidate;
		queue_added(&so->queue, 1);
		if (ItemPointerIsValid(&shared[i].own_tid))
			tidset_remove(tid_set->missing, &shared[i].own_tid);
		while (cursor.list != NODE_NONE)
		{
			int nrows = duplicates_next(&graph->pages->reader, &cursor, graph->tids);

			for (int k = 0; k < nrows; k++)
			{
				ItemPointerData tid = tid_unmarked(&graph->tids[k]);

				tidset_remove(tid_set->missing, &tid);
			}
		}
	}
}

void
lookup_tid_set(VectorScan *so)
{
	MemoryContext old;
	TidSetScan *tid_set;

	Assert(so->results.tid_set != NULL && so->query.given);
	old = MemoryContextSwitchTo(so->scan_cxt);
	tid_set = palloc0(sizeof(TidSetScan));
	tid_set->so = so;
	initStringInfo(&tid_set->shared);
	tid_set->missing = tidset_create(so->scan_cxt);
	estimate_tid_set(tid_set, so->results.tid_set);
	add_shared(tid_set);
	rows_rerank_tid_set(so, tid_set->missing);
	MemoryContextSwitchTo(old);
}
