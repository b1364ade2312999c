/*
 * table.c: reads the table for a scan: to measure rows, to collect those that pass the query's
 * filter, or to hand over the pages of returned rows to the executor.
 *
 * Rows are read under the scan's snapshot. The filter is evaluated by the executor's own state,
 * with its conditions in the same order. So rows that row-level security or a security barrier
 * hides are not passed to later functions. The executor applies the filter again to each row that
 * is returned.
 *
 * Locks: a page of the table is pinned while its row is measured. It is share-locked to find the
 * root line pointers of HOT-updated rows.
 */
#include "postgres.h"

#include <math.h>

#include "access/heapam.h"
#include "access/relscan.h"
#include "access/tableam.h"
#include "code/metric.h"
#include "compat.h"
#include "executor/executor.h"
#include "memory.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "storage/bufmgr.h"

struct TableReader
{
	MemoryContext cxt; /* contains everything that the reader allocates */
	Relation heap;
	struct IndexFetchTableData *fetch;
	TupleTableSlot *slot; /* the present row */
	/*
	 * The indexed vector. The index's other expressions are not evaluated, because the query need
	 * not contain them, and their functions could be harmful to the user.
	 */
	ExprState *element;
	ExprState *predicate; /* of a partial index, or NULL */
	EState *estate;
	const Coder *coder; /* makes the codes from which exact distances are computed */
	float *vector;
	void *code;
};

void
heap_open(HnswScan *so)
{
	Relation heap = so->desc->heapRelation;
	PageCache *cache = &so->state->heap_cache;

	so->heap.index = NULL;
	if (heap == NULL || heap->rd_tableam != GetHeapamTableAmRoutine())
		return;
	if (cache->nhints == 0)
		page_cache_init(cache, heap, so->state->cxt);
	/* ALTER TABLE may have moved the table */
	cache->locator = RELATION_LOCATOR(heap);
	page_reader_init(&so->heap, heap, cache);
	so->heap.lock = false;
}

void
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

/*
 * Returns the scan's TableReader, which is created at the first call and lives until table_end().
 */
