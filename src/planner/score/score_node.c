/*
 * score_node.c: the executor node that returns rows by a score, or the best row of each group.
 *
 * Scores are compared as keys: float8 values, negated for DESC, so that smaller is better. The node
 * reads the rows of its input nearest first, into a priority queue by key. The distance of the last
 * row gives a bound for the scores of all later rows (query/score.h). A row whose score is better
 * than the bound is ready to be returned. Source: the threshold algorithm of Fagin, Lotem and Naor
 * (PODS 2001).
 *
 * The node returns its first row when LIMIT rows are ready, or when it has read all rows. Its
 * second child, the exact plan, runs instead if rows may be needed that the input lacks, if the
 * scans have used up their budget of rows, or if the ready rows do not fit in half of work_mem.
 *
 * An OFFSET, or a join above the node, asks for more rows than the LIMIT. Then a row of the input
 * or of the exact plan is skipped unless its score is worse than the last score returned. All rows
 * with equal scores become ready together, so no row is returned twice. The OFFSET has no influence
 * on the rows that the node returns, so all result pages are parts of one sequence.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "commands/explain.h"
#include "compat.h"
#include "executor/executor.h"
#include "lib/pairingheap.h"
#include "lib/rbtree.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "planner/score/score_node.h"
#include "query/running_plan.h"
#include "query/score.h"
#include "utils/datum.h"
#include "utils/memutils.h"
#include "utils/ruleutils.h"
#include "utils/sortsupport.h"

/*
 * Maximum block size of the memory context for buffered rows, in bytes. Larger blocks could exceed
 * a small work_mem.
 */
#define MAX_BLOCK_SIZE (16 * 1024)
/*
 * The index scans below the node search for this many times LIMIT nearest rows at once.
 * The node reads more rows than it returns, because the nearest need not score best.
 */
#define SORTED_PER_ROW 2

/* A buffered input row. */
typedef struct Row
{
	pairingheap_node heap_node; /* must be first: pairing heap nodes are cast to Row */
	double key;
	HeapTuple tuple;
} Row;

/* A group of GROUP BY or DISTINCT ON with its best row so far, in the tree RowStore.groups. */
typedef struct RowGroup
{
	RBTNode tree_node; /* must be first: tree nodes are cast to RowGroup */
	Row *best;
} RowGroup;

/* Sort keys for comparing two buffered rows, by ORDER BY, by group or within a group. */
typedef struct RowOrder
{
	TupleDesc desc;
	int nkeys;
	SortSupport keys;
} RowOrder;

/*
 * The rows that a score node has read from its input, allocated in `cxt`. A row is "waiting" while
 * an unread row could still sort before it, and then becomes "ready" to be returned.
 */
typedef struct RowStore
{
	MemoryContext cxt;
	pairingheap *waiting; /* rows that an unread row may still beat, best first */
	Size waiting_size;    /* memory of the rows in `waiting`, in bytes */
	/*
	 * Smallest key of the rows that were dropped to stay within work_mem; NaN if none was. Only
	 * rows with smaller keys can still become ready.
	 */
	double cutoff;
	List *ready;   /* rows that no unread row can beat; sorted before being returned */
	int nreturned; /* number of rows in `ready` that have been returned */
	/*
	 * The GROUP BY or DISTINCT ON groups that have had a row in `ready`, so that their other rows
	 * can be dropped; NULL if the query has no groups.
	 */
	RBTree *groups;
	Size ready_size; /* memory of `ready` and `groups`, in bytes */
} RowStore;

/* Executor state of a score node. */
typedef struct ScoreState
{
	ScoreReader reader; /* must be first: it begins with the node's CustomScanState */
	/*
	 * Number of rows that the index scans may still read. If it becomes negative, the node switches
	 * to the exact plan.
	 */
	double budget;
	ScanEnd end; /* whether the finished index scans may have omitted null or zero vectors */
	Score *score;
	List *operands; /* ExprStates of run-time constants in the first sort key, such as $2 */
	RowOrder order;
	RowOrder group;
	RowOrder within;
	RowStore rows;
	bool started;   /* a row has been asked for since the last rescan */
	int64 nstarts;  /* after the first start, the children need a rescan */
	double most;    /* no more rows are asked for: LIMIT + OFFSET, or ALL_ROWS */
	bool has_ended; /* the input (the child ordered by distance) has no more rows */
	bool is_exact;  /* the node has switched to the exact plan, which uses no vector index */
	int64 nread;    /* number of rows read from the input since the last rescan */
	/*
	 * Key of the worst row in the batches released for output so far; NaN before the first batch.
	 * Rows that arrive later are skipped unless their key is greater, to avoid duplicates and keep
	 * the order.
	 */
	double last_key;
	/*
	 * EXPLAIN ANALYZE shows the remaining fields. `bound` also affects execution: a buffered row
	 * may be returned only if it sorts before `bound`.
	 */
	double bound; /* best key (score, negated for DESC) of any unread row; initially NaN */
	int64 total_read;
	int64 exact_runs;
	Size peak_size;
} ScoreState;

