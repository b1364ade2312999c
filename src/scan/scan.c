/*
 * scan.c: the loop that finds a scan's rows, its results, and the memory of a scan.
 *
 * The rows and their order depend on the index, the query and the settings, but not on the number
 * of rows that are asked for: a longer answer begins with the shorter one.
 *
 * In strict order, a row must not be returned after a farther one.  If a row is found too late for
 * this, it is returned after all other rows.  Farther rows that the query's filter dropped do not
 * count, because the user does not see them.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "access/relscan.h"
#include "memory.h"
#include "miscadmin.h"
#include "scan/scan.h"
#include "store/optimistic.h"
#include "utils/memutils.h"

/* Bytes that a scan may keep for the next one. */
#define MAX_SPARE_MEMORY (2 * 1024 * 1024)

static int
result_compare(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	const ScanResult *x = pairingheap_const_container(ScanResult, heap_node, a);
	const ScanResult *y = pairingheap_const_container(ScanResult, heap_node, b);

	if (x->dist != y->dist)
		return x->dist < y->dist ? 1 : -1;
	return (x->element < y->element) - (x->element > y->element);
}

/* Allocates a scan of an index, which can be used for several scan descriptors in turn. */
static HnswScan *
scan_create(Relation index, IndexState *state)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw scan", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	HnswScan *so = palloc0(sizeof(HnswScan));
	size_t scratch = coder_scratch_size(state->coder);
	int nduplicates = Max(state->layout.duplicates_per_slot, 1);

	so->cxt = cxt;
	so->scan_cxt = AllocSetContextCreate(cxt, "hnsw scan rows", ALLOCSET_SMALL_SIZES);
	so->state = state;
	so->type = element_type(index, state->shape.spec.dims);
	so->pages = page_store_open(index, state, true);
	so->query.vector = palloc_on_line(state->shape.spec.dims * sizeof(float));
	so->query.code_memory = palloc_on_line(code_query_size(state->coder));
	if (state->vector_coder)
	{
		scratch = Max(scratch, coder_scratch_size(state->vector_coder));
		so->query.vector_memory = palloc_on_line(code_query_size(state->vector_coder));
		so->query.vector_copy = palloc_on_line(state->layout.vector_size);
	}
	so->query.scratch = palloc_on_line(scratch);
	so->keys.columns = key_columns_open(index, state);
	so->search = state->shape.nlists > 0 ? list_source_create(so) : graph_source_create(so);
	so->rows = row_source_create(so);
	so->sweep = sweep_source_create(so);
	queue_reset(&so->queue);
	so->results.tids = palloc(nduplicates * sizeof(ItemPointerData));
	so->results.included = palloc(nduplicates * state->layout.included_size + 1);
	so->results.measured = pairingheap_allocate(result_compare, NULL);
	so->results.late = pairingheap_allocate(result_compare, NULL);
	initStringInfo(&so->results.returned);
	MemoryContextSwitchTo(old);
	return so;
}

void
scan_open(IndexScanDesc desc, RowFilter *filter)
{
	Relation index = desc->indexRelation;
	IndexState *state = index_state_get(index);
	HnswScan *so = state->spare_scan;
	PlanState *node;
	MemoryContext old;

	if (desc->opaque != NULL)
		return;
	/* as long-lived as the scan; the caller's context may be emptied after each row */
	old = MemoryContextSwitchTo(GetMemoryChunkContext(desc));
	state->spare_scan = NULL;
	if (so != NULL)
		MemoryContextSetParent(so->cxt, CurrentMemoryContext);
	else
		so = scan_create(index, state);
	MemoryContextSwitchTo(old);
	desc->opaque = so;
	so->desc = desc;
	so->filter = filter;
	reader_init(&so->pages->reader, index, state);
	so->nodes = running_nodes(desc, filter != NULL ? filter->node : NULL);
	node = so->nodes.node;
	if (node != NULL && node->instrument == NULL)
		/* The executor then counts dropped rows there. It is never started, so it costs no time. */
		node->instrument =
			MemoryContextAllocZero(node->state->es_query_cxt, sizeof(*node->instrument));
	if (node != NULL && node->plan->qual != NIL)
	{
		so->cutoff = cutoff_find(node);
		so->tests = included_tests_find(node, index, state);
	}
	heap_open(so);
}

