/*
 * table_rows.c: reads the table for a scan: to test rows, to re-rank them, or to collect those that
 * pass the query's filter.
 *
 * Rows are read under the scan's snapshot. examine_row() alone decides what is evaluated on a row,
 * and in which order. The executor applies the filter again to each row that is returned.
 *
 * Locks: a page of the table is pinned while its row is read. It is share-locked to find its
 * visible rows. A dead row is read again under the lock of an index page.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/relscan.h"
#include "access/tableam.h"
#include "access/visibilitymap.h"
#include "quantize/metric.h"
#include "index/column/definition.h"
#include "index/toast_reader.h"
#include "compat.h"
#include "executor/executor.h"
#include "cacheline.h"
#include "library.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "scan/executor_internals.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"
#include "type/toast_cache.h"

/* Maximum number of vectors that are read from the TOAST table together. */
#define TOAST_BATCH 32
/* Rows that pass may be adjacent. So this fraction of them may come at the very start of a set. */
#define EARLY_FRACTION 0.2
/*
 * Maximum cost of a filter without its buffers, in simple operators: that of a user's function. The
 * planner's costs of subqueries are far higher, because they assume reads from disk.
 */
#define MAX_FILTER_OPERATORS 100

/* Rows that have passed, and wait for their vectors. */
typedef struct ToastedRows
{
	ToastReader *reader;
	int n;
	int ntried; /* these have been given to the joins; see rows_next_trial() */
	ToastValue values[TOAST_BATCH];
	ScanResult results[TOAST_BATCH]; /* without their distances */
} ToastedRows;

struct TableReader
{
	TupleTableSlot *slot;      /* the present row */
	bool tests_filter;         /* the filter may be evaluated twice for a row */
	Buffer map_buffer;         /* pinned page of the visibility map */
	ExprContext *node_context; /* for conditions of the plan node; NULL until it is needed */
	RowCursor unordered;       /* position of rows_add_unordered() in the set */
	double ntests;             /* evaluations of the filter */
	double test_cost;          /* filter_cost_of_row(); 0 until it is needed */
	double buffer_cost;        /* of the buffers that all tests but the first have read */
	/* The other fields are set by prepare_expressions(), which most scans do not need. */
	EState *estate;
	/*
	 * The indexed vector. The index's other expressions are not evaluated, because the query need
	 * not contain them, and their functions could be harmful to the user.
	 */
	ExprState *element;
	bool element_has_user_code;
	bool predicate_is_prepared;
	ExprState *predicate; /* of a partial index */
	float *vector;
	bool caches_vectors;  /* the executor may compute distances, too */
	ToastedRows *toasted; /* NULL unless the TOAST table is open */
};

/* How the scan got to a row, which tells what is known about it. */
typedef enum RowOrigin
{
	FROM_INDEX, /* it passes the index's predicate and has one of the scan's keys */
	FROM_SET,   /* it is in results.set */
	FROM_TABLE,
} RowOrigin;

typedef enum RowVerdict
{
	ROW_PASSES,
	ROW_FAILS_PREDICATE,
	ROW_FAILS_CONDITIONS, /* on key columns, or of a filtered scan's bitmap */
	ROW_FAILS_FILTER,
	ROW_IS_NULL,    /* it passes, but its vector is null */
	ROW_IS_ZERO,    /* it passes, but has no cosine distance */
	ROW_IS_TOASTED, /* it passes, and its vector is the last of TableReader.toasted */
} RowVerdict;

/*
 * Returns true if a plan of a subquery in a filter has volatile functions, or a node that is not
 * known to be repeatable.
 */
