/*
 * ivf_split.c: replaces a list and its nearest siblings by new lists; see ivf_split.h.
 *
 * The entries of the old lists are divided again by k-means, from their exact vectors. Including
 * some siblings keeps rows in the list of their nearest centroid, as the reassignment of SPFresh
 * does (Xu et al., SOSP 2023, section 3.3). The new lists are written beside the old ones. Then one
 * edit of the parent's header exchanges them, so the rows below the parent are the same at any
 * time.
 *
 * Locks: the maintenance lock, and the locks of the old leaves from before they are read until they
 * have been replaced. Scans do not wait.
 */
#include "postgres.h"

#include <math.h>

#include "access/transam.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_search.h"
#include "ivf/ivf_split.h"
#include "index/vector_reader.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "storage/procarray.h"
#include "utils/memutils.h"

/*
 * Number of siblings that are replaced together with a list. An index that has grown by splits
 * needs to scan up to 45 % more rows than a new one with 0, up to 18 % more with 3, and up to 6 %
 * more with 7. The work for each inserted row is in proportion to the number of lists.
 */
#define SIBLINGS 3

/*
 * A list with fewer entries than this is short. If it has lost half of its entries, it is merged
 * with its nearest siblings. Otherwise it may be short for a reason, as a list of outliers is. Then
 * it is only merged with those siblings that are short, too.
 */
#define SHORT_LIST (IVF_LIST_ROWS / 3)

/* A list is renewed if it has got this multiple of its entries since its centroid was computed. */
#define TURNOVER 2

/* Number of rows whose pages of the table are requested ahead. */
#define PREFETCH_ROWS 32

/* The state of a replacement. */
typedef struct Replacement
{
	IvfStore *store;
	Relation heap;
	IvfSearch *search;
	int level;
	Segment parent; /* its block is 0 if the list is the root */
	int nold;
	ListRef old[SIBLINGS + 1];
	uint32 slots[SIBLINGS + 1]; /* of the old lists in the parent */
	float *seeds;               /* their centroids */
	List *segments;             /* the blocks of their segments */
	uint32 fitting;             /* number of rows whose vectors fit into memory */
} Replacement;

/* An entry of an old list. */
typedef struct OldEntry
{
	union
	{
		RowTarget row; /* first its TID, by which entries are sorted */
		ListRef child;
	};
	char included[FLEXIBLE_ARRAY_MEMBER];
} OldEntry;

/* Returns true if a list is too long, has lost half of its entries, or is due by TURNOVER. */
static bool
has_changed(const ListCounts *counts)
{
	return counts->nlive > IVF_SPLIT_ROWS ||
		   (counts->nlive < SHORT_LIST &&
			2 * counts->nlive < counts->nwritten + counts->ninserted) ||
		   counts->ninserted > TURNOVER * Max(counts->nlive, IVF_LIST_ROWS);
}

bool
ivf_list_is_due(const ListCounts *counts)
{
	return has_changed(counts) || counts->nlive < SHORT_LIST;
}

/*
 * Finds the parent of old[0] by its centroid, which stays the query of change->search. Returns
 * false if the list is not in the tree.
 */
static bool
find_parent(Replacement *change)
{
	IvfSearch *search = change->search;

	ivf_read_centroid(change->store, change->old[0].block, change->seeds);
	ivf_search_start(search, &(IvfQuery){change->seeds, METRIC_L2});
	for (double wanted = 1;; wanted *= 8)
	{
		ivf_descend(search, change->level, wanted);
		for (int i = 0; i < search->nlists; i++)
		{
			if (search->lists[i].id != change->old[0].id)
				continue;
			change->parent.ref.block = 0;
			if (search->inner.nhits > 0)
			{
				change->slots[0] = search->inner.hits[i].slot;
				ivf_segment_open_locked(change->store, search->inner.hits[i].segment,
										change->level + 1, &change->parent);
			}
			return true;
		}
		if (search->has_all)
			return false;
	}
}

