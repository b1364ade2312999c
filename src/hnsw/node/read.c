/*
 * read.c: reads nodes from the pages of an index, for searches. A search spends most of its time
 * here.
 *
 * A function page_store_NAME() implements the member NAME of GraphStore, whose contract is in
 * hnsw/graph/graph.h. The members that change the graph are in write.c.
 *
 * Nodes are read in two steps: the caller first has all of them fetched, from disk or into the
 * CPU's cache, does something else in the meantime, and then reads them. Pinning and releasing a
 * page takes as long as estimating a distance from a code. So searches read pages optimistically,
 * without a pin (store/optimistic.h), and pin only those for which this fails.
 *
 * Everything that is read from a slot is either constant while the slot is in use or a single
 * aligned word or byte; see src/hnsw/node/README. If a slot is not on the expected layer, it was
 * reused since its address was read, and it is ignored.
 *
 * Takes no locks, except the share lock during recovery.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "hnsw/graph/node_set.h"
#include "hnsw/node/node.h"
#include "store/optimistic.h"
#include "utils/memutils.h"

/*
 * Number of pages that a pass over many nodes requests at once. It does so when fewer than that are
 * ahead. A disk needs some dozens of requests at a time to reach its throughput.
 */
#define PASS_REQUESTS 64
/*
 * If a pass finds no further page to request, it reads this number of blocks before it looks again.
 * Looking takes time in proportion to the rest of the index.
 */
#define PASS_PAUSE 256

/* Prefetches `size` bytes of a node's slot, from `offset` on. */
static inline void
prefetch_slot(PageReader *reader, NodeId node, Size offset, Size size)
{
	const PageLayout *layout = reader_layout(reader);

	reader_prefetch(reader, node_block(layout, node),
					layout->slot_start + node_slot(layout, node) * layout->slot_size + offset,
					size);
}

void
page_store_fetch(GraphStore *store, const NodeId *nodes, int n)
{
	PageReader *reader = &((PageStore *) store)->reader;
	const PageLayout *layout = reader_layout(reader);

	for (int i = 0; i < n; i++)
		prefetch_slot(reader, nodes[i], 0, layout->links_offset);
	/* a loop of its own, because it waits for the buffers' descriptors */
	for (int i = 0; i < n && reader_is_waiting(reader); i++)
		reader_request(reader, node_block(layout, nodes[i]));
}

void
page_store_read_ahead(PageStore *pages, const NodeSet *set, BlockNumber block)
{
	const PageLayout *layout = reader_layout(&pages->reader);
	PassWindow *window = &pages->window;

	if (block == window->block)
		return;
	if (block < window->block || block >= window->end)
		*window = (PassWindow){.end = block};
	window->block = block;
	if (--window->nahead >= PASS_REQUESTS)
		return;
	for (int i = 0; i < PASS_REQUESTS; i++)
	{
		uint64 next = (uint64) window->end * layout->slots_per_page;
		NodeId node = (NodeId) next;

		if (set != NULL && (next > set->size || !node_set_next(set, &next, &node)))
		{
			window->end = Max(window->end, block + PASS_PAUSE);
			window->nahead = INT_MAX;
			break;
		}
		reader_read_ahead(&pages->reader, node_block(layout, node));
		window->end = node_block(layout, node) + 1;
		window->nahead++;
	}
	reader_send_requests(&pages->reader);
}

static void
page_store_read_set_ahead(GraphStore *store, const NodeSet *set, NodeId node)
{
	PageStore *pages = (PageStore *) store;

	page_store_read_ahead(pages, set, node_block(reader_layout(&pages->reader), node));
}

/* The node has just been visited, so its page is in shared buffers. */
static void
page_store_fetch_links(GraphStore *store, NodeId node, int layer)
{
	PageReader *reader = &((PageStore *) store)->reader;

	prefetch_slot(reader, node, reader_layout(reader)->links_offset,
				  GRAPH_CAPACITY(store->m, layer) * sizeof(NodeId));
}

/*
 * Reads everything but the code from a slot into *candidate and, if it is not NULL, *row. Returns
 * false if the slot's node is not on the layer.
 */
static inline bool
candidate_read(Slot *slot, int layer, Candidate *candidate, NodeRow *row)
{
	if (row != NULL)
		*row = row_read(slot);
	if (!slot_is_on(slot, layer))
		return false;
	candidate->generation = slot->generation;
	candidate->flags = slot->state == SLOT_DEAD ? CANDIDATE_DEAD : 0;
	if (unlikely(slot->u.heap_tid.ip_posid & TID_MARKS) && slot->second == 0 &&
		slot->next == NODE_NONE)
		candidate->flags |= CANDIDATE_OBSOLETE;
	return true;
}