static bool
is_volatile_plan(PlanState *node, void *arg)
{
	const Plan *plan = node->plan;
	void *more = NULL; /* other expressions of the node that may be volatile */

	switch (nodeTag(plan))
	{
		case T_Result:
			more = ((const Result *) plan)->resconstantqual;
			break;
		case T_FunctionScan:
			more = ((const FunctionScan *) plan)->functions;
			break;
		case T_ValuesScan:
			more = ((const ValuesScan *) plan)->values_lists;
			break;
		case T_HashJoin:
		case T_MergeJoin:
		case T_NestLoop:
			more = ((const Join *) plan)->joinqual;
			break;
		case T_Limit:
			more =
				list_make2(((const Limit *) plan)->limitCount, ((const Limit *) plan)->limitOffset);
			break;
		case T_WindowAgg:
			more = list_make2(((const WindowAgg *) plan)->startOffset,
							  ((const WindowAgg *) plan)->endOffset);
			break;
		case T_Agg:
		case T_Append:
		case T_BitmapAnd:
		case T_BitmapHeapScan:
		case T_BitmapIndexScan:
		case T_BitmapOr:
		case T_CteScan:
		case T_Gather:
		case T_GatherMerge:
		case T_Group:
		case T_Hash:
		case T_IncrementalSort:
		case T_IndexOnlyScan:
		case T_IndexScan:
		case T_Material:
		case T_Memoize:
		case T_MergeAppend:
		case T_ProjectSet:
		case T_RecursiveUnion:
		case T_SeqScan:
		case T_SetOp:
		case T_Sort:
		case T_SubqueryScan:
		case T_Unique:
		case T_WorkTableScan:
			break;
		default:
			return true;
	}
	return contain_volatile_functions((Node *) list_make3(plan->targetlist, plan->qual, more)) ||
		   planstate_tree_walker(node, is_volatile_plan, arg);
}

/* Returns true if a filter may be evaluated twice for a row: it has no volatile functions. */
static bool
is_repeatable(const PlanState *node)
{
	ListCell *cell;

	if (node->plan->qual == NIL)
		return true;
	if (contain_volatile_functions((Node *) node->plan->qual))
		return false;
	foreach (cell, node->subPlan)
		if (is_volatile_plan(lfirst_node(SubPlanState, cell)->planstate, NULL))
			return false;
	return true;
}

void
rows_open(VectorScan *so)
{
	Relation heap = so->desc->heapRelation;

	so->table = palloc0(sizeof(TableReader));
	so->table->slot = table_slot_create(heap, NULL);
	so->table->tests_filter = so->nodes.node != NULL && is_repeatable(so->nodes.node);
	page_reader_init_table(&so->table_pages, heap, &so->state->heap_cache, so->state->cxt);
}

/* Returns true if a plan node, which may be NULL, returns or tests a column of its table. */
static bool
plan_uses_column(const PlanState *node, const Var *column)
{
	Bitmapset *used = NULL;

	if (node != NULL)
		pull_varattnos((Node *) list_make2(node->plan->targetlist, node->plan->qual),
					   ((Scan *) node->plan)->scanrelid, &used);
	return bms_is_member(column->varattno - FirstLowInvalidHeapAttributeNumber, used);
}

/* Prepares the index's expression, unless that has been done. */
static void
prepare_expressions(VectorScan *so)
{
	TableReader *table = so->table;
	Relation index = so->desc->indexRelation;
	MemoryContext old;
	Expr *element;

	if (table->estate != NULL)
		return;
	old = MemoryContextSwitchTo(so->cxt);
	table->estate = CreateExecutorState();
	MemoryContextSwitchTo(table->estate->es_query_cxt);
	GetPerTupleExprContext(table->estate)->ecxt_scantuple = table->slot;
	element = element_expression(index);
	table->element = ExecPrepareExpr(element, table->estate);
	table->element_has_user_code = !expr_is_built_in((Node *) element);
	table->caches_vectors = IsA(element, Var) && !so->type->is_array &&
							!this_library->follows_pgvector &&
							plan_uses_column(so->nodes.node, (Var *) element);
	table->vector = cacheline_alloc(so->state->shape.spec.dims * sizeof(float));
	MemoryContextSwitchTo(old);
	if (table->element_has_user_code && so->nodes.node == NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot evaluate the expression of index \"%s\" outside of a query",
							   RelationGetRelationName(index)),
						errhint("Create the index with the option rerank = index.")));
}

void
rows_close_toast(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;

	if (rows == NULL)
		return;
	Assert(rows->n == 0);
	toast_reader_close(rows->reader);
	pfree(rows);
	so->table->toasted = NULL;
}

