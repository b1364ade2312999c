/*
 * constraints.c: compares the age of constraints with the statement's snapshot; see constraints.h.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_constraint.h"
#include "planner/constraints.h"
#include "utils/fmgroids.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

/* Returns true if the snapshot sees the rows that a current row of the catalog has validated. */
static bool
is_old(PlannerInfo *root, HeapTuple row)
{
	TransactionId writer = HeapTupleHeaderGetXmin(row->t_data);
	/* the transaction's own ALTER TABLE has also validated with a newer snapshot */
	bool is_new = TransactionIdIsCurrentTransactionId(writer)
					  ? IsolationUsesXactSnapshot()
					  : ActiveSnapshotSet() && XidInMVCCSnapshot(writer, GetActiveSnapshot());

	root->glob->transientPlan |= is_new;
	return !is_new;
}

bool
constraint_is_old(PlannerInfo *root, Oid table, const char *name)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	ScanKeyData keys[3];
	SysScanDesc scan;
	HeapTuple row;
	bool yes;

	ScanKeyInit(&keys[0], Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(table));
	ScanKeyInit(&keys[1], Anum_pg_constraint_contypid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(InvalidOid));
	ScanKeyInit(&keys[2], Anum_pg_constraint_conname, BTEqualStrategyNumber, F_NAMEEQ,
				CStringGetDatum(name));
	scan = systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL, lengthof(keys),
							  keys);
	row = systable_getnext(scan);
	yes = HeapTupleIsValid(row) && is_old(root, row);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return yes;
}

bool
constraint_column_is_old(PlannerInfo *root, Oid table, AttrNumber column)
{
	HeapTuple row = SearchSysCacheAttNum(table, column);
	bool yes;

	if (!HeapTupleIsValid(row))
		return false;
	yes = is_old(root, row);
	ReleaseSysCache(row);
	return yes;
}
