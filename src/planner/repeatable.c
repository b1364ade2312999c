/*
 * repeatable.c: the query levels that may have two plans, which can both run.
 *
 * Both plans have to see the same rows, and a second run must have no effect. This file lists the
 * inputs that are known to be repeatable. Score nodes and join nodes read no others twice. A
 * subquery becomes repeatable if it runs once and its rows are stored, like those of a WITH query.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "compat.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/planmain.h"
#include "optimizer/subselect.h"
#include "optimizer/tlist.h"
#include "planner/filtered/filtered.h"
#include "planner/replan.h"
#include "planner/rewrite/rewrite.h"
#include "planner/searches.h"

static bool subquery_is_repeatable(const PlannerInfo *root, bool is_subplan);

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
	const PlannerInfo *root = rel->subroot;
	const Query *query = root->parse;

	return rel->subplan_params == NIL && root->init_plans == NIL && root->append_rel_list == NIL &&
		   root->minmax_aggs == NIL && query->groupingSets == NIL && query->limitCount == NULL &&
		   query->limitOffset == NULL && !query->hasDistinctOn && !query->hasWindowFuncs;
}

/* Returns true if a subquery's path reads its stored rows. These are no part of its own FROM. */
static bool
is_stored(const RelOptInfo *rel)
{
	const SubqueryScanPath *path = linitial(rel->pathlist);

	return IsA(path, SubqueryScanPath) && path->subpath->pathtype == T_CteScan &&
		   !bms_is_member(path->subpath->parent->relid, rel->subroot->all_baserels);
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
			/* without a subroot, it is a UNION ALL that PostgreSQL has merged */
			return rel->subroot == NULL || is_stored(rel) ||
				   ((is_subplan || can_have_two_plans(rel)) &&
					subquery_is_repeatable(rel->subroot, is_subplan));
		case RTE_CTE:
			/* the rows are stored; but all scans of a work table share one read position */
			return !rte->self_reference;
		case RTE_FUNCTION:
		case RTE_VALUES:
		case RTE_RESULT:
			return true;
		default:
			return false;
	}
}

static Relids
find_unrepeatable_tables(const PlannerInfo *root, bool is_subplan)
{
	Relids found = NULL;

	for (int i = 1; i < root->simple_rel_array_size; i++)
	{
		const RelOptInfo *rel = root->simple_rel_array[i];

		if (rel != NULL && !table_is_repeatable(rel, root->simple_rte_array[i], is_subplan))
			found = bms_union(found, top_relids(rel));
	}
	return found;
}

Relids
unrepeatable_tables(const PlannerInfo *root)
{
	/* the planner may have removed a join */
	return bms_intersect(find_unrepeatable_tables(root, false), root->all_baserels);
}

/* contain_volatile_functions() does not look into subqueries that have been planned. */
static bool
find_unrepeatable_subplan(Node *node, void *arg)
{
	const PlannerInfo *root = arg;

	if (node != NULL && IsA(node, SubPlan) &&
		!subquery_is_repeatable(list_nth(root->glob->subroots, ((SubPlan *) node)->plan_id - 1),
								true))
		return true;
	return expression_tree_walker(node, find_unrepeatable_subplan, arg);
}

/* The initplans of the level that has two plans run only once, so they do not count. */
bool
repeatable_expressions(const PlannerInfo *root)
{
	return root->rowMarks == NIL && !contain_volatile_functions((Node *) root->parse) &&
		   !query_tree_walker(root->parse, find_unrepeatable_subplan, (void *) root, 0) &&
		   !find_unrepeatable_subplan((Node *) root->append_rel_list, (void *) root);
}

/*
 * `is_subplan` tells that the subquery is inside an expression. Then it has a single plan, which
 * both plans call.
 */
static bool
subquery_is_repeatable(const PlannerInfo *root, bool is_subplan)
{
	return find_unrepeatable_tables(root, is_subplan) == NULL && repeatable_expressions(root) &&
		   !find_unrepeatable_subplan((Node *) root->init_plans, (void *) root);
}

