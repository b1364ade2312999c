/*
 * pgvector_indexes.c: chooses between pgvector's indexes and ours, in a database that has both.
 *
 * Their costs cannot be compared, because pgvector's scans have another recall and may end before
 * the LIMIT. So our index replaces ("hides") a pgvector index with the same column, distance
 * operator and predicate. But no query may get slower by that, or begin to use another index of
 * pgvector. A table keeps the paths that it would have without our indexes if ours cannot serve the
 * query, or if only some of its partitions would be searched by ours and others by pgvector's.
 */
#include "postgres.h"

#include "access/relation.h"
#include "am/am.h"
#include "commands/defrem.h"
#include "index/column/definition.h"
#include "index/column/element.h"
#include "library.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "planner/cost.h"
#include "planner/filtered/filtered.h"
#include "planner/planner.h"
#include "planner/standard_paths.h"
#include "query/partition.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

static bool
is_pgvector_method(Oid method)
{
	return method == get_am_oid(this_library->pgvector_methods[KIND_GRAPH], true) ||
		   method == get_am_oid(this_library->pgvector_methods[KIND_LISTS], true);
}

static bool
is_of_pgvector(const IndexOptInfo *index)
{
	return !index->amhasgetbitmap && !handler_owns_index(index) && is_pgvector_method(index->relam);
}

/* Returns the distance operator of an index's first column, if that column is a vector. */
static Oid
first_operator(Oid index)
{
	Oid family;
	Oid type;

	return get_opclass_opfamily_and_input_type(get_index_column_opclass(index, 1), &family, &type)
			   ? get_opfamily_member(family, type, type, HNSWC_DISTANCE_STRATEGY)
			   : InvalidOid;
}

/* Returns true if one of our indexes replaces one of pgvector's. Locks neither. */
static bool
replaces(Oid own, Oid theirs)
{
	return first_operator(own) == first_operator(theirs) &&
		   equal(definition_first_column(own), definition_first_column(theirs)) &&
		   equal(definition_predicate(own), definition_predicate(theirs));
}

void
pgvector_hide_replaced(const RelOptInfo *rel, const IndexOptInfo *own)
{
	ListCell *cell;

	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *index = lfirst_node(IndexOptInfo, cell);

		if (is_of_pgvector(index) && replaces(own->indexoid, index->indexoid))
			index->amcanorderbyop = false;
	}
}

Oid
pgvector_find_replaced(Relation own)
{
	Relation table = relation_open(own->rd_index->indrelid, NoLock);
	List *indexes = RelationGetIndexList(table);
	ListCell *cell;

	relation_close(table, NoLock);
	foreach (cell, indexes)
	{
		Oid index = lfirst_oid(cell);
		HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(index));
		const FormData_pg_class *form = tuple != NULL ? (Form_pg_class) GETSTRUCT(tuple) : NULL;

		if (form == NULL || !is_pgvector_method(form->relam) ||
			!replaces(RelationGetRelid(own), index))
			continue;
		return partition_root(index);
	}
	return InvalidOid;
}

/*
 * Returns copies of a table's IndexOptInfos, without this extension's indexes. In the copies, the
 * pgvector indexes that pgvector_hide_replaced() has disabled support ORDER BY again.
 */
static List *
other_indexes(const RelOptInfo *rel)
{
	List *indexes = NIL;
	ListCell *cell;

	foreach (cell, rel->indexlist)
		if (!handler_owns_index(lfirst(cell)))
		{
			IndexOptInfo *copy = makeNode(IndexOptInfo);

			*copy = *lfirst_node(IndexOptInfo, cell);
			copy->amcanorderbyop |= is_of_pgvector(copy);
			indexes = lappend(indexes, copy);
		}
	return indexes;
}

/* Returns the first path in `paths` that is an ordered scan of a pgvector index, or NULL. */
static Path *
their_search(const List *paths)
{
	ListCell *cell;

	foreach (cell, paths)
		if (IsA(lfirst(cell), IndexPath) && lfirst_node(IndexPath, cell)->indexorderbys != NIL &&
			is_of_pgvector(lfirst_node(IndexPath, cell)->indexinfo))
			return lfirst(cell);
	return NULL;
}

/*
 * Returns the first path in `paths` that is an ordered scan of one of this extension's indexes and
 * is not a last resort. Returns NULL if there is none.
 */
static Path *
our_search(const List *paths)
{
	OpExpr *distance;
	ListCell *cell;

	foreach (cell, paths)
		if (filtered_path_index(lfirst(cell), &distance) != NULL &&
			((Path *) lfirst(cell))->startup_cost < LAST_RESORT_COST)
			return lfirst(cell);
	return NULL;
}

/*
 * Returns true if `find` finds an ordered vector index scan among the paths of a table or of one of
 * its descendants.
 */
static bool
has_search(const PlannerInfo *root, const RelOptInfo *rel, Path *(*find)(const List *) )
{
	ListCell *cell;

	foreach (cell, standard_paths_children(root, rel))
		if (has_search(root, lfirst(cell), find))
			return true;
	return find(rel->pathlist) != NULL;
}

/* Gives a table and its descendants the paths that they would have without our indexes. */
static void
withdraw_searches(PlannerInfo *root, RelOptInfo *rel)
{
	List *children = standard_paths_children(root, rel);
	List *indexes = rel->indexlist;
	ListCell *cell;

	foreach (cell, children)
	{
		withdraw_searches(root, lfirst(cell));
		set_cheapest(lfirst(cell));
	}
	if (children != NIL)
	{
		rel->pathlist = rel->partial_pathlist = NIL;
		add_paths_to_append_rel(root, rel, children);
	}
	else if (our_search(rel->pathlist) != NULL)
	{
		rel->indexlist = other_indexes(rel);
		standard_paths_recreate(root, rel);
		rel->indexlist = indexes;
	}
}

/*
 * If pgvector_hide_replaced() has disabled a pgvector index of the table, returns the ordered
 * pgvector path that the planner would have made without our indexes. Otherwise returns NULL.
 */
static Path *
hidden_search(PlannerInfo *root, const RelOptInfo *rel)
{
	ListCell *cell;

	foreach (cell, rel->indexlist)
		if (!lfirst_node(IndexOptInfo, cell)->amcanorderbyop && is_of_pgvector(lfirst(cell)))
			return their_search(standard_paths_of_indexes(root, rel, other_indexes(rel)));
	return NULL;
}

void
pgvector_choose_paths(PlannerInfo *root, RelOptInfo *rel)
{
	Path *ours = our_search(rel->pathlist);
	Path *theirs;

	if (root->simple_rte_array[rel->relid]->inh)
	{
		if (has_search(root, rel, our_search) && has_search(root, rel, their_search))
			withdraw_searches(root, rel);
		return;
	}
	if (ours != NULL && !(IsA(ours, IndexPath) && path_use_may_end_early((IndexPath *) ours)))
		return;
	theirs = hidden_search(root, rel);
	if (theirs == NULL)
		return;
	/*
	 * If `ours`, the scan of this extension's index, exists at this point, settings such as
	 * hnsw.max_scan_tuples may cut its result short. Give it the costs of pgvector's path, so that
	 * it wins only in queries that pgvector's would win.
	 */
	if (ours != NULL)
	{
		ours->startup_cost = theirs->startup_cost;
		ours->total_cost = theirs->total_cost;
		rel->pathlist = list_delete_ptr(rel->pathlist, ours);
	}
	add_path(rel, ours != NULL ? ours : theirs);
}
