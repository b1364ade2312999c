/*
 * results.h: the rows of a scan whose exact distances are known, nearest first.
 */
#ifndef HNSWC_RESULTS_H
#define HNSWC_RESULTS_H

#include "postgres.h"

#include "index/entry.h"
#include "lib/pairingheap.h"
#include "lib/stringinfo.h"
#include "nodes/pg_list.h"
#include "scan/tidset.h"

/*
 * The place in the index from which a row's TID was read, to mark it there if the row is dead. An
 * inverted index numbers the rows of a search instead.
 */
typedef struct RowPlace
{
	NodeId node;       /* a graph node or a list of duplicates; NODE_NONE if unknown */
	bool is_duplicate; /* `node` is a list of further rows with an element's vector */
} RowPlace;

/*
 * Reads one list of duplicates, and moves the cursor to the element's next list. Sets *tids to the
 * rows that the scan may return, and returns their number. *tids is valid until the next call.
 */
typedef int (*DuplicateReader)(void *arg, DuplicateCursor *cursor, const ItemPointerData **tids);

/* A re-ranked row, or an hnsw element with all rows that share its vector. */
typedef struct ScanResult
{
	pairingheap_node heap_node;
	double dist; /* value of the distance operator, squared for L2; INFINITY for NaN */
	/* the first row; invalid if it is deleted, though duplicates may remain */
	ItemPointerData heap_tid;
	ItemPointerData second_tid; /* see NodeRow */
	NodeId element;    /* the row's graph node; NODE_NONE if the row did not come from one */
	NodeId duplicates; /* first list of further rows with an equal vector, or NODE_NONE */
	bool is_bound;     /* `dist` is only a lower bound: the exact vector has not been read */
	bool is_tested;    /* the row is visible and has passed the filter */
	/*
	 * Number of candidates that had failed the filter before re-ranking (ScanResults.nrejected)
	 * when this result was added. They were probably nearer, so they count towards this result's
	 * rank among all neighbors, which tells whether the beam width was sufficient for it.
	 */
	uint32 nrejected;
} ScanResult;

/* The tests in the table of rows from the index, as far as these are in the TID set. */
typedef struct TableTests
{
	double nrows;
	double nfailed;
	double among;       /* size of the TID set; 0 without one */
	double next_review; /* the number of failed tests at which scan_review() runs again */
} TableTests;

/* The re-ranked rows that a vector index scan has yet to return, and counts of earlier ones. */
typedef struct ScanResults
{
	MemoryContext cxt;
	DuplicateReader read_duplicates;
	void *arg;         /* first argument of read_duplicates() */
	pairingheap *heap; /* ScanResult, nearest first */
	/* nearest results, set aside from `heap` while the scan looks at the following ones */
	List *held;
	/* there is no query vector, so all rows get the distance 0, whatever their source computes */
	bool are_unordered;
	/* results taken from `heap` since the scan started, restarted or changed its filter strategy */
	uint64 ntaken;
	double last_dist;    /* distance of the last result taken */
	uint64 nrejected;    /* candidates that have failed the filter before they became results */
	bool last_is_tested; /* the last result taken is known to be visible and to pass the filter */

	/* the rows of the last result taken, which results_next_row() returns one by one */
	ItemPointerData own_tids[2];
	const ItemPointerData *tids; /* points to own_tids, or to further rows with an equal vector */
	int ntids;
	int next_tid;
	RowPlace place;             /* the place in the index that `tids` was read from */
	DuplicateCursor duplicates; /* the next list of rows with the last result's vector */

	int64 nfailed;  /* rows that were not visible or did not pass the filter */
	int64 ndropped; /* nfailed, plus the rows that plan nodes above the scan have dropped */
	/*
	 * Value of `ndropped` when the search restarted and began to skip rows outside `tid_set`
	 * itself. It no longer finds such rows, so they are left out of the observed selectivity.
	 */
	int64 ndropped_before_inline;
	/* TIDs of the latest rows handed out; moved to `done` before a search that may repeat them */
	StringInfoData returned;
	const TidSet *tid_set;   /* rows outside this TID set fail the filter or the joins; or NULL */
	bool tid_set_was_tested; /* `tid_set` reflects the whole filter */
	TableTests tests;
	/* rows to skip because they have been returned; or NULL */
	TidSet *done;
} ScanResults;

