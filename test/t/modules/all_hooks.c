/*
 * all_hooks.c: installs each hook that hnswc has, and reports its calls as notices. It has to be
 * loaded first, because it calls no earlier hook.
 */
#include "postgres.h"

#include "compat.h"
#include "executor/executor.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/plancat.h"
#include "optimizer/planner.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

#define REPORT() elog(NOTICE, "%s", __func__)

static PlannedStmt *
on_planner(PLANNER_PARAMETERS)
{
	REPORT();
	return standard_planner(PLANNER_ARGUMENTS(parse));
}

static void
on_rel_info(REL_INFO_PARAMETERS)
{
	REPORT();
}

static void
on_rel_paths(PlannerInfo *root, RelOptInfo *rel, Index rti, RangeTblEntry *rte)
{
	REPORT();
}

static RelOptInfo *
on_join_search(PlannerInfo *root, int ntables, List *tables)
{
	REPORT();
	return standard_join_search(root, ntables, tables);
}

static void
on_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
			  JoinType type, JoinPathExtraData *extra)
{
	REPORT();
}

static void
on_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input, RelOptInfo *output,
			   void *extra)
{
	REPORT();
}

static void
on_start(QueryDesc *query, int eflags)
{
	REPORT();
	standard_ExecutorStart(query, eflags);
}

static void
on_run(EXECUTOR_RUN_PARAMETERS)
{
	REPORT();
	standard_ExecutorRun(EXECUTOR_RUN_ARGUMENTS);
}

static void
on_finish(QueryDesc *query)
{
	REPORT();
	standard_ExecutorFinish(query);
}

#ifdef HAVE_EXPLAIN_NODE_HOOK
static void
on_explain(PlanState *node, List *ancestors, const char *relationship, const char *plan_name,
		   ExplainState *es)
{
	REPORT();
}
#endif

void
_PG_init(void)
{
	planner_hook = on_planner;
	REL_INFO_HOOK = on_rel_info;
	set_rel_pathlist_hook = on_rel_paths;
	join_search_hook = on_join_search;
	set_join_pathlist_hook = on_join_paths;
	create_upper_paths_hook = on_upper_paths;
	ExecutorStart_hook = on_start;
	ExecutorRun_hook = on_run;
	ExecutorFinish_hook = on_finish;
#ifdef HAVE_EXPLAIN_NODE_HOOK
	explain_per_node_hook = on_explain;
#endif
}
