/*
 * hnsw_format.c: computes the layout of pages and slots, and checks their format at compile time.
 */
#include "postgres.h"

#include "hnsw/hnsw_format.h"
#include "index/metapage.h"
#include "quantize/one_bit.h"

ASSERT_OFFSET(Slot, u, 0);
ASSERT_OFFSET(Slot, generation, 6);
ASSERT_OFFSET(Slot, state, 8);
ASSERT_OFFSET(Slot, layer, 9);
ASSERT_OFFSET(Slot, second, 10);
ASSERT_OFFSET(Slot, next, 12);

ASSERT_OFFSET(DuplicateSlot, owner, 0);
ASSERT_OFFSET(DuplicateSlot, count, 4);
ASSERT_OFFSET(DuplicateSlot, generation, 6);
ASSERT_OFFSET(DuplicateSlot, state, 8);
ASSERT_OFFSET(DuplicateSlot, rows, 9);
ASSERT_OFFSET(DuplicateSlot, next, 12);
ASSERT_OFFSET(DuplicateSlot, tids, 16);
ASSERT_OFFSET(ListEnd, freed, 6);

ASSERT_OFFSET(KeySlot, entry, 0);
ASSERT_OFFSET(KeySlot, size, 4);
ASSERT_OFFSET(KeySlot, generation, 6);
ASSERT_OFFSET(KeySlot, state, 8);
ASSERT_OFFSET(KeySlot, rows, 9);
ASSERT_OFFSET(KeySlot, newest, 12);
ASSERT_OFFSET(KeySlot, count, 16);
ASSERT_OFFSET(KeySlot, children, 20);

StaticAssertDecl(SLOT_UNUSED == 0 && SLOT_LIVE == 1 && SLOT_SHELL == 2 && SLOT_DEAD == 3 &&
					 SLOT_FREE == 4,
				 "see docs/FORMAT.md: states of a slot");
StaticAssertDecl(ROWS_WITH_VECTOR == 0 && ROWS_NULL == 1 && ROWS_ZERO == 2,
				 "see docs/FORMAT.md: classes of rows");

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
page_extent(const PageLayout *layout, BlockNumber start, BlockNumber stream_end)
{
	uint32 run = layout->slots_per_page * layout->vector_size;
	uint32 max_pages = stream_end < LARGE_INDEX ? MAX_SMALL_EXTENT_PAGES : MAX_EXTENT_PAGES;
	BlockNumber last = start + (run - 1) / PAGE_STREAM_SIZE;
	uint32 best = group_start(layout, last) + layout->group_blocks - start;
	/* an extent interrupts a group, whose page of 1-bit codes stays half empty on average */
	uint32 lost = layout->one_bit_size > 0 ? PAGE_STREAM_SIZE / 2 : 0;
	double best_waste = 1.0;

	Assert(run > 0);
	for (uint32 pages = best; pages <= max_pages && best_waste > LITTLE_WASTE;
		 pages += layout->group_blocks)
	{
		uint32 bytes = pages * PAGE_STREAM_SIZE;
		double waste = (double) (bytes % run + lost) / bytes;

		if (waste < best_waste)
		{
			best = pages;
			best_waste = waste;
		}
	}
	return best;
}

bool
page_layout_init(PageLayout *layout, uint32 code_size, uint32 vector_size, int m, bool keyed)
{
	uint32 usable = BLCKSZ - MAXALIGN(SizeOfPageHeaderData) - sizeof(PageTail);
	uint32 key_offset = sizeof(Slot) + code_size + 2 * m * sizeof(NodeId);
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
	layout->links_offset = sizeof(Slot) + code_size;
	layout->key_offset = keyed ? key_offset : 0;
	layout->vector_size = vector_size;
	layout->duplicates_per_slot =
		(layout->slot_size - sizeof(Slot) - sizeof(ListEnd)) / sizeof(ItemPointerData);
	/* an element's first list takes its second row and a new one */
	Assert(layout->duplicates_per_slot >= 2);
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

void
params_layout(const IndexParams *params, PageLayout *layout)
{
	if (!page_layout_init(layout, code_size(&params->spec), params_vector_size(params), params->m,
						  params->nkeys > 0))
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("a node with %d dimensions of %d bits and m = %d does not fit on a page",
						params->spec.dims, params->spec.bits, params->m),
				 errhint("Use fewer bits or a smaller m.")));
	layout->copies_all = params->rerank == RERANK_INDEX;
	layout->one_bit_size = one_bit_size(&params->spec);
	layout->first_group = HNSWC_META_BLOCK + 1 +
						  pages_for(code_params_size(&params->spec), PAGE_STREAM_SIZE) +
						  (params->nkeys > 0);
	layout->group_blocks = 1;
	if (layout->one_bit_size == 0)
		return;
	layout->group_blocks += PAGE_STREAM_SIZE / layout->one_bit_size / layout->slots_per_page;
	layout->group_reciprocal = PG_UINT64_MAX / (layout->group_blocks * layout->slots_per_page) + 1;
	/* a 1-bit code has less than a third of the size of a slot */
	Assert(layout->group_blocks > 3);
}
