/*
 * hnsw_index.c: creates and opens the file of an hnsw index.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "cacheline.h"
#include "hnsw/hnsw_index.h"
#include "index/metapage.h"
#include "storage/procarray.h"

void
graph_index_create(Relation index, ForkNumber fork, const IndexParams *params,
				   const void *code_params)
{
	PageLayout layout;
	MetaPage meta;

	params_layout(params, &layout);
	metapage_init(&meta, params, code_params_size(&params->spec));
	meta.version = VERSION_SECOND_ROW;
	meta.code_size = layout.code_size;
	meta.slot_size = layout.slot_size;
	meta.slot_start = layout.slot_start;
	meta.slots_per_page = layout.slots_per_page;
	for (int slot_class = 0; slot_class < SLOT_CLASSES; slot_class++)
		meta.fill_page[slot_class] = meta.free_head[slot_class] = meta.free_tail[slot_class] =
			InvalidBlockNumber;
	if (params->nkeys > 0)
		meta.key_root = meta.params_block + pages_for(meta.params_size, PAGE_STREAM_SIZE);
	metapage_create(index, fork, &meta, code_params);
	if (params->nkeys > 0)
		metapage_append(index, fork, PAGE_KEY_ROOT, NULL, 0);
}

void
graph_index_open(Relation index, IndexState *state, const MetaPage *meta)
{
	const CodeSpec *spec = &state->params.spec;
	GraphState *graph = graph_state(state);
	PageLayout *layout = &graph->layout;

	if (code_size(spec) == 0)
		state_raise_no_quantizer(index, meta);
	META_CHECK_RANGE(layers, 0, 1);
	META_CHECK_RANGE(m, GRAPH_MIN_M, GRAPH_MAX_M);
	META_CHECK_RANGE(ef_construction, GRAPH_MIN_EF_CONSTRUCTION, GRAPH_MAX_EF_CONSTRUCTION);
	META_CHECK_PAIR(nkeys, key_root);
	graph->has_second_rows = meta->version >= VERSION_SECOND_ROW;
	if (!graph->has_second_rows)
		META_CHECK_RANGE(version, HNSWC_MIN_VERSION,
						 code_has_centroids(spec) ? VERSION_CENTROIDS : VERSION_UNTRAINED);
	params_layout(&state->params, layout);
	META_CHECK_EQUAL(code_size, layout->code_size);
	META_CHECK_EQUAL(vector_size, layout->vector_size);
	META_CHECK_EQUAL(slot_size, layout->slot_size);
	META_CHECK_EQUAL(slot_start, layout->slot_start);
	META_CHECK_EQUAL(slots_per_page, layout->slots_per_page);
	graph->key_root = meta->key_root;
	state->key_room = meta->nkeys > 0 ? key_room(layout) : 0;
	graph->quantizer =
		state_make_quantizer(spec, metapage_read_params(index, meta, code_params_size(spec)));
	graph->has_list = meta->version >= VERSION_CENTROIDS && code_has_centroids(spec);
	if (graph->has_list)
		graph_index_add_centroid(state, palloc0(spec->dims * sizeof(float)));
	/*
	 * Computes the horizons for alloc_may_reuse() again. Those from the start of the session,
	 * before it had a database, count the snapshots of all databases, and would be kept until
	 * another transaction commits.
	 */
	(void) GetOldestNonRemovableTransactionId(NULL);
}

void
graph_index_add_centroid(IndexState *state, const float *centroid)
{
	MemoryContext old = MemoryContextSwitchTo(state->cxt);

	code_append_centroid(graph_state(state)->quantizer, centroid,
						 cacheline_alloc(code_centroid_size(&state->params.spec)));
	MemoryContextSwitchTo(old);
}
