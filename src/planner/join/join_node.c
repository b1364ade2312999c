/*
 * join_node.c: the executor node above a vector search and its joins.
 *
 * An approximate scan may find a nearer row after a farther one, so it normally sorts the rows of
 * the LIMIT before it returns any. Below joins it cannot, because it does not know which rows they
 * drop. So the scans return all rows that they find, and this node does the sorting, by the rules
 * of "Order" in src/scan/README. The node also adds up the work of the search, and at intervals
 * ("turns") lets the pre-filter subplan do a proportional amount of work.
 */
#include "postgres.h"

#include "commands/explain.h"
#include "compat.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "planner/join/join.h"
#include "query/running_plan.h"
#include "scan/strategy.h"
#include "utils/memutils.h"
#include "utils/sortsupport.h"
#include "utils/tuplesort.h"
#include "utils/tuplestore.h"

/*
 * The pre-filter subplan may resume whenever the work of the vector search has grown by this
 * factor, or the expected cost of the steps that the scans have announced. Each turn walks the
 * plans of all partitions, so there must not be one for each.
 */
#define TURN_GROWTH 1.25

/*
 * Rows and work of the current vector search, which determine the budget of the pre-filter subplan.
 * A rescan resets the counts. The unit of cost is one visit of a graph node (scan/strategy.h).
 */
typedef struct JoinCounts
{
	double ntested; /* rows that the scans' filters or the joins have tested */
	double npassed; /* rows that have come out of the joins */
	/*
	 * Rows that are known to pass the joins, but are not yet in `npassed`. The scan has sent them
	 * through the joins only as a test before reading their vectors (a precheck), and has not yet
	 * returned them as results.
	 */
	double nwaiting;
	double work;         /* cost of the scans, and of the buffers that the joins have read */
	double next_turn;    /* the value of `work` at which the pre-filter subplan may resume */
	double steps;        /* expected cost of all steps that the scans have announced */
	double next_steps;   /* the value of `steps` at which it may resume */
	double earlier_cost; /* cost of the rows that the joins had processed before this rescan */
} JoinCounts;

/* The row that a scan has returned last, on its way through the joins. */
typedef struct JoinedRow
{
	double buffers;   /* cost of all buffer accesses before the row entered the joins */
	bool is_precheck; /* the scan only asks whether the row passes the joins; it is no result */
	bool has_passed;
} JoinedRow;

/*
 * Executor state of a join node. `input` is the vector index scan with the nested loops above it.
 */
typedef struct JoinNode
{
	JoinFilter filter; /* callbacks for the index scans below; first, for its CustomScanState */
	PlanState *input;
	Prefilter prefilter;
	List *required; /* PlanStates of joined tables that must have a row for any row to pass */
	JoinCounts counts;
	JoinedRow row;
	/*
	 * The LIMIT, without the OFFSET. It affects when the search switches from post-filtering to
	 * using the TID set. For consistent pagination, that has to happen at the same point for every
	 * OFFSET.
	 */
	double limit;
	bool is_started; /* a row has been asked for since the last rescan */
	bool is_scored;  /* a node above sorts by distance and other columns, so do not sort here */
	bool has_ended;  /* `input` has returned its last row */
	SortSupportData order;
	/*
	 * Of all sort keys (floats) read from `input`, the one that sorts last. A new row that sorts
	 * before it is out of order.
	 */
	NullableDatum last;
	Tuplesortstate *first;  /* the first LIMIT + OFFSET rows, sorted; NULL before the search */
	TupleTableSlot *sorted; /* slot for a row that is read from `first` */
	/* Totals for EXPLAIN. */
	int64 nsearches;
	int64 nprefiltered; /* searches that got the complete TID set of rows that pass the joins */
} JoinNode;

/* Implements JoinFilter.begin_row: a scan is about to send a row through the joins. */
static void
begin_row(JoinFilter *filter, bool is_precheck)
{
	((JoinNode *) filter)->row = (JoinedRow){cost_of_buffers(), is_precheck};
}

/*
 * Implements JoinFilter.end_row. Returns true if the row that the vector index scan returned most
 * recently has passed the joins. The buffers read for joining it count as work of the search.
 */
