/*
 * graph_links.c: turns candidate edges into links, builds the upper layers, and connects
 * unreachable elements.
 *
 * Each element has a random number, which determines its highest layer. Those with upper nodes are
 * inserted as INSERT does it. The same is done for each element whose number is greater than those
 * of all its candidates: it may belong to a cluster without an upper node, and then its insert adds
 * one.
 */
#include "postgres.h"

#include "hnsw/hnsw_build.h"
#include "hnsw/build/code_cache.h"
#include "cacheline.h"
#include "common/hashfn.h"
#include "hnsw/graph/traversal.h"
#include "miscadmin.h"
#include "seed.h"

/* Number of candidates from which neighbors are selected at once. Few elements have more. */
#define MAX_CANDIDATES (2 * GRAPH_MAX_LINKS)
/*
 * An element is popular if it has this multiple of the candidates that it has room for. With inner
 * products, these are the long vectors. Searches end there, but they rarely share a leaf.
 */
#define POPULAR_FACTOR 4
/* Number of records that are read from a shuffle at once. */
#define CHUNK 256
/* Elements are inserted by layer, the highest first. From this layer on, the order is not kept. */
#define ORDERED_LAYERS 4
/* Minimum number of batches of a process when links are selected, so that all end together. */
#define MIN_BATCHES 16

/* Returns a random number for an element that depends only on its address and the seed. */
static uint32
element_number(NodeId node)
{
	return murmurhash32(murmurhash32(node) ^ (uint32) hnsw_seed);
}

/* Returns the highest layer of an element, in a graph with this value of the option `layers`. */
static int
element_layer(const GraphBuild *build, NodeId node, int layers)
{
	return graph_random_layer(build->state->params.m, layers, element_number(node) * 0x1p-32);
}

typedef struct Selection
{
	GraphStore *store;
	GraphSelect *select;
	ClusterDetector *detector;
	Shuffle *back;
	uint32 range_size;
	VisitedSet seen;
	NodeId nodes[MAX_CANDIDATES];
} Selection;

/*
 * Moves the neighbors of a node that are selected from n candidates to the front, and counts them.
 */
static int
select_neighbors(Selection *selection, NodeId node, int n)
{
	SelectAround around = {.base = node,
						   .nodes = selection->nodes,
						   .n = n,
						   .limit = GRAPH_CAPACITY(selection->store->m, 0)};
	NodeId chosen[GRAPH_MAX_LINKS];

	n = graph_select_around(selection->select, &around, chosen);
	Assert(n >= 0);
	memcpy(selection->nodes, chosen, n * sizeof(NodeId));
	return n;
}

/*
 * Links an element to some of the candidates in the current bucket. Returns true if it has to be
 * inserted, too: if its number is greater than theirs, or if it is popular.
 */
static bool
link_element(Selection *selection, NodeId node, Shuffle *candidates)
{
	NodeId *nodes = selection->nodes;
	uint32 greatest = 0;
	int n = 0;
	int nread;

	visited_reset(&selection->seen, GRAPH_MAX_LINKS);
	(void) visited_add(&selection->seen, node);
	while ((nread = shuffle_read(candidates, nodes + n, MAX_CANDIDATES - n)) > 0)
	{
		for (int end = n + visited_add_new(&selection->seen, nodes + n, nread); n < end; n++)
			greatest = Max(greatest, element_number(nodes[n]));
		if (n == MAX_CANDIDATES)
			n = select_neighbors(selection, node, n);
	}
	n = select_neighbors(selection, node, n);
	(void) selection->store->relink(selection->store, node, 0, nodes, 0, nodes, n);
	/* with inner products, searches end at long vectors, which need their links to each other */
	for (int rank = 0; rank < Min(n, selection->store->m) && !selection->store->metric->is_product;
		 rank++)
		*(BackLink *) shuffle_add(selection->back, nodes[rank] / selection->range_size) =
			(BackLink){node, (uint16) (nodes[rank] % selection->range_size), (uint16) rank};
	return element_number(node) >= greatest ||
		   (selection->store->metric->is_product &&
			selection->seen.count > POPULAR_FACTOR * GRAPH_CAPACITY(selection->store->m, 0));
}

/* Returns true if an element is much shorter than the neighbors that have just been selected. */
static bool
is_short(Selection *selection, NodeId node)
{
	Candidate own = {.node = node};
	int n = Min(selection->seen.count - 1, selection->store->m);

	return selection->store->metric->is_product && n > 0 &&
		   GRAPH_LONG_FACTOR * graph_usual_length(selection->detector, 0, &own, 1, 0) <
			   graph_usual_length(selection->detector, 0, selection->select->candidates, n, 0);
}

