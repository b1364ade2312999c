/*
 * check_reachability.c: checks the entry points, and counts the elements that searches cannot find.
 *
 * Proved here: an entry point exists, is not free, and is on the highest layer that has a node of
 * an element with a row that the check's snapshot sees.
 *
 * Two numbers describe the quality of the graph.  An element is unreachable if no path of links
 * leads from the entry point to it; then no search finds it.  The second number is the fraction of
 * elements that a search for their own vector finds.  Neither is corruption, because a scan that
 * needs more rows reads the elements that its search did not find.  But many such elements reduce
 * recall, and REINDEX helps.
 *
 * Reachable nodes are marked in passes over the index in physical order, until a pass finds no new
 * node.  If links change meanwhile, a few elements too many may be counted as unreachable.
 *
 * Locks: the share lock of one page at a time; searches lock like any scan.
 */
#include "postgres.h"

#include "am/am.h"
#include "hnsw/hnsw_check.h"
#include "hnsw/hnsw_options.h"
#include "miscadmin.h"
#include "seed.h"

static void
mark_reached(GraphCheck *check, NodeId node)
{
	if (check_node(check, node) == 0 || (check->marks[node] & MARK_REACHED))
		return;
	check->marks[node] |= MARK_REACHED | MARK_TO_EXPAND;
	check->any = true;
}

static NodeId
read_entry(GraphCheck *check, NodeId key)
{
	MetaPage meta;

	if (key != NODE_NONE)
		return key_word(&check->common->reader, key, offsetof(KeySlot, entry));
	check_read_meta(check->common, &meta);
	return meta.entry;
}

int
check_entry(GraphCheck *check, NodeId key)
{
	const PageLayout *layout = check->layout;
	SlotCopy *copy = check->to;

	Assert((key != NODE_NONE) == (check->key_columns != NULL));
	for (;;)
	{
		NodeId entry = read_entry(check, key);

		if (entry == NODE_NONE)
			return -1;
		if (check_slot_read(check, copy, entry, PAGE_ANY_NODE))
			copy->problem = check_state_problem(copy->slot);
		if (copy->problem == NULL && key != NODE_NONE && *slot_key(layout, copy->slot) != key)
			copy->problem = check_key_problem(layout, copy->slot);
		if (copy->problem == NULL)
		{
			mark_reached(check, entry);
			return copy->slot->layer;
		}
		/* VACUUM replaces the entry point before it frees the node */
		if (read_entry(check, key) != entry)
			continue;
		if (key == NODE_NONE)
			page_corrupted(check->common->index, HNSWC_META_BLOCK,
						   "The entry point is block %u, slot %u, %s.",
						   NODE_FORMAT_ARGS(layout, entry), copy->problem);
		check_failed(check, key, "The key's entry point is block %u, slot %u, %s.",
					 NODE_FORMAT_ARGS(layout, entry), copy->problem);
	}
}

/* Sets check->any if a slot is dead: a CheckVisitor. */
static void
note_dead(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	check->any |= slot->state == SLOT_DEAD;
}

void
check_entry_layer(GraphCheck *check, NodeId node, const Slot *slot)
{
	NodeId key = check->node_keys != NULL ? *slot_key(check->layout, (Slot *) slot) : NODE_NONE;
	char *page = check->common->page;

	if (key == check->entry_key && slot->layer <= check->entry_layer)
		return;
	check->entry_key = key;
	check->entry_layer = check_entry(check, key);
	if (slot->layer <= check->entry_layer || !check_complete(check, slot))
		return;
	/*
	 * Nodes may be higher while a VACUUM replaces the entry point, and after one was interrupted.
	 * Until a VACUUM has ended, there are dead nodes.
	 */
	check->any = false;
	check->common->page = palloc(BLCKSZ);
	check_each_slot(check, 1 << PAGE_ELEMENT | 1 << PAGE_UPPER, 0, 0, note_dead);
	pfree(check->common->page);
	check->common->page = page;
	if (check->any || check_entry(check, key) != check->entry_layer)
		return;
	if (check->entry_layer < 0)
		check_failed(check, node, "The node is live, but its graph has no entry point.");
	check_failed(check, node, "The node is on layer %d, but the entry point is only on layer %d.",
				 slot->layer, check->entry_layer);
}

