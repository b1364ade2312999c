/*
 * rewrite_index.c: tests whether a distance has a vector index. Without one, a rewrite is useless.
 *
 * The table, or one of its children, needs an index for the query's distance function and vector
 * column, or has to be a foreign table. Index expressions, predicates and key columns are not
 * matched against the query, because the planner has not simplified the query's expressions yet.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "am/am.h"
#include "catalog/pg_inherits.h"
#include "compat.h"
#include "library.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "planner/rewrite/rewrite.h"
#include "query/chain.h"
#include "query/order.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

/*
 * State of a check whether a vector index supports the distance `call`. A foreign table counts as
 * indexed, because its server may have such an index.
 */
typedef struct IndexLookup
{
	const QueryLevel *level;
	Index table; /* range table index in level->query of the table to examine; 0 for any */
	bool only_foreign;
	DistanceCall call;
} IndexLookup;

static bool columns_have_index(const IndexLookup *lookup, const QueryLevel *level, Index table,
							   List *exprs);

/*
 * Returns the column names of `vars`, which belong to `table`. Columns are matched by name because
 * a child table may have other attribute numbers than its parent.
 */
static List *
column_names(Oid table, List *vars)
{
	List *names = NIL;
	ListCell *cell;

	foreach (cell, vars)
	{
		AttrNumber number = lfirst_node(Var, cell)->varattno;

		names = lappend(names, makeString(number > 0 ? get_attname(table, number, false) : ""));
	}
	return names;
}

/*
 * Returns true if `index` is a valid index of this extension for the distance function of
 * lookup->call, and its vector column or expression uses one of the table columns in `names`.
 */
static bool
index_matches(const IndexLookup *lookup, Relation index, List *names)
{
	const char *fault;
	List *vars;
	int column;

	if (!handler_owns_relation(index) || !index->rd_index->indisvalid)
		return false;
	column = element_column(index);
	vars = pull_vars_of_level((Node *) element_expression(index), 0);
	return lookup->call.function.element ==
			   catalog_opclass(index->rd_opfamily[column], index->rd_opcintype[column], &fault) &&
		   list_intersection(names, column_names(index->rd_index->indrelid, vars)) != NIL;
}

/*
 * Returns true if a table is foreign, or has an index for the distance lookup->call on one of the
 * columns in `names`. With `with_children`, any partition or inheritance child counts, too.
 */
static bool
table_has_index(const IndexLookup *lookup, Oid relid, bool with_children, List *names)
{
	bool found =
		this_library->plans_foreign_tables && get_rel_relkind(relid) == RELKIND_FOREIGN_TABLE;
	/* Use try_table_open(): a child table is not locked yet, and may have been dropped. */
	Relation table = found || lookup->only_foreign ? NULL : try_table_open(relid, AccessShareLock);
	ListCell *cell;

	check_stack_depth();
	if (table != NULL)
	{
		foreach (cell, RelationGetIndexList(table))
		{
			Relation index = index_open(lfirst_oid(cell), AccessShareLock);

			found = found || index_matches(lookup, index, names);
			index_close(index, AccessShareLock);
		}
		table_close(table, AccessShareLock);
	}
	if (!found && with_children && get_rel_relkind(relid) != '\0')
		foreach (cell, find_inheritance_children(relid, NoLock))
			found = found || table_has_index(lookup, lfirst_oid(cell), true, names);
	return found;
}

/*
 * Returns true if one of `vars`, which are columns of the FROM entry `rte`, has an index for the
 * distance lookup->call or comes from a foreign table. Follows the columns through subqueries
 * without a LIMIT, and through set operations, down to the tables.
 */
static bool
entry_has_index(const IndexLookup *lookup, const QueryLevel *level, const RangeTblEntry *rte,
				List *vars)
{
	QueryLevel inner;
	List *exprs = NIL;
	ListCell *cell;

	check_stack_depth();
	if (rte->rtekind == RTE_RELATION)
		return table_has_index(lookup, rte->relid, rte->inh, column_names(rte->relid, vars));
	if (!subquery_of(level, rte, &inner) || inner.query->limitCount != NULL)
		return false;
	foreach (cell, inner.query->setOperations != NULL ? inner.query->rtable : NIL)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_SUBQUERY &&
			entry_has_index(lookup, &inner, lfirst(cell), vars))
			return true;
	foreach (cell, vars)
		exprs = list_append_unique_ptr(
			exprs, get_tle_by_resno(inner.query->targetList, lfirst_node(Var, cell)->varattno));
	return order_is_plain(inner.query) && columns_have_index(lookup, &inner, 0, exprs);
}

/*
 * Returns true if a column used in `exprs` has an index for the distance lookup->call or comes from
 * a foreign table. Only columns of range table entry `table` count; 0 means any entry.
 */
static bool
columns_have_index(const IndexLookup *lookup, const QueryLevel *level, Index table, List *exprs)
{
	List *vars = pull_vars_of_level((Node *) exprs, 0);

	for (int i = 1; i <= list_length(level->query->rtable); i++)
	{
		List *own = NIL;
		ListCell *cell;

		foreach (cell, vars)
			if (lfirst_node(Var, cell)->varno == i && (table == 0 || table == i))
				own = lappend(own, lfirst(cell));
		if (own != NIL && entry_has_index(lookup, level, rt_fetch(i, level->query->rtable), own))
			return true;
	}
	return false;
}

static bool
find_indexed_distance(Node *expr, void *arg)
{
	IndexLookup *lookup = arg;

	if (!distance_call(expr, &lookup->call))
		return expression_tree_walker(expr, find_indexed_distance, arg);
	return columns_have_index(lookup, lookup->level, lookup->table, list_make1(expr));
}

bool
rewrite_has_index(const QueryLevel *level, Index table, Node *expr)
{
	return find_indexed_distance(expr, &(IndexLookup){level, table});
}

static bool
find_search(Node *node, void *arg)
{
	const IndexLookup *outer = arg;
	QueryLevel level = {(Query *) node, outer->level};
	IndexLookup lookup = {&level, .only_foreign = outer->only_foreign};

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, find_search, arg);
	return find_indexed_distance((Node *) level.query->targetList, &lookup) ||
		   query_tree_walker(level.query, find_search, &lookup, 0);
}

bool
rewrite_has_search(Query *query, bool only_foreign)
{
	return find_search((Node *) query, &(IndexLookup){.only_foreign = only_foreign});
}