/*
 * Returns the number of rows in the index: as VACUUM or ANALYZE has counted them or, if neither has
 * run since the index was created on an empty table, estimated from the size of the file.
 */
static double
count_rows(const HnswScan *so)
{
	Relation index = so->desc->indexRelation;
	const PageLayout *layout = &so->state->layout;
	double counted = Max(index->rd_rel->reltuples, so->state->tuples);

	if (counted > 0)
		return counted;
	return (double) RelationGetNumberOfBlocks(index) * BLCKSZ /
		   (layout->slot_size + layout->vector_size);
}

void
scan_start(HnswScan *so, const ScanSettings *settings)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	const ScanKeyData *order = &so->desc->orderByData[0];
	bool by_lists = so->state->shape.nlists > 0;
	ScanQuery *query = &so->query;
	bool is_index_scan = so->nodes.node != NULL && IsA(so->nodes.node, IndexScanState);

	so->settings = *settings;
	so->counters = (ScanCounters){
		.index = RelationGetRelid(so->desc->indexRelation),
		.by_lists = by_lists,
		.ef_search = by_lists ? settings->probes : settings->ef_search,
	};
	so->cutoff_dist = NAN;
	so->cut_off = false;
	so->keys.graphs = &so->keys.whole;
	so->keys.n = 1;
	if (so->keys.columns == NULL)
		so->keys.rows = count_rows(so);
	else
	{
		so->keys.n = key_columns_find(so->keys.columns, &so->pages->reader, so->desc->keyData,
									  so->desc->numberOfKeys, &so->keys.graphs);
		so->keys.rows = 0;
		for (int i = 0; i < so->keys.n; i++)
			so->keys.rows += so->keys.graphs[i].count;
	}
	so->keys.rows = Max(so->keys.rows, 1);
	if (so->tests != NULL)
		included_tests_start(so->tests);
	query->given =
		!(order->sk_flags & SK_ISNULL) &&
		element_read(so->type, so->state->shape.spec.dims, order->sk_argument, query->vector);
	if (query->given)
	{
		query->by_code = query->by_vector =
			coder_query(so->state->coder, query->code_memory, query->vector, query->scratch);
		if (so->state->vector_coder != NULL)
			query->by_vector = coder_query(so->state->vector_coder, query->vector_memory,
										   query->vector, query->scratch);
		if (scan_measures_in_table(so))
			query->value = PG_DETOAST_DATUM_COPY(order->sk_argument);
	}
	so->counters.has_query = query->given;
	so->results.floor = -INFINITY;
	if (is_index_scan ? so->cutoff != NULL && so->nodes.limit == NULL : so->filter != NULL)
	{
		/*
		 * A filtered scan ends after the rows of its bitmap, and a query for all rows within a
		 * distance ends there, so they need no other limit.
		 */
		if (so->settings.iterative_scan == ITERATIVE_SCAN_OFF)
			so->settings.iterative_scan = ITERATIVE_SCAN_STRICT;
		so->settings.max_scan_tuples = INT_MAX;
	}
	if (is_index_scan)
		so->filter = so->nodes.node->qual != NULL ? table_filter_create(so) : NULL;
	MemoryContextSwitchTo(old);
}

void
scan_reset(HnswScan *so)
{
	ScanResults *results = &so->results;

	queue_reset(&so->queue);
	pairingheap_reset(results->measured);
	pairingheap_reset(results->late);
	so->source = NULL;
	so->counters.index = InvalidOid;
	so->search->started = so->rows->started = so->sweep->started = false;
	so->search->ended = so->rows->ended = so->sweep->ended = false;
	results->ntaken = results->npassed = results->ndropped = 0;
	results->ntids = results->next_tid = 0;
	results->duplicates.list = NODE_NONE;
	resetStringInfo(&results->returned);
	results->set = results->done = NULL;
	MemoryContextReset(so->scan_cxt);
}