static inline void *
private_of(const ScoreState *node, ScorePrivate element)
{
	return list_nth(((const CustomScan *) node->reader.css.ss.ps.plan)->custom_private, element);
}

static inline PlanState *
input_of(const ScoreState *node)
{
	return linitial(node->reader.css.custom_ps);
}

static inline PlanState *
exact_of(const ScoreState *node)
{
	return lsecond(node->reader.css.custom_ps);
}

static int
compare_rows(const RowOrder *order, const Row *a, const Row *b)
{
	for (SortSupport key = order->keys; key < order->keys + order->nkeys; key++)
	{
		bool a_isnull;
		bool b_isnull;
		Datum x = fastgetattr(a->tuple, key->ssup_attno, order->desc, &a_isnull);
		Datum y = fastgetattr(b->tuple, key->ssup_attno, order->desc, &b_isnull);
		int result = ApplySortComparator(x, a_isnull, y, b_isnull, key);

		if (result != 0)
			return result;
	}
	return 0;
}

/*
 * Comparator for the pairing heap of rows. It is inverted because pairingheap keeps the greatest
 * element on top, and the best row has the smallest key.
 */
static int
compare_waiting(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	return (((const Row *) a)->key < ((const Row *) b)->key) -
		   (((const Row *) a)->key > ((const Row *) b)->key);
}

static int
compare_ready(const void *a, const void *b, void *order)
{
	CHECK_FOR_INTERRUPTS();
	return compare_rows(order, lfirst((const ListCell *) a), lfirst((const ListCell *) b));
}

static int
compare_groups(const RBTNode *a, const RBTNode *b, void *node)
{
	return compare_rows(&((ScoreState *) node)->group, ((const RowGroup *) a)->best,
						((const RowGroup *) b)->best);
}

/*
 * Combiner for rbt_insert(), called if a new row's group exists already. If the new row is better
 * than the group's best row, swaps their contents. So the list of rows to return, which points to
 * the best row, stays valid, and the caller always frees the new Row.
 */
static void
keep_best(RBTNode *group, const RBTNode *other, void *node)
{
	Row *best = ((RowGroup *) group)->best;
	Row *row = ((const RowGroup *) other)->best;
	Row worse = *best;

	if (compare_rows(&((ScoreState *) node)->within, row, best) >= 0)
		return;
	*best = *row;
	*row = worse;
}

static RBTNode *
allocate_group(void *arg)
{
	RowStore *rows = &((ScoreState *) arg)->rows;
	RBTNode *group = MemoryContextAlloc(rows->cxt, sizeof(RowGroup));

	rows->ready_size += GetMemoryChunkSpace(group);
	return group;
}

/*
 * Returns the bytes that a buffered row counts against work_mem. Includes two list cells, because a
 * List grows by doubling and may be half empty.
 */
static Size
row_size(Row *row)
{
	return GetMemoryChunkSpace(row) + GetMemoryChunkSpace(row->tuple) + 2 * sizeof(ListCell);
}

/* Frees a row, and subtracts its bytes from the memory counter *size. */
static void
free_row(Row *row, Size *size)
{
	*size -= row_size(row);
	heap_freetuple(row->tuple);
	pfree(row);
}

/* Frees all buffered rows and groups, and leaves node->rows empty and ready for use. */
static void
reset_rows(ScoreState *node)
{
	MemoryContext cxt = node->rows.cxt;
	MemoryContext old = MemoryContextSwitchTo(cxt);

	MemoryContextReset(cxt);
	node->rows = (RowStore){cxt, pairingheap_allocate(compare_waiting, NULL), .cutoff = NAN};
	if (node->group.nkeys > 0)
		node->rows.groups =
			rbt_create(sizeof(RowGroup), compare_groups, keep_best, allocate_group, NULL, node);
	MemoryContextSwitchTo(old);
}

