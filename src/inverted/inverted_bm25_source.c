/*
 * inverted_bm25_source.c: finds the indexes from which bm25_query() reads its statistics, and
 * checks the user's privileges.
 *
 * The first table that has a suitable index decides which column or expression is meant. That is
 * the source itself, unless only its partitions have indexes. Each table with rows then needs an
 * index on the same expression.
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
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "inverted/inverted_bm25.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "query/hidden_rows.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

/* The properties that all indexes of a source must share. */
typedef struct Wanted
{
	Oid table;         /* the source, or its table */
	AttrNumber column; /* that the indexes have to use, or InvalidAttrNumber */
	Expr *expression;  /* that they index, with the columns of `table`; NULL until it is known */
} Wanted;

/* Returns the table of an index, or the relation itself. Raises an error if it does not exist. */
static Oid
table_of(Oid relation)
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
void
inverted_bm25_require_access(Oid source)
{
	Oid table = table_of(source);

	if (!RELATION_OWNERCHECK(table, GetUserId()) && hidden_rows_in_table(table))
		ereport(
			ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("permission denied for the word statistics of table \"%s\"",
					get_rel_name(table)),
			 errdetail("They reveal the words of all rows, so they require ownership of the "
					   "table, or SELECT on it without row-level security."),
			 errhint("The owner can grant access with a STABLE SECURITY DEFINER function that "
					 "has a fixed search_path and calls bm25_query().  Call that function as "
					 "(SELECT ...).  Its users can then find out which words hidden rows have.")));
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
	return index->rd_opcintype[0] == TSVECTOROID && kind_of(index) != NULL &&
		   kind_of(index)->stores_terms;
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

/* Opens the valid BM25 indexes of a table that are not partial and use wanted->column, by age. */
static List *
open_choices(Relation table, const Wanted *wanted)
{
	List *choices = NIL;
	ListCell *cell;

	/* the list is sorted by OID */
	foreach (cell, RelationGetIndexList(table))
	{
		Oid class = get_index_column_opclass(lfirst_oid(cell), 1);
		Choice *choice = palloc0(sizeof(Choice));

		/*
		 * Do not wait for the locks of unrelated indexes. On a standby, the table's lock does not
		 * keep an index from being dropped concurrently.
		 */
		if (OidIsValid(class) && get_opclass_input_type(class) == TSVECTOROID)
			choice->index = try_relation_open(lfirst_oid(cell), AccessShareLock);
		if (choice->index == NULL)
			continue;
		if (is_bm25_index(choice->index) && choice->index->rd_index->indisvalid &&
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
 * Opens the oldest index of a table that has the wanted expression, or returns NULL. If that
 * expression is not known yet, chooses it among those of the table's indexes.
 */
static Relation
open_index(Relation table, Wanted *wanted)
{
	List *choices = open_choices(table, wanted);
	Relation chosen = NULL;
	ListCell *cell;

	if (wanted->expression == NULL && choices != NIL)
		wanted->expression = choose_expression(table, choices, wanted);
	foreach (cell, choices)
	{
		const Choice *choice = lfirst(cell);

		if (chosen == NULL && equal(choice->expression, wanted->expression))
			chosen = choice->index;
		else
			index_close(choice->index, NoLock);
	}
	return chosen;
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

/* Opens the index of a table and of each of its descendants, if they have rows of their own. */
static List *
open_all_indexes(Wanted *wanted)
{
	List *indexes = NIL;
	ListCell *cell;

	foreach (cell, has_subclass(wanted->table)
					   ? find_all_inheritors(wanted->table, AccessShareLock, NULL)
					   : list_make1_oid(wanted->table))
	{
		Relation table = open_table(lfirst_oid(cell));
		bool has_rows = table->rd_rel->relkind != RELKIND_PARTITIONED_TABLE;
		Relation index = NULL;

		CHECK_FOR_INTERRUPTS();
		/* like queries, skip the temporary tables of other sessions */
		if (RELATION_IS_OTHER_TEMP(table))
			has_rows = false;
		else
			index = open_index(table, wanted);
		if (has_rows && index == NULL)
			raise_no_index(lfirst_oid(cell), wanted);
		if (has_rows)
			indexes = lappend(indexes, index);
		else if (index != NULL)
			index_close(index, NoLock);
		table_close(table, NoLock);
	}
	if (wanted->expression == NULL)
		raise_no_index(wanted->table, wanted);
	return indexes;
}

/*
 * Opens an index that the user has named. For a partitioned index, opens those of the partitions
 * instead.
 */
static List *
open_named_source(Oid source, Wanted *wanted)
{
	Relation table = open_table(wanted->table);
	Relation index;

	table_close(table, NoLock);
	if (get_rel_relkind(source) == RELKIND_PARTITIONED_INDEX)
		index = index_open(source, AccessShareLock);
	else
	{
		index = open_named_index(source, &table);
		table_close(table, NoLock);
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
		return list_make1(index);
	index_close(index, NoLock);
	return open_all_indexes(wanted);
}

List *
inverted_bm25_open_indexes(Oid source, const char *column)
{
	Wanted wanted = {.table = table_of(source)};

	LockRelationOid(wanted.table, AccessShareLock);
	/* it may have been dropped before it was locked */
	(void) table_of(source);
	if (column != NULL && (wanted.column = get_attnum(wanted.table, column)) == InvalidAttrNumber)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_COLUMN),
						errmsg("column \"%s\" of relation \"%s\" does not exist", column,
							   get_rel_name(wanted.table)),
						errhint("Pass the name of the indexed column as column_name.")));
	return source == wanted.table ? open_all_indexes(&wanted) : open_named_source(source, &wanted);
}
