/*
 * hooks.c: installs the planner hooks of the library, and defines the settings that turn them off.
 *
 * Each hook also calls the function that was installed before it.
 *
 * With hnswc.rewrite off, queries are planned as they are written, and no paths are added for other
 * orders than the bare distance. hnswc.filtered_scan turns off filtered scans and join nodes.
 * Neither setting turns off prefer_search.c, which chooses a search over the exact plan.
 */
#include "postgres.h"

#include "compat.h"
#include "executor/executor.h"
#include "jit/jit.h"
#include "library.h"
#include "optimizer/cost.h"
#include "optimizer/geqo.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/plancat.h"
#include "optimizer/planner.h"
#include "am/am.h"
#include "nodes/nodeFuncs.h"
#include "planner/cost.h"
#include "planner/prefer_search.h"
#include "planner/filtered/filtered.h"
#include "planner/generic_plan.h"
#include "planner/join/join.h"
#include "planner/key_paths.h"
#include "planner/limit.h"
#include "planner/match_paths.h"
#include "planner/key_choice.h"
#include "planner/path.h"
#include "planner/path_use.h"
#include "planner/score/score_node.h"
#include "planner/planner.h"
#include "planner/rewrite/rewrite.h"
#include "query/left_out.h"
#include "query/plan_walker.h"
#include "query/running_plan.h"
#include "planner/searches.h"
#include "planner/shard/shard.h"
#include "planner/term_access.h"
#include "utils/guc.h"

/*
 * Number of result rows for which the joins above an ordered vector index scan are planned if the
 * LIMIT is unknown: about as many as an application fetches for a re-ranking model.
 */
#define LARGE_LIMIT 100

static bool hnsw_rewrite = true;
static ParallelCheck allows_parallel;

static planner_hook_type previous_planner = NULL;
static set_rel_pathlist_hook_type previous_set_rel_pathlist = NULL;
static set_join_pathlist_hook_type previous_set_join_pathlist = NULL;
static join_search_hook_type previous_join_search = NULL;
static create_upper_paths_hook_type previous_create_upper_paths = NULL;
static REL_INFO_HOOK_TYPE previous_rel_info = NULL;

/*
 * The index whose recall is being measured, or InvalidOid. The planner ignores its table's other
 * indexes. Set by hooks_use_only().
 */
static Oid only_index = InvalidOid;

/*
 * Counts how often the planner has opened one of our indexes, or a foreign table to which we may
 * push down ORDER BY distance. If planning a statement leaves it unchanged, the plan scans neither,
 * so the pass that removes unused distance computations is skipped.
 */
static uint64 nsearchable = 0;

/*
 * Tree walker for a statement that was rewritten so that it can use vector indexes. As written, the
 * statement may have been answered by a sort, and the rewrite must not shorten its result. So its
 * distances get a mark, which their paths inherit: ignore settings such as hnsw.max_scan_tuples.
 */
static bool
mark_distances(Node *node, void *unused)
{
	DistanceCall call;

	if (node != NULL && IsA(node, Query))
		return query_tree_walker((Query *) node, mark_distances, NULL, 0);
	if (node != NULL && IsA(node, OpExpr) && distance_call(node, &call))
		left_out_mark((OpExpr *) node, LEFT_OUT_NO_LIMITS);
	return expression_tree_walker(node, mark_distances, NULL);
}

/*
 * A PlanVisitor that sets *found if a node is a search of pgvector's index, which knows no marks
 * and may lose rows.
 */
static void
find_other_search(Plan **plan, void *found)
{
	const IndexScan *scan = (const IndexScan *) *plan;

	if (IsA(scan, IndexScan) && expr_has_distance((Node *) scan->indexorderbyorig) &&
		!handler_owns_oid(scan->indexid))
		*(bool *) found = true;
}