/* Estimates a node's distance while its page is pinned. */
static void
estimate_pinned(PageReader *reader, const CodeQuery *query, int layer, NodeId node, bool bounds,
				Candidate *out, NodeRow *row)
{
	Slot *slot;
	Buffer buffer = node_pin(reader, node, layer_kind(layer), &slot);

	out->bound = 0;
	if (candidate_read(slot, layer, out, row))
	{
		out->node = node;
		out->dist = code_distance(query, slot_code(slot), bounds ? &out->bound : NULL);
	}
	reader_unpin(reader, buffer);
}

void
nodes_estimate(PageReader *reader, const CodeQuery *query, int layer, const NodeId *nodes, int n,
			   bool bounds, Candidate *out, NodeRow *rows)
{
	const PageLayout *layout = reader_layout(reader);
	BlockNumber blocks[GRAPH_MAX_LINKS];
	const void *codes[GRAPH_MAX_LINKS];
	float dist[GRAPH_MAX_LINKS];
	float bound[GRAPH_MAX_LINKS];
	int read[GRAPH_MAX_LINKS];   /* index of the node of each code */
	int missed[GRAPH_MAX_LINKS]; /* indexes of the nodes whose pages have to be pinned */
	int nread = 0;
	int nmissed = 0;

	Assert(n <= GRAPH_MAX_LINKS && layer >= 0 && layer <= GRAPH_MAX_LAYER);
	Assert(!page_lock_is_held());
	for (int i = 0; i < n; i++)
	{
		Page page;
		Slot *slot;

		blocks[i] = node_block(layout, nodes[i]);
		page = read_begin(reader, blocks[i], layer_kind(layer));
		out[i].node = NODE_NONE;
		if (page == NULL)
		{
			missed[nmissed++] = i;
			continue;
		}
		slot = page_slot(layout, page, nodes[i] - blocks[i] * layout->slots_per_page);
		if (candidate_read(slot, layer, &out[i], rows != NULL ? &rows[i] : NULL))
		{
			codes[nread] = slot_code(slot);
			read[nread++] = i;
		}
		else
		{
			/* a node must not be lost even if a validation misses, so only a pin may drop it */
			(void) read_validate(reader, blocks[i]);
			missed[nmissed++] = i;
		}
	}
	if (nread > 0)
		code_distances(query, codes, nread, dist, bounds ? bound : NULL);
	for (int k = 0; k < nread; k++)
	{
		int i = read[k];

		if (unlikely(!read_validate(reader, blocks[i])))
		{
			missed[nmissed++] = i;
			continue;
		}
		out[i].node = nodes[i];
		out[i].dist = dist[k];
		out[i].bound = bounds ? bound[k] : 0;
	}
	/* pages that are pinned are counted by the functions that pin them */
	read_count(reader, n - nmissed);
	for (int k = 0; k < nmissed; k++)
		estimate_pinned(reader, query, layer, nodes[missed[k]], bounds, &out[missed[k]],
						rows != NULL ? &rows[missed[k]] : NULL);
}

static int
page_store_visit(GraphStore *store, const CodeQuery *query, int layer, const NodeId *nodes, int n,
				 Candidate *out)
{
	PageStore *pages = (PageStore *) store;
	int nfound = 0;

	nodes_estimate(&pages->reader, query, layer, nodes, n, false, out, NULL);
	for (int i = 0; i < n; i++)
		if (out[i].node != NODE_NONE)
		{
			if (nfound < i)
				out[nfound] = out[i];
			nfound++;
		}
	return nfound;
}

static int
page_store_estimate(GraphStore *store, const CodeQuery *query, Candidate *out)
{
	PageStore *pages = (PageStore *) store;

	return one_bit_estimate(&pages->reader, &pages->queue, query, out);
}

static void
page_store_fetch_one_bit(GraphStore *store, const NodeId *nodes, int n)
{
	PageStore *pages = (PageStore *) store;

	one_bit_fetch(&pages->reader, &pages->queue, nodes, n);
}

static int
page_store_neighbors(GraphStore *store, NodeId node, int layer, int generation, NodeId *out)
{
	PageReader *reader = &((PageStore *) store)->reader;
	const PageLayout *layout = reader_layout(reader);
	BlockNumber block = node_block(layout, node);
	PageView view = {0};
	Slot *slot;
	int n;

	/*
	 * Searches pass the generation. Callers that are going to change the list pass GENERATION_ANY
	 * and need a read with a pin.
	 */
	if (generation == GENERATION_ANY)
		view_pin(reader, &view, block, layer_kind(layer));
	do
	{
		slot = page_slot(layout, view_page(reader, &view, block, layer_kind(layer)),
						 node_slot(layout, node));
		n = 0;
		/*
		 * freed slots are accepted, so that a search that has reached one can continue: they keep
		 * their links until they are reused
		 */
		if (slot->layer == layer && slot->state != SLOT_UNUSED &&
			(generation == GENERATION_ANY || generation == slot->generation))
			n = links_read(slot_links(layout, slot), GRAPH_CAPACITY(layout->m, layer), out);
	} while (!view_confirms(reader, &view, out, slot_links(layout, slot), n * sizeof(NodeId)));
	view_close(reader, &view);
	return n;
}

