/*
 * hold_lock.c: takes the lock that a vote for a centroid holds, until the end of the transaction.
 * Release 0.5.0 holds it while it inserts into an untrained index.
 *
 * That is also the maintenance lock of ivfflat. With a block as the second argument, it takes the
 * lock of that leaf instead.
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
	int32 block = PG_NARGS() > 1 ? PG_GETARG_INT32(1) : 0;
	LOCKTAG tag;

	SET_LOCKTAG_TUPLE(tag, MyDatabaseId, PG_GETARG_OID(0), block, FirstOffsetNumber);
	(void) LockAcquire(&tag, ShareLock, false, false);
	PG_RETURN_VOID();
}
