/*
 * table_rows.c: fetches single rows of the table for a scan, and evaluates expressions for them.
 *
 * Rows are read under the scan's snapshot. rows_examine() alone decides what is evaluated on a row,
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
#include "compat.h"
#include "executor/executor.h"
#include "index/column/ordered_key.h"
#include "library.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "port/pg_bitutils.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "scan/executor_internals.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "scan/table_reader.h"
#include "type/toast_cache.h"

/*
 * Cap on the estimated CPU cost of evaluating a filter once, in units of cpu_operator_cost. It
 * equals the default cost of a user-defined function. The planner's costs of subqueries are far
 * higher, because they assume reads from disk; the scan counts their buffers instead.
 */
#define MAX_FILTER_OPERATORS 100
/* A sample ends after this number of rows, or when SAMPLE_PASSING of them have passed. */
#define SAMPLE_ROWS 128
#define SAMPLE_PASSING 10
/* Cost of fetching a row of the sample, which is usually in the CPU's cache. */
#define COST_OF_SAMPLED_ROW 2.0
/*
 * A scan gets a hint if its filter rejects this many rows, and this many for each row of its LIMIT.
 * From half of the first number on, every HINT_SAMPLE_STEP-th rejected row is sampled.
 */
#define HINT_REJECTED 2000
#define HINT_REJECTED_PER_ROW 100
#define HINT_SAMPLE_STEP 23

void
rows_open(VectorScan *so)
{
	Relation heap = so->desc->heapRelation;

	so->table = palloc0(sizeof(TableReader));
	so->table->slot = table_slot_create(heap, NULL);
	so->table->tests_filter =
		so->nodes.node != NULL && !(so->nodes.marks & LEFT_OUT_VOLATILE_FILTER);
	so->table->filter = so->nodes.node != NULL ? so->nodes.node->qual : NULL;
	if (so->nodes.node != NULL && IsA(so->nodes.node, IndexScanState) &&
		((IndexScanState *) so->nodes.node)->indexqualorig != NULL)
		so->table->index_conditions =
			list_make1(((IndexScanState *) so->nodes.node)->indexqualorig);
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

/*
 * Prepares the expression that yields a row's indexed vector, unless that has been done. Raises an
 * error if it calls user-defined functions and the scan has no plan node: without the node's
 * filter, they could see rows that row-level security hides.
 */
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
	table->vector = element_buffer(so->type, so->state->params.spec.dims);
	MemoryContextSwitchTo(old);
	if (table->element_has_user_code && so->nodes.node == NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot evaluate the expression of index \"%s\" outside of a query",
							   RelationGetRelationName(index)),
						errhint("Create the index with the option rerank = index.")));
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

/*
 * Sets *dist to the exact distance of the row in so->table->slot. If the vector is toasted, only
 * saves its pointer and returns ROW_IS_TOASTED, so that rows_end_batch() can read several together.
 * A sequential scan (FROM_TABLE) detoasts at once.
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
		memcpy(table->toast_value.pointer, DatumGetPointer(value),
			   sizeof(table->toast_value.pointer));
		verdict = ROW_IS_TOASTED;
	}
	else if (so->query.given)
		*dist = so->type->distance(so->type, PG_DETOAST_DATUM(value), so->query.value);
	else if (element_open(so->type, so->state->params.spec.dims, value, table->vector).n == 0)
		verdict = ROW_IS_ZERO;
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(table->estate);
	return isnan(*dist) ? ROW_IS_ZERO : verdict;
}

/*
 * Evaluates the predicate of a partial index for the row in so->table->slot. The predicate is
 * prepared on first use, because that requires the privilege to execute its functions. Only
 * predicates with built-in functions are evaluated, so the relation cache's copy does not depend on
 * search_path.
 */
static bool
predicate_accepts(VectorScan *so)
{
	TableReader *table = so->table;

	if (so->nodes.marks & LEFT_OUT_FILTER_HAS_PREDICATE)
		return true;
	if (!table->predicate_is_prepared)
		table->predicate =
			ExecPrepareQual(RelationGetIndexPredicate(so->desc->indexRelation), table->estate);
	table->predicate_is_prepared = true;
	return table->predicate == NULL ||
		   ExecQualAndReset(table->predicate, GetPerTupleExprContext(table->estate));
}

