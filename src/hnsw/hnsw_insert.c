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
#include "hnsw/node/node.h"
#include "index/column/index_row.h"
#include "index/column/key_columns.h"
#include "seed.h"

static void *
encode(const Quantizer *quantizer, Size size, const float *vector)
{
	void *code = cacheline_alloc(size);

	code_encode(quantizer, vector, code, cacheline_alloc(code_scratch_size(quantizer)));
	return code;
}


void
graph_insert_row(Relation heap, Relation index, IndexState *state, const IndexRow *row)
{
	PageStore *pages = page_store_open(index, state, true);
	GraphInsert *insert = graph_insert_create(&pages->store, state->shape.ef_construction);
	GraphProbe *probe = graph_probe_create(&pages->store, state->shape.spec.dims);
	NewElement stored = {.heap_tid = row->tid};
	GraphElement element = {.stored = &stored, .base = NODE_NONE};
	KeyProbe key = {0};
	BlockNumber lock;

	if (state->shape.nkeys > 0)
		key_columns_probe(key_columns_open(index, state), index, row->values, row->isnull, &key);
	element.code = stored.code =
		encode(graph_state(state)->quantizer, graph_state(state)->layout.code_size, row->vector);
	if (graph_state(state)->layout.vector_size > 0)
		element.vector = stored.vector =
			encode(state->vector_quantizer, graph_state(state)->layout.vector_size, row->vector);
	graph_probe_vector(probe, row->vector);
	lock = locks_begin_insert(index);
	if (state->shape.nkeys > 0)
		pages->key = key_make(&pages->reader, &key, true);
	if (!row->is_unchanged || !graph_insert_duplicate(insert, &probe->query, &element))
		graph_insert(insert, &probe->query, &element,
					 graph_random_layer(state->shape.m, state->shape.layers,
										seed_row_fraction(&stored.heap_tid)));
	locks_end_insert(index, lock);
}
