/*
 * table_rows.c: reads the table for a scan: to measure rows, to collect those that pass the query's
 * filter, or to hand over the pages of returned rows to the executor.
 *
 * Rows are read under the scan's snapshot. examine_row() alone decides what is evaluated on a row,
 * and in which order. The executor applies the filter again to each row that is returned.
 *
 * Locks: a page of the table is pinned while its row is measured. It is share-locked to find the
 * root line pointers of HOT-updated rows.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/heapam.h"
#include "access/relscan.h"
#include "access/tableam.h"
#include "quantize/metric.h"
#include "compat.h"
#include "executor/executor.h"
#include "cacheline.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "storage/bufmgr.h"
#include "store/optimistic.h"

struct TableReader
{
	TupleTableSlot *slot; /* the present row */
	bool tests_filter;    /* the filter may be evaluated twice for a row */
	/* The other fields are set by prepare_expressions(), which most scans do not need. */
	EState *estate;
	/*
	 * The indexed vector. The index's other expressions are not evaluated, because the query need
	 * not contain them, and their functions could be harmful to the user.
	 */
	ExprState *element;
	bool element_has_user_code;
	ExprState *predicate; /* of a partial index, or NULL */
	float *vector;
	void *code;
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
	ROW_IS_NULL, /* it passes, but its vector is null */
	ROW_IS_ZERO, /* it passes, but has no cosine distance */
} RowVerdict;

/* Returns true if a plan of a subquery in a filter has volatile functions. */
static bool
is_volatile_plan(PlanState *node, void *arg)
{
	const Plan *plan = node->plan;
	void *more = NULL;

	if (IsA(plan, Result))
		more = ((const Result *) plan)->resconstantqual;
	else if (IsA(plan, FunctionScan))
		more = ((const FunctionScan *) plan)->functions;
	else if (IsA(plan, ValuesScan))
		more = ((const ValuesScan *) plan)->values_lists;
	else if (IsA(plan, NestLoop) || IsA(plan, HashJoin) || IsA(plan, MergeJoin))
		more = ((const Join *) plan)->joinqual;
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
heap_open(HnswScan *so)
{
	Relation heap = so->desc->heapRelation;
	PageCache *cache = &so->state->heap_cache;
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(so->desc));

	so->table = palloc0(sizeof(TableReader));
	so->table->slot = table_slot_create(heap, NULL);
	so->table->tests_filter = so->nodes.node != NULL && is_repeatable(so->nodes.node);
	MemoryContextSwitchTo(old);
	so->heap.index = NULL;
	if (heap->rd_tableam != GetHeapamTableAmRoutine())
		return;
	if (cache->nhints == 0)
		page_cache_init(cache, heap, so->state->cxt);
	/* ALTER TABLE may have moved the table */
	cache->locator = RELATION_LOCATOR(heap);
	page_reader_init(&so->heap, heap, cache);
	so->heap.lock = false;
}

/* Raises an error if a row of the index is beyond the end of the table. */
static void
heap_check(HnswScan *so, const ItemPointerData *tid)
{
	const PageReader *heap = &so->heap;
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(tid);
	BlockNumber nblocks;

	if (heap->index == NULL || likely(block < heap->cache->nblocks))
		return;
	nblocks = RelationGetNumberOfBlocks(heap->index);
	if (block >= nblocks)
		ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
						errmsg("index \"%s\" is damaged: it refers to block %u of table \"%s\", "
							   "which has only %u",
							   RelationGetRelationName(so->desc->indexRelation), block,
							   RelationGetRelationName(heap->index), nblocks),
						errhint("REINDEX the index.")));
	heap->cache->nblocks = nblocks;
}

void
heap_prefetch(HnswScan *so, const ItemPointerData *tid)
{
	Size end = SizeOfPageHeaderData + ItemPointerGetOffsetNumber(tid) * sizeof(ItemIdData);

	if (so->heap.index != NULL)
		reader_fetch(&so->heap, ItemPointerGetBlockNumber(tid), 0, Min(end, BLCKSZ));
}

/*
 * For each row, the executor looks up its page in the buffer mapping table, and then waits for
 * memory several times. For ten rows this takes a tenth of a fast query's time. reader_pin() is
 * faster, and results_add() has prefetched the page into the CPU's cache. The executor does not
 * look up a page that it has already.
 */
void
heap_hand_over(HnswScan *so, const ItemPointerData *tid)
{
	IndexFetchHeapData *fetch = (IndexFetchHeapData *) so->desc->xs_heapfetch;
	BlockNumber block = ItemPointerGetBlockNumber(tid);
	Buffer buffer;

	heap_check(so, tid);
	if (so->heap.index == NULL || !so->heap.use_hints || fetch == NULL ||
		(BufferIsValid(fetch->xs_cbuf) && BufferGetBlockNumber(fetch->xs_cbuf) == block))
		return;
	buffer = reader_pin(&so->heap, block, PAGE_ANY);
	if (BufferIsValid(fetch->xs_cbuf))
		ReleaseBuffer(fetch->xs_cbuf);
	HEAP_FETCH_SET_BUFFER(fetch, buffer, block);
}

