/*
 * running_plan.c: finds the plan nodes around a running index scan.
 *
 * PostgreSQL tells an access method the order that a scan has to return, and nothing else. A search
 * performs better if it also knows the LIMIT, and how many rows pass filters and joins. So a hook
 * remembers the query that is running, and running_nodes() searches its plan for the scan and for
 * the LIMIT above it. The scan sorts as many rows as the LIMIT needs before it returns the first.
 * It still returns more rows if the executor asks for them.
 */
#include "postgres.h"

#include "compat.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/extensible.h"
#include "nodes/nodeFuncs.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "query/order.h"
#include "query/running_plan.h"
#include "tcop/pquery.h"
#include "utils/guc.h"

/* Number of leading rows that a stepwise scan sorts together: those of a search's first step. */
#define STEPWISE_LIMIT 10

/* The beginning of the application_name of Citus's connections to its workers. */
#define CITUS_SESSION "citus_internal"

/* A query that the executor runs. */
typedef struct RunningQuery
{
	QueryDesc *query;
	bool is_cursor;
	double rows; /* row count of a cursor's current FETCH; ALL_ROWS for other queries */
} RunningQuery;

/* The innermost running query. Queries nest if one calls a function that runs another. */
static RunningQuery running;
static ExecutorRun_hook_type previous_executor_run = NULL;
static ExecutorFinish_hook_type previous_executor_finish = NULL;

/* State of find_nodes(), which finds a scan's plan node and examines the nodes above it. */
typedef struct NodeLookup
{
	IndexScanDesc scan;
	ScanNodes found;
	/*
	 * The highest node examined so far on the way from the scan up to the plan's root. NULL once a
	 * node has been found that decides how many rows are read, such as a Limit or Sort.
	 */
	PlanState *child;
	bool seeks_page; /* found.page is a copy of an outer LIMIT, which has not been reached yet */
} NodeLookup;

/* Returns the SubPlan or InitPlan of `node` whose plan is `child`, or NULL if there is none. */
static const SubPlan *
find_subplan(const PlanState *node, const PlanState *child)
{
	ListCell *cell;

	foreach (cell, list_concat_copy(node->initPlan, node->subPlan))
		if (lfirst_node(SubPlanState, cell)->planstate == child)
			return lfirst_node(SubPlanState, cell)->subplan;
	return NULL;
}

/* Returns true if a WindowAgg may have to read all its input before it returns a row. */
static bool
window_reads_all(const WindowAggState *window)
{
	const WindowAgg *plan = (const WindowAgg *) window->ss.ps.plan;

	return (plan->frameOptions & FRAMEOPTION_END_UNBOUNDED_FOLLOWING) ||
		   (window->numaggs > 0 && plan->ordNumCols == 0 &&
			!(plan->frameOptions & FRAMEOPTION_ROWS)) ||
		   expr_has_forward_window_function((Node *) plan->plan.targetlist);
}

static bool
is_custom_node(const PlanState *node, const char *name)
{
	return IsA(node, CustomScanState) &&
		   strcmp(((const CustomScanState *) node)->methods->CustomName, name) == 0;
}

/*
 * Returns the minimum number of rows that `node` reads from `child`, regardless of a LIMIT above:
 * ALL_ROWS for a Sort, for example, and 1 for EXISTS. Returns 0 if the node reads rows on demand,
 * so that the nodes above it decide.
 */
static double
rows_read_by(const PlanState *node, const PlanState *child)
{
	const SubPlan *subplan = find_subplan(node, child);
	const WindowAggState *window = (const WindowAggState *) node;

	if (subplan != NULL)
		return subplan->subLinkType == EXISTS_SUBLINK ? 1 : ALL_ROWS;
	if (is_custom_node(node, SCORE_NODE_NAME) ||
		(is_custom_node(node, JOIN_NODE_NAME) &&
		 child != linitial(((const CustomScanState *) node)->custom_ps)))
		return ALL_ROWS;
	switch (nodeTag(node))
	{
		case T_SortState:
		case T_HashState:
		case T_ModifyTableState:
			return ALL_ROWS;
		case T_AggState:
			return ((const AggState *) node)->aggstrategy == AGG_SORTED ? 0 : ALL_ROWS;
		case T_NestLoopState:
			if (child == outerPlanState(node))
				return 0;
			return ((const JoinState *) node)->single_match ||
						   ((const JoinState *) node)->jointype == JOIN_ANTI
					   ? 1
					   : ALL_ROWS;
		case T_WindowAggState:
			if (window_reads_all(window))
				return ALL_ROWS;
			return window->runcondition != NULL ? 1 : 0;
		default:
			return 0;
	}
}

