/*
 * inverted_bm25_source.c: finds the indexes from which bm25_query() reads its statistics, and
 * checks the user's privileges.
 *
 * The first table that has a suitable index decides which column or expression is meant. That is
 * the source itself, unless only its partitions have indexes. Each table with rows then needs an
 * index on the same expression. Under row-level security, planner/term_access.h says which of
 * these the user may read.
 *
 * Locks: AccessShareLock on each table and then on its indexes, until the end of the transaction.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xlog.h"
#include "admin/admin.h"
#include "catalog/index.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "index/column/definition.h"
#include "index/version.h"
#include "inverted/inverted_bm25.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "planner/term_access.h"
#include "query/hidden_rows.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

/* The properties that all indexes of a source must share. */
typedef struct Wanted
{
	Oid table;         /* the source, or its table */
	AttrNumber column; /* that the indexes have to use, or InvalidAttrNumber */
	Expr *expression;  /* that they index, with the columns of `table`; NULL until it is known */
	List *policies;    /* the user's conditions for `table` */
} Wanted;

Oid
inverted_bm25_table_of(Oid relation)
{
	char kind = get_rel_relkind(relation);
	Oid table = kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX
					? IndexGetRelation(relation, true)
					: relation;

	if (kind == '\0' || !OidIsValid(table))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_TABLE),
						errmsg("relation with OID %u does not exist", relation)));
	return table;
}

/* A query of the table also returns the rows of its children, so their privileges do not matter. */
bool
inverted_bm25_is_restricted(Oid source)
{
	Oid table = inverted_bm25_table_of(source);

	return !RELATION_OWNERCHECK(table, GetUserId()) && hidden_rows_in_table(table);
}

/* Raises an error unless the user may select a column of a table, and those that `exprs` use. */
static void
require_columns(Oid table, List *exprs)
{
	Oid user = GetUserId();
	bool has_table = pg_class_aclcheck(table, user, ACL_SELECT) == ACLCHECK_OK;
	bool is_allowed = SCHEMA_ACLCHECK(get_rel_namespace(table), user, ACL_USAGE) == ACLCHECK_OK &&
					  (has_table || pg_attribute_aclcheck_all(table, user, ACL_SELECT,
															  ACLMASK_ANY) == ACLCHECK_OK);
	ListCell *cell;

	foreach (cell, has_table ? NIL : pull_var_clause((Node *) exprs, 0))
	{
		AttrNumber column = lfirst_node(Var, cell)->varattno;

		is_allowed &= (column == InvalidAttrNumber
						   ? pg_attribute_aclcheck_all(table, user, ACL_SELECT, ACLMASK_ALL)
						   : pg_attribute_aclcheck(table, column, user, ACL_SELECT)) == ACLCHECK_OK;
	}
	if (!is_allowed)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied for the word statistics of table \"%s\"",
						get_rel_name(table)),
				 errdetail("They require SELECT on the table or on the indexed columns."),
				 errhint("For users of a view, the owner can create a STABLE SECURITY DEFINER "
						 "function that has a fixed search_path and calls bm25_query().  Its users "
						 "can then find out which words all rows have.")));
}

/* Opens a locked table. Raises an error if this server does not have its rows. */
static Relation
open_table(Oid oid)
{
	Relation table = relation_open(oid, NoLock);
	char kind = table->rd_rel->relkind;

	if (kind == RELKIND_FOREIGN_TABLE || target_is_distributed(oid))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("cannot read word statistics of %s table \"%s\"",
							   kind == RELKIND_FOREIGN_TABLE ? "foreign" : "distributed",
							   RelationGetRelationName(table)),
						errhint("Call bm25_query() for a local table with a sample of the rows, "
								"and pass its result to the search as a parameter.")));
	if (kind != RELKIND_RELATION && kind != RELKIND_MATVIEW && kind != RELKIND_PARTITIONED_TABLE)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("\"%s\" is not a table, materialized view or index",
							   RelationGetRelationName(table)),
						errhint("Pass the table that has the inverted index.")));
	if (!RelationIsPermanent(table) && RecoveryInProgress())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot access unlogged table \"%s\" during recovery",
							   RelationGetRelationName(table))));
	return table;
}

