/*
 * ivf_walk.c: visits all lists of the tree, while other sessions may replace them.
 */
#include "postgres.h"

#include "ivf/ivf.h"
#include "miscadmin.h"

void
ivf_walk_init(IvfWalk *walk, IvfStore *store,
			  bool (*visit)(IvfWalk *, const Segment *, const ListRef *), void *arg)
{
	*walk = (IvfWalk){.store = store, .visit = visit, .arg = arg};
	visited_init(&walk->visited);
	visited_init(&walk->replaced);
}

/* Notes that a list has left the tree, and returns false. A list cannot leave it twice. */
static bool
note_replaced(IvfWalk *walk, ListRef list)
{
	if (!visited_add(&walk->replaced, list.id))
		ivf_raise_wrong_id(walk->store, list);
	return false;
}

/* Walks through a list and its descendants. Returns false if any of them has changed meanwhile. */
static bool
walk_list(IvfWalk *walk, ListRef list, int level)
{
	Segment segment;
	ListRef *children = NULL;
	uint32 stamp;
	bool unchanged = true;

	CHECK_FOR_INTERRUPTS();
	if (level == 0 && visited_has(&walk->visited, list.id))
		return true;
	if (!ivf_segment_open(walk->store, list, level, &segment))
		return note_replaced(walk, list);
	level = segment.header.level;
	if (level > 0)
	{
		children = palloc(segment.layout->capacity * sizeof(ListRef));
		ivf_segment_read(walk->store, list.block, segment.layout->targets,
						 segment.layout->capacity * sizeof(ListRef), children, READ_LOCKED);
		if (!ivf_segment_is_valid(walk->store, list, &stamp))
			return note_replaced(walk, list);
		if (stamp != segment.header.stamp)
			return false;
	}
	if (level >= walk->min_level && !visited_has(&walk->visited, list.id))
	{
		if (!walk->visit(walk, &segment, children))
			return note_replaced(walk, list);
		(void) visited_add(&walk->visited, list.id);
	}
	for (uint32 slot = 0; level > walk->min_level && slot < segment.layout->capacity; slot++)
		if (ivf_slot_is_live(&segment.header, slot))
			unchanged &= walk_list(walk, children[slot], level - 1);
	if (children != NULL)
		pfree(children);
	return unchanged;
}

bool
ivf_walk_once(IvfWalk *walk)
{
	IvfMeta meta;

	ivf_read_meta(walk->store, &meta);
	return meta.root.block == 0 || walk_list(walk, meta.root, IVF_ANY_LEVEL);
}

void
ivf_walk(IvfWalk *walk)
{
	while (!ivf_walk_once(walk))
		CHECK_FOR_INTERRUPTS();
}

void
ivf_walk_without_splits(IvfWalk *walk)
{
	Relation index = walk->store->reader.rel;

	locks_acquire_maintenance(index);
	ivf_walk(walk);
	locks_release_maintenance(index);
}
