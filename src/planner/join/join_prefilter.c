/*
 * join_prefilter.c: runs a join node's pre-filter subplan. It alternates with the vector search,
 * because it is not known in advance which of the two ends first.
 *
 * Work is counted in rows and buffers, not in time, so that a query always finds the same rows. The
 * unit is one visited graph node (scan/strategy.h). The subplan can pause only when it returns a
 * row. So it does not start until its budget covers the work that it may do without returning one,
 * such as building a hash table.
 *
 * Locks: a page of the table is share-locked to find the HOT chain roots of its rows.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "catalog/pg_am_d.h"
#include "compat.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "planner/join/join.h"
#include "scan/executor_internals.h"
#include "scan/strategy.h"
#include "storage/bufmgr.h"
#include "utils/memutils.h"
#include "utils/rel.h"

/*
 * Budget of the pre-filter subplan if it is expected to be cheaper than continuing the search, as a
 * multiple of the search's work until now. It is FAVORED_SHARE at first. It drops to
 * LARGE_TID_SET_SHARE once the TID set has the fraction LARGE_TID_SET of the table's rows, because
 * the search should then soon find rows that pass. `bench/run joins` shows the effects of these
 * values.
 */
#define FAVORED_SHARE 1.5
#define LARGE_TID_SET_SHARE 0.5
#define LARGE_TID_SET 0.12
/*
 * A pre-filter subplan that seems cheaper than the search gets its expected cost as extra budget,
 * so that a short one can end at once. This is the cap, in visited graph nodes: about 0.5 ms. A
 * subplan gets no extra budget if it may work longer than that without a pause.
 */
#define HEAD_START 10000
/*
 * Fraction of the vector search's remaining cost that is saved once the TID set is complete. The
 * scan still has to search the index for its rows (inline filter), or to compute all their
 * distances.
 */
#define SAVED_SHARE 0.4
/*
 * Expected cost of collecting one TID, including its share of the joins, in visited graph nodes: if
 * read_btree() takes it directly from a btree, and if read_rows() gets it from the executor.
 */
#define COST_OF_KEY_ROW 2.2
#define COST_OF_JOINED_ROW 5.0
/* Number of rows or buffers that the pre-filter subplan reads between checks of its budget. */
#define ROWS_PER_COUNT 32

/* The rows of one table or partition that the pre-filter subplan has found to pass the joins. */
typedef struct TableRows
{
	Oid table;
	TidSet *rows;
	bool has_hot_roots; /* `rows` has HOT chain roots, as indexes do, and needs no conversion */
} TableRows;

/* State of add_blocking_work(). */
typedef struct BlockingWork
{
	double selectivity; /* fraction of a table that an index scan is assumed to read */
	double cost;
	bool may_block; /* a node filters or stores rows, so it may read many before it returns one */
	bool in_cte;    /* the walk has entered the plan of a WITH query */
} BlockingWork;

/*
 * Returns true if a plan node is assumed to be a vector index scan. Such a scan reports its own
 * work to the join node above it (JoinFilter.report), so its rows must not be counted again as work
 * of the joins.
 */
static bool
is_search(const Plan *plan)
{
	return IsA(plan, IndexScan) ? ((const IndexScan *) plan)->indexorderby != NIL
								: IsA(plan, CustomScan);
}

static bool
add_cost_of_rows(PlanState *node, void *total)
{
	if (is_search(node->plan))
		return false;
	if (node->instrument != NULL)
		*(double *) total +=
			(node->instrument->ntuples + node->instrument->tuplecount +
			 node->instrument->nfiltered1) *
			(COST_OF_PLAN_ROW + (node->qual != NULL ? filter_cost_of_row(node->plan->qual) : 0));
	return planstate_tree_walker(node, add_cost_of_rows, total);
}

double
join_cost_of_rows(PlanState *plan)
{
	double cost = 0;

	(void) add_cost_of_rows(plan, &cost);
	return cost;
}

