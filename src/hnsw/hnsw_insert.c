/*
 * hnsw_insert.c: adds one row to an hnsw index.
 *
 * This file encodes the vector. A new version of a row with the same vector joins the element of
 * the old one, usually without a search. Otherwise graph_insert() searches for its neighbors and
 * links it.
 *
 * Locks: the insert lock, shared, from before the search until the last link is written. VACUUM
 * waits for it, so that no insert links to an element that is being removed.
 */
#include "postgres.h"

#include "am/am.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_options.h"
#include "hnsw/node/node.h"
#include "index/column/index_row.h"
#include "index/column/key_columns.h"
#include "miscadmin.h"
#include "seed.h"

/*
 * Returns the ef_construction of inserts: the value of the build, or the current option if lower.
 * It is at least twice the m of the build: ALTER INDEX may have lowered the option m, too.
 */
static int
current_ef_construction(Relation index, const IndexParams *params)
{
	const GraphOptions *options = (const GraphOptions *) options_of(index);

	return Min(params->ef_construction, Max(options->ef_construction, 2 * params->m));
}

/* Returns the approximate number of rows in the graph that the store uses. */
static double
graph_rows(PageStore *pages)
{
	if (pages->key == NODE_NONE)
		return pages->store.size;
	return key_word(&pages->reader, pages->key, offsetof(KeySlot, count));
}

/* Searches for an equal element that takes the row, or else creates and links the new element. */
static void
insert_by_search(PageStore *pages, const IndexRow *row, GraphElement *element)
{
	const IndexParams *params = &pages->reader.state->params;
	/* only an equal element must not be missed; other near nodes can replace each other as links */
	GraphInsert *insert =
		graph_insert_create(&pages->store, current_ef_construction(pages->reader.rel, params), 1);
	GraphProbe *probe = graph_probe_create(&pages->store, params->spec.dims);

	graph_probe_vector(probe, row->vector);
	if (row->is_unchanged && graph_insert_duplicate(insert, &probe->query, element,
													graph_base_ef_search(pages->store.size)))
		return;
	graph_insert_widen(insert, graph_rows(pages));
	graph_insert(insert, &probe->query, element,
				 graph_random_layer(params->m, params->layers, seed_row_fraction(&row->tid)));
	if (insert->is_short && element->base != NODE_NONE)
		l2_links_add(pages, row->vector, element->base);
	/* only an old version that stays the nearest neighbor can become part of a cluster of them */
	if (graph_state(pages->reader.state)->has_second_rows && ItemPointerIsValid(&row->old_tid) &&
		element->base != NODE_NONE && insert->nlinks[0] > 0)
		node_mark_replaced(&pages->reader, insert->links[0][0], &row->old_tid);
}

/* Adds a row with a vector to the graph that the store uses. Returns true if it got an element. */
static bool
insert_vector(PageStore *pages, const IndexRow *row)
{
	const GraphState *graph = graph_state(pages->reader.state);
	NewElement stored = {.heap_tid = row->tid, .floats = row->vector};
	GraphElement element = {.stored = &stored, .base = NODE_NONE};

	element.code = stored.code =
		page_store_encode(graph->quantizer, centroids_choose(pages, row->vector),
						  graph->layout.code_size, row->vector);
	if (graph->layout.vector_size > 0)
		element.vector = stored.vector = page_store_encode(graph->common.vector_quantizer, 0,
														   graph->layout.vector_size, row->vector);
	if (!ItemPointerIsValid(&row->old_tid) ||
		!page_store_absorb_version(pages, &element, &row->old_tid))
		insert_by_search(pages, row, &element);
	return element.base != NODE_NONE;
}

bool
graph_insert_row(Relation heap, Relation index, IndexState *state, const IndexRow *row)
{
	PageStore *pages = page_store_open(index, state);
	KeyProbe key = {0};
	bool has_element = false;
	BlockNumber lock;

	if (state->params.nkeys > 0)
		key_columns_probe(key_columns_open(index, state), index, row->values, row->isnull, &key);
	lock = locks_begin_insert(index);
	if (state->params.nkeys > 0)
		pages->key = key_make(&pages->reader, &key, key_row_class(row));
	if (row_has_vector(row))
		has_element = insert_vector(pages, row);
	else if (!duplicates_add(&pages->reader, pages->key, FIRST_GENERATION, key_row_class(row),
							 &row->tid))
		node_corrupted(&pages->reader, pages->key, "The key is not in its first generation.");
	locks_end_insert(index, lock);
	if (has_element)
		centroids_vote(pages, row->vector, &row->tid);
	return has_element;
}
