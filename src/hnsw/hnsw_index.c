/*
 * hnsw_index.c: creates and opens the file of an hnsw index.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "hnsw/hnsw_index.h"
#include "index/metapage.h"

void
graph_index_create(Relation index, ForkNumber fork, const IndexShape *shape, const void *params)
{
	PageLayout layout;
	MetaPage meta;

	shape_layout(shape, &layout);
	metapage_init(&meta, shape, code_params_size(&shape->spec));
	meta.code_size = layout.code_size;
	meta.slot_size = layout.slot_size;
	meta.slot_start = layout.slot_start;
	meta.slots_per_page = layout.slots_per_page;
	for (int pool = 0; pool < SLOT_POOLS; pool++)
		meta.fill_page[pool] = meta.free_head[pool] = meta.free_tail[pool] = InvalidBlockNumber;
	if (shape->nkeys > 0)
		meta.key_root = meta.params_block + pages_for(meta.params_size, PAGE_STREAM_SIZE);
	metapage_create(index, fork, &meta, sizeof(meta), params);
	if (shape->nkeys > 0)
		metapage_append(index, fork, PAGE_KEY_ROOT, NULL, 0);
}

void
graph_index_open(Relation index, IndexState *state, const MetaPage *meta)
{
	const CodeSpec *spec = &state->shape.spec;
	GraphState *graph = graph_state(state);
	PageLayout *layout = &graph->layout;

	if (code_size(spec) == 0)
		state_raise_no_quantizer(index, meta);
	META_CHECK_RANGE(layers, 0, 1);
	META_CHECK_RANGE(m, GRAPH_MIN_M, GRAPH_MAX_M);
	META_CHECK_RANGE(ef_construction, GRAPH_MIN_EF_CONSTRUCTION, GRAPH_MAX_EF_CONSTRUCTION);
	META_CHECK_PAIR(nkeys, key_root);
	shape_layout(&state->shape, layout);
	META_CHECK_EQUAL(code_size, layout->code_size);
	META_CHECK_EQUAL(vector_size, layout->vector_size);
	META_CHECK_EQUAL(slot_size, layout->slot_size);
	META_CHECK_EQUAL(slot_start, layout->slot_start);
	META_CHECK_EQUAL(slots_per_page, layout->slots_per_page);
	graph->key_root = meta->key_root;
	state->key_room = meta->nkeys > 0 ? key_room(layout) : 0;
	state->row_size = layout->slot_size + usual_vector_size(layout);
	graph->params = metapage_read_params(index, meta, code_params_size(spec));
	graph->quantizer = state_make_quantizer(spec, graph->params);
}
