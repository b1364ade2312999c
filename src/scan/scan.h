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
#include "lib/pairingheap.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "index/column/key_columns.h"
#include "hnsw/node/node.h"
#include "query/included_quals.h"
#include "query/cutoff.h"
#include "query/running_plan.h"
#include "scan/scan_counters.h"
#include "scan/filter.h"
#include "scan/scan_settings.h"
#include "utils/tuplesort.h"

typedef struct HnswScan HnswScan;

/* The slot of a graph from which a row's TID was read. */
typedef struct RowPlace
{
	NodeId node;   /* NODE_NONE if the row was found without its element */
	PageKind kind; /* PAGE_ELEMENT or PAGE_DUPLICATE */
} RowPlace;

/*
 * A source of candidates.  Each source embeds this as the first member of a struct that only its
 * own file knows.
 */
typedef struct CandidateSource
{
	/* Searches for more and adds them to the queue.  Returns false if there are no more. */
	bool (*advance)(struct CandidateSource *source, HnswScan *so);

	/*
	 * Returns the expected cost of the first call of advance(), if it has to find `wanted` rows and
	 * this fraction of the rows passes the filter. Only for the source that is asked first.
	 */
	double (*first_cost)(const HnswScan *so, double wanted, double selectivity);
	double node_cost;     /* cost of each node that it counts in ScanCounters.nodes */
	double distance_cost; /* for arrays: cost of a row's exact distance; otherwise 0 */

	/*
	 * Marks a row as killed, if the scan has found it in the index and it is still there. Only for
	 * the source that is asked first; NULL if it marks no rows.
	 */
	void (*kill_row)(HnswScan *so, RowPlace place, const DeadRow *row);

	/*
	 * Number of results, nearest first, for which the search was wide enough.  After these, the
	 * strategy is asked for a source again.
	 */
	uint64 target;
	double horizon; /* the search was not wide enough for results that are farther than this */
	bool started;   /* advance() has returned for the present query */
	bool ended;     /* advance() has returned false */
} CandidateSource;

/* The parts of a scan that depend on the kind of index. */
typedef struct ScanMethods
{
	const char *name; /* of the search, in hnsw_last_scan() */
	/*
	 * Sets so->search, so->rows and, if the kind has one, so->sweep. Allocates in the current
	 * context. Called once for each HnswScan.
	 */
	void (*create)(HnswScan *so);
	/* Prepares the sources for a new query. */
	void (*start)(HnswScan *so);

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
	void *code_memory;     /* of by_code; hnsw only */
	void *vector_memory;   /* of by_vector */
	void *scratch;
	char *vector_copy;    /* room for a stored vector */
	CodeQuery *by_code;   /* for estimates: prepared for the codes in nodes */
	CodeQuery *by_vector; /* for exact distances: prepared for vectors, which may be the codes */
} ScanQuery;

/* Candidates, sorted by their estimated distances as far as needed. */
typedef struct CandidateQueue
{
	Candidate *candidates;
	int n;
	int size;
	int next;    /* those before have been re-ranked */
	int nsorted; /* candidates from here on are in no order, and not nearer than those before */
	/*
	 * The `bound` of the candidates before this one is set: the minimum of the exact distances of
	 * the candidate and those after it, up to here.
	 */
	int nbounded;
	float greatest_bound;  /* greatest error bound known; INFINITY if none is */
	Tuplesortstate *spill; /* holds further candidates, which are farther; NULL if there are none */
} CandidateQueue;

/* A row, or all rows of an element, with its exact distance. */
typedef struct ScanResult
{
	pairingheap_node heap_node;
	double dist;              /* of the operator, for L2 its square; INFINITY for NaN */
	ItemPointerData heap_tid; /* invalid if the element's own row has been deleted */
	NodeId element;           /* NODE_NONE if the row was found without its element */
	NodeId duplicates;        /* first list of further rows with an equal vector, or NODE_NONE */
	bool is_bound;            /* `dist` is a lower bound, from a code or a rounded vector */
	bool is_visible;          /* the row has been read from the table */
} ScanResult;

typedef struct ScanResults
{
	pairingheap *heap;    /* ScanResult, nearest first */
	uint64 ntaken;        /* results taken from `heap` since the scan started */
	double last_dist;     /* of the last result taken */
	bool last_is_visible; /* see ScanResult.is_visible */

	/* rows of the last result, which are returned one by one */
	ItemPointerData *tids;
	int ntids;
	int next_tid;
	RowPlace place;             /* of `tids` */
	DuplicateCursor duplicates; /* of that result's element */
	char *included;             /* included columns of one list of duplicates */
	int64 nfailed;              /* rows that were not visible or did not pass the filter */
	int64 ndropped;             /* these, and the rows that nodes above the scan have dropped */
	StringInfoData returned;    /* TIDs of returned rows, needed if another source takes over */
	const RowSet *set;          /* only rows of this set are returned; NULL: all */
	const RowSet *done;         /* rows that are not returned again; NULL: none */
} ScanResults;

