/*
 * repair_links.c: removes all links to dead nodes, and reconnects what these nodes connected.
 *
 * First connects the enclosed elements (graph_is_enclosed()), to which only dead nodes lead. So
 * searches find them throughout, and also if this run is canceled.
 *
 * Then waits until all inserts that may have seen the dead nodes alive have ended. Then reads all
 * node pages, including those added since the run started, and gives each live node that links to a
 * dead one a new list of neighbors. Then makes sure that each entry point is a live node on the
 * highest layer of its graph. Afterwards no live node links to a dead one, and no node is on a
 * higher layer than the entry point; see src/hnsw/vacuum/README.
 *
 * But some live nodes may be hard to reach:
 *
 * - Nodes with few links left (`needs_search`). If most neighbors of a node have died, or its
 *   nearest ones, few near nodes link to it. So the node is connected as if it were inserted now.
 * - Elements to which few links lead (incoming.h). They are counted during the repair.
 * - Unreachable nodes. No reachable node links to them any more, for example because they were
 *   inserted while this run marked the nodes around them as dead. They are found by following all
 *   links from the entry points, with one bit per node, and get a link from a near node.
 *
 * All changes are made as an insert makes them, so vacuum may stop at any point.
 *
 * The elements of each key are in a list (slot_older()). Dead ones are removed from it: first from
 * its start, so that no new element refers to a dead one, and then after live elements.
 *
 * Locks: waits for inserts (locks_wait_for_inserts()), and once more if an entry point was dead.
 * The share lock of a page while its links are read. Changes take the locks of the page store.
 */
#include "postgres.h"

#include "commands/vacuum.h"
#include "compat.h"
#include "hnsw/graph/incoming.h"
#include "hnsw/graph/traversal.h"
#include "miscadmin.h"
#include "utils/hsearch.h"
#include "hnsw/hnsw_vacuum.h"

/*
 * A search for an enclosed element has to visit all dead nodes around it. But if all rows have many
 * dead versions, it would also visit those of ef_construction other rows. So these searches
 * together visit at most this multiple of the dead nodes, and of the nodes of ordinary searches.
 */
#define VISITS_FACTOR 2

/* The state of graph_vacuum_repair(). */
typedef struct Repairer
{
	GraphVacuum *vacuum;
	GraphRepair *repair;
	GraphInsert *insert;
	GraphProbe *probe;
	NodeSet live;           /* live nodes of the graphs that have dead ones */
	NodeSet needs_search;   /* those with too few links */
	NodeSet repaired;       /* the other elements that have lost a neighbor */
	IncomingLinks incoming; /* as the last pass of repair_links() has left them */
} Repairer;

/* Returns the graph of a node if it has dead nodes, else NULL. */
static GraphToRepair *
find_graph(GraphVacuum *vacuum, Slot *slot)
{
	const PageLayout *layout = vacuum->layout;
	NodeId key = layout->key_offset > 0 ? *slot_key(layout, slot) : NODE_NONE;

	return hash_search(vacuum->to_repair, &key, HASH_FIND, NULL);
}

/* Returns the first element of a key's list, from `element` on, that is not dead. */
static NodeId
skip_dead(GraphVacuum *vacuum, NodeId key, NodeId element)
{
	KeyCursor cursor = {.key = key, .next = element};

	while (node_set_has(&vacuum->marked.dead, cursor.next))
	{
		Slot *slot;

		reader_unpin(vacuum->reader, key_next_element(vacuum->reader, &cursor, &element, &slot));
		CHECK_FOR_INTERRUPTS();
	}
	return cursor.next;
}

/* Removes dead elements from the start of a key's list. */
static void
repair_newest(GraphVacuum *vacuum, NodeId key)
{
	Size field = offsetof(KeySlot, newest);
	NodeId newest;

	do
		newest = key_word(vacuum->reader, key, field);
	while (!key_replace(vacuum->reader, key, field, newest, skip_dead(vacuum, key, newest)));
}

/* Removes dead elements from a key's list, between a live element and the next live one. */
static void
repair_older(GraphVacuum *vacuum, NodeId element)
{
	const PageLayout *layout = vacuum->layout;
	Slot *slot;
	Buffer buffer = node_pin(vacuum->reader, element, PAGE_ELEMENT, &slot);
	/* only vacuum changes this word, so it may be read without a lock */
	NodeId older = skip_dead(vacuum, *slot_key(layout, slot), *slot_older(layout, slot));

	page_lock_pinned(vacuum->info->index, buffer, BUFFER_LOCK_EXCLUSIVE);
	edit_field(vacuum->reader, buffer, slot_older(layout, slot), older);
	page_unlock(buffer);
}

