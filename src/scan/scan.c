/*
 * scan.c: the main loop of a scan, and its setup and cleanup.
 *
 * next_row() finds rows, nearly in order of distance. fill_output() tests and sorts as many of them
 * as the query is known to need, and scan_next_row() returns the sorted rows one by one. "Order" in
 * the README has the rules.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "query/key_conditions.h"
#include "query/left_out.h"
#include "scan/executor_internals.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"
#include "utils/inval.h"
#include "utils/memutils.h"

/* Bytes that a search for ten rows needs for its candidates and results. */
#define FIRST_BLOCK_SIZE 4096
/*
 * Maximum size, in bytes, of a closed VectorScan that is cached for the next scan of its index.
 * That saves 3 % of the instructions of a search for ten rows of sift-200k-128.
 */
#define MAX_SPARE_MEMORY (2 * 1024 * 1024)
/*
 * Before it returns a row, the scan of a partition collects and sorts this multiple of its expected
 * share of the LIMIT, because the nearest rows may be spread unevenly over the partitions.
 */
#define PARTITION_RESERVE 4

/* The outcome of looking for a result or for rows. */
typedef enum FindStatus
{
	FIND_OK,
	FIND_NONE,
	FIND_PRECHECK, /* interrupted, because the joins have to test so->join.precheck first */
} FindStatus;

/* Rows that are collected and sorted before the first of them is returned. */
typedef struct Batch
{
	double rows;      /* not counting those that are out of order */
	double any_order; /* number of leading rows that may be found in any order */
} Batch;

/*
 * Allocates a scan of an index, which can be used for several scan descriptors in turn. Its
 * contexts have small blocks, because a query may have a scan for each of many partitions.
 */
static VectorScan *
scan_create(IndexScanDesc desc, IndexState *state)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw scan", ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	VectorScan *so = palloc0(sizeof(VectorScan));

	so->cxt = cxt;
	so->scan_cxt =
		AllocSetContextCreate(cxt, "hnsw scan rows", 0, FIRST_BLOCK_SIZE, ALLOCSET_DEFAULT_MAXSIZE);
	so->state = state;
	so->type = element_type(desc->indexRelation, state->params.spec.dims);
	so->desc = desc;
	so->query.vector = element_buffer(so->type, state->params.spec.dims);
	if (state->vector_quantizer)
	{
		so->query.vector_memory = cacheline_alloc(code_query_size(state->vector_quantizer));
		so->query.scratch = cacheline_alloc(code_scratch_size(state->vector_quantizer));
	}
	so->methods = state->params.kind->scan;
	so->search = so->methods->create(so);
	so->exact = (CandidateSource){.advance = so->methods->add_all};
	so->unordered = (CandidateSource){.advance = rows_add_unordered};
	results_init(&so->results, so->scan_cxt, so->methods->read_duplicates, so);
	MemoryContextSwitchTo(old);
	return so;
}

IndexScanDesc
scan_begin(Relation index, int nkeys, int norderbys)
{
	IndexScanDesc desc = RelationGetIndexScan(index, nkeys, norderbys);
	IndexState *state = state_get(index);
	VectorScan *so = state->spare_scan;

	state->spare_scan = NULL;
	if (so != NULL)
		MemoryContextSetParent(so->cxt, CurrentMemoryContext);
	else
		so = scan_create(desc, state);
	desc->opaque = so;
	so->desc = desc;
	so->filter = NULL;
	return desc;
}

void
scan_set_filter(IndexScanDesc scan, RowFilter *filter)
{
	((VectorScan *) scan->opaque)->filter = filter;
}

/*
 * Finds the scan's node in the running plan, and prepares to read the table. scan_begin() is too
 * early for that: the descriptor is not yet linked to its plan node or its table.
 */
static void
attach_to_plan(VectorScan *so)
{
	/* allocate for the descriptor's lifetime; the caller's context may be reset for each row */
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(so->desc));
	PlanState *node;

	so->nodes = running_nodes(so->desc, so->filter != NULL ? so->filter->node : NULL);
	so->nodes.is_stepwise &= !so->state->params.kind->is_exact;
	node = so->nodes.node;
	if (node != NULL && node->plan->qual != NIL)
		so->cutoff = cutoff_find(node, so->nodes.order, RelationGetRelid(so->desc->indexRelation));
	so->quals = included_quals_find(node, so->desc->indexRelation, so->state);
	so->filter_keys = filter_keys_open(node, so->desc->indexRelation);
	rows_open(so);
	MemoryContextSwitchTo(old);
}

