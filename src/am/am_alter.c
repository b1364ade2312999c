/*
 * am_alter.c: makes ALTER INDEX reject options with which the index could not be rebuilt.
 *
 * Otherwise REINDEX, TRUNCATE, VACUUM FULL and the restore of a dump would fail later. Whether
 * options are valid depends on the indexed column, but PostgreSQL does not tell amoptions which
 * index they are for. So they are checked in the object access hook, after ALTER INDEX has written
 * them to pg_class. Its call of amoptions has loaded this library by then.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "am/am.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

static object_access_hook_type previous_hook = NULL;
static OptionsCheck check_options;

/*
 * Returns a copy of a relation's reloptions, or 0 if it has none. With SnapshotSelf, these are the
 * options that the current command has written, and with NULL the earlier ones.
 */
static Datum
read_reloptions(Oid relation, Snapshot snapshot)
{
	Relation catalog = table_open(RelationRelationId, AccessShareLock);
	Datum options = 0;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_class_oid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(relation));
	scan = systable_beginscan(catalog, ClassOidIndexId, true, snapshot, 1, &key);
	tuple = systable_getnext(scan);
	if (HeapTupleIsValid(tuple))
	{
		Datum values[Natts_pg_class];
		bool is_null[Natts_pg_class];

		/* heap_getattr() needs a function that older minor releases of the server lack */
		heap_deform_tuple(tuple, RelationGetDescr(catalog), values, is_null);
		if (!is_null[Anum_pg_class_reloptions - 1])
			options = PointerGetDatum(PG_DETOAST_DATUM_COPY(values[Anum_pg_class_reloptions - 1]));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return options;
}

static void
check_altered(ObjectAccessType access, Oid class, Oid object, int column, void *arg)
{
	Datum before;
	Datum after;
	Relation index;

	if (previous_hook != NULL)
		previous_hook(access, class, object, column, arg);
	if (access != OAT_POST_ALTER || class != RelationRelationId || column != 0 ||
		get_rel_relkind(object) != RELKIND_INDEX)
		return;
	before = read_reloptions(object, NULL);
	after = read_reloptions(object, SnapshotSelf);
	/* the defaults suit any index */
	if (after == 0 || (before != 0 && datumIsEqual(before, after, false, -1)))
		return;
	/* ALTER INDEX has locked it */
	index = index_open(object, NoLock);
	if (kind_of(index) != NULL)
		check_options(index, (const IndexOptions *) kind_of(index)->options(after, false));
	index_close(index, NoLock);
}

void
alter_init(OptionsCheck check)
{
	check_options = check;
	previous_hook = object_access_hook;
	object_access_hook = check_altered;
}