static NodeId
page_store_down(GraphStore *store, NodeId node, int layer)
{
	PageReader *reader = &((PageStore *) store)->reader;
	Slot *slot;
	Buffer buffer = node_pin(reader, node, layer_kind(layer), &slot);
	NodeId below = slot->layer == layer ? *(volatile NodeId *) &slot->next : NODE_NONE;

	reader_unpin(reader, buffer);
	return below;
}

static NodeId
page_store_entry(GraphStore *store, int *layer)
{
	PageStore *pages = (PageStore *) store;
	PageReader *reader = &pages->reader;
	NodeId entry = NODE_NONE;
	Buffer buffer;
	Slot *slot;

	*layer = -1;
	if (reader->state->params.nkeys == 0)
	{
		buffer = reader_pin(reader, HNSWC_META_BLOCK, PAGE_META);
		entry = *(volatile NodeId *) &page_meta(BufferGetPage(buffer))->entry;
		reader_unpin(reader, buffer);
	}
	else if (pages->key != NODE_NONE)
		entry = key_word(reader, pages->key, offsetof(KeySlot, entry));
	if (entry == NODE_NONE)
		return NODE_NONE;
	buffer = node_pin(reader, entry, PAGE_ANY_NODE, &slot);
	*layer = slot->layer;
	reader_unpin(reader, buffer);
	if (*layer > GRAPH_MAX_LAYER)
		node_corrupted(reader, entry,
					   "The entry point is on layer %d, but the highest possible layer is %d.",
					   *layer, GRAPH_MAX_LAYER);
	return entry;
}

/*
 * Copies a node's code, or its vector if `vector` is set. Returns false if the node is not on the
 * layer any more, or has no vector. To find out only that, `to` may be NULL for a vector.
 */
static bool
copy_code(PageReader *reader, int layer, NodeId node, bool vector, char *to)
{
	const PageLayout *layout = reader_layout(reader);
	BlockNumber block = node_block(layout, node);
	Page page = vector ? NULL : read_begin(reader, block, layer_kind(layer));
	Slot *slot;
	Buffer buffer;
	NodeId base;
	uint64 position;
	bool found;

	if (page != NULL)
	{
		slot = page_slot(layout, page, node_slot(layout, node));
		found = slot_is_on(slot, layer);
		memcpy(to, slot_code(slot), layout->code_size);
		if (read_validate(reader, block) && found)
		{
			read_count(reader, 1);
			return true;
		}
	}
	buffer = node_pin(reader, node, layer_kind(layer), &slot);
	base = slot_base(slot);
	position = layer == 0 ? element_vector(layout, BufferGetPage(buffer), node) : 0;
	/* when a slot is freed, its state changes before its base is overwritten */
	pg_read_barrier();
	found = slot_is_on(slot, layer);
	if (found && !vector)
		memcpy(to, slot_code(slot), layout->code_size);
	reader_unpin(reader, buffer);
	if (!found || !vector)
		return found;
	if (layer > 0)
		return copy_code(reader, 0, base, true, to);
	if (position != NO_VECTOR && to != NULL)
		vector_read(reader, position, to);
	return position != NO_VECTOR;
}

static bool
page_store_has_vector(GraphStore *store, int layer, NodeId node)
{
	return copy_code(&((PageStore *) store)->reader, layer, node, true, NULL);
}

/* Like copy_code() for a vector, but decodes the node's code. */
static bool
decode_vector(PageStore *pages, int layer, NodeId node, char *to)
{
	const GraphStore *store = &pages->store;
	PGAlignedBlock code;

	if (!copy_code(&pages->reader, layer, node, false, code.data))
		return false;
	if (pages->decoded == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(pages));

		pages->decoded = cacheline_alloc(pages->reader.state->params.spec.dims * sizeof(float));
		pages->scratch = cacheline_alloc(
			Max(code_scratch_size(store->quantizer), code_scratch_size(store->vector_quantizer)));
		MemoryContextSwitchTo(old);
	}
	code_decode(store->quantizer, code.data, pages->decoded, pages->scratch);
	code_encode(store->vector_quantizer, pages->decoded, to, pages->scratch);
	return true;
}

