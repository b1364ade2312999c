/*
 * filtered_scan.c: the executor node of a filtered scan.
 *
 * The node runs a scan of a vector index and gives it a RowFilter (scan/filter.h), through which
 * the index scan can request the TID set: the TIDs of the rows that pass the bitmap's conditions. A
 * child node then builds its bitmap, as for a bitmap heap scan, and the bitmap is copied to the TID
 * set. Children that are single btree scans are instead read directly and alternately, and the
 * first one to end supplies the TID set.
 *
 * Once the TID set is complete, the index scan returns only rows in it. Before that, or if the
 * bitmap is lossy, the index scan checks the bitmap's conditions on each row. Only rows that are
 * visible to the snapshot are returned, and the executor applies the remaining conditions.
 *
 * A rescan restarts the index scan. The bitmap is built again only if the child's parameters have
 * changed. Backward scans and mark/restore are not supported.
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
#include "planner/rewrite/rewrite.h"
#include "scan/filter.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"

/* Number of TIDs that read_btrees() reads from one btree before it switches to the next. */
#define ROWS_PER_TURN 128

/* A child of the filtered scan: a bitmap plan that can supply the TIDs of matching rows. */
typedef struct Child
{
	PlanState *plan;
	/*
	 * False if the bitmap is for a filter that the current parameter values turn off, such as `$1
	 * IS NULL OR owner = $1` with a null $1.
	 */
	bool is_usable;
	/*
	 * The bitmap is for an access list with many keys. It cannot return a row before it has read
	 * all of them, so it is used only if a search finds too few rows.
	 */
	bool has_many_keys;
	TidSet *rows;        /* the TIDs read from this child so far */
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
	/*
	 * ExprStates of the guards (filtered.h). The bitmap plan children[i] may be used only if guard
	 * i is true. Children beyond the end of this list are for conditions that always apply.
	 */
	List *guards;
	Child *children;
	int nchildren;
	/* the first usable child, but not one with many keys if there are others; or NULL */
	Child *first;
	Child *whole; /* the child whose bitmap is built in full on request, or NULL */
	double nkeys; /* if `whole` has many keys: how many of them have been counted */
	MemoryContext tid_set_cxt;
	/*
	 * Lets the vector index scan request the TIDs of matching rows from the bitmap plans in
	 * `children`. filter.rows is NULL before the first scan, after changed parameters have made the
	 * TIDs stale, and if the parameters turn off the filters of all bitmap plans.
	 */
	RowFilter filter;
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
static void collect_rows(RowFilter *filter, IndexScanDesc scan, double most);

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

/*
 * Returns the WHERE conditions that the bitmap stands for, to recheck rows. Returns NIL if run-time
 * parameters decide which child bitmap plan applies; the node's qual then has all conditions.
 */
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
	Oid method = IsA(child->plan, BitmapIndexScanState) && !child->has_many_keys
					 ? ((BitmapIndexScanState *) child->plan)->biss_RelationDesc->rd_rel->relam
					 : InvalidOid;

	return method == BTREE_AM_OID  ? TIDS_FROM_BTREE
		   : method == BRIN_AM_OID ? TIDS_FROM_RANGES
								   : TIDS_FROM_BITMAP;
}

static void
filtered_begin(CustomScanState *css, EState *estate, int eflags)
{
	FilteredScanState *node = (FilteredScanState *) css;
	CustomScan *plan = filtered_node_plan(node);
	ListCell *cell;

	Assert(!(eflags & (EXEC_FLAG_BACKWARD | EXEC_FLAG_MARK)));
	init_slot(node, estate);
	foreach (cell, plan->custom_plans)
		css->custom_ps = lappend(css->custom_ps, ExecInitNode(lfirst(cell), estate, eflags));
	node->children = palloc0(list_length(css->custom_ps) * sizeof(Child));
	foreach (cell, css->custom_ps)
		node->children[node->nchildren++].plan = lfirst(cell);
	node->guards = ExecInitExprList(lthird(plan->custom_exprs), &css->ss.ps);
	node->filter.conditions = ExecInitQual(conditions_of(plan), &css->ss.ps);
	if (eflags & EXEC_FLAG_EXPLAIN_ONLY)
		return;
	node->index =
		index_open(index_of(plan), exec_rt_fetch(plan->scan.scanrelid, estate)->rellockmode);
	init_order(node);
	node->filter.node = &css->ss.ps;
	node->tid_set_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw filtered scan", ALLOCSET_DEFAULT_SIZES);
}

