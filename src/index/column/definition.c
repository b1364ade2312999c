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

List *
definition_predicate(Oid index)
{
	return make_ands_implicit(index_tree(index, Anum_pg_index_indpred));
}
