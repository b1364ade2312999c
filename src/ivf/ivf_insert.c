/*
 * ivf_insert.c: adds a row to an ivfflat index.
 *
 * The row goes to a free slot of the leaf with the nearest centroid or, with key columns, of the
 * leaf whose range has its key. It is written first, and then its bit is set in the header. A full
 * leaf gets another segment. If the leaf becomes too long, the insert splits it, unless another
 * session is changing the tree. It never reads the table.
 *
 * The vectors of an array are added one by one. After an error or a crash, the row is dead, and
 * VACUUM removes those that were added.
 *
 * Locks: the lock of the leaf; with it, the maintenance lock if that is free.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_product.h"
#include "ivf/ivf_route.h"
#include "ivf/ivf_search.h"
#include "ivf/ivf_split.h"
#include "utils/memutils.h"

/* A leaf that is full grows by at least this fraction of its entries. */
#define GROWTH 0.3

/*
 * Makes the entry the first one of an empty tree. Returns false if the tree is not empty any more.
 */
static bool
insert_first(IvfStore *store, const IvfEntries *entry)
{
	IvfMeta meta;

	locks_acquire_maintenance(store->reader.rel);
	ivf_read_meta(store, &meta);
	if (meta.root.block == 0)
	{
		ListRange all = {.centroid = palloc0(store->ivf->dims * sizeof(float))};
		IvfPartition partition;

		ivf_free_pending(store);
		partition = ivf_is_ordered(store->ivf)
						? ivf_ranges_divide(entry, 1, 1, &all)
						: ivf_partition(entry, 1, NULL, 0, IVF_MAX_NEW_LISTS, INFINITY);
		ivf_set_root(store, partition.lists[0], 1);
	}
	locks_release_maintenance(store->reader.rel);
	return meta.root.block == 0;
}

/* Returns the first free slot of a segment, or its capacity if it is full. */
static uint32
free_slot(const Segment *segment)
{
	uint32 block = 0;

	while (block < IVF_MAX_BLOCKS && segment->header.live[block] == PG_UINT32_MAX)
		block++;
	if (block == IVF_MAX_BLOCKS)
		return IVF_MAX_SLOTS;
	return block * BLOCK_ROWS + pg_rightmost_one_pos32(~segment->header.live[block]);
}

/* Sets the bit of a slot that has been written, and clears the mark of its former row. */
static void
publish_slot(IvfStore *store, BlockNumber block, uint32 slot)
{
	SegmentHeader *header;
	Buffer buffer = ivf_segment_lock(store, block, &header);
	uint32 *word = &header->live[slot / BLOCK_ROWS];
	uint32 *killed = &header->killed[slot / BLOCK_ROWS];
	PageEdit edit;

	edit_init(&edit, &store->reader);
	edit_page(&edit, buffer);
	edit_set(&edit, 0, killed, *killed & ~(1U << slot % BLOCK_ROWS));
	edit_set(&edit, 0, word, *word | 1U << slot % BLOCK_ROWS);
	edit_set(&edit, 0, &header->ninserted, header->ninserted + 1);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

/* Adds the entry to a leaf, whose lock the caller holds. Returns the leaf's counts. */
static ListCounts
insert_in_leaf(IvfStore *store, const IvfEntries *entry, ListRef leaf)
{
	ListCounts counts = {0};
	ListCursor cursor = {store, leaf, 0, .is_locked = true};
	Segment chosen = {0};
	uint32 slot;

	Assert(locks_holds_leaf(store->reader.rel, leaf.block));
	while (ivf_cursor_next(&cursor))
	{
		ivf_count_segment(&counts, &cursor.segment);
		if (chosen.ref.block == 0 && counts.nlive < counts.capacity)
			chosen = cursor.segment;
	}
	if (chosen.ref.block == 0)
		ivf_segment_allocate(store,
							 &(SegmentHeader){.id = leaf.id,
											  .centroid_id = ivf_is_ordered(store->ivf)
																 ? cursor.segment.header.centroid_id
																 : 0},
							 (uint32) Min(Max(GROWTH * counts.nlive, BLOCK_ROWS), IVF_MAX_SLOTS),
							 leaf.block, &chosen);
	/* the insert that added a segment may have failed before it wrote the centroid */
	if (chosen.header.nwritten + chosen.header.ninserted == 0)
	{
		Size size = store->ivf->dims * sizeof(float);
		float *centroid = palloc(size);

		ivf_read_centroid(store, leaf.block, centroid);
		ivf_segment_write(store, chosen.ref.block, sizeof(SegmentHeader), size, centroid);
	}
	slot = free_slot(&chosen);
	ivf_write_entry(entry, 0, &chosen, slot);
	publish_slot(store, chosen.ref.block, slot);
	counts.nlive++;
	return counts;
}

/* Returns the leaf with the nearest centroid, and sets *meta to that before the descent. */
static ListRef
find_nearest_leaf(IvfStore *store, const float *vector, IvfMeta *meta)
{
	IvfSearch *search = ivf_search_create(store);

	ivf_search_start(search, &(IvfQuery){vector, METRIC_L2});
	ivf_descend(search, 0, 1);
	ivf_product_place_row(search);
	*meta = search->meta;
	return search->nlists > 0 ? search->lists[0] : (ListRef){0};
}

/* Like find_nearest_leaf(), for the leaf whose range has an entry. */
static ListRef
find_leaf_by_key(IvfStore *store, const IvfEntries *entry, IvfMeta *meta)
{
	uint8 bound[IVF_MAX_BOUND_SIZE];

	ivf_make_bound(entry->format, ivf_entry_key(entry, 0), entry->data, bound);
	return ivf_route(store, bound, 0, meta, NULL).ref;
}

/* Finds the leaf for an entry and locks it. Its block is 0 if the tree is empty. */
static ListRef
lock_leaf(IvfStore *store, const IvfEntries *entry)
{
	for (;;)
	{
		IvfMeta before;
		IvfMeta meta;
		ListRef leaf = ivf_is_ordered(store->ivf)
						   ? find_leaf_by_key(store, entry, &before)
						   : find_nearest_leaf(store, entry->vectors, &before);

		if (before.root.block == 0)
			return (ListRef){0};
		if (leaf.block == 0)
			page_corrupted(store->reader.rel, before.root.block,
						   "The descent from this root reaches no leaf.");
		locks_acquire_leaf(store->reader.rel, leaf.block);
		/* a leaf that has been replaced looks as before, until its segment is erased */
		ivf_read_meta(store, &meta);
		if (meta.nreplaced == before.nreplaced)
			return leaf;
		locks_release_leaf(store->reader.rel, leaf.block);
	}
}

/* Adds one vector of a row. Allocates in the current context. */
static void
insert_vector(Relation index, IndexState *state, const IndexRow *row, int position)
{
	IvfStore store;
	IvfEntries *entry;
	ListRef leaf;
	ListCounts counts;

	ivf_store_init(&store, index, state);
	entry = ivf_entries_create(&store, 0, row->columns);
	ivf_entries_add_row(entry, row, position);
	while ((leaf = lock_leaf(&store, entry)).block == 0)
		if (insert_first(&store, entry))
			return;
	counts = insert_in_leaf(&store, entry, leaf);
	ivf_split_if_long(&store, leaf, &counts);
	locks_release_leaf(index, leaf.block);
}

bool
ivf_insert(Relation heap, Relation index, IndexState *state, const IndexRow *row)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat entry", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);

	for (int position = 0; position < Max(row->vectors.n, 1); position++)
	{
		insert_vector(index, state, row, position);
		MemoryContextReset(cxt);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return true;
}