/* Initializes *results in the current context. Each result will be allocated in `cxt`. */
extern void results_init(ScanResults *results, MemoryContext cxt, DuplicateReader read_duplicates,
						 void *arg);

/* Prepares for another query. The caller may then reset results->cxt. */
extern void results_reset(ScanResults *results);

/*
 * Queues a row for the scan to return, or all rows that share the vector of the graph node
 * `element`. See ScanResult for the arguments.
 */
extern ScanResult *results_add(ScanResults *results, NodeId element, double dist,
							   const ItemPointerData *heap_tid, NodeId duplicates);

/* Like results_add(), for all rows of a graph node. A second row needs a first one. */
static inline ScanResult *
results_add_element(ScanResults *results, NodeId element, double dist, const NodeRow *row)
{
	ScanResult *result = results_add(results, element, dist, &row->heap_tid, row->duplicates);

	Assert(ItemPointerIsValid(&row->heap_tid) || !ItemPointerIsValid(&row->second_tid));
	result->second_tid = row->second_tid;
	return result;
}

/* Returns the rows of a result. */
static inline NodeRow
results_rows_of(const ScanResult *result)
{
	return (NodeRow){result->heap_tid, result->second_tid, result->duplicates};
}

/* Returns the nearest result, or NULL if there is none. */
static inline ScanResult *
results_nearest(const ScanResults *results)
{
	if (pairingheap_is_empty(results->heap))
		return NULL;
	return pairingheap_container(ScanResult, heap_node, pairingheap_first(results->heap));
}

/* Removes the nearest result, and returns it. */
extern ScanResult results_remove(ScanResults *results);

/*
 * Sets the nearest result aside, so that the caller can look at the following ones without losing
 * it. It counts as consumed (`ntaken`) until results_release() puts it back.
 */
extern void results_hold(ScanResults *results);

/* Puts the results that results_hold() has set aside back into results->heap. */
extern void results_release(ScanResults *results);

/*
 * Discards the nearest result, whose row is not visible or fails the filter. Counts it as consumed
 * (`ntaken`) and as failed.
 */
extern void results_skip(ScanResults *results);

/*
 * Among the n nearest results, removes those whose distance is only a lower bound, and copies them
 * to `bounds`, for the caller to compute their exact distances. Returns their number.
 */
extern int results_remove_bounds(ScanResults *results, int n, ScanResult *bounds);

/*
 * Removes the nearest result, and makes results_next_row() return its rows. Returns false if it has
 * no rows, because they have been deleted.
 */
extern bool results_take(ScanResults *results);

/*
 * Returns the next row of the result from the last results_take(), or NULL if it has no more.
 * Records the TID, so that it is skipped after results_leave_out_returned().
 */
extern const ItemPointerData *results_next_row(ScanResults *results);

/* Returns true if a row is known to fail the filter, because it is not in the scan's TID set. */
static inline bool
results_exclude(const ScanResults *results, const ItemPointerData *tid)
{
	return results->tid_set != NULL && !tidset_has(results->tid_set, tid);
}

/* Counts a row that is not visible or does not pass the filter. */
static inline void
results_note_failed(ScanResults *results)
{
	results->nfailed++;
	results->ndropped++;
}

/*
 * Discards all pending results, including those that results_hold() has set aside, and the rows of
 * the last result that results_next_row() has yet to return.
 */
extern void results_forget(ScanResults *results);

/*
 * Discards all results, before a new search that may find the same rows. From now on,
 * results_next_row() skips the rows that it has returned.
 */
extern void results_leave_out_returned(ScanResults *results);

#endif /* HNSWC_RESULTS_H */
