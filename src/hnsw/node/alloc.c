/*
 * alloc.c: allocates and frees slots and vector space.
 *
 * New slots of a slot class are allocated on its fill page, whose number is on the meta page: first
 * freed slots that may be reused, then slots that were never used. When the fill page is full, the
 * next one is the first page of the slot class's free list, if its slots may be reused already, or
 * else a new page. So the meta page is locked once per page, not once per slot. The free list
 * contains the pages on which vacuum has freed slots, the oldest first.
 *
 * Vector space belongs to slots: a new element page gets a run of the vector stream, which has room
 * for the vectors of all its slots. Vector pages are allocated in extents of consecutive blocks. If
 * the index has the vectors of only some rows, only pages of SLOT_CLASS_OF_COPIES get a run.
 *
 * The file grows under the exclusive lock of the meta page, one block at a time. The edit that
 * initializes a block also records it on the meta page. So if an extension fails, for example
 * because the disk is full, the blocks appended before it are not lost, and the next insert uses
 * them.
 *
 * A slot may be reused when all transactions that were running when it was freed have ended
 * (slot_freed()), because scans and inserts that started before may still hold its address.
 * PageTail.free_xid is the oldest such transaction id of the page's free slots. It saves reading
 * the slots.
 *
 * Locks: the exclusive lock of the fill page while a slot is allocated. To change the free list or
 * the fill page, the meta page and then the page.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "hnsw/node/node.h"
#include "utils/snapmgr.h"

/*
 * Returns the horizon that decides which freed slots may be reused. It is the table's, which
 * ignores the snapshots of other databases, and what logical replication needs of the catalogs. It
 * must not be kept beyond one page: it is another one in the transaction that creates the table,
 * and during recovery. The insert has the table open, so this reads no catalog.
 */
static GlobalVisState *
alloc_horizon(const PageReader *reader)
{
	Relation table = RelationIdGetRelation(reader->rel->rd_index->indrelid);
	GlobalVisState *horizon = GlobalVisTestFor(table);

	RelationClose(table);
	return horizon;
}

/* Returns true if all transactions that were running at a FullTransactionId have ended. */
static bool
alloc_may_reuse(GlobalVisState *horizon, uint64 free_xid)
{
	return IS_REMOVABLE_FULL_XID(horizon, FullTransactionIdFromU64(free_xid));
}

/* Finds a freed slot that may be reused on a locked page. Returns false if there is none. */
static bool
alloc_find_freed(const PageReader *reader, Page page, uint32 *slot)
{
	const PageLayout *layout = reader_layout(reader);
	PageTail *tail = page_tail(page);
	GlobalVisState *horizon;

	if (tail->nfree == 0)
		return false;
	horizon = alloc_horizon(reader);
	if (!alloc_may_reuse(horizon, tail->free_xid))
		return false;
	for (uint32 i = 0; i < tail->used; i++)
	{
		Slot *free_slot = page_slot(layout, page, i);

		if (free_slot->state == SLOT_FREE &&
			alloc_may_reuse(horizon, xid_from_stored(slot_freed(layout, tail->kind, free_slot))))
		{
			*slot = i;
			return true;
		}
	}
	return false;
}

/* Finds a freed or unused slot on a locked page. Returns false if there is none. */
static bool
find_slot(const PageReader *reader, Page page, uint32 *slot)
{
	if (alloc_find_freed(reader, page, slot))
		return true;
	*slot = page_tail(page)->used;
	return page_tail(page)->used < reader_layout(reader)->slots_per_page;
}

/*
 * Returns the next generation of a slot that is reused. Generation 1 is that of slots in their
 * first use. After 65,534 reuses a generation occurs again. That is harmless: each reuse waits
 * until all transactions that ran when the slot was freed have ended, so no scan or insert can
 * compare with a generation that old.
 */
static uint16
next_generation(uint16 generation)
{
	return generation == PG_UINT16_MAX ? 2 : generation + 1;
}

/*
 * Allocates a slot on a page, a freed one if possible. Returns false, without a lock, if it is
 * full.
 */
