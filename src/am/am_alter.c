/*
 * am_alter.c: makes ALTER INDEX and ALTER TABLE reject changes after which an index could not be
 * rebuilt.
 *
 * Otherwise REINDEX, TRUNCATE, VACUUM FULL and the restore of a dump would fail later. Whether
 * options are valid depends on the indexed column, but PostgreSQL does not tell amoptions which
 * index they are for. So they are checked in the object access hook, after ALTER INDEX has written
 * them to pg_class. Its call of amoptions has loaded this library by then.
 *
 * If a column's new type has the same operator class, ALTER TABLE creates the index again with its
 * old file, and does not call ambuild. The same hook makes the checks of a build then.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "am/am.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "commands/defrem.h"
#include "storage/bufmgr.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

static object_access_hook_type previous_hook = NULL;
static OptionsCheck check_options;
static BuildCheck check_build;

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
check_altered(Oid object)
{
	Datum before;
	Datum after;
	Relation index;

	if (get_rel_relkind(object) != RELKIND_INDEX)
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

/* An error context callback. The hint of a build would be wrong for a change of the column. */
static void
explain_kept_index(void *index)
{
	errcontext("checking index \"%s\" for the new type", RelationGetRelationName((Relation) index));
	if (geterrcode() != ERRCODE_WARNING)
		errhint("Drop index \"%s\" first, because it could not be rebuilt or restored.",
				RelationGetRelationName((Relation) index));
}

static void
check_created(Oid object)
{
	/* the creator has the relation open, but its catalog rows are not visible yet */
	Relation relation = RelationIdGetRelation(object);
	char kind;

	if (relation == NULL)
		return;
	kind = relation->rd_rel->relkind;
	/* a partitioned index is never built, but its future partitions are */
	if ((kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX) &&
		kind_by_name(get_am_name(relation->rd_rel->relam)) != NULL &&
		(kind == RELKIND_PARTITIONED_INDEX || RelationGetNumberOfBlocks(relation) > 0))
	{
		ErrorContextCallback context = {error_context_stack, explain_kept_index, relation};

		/* as index_create() does next */
		CommandCounterIncrement();
		error_context_stack = &context;
		if (kind_of(relation) != NULL)
			check_build(relation, &(IndexParams){0});
		error_context_stack = context.previous;
	}
	RelationClose(relation);
}

static void
check_object(ObjectAccessType access, Oid class, Oid object, int column, void *arg)
{
	if (previous_hook != NULL)
		previous_hook(access, class, object, column, arg);
	if (class != RelationRelationId || column != 0)
		return;
	if (access == OAT_POST_ALTER)
		check_altered(object);
	else if (access == OAT_POST_CREATE && ((ObjectAccessPostCreate *) arg)->is_internal)
		check_created(object);
}

void
alter_init(OptionsCheck options_check, BuildCheck build_check)
{
	check_options = options_check;
	check_build = build_check;
	previous_hook = object_access_hook;
	object_access_hook = check_object;
}
