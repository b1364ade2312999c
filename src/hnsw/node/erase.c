/*
 * erase.c: overwrites the codes and copies of removed nodes with zeros, so that a deleted vector
 * cannot be recovered from the index's file.
 *
 * "Freed slots" in src/hnsw/vacuum/README explains why running scans do not need them.
 *
 * Locks: the caller has locked the node page exclusively. One vector page at a time, and then the
 * page of 1-bit codes.
 */
#include "postgres.h"

#include "hnsw/node/node.h"

/* Codes are smaller than a page. */
static const PGAlignedBlock zeros;

/* Returns true if a slot is about to be freed, or is free and still has a code. */
static bool
needs_erasing(const PageLayout *layout, Slot *slot)
{
	return slot->state == SLOT_DEAD ||
		   (slot->state == SLOT_FREE &&
			memcmp(slot_code(slot), zeros.data, layout->code_size) != 0);
}

/* Erases the copies of an element page, in edits of their own. */
static void
erase_copies(PageReader *reader, BlockNumber block, Page page)
{
	const PageLayout *layout = reader_layout(reader);
	void *vector = palloc0(layout->vector_size);

	for (uint32 i = 0; i < page_tail(page)->used; i++)
		if (needs_erasing(layout, page_slot(layout, page, i)))
			vector_write(reader, element_vector(layout, page, node_address(layout, block, i)),
						 vector);
	pfree(vector);
}

Buffer
erase_removed_nodes(PageReader *reader, PageEdit *edit, Buffer buffer)
{
	const PageLayout *layout = reader_layout(reader);
	BlockNumber block = BufferGetBlockNumber(buffer);
	Page page = BufferGetPage(buffer);
	Buffer one_bit_buffer = InvalidBuffer;

	Assert(page_tail(page)->kind <= PAGE_UPPER && edit->npages == 1);
	/* first, because a free slot without a code counts as erased */
	if (page_has_vectors(layout, page_tail(page)))
		erase_copies(reader, block, page);
	for (uint32 i = 0; i < page_tail(page)->used; i++)
	{
		Slot *slot = page_slot(layout, page, i);
		OneBitPlace place;

		if (!needs_erasing(layout, slot))
			continue;
		edit_write(edit, 0, slot_code(slot), zeros.data, layout->code_size);
		if (page_tail(page)->kind != PAGE_ELEMENT || layout->one_bit_size == 0)
			continue;
		/* all 1-bit codes of an element page are on one page */
		place = one_bit_place(layout, node_address(layout, block, i));
		if (!BufferIsValid(one_bit_buffer))
		{
			one_bit_buffer =
				reader_lock_page(reader, place.block, PAGE_ONE_BIT, BUFFER_LOCK_EXCLUSIVE);
			(void) edit_page(edit, one_bit_buffer);
		}
		edit_write(edit, 1, BufferGetPage(one_bit_buffer) + place.offset, zeros.data,
				   layout->one_bit_size);
	}
	return one_bit_buffer;
}