static bool
is_bm25_index(Relation index)
{
	return kind_of(index) != NULL && kind_of(index)->stores_terms &&
		   index->rd_opcintype[element_column(index)] == TSVECTOROID;
}

/*
 * Returns the expression of an index with the column numbers of wanted->table. Returns NULL if it
 * does not use wanted->column, or has a column that only a child table has.
 */
static Expr *
indexed_expression(Relation index, const Wanted *wanted)
{
	Oid table = index->rd_index->indrelid;
	Expr *expression = element_expression(index);
	bool has_column = wanted->column == InvalidAttrNumber;
	ListCell *cell;

	foreach (cell, pull_var_clause((Node *) expression, 0))
	{
		Var *column = lfirst_node(Var, cell);

		if (table != wanted->table && column->varattno > 0)
		{
			column->varattno =
				get_attnum(wanted->table, get_attname(table, column->varattno, false));
			if (column->varattno == InvalidAttrNumber)
				return NULL;
		}
		has_column |= column->varattno == wanted->column;
	}
	return has_column ? expression : NULL;
}

/* An index that may be the wanted one. */
typedef struct Choice
{
	Relation index;
	Expr *expression; /* from indexed_expression() */
} Choice;

/* Returns the OIDs of a table's valid indexes by age, from one scan of the catalog. */
static List *
read_valid_indexes(Relation table)
{
	Relation catalog = table_open(IndexRelationId, AccessShareLock);
	List *oids = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_index_indrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationGetRelid(table)));
	InvalidateCatalogSnapshot();
	scan = systable_beginscan(catalog, IndexIndrelidIndexId, true, NULL, 1, &key);
	while ((tuple = systable_getnext(scan)) != NULL)
		if (((Form_pg_index) GETSTRUCT(tuple))->indisvalid)
			oids = lappend_oid(oids, ((Form_pg_index) GETSTRUCT(tuple))->indexrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	list_sort(oids, list_oid_cmp);
	return oids;
}

/*
 * Returns true if an index exists, and its last column is a tsvector. Does not wait for its lock.
 */
static bool
is_on_tsvector(Oid index)
{
	HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	Oid class;

	if (!HeapTupleIsValid(tuple))
		return false;
	class = get_index_column_opclass(index, ((Form_pg_index) GETSTRUCT(tuple))->indnkeyatts);
	ReleaseSysCache(tuple);
	return OidIsValid(class) && get_opclass_input_type(class) == TSVECTOROID;
}

/*
 * Opens those of some indexes that are BM25 indexes, are not partial and use wanted->column. Unless
 * they are `known_valid`, skips the invalid ones. Returns a list of Choices.
 */
static List *
open_choices(const List *oids, bool known_valid, const Wanted *wanted)
{
	List *choices = NIL;
	ListCell *cell;

	foreach (cell, oids)
	{
		Choice *choice = palloc0(sizeof(Choice));

		/* on a standby, the table's lock does not keep an index from being dropped concurrently */
		if (is_on_tsvector(lfirst_oid(cell)))
			choice->index = try_relation_open(lfirst_oid(cell), AccessShareLock);
		if (choice->index == NULL)
			continue;
		if (is_bm25_index(choice->index) && (known_valid || choice->index->rd_index->indisvalid) &&
			heap_attisnull(choice->index->rd_indextuple, Anum_pg_index_indpred, NULL))
			choice->expression = indexed_expression(choice->index, wanted);
		if (choice->expression != NULL)
			choices = lappend(choices, choice);
		else
			index_close(choice->index, NoLock);
	}
	return choices;
}

/*
 * Returns the expression that all choices have, or the bare column if the user has named one and it
 * is among them. Raises an error if there is neither.
 */