/*
 * Saves memory by dropping the rows with the worst scores from rows->waiting, until the rest take
 * at most `size` bytes. Records the best dropped key in rows->cutoff, because the buffered rows are
 * incomplete from that key on.
 */
static void
drop_worst(RowStore *rows, Size size)
{
	pairingheap all = *rows->waiting;
	Size kept = 0;

	pairingheap_reset(rows->waiting);
	while (!pairingheap_is_empty(&all))
	{
		Row *row = (Row *) pairingheap_remove_first(&all);

		kept += row_size(row);
		if (kept <= size)
			pairingheap_add(rows->waiting, &row->heap_node);
		else
		{
			rows->cutoff = fmin(rows->cutoff, row->key);
			free_row(row, &rows->waiting_size);
		}
	}
}

/*
 * Copies a row of the input into the priority queue. Skips the row if it is no better than a row
 * dropped for lack of memory, or no worse than a row already returned. The tests are negated
 * because `cutoff` and `last_key`, the keys of those two rows, are NaN until they are set.
 */
static void
add_row(ScoreState *node, TupleTableSlot *slot, double key)
{
	RowStore *rows = &node->rows;
	MemoryContext old = MemoryContextSwitchTo(rows->cxt);

	if (!(key >= rows->cutoff) && !(key <= node->last_key))
	{
		Row *row = palloc(sizeof(Row));

		*row = (Row){.key = key, .tuple = ExecCopySlotHeapTuple(slot)};
		rows->waiting_size += row_size(row);
		pairingheap_add(rows->waiting, &row->heap_node);
	}
	MemoryContextSwitchTo(old);
}

/*
 * Returns true if the node has seen every row of the result: its input has ended, the index scans
 * have omitted no null or zero vectors, and no row was dropped for lack of memory.
 */
static bool
has_all_rows(const ScoreState *node)
{
	return node->has_ended && node->end == SCAN_END_ALL_ROWS && isnan(node->rows.cutoff);
}

/*
 * Moves rows from the priority queue to the output list `ready` if they sort before every row that
 * is unread or was dropped for lack of memory. If the query has groups, keeps only the best row of
 * each.
 */
static void
make_ready(ScoreState *node)
{
	RowStore *rows = &node->rows;
	MemoryContext old = MemoryContextSwitchTo(rows->cxt);

	while (!pairingheap_is_empty(rows->waiting) &&
		   (has_all_rows(node) ||
			((Row *) pairingheap_first(rows->waiting))->key < fmin(node->bound, rows->cutoff)))
	{
		RowGroup group = {.best = (Row *) pairingheap_remove_first(rows->waiting)};
		bool is_new = true;

		rows->waiting_size -= row_size(group.best);
		rows->ready_size += row_size(group.best);
		if (rows->groups != NULL)
			(void) rbt_insert(rows->groups, &group.tree_node, &is_new);
		if (is_new)
			rows->ready = lappend(rows->ready, group.best);
		else
			free_row(group.best, &rows->ready_size);
	}
	MemoryContextSwitchTo(old);
}

/*
 * Evaluates the row-independent parts of the score, such as $2 in $2 * distance + rating. Returns
 * false if, with these values, far rows can score as well as near ones, so that the node would have
 * to read the whole index.
 */
static bool
set_operands(ScoreState *node)
{
	ListCell *cell;

	foreach (cell, node->operands)
	{
		bool isnull;
		Datum value = ExecEvalExpr(lfirst(cell), node->reader.css.ss.ps.ps_ExprContext, &isnull);

		score_set_operand(node->score, foreach_current_index(cell), value, isnull);
	}
	return score_is_bounded(node->score);
}

/*
 * Buffers the next row in the order of the distance, and updates node->bound, the best score that
 * an unread row can have. Returns false if the exact plan has to take over: the scans have read
 * more rows than the planner allowed, the input has ended and no scan has reported whether it
 * omitted null or zero vectors, or the distance gives no bound for the scores of farther rows.
 */
