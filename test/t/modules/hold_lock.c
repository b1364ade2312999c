/*
 * hold_lock.c: takes the lock that a vote for a centroid holds, until the end of the transaction.
 *
 * That is also the maintenance lock of ivfflat. With a block as the second argument, it takes the
 * lock of that leaf instead.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/off.h"
#include "utils/resowner.h"

PG_MODULE_MAGIC;

static LOCKTAG
tag_from_arguments(FunctionCallInfo fcinfo)
{
	int32 block = PG_NARGS() > 1 ? PG_GETARG_INT32(1) : 0;
	LOCKTAG tag;

	SET_LOCKTAG_TUPLE(tag, MyDatabaseId, PG_GETARG_OID(0), block, FirstOffsetNumber);
	return tag;
}

PG_FUNCTION_INFO_V1(hold_lock);
Datum
hold_lock(PG_FUNCTION_ARGS)
{
	LOCKTAG tag = tag_from_arguments(fcinfo);

	(void) LockAcquire(&tag, ShareLock, false, false);
	PG_RETURN_VOID();
}

/* Call this before COMMIT: a server with assertions warns if a tuple lock is still held then. */
PG_FUNCTION_INFO_V1(release_lock);
Datum
release_lock(PG_FUNCTION_ARGS)
{
	LOCKTAG tag = tag_from_arguments(fcinfo);
	ResourceOwner statement_owner = CurrentResourceOwner;

	/* the transaction has taken over the lock from the statement that took it */
	CurrentResourceOwner = CurTransactionResourceOwner;
	(void) LockRelease(&tag, ShareLock, false);
	CurrentResourceOwner = statement_owner;
	PG_RETURN_VOID();
}
