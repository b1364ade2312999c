/*
 * scan.h: a scan of an index in order of distance.
 *
 * The README defines the terms, lists the files, and explains how they work together.
 */
#ifndef HNSWC_SCAN_H
#define HNSWC_SCAN_H

#include "postgres.h"

#include "access/genam.h"
#include "access/relscan.h"
#include "index/column/element.h"
#include "index/state.h"
#include "miscadmin.h"
#include "query/included_quals.h"
#include "query/cutoff.h"
#include "query/running_plan.h"
#include "scan/output.h"
#include "scan/queue.h"
#include "scan/results.h"
#include "scan/scan_counters.h"
#include "scan/filter.h"
#include "scan/scan_settings.h"

typedef struct VectorScan VectorScan;

/*
 * A way to find candidates for a scan. The state of an approximate search has this struct as its
 * first member. See "Sources" in the README.
 */
typedef struct CandidateSource
{
	/*
	 * Finds the next batch of neighbors (one search step), and adds them to so->queue or
	 * so->results. Returns false if the source has no more rows.
	 */
	bool (*advance)(struct CandidateSource *source, VectorScan *so);

	/*
	 * Returns the expected cost (strategy.h) of a call of advance() that has to find `wanted` more
	 * rows that pass the filter, if the fraction `selectivity` of all rows passes. Only the
	 * approximate search sets this function and the three costs below, and a pre-filter `row_cost`.
	 */
	double (*first_cost)(const VectorScan *so, double wanted, double selectivity);
	double entry_cost;    /* cost of each entry that is counted in ScanCounters.entries */
	double row_cost;      /* cost of each row that the search finds, in addition to first_cost() */
	double distance_cost; /* extra cost of an exact distance for a vector[] column; else 0 */
	/*
	 * True if repeated calls of advance() find every row of the index, as in ivfflat. Such a search
	 * needs no full index scan as a fallback, and enforces limits such as ivfflat.max_probes
	 * itself.
	 */
	bool finds_all;
	/*
	 * True if the search itself skips rows that are not in ScanResults.tid_set, so that they never
	 * become candidates.
	 */
	bool filters_inline;

	/*
	 * Marks the index entry of a row that is dead to all transactions, so that later scans skip it.
	 * Does nothing if the entry is not found any more. Only the approximate search sets this
	 * function; NULL if it marks no entries.
	 */
	void (*kill_row)(VectorScan *so, RowPlace place, const DeadRow *row);

	/*
	 * Number of nearest neighbors for which the beam width of the last advance() was sufficient.
	 * When the scan has consumed that many (ScanResults.ntaken plus nrejected), it calls advance()
	 * again, because the search may have missed neighbors beyond them.
	 */
	uint64 target;
	/*
	 * The last advance() may have discarded rows beyond this distance, so the scan has to search
	 * again before it takes such a result. INFINITY if there is no such distance.
	 */
	double horizon;
	bool started; /* advance() has run since the scan, or this source, was last restarted */
	bool ended;   /* advance() has returned false */
} CandidateSource;

/*
 * Number of candidates that are re-ranked together: in the first batch, which is about enough for
 * LIMIT 10, and in each later one.
 */
#define RERANK_BATCH 16
#define RERANK_NEXT_BATCH 8
/*
 * Number of candidates by which a re-ranking batch shrinks if the LIMIT is small and vectors come
 * from the table, where each unnecessary read is expensive.
 */
#define RERANK_TABLE_SAVING 5

