/*
 * probe.c: prepares a vector, or the vector of an existing node, as the query of a search.
 */
#include "postgres.h"

#include "cacheline.h"
#include "distance/distance.h"
#include "hnsw/graph/graph.h"

GraphProbe *
graph_probe_create(GraphStore *store, int dims)
{
	GraphProbe *probe = palloc0(sizeof(GraphProbe));
	Size scratch_size = code_scratch_size(store->quantizer);

	probe->store = store;
	probe->dims = dims;
	probe->query_memory = cacheline_alloc(code_query_size(store->quantizer));
	if (store->vector_quantizer != NULL)
	{
		scratch_size = Max(scratch_size, code_scratch_size(store->vector_quantizer));
		probe->vector_query_memory = cacheline_alloc(code_query_size(store->vector_quantizer));
	}
	probe->scratch = cacheline_alloc(scratch_size);
	probe->vector = cacheline_alloc(dims * sizeof(float));
	return probe;
}

void
graph_probe_vector(GraphProbe *probe, const float *vector)
{
	const GraphStore *store = probe->store;

	probe->query.length = (float) distance_length(vector, probe->dims);
	probe->query.by_code =
		code_query(store->quantizer, probe->query_memory, vector, probe->scratch);
	if (store->vector_quantizer != NULL)
		probe->query.by_vector =
			code_query(store->vector_quantizer, probe->vector_query_memory, vector, probe->scratch);
}

bool
graph_probe_node(GraphProbe *probe, NodeId node, int layer)
{
	GraphStore *store = probe->store;
	const void *code = NULL;
	bool by_vector;

	Assert(node != NODE_NONE);
	if (store->vector_quantizer != NULL)
		store->codes(store, layer, &node, 1, NODE_COPY, &code);
	by_vector = code != NULL;
	if (!by_vector)
		store->codes(store, layer, &node, 1, NODE_CODE, &code);
	if (code == NULL)
		return false;
	code_decode(by_vector ? store->vector_quantizer : store->quantizer, code, probe->vector,
				probe->scratch);
	graph_probe_vector(probe, probe->vector);
	return true;
}