/*
 * Takes a batch of ranges from build->edges: as many as the cache has room for. Adds their
 * candidates to the cache, and to the buckets of their elements. Returns false if no range is left.
 */
static bool
take_batch(GraphBuild *build, CodeCache *cache, Shuffle *candidates)
{
	uint64 most = shuffle_count(build->edges) / (MIN_BATCHES * build->nprocesses);
	uint64 taken = 0;
	uint64 nedges;
	uint32 range;

	while ((nedges = shuffle_next_bucket(build->edges, &range)) > 0)
	{
		NodeId first = range * graph_range_size(&graph_state(build->state)->layout);
		uint32 room = code_cache_room(cache);
		CandidateEdge chunk[CHUNK];
		int n;

		while ((n = shuffle_read(build->edges, chunk, CHUNK)) > 0)
			for (int i = 0; i < n; i++)
			{
				NodeId *candidate = shuffle_add(candidates, first + chunk[i].node);

				memcpy(candidate, chunk[i].candidate, sizeof(NodeId));
				code_cache_add(cache, *candidate);
			}
		taken += nedges;
		/* the next range will need about as much room as this one */
		if (taken >= most || 2 * code_cache_room(cache) <= room)
			break;
	}
	return taken > 0;
}

void
graph_select_links(GraphBuild *build)
{
	const PageLayout *layout = &graph_state(build->state)->layout;
	BlockNumber nblocks = RelationGetNumberOfBlocks(build->pages->reader.rel);
	NodeId end = node_address(layout, nblocks, 0);
	uint32 nranges = end / graph_range_size(layout) + 1;
	/* if shared buffers easily hold the index, copying codes would only cost time: 30 % more */
	CodeCache *cache =
		code_cache_create(build->pages, nblocks > NBuffers / 2 ? end : 0, build->memory / 2);
	GraphStore *store = code_cache_store(cache);
	Selection selection = {store, graph_select_create(store, MAX_CANDIDATES),
						   graph_detector_create(store), build->back, graph_range_size(layout)};
	Shuffle *candidates = shuffle_create(sizeof(NodeId), build->memory / 4);

	graph_select_use_matrices(selection.select);
	visited_init(&selection.seen);
	while (take_batch(build, cache, candidates))
	{
		NodeId node;

		code_cache_load(cache);
		shuffle_end_writing(candidates);
		shuffle_begin_reading(candidates, NULL);
		while (shuffle_next_bucket(candidates, &node) > 0)
		{
			int layer = element_layer(build, node, ORDERED_LAYERS);
			uint32 bucket = (ORDERED_LAYERS - layer) * nranges + node / graph_range_size(layout);
			Chosen element = {node, link_element(&selection, node, candidates) || layer > 0};

			element.is_short = is_short(&selection, node);
			if (element.is_inserted || element.is_short)
				*(Chosen *) shuffle_add(build->chosen, bucket) = element;
		}
		shuffle_reset(candidates);
		code_cache_reset(cache);
	}
}

/* Appends a node to a list of n, unless that has it already or is full. Returns the new length. */
static int
append_link(NodeId *list, int n, int capacity, NodeId node)
{
	if (n < capacity && !graph_has_link(list, n, node))
		list[n++] = node;
	return n;
}

/* Rewrites an element's list: its first half, the n `sources`, and the rest as far as it fits. */
static void
link_back(GraphStore *store, NodeId node, const NodeId *sources, int nsources)
{
	int capacity = GRAPH_CAPACITY(store->m, 0);
	NodeId old[GRAPH_MAX_LINKS];
	NodeId list[GRAPH_MAX_LINKS];
	int nold = store->neighbors(store, node, 0, GENERATION_ANY, old);
	int nfirst = Min(nold, store->m);
	int n = nfirst;

	memcpy(list, old, nfirst * sizeof(NodeId));
	for (int i = 0; i < nsources; i++)
		n = append_link(list, n, capacity, sources[i]);
	for (int i = nfirst; i < nold; i++)
		n = append_link(list, n, capacity, old[i]);
	(void) store->relink(store, node, 0, old, nold, list, n);
}

