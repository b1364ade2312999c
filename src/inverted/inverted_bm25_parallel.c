/*
 * inverted_bm25_parallel.c: finds the statements whose bm25_query() must not run in parallel mode.
 *
 * The function evaluates its caller's policies. PostgreSQL does not see them if the statement reads
 * the table through a view of its owner, or does not read it at all.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "inverted/inverted.h"
#include "inverted/inverted_bm25.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"

static bool
is_bm25_function(Oid function)
{
	FmgrInfo info;

	fmgr_info(function, &info);
	return info.fn_addr == inverted_bm25_query || info.fn_addr == inverted_bm25_prefix_query;
}

/* Tree walker that appends the existing relations that calls name by a constant to a List. */
static bool
find_sources(Node *node, void *sources)
{
	ListCell *cell;

	if (node != NULL && IsA(node, Query))
		return query_tree_walker((Query *) node, find_sources, sources, 0);
	foreach (cell, node != NULL && IsA(node, FuncExpr) ? ((FuncExpr *) node)->args : NIL)
	{
		const Const *source = IsA(lfirst(cell), NamedArgExpr)
								  ? (void *) ((NamedArgExpr *) lfirst(cell))->arg
								  : lfirst(cell);

		if (IsA(source, Const) && source->consttype == REGCLASSOID && !source->constisnull &&
			get_rel_relkind(DatumGetObjectId(source->constvalue)) != '\0' &&
			is_bm25_function(((FuncExpr *) node)->funcid))
			*(List **) sources =
				list_append_unique_oid(*(List **) sources, DatumGetObjectId(source->constvalue));
	}
	return expression_tree_walker(node, find_sources, sources);
}

bool
inverted_bm25_allows_parallel(Query *query, List **tables)
{
	List *sources = NIL;
	bool allows = true;
	ListCell *cell;

	(void) find_sources((Node *) query, &sources);
	foreach (cell, sources)
	{
		Oid table = inverted_bm25_table_of(lfirst_oid(cell));

		*tables = lappend_oid(*tables, table);
		if (inverted_bm25_is_restricted(table) && inverted_bm25_has_unsafe_policies(table))
			allows = false;
	}
	return allows;
}