/* Rewrites a statement with distances so that it can use indexes, and plans it. */
static PlannedStmt *
rewrite_and_plan(bool with_policy_keys, PLANNER_PARAMETERS)
{
	planner_hook_type plan = previous_planner ? previous_planner : standard_planner;
	uint64 nsearchable_before = nsearchable;
	PlannerGlobal *inlined;
	Query *written;
	bool is_rewritten;
	bool may_lose_rows = false;
	PlannedStmt *stmt;

	if (!hnsw_rewrite)
		return plan(PLANNER_ARGUMENTS(parse));
	inlined = rewrite_inline_functions(parse);
	if (inlined == NULL && !chain_in_query(parse))
		return plan(PLANNER_ARGUMENTS(parse));
	written = copyObject(parse);
	/* a Gather runs the scalar subqueries of its plan in advance, whether they are needed or not */
	if (rewrite_queries(parse, params != NULL).needs_lazy_subqueries)
		cursor_options &= ~CURSOR_OPT_PARALLEL_OK;
	is_rewritten = !equal(parse, written);
	if (is_rewritten)
		(void) mark_distances((Node *) parse, NULL);
	with_policy_keys = with_policy_keys && rewrite_policies(parse);
	stmt = shard_plan(PLANNER_ARGUMENTS(parse), plan);
	if (stmt == NULL)
		stmt = plan(PLANNER_ARGUMENTS(parse));
	if (is_rewritten)
		plan_walk(stmt, find_other_search, &may_lose_rows);
	if (may_lose_rows)
		stmt = plan(PLANNER_ARGUMENTS(written));
	/* a Gather would compute the keys in advance, too */
	else if (with_policy_keys && stmt->parallelModeNeeded)
		stmt = rewrite_and_plan(false, PLANNER_ARGUMENTS(written));
	if (inlined != NULL)
	{
		stmt->invalItems = list_concat(stmt->invalItems, inlined->invalItems);
		stmt->dependsOnRole |= inlined->dependsOnRole;
	}
	if (nsearchable != nsearchable_before)
		unused_distance_remove(stmt);
	return stmt;
}

/* A PlanVisitor that sets *found if a node is a scan of a vector index that was a last resort. */
static void
find_last_resort(Plan **plan, void *found)
{
	if ((*plan)->startup_cost >= LAST_RESORT_COST &&
		(IsA(*plan, IndexScan)
			 ? handler_owns_oid(((IndexScan *) *plan)->indexid)
			 : IsA(*plan, CustomScan) && ((CustomScan *) *plan)->methods == &filtered_scan_methods))
		*(bool *) found = true;
}

/*
 * The planner_hook. Turns JIT compilation off for a plan with a last resort. LAST_RESORT_COST would
 * start it, and cannot be taken back before the whole plan is chosen.
 */
static PlannedStmt *
plan_statement(PLANNER_PARAMETERS)
{
	List *tables = NIL; /* on which the choice of a parallel plan depends */
	bool has_last_resort = false;
	PlannedStmt *stmt;

	if ((cursor_options & CURSOR_OPT_PARALLEL_OK) && max_parallel_workers_per_gather > 0 &&
		!allows_parallel(parse, &tables))
		cursor_options &= ~CURSOR_OPT_PARALLEL_OK;
	stmt = rewrite_and_plan(hnsw_filtered_scan != FILTERED_SCAN_OFF, PLANNER_ARGUMENTS(parse));
	stmt->relationOids = list_concat(stmt->relationOids, tables);
	stmt->dependsOnRole |= tables != NIL;
	if (stmt->jitFlags != PGJIT_NONE)
		plan_walk(stmt, find_last_resort, &has_last_resort);
	if (has_last_resort)
		stmt->jitFlags = PGJIT_NONE;
	return stmt;
}

static void
set_rel_pathlist(PlannerInfo *root, RelOptInfo *rel, Index rti, RangeTblEntry *rte)
{
	/* the paths of a parent table are made from those of its children */
	if (enable_indexscan && rte->rtekind == RTE_RELATION && !rte->inh && rte->tablesample == NULL &&
		!IS_DUMMY_REL(rel))
	{
		key_conditions_match(root, rel);
		thresholds_prepare(root, rel);
		key_choice_make(root, rel);
		if (hnsw_rewrite)
			paths_add(root, rel);
		filtered_paths_add(root, rel);
		paths_test_predicates_first(root, rel);
		/* the planner cannot know how many rows match, but a search is fast for any number */
		if (enable_bitmapscan && !(limit_stops(root) && search_best_path(root, rel) != NULL))
			match_paths_add(root, rel);
	}
	if (this_library->follows_pgvector && root->query_pathkeys != NIL && rte->tablesample == NULL &&
		!IS_DUMMY_REL(rel))
		pgvector_choose_paths(root, rel);
	if (enable_indexscan && hnsw_rewrite && rel->subroot != NULL && !IS_DUMMY_REL(rel))
		score_add_to_subquery(root, rel);
	path_use_foreign(root, rel);
	if (previous_set_rel_pathlist)
		previous_set_rel_pathlist(root, rel, rti, rte);
	if (enable_indexscan)
		prefer_note_search(root, rel);
}

/*
 * The join_search_hook: runs the usual join search. Paths that join the rows of an ordered vector
 * index scan may then be replaced by one that can pre-filter the scan by the joins.
 */
static RelOptInfo *
search_joins(PlannerInfo *root, int ntables, List *tables)
{
	RelOptInfo *join = previous_join_search ? previous_join_search(root, ntables, tables)
					   : enable_geqo && ntables >= geqo_threshold
						   ? geqo(root, ntables, tables)
						   : standard_join_search(root, ntables, tables);

	if (enable_indexscan && search_best_path(root, join) != NULL)
	{
		join_path_add(root, join, root->tuple_fraction >= 1 ? root->tuple_fraction : LARGE_LIMIT);
		prefer_note_search(root, join);
		set_cheapest(join);
	}
	return join;
}