/*
 * Returns true if reading a row's vector from the table can wait until the row may be the next to
 * return (ScanOrder.is_lazy). That requires lower bounds of the distances, and a query that needs
 * exact distances only to order the rows for a LIMIT.
 */
static bool
can_defer_vectors(const VectorScan *so)
{
	return so->query.given && scan_reranks_in_table(so) && !so->type->is_array &&
		   so->type->sketch_dims == 0 && so->nodes.limit != NULL && so->nodes.join == NULL &&
		   so->cutoff == NULL;
}

/* Returns the initial ScanOrder, with the number of rows to sort for the LIMIT and the OFFSET. */
static ScanOrder
start_order(const VectorScan *so)
{
	double fraction = Min(PARTITION_RESERVE * so->nodes.fraction, 1);
	ScanOrder order = {.floor = -INFINITY, .last_dist = -INFINITY};

	order.limit = running_limit(&so->nodes);
	/* a cursor may be read to its end, and would lack the rows that are found after a FETCH */
	if (so->nodes.is_fetched && !so->state->params.kind->is_exact && so->query.given &&
		so->settings.iterative_scan == ITERATIVE_SCAN_STRICT)
		order.limit = ALL_ROWS;
	if (order.limit > EXPECTED_LIMIT && order.limit < ALL_ROWS)
		order.limit = Max(ceil(order.limit * fraction), EXPECTED_LIMIT);
	order.first = order.limit = Max(order.limit, 1);
	/*
	 * The scan can tell which rows the OFFSET skips only if no join or volatile filter drops rows
	 * after the scan has returned them.
	 */
	if (!so->nodes.may_drop && rows_test_whole_filter(so))
		order.first += ceil(running_offset(&so->nodes) * fraction);
	order.is_lazy = fraction < 1 && order.limit * sizeof(ScanResult) <= scan_memory(so) &&
					so->settings.iterative_scan == ITERATIVE_SCAN_STRICT && can_defer_vectors(so);
	return order;
}

/* Sets so->keys for the present values of the parameters. */
static void
start_keys(VectorScan *so)
{
	ListCell *cell;

	so->nkeys = so->desc->numberOfKeys;
	so->keys = palloc((so->nkeys + list_length(so->filter_keys)) * sizeof(ScanKeyData));
	for (int i = 0; i < so->nkeys; i++)
		so->keys[i] = so->desc->keyData[i];
	foreach (cell, so->filter_keys)
		so->keys[so->nkeys++] = filter_key_evaluate(lfirst(cell), so->nodes.node);
}

void
scan_start(VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	const ScanKeyData *order = &so->desc->orderByData[0];
	ScanQuery *query = &so->query;
	bool is_index_scan;

	Assert(!scan_is_started(so) && so->source == NULL && so->results.ntaken == 0);
	if (so->table == NULL)
		attach_to_plan(so);
	/*
	 * A Filtered Vector Scan node acts as a plain index scan if, for its present parameters, it
	 * cannot get the TIDs of the rows that pass the filter from its other indexes.
	 */
	is_index_scan = so->nodes.node != NULL &&
					(IsA(so->nodes.node, IndexScanState) || so->filter->collect == NULL);
	so->state->params.kind->settings(so->desc->indexRelation, state_estimate_rows(so->state),
									 &so->settings);
	so->counters = (ScanCounters){
		.kind = so->state->params.kind,
		.index = RelationGetRelid(so->desc->indexRelation),
		.search = so->methods->name,
	};
	queue_init(&so->queue, so->scan_cxt, so->methods->read_bounds, so);
	output_init(&so->output, so->scan_cxt, scan_memory(so));
	so->cutoff_progress = (CutoffProgress){.limit = NAN, .dist = -INFINITY, .is_near = true};
	so->is_stopped = false;
	so->join = (ScanJoin){0};
	so->vectorless = (VectorlessRows){0};
	so->exact.target = so->unordered.target = PG_UINT64_MAX;
	so->nrows = Max(state_estimate_rows(so->state), 1);
	if (so->quals != NULL)
		included_quals_start(so->quals);
	query->given = !(order->sk_flags & SK_ISNULL) &&
				   element_read_query(so->type, so->state->params.spec.dims, order->sk_argument,
									  query->vector, &query->terms);
	so->results.are_unordered = !query->given;
	if (query->given && !so->type->is_array && so->state->vector_quantizer != NULL)
		query->by_vector = code_query(so->state->vector_quantizer, query->vector_memory,
									  query->vector, query->scratch);
	start_keys(so);
	so->methods->start(so);
	so->counters.beam_width = so->settings.beam_width;
	so->counters.has_query = query->given;
	query->value = NULL;
	so->order = start_order(so);
	/*
	 * Settings that end a scan early, such as hnsw.max_scan_tuples, do not apply in three cases:
	 * pgvector would answer the query exactly, without its index; the scan runs below one of this
	 * extension's own plan nodes; or the query asks for all rows within a distance.
	 */
	if ((so->nodes.marks & LEFT_OUT_NO_LIMITS) || (!is_index_scan && so->filter != NULL) ||
		so->nodes.score != NULL || so->nodes.join != NULL ||
		(so->cutoff != NULL && so->nodes.limit == NULL))
	{
		if (so->settings.iterative_scan == ITERATIVE_SCAN_OFF)
			so->settings.iterative_scan = ITERATIVE_SCAN_STRICT;
		so->settings.max_scan_tuples = INT_MAX;
		so->settings.reads_part = false;
	}
	if (is_index_scan)
		so->filter = NULL;
	MemoryContextSwitchTo(old);
}

