/*
 * other_planner.c: stands in for extensions such as Citus and TimescaleDB, in tests.
 *
 * It relies on two things, as they do: its path hook is called only inside its planner hook, and a
 * query keeps its meaning if it is printed as SQL and parsed again.
 *
 * With other_planner.show = sql or tree, it reports each query that it gets.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "compat.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/paths.h"
#include "optimizer/planner.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/ruleutils.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

#define MAX_PARAMS 100

static planner_hook_type previous_planner;
static set_rel_pathlist_hook_type previous_pathlist;
static int depth;

/*
 * Stores the types of parameters in an array of MAX_PARAMS. Returns true if the query has a
 * security barrier view, which SQL cannot express after the view has been expanded.
 */
static bool
inspect(Node *node, void *types)
{
	const Param *param = (const Param *) node;
	const RangeTblEntry *rte = (const RangeTblEntry *) node;

	if (node == NULL)
		return false;
	if (IsA(node, RangeTblEntry))
	{
		if (rte->rtekind == RTE_SUBQUERY && rte->subquery == NULL)
			elog(ERROR, "subquery without a query");
		return rte->security_barrier;
	}
	if (IsA(node, Param) && param->paramkind == PARAM_EXTERN && param->paramid <= MAX_PARAMS)
		((Oid *) types)[param->paramid - 1] = param->paramtype;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, inspect, types, QTW_EXAMINE_RTES_BEFORE);
	return expression_tree_walker(node, inspect, types);
}

/* Returns a query after it was printed and parsed again. */
static Query *
round_trip(Query *query)
{
	const char *show = GetConfigOption("other_planner.show", true, false);
	Oid types[MAX_PARAMS] = {InvalidOid};
	char *sql;

	if (query->rtable == NIL && !query->hasSubLinks)
		return query;
	if (inspect((Node *) query, types))
		return query;
	sql = pg_get_querydef(copyObject(query), false);
	if (show != NULL && depth == 0)
		elog(NOTICE, "%s", strcmp(show, "tree") == 0 ? nodeToString(query) : sql);
	return linitial(pg_analyze_and_rewrite_fixedparams(linitial(pg_parse_query(sql)), sql, types,
													   MAX_PARAMS, NULL));
}

static PlannedStmt *
plan_from_text(PLANNER_PARAMETERS)
{
	PlannedStmt *volatile plan;

	/* plans would have other names than the tests expect */
	if (query_string == NULL || pg_strncasecmp(query_string, "EXPLAIN", 7) != 0)
		parse = round_trip(parse);
	depth++;
	PG_TRY();
	{
		plan = (previous_planner ? previous_planner : standard_planner)(PLANNER_ARGUMENTS(parse));
	}
	PG_FINALLY();
	{
		depth--;
	}
	PG_END_TRY();
	return plan;
}

static void
require_planner_hook(PlannerInfo *root, RelOptInfo *rel, Index rti, RangeTblEntry *rte)
{
	if (depth == 0)
		elog(ERROR, "path hook called outside of the planner hook");
	if (previous_pathlist)
		previous_pathlist(root, rel, rti, rte);
}

void
_PG_init(void)
{
	previous_planner = planner_hook;
	planner_hook = plan_from_text;
	previous_pathlist = set_rel_pathlist_hook;
	set_rel_pathlist_hook = require_planner_hook;
}
