/*
 * reuse.c: decides when the slots that vacuum frees may be reused.
 *
 * A slot is stamped with a transaction id, and is reused when no snapshot is as old as this. The
 * next id is always safe. But then the slot is not available to the next transaction that writes,
 * and on an idle server that is the one which loads the table again. Vacuum cannot use up an id: it
 * may be parallel, or run because ids are running out. So it looks whether any session can still
 * have the address of a dead slot. If none can, the stamp is the id before the next one.
 *
 * Locks: waits for inserts (locks_wait_for_inserts()). Other processes' entries in the ProcArray
 * are read without a lock.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "hnsw/hnsw_vacuum.h"

/* Maximum time to wait for running queries, in milliseconds. Most searches take less than 1. */
#define MAX_WAIT_MS 20

/*
 * Returns true if a process has a snapshot with which it may scan an index of this database, or
 * stands for the snapshots of a standby. These are the processes that the table's horizon counts.
 */
static bool
has_snapshot(const volatile PGPROC *proc)
{
	if (proc == MyProc || !TransactionIdIsValid(proc->xmin) || (proc->statusFlags & PROC_IN_VACUUM))
		return false;
	/* the entry of a WAL sender keeps its xmin after the process has ended */
	if (proc->databaseId == InvalidOid)
		return BackendPidGetProc(proc->pid) == proc;
	return proc->databaseId == MyDatabaseId;
}

/* Waits briefly until all snapshots that exist now have ended. Returns false if they have not. */
static bool
wait_for_snapshots(void)
{
	TransactionId slot_xmin;
	int waited = 0;

	/* its lock is also the memory barrier between the changes of pages and the reads below */
	ProcArrayGetReplicationSlotXmin(&slot_xmin, NULL);
	if (TransactionIdIsValid(slot_xmin))
		return false;
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
		VirtualTransactionId first;
		VirtualTransactionId now;

		GET_VXID_FROM_PGPROC(first, *proc);
		now = first;
		while (has_snapshot(proc) && VirtualTransactionIdEquals(now, first))
		{
			if (waited++ == MAX_WAIT_MS)
				return false;
			pg_usleep(1000);
			GET_VXID_FROM_PGPROC(now, *proc);
		}
	}
	return true;
}

FullTransactionId
graph_vacuum_free_xid(Relation index)
{
	FullTransactionId xid = ReadNextFullTransactionId();

	if (wait_for_snapshots())
	{
		/* an insert needs no snapshot */
		locks_wait_for_inserts(index);
		FullTransactionIdRetreat(&xid);
	}
	return xid;
}
