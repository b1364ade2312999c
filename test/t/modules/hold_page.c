/*
 * hold_page.c: holds the lock of a page, to stop other sessions at a chosen step.
 */
#include "postgres.h"

#include "access/relation.h"
#include "fmgr.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"
#include "utils/fmgrprotos.h"

PG_MODULE_MAGIC;

/* hold_page(index, block, is_exclusive) returns when it gets the advisory lock 1. */
PG_FUNCTION_INFO_V1(hold_page);
Datum
hold_page(PG_FUNCTION_ARGS)
{
	Relation index = relation_open(PG_GETARG_OID(0), AccessShareLock);
	Buffer buffer = ReadBuffer(index, PG_GETARG_INT32(1));

	LockBuffer(buffer, PG_GETARG_BOOL(2) ? BUFFER_LOCK_EXCLUSIVE : BUFFER_LOCK_SHARE);
	DirectFunctionCall1(pg_advisory_xact_lock_int8, Int64GetDatum(1));
	UnlockReleaseBuffer(buffer);
	relation_close(index, AccessShareLock);
	PG_RETURN_VOID();
}

/* page_pins(index, block) returns the number of other processes that have pinned the page. */
PG_FUNCTION_INFO_V1(page_pins);
Datum
page_pins(PG_FUNCTION_ARGS)
{
	Relation index = relation_open(PG_GETARG_OID(0), AccessShareLock);
	Buffer buffer = ReadBuffer(index, PG_GETARG_INT32(1));
	int npins = BUF_STATE_GET_REFCOUNT(GetBufferDescriptor(buffer - 1)->state.value);

	ReleaseBuffer(buffer);
	relation_close(index, AccessShareLock);
	PG_RETURN_INT32(npins - 1);
}
