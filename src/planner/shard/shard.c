/*
 * shard.c: plans a statement whose searches are split.
 *
 * Each foreign server has to run a shard's whole subquery; see split.h. postgres_fdw can push down
 * ORDER BY and LIMIT, but from a plain table it fetches only columns. The vectors would have to be
 * transferred just to compute the distances locally. For a pushed-down grouping, however,
 * postgres_fdw also fetches expressions. So the subquery is presented to postgres_fdw as a grouping
 * without keys and aggregates. The remote SQL then has no GROUP BY, so the rows are unchanged.
 * postgres_fdw considers this grouping only if the query seems to have a HAVING clause, so
 * remote_path() sets hasHavingQual temporarily.
 *
 * This is safe because shard_query() returns only columns and expressions of ORDER BY. postgres_fdw
 * still decides by its own rules which expressions it can send.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_class.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "compat.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "foreign/foreign.h"
#include "library.h"
#include "nodes/makefuncs.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planmain.h"
#include "optimizer/planner.h"
#include "parser/parsetree.h"
#include "planner/shard/shard.h"
#include "planner/shard/split.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/syscache.h"

static create_upper_paths_hook_type previous_create_upper_paths = NULL;

/*
 * Tells whether a split query can run on the foreign servers. If not, shard_plan() discards the
 * plan, and the original statement is planned.
 */
typedef struct ShardPlanning
{
	/*
	 * True if the planner has met a subquery for a foreign partition, recognized by SHARD_QUERY_ID.
	 * That queryId is lost if another extension's hook deparses and reparses the statement. The
	 * plan is then discarded, because it would check privileges on the partitions, not on their
	 * parent.
	 */
	bool is_seen;
	bool is_refused; /* a subquery could not be pushed down to its server completely */
} ShardPlanning;

/*
 * While shard_plan() plans a split query, create_upper_paths() records here whether the foreign
 * servers can run the subqueries. NULL at all other times.
 */
static ShardPlanning *planning = NULL;

/*
 * Returns the foreign table if `root` is the subquery that shards_split() has generated to read one
 * foreign partition. Returns NULL for local partitions and for all other queries.
 */
static RelOptInfo *
shard_rel(PlannerInfo *root)
{
	const RangeTblRef *ref;

	if (root->parse->queryId != SHARD_QUERY_ID || root->query_level == 1)
		return NULL;
	Assert(list_length(root->parse->jointree->fromlist) == 1);
	ref = linitial_node(RangeTblRef, root->parse->jointree->fromlist);
	return planner_rt_fetch(ref->rtindex, root)->relkind == RELKIND_FOREIGN_TABLE
			   ? find_base_rel(root, ref->rtindex)
			   : NULL;
}

/* Returns true if a text column of a function's pg_proc row equals a string. */
static bool
is_c_string(HeapTuple tuple, AttrNumber column, const char *string)
{
	bool isnull;
	Datum value = SysCacheGetAttr(PROCOID, tuple, column, &isnull);

	return !isnull && strcmp(TextDatumGetCString(value), string) == 0;
}

/*
 * Returns true if a foreign server uses postgres_fdw. Other wrappers might misunderstand the dummy
 * grouping by which remote_path() gets expressions pushed down. The handler is identified by its
 * library and C symbol, not by its SQL name, because only superusers can define C functions.
 */
static bool
is_postgres(Oid server)
{
	Oid handler = GetForeignDataWrapper(GetForeignServer(server)->fdwid)->fdwhandler;
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(handler));
	bool found;

	if (!HeapTupleIsValid(tuple))
		return false;
	found = ((Form_pg_proc) GETSTRUCT(tuple))->prolang == ClanguageId &&
			is_c_string(tuple, Anum_pg_proc_probin, "$libdir/postgres_fdw") &&
			is_c_string(tuple, Anum_pg_proc_prosrc, "postgres_fdw_handler");
	ReleaseSysCache(tuple);
	return found;
}

/*
 * Returns an upper relation for grouping, ORDER BY or LIMIT (`kind`) on the server of the foreign
 * table `rel`. postgres_fdw can add its pushdown paths to the result.
 */
static RelOptInfo *
remote_step(PlannerInfo *root, UpperRelationKind kind, const RelOptInfo *rel)
{
	/* Pass relids to get a separate RelOptInfo: the planner's own upper relation has none. */
	RelOptInfo *step = fetch_upper_rel(root, kind, rel->relids);

	step->reltarget = root->upper_targets[UPPERREL_FINAL];
	step->serverid = rel->serverid;
	step->userid = rel->userid;
	step->useridiscurrent = rel->useridiscurrent;
	step->fdwroutine = rel->fdwroutine;
	return step;
}