/* Links the elements of a range back to `sources`, which has a bucket for each element and rank. */
static void
link_range_back(GraphStore *store, NodeId first, Shuffle *sources)
{
	int capacity = GRAPH_CAPACITY(store->m, 0);
	NodeId best[GRAPH_MAX_LINKS];
	uint32 bucket;
	bool has_more = shuffle_next_bucket(sources, &bucket) > 0;

	while (has_more)
	{
		uint32 element = bucket / store->m;
		int n = 0;

		/* those in the first half of the list take no room, so that many may be needed */
		for (; has_more && bucket / store->m == element;
			 has_more = shuffle_next_bucket(sources, &bucket) > 0)
			if (n < capacity)
				n += shuffle_read(sources, best + n, capacity - n);
		link_back(store, first + element, best, n);
	}
}

void
graph_link_back(GraphBuild *build)
{
	GraphStore *store = &build->pages->store;
	Shuffle *sources = shuffle_create(sizeof(NodeId), build->memory / 4);
	uint32 range;

	while (shuffle_next_bucket(build->back, &range) > 0)
	{
		BackLink chunk[CHUNK];
		int n;

		while ((n = shuffle_read(build->back, chunk, CHUNK)) > 0)
			for (int i = 0; i < n; i++)
				*(NodeId *) shuffle_add(sources, chunk[i].node * store->m + chunk[i].rank) =
					chunk[i].source;
		shuffle_end_writing(sources);
		shuffle_begin_reading(sources, NULL);
		link_range_back(store, range * graph_range_size(&graph_state(build->state)->layout),
						sources);
		shuffle_reset(sources);
	}
}

/* Makes the store use the graph of an element. Copies its code unless `code` is NULL. */
static void
enter_element(GraphBuild *build, NodeId node, void *code)
{
	const PageLayout *layout = &graph_state(build->state)->layout;
	Slot *slot;
	Buffer buffer = node_pin(&build->pages->reader, node, PAGE_ELEMENT, &slot);

	if (layout->key_offset > 0)
		build->pages->key = *slot_key(layout, slot);
	if (code != NULL)
		memcpy(code, slot_code(slot), layout->code_size);
	reader_unpin(&build->pages->reader, buffer);
}

void
graph_insert_chosen(GraphBuild *build)
{
	const IndexParams *params = &build->state->params;
	GraphStore *store = &build->pages->store;
	GraphInsert *insert = graph_insert_create(store, params->ef_construction, store->m);
	GraphProbe *probe = graph_probe_create(store, params->spec.dims);
	void *code = cacheline_alloc(graph_state(build->state)->layout.code_size);
	Chosen next;

	graph_select_use_matrices(insert->select);
	while (shuffle_next_bucket(build->chosen, NULL) > 0)
		while (shuffle_read(build->chosen, &next, 1) > 0)
		{
			GraphElement element = {.code = code, .base = next.node};

			enter_element(build, next.node, code);
			(void) graph_probe_node(probe, next.node, 0);
			if (next.is_inserted)
				graph_insert(insert, &probe->query, &element,
							 element_layer(build, next.node, params->layers));
			if (next.is_short)
				l2_links_add(build->pages, probe->vector, next.node);
		}
}

/* TraversalTargets for layer 0 of a GraphStore. */
static int
element_links(void *arg, NodeId node, NodeId *targets)
{
	GraphStore *store = arg;

	return store->neighbors(store, node, 0, GENERATION_ANY, targets);
}

/* Returns the set of all elements, allocated in the current context. Reads all pages. */
static NodeSet
find_elements(PageReader *reader)
{
	const PageLayout *layout = reader_layout(reader);
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);
	NodeSet elements;

	node_set_init(&elements, node_address(layout, nblocks, 0));
	for (BlockNumber block = 0; block < nblocks; block++)
	{
		Buffer buffer = reader_pin_any(reader, block, NULL);
		const PageTail *tail = page_tail(BufferGetPage(buffer));

		for (int slot = 0; tail->kind == PAGE_ELEMENT && slot < tail->used; slot++)
			node_set_add(&elements, node_address(layout, block, slot));
		reader_unpin(reader, buffer);
		CHECK_FOR_INTERRUPTS();
	}
	return elements;
}

void
graph_connect(GraphBuild *build)
{
	GraphStore *store = &build->pages->store;
	GraphInsert *insert =
		graph_insert_create(store, build->state->params.ef_construction, store->m);
	GraphProbe *probe = graph_probe_create(store, build->state->params.spec.dims);
	NodeSet elements = find_elements(&build->pages->reader);
	Traversal traversal = traversal_begin(insert, probe, &elements, element_links, store);
	NodeId node;

	for (uint64 next = 0; node_set_next(traversal.unreached, &next, &node);)
	{
		enter_element(build, node, NULL);
		traversal_connect(&traversal, node, 0);
	}
	traversal_end(&traversal);
}
