/*
 * full_scan.c: reads all elements of the index in physical order, and queues them by their
 * estimated distances. In an index with key columns, it reads only the elements of the scan's keys.
 *
 * A scan does this if its search cannot find more rows: nodes may be unreachable, memory is
 * limited, or hardly any row near the query passes the filter. Elements are left out if none of
 * their rows can pass.
 *
 * If the scan has no query vector, all distances are equal. Then elements are queued page by page.
 *
 * The rows without a vector, which follow all others, are read from the lists of their keys.
 *
 * Locks: a page is pinned while it is read, and share-locked during recovery.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "hnsw/hnsw_scan.h"
#include "miscadmin.h"
#include "scan/table_rows.h"

/* Makes an element a candidate; returns false if none of its rows can be returned. */
static bool
read_slot(const VectorScan *so, NodeId node, Slot *slot, Candidate *out)
{
	NodeRow row = row_read(slot);
	float dist = 0;

	if (!slot_is_live(slot))
		return false;
	scan_unmark_rows(so, &row);
	/* an element with duplicates may have other rows */
	if (!node_row_is_shared(&row) &&
		(!ItemPointerIsValid(&row.heap_tid) || results_exclude(&so->results, &row.heap_tid)))
		return false;
	if (so->query.given)
		dist = code_distance(graph_source(so)->by_code, slot_code(slot), NULL);
	*out = (Candidate){
		.dist = isnan(dist) ? INFINITY : dist, .node = node, .generation = slot->generation};
	return true;
}

/* Reads the elements of a page; returns how many candidates there are. */
static int
read_page(const VectorScan *so, BlockNumber block, Page page, Candidate *out)
{
	const PageLayout *layout = &graph_state(so->state)->layout;
	uint32 used = Min(page_tail(page)->used, layout->slots_per_page);
	int n = 0;

	for (uint32 i = 0; i < used; i++)
		if (read_slot(so, node_address(layout, block, i), page_slot(layout, page, i), out + n))
			n++;
	return n;
}

/* Reads the next page that has candidates; returns how many there are. */
static int
read_pages(FullScan *full_scan, VectorScan *so, Candidate *out)
{
	PageReader *reader = &graph_source(so)->pages->reader;
	int n = 0;

	while (n == 0 && full_scan->next < full_scan->end)
	{
		BlockNumber block = full_scan->next++;
		Buffer buffer;
		Page page;

		CHECK_FOR_INTERRUPTS();
		buffer = reader_pin_any(reader, block, full_scan->strategy);
		page = BufferGetPage(buffer);
		if (!PageIsNew(page) && page_tail(page)->page_id == HNSWC_PAGE_ID &&
			page_tail(page)->kind == PAGE_ELEMENT)
			n = read_page(so, block, page, out);
		reader_unpin(reader, buffer);
	}
	return n;
}

/* Reads the next elements of the scan's keys, at most as many as fit a page. */
static int
read_keys(FullScan *full_scan, VectorScan *so, Candidate *out)
{
	GraphSource *graph = graph_source(so);
	PageReader *reader = &graph->pages->reader;
	int n = 0;

	CHECK_FOR_INTERRUPTS();
	while (n < graph_state(so->state)->layout.slots_per_page)
	{
		NodeId node;
		Slot *slot;
		Buffer buffer;

		while (full_scan->elements.next == NODE_NONE && full_scan->next_key < graph->keys.n)
		{
			const KeyRef *key = &graph->keys.graphs[full_scan->next_key++];

			full_scan->elements = (KeyCursor){.key = key->key, .next = key->newest};
		}
		buffer = key_next_element(reader, &full_scan->elements, &node, &slot);
		if (!BufferIsValid(buffer))
			break;
		if (read_slot(so, node, slot, out + n) &&
			(full_scan->met == NULL || visited_add(full_scan->met, node)))
			n++;
		reader_unpin(reader, buffer);
	}
	return n;
}

/* Adds the rows in the lists of a key without vectors. Returns false if the scan has enough. */
static bool
add_lists(VectorScan *so, const KeyRef *key)
{
	DuplicateCursor cursor = {key->key, key->newest, .owner_is_key = true};

	while (cursor.list != NODE_NONE)
	{
		RowPlace place = {cursor.list, true};
		const ItemPointerData *tids;
		int n = rerank_read_duplicates(so, &cursor, &tids);

		for (int i = 0; i < n; i++)
			if (!vectorless_add(so, place, &tids[i]))
				return false;
	}
	return true;
}

void
full_scan_vectorless(VectorScan *so, bool is_null)
{
	GraphSource *graph = graph_source(so);
	KeyRef *keys;
	int n = key_find_all(graph->keys.columns, &graph->pages->reader, so->keys, so->nkeys,
						 is_null ? ROWS_NULL : ROWS_ZERO, &keys);

	for (int i = 0; i < n && add_lists(so, &keys[i]); i++)
		;
	pfree(keys);
}

void
full_scan_begin(FullScan *full_scan, VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);

	full_scan->next = HNSWC_META_BLOCK + 1;
	full_scan->end = RelationGetNumberOfBlocks(so->desc->indexRelation);
	full_scan->elements.next = NODE_NONE;
	full_scan->next_key = 0;
	full_scan->met = NULL;
	if (graph_source(so)->pages->reader.lock && so->state->params.nkeys > 0)
	{
		full_scan->met = palloc(sizeof(VisitedSet));
		visited_init(full_scan->met);
	}
	full_scan->strategy = strategy_for_reading(full_scan->end);
	MemoryContextSwitchTo(old);
}

bool
full_scan_advance(FullScan *full_scan, VectorScan *so)
{
	int n;

	do
	{
		Candidate *out = queue_reserve(&so->queue, graph_state(so->state)->layout.slots_per_page);

		n = so->state->params.nkeys > 0 ? read_keys(full_scan, so, out)
										: read_pages(full_scan, so, out);
		queue_added(&so->queue, n);
		queue_limit_memory(&so->queue, scan_memory(so), n == 0);
		so->counters.full_scan_rows += n;
	} while (n > 0 && so->query.given);
	return n > 0 || so->query.given;
}
