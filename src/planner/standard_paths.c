/*
 * standard_paths.c: lets PostgreSQL's planner create its own paths for a table once more.
 */
#include "postgres.h"

#include "optimizer/cost.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "planner/standard_paths.h"

List *
standard_paths_of_indexes(PlannerInfo *root, const RelOptInfo *rel, List *indexes)
{
	RelOptInfo *copy = makeNode(RelOptInfo);

	Assert(IS_SIMPLE_REL(rel));
	*copy = *rel;
	copy->indexlist = indexes;
	copy->pathlist = NIL;
	copy->partial_pathlist = NIL;
	copy->consider_parallel = false;
	copy->joininfo = NIL;
	copy->has_eclass_joins = false;
	create_index_paths(root, copy);
	return copy->pathlist;
}

void
standard_paths_recreate(PlannerInfo *root, RelOptInfo *rel)
{
	int workers = compute_parallel_worker(rel, rel->pages, -1, max_parallel_workers_per_gather);

	rel->pathlist = NIL;
	rel->partial_pathlist = NIL;
	rel->ppilist = NIL; /* the cached row estimates of parameterized paths may be outdated */
	add_path(rel, create_seqscan_path(root, rel, rel->lateral_relids, 0));
	if (rel->consider_parallel && rel->lateral_relids == NULL && workers > 0)
		add_partial_path(rel, create_seqscan_path(root, rel, NULL, workers));
	create_index_paths(root, rel);
	create_tidscan_paths(root, rel);
}

List *
standard_paths_children(const PlannerInfo *root, const RelOptInfo *rel)
{
	List *children = NIL;
	ListCell *cell;

	foreach (cell, root->simple_rte_array[rel->relid]->inh ? root->append_rel_list : NIL)
	{
		const AppendRelInfo *append = lfirst_node(AppendRelInfo, cell);
		RelOptInfo *child = root->simple_rel_array[append->child_relid];

		if (append->parent_relid == rel->relid && child != NULL && !IS_DUMMY_REL(child))
			children = lappend(children, child);
	}
	return children;
}

bool
path_is_unique_lookup(const Path *path)
{
	const IndexPath *scan = (const IndexPath *) path;
	Bitmapset *fixed = NULL;
	ListCell *cell;

	if (!IsA(path, IndexPath) || !scan->indexinfo->unique)
		return false;
	foreach (cell, scan->indexclauses)
		if (lfirst_node(IndexClause, cell)->rinfo->mergeopfamilies != NIL)
			fixed = bms_add_member(fixed, lfirst_node(IndexClause, cell)->indexcol);
	return bms_num_members(fixed) == scan->indexinfo->nkeycolumns;
}
