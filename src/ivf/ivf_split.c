/*
 * ivf_split.c: replaces a list and its nearest siblings by new lists; see ivf_split.h.
 *
 * The entries of the old lists are read from the index, and divided again by k-means. The new lists
 * are written beside the old ones. Then one edit of the parent's header exchanges them, so the rows
 * below the parent are the same at any time.
 *
 * Each move requantizes a code and adds to its error, so an insert splits only its own leaf. VACUUM
 * can get the exact vectors from the table. It includes some siblings, which brings rows to the
 * list of their nearest centroid, as the reassignment of SPFresh does (Xu et al., SOSP 2023,
 * section 3.3).
 *
 * With key columns, the entries are divided by their keys instead, and usually keep their codes
 * (ivf_ranges.c). The only sibling that is ever included is the neighbor of a short list.
 *
 * Locks: the maintenance lock, except while the table is read. VACUUM locks the old leaves only
 * after it has written the new ones, and adds the entries that have arrived meanwhile. No slot is
 * reused until then, because only VACUUM frees slots. Scans do not wait.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "ivf/ivf.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_product.h"
#include "ivf/ivf_siblings.h"
#include "ivf/ivf_split.h"
#include "ivf/ivf_renew.h"
#include "miscadmin.h"
#include "utils/memutils.h"

/* Number of siblings for a parent that is full. They are fewer, because an insert may wait. */
#define FULL_PARENT_SIBLINGS 3

/* A list is renewed if it has got this multiple of its entries since its centroid was computed. */
#define TURNOVER 2

/*
 * With key columns, a list is rewritten if it has less than this fraction of the entries that it
 * has got. Only rows in its range could reuse its slots, and these may never come.
 */
#define REMAINING_FRACTION (2.0 / 3)

/* A leaf is renewed if more than this fraction of its codes is requantized, as after any split. */
#define REQUANTIZED_FRACTION 0.25

/* After a split has failed, as by a timeout, inserts let the leaf grow by this factor first. */
#define RETRY_GROWTH 1.25

/* Returns true if a list needs a split, has lost half of its entries, or needs a renewal. */
static bool
has_changed(const IvfIndex *ivf, const ListCounts *counts, bool reads_table)
{
	if (ivf_is_ordered(ivf) &&
		counts->nlive < REMAINING_FRACTION * (counts->nwritten + counts->ninserted))
		return true;
	return counts->nlive > IVF_SPLIT_ROWS || counts->split_tried > 0 ||
		   (counts->nlive < SHORT_LIST &&
			2 * counts->nlive < counts->nwritten + counts->ninserted) ||
		   counts->ninserted > TURNOVER * Max(counts->nlive, IVF_LIST_ROWS) ||
		   (reads_table && counts->nrequantized > REQUANTIZED_FRACTION * counts->nlive);
}

bool
ivf_list_is_due(const IvfIndex *ivf, const ListCounts *counts, bool reads_table)
{
	return has_changed(ivf, counts, reads_table) || counts->nlive < SHORT_LIST;
}

/* Returns the OldSegment that a list has for a block, or a new one. */
static OldSegment *
old_segment_at(OldList *old, BlockNumber block)
{
	ListCell *cell;

	foreach (cell, old->segments)
		if (((OldSegment *) lfirst(cell))->segment.ref.block == block)
			return lfirst(cell);
	old->segments = lappend(old->segments, palloc0(sizeof(OldSegment)));
	return llast(old->segments);
}

/* Reads the present headers of the old lists, and counts the entries that have not been read. */
static void
read_headers(Replacement *change)
{
	change->nunread = 0;
	for (OldList *old = change->old; old < change->old + change->nold; old++)
	{
		ListCursor cursor = {change->store, old->ref, change->level, .is_locked = true};

		while (ivf_cursor_next(&cursor))
		{
			OldSegment *known = old_segment_at(old, cursor.segment.ref.block);

			known->segment = cursor.segment;
			for (int b = 0; b < IVF_MAX_BLOCKS; b++)
				change->nunread += pg_popcount32(cursor.segment.header.live[b] & ~known->taken[b]);
		}
	}
}

/* Replaces the batch by every step-th entry that has not been read, as far as they fit. */
static void
read_batch(Replacement *change, uint32 step)
{
	uint32 nseen = 0;
	uint32 n = 0;
	ListCell *cell;

	change->batch->n = 0;
	for (OldList *old = change->old; old < change->old + change->nold; old++)
		foreach (cell, old->segments)
		{
			OldSegment *known = lfirst(cell);
			uint32 slots[IVF_MAX_BLOCKS] = {0};

			for (int b = 0; b < IVF_MAX_BLOCKS; b++)
			{
				for (uint32 rest = known->segment.header.live[b] & ~known->taken[b];
					 rest != 0 && n < change->fitting; rest &= rest - 1)
					if (nseen++ % step == 0)
					{
						slots[b] |= 1U << pg_rightmost_one_pos32(rest);
						n++;
					}
				known->taken[b] |= slots[b];
			}
			if (n > change->batch->n)
				ivf_entries_read(change->batch, &known->segment, slots, old->centroid);
		}
	change->nunread -= n;
}

