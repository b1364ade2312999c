/*
 * repeatable.c: the query levels that may have two plans, which can both run.
 *
 * Both plans have to see the same rows, and a second run must have no effect. This file lists the
 * inputs that are known to be repeatable. Score nodes and join nodes read no others twice.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "planner/filtered/filtered.h"
#include "planner/replan.h"
#include "planner/searches.h"

/* The position of a walk through a query level and its subqueries. */
typedef struct LevelWalk
{
	PlannerInfo *root;       /* the level that is being examined */
	Bitmapset *outer_params; /* the parameters that hashed subqueries must not use */
	bool in_subplan;         /* inside an expression's subquery, whose one plan both plans call */
	bool in_hashed;          /* that subquery is hashed */
} LevelWalk;

static bool subquery_is_repeatable(PlannerInfo *subroot, LevelWalk walk);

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

/*
 * Returns true if PostgreSQL can make two plans from the paths of a subquery in FROM, which share
 * no parameters, and if its rows do not depend on the order in which it reads its tables.
 */
static bool
can_have_two_plans(const RelOptInfo *rel)
{
	PlannerInfo *root = rel->subroot;
	const Query *query = root->parse;
	ListCell *cell;

	/* min() and max() by an index become initplans only when the plan is made */
	foreach (cell, fetch_upper_rel(root, UPPERREL_GROUP_AGG, NULL)->pathlist)
		if (IsA(lfirst(cell), MinMaxAggPath))
			return false;
	/* each plan deletes the alternative subplans that it has not chosen */
	if (root->hasAlternativeSubPlans && list_length(rel->pathlist) > 1)
		return false;
	return rel->subplan_params == NIL && root->init_plans == NIL && root->append_rel_list == NIL &&
		   query->groupingSets == NIL && query->limitCount == NULL && query->limitOffset == NULL &&
		   !query->hasDistinctOn && !query->hasWindowFuncs;
}

/* Returns true if an entry of FROM can be read twice. Its children are entries of their own. */
static bool
table_is_repeatable(const RelOptInfo *rel, const RangeTblEntry *rte, LevelWalk walk)
{
	switch (rte->rtekind)
	{
		case RTE_RELATION:
			return rte->tablesample == NULL && (rte->inh || has_known_scans(rel));
		case RTE_SUBQUERY:
			/* without a subroot, it is a UNION ALL that PostgreSQL has merged */
			return rel->subroot == NULL || ((walk.in_subplan || can_have_two_plans(rel)) &&
											subquery_is_repeatable(rel->subroot, walk));
		case RTE_CTE:
			/*
			 * The rows are stored. But all scans of a work table share one read position, and the
			 * WITH query may use outer values.
			 */
			return !rte->self_reference && !(walk.in_hashed && walk.outer_params != NULL);
		case RTE_FUNCTION:
		case RTE_VALUES:
		case RTE_RESULT:
			return true;
		default:
			return false;
	}
}

static Relids
find_unrepeatable_tables(LevelWalk walk)
{
	Relids found = NULL;

	for (int i = 1; i < walk.root->simple_rel_array_size; i++)
	{
		const RelOptInfo *rel = walk.root->simple_rel_array[i];

		if (rel != NULL && !table_is_repeatable(rel, walk.root->simple_rte_array[i], walk))
			found = bms_union(found, top_relids(rel));
	}
	return found;
}

/* A tree walker that enters planned subqueries, which contain_volatile_functions() does not. */
static bool
find_unrepeatable(Node *node, void *arg)
{
	LevelWalk walk = *(LevelWalk *) arg;
	const SubPlan *subplan = (const SubPlan *) node;

	if (node != NULL && IsA(node, Param))
		return walk.in_hashed && ((Param *) node)->paramkind == PARAM_EXEC &&
			   bms_is_member(((Param *) node)->paramid, walk.outer_params);
	if (node != NULL && IsA(node, SubPlan))
	{
		walk.in_hashed |= subplan->useHashTable && !walk.in_subplan;
		walk.in_subplan = true;
		if (!subquery_is_repeatable(list_nth(walk.root->glob->subroots, subplan->plan_id - 1),
									walk))
			return true;
	}
	return expression_tree_walker(node, find_unrepeatable, arg);
}

/* Does not examine initplans: those of the level that has two plans run only once. */
static bool
expressions_are_repeatable(LevelWalk walk)
{
	return walk.root->rowMarks == NIL && !contain_volatile_functions((Node *) walk.root->parse) &&
		   !query_tree_walker(walk.root->parse, find_unrepeatable, &walk, 0) &&
		   !find_unrepeatable((Node *) walk.root->append_rel_list, &walk);
}

static bool
subquery_is_repeatable(PlannerInfo *subroot, LevelWalk walk)
{
	walk.root = subroot;
	return find_unrepeatable_tables(walk) == NULL && expressions_are_repeatable(walk) &&
		   !find_unrepeatable((Node *) subroot->init_plans, &walk);
}

/* Returns the parameters by which outer queries pass values that change between rescans. */
static Bitmapset *
outer_params(const PlannerInfo *root)
{
	Bitmapset *params = NULL;
	ListCell *cell;

	while ((root = root->parent_root) != NULL)
	{
		foreach (cell, root->plan_params)
			params = bms_add_member(params, lfirst_node(PlannerParamItem, cell)->paramId);
		if (root->wt_param_id >= 0)
			params = bms_add_member(params, root->wt_param_id);
	}
	return params;
}

bool
repeatable_expressions(PlannerInfo *root)
{
	return expressions_are_repeatable((LevelWalk){root});
}

bool
repeatable_hashed_subqueries(PlannerInfo *root)
{
	LevelWalk walk = {root, outer_params(root)};

	return walk.outer_params == NULL || expressions_are_repeatable(walk);
}

Relids
unrepeatable_tables(PlannerInfo *root)
{
	/* the planner may have removed a join */
	return bms_intersect(find_unrepeatable_tables((LevelWalk){root, outer_params(root)}),
						 root->all_baserels);
}
