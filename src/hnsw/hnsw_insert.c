/*
 * hnsw_insert.c: adds one row to an hnsw index.
 *
 * This file encodes the vector. graph_insert() searches for its neighbors and links it.
 *
 * Locks: the insert lock, shared, from before the search until the last link is written. VACUUM
 * waits for it, so that no insert links to an element that is being removed.
 */
#include "postgres.h"

#include "am/am.h"
#include "cacheline.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_options.h"
#include "hnsw/node/node.h"
#include "index/column/index_row.h"
#include "index/column/key_columns.h"
#include "miscadmin.h"
#include "seed.h"

static void *
encode(const Quantizer *quantizer, unsigned centroid, Size size, const float *vector)
{
	void *code = cacheline_alloc(size);

	code_encode_against(quantizer, centroid, vector, code,
						cacheline_alloc(code_scratch_size(quantizer)));
	return code;
}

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

bool
graph_insert_row(Relation heap, Relation index, IndexState *state, const IndexRow *row)
{
	PageStore *pages = page_store_open(index, state);
	/* only an equal element must not be missed; other near nodes can replace each other as links */
	GraphInsert *insert =
		graph_insert_create(&pages->store, current_ef_construction(index, &state->params), 1);
	GraphProbe *probe = graph_probe_create(&pages->store, state->params.spec.dims);
	NewElement stored = {.heap_tid = row->tid};
	GraphElement element = {.stored = &stored, .base = NODE_NONE};
	KeyProbe key = {0};
	int layer =
		graph_random_layer(state->params.m, state->params.layers, seed_row_fraction(&row->tid));
	BlockNumber lock;

	if (state->params.nkeys > 0)
		key_columns_probe(key_columns_open(index, state), index, row->values, row->isnull, &key);
	element.code = stored.code =
		encode(graph_state(state)->quantizer, centroids_choose(pages, row->vector),
			   graph_state(state)->layout.code_size, row->vector);
	if (graph_state(state)->layout.vector_size > 0)
		element.vector = stored.vector =
			encode(state->vector_quantizer, 0, graph_state(state)->layout.vector_size, row->vector);
	graph_probe_vector(probe, row->vector);
	lock = locks_begin_insert(index);
	if (state->params.nkeys > 0)
		pages->key = key_make(&pages->reader, &key);
	if (!row->is_unchanged || !graph_insert_duplicate(insert, &probe->query, &element,
													  graph_base_ef_search(pages->store.size)))
	{
		graph_insert_widen(insert, graph_rows(pages));
		graph_insert(insert, &probe->query, &element, layer);
	}
	if (insert->is_short && element.base != NODE_NONE)
		l2_links_add(pages, row->vector, element.base);
	locks_end_insert(index, lock);
	if (element.base != NODE_NONE)
		centroids_vote(pages, row->vector, &row->tid);
	return element.base != NODE_NONE;
}