void
rows_close(VectorScan *so)
{
	if (so->table->caches_vectors)
		toast_cache_reset();
	ExecDropSingleTupleTableSlot(so->table->slot);
	if (BufferIsValid(so->table->map_buffer))
		ReleaseBuffer(so->table->map_buffer);
	if (so->table->node_context != NULL)
		FreeExprContext(so->table->node_context, true);
	if (so->table->estate != NULL)
		FreeExecutorState(so->table->estate);
	pfree(so->table);
}

/* Adds a TOAST pointer to the batch, which has room for it. */
static void
add_toasted(VectorScan *so, const void *pointer)
{
	TableReader *table = so->table;

	if (table->toasted == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(table->estate->es_query_cxt);

		table->toasted = palloc0(sizeof(ToastedRows));
		table->toasted->reader =
			toast_reader_open(so->desc->heapRelation, &so->state->toast_cache, so->state->cxt);
		MemoryContextSwitchTo(old);
	}
	Assert(table->toasted->n < TOAST_BATCH);
	memcpy(table->toasted->values[table->toasted->n++].pointer, pointer,
		   sizeof(table->toasted->values->pointer));
}

/*
 * Evaluates the index's expression for the row in the reader's slot, and computes its distance. If
 * a row that is re-ranked has its vector in the TOAST table, that is left to rows_end_batch().
 */
static RowVerdict
compute_distance(VectorScan *so, RowOrigin origin, double *dist)
{
	TableReader *table = so->table;
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	RowVerdict verdict = ROW_PASSES;
	Datum value;
	bool isnull;

	so->counters.table_vectors++;
	if (so->query.value == NULL && so->query.given)
		so->query.value = PG_DETOAST_DATUM(so->desc->orderByData[0].sk_argument);
	MemoryContextSwitchTo(GetPerTupleMemoryContext(table->estate));
	value = ExecEvalExpr(table->element, GetPerTupleExprContext(table->estate), &isnull);
	*dist = 0;
	if (isnull)
		verdict = ROW_IS_NULL;
	else if (so->query.given && origin != FROM_TABLE &&
			 VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(value)) &&
			 OidIsValid(so->desc->heapRelation->rd_rel->reltoastrelid))
	{
		add_toasted(so, DatumGetPointer(value));
		verdict = ROW_IS_TOASTED;
	}
	else if (so->query.given)
		*dist = so->type->distance(so->type, PG_DETOAST_DATUM(value), so->query.value);
	else if (element_open(so->type, so->state->shape.spec.dims, value, table->vector).n == 0)
		verdict = ROW_IS_ZERO;
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(table->estate);
	return isnan(*dist) ? ROW_IS_ZERO : verdict;
}

/*
 * Evaluates the predicate of a partial index for the row in the reader's slot. It is prepared only
 * now, because that requires the privilege to execute its functions. It is built in, so the
 * relation cache's copy does not depend on search_path.
 */
static bool
predicate_accepts(VectorScan *so)
{
	TableReader *table = so->table;

	if (!table->predicate_is_prepared)
		table->predicate =
			ExecPrepareQual(RelationGetIndexPredicate(so->desc->indexRelation), table->estate);
	table->predicate_is_prepared = true;
	return table->predicate == NULL ||
		   ExecQualAndReset(table->predicate, GetPerTupleExprContext(table->estate));
}

/* Evaluates conditions of the plan node for the row in the reader's slot. NULL is true. */
static bool
node_accepts(VectorScan *so, ExprState *conditions)
{
	TableReader *table = so->table;

	if (conditions == NULL)
		return true;
	if (table->node_context == NULL)
	{
		table->node_context = CreateExprContext(so->nodes.node->state);
		table->node_context->ecxt_scantuple = table->slot;
	}
	return ExecQualAndReset(conditions, table->node_context);
}

/* Evaluates the plan node's filter, and notes its cost. The first test may also fill caches. */
static bool
filter_accepts(VectorScan *so)
{
	double before = cost_of_buffers();
	bool passes = node_accepts(so, so->nodes.node->qual);

	if (so->table->ntests++ > 0)
		so->table->buffer_cost += cost_of_buffers() - before;
	return passes;
}