static void
reset_source(CandidateSource *source)
{
	source->started = source->ended = false;
}

void
scan_reset(VectorScan *so)
{
	queue_reset(&so->queue);
	results_reset(&so->results);
	output_reset(&so->output);
	so->source = NULL;
	so->counters.index = InvalidOid;
	reset_source(so->search);
	reset_source(&so->exact);
	reset_source(&so->unordered);
	MemoryContextReset(so->scan_cxt);
}

void
scan_close(VectorScan *so)
{
	IndexState *state = so->state;

	scan_reset(so);
	if (so->table != NULL)
		rows_close(so);
	so->table = NULL;
	so->cutoff = NULL;
	so->quals = NULL;
	memset(&so->totals, 0, sizeof(so->totals));
	if (state->spare_scan == NULL && MemoryContextMemAllocated(so->cxt, true) <= MAX_SPARE_MEMORY)
	{
		state->spare_scan = so;
		MemoryContextSetParent(so->cxt, state->cxt);
	}
	else
		MemoryContextDelete(so->cxt);
}

/* Re-ranks the nearest few candidates of the queue. Returns false if the queue is empty. */
static bool
rerank_next(VectorScan *so)
{
	const Candidate *candidates;
	int n = so->queue.next == 0 ? RERANK_BATCH : RERANK_NEXT_BATCH;

	/* use a smaller batch: an unnecessary read of the table costs more than a further batch */
	if (scan_reranks_in_table(so) && so->results.nrejected == 0 &&
		so->order.limit <= EXPECTED_LIMIT)
		n -= RERANK_TABLE_SAVING;
	n = queue_take(&so->queue, n, &candidates);
	so->counters.reranked += n;
	if (n > 0)
		so->methods->rerank(so, candidates, n);
	return n > 0;
}

/*
 * Re-ranks candidates until none in the queue can be nearer than results_nearest(). With
 * `allow_bound`, that result's distance may be only a lower bound. Returns FIND_NONE if another
 * search step is needed first.
 */
static FindStatus
find_result(VectorScan *so, bool allow_bound)
{
	while (so->source != NULL && so->results.ntaken < so->source->target)
	{
		ScanResult *nearest = results_nearest(&so->results);
		/* a candidate beyond the horizon can wait, because the next step may find nearer ones */
		double dist = Min(nearest != NULL ? nearest->dist : INFINITY, so->source->horizon);

		if ((nearest == NULL && dist == INFINITY) ||
			queue_may_be_nearer(&so->queue, code_compressed(dist)))
		{
			if (!rerank_next(so))
				return FIND_NONE;
		}
		else if (nearest == NULL || nearest->dist > so->source->horizon ||
				 so->results.ntaken + nearest->nrejected >= so->source->target)
			return FIND_NONE;
		else if (!nearest->is_bound || allow_bound)
			return FIND_OK;
		else
			rows_rerank_bounds(so);
		if (scan_prechecks_pay(so) && (so->join.precheck = rows_next_precheck(so)) != NULL)
			return FIND_PRECHECK;
		rows_end_batch(so);
		scan_review(so);
	}
	return FIND_NONE;
}

/*
 * Removes the nearest result from so->results, so that results_next_row() returns its rows (several
 * if they have equal vectors).
 */
