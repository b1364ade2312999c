/*
 * hold_lock.c: takes the lock that a vote for a centroid holds, until the end of the transaction.
 * Release 0.5.0 holds it while it inserts into an untrained index.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/off.h"

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(hold_lock);
Datum
hold_lock(PG_FUNCTION_ARGS)
{
	LOCKTAG tag;

	SET_LOCKTAG_TUPLE(tag, MyDatabaseId, PG_GETARG_OID(0), 0, FirstOffsetNumber);
	(void) LockAcquire(&tag, ShareLock, false, false);
	PG_RETURN_VOID();
}