double
filter_cost_of_row(const PlanState *node)
{
	QualCost cost;

	cost_qual_eval(&cost, node->plan->qual, NULL);
	return COST_OF_TABLE_ROW *
		   Min(Max(cost.per_tuple / Max(cpu_operator_cost, DBL_MIN), 1), MAX_FILTER_OPERATORS);
}

double
rows_filter_cost(const VectorScan *so)
{
	TableReader *table = so->table;

	if (so->nodes.node == NULL || so->nodes.node->qual == NULL)
		return COST_OF_TABLE_ROW;
	if (table->test_cost == 0)
		table->test_cost = filter_cost_of_row(so->nodes.node);
	return table->test_cost + table->buffer_cost / Max(table->ntests, 1);
}

/* Returns the plan's index conditions, or NULL if a row of this origin is known to pass them. */
static ExprState *
open_conditions(const VectorScan *so, RowOrigin origin)
{
	const PlanState *node = so->nodes.node;
	const RowSet *set = so->results.set;

	if (node == NULL || (origin == FROM_SET && !set->recheck))
		return NULL;
	if (!IsA(node, IndexScanState) && so->filter == NULL)
		return NULL;
	if (!IsA(node, IndexScanState))
		return origin == FROM_INDEX && set != NULL && !set->recheck ? NULL : so->filter->conditions;
	return origin == FROM_INDEX ? NULL : ((const IndexScanState *) node)->indexqualorig;
}

/*
 * Evaluates expressions for the visible row in the reader's slot. Each step sees only rows that
 * have passed the earlier ones:
 *
 * 1. The predicate of a partial index. The planner removes conditions that it implies, even
 *    row-level security policies, so it may be the only protection left.
 * 2. The index conditions, which PostgreSQL allows before all policies. Those of a bitmap begin
 *    with the predicates of its indexes.
 * 3. The filter, which the planner has sorted by security level. The executor alone evaluates a
 *    volatile one.
 * 4. If `dist` is not NULL, the index's expression.
 *
 * A scan with a cutoff needs the distances of failing rows, too. For a row of the index, an
 * expression without user code needs no protection: it has been evaluated for this row before,
 * without an error. It then comes first, and the caller tests the row later.
 */
static RowVerdict
examine_row(VectorScan *so, RowOrigin origin, double *dist)
{
	TableReader *table = so->table;
	bool needs_protection;

	/* invariant 3: nothing is evaluated on a row that is not visible, or under a page lock */
	Assert(!TTS_EMPTY(table->slot) && !page_lock_is_held());
	Assert(origin != FROM_SET || so->results.set != NULL);
	if (origin != FROM_INDEX || dist != NULL)
		prepare_expressions(so);
	needs_protection = dist != NULL && table->element_has_user_code;
	if (origin == FROM_INDEX && dist != NULL && !needs_protection && so->cutoff != NULL)
		return compute_distance(so, origin, dist);
	if (origin != FROM_INDEX && !predicate_accepts(so))
		return ROW_FAILS_PREDICATE;
	if (!node_accepts(so, open_conditions(so, origin)))
		return ROW_FAILS_CONDITIONS;
	if ((table->tests_filter || needs_protection) && !filter_accepts(so))
		return ROW_FAILS_FILTER;
	return dist != NULL ? compute_distance(so, origin, dist) : ROW_PASSES;
}

/* Looks for a row's visible version. Sets *all_dead if no transaction can see any version. */
static bool
fetch_version(VectorScan *so, ItemPointerData tid, bool *all_dead)
{
	bool call_again = false;

	*all_dead = false;
	return table_index_fetch_tuple(so->desc->xs_heapfetch, &tid, so->desc->xs_snapshot,
								   so->table->slot, &call_again, all_dead);
}

/* DeadRow.is_still_dead. The row's page is still pinned. */
static bool
is_still_dead(const DeadRow *row)
{
	bool all_dead;

	return !fetch_version(row->arg, row->tid, &all_dead) && all_dead;
}

/*
 * Reads the version of a row that the snapshot sees into the slot. Returns false if there is none.
 * If the row is dead to all transactions, marks it as killed in the index.
 */
