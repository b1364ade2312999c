/*
 * probe.c: makes a vector, or a node of the graph, the query of a search.
 */
#include "postgres.h"

#include "graph/graph.h"
#include "cacheline.h"

GraphProbe *
graph_probe_create(GraphStore *store, int dims)
{
	GraphProbe *probe = palloc0(sizeof(GraphProbe));
	Size scratch_size = coder_scratch_size(store->coder);

	probe->store = store;
	probe->query_memory = palloc_on_line(code_query_size(store->coder));
	if (store->vector_coder != NULL)
	{
		scratch_size = Max(scratch_size, coder_scratch_size(store->vector_coder));
		probe->vector_query_memory = palloc_on_line(code_query_size(store->vector_coder));
	}
	probe->scratch = palloc_on_line(scratch_size);
	probe->vector = palloc_on_line(dims * sizeof(float));
	return probe;
}

void
graph_probe_vector(GraphProbe *probe, const float *vector)
{
	const GraphStore *store = probe->store;

	probe->query.by_code = coder_query(store->coder, probe->query_memory, vector, probe->scratch);
	if (store->vector_coder != NULL)
		probe->query.by_vector =
			coder_query(store->vector_coder, probe->vector_query_memory, vector, probe->scratch);
}

bool
graph_probe_node(GraphProbe *probe, NodeId node, int layer)
{
	GraphStore *store = probe->store;
	bool by_vector = store->vector_coder != NULL;
	const void *code;

	Assert(node != NODE_NONE);
	store->codes(store, layer, &node, 1, by_vector, &code);
	if (code == NULL)
		return false;
	coder_decode(by_vector ? store->vector_coder : store->coder, code, probe->vector,
				 probe->scratch);
	graph_probe_vector(probe, probe->vector);
	return true;
}
