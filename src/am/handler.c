/*
 * handler.c: tells which indexes are ours. The handlers of the access methods are in src/kinds.c.
 */
#include "postgres.h"

#include "am/am.h"
#include "utils/memutils.h"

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
handler_is_outdated(const PlannerInfo *root, const IndexOptInfo *index)
{
	static List *warned = NIL; /* OIDs of the indexes that this session has warned about */
	Relation relation = index_open(index->indexoid, NoLock);
	bool outdated = !version_is_supported(relation);

	Assert(handler_owns_index(index));
	if (outdated && root->parse->sortClause != NIL && !list_member_oid(warned, index->indexoid))
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		warned = lappend_oid(warned, index->indexoid);
		MemoryContextSwitchTo(old);
		version_warn_unused(relation);
	}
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