static void
take_result(VectorScan *so)
{
	if (results_take(&so->results))
		return;
	/*
	 * The result is a graph node whose rows are all deleted, but it has still taken a place in the
	 * search's candidate list. Count it as a row that fails the filter. That lowers the observed
	 * selectivity, so the search continues with a greater beam width.
	 */
	so->counters.examined++;
	results_note_failed(&so->results);
}

/*
 * Finishes a scan by reading the whole table; see rows_sort_table() for the arguments. Below a
 * score node it only makes that node run its exact plan, which reads the table anyway.
 */
static void
read_table(VectorScan *so, int left_out)
{
	if (so->nodes.score != NULL)
		(void) so->nodes.score->charge(so->nodes.score, INFINITY);
	else
		rows_sort_table(so, left_out);
}

/* Adds a result of one row to the output, if it passes the filter and is not in results.done. */
static void
output_result(VectorScan *so, ScanResult result)
{
	TidSet *done = so->results.done;

	Assert(result.element == NODE_NONE);
	if ((done != NULL && tidset_has(done, &result.heap_tid)) ||
		!(result.is_tested || rows_test(so, (RowPlace){NODE_NONE}, &result.heap_tid)))
		return;
	if (done != NULL)
		tidset_add(done, &result.heap_tid);
	output_add(&so->output, &result.heap_tid, result.dist);
}

bool
scan_output_results(VectorScan *so)
{
	so->is_stopped = true;
	if (so->nodes.score != NULL)
	{
		(void) so->nodes.score->charge(so->nodes.score, INFINITY);
		return false;
	}
	for (const ScanResult *nearest; (nearest = results_nearest(&so->results)) != NULL;)
		if (nearest->is_bound)
		{
			rows_rerank_bounds(so);
			rows_end_batch(so);
		}
		else
			output_result(so, results_remove(&so->results));
	return true;
}

/*
 * Abandons the index and adds all remaining rows from the table to so->output, if that is cheaper,
 * or if the nearest result's distance is too large or too small to be estimated from quantized
 * codes. Returns false if the scan should go on with the index.
 */
static bool
finish_by_table(VectorScan *so, const ScanResult *nearest)
{
	bool can_order = code_can_estimate(nearest->dist) || so->state->params.kind->is_exact;

	if ((can_order && !scan_table_is_cheaper(so)) || !so->query.given || !rows_may_read_table(so))
		return false;
	queue_reset(&so->queue);
	results_leave_out_returned(&so->results);
	read_table(so, 0);
	return true;
}

/*
 * Sets *tid to the next row in approximate order of distance, and searches if necessary. The row's
 * distance is so->results.last_dist; it may still fail the filter. Returns FIND_NONE at the end.
 */
static FindStatus
next_row(VectorScan *so, const ItemPointerData **tid)
{
	while ((*tid = results_next_row(&so->results)) == NULL)
	{
		FindStatus status = find_result(so, false);
		ScanResult *nearest = results_nearest(&so->results);

		CHECK_FOR_INTERRUPTS();
		if (status == FIND_PRECHECK)
			return FIND_PRECHECK;
		if (status == FIND_NONE)
		{
			if (!scan_search(so))
				return FIND_NONE;
		}
		else if (finish_by_table(so, nearest))
			return FIND_NONE;
		else if (so->cutoff == NULL || !so->query.given || !scan_is_beyond_cutoff(so, nearest))
			take_result(so);
		else
		{
			queue_reset(&so->queue);
			results_forget(&so->results);
			so->source->target = 0;
			so->is_stopped = true;
		}
	}
	so->counters.examined++;
	return FIND_OK;
}

/*
 * Returns flags for the rows that the table may have but the index omits: LEFT_OUT_NO_NULL for null
 * vectors, and LEFT_OUT_NO_ZERO for zero vectors, which have no cosine distance.
 */
static int
unindexed_kinds(const VectorScan *so)
{
	return (so->state->flags & META_NO_NULL ? 0 : LEFT_OUT_NO_NULL) |
		   (so->state->flags & META_NO_ZERO ? 0 : LEFT_OUT_NO_ZERO);
}

/* Returns those of unindexed_kinds() that the planner has not proved to fail the filter. */
static int
missing_kinds(const VectorScan *so)
{
	return unindexed_kinds(so) & (so->nodes.marks & LEFT_OUT_NULLS_FAIL ? ~LEFT_OUT_NO_NULL : ~0) &
		   (so->nodes.marks & LEFT_OUT_ZEROS_FAIL ? ~LEFT_OUT_NO_ZERO : ~0);
}

