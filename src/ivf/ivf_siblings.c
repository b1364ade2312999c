/*
 * ivf_siblings.c: chooses the lists that are replaced together; see ivf_siblings.h.
 *
 * Locks: the caller holds the maintenance lock.
 */
#include "postgres.h"

#include "am/am.h"
#include "ivf/ivf_route.h"
#include "ivf/ivf_siblings.h"

static void
add_old_list(Replacement *change, ListRef list, uint32 slot)
{
	IvfStore *store = change->store;
	OldList *old = &change->old[change->nold++];
	Segment first;

	*old = (OldList){list, slot};
	if (ivf_is_ordered(store->ivf))
	{
		ivf_segment_open_locked(store, list, change->level, &first);
		ivf_segment_read(store, list.block, first.layout->bound, first.format->bound_size,
						 old->bound, READ_CHECKED);
		if (change->level > 0)
			return;
		old->centroid_id = first.header.centroid_id;
		/* entries keep their codes only if they were read with the same pointer */
		if (old->centroid_id == change->old[0].centroid_id)
			old->centroid = change->old[0].centroid;
	}
	if (old->centroid == NULL)
		ivf_read_centroid(store, list.block,
						  old->centroid = palloc(store->ivf->dims * sizeof(float)));
}

Replacement
ivf_begin_replacement(IvfStore *store, ListRef list, int level)
{
	Replacement change = {
		.store = store,
		.search = ivf_search_create(store),
		.level = level,
		.fitting = ivf_entries_fitting(store->ivf, maintenance_memory()),
		.batch = ivf_entries_create(store, level, included_columns_open(store->reader.rel)),
	};

	add_old_list(&change, list, 0);
	return change;
}

/*
 * Updates the slot and the bound of an old list, and sets *parent. Returns false if the list is not
 * in the tree.
 */
static bool
find_parent_by_key(Replacement *change, OldList *old, Segment *parent)
{
	IvfMeta meta;
	RoutedList found = ivf_route(change->store, old->bound, change->level, &meta, parent);

	old->slot = found.slot;
	memcpy(old->bound, found.bound, sizeof(old->bound));
	return found.ref.id == old->ref.id;
}

bool
ivf_find_parent(Replacement *change)
{
	IvfSearch *search = change->search;

	if (ivf_is_ordered(change->store->ivf))
		return find_parent_by_key(change, change->old, &change->parent);
	ivf_search_start(search, &(IvfQuery){change->old[0].centroid, METRIC_L2});
	for (double wanted = 1;; wanted *= 8)
	{
		ivf_descend(search, change->level, wanted);
		for (int i = 0; i < search->nlists; i++)
		{
			if (search->lists[i].id != change->old[0].ref.id)
				continue;
			change->parent.ref.block = 0;
			if (search->inner.nhits > 0)
			{
				change->old[0].slot = search->inner.hits[i].slot;
				ivf_segment_open_locked(change->store, search->inner.hits[i].segment,
										change->level + 1, &change->parent);
			}
			return true;
		}
		if (search->has_all)
			return false;
	}
}

void
ivf_add_siblings(Replacement *change, uint32 nentries, int most, bool only_short)
{
	IvfSearch *search = change->search;

	if (change->parent.ref.block == 0)
		return;
	ivf_nearest_children(search, change->parent.ref, change->level, most + 1);
	for (int i = 0; i < search->nlists && change->nold <= most; i++)
	{
		ListRef sibling = search->lists[i];
		ListCounts counts;

		if (sibling.id == change->old[0].ref.id)
			continue;
		if (!ivf_count_list(change->store, sibling, &counts))
			ivf_raise_wrong_id(change->store, sibling);
		if ((only_short && counts.nlive >= SHORT_LIST) ||
			nentries + counts.nlive > Min(change->fitting, (most + 2) * IVF_SPLIT_ROWS))
			continue;
		nentries += counts.nlive;
		add_old_list(change, sibling, search->inner.hits[i].slot);
	}
}

void
ivf_add_neighbor(Replacement *change, uint32 nentries)
{
	ListRef neighbors[2];
	ListRef chosen = {0};
	uint32 least = Min(change->fitting, 2 * IVF_SPLIT_ROWS) - nentries;
	Segment parent;

	if (change->parent.ref.block == 0)
		return;
	ivf_route_neighbors(change->store, &change->parent, change->old[0].slot, neighbors);
	for (int i = 0; i < lengthof(neighbors); i++)
	{
		ListCounts counts;

		if (neighbors[i].block != 0 && ivf_count_list(change->store, neighbors[i], &counts) &&
			counts.nlive < least)
		{
			chosen = neighbors[i];
			least = counts.nlive;
		}
	}
	if (chosen.block == 0)
		return;
	add_old_list(change, chosen, 0);
	if (!find_parent_by_key(change, &change->old[1], &parent) ||
		parent.ref.id != change->parent.ref.id)
		ivf_raise_wrong_id(change->store, chosen);
}

/*
 * Updates the slot of an old list. Returns false if it is no child of the parent any more. Without
 * key columns, change->search has all children.
 */
static bool
find_sibling(Replacement *change, OldList *old)
{
	const IvfSearch *search = change->search;
	Segment parent;

	if (ivf_is_ordered(change->store->ivf))
		return find_parent_by_key(change, old, &parent) && parent.ref.id == change->parent.ref.id;
	for (int i = 0; i < search->nlists; i++)
		if (search->lists[i].id == old->ref.id)
		{
			old->slot = search->inner.hits[i].slot;
			return true;
		}
	return false;
}

void
ivf_keep_siblings(Replacement *change)
{
	if (change->nold > 1 && !ivf_is_ordered(change->store->ivf))
		ivf_nearest_children(change->search, change->parent.ref, change->level, IVF_MAX_SLOTS);
	for (OldList *old = change->old + change->nold - 1; old > change->old; old--)
		if (!find_sibling(change, old))
		{
			ivf_entries_remove_list(change->batch, old->ref.id);
			*old = change->old[--change->nold];
		}
}
