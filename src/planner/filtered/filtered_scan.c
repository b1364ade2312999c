/*
 * filtered_scan.c: the executor node of a filtered scan.
 *
 * The node runs a scan of a vector index and gives it a RowFilter (scan/filter.h), through which
 * the index scan can request the TIDs of the rows that pass a child's conditions. The child then
 * builds its bitmap, as for a bitmap heap scan, or is read directly if it is a single btree scan.
 * The TID set is the intersection of the children that have ended.
 *
 * The index scan returns only rows in the TID set. It checks the conditions of the other children,
 * and of lossy ones, on each row. Only rows that are visible to the snapshot are returned, and the
 * executor applies the remaining conditions.
 *
 * A rescan restarts the index scan. The TID set is kept unless a child's parameters have changed.
 * Backward scans and mark/restore are not supported.
 *
 * Locks: the index is locked in the same mode as the table, until the transaction ends.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/genam.h"
#include "access/relscan.h"
#include "access/tableam.h"
#include "am/am.h"
#include "index/column/element.h"
#include "catalog/pg_am_d.h"
#include "commands/explain.h"
#include "compat.h"
#include "executor/executor.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "planner/filtered/filtered.h"
#include "scan/executor_internals.h"
#include "scan/filter.h"
#include "scan/strategy.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"

/* A child of the filtered scan: a bitmap plan that can supply the TIDs of matching rows. */
typedef struct Child
{
	TidSource source; /* first: TidSource is cast to Child */
	PlanState *plan;
	GuardValue guard;    /* for the present parameters */
	IndexScanDesc btree; /* direct scan of the child's btree; NULL until read_btree() opens it */
} Child;

/* Executor state of a filtered scan. */
typedef struct FilteredScanState
{
	CustomScanState css; /* has to be the first field */
	Relation index;
	ExprState *query; /* computes the vector that the scan searches for */
	ScanKeyData order;
	IndexScanDesc scan; /* scan of the vector index; NULL until the first row is fetched */
	bool started;       /* the scan has been started since the last rescan */
	List *guards;       /* ExprStates of the guards (filtered.h) of the first children */
	Child *children;
	int nchildren;
	double nkeys; /* how many keys of the access lists have been counted */
	MemoryContext tid_set_cxt;
	RowFilter filter; /* lets the vector index scan request TIDs from `children` */
	bool is_current;  /* `filter` has been set up for the present parameters */
	/* For EXPLAIN: number of TIDs that the children have supplied, summed over all rescans. */
	double rows;
	int64 lossy; /* for EXPLAIN: number of lossy heap blocks in all bitmaps */
} FilteredScanState;

static Node *filtered_create(CustomScan *plan);
static void filtered_begin(CustomScanState *css, EState *estate, int eflags);
static TupleTableSlot *filtered_exec(CustomScanState *css);
static void filtered_end(CustomScanState *css);
static void filtered_rescan(CustomScanState *css);
static void filtered_explain(CustomScanState *css, List *ancestors, ExplainState *es);

const CustomScanMethods filtered_scan_methods = {
	.CustomName = FILTERED_SCAN_NAME,
	.CreateCustomScanState = filtered_create,
};

static const CustomExecMethods filtered_exec_methods = {
	.CustomName = FILTERED_SCAN_NAME,
	.BeginCustomScan = filtered_begin,
	.ExecCustomScan = filtered_exec,
	.EndCustomScan = filtered_end,
	.ReScanCustomScan = filtered_rescan,
	.ExplainCustomScan = filtered_explain,
};

void
filtered_init(void)
{
	RegisterCustomScanMethods(&filtered_scan_methods);
}

static inline CustomScan *
filtered_node_plan(FilteredScanState *node)
{
	return castNode(CustomScan, node->css.ss.ps.plan);
}

static OpExpr *
distance_of(const CustomScan *plan)
{
	return linitial_node(OpExpr, plan->custom_exprs);
}

/* Returns the WHERE conditions that the children without a guard stand for, to recheck rows. */
static List *
conditions_of(const CustomScan *plan)
{
	return (List *) lsecond(plan->custom_exprs);
}

static Oid
index_of(const CustomScan *plan)
{
	return linitial_oid(plan->custom_private);
}

static Node *
filtered_create(CustomScan *plan)
{
	FilteredScanState *node = palloc0(sizeof(FilteredScanState));

	NodeSetTag(node, T_CustomScanState);
	node->css.methods = &filtered_exec_methods;
	return (Node *) node;
}

