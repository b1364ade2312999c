/*
 * score_repeatable.c: the query levels that may have two plans, which can both run.
 *
 * Both plans have to see the same rows, and a second run must have no effect. This file lists the
 * inputs that are known to be repeatable. A query level with other inputs gets no score node.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "planner/filtered/filtered.h"
#include "planner/score/score_node.h"
#include "query/expression.h"

static bool level_is_repeatable(const PlannerInfo *root, bool is_subplan);

/* Returns true if a table's rows come from PostgreSQL's own scans, or from a filtered scan. */
static bool
has_known_scans(const RelOptInfo *rel)
{
	ListCell *cell;

	foreach (cell, rel->pathlist)
	{
		const Path *path = lfirst(cell);

		if (IsA(path, ProjectionPath))
			path = ((const ProjectionPath *) path)->subpath;
		if (IsA(path, CustomPath) && ((const CustomPath *) path)->methods != &filtered_path_methods)
			return false;
	}
	return rel->fdwroutine == NULL;
}

/* Returns true if an entry of FROM can be read twice. Its children are entries of their own. */
static bool
table_is_repeatable(const RelOptInfo *rel, const RangeTblEntry *rte, bool is_subplan)
{
	switch (rte->rtekind)
	{
		case RTE_RELATION:
			return rte->tablesample == NULL && (rte->inh || has_known_scans(rel));
		case RTE_SUBQUERY:
			/* PostgreSQL can make only one plan for it, unless it has merged a UNION ALL */
			return rel->subroot == NULL || (is_subplan && level_is_repeatable(rel->subroot, true));
		case RTE_CTE:
			/* the rows are stored; but all scans of a work table share one read position */
			return !rte->self_reference;
		case RTE_FUNCTION:
			return expr_is_built_in((Node *) rte->functions);
		case RTE_VALUES:
		case RTE_RESULT:
			return true;
		default:
			return false;
	}
}

/* contain_volatile_functions() does not look into subqueries that have been planned. */
static bool
find_unrepeatable_subplan(Node *node, void *glob)
{
	if (node == NULL)
		return false;
	if (IsA(node, SubPlan) &&
		!level_is_repeatable(
			list_nth(((PlannerGlobal *) glob)->subroots, ((SubPlan *) node)->plan_id - 1), true))
		return true;
	return expression_tree_walker(node, find_unrepeatable_subplan, glob);
}

/*
 * `is_subplan` tells that the level is inside an expression. Then it has a single plan, which both
 * plans call, and its initplans may run for each call. Those of the score node's level run once.
 */
static bool
level_is_repeatable(const PlannerInfo *root, bool is_subplan)
{
	List *others = list_make2(root->append_rel_list, is_subplan ? root->init_plans : NIL);

	for (int i = 1; i < root->simple_rel_array_size; i++)
		if (root->simple_rel_array[i] != NULL &&
			!table_is_repeatable(root->simple_rel_array[i], root->simple_rte_array[i], is_subplan))
			return false;
	return root->rowMarks == NIL && !contain_volatile_functions((Node *) root->parse) &&
		   !query_tree_walker(root->parse, find_unrepeatable_subplan, root->glob, 0) &&
		   !find_unrepeatable_subplan((Node *) others, root->glob);
}

bool
score_is_repeatable(const PlannerInfo *root)
{
	return level_is_repeatable(root, false);
}
