/*
 * target.c: opens the index that a function is called for, checks the user's privileges, and writes
 * the SQL of searches that use the index.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/table.h"
#include "am/am.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "index/column/element.h"
#include "index/column/catalog.h"
#include "compat.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "parser/parse_coerce.h"
#include "admin/admin.h"
#include "query/hidden_rows.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

bool
target_may_read_pages(Oid index)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(index));
	Oid user = GetUserId();
	Oid owner;

	if (!HeapTupleIsValid(tuple))
		return false;
	owner = ((Form_pg_class) GETSTRUCT(tuple))->relowner;
	ReleaseSysCache(tuple);
	return has_privs_of_role(user, owner) || has_privs_of_role(user, ROLE_PG_READ_ALL_STATS) ||
		   has_privs_of_role(user, ROLE_PG_STAT_SCAN_TABLES) || !hidden_rows_possible(index);
}

void
target_require_pages(const IndexTarget *target)
{
	if (!target_may_read_pages(RelationGetRelid(target->index)))
		ereport(
			ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("permission denied for index \"%s\"", RelationGetRelationName(target->index)),
			 errdetail(
				 "You must have the SELECT privilege on the table and not be subject to row-level "
				 "security, or have the privileges of the \"pg_stat_scan_tables\" role.")));
}

/* Citus's catalog has the table's OID in its first column. */
bool
target_is_distributed(Oid table)
{
	Oid catalog = get_relname_relid("pg_dist_partition", PG_CATALOG_NAMESPACE);
	Relation relation;
	ScanKeyData key;
	SysScanDesc scan;
	bool found;

	if (!OidIsValid(catalog))
		return false;
	relation = table_open(catalog, AccessShareLock);
	ScanKeyInit(&key, 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(table));
	scan = systable_beginscan(relation, InvalidOid, false, NULL, 1, &key);
	found = HeapTupleIsValid(systable_getnext(scan));
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return found;
}

/*
 * Reports that a table has rows in shards or child tables, which have indexes of their own. The
 * chunks of a hypertable are child tables. `elevel` is used if the table has no rows itself.
 */
static void
report_other_rows(const IndexTarget *target, int elevel)
{
	Oid table = RelationGetRelid(target->table);
	const char *index_name = RelationGetRelationName(target->index);
	const char *name = RelationGetRelationName(target->table);

	if (target_is_distributed(table))
		ereport(
			elevel,
			(errcode(ERRCODE_WRONG_OBJECT_TYPE),
			 errmsg("index \"%s\" does not cover the shards of table \"%s\"", index_name, name),
			 errhint(
				 "Use run_command_on_shards() to call the function on the index of each shard.")));
	else if (find_inheritance_children(table, NoLock) != NIL)
		ereport(RelationGetNumberOfBlocks(target->table) == 0 ? elevel : WARNING,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("index \"%s\" does not cover the child tables or chunks of table \"%s\"",
						index_name, name),
				 errhint("Call the function on the corresponding index of each child table.  To "
						 "list their indexes, run SELECT indexrelid::regclass FROM pg_index JOIN "
						 "pg_inherits ON inhrelid = indrelid WHERE inhparent = %s::regclass.",
						 quote_literal_cstr(quote_qualified_identifier(
							 get_namespace_name(RelationGetNamespace(target->table)), name)))));
}

void
target_open(IndexTarget *target, Oid index, bool for_pages)
{
	target->index = open_named_index(index, &target->table);
	target->is_owner = RELATION_OWNERCHECK(RelationGetRelid(target->table), GetUserId());
	if (for_pages)
		target_require_pages(target);
	/* the size of an empty index is true, but a check of it would prove nothing */
	report_other_rows(target, for_pages ? WARNING : ERROR);
	target->type = element_type(target->index, 0);
}

void
target_close(IndexTarget *target)
{
	relation_close(target->index, NoLock);
	table_close(target->table, NoLock);
}

bool
target_has_beam_width(Relation index)
{
	const IndexKind *kind = kind_of(index);

	return kind->beam_width_in_use != NULL && !(kind->has_key_ranges && element_column(index) > 0);
}

int
target_beam_width(Relation index)
{
	return settings_of(index).beam_width > 0 ? kind_of(index)->beam_width_in_use(index) : 0;
}

