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

/* The place in the index from which a row's TID was read. */
typedef struct RowPlace
{
	NodeId node;       /* NODE_NONE if the row was found without its element */
	bool is_duplicate; /* `node` is a list of duplicates, not an element */
} RowPlace;

/*
 * Reads a list of duplicates, and moves the cursor to the next one. Returns the number of its rows
 * that the scan may return. *tids is valid until the next call.
 */
typedef int (*DuplicateReader)(void *arg, DuplicateCursor *cursor, const ItemPointerData **tids);

/* A row, or all rows of an element, with its exact distance. */
typedef struct ScanResult
{
	pairingheap_node heap_node;
	double dist;              /* of the operator, for L2 its square; INFINITY for NaN */
	ItemPointerData heap_tid; /* invalid if the element's own row has been deleted */
	NodeId element;           /* NODE_NONE if the row was found without its element */
	NodeId duplicates;        /* first list of further rows with an equal vector, or NODE_NONE */
	bool is_bound;            /* `dist` is a lower bound, from a code */
	bool is_tested;           /* the row is visible and has passed the filter */
	uint32 nrejected; /* ScanResults.nrejected when it was added: these were probably nearer */
} ScanResult;

typedef struct ScanResults
{
	MemoryContext cxt;
	DuplicateReader read_duplicates;
	void *arg;           /* for read_duplicates */
	pairingheap *heap;   /* ScanResult, nearest first */
	List *held;          /* ScanResult: see results_hold() */
	uint64 ntaken;       /* results taken from `heap` since the scan started */
	double last_dist;    /* of the last result taken */
	uint64 nrejected;    /* candidates that have failed the filter before they became results */
	bool last_is_tested; /* see ScanResult.is_tested */

	/* rows of the last result, which are returned one by one */
	ItemPointerData own_tid;
	const ItemPointerData *tids; /* own_tid, or a list of duplicates */
	int ntids;
	int next_tid;
	RowPlace place;             /* of `tids` */
	DuplicateCursor duplicates; /* of that result's element */

	int64 nfailed;  /* rows that were not visible or did not pass the filter */
	int64 ndropped; /* these, and the rows that nodes above the scan have dropped */
	int64
		/* those that failed before the search began to skip the rows outside `tid_set` */
		ndropped_before_inline;
	StringInfoData returned; /* TIDs of returned rows, needed if another source takes over */
	const TidSet *tid_set;   /* only rows of this set are returned; NULL: all */
	bool tid_set_was_tested; /* the scan has tried to narrow `tid_set` by the rest of the filter */
	TidSet *done;            /* rows that are not returned again; NULL: none */
} ScanResults;

/* Initializes *results in the current context. Each result will be allocated in `cxt`. */
extern void results_init(ScanResults *results, MemoryContext cxt, DuplicateReader read_duplicates,
						 void *arg);

/* Prepares for another query. The caller may then reset results->cxt. */
extern void results_reset(ScanResults *results);

/* Adds a row, or all rows of an element; see ScanResult for the arguments. */
extern ScanResult *results_add(ScanResults *results, NodeId element, double dist,
							   const ItemPointerData *heap_tid, NodeId duplicates);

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

/* Sets the nearest result aside. It counts as taken until results_release(). */
extern void results_hold(ScanResults *results);

/* Puts the held results back. */
extern void results_release(ScanResults *results);

/* Takes the nearest result, and counts it as a row that has failed. */
extern void results_skip(ScanResults *results);

/* Moves those of the n nearest results that are bounds to an array. Returns their number. */
extern int results_remove_bounds(ScanResults *results, int n, ScanResult *bounds);

/* Removes the nearest result, whose rows results_next_row() returns next. False if it has none. */
extern bool results_take(ScanResults *results);

/*
 * Returns the next row of the result that was taken last, or NULL if it has no more. If `remember`
 * is set, the row counts for results_leave_out_returned().
 */
extern const ItemPointerData *results_next_row(ScanResults *results, bool remember);

/* Returns true if a row is known to fail the filter, because it is not in the set. */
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

/* Discards the results that are held or have not been taken. */
extern void results_forget(ScanResults *results);

/* Discards all results.  From now on, rows that have been returned are not returned again. */
extern void results_leave_out_returned(ScanResults *results);

#endif /* HNSWC_RESULTS_H */