/* Marks the nodes to which a node leads: a CheckVisitor. */
static void
expand(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	NodeId links[GRAPH_MAX_LINKS];
	int n = links_read(slot_links(check->layout, (Slot *) slot),
					   GRAPH_CAPACITY(check->layout->m, slot->layer), links);

	check->marks[node] &= ~MARK_TO_EXPAND;
	for (int i = 0; i < n; i++)
		mark_reached(check, links[i]);
	if (slot->layer > 0)
		mark_reached(check, slot->next);
}

/* Counts an element without MARK_REACHED: a CheckVisitor. */
static void
count_unreachable(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	check->common->unreachable += check_complete(check, slot);
}

/*
 * Marks random elements with MARK_CHOSEN.  Each is taken with probability wanted / left, which
 * gives a uniform sample of the exact size (Knuth, The Art of Computer Programming, volume 2,
 * algorithm 3.4.2 S).
 */
static void
choose_elements(GraphCheck *check)
{
	int64 left = check->counts.elements;
	int64 wanted = Min(check->common->searches, left);
	pg_prng_state random = seed_generator(0);

	for (NodeId node = 0; wanted > 0; node++)
	{
		Assert(node < check->nnodes && wanted <= left);
		if ((check->nodes[node] & NODE_STATE) == NODE_LIVE &&
			check_was_on(check, node, PAGE_ELEMENT) &&
			pg_prng_uint64_range(&random, 0, left-- - 1) < wanted)
		{
			check->marks[node] |= MARK_CHOSEN;
			wanted--;
		}
	}
}

/*
 * Searches for an element with the present ef_search, and counts the result: a CheckVisitor.  It
 * counts as found if it is among the results, or if all results are at least as near as the
 * element. The latter happens with inner product, where other vectors may be nearer to a vector
 * than itself, and with near-duplicates.
 */
static void
search_element(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	PageStore *pages = check->pages;
	GraphSearch *search = check->search;
	SearchOptions options = {.wanted = pages->store.m};
	int ef = graph_ef_search_in_use(check->common->index);
	bool found = false;
	float farthest = 0;

	CHECK_FOR_INTERRUPTS();
	if (check->node_keys != NULL)
		pages->key = *slot_key(check->layout, (Slot *) slot);
	if (!slot_is_live(slot) || !graph_probe_node(check->probe, node, 0))
		return;
	(void) graph_search(search, &check->probe->query, 0, ef, &options);
	for (int i = 0; i < search->ncandidates; i++)
	{
		found |= search->candidates[i].node == node;
		if (!(search->candidates[i].flags & CANDIDATE_DEAD))
			farthest = search->candidates[i].dist;
	}
	found |= search->nlive >= ef &&
			 code_distance(check->probe->query.by_code, slot_code((Slot *) slot), NULL) >= farthest;
	/* an element that is being inserted or was removed need not be found */
	if (!found && !check_complete(check, slot))
		return;
	check->counts.searches++;
	check->counts.found += found;
}

void
check_reachability(GraphCheck *check)
{
	do
	{
		check->any = false;
		check_each_slot(check, 1 << PAGE_ELEMENT | 1 << PAGE_UPPER, MARK_TO_EXPAND, MARK_TO_EXPAND,
						expand);
	} while (check->any);
	check_each_slot(check, 1 << PAGE_ELEMENT, MARK_REACHED, 0, count_unreachable);
	if (check->common->searches == 0)
		return;
	check->pages = page_store_open(check->common->index, check->common->state);
	check->search = graph_search_create(&check->pages->store, false);
	check->probe = graph_probe_create(&check->pages->store, check->common->state->params.spec.dims);
	choose_elements(check);
	check_each_slot(check, 1 << PAGE_ELEMENT, MARK_CHOSEN, MARK_CHOSEN, search_element);
}