/* Reads all entries of the old lists or, if they do not fit into memory, a sample. */
static void
read_first_batch(Replacement *change)
{
	read_headers(change);
	ivf_entries_reserve(change->batch, Min(change->nunread, change->fitting));
	read_batch(change, (change->nunread + change->fitting - 1) / change->fitting);
}

/*
 * The first child of an inner list also has the keys below its bound. Lowers that bound in the
 * batch, because the child may not be the first one of its new parent.
 */
static void
extend_first_child(IvfEntries *batch, const OldList *old)
{
	uint8 *least = NULL;

	for (uint32 i = 0; i < batch->n; i++)
		if (batch->sources[i].list == old->ref.id &&
			(least == NULL || memcmp(ivf_entry_key(batch, i), least, batch->format->key_size) < 0))
			least = ivf_entry_key(batch, i);
	if (least != NULL)
		memcpy(least, old->bound, batch->format->key_size);
}

/* Returns the old list whose centroid the new lists inherit: the neighbor of a short list. */
static const OldList *
inherited_list(const Replacement *change)
{
	return &change->old[change->nold - 1];
}

/* Like partition_batch(), with key columns. */
static IvfPartition
divide_batch(const Replacement *change)
{
	const OldList *last = inherited_list(change);
	ListRange whole = {.centroid = last->centroid, .centroid_id = last->centroid_id};
	Size size = change->batch->format->bound_size;

	memcpy(whole.bound,
		   memcmp(last->bound, change->old->bound, size) < 0 ? last->bound : change->old->bound,
		   size);
	for (int i = 0; i < change->nold && change->level > 0; i++)
		extend_first_child(change->batch, &change->old[i]);
	return ivf_ranges_divide(change->batch, (double) change->batch->n + change->nunread,
							 IVF_MAX_NEW_LISTS, &whole);
}

/* Creates the new lists from the batch. */
static IvfPartition
partition_batch(const Replacement *change)
{
	size_t dims = change->store->ivf->dims;
	float *seeds = palloc(change->nold * dims * sizeof(float));

	/* the list itself is the last seed, which is not needed if it is merged */
	for (int i = 0; i < change->nold; i++)
		memcpy(seeds + i * dims, change->old[(i + 1) % change->nold].centroid,
			   dims * sizeof(float));
	return ivf_partition(change->batch, (double) change->batch->n + change->nunread, seeds,
						 change->nold, IVF_MAX_NEW_LISTS,
						 ivf_product_split_limit(change->batch, change->old[0].centroid));
}

/* Writes the batch, and then all entries that have not been read, to the new lists. */
static void
write_remaining(Replacement *change, IvfPartition *partition)
{
	bool is_ordered = ivf_is_ordered(change->store->ivf);

	read_headers(change);
	do
	{
		if (change->batch->n > 0 && partition->k == 0)
			*partition = (is_ordered ? divide_batch : partition_batch)(change);
		else if (change->batch->n > 0)
			(is_ordered ? ivf_ranges_add : ivf_partition_add)(partition, change->batch);
		read_batch(change, 1);
	} while (change->batch->n > 0);
}

/*
 * Puts the segments of the old lists before a chain, and returns its new start. They are linked by
 * next_free, which is unused while they are in the tree.
 */
static BlockNumber
chain_old_segments(Replacement *change, BlockNumber chain)
{
	for (OldList *old = change->old; old < change->old + change->nold; old++)
	{
		ListCursor cursor = {change->store, old->ref, change->level, .is_locked = true};

		for (; ivf_cursor_next(&cursor); chain = cursor.segment.ref.block)
			ivf_segment_write(change->store, cursor.segment.ref.block,
							  offsetof(SegmentHeader, next_free), sizeof(chain), &chain);
	}
	return chain;
}

/*
 * The edit that makes the pending lists part of the tree, and the chain `old` pending. It writes
 * the header of a parent or, if that is NULL, the root.
 */