/* Returns true if a node may read many rows for each that it returns, or before the first one. */
static bool
may_block(const PlanState *node)
{
	if (IsA(node, NestLoopState) && (((const JoinState *) node)->joinqual != NULL ||
									 ((const JoinState *) node)->jointype == JOIN_ANTI))
		return true;
	return node->qual != NULL || IsA(node, HashState) || IsA(node, AggState) ||
		   IsA(node, SortState);
}

static bool
reads_whole_table(const Plan *scan)
{
	if (IsA(scan, IndexScan))
		return ((const IndexScan *) scan)->indexqual == NIL && !is_search(scan);
	return IsA(scan, IndexOnlyScan) ? ((const IndexOnlyScan *) scan)->indexqual == NIL
									: IsA(scan, SeqScan);
}

/*
 * A tree walker for join_blocking_cost() that adds the costs of a plan's scans to a BlockingWork.
 * The inner side of a parameterized nested loop adds no cost, because it runs for one outer row at
 * a time.
 */
static bool
add_blocking_work(PlanState *node, void *arg)
{
	BlockingWork *work = arg;

	work->may_block |= may_block(node);
	if (IsA(node, NestLoopState) && ((NestLoop *) node->plan)->nestParams != NIL)
	{
		BlockingWork lookup = {.in_cte = work->in_cte};

		(void) add_blocking_work(innerPlanState(node), &lookup);
		work->may_block |= lookup.may_block;
		return add_blocking_work(outerPlanState(node), work);
	}
	/* a Limit reads the part of its input that the planner has charged for */
	if (IsA(node, LimitState))
	{
		BlockingWork input = {work->selectivity, .in_cte = work->in_cte};

		(void) add_blocking_work(outerPlanState(node), &input);
		work->cost +=
			input.cost * Min(node->plan->total_cost / Max(outerPlan(node->plan)->total_cost, 1), 1);
		work->may_block |= input.may_block;
		return false;
	}
	/*
	 * Add the plan of a CTE that has not run to its end, but not the CTEs that it reads in turn.
	 * Each may read the next one twice, so following all of them could take exponential time.
	 */
	if (IsA(node, CteScanState) && !work->in_cte && !((CteScanState *) node)->leader->eof_cte)
	{
		BlockingWork stored = {.in_cte = true};

		(void) add_blocking_work(((CteScanState *) node)->cteplanstate, &stored);
		work->cost += stored.may_block ? stored.cost : 0;
		work->may_block |= stored.may_block && stored.cost > 0;
	}
	if (IsA(node, SeqScanState) || IsA(node, IndexScanState) || IsA(node, IndexOnlyScanState) ||
		IsA(node, BitmapHeapScanState))
	{
		const FormData_pg_class *table = ((ScanState *) node)->ss_currentRelation->rd_rel;
		double rows = Max(table->reltuples, node->plan->plan_rows);
		double returned = IsA(node, SeqScanState) ? node->plan->plan_rows : rows;

		work->cost += (reads_whole_table(node->plan) ? 1 : work->selectivity) *
					  (table->relpages * COST_OF_BUFFER +
					   rows * filter_cost_of_row(node->plan->qual) + returned * COST_OF_PLAN_ROW);
	}
	return planstate_tree_walker(node, add_blocking_work, work);
}

static BlockingWork
blocking_work(PlanState *plan, double selectivity)
{
	BlockingWork work = {selectivity};

	(void) add_blocking_work(plan, &work);
	return work;
}

double
join_blocking_cost(PlanState *plan, double selectivity)
{
	BlockingWork work = blocking_work(plan, selectivity);

	return work.may_block ? work.cost : 0;
}

/* Returns the TID set of a table or partition. Creates an empty one if there is none yet. */
static TableRows *
rows_of(Prefilter *prefilter, Oid table)
{
	MemoryContext old;
	TableRows *found;
	ListCell *cell;

	foreach (cell, prefilter->tables)
		if (((TableRows *) lfirst(cell))->table == table)
			return lfirst(cell);
	old = MemoryContextSwitchTo(prefilter->cxt);
	found = palloc(sizeof(TableRows));
	*found = (TableRows){table, tidset_create(prefilter->cxt)};
	prefilter->tables = lcons(found, prefilter->tables);
	MemoryContextSwitchTo(old);
	return found;
}

