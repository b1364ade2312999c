/*
 * arena_store.c: the GraphStore of a build, whose nodes are in the arena.
 *
 * One call prefetches a batch of nodes and estimates their distances. Nothing is removed during a
 * build, so generations are not compared. Readers of neighbor lists take no lock. To change a list,
 * a process takes the node's spinlock, compares the list with the expected one, and stores the new
 * one word by word.
 */
#include "postgres.h"

#include "build/arena.h"
#include "cacheline.h"

#define NO_GENERATION 1

static inline Arena *
arena_of(GraphStore *store)
{
	return (Arena *) store;
}

static inline slock_t *
node_lock(Arena *arena, NodeId node)
{
	return &arena->shared->locks[(node * 0x9E3779B1u >> 16) % ARENA_SPINLOCKS];
}

static void
arena_fetch(GraphStore *store, const NodeId *nodes, int n)
{
	Arena *arena = arena_of(store);
	Size code_size =
		arena->shared->side_size > 0 ? arena->shared->side_size : arena->layout->code_size;

	for (int i = 0; i < n; i++)
		prefetch_bytes(arena_code(arena, nodes[i]), code_size);
}

static void
arena_fetch_links(GraphStore *store, NodeId node, int layer)
{
	Arena *arena = arena_of(store);

	prefetch_bytes(slot_links(arena->layout, arena_slot(arena, node)),
				   GRAPH_CAPACITY(store->m, layer) * sizeof(NodeId));
}

static int
arena_visit(GraphStore *store, const CodeQuery *query, int layer, const NodeId *nodes, int n,
			Candidate *out)
{
	Arena *arena = arena_of(store);

	for (int i = 0; i < n; i++)
		arena->code_pointers[i] = arena_code(arena, nodes[i]);
	code_distances(query, arena->code_pointers, n, arena->distances, NULL);
	for (int i = 0; i < n; i++)
	{
		out[i].dist = arena->distances[i];
		out[i].bound = 0;
		out[i].node = nodes[i];
		out[i].generation = NO_GENERATION;
		out[i].flags = 0;
	}
	return n;
}

static int
arena_neighbors(GraphStore *store, NodeId node, int layer, int generation, NodeId *out)
{
	Arena *arena = arena_of(store);

	return links_read(slot_links(arena->layout, arena_slot(arena, node)),
					  GRAPH_CAPACITY(store->m, layer), out);
}

/* Copies the vector of an element from its vector page to `to`. */
static void
read_vector(Arena *arena, NodeId element, char *to)
{
	Page page = arena_page(arena, arena->page_of_block[node_block(arena->layout, element)]);

	vector_read(&arena->reader, element_vector(arena->layout, page, element), to);
}

static void
arena_vectors(Arena *arena, int layer, const NodeId *nodes, int n, const void **vectors)
{
	Size size = arena->layout->vector_size;

	if (n * size > arena->copies_size)
	{
		arena->copies_size = n * size;
		arena->copies = arena->copies == NULL
							? MemoryContextAllocHuge(arena->cxt, arena->copies_size)
							: repalloc_huge(arena->copies, arena->copies_size);
	}
	for (int i = 0; i < n; i++)
	{
		char *copy = arena->copies + i * size;

		read_vector(arena, layer == 0 ? nodes[i] : slot_base(arena_slot(arena, nodes[i])), copy);
		vectors[i] = copy;
	}
}

static void
arena_codes(GraphStore *store, int layer, const NodeId *nodes, int n, bool vectors,
			const void **codes)
{
	Arena *arena = arena_of(store);

	if (vectors)
	{
		arena_vectors(arena, layer, nodes, n, codes);
		return;
	}
	arena_fetch(store, nodes, n);
	for (int i = 0; i < n; i++)
		codes[i] = arena_code(arena, nodes[i]);
}

static NodeId
arena_down(GraphStore *store, NodeId node, int layer)
{
	return arena_slot(arena_of(store), node)->next;
}

static NodeId
arena_entry(GraphStore *store, int *layer)
{
	Arena *arena = arena_of(store);
	NodeId entry = arena->key != NODE_NONE
					   ? key_word(&arena->reader, arena->key, offsetof(KeySlot, entry))
					   : pg_atomic_read_u32(&arena->shared->entry);

	*layer = entry == NODE_NONE ? -1 : arena_slot(arena, entry)->layer;
	return entry;
}