static void
exchange(IvfStore *store, const Segment *parent, ListRef root, BlockNumber old, int more_leaves)
{
	IvfMeta *meta;
	Buffer meta_buffer = ivf_lock_meta(store, &meta);
	Buffer buffer = InvalidBuffer;
	SegmentHeader *header;
	PageEdit edit;

	Assert(reader_is_maintainer(&store->reader));
	edit_init(&edit, &store->reader);
	edit_page(&edit, meta_buffer);
	edit_set(&edit, 0, &meta->pending, old);
	edit_set(&edit, 0, &meta->nreplaced, meta->nreplaced + 1);
	edit_set(&edit, 0, &meta->nleaves, meta->nleaves + more_leaves);
	if (parent == NULL)
		edit_set(&edit, 0, &meta->root, root);
	else
	{
		buffer = ivf_segment_lock(store, parent->ref.block, &header);
		edit_set(&edit, edit_page(&edit, buffer), header, parent->header);
	}
	edit_commit(&edit);
	edit_free(&edit);
	if (parent != NULL)
		page_unlock(buffer);
	page_unlock(meta_buffer);
}

void
ivf_set_root(IvfStore *store, ListRef root, uint32 nleaves)
{
	exchange(store, NULL, root, 0, (int) nleaves);
}

/* Writes entries to free slots of the parent, and changes the copy of its header accordingly. */
static void
prepare_parent(Replacement *change, const IvfEntries *entries)
{
	SegmentHeader *header = &change->parent.header;
	uint32 old[IVF_MAX_BLOCKS] = {0};
	uint32 slot = 0;

	for (int i = 0; i < change->nold; i++)
		ivf_slots_add(old, change->old[i].slot);
	if (ivf_centroid_copies(change->store, &change->parent, old))
		header->split_tried = IVF_DUE;
	/* before slots are reused, so that readers who know their former entries notice it */
	header->stamp = ivf_new_id(change->store);
	ivf_segment_write(change->store, change->parent.ref.block, offsetof(SegmentHeader, stamp),
					  sizeof(header->stamp), &header->stamp);
	for (uint32 i = 0; i < entries->n; i++)
	{
		while (ivf_slot_is_live(header, slot))
			slot++;
		ivf_write_entry(entries, i, &change->parent, slot);
		ivf_slots_add(header->live, slot);
	}
	for (int b = 0; b < IVF_MAX_BLOCKS; b++)
		header->live[b] &= ~old[b];
	header->ninserted += entries->n - Min(entries->n, change->nold);
}

/* Exchanges the old lists for those of a partition. The caller holds the locks of old leaves. */
static void
exchange_lists(Replacement change, const IvfPartition *partition)
{
	IvfStore *store = change.store;
	IvfEntries *entries = ivf_entries_create(store, change.level + 1, NULL);
	BlockNumber chain = chain_old_segments(&change, 0);
	int more_leaves;

	for (int i = 0; i < change.nold && change.level == 0; i++)
		Assert(locks_holds_leaf(store->reader.rel, change.old[i].ref.block));
	ivf_entries_add_partition(entries, partition);
	more_leaves = change.level == 0 ? (int) entries->n - change.nold : 0;
	/* ancestors that would have no children are removed, too, so each descent reaches a leaf */
	while (entries->n == 0 && change.parent.ref.block != 0 &&
		   ivf_count_live(&change.parent.header) == change.nold)
	{
		change = ivf_begin_replacement(store, change.parent.ref, change.level + 1);
		chain = chain_old_segments(&change, chain);
		if (!ivf_find_parent(&change))
			ivf_raise_wrong_id(store, change.old[0].ref);
	}
	if (change.parent.ref.block != 0)
	{
		prepare_parent(&change, entries);
		exchange(store, &change.parent, (ListRef){0}, chain, more_leaves);
	}
	else
		exchange(store, NULL, ivf_write_root(entries), chain, more_leaves);
}

/* Replaces the old lists, whose first batch has been read. Returns the new ones. */
static IvfPartition
finish_replacement(Replacement *change)
{
	Relation index = change->store->reader.rel;
	IvfPartition partition = {0};

	ivf_free_pending(change->store);
	write_remaining(change, &partition);
	for (int i = 0; i < change->nold && change->level == 0; i++)
		locks_acquire_leaf(index, change->old[i].ref.block);
	write_remaining(change, &partition);
	exchange_lists(*change, &partition);
	for (int i = 0; i < change->nold && change->level == 0; i++)
		locks_release_leaf(index, change->old[i].ref.block);
	ivf_free_pending(change->store);
	ivf_entries_free(change->batch);
	return partition;
}

/*
 * Like ivf_find_parent(), but first replaces a parent that has too few free slots for the new
 * lists.
 */
static bool
find_parent_with_room(Replacement *change)
{
	while (ivf_find_parent(change))
	{
		const Segment *parent = &change->parent;
		Replacement above;

		if (parent->ref.block == 0 ||
			parent->layout->capacity - ivf_count_live(&parent->header) >= IVF_MAX_NEW_LISTS)
			return true;
		above = ivf_begin_replacement(change->store, parent->ref, change->level + 1);
		if (!find_parent_with_room(&above))
			ivf_raise_wrong_id(change->store, parent->ref);
		if (!ivf_is_ordered(change->store->ivf))
			ivf_add_siblings(&above, ivf_count_live(&parent->header), FULL_PARENT_SIBLINGS, false);
		read_first_batch(&above);
		(void) finish_replacement(&above);
	}
	return false;
}