/* Prepares the index's expression and predicate, unless that has been done. */
static void
prepare_expressions(HnswScan *so)
{
	TableReader *table = so->table;
	Relation index = so->desc->indexRelation;
	MemoryContext old;

	if (table->estate != NULL)
		return;
	old = MemoryContextSwitchTo(so->cxt);
	table->estate = CreateExecutorState();
	MemoryContextSwitchTo(table->estate->es_query_cxt);
	GetPerTupleExprContext(table->estate)->ecxt_scantuple = table->slot;
	table->element = ExecPrepareExpr(element_expression(index), table->estate);
	table->element_has_user_code = calls_user_code((Node *) table->element->expr);
	table->predicate = ExecPrepareQual(RelationGetIndexPredicate(index), table->estate);
	table->vector = palloc_on_line(so->state->shape.spec.dims * sizeof(float));
	table->code = palloc_on_line(so->state->layout.code_size);
	MemoryContextSwitchTo(old);
	if (table->element_has_user_code && so->nodes.node == NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot evaluate the expression of index \"%s\" outside of a query",
							   RelationGetRelationName(index)),
						errhint("Create the index with the option rerank = index.")));
}

void
table_end(HnswScan *so)
{
	ExecDropSingleTupleTableSlot(so->table->slot);
	if (so->table->estate != NULL)
		FreeExecutorState(so->table->estate);
	pfree(so->table);
}

/* Evaluates the index's expression for the row in the reader's slot, and computes its distance. */
static RowVerdict
measure_slot(HnswScan *so, double *dist)
{
	TableReader *table = so->table;
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	RowVerdict verdict = ROW_PASSES;
	Datum value;
	bool isnull;

	if (so->query.value == NULL && so->query.given)
		so->query.value = PG_DETOAST_DATUM(so->desc->orderByData[0].sk_argument);
	MemoryContextSwitchTo(GetPerTupleMemoryContext(table->estate));
	value = ExecEvalExpr(table->element, GetPerTupleExprContext(table->estate), &isnull);
	*dist = 0;
	if (isnull)
		verdict = ROW_IS_NULL;
	else if (so->query.given && so->type->distance != NULL)
		*dist = so->type->distance(so->type, PG_DETOAST_DATUM(value), so->query.value);
	else if (!element_read(so->type, so->state->shape.spec.dims, value, table->vector))
		verdict = ROW_IS_ZERO;
	else if (so->query.given)
	{
		/* the code of a bit string is exact */
		coder_encode(so->state->coder, table->vector, table->code, so->query.scratch);
		*dist = code_measure(so->query.by_code, table->code);
	}
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(table->estate);
	return isnan(*dist) ? ROW_IS_ZERO : verdict;
}

/* Evaluates conditions of the plan node for the row in the reader's slot. NULL is true. */
static bool
node_accepts(HnswScan *so, ExprState *conditions)
{
	ExprContext *context;
	TupleTableSlot *kept;
	bool passes;

	if (conditions == NULL)
		return true;
	context = so->nodes.node->ps_ExprContext;
	kept = context->ecxt_scantuple;
	context->ecxt_scantuple = so->table->slot;
	passes = ExecQualAndReset(conditions, context);
	context->ecxt_scantuple = kept;
	return passes;
}