static bool
alloc_take_slot(PageReader *reader, PageEdit *edit, PageKind kind, BlockNumber block,
				SlotPlace *place)
{
	const PageLayout *layout = reader_layout(reader);
	Page page;
	PageTail *tail;

	place->buffer = reader_lock_page(reader, block, kind, BUFFER_LOCK_EXCLUSIVE);
	page = BufferGetPage(place->buffer);
	tail = page_tail(page);
	(void) page_used(reader, block, page);
	if (!find_slot(reader, page, &place->slot))
	{
		page_unlock(place->buffer);
		return false;
	}
	Assert(place->slot < layout->slots_per_page && place->slot <= tail->used);
	place->target = page_slot(layout, page, place->slot);
	place->node = node_address(layout, block, place->slot);
	place->page = edit_page(edit, place->buffer);
	if (place->slot < tail->used)
	{
		Assert(place->target->state == SLOT_FREE && tail->nfree > 0);
		place->generation = next_generation(place->target->generation);
		edit_set(edit, place->page, &tail->nfree, tail->nfree - 1);
	}
	else
	{
		place->generation = FIRST_GENERATION;
		edit_set(edit, place->page, &tail->used, tail->used + 1);
		edit_set(edit, place->page, &((PageHeader) page)->pd_lower,
				 layout->slot_start + (place->slot + 1) * layout->slot_size);
	}
	place->vector = element_vector(layout, page, place->node);
	return true;
}

Buffer
alloc_lock_meta(PageReader *reader)
{
	Buffer buffer;
	MetaPage *meta;

	Assert(!page_lock_is_held());
	buffer = reader_lock_page(reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	meta = page_meta(BufferGetPage(buffer));
	page_check_field(reader->rel, HNSWC_META_BLOCK, "vector_block", meta->vector_block, 0,
					 meta->vector_end);
	page_check_field(reader->rel, HNSWC_META_BLOCK, "vector_offset", meta->vector_offset, 0,
					 PAGE_STREAM_SIZE - 1);
	return buffer;
}

/* Returns the free space in the allocated vector pages, in bytes. */
static uint64
stream_left(const MetaPage *meta)
{
	return (uint64) (meta->vector_end - meta->vector_block) * PAGE_STREAM_SIZE -
		   meta->vector_offset;
}

/*
 * Adds an empty page, which is locked exclusively, to the vector stream, and releases it. The meta
 * page is locked exclusively.
 */
static void
add_vector_page(PageReader *reader, Buffer meta_buffer, Buffer buffer)
{
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	BlockNumber block = BufferGetBlockNumber(buffer);
	PageEdit edit;
	int m;

	edit_init(&edit, reader);
	m = edit_page(&edit, meta_buffer);
	edit_fresh_page(&edit, buffer, PAGE_VECTOR);
	/* start a new extent if the block does not follow the previous vector page */
	if (block != meta->vector_end)
	{
		edit_set(&edit, m, &meta->vector_block, block);
		edit_set(&edit, m, &meta->vector_offset, 0);
	}
	edit_set(&edit, m, &meta->vector_end, block + 1);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

/*
 * Appends vector pages if there is no room for a run of `size` bytes. `start` is the number of
 * blocks of the file. The meta page is locked exclusively.
 */
static void
extend_stream(PageReader *reader, Buffer meta_buffer, BlockNumber start, uint64 size)
{
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	uint32 pages =
		stream_left(meta) < size ? page_extent(reader_layout(reader), start, meta->vector_end) : 0;

	for (uint32 i = 0; i < pages; i++)
		add_vector_page(reader, meta_buffer, page_append(reader->rel, MAIN_FORKNUM));
	Assert(stream_left(meta) >= size);
}

/*
 * Makes the first page of a slot class's free list the fill page, if its slots may be reused
 * already. Returns false otherwise. The meta page is locked exclusively.
 */
static bool
pop_free_page(PageReader *reader, int slot_class, Buffer meta_buffer)
{
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	BlockNumber block = meta->free_head[slot_class];
	Buffer buffer;
	PageTail *tail;
	bool old_enough;

	if (block == InvalidBlockNumber)
		return false;
	buffer = reader_lock_page(reader, block, slot_class_kind(slot_class), BUFFER_LOCK_EXCLUSIVE);
	tail = page_tail(BufferGetPage(buffer));
	if (!(tail->flags & PAGE_ON_FREE_LIST))
		page_corrupted(reader->rel, block,
					   "The page is the head of a free list, but its free list flag is not set.");
	old_enough = alloc_may_reuse(alloc_horizon(reader), tail->free_xid);
	if (old_enough)
	{
		PageEdit edit;
		int m;
		int n;

		edit_init(&edit, reader);
		m = edit_page(&edit, meta_buffer);
		n = edit_page(&edit, buffer);
		edit_set(&edit, m, &meta->free_head[slot_class], tail->next_page);
		if (tail->next_page == InvalidBlockNumber)
			edit_set(&edit, m, &meta->free_tail[slot_class], InvalidBlockNumber);
		edit_set(&edit, m, &meta->fill_page[slot_class], block);
		/* a corrupted list that contains a cycle ends here, too */
		edit_set(&edit, n, &tail->next_page, InvalidBlockNumber);
		edit_set(&edit, n, &tail->flags, tail->flags & ~PAGE_ON_FREE_LIST);
		edit_commit(&edit);
		edit_free(&edit);
	}
	page_unlock(buffer);
	return old_enough;
}

/*
 * Returns the last block of the file, locked exclusively, if it is empty. That happens after an
 * error or a crash during an extension. Otherwise appends a block.
 */
static Buffer
lock_empty_block(PageReader *reader)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);

	if (nblocks > HNSWC_META_BLOCK + 1)
	{
		Buffer buffer = reader_lock_any(reader, nblocks - 1, BUFFER_LOCK_EXCLUSIVE);

		if (PageIsNew(BufferGetPage(buffer)))
			return buffer;
		page_unlock(buffer);
	}
	if (nblocks > page_max_block(reader_layout(reader)))
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("index \"%s\" has reached its maximum size",
							   RelationGetRelationName(reader->rel)),
						errhint("Partition the table.")));
	return page_append(reader->rel, MAIN_FORKNUM);
}

