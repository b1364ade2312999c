/*
 * check_page.c: copies pages for hnswc_check(), and checks what all kinds of page have in common.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "admin/check.h"

bool
check_copy_page(IndexCheck *check, BlockNumber block, PageKind *kind)
{
	Buffer buffer;

	CHECK_FOR_INTERRUPTS();
	buffer = reader_lock_any(&check->reader, block, BUFFER_LOCK_SHARE);
	memcpy(check->page, BufferGetPage(buffer), BLCKSZ);
	page_unlock(buffer);
	if (PageIsNew(check->page))
		return false;
	*kind = page_kind(check->index, block, check->page);
	return true;
}

void
check_read_meta(IndexCheck *check, MetaPage *meta)
{
	Buffer buffer =
		reader_lock_page(&check->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_SHARE);

	memcpy(meta, page_meta(BufferGetPage(buffer)), sizeof(*meta));
	page_unlock(buffer);
	if (meta->uid != check->state->uid)
		page_corrupted(check->index, HNSWC_META_BLOCK,
					   "Field \"uid\" is %llu, but was %llu when the check began.",
					   (unsigned long long) meta->uid, (unsigned long long) check->state->uid);
}

void
check_unused(IndexCheck *check, BlockNumber block, int from, int end)
{
	for (int at = from; at < end; at++)
		if (check->page[at] != 0)
			page_corrupted(check->index, block,
						   "Byte %d is 0x%02X, but the unused bytes %d to %d must be zero.", at,
						   (uint8) check->page[at], from, end - 1);
}

void
check_page(IndexCheck *check, BlockNumber block, PageKind kind)
{
	PageHeader header = (PageHeader) check->page;

	page_check_field(check->index, block, "pd_lower", header->pd_lower,
					 kind == PAGE_IMMUTABLE ? PAGE_STREAM_START
					 : page_is_words(kind)  ? PAGE_STREAM_START + PAGE_STREAM_SIZE
											: SizeOfPageHeaderData,
					 header->pd_special);
	page_check_field(check->index, block, "flags", page_tail(check->page)->flags, 0, 0);
	check_unused(check, block, header->pd_lower, header->pd_special);
}