/* Adds the nearest siblings of old[0] to the old lists, as far as their entries fit into memory. */
static void
add_siblings(Replacement *change, uint32 nentries, bool only_short)
{
	IvfSearch *search = change->search;

	ivf_nearest_children(search, change->parent.ref, change->level, SIBLINGS + 1);
	for (int i = 0; i < search->nlists && change->nold <= SIBLINGS; i++)
	{
		ListRef sibling = search->lists[i];
		ListCounts counts;

		if (sibling.id == change->old[0].id)
			continue;
		if (!ivf_count_list(change->store, sibling, &counts))
			ivf_raise_wrong_id(change->store, sibling);
		if ((only_short && counts.nlive >= SHORT_LIST) ||
			nentries + counts.nlive > Min(change->fitting, (SIBLINGS + 2) * IVF_SPLIT_ROWS))
			continue;
		nentries += counts.nlive;
		change->slots[change->nold] = search->inner.hits[i].slot;
		change->old[change->nold++] = sibling;
	}
}

/* Appends the entries of an old list to `entries`, as OldEntry of `size` bytes each. */
static void
read_old_list(Replacement *change, ListRef list, const IncludedColumns *included, Size size,
			  StringInfo entries)
{
	Segment segment;
	OldEntry *entry = palloc0(size);

	for (uint32 n = 1; list.block != 0; list = ivf_segment_next(change->store, &segment, n++))
	{
		const SegmentLayout *layout;
		const IvfLevel *format;
		char *copy;

		ivf_segment_open_locked(change->store, list, change->level, &segment);
		change->segments = lappend_int(change->segments, (int) list.block);
		layout = segment.layout;
		format = segment.format;
		copy = palloc(layout->further - layout->included);
		ivf_segment_read(change->store, list.block, layout->included,
						 layout->further - layout->included, copy, READ_LOCKED);
		for (uint32 slot = 0; slot < layout->capacity; slot++)
		{
			if (!ivf_slot_is_live(&segment.header, slot))
				continue;
			memcpy(entry, copy + (layout->targets - layout->included) + slot * format->target_size,
				   format->target_size);
			if (change->level == 0)
				ivf_check_tid(change->store, list.block, &entry->row.tid);
			if (format->included_size > 0)
				included_columns_get(included,
									 copy + slot / BLOCK_ROWS * BLOCK_ROWS * format->included_size,
									 slot % BLOCK_ROWS, entry->included);
			appendBinaryStringInfo(entries, (const char *) entry, (int) size);
		}
		pfree(copy);
	}
}

static int
compare_tids(const void *a, const void *b)
{
	return ItemPointerCompare((ItemPointer) a, (ItemPointer) b);
}

/*
 * Writes the rows of the old leaves to new ones. If they do not fit into memory, they are read in
 * several batches, each of which is a sample of all. Dead rows are left out.
 */
static IvfPartition
rewrite_rows(Replacement *change, const IncludedColumns *included, char *old, uint32 n, Size size)
{
	IvfStore *store = change->store;
	VectorReader *table =
		vector_reader_open(change->heap, store->reader.index, store->ivf->shape->spec.dims);
	IvfEntries *entries = ivf_entries_create(store, 0, included);
	uint32 nbatches = (n + change->fitting - 1) / change->fitting;
	IvfPartition partition = {0};
	uint32 nkept = 0;

	qsort(old, n, size, compare_tids);
	for (uint32 batch = 0; batch < nbatches; batch++, entries->n = 0)
	{
		for (uint64 i = batch, ahead = batch; i < n; i += nbatches)
		{
			const OldEntry *entry = (const OldEntry *) (old + i * size);
			const float *vector;

			CHECK_FOR_INTERRUPTS();
			for (; ahead < Min(i + PREFETCH_ROWS * nbatches, n); ahead += nbatches)
				vector_reader_prefetch(table, &((const OldEntry *) (old + ahead * size))->row.tid);
			if ((vector = vector_reader_read(table, entry->row)) != NULL)
				ivf_entries_add_row(entries, entry->row, vector, entry->included);
		}
		nkept += entries->n;
		if (partition.k > 0)
			ivf_partition_add(&partition, entries);
		else if (entries->n > 0)
			partition = ivf_partition(entries, (double) entries->n * (nbatches - batch),
									  change->seeds, change->nold, IVF_MAX_NEW_LISTS);
	}
	vector_reader_close(table);
	/* queries on a standby may still see the dead rows */
	if (nkept < n && store->wal)
		edit_log_conflict(store->reader.index, change->old[0].block, change->heap);
	return partition;
}

