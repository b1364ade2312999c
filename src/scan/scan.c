/*
 * scan.c: the loop that finds a scan's rows, its results, and the memory of a scan.
 *
 * next_row() finds rows, nearly in order of distance. collect_rows() tests and sorts as many of
 * them as the query needs, and scan_next_row() returns these. "Order" in the README has the rules.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "query/left_out.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "utils/inval.h"
#include "utils/memutils.h"

/* Bytes that a scan may keep for the next one. */
#define MAX_SPARE_MEMORY (2 * 1024 * 1024)
/*
 * A partition sorts this multiple of its expected part of the LIMIT, as it may have more near rows.
 */
#define PARTITION_RESERVE 4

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
	so->scan_cxt = AllocSetContextCreate(cxt, "hnsw scan rows", ALLOCSET_DEFAULT_SIZES);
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
	if (node != NULL && node->plan->qual != NIL)
	{
		so->cutoff = cutoff_find(node, so->nodes.order);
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

/* Returns the state of a scan's order before its first row. */
static ScanOrder
start_order(const HnswScan *so)
{
	const LimitState *limit = so->nodes.limit;
	double fraction = Min(PARTITION_RESERVE * so->nodes.fraction, 1);
	ScanOrder order = {.page = so->nodes.rows, .floor = -INFINITY, .last_dist = -INFINITY};

	if (limit != NULL)
		order.page = limit->noCount ? ALL_ROWS : (double) limit->count;
	if (order.page > EXPECTED_LIMIT && order.page < ALL_ROWS)
		order.page = Max(ceil(order.page * fraction), EXPECTED_LIMIT);
	order.first = order.page = Max(order.page, 1);
	/* the rows of earlier pages are known only if the scan sees all that drops rows */
	if (limit != NULL && !so->nodes.may_drop && table_tests_filter(so))
		order.first += ceil((double) limit->offset * fraction);
	return order;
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
	so->results.last_dist = -INFINITY;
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
	}
	so->counters.has_query = query->given;
	query->value = NULL;
	so->order = start_order(so);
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
	output_reset(&so->output);
	so->source = NULL;
	so->counters.index = InvalidOid;
	so->search->started = so->rows->started = so->sweep->started = false;
	so->search->ended = so->rows->ended = so->sweep->ended = false;
	results->ntaken = results->nfailed = results->ndropped = 0;
	results->ntids = results->next_tid = 0;
	results->duplicates.list = NODE_NONE;
	resetStringInfo(&results->returned);
	results->set = results->done = NULL;
	MemoryContextReset(so->scan_cxt);
	so->queue.candidates = NULL;
	so->queue.size = 0;
	so->output.rows = NULL;
}

void
scan_close(HnswScan *so)
{
	IndexState *state = so->state;

	scan_reset(so);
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

ScanResult *
results_add(HnswScan *so, NodeId element, double dist, const ItemPointerData *heap_tid,
			NodeId duplicates)
{
	ScanResult *result = MemoryContextAlloc(so->scan_cxt, sizeof(ScanResult));

	result->dist = isnan(dist) ? INFINITY : dist;
	result->heap_tid = *heap_tid;
	result->element = element;
	result->duplicates = duplicates;
	result->is_bound = false;
	pairingheap_add(so->results.measured, &result->heap_node);
	if (ItemPointerIsValid(heap_tid))
		heap_prefetch(so, heap_tid);
	return result;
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
	results->last_dist = -INFINITY;
	results->done = rowset_from_tids(so->scan_cxt, (ItemPointerData *) results->returned.data,
									 results->returned.len / sizeof(ItemPointerData));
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
			{
				if (!nearest->is_bound)
					return nearest;
				(void) pairingheap_remove_first(measured);
				table_measure_element(so, nearest->element, &nearest->heap_tid,
									  nearest->duplicates);
				pfree(nearest);
				continue;
			}
		}
		if (!queue_measure(so))
			return NULL;
	}
	return NULL;
}

/* Removes the nearest result.  next_row_of_result() returns its rows next. */
static void
take_result(HnswScan *so, ScanResult *result)
{
	ScanResults *results = &so->results;

	Assert(!result->is_bound && &result->heap_node == pairingheap_first(results->measured));
	results->ntaken++;
	(void) pairingheap_remove_first(results->measured);
	results->last_dist = result->dist;
	results->next_tid = 0;
	results->ntids = ItemPointerIsValid(&result->heap_tid);
	results->tids[0] = result->heap_tid;
	results->duplicates = (DuplicateCursor){result->element, result->duplicates};
	pfree(result);
}