/* Keeps the returned rows in order: see "Order" in the README. */
typedef struct ScanOrder
{
	double page;      /* number of rows that may be found in any order: the LIMIT */
	double first;     /* number of rows that are collected before one is returned: LIMIT + OFFSET */
	double floor;     /* distance of the last row that the query has used; nearer rows are late */
	double last_dist; /* of the last row returned */
	int64 nreturned;
	int64 nused; /* rows that had reached the LIMIT when the last row was returned */
	bool ended;  /* there are no more rows than those in the output */
} ScanOrder;

typedef struct OutputRow
{
	double dist;
	int64 number; /* orders rows of equal distance */
	ItemPointerData tid;
	bool late; /* found after a farther row of an earlier page */
} OutputRow;

typedef struct ScanOutput
{
	OutputRow *rows;
	int n;
	int size;
	int next; /* to be returned */
	int64 nadded;
	Tuplesortstate *spill; /* has the rows if they do not fit in memory; else NULL */
	TupleTableSlot *slot;  /* for `spill` */
} ScanOutput;

/* The graphs that a scan searches: one, or one for each key that its conditions select. */
typedef struct ScanGraphs
{
	KeyColumns *columns; /* NULL if the index has no key columns */
	KeyRef *graphs;      /* in order of their keys */
	int n;
	KeyRef whole; /* the graph of an index without key columns */
	double rows;  /* estimated number of rows in all of them, at least 1 */
} ScanGraphs;

typedef struct TableReader TableReader;

struct HnswScan
{
	IndexScanDesc desc;
	IndexState *state;
	const ElementType *type;
	PageStore *pages;       /* hnsw only */
	MemoryContext cxt;      /* kept for the next scan of the index */
	MemoryContext scan_cxt; /* reset by a rescan */
	ScanSettings settings;
	ScanQuery query;
	ScanNodes nodes;      /* of the plan that is running */
	Cutoff *cutoff;       /* filter on the distance, or NULL */
	double cutoff_dist;   /* no row beyond this passes `cutoff`; NAN until it is evaluated */
	bool cut_off;         /* all rows that have not been found are beyond cutoff_dist */
	IncludedQuals *quals; /* conditions on included columns, or NULL */
	RowFilter *filter;    /* the set of rows that pass, or NULL if it cannot be collected */
	ScanGraphs keys;
	CandidateSource *search; /* hnsw_scan.c or ivf/ivf_scan.c */
	CandidateSource *rows;   /* row_source.c */
	CandidateSource *sweep;  /* sweep_source.c; NULL if the search can find all rows */
	CandidateSource *source; /* the present one; NULL before the first row */
	CandidateQueue queue;
	ScanResults results;
	ScanOrder order;
	ScanOutput output;
	TableReader *table;
	PageReader heap; /* reads the table's pages; heap.index is the table, NULL if it is no heap */
	ScanCounters counters;
	ScanCounters totals; /* of earlier scans by the same descriptor */
};

/* scan.c */

/* Opens an index for scanning, and returns the descriptor, whose `opaque` is the HnswScan. */
extern IndexScanDesc scan_begin(Relation index, int nkeys, int norderbys);

/* Starts a scan for a query. */
extern void scan_start(HnswScan *so, const ScanSettings *settings);
/* Returns true between scan_start() and scan_reset(). */
static inline bool
scan_is_started(const HnswScan *so)
{
	return OidIsValid(so->counters.index);
}
/* Sets desc->xs_heaptid to the next row; returns false if there is none. */
extern bool scan_next_row(HnswScan *so);
/* Ends the scan for the present query, so that scan_start() can be called for another one. */
extern void scan_reset(HnswScan *so);
/* Ends the scan of a scan descriptor.  Its memory may be kept for the next scan of the index. */
extern void scan_close(HnswScan *so);
/* Returns true if exact distances are computed from the rows of the table, not from the index. */
static inline bool
scan_reranks_in_table(const HnswScan *so)
{
	return so->state->vector_quantizer != NULL && so->state->shape.rerank == RERANK_TABLE;
}

/* Returns true if the vectors in the index give only lower bounds; see scan_least_dist(). */
static inline bool
scan_vectors_are_rounded(const HnswScan *so)
{
	return so->state->shape.rerank == RERANK_HALF && so->type->id != ELEMENT_HALFVEC;
}
/*
 * Returns true if the scan skips killed rows, and marks further ones. A snapshot that was taken on
 * a standby may see them, also after a promotion.
 */
