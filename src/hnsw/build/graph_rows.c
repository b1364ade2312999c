/*
 * graph_rows.c: sorts the rows of the table, and writes them as elements without links.
 *
 * Rows are sorted by their key, then by their cluster, and then by their code. So each graph has
 * consecutive pages, near elements share pages, and equal vectors follow each other.
 */
#include "postgres.h"

#include "hnsw/hnsw_build.h"
#include "cacheline.h"
#include "index/column/key_columns.h"
#include "common/hashfn.h"

/* A sort key has 63 bits: the address of the row's key, its cluster, and a hash of its code. */
#define HASH_BITS 18
#define KEY_SHIFT 31

/* The positions of a row's values in its data, which begin with its code. */
typedef struct RowFormat
{
	Size vector;
	Size build_code; /* 0: the build compares the stored code */
	Size included;
	Size tid;
	Size size;
} RowFormat;

typedef struct GraphRows
{
	RowFormat format;
	char *data;
	void *scratch;
	void *query_memory;
	ClusterFinder *finder;
	KeyColumns *key_columns; /* NULL: there are none */
	MemoryContext key_cxt;   /* for comparing the keys of one row */
} GraphRows;

CodeSpec
build_spec(const CodeSpec *stored)
{
	CodeSpec spec = *stored;

	spec.bits = Max(spec.bits, CODE_FINE_BITS);
	return spec;
}

const Quantizer *
build_quantizer(const IndexState *state)
{
	CodeSpec spec = build_spec(&state->shape.spec);

	if (spec.bits == state->shape.spec.bits)
		return graph_state(state)->quantizer;
	return code_quantizer_init(cacheline_alloc(code_quantizer_size(&spec)), &spec,
							   graph_state(state)->params);
}

GraphRows *
graph_rows_create(GraphBuild *build, const Clusters *clusters)
{
	IndexState *state = build->state;
	GraphRows *rows = palloc0(sizeof(GraphRows));
	RowFormat *format = &rows->format;

	format->vector = graph_state(state)->layout.code_size;
	format->included = format->vector + graph_state(state)->layout.vector_size;
	if (build->quantizer != graph_state(state)->quantizer)
	{
		format->build_code = format->included;
		format->included += build->part_row_size - offsetof(PartRow, code);
	}
	format->tid = format->included + graph_state(state)->layout.included_size;
	format->size = format->tid + sizeof(ItemPointerData);
	rows->data = cacheline_alloc(format->size);
	rows->scratch = cacheline_alloc(code_scratch_size(build->quantizer));
	rows->query_memory = cacheline_alloc(code_query_size(build->quantizer));
	rows->finder = cluster_finder_create(clusters);
	rows->key_columns = key_columns_open(build->pages->reader.index, state);
	rows->key_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build key", ALLOCSET_DEFAULT_SIZES);
	return rows;
}

/* Returns the address of a row's key, and adds the key if it does not exist. */
static NodeId
make_key(GraphBuild *build, const IndexRow *row)
{
	GraphRows *rows = build->rows;
	PageReader *reader = &build->pages->reader;
	MemoryContext old = MemoryContextSwitchTo(rows->key_cxt);
	KeyProbe probe = {0};
	NodeId key;

	key_columns_probe(rows->key_columns, reader->index, row->values, row->isnull, &probe);
	key = key_make(reader, &probe, false);
	MemoryContextSwitchTo(old);
	MemoryContextReset(rows->key_cxt);
	return key;
}

void
graph_rows_add(GraphBuild *build, const IndexRow *row, RowSort *sort)
{
	const IndexState *state = build->state;
	GraphRows *rows = build->rows;
	const RowFormat *format = &rows->format;
	char *data = rows->data;
	int64 key = rows->key_columns != NULL ? make_key(build, row) : NODE_NONE;
	uint32 cluster;
	uint32 hash;

	code_encode(graph_state(state)->quantizer, row->vector, data, rows->scratch);
	if (graph_state(state)->layout.vector_size > 0)
		code_encode(state->vector_quantizer, row->vector, data + format->vector, rows->scratch);
	if (format->build_code > 0)
		code_encode(build->quantizer, row->vector, data + format->build_code, rows->scratch);
	if (row->included != NULL)
		memcpy(data + format->included, row->included, graph_state(state)->layout.included_size);
	memcpy(data + format->tid, &row->tid, sizeof(row->tid));

	cluster =
		cluster_find(rows->finder, code_query_from_code(build->quantizer, rows->query_memory,
														data + format->build_code, rows->scratch));
	hash = hash_bytes((const unsigned char *) data, (int) graph_state(state)->layout.code_size);
	Assert(cluster < 1 << (KEY_SHIFT - HASH_BITS));
	row_sort_put(sort, key << KEY_SHIFT | cluster << HASH_BITS | hash >> (32 - HASH_BITS), data,
				 format->size);
}

/* Adds an element to build->elements, in the context of `build`. */
static void
remember_element(GraphBuild *build, NodeId node)
{
	if (node >= build->elements.size)
	{
		MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(build));

		node_set_grow(&build->elements, (uint64) node + node / 4 + 1);
		MemoryContextSwitchTo(old);
	}
	node_set_add(&build->elements, node);
}

void
graph_rows_write(GraphBuild *build, RowSort *sort, Shuffle *graphs)
{
	const RowFormat *format = &build->rows->format;
	GraphStore *store = &build->pages->store;
	NodeId node = NODE_NONE;
	uint32 graph = 0;
	int64 last_key = -1;
	int64 key;
	const char *data;

	for (; (data = row_sort_next(sort, &key)) != NULL; last_key = key)
	{
		NewElement stored = {
			.code = data, .vector = data + format->vector, .included = data + format->included};
		GraphElement element = {stored.code, stored.vector, &stored, NODE_NONE};
		PartRow *row;

		memcpy(&stored.heap_tid, data + format->tid, sizeof(stored.heap_tid));
		if (key == last_key && store->absorb(store, &element, node, FIRST_GENERATION))
			continue;
		graph += build->pages->key != (NodeId) (key >> KEY_SHIFT);
		build->pages->key = (NodeId) (key >> KEY_SHIFT);
		node = store->create(store, &element, 0, NODE_NONE, &node, 0);
		remember_element(build, node);
		row = shuffle_add(graphs, graph);
		row->node = node;
		row->is_home = true;
		memcpy(row->code, data + format->build_code,
			   build->part_row_size - offsetof(PartRow, code));
	}
	row_sort_end(sort);
}
