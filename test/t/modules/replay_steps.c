/*
 * replay_steps.c: a standby that preloads this library pauses after each generic WAL record.
 */
#include "postgres.h"

#include "access/generic_xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "fmgr.h"

PG_MODULE_MAGIC;

static void
redo_and_pause(XLogReaderState *record)
{
	generic_redo(record);
	SetRecoveryPause(true);
}

PGDLLEXPORT void
_PG_init(void)
{
	RmgrTable[RM_GENERIC_ID].rm_redo = redo_and_pause;
}