/* The parts of a scan that differ between the kinds of index. */
typedef struct ScanMethods
{
	const char *name; /* name of the search, such as "graph", in hnswc_last_scan() */
	/*
	 * Allocates the state of the approximate search in the current context, and returns it. Called
	 * once for each VectorScan.
	 */
	CandidateSource *(*create)(VectorScan *so);
	/*
	 * Prepares the search for a new query vector. If the index has key columns, also sets
	 * so->nrows, so->is_empty and so->rechecks_keys for the requested values.
	 */
	void (*start)(VectorScan *so);

	/*
	 * The exact source (so->exact.advance). Adds at least the rows of so->results.tid_set
	 * (pre-filter). Without a TID set it adds all rows (full index scan); that is never asked for
	 * if the search has CandidateSource.finds_all.
	 */
	bool (*add_all)(CandidateSource *source, VectorScan *so);
	/*
	 * Returns the cost (strategy.h) of add_all() for `rows` rows. If the search has
	 * CandidateSource.finds_all, it may return INFINITY to keep add_all() from being called.
	 */
	double (*cost_of_all)(const VectorScan *so, double rows);
	/*
	 * Calls vectorless_add() for each row that has one of the scan's keys and a null vector, or
	 * else a zero vector, until that returns false. The order is the same as long as the index is.
	 * No page is locked during the calls. Needed only with IndexState.stores_vectorless. It is
	 * called after start(), even if so->is_empty.
	 */
	void (*add_vectorless)(VectorScan *so, bool is_null);

	/*
	 * Computes the exact distances of n candidates, at most RERANK_BATCH, and adds them to
	 * so->results. Rows with toasted vectors are added by the next rows_end_batch(). Needed only if
	 * the search or add_all() puts candidates with estimated distances into so->queue.
	 */
	void (*rerank)(VectorScan *so, const Candidate *candidates, int n);
	/* reads the error bounds of the candidates' estimated distances; `arg` is the VectorScan */
	BoundReader read_bounds;
	/*
	 * Reads an element's duplicates; `arg` is the VectorScan. NULL if the index has no duplicates.
	 */
	DuplicateReader read_duplicates;

	/*
	 * For the planner: returns the cost (strategy.h) of searching for the first EXPECTED_LIMIT rows
	 * in an index of `rows` rows, of which the fraction `selectivity` passes the conditions on
	 * included columns.
	 */
	double (*planned_cost)(const ScanSettings *settings, double rows, double selectivity);
	/*
	 * For the planner: cost of each row that the search skips, after its first results, because it
	 * fails the conditions on included columns.
	 */
	double rejected_cost;
	/*
	 * A wrong estimate of the filter's selectivity makes the search repeat its work, which takes
	 * longer than planning the query with the values of its parameters.
	 */
	bool needs_estimates;
} ScanMethods;

/*
 * The number of neighbors that the next call of CandidateSource.advance() looks for, including
 * those that earlier calls have found.
 */
typedef struct SearchAim
{
	double wanted;      /* neighbors that pass the query's filter */
	double rank;        /* all neighbors that have to be found so that `wanted` of them pass */
	double selectivity; /* wanted / rank */
} SearchAim;

/* The query's vector.  Rows are returned in order of their distance from it. */
typedef struct ScanQuery
{
	/* false for NULL, or a zero vector with the cosine distance: the rows then have no order */
	bool given;
	/* the query as floats; not set for a vector[] column, or if the index stores terms */
	float *vector;
	QueryTerms terms;      /* only set if the index stores terms */
	struct varlena *value; /* the detoasted Datum; NULL until a row is re-ranked from the table */
	void *vector_memory;   /* memory in which `by_vector` is built */
	void *scratch;
	/* the query, prepared for exact distances to the vectors that the index stores */
	CodeQuery *by_vector;
} ScanQuery;

/*
 * State that keeps the returned rows in order of distance, although the search finds them only
 * roughly in order. See "Order" in the README.
 */