/* Makes a Limit node the one that gives the page size. */
static void
set_page(NodeLookup *lookup, LimitState *limit)
{
	lookup->found.page = limit;
	lookup->seeks_page = order_is_copied_offset(((Limit *) limit->ps.plan)->limitOffset);
}

/*
 * Examines a node above a copied LIMIT. The next Limit node is the original, unless the planner has
 * left that out because its parameters ask for all rows.
 */
static void
seek_page(NodeLookup *lookup, PlanState *node)
{
	LimitState *limit = (LimitState *) node;

	if (!IsA(node, LimitState))
		return;
	lookup->seeks_page = false;
	if (!limit->noCount && limit->count == lookup->found.page->count - limit->offset)
		set_page(lookup, limit);
}

/*
 * Moves one level up from a scan, from lookup->child to its parent `node`, and records in
 * lookup->found whether that node limits or drops the scan's rows. Sets lookup->child to NULL if
 * the node decides how many rows are read, because higher nodes then do not matter.
 */
static void
pass_node(NodeLookup *lookup, PlanState *node)
{
	ScanNodes *found = &lookup->found;
	const PlanState *child = lookup->child;
	bool is_join = IsA(node, NestLoopState);

	found->rows = rows_read_by(node, child);
	if (is_custom_node(node, SCORE_NODE_NAME) &&
		child == linitial(((CustomScanState *) node)->custom_ps))
	{
		found->score = (ScoreReader *) node;
		found->rows = found->score->rows;
	}
	if (found->rows == 0 && IsA(node, LimitState) && ((LimitState *) node)->limitCount != NULL)
	{
		found->limit = (LimitState *) node;
		set_page(lookup, found->limit);
	}
	lookup->child = found->rows > 0 || found->limit != NULL ? NULL : node;
	if (lookup->child == NULL)
		return;
	if (found->join == NULL && is_custom_node(node, JOIN_NODE_NAME))
	{
		found->join = (JoinFilter *) node;
		found->feeds_join = found->is_direct;
	}
	found->is_direct &= is_join || IsA(node, SubqueryScanState) || IsA(node, LockRowsState) ||
						IsA(node, ResultState);
	found->may_drop |= is_join || node->qual != NULL;
	if (IsA(node, MergeAppendState))
		found->fraction *= Min(child->plan->plan_rows / Max(node->plan->plan_rows, 1), 1);
}

/* Returns a node's EvalPlanQual plan, which rechecks concurrently updated rows, or NULL. */
static PlanState *
recheck_plan(const PlanState *node)
{
	if (IsA(node, ModifyTableState))
		return ((const ModifyTableState *) node)->mt_epqstate.recheckplanstate;
	return IsA(node, LockRowsState) ? ((const LockRowsState *) node)->lr_epqstate.recheckplanstate
									: NULL;
}

/*
 * Plan walker that returns true if the scan or node that `arg` (a NodeLookup) asks for is in the
 * tree `node`. While the recursion unwinds, it examines the ancestors, up to the one that decides
 * how many rows are read.
 */
static bool
find_nodes(PlanState *node, void *arg)
{
	NodeLookup *lookup = arg;

	if (node == NULL)
		return false;
	CHECK_FOR_INTERRUPTS();
	if (node == lookup->found.node || (lookup->scan != NULL && IsA(node, IndexScanState) &&
									   ((IndexScanState *) node)->iss_ScanDesc == lookup->scan))
		lookup->found.node = lookup->child = node;
	else if (!planstate_tree_walker(node, find_nodes, arg) && !find_nodes(recheck_plan(node), arg))
		return false;
	else if (lookup->child != NULL)
		pass_node(lookup, node);
	else if (lookup->seeks_page)
		seek_page(lookup, node);
	return true;
}

/*
 * Finds `node`, or the IndexScan node that owns `scan`, in the running query's plan. Returns it
 * with a description of the nodes above it, such as its LIMIT.
 */