static Expr *
choose_expression(Relation table, const List *choices, const Wanted *wanted)
{
	const Choice *first = linitial(choices);
	const Choice *other = NULL;
	ListCell *cell;

	foreach (cell, choices)
	{
		const Choice *choice = lfirst(cell);

		if (wanted->column != InvalidAttrNumber && IsA(choice->expression, Var))
			return choice->expression;
		if (!equal(choice->expression, first->expression))
			other = choice;
	}
	if (other != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_AMBIGUOUS_COLUMN),
				 errmsg("table \"%s\" has inverted indexes on more than one tsvector",
						RelationGetRelationName(table)),
				 errdetail("Indexes \"%s\" and \"%s\" are on different columns or expressions.",
						   RelationGetRelationName(first->index),
						   RelationGetRelationName(other->index)),
				 errhint("Choose a column with the argument column_name, or pass an index instead "
						 "of the table.")));
	return first->expression;
}

/*
 * Returns the indexes of the Choices that have the wanted expression, and closes the others. If
 * that expression is not known yet, chooses it.
 */
static List *
keep_wanted(Relation table, const List *choices, Wanted *wanted)
{
	List *indexes = NIL;
	ListCell *cell;

	if (wanted->expression == NULL && choices != NIL)
		wanted->expression = choose_expression(table, choices, wanted);
	foreach (cell, choices)
	{
		const Choice *choice = lfirst(cell);

		if (equal(choice->expression, wanted->expression))
			indexes = lappend(indexes, choice->index);
		else
			index_close(choice->index, NoLock);
	}
	return indexes;
}

/*
 * Opens the valid indexes of a table that have the wanted expression, and returns them by age.
 *
 * REINDEX CONCURRENTLY makes one index valid and another one invalid at once. The relation cache
 * may have each of them from another time, and so show neither. The catalog is slower, but always
 * shows one. That one may be replaced in turn before it is locked, and then the list has changed.
 */
static List *
open_indexes(Relation table, Wanted *wanted)
{
	List *oids = RelationGetIndexList(table);
	List *indexes = keep_wanted(table, open_choices(oids, false, wanted), wanted);

	for (List *tried = NIL; indexes == NIL && !equal(oids = read_valid_indexes(table), tried);
		 tried = oids)
		indexes = keep_wanted(table, open_choices(oids, true, wanted), wanted);
	return indexes;
}

/* Closes all opened indexes of a list but `kept`, which may be NULL. */
static void
close_others(const List *indexes, Relation kept)
{
	ListCell *cell;

	foreach (cell, indexes)
		if (lfirst(cell) != kept)
			index_close(lfirst(cell), NoLock);
}

/*
 * Adds one of a table's opened indexes to a source, and closes the others. It prefers one whose
 * keys the policies fix, and then the oldest. Sets source->lacks_index if none may be read.
 */
static void
add_best_index(Bm25Source *source, Relation table, const List *indexes, const Wanted *wanted)
{
	Relation parent = table_open(wanted->table, NoLock);
	List *policies = map_partition_varattnos(wanted->policies, 1, table, parent);
	Bm25Index *best = palloc0(sizeof(Bm25Index));
	TermAccess most = TERM_ACCESS_NONE;
	ListCell *cell;

	table_close(parent, NoLock);
	foreach (cell, indexes)
	{
		Bm25Index each = {.index = lfirst(cell)};
		TermAccess access = term_access_of(each.index, indexes, policies, &each.keys);

		if (access > most && version_is_supported(each.index))
		{
			most = access;
			*best = each;
		}
	}
	close_others(indexes, best->index);
	if (best->index != NULL)
		source->indexes = lappend(source->indexes, best);
	else
		source->lacks_index = true;
}

pg_noreturn static void
raise_no_index(Oid table, const Wanted *wanted)
{
	ereport(
		ERROR,
		(errcode(ERRCODE_UNDEFINED_OBJECT),
		 wanted->column != InvalidAttrNumber
			 ? errmsg("table \"%s\" has no inverted index on column \"%s\"", get_rel_name(table),
					  get_attname(wanted->table, wanted->column, false))
			 : errmsg("table \"%s\" has no inverted index on a tsvector", get_rel_name(table)),
		 table != wanted->table
			 ? errdetail("Each partition or child of table \"%s\" needs an index on the same "
						 "column or expression.",
						 get_rel_name(wanted->table))
			 : 0,
		 errhint("Create one with CREATE INDEX ... USING inverted.  Invalid and partial indexes "
				 "do not count.")));
}

