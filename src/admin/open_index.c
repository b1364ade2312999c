/*
 * open_index.c: opens the index that a user names in a call of a function, such as hnswc_check().
 *
 * The user may name any relation. Each reason why it cannot be used has an error message of its
 * own: it is not an index, not a vector index, not valid, or not readable in this session.
 *
 * Locks: AccessShareLock on the table and then the index, as in a query. They stay until the end of
 * the transaction.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xlog.h"
#include "am/am.h"
#include "catalog/index.h"
#include "commands/defrem.h"
#include "compat.h"
#include "admin/admin.h"
#include "library.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

/* Raises an error unless the relation is one of this extension's indexes and can be read now. */
static void
check_index(Relation index)
{
	const char *name = RelationGetRelationName(index);

	if (index->rd_rel->relkind == RELKIND_PARTITIONED_INDEX)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("\"%s\" is the index of a partitioned table", name),
						errhint("Specify the index of a partition instead.  To list these indexes, "
								"run SELECT relid FROM pg_partition_tree('%s') WHERE isleaf.",
								quote_identifier(name))));
	if (index->rd_indam->ambuild != hnswbuild)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("index \"%s\" does not use an access method of %s", name,
							   this_library->name),
						errdetail("Its access method is %s.", get_am_name(index->rd_rel->relam))));
	if (RELATION_IS_OTHER_TEMP(index))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot access temporary index \"%s\" of another session", name)));
	if (!index->rd_index->indisvalid)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("index \"%s\" is not valid", name),
						errhint("If its build has failed, REINDEX it.")));
	if (index->rd_rel->relpersistence == RELPERSISTENCE_UNLOGGED && RecoveryInProgress())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot access unlogged index \"%s\" during recovery", name)));
}

Relation
open_named_index(Oid index, Relation *table)
{
	Oid heap = IndexGetRelation(index, true);
	const char *name = get_rel_name(index);
	Relation relation;

	if (name == NULL)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_TABLE),
						errmsg("relation with OID %u does not exist", index)));
	if (!OidIsValid(heap))
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("\"%s\" is not an index", name)));
	*table = table_open(heap, AccessShareLock);
	relation = relation_open(index, AccessShareLock);
	/* it may have been dropped, and its OID given to another one, before it was locked */
	if (IndexGetRelation(index, true) != heap)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_TABLE),
						errmsg("relation with OID %u does not exist", index)));
	check_index(relation);
	Assert(relation->rd_index->indrelid == heap);
	return relation;
}

bool
open_index_is_newer(Relation index, Snapshot snapshot)
{
	return index->rd_index->indcheckxmin &&
		   !TransactionIdPrecedes(HeapTupleHeaderGetXmin(index->rd_indextuple->t_data),
								  snapshot->xmin);
}
