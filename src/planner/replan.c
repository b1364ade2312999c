/*
 * replan.c: plans the tables and joins of a query level once more; see replan.h.
 *
 * The planner finds tables by their range table indexes, so their RelOptInfos are changed in place,
 * and are restored afterwards. New join relations go into a copy of the PlannerInfo, so the
 * original joins stay as they are.
 */
#include "postgres.h"

#include "optimizer/appendinfo.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/tlist.h"
#include "planner/replan.h"
#include "planner/standard_paths.h"

Replan
replan_begin(const PlannerInfo *root)
{
	Replan replan = {makeNode(PlannerInfo)};

	*replan.root = *root;
	replan.root->join_rel_list = NIL;
	replan.root->join_rel_hash = NULL;
	return replan;
}

void
replan_save(Replan *replan, const RelOptInfo *rel)
{
	RelOptInfo *saved = makeNode(RelOptInfo);

	*saved = *rel;
	/* prepend: if a table is saved twice, replan_end() has to restore the oldest state last */
	replan->saved = lcons(saved, replan->saved);
}

bool
replan_table(Replan *replan, RelOptInfo *rel, PathTarget *target, PathMaker make)
{
	PlannerInfo *root = replan->root;
	List *children = standard_paths_children(root, rel);
	ListCell *cell;

	replan_save(replan, rel);
	rel->reltarget = target;
	rel->pathlist = rel->partial_pathlist = rel->ppilist = NIL;
	rel->consider_startup = root->tuple_fraction > 0;
	rel->consider_parallel = false;
	foreach (cell, children)
	{
		RelOptInfo *child = lfirst(cell);
		PathTarget *own = copy_pathtarget(target);

		own->exprs = (List *) adjust_appendrel_attrs(root, (Node *) own->exprs, 1,
													 &root->append_rel_array[child->relid]);
		if (!replan_table(replan, child, own, make))
			return false;
	}
	if (children != NIL)
		add_paths_to_append_rel(root, rel, children);
	else if (!make(replan, rel))
		return false;
	set_cheapest(rel);
	return true;
}

bool
replan_can_join(const PlannerInfo *root)
{
	int ntables = bms_num_members(root->all_baserels);

	return list_length(root->initial_rels) == ntables && ntables < geqo_threshold;
}

RelOptInfo *
replan_joins(Replan *replan)
{
	List *tables = replan->root->initial_rels;
	ListCell *cell;

	foreach (cell, tables)
	{
		replan_save(replan, lfirst(cell));
		lfirst_node(RelOptInfo, cell)->consider_parallel = false;
		/*
		 * Avoid partitionwise joins. In a parameterized join of partitions, PostgreSQL 15 makes the
		 * wrong condition key = key from a sort key that has columns of several tables.
		 */
		lfirst_node(RelOptInfo, cell)->consider_partitionwise_join = false;
	}
	return standard_join_search(replan->root, list_length(tables), tables);
}

void
replan_end(Replan *replan)
{
	ListCell *cell;

	foreach (cell, replan->saved)
		*replan->root->simple_rel_array[lfirst_node(RelOptInfo, cell)->relid] =
			*lfirst_node(RelOptInfo, cell);
}