/* Adds the index of a table and of each of its descendants, if they have rows of their own. */
static void
add_all_indexes(Bm25Source *source, Wanted *wanted)
{
	ListCell *cell;

	source->has_children = true;
	foreach (cell, has_subclass(wanted->table)
					   ? find_all_inheritors(wanted->table, AccessShareLock, NULL)
					   : list_make1_oid(wanted->table))
	{
		Relation table = open_table(lfirst_oid(cell));
		bool has_rows = table->rd_rel->relkind != RELKIND_PARTITIONED_TABLE;
		List *indexes = NIL;

		CHECK_FOR_INTERRUPTS();
		/* like queries, skip the temporary tables of other sessions */
		if (RELATION_IS_OTHER_TEMP(table))
			has_rows = false;
		else
			indexes = open_indexes(table, wanted);
		if (has_rows && indexes == NIL)
			raise_no_index(lfirst_oid(cell), wanted);
		if (has_rows)
			add_best_index(source, table, indexes, wanted);
		else
			close_others(indexes, NULL);
		table_close(table, NoLock);
	}
	if (wanted->expression == NULL)
		raise_no_index(wanted->table, wanted);
}

/* Adds an index that the user has named, or for a partitioned one those of the partitions. */
static void
add_named_index(Bm25Source *source, Oid named, Wanted *wanted)
{
	Relation table = open_table(wanted->table);
	Relation index;

	if (get_rel_relkind(named) == RELKIND_PARTITIONED_INDEX)
		index = index_open(named, AccessShareLock);
	else
	{
		table_close(table, NoLock);
		index = open_named_index(named, &table);
	}
	if (!is_bm25_index(index))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("\"%s\" is not an inverted index on a tsvector",
							   RelationGetRelationName(index)),
						errhint("Pass the table, or one of its indexes with tsvector_bm25_ops.")));
	wanted->expression = indexed_expression(index, wanted);
	if (wanted->expression == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("index \"%s\" is not on column \"%s\"", RelationGetRelationName(index),
						get_attname(wanted->table, wanted->column, false)),
				 errhint("Leave out the argument column_name.")));
	if (index->rd_rel->relkind == RELKIND_INDEX)
	{
		source->predicate = definition_predicate(named);
		add_best_index(source, table, list_make1(index), wanted);
	}
	else
	{
		index_close(index, NoLock);
		add_all_indexes(source, wanted);
	}
	table_close(table, NoLock);
}

Bm25Source
inverted_bm25_open_source(const Bm25Arguments *arguments)
{
	const char *column = arguments->column;
	Wanted wanted = {.table = inverted_bm25_table_of(arguments->source)};
	Bm25Source source = {.table = wanted.table,
						 .is_restricted = inverted_bm25_is_restricted(arguments->source)};

	/* a user without any privilege must not get a lock, or learn which indexes exist */
	if (source.is_restricted)
		require_columns(wanted.table, NIL);
	LockRelationOid(wanted.table, AccessShareLock);
	/* it may have been dropped or changed before it was locked */
	source.is_restricted = inverted_bm25_is_restricted(arguments->source);
	if (column != NULL && (wanted.column = get_attnum(wanted.table, column)) == InvalidAttrNumber)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_COLUMN),
						errmsg("column \"%s\" of relation \"%s\" does not exist", column,
							   get_rel_name(wanted.table)),
						errhint("Pass the name of the indexed column as column_name.")));
	if (source.is_restricted)
		wanted.policies = inverted_bm25_policies(wanted.table);
	if (arguments->source == wanted.table)
		add_all_indexes(&source, &wanted);
	else
		add_named_index(&source, arguments->source, &wanted);
	source.expression = wanted.expression;
	if (source.is_restricted)
		require_columns(wanted.table, list_make2(source.expression, source.predicate));
	return source;
}