/*
 * Initializes the scan slot, the qual and the projection again, for the table's slot type.
 * ExecInitCustomScan() has set them up for virtual tuples, but this node fetches table tuples.
 */
static void
init_slot(FilteredScanState *node, EState *estate)
{
	ScanState *ss = &node->css.ss;
	Relation heap = ss->ss_currentRelation;

	/* a subquery that is listed twice would double the time of each walk of the plan */
	ss->ps.subPlan = NIL;
	EXEC_INIT_SCAN_TUPLE_SLOT(estate, ss, heap);
	ExecAssignScanProjectionInfo(ss);
	ss->ps.qual = ExecInitQual(ss->ps.plan->qual, &ss->ps);
}

/*
 * Initializes the ORDER BY scan key from the distance operator. start_scan() fills in the key's
 * argument, the query vector.
 */
static void
init_order(FilteredScanState *node)
{
	OpExpr *distance = distance_of(filtered_node_plan(node));
	int strategy;
	Oid left;
	Oid right;

	get_op_opfamily_properties(distance->opno, node->index->rd_opfamily[0], true, &strategy, &left,
							   &right);
	Assert(strategy == HNSWC_DISTANCE_STRATEGY);
	ScanKeyEntryInitialize(&node->order, SK_ORDER_BY, 1, strategy, right, distance->inputcollid,
						   distance->opfuncid, (Datum) 0);
	node->query = ExecInitExpr((Expr *) lsecond(distance->args), &node->css.ss.ps);
}

/* Returns the way in which a child finds its TIDs. */
static TidSetOrigin
origin_of(const Child *child)
{
	Oid method = IsA(child->plan, BitmapIndexScanState)
					 ? ((BitmapIndexScanState *) child->plan)->biss_RelationDesc->rd_rel->relam
					 : InvalidOid;

	return child->guard == GUARD_MANY_KEYS ? TIDS_FROM_KEYS
		   : method == BTREE_AM_OID        ? TIDS_FROM_BTREE
		   : method == GIN_AM_OID          ? TIDS_FROM_GIN
		   : method == BRIN_AM_OID         ? TIDS_FROM_RANGES
										   : TIDS_FROM_BITMAP;
}

static void
filtered_begin(CustomScanState *css, EState *estate, int eflags)
{
	FilteredScanState *node = (FilteredScanState *) css;
	CustomScan *plan = filtered_node_plan(node);
	List *conditions = conditions_of(plan);
	ListCell *cell;

	Assert(!(eflags & (EXEC_FLAG_BACKWARD | EXEC_FLAG_MARK)));
	init_slot(node, estate);
	foreach (cell, plan->custom_plans)
		css->custom_ps = lappend(css->custom_ps, ExecInitNode(lfirst(cell), estate, eflags));
	node->children = palloc0(list_length(css->custom_ps) * sizeof(Child));
	foreach (cell, css->custom_ps)
	{
		Child *child = &node->children[node->nchildren];
		int n = (int) list_nth_oid(plan->custom_private, 2 + node->nchildren++);

		child->plan = lfirst(cell);
		/* a constant stands for a condition that has to wait for the policies (match_paths.h) */
		if (n > 1 || (n == 1 && !IsA(linitial(conditions), Const)))
		{
			child->source.conditions =
				ExecInitQual(list_truncate(list_copy(conditions), n), &css->ss.ps);
			node->filter.conditions = lappend(node->filter.conditions, child->source.conditions);
		}
		conditions = list_copy_tail(conditions, n);
	}
	node->guards = ExecInitExprList(lthird(plan->custom_exprs), &css->ss.ps);
	if (eflags & EXEC_FLAG_EXPLAIN_ONLY)
		return;
	node->index =
		index_open(index_of(plan), exec_rt_fetch(plan->scan.scanrelid, estate)->rellockmode);
	init_order(node);
	node->filter.node = &css->ss.ps;
	node->filter.table_rows = Max(lsecond_oid(plan->custom_private), 1);
	node->tid_set_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw filtered scan", ALLOCSET_DEFAULT_SIZES);
}

/*
 * Adds TIDs from a child's btree to its TID set, until their cost exceeds `budget`. Returns true if
 * the btree scan has ended; otherwise the next call continues it. The child, a Bitmap Index Scan,
 * only supplies the index and the scan keys: unlike building its bitmap, a direct scan can pause,
 * is never lossy, and needs no sort.
 */