static bool
fetch_row(VectorScan *so, RowPlace place, const ItemPointerData *tid)
{
	bool all_dead;

	CHECK_FOR_INTERRUPTS();
	internals_pin_row(so, tid);
	if (fetch_version(so, *tid, &all_dead))
		return true;
	if (all_dead && scan_skips_killed(so) && so->search->kill_row != NULL)
		so->search->kill_row(so, place, &(DeadRow){*tid, is_still_dead, so});
	return false;
}

bool
rows_test_whole_filter(const VectorScan *so)
{
	return so->table->tests_filter;
}

/*
 * Returns true if the visibility map says that all rows of a row's page are visible. VACUUM may
 * have removed the row meanwhile. Then the executor drops it, and asks for another one.
 */
static bool
is_on_visible_page(VectorScan *so, const ItemPointerData *tid)
{
	return so->table_pages.rel != NULL &&
		   VM_ALL_VISIBLE(so->table_pages.rel, ItemPointerGetBlockNumber(tid),
						  &so->table->map_buffer);
}

bool
rows_have_conditions(const VectorScan *so)
{
	return open_conditions(so, FROM_INDEX) != NULL ||
		   (so->table->tests_filter && so->nodes.node->qual != NULL);
}

bool
rows_test(VectorScan *so, RowPlace place, const ItemPointerData *tid)
{
	RowVerdict verdict;

	if (results_exclude(&so->results, tid))
		return false;
	if (!rows_have_conditions(so) && is_on_visible_page(so, tid))
		return true;
	if (!fetch_row(so, place, tid))
		return false;
	verdict = examine_row(so, FROM_INDEX, NULL);
	ExecClearTuple(so->table->slot);
	if (verdict != ROW_PASSES)
		internals_count_removed(so, verdict == ROW_FAILS_FILTER, verdict == ROW_FAILS_CONDITIONS);
	return verdict == ROW_PASSES;
}

void
rows_reject(VectorScan *so)
{
	so->results.nrejected++;
	so->counters.examined++;
	results_note_failed(&so->results);
	if (so->nodes.score != NULL && so->source == so->search)
		so->nodes.score->budget--;
}

bool
rows_may_use_cutoff(VectorScan *so, const ItemPointerData *tid)
{
	ExprState *guard;
	bool may;

	if (!cutoff_guard(so->cutoff, &guard))
		return true;
	if (!ItemPointerIsValid(tid) || results_exclude(&so->results, tid) ||
		!fetch_row(so, (RowPlace){NODE_NONE}, tid))
		return false;
	/* the guard is the start of the filter, so it evaluates nothing that examine_row() did not */
	may = examine_row(so, FROM_INDEX, NULL) == ROW_FAILS_FILTER && node_accepts(so, guard);
	ExecClearTuple(so->table->slot);
	return may;
}

int
rows_end_batch(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;
	MemoryContext old;
	int nadded = 0;

	if (rows == NULL || rows->n == 0)
		return 0;
	old = MemoryContextSwitchTo(GetPerTupleMemoryContext(so->table->estate));
	toast_reader_find(rows->reader, rows->values, rows->n);
	for (int i = 0; i < rows->n; i++)
	{
		const ScanResult *row = &rows->results[i];
		struct varlena *stored = toast_reader_read(rows->reader, &rows->values[i]);
		/* PostgreSQL raises the error for a missing chunk */
		struct varlena *value =
			pg_detoast_datum(stored != NULL ? stored : (struct varlena *) rows->values[i].pointer);
		double dist = so->type->distance(so->type, value, so->query.value);
		ScanResult *result;

		if (so->table->caches_vectors)
			toast_cache_add((struct varlena *) rows->values[i].pointer, value);
		pfree(value);
		if (isnan(dist))
			continue;
		result = results_add(&so->results, row->element, dist, &row->heap_tid, NODE_NONE);
		result->is_tested = so->cutoff == NULL;
		result->nrejected = row->nrejected;
		nadded++;
	}
	rows->n = rows->ntried = 0;
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(so->table->estate);
	return nadded;
}

