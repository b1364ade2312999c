/*
 * repeatable.c: decides whether a query level or a filter may run twice in one execution.
 *
 * A join node runs a pre-filter subplan beside its search, a score node may run the exact plan
 * after its search, and a scan evaluates its filter before the executor does. Both runs have to see
 * the same rows, and the extra run must have no side effects. This file lists the inputs that are
 * known to be "repeatable" in this sense. No others are read twice.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/restrictinfo.h"
#include "planner/filtered/filtered.h"
#include "planner/replan.h"
#include "planner/searches.h"

/*
 * Deepest query level that may have two plans. They share the level's subqueries, so the time of
 * each walk of the running plan, also by PostgreSQL, grows exponentially with such levels.
 */
#define MAX_TWO_PLAN_LEVEL 8

/* State of a walk that checks whether a query level and its subqueries can safely run twice. */
typedef struct LevelWalk
{
	PlannerInfo *root; /* the level that is being examined */
	/*
	 * PARAM_EXEC ids of outer queries. Hashed SubPlans must not use them: of two plans that share
	 * such a SubPlan, only the first that runs would rebuild its hash table for a new value.
	 */
	Bitmapset *outer_params;
	bool in_subplan; /* inside a SubPlan, which may run twice but is planned only once */
	bool in_hashed;  /* the outermost enclosing SubPlan keeps its result in a hash table */
} LevelWalk;

static bool subquery_is_repeatable(PlannerInfo *subroot, LevelWalk walk);

/*
 * Returns true if a table is read only by scans that are known to be safe to run twice:
 * PostgreSQL's own and this extension's, but no foreign scan or other custom scan.
 */
static bool
has_known_scans(const RelOptInfo *rel)
{
	ListCell *cell;

	foreach (cell, rel->pathlist)
	{
		const Path *path = lfirst(cell);

		if (IsA(path, ProjectionPath))
			path = ((const ProjectionPath *) path)->subpath;
		if (IsA(path, CustomPath) &&
			strcmp(((const CustomPath *) path)->methods->CustomName, FILTERED_SCAN_NAME) != 0)
			return false;
	}
	return rel->fdwroutine == NULL;
}

/*
 * Returns true if a subquery in FROM can be part of both a vector search's plan and another plan,
 * such as its exact fallback. The plans made from its paths must share no PARAM_EXEC parameters,
 * and its rows must not depend on the order in which it reads its tables.
 */
static bool
can_have_two_plans(const RelOptInfo *rel)
{
	PlannerInfo *root = rel->subroot;
	const Query *query = root->parse;
	ListCell *cell;

	/* min() and max() by an index add initplans later, so the test of init_plans misses them */
	foreach (cell, fetch_upper_rel(root, UPPERREL_GROUP_AGG, NULL)->pathlist)
		if (IsA(lfirst(cell), MinMaxAggPath))
			return false;
	/* each plan deletes the AlternativeSubPlan choices that it rejects; the other may need them */
	if (root->hasAlternativeSubPlans && list_length(rel->pathlist) > 1)
		return false;
	return rel->subplan_params == NIL && root->init_plans == NIL && root->append_rel_list == NIL &&
		   query->groupingSets == NIL && query->limitCount == NULL && query->limitOffset == NULL &&
		   !query->hasDistinctOn && !query->hasWindowFuncs;
}

/*
 * Returns true if an entry of FROM can be read twice, with the same rows and without side effects.
 * Partitions and other children are not examined: the caller passes them separately.
 */
static bool
table_is_repeatable(const RelOptInfo *rel, const RangeTblEntry *rte, LevelWalk walk)
{
	switch (rte->rtekind)
	{
		case RTE_RELATION:
			return rte->tablesample == NULL && (rte->inh || has_known_scans(rel));
		case RTE_SUBQUERY:
			/* without a subroot, it is a UNION ALL that PostgreSQL has flattened into an Append */
			return rel->subroot == NULL || ((walk.in_subplan || can_have_two_plans(rel)) &&
											subquery_is_repeatable(rel->subroot, walk));
		case RTE_CTE:
			/*
			 * A CTE's rows are stored, so they can be read twice. There are two exceptions. All
			 * scans of a recursive query's work table share one read position. (That does not
			 * concern a SubPlan: it always contains the whole recursive query.) And a CTE may use
			 * values of an outer query; inside a hashed SubPlan, only the first of two plans that
			 * share the SubPlan would rebuild its hash table when they change.
			 */
			return (walk.in_subplan || !rte->self_reference) &&
				   !(walk.in_hashed && walk.outer_params != NULL);
		case RTE_FUNCTION:
		case RTE_VALUES:
		case RTE_RESULT:
			return true;
		default:
			return false;
	}
}

/*
 * Returns the entries of FROM in walk.root that may return other rows, or have side effects, if one
 * execution of the query reads them twice.
 */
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

/*
 * A tree walker with a LevelWalk. Returns true if an expression has a SubPlan that cannot safely
 * run twice, or a hashed SubPlan that uses a parameter of an outer query. It is needed because
 * contain_volatile_functions() does not look into planned subqueries.
 */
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

/*
 * Returns true if the expressions of walk.root can safely be evaluated twice: there are no row
 * locks or volatile functions, in SubPlans either. Does not examine this query level's initplans
 * and materialized WITH queries, which run only once even if the rest of the level runs twice.
 * subquery_is_repeatable() checks those of subqueries.
 */
static bool
expressions_are_repeatable(LevelWalk walk)
{
	Query query = *walk.root->parse;

	/* a WITH query is either an initplan by now, or has been copied to where it is used */
	query.cteList = NIL;
	return walk.root->rowMarks == NIL && !contain_volatile_functions((Node *) &query) &&
		   !query_tree_walker(&query, find_unrepeatable, &walk, 0) &&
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
	return root->query_level <= MAX_TWO_PLAN_LEVEL &&
		   expressions_are_repeatable((LevelWalk){root, outer_params(root)});
}

bool
repeatable_filter(PlannerInfo *root, const Path *scan)
{
	List *joins = scan->param_info != NULL ? scan->param_info->ppi_clauses : NIL;
	Node *filter = (Node *) extract_actual_clauses(
		list_concat_copy(scan->parent->baserestrictinfo, joins), false);

	/* outer_params is not needed: the scan and the executor use the same hash tables */
	return !contain_volatile_functions(filter) && !find_unrepeatable(filter, &(LevelWalk){root});
}

Relids
unrepeatable_tables(PlannerInfo *root)
{
	/* ignore tables that the planner's join removal has taken out of the query */
	return bms_intersect(find_unrepeatable_tables((LevelWalk){root, outer_params(root)}),
						 root->all_baserels);
}
