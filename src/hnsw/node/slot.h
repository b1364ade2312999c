/*
 * slot.h: pins and locks the slots of node pages, and follows chains of slots safely.
 */
#ifndef HNSWC_SLOT_H
#define HNSWC_SLOT_H

#include "postgres.h"

#include "hnsw/hnsw_index.h"

/* Like page_corrupted(), but the message also names the slot. */
pg_noreturn extern void node_corrupted(const PageReader *reader, NodeId node, const char *format,
									   ...) pg_attribute_printf(3, 4);

/*
 * Returns the number of slots of a node page that have been allocated at least once. Raises
 * ERRCODE_INDEX_CORRUPTED if the page's tail or header is inconsistent.
 */
extern uint32 page_used(PageReader *reader, BlockNumber block, Page page);

/*
 * Called for each step through a list. Raises ERRCODE_INDEX_CORRUPTED if `next` has been visited
 * before. On a standby that is a conflict with recovery, because a reused slot may lead back to the
 * start of its list. `members` says what the list consists of, for the message.
 */
extern void chain_guard(ChainGuard *guard, PageReader *reader, NodeId next, const char *members);

/*
 * Locks the page of a node and sets *slot to the node's slot. The caller releases the buffer with
 * page_unlock(). Raises the errors of reader_lock_page().
 */
static inline Buffer
node_lock_slot(PageReader *reader, NodeId node, PageKind kind, int mode, Slot **slot)
{
	const PageLayout *layout = reader_layout(reader);
	Buffer buffer = reader_lock_page(reader, node_block(layout, node), kind, mode);

	*slot = page_slot(layout, BufferGetPage(buffer), node_slot(layout, node));
	return buffer;
}

/* Returns the kind of page on which the nodes of a layer are stored. */
static inline PageKind
layer_kind(int layer)
{
	return layer == 0 ? PAGE_ELEMENT : PAGE_UPPER;
}

/*
 * Returns true if the slot contains a live or dead node of this layer. If it does not, the link
 * that led here is out of date, because the slot was freed or reused.
 */
static inline bool
slot_is_on(const Slot *slot, int layer)
{
	return slot->layer == layer && (slot_is_live(slot) || slot->state == SLOT_DEAD);
}

/*
 * Pins the page of a node and sets *slot to the node's slot. The caller releases the page with
 * reader_unpin().
 */
extern Buffer node_pin(PageReader *reader, NodeId node, PageKind kind, Slot **slot);

#endif /* HNSWC_SLOT_H */