static bool
read_btree(FilteredScanState *node, Child *child, double budget)
{
	PlanState *plan = child->plan;
	BitmapIndexScanState *keys = (BitmapIndexScanState *) plan;
	TidSource *source = &child->source;
	int64 before = source->rows->nrows;
	double cost = 1;

	if (before == 0)
	{
		/* Rescanning the Bitmap Index Scan node evaluates its runtime scan keys. */
		ExecReScan(plan);
		if (child->btree == NULL)
			child->btree = INDEX_BEGINSCAN(&node->css.ss, keys->biss_RelationDesc,
										   plan->state->es_snapshot, keys->biss_NumScanKeys, 0);
		index_rescan(child->btree, keys->biss_ScanKeys, keys->biss_NumScanKeys, NULL, 0);
	}
	if (plan->instrument != NULL)
		InstrStartNode(plan->instrument);
	while (source->cost <= budget && (cost = internals_read_btree(child->btree, source->rows)) > 0)
		source->cost += cost + COST_OF_BUFFER;
	if (plan->instrument != NULL)
		InstrStopNode(plan->instrument, (double) (source->rows->nrows - before));
	/* an estimate that the rows have refuted gives way to twice their number */
	if (source->rows->nrows >= source->fraction * node->filter.table_rows)
		source->fraction = Min(2 * source->rows->nrows / node->filter.table_rows, 1);
	node->rows += cost == 0 ? (double) source->rows->nrows : 0;
	return cost == 0;
}

/* Runs a child's bitmap plan, and copies the bitmap to the child's TID set. */
static void
read_bitmap(FilteredScanState *node, Child *child)
{
	const FormData_pg_class *table = node->css.ss.ss_currentRelation->rd_rel;
	int rows_per_page = table->relpages > 0 && table->reltuples > 0
							? (int) Min(ceil(table->reltuples / table->relpages), TBM_MAX_ROWS)
							: TBM_MAX_ROWS;
	Node *bitmap;
	OffsetNumber offsets[TBM_MAX_ROWS];
	BitmapPages pages;

	/* the executor would restart only a child whose own parameters have changed */
	ExecReScan(child->plan);
	bitmap = MultiExecProcNode(child->plan);
	if (bitmap == NULL || !IsA(bitmap, TIDBitmap))
		elog(ERROR, "unrecognized result from subplan");
	BITMAP_BEGIN(&pages, (TIDBitmap *) bitmap);
	while (BITMAP_NEXT(&pages))
	{
		int n = BITMAP_ROWS(&pages, offsets);
		bool is_lossy = n < 0;

		if (is_lossy)
			tidset_add_page(child->source.rows, BITMAP_BLOCK(&pages), TBM_MAX_ROWS, rows_per_page);
		for (int i = 0; i < n; i++)
		{
			ItemPointerData tid;

			ItemPointerSet(&tid, BITMAP_BLOCK(&pages), offsets[i]);
			tidset_add(child->source.rows, &tid);
		}
		child->source.rows->recheck |= BITMAP_RECHECK(&pages);
		node->lossy += is_lossy;
		node->rows += Max(n, 0);
		CHECK_FOR_INTERRUPTS();
	}
	BITMAP_END(&pages);
	tbm_free((TIDBitmap *) bitmap);
}

/* The RowFilter.collect callback. */
static void
collect_rows(RowFilter *filter, TidSource *source, double budget)
{
	FilteredScanState *node = (FilteredScanState *) filter->node;
	MemoryContext old = MemoryContextSwitchTo(node->css.ss.ps.state->es_query_cxt);
	bool has_ended =
		source->origin != TIDS_FROM_BTREE || read_btree(node, (Child *) source, budget);

	if (source->origin != TIDS_FROM_BTREE)
		read_bitmap(node, (Child *) source);
	MemoryContextSwitchTo(old);
	if (!has_ended)
		return;
	filter->unread = list_delete_ptr(filter->unread, source);
	if (!source->rows->recheck)
		filter->unproven = list_delete_ptr(filter->unproven, source->conditions);
	if (filter->rows == NULL)
		filter->rows = source->rows;
	else
		tidset_intersect(filter->rows, source->rows);
	filter->rows->recheck = filter->unproven != NIL;
}