static bool
read_row(ScoreState *node)
{
	TupleTableSlot *slot = ExecProcNode(input_of(node));
	ExprContext *context = node->reader.css.ss.ps.ps_ExprContext;
	MemoryContext old;
	bool isnull;
	Datum value;
	double distance;
	bool is_bounded;

	if (node->budget < 0)
		return false;
	if (TupIsNull(slot))
	{
		node->has_ended = true;
		node->bound = score_bound_unindexed(node->score);
		return node->end != SCAN_END_UNKNOWN;
	}
	node->total_read++;
	value = slot_getattr(slot, SCORE_DISTANCE_COLUMN, &isnull);
	distance = isnull ? NAN : DatumGetFloat8(value);
	ResetExprContext(context);
	old = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
	/*
	 * Evaluate the score's row-independent parts only when the first row arrives. They may raise
	 * errors, which an ordinary plan would not raise for an empty result.
	 */
	is_bounded = (node->nread++ > 0 || set_operands(node)) && !isnan(distance);
	if (is_bounded)
	{
		node->bound = score_bound(
			node->score, intVal(private_of(node, SCORE_IS_SIMILARITY)) ? -distance : distance);
		value = slot_getattr(slot, node->order.keys[0].ssup_attno, &isnull);
		add_row(node, slot, score_key(node->score, value, isnull));
	}
	MemoryContextSwitchTo(old);
	return is_bounded;
}

/*
 * Replaces rows->ready by the next sorted batch of results. Reads the input until `wanted` rows are
 * known to beat all unread rows, or all rows have been read. Returns false if the exact plan has to
 * take over, for example because memory is short or the input has ended but may have omitted null
 * or zero vectors.
 */
static bool
read_rows(ScoreState *node, double wanted)
{
	RowStore *rows = &node->rows;
	Size limit = (Size) work_mem * 1024;
	ListCell *cell;

	foreach (cell, rows->groups == NULL ? rows->ready : NIL)
		free_row(lfirst(cell), &rows->ready_size);
	list_free(rows->ready);
	rows->ready = NIL;
	rows->nreturned = 0;
	while (list_length(rows->ready) < wanted && !has_all_rows(node))
	{
		CHECK_FOR_INTERRUPTS();
		if (node->has_ended || (node->nread > 0 && node->bound >= rows->cutoff) ||
			rows->ready_size > limit / 2 || !read_row(node))
			return false;
		make_ready(node);
		node->peak_size = Max(node->peak_size, rows->waiting_size + rows->ready_size);
		if (rows->waiting_size + rows->ready_size > limit)
			drop_worst(rows, limit / 4);
	}
	if (rows->ready == NIL)
		return true;
	qsort_arg(rows->ready->elements, list_length(rows->ready), sizeof(ListCell), compare_ready,
			  &node->order);
	node->last_key = ((Row *) llast(rows->ready))->key;
	return true;
}

/*
 * Prepares a child for its first row since the node's last rescan. A child with changed parameters
 * is rescanned by the executor when it is asked for a row.
 */
static void
restart_child(const ScoreState *node, PlanState *child)
{
	if (node->nstarts > 1 && child->chgParam == NULL)
		ExecReScan(child);
}

/* Resets the node before the first row of a scan or rescan. Returns the LIMIT. */
static double
start(ScoreState *node)
{
	ScanNodes above = running_nodes_above(&node->reader.css.ss.ps);
	double wanted = Max(running_limit(&above), 1);
	bool is_all =
		above.is_direct && !above.may_drop && above.limit->limitOption == LIMIT_OPTION_COUNT;

	node->most = is_all ? wanted + running_offset(&above) : ALL_ROWS;
	node->nstarts++;
	restart_child(node, input_of(node));
	reset_rows(node);
	node->reader.rows = wanted * SORTED_PER_ROW;
	node->budget = intVal(private_of(node, SCORE_BUDGET));
	node->end = SCAN_END_UNKNOWN;
	node->started = true;
	node->is_exact = node->has_ended = false;
	node->nread = 0;
	node->last_key = NAN;
	return wanted;
}

/* Switches to the exact plan. */
static void
start_exact(ScoreState *node)
{
	/* after the first row, the number of rows that next_exact() has to skip is unknown */
	bool is_bounded = isnan(node->last_key) && node->most < ALL_ROWS;

	/* a Sort has to see the bound before its rescan, to decide whether it can reuse its result */
	ExecSetTupleBound(is_bounded ? (int64) node->most : -1, exact_of(node));
	restart_child(node, exact_of(node));
	reset_rows(node);
	node->is_exact = true;
	node->exact_runs++;
}

