/*
 * types.c: makes a library from the object files of our types. It stands in for pgvector's in
 * test/tools/update, with versions of PostgreSQL for which there is no package.
 */
#include "postgres.h"

#include "distance/distance.h"
#include "fmgr.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

void
_PG_init(void)
{
	distance_init(DISTANCE_AUTO);
}