/*
 * Returns true if the row in so->table->slot passes a qual of the plan node, or the qual is NULL.
 */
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

/*
 * Passes a rejected row to so->table->missing. A search of an index with key columns cannot be
 * combined with other indexes, so it gets no hint.
 */
static pg_noinline void
sample_rejected(VectorScan *so)
{
	TableReader *table = so->table;

	if (element_column(so->desc->indexRelation) > 0)
		return;
	if (table->missing == NULL)
		table->missing = missing_indexes_open((ScanState *) so->nodes.node);
	missing_indexes_sample(table->missing, table->node_context);
}

const char *
rows_hint(const VectorScan *so)
{
	double rejected = (double) so->counters.rejected;

	if (so->table->missing == NULL ||
		rejected < Max(HINT_REJECTED, HINT_REJECTED_PER_ROW * so->order.first))
		return NULL;
	return missing_indexes_hint(so->table->missing, 1 - rejected / so->counters.tested);
}

/*
 * Evaluates the plan node's filter, and adds up the cost of the buffers that it reads. The first
 * evaluation is not counted, because it may also fill caches.
 */
static bool
filter_accepts(VectorScan *so)
{
	double before = cost_of_buffers();
	bool passes = node_accepts(so, so->table->filter);

	if (so->table->ntests++ > 0)
		so->table->buffer_cost += cost_of_buffers() - before;
	so->counters.tested++;
	if (!passes && ++so->counters.rejected > HINT_REJECTED / 2 &&
		so->counters.rejected % HINT_SAMPLE_STEP == 0)
		sample_rejected(so);
	return passes;
}

/* Tree walker that deducts from a QualCost what expr_with_unreached() has added to conditions. */
static bool
deduct_unreached(Node *expr, void *total)
{
	Node *reached = expr_reached_part(expr);
	QualCost all;
	QualCost part;

	if (reached == NULL)
		return expr != NULL && !IsA(expr, RestrictInfo) &&
			   expression_tree_walker(expr, deduct_unreached, total);
	cost_qual_eval_node(&all, expr, NULL);
	cost_qual_eval_node(&part, reached, NULL);
	((QualCost *) total)->per_tuple -= all.per_tuple - part.per_tuple;
	return false;
}

double
filter_cost_of_row(List *conditions)
{
	QualCost cost;

	cost_qual_eval(&cost, conditions, NULL);
	(void) deduct_unreached((Node *) conditions, &cost);
	return COST_OF_TABLE_ROW *
		   Min(Max(cost.per_tuple / Max(cpu_operator_cost, DBL_MIN), 1), MAX_FILTER_OPERATORS);
}

/*
 * Returns the ExprStates of the plan node's Index Cond or Recheck Cond, except those that a row is
 * known to pass by the way in which it was found (`origin`).
 */
static const List *
open_conditions(const VectorScan *so, RowOrigin origin)
{
	const TidSet *tid_set = origin != FROM_TABLE ? so->results.tid_set : NULL;

	if (so->nodes.node == NULL || (origin == FROM_TID_SET && !tid_set->recheck))
		return NIL;
	if (IsA(so->nodes.node, IndexScanState))
		return origin == FROM_INDEX && !so->rechecks_keys ? NIL : so->table->index_conditions;
	if (so->filter == NULL || (tid_set != NULL && !tid_set->recheck))
		return NIL;
	return tid_set != NULL && tid_set == so->filter->rows ? so->filter->unproven
														  : so->filter->conditions;
}