/* Returns the next row of the result that was taken last, or NULL if it has no more. */
static const ItemPointerData *
next_row_of_result(HnswScan *so)
{
	ScanResults *results = &so->results;

	for (;;)
	{
		const ItemPointerData *tid = &results->tids[results->next_tid];

		if (results->next_tid == results->ntids)
		{
			if (results->duplicates.list == NODE_NONE)
				return NULL;
			results->ntids = results_read_duplicates(so, &results->duplicates, results->tids);
			results->next_tid = 0;
			continue;
		}
		results->next_tid++;
		if ((results->set != NULL && !rowset_has(results->set, tid)) ||
			(results->done != NULL && rowset_has(results->done, tid)))
			continue;
		if (results->set == NULL && so->source != so->sweep)
			/* another source may find it again */
			appendBinaryStringInfo(&results->returned, (const char *) tid, sizeof(ItemPointerData));
		so->counters.returned++;
		return tid;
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

/*
 * Ends the search and adds all further rows to the output from the table, if codes cannot estimate
 * distances of the nearest result's magnitude, or if that is cheaper. Returns false if not.
 */
static bool
finish_by_table(HnswScan *so, const ScanResult *nearest)
{
	/* sources that return rows in exact order keep no list of them */
	double after =
		so->results.set != NULL || so->source == so->sweep ? so->results.last_dist : -INFINITY;

	if ((code_can_estimate(nearest->dist) && !scan_table_is_cheaper(so)) ||
		nearest->dist <= after || !table_may_be_read(so))
		return false;
	results_leave_out_returned(so);
	table_sort_rows(so, after, 0);
	return true;
}

/* Returns the next row, whose distance is results.last_dist, or NULL if the search has ended. */
static const ItemPointerData *
next_row(HnswScan *so)
{
	const ItemPointerData *tid;

	while ((tid = next_row_of_result(so)) == NULL)
	{
		ScanResult *nearest = so->source != NULL ? find_result(so) : NULL;

		CHECK_FOR_INTERRUPTS();
		if (nearest == NULL)
		{
			if (!scan_search(so))
				return NULL;
		}
		else if (finish_by_table(so, nearest))
			return NULL;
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
	return tid;
}

/*
 * Adds rows that pass the filter to the output until `wanted` of them are not late. The first
 * `page` rows never are.
 */
static void
collect_rows(HnswScan *so, double wanted, double page)
{
	ScanOrder *order = &so->order;
	double farthest = -INFINITY;

	for (double n = 0; n < wanted;)
	{
		const ItemPointerData *tid = next_row(so);
		double dist = so->results.last_dist;
		/* a query for an earlier page would have returned the farther row already */
		bool late = n >= page && dist < farthest;

		order->ended = tid == NULL;
		if (order->ended)
			return;
		if (!table_test_row(so, tid))
		{
			results_note_failed(&so->results);
			continue;
		}
		output_add(so, tid, dist, late);
		farthest = Max(farthest, dist);
		n += !late;
	}
}

/*
 * Returns the kinds of rows that the index has left out, although the plan assumes there are none.
 */
static int
unexpected_rows(const HnswScan *so)
{
	int kinds = (so->state->flags & META_NO_NULL ? 0 : LEFT_OUT_NO_NULL) |
				(so->state->flags & META_NO_ZERO ? 0 : LEFT_OUT_NO_ZERO);

	return so->nodes.order != NULL ? left_out_marks(so->nodes.order) & kinds : 0;
}

/* Fills the output with the rows that the query is known to need, or else with a single one. */
static void
fill_output(HnswScan *so)
{
	bool is_first = so->source == NULL;

	output_reset(&so->output);
	if (is_first && unexpected_rows(so) != 0)
	{
		/* the next statement gets a new plan, even if its transaction has locked the table */
		AcceptInvalidationMessages();
		table_sort_rows(so, -INFINITY, unexpected_rows(so));
		so->order.ended = true;
	}
	else if (so->settings.iterative_scan == ITERATIVE_SCAN_RELAXED || !so->query.given)
		collect_rows(so, 1, 1);
	else if (is_first)
		collect_rows(so, so->order.first, so->order.page);
	else if (so->nodes.is_fetched)
		/* a cursor that has read many rows is likely to read as many again */
		collect_rows(so, Max(running_fetched_rows(), (double) so->order.nreturned), ALL_ROWS);
	else
		collect_rows(so, 1, 1);
	output_sort(&so->output);
}

/*
 * Raises the floor to the last row returned, unless a join is known to have dropped that row. Rows
 * that the query does not use cannot make later ones late.
 */
static void
note_last_row(HnswScan *so)
{
	ScanOrder *order = &so->order;
	int64 nused = so->nodes.is_direct ? so->nodes.limit->position : order->nreturned;

	if (nused > order->nused && so->settings.iterative_scan != ITERATIVE_SCAN_RELAXED)
		order->floor = order->last_dist;
	order->nused = nused;
	so->results.ndropped = so->results.nfailed + Max(order->nreturned - nused, 0);
}

bool
scan_next_row(HnswScan *so)
{
	ScanOrder *order = &so->order;
	OutputRow row;

	note_last_row(so);
	for (;;)
	{
		while (!output_next(&so->output, &row))
		{
			if (order->ended)
				return false;
			fill_output(so);
		}
		/* if the scan has no other rows, late ones are needed to meet the LIMIT */
		if (row.dist >= order->floor && (!row.late || order->ended))
			break;
		so->counters.kept_back++;
	}
	order->last_dist = row.dist;
	order->nreturned++;
	so->desc->xs_heaptid = row.tid;
	heap_hand_over(so, &row.tid);
	return true;
}
