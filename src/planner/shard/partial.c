/*
 * partial.c: hnswc.partial_results, which returns results without the shards that cannot be
 * reached.
 *
 * A foreign scan cannot continue after an error. So the connections are tested before a query
 * starts: the foreign-data wrapper begins a scan of each shard and ends it at once. This opens the
 * connection and the remote transaction that the query will use. It runs in a subtransaction, which
 * is rolled back after an error. If a connection cannot be made, the query gets a copy of its plan
 * in which that shard returns no rows.
 *
 * All other failures are errors. That includes a server that fails after the test, and a connection
 * that breaks after the current transaction has used it: its remote changes are lost, so PostgreSQL
 * would refuse to commit.
 */
#include "postgres.h"

#include "access/xact.h"
#include "compat.h"
#include "executor/executor.h"
#include "foreign/foreign.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parsetree.h"
#include "query/plan_walker.h"
#include "query/subtransaction.h"
#include "planner/shard/split.h"
#include "utils/guc.h"
#include "utils/memutils.h"

static bool partial_results = false;
static ExecutorStart_hook_type previous_executor_start = NULL;

typedef struct ShardScans
{
	List *rtable;
	List *scans;  /* the ForeignScan nodes of the query's shards */
	List *away;   /* OIDs of the servers that cannot be reached */
	List *errors; /* the ErrorData for each of these */
} ShardScans;

/* A foreign scan of a query that is about to start. */
typedef struct ShardScan
{
	const QueryDesc *query;
	const ForeignScan *scan;
} ShardScan;

/* Returns true if a plan node is a subquery made by shard_query() that runs on a foreign server. */
static bool
is_shard_scan(const Plan *plan, List *rtable)
{
	const ForeignScan *scan = (const ForeignScan *) plan;
	const RangeTblEntry *table;

	if (!IsA(plan, ForeignScan) || scan->scan.scanrelid != 0)
		return false;
	table = rt_fetch(bms_next_member(scan->fs_relids, -1), rtable);
	return table->alias == NULL && strcmp(table->eref->aliasname, SHARD_TABLE_NAME) == 0;
}

static void
find_shard_scan(Plan **plan, void *arg)
{
	ShardScans *shards = arg;

	if (is_shard_scan(*plan, shards->rtable))
		shards->scans = lappend(shards->scans, *plan);
}

/*
 * Returns true if a query stores its result. Incomplete results must not be stored. CREATE TABLE AS
 * EXECUTE is not recognized: when it starts it looks like a SELECT.
 */
static bool
is_writing(const QueryDesc *query)
{
	return query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE ||
		   query->dest->mydest == DestIntoRel || query->dest->mydest == DestTransientRel;
}

/*
 * Begins and ends a foreign scan, which opens the connection that the query will use. Raises the
 * wrapper's error if that fails.
 */
static void
try_scan(void *shard)
{
	const QueryDesc *query = ((const ShardScan *) shard)->query;
	const ForeignScan *scan = ((const ShardScan *) shard)->scan;
	EState *state = CreateExecutorState();
	MemoryContext context = MemoryContextSwitchTo(state->es_query_cxt);
	ForeignScan *alone = makeNode(ForeignScan);

	/* its input would be started, too */
	Assert(outerPlan(scan) == NULL);
	*alone = *scan;
	alone->scan.plan.initPlan = NIL;
	state->es_snapshot = query->snapshot;
	state->es_param_list_info = query->params;
	state->es_queryEnv = query->queryEnv;
	state->es_sourceText = query->sourceText;
	state->es_plannedstmt = query->plannedstmt;
	EXEC_INIT_RANGE_TABLE(state, query->plannedstmt);
	ExecEndNode(ExecInitNode((Plan *) alone, state, 0));
	MemoryContextSwitchTo(context);
	FreeExecutorState(state);
}

/*
 * Connects to the server of a scan. Adds it to shards->away if it cannot be reached. Raises all
 * other errors.
 */
static void
try_server(const QueryDesc *query, const ForeignScan *scan, ShardScans *shards)
{
	ErrorData *error = subtransaction_run(try_scan, &(ShardScan){query, scan});

	if (error == NULL)
		return;
	if (error->sqlerrcode != ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION)
		ReThrowError(error);
	shards->away = lappend_oid(shards->away, scan->fs_server);
	shards->errors = lappend(shards->errors, error);
}

/* Returns a plan node without rows that has the same columns as the given one. */
static Plan *
no_rows(const Plan *plan)
{
	Result *result = makeNode(Result);
	ListCell *cell;

	Assert(IsA(plan, ForeignScan));
	result->plan = *plan;
	result->plan.type = T_Result;
	result->plan.async_capable = false;
	foreach (cell, result->plan.targetlist)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		Node *expr = (Node *) entry->expr;

		entry->expr = (Expr *) makeNullConst(exprType(expr), exprTypmod(expr), exprCollation(expr));
	}
	result->resconstantqual = (Node *) list_make1(makeBoolConst(false, false));
	return &result->plan;
}

static void
leave_out(Plan **plan, void *arg)
{
	const ShardScans *shards = arg;

	if (is_shard_scan(*plan, shards->rtable) &&
		list_member_oid(shards->away, ((ForeignScan *) *plan)->fs_server))
		*plan = no_rows(*plan);
}

/* Removes the shards that cannot be reached from a query's plan. Fills `shards`. */
static void
leave_out_unreached(QueryDesc *query, ShardScans *shards)
{
	PlannedStmt *stmt = query->plannedstmt;
	MemoryContext context;
	ListCell *cell;

	shards->rtable = stmt->rtable;
	plan_walk(stmt, find_shard_scan, shards);
	foreach (cell, shards->scans)
	{
		const ForeignScan *scan = lfirst_node(ForeignScan, cell);

		if (!list_member_oid(shards->away, scan->fs_server))
			try_server(query, scan, shards);
	}
	if (shards->away == NIL)
		return;
	/* The original plan may be cached, so change a copy, which lives as long as the query. */
	context = MemoryContextSwitchTo(GetMemoryChunkContext(query));
	query->plannedstmt = copyObject(stmt);
	plan_walk(query->plannedstmt, leave_out, shards);
	MemoryContextSwitchTo(context);
}

static void
warn_of_unreached(const ShardScans *shards)
{
	ListCell *server;
	ListCell *cell;

	forboth(server, shards->away, cell, shards->errors)
	{
		const ErrorData *error = lfirst(cell);

		ereport(WARNING,
				(errmsg("the result does not have the rows of server \"%s\"",
						GetForeignServer(lfirst_oid(server))->servername),
				 errdetail_internal("%s", error->detail ? error->detail : error->message)));
	}
}

static void
start_query(QueryDesc *query, int eflags)
{
	ShardScans shards = {0};

	if (partial_results && !(eflags & EXEC_FLAG_EXPLAIN_ONLY) && !IsInParallelMode() &&
		!is_writing(query))
		leave_out_unreached(query, &shards);
	if (previous_executor_start)
		previous_executor_start(query, eflags);
	else
		standard_ExecutorStart(query, eflags);
	/* Only now have the user's privileges been checked. */
	warn_of_unreached(&shards);
}

void
partial_init(void)
{
	DefineCustomBoolVariable("hnswc.partial_results",
							 "Sets whether a search of several servers may leave out those that "
							 "cannot be reached.",
							 "A warning names each of them. If it is off, the search fails.",
							 &partial_results, false, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	previous_executor_start = ExecutorStart_hook;
	ExecutorStart_hook = start_query;
}
