/*
 * inverted_insert.c: adds one row to an inverted index.
 *
 * Locks: it only tries the maintenance lock, and otherwise leaves the work to a later insert.
 */
#include "postgres.h"

#include "inverted/inverted.h"
#include "inverted/inverted_write.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

/*
 * Bytes of pending rows from which they become a segment. Each search compares these rows one by
 * one, whereas each new segment costs WAL and merges.
 */
#define PENDING_LIMIT (6 * PART_SIZE)
/*
 * Bytes of pending rows from which inserts wait. That is 530 rows of 120 terms, which add 0.3 ms to
 * a search with 45 terms. A lower limit would stall more inserts while large segments are merged.
 */
#define BACKLOG_LIMIT (64 * PART_SIZE)
/* A waiting insert looks at the backlog after 1 ms, then after 2 ms, and so on up to this. */
#define MAX_WAIT_MS 10

void
inverted_flush(InvertedStore *store)
{
	/* a merge removes at least as many segments as were added, so one of them keeps up */
	if (inverted_replace_pending(store, PENDING_LIMIT))
		(void) inverted_replace_segments(store, 0);
}

/*
 * Appends a pending row as soon as the backlog has room for it, or else as soon as this session
 * gets the maintenance lock and can make room itself. Returns true if it then holds that lock.
 *
 * It polls, because a request in the lock's queue would cancel an autovacuum that holds the lock.
 */
static bool
append_or_wait(InvertedStore *store, const ItemPointerData *tid, const InvertedRow *row)
{
	for (int wait_ms = 1; !inverted_pending_append(store, tid, row, BACKLOG_LIMIT);
		 wait_ms = Min(wait_ms + 1, MAX_WAIT_MS))
	{
		/* append first: other sessions could use up the room while this one merges */
		if (locks_try_maintenance(store->reader.rel))
			return inverted_pending_append(store, tid, row, PG_UINT64_MAX);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, wait_ms,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	return false;
}

bool
inverted_insert(Relation heap, Relation index, IndexState *state, const IndexRow *row)
{
	uint8 key[ORDERED_KEY_MAX_SIZE];
	InvertedStore store;
	InvertedRow stored;

	inverted_store_init(&store, index, state);
	stored = inverted_row(&store, row, key);
	if (append_or_wait(&store, &row->tid, &stored) ||
		(inverted_pending_size(&store) >= PENDING_LIMIT && locks_try_maintenance(index)))
	{
		inverted_flush(&store);
		locks_release_maintenance(index);
	}
	return true;
}