/* The RowFilter.count_keys callback. */
static double
count_keys(RowFilter *filter, double most)
{
	FilteredScanState *node = (FilteredScanState *) filter->node;
	MemoryContext old = MemoryContextSwitchTo(filter->node->state->es_query_cxt);
	double keys = node->nkeys > most ? node->nkeys : filtered_count_keys(filter->node, most);

	MemoryContextSwitchTo(old);
	node->nkeys = isinf(keys) ? 0 : keys;
	return keys;
}

/* Evaluates the guard of each child. Returns true if any of them has changed. */
static bool
test_guards(FilteredScanState *node)
{
	bool changed = false;

	for (int i = 0; i < node->nchildren; i++)
	{
		GuardValue guard = GUARD_USABLE;
		bool isnull;

		if (i < list_length(node->guards))
			guard = DatumGetInt32(ExecEvalExprSwitchContext(
				list_nth(node->guards, i), node->css.ss.ps.ps_ExprContext, &isnull));
		changed |= guard != node->children[i].guard;
		node->children[i].guard = guard;
	}
	return changed;
}

/*
 * Discards the TIDs collected from the children, and sets node->filter up to collect them again on
 * demand. If no child is usable, the vector index is searched without a bitmap.
 */
static void
reset_filter(FilteredScanState *node)
{
	RowFilter *filter = &node->filter;
	MemoryContext old = MemoryContextSwitchTo(node->tid_set_cxt);

	MemoryContextReset(node->tid_set_cxt);
	filter->unread = NIL;
	filter->planned = filter->table_rows;
	for (Child *child = node->children; child < node->children + node->nchildren; child++)
	{
		const Plan *plan = child->plan->plan;
		TidSource *source = &child->source;

		if (child->guard == GUARD_UNUSABLE)
			continue;
		*source = (TidSource){origin_of(child), source->conditions};
		source->fraction = source->planned = Min(Max(plan->plan_rows, 1) / filter->table_rows, 1);
		if (source->origin != TIDS_FROM_BTREE)
			source->cost = plan->total_cost / Max(cpu_tuple_cost, DBL_MIN);
		source->rows = tidset_create(node->tid_set_cxt);
		filter->unread = lappend(filter->unread, source);
		filter->planned *= source->planned;
	}
	filter->rows = NULL;
	filter->unproven = list_copy(filter->conditions);
	filter->collect = filter->unread != NIL ? collect_rows : NULL;
	filter->count_keys = count_keys;
	node->nkeys = 0;
	node->is_current = true;
	MemoryContextSwitchTo(old);
}

/* Starts or restarts the index scan, with the current value of the vector to search for. */
static void
start_scan(FilteredScanState *node)
{
	EState *estate = node->css.ss.ps.state;
	ExprContext *econtext = node->css.ss.ps.ps_ExprContext;
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	bool isnull;
	Datum query;

	/* The index is not open under EXPLAIN without ANALYZE, but then no rows are fetched. */
	Assert(!node->started && node->index != NULL);
	/*
	 * The query vector is evaluated in per-tuple memory, which is reset for each row. Copy it to
	 * per-query memory, because the scan key has to stay valid for the whole scan.
	 */
	query = ExecEvalExprSwitchContext(node->query, econtext, &isnull);
	if (node->order.sk_argument != 0)
		pfree(DatumGetPointer(node->order.sk_argument));
	node->order.sk_argument = isnull ? 0 : datumCopy(query, false, -1);
	node->order.sk_flags = SK_ORDER_BY | (isnull ? SK_ISNULL : 0);
	MemoryContextSwitchTo(old);
	if (node->scan == NULL)
		node->scan = INDEX_BEGINSCAN(&node->css.ss, node->index, estate->es_snapshot, 0, 1);
	if (test_guards(node) || !node->is_current)
		reset_filter(node);
	scan_set_filter(node->scan, &node->filter);
	index_rescan(node->scan, NULL, 0, &node->order, 1);
	node->started = true;
}

/* Returns the index scan's next row, or an empty slot at the end. ExecScan() applies the qual. */
static TupleTableSlot *
filtered_next(ScanState *ss)
{
	FilteredScanState *node = (FilteredScanState *) ss;
	TupleTableSlot *slot = ss->ss_ScanTupleSlot;

	if (!node->started)
		start_scan(node);
	return index_getnext_slot(node->scan, ForwardScanDirection, slot) ? slot : ExecClearTuple(slot);
}