/* Writes the entries of the old lists to new ones. Returns the entries that lead to these. */
static IvfEntries *
rewrite_entries(Replacement *change)
{
	IvfStore *store = change->store;
	Relation index = store->reader.index;
	size_t dims = store->ivf->dims;
	const IncludedColumns *included = included_columns_open(index, 0);
	Size size = INTALIGN(sizeof(OldEntry) + store->ivf->leaves.included_size);
	IvfEntries *above = ivf_entries_create(store, change->level + 1, NULL);
	IvfPartition partition = {0};
	StringInfoData old;

	initStringInfo(&old);
	for (int i = 0; i < change->nold; i++)
	{
		/* the list itself is the last seed, which is not needed if it is merged */
		ivf_read_centroid(store, change->old[i].block,
						  change->seeds + (i + change->nold - 1) % change->nold * dims);
		read_old_list(change, change->old[i], included, size, &old);
	}
	if (change->level == 0)
		partition = rewrite_rows(change, included, old.data, old.len / size, size);
	else if (old.len > 0)
	{
		IvfEntries *entries = ivf_entries_create(store, change->level, NULL);
		float *centroid = palloc(dims * sizeof(float));

		for (int at = 0; at < old.len; at += size)
		{
			ListRef child = ((const OldEntry *) (old.data + at))->child;

			ivf_read_centroid(store, child.block, centroid);
			ivf_entries_add_list(entries, child, centroid);
		}
		partition =
			ivf_partition(entries, entries->n, change->seeds, change->nold, IVF_MAX_NEW_LISTS);
	}
	ivf_entries_add_partition(above, &partition);
	return above;
}

