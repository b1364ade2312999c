/*
 * results.c: the rows whose exact distances are known, nearest first.
 */
#include "postgres.h"

#include <math.h>

#include "scan/results.h"

/*
 * Number of TIDs in ScanResults.returned from which they are moved to the TID set `done`. That is
 * smaller for many rows, but takes long to create for a large table.
 */
#define MAX_RETURNED 8192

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
results_init(ScanResults *results, MemoryContext cxt, DuplicateReader read_duplicates, void *arg)
{
	*results = (ScanResults){cxt, read_duplicates, arg, pairingheap_allocate(result_compare, NULL)};
	initStringInfo(&results->returned);
	results_reset(results);
}

void
results_reset(ScanResults *results)
{
	results_forget(results);
	results->last_dist = -INFINITY;
	results->ntaken = results->nrejected = 0;
	results->nfailed = results->ndropped = results->ndropped_before_inline = 0;
	resetStringInfo(&results->returned);
	results->tid_set = results->done = NULL;
	results->tid_set_was_tested = false;
	results->tests = (TableTests){0};
}

ScanResult *
results_add(ScanResults *results, NodeId element, double dist, const ItemPointerData *heap_tid,
			NodeId duplicates)
{
	ScanResult *result = MemoryContextAlloc(results->cxt, sizeof(ScanResult));

	Assert(element != NODE_NONE || (duplicates == NODE_NONE && ItemPointerIsValid(heap_tid)));
	result->dist = results->are_unordered ? 0 : isnan(dist) ? INFINITY : dist;
	result->heap_tid = *heap_tid;
	ItemPointerSetInvalid(&result->second_tid);
	result->element = element;
	result->duplicates = duplicates;
	result->is_bound = result->is_tested = false;
	result->nrejected = (uint32) results->nrejected;
	pairingheap_add(results->heap, &result->heap_node);
	return result;
}

ScanResult
results_remove(ScanResults *results)
{
	ScanResult *nearest =
		pairingheap_container(ScanResult, heap_node, pairingheap_remove_first(results->heap));
	ScanResult copy = *nearest;

	pfree(nearest);
	return copy;
}

void
results_hold(ScanResults *results)
{
	MemoryContext old = MemoryContextSwitchTo(results->cxt);

	results->held = lappend(results->held, pairingheap_remove_first(results->heap));
	results->ntaken++;
	MemoryContextSwitchTo(old);
}

void
results_release(ScanResults *results)
{
	ListCell *cell;

	foreach (cell, results->held)
		pairingheap_add(results->heap, lfirst(cell));
	results->ntaken -= list_length(results->held);
	list_free(results->held);
	results->held = NIL;
}

void
results_skip(ScanResults *results)
{
	(void) results_remove(results);
	results->ntaken++;
	results_note_failed(results);
}

int
results_remove_bounds(ScanResults *results, int n, ScanResult *bounds)
{
	List *exact = NIL;
	ListCell *cell;
	int nbounds = 0;

	for (; n > 0 && results_nearest(results) != NULL; n--)
		if (results_nearest(results)->is_bound)
			bounds[nbounds++] = results_remove(results);
		else
			exact = lappend(exact, pairingheap_remove_first(results->heap));
	foreach (cell, exact)
		pairingheap_add(results->heap, lfirst(cell));
	list_free(exact);
	return nbounds;
}

void
results_forget(ScanResults *results)
{
	pairingheap_reset(results->heap);
	results->held = NIL;
	results->ntids = results->next_tid = 0;
	results->duplicates.list = NODE_NONE;
}

/* Moves the TIDs of results->returned to results->done. */
static void
move_returned(ScanResults *results)
{
	Assert(results->returned.len % sizeof(ItemPointerData) == 0);
	if (results->done == NULL)
		results->done = tidset_create(results->cxt);
	for (int at = 0; at < results->returned.len; at += sizeof(ItemPointerData))
		tidset_add(results->done, (ItemPointerData *) (results->returned.data + at));
	resetStringInfo(&results->returned);
}

void
results_leave_out_returned(ScanResults *results)
{
	results_forget(results);
	results->last_dist = -INFINITY;
	results->ntaken = results->nrejected = 0;
	move_returned(results);
}

bool
results_take(ScanResults *results)
{
	ScanResult result = results_remove(results);

	Assert(!result.is_bound);
	/* results_next_row() has returned all rows of the previous result */
	Assert(results->next_tid == results->ntids && results->duplicates.list == NODE_NONE);
	results->ntaken++;
	results->last_dist = result.dist;
	results->last_is_tested = result.is_tested;
	results->next_tid = 0;
	results->ntids = ItemPointerIsValid(&result.heap_tid) + ItemPointerIsValid(&result.second_tid);
	results->own_tids[0] = result.heap_tid;
	results->own_tids[1] = result.second_tid;
	results->tids = results->own_tids;
	results->place = (RowPlace){result.element};
	results->duplicates = (DuplicateCursor){result.element, result.duplicates, result.heap_tid};
	return results->ntids > 0 || result.duplicates != NODE_NONE;
}

const ItemPointerData *
results_next_row(ScanResults *results)
{
	for (;;)
	{
		const ItemPointerData *tid;

		if (results->next_tid == results->ntids)
		{
			if (results->duplicates.list == NODE_NONE)
				return NULL;
			results->place = (RowPlace){results->duplicates.list, true};
			results->ntids =
				results->read_duplicates(results->arg, &results->duplicates, &results->tids);
			results->next_tid = 0;
			continue;
		}
		tid = &results->tids[results->next_tid++];
		if (results->done != NULL && tidset_has(results->done, tid))
			continue;
		if (results->returned.len == MAX_RETURNED * sizeof(ItemPointerData))
			move_returned(results);
		appendBinaryStringInfo(&results->returned, (const char *) tid, sizeof(ItemPointerData));
		return tid;
	}
}
