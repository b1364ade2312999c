/*
 * row_source.c: estimates the distances of the rows of a TID set, such as the rows that pass the
 * query's filter.
 *
 * The row map leads from a row's TID to its element. If the index has 1-bit codes, these give a
 * lower bound of each row's distance. Elements are then read in the order of their bounds, a few in
 * each step, until the scan has its rows. So a query with a LIMIT reads few of their pages. Nothing
 * is sorted: a step takes all rows below a threshold, and needs one float for each of the others.
 *
 * An entry of the row map may be outdated, so the element is used only if it has the row's TID,
 * itself or among its duplicates. Rows whose element was not found are read from the table.
 * So each row of the TID set is returned.
 *
 * Locks: none.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/tableam.h"
#include "hnsw/hnsw_scan.h"
#include "miscadmin.h"
#include "scan/table_rows.h"

/* Rows whose elements are fetched together. */
#define BATCH 64
/*
 * Standard deviations by which a lower bound is below the estimate of a 1-bit code. Six of 1,000
 * rows are nearer than that, and even these are usually read in time.
 */
#define BOUND_DEVIATIONS 2.5f
/* The threshold of a step is the bound of this rank in a sample of the rows. */
#define THRESHOLD_RANK 16
/* Each step reads FIRST_STEP rows, and this fraction of the number that has been read before. */
#define FIRST_STEP 96
#define STEP_GROWTH 0.5

/* The state of a scan that orders the rows of a TID set. */
struct RowSource
{
	const TidSet *tid_set;
	float *bounds; /* a lower bound for each row, in physical order; NAN once it has been read */
	int64 nbounds;
	int64 nread;
	VisitedSet queued;  /* elements that have been added to the scan's queue */
	TidSet *duplicates; /* the rows of those that have duplicates */
	TidSet *missing;    /* rows that have to be read from the table at the end of the step */
};

/*
 * The estimates of sketches have no bounds. In other tables than heaps, the row map may lack some
 * of an element's rows, which are recognized as its duplicates only if all are read in one step.
 */
bool
row_source_is_lazy(const VectorScan *so)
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
read_elements(VectorScan *so, RowSource *source, MapCursor *map, const ItemPointerData *all,
			  int nall)
{
	GraphSource *graph = graph_source(so);
	Candidate *out = queue_reserve(&so->queue, nall);
	int nout = 0;
	int n = 0;
	NodeId nodes[BATCH];
	ItemPointerData tids[BATCH];
	NodeRow found_rows[BATCH];
	Candidate found[BATCH];

	CHECK_FOR_INTERRUPTS();
	rowmap_find(&graph->pages->reader, map, all, nall, nodes);
	for (int i = 0; i < nall; i++)
		if (nodes[i] == NODE_NONE)
			tidset_add(source->missing, &all[i]);
		else
		{
			nodes[n] = nodes[i];
			tids[n++] = all[i];
		}
	page_store_fetch(&graph->pages->store, nodes, n);
	nodes_estimate(&graph->pages->reader, graph->by_code, 0, nodes, n, false, found, found_rows);
	for (int i = 0; i < n; i++)
	{
		NodeRow *row = &found_rows[i];
		bool is_live = found[i].node != NODE_NONE && !(found[i].flags & CANDIDATE_DEAD);
		bool is_killed = is_live && scan_unmark(so, &row->heap_tid);
		bool is_own = is_live && memcmp(&row->heap_tid, &tids[i], sizeof(ItemPointerData)) == 0;
		bool is_shared = is_live && node_row_is_shared(row);

		/* an element may be read for several rows, and gain or lose duplicates in between */
		if ((is_shared || (is_own && !is_killed)) && visited_add(&source->queued, nodes[i]))
		{
			out[nout++] = found[i];
			if (is_shared)
				note_duplicates(so, source, nodes[i], row);
		}
		if (!is_own)
			tidset_add(source->missing, &tids[i]);
	}
	queue_added(&so->queue, nout);
}

/* Reads the elements of all rows of the TID set. */
static void
read_all(VectorScan *so, RowSource *source)
{
	MapCursor map = {0};
	TidCursor cursor = {0};
	ItemPointerData tids[BATCH];

	for (int n; (n = tidset_read(source->tid_set, &cursor, tids, BATCH)) > 0;)
	{
		read_elements(so, source, &map, tids, n);
		so->counters.entries += n;
	}
}