/* Replaces a node's links to dead nodes, if it has any, and counts it and its links. */
static void
repair_node(Repairer *repairer, NodeId node, Slot *slot)
{
	GraphVacuum *vacuum = repairer->vacuum;
	const PageLayout *layout = vacuum->layout;
	GraphToRepair *graph = slot_is_live(slot) ? find_graph(vacuum, slot) : NULL;
	NodeId links[GRAPH_MAX_LINKS];
	int n = links_read(slot_links(layout, slot), GRAPH_CAPACITY(layout->m, slot->layer), links);
	GraphStore *store = &vacuum->pages->store;
	bool has_dead = false;

	if (graph == NULL)
		return;
	Assert(!node_set_has(&vacuum->marked.dead, node));
	node_set_add(&repairer->live, node);
	graph->nlive += slot->layer == 0;
	if (slot->layer > graph->top_layer)
	{
		graph->top = node;
		graph->top_layer = slot->layer;
	}
	if (layout->key_offset > 0 && node_set_has(&vacuum->marked.dead, *slot_older(layout, slot)))
		repair_older(vacuum, node);
	for (int i = 0; i < n; i++)
		has_dead |= node_set_has(&vacuum->marked.dead, links[i]);
	if (has_dead && graph_repair_node(repairer->repair, repairer->probe, node, slot->layer))
	{
		if (repairer->repair->needs_search)
			node_set_add(&repairer->needs_search, node);
		else if (slot->layer == 0)
			node_set_add(&repairer->repaired, node);
		n = store->neighbors(store, node, slot->layer, slot->generation, links);
	}
	if (slot->layer == 0)
		incoming_count(&repairer->incoming, links, n);
}

/* Returns true if pages of this kind contain nodes with links. */
static inline bool
has_nodes(uint8 kind)
{
	return kind == PAGE_ELEMENT || kind == PAGE_UPPER;
}

/* Replaces all links to dead nodes on a page, which may be of any kind. */
static void
repair_page(Repairer *repairer, BlockNumber block)
{
	GraphVacuum *vacuum = repairer->vacuum;
	Buffer buffer = reader_lock_any(vacuum->reader, block, BUFFER_LOCK_SHARE);
	PGAlignedBlock copy;
	uint32 used;

	memcpy(copy.data, BufferGetPage(buffer), BLCKSZ);
	page_unlock(buffer);
	if (PageIsNew(copy.data) || !has_nodes(page_tail(copy.data)->kind))
		return;
	page_check(vacuum->info->index, block, copy.data, PAGE_ANY_NODE);
	used = page_used(vacuum->reader, block, copy.data);
	centroids_load(vacuum->reader);
	for (uint32 i = 0; i < used; i++)
	{
		CHECK_FOR_INTERRUPTS();
		repair_node(repairer, node_address(vacuum->layout, block, i),
					page_slot(vacuum->layout, copy.data, i));
	}
}

/*
 * Replaces the entry point of a graph by the highest live node, if it is dead or on a lower layer.
 * Returns true if it was dead. Also updates the number of elements of the graph's key.
 */
