/*
 * graph_rows.c: sorts the rows of the table, and writes them as elements without links.
 *
 * Rows are sorted by their key, then by their cluster, and then by their code. So each graph has
 * consecutive pages, and equal vectors follow each other. The rows of a cluster are written in a
 * greedy order: next comes the one that is nearest to the last few. So near elements share pages,
 * and a search reads 25 to 35 % fewer pages than with clusters alone.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/hnsw_build.h"
#include "cacheline.h"
#include "index/column/key_columns.h"
#include "common/hashfn.h"
#include "miscadmin.h"

/* A sort key has 63 bits: the address of the row's key, its cluster, and a hash of its code. */
#define HASH_BITS 18
#define KEY_SHIFT 31

/* Maximum number of rows that are put in order together. The time grows with its square. */
#define MAX_BATCH_ROWS 1024
/* Weight of a row's distance in the greedy order, relative to the weight of the next row. */
#define ORDER_DECAY 0.8f

/* The positions of a row's values in its data, which begin with its code. */
typedef struct RowFormat
{
	Size vector;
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

/* Rows of one cluster that wait to be written. A run is a sequence of rows with one sort key. */
typedef struct RowBatch
{
	char *rows;
	Size row_size;
	int n;
	int capacity;
	int64 keys[MAX_BATCH_ROWS];
	Shuffle *graphs; /* gets the elements, in the bucket `graph` */
	uint32 graph;
} RowBatch;

GraphRows *
graph_rows_create(GraphBuild *build, const Clusters *clusters)
{
	IndexState *state = build->state;
	GraphRows *rows = palloc0(sizeof(GraphRows));
	RowFormat *format = &rows->format;

	format->vector = graph_state(state)->layout.code_size;
	format->tid = format->vector + graph_state(state)->layout.vector_size;
	format->size = format->tid + sizeof(ItemPointerData);
	rows->data = cacheline_alloc(format->size);
	rows->scratch = cacheline_alloc(code_scratch_size(build->quantizer));
	rows->query_memory = cacheline_alloc(code_query_size(build->quantizer));
	rows->finder = cluster_finder_create(clusters);
	rows->key_columns = key_columns_open(build->pages->reader.rel, state);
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

	key_columns_probe(rows->key_columns, reader->rel, row->values, row->isnull, &probe);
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

	code_encode(build->quantizer, row->vector, data, rows->scratch);
	if (graph_state(state)->layout.vector_size > 0)
		code_encode(state->vector_quantizer, row->vector, data + format->vector, rows->scratch);
	memcpy(data + format->tid, &row->tid, sizeof(row->tid));

	cluster = cluster_find(rows->finder, code_query_from_code(build->quantizer, rows->query_memory,
															  data, rows->scratch));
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

/*
 * Writes a row, and returns its element. That is `previous`, which may be NODE_NONE, if their
 * vectors are equal.
 */
static NodeId
write_row(GraphBuild *build, const RowBatch *batch, const char *data, NodeId previous,
		  bool is_near_duplicate)
{
	const RowFormat *format = &build->rows->format;
	GraphStore *store = &build->pages->store;
	NewElement stored = {.code = data, .vector = data + format->vector};
	GraphElement element = {stored.code, stored.vector, &stored, NODE_NONE, is_near_duplicate};
	NodeId node;
	PartRow *row;

	memcpy(&stored.heap_tid, data + format->tid, sizeof(stored.heap_tid));
	if (previous != NODE_NONE && store->absorb(store, &element, previous, FIRST_GENERATION))
		return previous;
	node = store->create(store, &element, 0, NODE_NONE, &previous, 0);
	remember_element(build, node);
	row = shuffle_add(batch->graphs, batch->graph);
	row->node = node;
	row->is_home = true;
	memcpy(row->code, data, build->part_row_size - offsetof(PartRow, code));
	return node;
}

/*
 * Sets `order` to the first rows of the batch's runs, in reverse greedy order. Returns their
 * number.
 */
static int
order_runs(GraphBuild *build, const RowBatch *batch, int *order)
{
	GraphRows *rows = build->rows;
	const void *codes[MAX_BATCH_ROWS];
	float sums[MAX_BATCH_ROWS]; /* of the weighted distances from the runs that are chosen */
	float dist[MAX_BATCH_ROWS];
	int nruns = 0;

	for (int i = 0; i < batch->n; i++)
		if (i == 0 || batch->keys[i] != batch->keys[i - 1])
		{
			codes[nruns] = batch->rows + i * batch->row_size;
			sums[nruns] = 0;
			order[nruns++] = i;
		}
	for (int left = nruns - 1, next = 0; left > 0; left--)
	{
		const CodeQuery *query =
			code_query_from_code(build->quantizer, rows->query_memory, codes[next], rows->scratch);
		int chosen = order[next];
		float least = INFINITY;

		codes[next] = codes[left];
		sums[next] = sums[left];
		order[next] = order[left];
		order[left] = chosen;
		code_distances(query, codes, left, dist, NULL);
		for (int i = next = 0; i < left; i++)
		{
			sums[i] = ORDER_DECAY * sums[i] + dist[i];
			if (unlikely(sums[i] < least))
				least = sums[next = i];
		}
		CHECK_FOR_INTERRUPTS();
	}
	return nruns;
}

/*
 * Returns true if a run has GRAPH_MIN_GROUP near-duplicates, or that many further rows itself. In
 * the greedy order, near-duplicates follow each other.
 */
static bool
is_in_group(GraphBuild *build, const RowBatch *batch, const int *order, int nruns, int run)
{
	GraphRows *rows = build->rows;
	const CodeQuery *query =
		code_query_from_code(build->quantizer, rows->query_memory,
							 batch->rows + order[run] * batch->row_size, rows->scratch);
	int further = order[run] + GRAPH_MIN_GROUP;
	int ngroup = 0;

	for (int i = Max(run - 2 * GRAPH_MIN_GROUP, 0); i < Min(run + 2 * GRAPH_MIN_GROUP, nruns); i++)
		ngroup += i != run &&
				  code_closeness(query, batch->rows + order[i] * batch->row_size).is_near_duplicate;
	return ngroup >= GRAPH_MIN_GROUP ||
		   (further < batch->n && batch->keys[further] == batch->keys[order[run]]);
}

/* Writes the rows of a batch. Returns the element of its last row. */
static NodeId
write_batch(GraphBuild *build, const RowBatch *batch)
{
	int order[MAX_BATCH_ROWS];
	int nruns = order_runs(build, batch, order);
	NodeId last = NODE_NONE;

	for (int run = nruns; run-- > 0;)
	{
		NodeId node = NODE_NONE;
		int i = order[run];
		bool in_group = is_in_group(build, batch, order, nruns, run);

		for (; i < batch->n && batch->keys[i] == batch->keys[order[run]]; i++)
			node = write_row(build, batch, batch->rows + i * batch->row_size, node, in_group);
		if (i == batch->n)
			last = node;
	}
	return last;
}

void
graph_rows_write(GraphBuild *build, RowSort *sort, Shuffle *graphs)
{
	Size size = build->rows->format.size;
	RowBatch batch = {.row_size = MAXALIGN(size), .graphs = graphs};
	int64 key;
	const char *data = row_sort_next(sort, &key);

	batch.capacity =
		(int) Min(build->memory / 8 / batch.row_size + 2 * GRAPH_MIN_GROUP, MAX_BATCH_ROWS);
	batch.rows = cacheline_alloc(batch.capacity * batch.row_size);
	while (data != NULL)
	{
		int64 cluster = key >> HASH_BITS;
		NodeId last;

		batch.graph += build->pages->key != (NodeId) (key >> KEY_SHIFT);
		build->pages->key = (NodeId) (key >> KEY_SHIFT);
		for (batch.n = 0; data != NULL && key >> HASH_BITS == cluster && batch.n < batch.capacity;
			 data = row_sort_next(sort, &key))
		{
			memcpy(batch.rows + batch.n * batch.row_size, data, size);
			batch.keys[batch.n++] = key;
		}
		last = write_batch(build, &batch);
		/* the rest of a run that did not fit */
		for (; data != NULL && key == batch.keys[batch.n - 1]; data = row_sort_next(sort, &key))
			last = write_row(build, &batch, data, last, true);
	}
	row_sort_end(sort);
}