/* Computes source->bounds from the 1-bit codes. A row that the row map lacks has no bound. */
static void
bound_all(VectorScan *so, RowSource *source)
{
	GraphSource *graph = graph_source(so);
	PageReader *reader = &graph->pages->reader;
	MapCursor map = {0};
	TidCursor cursor = {0};
	ItemPointerData tids[MAP_BATCH];

	source->bounds =
		palloc_extended(tidset_count(source->tid_set) * sizeof(float), MCXT_ALLOC_HUGE);
	for (int n; (n = tidset_read(source->tid_set, &cursor, tids, MAP_BATCH)) > 0;)
	{
		NodeId nodes[MAP_BATCH];
		NodeId mapped[MAP_BATCH];
		Candidate found[MAP_BATCH];
		int nmapped = 0;

		CHECK_FOR_INTERRUPTS();
		rowmap_find(reader, &map, tids, n, nodes);
		for (int i = 0; i < n; i++)
		{
			mapped[nmapped] = nodes[i];
			nmapped += nodes[i] != NODE_NONE;
		}
		one_bit_fetch(reader, &graph->pages->queue, mapped, nmapped);
		so->counters.entries +=
			one_bit_estimate(reader, &graph->pages->queue, graph->by_code, found);
		for (int i = 0, k = 0; i < n; i++)
		{
			float bound = -INFINITY;

			if (nodes[i] != NODE_NONE)
				bound = found[k].dist - BOUND_DEVIATIONS * found[k].bound;
			k += nodes[i] != NODE_NONE;
			source->bounds[source->nbounds++] = isnan(bound) ? -INFINITY : bound;
		}
	}
}

/* Returns a value that about `wanted` bounds do not exceed; INFINITY if there are about as few. */
static float
choose_threshold(const RowSource *source, int64 wanted)
{
	float least[THRESHOLD_RANK + 1];
	int n = 0;

	/* an odd step follows no period of the table's pages */
	for (int64 i = 0; i < source->nbounds; i += wanted / THRESHOLD_RANK | 1)
	{
		float bound = source->bounds[i];
		int at = n;

		if (isnan(bound))
			continue;
		for (; at > 0 && least[at - 1] > bound; at--)
			least[at] = least[at - 1];
		least[at] = bound;
		n += n < THRESHOLD_RANK;
	}
	return n == THRESHOLD_RANK ? least[n - 1] : INFINITY;
}

/*
 * Reads the elements of about `wanted` rows with the least bounds. Returns a lower bound of the
 * distances of the unread rows; INFINITY if there are none.
 */
static float
read_nearest(VectorScan *so, RowSource *source, int64 wanted)
{
	float threshold = choose_threshold(source, wanted);
	int64 end = source->nread + 2 * wanted;
	MapCursor map = {0};
	TidCursor cursor = {0};
	int64 next = 0; /* the position of the cursor */
	ItemPointerData tids[BATCH];
	int n = 0;

	for (int64 i = 0; i < source->nbounds; i++)
	{
		/* any number of bounds may be equal */
		if (likely(!(source->bounds[i] <= threshold)) ||
			(source->bounds[i] == threshold && source->nread >= end))
			continue;
		source->bounds[i] = NAN;
		source->nread++;
		tidset_skip(source->tid_set, &cursor, i - next);
		next = i + tidset_read(source->tid_set, &cursor, &tids[n++], 1);
		if (n < BATCH)
			continue;
		read_elements(so, source, &map, tids, n);
		n = 0;
	}
	if (n > 0)
		read_elements(so, source, &map, tids, n);
	return source->nread < source->nbounds ? Min(threshold, FLT_MAX) : INFINITY;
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
	visited_init(&source->queued);
	source->duplicates = tidset_create(so->scan_cxt);
	source->missing = tidset_create(so->scan_cxt);
	(row_source_is_lazy(so) ? bound_all : read_all)(so, source);
	MemoryContextSwitchTo(old);
	return source;
}

double
row_source_advance(RowSource *source, VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	double needed = so->cutoff == NULL ? Min(so->order.limit, source->nbounds) - source->nread : 0;
	float horizon =
		read_nearest(so, source, FIRST_STEP + (int64) Max(STEP_GROWTH * source->nread, needed));

	read_missing(so, source);
	MemoryContextSwitchTo(old);
	return horizon;
}