void
scan_close(HnswScan *so)
{
	IndexState *state = so->state;

	scan_reset(so);
	if (so->table != NULL)
		table_end(so);
	so->cutoff = NULL;
	so->tests = NULL;
	so->pages->wanted = NULL;
	memset(&so->totals, 0, sizeof(so->totals));
	if (state->spare_scan == NULL && MemoryContextMemAllocated(so->cxt, true) <= MAX_SPARE_MEMORY)
	{
		state->spare_scan = so;
		MemoryContextSetParent(so->cxt, state->cxt);
	}
	else
		MemoryContextDelete(so->cxt);
}

void
results_add(HnswScan *so, NodeId element, double dist, const ItemPointerData *heap_tid,
			NodeId duplicates)
{
	ScanResult *result = MemoryContextAlloc(so->scan_cxt, sizeof(ScanResult));

	result->dist = isnan(dist) ? INFINITY : dist;
	result->heap_tid = *heap_tid;
	result->element = element;
	result->duplicates = duplicates;
	pairingheap_add(so->results.measured, &result->heap_node);
	if (so->heap.index != NULL && ItemPointerIsValid(heap_tid))
		/* the row may be returned: the executor then reads its line pointer */
		reader_fetch(
			&so->heap, ItemPointerGetBlockNumber(heap_tid), 0,
			Min(SizeOfPageHeaderData + ItemPointerGetOffsetNumber(heap_tid) * sizeof(ItemIdData),
				BLCKSZ));
}

void
results_count_dropped(HnswScan *so)
{
	const PlanState *node = so->nodes.node;
	const LimitState *limit = so->nodes.limit;
	double returned = (double) so->counters.returned;
	double dropped = 0;

	if (node != NULL)
		dropped = node->instrument->nfiltered1 + node->instrument->nfiltered2;
	if (returned == 0)
		so->results.dropped_before = dropped;
	dropped -= so->results.dropped_before;
	/* the LIMIT also knows what joins have dropped */
	if (limit != NULL)
		dropped = returned - (double) limit->position;
	so->results.ndropped = (int64) Max(Min(dropped, returned), 0);
}

void
results_note_dropped(HnswScan *so, double n)
{
	double more = Max(n - (double) so->results.ndropped, 0);

	InstrCountFiltered1(so->nodes.node, more);
	so->results.dropped_before += more;
}

int
results_read_duplicates(HnswScan *so, DuplicateCursor *cursor, ItemPointerData *tids)
{
	int size = so->state->layout.included_size;
	int n = duplicates_next(&so->pages->reader, cursor, tids,
							so->tests != NULL ? so->results.included : NULL);
	int npassing = 0;

	if (so->tests == NULL)
		return n;
	for (int i = 0; i < n; i++)
		if (included_tests_pass(so->tests, so->results.included + i * size))
			tids[npassing++] = tids[i];
	return npassing;
}

/* Discards the candidates and results that have not been returned. */
static void
forget_found(HnswScan *so)
{
	queue_reset(&so->queue);
	pairingheap_reset(so->results.measured);
}

void
results_leave_out_returned(HnswScan *so)
{
	ScanResults *results = &so->results;

	forget_found(so);
	pairingheap_reset(results->late);
	results->done = rowset_from_tids(so->scan_cxt, (ItemPointerData *) results->returned.data,
									 results->returned.len / sizeof(ItemPointerData));
}

bool
results_use_late(HnswScan *so)
{
	ScanResults *results = &so->results;
	pairingheap *late = results->late;

	forget_found(so);
	if (pairingheap_is_empty(late))
		return false;
	results->late = results->measured;
	results->measured = late;
	results->floor = results->last_dist = -INFINITY;
	so->source->target = PG_UINT64_MAX;
	return true;
}

