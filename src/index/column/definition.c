/*
 * definition.c: the expressions of an index as they are stored; see definition.h.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_class.h"
#include "catalog/pg_index.h"
#include "index/column/definition.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

/* Returns the tree in a column of pg_index, or NULL. */
static void *
index_tree(Oid index, AttrNumber column)
{
	HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	Datum stored;
	bool isnull;
	void *tree;

	if (!HeapTupleIsValid(tuple))
		return NULL;
	stored = SysCacheGetAttr(INDEXRELID, tuple, column, &isnull);
	tree = isnull ? NULL : stringToNode(TextDatumGetCString(stored));
	ReleaseSysCache(tuple);
	return tree;
}

List *
definition_expressions(Oid index)
{
	return index_tree(index, Anum_pg_index_indexprs);
}

Node *
definition_first_column(Oid index)
{
	HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(index));
	AttrNumber column = tuple != NULL ? ((Form_pg_index) GETSTRUCT(tuple))->indkey.values[0] : 0;
	List *expressions = definition_expressions(index);

	if (column != 0)
		return (Node *) makeVar(1, column, InvalidOid, -1, InvalidOid, 0);
	return expressions != NIL ? linitial(expressions) : NULL;
}

bool
definition_serves(Oid index, Oid opno, Oid collation)
{
	HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(index));
	HeapTuple class = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(index));
	const oidvector *collations;
	bool isnull;

	if (tuple == NULL || class == NULL ||
		((Form_pg_class) GETSTRUCT(class))->relam >= FirstNormalObjectId)
		return false;
	collations = (const oidvector *) DatumGetPointer(
		SysCacheGetAttr(INDEXRELID, tuple, Anum_pg_index_indcollation, &isnull));
	return (!OidIsValid(collations->values[0]) || collations->values[0] == collation) &&
		   op_in_opfamily(opno, get_opclass_family(get_index_column_opclass(index, 1)));
}

List *
definition_predicate(Oid index)
{
	return make_ands_implicit(index_tree(index, Anum_pg_index_indpred));
}