/* Returns the plan's index conditions, or NULL if a row of this origin is known to pass them. */
static ExprState *
open_conditions(const HnswScan *so, RowOrigin origin)
{
	const PlanState *node = so->nodes.node;
	const RowSet *set = so->results.set;

	if (node == NULL || (origin == FROM_SET && !set->recheck))
		return NULL;
	if (!IsA(node, IndexScanState))
		return origin == FROM_INDEX && set != NULL && !set->recheck ? NULL : so->filter->conditions;
	/* of several conditions on a key column, the index has tested one */
	if (origin == FROM_INDEX && so->desc->numberOfKeys <= so->state->shape.nkeys)
		return NULL;
	return ((const IndexScanState *) node)->indexqualorig;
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
 * For a row of the index, an expression without user code needs no protection: it has been
 * evaluated for this row before, without an error. It then comes first, and the caller tests the
 * row later, if it is among the nearest.
 */
static RowVerdict
examine_row(HnswScan *so, RowOrigin origin, double *dist)
{
	TableReader *table = so->table;
	bool needs_protection;

	if (origin != FROM_INDEX || dist != NULL)
		prepare_expressions(so);
	needs_protection = dist != NULL && table->element_has_user_code;
	if (origin == FROM_INDEX && dist != NULL && !needs_protection)
		return measure_slot(so, dist);
	if (origin != FROM_INDEX &&
		!ExecQualAndReset(table->predicate, GetPerTupleExprContext(table->estate)))
		return ROW_FAILS_PREDICATE;
	if (!node_accepts(so, open_conditions(so, origin)))
		return ROW_FAILS_CONDITIONS;
	if ((table->tests_filter || needs_protection) && !node_accepts(so, so->nodes.node->qual))
		return ROW_FAILS_FILTER;
	return dist != NULL ? measure_slot(so, dist) : ROW_PASSES;
}

/*
 * Reads the version of a row that the snapshot sees into the slot. Returns false if there is none.
 */
static bool
fetch_row(HnswScan *so, const ItemPointerData *heap_tid)
{
	ItemPointerData tid = *heap_tid;
	bool call_again = false;

	CHECK_FOR_INTERRUPTS();
	heap_hand_over(so, &tid);
	return table_index_fetch_tuple(so->desc->xs_heapfetch, &tid, so->desc->xs_snapshot,
								   so->table->slot, &call_again, NULL);
}

bool
table_tests_filter(const HnswScan *so)
{
	return so->table->tests_filter;
}

bool
table_test_row(HnswScan *so, const ItemPointerData *tid)
{
	RowVerdict verdict;

	if (!fetch_row(so, tid))
		return false;
	verdict = examine_row(so, FROM_INDEX, NULL);
	ExecClearTuple(so->table->slot);
	if (verdict == ROW_FAILS_FILTER)
		InstrCountFiltered1(so->nodes.node, 1);
	else if (verdict == ROW_FAILS_CONDITIONS)
		InstrCountFiltered2(so->nodes.node, 1);
	return verdict == ROW_PASSES;
}

/* Measures a row and adds it to the results, if the snapshot sees it. */
static void
measure_row(HnswScan *so, RowOrigin origin, NodeId element, const ItemPointerData *tid)
{
	RowVerdict verdict;
	double dist;

	/* the rows of an element may be in the set only in part */
	if (so->results.set != NULL && !rowset_has(so->results.set, tid))
		return;
	so->counters.table_rows++;
	if (!fetch_row(so, tid))
		return;
	verdict = examine_row(so, origin, &dist);
	ExecClearTuple(so->table->slot);
	if (verdict == ROW_PASSES)
		(void) results_add(so, element, dist, tid, NODE_NONE);
	else if (verdict == ROW_FAILS_CONDITIONS || verdict == ROW_FAILS_FILTER)
	{
		/* the strategy learns from it, as from a result that is taken and fails */
		so->results.ntaken++;
		so->counters.returned++;
		results_note_failed(&so->results);
	}
}

void
table_measure_element(HnswScan *so, NodeId element, const ItemPointerData *heap_tid,
					  NodeId duplicates)
{
	DuplicateCursor cursor = {element, duplicates};

	if (ItemPointerIsValid(heap_tid))
		measure_row(so, FROM_INDEX, element, heap_tid);
	while (cursor.list != NODE_NONE)
	{
		int nrows = results_read_duplicates(so, &cursor, so->results.tids);

		for (int k = 0; k < nrows; k++)
			measure_row(so, FROM_INDEX, element, &so->results.tids[k]);
	}
}

void
table_measure_elements(HnswScan *so, const Candidate *candidates, const ElementRef *refs, int n)
{
	for (int i = 0; i < n; i++)
		if (refs[i].valid && ItemPointerIsValid(&refs[i].row.heap_tid))
			heap_prefetch(so, &refs[i].row.heap_tid);
	for (int i = 0; i < n; i++)
		if (refs[i].valid)
			table_measure_element(so, candidates[i].node, &refs[i].row.heap_tid,
								  refs[i].row.duplicates);
}

void
table_measure_rows(HnswScan *so, const RowSet *rows)
{
	RowCursor cursor = {0};
	ItemPointerData tid;

	while (rowset_next(rows, &cursor, &tid))
		measure_row(so, FROM_SET, NODE_NONE, &tid);
}

/* A sequential scan of the table. */
typedef struct TableCursor
{
	TableScanDesc scan;
	BlockNumber block; /* for which `roots` was read */
	OffsetNumber roots[MaxHeapTuplesPerPage];
	double nfailed;
} TableCursor;

/*
 * Returns the next row that passes, with the TID that indexes have for it even after HOT updates.
 * Sets *verdict, and *dist if it is not NULL. Returns false at the end. The cursor starts as zeros.
 */
static bool
next_passing_row(HnswScan *so, TableCursor *cursor, ItemPointerData *tid, RowVerdict *verdict,
				 double *dist)
{
	TupleTableSlot *slot = so->table->slot;

	if (cursor->scan == NULL)
	{
		cursor->scan = table_beginscan_strat(so->desc->heapRelation, so->desc->xs_snapshot, 0, NULL,
											 true, false);
		cursor->block = InvalidBlockNumber;
	}
	while (table_scan_getnextslot(cursor->scan, ForwardScanDirection, slot))
	{
		CHECK_FOR_INTERRUPTS();
		so->counters.table_rows++;
		*verdict = examine_row(so, FROM_TABLE, dist);
		if (*verdict != ROW_PASSES && *verdict != ROW_IS_NULL && *verdict != ROW_IS_ZERO)
		{
			cursor->nfailed++;
			continue;
		}
		if (ItemPointerGetBlockNumber(&slot->tts_tid) != cursor->block)
		{
			Buffer buffer = ((BufferHeapTupleTableSlot *) slot)->buffer;

			cursor->block = ItemPointerGetBlockNumber(&slot->tts_tid);
			LockBuffer(buffer, BUFFER_LOCK_SHARE);
			heap_get_root_tuples(BufferGetPage(buffer), cursor->roots);
			LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
		}
		ItemPointerSet(tid, cursor->block,
					   cursor->roots[ItemPointerGetOffsetNumber(&slot->tts_tid) - 1]);
		return true;
	}
	ExecClearTuple(slot);
	table_endscan(cursor->scan);
	/* EXPLAIN ANALYZE counts each row once */
	InstrCountFiltered1(so->nodes.node, Max(cursor->nfailed - (double) so->results.nfailed, 0));
	return false;
}

/*
 * Returns true if the scan can read all rows of the table. User code in the index's predicate would
 * see rows that a policy hides. User code in its expression needs a filter that can come first.
 */
static bool
table_can_be_read(const HnswScan *so)
{
	Relation index = so->desc->indexRelation;

	return so->heap.index != NULL && so->nodes.node != NULL &&
		   !calls_user_code((Node *) RelationGetIndexPredicate(index)) &&
		   (so->table->tests_filter || !calls_user_code((Node *) element_expression(index)));
}

bool
table_may_be_read(const HnswScan *so)
{
	return so->query.given && so->settings.iterative_scan != ITERATIVE_SCAN_OFF &&
		   so->settings.max_scan_tuples >=
			   Max(so->desc->heapRelation->rd_rel->reltuples, so->keys.rows) &&
		   so->settings.max_probes >= (int64) so->state->shape.nlists && table_can_be_read(so);
}

pg_noreturn static void
raise_outdated_plan(const HnswScan *so)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access due to a concurrent insert"),
					errdetail("The table got its first row that index \"%s\" leaves out after the "
							  "query was planned.",
							  RelationGetRelationName(so->desc->indexRelation)),
					errhint("The transaction might succeed if retried.")));
}