/*
 * Reads up to ROWS_PER_COUNT rows from the pre-filter subplan, and adds them to the TID sets of
 * their tables. Sets is_complete if the subplan ends.
 */
static void
read_rows(Prefilter *prefilter)
{
	double end = cost_of_buffers() + ROWS_PER_COUNT * COST_OF_BUFFER;

	for (int i = 0; i < ROWS_PER_COUNT && cost_of_buffers() < end; i++)
	{
		TupleTableSlot *slot = ExecProcNode(prefilter->plan);

		prefilter->is_complete = TupIsNull(slot);
		if (prefilter->is_complete)
			return;
		slot_getallattrs(slot);
		/* ctid is not null: the searched table is never on a join's nullable side */
		Assert(!slot->tts_isnull[0]);
		tidset_add(rows_of(prefilter, DatumGetObjectId(slot->tts_values[1]))->rows,
				   (ItemPointer) DatumGetPointer(slot->tts_values[0]));
		prefilter->nrows++;
	}
}

/*
 * Returns true if the top node of a pre-filter subplan is a nested loop that looks up join keys in
 * a btree of the searched table, with no further conditions. read_btree() can then take the TIDs
 * from that btree without visiting the heap.
 */
static bool
ends_with_btree(const PlanState *plan)
{
	const IndexScanState *inner = (const IndexScanState *) innerPlanState(plan);

	return IsA(plan, NestLoopState) && !may_block(plan) && IsA(inner, IndexScanState) &&
		   inner->ss.ps.qual == NULL && inner->ss.ps.subPlan == NIL &&
		   inner->iss_RelationDesc->rd_rel->relam == BTREE_AM_OID &&
		   castNode(Var, linitial_node(TargetEntry, plan->plan->targetlist)->expr)->varno ==
			   INNER_VAR;
}

/*
 * Fetches the next outer row of the subplan's top nested loop, and restarts prefilter->btree with
 * its join key, as the nested loop would. Returns false if there are no more outer rows.
 */
static bool
look_up_next_key(Prefilter *prefilter)
{
	IndexScanState *inner = (IndexScanState *) innerPlanState(prefilter->plan);
	EState *estate = prefilter->plan->state;
	TupleTableSlot *outer = ExecProcNode(outerPlanState(prefilter->plan));
	ListCell *cell;

	if (TupIsNull(outer))
		return false;
	foreach (cell, castNode(NestLoop, prefilter->plan->plan)->nestParams)
	{
		const NestLoopParam *key = lfirst_node(NestLoopParam, cell);
		ParamExecData *param = &estate->es_param_exec_vals[key->paramno];

		param->value = slot_getattr(outer, key->paramval->varattno, &param->isnull);
	}
	/* rescanning the inner Index Scan computes its iss_ScanKeys from the parameters just set */
	ExecReScan(&inner->ss.ps);
	if (prefilter->btree == NULL)
		prefilter->btree = INDEX_BEGINSCAN(&inner->ss, inner->iss_RelationDesc, estate->es_snapshot,
										   inner->iss_NumScanKeys, 0);
	index_rescan(prefilter->btree, inner->iss_ScanKeys, inner->iss_NumScanKeys, NULL, 0);
	return true;
}

/*
 * Adds the next few TIDs directly from the inner btree of a subplan for which
 * ends_with_btree() is true. Does not visit the heap: dead rows in the TID set are harmless,
 * because the vector scan checks visibility. That makes a search twice as fast if 1 % of the rows
 * pass.
 */
