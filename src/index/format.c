/*
 * format.c: computes the layout of pages and slots, and checks the on-disk format at compile time.
 */
#include "postgres.h"

#include "index/format.h"

ASSERT_OFFSET(MetaPage, magic, 0);
ASSERT_OFFSET(MetaPage, version, 4);
ASSERT_OFFSET(MetaPage, uid, 8);
ASSERT_OFFSET(MetaPage, dims, 16);
ASSERT_OFFSET(MetaPage, m, 20);
ASSERT_OFFSET(MetaPage, ef_construction, 22);
ASSERT_OFFSET(MetaPage, type, 24);
ASSERT_OFFSET(MetaPage, metric, 25);
ASSERT_OFFSET(MetaPage, bits, 26);
ASSERT_OFFSET(MetaPage, rerank, 27);
ASSERT_OFFSET(MetaPage, code_size, 28);
ASSERT_OFFSET(MetaPage, vector_size, 32);
ASSERT_OFFSET(MetaPage, slot_size, 36);
ASSERT_OFFSET(MetaPage, slot_start, 38);
ASSERT_OFFSET(MetaPage, slots_per_page, 40);
ASSERT_OFFSET(MetaPage, flags, 42);
ASSERT_OFFSET(MetaPage, params_size, 44);
ASSERT_OFFSET(MetaPage, params_block, 48);
ASSERT_OFFSET(MetaPage, entry, 52);
ASSERT_OFFSET(MetaPage, fill_page, 56);
ASSERT_OFFSET(MetaPage, free_head, 72);
ASSERT_OFFSET(MetaPage, free_tail, 88);
ASSERT_OFFSET(MetaPage, vector_block, 104);
ASSERT_OFFSET(MetaPage, vector_end, 108);
ASSERT_OFFSET(MetaPage, vector_offset, 112);
ASSERT_OFFSET(MetaPage, layers, 116);
ASSERT_OFFSET(MetaPage, tuples, 120);
ASSERT_OFFSET(MetaPage, reach, 128);
ASSERT_OFFSET(MetaPage, built_blocks, 144);
ASSERT_OFFSET(MetaPage, map_roots, 148);
ASSERT_OFFSET(MetaPage, nkeys, 166);
ASSERT_OFFSET(MetaPage, key_root, 168);
ASSERT_OFFSET(MetaPage, kind, 172);
ASSERT_OFFSET(MetaPage, nincluded, 176);
ASSERT_OFFSET(MetaPage, included_size, 178);
ASSERT_OFFSET(MetaPage, included_types, 180);

ASSERT_OFFSET(Slot, u, 0);
ASSERT_OFFSET(Slot, generation, 6);
ASSERT_OFFSET(Slot, state, 8);
ASSERT_OFFSET(Slot, layer, 9);
ASSERT_OFFSET(Slot, next, 12);

ASSERT_OFFSET(DuplicateSlot, owner, 0);
ASSERT_OFFSET(DuplicateSlot, count, 4);
ASSERT_OFFSET(DuplicateSlot, generation, 6);
ASSERT_OFFSET(DuplicateSlot, state, 8);
ASSERT_OFFSET(DuplicateSlot, next, 12);
ASSERT_OFFSET(DuplicateSlot, tids, 16);
ASSERT_OFFSET(ListEnd, freed, 6);

ASSERT_OFFSET(KeySlot, entry, 0);
ASSERT_OFFSET(KeySlot, size, 4);
ASSERT_OFFSET(KeySlot, generation, 6);
ASSERT_OFFSET(KeySlot, state, 8);
ASSERT_OFFSET(KeySlot, layer, 9);
ASSERT_OFFSET(KeySlot, newest, 12);
ASSERT_OFFSET(KeySlot, count, 16);
ASSERT_OFFSET(KeySlot, children, 20);

StaticAssertDecl(PAGE_ELEMENT == 0 && PAGE_UPPER == 1 && PAGE_DUPLICATE == 2 && PAGE_KEY == 3 &&
					 PAGE_VECTOR == 4 && PAGE_PARAMS == 5 && PAGE_META == 6 && PAGE_MAP_LEAF == 7 &&
					 PAGE_MAP_INNER == 8 && PAGE_KEY_ROOT == 9 && PAGE_SEGMENT == 10 &&
					 PAGE_SEGMENT_REST == 11,
				 "see docs/FORMAT.md: kinds of page");
StaticAssertDecl(SLOT_UNUSED == 0 && SLOT_LIVE == 1 && SLOT_SHELL == 2 && SLOT_DEAD == 3 &&
					 SLOT_FREE == 4,
				 "see docs/FORMAT.md: states of a slot");