double
rows_filter_cost(const VectorScan *so)
{
	TableReader *table = so->table;
	const List *open = open_conditions(so, FROM_INDEX);

	if (so->nodes.node == NULL)
		return COST_OF_TABLE_ROW;
	if (table->test_cost == 0 || table->ncosted != list_length(open))
	{
		List *all = list_copy(so->nodes.node->plan->qual);
		ListCell *cell;

		foreach (cell, open)
			all = list_concat(all, (List *) lfirst_node(ExprState, cell)->expr);
		table->test_cost = filter_cost_of_row(all);
		table->ncosted = list_length(open);
	}
	return table->test_cost + table->buffer_cost / Max(table->ntests, 1);
}

/* Returns true if the search may find rows that fail an Index Cond with @@. */
static bool
rechecks_words(const VectorScan *so)
{
	for (int i = 0; i < so->desc->numberOfKeys && so->rechecks_words; i++)
		if (key_requires_words(&so->keys[i]))
			return true;
	return false;
}

/* Tests these conditions. Unlike the Index Cond itself, it does not compute their queries again. */
static bool
words_match(VectorScan *so)
{
	ExprContext *context = GetPerTupleExprContext(so->table->estate);
	MemoryContext old = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
	bool isnull;
	Datum words = ExecEvalExpr(so->table->element, context, &isnull);
	bool matches = !isnull;

	for (ScanKey key = so->keys; key < so->keys + so->desc->numberOfKeys && matches; key++)
	{
		const Datum *queries = NULL;
		int n = 0;

		if (!key_requires_words(key))
			continue;
		if (!(key->sk_flags & SK_ISNULL))
			queries = condition_values(key->sk_argument, key->sk_flags & SK_SEARCHARRAY, &n);
		while (n > 0 && !DatumGetBool(FunctionCall2(&key->sk_func, words, queries[n - 1])))
			n--;
		matches = n > 0;
	}
	MemoryContextSwitchTo(old);
	ResetExprContext(context);
	return matches;
}

RowVerdict
rows_examine(VectorScan *so, RowOrigin origin, double *dist)
{
	TableReader *table = so->table;
	bool needs_protection;
	ListCell *cell;

	/* user code must not see invisible rows, or run under a page lock (README, invariant 3) */
	Assert(!TTS_EMPTY(table->slot) && !page_lock_is_held());
	Assert(origin != FROM_TID_SET || so->results.tid_set != NULL);
	if (origin != FROM_INDEX || dist != NULL || rechecks_words(so))
		prepare_expressions(so);
	needs_protection = dist != NULL && table->element_has_user_code;
	/* the planner makes no plan that would run a volatile filter twice: path_may_read_rows() */
	Assert(table->tests_filter || !needs_protection);
	if (origin != FROM_INDEX && !predicate_accepts(so))
		return ROW_FAILS_PREDICATE;
	so->results.tests.nrows += origin == FROM_INDEX;
	so->results.tests.nfailed += origin == FROM_INDEX; /* until it has passed */
	if (origin == FROM_INDEX && rechecks_words(so) && !words_match(so))
		return ROW_FAILS_CONDITIONS;
	foreach (cell, open_conditions(so, origin))
		if (!node_accepts(so, lfirst(cell)))
			return ROW_FAILS_CONDITIONS;
	if ((table->tests_filter || needs_protection) && !filter_accepts(so))
		return ROW_FAILS_FILTER;
	so->results.tests.nfailed -= origin == FROM_INDEX;
	return dist != NULL ? compute_distance(so, origin, dist) : ROW_PASSES;
}

bool
rows_measure_untested(VectorScan *so, RowVerdict *verdict, double *dist)
{
	Assert(!TTS_EMPTY(so->table->slot) && !page_lock_is_held());
	prepare_expressions(so);
	if (so->table->element_has_user_code)
		return false;
	*verdict = compute_distance(so, FROM_INDEX, dist);
	return true;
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

/*
 * DeadRow.is_still_dead: checks a dead row again just before its index entry is marked as killed,
 * because a new row may have taken over the TID. The row's page is still pinned.
 */
static bool
is_still_dead(const DeadRow *row)
{
	bool all_dead;

	return !fetch_version(row->arg, row->tid, &all_dead) && all_dead;
}

bool
rows_fetch(VectorScan *so, RowPlace place, const ItemPointerData *tid)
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
	return open_conditions(so, FROM_INDEX) != NIL || rechecks_words(so) ||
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
	if (!rows_fetch(so, place, tid))
		return false;
	verdict = rows_examine(so, FROM_INDEX, NULL);
	ExecClearTuple(so->table->slot);
	if (verdict != ROW_PASSES)
		internals_count_removed(so, verdict == ROW_FAILS_FILTER, verdict == ROW_FAILS_CONDITIONS);
	return verdict == ROW_PASSES;
}

