/*
 * hnsw_scan.h: the state of a scan of an hnsw index, for hnsw_scan.c and the files in scan/.
 */
#ifndef HNSWC_HNSW_SCAN_H
#define HNSWC_HNSW_SCAN_H

#include "postgres.h"

#include "hnsw/node/node.h"
#include "scan/scan.h"
#include "scan/strategy.h"

/* Constant part of a search's cost, with m = 16. */
#define COST_OF_SEARCH 400.0

/* Cost of estimating the distance of an element if all are read in physical order. */
#define COST_OF_LISTED_ROW 0.15

/* Cost of finding the element of a row by the row map, and estimating its distance. */
#define COST_OF_MAPPED_ROW 0.8
/* Cost of each further row that a pre-filter by 1-bit codes returns: it reads some elements. */
#define COST_OF_RANKED_ROW 50.0

/* The graphs that a scan searches: one, or one for each key that its conditions select. */
typedef struct ScanGraphs
{
	KeyColumns *columns; /* NULL if the index has no key columns */
	KeyRef *graphs;      /* in order of their keys */
	int n;
	KeyRef whole; /* the graph of an index without key columns */
} ScanGraphs;

/* The position of a full index scan. */
typedef struct FullScan
{
	BlockNumber next; /* to read */
	BlockNumber end;
	BufferAccessStrategy strategy;
	/* with key columns: the next element of the key before keys.graphs[next_key] */
	KeyCursor elements;
	int next_key;
	VisitedSet *met; /* during recovery, since an element of a key may be read twice */
} FullScan;

typedef struct RowSource RowSource;

typedef struct GraphSource
{
	CandidateSource source; /* first: CandidateSource is cast to GraphSource */
	PageStore *pages;
	ScanGraphs keys;
	/*
	 * The default ef_search if the scan has to search at least as far as by default: ef_search is
	 * not set, or is set to no less than this. Otherwise 0.
	 */
	int default_ef_search;
	GraphSearch *search;
	uint64 nbefore; /* candidates that left the candidate list when it was emptied */
	FullScan full_scan;
	RowSource *row_source; /* while a pre-filter has rows left; else NULL */
	CodeQuery *by_code;    /* the query, prepared for the codes in nodes */
	void *code_memory;     /* of by_code */
	void *scratch;
	char *vector_copy;     /* room for a stored vector */
	ItemPointerData *tids; /* room for a list of duplicates */
} GraphSource;

/* Returns the state of a scan of an hnsw index. */
static inline GraphSource *
graph_source(const VectorScan *so)
{
	return (GraphSource *) so->search;
}

/* Removes the mark from a TID that was read from a slot. Returns true if its row is skipped. */
static inline bool
scan_unmark(const VectorScan *so, ItemPointerData *tid)
{
	bool is_killed = tid_is_killed(tid);

	*tid = tid_unmarked(tid);
	return is_killed && scan_skips_killed(so);
}

/*
 * Removes the marks from the rows of an element, and drops those that are skipped. If only the
 * second row is left, it takes the place of the first.
 */
static inline void
scan_unmark_rows(const VectorScan *so, NodeRow *row)
{
	if (scan_unmark(so, &row->second_tid))
		ItemPointerSetInvalid(&row->second_tid);
	if (scan_unmark(so, &row->heap_tid) || !ItemPointerIsValid(&row->heap_tid))
	{
		row->heap_tid = row->second_tid;
		ItemPointerSetInvalid(&row->second_tid);
	}
}

/* beam_width.c */

/* Returns the cost of a search for `beam_width` candidates in a graph with `rows` elements. */
extern double search_cost(int m, double beam_width, double rows);

/*
 * Returns the ef_search of a search for `wanted` rows, if this fraction of the rows near the query
 * passes a filter: the ef_search without the filter, and up to one more for each row that fails. So
 * the search goes about as far beyond its last row as without the filter.
 */
extern double search_beam_width(double ef_search, double wanted, double selectivity);

/* Returns how many of `wanted` rows are within the query's LIMIT, but beyond EXPECTED_LIMIT + 1. */
extern double scan_extra_rows(const VectorScan *so, double wanted);

/*
 * Returns the ef_search of a search of the graph for `wanted` rows if this fraction of the rows
 * near the query passes the filter; see search_beam_width().
 */
extern double scan_beam_width(const VectorScan *so, double wanted, double selectivity);
/* Like scan_beam_width(), if ef_search were not set. Requires GraphSource.default_ef_search. */
extern double scan_default_beam_width(const VectorScan *so, double wanted, double selectivity);
/*
 * Returns the maximum length of the candidate list. A search with a larger beam width empties the
 * list and refills it.
 */
extern int scan_max_candidates(const VectorScan *so);
/* Returns the number of nodes that a search may visit despite max_scan_tuples and its memory. */
extern double scan_min_visits(const VectorScan *so);

/* rerank.c: see ScanMethods */

extern void rerank_candidates(VectorScan *so, const Candidate *candidates, int n);
extern void rerank_read_bounds(void *arg, Candidate *candidates, int n);
extern int rerank_read_duplicates(void *arg, DuplicateCursor *cursor, const ItemPointerData **tids);

/* row_source.c */

/* Returns true if the elements of rows are read only in the order of their 1-bit codes. */
extern bool row_source_is_lazy(const VectorScan *so);
/* Returns the state for ordering the rows of so->results.tid_set, allocated in so->scan_cxt. */
extern RowSource *row_source_begin(VectorScan *so);
/*
 * Adds the next rows to the queue, or to the results if the row map lacks them. Returns a lower
 * bound of the distances of the remaining rows; INFINITY if there are none.
 */
extern double row_source_advance(RowSource *source, VectorScan *so);

/* full_scan.c */

/* ScanMethods.add_vectorless */
extern void full_scan_vectorless(VectorScan *so, bool is_null);
/* Goes back to the start of the index. */
extern void full_scan_begin(FullScan *full_scan, VectorScan *so);
/*
 * Queues all elements. If the scan has no query vector, queues only the next few, and returns false
 * at the end.
 */
extern bool full_scan_advance(FullScan *full_scan, VectorScan *so);

#endif /* HNSWC_HNSW_SCAN_H */