/* Chains the old segments by next_free, which is unused while they are in the tree. */
static BlockNumber
chain_old_segments(Replacement *change)
{
	BlockNumber chain = 0;
	ListCell *cell;

	foreach (cell, change->segments)
	{
		ivf_segment_write(change->store, lfirst_int(cell), offsetof(SegmentHeader, next_free),
						  sizeof(chain), &chain);
		chain = lfirst_int(cell);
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

	edit_init(&edit, store->reader.index, store->wal);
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
	uint32 slot = 0;

	/* before slots are reused, so that readers who know their former entries notice it */
	header->stamp = ivf_new_id(change->store);
	ivf_segment_write(change->store, change->parent.ref.block, offsetof(SegmentHeader, stamp),
					  sizeof(header->stamp), &header->stamp);
	for (uint32 i = 0; i < entries->n; i++)
	{
		while (ivf_slot_is_live(header, slot))
			slot++;
		ivf_write_entry(entries, i, &change->parent, slot);
		header->live[slot / BLOCK_ROWS] |= 1U << slot % BLOCK_ROWS;
	}
	for (int i = 0; i < change->nold; i++)
		header->live[change->slots[i] / BLOCK_ROWS] &= ~(1U << change->slots[i] % BLOCK_ROWS);
	header->ninserted += entries->n - Min(entries->n, change->nold);
}

/*
 * For old lists that have no successors: removes their ancestors with them, as far as these have no
 * other children. So each descent reaches a leaf.
 */
static void
remove_empty_ancestors(Replacement *change)
{
	while (change->parent.ref.block != 0 && ivf_count_live(&change->parent.header) == change->nold)
	{
		change->level++;
		change->nold = 1;
		change->old[0] = change->parent.ref;
		change->segments = lappend_int(change->segments, (int) change->old[0].block);
		if (!find_parent(change))
			ivf_raise_wrong_id(change->store, change->old[0]);
	}
}

List *
ivf_append_ref(List *lists, ListRef ref)
{
	return lappend(lists, memcpy(palloc(sizeof(ListRef)), &ref, sizeof(ListRef)));
}

/* Replaces the old lists. Returns the new ones and their parent. */
static List *
replace_old_lists(Replacement *change)
{
	IvfStore *store = change->store;
	const Replacement locked = *change;
	bool has_parent;
	IvfEntries *entries;
	List *changed = NIL;
	ListRef root = {0};
	int more_leaves;

	for (int i = 0; i < locked.nold && locked.level == 0; i++)
		(void) locks_acquire_list(store->reader.index, locked.old[i].block, true);
	entries = rewrite_entries(change);
	more_leaves = change->level == 0 ? (int) entries->n - change->nold : 0;
	if (entries->n == 0)
		remove_empty_ancestors(change);
	has_parent = change->parent.ref.block != 0;
	for (uint32 i = 0; i < entries->n; i++)
		changed = ivf_append_ref(changed, ((const ListRef *) entries->data)[i]);
	if (has_parent)
	{
		prepare_parent(change, entries);
		changed = ivf_append_ref(changed, change->parent.ref);
	}
	else
		root = ivf_write_root(entries);
	exchange(store, has_parent ? &change->parent : NULL, root, chain_old_segments(change),
			 more_leaves);
	for (int i = 0; i < locked.nold && locked.level == 0; i++)
		locks_release_list(store->reader.index, locked.old[i].block);
	ivf_free_pending(store);
	return changed;
}

/* Returns the memory that this session may use for maintenance, in bytes. */
static double
maintenance_memory(void)
{
	bool has_own = MyBackendType == B_AUTOVAC_WORKER && autovacuum_work_mem != -1;

	return (has_own ? autovacuum_work_mem : maintenance_work_mem) * 1024.0;
}

/* Does the work of ivf_replace_list(). With `force`, the list need not be due. */
static List *
replace_list(IvfStore *store, Relation heap, ListRef list, bool force)
{
	Replacement change = {.store = store, .heap = heap, .nold = 1, .old = {list}};
	ListCounts counts;
	ListCounts parent = {0};
	bool needed;
	List *changed;

	check_stack_depth();
	if (!ivf_count_list(store, list, &counts) || !(force || ivf_list_is_due(&counts)))
		return NIL;
	needed = force || has_changed(&counts);
	change.level = counts.level;
	change.fitting = ivf_entries_fitting(store->ivf, maintenance_memory());
	change.seeds = palloc((SIBLINGS + 1) * store->ivf->dims * sizeof(float));
	change.search = ivf_search_create(store);
	if (!find_parent(&change))
		return NIL;
	if (change.parent.ref.block == 0)
		return needed ? replace_old_lists(&change) : NIL;

	ivf_count_segment(&parent, &change.parent);
	if (parent.capacity - parent.nlive < IVF_MAX_NEW_LISTS)
	{
		(void) replace_list(store, heap, change.parent.ref, true);
		return replace_list(store, heap, list, force);
	}
	add_siblings(&change, counts.nlive, !needed);
	if (!needed && change.nold == 1)
		return NIL;
	changed = replace_old_lists(&change);
	/* short lists that have not become fewer would be merged again and again */
	return needed || list_length(changed) <= change.nold ? changed : NIL;
}

List *
ivf_replace_list(IvfStore *store, Relation heap, ListRef list)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat split", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	List *changed;
	List *copy = NIL;
	ListCell *cell;

	ivf_free_pending(store);
	changed = replace_list(store, heap, list, false);
	MemoryContextSwitchTo(old);
	foreach (cell, changed)
		copy = ivf_append_ref(copy, *(const ListRef *) lfirst(cell));
	MemoryContextDelete(cxt);
	return copy;
}