const ItemPointerData *
rows_next_trial(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;

	if (rows == NULL || rows->ntried == rows->n)
		return NULL;
	rows->results[rows->ntried].nrejected = (uint32) so->results.nrejected;
	return &rows->results[rows->ntried++].heap_tid;
}

void
rows_drop_trial(VectorScan *so)
{
	ToastedRows *rows = so->table->toasted;
	int at = --rows->ntried;

	rows->n--;
	memmove(&rows->values[at], &rows->values[at + 1], (rows->n - at) * sizeof(ToastValue));
	memmove(&rows->results[at], &rows->results[at + 1], (rows->n - at) * sizeof(ScanResult));
	so->results.nrejected++;
	so->counters.examined++;
}

/*
 * Re-ranks a row and adds it to the results or to the batch, if the snapshot sees it. Returns true
 * if it was added to the results.
 */
static bool
rerank_row(VectorScan *so, RowOrigin origin, NodeId element, RowPlace place,
		   const ItemPointerData *tid)
{
	RowVerdict verdict;
	double dist;

	/* the rows of an element may be in the set only in part */
	if (results_exclude(&so->results, tid))
		return false;
	so->counters.table_rows++;
	if (!fetch_row(so, place, tid))
		return false;
	verdict = examine_row(so, origin, &dist);
	ExecClearTuple(so->table->slot);
	if (verdict == ROW_PASSES)
		results_add(&so->results, element, dist, tid, NODE_NONE)->is_tested = so->cutoff == NULL;
	else if (verdict == ROW_IS_TOASTED)
	{
		ToastedRows *rows = so->table->toasted;

		rows->results[rows->n - 1] = (ScanResult){
			.element = element, .heap_tid = *tid, .nrejected = (uint32) so->results.nrejected};
		if (rows->n == TOAST_BATCH)
			rows_end_batch(so);
	}
	else if (verdict == ROW_FAILS_CONDITIONS || verdict == ROW_FAILS_FILTER)
	{
		rows_reject(so);
		if (origin == FROM_INDEX)
			internals_count_removed(so, verdict == ROW_FAILS_FILTER, verdict != ROW_FAILS_FILTER);
	}
	return verdict == ROW_PASSES;
}

bool
rows_rerank_row(VectorScan *so, const ItemPointerData *tid)
{
	return rerank_row(so, FROM_INDEX, NODE_NONE, (RowPlace){NODE_NONE}, tid) ||
		   rows_end_batch(so) > 0;
}

void
rows_rerank_element(VectorScan *so, NodeId element, const ItemPointerData *heap_tid,
					NodeId duplicates)
{
	DuplicateCursor cursor = {element, duplicates};

	if (ItemPointerIsValid(heap_tid))
		rerank_row(so, FROM_INDEX, element, (RowPlace){element}, heap_tid);
	while (cursor.list != NODE_NONE)
	{
		RowPlace place = {cursor.list, true};
		const ItemPointerData *tids;
		int nrows = so->methods->read_duplicates(so, &cursor, &tids);

		for (int k = 0; k < nrows; k++)
			rerank_row(so, FROM_INDEX, element, place, &tids[k]);
	}
}

void
rows_rerank_bounds(VectorScan *so)
{
	double needed = so->order.is_lazy ? 1 : so->order.limit - (double) so->results.ntaken;
	ScanResult bounds[TOAST_BATCH];
	int n = results_remove_bounds(&so->results, (int) Max(Min(needed, TOAST_BATCH), 1), bounds);

	for (int i = 0; i < n; i++)
		if (ItemPointerIsValid(&bounds[i].heap_tid))
			internals_prefetch_row(so, &bounds[i].heap_tid);
	for (int i = 0; i < n; i++)
		if (ItemPointerIsValid(&bounds[i].heap_tid))
			internals_prefetch_tuple(so, &bounds[i].heap_tid);
	for (int i = 0; i < n; i++)
		rows_rerank_element(so, bounds[i].element, &bounds[i].heap_tid, bounds[i].duplicates);
}