static TableReader *
open_reader(HnswScan *so)
{
	MemoryContext cxt;
	MemoryContext old;
	TableReader *table;

	if (so->table != NULL)
		return so->table;
	cxt = AllocSetContextCreate(so->cxt, "hnsw scan table", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(cxt);
	table = palloc0(sizeof(TableReader));
	table->cxt = cxt;
	table->heap = so->desc->heapRelation;
	table->fetch = TABLE_INDEX_FETCH_BEGIN(table->heap);
	table->slot = table_slot_create(table->heap, NULL);
	table->estate = CreateExecutorState();
	GetPerTupleExprContext(table->estate)->ecxt_scantuple = table->slot;
	table->element = ExecPrepareExpr(element_expression(so->desc->indexRelation), table->estate);
	table->predicate =
		ExecPrepareQual(RelationGetIndexPredicate(so->desc->indexRelation), table->estate);
	table->coder = so->state->vector_coder ? so->state->vector_coder : so->state->coder;
	table->vector = palloc_on_line(so->state->shape.spec.dims * sizeof(float));
	table->code = palloc_on_line(Max(so->state->layout.vector_size, so->state->layout.code_size));
	MemoryContextSwitchTo(old);
	so->table = table;
	return table;
}

void
table_end(HnswScan *so)
{
	TableReader *table = so->table;

	table_index_fetch_end(table->fetch);
	ExecDropSingleTupleTableSlot(table->slot);
	FreeExecutorState(table->estate);
	MemoryContextDelete(table->cxt);
	so->table = NULL;
}

/*
 * Measures the row in the reader's slot. Returns false if the index does not store its vector: a
 * null, or a zero vector with the cosine distance.
 */
static bool
measure_slot(HnswScan *so, double *dist)
{
	TableReader *table = so->table;
	Datum value;
	bool isnull;
	MemoryContext old = MemoryContextSwitchTo(GetPerTupleMemoryContext(table->estate));
	bool found;

	value = ExecEvalExpr(table->element, GetPerTupleExprContext(table->estate), &isnull);
	found = !isnull;
	if (found && scan_measures_in_table(so))
	{
		*dist = so->type->distance(so->type, PG_DETOAST_DATUM(value), so->query.value);
		/* an index for the cosine distance has no zero vectors */
		found = !code_metrics[so->type->metric].is_angular || !isnan(*dist);
	}
	else if (found)
	{
		found = element_read(so->type, so->state->shape.spec.dims, value, table->vector);
		if (found)
		{
			coder_encode(table->coder, table->vector, table->code, so->query.scratch);
			*dist = code_measure(so->query.by_vector, table->code);
		}
	}
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(table->estate);
	return found;
}

/* Measures a row and adds it to the results, if the snapshot sees it. */
static void
measure_row(HnswScan *so, NodeId element, const ItemPointerData *heap_tid)
{
	TableReader *table = so->table;
	ItemPointerData tid = *heap_tid;
	bool call_again = false;
	bool all_dead;
	bool found;
	double dist;

	heap_check(so, &tid);
	so->counters.table_rows++;
	do
		found = table_index_fetch_tuple(table->fetch, &tid, so->desc->xs_snapshot, table->slot,
										&call_again, &all_dead);
	while (!found && call_again);
	if (!found)
		return;
	if (measure_slot(so, &dist))
		results_add(so, element, dist, heap_tid, NODE_NONE);
	ExecClearTuple(table->slot);
}

void
table_measure_elements(HnswScan *so, const Candidate *candidates, const ElementRef *refs, int n)
{
	TableReader *table = open_reader(so);

	for (int i = 0; i < n; i++)
		if (refs[i].valid && ItemPointerIsValid(&refs[i].row.heap_tid))
		{
			heap_check(so, &refs[i].row.heap_tid);
			PrefetchBuffer(table->heap, MAIN_FORKNUM,
						   ItemPointerGetBlockNumber(&refs[i].row.heap_tid));
		}
	for (int i = 0; i < n; i++)
	{
		DuplicateCursor cursor = {candidates[i].node, refs[i].row.duplicates};

		if (!refs[i].valid)
			continue;
		if (ItemPointerIsValid(&refs[i].row.heap_tid))
			measure_row(so, candidates[i].node, &refs[i].row.heap_tid);
		while (cursor.list != NODE_NONE)
		{
			int nrows = results_read_duplicates(so, &cursor, so->results.tids);

			for (int k = 0; k < nrows; k++)
				measure_row(so, candidates[i].node, &so->results.tids[k]);
		}
	}
	table_index_fetch_reset(table->fetch);
}

void
table_measure_rows(HnswScan *so, const RowSet *rows)
{
	RowCursor cursor = {0};
	ItemPointerData tid;

	while (rowset_next(rows, &cursor, &tid))
	{
		CHECK_FOR_INTERRUPTS();
		(void) open_reader(so);
		measure_row(so, NODE_NONE, &tid);
	}
	if (so->table != NULL)
		table_index_fetch_reset(so->table->fetch);
}

/* Returns whether a plan of a subquery in a filter has volatile functions. */
static bool
is_volatile_plan(PlanState *node, void *arg)
{
	return contain_volatile_functions((Node *) node->plan->targetlist) ||
		   contain_volatile_functions((Node *) node->plan->qual) ||
		   planstate_tree_walker(node, is_volatile_plan, arg);
}

/* Returns true if a filter may be evaluated twice for a row: it has no volatile functions. */
static bool
is_repeatable(const PlanState *node)
{
	ListCell *cell;

	if (contain_volatile_functions((Node *) node->plan->qual))
		return false;
	foreach (cell, node->subPlan)
		if (is_volatile_plan(lfirst_node(SubPlanState, cell)->planstate, NULL))
			return false;
	return true;
}

/*
 * Returns true if the row in the reader's slot passes the query's filter, including conditions on
 * key columns, and the predicate of a partial index.
 */
static bool
row_passes(HnswScan *so)
{
	const IndexScanState *scan = castNode(IndexScanState, so->nodes.node);
	ExprContext *context = scan->ss.ps.ps_ExprContext;
	TupleTableSlot *kept = context->ecxt_scantuple;
	bool passes;

	ResetExprContext(context);
	context->ecxt_scantuple = so->table->slot;
	passes = ExecQual(scan->indexqualorig, context) && ExecQual(scan->ss.ps.qual, context);
	context->ecxt_scantuple = kept;
	return passes &&
		   ExecQualAndReset(so->table->predicate, GetPerTupleExprContext(so->table->estate));
}

/*
 * Reads the table and collects the rows that pass.  A HOT-updated row is added by the TID that
 * indexes have.
 */
static RowSet *
collect_rows(RowFilter *filter, IndexScanDesc desc)
{
	HnswScan *so = desc->opaque;
	TableReader *table = open_reader(so);
	TupleTableSlot *slot = table->slot;
	TableScanDesc scan =
		table_beginscan_strat(table->heap, desc->xs_snapshot, 0, NULL, true, false);
	RowSet *rows = rowset_create(so->scan_cxt);
	OffsetNumber roots[MaxHeapTuplesPerPage];
	BlockNumber block = InvalidBlockNumber; /* the block for which `roots` was read */
	double ndropped = 0;

	while (table_scan_getnextslot(scan, ForwardScanDirection, slot))
	{
		CHECK_FOR_INTERRUPTS();
		so->counters.table_rows++;
		if (!row_passes(so))
		{
			ndropped++;
			continue;
		}
		if (ItemPointerGetBlockNumber(&slot->tts_tid) != block)
		{
			Buffer buffer = ((BufferHeapTupleTableSlot *) slot)->buffer;

			block = ItemPointerGetBlockNumber(&slot->tts_tid);
			LockBuffer(buffer, BUFFER_LOCK_SHARE);
			heap_get_root_tuples(BufferGetPage(buffer), roots);
			LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
		}
		rowset_add(rows, block, &roots[ItemPointerGetOffsetNumber(&slot->tts_tid) - 1], 1, false);
	}
	ExecClearTuple(slot);
	table_endscan(scan);
	results_note_dropped(so, ndropped);
	return rows;
}

RowFilter *
table_filter_create(HnswScan *so)
{
	PlanState *node = so->nodes.node;
	Relation heap = so->desc->heapRelation;
	double tuples;
	RowFilter *filter;

	if (!so->query.given || heap == NULL || heap->rd_tableam != GetHeapamTableAmRoutine() ||
		node->state->es_epq_active != NULL || so->settings.iterative_scan == ITERATIVE_SCAN_OFF ||
		!is_repeatable(node))
		return NULL;
	tuples = Max(heap->rd_rel->reltuples, so->keys.rows);
	/* reading the whole table would exceed the user's limits */
	if (so->settings.max_scan_tuples < tuples ||
		so->settings.max_probes < (int64) so->state->shape.nlists)
		return NULL;
	filter = MemoryContextAllocZero(so->scan_cxt, sizeof(RowFilter));
	filter->collect = collect_rows;
	filter->expected = node->plan->plan_rows;
	filter->collect_cost =
		RelationGetNumberOfBlocks(heap) * COST_OF_TABLE_PAGE + tuples * COST_OF_TABLE_ROW;
	return filter;
}
