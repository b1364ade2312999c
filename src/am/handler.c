/*
 * handler.c: hnswhandler() and ivfflathandler() return the tables of callbacks by which PostgreSQL
 * uses the access methods. Also tells which indexes are ours.
 *
 * Both access methods have the same callbacks except amoptions, which tells them apart. Whether an
 * index has a graph or lists is on its meta page.
 */
#include "postgres.h"

#include "am/am.h"
#include "build/build.h"
#include "column/element.h"
#include "commands/vacuum.h"
#include "compat.h"
#include "fmgr.h"

/*
 * The properties and callbacks that both access methods share. All other members are false or NULL.
 *
 * Strategies are those of the operator class. A scan has an ORDER BY, and conditions on key columns
 * only. For an index with key columns, key_index_describe() changes amoptionalkey and
 * amsearchnulls.
 */
#define COMMON_MEMBERS                                                              \
	.type = T_IndexAmRoutine, .amsupport = HNSWC_NPROCS, .amcanorderbyop = true,    \
	.amoptionalkey = true, .amsearcharray = true,                                   \
	.amparallelvacuumoptions =                                                      \
		VACUUM_OPTION_PARALLEL_BULKDEL | VACUUM_OPTION_PARALLEL_COND_CLEANUP,       \
	AM_BUILDS_IN_PARALLEL, .ambuild = hnswbuild, .ambuildempty = hnswbuildempty,    \
	.ambuildphasename = hnswbuildphasename, .aminsert = hnswinsert,                 \
	.ambulkdelete = hnswbulkdelete, .amcostestimate = hnswcostestimate,             \
	.amvalidate = hnswvalidate, .amrescan = hnswrescan, .amgettuple = hnswgettuple, \
	.amendscan = hnswendscan

/* Key columns stand before the vector, included columns after it. */
static const IndexAmRoutine hnsw_routine = {
	COMMON_MEMBERS,           .amcanmulticol = true,        .amcaninclude = true,
	.amoptions = hnswoptions, .ambeginscan = hnswbeginscan, .amvacuumcleanup = hnswvacuumcleanup,
};

static const IndexAmRoutine ivfflat_routine = {
	COMMON_MEMBERS,
	.amoptions = ivfflatoptions,
	.ambeginscan = ivfflatbeginscan,
	.amvacuumcleanup = ivfflatvacuumcleanup,
};

PG_FUNCTION_INFO_V1(hnswhandler);

Datum
hnswhandler(PG_FUNCTION_ARGS)
{
	RETURN_AM_ROUTINE(&hnsw_routine);
}

PG_FUNCTION_INFO_V1(ivfflathandler);

Datum
ivfflathandler(PG_FUNCTION_ARGS)
{
	RETURN_AM_ROUTINE(&ivfflat_routine);
}

bool
handler_owns_index(const IndexOptInfo *index)
{
	return (void (*)(void)) index->amcostestimate == (void (*)(void)) hnswcostestimate;
}

bool
handler_owns_relation(Relation index)
{
	return index->rd_indam != NULL && index->rd_indam->amcostestimate == hnswcostestimate;
}

bool
handler_owns_oid(Oid index)
{
	/* before a query is planned, the index is not locked */
	Relation relation = index_open(index, AccessShareLock);
	bool ours = handler_owns_relation(relation);

	index_close(relation, AccessShareLock);
	return ours;
}

bool
handler_is_outdated(const IndexOptInfo *index)
{
	Relation relation = index_open(index->indexoid, NoLock);
	bool outdated = version_of(relation) != HNSWC_VERSION;

	Assert(handler_owns_index(index));
	index_close(relation, NoLock);
	return outdated;
}

bool
handler_has_lists(const IndexOptInfo *index)
{
	Relation relation = index_open(index->indexoid, NoLock);
	bool found = options_of(relation)->lists > 0;

	Assert(handler_owns_index(index));
	index_close(relation, NoLock);
	return found;
}