/* Reads up to RERANK_BATCH TIDs of a set, and starts to fetch their rows. Returns their number. */
static int
prefetch_from_set(VectorScan *so, const RowSet *rows, RowCursor *cursor, ItemPointerData *tids)
{
	int n = rowset_read(rows, cursor, tids, RERANK_BATCH);

	for (int i = 0; i < n; i++)
		internals_prefetch_row(so, &tids[i]);
	for (int i = 0; i < n; i++)
		internals_prefetch_tuple(so, &tids[i]);
	return n;
}

void
rows_rerank_set(VectorScan *so, const RowSet *rows)
{
	RowCursor cursor = {0};
	ItemPointerData tids[RERANK_BATCH];
	int n;

	while ((n = prefetch_from_set(so, rows, &cursor, tids)) > 0)
		for (int i = 0; i < n; i++)
			rerank_row(so, FROM_SET, NODE_NONE, (RowPlace){NODE_NONE}, &tids[i]);
	rows_end_batch(so);
}

RowSet *
rows_narrow_set(VectorScan *so, double most)
{
	const RowSet *set = so->results.set;
	RowSet *passing = rowset_create(so->scan_cxt);
	RowCursor cursor = {0};
	ItemPointerData tids[RERANK_BATCH];
	double ntested = 0;

	for (int n; (n = prefetch_from_set(so, set, &cursor, tids)) > 0; ntested += n)
	{
		if (passing->nrows > most * (EARLY_FRACTION + ntested / set->nrows))
			return NULL;
		for (int i = 0; i < n; i++)
			if (fetch_row(so, (RowPlace){NODE_NONE}, &tids[i]) &&
				examine_row(so, FROM_SET, NULL) == ROW_PASSES)
				rowset_add(passing, &tids[i]);
		ExecClearTuple(so->table->slot);
		so->counters.table_rows += n;
	}
	return passing;
}

/* The rows of the table that pass. */
typedef struct PassingCursor
{
	TableCursor table;
	double nfailed;
} PassingCursor;

/*
 * Returns the next row that passes, with the TID that indexes have for it even after HOT updates.
 * Sets *verdict, and *dist if it is not NULL. Returns false at the end. The cursor starts as zeros.
 */
static bool
next_passing_row(VectorScan *so, PassingCursor *cursor, ItemPointerData *tid, RowVerdict *verdict,
				 double *dist)
{
	Assert(so->nodes.node != NULL);
	while (internals_next_row(so, &cursor->table, so->table->slot, tid))
	{
		CHECK_FOR_INTERRUPTS();
		so->counters.table_rows++;
		*verdict = examine_row(so, FROM_TABLE, dist);
		if (*verdict == ROW_PASSES || *verdict == ROW_IS_NULL || *verdict == ROW_IS_ZERO)
			return true;
		cursor->nfailed++;
	}
	/* EXPLAIN ANALYZE counts each row once */
	internals_count_removed(so, Max(cursor->nfailed - (double) so->results.nfailed, 0), 0);
	return false;
}

/*
 * Returns true if the scan can read all rows of the table. User code in the index's predicate would
 * see rows that a policy hides. User code in its expression needs a filter that can come first.
 */
static bool
table_can_be_read(const VectorScan *so)
{
	Relation index = so->desc->indexRelation;

	return so->table_pages.rel != NULL && so->nodes.node != NULL &&
		   expr_is_built_in((Node *) definition_predicate(RelationGetRelid(index))) &&
		   (so->table->tests_filter || expr_is_built_in((Node *) element_expression(index)));
}

bool
rows_may_read_table(const VectorScan *so)
{
	return so->settings.iterative_scan != ITERATIVE_SCAN_OFF &&
		   so->settings.max_scan_tuples >=
			   Max(so->desc->heapRelation->rd_rel->reltuples, so->nrows) &&
		   !so->settings.reads_part && table_can_be_read(so);
}

pg_noreturn static void
raise_outdated_plan(const VectorScan *so)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access due to a concurrent insert"),
					errdetail("The table got its first row that index \"%s\" leaves out after the "
							  "query was planned.",
							  RelationGetRelationName(so->desc->indexRelation)),
					errhint("The transaction might succeed if retried.")));
}

