/*
 * ivf_erase.c: overwrites what removed entries have left in their lists, so that a deleted vector
 * cannot be recovered from the index's file. See "Erasing" in the README.
 *
 * Locks: the maintenance lock while a list is erased, and for a leaf also its own lock, because
 * inserts write to free slots and to the blocks that these share with others.
 */
#include "postgres.h"

#include <math.h>

#include "commands/vacuum.h"
#include "compat.h"
#include "ivf/ivf.h"
#include "ivf/ivf_entries.h"

/*
 * A centroid counts as a copy of an entry whose residual is at most this fraction of those of all
 * other entries. The residual of a copy is only a rounding error.
 */
#define COPY_RESIDUAL 0.001

/* Copies block b of a segment. */
static void
read_block(IvfStore *store, const Segment *segment, uint32 b, uint8 *block)
{
	uint32 size = segment->format->quantizer.block_size;

	ivf_segment_read(store, segment->ref.block, segment->layout->blocks + b * size, size, block,
					 READ_CHECKED);
}

bool
ivf_centroid_copies(IvfStore *store, const Segment *segment, const uint32 *removed)
{
	const FastScanQuantizer *quantizer = &segment->format->quantizer;
	float least_removed = INFINITY;
	float least_kept = INFINITY;
	uint8 *block;

	/*
	 * A segment that an insert has added is younger than the centroid. With key columns, a copy
	 * never becomes a centroid.
	 */
	if (segment->header.nwritten == 0 || ivf_is_ordered(store->ivf))
		return false;
	block = palloc(quantizer->block_size);
	for (uint32 b = 0; b < IVF_MAX_BLOCKS; b++)
	{
		if (segment->header.live[b] != 0)
			read_block(store, segment, b, block);
		for (uint32 rest = segment->header.live[b]; rest != 0; rest &= rest - 1)
		{
			int row = pg_rightmost_one_pos32(rest);
			float *least = (removed[b] >> row) & 1 ? &least_removed : &least_kept;

			*least = fminf(*least, fastscan_scale(quantizer, (FastScanCode){block, row}));
		}
	}
	pfree(block);
	return least_removed < COPY_RESIDUAL * least_kept;
}

/*
 * Sets the bits of the slots that have a code or a key, but no entry. Returns false if there are
 * none.
 */
static bool
find_unerased(IvfStore *store, const Segment *segment, uint32 *slots)
{
	const FastScanQuantizer *quantizer = &segment->format->quantizer;
	uint8 *block = palloc(quantizer->block_size);
	uint32 row_size = quantizer->block_size / BLOCK_ROWS;
	uint32 key_size = segment->format->key_size;
	uint32 block_read = PG_UINT32_MAX;
	uint8 *row = palloc(row_size + key_size);
	uint8 *zeros = palloc0(row_size + key_size);
	bool found = false;

	memset(slots, 0, IVF_MAX_BLOCKS * sizeof(uint32));
	for (uint32 slot = 0; slot < segment->layout->capacity; slot++)
	{
		if (ivf_slot_is_live(&segment->header, slot))
			continue;
		if (block_read != slot / BLOCK_ROWS)
			read_block(store, segment, block_read = slot / BLOCK_ROWS, block);
		fastscan_get_row(quantizer, block, slot % BLOCK_ROWS, row);
		ivf_segment_read(store, segment->ref.block, segment->layout->keys + slot * key_size,
						 key_size, row + row_size, READ_CHECKED);
		if (memcmp(row, zeros, row_size + key_size) != 0)
		{
			ivf_slots_add(slots, slot);
			found = true;
		}
	}
	pfree(zeros);
	pfree(row);
	pfree(block);
	return found;
}

/* Erases the free slots of a list. Returns false if it has been replaced. */
static bool
erase_list(IvfStore *store, const IncludedColumns *included, ListRef list, int level)
{
	Relation index = store->reader.rel;
	IvfEntries *format = ivf_entries_create(store, level, included);
	ListCursor cursor = {store, list, level};
	uint32 slots[IVF_MAX_BLOCKS];

	locks_acquire_maintenance(index);
	if (level == 0)
		locks_acquire_leaf(index, list.block);
	while (ivf_cursor_next(&cursor))
		if (find_unerased(store, &cursor.segment, slots))
			ivf_erase_slots(format, &cursor.segment, slots);
	if (level == 0)
		locks_release_leaf(index, list.block);
	locks_release_maintenance(index);
	ivf_entries_free(format);
	return !cursor.is_replaced;
}

/* IvfWalk.visit. Looks without locks first, because most lists have nothing to erase. */
static bool
visit_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	ListCursor cursor = {walk->store, first->ref, first->header.level};
	uint32 slots[IVF_MAX_BLOCKS];

	VACUUM_DELAY_POINT();
	while (ivf_cursor_next(&cursor))
		if (find_unerased(walk->store, &cursor.segment, slots))
			return erase_list(walk->store, walk->arg, first->ref, first->header.level);
	return !cursor.is_replaced;
}

void
ivf_erase(IvfStore *store)
{
	Relation index = store->reader.rel;
	IvfWalk walk;

	locks_acquire_maintenance(index);
	ivf_erase_unused_segments(store);
	locks_release_maintenance(index);
	ivf_walk_init(&walk, store, visit_list, included_columns_open(index));
	if (!ivf_walk_once(&walk))
		ivf_walk_without_splits(&walk);
}