static inline bool
scan_skips_killed(const HnswScan *so)
{
	return !so->desc->xactStartedInRecovery && !so->desc->xs_snapshot->takenDuringRecovery;
}
/* Removes the mark from a TID that was read from a slot. Returns true if its row is skipped. */
static inline bool
scan_unmark(const HnswScan *so, ItemPointerData *tid)
{
	bool is_killed = tid_is_killed(tid);

	*tid = tid_unmarked(tid);
	return is_killed && scan_skips_killed(so);
}
/* Returns the number of the index's rows at the last build, VACUUM or ANALYZE. */
static inline double
scan_counted_rows(const HnswScan *so)
{
	return Max(so->desc->indexRelation->rd_rel->reltuples, so->state->tuples);
}
/* Returns the maximum size of a scan's candidates, in bytes. */
static inline double
scan_memory(const HnswScan *so)
{
	return work_mem * 1024.0 * so->settings.scan_mem_multiplier;
}

/* results.c */

/* Allocates so->results in the current memory context. */
extern void results_init(HnswScan *so);

/* Removes the nearest result. results_next_row() returns its rows next. */
extern void results_take(HnswScan *so, ScanResult *result);

/* Returns the next row of the result that was taken last, or NULL if it has no more. */
extern const ItemPointerData *results_next_row(HnswScan *so);

/* Discards the candidates and results that have not been taken. */
extern void results_forget(HnswScan *so);

/* Adds a row, or all rows of an element; see ScanResult for the arguments. */
extern ScanResult *results_add(HnswScan *so, NodeId element, double dist,
							   const ItemPointerData *heap_tid, NodeId duplicates);
/* Counts a row that is not visible or does not pass the filter. */
static inline void
results_note_failed(ScanResults *results)
{
	results->nfailed++;
	results->ndropped++;
}
/* Discards all results.  From now on, rows that have been returned are not returned again. */
extern void results_leave_out_returned(HnswScan *so);
/*
 * Copies the TIDs of a list of duplicates and moves the cursor to the next list, without the rows
 * that are killed or fail the quals on included columns.  Returns the number of rows.
 */
extern int results_read_duplicates(HnswScan *so, DuplicateCursor *cursor, ItemPointerData *tids);

/* output.c */

/* Removes all rows. */
extern void output_reset(ScanOutput *output);
/* Adds a row. Not allowed between output_sort() and output_reset(). */
extern void output_add(HnswScan *so, const ItemPointerData *tid, double dist, bool late);
/* Sorts the rows by distance. Equally far ones stay in the order in which they were added. */
extern void output_sort(ScanOutput *output);
/* Returns the next of the sorted rows in *row. Returns false at the end. */
extern bool output_next(ScanOutput *output, OutputRow *row);

/* strategy.c */

/* Returns true if joins have dropped so many rows that sorting the table's rows is cheaper. */
extern bool scan_table_is_cheaper(const HnswScan *so);
/* Asks the cheapest source for more candidates.  Returns false if the scan has no more rows. */
extern bool scan_search(HnswScan *so);
/* search_width.c */

/*
 * Returns the total number of rows that the next step of a search looks for, if `passed` have been
 * found: 10, then the LIMIT, then the next of 20, 50, 100, 200 and so on, and a reserve.
 */
extern double scan_next_step(const HnswScan *so, double passed, bool whole_page);
/*
 * Returns what the next step of a source looks for. If `whole_page` is set, the first step looks
 * for the LIMIT at once.
 */
extern SearchAim scan_next_aim(const HnswScan *so, const CandidateSource *source, bool whole_page);

/*
 * Returns the width of a search of the graph for `wanted` rows if this fraction of the rows near
 * the query passes the filter; see search_width().
 */
extern double scan_width(const HnswScan *so, double wanted, double selectivity);
/* Returns the fraction of the index's rows that the planner expects to reach the LIMIT. */
extern double scan_planned_selectivity(const HnswScan *so);
/* Like scan_planned_selectivity(), with a minimum, because the planner may be wrong. */
extern double scan_first_selectivity(const HnswScan *so);

/*
 * Returns the fraction of the returned rows that pass the filter.  Starts with the planner's
 * estimate.
 */
extern double scan_observed_selectivity(const HnswScan *so);

/* hnsw_scan.c */

extern const ScanMethods graph_scan_methods;

/* row_source.c, sweep_source.c. Each source is allocated in the current memory context. */

extern CandidateSource *row_source_create(HnswScan *so);
extern CandidateSource *sweep_source_create(HnswScan *so);
/* queue.c */

/* Empties the queue. */
extern void queue_reset(CandidateQueue *queue);
/*
 * Returns room for n more candidates.  After writing them, in any order, the caller passes their
 * number to queue_added().
 */