void
table_sort_rows(HnswScan *so, double after, int left_out)
{
	int marks = left_out_marks(so->nodes.order);
	TableCursor cursor = {0};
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
				output_add(so, &tid, dist, false);
		}
		else if (!(left_out & (verdict == ROW_IS_NULL ? LEFT_OUT_NO_NULL : LEFT_OUT_NO_ZERO)))
			continue;
		else if (marks & LEFT_OUT_ANYWHERE)
			raise_outdated_plan(so);
		else if (verdict == ROW_IS_NULL)
			output_add(so, &tid, marks & LEFT_OUT_NULLS_FIRST ? -INFINITY : INFINITY, false);
		else
			output_add(so, &tid, marks & LEFT_OUT_ZEROS_FIRST ? -DBL_MAX : DBL_MAX, false);
	}
}

/* RowFilter.collect: reads the table and returns the rows that pass. */
static RowSet *
collect_passing_rows(RowFilter *filter, IndexScanDesc desc)
{
	HnswScan *so = desc->opaque;
	RowSet *rows = rowset_create(so->scan_cxt);
	TableCursor cursor = {0};
	ItemPointerData tid;
	RowVerdict verdict;

	while (next_passing_row(so, &cursor, &tid, &verdict, NULL))
	{
		OffsetNumber offset = ItemPointerGetOffsetNumber(&tid);

		rowset_add(rows, cursor.block, &offset, 1, false);
	}
	return rows;
}

RowFilter *
table_filter_create(HnswScan *so)
{
	Relation heap = so->desc->heapRelation;
	RowFilter *filter;

	if (!so->table->tests_filter || !table_may_be_read(so))
		return NULL;
	filter = MemoryContextAllocZero(so->scan_cxt, sizeof(RowFilter));
	filter->collect = collect_passing_rows;
	filter->expected = so->nodes.node->plan->plan_rows;
	filter->collect_cost = RelationGetNumberOfBlocks(heap) * COST_OF_TABLE_PAGE +
						   Max(heap->rd_rel->reltuples, so->keys.rows) * COST_OF_TABLE_ROW;
	return filter;
}