typedef struct ScanOrder
{
	/*
	 * Number of leading rows that may be found in any order, because they are sorted together: the
	 * LIMIT. It may be less for the scan of a partition, which supplies only some of the query's
	 * rows.
	 */
	double limit;
	/*
	 * Number of rows to collect before the first is returned: `limit` plus the OFFSET. The beam
	 * width must not depend on it: queries that differ only in their OFFSET have to find the same
	 * sequence of rows, or pagination would skip or repeat some.
	 */
	double first;
	/*
	 * Distance of the last returned row that no join is known to have dropped. Nearer rows that are
	 * found later are discarded, because they would violate the ORDER BY.
	 */
	double floor;
	double last_dist; /* distance of the last row returned to the executor */
	int64 nreturned;
	/* number of returned rows that joins have not dropped, updated when the next row is fetched */
	int64 nused;
	bool ended; /* the scan will find no more rows; only those in so->output remain */
	/*
	 * A row's vector is read from the table only when the row may be the next to return. Set for a
	 * small partition, because the Merge Append above uses few of its rows.
	 */
	bool is_lazy;
} ScanOrder;

/* The state of a scan below a join node. */
typedef struct ScanJoin
{
	/* rows that the scan had returned or rejected at its last report to the join node */
	double nrows;
	double work; /* total cost (strategy.h) of the scan at its last report to the join node */
	/* so->results.tid_set has the rows that pass the joins, and was supplied by the join node */
	bool has_tid_set;
	/* the row being sent through the joins to see if its vector is worth reading, or NULL */
	const ItemPointerData *precheck;
	double nunread; /* rows that the joins dropped before their vectors were read */
} ScanJoin;

/* A scan's distance from its cutoff. Written by margins.c. */
typedef struct CutoffProgress
{
	double limit; /* no row beyond this distance passes; NAN until it is evaluated */
	/* the last checkpoint: the rows that the scan had examined, and the distance of the next one */
	int64 examined;
	double dist;
	bool is_near; /* at that checkpoint, the limit was expected to end the scan soon */
} CutoffProgress;

/* The rows with a zero or null vector, which follow all others. See vectorless.c. */
typedef struct VectorlessRows
{
	/* LEFT_OUT_NO_ZERO and LEFT_OUT_NO_NULL: the kinds of which some rows may be left */
	int kinds;
	double wanted;  /* number of rows in the present batch; 0 before the first */
	TidSet *tested; /* rows that need no further test; NULL before the first batch */
} VectorlessRows;

typedef struct TableReader TableReader;

/* The state of an ordered scan of a vector index (IndexScanDesc.opaque). */
struct VectorScan
{
	IndexScanDesc desc;
	IndexState *state;
	const ElementType *type;
	const ScanMethods *methods;
	MemoryContext cxt;      /* holds this struct; may be kept for the next scan of the index */
	MemoryContext scan_cxt; /* reset by a rescan */
	ScanSettings settings;
	ScanQuery query;
	ScanNodes nodes; /* the scan's plan node, and the nodes above it that read its rows */
	Cutoff *cutoff;  /* conditions such as "distance < 0.5", which end the scan; or NULL */
	CutoffProgress cutoff_progress;
	/* the search is over: all remaining rows are beyond the cutoff, or already in `output` */
	bool is_stopped;
	IncludedQuals *quals; /* conditions on included columns, or NULL */
	List *filter_keys;    /* FilterKeys */
	ScanKey keys;         /* the conditions of `desc`, followed by those of `filter_keys` */
	int nkeys;
	/* collects the TIDs of the rows that pass the filter from other indexes; or NULL */
	RowFilter *filter;
	/* estimated rows in the index that match the conditions on key columns, if any; at least 1 */
	double nrows;
	bool is_empty;           /* no row with a vector matches the conditions on key columns */
	bool rechecks_keys;      /* the search may find rows that fail these conditions (key_set.h) */
	bool rechecks_words;     /* it may find rows that fail a condition with @@ */
	CandidateSource *search; /* the search of the index's kind */
	/* enumerates the rows that pass the filter, or all rows, instead of searching */
	CandidateSource exact;
	/* for a NULL or zero query vector: reads the rows that pass the filter in physical order */
	CandidateSource unordered;
	CandidateSource *source; /* the one in use: `search`, `exact` or `unordered`; NULL at first */
	CandidateQueue queue;
	ScanResults results;
	ScanOrder order;
	ScanJoin join;
	VectorlessRows vectorless;
	ScanOutput output;
	TableReader *table;
	/* reads heap pages directly; its `rel` is NULL if the table is not a heap */
	PageReader table_pages;
	ScanCounters counters;
	ScanCounters totals; /* sum of `counters` before the last rescan, for EXPLAIN ANALYZE */
};