/* Makes an empty page, which is locked exclusively, a page of 1-bit codes. */
static void
init_one_bit_page(PageReader *reader, Buffer buffer)
{
	PageEdit edit;

	edit_init(&edit, reader);
	edit_fresh_page(&edit, buffer, PAGE_ONE_BIT);
	edit_commit(&edit);
	edit_free(&edit);
}

/*
 * Returns true if the group that starts at this block has a page of 1-bit codes, and false if it
 * starts with a vector page. Initializes the page if a crash has left it empty.
 */
static bool
group_has_codes(PageReader *reader, BlockNumber start)
{
	Buffer buffer = reader_lock_any(reader, start, BUFFER_LOCK_EXCLUSIVE);
	Page page = BufferGetPage(buffer);
	bool has_codes = PageIsNew(page) || page_tail(page)->kind != PAGE_VECTOR;

	if (PageIsNew(page))
		init_one_bit_page(reader, buffer);
	page_check(reader->rel, start, page, has_codes ? PAGE_ONE_BIT : PAGE_VECTOR);
	page_unlock(buffer);
	return has_codes;
}

Buffer
alloc_block(PageReader *reader, Buffer meta_buffer)
{
	const PageLayout *layout = reader_layout(reader);

	for (;;)
	{
		Buffer buffer = lock_empty_block(reader);
		BlockNumber block = BufferGetBlockNumber(buffer);

		if (layout->one_bit_size == 0)
			return buffer;
		if (block == group_start(layout, block))
		{
			init_one_bit_page(reader, buffer);
			page_unlock(buffer);
		}
		else if (group_has_codes(reader, group_start(layout, block)))
			return buffer;
		else
			/* an error or a crash has interrupted an extent, which has to end with its group */
			add_vector_page(reader, meta_buffer, buffer);
	}
}