/*
 * Returns the next row of the exact plan, or NULL at its end. To avoid duplicates, skips rows up to
 * the last score that the node had returned before it switched to that plan.
 */
static TupleTableSlot *
next_exact(ScoreState *node)
{
	PlanState *self = &node->reader.css.ss.ps;
	TupleTableSlot *result = ExecClearTuple(self->ps_ResultTupleSlot);
	int column = intVal(private_of(node, SCORE_EXACT_COLUMN)) - 1;
	TupleTableSlot *slot;
	double key;

	do
	{
		MemoryContext old;

		slot = ExecProcNode(exact_of(node));
		if (TupIsNull(slot))
			return NULL;
		slot_getallattrs(slot);
		ResetExprContext(self->ps_ExprContext);
		old = MemoryContextSwitchTo(self->ps_ExprContext->ecxt_per_tuple_memory);
		key = score_key(node->score, slot->tts_values[column], slot->tts_isnull[column]);
		MemoryContextSwitchTo(old);
	} while (key <= node->last_key);
	/* Copy the values to this node's own slot: the nodes above expect a virtual tuple. */
	Assert(slot->tts_nvalid == result->tts_tupleDescriptor->natts);
	memcpy(result->tts_values, slot->tts_values, slot->tts_nvalid * sizeof(Datum));
	memcpy(result->tts_isnull, slot->tts_isnull, slot->tts_nvalid * sizeof(bool));
	return ExecStoreVirtualTuple(result);
}

static TupleTableSlot *
score_exec(CustomScanState *css)
{
	ScoreState *node = (ScoreState *) css;
	RowStore *rows = &node->rows;
	TupleTableSlot *slot = ExecClearTuple(css->ss.ss_ScanTupleSlot);
	double wanted = node->started ? 1 : start(node);

	if (!node->is_exact && rows->nreturned == list_length(rows->ready) &&
		(wanted > intVal(private_of(node, SCORE_BUDGET)) || !read_rows(node, wanted)))
		start_exact(node);
	if (node->is_exact)
		return next_exact(node);
	if (rows->ready == NIL)
		return NULL;
	heap_deform_tuple(((Row *) list_nth(rows->ready, rows->nreturned++))->tuple,
					  slot->tts_tupleDescriptor, slot->tts_values, slot->tts_isnull);
	ExecStoreVirtualTuple(slot);
	if (css->ss.ps.ps_ProjInfo == NULL)
		return slot;
	ResetExprContext(css->ss.ps.ps_ExprContext);
	css->ss.ps.ps_ExprContext->ecxt_scantuple = slot;
	return ExecProject(css->ss.ps.ps_ProjInfo);
}

static RowOrder
prepare_order(const ScoreState *node, ScorePrivate element)
{
	List *keys = private_of(node, element);
	RowOrder order = {node->reader.css.ss.ss_ScanTupleSlot->tts_tupleDescriptor, list_length(keys),
					  palloc0(list_length(keys) * sizeof(SortSupportData))};
	ListCell *cell;

	foreach (cell, keys)
	{
		List *key = lfirst(cell);
		SortSupport support = &order.keys[foreach_current_index(cell)];

		support->ssup_cxt = CurrentMemoryContext;
		support->ssup_attno = (AttrNumber) linitial_oid(key);
		support->ssup_collation = TupleDescAttr(order.desc, support->ssup_attno - 1)->attcollation;
		support->ssup_nulls_first = lthird_oid(key) != 0;
		PrepareSortSupportFromOrderingOp(lsecond_oid(key), support);
	}
	return order;
}

/*
 * Implements ScoreReader.charge: counts rows that an index scan below the node has read. Returns
 * false once the scans have read more than the planner allowed.
 */
static bool
charge(ScoreReader *reader, double rows)
{
	ScoreState *node = (ScoreState *) reader;

	node->budget -= rows;
	return node->budget >= 0;
}

/*
 * Implements ScoreReader.note_end: records whether an index scan that has ended may have omitted
 * rows with null or zero vectors. Among the scans of several partitions, the least complete one
 * counts.
 */
static void
note_end(ScoreReader *reader, ScanEnd end)
{
	ScoreState *node = (ScoreState *) reader;

	node->end = Max(node->end, end);
}

