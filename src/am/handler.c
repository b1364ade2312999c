/*
 * handler.c: tells which indexes are ours. The handlers of the access methods are in src/kinds.c.
 */
#include "postgres.h"

#include "am/am.h"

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

const IndexKind *
handler_kind(const IndexOptInfo *index)
{
	Relation relation = index_open(index->indexoid, NoLock);
	const IndexKind *kind = kind_of(relation);

	Assert(handler_owns_index(index));
	index_close(relation, NoLock);
	return kind;
}
