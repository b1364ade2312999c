/*
 * definition.c: the expressions of an index as they are stored; see definition.h.
 */
#include "postgres.h"

#include "catalog/pg_index.h"
#include "index/column/definition.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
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

List *
definition_predicate(Oid index)
{
	return make_ands_implicit(index_tree(index, Anum_pg_index_indpred));
}