/*
 * Measures candidates until the nearest result is certain, and returns it. Returns NULL if the
 * source has to search for more first.
 */
static ScanResult *
find_result(HnswScan *so)
{
	pairingheap *measured = so->results.measured;

	while (so->results.ntaken < so->source->target)
	{
		if (!pairingheap_is_empty(measured))
		{
			ScanResult *nearest =
				pairingheap_container(ScanResult, heap_node, pairingheap_first(measured));

			if (!queue_may_be_nearer(so, nearest->dist))
				return nearest;
		}
		if (!queue_measure(so))
			return NULL;
	}
	return NULL;
}

/*
 * Removes the nearest result.  next_row_of_result() returns its rows next, unless strict order
 * forbids that: then the result becomes a late one.
 */
static void
take_result(HnswScan *so, ScanResult *result)
{
	ScanResults *results = &so->results;

	results_count_dropped(so);
	if (so->counters.returned - results->ndropped > results->npassed)
	{
		results->npassed = so->counters.returned - results->ndropped;
		results->floor = results->last_dist;
	}
	results->ntaken++;
	(void) pairingheap_remove_first(results->measured);
	if (result->dist < results->floor && so->settings.iterative_scan != ITERATIVE_SCAN_RELAXED)
	{
		pairingheap_add(results->late, &result->heap_node);
		so->counters.kept_back++;
		return;
	}
	results->last_dist = result->dist;
	results->next_tid = 0;
	results->ntids = ItemPointerIsValid(&result->heap_tid);
	results->tids[0] = result->heap_tid;
	results->duplicates = (DuplicateCursor){result->element, result->duplicates};
	pfree(result);
}

/*
 * Sets desc->xs_heaptid to the next row of the result that was taken last.  Returns false if it has
 * no more.
 */
static bool
next_row_of_result(HnswScan *so)
{
	ScanResults *results = &so->results;

	for (;;)
	{
		const ItemPointerData *tid = &results->tids[results->next_tid];

		if (results->next_tid == results->ntids)
		{
			if (results->duplicates.list == NODE_NONE)
				return false;
			results->ntids = results_read_duplicates(so, &results->duplicates, results->tids);
			results->next_tid = 0;
			continue;
		}
		results->next_tid++;
		if ((results->set != NULL && !rowset_has(results->set, tid)) ||
			(results->done != NULL && rowset_has(results->done, tid)))
			continue;
		so->desc->xs_heaptid = *tid;
		heap_hand_over(so, tid);
		if (results->set == NULL && so->source != so->sweep)
			/* another source may find it again */
			appendBinaryStringInfo(&results->returned, (const char *) tid, sizeof(ItemPointerData));
		so->counters.returned++;
		return true;
	}
}

/* Returns true if a result, and so all after it, are too far to pass the filter. */
static bool
is_cut_off(HnswScan *so, const ScanResult *nearest)
{
	/* the filter's limit is evaluated only if there is a row, as in the executor */
	if (isnan(so->cutoff_dist))
		so->cutoff_dist = scan_cutoff_dist(so);
	return nearest->dist > so->cutoff_dist;
}

bool
scan_next_row(HnswScan *so)
{
	while (!next_row_of_result(so))
	{
		ScanResult *nearest = so->source != NULL ? find_result(so) : NULL;

		CHECK_FOR_INTERRUPTS();
		if (nearest == NULL)
		{
			if (!scan_search(so))
				return false;
		}
		else if (so->cutoff == NULL || !so->query.given || !is_cut_off(so, nearest))
			take_result(so, nearest);
		else
		{
			forget_found(so);
			so->source->target = 0;
			/* the lists of ivfflat are not in order: the next ones may have nearer rows */
			so->cut_off =
				so->state->shape.nlists == 0 || so->results.ntaken == so->source->taken_before;
		}
	}
	return true;
}