/*
 * EvalPlanQual recheck: returns true if the new version of a concurrently updated row still passes
 * the bitmap's conditions.
 */
static bool
filtered_recheck(ScanState *ss, TupleTableSlot *slot)
{
	ListCell *cell;

	ss->ps.ps_ExprContext->ecxt_scantuple = slot;
	foreach (cell, ((FilteredScanState *) ss)->filter.conditions)
		if (!ExecQualAndReset(lfirst(cell), ss->ps.ps_ExprContext))
			return false;
	return true;
}

static TupleTableSlot *
filtered_exec(CustomScanState *css)
{
	return ExecScan(&css->ss, filtered_next, filtered_recheck);
}

static void
filtered_end(CustomScanState *css)
{
	FilteredScanState *node = (FilteredScanState *) css;
	ListCell *cell;

	if (css->ss.ss_ScanTupleSlot)
		ExecClearTuple(css->ss.ss_ScanTupleSlot);
	for (int i = 0; i < node->nchildren; i++)
		if (node->children[i].btree != NULL)
			index_endscan(node->children[i].btree);
	foreach (cell, css->custom_ps)
		ExecEndNode(lfirst(cell));
	if (node->scan)
		index_endscan(node->scan);
	if (node->index)
		index_close(node->index, NoLock);
}

static void
filtered_rescan(CustomScanState *css)
{
	FilteredScanState *node = (FilteredScanState *) css;
	ListCell *cell;

	if (css->ss.ps.chgParam != NULL)
		foreach (cell, css->custom_ps)
			UpdateChangedParamSet(lfirst(cell), css->ss.ps.chgParam);
	/*
	 * Discard the TIDs of matching rows only if parameters have changed for a bitmap plan that may
	 * have supplied them. Otherwise they are still valid, because a rescan uses the same snapshot.
	 */
	for (int i = 0; i < node->nchildren; i++)
		if (node->children[i].guard != GUARD_UNUSABLE && node->children[i].plan->chgParam != NULL)
			node->is_current = false;
	node->started = false;
	ExecScanReScan(&css->ss);
}

/* Adds an expression of the plan to EXPLAIN's output. */
static void
explain_expression(const char *label, Node *expr, CustomScanState *css, List *ancestors,
				   ExplainState *es)
{
	List *context = set_deparse_context_plan(es->deparse_cxt, css->ss.ps.plan, ancestors);

	ExplainPropertyText(label, deparse_expression(expr, context, es->verbose, false), es);
}

static void
filtered_explain(CustomScanState *css, List *ancestors, ExplainState *es)
{
	FilteredScanState *node = (FilteredScanState *) css;
	CustomScan *plan = filtered_node_plan(node);
	ScanCounters counters;

	ExplainPropertyText("Index Name", get_rel_name(index_of(plan)), es);
	explain_expression("Order By", (Node *) distance_of(plan), css, ancestors, es);
	if (conditions_of(plan) != NIL)
		explain_expression("Recheck Cond", (Node *) make_ands_explicit(conditions_of(plan)), css,
						   ancestors, es);
	if (!es->analyze)
		return;
	if (!scan_counters(node->scan, &counters))
		return;
	ExplainPropertyText("Strategy", counters_strategy(&counters), es);
	if (counters.rounds > 0 || es->format != EXPLAIN_FORMAT_TEXT)
		ExplainPropertyInteger(counters.kind->extent_label, NULL, counters.extent, es);
	ExplainPropertyFloat("Bitmap Rows", NULL, node->rows, 0, es);
	if (node->lossy > 0 || es->format != EXPLAIN_FORMAT_TEXT)
		ExplainPropertyInteger("Lossy Heap Blocks", NULL, node->lossy, es);
	ExplainPropertyInteger("Nodes Visited", NULL, counters.entries, es);
	ExplainPropertyInteger("Rows Reranked", NULL, counters.reranked, es);
	if (counters.table_rows > 0 || es->format != EXPLAIN_FORMAT_TEXT)
		ExplainPropertyInteger("Rows Read from Table", NULL, counters.table_rows, es);
	if (css->ss.ps.instrument->nfiltered2 > 0 || es->format != EXPLAIN_FORMAT_TEXT)
		ExplainPropertyFloat("Rows Removed by Index Recheck", NULL,
							 css->ss.ps.instrument->nfiltered2, 0, es);
	if (counters.hint != NULL)
		ExplainPropertyText("Hint", counters.hint, es);
}