static ScanNodes
look_up(IndexScanDesc scan, PlanState *node)
{
	NodeLookup lookup = {scan, {.node = node, .is_direct = true, .fraction = 1, .rows = 1}};
	ScanNodes *found = &lookup.found;

	if (running.query != NULL && find_nodes(running.query->planstate, &lookup) &&
		lookup.child != NULL)
	{
		found->rows = running.rows;
		found->is_fetched = true;
	}
	found->is_direct &= found->limit != NULL;
	/* postgres_fdw sends each query as a cursor */
	found->is_stepwise =
		found->limit != NULL &&
		(running.is_cursor || strncmp(application_name, CITUS_SESSION, strlen(CITUS_SESSION)) == 0);
	return *found;
}

ScanNodes
running_nodes(IndexScanDesc scan, PlanState *filtered)
{
	ScanNodes found = look_up(scan, filtered);

	if (found.node == NULL)
		return found;
	/*
	 * Get the ORDER BY operator. A filtered scan has it first in custom_exprs: see
	 * planner/filtered/filtered.h.
	 */
	found.order = linitial_node(
		OpExpr, filtered != NULL ? castNode(CustomScan, filtered->plan)->custom_exprs
								 : castNode(IndexScan, found.node->plan)->indexorderbyorig);
	found.marks = left_out_marks(found.order);
	return found;
}

ScanNodes
running_nodes_above(PlanState *node)
{
	return look_up(NULL, node);
}

/* Returns the OFFSET that the query has, or that a rewrite has added to a copy of its LIMIT. */
static double
given_offset(const ScanNodes *nodes)
{
	if (nodes->limit == NULL)
		return 0;
	return (double) (nodes->page == nodes->limit ? nodes->limit->offset
												 : nodes->limit->count - nodes->page->count);
}

double
running_limit(const ScanNodes *nodes)
{
	if (nodes->limit == NULL)
		return nodes->rows;
	if (nodes->page->noCount)
		return ALL_ROWS;
	return nodes->is_stepwise ? STEPWISE_LIMIT : (double) nodes->page->count;
}

double
running_offset(const ScanNodes *nodes)
{
	if (!nodes->is_stepwise || nodes->page->noCount)
		return given_offset(nodes);
	return Max(given_offset(nodes) + (double) nodes->page->count - STEPWISE_LIMIT, 0);
}

bool
running_takes_late_rows(const ScanNodes *nodes)
{
	return given_offset(nodes) == 0;
}

EState *
running_estate(void)
{
	return running.query != NULL ? running.query->estate : NULL;
}

double
running_fetched_rows(void)
{
	return running.rows;
}

static void
run_query(EXECUTOR_RUN_PARAMETERS)
{
	RunningQuery outer = running;
	/*
	 * Treat the fetch count like a LIMIT only for cursors that were planned for a fast start. Other
	 * portals may be fetched in parts too, but they are planned to return all rows.
	 */
	bool is_cursor = ActivePortal != NULL && ActivePortal->queryDesc == query &&
					 (ActivePortal->cursorOptions & CURSOR_OPT_FAST_PLAN);

	running = (RunningQuery){query, is_cursor, is_cursor && count > 0 ? (double) count : ALL_ROWS};
	PG_TRY();
	{
		if (previous_executor_run)
			previous_executor_run(EXECUTOR_RUN_ARGUMENTS);
		else
			standard_ExecutorRun(EXECUTOR_RUN_ARGUMENTS);
	}
	PG_FINALLY();
	{
		running = outer;
	}
	PG_END_TRY();
}

/*
 * The ExecutorFinish hook. Like the ExecutorRun hook, it records the running query: data-modifying
 * WITH queries whose results were not read run only now, and may contain index scans.
 */
static void
finish_query(QueryDesc *query)
{
	RunningQuery outer = running;

	running = (RunningQuery){query, false, ALL_ROWS};
	PG_TRY();
	{
		if (previous_executor_finish)
			previous_executor_finish(query);
		else
			standard_ExecutorFinish(query);
	}
	PG_FINALLY();
	{
		running = outer;
	}
	PG_END_TRY();
}

void
running_init(void)
{
	previous_executor_run = ExecutorRun_hook;
	ExecutorRun_hook = run_query;
	previous_executor_finish = ExecutorFinish_hook;
	ExecutorFinish_hook = finish_query;
}

bool
running_has_call(const FmgrInfo *call)
{
	return running.query != NULL && call->fn_mcxt == running.query->estate->es_query_cxt;
}

double
running_count_rows(PlanState *plan, double most)
{
	double count = 0;

	for (; count <= most; count++)
	{
		const TupleTableSlot *row = ExecProcNode(plan);

		if (TupIsNull(row))
			break;
	}
	ExecReScan(plan);
	return count;
}