/*
 * Lets the rows without a vector follow, after the scan has found all others. Below a score node it
 * only tells that node whether such rows may exist.
 */
static void
finish_rows(VectorScan *so)
{
	int missing = missing_kinds(so);

	if (so->nodes.score != NULL)
		so->nodes.score->note_end(so->nodes.score,
								  missing != 0 ? SCAN_END_INDEXED_ROWS : SCAN_END_ALL_ROWS);
	else if (so->cutoff == NULL)
		so->vectorless.kinds = missing;
}

/* Adds a batch of rows that pass the filter to so->output. Returns FIND_NONE if the scan ends. */
static FindStatus
collect_rows(VectorScan *so, Batch batch)
{
	double farthest = -INFINITY;

	Assert(batch.rows >= 1 && batch.any_order >= 1 && !so->order.ended);
	while (so->output.nin_order < batch.rows)
	{
		const ItemPointerData *tid;
		FindStatus status = next_row(so, &tid);

		if (status == FIND_NONE)
			finish_rows(so);
		if (status != FIND_OK)
			return status;
		if (so->nodes.score != NULL && !so->nodes.score->charge(so->nodes.score, 1))
			return FIND_NONE;
		if (so->results.last_is_tested ? results_exclude(&so->results, tid)
									   : !rows_test(so, so->results.place, tid))
		{
			results_note_failed(&so->results);
			continue;
		}
		internals_prefetch_tuple(so, tid);
		output_add(&so->output, tid, so->results.last_dist);
		farthest = Max(farthest, so->results.last_dist);
		/*
		 * In pagination, the query for an earlier page (smaller OFFSET) may have ended here.
		 * Sorting a nearer row in would shift the others, and so repeat one of them.
		 */
		if (so->output.nin_order >= batch.any_order)
			so->output.floor = farthest;
	}
	return FIND_OK;
}

/*
 * For a lazy scan: searches until order.limit results are visible and pass the filter, without
 * reading their vectors. They remain in so->results. Returns false if it finds fewer.
 */
static bool
search_ahead(VectorScan *so)
{
	ScanResults *results = &so->results;
	bool found;

	while (list_length(results->held) < so->order.limit && !scan_table_is_cheaper(so))
	{
		int nheld = list_length(results->held);
		FindStatus status = find_result(so, true);
		ScanResult *nearest = results_nearest(results);

		CHECK_FOR_INTERRUPTS();
		Assert(status != FIND_PRECHECK);
		if (status == FIND_NONE)
		{
			found = scan_search(so);
			/*
			 * If the scan has restarted or changed its strategy, it has discarded the results
			 * set aside in `held`. They will be counted when they are found again.
			 */
			so->counters.examined -= nheld - list_length(results->held);
			if (!found)
				break;
			continue;
		}
		if (ItemPointerIsValid(&nearest->heap_tid) &&
			(nearest->is_tested || rows_test(so, (RowPlace){nearest->element}, &nearest->heap_tid)))
			results_hold(results);
		else if (nearest->duplicates == NODE_NONE && !ItemPointerIsValid(&nearest->second_tid))
			results_skip(results);
		else
			break;
		so->counters.examined++;
	}
	found = list_length(results->held) >= so->order.limit;
	so->counters.examined -= list_length(results->held);
	results_release(results);
	return found;
}

/* Returns the size of the next batch, by the rules of "Order" in the README. */
static Batch
choose_batch(const VectorScan *so, bool is_first)
{
	const ScanOrder *order = &so->order;
	Batch one_row = {1, 1};

	if (so->settings.iterative_scan == ITERATIVE_SCAN_RELAXED || !so->query.given)
		return one_row;
	if (so->nodes.score != NULL)
		return (Batch){order->first, order->limit};
	if (so->nodes.join != NULL)
		return is_first ? (Batch){Min(order->first, EXPECTED_LIMIT), ALL_ROWS} : one_row;
	if (is_first)
		return (Batch){order->first, order->limit};
	/* a cursor that has read many rows is likely to read as many again */
	if (so->nodes.is_fetched)
		return (Batch){Max(running_fetched_rows(), (double) order->nreturned), ALL_ROWS};
	return one_row;
}