static void
set_join_pathlist(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
				  JoinType type, JoinPathExtraData *extra)
{
	path_use_foreign(root, join);
	if (previous_set_join_pathlist)
		previous_set_join_pathlist(root, join, outer, inner, type, extra);
}

static void
create_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
				   RelOptInfo *output, void *extra)
{
	if (previous_create_upper_paths)
		previous_create_upper_paths(root, stage, input, output, extra);
	if (stage == UPPERREL_ORDERED)
		path_use_foreign(root, output);
	if (stage == UPPERREL_ORDERED && enable_indexscan && hnsw_rewrite)
		score_add_to_order(root, output);
	if (stage == UPPERREL_ORDERED || (stage == UPPERREL_WINDOW && root->parse->sortClause == NIL &&
									  root->parse->distinctClause == NIL))
	{
		generic_plan_favor(root, prefer_search(root, input, output));
		pages_choose_path(root, output);
	}
	if (stage == UPPERREL_FINAL && root->parent_root == NULL)
		generic_plan_charge(root, output);
}

void
hooks_use_only(Oid index)
{
	only_index = index;
}

/* Adjusts a table's list of indexes after the planner has read it from the catalogs. */
static void
describe_indexes(REL_INFO_PARAMETERS)
{
	ListCell *cell;

	term_access_restrict(root, rel);
	tenant_indexes_restrict(root, rel);
	if (OidIsValid(only_index))
		foreach (cell, rel->indexlist)
		{
			IndexOptInfo *index = lfirst_node(IndexOptInfo, cell);

			if (index->indexoid == only_index)
			{
				rel->indexlist = list_make1(index);
				break;
			}
		}
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *index = lfirst_node(IndexOptInfo, cell);

		if (!handler_owns_index(index))
			continue;
		nsearchable++;
		if (enable_indexscan && handler_is_outdated(root, index))
		{
			rel->indexlist = foreach_delete_current(rel->indexlist, cell);
			continue;
		}
		key_index_describe(index);
		/* only match_paths_add() knows which conditions a bitmap scan needs */
		index->amhasgetbitmap = false;
		if (this_library->follows_pgvector)
			pgvector_hide_replaced(rel, index);
	}
	shard_describe_table(root, rel);
	nsearchable += rel->fdwroutine != NULL && this_library->plans_foreign_tables;
	if (previous_rel_info)
		previous_rel_info(REL_INFO_ARGUMENTS);
}

static const struct config_enum_entry filtered_scan_options[] = {
	{"off", FILTERED_SCAN_OFF, false},     {"on", FILTERED_SCAN_ON, false},
	{"force", FILTERED_SCAN_FORCE, false}, {"false", FILTERED_SCAN_OFF, true},
	{"no", FILTERED_SCAN_OFF, true},       {"0", FILTERED_SCAN_OFF, true},
	{"true", FILTERED_SCAN_ON, true},      {"yes", FILTERED_SCAN_ON, true},
	{"1", FILTERED_SCAN_ON, true},         {NULL, 0, false}};

static void
define_settings(void)
{
	DefineCustomBoolVariable(
		"hnswc.rewrite",
		"Enables index scans for queries that order by an expression of a distance.",
		"When this is off, only queries of the form \"ORDER BY column operator value\" can use an "
		"index.",
		&hnsw_rewrite, true, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"hnswc.filtered_scan",
		"Sets whether indexes on other columns can restrict a vector search.",
		"With \"off\", rows are filtered one by one. With \"force\", which is meant for comparing "
		"plans, a filtered scan is used whenever possible.",
		&hnsw_filtered_scan, FILTERED_SCAN_ON, filtered_scan_options, PGC_USERSET, GUC_EXPLAIN,
		NULL, NULL, NULL);
}

void
hooks_init(ParallelCheck check)
{
	allows_parallel = check;
	define_settings();
	running_init();
	filtered_init();
	RegisterCustomScanMethods(&score_scan_methods);
	RegisterCustomScanMethods(&join_scan_methods);
	shard_init();
	previous_planner = planner_hook;
	planner_hook = plan_statement;
	previous_join_search = join_search_hook;
	join_search_hook = search_joins;
	previous_set_rel_pathlist = set_rel_pathlist_hook;
	set_rel_pathlist_hook = set_rel_pathlist;
	previous_set_join_pathlist = set_join_pathlist_hook;
	set_join_pathlist_hook = set_join_pathlist;
	previous_create_upper_paths = create_upper_paths_hook;
	create_upper_paths_hook = create_upper_paths;
	previous_rel_info = REL_INFO_HOOK;
	REL_INFO_HOOK = describe_indexes;
}
