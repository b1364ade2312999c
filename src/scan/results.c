/*
 * results.c: the rows whose exact distances are known, nearest first.
 */
#include "postgres.h"

#include <math.h>

#include "scan/scan.h"

static int
result_compare(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	const ScanResult *x = pairingheap_const_container(ScanResult, heap_node, a);
	const ScanResult *y = pairingheap_const_container(ScanResult, heap_node, b);

	if (x->dist != y->dist)
		return x->dist < y->dist ? 1 : -1;
	return (x->element < y->element) - (x->element > y->element);
}

void
results_init(HnswScan *so)
{
	int nduplicates = Max(so->state->layout.duplicates_per_slot, 1);

	so->results.tids = palloc(nduplicates * sizeof(ItemPointerData));
	so->results.included = palloc(nduplicates * so->state->layout.included_size + 1);
	so->results.heap = pairingheap_allocate(result_compare, NULL);
	initStringInfo(&so->results.returned);
}

ScanResult *
results_add(HnswScan *so, NodeId element, double dist, const ItemPointerData *heap_tid,
			NodeId duplicates)
{
	ScanResult *result = MemoryContextAlloc(so->scan_cxt, sizeof(ScanResult));

	Assert(element != NODE_NONE || (duplicates == NODE_NONE && ItemPointerIsValid(heap_tid)));
	result->dist = isnan(dist) ? INFINITY : dist;
	result->heap_tid = *heap_tid;
	result->element = element;
	result->duplicates = duplicates;
	result->is_bound = result->is_visible = false;
	pairingheap_add(so->results.heap, &result->heap_node);
	return result;
}

int
results_read_duplicates(HnswScan *so, DuplicateCursor *cursor, ItemPointerData *tids)
{
	int size = so->state->layout.included_size;
	int n = duplicates_next(&so->pages->reader, cursor, tids,
							so->quals != NULL ? so->results.included : NULL);
	int npassing = 0;

	for (int i = 0; i < n; i++)
		if (!scan_unmark(so, &tids[i]) &&
			(so->quals == NULL || included_quals_pass(so->quals, so->results.included + i * size)))
			tids[npassing++] = tids[i];
	return npassing;
}

void
results_forget(HnswScan *so)
{
	queue_reset(&so->queue);
	pairingheap_reset(so->results.heap);
}

void
results_leave_out_returned(HnswScan *so)
{
	ScanResults *results = &so->results;

	Assert(results->returned.len % sizeof(ItemPointerData) == 0);
	results_forget(so);
	results->last_dist = -INFINITY;
	results->done = rowset_from_tids(so->scan_cxt, (ItemPointerData *) results->returned.data,
									 results->returned.len / sizeof(ItemPointerData));
}

void
results_take(HnswScan *so, ScanResult *result)
{
	ScanResults *results = &so->results;

	Assert(!result->is_bound && &result->heap_node == pairingheap_first(results->heap));
	/* all rows of the result before have been returned */
	Assert(results->next_tid == results->ntids && results->duplicates.list == NODE_NONE);
	results->ntaken++;
	(void) pairingheap_remove_first(results->heap);
	results->last_dist = result->dist;
	results->last_is_visible = result->is_visible;
	results->next_tid = 0;
	results->ntids = ItemPointerIsValid(&result->heap_tid);
	results->tids[0] = result->heap_tid;
	results->place = (RowPlace){result->element, PAGE_ELEMENT};
	results->duplicates = (DuplicateCursor){result->element, result->duplicates};
	if (results->ntids == 0 && result->duplicates == NODE_NONE)
	{
		/* an element without rows has taken a place in the search, so the next one is wider */
		so->counters.returned++;
		results_note_failed(results);
	}
	pfree(result);
}

const ItemPointerData *
results_next_row(HnswScan *so)
{
	ScanResults *results = &so->results;

	for (;;)
	{
		const ItemPointerData *tid = &results->tids[results->next_tid];

		if (results->next_tid == results->ntids)
		{
			if (results->duplicates.list == NODE_NONE)
				return NULL;
			results->place = (RowPlace){results->duplicates.list, PAGE_DUPLICATE};
			results->ntids = results_read_duplicates(so, &results->duplicates, results->tids);
			results->next_tid = 0;
			continue;
		}
		results->next_tid++;
		if ((results->set != NULL && !rowset_has(results->set, tid)) ||
			(results->done != NULL && rowset_has(results->done, tid)))
			continue;
		if (so->source == so->search)
			/* another source may find it again */
			appendBinaryStringInfo(&results->returned, (const char *) tid, sizeof(ItemPointerData));
		so->counters.returned++;
		return tid;
	}
}