StaticAssertDecl(RERANK_INDEX == 0 && RERANK_HALF == 1 && RERANK_TABLE == 2,
				 "see docs/FORMAT.md: rerank");
StaticAssertDecl(METRIC_L2 == 0 && METRIC_IP == 1 && METRIC_COSINE == 2 && METRIC_L1 == 3 &&
					 METRIC_HAMMING == 4 && METRIC_JACCARD == 5,
				 "see docs/FORMAT.md: metrics");

#define CACHE_LINE 64 /* bytes */
/*
 * Maximum number of vector pages that are allocated at once, unless a single run is larger. An
 * index of less than LARGE_INDEX blocks should not grow by 96 pages when a row is inserted.
 */
#define MAX_EXTENT_PAGES 96
#define MAX_SMALL_EXTENT_PAGES 16
#define LARGE_INDEX 128
/* Acceptable waste at the end of an extent, as a fraction of its size. */
#define LITTLE_WASTE 0.002

uint32
page_extent(const PageLayout *layout, BlockNumber nblocks)
{
	uint32 run = layout->slots_per_page * layout->vector_size;
	uint32 min_pages = (run + PAGE_STREAM_SIZE - 1) / PAGE_STREAM_SIZE;
	uint32 max_pages =
		Max(min_pages, nblocks < LARGE_INDEX ? MAX_SMALL_EXTENT_PAGES : MAX_EXTENT_PAGES);
	uint32 best = min_pages;
	double best_waste = 1.0;

	for (uint32 pages = min_pages; pages <= max_pages && run > 0 && best_waste > LITTLE_WASTE;
		 pages++)
	{
		uint32 bytes = pages * PAGE_STREAM_SIZE;
		double waste = (double) (bytes % run) / bytes;

		if (waste < best_waste)
		{
			best = pages;
			best_waste = waste;
		}
	}
	return best;
}

bool
page_layout_init(PageLayout *layout, uint32 code_size, uint32 vector_size, int m, bool keyed,
				 uint32 included_size)
{
	uint32 usable = BLCKSZ - MAXALIGN(SizeOfPageHeaderData) - sizeof(PageTail);
	uint32 code_offset = sizeof(Slot) + TYPEALIGN(INCLUDED_ALIGN, included_size);
	uint32 key_offset = code_offset + code_size + 2 * m * sizeof(NodeId);
	uint32 size = MAXALIGN(key_offset);
	uint32 align = CACHE_LINE;

	memset(layout, 0, sizeof(*layout));
	if (keyed)
		size = MAXALIGN(Max(key_offset + 2 * sizeof(NodeId), sizeof(KeySlot) + KEY_MIN_ROOM));
	if (size > usable)
		return false;
	layout->slots_per_page = usable / size;
	layout->reciprocal =
		layout->slots_per_page == 1 ? 0 : PG_UINT64_MAX / layout->slots_per_page + 1;
	/*
	 * Align slots to cache lines, or to half or a quarter of one, if that does not reduce the
	 * number of slots per page. An aligned slot touches fewer cache lines.
	 */
	while (align > MAXIMUM_ALIGNOF && TYPEALIGN(align, SizeOfPageHeaderData) +
											  layout->slots_per_page * TYPEALIGN(align, size) >
										  BLCKSZ - sizeof(PageTail))
		align /= 2;
	layout->slot_size = TYPEALIGN(align, size);
	layout->slot_start = TYPEALIGN(align, SizeOfPageHeaderData);
	layout->code_size = code_size;
	layout->included_size = included_size;
	layout->code_offset = code_offset;
	layout->links_offset = code_offset + code_size;
	layout->key_offset = keyed ? key_offset : 0;
	layout->vector_size = vector_size;
	layout->duplicates_per_slot = (layout->slot_size - sizeof(Slot) - sizeof(ListEnd)) /
								  (sizeof(ItemPointerData) + included_size);
	Assert(layout->duplicates_per_slot > 0 && included_size <= INCLUDED_MAX_SIZE);
	layout->m = m;
	Assert(layout->slot_start + layout->slots_per_page * layout->slot_size <=
		   BLCKSZ - sizeof(PageTail));
	Assert(layout->slot_size % MAXIMUM_ALIGNOF == 0 && layout->slot_start % MAXIMUM_ALIGNOF == 0);
	/* links must be aligned words, because readers without a lock see these either old or new */
	Assert(layout->links_offset % sizeof(NodeId) == 0);
	/* the reciprocal must be exact for all addresses */
	Assert(node_block(layout, node_address(layout, page_max_block(layout),
										   layout->slots_per_page - 1)) == page_max_block(layout));
	Assert(node_block(layout, node_address(layout, page_max_block(layout), 0)) ==
		   page_max_block(layout));
	return true;
}