void
ivf_split_if_long(IvfStore *store, ListRef leaf, const ListCounts *counts)
{
	Replacement change;

	Assert(locks_holds_leaf(store->reader.rel, leaf.block));
	if (counts->nlive <= Max(IVF_SPLIT_ROWS, RETRY_GROWTH * counts->split_tried) ||
		!locks_try_maintenance(store->reader.rel))
		return;
	ivf_segment_write(store, leaf.block, offsetof(SegmentHeader, split_tried),
					  sizeof(counts->nlive), &counts->nlive);
	change = ivf_begin_replacement(store, leaf, 0);
	if (find_parent_with_room(&change))
	{
		read_first_batch(&change);
		(void) finish_replacement(&change);
	}
	locks_release_maintenance(store->reader.rel);
}

/*
 * Gives the batch its exact vectors from the table. Inserts may split leaves meanwhile. Returns
 * false if old[0] is one of these.
 */
static bool
read_exact_vectors(Replacement *change, Relation heap)
{
	Relation index = change->store->reader.rel;
	const float *kept = inherited_list(change)->centroid;

	if (!ivf_is_ordered(change->store->ivf) || !ivf_ranges_keep_centroid(change->batch, kept))
		kept = NULL;
	locks_release_maintenance(index);
	Assert(!locks_holds_maintenance(index));
	ivf_renew_entries(heap, change->batch, kept);
	locks_acquire_maintenance(index);
	if (!find_parent_with_room(change))
		return false;
	ivf_keep_siblings(change);
	return true;
}

List *
ivf_append_ref(List *lists, ListRef ref)
{
	return lappend(lists, memcpy(palloc(sizeof(ListRef)), &ref, sizeof(ListRef)));
}

/* Does the work of ivf_replace_list(). The caller holds the maintenance lock. */
static List *
replace_if_due(IvfStore *store, Relation heap, ListRef list)
{
	Replacement change;
	ListCounts counts;
	IvfPartition partition;
	List *due = NIL;
	bool needed;
	bool is_sample;
	int nnew = 0;

	Assert(reader_is_maintainer(&store->reader));
	if (!ivf_count_list(store, list, &counts) ||
		!ivf_list_is_due(store->ivf, &counts, heap != NULL))
		return NIL;
	needed = has_changed(store->ivf, &counts, heap != NULL);
	change = ivf_begin_replacement(store, list, counts.level);
	if (!find_parent_with_room(&change))
		return NIL;
	if (ivf_is_ordered(store->ivf))
	{
		if (counts.nlive < SHORT_LIST && counts.nlive > 0)
			ivf_add_neighbor(&change, counts.nlive);
	}
	/* the codes of siblings would lose precision without their exact vectors */
	else if (needed && (heap != NULL || counts.level > 0 || ivf_has_exact_vectors(store->ivf)))
		ivf_add_siblings(&change, counts.nlive, SIBLINGS, false);
	else if (counts.nlive < SHORT_LIST && counts.nlive > 0)
		ivf_add_siblings(&change, counts.nlive, SIBLINGS, true);
	if (!needed && change.nold == 1)
		return NIL;
	read_first_batch(&change);
	is_sample = change.nunread > 0;
	if (heap != NULL && change.level == 0 && !read_exact_vectors(&change, heap))
		return NIL;
	partition = finish_replacement(&change);

	/*
	 * unless only a sample was read, the remaining requantized codes are those of dead or new rows
	 */
	for (uint32 c = 0; c < partition.k; c++)
	{
		if (partition.lists[c].block == 0 || !ivf_count_list(store, partition.lists[c], &counts))
			continue;
		nnew++;
		if (ivf_list_is_due(store->ivf, &counts, heap != NULL && is_sample))
			due = ivf_append_ref(due, partition.lists[c]);
	}
	if (change.parent.ref.block != 0)
		due = ivf_append_ref(due, change.parent.ref);
	/* short lists that have not become fewer would be merged again and again */
	return needed || nnew < change.nold ? due : NIL;
}

List *
ivf_replace_list(IvfStore *store, Relation heap, ListRef list)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat replacement", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	List *due;
	List *copy = NIL;
	ListCell *cell;

	Assert(!locks_holds_maintenance(store->reader.rel) &&
		   !locks_holds_leaf(store->reader.rel, list.block));
	locks_acquire_maintenance(store->reader.rel);
	due = replace_if_due(store, heap, list);
	locks_release_maintenance(store->reader.rel);
	MemoryContextSwitchTo(old);
	foreach (cell, due)
		copy = ivf_append_ref(copy, *(const ListRef *) lfirst(cell));
	MemoryContextDelete(cxt);
	return copy;
}