static bool
end_row(JoinFilter *filter)
{
	JoinNode *node = (JoinNode *) filter;
	bool has_passed = node->row.has_passed;

	node->counts.work += cost_of_buffers() - node->row.buffers;
	node->row.has_passed = false;
	return has_passed;
}

/*
 * Estimates the selectivity of the joins and the remaining cost of the vector search, from the rows
 * tested until now. Then lets the pre-filter subplan run, within a budget based on these estimates.
 */
static void
take_turn(JoinNode *node, ScanReport report)
{
	const CustomScan *plan = (const CustomScan *) node->filter.css.ss.ps.plan;
	JoinCounts *counts = &node->counts;
	double passed = counts->npassed + counts->nwaiting;
	double missing = report.may_end_soon ? 1 : Max(node->limit - passed, 1);
	double weight = Min(1 / node->filter.selectivity, MAX_ESTIMATE_WEIGHT);
	double work = counts->work + join_cost_of_rows(node->input) - counts->earlier_cost;
	SearchProgress search = {
		/* below a Merge Append, all partitions are searched before one reports its work */
		.work = work + (counts->ntested > 0 ? report.next_step : counts->steps),
		.selectivity = (passed + node->filter.selectivity * weight) /
					   (counts->ntested + counts->nwaiting + weight),
		.is_observed = counts->ntested > 0,
		.table_rows = lthird_oid(plan->custom_private),
		.has_rows = passed > 0,
	};

	counts->next_turn = counts->work * TURN_GROWTH;
	counts->next_steps = counts->steps * TURN_GROWTH;
	/*
	 * Collecting the TIDs of the rows that pass the joins saves nothing if nearly all pass. But if
	 * the planner expects more joined rows than the table has, rows have several join partners, and
	 * `passed` counts each of them. A high selectivity then does not prove that most rows have a
	 * partner.
	 */
	if (search.selectivity >= MIN_KEPT_FRACTION && plan->scan.plan.plan_rows <= search.table_rows)
		return;
	/* joining the first row may read whole tables, for example to fill a Materialize node */
	if (counts->ntested == 0 && node->nsearches == 1)
		search.work += join_blocking_cost(node->input, 0);
	search.remaining = missing / search.selectivity * (search.is_observed ? work : search.work) /
					   (counts->ntested + MAX_ESTIMATE_WEIGHT);
	join_prefilter_run(&node->prefilter, &search);
	node->nprefiltered += node->prefilter.is_complete;
}

/*
 * Implements JoinFilter.report: adds up a vector scan's work. If that has grown by the factor
 * TURN_GROWTH, lets the pre-filter subplan take a turn. Returns the TID set for `table` once the
 * subplan has ended, otherwise NULL.
 */
static const TidSet *
receive_report(JoinFilter *filter, ScanReport report, PageReader *table)
{
	JoinNode *node = (JoinNode *) filter;

	node->counts.ntested += report.nrows;
	node->counts.work += report.work;
	node->counts.steps += report.next_step;
	/* table->rel is set only for heap tables; scans of other tables cannot use a TID set */
	if (table->rel == NULL)
		return NULL;
	if (!node->prefilter.is_complete && (node->counts.steps > node->counts.next_steps ||
										 node->counts.work > node->counts.next_turn))
		take_turn(node, report);
	return node->prefilter.is_complete ? join_prefilter_tids(&node->prefilter, table) : NULL;
}

