/*
 * inverted_scan.c: the source of a scan of an inverted index.
 *
 * Each step is a whole search, for the nearest rows that no earlier step has added. So a step holds
 * nothing of the index that a later one needs, and rows never come out of order. Rows without a
 * term of the query are searched for only after all nearer ones have been used.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <math.h>

#include "inverted/inverted.h"
#include "inverted/inverted_matches.h"
#include "inverted/inverted_search.h"
#include "scan/executor_internals.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"
#include "utils/memutils.h"

/* A step looks for this multiple of the rows that seem needed, because a further one costs more. */
#define ROWS_RESERVE 1.5
/* Minimum number of rows that a step looks for, and the factor by which that number grows. */
#define MIN_STEP_ROWS 16
#define STEP_GROWTH 4
/* The minimum if the table has to test the rows for a phrase, which most of them may lack. */
#define MIN_RECHECKED_ROWS 128

/*
 * Costs (scan/strategy.h) of a posting, of looking up a row in the TID set, of a row that a step
 * has found, and of a step in an empty index. A search of SPLADE vectors takes about 1/70 of a
 * node's time for each posting. The cost of a lookup fits `bench/run sparse sentences`.
 */
#define COST_OF_POSTING 0.015
#define COST_OF_LOOKUP 0.5
#define COST_OF_HIT 2.0
#define COST_OF_STEP 20.0
/* Expected fraction of the rows that have a term of the query; about that of English sentences. */
#define TERM_FREQUENCY 0.03
/* Number of terms that the planner expects a query to have. */
#define PLANNED_TERMS 3

typedef struct InvertedSource
{
	CandidateSource source; /* first: CandidateSource is cast to InvertedSource */
	InvertedStore store;
	InvertedQuery query;   /* of the last step; its `from` and `before` are those of the next */
	InvertedResult result; /* of the last step */
	MemoryContext cxt;     /* has the result */
	TidSet *added;         /* rows that have been added to the scan's results */
} InvertedSource;

/* Returns the keys of a scan of an index with key columns, and counts their rows. */
static const KeySet *
start_keys(VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);
	const KeySet *keys = key_set_create(so->desc->indexRelation, so->keys, so->nkeys);
	WordStatistics statistics = {0};

	inverted_add_statistics(so->desc->indexRelation, keys, &(QueryTerms){0}, &statistics);
	MemoryContextSwitchTo(old);
	so->nrows = Max(statistics.nrows, 1);
	so->is_empty = statistics.nrows == 0;
	so->rechecks_keys = key_set_is_lossy(keys);
	return keys;
}

static void
inverted_start(VectorScan *so)
{
	InvertedSource *inverted = (InvertedSource *) so->search;

	inverted_store_init(&inverted->store, so->desc->indexRelation, so->state);
	inverted->query = (InvertedQuery){.skips_killed = scan_skips_killed(so)};
	if (so->query.given)
		inverted->query.terms = so->query.terms;
	if (inverted->store.key_size > 0)
		inverted->query.keys = start_keys(so);
	inverted->query.required = inverted_required(so->keys, so->nkeys);
	so->rechecks_words =
		inverted->query.required != NULL && inverted->query.required->certain != NULL;
	inverted->result.nhits = 0;
}

/* Adds a row to a set of the rows that a scan has found. Returns false if it has it already. */
static bool
note_row(VectorScan *so, TidSet *added, const ItemPointerData *tid)
{
	if (tidset_has(added, tid))
		return false;
	/* the set's memory grows with the greatest block number */
	internals_check_row(so, tid);
	tidset_add(added, tid);
	return true;
}

/*
 * Returns the number of rows that the next step should look for. It assumes a high selectivity,
 * because the scan can change its strategy only after it has tested all rows of a step.
 */
static int
step_rows(const InvertedSource *inverted, const VectorScan *so)
{
	double passed = (double) (so->counters.examined - so->results.ndropped);
	double needed = Max(so->order.first - passed, 1) / scan_observed_selectivity(so, true);
	double most =
		Min(scan_memory(so), MaxAllocSize) / (sizeof(InvertedHit) + 2 * sizeof(ScanResult));
	double rows = Max(ROWS_RESERVE * needed, STEP_GROWTH * (double) inverted->result.nhits);

	return (int) Max(Min(rows, most), so->rechecks_words ? MIN_RECHECKED_ROWS : MIN_STEP_ROWS);
}

