/*
 * page.c: initializes pages, and checks the layout of PageTail.
 */
#include "postgres.h"

#include "store/page.h"

ASSERT_OFFSET(PageTail, free_xid, 0);
ASSERT_OFFSET(PageTail, next_page, 8);
ASSERT_OFFSET(PageTail, vector_block, 12);
ASSERT_OFFSET(PageTail, vector_offset, 16);
ASSERT_OFFSET(PageTail, used, 18);
ASSERT_OFFSET(PageTail, nfree, 20);
ASSERT_OFFSET(PageTail, kind, 28);
ASSERT_OFFSET(PageTail, flags, 29);
ASSERT_OFFSET(PageTail, page_id, 30);

void
page_init(Page page, PageKind kind)
{
	PageTail *tail;

	Assert(kind < PAGE_KINDS);
	PageInit(page, BLCKSZ, page_tail_size(kind));
	tail = page_tail(page);
	if (page_tail_size(kind) == sizeof(PageTail))
	{
		tail->next_page = InvalidBlockNumber;
		tail->vector_block = InvalidBlockNumber;
	}
	if (page_is_words(kind))
		((PageHeader) page)->pd_lower = PAGE_STREAM_START + PAGE_STREAM_SIZE;
	tail->kind = kind;
	tail->page_id = HNSWC_PAGE_ID;
}