extern Candidate *queue_reserve(HnswScan *so, int n);
/* Adds the n candidates that were written to the memory from queue_reserve(). */
extern void queue_added(HnswScan *so, int n);
/*
 * Moves the candidates to a sort in temporary files if they take more memory than the scan may use.
 * For a source that adds all its candidates before the first is re-ranked; `last`: it has added
 * all.
 */
extern void queue_limit_memory(HnswScan *so, bool last);
/* Returns true if a candidate that has not been re-ranked may be nearer than this distance. */
extern bool queue_may_be_nearer(HnswScan *so, double exact);
/*
 * Removes up to `most` of the nearest candidates, and returns their number. *candidates is valid
 * until the queue is used again.
 */
extern int queue_take(HnswScan *so, int most, const Candidate **candidates);

/* rerank.c */

/*
 * Computes the exact distances of the next few candidates, and adds them to the results. Returns
 * false if the queue is empty.
 */
extern bool rerank_next(HnswScan *so);

/* table_rows.c */

/* Prepares so->heap and so->table, in the current memory context. */
extern void rows_open(HnswScan *so);
/* Returns true if the scan evaluates the whole filter of its plan node, which is not volatile. */
extern bool rows_test_whole_filter(const HnswScan *so);
/*
 * Returns true if the row from results_next_row() is visible, and passes what the scan evaluates of
 * the filter.
 * `is_visible`: the row is known to be visible.
 */
extern bool rows_test(HnswScan *so, const ItemPointerData *tid, bool is_visible);
/* Returns true if so->cutoff may end the scan at this row, because the row is not hidden. */
extern bool rows_may_cut_off(HnswScan *so, const ItemPointerData *tid);
/* Returns true if the scan can read all rows of the table, and the user's limits allow it. */
extern bool rows_may_read_table(const HnswScan *so);
/*
 * Reads the table, and adds all rows to the output that pass, are farther than `after`, and are not
 * in results.done. `left_out` has LEFT_OUT_NO_NULL and LEFT_OUT_NO_ZERO for the kinds of rows that
 * are added although the index does not have them. Raises a serialization failure if their place in
 * the order is not known.
 */
extern void rows_sort_table(HnswScan *so, double after, int left_out);
/* Re-ranks the rows of one element from the table and adds them to the results. */
extern void rows_rerank_element(HnswScan *so, NodeId element, const ItemPointerData *heap_tid,
								NodeId duplicates);
/* Re-ranks a row that the index has. Returns true if it has been added to the results. */
extern bool rows_rerank_row(HnswScan *so, const ItemPointerData *tid);
/* Frees the scan's TableReader. */
extern void rows_close(HnswScan *so);
/* Re-ranks n elements by their rows and adds these to the results. */
extern void rows_rerank_elements(HnswScan *so, const Candidate *candidates, const ElementRef *refs,
								 int n);
/*
 * Computes the distances of rows, and adds those that are visible to the snapshot to the results.
 */
extern void rows_rerank_set(HnswScan *so, const RowSet *rows);
/*
 * Returns a filter for an index scan with a WHERE clause, which reads the table to find the rows
 * that pass.  Returns NULL if that is not possible, for example if the clause has volatile
 * functions.
 */
extern RowFilter *rows_create_filter(HnswScan *so);

/* executor_internals.c */

/* Prepares so->heap. */
extern void internals_open_table(HnswScan *so);

/* Starts to fetch a row's page from disk, or its line pointer into the CPU's cache. */
extern void internals_prefetch_row(HnswScan *so, const ItemPointerData *tid);
/* Prefetches the row itself into the CPU's cache. Call it some time after the function above. */
extern void internals_prefetch_tuple(HnswScan *so, const ItemPointerData *tid);
/* Gives the executor the pinned page of the row that is returned. */
extern void internals_pin_row(HnswScan *so, const ItemPointerData *tid);
/* Adds rows that the scan has tested and not returned to the plan node's instrumentation. */
extern void internals_count_removed(HnswScan *so, double by_filter, double by_recheck);

/*
 * Sets roots[i] to the offset by which indexes know the row at offset i + 1, for all rows on the
 * page of a slot's row. Takes the page's share lock.
 */
extern void internals_read_roots(TupleTableSlot *slot, OffsetNumber *roots);

/* cutoff_margin.c */

/*
 * Returns the greatest distance, in the units of ScanResult.dist, with which a row may pass the
 * filter on the distance.  INFINITY means that there is no limit.
 */
extern double scan_cutoff_dist(HnswScan *so);
/* Returns the least distance that a row can have if its copy in half precision has this one. */
extern double scan_least_dist(const HnswScan *so, double dist);

#endif /* HNSWC_SCAN_H */
