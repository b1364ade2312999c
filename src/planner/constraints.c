/*
 * constraints.c: compares the age of constraints with the statement's snapshot; see constraints.h.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_constraint.h"
#include "parser/parsetree.h"
#include "planner/constraints.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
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

static bool
has_old_check(PlannerInfo *root, Oid table, const char *name)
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

static bool
has_old_column(PlannerInfo *root, Oid table, const char *name)
{
	HeapTuple row = SearchSysCacheAttName(table, name);
	bool yes;

	if (!HeapTupleIsValid(row))
		return false;
	yes = is_old(root, row);
	ReleaseSysCache(row);
	return yes;
}

/* Applies a test to a table and its children in the plan, which may have been attached later. */
static bool
all_are_old(PlannerInfo *root, Index table, const char *name,
			bool (*test)(PlannerInfo *, Oid, const char *))
{
	const RangeTblEntry *rte = planner_rt_fetch(table, root);
	ListCell *cell;

	foreach (cell, rte->inh ? root->append_rel_list : NIL)
		if (lfirst_node(AppendRelInfo, cell)->parent_relid == table &&
			!all_are_old(root, lfirst_node(AppendRelInfo, cell)->child_relid, name, test))
			return false;
	return test(root, rte->relid, name);
}

bool
constraint_is_old(PlannerInfo *root, Index table, const char *name)
{
	return all_are_old(root, table, name, has_old_check);
}

bool
constraint_column_is_old(PlannerInfo *root, Index table, AttrNumber column)
{
	return all_are_old(root, table,
					   get_attname(planner_rt_fetch(table, root)->relid, column, false),
					   has_old_column);
}
