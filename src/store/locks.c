/*
 * locks.c: vacuum waits for running inserts, but inserts never wait for vacuum.
 *
 * An insert searches for its neighbors first and links to them later, without a page lock in
 * between. Before vacuum frees nodes, it must be sure that no insert is about to link to them. So
 * each insert holds a lock of the lock manager in share mode. Vacuum marks nodes as removed and
 * then acquires the lock exclusively for a moment: after that, every insert that may have seen
 * one of these nodes alive has ended.
 *
 * With one lock, new inserts would queue up after vacuum's exclusive request, so a single insert
 * that hangs would block all later inserts. Therefore there are two locks, and inserts only use
 * conditional requests: they try the first lock, which fails while vacuum waits for it, and then
 * the second. Vacuum waits for the second lock, then for the first, and never for both at once.
 *
 *   - While vacuum waits for the second lock, new inserts get the first one. So the second lock
 *     gets no new holders, and its present holders end.
 *   - While vacuum waits for the first lock, new inserts get the second one.
 *   - So each insert that held a lock when vacuum started to wait has ended when vacuum continues.
 *     Inserts that acquired a lock after vacuum had released it started after the nodes were
 *     marked.
 *   - Only one vacuum runs on an index at a time, because it holds a lock on the table. So both
 *     requests of an insert fail only if vacuum moved from one lock to the other in between; then
 *     the first lock is free, and the insert tries again.
 *
 * The tags of these two locks are those of pages, but they do not protect these pages.
 *
 * This file also has the maintenance lock of an index, and the locks of ivfflat's leaves
 * (ivf/README). They have tuple tags, because some releases of PostgreSQL allow no further lock
 * while a lock with a page tag is held.
 *
 * No lock of this file is requested while a buffer is locked. Scans do not use them.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "store/store.h"

/* Block numbers that are used as lock tags. */
#define FIRST_LOCK ((BlockNumber) 0)
#define SECOND_LOCK ((BlockNumber) 1)
/* The block in the tuple tag of the maintenance lock. No leaf begins at the meta page. */
#define MAINTENANCE_LOCK ((BlockNumber) 0)

BlockNumber
locks_begin_insert(Relation index)
{
	Assert(!page_lock_is_held());
	for (;;)
	{
		if (ConditionalLockPage(index, FIRST_LOCK, ShareLock))
			return FIRST_LOCK;
		if (ConditionalLockPage(index, SECOND_LOCK, ShareLock))
			return SECOND_LOCK;
		CHECK_FOR_INTERRUPTS();
	}
}

void
locks_end_insert(Relation index, BlockNumber lock)
{
	Assert(lock == FIRST_LOCK || lock == SECOND_LOCK);
	UnlockPage(index, lock, ShareLock);
}

void
locks_wait_for_inserts(Relation index)
{
	/* the order matters, see the top of this file */
	Assert(IsTransactionState() && !page_lock_is_held());
	LockPage(index, SECOND_LOCK, ExclusiveLock);
	UnlockPage(index, SECOND_LOCK, ExclusiveLock);
	LockPage(index, FIRST_LOCK, ExclusiveLock);
	UnlockPage(index, FIRST_LOCK, ExclusiveLock);
}

static LOCKTAG
tuple_tag(Relation index, BlockNumber block)
{
	LOCKTAG tag;

	SET_LOCKTAG_TUPLE(tag, index->rd_lockInfo.lockRelId.dbId, index->rd_lockInfo.lockRelId.relId,
					  block, FirstOffsetNumber);
	return tag;
}

static bool
acquire(Relation index, BlockNumber block, bool wait)
{
	LOCKTAG tag = tuple_tag(index, block);

	Assert(!page_lock_is_held());
	return LockAcquire(&tag, ExclusiveLock, false, !wait) != LOCKACQUIRE_NOT_AVAIL;
}

static void
release(Relation index, BlockNumber block)
{
	LOCKTAG tag = tuple_tag(index, block);

	LockRelease(&tag, ExclusiveLock, false);
}

static bool
holds(Relation index, BlockNumber block)
{
	LOCKTAG tag = tuple_tag(index, block);

	return LOCK_HELD_BY_ME(&tag, ExclusiveLock);
}

void
locks_acquire_maintenance(Relation index)
{
	acquire(index, MAINTENANCE_LOCK, true);
}

bool
locks_try_maintenance(Relation index)
{
	return acquire(index, MAINTENANCE_LOCK, false);
}

void
locks_release_maintenance(Relation index)
{
	release(index, MAINTENANCE_LOCK);
}

bool
locks_holds_maintenance(Relation index)
{
	return holds(index, MAINTENANCE_LOCK);
}

void
locks_acquire_leaf(Relation index, BlockNumber block)
{
	acquire(index, block, true);
}

void
locks_release_leaf(Relation index, BlockNumber block)
{
	release(index, block);
}

bool
locks_holds_leaf(Relation index, BlockNumber block)
{
	return holds(index, block);
}
