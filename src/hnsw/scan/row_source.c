/*
 * row_source.c: estimates the distances of the rows of a TID set, such as the rows that pass the
 * query's filter.
 *
 * The row map leads from a row's TID to its element. If the index has 1-bit codes, these give a
 * lower bound of each row's distance. Elements are then read in the order of their bounds, a few in
 * each step, until the scan has its rows. So a query with a LIMIT reads few of their pages.
 *
 * An entry of the row map may be outdated, so the element is used only if it has the row's TID,
 * itself or among its duplicates. Rows whose element was not found are read from the table.
 * So each row of the TID set is returned.
 *
 * Locks: none.
 */
#include "postgres.h"

#include <math.h>

#include "access/tableam.h"
#include "hnsw/hnsw_scan.h"
#include "miscadmin.h"
#include "scan/table_rows.h"

/* Rows whose 1-bit codes or elements are fetched together. */
#define BATCH 64
/*
 * Standard deviations by which a lower bound is below the estimate of a 1-bit code. Two of 10,000
 * rows are nearer than that, and even these are usually read in time.
 */
#define BOUND_DEVIATIONS 3.5f
/*
 * Each step reads this fraction of the number of rows that have been read before, and BATCH more.
 */
#define STEP_GROWTH 0.25

/* The state of a scan that orders the rows of a TID set. */
struct RowSource
{
	const TidSet *tid_set;
	MappedRow *rows;
	/* the rows whose elements have not been read: `node` indexes `rows`, `dist` is a lower bound */
	CandidateQueue unread;
	int nread;
	VisitedSet queued;  /* elements that have been added to the scan's queue */
	TidSet *duplicates; /* the rows of those that have duplicates */
	TidSet *missing;    /* rows that have to be read from the table at the end of the step */
};

/*
 * Returns true if the elements of rows need to be read only in the order of their 1-bit codes. The
 * estimates of sketches have no bounds. In other tables than heaps, the row map may lack some of an
 * element's rows, which are recognized as its duplicates only if all are read in one step.
 */
static bool
can_read_lazily(const VectorScan *so)
{
	return graph_state(so->state)->layout.one_bit_size > 0 && so->type->sketch_dims == 0 &&
		   so->desc->heapRelation->rd_tableam == GetHeapamTableAmRoutine();
}

/* Notes the rows of an element that has duplicates. They are all found when it is re-ranked. */
static void
note_duplicates(VectorScan *so, RowSource *source, NodeId element, const NodeRow *row)
{
	GraphSource *graph = graph_source(so);
	DuplicateCursor cursor = {element, row->duplicates};
	ItemPointerData second = tid_unmarked(&row->second_tid);

	if (tidset_has(source->tid_set, &row->heap_tid))
		tidset_add(source->duplicates, &row->heap_tid);
	if (ItemPointerIsValid(&second) && tidset_has(source->tid_set, &second))
		tidset_add(source->duplicates, &second);
	while (cursor.list != NODE_NONE)
	{
		int n = duplicates_next(&graph->pages->reader, &cursor, graph->tids);

		for (int i = 0; i < n; i++)
		{
			ItemPointerData tid = tid_unmarked(&graph->tids[i]);

			if (tidset_has(source->tid_set, &tid))
				tidset_add(source->duplicates, &tid);
		}
	}
}

/* Reads the elements of at most BATCH rows, and adds them to the scan's queue. */
static void
read_elements(VectorScan *so, RowSource *source, const MappedRow *rows, int n)
{
	GraphSource *graph = graph_source(so);
	Candidate *out = queue_reserve(&so->queue, n);
	int nout = 0;
	NodeId nodes[BATCH] = {0};
	NodeRow found_rows[BATCH];
	Candidate found[BATCH];

	for (int i = 0; i < n; i++)
		nodes[i] = rows[i].node;
	page_store_fetch(&graph->pages->store, nodes, n);
	nodes_estimate(&graph->pages->reader, graph->by_code, 0, nodes, n, false, found, found_rows);
	for (int i = 0; i < n; i++)
	{
		NodeRow *row = &found_rows[i];
		bool is_live = found[i].node != NODE_NONE && !(found[i].flags & CANDIDATE_DEAD);
		bool is_killed = is_live && scan_unmark(so, &row->heap_tid);
		bool is_own = is_live && memcmp(&row->heap_tid, &rows[i].tid, sizeof(ItemPointerData)) == 0;
		bool is_shared = is_live && node_row_is_shared(row);

		/* an element may be read for several rows, and gain or lose duplicates in between */
		if ((is_shared || (is_own && !is_killed)) && visited_add(&source->queued, nodes[i]))
		{
			out[nout++] = found[i];
			if (is_shared)
				note_duplicates(so, source, nodes[i], row);
		}
		if (!is_own)
			tidset_add(source->missing, &rows[i].tid);
	}
	queue_added(&so->queue, nout);
}