/*
 * The sample is the same for each query, and changes little while the table grows. So its pages
 * stay in memory, and a repeated query finds the same rows. PostgreSQL allows the conditions of an
 * index before all policies.
 */
bool
rows_sample(VectorScan *so, TidSource *source, double budget)
{
	Relation heap = so->table_pages.rel;
	ItemPointerData tids[SAMPLE_ROWS];
	BlockNumber nblocks;
	double cost;
	double ntested = 0;
	double npassed = 0;
	int per_page;
	int n = 0;

	if (heap == NULL || source->conditions == NULL || source->is_sampled ||
		(cost = filter_cost_of_row((List *) source->conditions->expr)) > MAX_CHEAP_FILTER_COST ||
		(nblocks = RelationGetNumberOfBlocks(heap)) == 0)
		return false;
	per_page = (int) Min(Max(so->filter->table_rows / nblocks, 1), MaxHeapTuplesPerPage);
	/* multiples of the golden ratio spread evenly, wherever they end */
	for (uint32 i = 1; n < Min(SAMPLE_ROWS, budget / (COST_OF_SAMPLED_ROW + cost)); i++)
	{
		BlockNumber block = (uint32) (i * 0x9E3779B9) * pg_nextpower2_64(nblocks) >> 32;

		ItemPointerSet(&tids[n], block, 1 + i % per_page);
		n += block < nblocks;
	}
	for (int i = 0; i < n && npassed < SAMPLE_PASSING; i++)
	{
		for (int k = i; i % RERANK_BATCH == 0 && k < Min(i + RERANK_BATCH, n); k++)
			internals_prefetch_row(so, &tids[k]);
		internals_prefetch_tuple(so, &tids[Min(i + RERANK_BATCH / 4, n - 1)]);
		if (!rows_fetch(so, (RowPlace){NODE_NONE}, &tids[i]))
			continue;
		ntested++;
		npassed += node_accepts(so, source->conditions);
	}
	ExecClearTuple(so->table->slot);
	source->is_sampled = true;
	/* the planner's estimate is more precise, unless it is off by two standard deviations */
	if (fabs(npassed - source->fraction * ntested) > 2 * sqrt(npassed + 1))
		source->fraction =
			Max(Max(npassed, 0.5) / ntested, source->rows->nrows / so->filter->table_rows);
	return true;
}

void
rows_reject(VectorScan *so)
{
	so->results.nrejected++;
	so->counters.examined++;
	results_note_failed(&so->results);
	if (so->nodes.score != NULL && so->source == so->search)
		(void) so->nodes.score->charge(so->nodes.score, 1);
}

bool
rows_may_use_cutoff(VectorScan *so, const ItemPointerData *tid)
{
	ExprState *guard;
	RowVerdict verdict;
	bool may;

	if (!cutoff_guard(so->cutoff, !isnan(so->cutoff_progress.limit), &guard))
		return true;
	if (!ItemPointerIsValid(tid) || results_exclude(&so->results, tid) ||
		!rows_fetch(so, (RowPlace){NODE_NONE}, tid))
		return false;
	/*
	 * `guard` is a prefix of the filter, or only the policies in it, which may see any row. If the
	 * filter is volatile, it is unknown whether the row passes them.
	 */
	verdict = rows_examine(so, FROM_INDEX, NULL);
	if (verdict == ROW_PASSES)
		may = so->table->tests_filter || guard == NULL;
	else
		may = verdict == ROW_FAILS_FILTER && node_accepts(so, guard);
	ExecClearTuple(so->table->slot);
	return may;
}