static void
read_btree(Prefilter *prefilter)
{
	ScanState *inner = (ScanState *) innerPlanState(prefilter->plan);
	TableRows *found = rows_of(prefilter, RelationGetRelid(inner->ss_currentRelation));
	double end = cost_of_buffers() + ROWS_PER_COUNT * COST_OF_BUFFER;
	double n = -(double) found->rows->nrows;

	if (prefilter->plan->chgParam != NULL)
		ExecReScan(prefilter->plan);
	InstrStartNode(prefilter->plan->instrument);
	for (int i = 0; i < ROWS_PER_COUNT && cost_of_buffers() < end; i++)
	{
		double cost = prefilter->has_key ? internals_read_btree(prefilter->btree, found->rows) : 0;

		prefilter->work += cost > 0 ? cost : COST_OF_KEY;
		if (cost == 0 && !(prefilter->has_key = look_up_next_key(prefilter)))
			break;
		end -= cost;
	}
	n += (double) found->rows->nrows;
	InstrStopNode(prefilter->plan->instrument, n);
	InstrStartNode(inner->ps.instrument);
	InstrStopNode(inner->ps.instrument, n);
	found->has_hot_roots = true;
	prefilter->is_complete = !prefilter->has_key;
	prefilter->nrows += n;
}

/* Runs the pre-filter subplan until it ends, or its cost over all calls reaches `budget`. */
static void
read_until(Prefilter *prefilter, double budget)
{
	MemoryContext old = MemoryContextSwitchTo(prefilter->plan->state->es_query_cxt);
	bool by_btree = ends_with_btree(prefilter->plan);
	PlanState *counted = by_btree ? outerPlanState(prefilter->plan) : prefilter->plan;
	double total = join_cost_of_rows(counted) + cost_of_buffers();

	while (!prefilter->is_complete && prefilter->work < budget)
	{
		double before = total;

		(by_btree ? read_btree : read_rows)(prefilter);
		total = join_cost_of_rows(counted) + cost_of_buffers();
		prefilter->work += total - before;
	}
	MemoryContextSwitchTo(old);
}

/*
 * Tests whether a required input is empty, by fetching one row. If so, no row passes, and the empty
 * TID set is complete. Each input is tested once. Inputs whose first row may cost more than
 * `budget` are left for a later call.
 */
static void
check_required_inputs(Prefilter *prefilter, double selectivity, double budget)
{
	MemoryContext old = MemoryContextSwitchTo(prefilter->plan->state->es_query_cxt);
	ListCell *cell;

	foreach (cell, prefilter->required)
	{
		PlanState *input = lfirst(cell);
		TupleTableSlot *slot;

		if (prefilter->is_complete || join_blocking_cost(input, selectivity) > budget)
			continue;
		slot = ExecProcNode(input);
		prefilter->is_complete = TupIsNull(slot);
		prefilter->required = foreach_delete_current(prefilter->required, cell);
	}
	MemoryContextSwitchTo(old);
}

/*
 * Returns how many times more rows than expected the bitmap has that drives a subplan; 1 if it has
 * none, or has not started. A generic plan expects the same number for every tenant.
 */
static double
error_of_estimate(const PlanState *plan)
{
	while (outerPlanState(plan) != NULL)
		plan = outerPlanState(plan);
	return IsA(plan, BitmapIndexScanState) && plan->instrument->running
			   ? Max(plan->instrument->tuplecount, 1) / Max(plan->plan->plan_rows, 1)
			   : 1;
}