static void
join_begin(CustomScanState *css, EState *estate, int eflags)
{
	JoinNode *node = (JoinNode *) css;
	const CustomScan *plan = (const CustomScan *) css->ss.ps.plan;
	int instrument = estate->es_instrument;
	ListCell *cell;

	Assert(!(eflags & (EXEC_FLAG_BACKWARD | EXEC_FLAG_MARK)));
	/* make the child nodes count rows even without EXPLAIN ANALYZE, for join_cost_of_rows() */
	estate->es_instrument |= INSTRUMENT_ROWS;
	foreach (cell, plan->custom_plans)
		css->custom_ps = lappend(css->custom_ps, ExecInitNode(lfirst(cell), estate, eflags));
	estate->es_instrument = instrument;
	node->input = linitial(css->custom_ps);
	node->prefilter.plan = lsecond(css->custom_ps);
	node->prefilter.cxt =
		AllocSetContextCreate(CurrentMemoryContext, "join TID set", ALLOCSET_DEFAULT_SIZES);
	node->required = list_copy_tail(css->custom_ps, 2);
	join_prefilter_reset(&node->prefilter, node->required);
	node->sorted =
		ExecInitExtraTupleSlot(estate, ExecGetResultType(node->input), &TTSOpsMinimalTuple);
	node->filter.begin_row = begin_row;
	node->filter.end_row = end_row;
	node->filter.report = receive_report;
	node->filter.selectivity = Min(plan->scan.plan.plan_rows / lthird_oid(plan->custom_private), 1);
	node->order.ssup_cxt = CurrentMemoryContext;
	node->order.ssup_attno = 1;
	node->order.ssup_nulls_first = lsecond_oid(plan->custom_private);
	PrepareSortSupportFromOrderingOp(linitial_oid(plan->custom_private), &node->order);
}

/*
 * Returns the next joined row, or NULL at the end. Skips prechecks: rows that a scan returns only
 * to learn whether they pass the joins. Sets *is_out_of_order if the row sorts before an earlier
 * one.
 */
static TupleTableSlot *
read_row(JoinNode *node, bool *is_out_of_order)
{
	TupleTableSlot *slot = node->has_ended ? NULL : ExecProcNode(node->input);
	NullableDatum key;

	for (; !TupIsNull(slot) && node->row.is_precheck; slot = ExecProcNode(node->input))
	{
		node->row.has_passed = true;
		node->counts.nwaiting++;
	}
	node->counts.nwaiting = Max(node->counts.nwaiting - 1, 0);
	node->has_ended = TupIsNull(slot);
	if (node->has_ended)
		return NULL;
	key.value = slot_getattr(slot, 1, &key.isnull);
	*is_out_of_order =
		node->counts.npassed++ > 0 && ApplySortComparator(key.value, key.isnull, node->last.value,
														  node->last.isnull, &node->order) < 0;
	if (!*is_out_of_order)
		node->last = key;
	node->row.has_passed = true;
	return slot;
}

/*
 * Reads `wanted` (LIMIT + OFFSET) joined rows into node->first, and sorts them. After the first
 * LIMIT rows, an out-of-order row (one that sorts before a row already read) is set aside, because
 * it could shift the rows of earlier result pages. With `takes_late_rows`, such rows are added if
 * the input runs out.
 */
static void
sort_first_rows(JoinNode *node, double wanted, bool takes_late_rows)
{
	Oid sortop = linitial_oid(((CustomScan *) node->filter.css.ss.ps.plan)->custom_private);
	Tuplestorestate *out_of_order = NULL;
	TupleTableSlot *slot;
	bool is_out_of_order;

	node->first = tuplesort_begin_heap(
		ExecGetResultType(node->input), 1, &node->order.ssup_attno, &sortop,
		&node->order.ssup_collation, &node->order.ssup_nulls_first, work_mem, NULL, TUPLESORT_NONE);
	for (double n = 0; n < wanted && (slot = read_row(node, &is_out_of_order)) != NULL;)
		if (n < node->limit || !is_out_of_order)
		{
			tuplesort_puttupleslot(node->first, slot);
			n++;
		}
		else if (takes_late_rows)
		{
			if (out_of_order == NULL)
				out_of_order = tuplestore_begin_heap(false, false, work_mem);
			tuplestore_puttupleslot(out_of_order, slot);
		}
	if (out_of_order != NULL)
	{
		while (node->has_ended && tuplestore_gettupleslot(out_of_order, true, false, node->sorted))
			tuplesort_puttupleslot(node->first, node->sorted);
		tuplestore_end(out_of_order);
	}
	tuplesort_performsort(node->first);
}

/*
 * Starts reading the joined rows of the vector index scan, and sorts the first LIMIT + OFFSET,
 * unless a node above sorts them by a score.
 */
