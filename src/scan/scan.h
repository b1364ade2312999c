/*
 * scan.h: a scan of an index in order of distance.
 *
 * A source gives candidates with estimated distances (CandidateSource). They wait in a queue
 * (CandidateQueue) until they are re-ranked. The nearest result is taken as soon as
 * no candidate can be nearer (ScanResults). Rows that pass the filter are sorted (ScanOutput).
 *
 * The README lists the files, and explains how they work together.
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
 * A source of candidates. A scan has two: the kind's search, which embeds this as the first member
 * of its own struct, and the exact source, which replaces the search if that is cheaper.
 */
typedef struct CandidateSource
{
	/* Searches for more and adds them to the queue.  Returns false if there are no more. */
	bool (*advance)(struct CandidateSource *source, VectorScan *so);

	/*
	 * Returns the expected cost of a call of advance(), if it has to find `wanted` more rows and
	 * this fraction of the rows passes the filter. Only for the source that is asked first.
	 */
	double (*first_cost)(const VectorScan *so, double wanted, double selectivity);
	double node_cost;     /* cost of each node that it counts in ScanCounters.nodes */
	double row_cost;      /* of each row that it finds, if first_cost() does not include that */
	double distance_cost; /* for arrays: cost of a row's exact distance; otherwise 0 */
	/*
	 * A search that is continued finds all rows in the end, and applies the user's limits itself.
	 */
	bool finds_all;
	/* The search skips rows outside the set, so they never become candidates. */
	bool filters_inline;

	/*
	 * Marks a row as killed, if the scan has found it in the index and it is still there. Only for
	 * the source that is asked first; NULL if it marks no rows.
	 */
	void (*kill_row)(VectorScan *so, RowPlace place, const DeadRow *row);

	/*
	 * Number of results and rejected candidates, nearest first, for which the search was wide
	 * enough. After these, the strategy is asked for a source again.
	 */
	uint64 target;
	double horizon; /* the search was not wide enough for results that are farther than this */
	bool started;   /* advance() has returned for the present query */
	bool ended;     /* advance() has returned false */
} CandidateSource;

/* Number of candidates that are re-ranked at a time: at first about enough for LIMIT 10. */
#define RERANK_BATCH 16
#define RERANK_NEXT_BATCH 8
/* Both are less by this for a few rows that are read from the table. */
#define RERANK_TABLE_SAVING 5

/* The parts of a scan that depend on the kind of index. */
typedef struct ScanMethods
{
	const char *name; /* of the search, in hnsw_last_scan() */
	/* Returns the search, allocated in the current context. Called once for each VectorScan. */
	CandidateSource *(*create)(VectorScan *so);
	/* Prepares it for a new query. With key columns, it also sets so->nrows and so->is_empty. */
	void (*start)(VectorScan *so);

	/*
	 * advance() of the exact source. It adds at least the rows of so->results.tid_set. If there is
	 * no set, which happens only without CandidateSource.finds_all, it adds all rows.
	 */
	bool (*add_all)(CandidateSource *source, VectorScan *so);
	/* Returns its cost for this number of rows. With finds_all, INFINITY rules it out. */
	double (*cost_of_all)(const VectorScan *so, double rows);

	/*
	 * Only for sources that add to the queue. rerank() adds n candidates, at most RERANK_BATCH, to
	 * the results, or leaves them to rows_end_batch().
	 */
	void (*rerank)(VectorScan *so, const Candidate *candidates, int n);
	BoundReader read_bounds; /* its argument is the scan */
	/* Only if results can have duplicates. Its argument is the scan. */
	DuplicateReader read_duplicates;

	/*
	 * For the planner: returns the cost (strategy.h) of the search for the first rows of an index
	 * with `rows` rows, if this fraction of them passes the conditions on included columns.
	 */
	double (*planned_cost)(const ScanSettings *settings, double rows, double selectivity);
	/* Cost of each row that fails these conditions, when the search is continued. */
	double rejected_cost;
} ScanMethods;

/* The number of results that a step looks for, including those of earlier steps. */
typedef struct SearchAim
{
	double wanted;      /* results that pass the query's filter */
	double rank;        /* results with or without passing the filter */
	double selectivity; /* wanted / rank */
} SearchAim;

/* The query's vector.  Rows are returned in order of their distance from it. */
typedef struct ScanQuery
{
	bool given;    /* false if it is NULL or has no direction for cosine: all distances are equal */
	float *vector; /* not set for an array, which the source reads itself */
	struct varlena *value; /* the detoasted Datum; NULL until a row is re-ranked from the table */
	void *vector_memory;   /* of by_vector */
	void *scratch;
	CodeQuery *by_vector; /* for exact distances: prepared for vectors, which may be the codes */
} ScanQuery;

/* Keeps the returned rows in order: see "Order" in the README. */
typedef struct ScanOrder
{
	double limit;     /* number of rows that may be found in any order: the LIMIT */
	double first;     /* LIMIT + OFFSET: the rows to collect. The search must not depend on it */
	double floor;     /* distance of the last row that the query has used; nearer rows are late */
	double last_dist; /* of the last row returned */
	int64 nreturned;
	int64 nused;  /* rows that had reached the LIMIT when the last row was returned */
	bool ended;   /* there are no more rows than those in the output */
	bool is_lazy; /* vectors are read on demand: see "Partitions" in the README */
} ScanOrder;

/*
 * A lazy scan widens error bounds by this fraction, because a row that is nearer than its bound may
 * be late. Without it, searches for 100 rows lost up to one row in 3,000.
 */
#define LAZY_BOUND_MARGIN 0.5f