/*
 * Adds TIDs from a child's btree to child->rows, until that TID set has more than `most` rows.
 * Returns true if the btree scan has ended; otherwise the next call continues it. The child, a
 * Bitmap Index Scan, only supplies the index and the scan keys: unlike building its bitmap, a
 * direct scan can pause, is never lossy, and needs no sort.
 */
static bool
read_btree(FilteredScanState *node, Child *child, double most)
{
	PlanState *plan = child->plan;
	BitmapIndexScanState *keys = (BitmapIndexScanState *) plan;
	TidSet *rows = child->rows;
	int64 before = rows->nrows;
	ItemPointer tid;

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
	while (rows->nrows <= most &&
		   (tid = index_getnext_tid(child->btree, ForwardScanDirection)) != NULL)
		tidset_add(rows, tid);
	if (plan->instrument != NULL)
		InstrStopNode(plan->instrument, (double) (rows->nrows - before));
	return rows->nrows <= most;
}

/*
 * Finds the btree with the fewest matching rows, among the child plans whose conditions apply.
 * Reads the btrees alternately, until one ends or each has returned more than `most` TIDs. If one
 * ends, stores its TIDs in node->filter.rows, to restrict the vector search, and returns true. Any
 * one btree is enough, because each returns a superset of the rows that pass WHERE.
 */
static bool
read_btrees(FilteredScanState *node, double most)
{
	while (node->first->rows->nrows <= most)
	{
		double turn = Min(node->first->rows->nrows + ROWS_PER_TURN, most);

		for (Child *child = node->first; child < node->children + node->nchildren; child++)
			if (child->is_usable && origin_of(child) == TIDS_FROM_BTREE &&
				read_btree(node, child, turn))
			{
				node->filter.rows = child->rows;
				node->filter.expected = child->plan->plan->plan_rows;
				node->rows += (double) child->rows->nrows;
				return true;
			}
	}
	return false;
}

/* Runs a child's bitmap plan, and copies the bitmap to the child's TID set. */
static void
read_bitmap(FilteredScanState *node, Child *child)
{
	const FormData_pg_class *table = node->css.ss.ss_currentRelation->rd_rel;
	int rows_per_page = table->relpages > 0 && table->reltuples > 0
							? (int) Min(ceil(table->reltuples / table->relpages), TBM_MAX_ROWS)
							: TBM_MAX_ROWS;
	Node *bitmap = MultiExecProcNode(child->plan);
	OffsetNumber offsets[TBM_MAX_ROWS];
	BitmapPages pages;

	if (bitmap == NULL || !IsA(bitmap, TIDBitmap))
		elog(ERROR, "unrecognized result from subplan");
	BITMAP_BEGIN(&pages, (TIDBitmap *) bitmap);
	while (BITMAP_NEXT(&pages))
	{
		int n = BITMAP_ROWS(&pages, offsets);
		bool is_lossy = n < 0;

		if (is_lossy)
			tidset_add_page(child->rows, BITMAP_BLOCK(&pages), TBM_MAX_ROWS, rows_per_page);
		for (int i = 0; i < n; i++)
		{
			ItemPointerData tid;

			ItemPointerSet(&tid, BITMAP_BLOCK(&pages), offsets[i]);
			tidset_add(child->rows, &tid);
		}
		child->rows->recheck |= BITMAP_RECHECK(&pages);
		node->lossy += is_lossy;
		node->rows += Max(n, 0);
		CHECK_FOR_INTERRUPTS();
	}
	BITMAP_END(&pages);
	tbm_free((TIDBitmap *) bitmap);
	node->filter.rows = child->rows;
	node->filter.expected = child->plan->plan->plan_rows;
}