/* scan.c */

/* Opens an index for scanning, and returns the descriptor, whose `opaque` is the VectorScan. */
extern IndexScanDesc scan_begin(Relation index, int nkeys, int norderbys);

/*
 * Reads the query vector, the settings and the LIMIT, and prepares the search. Called before the
 * first row, and again after each rescan.
 */
extern void scan_start(VectorScan *so);
/* Returns true between scan_start() and scan_reset(). */
static inline bool
scan_is_started(const VectorScan *so)
{
	return OidIsValid(so->counters.index);
}
/* Sets desc->xs_heaptid to the next row; returns false if there is none. */
extern bool scan_next_row(VectorScan *so);
/*
 * Tests the rows of so->results and moves those that pass the filter to so->output, which can spill
 * to disk. A search calls this when it is short of memory. It then has to add all its remaining
 * rows and call this again, because its advance() is not called again. After
 * results_leave_out_returned(), it may add a row twice.
 *
 * Below a score node, returns false instead, and makes that node fall back to its exact plan.
 */
extern bool scan_output_results(VectorScan *so);
/* Ends the scan for the present query, so that scan_start() can be called for another one. */
extern void scan_reset(VectorScan *so);
/* Ends the scan of a scan descriptor.  Its memory may be kept for the next scan of the index. */
extern void scan_close(VectorScan *so);
/*
 * Returns true if re-ranking reads vectors from the table (rerank = table). The index may still
 * store copies of the vectors of some rows.
 */
static inline bool
scan_reranks_in_table(const VectorScan *so)
{
	return so->state->vector_quantizer != NULL && so->state->params.rerank == RERANK_TABLE;
}

/*
 * Returns true if the scan skips index entries that are marked as dead (killed), and marks further
 * ones. It does not with a snapshot that was taken on a standby, even after a promotion, because
 * that snapshot may still see their rows.
 */
static inline bool
scan_skips_killed(const VectorScan *so)
{
	return !so->desc->xactStartedInRecovery && !so->desc->xs_snapshot->takenDuringRecovery;
}
/* Returns the number of the index's rows at the last build, VACUUM or ANALYZE. */
static inline double
scan_counted_rows(const VectorScan *so)
{
	return Max(so->desc->indexRelation->rd_rel->reltuples, so->state->tuples);
}
/* Returns the maximum size of a scan's candidates, in bytes. */
static inline double
scan_memory(const VectorScan *so)
{
	return work_mem * 1024.0 * so->settings.scan_mem_multiplier;
}

/* strategy.c */

/*
 * Returns true if the scan should stop searching, and read and sort the whole table: because the
 * rows that joins have dropped have already cost more than that, or because the results of an
 * ivfflat search exceed the scan's memory.
 */
extern bool scan_table_is_cheaper(const VectorScan *so);
/*
 * Returns the cost of a pre-filter, which computes the distances of all rows in
 * so->results.tid_set. Returns INFINITY if there is no TID set.
 */
extern double scan_prefilter_cost(const VectorScan *so);
/*
 * Reports the scan's cost so far to the join node above it. Within a budget based on that cost, the
 * node runs its pre-filter subplan. Once its TID set is complete, the scan skips all other rows,
 * unless it already has a TID set as small. This may restart the search.
 *
 * `next_step` is the expected cost of the work that the scan will start next if it gets no TID set,
 * such as a wider search; 0 if it only goes on returning rows.
 */
extern void scan_ask_join(VectorScan *so, double next_step);
/*
 * Restarts a pre-filter with a smaller TID set, if collecting that set costs less than testing the
 * rows that fail the rest of the filter. Call rows_end_batch() first.
 */