/* Makes a plan of a subquery a WITH query of its parent, as SS_process_ctes(). Returns its name. */
static char *
add_with_query(PlannerInfo *subroot, Plan *plan)
{
	PlannerInfo *root = subroot->parent_root;
	PlannerInfo *copy = makeNode(PlannerInfo);
	CommonTableExpr *cte = makeNode(CommonTableExpr);
	SubPlan *subplan;

	cte->ctename = psprintf("stored %d", list_length(root->glob->subplans) + 1);
	while (cte_named(root->parse, cte->ctename) != NULL)
		cte->ctename = psprintf("%s'", cte->ctename);
	*copy = *subroot;
	SS_make_initplan_from_plan(root, copy, plan,
							   SS_make_initplan_output_param(root, INTERNALOID, -1, InvalidOid));
	subplan = llast(root->init_plans);
	subplan->subLinkType = CTE_SUBLINK;
	/* the scans have the costs, because they may stop early */
	subplan->startup_cost = 0;
	subplan->plan_name = CTE_PLAN_NAME(cte->ctename);
	root->parse->cteList = lappend(root->parse->cteList, cte);
	root->cte_plan_ids = lappend_int(root->cte_plan_ids, subplan->plan_id);
	/* these belong to the plan, and would be added to each scan of its rows as well */
	subroot->init_plans = subroot->append_rel_list = subroot->rowMarks = NIL;
	return cte->ctename;
}

/*
 * Returns a path of a subquery that reads its stored rows. The rest of the subquery stays, because
 * the planner and other extensions look there for the origin of its columns.
 */
static Path *
stored_rows_path(PlannerInfo *subroot, Path *rows)
{
	Plan *plan = create_plan(subroot, rows);
	RangeTblEntry *rte = makeNode(RangeTblEntry);
	RelOptInfo *rel = makeNode(RelOptInfo);
	Path *path = makeNode(Path);
	ListCell *cell;

	rel->rtekind = rte->rtekind = RTE_CTE;
	rte->ctelevelsup = 1;
	rte->eref = makeNode(Alias);
	subroot->parse->rtable = lappend(subroot->parse->rtable, rte);
	rel->relid = list_length(subroot->parse->rtable);
	expand_planner_arrays(subroot, 1);
	subroot->simple_rte_array[rel->relid] = rte;
	rte->ctename = rte->eref->aliasname = add_with_query(subroot, plan);
	rel->reltarget = create_empty_pathtarget();
	rel->reltarget->width = plan->plan_width;
	foreach (cell, plan->targetlist)
	{
		TargetEntry *column = lfirst_node(TargetEntry, cell);

		add_column_to_pathtarget(rel->reltarget,
								 (Expr *) makeVarFromTargetEntry(rel->relid, column), 0);
		rte->eref->colnames =
			lappend(rte->eref->colnames,
					makeString(column->resname != NULL ? column->resname : "?column?"));
	}
	path->pathtype = T_CteScan;
	path->parent = rel;
	path->pathtarget = rel->reltarget;
	path->rows = rows->rows;
	path->startup_cost = rows->startup_cost;
	path->total_cost = rows->total_cost;
	return path;
}

void
repeatable_store(PlannerInfo *root, RelOptInfo *rel)
{
	/* the list is sorted by total cost */
	SubqueryScanPath *path = linitial(rel->pathlist);

	if (!IsA(path, SubqueryScanPath) || !bms_is_empty(rel->lateral_relids) ||
		table_is_repeatable(rel, root->simple_rte_array[rel->relid], false))
		return;
	path->subpath = stored_rows_path(rel->subroot, path->subpath);
	path->path.parallel_safe = false;
	rel->pathlist = list_make1(path);
	rel->partial_pathlist = NIL;
}

static bool
separate_subplans(PlanState *node, void *added)
{
	ListCell *cell;

	foreach (cell, node->subPlan)
	{
		SubPlanState *use = lfirst_node(SubPlanState, cell);

		if (!use->subplan->useHashTable || bms_is_empty(use->planstate->plan->extParam))
			continue;
		use->planstate = ExecInitNode(use->planstate->plan, node->state, 0);
		*(List **) added = lappend(*(List **) added, use->planstate);
	}
	return planstate_tree_walker(node, separate_subplans, added);
}

List *
repeatable_init_plans(CustomScanState *css, int eflags)
{
	List *added = NIL;
	ListCell *cell;

	foreach (cell, castNode(CustomScan, css->ss.ps.plan)->custom_plans)
		css->custom_ps =
			lappend(css->custom_ps, ExecInitNode(lfirst(cell), css->ss.ps.state, eflags));
	if (!(eflags & EXEC_FLAG_EXPLAIN_ONLY))
		(void) separate_subplans(&css->ss.ps, &added);
	return list_concat(added, css->custom_ps);
}