static void
page_store_codes(GraphStore *store, int layer, const NodeId *nodes, int n, NodeValue value,
				 const void **codes)
{
	PageStore *pages = (PageStore *) store;
	const PageLayout *layout = reader_layout(&pages->reader);
	bool vectors = value == NODE_COPY || value == NODE_VECTOR;
	Size size = vectors                 ? layout->vector_size
				: value == NODE_ONE_BIT ? layout->one_bit_size
										: layout->code_size;

	Assert(size > 0 && !page_lock_is_held());
	if (n * size > pages->copies_size)
	{
		if (pages->copies)
			pfree(pages->copies);
		pages->copies_size = n * size;
		pages->copies = MemoryContextAllocHuge(GetMemoryChunkContext(pages), pages->copies_size);
	}
	if (value != NODE_ONE_BIT)
		page_store_fetch(store, nodes, n);
	for (int i = 0; value == NODE_ONE_BIT && i < n; i++)
	{
		OneBitPlace place = one_bit_place(layout, nodes[i]);

		reader_fetch(&pages->reader, place.block, place.offset, size);
	}
	for (int i = 0; i < n; i++)
	{
		char *copy = pages->copies + i * size;

		codes[i] = copy;
		if (value == NODE_ONE_BIT)
			one_bit_read(&pages->reader, nodes[i], copy);
		else if (!copy_code(&pages->reader, layer, nodes[i], vectors, copy) &&
				 !(value == NODE_VECTOR && decode_vector(pages, layer, nodes[i], copy)))
			codes[i] = NULL;
	}
}

/* Maximum number of random blocks that are read to find a live element. */
#define RANDOM_TRIES 64

/* Pages of elements are about equally full, so a random slot on a random page is good enough. */
static NodeId
page_store_random(GraphStore *store)
{
	PageStore *pages = (PageStore *) store;
	PageReader *reader = &pages->reader;
	const PageLayout *layout = reader_layout(reader);
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);
	NodeId found = NODE_NONE;

	for (int i = 0; i < RANDOM_TRIES && found == NODE_NONE; i++)
	{
		BlockNumber block =
			(BlockNumber) pg_prng_uint64_range(&pages->random, HNSWC_META_BLOCK, nblocks - 1);
		Buffer buffer = reader_lock_any(reader, block, BUFFER_LOCK_SHARE);
		Page page = BufferGetPage(buffer);

		if (!PageIsNew(page) && page_tail(page)->page_id == HNSWC_PAGE_ID &&
			page_tail(page)->kind == PAGE_ELEMENT && page_used(reader, block, page) > 0)
		{
			uint32 at = (uint32) pg_prng_uint64_range(&pages->random, 0,
													  page_used(reader, block, page) - 1);
			Slot *slot = page_slot(layout, page, at);

			if (slot_is_live(slot))
				found = node_address(layout, block, at);
			if (slot_is_live(slot) && layout->key_offset > 0)
				pages->key = *slot_key(layout, slot);
		}
		page_unlock(buffer);
	}
	return found;
}

void
page_store_elements(PageReader *reader, const CodeQuery *query, const Candidate *candidates, int n,
					ElementRef *refs)
{
	const PageLayout *layout = reader_layout(reader);

	Assert(!page_lock_is_held());
	for (int i = 0; i < n; i++)
		reader_fetch(reader, node_block(layout, candidates[i].node), BLCKSZ - sizeof(PageTail),
					 sizeof(PageTail));
	for (int i = 0; i < n; i++)
	{
		ElementRef *ref = &refs[i];
		Candidate now;
		Slot *slot;
		Buffer buffer = node_pin(reader, candidates[i].node, PAGE_ELEMENT, &slot);

		ref->valid = candidate_read(slot, 0, &now, &ref->row) && !(now.flags & CANDIDATE_DEAD) &&
					 (now.generation == candidates[i].generation ||
					  (candidates[i].flags & CANDIDATE_ANY_GENERATION));
		ref->key = layout->key_offset > 0 ? *slot_key(layout, slot) : NODE_NONE;
		ref->dist =
			query == NULL ? candidates[i].dist : code_exact_distance(query, slot_code(slot));
		ref->node = candidates[i].node;
		ref->vector = element_vector(layout, BufferGetPage(buffer), ref->node);
		/* vacuum marks a node as dead before it erases its code */
		pg_read_barrier();
		ref->valid &= slot_is_live(slot);
		reader_unpin(reader, buffer);
	}
}

void
page_store_set_readers(GraphStore *store)
{
	store->visit = page_store_visit;
	store->fetch = page_store_fetch;
	store->read_ahead = page_store_read_set_ahead;
	if (reader_layout(&((PageStore *) store)->reader)->one_bit_size > 0)
		store->estimate = page_store_estimate;
	store->fetch_one_bit = page_store_fetch_one_bit;
	store->fetch_links = page_store_fetch_links;
	store->neighbors = page_store_neighbors;
	store->codes = page_store_codes;
	store->has_vector = page_store_has_vector;
	store->down = page_store_down;
	store->entry = page_store_entry;
	store->random = page_store_random;
}
