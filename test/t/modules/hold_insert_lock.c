/*
 * hold_insert_lock.c: takes the lock of a running insert, until the end of the transaction.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lock.h"

PG_MODULE_MAGIC;

/* hold_insert_lock(index, number) takes the first (0) or the second (1) lock of store/locks.c. */
PG_FUNCTION_INFO_V1(hold_insert_lock);
Datum
hold_insert_lock(PG_FUNCTION_ARGS)
{
	LOCKTAG tag;

	SET_LOCKTAG_PAGE(tag, MyDatabaseId, PG_GETARG_OID(0), PG_GETARG_INT32(1));
	(void) LockAcquire(&tag, ShareLock, false, false);
	PG_RETURN_VOID();
}
