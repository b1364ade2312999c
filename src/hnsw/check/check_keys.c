/*
 * check_keys.c: checks the keys of an index with key columns.
 *
 * Each key has a list of its elements, which scans read to return the elements that their searches
 * did not find. Proved here:
 *
 * - A key's value has the types of the key columns.  If the key has elements, key_find() finds it.
 * - An element with a row that the check's snapshot sees is in the list of its key.
 * - With heapallindexed: each row's element or list belongs to the key with the row's values.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "hnsw/hnsw_check.h"
#include "index/column/key_columns.h"
#include "miscadmin.h"
#include "utils/memutils.h"

/* Checks that scans for a key's value find the key.  A key without elements need not be found. */
static void
verify_value(GraphCheck *check, NodeId key, const KeySlot *slot)
{
	MemoryContext old = MemoryContextSwitchTo(check->key_cxt);
	Datum values[INDEX_MAX_KEYS];
	bool isnull[INDEX_MAX_KEYS];
	KeyProbe probe;
	KeyRef found;

	if (!key_columns_read(check->key_columns, (const char *) (slot + 1), slot->size, values,
						  isnull))
		check_failed(check, key,
					 "The key's value of %u bytes does not match the types of the key columns.",
					 slot->size);
	key_columns_probe(check->key_columns, check->common->index, values, isnull, &probe);
	if (slot->newest != NODE_NONE)
	{
		if (!key_find(&check->common->reader, &probe, slot->rows, &found))
			check_failed(check, key, "A search for the key's value finds no key.");
		if (found.key != key)
			check_failed(check, key,
						 "A search for the key's value finds another key, at block %u, slot %u.",
						 NODE_FORMAT_ARGS(check->layout, found.key));
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(check->key_cxt);
}

/* Checks a key, and marks the elements in its list with MARK_LISTED: a CheckVisitor. */
static void
verify_key(GraphCheck *check, NodeId key, const Slot *key_slot, PageKind kind)
{
	const KeySlot *slot = (const KeySlot *) key_slot;
	KeyCursor cursor = {.key = key, .next = slot->newest};
	NodeId element;
	Slot *at;
	Buffer buffer;

	Assert(kind == PAGE_KEY);
	verify_value(check, key, slot);
	if (slot->rows != ROWS_WITH_VECTOR)
	{
		if (slot->entry != NODE_NONE)
			check_failed(check, key,
						 "The key is for rows without a vector, but has an entry point.");
		check_lists_of(check, key, PAGE_KEY);
		return;
	}
	(void) check_entry(check, key);
	while ((buffer = key_next_element(&check->common->reader, &cursor, &element, &at)) !=
		   InvalidBuffer)
	{
		reader_unpin(&check->common->reader, buffer);
		if (element < check->nnodes)
			check->marks[element] |= MARK_LISTED;
		CHECK_FOR_INTERRUPTS();
	}
}

/* Checks an element without MARK_LISTED: a CheckVisitor. */
static void
verify_lost_element(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind)
{
	NodeId key = *slot_key(check->layout, (Slot *) slot);

	if (check_complete(check, slot))
		check_failed(check, node, "The element is not in the list of its key at block %u, slot %u.",
					 NODE_FORMAT_ARGS(check->layout, key));
}

void
check_keys(GraphCheck *check)
{
	check_each_slot(check, 1 << PAGE_KEY, 0, 0, verify_key);
	check_each_slot(check, 1 << PAGE_ELEMENT, MARK_LISTED, 0, verify_lost_element);
}

bool
check_row_key(GraphCheck *check, NodeId key, const IndexRow *row)
{
	MemoryContext old = MemoryContextSwitchTo(check->key_cxt);
	KeySlot *slot = palloc(check->layout->slot_size);
	bool same;

	key_read(&check->common->reader, key, slot);
	same = slot->rows == key_row_class(row) &&
		   key_columns_equal(check->key_columns, (char *) (slot + 1), slot->size, row->values,
							 row->isnull);
	MemoryContextSwitchTo(old);
	MemoryContextReset(check->key_cxt);
	return same;
}