void
join_prefilter_run(Prefilter *prefilter, const SearchProgress *search)
{
	double selectivity = search->is_observed ? search->selectivity : 1;
	double blocking = join_blocking_cost(prefilter->plan, selectivity);
	double row_cost = ends_with_btree(prefilter->plan) ? COST_OF_KEY_ROW : COST_OF_JOINED_ROW;
	double error = 1;
	double expected;
	double budget;

	/* like the sources of a filter, the subplan gets a fixed share whatever the estimate is */
	if (!search->is_observed && blocking == 0)
	{
		read_until(prefilter, MIN_TID_SET_SHARE * search->work);
		error = error_of_estimate(prefilter->plan);
	}
	expected = blocking + error * search->selectivity * search->table_rows * row_cost;
	/*
	 * Decide how much work the subplan may do in total. It gets only a small fraction of the vector
	 * search's work if its remaining cost exceeds both what it would save and what the search has
	 * cost. `expected` may be too low, so assume that the subplan needs at least as much work again
	 * as it has done.
	 */
	if (Max(expected - prefilter->work, prefilter->work) >
		Max(SAVED_SHARE * search->remaining / error, search->work))
		budget = MIN_TID_SET_SHARE * search->work;
	else if (prefilter->nrows > LARGE_TID_SET * search->table_rows)
		budget = LARGE_TID_SET_SHARE * search->work;
	else
		budget =
			FAVORED_SHARE * search->work + (blocking < HEAD_START ? Min(expected, HEAD_START) : 0);
	if (budget > Max(prefilter->work, blocking))
	{
		/*
		 * If a required input is empty, the subplan is unnecessary. So first try to fetch one row
		 * from each, if that costs at most half as much as the subplan's scans of whole tables.
		 */
		if (!search->has_rows && prefilter->required != NIL)
			check_required_inputs(prefilter, 0, blocking_work(prefilter->plan, 0).cost / 2);
		read_until(prefilter, budget);
	}
	/*
	 * While no row has passed the joins, a required input may be empty. Fetching one row to find
	 * out may read a whole table without a pause, so do it only when the vector search has already
	 * cost as much.
	 */
	if (!search->has_rows)
		check_required_inputs(prefilter, selectivity, search->is_observed ? search->work : 0);
}

/*
 * Returns a new TID set in `cxt` with the HOT chain root of each of `rows`. A plan returns the ctid
 * of the visible row version, but after a HOT update the vector index still has the TID of the
 * root. Share-locks one heap page at a time.
 */
static TidSet *
hot_root_tids(PageReader *table, const TidSet *rows, MemoryContext cxt)
{
	TidSet *found = tidset_create(cxt);
	OffsetNumber roots[MaxHeapTuplesPerPage];
	TidCursor cursor = {0};
	ItemPointerData tid;
	bool has_row = tidset_read(rows, &cursor, &tid, 1) > 0;

	while (has_row)
	{
		BlockNumber block = ItemPointerGetBlockNumber(&tid);
		Buffer buffer;
		Page page;
		bool has_hot_roots = false;

		CHECK_FOR_INTERRUPTS();
		tidset_read_ahead(rows, &cursor, table, &tid);
		buffer = reader_pin(table, block, PAGE_ANY);
		page = BufferGetPage(buffer);
		LockBuffer(buffer, BUFFER_LOCK_SHARE);
		for (; has_row && ItemPointerGetBlockNumber(&tid) == block;
			 has_row = tidset_read(rows, &cursor, &tid, 1) > 0)
		{
			if (HeapTupleHeaderIsHeapOnly(
					(HeapTupleHeader) PageGetItem(page, PageGetItemId(page, tid.ip_posid))))
			{
				if (!has_hot_roots)
					heap_get_root_tuples(page, roots);
				has_hot_roots = true;
				tid.ip_posid = roots[tid.ip_posid - 1];
			}
			if (ItemPointerIsValid(&tid))
				tidset_add(found, &tid);
		}
		LockBuffer(buffer, BUFFER_LOCK_UNLOCK);
		reader_unpin(table, buffer);
	}
	return found;
}

const TidSet *
join_prefilter_tids(Prefilter *prefilter, PageReader *table)
{
	TableRows *found = rows_of(prefilter, RelationGetRelid(table->rel));

	Assert(prefilter->is_complete);
	if (!found->has_hot_roots)
		found->rows = hot_root_tids(table, found->rows, prefilter->cxt);
	found->has_hot_roots = true;
	/* the subplan may omit conditions, such as those on a distance, so the scan has to recheck */
	found->rows->recheck = true;
	return found->rows;
}

void
join_prefilter_reset(Prefilter *prefilter, const List *required)
{
	MemoryContext old = MemoryContextSwitchTo(prefilter->cxt);

	MemoryContextReset(prefilter->cxt);
	*prefilter =
		(Prefilter){prefilter->plan, prefilter->btree, prefilter->cxt, list_copy(required)};
	MemoryContextSwitchTo(old);
}