static bool
repair_entry(GraphVacuum *vacuum, GraphToRepair *graph)
{
	GraphStore *store = &vacuum->pages->store;
	Size count = offsetof(KeySlot, count);

	vacuum->pages->key = graph->key;
	/* if another backend adds an element at the same time, the old estimate remains */
	if (graph->key != NODE_NONE)
		(void) key_replace(vacuum->reader, graph->key, count,
						   key_word(vacuum->reader, graph->key, count), graph->nlive);
	graph->nlive = 0;
	for (;;)
	{
		int layer;
		NodeId entry = store->entry(store, &layer);
		bool dead = entry != NODE_NONE && node_set_has(&vacuum->marked.dead, entry);

		/* an entry point that was set by an insert in the meantime is live */
		if (!dead && layer >= graph->top_layer)
			return false;
		Assert(!node_set_has(&vacuum->marked.dead, graph->top));
		if (store->set_entry(store, entry, graph->top, Max(graph->top_layer, 0)))
			return dead;
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * Removes all links to dead nodes. Returns true if an entry point was dead. Until it was replaced,
 * inserts compared their layer with that of the dead one. So they may have created a node that is
 * higher than the new entry point, on a page that had already been read.
 */
static bool
repair_links(Repairer *repairer)
{
	GraphVacuum *vacuum = repairer->vacuum;
	HASH_SEQ_STATUS seq;
	GraphToRepair *graph;
	BlockNumber nblocks;
	uint64 size;
	bool any = false;

	locks_wait_for_inserts(vacuum->info->index);
	/* with new pages: inserts may have linked nodes there only to nodes that are dead */
	nblocks = RelationGetNumberOfBlocks(vacuum->info->index);
	size = (uint64) nblocks * vacuum->layout->slots_per_page;
	node_set_grow(&repairer->live, size);
	node_set_grow(&repairer->needs_search, size);
	node_set_grow(&repairer->repaired, size);
	incoming_reset(&repairer->incoming, size, vacuum->layout->m);
	for (BlockNumber block = HNSWC_META_BLOCK + 1; block < nblocks; block++)
		if (block >= vacuum->nblocks || has_nodes(vacuum->blocks[block] & BLOCK_KIND))
		{
			VACUUM_DELAY_POINT();
			page_store_read_ahead(vacuum->pages, &vacuum->marked.live, block);
			repair_page(repairer, block);
		}
	hash_seq_init(&seq, vacuum->to_repair);
	while ((graph = hash_seq_search(&seq)) != NULL)
	{
		VACUUM_DELAY_POINT();
		any |= repair_entry(vacuum, graph);
	}
	return any;
}

/*
 * Makes the store use the graph of a node, and returns the node's layer. Returns -1 if the node is
 * not live, or if its graph needs no repair.
 */
static int
enter_graph(GraphVacuum *vacuum, NodeId node)
{
	Slot *slot;
	Buffer buffer = node_pin(vacuum->reader, node, PAGE_ANY_NODE, &slot);
	int layer = slot->layer;
	GraphToRepair *graph = slot_is_live(slot) ? find_graph(vacuum, slot) : NULL;

	reader_unpin(vacuum->reader, buffer);
	if (graph == NULL)
		return -1;
	vacuum->pages->key = graph->key;
	centroids_load(vacuum->reader);
	return layer;
}

/*
 * Finds the elements that may be enclosed, usually without reading a page: the live neighbors of
 * dead elements that lie among other dead ones. Returns the number of these dead elements.
 */
static int64
find_near_dead(Repairer *repairer, NodeSet *found)
{
	GraphVacuum *vacuum = repairer->vacuum;
	int64 ndead = 0;
	uint64 next = 0;
	NodeId node;

	while (node_set_next(&vacuum->marked.dead, &next, &node))
	{
		NodeId links[GRAPH_MAX_LINKS];
		int n;

		if ((vacuum->blocks[node_block(vacuum->layout, node)] & BLOCK_KIND) != PAGE_ELEMENT)
			continue;
		VACUUM_DELAY_POINT();
		n = dead_nodes_links(&vacuum->marked, &vacuum->pages->store, node, 0, links);
		if (!graph_is_among_dead(repairer->repair, links, n))
			continue;
		ndead++;
		for (int i = 0; i < n; i++)
			if (!node_set_has(&vacuum->marked.dead, links[i]))
				node_set_add(found, links[i]);
	}
	return ndead;
}

/* Links enclosed elements to live ones and from them, before any link to a dead node is removed. */
static void
connect_enclosed(Repairer *repairer)
{
	GraphVacuum *vacuum = repairer->vacuum;
	GraphInsert *insert = repairer->insert;
	int64 own_visits = (int64) VISITS_FACTOR * insert->ef_construction * insert->store->m;
	int64 budget;
	NodeSet near_dead;
	uint64 next = 0;
	NodeId node;

	node_set_init(&near_dead, vacuum->marked.dead.size);
	budget = VISITS_FACTOR * find_near_dead(repairer, &near_dead);
	while (node_set_next(&near_dead, &next, &node))
	{
		VACUUM_DELAY_POINT();
		page_store_read_ahead(vacuum->pages, &near_dead, node_block(vacuum->layout, node));
		if (enter_graph(vacuum, node) != 0 ||
			!graph_is_enclosed(repairer->repair, repairer->probe, node))
			continue;
		budget += own_visits;
		insert->options.visit_limit = Max(budget - insert->search->nvisited, own_visits);
		graph_reconnect(insert, repairer->probe, node, 0);
		graph_redirect_links(repairer->repair, repairer->probe, node);
	}
	insert->options.visit_limit = 0;
	pfree(near_dead.words);
}

/*
 * Adds links to the repaired elements that have few incoming ones. To do that for all elements
 * would make the first vacuum after a build slow, even if it removes few rows.
 */
static void
add_incoming_links(Repairer *repairer)
{
	uint64 next = 0;
	NodeId node;

	while (node_set_next(&repairer->repaired, &next, &node))
		if (incoming_are_few(&repairer->incoming, node))
		{
			VACUUM_DELAY_POINT();
			incoming_add(&repairer->incoming, &repairer->vacuum->pages->store, node);
		}
	pfree(repairer->incoming.counts);
}

/* TraversalTargets for the live nodes of all layers. `arg` is the GraphVacuum. */
static int
live_targets(void *arg, NodeId node, NodeId *targets)
{
	GraphVacuum *vacuum = arg;
	const PageLayout *layout = vacuum->layout;
	Slot *slot;
	Buffer buffer = node_lock_slot(vacuum->reader, node, PAGE_ANY_NODE, BUFFER_LOCK_SHARE, &slot);
	int n = 0;

	if (slot_is_live(slot))
	{
		n = links_read(slot_links(layout, slot), GRAPH_CAPACITY(layout->m, slot->layer), targets);
		if (slot->layer > 0)
			targets[n++] = slot->next;
	}
	page_unlock(buffer);
	VACUUM_DELAY_POINT();
	return n;
}

/* Finds unreachable live nodes and connects them. */
static void
connect_unreached(Repairer *repairer)
{
	GraphVacuum *vacuum = repairer->vacuum;
	GraphStore *store = &vacuum->pages->store;
	HASH_SEQ_STATUS seq;
	GraphToRepair *graph;
	uint64 next = 0;
	NodeId node;
	NodeSet unreached;
	Traversal traversal;

	/* without pages that were added after the wait for inserts: their nodes link to live ones */
	node_set_init_full(&unreached, repairer->live.size);
	traversal =
		traversal_begin(repairer->insert, repairer->probe, &unreached, live_targets, vacuum);
	hash_seq_init(&seq, vacuum->to_repair);
	while ((graph = hash_seq_search(&seq)) != NULL)
	{
		int layer;

		vacuum->pages->key = graph->key;
		traversal_mark(&traversal, store->entry(store, &layer));
	}
	traversal_follow(&traversal);
	while (node_set_next(&repairer->live, &next, &node))
	{
		int layer = node_set_has(&unreached, node) ? enter_graph(vacuum, node) : -1;

		if (layer < 0)
			continue;
		VACUUM_DELAY_POINT();
		traversal_connect(&traversal, node, layer);
	}
	traversal_end(&traversal);
	pfree(unreached.words);
}

void
graph_vacuum_repair(GraphVacuum *vacuum)
{
	GraphStore *store = &vacuum->pages->store;
	const IndexParams *params = &vacuum->reader->state->params;
	Repairer repairer = {
		.vacuum = vacuum,
		.repair = graph_repair_create(store, &vacuum->marked),
		.insert = graph_insert_create(store, params->ef_construction, store->m),
		.probe = graph_probe_create(store, params->spec.dims),
	};
	HASH_SEQ_STATUS seq;
	GraphToRepair *graph;
	uint64 next = 0;
	NodeId node;

	connect_enclosed(&repairer);
	hash_seq_init(&seq, vacuum->to_repair);
	while ((graph = hash_seq_search(&seq)) != NULL)
		if (graph->key != NODE_NONE)
			repair_newest(vacuum, graph->key);
	while (repair_links(&repairer))
		CHECK_FOR_INTERRUPTS();
	while (node_set_next(&repairer.needs_search, &next, &node))
	{
		int layer = enter_graph(vacuum, node);

		VACUUM_DELAY_POINT();
		if (layer >= 0 && graph_probe_node(repairer.probe, node, layer))
			graph_reconnect(repairer.insert, repairer.probe, node, layer);
	}
	add_incoming_links(&repairer);
	connect_unreached(&repairer);
}