static bool
inverted_advance(CandidateSource *source, VectorScan *so)
{
	InvertedSource *inverted = (InvertedSource *) source;
	InvertedQuery *query = &inverted->query;
	InvertedResult *result = &inverted->result;
	MemoryContext old;

	if (!source->started)
	{
		inverted->added = tidset_create(so->scan_cxt);
		query->from = -INFINITY;
		/* required words limit the rows anyway, so one search includes those with a score of 0 */
		query->before = query->required != NULL ? INFINITY : inverted_neutral(&inverted->store);
		query->among = so->results.tid_set;
		query->except = NULL;
		result->nhits = 0;
	}
	else if (query->from == INFINITY)
		return false;
	query->wanted = step_rows(inverted, so);
	MemoryContextReset(inverted->cxt);
	old = MemoryContextSwitchTo(inverted->cxt);
	*result = inverted_search(&inverted->store, query);
	MemoryContextSwitchTo(old);
	for (int i = 0; i < result->nhits; i++)
	{
		const InvertedHit *hit = &result->hits[i];

		/* a result's node is its hit's position, counted from 1 */
		if (note_row(so, inverted->added, &hit->tid))
			results_add(&so->results, i + 1, hit->dist, &hit->tid, NODE_NONE);
	}
	query->except = inverted->added;
	if (result->nhits == query->wanted)
		query->from = result->hits[result->nhits - 1].dist;
	else
	{
		query->from = query->before;
		query->before = INFINITY;
	}
	if (query->required != NULL)
		so->nrows = Max(result->nmatches, 1);
	source->target = PG_UINT64_MAX;
	so->counters.rounds++;
	so->counters.extent = result->nsegments;
	so->counters.entries += result->npostings;
	return true;
}

/* A TidVisitor. `arg` is the scan. */
static bool
add_vectorless_tids(void *arg, ItemPointerData *tids, int n)
{
	for (int i = 0; i < n; i++)
		if (!vectorless_add(arg, (RowPlace){NODE_NONE}, &tids[i]))
			return false;
	return true;
}

static void
inverted_add_vectorless(VectorScan *so, bool is_null)
{
	const InvertedQuery *query = &((const InvertedSource *) so->search)->query;

	inverted_visit_vectorless(so->desc->indexRelation, query->keys, is_null, query->skips_killed,
							  add_vectorless_tids, so);
}

static void
inverted_kill_row(VectorScan *so, RowPlace place, const DeadRow *row)
{
	InvertedSource *inverted = (InvertedSource *) so->search;

	if (place.node != NODE_NONE && place.node <= inverted->result.nhits)
		inverted_kill(&inverted->store, inverted->result.hits[place.node - 1].address, row);
}

/*
 * Returns the cost of a step in an index of `rows` rows, each of which has this mean number of the
 * query's terms. The cost of its hits is not included.
 */
static double
step_cost(double rows, double matches)
{
	return COST_OF_STEP + rows * matches * COST_OF_POSTING;
}

static double
inverted_first_cost(const VectorScan *so, double wanted, double selectivity)
{
	int nterms = ((const InvertedSource *) so->search)->query.terms.vector.n;
	/* a long query has many rare terms, and at worst it reads the whole index */
	double row_terms = (double) so->state->cache.nblocks * ENTRIES_PER_PAGE /
					   Max(state_estimate_rows(so->state), so->nrows);

	return step_cost(so->nrows, Min(nterms * TERM_FREQUENCY, row_terms)) +
		   Min(wanted / selectivity, so->nrows) * COST_OF_LOOKUP;
}

static double
inverted_planned_cost(const ScanSettings *settings, double rows, double selectivity)
{
	return step_cost(rows, PLANNED_TERMS * TERM_FREQUENCY);
}

static CandidateSource *
inverted_create_source(VectorScan *so)
{
	InvertedSource *inverted = palloc0(sizeof(InvertedSource));

	inverted->source = (CandidateSource){
		.advance = inverted_advance,
		.kill_row = inverted_kill_row,
		.first_cost = inverted_first_cost,
		.entry_cost = COST_OF_POSTING,
		.row_cost = COST_OF_HIT,
		.finds_all = true,
		.filters_inline = true,
	};
	inverted->cxt =
		AllocSetContextCreate(CurrentMemoryContext, "inverted step", ALLOCSET_DEFAULT_SIZES);
	return &inverted->source;
}

const ScanMethods inverted_scan_methods = {
	.name = "posting lists",
	.create = inverted_create_source,
	.start = inverted_start,
	.add_all = scan_add_tid_set,
	.cost_of_all = scan_cost_of_tid_set,
	.add_vectorless = inverted_add_vectorless,
	.planned_cost = inverted_planned_cost,
};