static void
start_search(JoinNode *node)
{
	ScanNodes above = running_nodes_above(&node->filter.css.ss.ps);

	node->limit = running_limit(&above);
	node->counts = (JoinCounts){.earlier_cost = join_cost_of_rows(node->input)};
	node->has_ended = false;
	node->nsearches++;
	node->nprefiltered += node->prefilter.is_complete;
	node->is_started = true;
	node->is_scored = above.score != NULL;
	if (node->is_scored)
		return;
	/*
	 * Allow prechecks only during this call. The scan keeps a TOAST table open meanwhile, which is
	 * not allowed in an idle cursor.
	 */
	node->filter.allows_prechecks = true;
	sort_first_rows(node, node->limit + running_offset(&above), running_takes_late_rows(&above));
	node->filter.allows_prechecks = false;
}

static TupleTableSlot *
join_exec(CustomScanState *css)
{
	JoinNode *node = (JoinNode *) css;
	TupleTableSlot *slot = node->sorted;
	ExprContext *context = css->ss.ps.ps_ExprContext;
	bool is_out_of_order = true;

	if (!node->is_started)
		start_search(node);
	if (node->is_scored)
		slot = read_row(node, &is_out_of_order);
	else if (!tuplesort_gettupleslot(node->first, true, false, slot, NULL))
		while (slot != NULL && is_out_of_order)
			slot = read_row(node, &is_out_of_order);
	if (slot == NULL)
		return NULL;
	ResetExprContext(context);
	context->ecxt_scantuple = ExecCopySlot(css->ss.ss_ScanTupleSlot, slot);
	return css->ss.ps.ps_ProjInfo != NULL ? ExecProject(css->ss.ps.ps_ProjInfo)
										  : context->ecxt_scantuple;
}

static void
end_search(JoinNode *node)
{
	ExecClearTuple(node->sorted);
	if (node->first != NULL)
		tuplesort_end(node->first);
	node->first = NULL;
	node->is_started = false;
}

static void
join_end(CustomScanState *css)
{
	JoinNode *node = (JoinNode *) css;
	ListCell *cell;

	end_search(node);
	if (node->prefilter.btree != NULL)
		index_endscan(node->prefilter.btree);
	foreach (cell, css->custom_ps)
		ExecEndNode(lfirst(cell));
}

static void
join_rescan(CustomScanState *css)
{
	JoinNode *node = (JoinNode *) css;
	bool keeps_tid_set = true;
	ListCell *cell;

	end_search(node);
	/*
	 * The snapshot is the same, so the same rows pass the joins. Keep their collected TIDs, unless
	 * a parameter of the plans that collect them has changed.
	 */
	foreach (cell, css->custom_ps)
	{
		const PlanState *child = lfirst(cell);

		if (child != node->input && bms_overlap(css->ss.ps.chgParam, child->plan->allParam))
			keeps_tid_set = false;
	}
	if (!keeps_tid_set)
		join_prefilter_reset(&node->prefilter, node->required);
	foreach (cell, css->custom_ps)
	{
		PlanState *child = lfirst(cell);

		UpdateChangedParamSet(child, css->ss.ps.chgParam);
		/* ExecProcNode() restarts a plan whose parameters have changed */
		if (child->chgParam == NULL && (child == node->input || !keeps_tid_set))
			ExecReScan(child);
	}
}

static void
join_explain(CustomScanState *css, List *ancestors, ExplainState *es)
{
	const JoinNode *node = (const JoinNode *) css;

	if (!es->analyze || node->nsearches == 0)
		return;
	ExplainPropertyText("Join Strategy",
						node->nprefiltered == 0                 ? "lookups"
						: node->nprefiltered == node->nsearches ? "TID set"
																: "lookups, TID set",
						es);
}

static const CustomExecMethods join_exec_methods = {
	.CustomName = JOIN_NODE_NAME,
	.BeginCustomScan = join_begin,
	.ExecCustomScan = join_exec,
	.EndCustomScan = join_end,
	.ReScanCustomScan = join_rescan,
	.ExplainCustomScan = join_explain,
};

static Node *
join_create(CustomScan *plan)
{
	CustomScanState *css = (CustomScanState *) newNode(sizeof(JoinNode), T_CustomScanState);

	css->methods = &join_exec_methods;
	return (Node *) css;
}

const CustomScanMethods join_scan_methods = {
	.CustomName = JOIN_NODE_NAME,
	.CreateCustomScanState = join_create,
};