static void
score_begin(CustomScanState *css, EState *estate, int eflags)
{
	ScoreState *node = (ScoreState *) css;
	const CustomScan *plan = (const CustomScan *) css->ss.ps.plan;
	const Const *score = private_of(node, SCORE_EXPRESSION);
	ListCell *cell;

	Assert(!(eflags & (EXEC_FLAG_BACKWARD | EXEC_FLAG_MARK)));
	foreach (cell, plan->custom_plans)
		css->custom_ps = lappend(css->custom_ps, ExecInitNode(lfirst(cell), estate, eflags));
	node->reader.charge = charge;
	node->reader.note_end = note_end;
	node->score = (Score *) DatumGetPointer(datumCopy(score->constvalue, false, -1));
	node->operands = ExecInitExprList(plan->custom_exprs, &css->ss.ps);
	node->order = prepare_order(node, SCORE_ORDER);
	node->group = prepare_order(node, SCORE_GROUP);
	node->within = prepare_order(node, SCORE_WITHIN);
	node->rows.cxt = AllocSetContextCreate(CurrentMemoryContext, "hnsw score", 0,
										   ALLOCSET_DEFAULT_INITSIZE, MAX_BLOCK_SIZE);
	node->bound = NAN;
}

static void
score_end(CustomScanState *css)
{
	ListCell *cell;

	foreach (cell, css->custom_ps)
		ExecEndNode(lfirst(cell));
}

static void
score_rescan(CustomScanState *css)
{
	ListCell *cell;

	((ScoreState *) css)->started = false;
	foreach (cell, css->custom_ps)
		UpdateChangedParamSet(lfirst(cell), css->ss.ps.chgParam);
}

/* Adds the sort or group keys in `order` to EXPLAIN's output, under `label`. */
static void
explain_keys(const char *label, const ScoreState *node, const RowOrder *order, List *ancestors,
			 ExplainState *es)
{
	CustomScan *plan = (CustomScan *) node->reader.css.ss.ps.plan;
	List *context = set_deparse_context_plan(es->deparse_cxt, &plan->scan.plan, ancestors);
	List *texts = NIL;

	for (SortSupport key = order->keys; key < order->keys + order->nkeys; key++)
	{
		TargetEntry *entry = list_nth(plan->custom_scan_tlist, key->ssup_attno - 1);
		const char *nulls = key->ssup_nulls_first ? " NULLS FIRST" : " NULLS LAST";

		texts =
			lappend(texts, psprintf("%s%s%s",
									deparse_expression((Node *) entry->expr, context, true, false),
									key->ssup_reverse ? " DESC" : "",
									key->ssup_nulls_first != key->ssup_reverse ? nulls : ""));
	}
	if (texts != NIL)
		ExplainPropertyList(label, texts, es);
}

static void
score_explain(CustomScanState *css, List *ancestors, ExplainState *es)
{
	ScoreState *node = (ScoreState *) css;

	explain_keys("Sort Key", node, &node->order, ancestors, es);
	explain_keys("Group Key", node, &node->group, ancestors, es);
	if (es->costs)
		ExplainPropertyInteger("Row Budget", NULL, intVal(private_of(node, SCORE_BUDGET)), es);
	if (!es->analyze)
		return;
	ExplainPropertyInteger("Rows Read", NULL, node->total_read, es);
	if (isfinite(node->bound))
		ExplainPropertyFloat("Score Bound", NULL, score_of_key(node->score, node->bound), 6, es);
	ExplainPropertyInteger("Exact Runs", NULL, node->exact_runs, es);
	ExplainPropertyInteger("Peak Memory Usage", "kB", (int64) (node->peak_size + 1023) / 1024, es);
}

static const CustomExecMethods score_exec_methods = {
	.CustomName = SCORE_NODE_NAME,
	.BeginCustomScan = score_begin,
	.ExecCustomScan = score_exec,
	.EndCustomScan = score_end,
	.ReScanCustomScan = score_rescan,
	.ExplainCustomScan = score_explain,
};

static Node *
score_create(CustomScan *plan)
{
	ScoreState *node = palloc0(sizeof(ScoreState));

	NodeSetTag(node, T_CustomScanState);
	node->reader.css.methods = &score_exec_methods;
	return (Node *) node;
}

const CustomScanMethods score_scan_methods = {
	.CustomName = SCORE_NODE_NAME,
	.CreateCustomScanState = score_create,
};