static bool
arena_set_entry(GraphStore *store, NodeId expected, NodeId node, int layer)
{
	Arena *arena = arena_of(store);

	if (arena->key != NODE_NONE)
		return key_replace(&arena->reader, arena->key, offsetof(KeySlot, entry), expected, node,
						   false);
	return pg_atomic_compare_exchange_u32(&arena->shared->entry, &expected, node);
}

Slot *
arena_take_slot(Arena *arena, PageKind kind, NodeId *node)
{
	PageTail *tail;
	Slot *slot;

	if (arena->fill[kind] == NULL ||
		page_tail(arena->fill[kind])->used == arena->layout->slots_per_page)
		arena_add_page(arena, kind, true);
	tail = page_tail(arena->fill[kind]);
	Assert(tail->kind == kind && tail->used < arena->layout->slots_per_page);
	slot = page_slot(arena->layout, arena->fill[kind], tail->used);
	*node = node_address(arena->layout, arena->fill_block[kind], tail->used);
	tail->used++;
	return slot;
}

/* Adds a new element to the current key's list of elements. */
static void
add_to_key(Arena *arena, NodeId element, Slot *slot)
{
	PageEdit edit;
	Buffer buffer;

	edit_init(&edit, arena->reader.index, false);
	buffer = key_edit_newest(&arena->reader, &edit, arena->key, element,
							 slot_older(arena->layout, slot));
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

static NodeId
arena_create(GraphStore *store, const GraphElement *element, int layer, NodeId below,
			 const NodeId *links, int n)
{
	Arena *arena = arena_of(store);
	const PageLayout *layout = arena->layout;
	NodeId node;
	Slot *slot = arena_take_slot(arena, layer == 0 ? PAGE_ELEMENT : PAGE_UPPER, &node);

	Assert(n <= GRAPH_CAPACITY(store->m, layer) && slot->state == SLOT_UNUSED);
	Assert((layer == 0) == (below == NODE_NONE));
	if (layer == 0)
	{
		slot->u.heap_tid = element->stored->heap_tid;
		slot->uniform = layout->included_size > 0;
		if (layout->included_size > 0)
			memcpy(slot_included(layout, slot), element->stored->included, layout->included_size);
		if (layout->key_offset > 0)
			add_to_key(arena, node, slot);
		rowmap_set(&arena->reader, &element->stored->heap_tid, node, false);
		if (layout->vector_size > 0)
			vector_write(&arena->reader, element_vector(layout, arena->fill[PAGE_ELEMENT], node),
						 element->stored->vector, false);
	}
	else
		slot_set_base(slot, element->base);
	slot->generation = NO_GENERATION;
	slot->layer = (uint8) layer;
	slot->next = below;
	memcpy(slot_code(layout, slot), element->stored->code, layout->code_size);
	if (arena->shared->side_size > 0)
		memcpy(arena_code(arena, node), element->code, arena->shared->side_size);
	memcpy(slot_links(layout, slot), links, n * sizeof(NodeId));
	if (layout->key_offset > 0)
		*slot_key(layout, slot) = arena->key;
	*arena_selected(arena, node) = store->metric->fill ? 0 : (uint8) n;
	slot->state = SLOT_LIVE;
	/* the node must be complete before other processes can see its address */
	pg_write_barrier();
	return node;
}

/* Replaces a list word by word. Concurrent readers see the old or the new value of each word. */
static void
store_links(NodeId *links, const NodeId *wanted, int nwanted, int nold)
{
	volatile NodeId *words = links;

	for (int i = 0; i < nwanted; i++)
		if (words[i] != wanted[i])
			words[i] = wanted[i];
	for (int i = nwanted; i < nold; i++)
		words[i] = NODE_NONE;
}

static bool
arena_relink(GraphStore *store, NodeId node, int layer, const NodeId *expected, int nexpected,
			 const NodeId *wanted, int nwanted)
{
	Arena *arena = arena_of(store);
	NodeId *links = slot_links(arena->layout, arena_slot(arena, node));
	int capacity = GRAPH_CAPACITY(store->m, layer);
	slock_t *lock = node_lock(arena, node);
	bool same;

	Assert(nexpected <= capacity && nwanted <= capacity);
	SpinLockAcquire(lock);
	same = memcmp(links, expected, nexpected * sizeof(NodeId)) == 0 &&
		   (nexpected == capacity || links[nexpected] == NODE_NONE);
	if (same)
		store_links(links, wanted, nwanted, nexpected);
	SpinLockRelease(lock);
	return same;
}

static uint8 *
arena_store_selected(GraphStore *store, NodeId node, int layer)
{
	return arena_selected(arena_of(store), node);
}

static bool
element_equals(Arena *arena, const GraphElement *element, NodeId node)
{
	const PageLayout *layout = arena->layout;
	Slot *slot = arena_slot(arena, node);

	if (memcmp(slot_code(layout, slot), element->stored->code, layout->code_size) != 0)
		return false;
	if (layout->vector_size == 0)
		return true;
	read_vector(arena, node, arena->vector_copy);
	return memcmp(arena->vector_copy, element->stored->vector, layout->vector_size) == 0;
}

/* Adds a row to a list of duplicates, which must have room. */
static void
list_add(Arena *arena, DuplicateSlot *list, const NewElement *row)
{
	const PageLayout *layout = arena->layout;

	Assert(list->count < layout->duplicates_per_slot);
	if (layout->included_size > 0)
		memcpy(duplicate_included(layout, list, list->count), row->included, layout->included_size);
	list->tids[list->count++] = row->heap_tid;
}

static bool
arena_absorb(GraphStore *store, const GraphElement *element, NodeId node, int generation)
{
	Arena *arena = arena_of(store);
	Slot *equal = arena_slot(arena, node);
	slock_t *lock = node_lock(arena, node);
	DuplicateSlot *list = NULL;
	NodeId list_node;
	bool same;
	bool added;

	if (!element_equals(arena, element, node))
		return false;
	if (!slot_has_included(arena->layout, equal, element->stored->included))
		equal->uniform = 0;
	rowmap_set(&arena->reader, &element->stored->heap_tid, node, false);
	do
	{
		list_node = *(volatile NodeId *) &equal->next;
		/* this may attach the list's chunk, which is not allowed under a spinlock */
		if (list_node != NODE_NONE)
			list = (DuplicateSlot *) arena_slot(arena, list_node);
		SpinLockAcquire(lock);
		same = equal->next == list_node;
		added = same && list != NULL && list->count < arena->layout->duplicates_per_slot;
		if (added)
			list_add(arena, list, element->stored);
		SpinLockRelease(lock);
	} while (!same);
	if (added)
		return true;

	list = (DuplicateSlot *) arena_take_slot(arena, PAGE_DUPLICATE, &list_node);
	list->owner = node;
	list->generation = NO_GENERATION;
	list->state = SLOT_LIVE;
	list_add(arena, list, element->stored);
	SpinLockAcquire(lock);
	list->next = equal->next;
	pg_write_barrier();
	equal->next = list_node;
	SpinLockRelease(lock);
	return true;
}

void
arena_store_init(Arena *arena, IndexState *state, const Quantizer *quantizer)
{
	GraphStore *store = &arena->store;

	store->quantizer = quantizer;
	store->vector_quantizer = state->layout.vector_size > 0 ? state->vector_quantizer : NULL;
	store->m = state->shape.m;
	store->metric = code_metric(state->shape.spec.metric);
	store->visit = arena_visit;
	store->fetch = arena_fetch;
	store->fetch_links = arena_fetch_links;
	store->neighbors = arena_neighbors;
	store->codes = arena_codes;
	store->down = arena_down;
	store->entry = arena_entry;
	store->set_entry = arena_set_entry;
	store->create = arena_create;
	store->absorb = arena_absorb;
	store->relink = arena_relink;
	store->selected = arena_store_selected;
	arena->code_pointers = palloc(GRAPH_MAX_LINKS * sizeof(void *));
	arena->distances = palloc(GRAPH_MAX_LINKS * sizeof(float));
	arena->vector_copy = palloc(Max(state->layout.vector_size, 1));
}