/* Returns the predicate of a partial index as SQL; NULL for others. */
static char *
predicate_text(Relation index)
{
	bool isnull;
	Datum predicate =
		SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indpred, &isnull);

	if (isnull)
		return NULL;
	return TextDatumGetCString(
		DirectFunctionCall2(pg_get_expr, predicate, ObjectIdGetDatum(index->rd_index->indrelid)));
}

/* Returns a column of the index, counted from 0, as SQL. */
static char *
column_text(Relation index, int column)
{
	return TextDatumGetCString(DirectFunctionCall3(pg_get_indexdef_ext,
												   ObjectIdGetDatum(RelationGetRelid(index)),
												   Int32GetDatum(column + 1), BoolGetDatum(false)));
}

/*
 * Returns `column operator $n` as SQL, with an operator of the column's class. The operands are
 * cast to the operator's types, so that no other operator of the same name is a better match.
 */
static char *
operation_text(Relation index, int column, const char *text, Oid opno, Oid parameter_type)
{
	StringInfoData buffer;

	initStringInfo(&buffer);
	generate_operator_clause(&buffer, psprintf("(%s)", text),
							 TupleDescAttr(RelationGetDescr(index), column)->atttypid, opno,
							 psprintf("$%d", column + 1), parameter_type);
	return buffer.data;
}

static void
describe_key(Relation index, int column, TargetKey *key)
{
	Oid collation = index->rd_indcollation[column];
	Oid type = index->rd_opcintype[column];
	Oid equality =
		get_opfamily_member(index->rd_opfamily[column], type, type, HNSWC_EQUAL_STRATEGY);

	key->column = column_text(index, column);
	key->type = TupleDescAttr(RelationGetDescr(index), column)->atttypid;
	if (OidIsValid(collation))
		key->column = psprintf("(%s) COLLATE %s", key->column, generate_collation_name(collation));
	key->is_range = kind_of(index)->has_key_ranges &&
					(TypeCategory(type) == TYPCATEGORY_DATETIME || type == FLOAT4OID ||
					 type == FLOAT8OID || type == NUMERICOID);
	key->equality = key->is_range ? psprintf("(%s) IS NOT NULL", key->column)
								  : operation_text(index, column, key->column, equality, key->type);
}

void
target_describe(const IndexTarget *target, TargetSql *sql)
{
	Relation index = target->index;
	int column = element_column(index);
	Oid distance = catalog_distance(index->rd_opfamily[column], index->rd_opcintype[column]);
	char *predicate = predicate_text(index);
	StringInfoData buffer;

	sql->query_type = catalog_query_type(index);
	sql->distance = get_opcode(distance);
	sql->element = column_text(index, column);
	sql->order = operation_text(index, column, sql->element, distance, sql->query_type);
	sql->nkeys = column;
	sql->keys = palloc(Max(column, 1) * sizeof(TargetKey));
	initStringInfo(&buffer);
	for (int i = 0; i < column; i++)
	{
		describe_key(index, i, &sql->keys[i]);
		appendStringInfo(&buffer, "%s, ", sql->keys[i].column);
	}
	appendStringInfoString(&buffer, sql->element);
	sql->columns = buffer.data;
	initStringInfo(&buffer);
	appendStringInfo(
		&buffer, "FROM ONLY %s WHERE (%s) IS NOT NULL",
		quote_qualified_identifier(get_namespace_name(RelationGetNamespace(target->table)),
								   RelationGetRelationName(target->table)),
		sql->element);
	if (predicate != NULL)
		appendStringInfo(&buffer, " AND (%s)", predicate);
	sql->from = buffer.data;
}

void
target_assume_owner(const IndexTarget *target, SavedUser *saved)
{
	Oid user = target->is_owner ? target->table->rd_rel->relowner : GetUserId();

	GetUserIdAndSecContext(&saved->user, &saved->context);
	saved->nest_level = NewGUCNestLevel();
	if (target->is_owner)
		(void) set_config_option("search_path", "pg_catalog, pg_temp", PGC_USERSET, PGC_S_SESSION,
								 GUC_ACTION_SAVE, true, 0, false);
	SetUserIdAndSecContext(user, saved->context | SECURITY_RESTRICTED_OPERATION);
}

void
target_resume_user(const SavedUser *saved)
{
	AtEOXact_GUC(false, saved->nest_level);
	SetUserIdAndSecContext(saved->user, saved->context);
}