/* Adds at most BATCH rows to source->unread, with lower bounds from their 1-bit codes. */
static void
bound_rows(VectorScan *so, RowSource *source, const MappedRow *rows, int n)
{
	GraphSource *graph = graph_source(so);
	int first = source->unread.n;
	Candidate *out = queue_reserve(&source->unread, n);
	NodeId nodes[BATCH] = {0};

	for (int i = 0; i < n; i++)
		nodes[i] = rows[i].node;
	one_bit_fetch(&graph->pages->reader, &graph->pages->queue, nodes, n);
	Assert(first + n <= source->tid_set->nrows);
	memcpy(source->rows + first, rows, n * sizeof(MappedRow));
	(void) one_bit_estimate(&graph->pages->reader, &graph->pages->queue, graph->by_code, out);
	for (int i = 0; i < n; i++)
		out[i] =
			(Candidate){.dist = out[i].dist - BOUND_DEVIATIONS * out[i].bound, .node = first + i};
	queue_added(&source->unread, n);
}

/* Looks up all rows of the TID set in the row map. Reads their elements, unless that can wait. */
static void
look_up_rows(VectorScan *so, RowSource *source)
{
	const TidSet *tid_set = source->tid_set;
	bool is_lazy = can_read_lazily(so);
	MapCursor map = {0};
	TidCursor cursor = {0};
	ItemPointerData tids[BATCH];
	int ntids;

	if (is_lazy)
		source->rows = palloc_extended(tid_set->nrows * sizeof(MappedRow), MCXT_ALLOC_HUGE);
	while ((ntids = tidset_read(tid_set, &cursor, tids, BATCH)) > 0)
	{
		NodeId nodes[BATCH];
		MappedRow rows[BATCH];
		int n = 0;

		CHECK_FOR_INTERRUPTS();
		rowmap_find(&graph_source(so)->pages->reader, &map, tids, ntids, nodes);
		for (int i = 0; i < ntids; i++)
			if (nodes[i] == NODE_NONE)
				tidset_add(source->missing, &tids[i]);
			else
				rows[n++] = (MappedRow){nodes[i], tids[i]};
		(is_lazy ? bound_rows : read_elements)(so, source, rows, n);
		so->counters.entries += n;
	}
}

/*
 * Reads the elements of the `wanted` rows with the least bounds. Returns a lower bound of the
 * distances of the unread rows; INFINITY if there are none.
 */
static float
read_nearest(VectorScan *so, RowSource *source, double wanted)
{
	float horizon = -INFINITY;

	while (wanted > 0)
	{
		const Candidate *nearest;
		int n = queue_take(&source->unread, (int) Min(ceil(wanted), BATCH), &nearest);
		MappedRow rows[BATCH];

		if (n == 0)
			return INFINITY;
		CHECK_FOR_INTERRUPTS();
		for (int i = 0; i < n; i++)
			rows[i] = source->rows[nearest[i].node];
		horizon = nearest[n - 1].dist;
		read_elements(so, source, rows, n);
		source->nread += n;
		wanted -= n;
	}
	return horizon;
}

/* Computes the distances of source->missing from the table, except for rows of queued elements. */
static void
read_missing(VectorScan *so, RowSource *source)
{
	TidCursor cursor = {0};
	ItemPointerData tid;

	while (tidset_read(source->missing, &cursor, &tid, 1) > 0)
		if (tidset_has(source->duplicates, &tid))
			tidset_remove(source->missing, &tid);
	rows_rerank_tid_set(so, source->missing);
	tidset_clear(source->missing);
}

RowSource *
row_source_begin(VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	RowSource *source = palloc0(sizeof(RowSource));

	Assert(so->results.tid_set != NULL && so->query.given);
	source->tid_set = so->results.tid_set;
	queue_init(&source->unread, so->scan_cxt, NULL, NULL);
	visited_init(&source->queued);
	source->duplicates = tidset_create(so->scan_cxt);
	source->missing = tidset_create(so->scan_cxt);
	look_up_rows(so, source);
	MemoryContextSwitchTo(old);
	return source;
}

double
row_source_advance(RowSource *source, VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	double needed = so->cutoff == NULL ? so->order.limit - source->nread : 0;
	float horizon = read_nearest(so, source, BATCH + Max(STEP_GROWTH * source->nread, needed));

	read_missing(so, source);
	MemoryContextSwitchTo(old);
	return horizon;
}