/*
 * Appends a node page and makes it the fill page. The meta page is locked exclusively, and no other
 * page is locked.
 */
static void
alloc_add_page(PageReader *reader, int slot_class, Buffer meta_buffer)
{
	const PageLayout *layout = reader_layout(reader);
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	bool has_vectors = slot_class == (layout->copies_all ? PAGE_ELEMENT : SLOT_CLASS_OF_COPIES);
	uint32 run = has_vectors ? layout->slots_per_page * layout->vector_size : 0;
	Buffer buffer = alloc_block(reader, meta_buffer);
	BlockNumber block = BufferGetBlockNumber(buffer);
	PageTail *tail;
	PageEdit edit;
	int m;
	int n;

	/*
	 * The node page's block comes before those of its vectors, so that vacuum, which reads blocks
	 * in order, knows these when it gets there. The page is initialized last, when its vector space
	 * exists.
	 */
	if (run > 0)
		extend_stream(reader, meta_buffer, block + 1, run);
	edit_init(&edit, reader);
	m = edit_page(&edit, meta_buffer);
	n = edit_fresh_page(&edit, buffer, slot_class_kind(slot_class));
	tail = page_tail(BufferGetPage(buffer));
	if (run > 0)
	{
		uint64 next = vector_position(layout, meta->vector_block, meta->vector_offset,
									  layout->slots_per_page);

		edit_set(&edit, n, &tail->vector_block, meta->vector_block);
		edit_set(&edit, n, &tail->vector_offset, (uint16) meta->vector_offset);
		edit_set(&edit, m, &meta->vector_block, (BlockNumber) (next / PAGE_STREAM_SIZE));
		edit_set(&edit, m, &meta->vector_offset, next % PAGE_STREAM_SIZE);
	}
	edit_set(&edit, m, &meta->fill_page[slot_class], block);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

/*
 * Replaces the fill page `full` of a slot class, unless another backend has done so. Returns the
 * new one. Locks the meta page.
 */
static BlockNumber
next_fill_page(PageReader *reader, int slot_class, BlockNumber full)
{
	Buffer meta_buffer = alloc_lock_meta(reader);
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	BlockNumber fill;

	if (meta->fill_page[slot_class] == full && !pop_free_page(reader, slot_class, meta_buffer))
		alloc_add_page(reader, slot_class, meta_buffer);
	fill = meta->fill_page[slot_class];
	page_unlock(meta_buffer);
	return fill;
}

void
alloc_slot(PageReader *reader, PageEdit *edit, int slot_class, SlotPlace *place)
{
	Buffer meta_buffer = reader_pin(reader, HNSWC_META_BLOCK, PAGE_META);
	BlockNumber fill =
		*(volatile BlockNumber *) &page_meta(BufferGetPage(meta_buffer))->fill_page[slot_class];

	reader_unpin(reader, meta_buffer);
	Assert(slot_class < SLOT_CLASSES && !reader->lock && !page_lock_is_held());
	while (fill == InvalidBlockNumber ||
		   !alloc_take_slot(reader, edit, slot_class_kind(slot_class), fill, place))
	{
		CHECK_FOR_INTERRUPTS();
		fill = next_fill_page(reader, slot_class, fill);
	}
}

List *
alloc_reserve_pages(PageReader *reader, int slot_class, int n, List *blocks)
{
	Buffer meta_buffer = alloc_lock_meta(reader);

	for (int i = 0; i < n; i++)
	{
		alloc_add_page(reader, slot_class, meta_buffer);
		blocks = lappend_oid(blocks, page_meta(BufferGetPage(meta_buffer))->fill_page[slot_class]);
	}
	page_unlock(meta_buffer);
	return blocks;
}

void
alloc_reserved_slot(PageReader *reader, PageEdit *edit, BlockNumber block, SlotPlace *place)
{
	bool has_room PG_USED_FOR_ASSERTS_ONLY =
		alloc_take_slot(reader, edit, PAGE_ELEMENT, block, place);

	Assert(has_room);
}

void
alloc_list_page(PageReader *reader, BlockNumber block, PageKind kind)
{
	Buffer meta_buffer;
	MetaPage *meta;
	Buffer buffer;
	Buffer last = InvalidBuffer;
	PageTail *tail;

	meta_buffer = alloc_lock_meta(reader);
	meta = page_meta(BufferGetPage(meta_buffer));
	buffer = reader_lock_page(reader, block, kind, BUFFER_LOCK_EXCLUSIVE);
	tail = page_tail(BufferGetPage(buffer));
	if (tail->nfree > 0 && !(tail->flags & PAGE_ON_FREE_LIST))
	{
		int slot_class = page_slot_class(reader_layout(reader), tail);
		PageEdit edit;
		int m;
		int n;

		if (meta->free_tail[slot_class] == block)
			page_corrupted(
				reader->rel, block,
				"The page is the tail of a free list, but its free list flag is not set.");
		edit_init(&edit, reader);
		m = edit_page(&edit, meta_buffer);
		n = edit_page(&edit, buffer);
		edit_set(&edit, n, &tail->flags, tail->flags | PAGE_ON_FREE_LIST);
		edit_set(&edit, n, &tail->next_page, InvalidBlockNumber);
		if (meta->free_tail[slot_class] == InvalidBlockNumber)
			edit_set(&edit, m, &meta->free_head[slot_class], block);
		else
		{
			PageTail *last_tail;

			last =
				reader_lock_page(reader, meta->free_tail[slot_class], kind, BUFFER_LOCK_EXCLUSIVE);
			last_tail = page_tail(BufferGetPage(last));
			edit_set(&edit, edit_page(&edit, last), &last_tail->next_page, block);
		}
		edit_set(&edit, m, &meta->free_tail[slot_class], block);
		edit_commit(&edit);
		edit_free(&edit);
	}
	if (BufferIsValid(last))
		page_unlock(last);
	page_unlock(buffer);
	page_unlock(meta_buffer);
}

/* Returns true if a slot is dead, or contains an empty list of duplicates. */
static bool
may_free(PageKind kind, const Slot *slot)
{
	return slot->state == SLOT_DEAD || (kind == PAGE_DUPLICATE && slot->state == SLOT_LIVE &&
										((const DuplicateSlot *) slot)->count == 0);
}

int
alloc_free_slots(PageReader *reader, BlockNumber block, PageKind kind, FullTransactionId free_xid,
				 bool *listed)
{
	const PageLayout *layout = reader_layout(reader);
	Buffer buffer = reader_lock_page(reader, block, kind, BUFFER_LOCK_EXCLUSIVE);
	Page page = BufferGetPage(buffer);
	PageTail *tail = page_tail(page);
	uint32 used = page_used(reader, block, page);
	uint64 xid = U64FromFullTransactionId(free_xid);
	uint64 first = tail->nfree > 0 ? Min(tail->free_xid, xid) : xid;
	int nfree = tail->nfree;
	Buffer one_bit_buffer = InvalidBuffer;
	PageEdit edit;

	edit_init(&edit, reader);
	edit_page(&edit, buffer);
	if (kind == PAGE_ELEMENT || kind == PAGE_UPPER)
		one_bit_buffer = erase_removed_nodes(reader, &edit, buffer);
	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, page, i);

		if (!may_free(kind, slot))
			continue;
		edit_set(&edit, 0, &slot->state, SLOT_FREE);
		edit_set(&edit, 0, slot_freed(layout, kind, slot), xid_to_stored(xid));
		nfree++;
	}
	if (nfree > tail->nfree)
	{
		edit_set(&edit, 0, &tail->nfree, nfree);
		edit_set(&edit, 0, &tail->free_xid, first);
	}
	if (edit.pages[0].ndelta > 0)
		edit_commit(&edit);
	edit_free(&edit);
	if (BufferIsValid(one_bit_buffer))
		page_unlock(one_bit_buffer);
	*listed = (tail->flags & PAGE_ON_FREE_LIST) || nfree == 0;
	page_unlock(buffer);
	return used - nfree;
}