/*
 * The RowFilter.collect callback, by which the vector index scan requests the TIDs of matching
 * rows. Btrees pause after more than `most` TIDs; any other bitmap is built in full. Sets
 * filter->is_complete if filter->rows then has all TIDs.
 */
static void
collect_rows(RowFilter *filter, IndexScanDesc scan, double most)
{
	FilteredScanState *node = (FilteredScanState *) filter->node;
	MemoryContext old = MemoryContextSwitchTo(node->css.ss.ps.state->es_query_cxt);
	bool is_complete = true;

	if (!isinf(most) || node->whole == NULL)
		is_complete = read_btrees(node, most);
	else
	{
		/*
		 * With guards, a rescan may switch back to a child that has already run. Rescan that child
		 * explicitly, because the executor does so only if the child's own parameters have changed.
		 */
		if (node->guards != NIL)
			ExecReScan(node->whole->plan);
		read_bitmap(node, node->whole);
	}
	MemoryContextSwitchTo(old);
	filter->is_complete = is_complete;
}

/* The RowFilter.count_keys callback. */
static double
count_keys(RowFilter *filter, double most)
{
	FilteredScanState *node = (FilteredScanState *) filter->node;
	MemoryContext old = MemoryContextSwitchTo(filter->node->state->es_query_cxt);
	double keys = node->nkeys > most ? node->nkeys : rewrite_policy_count_keys(filter->node, most);

	MemoryContextSwitchTo(old);
	node->nkeys = isinf(keys) ? 0 : keys;
	return keys;
}

/* Sets the flags of each child by evaluating its guard. Returns true if any of them has changed. */
static bool
test_guards(FilteredScanState *node)
{
	bool changed = false;

	for (int i = 0; i < node->nchildren; i++)
	{
		Child *child = &node->children[i];
		bool isnull = false;
		bool is_usable = i >= list_length(node->guards) ||
						 DatumGetBool(ExecEvalExprSwitchContext(
							 list_nth(node->guards, i), node->css.ss.ps.ps_ExprContext, &isnull)) ||
						 isnull;

		changed |= is_usable != child->is_usable || isnull != child->has_many_keys;
		child->is_usable = is_usable;
		child->has_many_keys = isnull;
	}
	return changed;
}

/*
 * Discards the TIDs collected from the child bitmap plans, and sets node->filter up to collect them
 * again on demand. Row count and cost are estimated from the first usable child. If there is none,
 * the vector index is searched without a bitmap.
 */
static void
reset_filter(FilteredScanState *node)
{
	Child *many_keys = NULL;

	MemoryContextReset(node->tid_set_cxt);
	node->first = NULL;
	for (Child *child = node->children + node->nchildren; child-- > node->children;)
	{
		child->rows = tidset_create(node->tid_set_cxt);
		if (child->has_many_keys)
			many_keys = child;
		else if (child->is_usable)
			node->first = child;
	}
	if (node->first == NULL)
		node->first = many_keys;
	node->filter.is_complete = false;
	node->filter.rows = NULL;
	node->filter.collect = NULL;
	if (node->first == NULL)
		return;
	node->filter.rows = node->first->rows;
	node->filter.collect = collect_rows;
	node->filter.origin = origin_of(node->first);
	node->filter.expected = node->first->plan->plan->plan_rows;
	node->whole = node->filter.origin == TIDS_FROM_BTREE ? many_keys : node->first;
	node->filter.count_keys = node->whole != NULL && node->whole->has_many_keys ? count_keys : NULL;
	node->nkeys = 0;
	if (node->whole != NULL)
		node->filter.collect_cost =
			node->whole->plan->plan->total_cost / Max(cpu_tuple_cost, DBL_MIN);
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
	if (test_guards(node) || node->filter.rows == NULL)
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
	ss->ps.ps_ExprContext->ecxt_scantuple = slot;
	return ExecQualAndReset(((FilteredScanState *) ss)->filter.conditions, ss->ps.ps_ExprContext);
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
		if (node->children[i].is_usable && node->children[i].plan->chgParam != NULL)
			node->filter.rows = NULL;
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
}
