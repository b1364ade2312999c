/*
 * row_source.c: estimates the distance of each row of a set, such as the rows that pass the query's
 * filter.
 *
 * The row map leads from a row's TID to its element.  An entry may be outdated, so the element is
 * used only if it has this TID.  If the element has duplicates, the row may be in one of its lists,
 * which are read afterwards.  Rows whose element was not found are read from the table.  So each
 * row of the set is returned.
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

typedef struct SetScan
{
	VectorScan *so;
	StringInfoData shared; /* SharedElement */
	RowSet *missing;       /* rows for which no element is known to have them */
} SetScan;

/* Estimates the distances of a batch that has been fetched. */
static void
estimate_batch(SetScan *set, RowBatch *batch)
{
	VectorScan *so = set->so;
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

			appendBinaryStringInfo(&set->shared, (const char *) &element, sizeof(element));
		}
		else if (is_own && !is_killed)
			out[nout++] = found[i];
		if (!is_own)
			rowset_add(set->missing, &batch->tids[i]);
	}
	queue_added(&so->queue, nout);
	so->counters.nodes += batch->n;
}

/* Finds the elements of a batch of rows, and starts to fetch them. Removes the rows without one. */
static void
fetch_batch(SetScan *set, MapCursor *map, RowBatch *batch)
{
	PageStore *pages = graph_source(set->so)->pages;
	int n = 0;

	rowmap_find(&pages->reader, map, batch->tids, batch->n, batch->nodes);
	for (int i = 0; i < batch->n; i++)
		if (batch->nodes[i] == NODE_NONE)
			rowset_add(set->missing, &batch->tids[i]);
		else
		{
			batch->nodes[n] = batch->nodes[i];
			batch->tids[n++] = batch->tids[i];
		}
	batch->n = n;
	page_store_fetch(&pages->store, batch->nodes, n);
}

/* Looks up and estimates all rows of the set. */
static void
estimate_set(SetScan *set, const RowSet *rows)
{
	MapCursor map = {0};
	RowCursor cursor = {0};
	RowBatch batch;

	while ((batch.n = rowset_read(rows, &cursor, batch.tids, BATCH)) > 0)
	{
		CHECK_FOR_INTERRUPTS();
		fetch_batch(set, &map, &batch);
		estimate_batch(set, &batch);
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
add_shared(SetScan *set)
{
	VectorScan *so = set->so;
	GraphSource *graph = graph_source(so);
	SharedElement *shared = (SharedElement *) set->shared.data;
	int n = set->shared.len / (int) sizeof(SharedElement);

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
			rowset_remove(set->missing, &shared[i].own_tid);
		while (cursor.list != NODE_NONE)
		{
			int nrows = duplicates_next(&graph->pages->reader, &cursor, graph->tids);

			for (int k = 0; k < nrows; k++)
			{
				ItemPointerData tid = tid_unmarked(&graph->tids[k]);

				rowset_remove(set->missing, &tid);
			}
		}
	}
}

void
lookup_set(VectorScan *so)
{
	MemoryContext old;
	SetScan *set;

	Assert(so->results.set != NULL && so->query.given);
	old = MemoryContextSwitchTo(so->scan_cxt);
	set = palloc0(sizeof(SetScan));
	set->so = so;
	initStringInfo(&set->shared);
	set->missing = rowset_create(so->scan_cxt);
	estimate_set(set, so->results.set);
	add_shared(set);
	rows_rerank_set(so, set->missing);
	MemoryContextSwitchTo(old);
}