/*
 * Returns a path that runs the query's WHERE, target list, ORDER BY and LIMIT on the server of the
 * foreign table `rel`, or NULL if postgres_fdw cannot push all of them down. `extra` is the
 * planner's FinalPathExtraData.
 */
static Path *
remote_path(PlannerInfo *root, const RelOptInfo *rel, void *extra)
{
	GetForeignUpperPaths_function add_paths;
	RelOptInfo *rows;
	RelOptInfo *ordered;
	RelOptInfo *final;
	GroupPathExtraData group = {0};
	bool has_having = root->hasHavingQual;

	/* hasHavingQual is faked below, which is harmless only if the query has no real grouping. */
	Assert(!has_having && root->parse->groupClause == NIL && !root->parse->hasAggs);
	if (rel->fdwroutine == NULL || rel->fdwroutine->GetForeignUpperPaths == NULL ||
		!is_postgres(rel->serverid) ||
		list_length(root->sort_pathkeys) != list_length(root->parse->sortClause))
		return NULL;
	add_paths = rel->fdwroutine->GetForeignUpperPaths;
	rows = remote_step(root, UPPERREL_GROUP_AGG, rel);
	ordered = remote_step(root, UPPERREL_ORDERED, rel);
	final = remote_step(root, UPPERREL_FINAL, rel);
	group.patype = PARTITIONWISE_AGGREGATE_NONE;
	root->hasHavingQual = true;
	add_paths(root, UPPERREL_GROUP_AGG, unconstify(RelOptInfo *, rel), rows, &group);
	root->hasHavingQual = has_having;
	if (rows->pathlist == NIL)
		return NULL;
	add_paths(root, UPPERREL_ORDERED, rows, ordered, NULL);
	if (ordered->pathlist == NIL)
		return NULL;
	add_paths(root, UPPERREL_FINAL, ordered, final, extra);
	return final->pathlist == NIL ? NULL : linitial(final->pathlist);
}

/*
 * create_upper_paths_hook. Replaces the final paths of a foreign partition's subquery by one that
 * runs the whole subquery on the foreign server. If there is no such path, sets
 * planning->is_refused, so that the statement is planned again without the split.
 */
static void
create_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
				   RelOptInfo *output, void *extra)
{
	RelOptInfo *rel = planning == NULL || stage != UPPERREL_FINAL ? NULL : shard_rel(root);
	Path *path;

	if (previous_create_upper_paths)
		previous_create_upper_paths(root, stage, input, output, extra);
	if (rel == NULL)
		return;
	planning->is_seen = true;
	if (IS_DUMMY_REL(rel))
		return;
	path = remote_path(root, rel, extra);
	if (path == NULL)
	{
		planning->is_refused = true;
		return;
	}
	/*
	 * postgres_fdw estimates one row for a grouping without keys. Use the table's estimate instead,
	 * capped by the LIMIT.
	 */
	path->rows = rel->rows;
	if (((FinalPathExtraData *) extra)->limit_tuples > 0)
		path->rows = Min(path->rows, ((FinalPathExtraData *) extra)->limit_tuples);
	output->pathlist = list_make1(path);
	output->partial_pathlist = NIL;
}

void
shard_describe_table(PlannerInfo *root, const RelOptInfo *rel)
{
	if (planning != NULL && root->parse->queryId == SHARD_QUERY_ID && root->query_level > 1 &&
		rel->fdwroutine != NULL && is_postgres(rel->serverid))
		shard_retype_columns(root);
}

PlannedStmt *
shard_plan(PLANNER_PARAMETERS, planner_hook_type plan)
{
	Query *split = this_library->plans_foreign_tables ? shards_split(parse, params) : NULL;
	/*
	 * Save the static variable `planning`: constant folding may run SQL functions, and so re-enter
	 * this function.
	 */
	ShardPlanning *outer = planning;
	ShardPlanning found = {0};
	PlannedStmt *volatile stmt = NULL;

	if (split == NULL)
		return NULL;
	planning = &found;
	PG_TRY();
	{
		stmt = plan(PLANNER_ARGUMENTS(split));
	}
	PG_FINALLY();
	{
		planning = outer;
	}
	PG_END_TRY();
	if (!found.is_seen || found.is_refused)
		return NULL;
	DROP_IDLE_PERMISSIONS(stmt);
	return stmt;
}

void
shard_init(void)
{
	partial_init();
	previous_create_upper_paths = create_upper_paths_hook;
	create_upper_paths_hook = create_upper_paths;
}
