/*
 * check.c: the SQL function hnswc_check(index, heapallindexed, searches).
 *
 * Raises ERRCODE_INDEX_CORRUPTED (XX002) for the first corruption it finds, with the names of the
 * index, the block and the slot.  If there is none, returns a row of counts.
 *
 * The index's owner and superusers may call it.  Other roles need an explicit grant of EXECUTE, and
 * the right to read the index's pages, because default privileges may grant EXECUTE to anyone.  The
 * index's expressions run as the table's owner, as they do in CREATE INDEX.
 *
 * Locks: AccessShareLock on the table and the index until the end of the transaction.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "admin/check.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "admin/admin.h"
#include "utils/acl.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

/*
 * Returns true if the user owns the function, or has EXECUTE on it by a grant to a role.  Grants to
 * PUBLIC do not count.
 */
static bool
may_execute_any(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	bool granted;
	bool isnull;
	Datum datum;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", function);
	granted = has_privs_of_role(GetUserId(), ((Form_pg_proc) GETSTRUCT(tuple))->proowner);
	datum = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_proacl, &isnull);
	if (!isnull)
	{
		Acl *acl = DatumGetAclP(datum);
		const AclItem *items = ACL_DAT(acl);

		for (int i = 0; i < ACL_NUM(acl) && !granted; i++)
			granted = items[i].ai_grantee != ACL_ID_PUBLIC &&
					  (ACLITEM_GET_PRIVS(items[i]) & ACL_EXECUTE) &&
					  has_privs_of_role(GetUserId(), items[i].ai_grantee);
	}
	ReleaseSysCache(tuple);
	return granted;
}

/*
 * Takes the snapshot and then reads the size of the index.  In this order, all rows that the
 * snapshot sees are on the blocks that are checked.
 */
static void
begin_check(IndexCheck *check)
{
	Assert(check->snapshot == NULL);
	check->snapshot = RegisterSnapshot(GetTransactionSnapshot());
	if (check->heapallindexed && IsolationUsesXactSnapshot() &&
		open_index_is_newer(check->index, check->snapshot))
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("index \"%s\" cannot be checked using the transaction's snapshot",
							   RelationGetRelationName(check->index)),
						errdetail("The index was created after the snapshot was taken.")));
	check->state = state_get(check->index);
	check->nblocks = RelationGetNumberOfBlocks(check->index);
	reader_init(&check->reader, check->index, check->state);
	check->reader.strategy = GetAccessStrategy(BAS_BULKREAD);
	check->rows_size = 1024;
	check->rows = palloc(check->rows_size * sizeof(IndexedRow));
	check->page = palloc(BLCKSZ);
}

/* Runs all steps as the table's owner. Returns the details, allocated in the current context. */
static Datum
run_check(IndexCheck *check, const IndexTarget *target)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw check", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	SavedUser user;
	Datum details;

	target_assume_owner(target, &user);
	begin_check(check);
	check->state->params.kind->check(check);
	UnregisterSnapshot(check->snapshot);
	FreeAccessStrategy(check->reader.strategy);
	target_resume_user(&user);
	MemoryContextSwitchTo(old);
	details = details_jsonb(&check->details);
	MemoryContextDelete(cxt);
	return details;
}

PG_FUNCTION_INFO_V1(hnswc_check);

Datum
hnswc_check(PG_FUNCTION_ARGS)
{
	IndexCheck check = {0};
	IndexTarget target;
	ResultRow row;
	Datum details;

	if (PG_ARGISNULL(0) || PG_ARGISNULL(1))
		ereport(ERROR, (errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
						errmsg("arguments \"index\" and \"heapallindexed\" must not be null")));
	if (!PG_ARGISNULL(2) && PG_GETARG_INT32(2) < 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("number of searches must not be negative: %d", PG_GETARG_INT32(2)),
						errhint("Use NULL to search for every element.")));
	row_begin(&row, fcinfo);
	check.heapallindexed = PG_GETARG_BOOL(1);
	check.searches = PG_ARGISNULL(2) ? PG_INT64_MAX : PG_GETARG_INT32(2);
	target_open(&target, PG_GETARG_OID(0), false);
	check.heap = target.table;
	check.index = target.index;
	if (!target.is_owner && !may_execute_any(fcinfo->flinfo->fn_oid))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_INDEX, RelationGetRelationName(check.index));
	target_require_pages(&target);
	target.is_owner = true; /* the check runs as the table's owner, even if another user calls it */
	details = run_check(&check, &target);
	target_close(&target);
	row_add(&row, Int64GetDatum(check.nrows));
	row_add_if(&row, check.heapallindexed, Int64GetDatum(check.heap_rows));
	row_add(&row, Int64GetDatum(check.unreachable));
	row_add(&row, details);
	return row_finish(&row);
}