extern void scan_review(VectorScan *so);
/* Returns true if the joins drop enough rows to make prechecks worthwhile. */
extern bool scan_prechecks_pay(const VectorScan *so);
/*
 * Finds more candidates, and adds them to so->queue or so->results: by continuing the approximate
 * search or, if that is cheaper, by the exact source. Returns false if the scan has no more rows.
 */
extern bool scan_search(VectorScan *so);
/*
 * ScanMethods.add_all and cost_of_all for a pre-filter that does not use the index: the vectors of
 * all rows in the TID set are read from the table.
 */
extern bool scan_add_tid_set(CandidateSource *source, VectorScan *so);
extern double scan_cost_of_tid_set(const VectorScan *so, double rows);

/* search_steps.c */

/*
 * Returns the total number of rows passing the filter that the next step looks for, if `passed`
 * have been found: 10, then the LIMIT, then the next of 20, 50, 100, 200 and so on. All but the 10
 * are multiplied by STEP_RESERVE, to make up for rows that are dropped as out of order. With
 * `whole_limit`, the first step is for the LIMIT.
 */
extern double scan_next_step(const VectorScan *so, double passed, bool whole_limit);
/*
 * Returns the number of neighbors that the next call of source->advance() should look for. If
 * `whole_limit` is set, the first call looks for LIMIT rows instead of the usual 10, unless many
 * rows are expected to fail the filter.
 */
extern SearchAim scan_next_aim(const VectorScan *so, const CandidateSource *source,
							   bool whole_limit);

/*
 * Returns the selectivity that the scan assumes when it sizes its first search: the planner's,
 * unless that is very low. A wrong low estimate would make that search needlessly expensive.
 */
extern double scan_first_selectivity(const VectorScan *so);
/*
 * Returns the expected fraction of the rows that pass the inline filter, which the search applies
 * itself: conditions on included columns, or the TID set. Returns 1 without an inline filter.
 */
extern double scan_inline_selectivity(const VectorScan *so);

/*
 * Estimates the fraction of rows that pass, from those seen so far and an earlier estimate. While
 * few rows have passed, the fraction is uncertain; `optimistic` then chooses a high estimate
 * instead of the most likely one.
 */
extern double scan_blend(double passed, double seen, double prior, bool optimistic);
/* Estimates the fraction of the rows found by the search that pass the filter and the joins. */
extern double scan_observed_selectivity(const VectorScan *so, bool optimistic);
/* Returns the fraction of the index's rows that is expected to pass, whatever the query is. */
extern double scan_planned_selectivity(const VectorScan *so);

/* vectorless.c */

/*
 * Replaces the rows of so->output by the next batch of rows with a zero or null vector, which may
 * be empty. Returns false if there are no more. They come from an index with
 * IndexState.stores_vectorless, from the TID set of the rows that pass, or, if the index has no key
 * columns, from reading the table.
 */
extern bool vectorless_fill_output(VectorScan *so);
/*
 * For ScanMethods.add_vectorless: adds a row to the batch, if it is visible, passes the filter and
 * is in no earlier batch. Returns false if the batch is full. `place` is for
 * CandidateSource.kill_row.
 */
extern bool vectorless_add(VectorScan *so, RowPlace place, const ItemPointerData *tid);

/* margins.c */

/*
 * Returns true if the nearest result, and so every later one, is too far to pass so->cutoff.
 * Evaluates the thresholds, which may raise errors.
 */
extern bool scan_is_beyond_cutoff(VectorScan *so, const ScanResult *nearest);
/*
 * Returns true if a cutoff may end the scan before its next step is used up, so that work for later
 * rows may be wasted. A cutoff that is far from the rows seen so far does not count.
 */
extern bool scan_may_end_soon(const VectorScan *so);

/*
 * Returns `lower` less a safety margin, as a lower bound of a row's distance for a lazy scan
 * (ScanOrder.is_lazy). `lower` is the distance estimated from the quantized vector, less its error
 * bound `error`.
 */
extern double scan_lazy_bound(const VectorScan *so, double lower, double error);

#endif /* HNSWC_SCAN_H */
