/*
 * write.c: changes the graph on the pages of an index, for inserts and vacuum.
 *
 * A function page_store_NAME() implements the member NAME of GraphStore, whose contract is in
 * hnsw/graph/graph.h. The members that only read are in read.c.
 *
 * Each function makes a complete change in one edit, for example a new node with its links, a new
 * list of neighbors, or a new entry point. Locks are taken and released within each call.
 */
#include "postgres.h"

#include "cacheline.h"
#include "hnsw/node/node.h"
#include "quantize/centroid_list.h"

static bool
page_store_set_entry(GraphStore *store, NodeId expected, NodeId node, int layer)
{
	PageStore *pages = (PageStore *) store;
	Buffer buffer;
	MetaPage *meta;
	bool set;

	if (pages->reader.state->params.nkeys > 0)
		return key_replace(&pages->reader, pages->key, offsetof(KeySlot, entry), expected, node);
	buffer = reader_lock_page(&pages->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	meta = page_meta(BufferGetPage(buffer));
	set = meta->entry == expected;
	if (set)
		edit_field(&pages->reader, buffer, &meta->entry, node);
	page_unlock(buffer);
	return set;
}

/*
 * Adds the contents of a new slot to an edit, except for its key. In a reused slot all links are
 * written, to overwrite the old ones; a slot that was never used contains zeros.
 */
static void
write_slot(PageStore *pages, PageEdit *edit, SlotPlace *place, const GraphElement *element,
		   int layer, NodeId below, const NodeId *links, int n)
{
	const PageLayout *layout = reader_layout(&pages->reader);
	Slot head = {0};
	NodeId list[GRAPH_MAX_LINKS] = {0};
	Slot *slot = place->target;

	if (layer == 0)
		head.u.heap_tid = element->stored->heap_tid;
	else
		slot_set_base(&head, element->base);
	head.generation = place->generation;
	head.state = SLOT_LIVE;
	head.layer = (uint8) layer;
	head.next = below;
	Assert(n <= 2 * layout->m);
	memcpy(list, links, n * sizeof(NodeId));
	edit_write(edit, place->page, slot, &head, sizeof(head));
	edit_write(edit, place->page, slot_code(slot), element->code, layout->code_size);
	if (slot->state != SLOT_UNUSED)
		n = 2 * layout->m;
	if (n > 0)
		edit_write(edit, place->page, slot_links(layout, slot), list, n * sizeof(NodeId));
}

/*
 * Adds a new node's key to an edit, and a new element to its key's list. Returns the buffer of the
 * key page, which the caller releases after the commit, or InvalidBuffer if the key page does not
 * change.
 */
static Buffer
write_key(PageStore *pages, PageEdit *edit, SlotPlace *place, int layer)
{
	const PageLayout *layout = reader_layout(&pages->reader);
	NodeId older = NODE_NONE;
	Buffer buffer = InvalidBuffer;

	if (layout->key_offset == 0)
		return InvalidBuffer;
	if (layer == 0)
		buffer = key_edit_newest(&pages->reader, edit, pages->key, place->node, &older);
	edit_set(edit, place->page, slot_key(layout, place->target), pages->key);
	edit_set(edit, place->page, slot_older(layout, place->target), older);
	return buffer;
}

static NodeId
page_store_create(GraphStore *store, const GraphElement *element, int layer, NodeId below,
				  const NodeId *links, int n)
{
	PageStore *pages = (PageStore *) store;
	PageReader *reader = &pages->reader;
	int slot_class =
		layer == 0 ? element_slot_class(reader, element->is_near_duplicate) : layer_kind(layer);
	PageEdit edit;
	SlotPlace place;
	Buffer key_buffer;
	Buffer one_bit_buffer = InvalidBuffer;

	Assert(layer >= 0 && layer <= GRAPH_MAX_LAYER && n <= GRAPH_CAPACITY(store->m, layer));
	Assert((layer == 0) == (below == NODE_NONE));
	Assert((layer == 0) == (element->base == NODE_NONE));
	Assert((reader->state->params.nkeys > 0) == (pages->key != NODE_NONE));
	edit_init(&edit, reader);
	if (layer == 0 && element->stored->page != 0)
		alloc_reserved_slot(reader, &edit, element->stored->page, &place);
	else
		alloc_slot(reader, &edit, slot_class, &place);
	if (place.vector != NO_VECTOR)
		vector_write(reader, place.vector, element->stored->vector);
	write_slot(pages, &edit, &place, element, layer, below, links, n);
	key_buffer = write_key(pages, &edit, &place, layer);
	if (layer == 0)
		one_bit_buffer = one_bit_edit(reader, &edit, place.node, element->code);
	edit_commit(&edit);
	edit_free(&edit);
	if (BufferIsValid(one_bit_buffer))
		page_unlock(one_bit_buffer);
	if (BufferIsValid(key_buffer))
		page_unlock(key_buffer);
	page_unlock(place.buffer);
	if (layer == 0)
		rowmap_set(reader, &element->stored->heap_tid, place.node);
	return place.node;
}

static int
page_store_confirm(GraphStore *store, int layer, NodeId *nodes, int n)
{
	PageReader *reader = &((PageStore *) store)->reader;
	int nalive = 0;

	Assert(!page_lock_is_held());
	for (int i = 0; i < n; i++)
	{
		Slot *slot;
		Buffer buffer = node_pin(reader, nodes[i], layer_kind(layer), &slot);

		if (slot->layer == layer && slot_is_live(slot))
			nodes[nalive++] = nodes[i];
		reader_unpin(reader, buffer);
	}
	return nalive;
}

/*
 * Adds the differences between a node's present list of neighbors, `nold` words, and the wanted
 * one to an edit. Both are followed by zeros.
 */
static void
edit_links(PageEdit *edit, NodeId *links, const NodeId *wanted, int nwanted, int nold)
{
	NodeId list[GRAPH_MAX_LINKS] = {0};
	int n = Max(nwanted, nold);
	int from = 0;

	Assert(n <= GRAPH_MAX_LINKS);
	memcpy(list, wanted, nwanted * sizeof(NodeId));
	while (n > 0 && links[n - 1] == list[n - 1])
		n--;
	while (from < n && links[from] == list[from])
		from++;
	if (from < n)
		edit_write(edit, 0, &links[from], &list[from], (n - from) * sizeof(NodeId));
}

static bool
page_store_relink(GraphStore *store, NodeId node, int layer, const NodeId *expected, int nexpected,
				  const NodeId *wanted, int nwanted)
{
	PageStore *pages = (PageStore *) store;
	const PageLayout *layout = reader_layout(&pages->reader);
	int capacity = GRAPH_CAPACITY(store->m, layer);
	Slot *slot;
	Buffer buffer = node_pin(&pages->reader, node, layer_kind(layer), &slot);
	bool done = true;

	Assert(nwanted <= capacity && nexpected <= capacity && !pages->reader.lock &&
		   !page_lock_is_held());
	page_lock_pinned(pages->reader.rel, buffer, BUFFER_LOCK_EXCLUSIVE);
	if (slot_is_on(slot, layer))
	{
		NodeId *links = slot_links(layout, slot);

		done = memcmp(links, expected, nexpected * sizeof(NodeId)) == 0 &&
			   (nexpected == capacity || links[nexpected] == NODE_NONE);
		if (done)
		{
			PageEdit edit;

			edit_init(&edit, &pages->reader);
			edit_page(&edit, buffer);
			edit_links(&edit, links, wanted, nwanted, nexpected);
			if (edit.pages[0].ndelta > 0)
				edit_commit(&edit);
			edit_free(&edit);
		}
	}
	page_unlock(buffer);
	return done;
}

/* Returns true if an element has fewer than MAX_UNCOPIED_ROWS duplicates. */
static bool
has_few_rows(PageReader *reader, DuplicateCursor cursor)
{
	ItemPointerData tids[BLCKSZ / sizeof(ItemPointerData)];
	int n = 0;

	while (cursor.list != NODE_NONE && n < MAX_UNCOPIED_ROWS)
		n += duplicates_next(reader, &cursor, tids);
	return n < MAX_UNCOPIED_ROWS;
}

void *
page_store_encode(const Quantizer *quantizer, unsigned centroid, Size size, const float *vector)
{
	void *code = cacheline_alloc(size);

	code_encode_against(quantizer, centroid, vector, code,
						cacheline_alloc(code_scratch_size(quantizer)));
	return code;
}

/*
 * Returns the code that a new element would have with the centroid of another code. Equal vectors
 * may have different centroids, because a build uses only one, and inserts add further ones.
 */
static const void *
comparable_code(const PageStore *pages, const GraphElement *element, const void *other)
{
	const GraphState *graph = graph_state(pages->reader.state);
	unsigned centroid = graph->has_list ? code_centroid_of(other) : 0;

	if (!graph->has_list || element->stored->floats == NULL ||
		centroid == code_centroid_of(element->code) ||
		centroid >= code_count_centroids(graph->quantizer))
		return element->code;
	return page_store_encode(graph->quantizer, centroid, graph->layout.code_size,
							 element->stored->floats);
}

/*
 * Returns true if a node is live and its code and vector equal those of a new element. If it has no
 * vector, it must not have many rows.
 */
static bool
element_equals(PageStore *pages, const GraphElement *element, NodeId node, int generation)
{
	const PageLayout *layout = reader_layout(&pages->reader);
	Slot *slot;
	Buffer buffer = node_pin(&pages->reader, node, PAGE_ELEMENT, &slot);
	bool equal = slot->generation == generation && slot_is_live(slot) &&
				 memcmp(slot_code(slot), comparable_code(pages, element, slot_code(slot)),
						layout->code_size) == 0;
	DuplicateCursor duplicates = {node, row_read(slot).duplicates};
	bool has_vector = page_has_vectors(layout, page_tail(BufferGetPage(buffer)));
	const void *vector;

	reader_unpin(&pages->reader, buffer);
	if (!equal || layout->vector_size == 0)
		return equal;
	if (!has_vector)
		return has_few_rows(&pages->reader, duplicates);
	pages->store.codes(&pages->store, 0, &node, 1, NODE_VECTOR, &vector);
	return vector != NULL && memcmp(vector, element->stored->vector, layout->vector_size) == 0;
}

static bool
page_store_absorb(GraphStore *store, const GraphElement *element, NodeId node, int generation)
{
	PageStore *pages = (PageStore *) store;

	Assert(!pages->reader.lock);
	if (!element_equals(pages, element, node, generation) ||
		!duplicates_add(&pages->reader, node, generation, ROWS_WITH_VECTOR,
						&element->stored->heap_tid))
		return false;
	rowmap_set(&pages->reader, &element->stored->heap_tid, node);
	return true;
}

bool
page_store_absorb_version(PageStore *pages, const GraphElement *element,
						  const ItemPointerData *old_tid)
{
	const PageLayout *layout = reader_layout(&pages->reader);
	NodeId node;
	Slot *slot;
	Buffer buffer;
	int generation;
	bool may_be_equal;

	rowmap_find(&pages->reader, &(MapCursor){0}, old_tid, 1, &node);
	if (node == NODE_NONE)
		return false;
	/* no link has led here, so the slot may be in the middle of its reuse */
	buffer = node_lock_slot(&pages->reader, node, PAGE_ELEMENT, BUFFER_LOCK_SHARE, &slot);
	generation = slot->generation;
	may_be_equal =
		slot_is_live(slot) && (layout->key_offset == 0 || *slot_key(layout, slot) == pages->key);
	page_unlock(buffer);
	return may_be_equal && page_store_absorb(&pages->store, element, node, generation);
}

PageStore *
page_store_open(Relation index, IndexState *state)
{
	PageStore *pages = palloc0(sizeof(PageStore));

	reader_init(&pages->reader, index, state);
	centroids_load(&pages->reader);
	pages->random = seed_generator(0);
	pages->store.quantizer = graph_state(state)->quantizer;
	pages->store.vector_quantizer =
		graph_state(state)->layout.vector_size > 0 ? state->vector_quantizer : NULL;
	pages->store.m = state->params.m;
	pages->store.size = state_estimate_rows(state);
	pages->store.end =
		(double) pages->reader.cache->nblocks * graph_state(state)->layout.slots_per_page;
	pages->store.metric = code_metric(state->params.spec.metric);
	page_store_set_readers(&pages->store);
	pages->store.set_entry = page_store_set_entry;
	pages->store.create = page_store_create;
	pages->store.absorb = page_store_absorb;
	pages->store.confirm = page_store_confirm;
	pages->store.relink = page_store_relink;
	return pages;
}

PageStore *
page_store_open_another(const PageStore *pages)
{
	PageStore *other = page_store_open(pages->reader.rel, pages->reader.state);

	other->reader.skip_wal = pages->reader.skip_wal;
	return other;
}
