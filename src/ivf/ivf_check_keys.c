/*
 * ivf_check_keys.c: the checks of an index with key columns that ivf_check.c leaves out:
 *
 * - A descent finds each list by its own bound, and by the keys of its entries.
 * - Leaves with the same centroid_id have the same centroid.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "ivf/ivf.h"
#include "ivf/ivf_entries.h"
#include "ivf/ivf_route.h"

void
ivf_check_centroid_id(IvfKeyCheck *check, const Segment *segment, const float *centroid)
{
	uint32 id = segment->header.centroid_id;
	uint32 hash =
		hash_bytes((const unsigned char *) centroid, check->store->ivf->dims * sizeof(float));
	/* the sets cannot hold 0 */
	bool is_new = visited_add(&check->ids, id != 0 ? id : PG_UINT32_MAX);

	if (visited_add(&check->centroids, hash_combine(hash, id) | 1) && !is_new)
		page_corrupted(check->store->reader.rel, segment->ref.block,
					   "Centroid %u differs from that of another leaf with this number.", id);
}

/*
 * Raises an error unless a descent for a bound leads to a segment's list, or that list may have
 * left the tree. While it is in the tree, its range does not shrink.
 */
static void
check_bound(const IvfKeyCheck *check, const Segment *segment, const uint8 *bound, const uint8 *own)
{
	IvfStore *store = check->store;
	int level = segment->header.level;
	IvfMeta meta;

	if (ivf_route(store, bound, level, &meta, NULL).ref.id == segment->ref.id)
		return;
	if (ivf_route(store, own, level, &meta, NULL).ref.id != segment->ref.id)
	{
		ivf_read_meta(store, &meta);
		if (meta.nreplaced != check->nreplaced)
			return;
	}
	page_corrupted(store->reader.rel, segment->ref.block,
				   "A key of list %u is outside the range that its parent gives it.",
				   segment->ref.id);
}

void
ivf_check_keys(const IvfKeyCheck *check, const Segment *first, const Segment *segment)
{
	const IvfLevel *format = segment->format;
	uint8 *keys = palloc(segment->layout->capacity * format->key_size);
	char *targets = palloc(segment->layout->capacity * format->target_size);
	uint8 own[IVF_MAX_BOUND_SIZE];
	uint8 least[IVF_MAX_BOUND_SIZE];
	uint8 greatest[IVF_MAX_BOUND_SIZE];
	bool is_unchanged;

	ivf_segment_read(check->store, first->ref.block, first->layout->bound, format->bound_size, own,
					 READ_LOCKED);
	is_unchanged = ivf_read_keys(check->store, segment, keys, targets) &&
				   ivf_segment_is_valid(check->store, first->ref, NULL);
	memcpy(least, own, sizeof(own));
	memcpy(greatest, own, sizeof(own));
	for (uint32 slot = 0; slot < segment->layout->capacity && is_unchanged; slot++)
	{
		uint8 bound[IVF_MAX_BOUND_SIZE];

		if (!ivf_slot_is_live(&segment->header, slot))
			continue;
		ivf_make_bound(format, keys + slot * format->key_size, targets + slot * format->target_size,
					   bound);
		page_check_field(check->store->reader.rel, segment->ref.block, "kind of row", *bound,
						 segment->header.level == 0 ? IVF_ROW_VECTOR : 0, IVF_ROW_NULL);
		if (memcmp(bound, least, format->bound_size) < 0)
			memcpy(least, bound, format->bound_size);
		if (memcmp(bound, greatest, format->bound_size) > 0)
			memcpy(greatest, bound, format->bound_size);
	}
	if (is_unchanged)
	{
		check_bound(check, segment, least, own);
		check_bound(check, segment, greatest, own);
	}
	pfree(targets);
	pfree(keys);
}