/* The state of a scan below a join node. */
typedef struct ScanJoin
{
	double nrows; /* the amounts that the scan has reported to the join node */
	double work;
	bool has_tid_set; /* results.tid_set is from the join node */
	const ItemPointerData
		*precheck;  /* the joins test this row before its vector is read; or NULL */
	double nunread; /* number of such rows that have failed */
} ScanJoin;

typedef struct TableReader TableReader;

struct VectorScan
{
	IndexScanDesc desc;
	IndexState *state;
	const ElementType *type;
	const ScanMethods *methods;
	MemoryContext cxt;      /* kept for the next scan of the index */
	MemoryContext scan_cxt; /* reset by a rescan */
	ScanSettings settings;
	ScanQuery query;
	ScanNodes nodes;      /* of the plan that is running */
	Cutoff *cutoff;       /* filter on the distance, or NULL */
	double cutoff_dist;   /* no row beyond this passes `cutoff`; NAN until it is evaluated */
	bool is_stopped;      /* no source is read: the rest is beyond cutoff_dist or in the output */
	IncludedQuals *quals; /* conditions on included columns, or NULL */
	RowFilter *filter;    /* the set of rows that pass, or NULL if it cannot be collected */
	double nrows;  /* estimated number of rows of the scan's keys, or of the index; at least 1 */
	bool is_empty; /* the index has none of the scan's keys */
	CandidateSource *search;
	CandidateSource exact;     /* see ScanMethods.add_all */
	CandidateSource unordered; /* reads the set, if there is no query vector */
	CandidateSource *source;   /* the present one; NULL before the first row */
	CandidateQueue queue;
	ScanResults results;
	ScanOrder order;
	ScanJoin join;
	ScanOutput output;
	TableReader *table;
	PageReader table_pages; /* its `rel` is NULL if the table is not a heap */
	ScanCounters counters;
	ScanCounters totals; /* of earlier scans by the same descriptor */
};

/* scan.c */

/* Opens an index for scanning, and returns the descriptor, whose `opaque` is the VectorScan. */
extern IndexScanDesc scan_begin(Relation index, int nkeys, int norderbys);

/* Starts a scan for a query. */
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
 * Moves the results to the output, for a source that is short of memory. The source has to add all
 * its further rows in this way, because no source is asked again. Below a score node, returns false
 * and lets the node run its exact plan instead.
 */
extern bool scan_output_results(VectorScan *so);
/* Ends the scan for the present query, so that scan_start() can be called for another one. */
extern void scan_reset(VectorScan *so);
/* Ends the scan of a scan descriptor.  Its memory may be kept for the next scan of the index. */
extern void scan_close(VectorScan *so);
/* Returns true if exact distances come from the table, except for rows that have a copy. */
static inline bool
scan_reranks_in_table(const VectorScan *so)
{
	return so->state->vector_quantizer != NULL && so->state->params.rerank == RERANK_TABLE;
}

/*
 * Returns true if the scan skips killed rows, and marks further ones. A snapshot that was taken on
 * a standby may see them, also after a promotion.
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

/* Returns true if joins have dropped so many rows that sorting the table's rows is cheaper. */
extern bool scan_table_is_cheaper(const VectorScan *so);
/* Returns the cost of ranking all rows of the set; INFINITY if there is none. */
extern double scan_prefilter_cost(const VectorScan *so);
/*
 * Below a join node: gives the node its turn, and takes its set if that is complete. `next_step` is
 * the cost of the search that would follow.
 */
extern void scan_ask_join(VectorScan *so, double next_step);
/* Returns true if the joins should test rows before their vectors are read from a TOAST table. */
extern bool scan_prechecks_pay(const VectorScan *so);
/* Asks the cheapest source for more candidates.  Returns false if the scan has no more rows. */
extern bool scan_search(VectorScan *so);
/* ScanMethods.add_all and cost_of_all for a kind that reads the rows of a set from the table. */
extern bool scan_add_tid_set(CandidateSource *source, VectorScan *so);
extern double scan_cost_of_tid_set(const VectorScan *so, double rows);

/* search_steps.c */

/*
 * Returns the total number of rows that the next step of a search looks for, if `passed` have been
 * found: 10, then the LIMIT, then the next of 20, 50, 100, 200 and so on, and a reserve.
 */
extern double scan_next_step(const VectorScan *so, double passed, bool whole_limit);
/*
 * Returns what the next step of a source looks for. If `whole_limit` is set, the first step looks
 * for the LIMIT at once, unless many rows are expected to fail.
 */
extern SearchAim scan_next_aim(const VectorScan *so, const CandidateSource *source,
							   bool whole_limit);

/*
 * Returns the fraction of the index's rows that are expected to reach the LIMIT: by the planner,
 * corrected by the size of the set if that is known.
 */
extern double scan_planned_selectivity(const VectorScan *so);
/* Returns the fraction that the first search assumes, because the planner may be wrong. */
extern double scan_first_selectivity(const VectorScan *so);
/* Returns the expected fraction of the rows that the search does not skip by itself. */
extern double scan_inline_selectivity(const VectorScan *so);

/*
 * Returns the fraction of the search's rows that pass the filter. If few have passed, it is
 * uncertain. Then `optimistic` chooses a high estimate, and otherwise the most likely one.
 */
extern double scan_observed_selectivity(const VectorScan *so, bool optimistic);

/* cutoff_margin.c */

/*
 * Returns the greatest distance, in the units of ScanResult.dist, with which a row may pass the
 * filter on the distance.  INFINITY means that there is no limit.
 */
extern double scan_cutoff_dist(VectorScan *so);

#endif /* HNSWC_SCAN_H */