void
rows_sort_table(VectorScan *so, double after, int left_out)
{
	int marks = so->nodes.marks;
	PassingCursor cursor = {0};
	ItemPointerData tid;
	RowVerdict verdict;
	double dist;

	if (left_out != 0 && !table_can_be_read(so))
		raise_outdated_plan(so);
	so->counters.by_table = true;
	while (next_passing_row(so, &cursor, &tid, &verdict, &dist))
	{
		if (verdict == ROW_PASSES)
		{
			if (dist > after && (so->results.done == NULL || !rowset_has(so->results.done, &tid)))
				output_add(&so->output, &tid, dist, false);
		}
		else if (!(left_out & (verdict == ROW_IS_NULL ? LEFT_OUT_NO_NULL : LEFT_OUT_NO_ZERO)))
			continue;
		else if (marks & LEFT_OUT_ANYWHERE)
			raise_outdated_plan(so);
		else if (verdict == ROW_IS_NULL)
			output_add(&so->output, &tid, marks & LEFT_OUT_NULLS_FIRST ? -INFINITY : INFINITY,
					   false);
		else
			output_add(&so->output, &tid, marks & LEFT_OUT_ZEROS_FIRST ? -DBL_MAX : DBL_MAX, false);
	}
}

/* Adds the row in the reader's slot to the output, if it is of one of these kinds and passes. */
static void
add_if_unindexed(VectorScan *so, const ItemPointerData *tid, int kinds)
{
	Relation index = so->desc->indexRelation;
	AttrNumber column = index->rd_index->indkey.values[element_column(index)];
	RowVerdict verdict;
	double dist;

	if (column > 0 && kinds == LEFT_OUT_NO_NULL && !slot_attisnull(so->table->slot, column))
		return;
	verdict = examine_row(so, FROM_TABLE, &dist);
	if (verdict == ROW_IS_NULL || verdict == ROW_IS_ZERO)
		output_add(&so->output, tid, verdict == ROW_IS_NULL ? INFINITY : DBL_MAX, false);
}

void
rows_add_unindexed(VectorScan *so, int kinds)
{
	ItemPointerData tid;

	if (so->results.set != NULL)
	{
		for (RowCursor cursor = {0}; rowset_read(so->results.set, &cursor, &tid, 1) > 0;)
			if (fetch_row(so, (RowPlace){NODE_NONE}, &tid))
				add_if_unindexed(so, &tid, kinds);
		ExecClearTuple(so->table->slot);
	}
	/* the scan has read its whole index, so the table is not much more */
	else if (so->state->shape.nkeys == 0 && rows_may_read_table(so) &&
			 (so->filter != NULL || so->nodes.may_drop || so->nodes.node->qual != NULL))
		for (TableCursor cursor = {0}; internals_next_row(so, &cursor, so->table->slot, &tid);)
			add_if_unindexed(so, &tid, kinds);
}

bool
rows_add_unordered(CandidateSource *source, VectorScan *so)
{
	ItemPointerData tid;

	if (!source->started)
		so->table->unordered = (RowCursor){0};
	if (rowset_read(so->results.set, &so->table->unordered, &tid, 1) == 0)
		return false;
	rerank_row(so, FROM_SET, NODE_NONE, (RowPlace){NODE_NONE}, &tid);
	return true;
}

/* RowFilter.collect: reads the table. */
static bool
collect_passing_rows(RowFilter *filter, IndexScanDesc desc, double most)
{
	PassingCursor cursor = {0};
	ItemPointerData tid;
	RowVerdict verdict;

	while (next_passing_row(desc->opaque, &cursor, &tid, &verdict, NULL))
		rowset_add(filter->rows, &tid);
	return true;
}

RowFilter *
rows_create_filter(VectorScan *so)
{
	Relation heap = so->desc->heapRelation;
	RowFilter *filter;

	if (!so->table->tests_filter || !rows_may_read_table(so))
		return NULL;
	filter = MemoryContextAllocZero(so->scan_cxt, sizeof(RowFilter));
	filter->collect = collect_passing_rows;
	filter->origin = SET_FROM_TABLE;
	filter->rows = rowset_create(so->scan_cxt);
	filter->expected = so->nodes.node->plan->plan_rows;
	filter->collect_cost = RelationGetNumberOfBlocks(heap) * COST_OF_TABLE_PAGE;
	return filter;
}