/* Replaces the rows of so->output by the next batch, and sorts them. */
static void
fill_output(VectorScan *so)
{
	ScanOrder *order = &so->order;
	bool is_first = so->source == NULL;
	/* the kinds of unindexed rows that the plan wrongly assumes absent */
	int unexpected = so->nodes.marks & unindexed_kinds(so);
	FindStatus status = FIND_NONE;

	output_reset(&so->output);
	if (is_first && unexpected != 0)
	{
		/*
		 * Make the next statement replan. If the transaction already holds its lock on the table,
		 * PostgreSQL would not look for the invalidation of the plan.
		 */
		AcceptInvalidationMessages();
		read_table(so, unexpected);
	}
	else if (is_first && order->is_lazy && search_ahead(so))
		/* the LIMIT can be met, so only an OFFSET needs a batch; see "Partitions" in the README */
		status = collect_rows(so, (Batch){order->first > order->limit ? order->first : 1, 1});
	else
		status = collect_rows(so, choose_batch(so, is_first));
	order->ended = status == FIND_NONE;
	if (status != FIND_PRECHECK)
		rows_close_toast(so);
	output_sort(&so->output);
}

/*
 * Accounts for the row that the scan last returned. Its distance becomes order.floor, the minimum
 * for further rows, unless a join is known to have dropped the row: a row that the user never sees
 * does not constrain the order.
 */
static void
note_last_row(VectorScan *so)
{
	ScanOrder *order = &so->order;
	int64 nused = so->nodes.is_direct ? so->nodes.limit->position : order->nreturned;

	Assert(nused >= order->nused || so->nodes.is_direct);
	if (nused > order->nused && so->settings.iterative_scan != ITERATIVE_SCAN_RELAXED &&
		so->nodes.score == NULL)
	{
		Assert(order->last_dist >= order->floor);
		order->floor = order->last_dist;
	}
	order->nused = nused;
	so->results.ndropped = so->results.nfailed + Max(order->nreturned - nused, 0);
}

/*
 * Asks the join node whether the last row has passed the joins, and counts it. After a precheck,
 * selects the next one. Unlike note_last_row() it sets no floor, because the join node sorts the
 * rows.
 */
static void
note_joined_row(VectorScan *so)
{
	bool has_passed;

	if (so->order.nreturned == 0)
		return;
	has_passed = so->nodes.join->end_row(so->nodes.join);
	so->results.ndropped += !has_passed;
	if (so->join.precheck != NULL)
	{
		if (!has_passed)
			rows_drop_prechecked(so);
		so->join.nunread += !has_passed;
		if ((so->join.precheck = rows_next_precheck(so)) != NULL)
			return;
		/* read the passing rows' vectors now, because scan_ask_join() may restart the search */
		rows_end_batch(so);
	}
	if (!has_passed)
		scan_ask_join(so, 0);
}

/* Hands a row to the executor, and announces it to the join node, if any. Returns true. */
static bool
return_row(VectorScan *so, const ItemPointerData *tid)
{
	so->desc->xs_heaptid = *tid;
	internals_pin_row(so, tid);
	if (so->nodes.join != NULL)
		so->nodes.join->begin_row(so->nodes.join, so->join.precheck != NULL);
	Assert(!page_lock_is_held()); /* the executor may pause indefinitely after a row */
	return true;
}

/*
 * Returns true if the scan returns the out-of-order rows in its output, because it has run out of
 * others to meet the LIMIT.
 */
static bool
takes_late_rows(const VectorScan *so)
{
	return so->order.ended && so->output.nin_order < so->order.first &&
		   running_takes_late_rows(&so->nodes);
}

bool
scan_next_row(VectorScan *so)
{
	ScanOrder *order = &so->order;
	OutputRow row;

	if (so->nodes.join != NULL)
		note_joined_row(so);
	else
		note_last_row(so);
	for (;;)
	{
		while (!output_next(&so->output, &row))
		{
			if (so->join.precheck != NULL)
				return return_row(so, so->join.precheck);
			if (!order->ended)
				fill_output(so);
			else if (!vectorless_fill_output(so))
				return false;
		}
		if (row.dist >= order->floor && (!row.out_of_order || takes_late_rows(so)))
			break;
		so->counters.out_of_order++;
	}
	/* rows leave in order of distance; with relaxed_order, order->floor stays at -INFINITY */
	Assert(row.dist >= order->floor && ItemPointerIsValid(&row.tid));
	order->last_dist = row.dist;
	order->nreturned++;
	return return_row(so, &row.tid);
}
