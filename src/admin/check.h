/*
 * check.h: hnswc_check(), which proves that an index is not corrupted.
 *
 * IndexKind.check does the work, with the functions that are declared here.
 *
 * Locks: the share lock of one page at a time, unless a function says otherwise.  Errors are raised
 * without a lock, with SQLSTATE XX002 if the index is corrupted.
 */
#ifndef HNSWC_CHECK_H
#define HNSWC_CHECK_H

#include "postgres.h"

#include "admin/details.h"
#include "index/column/index_row.h"
#include "index/metapage.h"
#include "miscadmin.h"
#include "utils/snapshot.h"

/* A row that the index stores. `node`, `slot` and `list` say where, if the kind needs them. */
typedef struct IndexedRow
{
	ItemPointerData tid;
	uint16 slot : 15;
	uint16 killed : 1;
	NodeId node;
	uint32 list;
	uint16 position; /* of the vector in the row's array; 0 for other types */
} IndexedRow;

/* The state of one call of hnswc_check(). */
typedef struct IndexCheck
{
	Relation heap;
	Relation index;
	IndexState *state;
	PageReader reader;
	Snapshot snapshot;
	bool heapallindexed; /* also look for each row of the table in the index */
	int64 searches;      /* number of elements to search for; PG_INT64_MAX for all */
	BlockNumber nblocks; /* when the check began. Later blocks are not checked */
	char *page;          /* the page that is being checked */
	IndexedRow *rows;
	int64 nrows;
	int64 rows_size; /* allocated */
	/* Results, besides `nrows`. */
	int64 heap_rows;   /* that check_table() has looked for */
	int64 unreachable; /* vectors that no search can reach, if that is not corruption */
	Details details;
} IndexCheck;

/* The arguments for "(%u,%u)" in a message. */
#define TID_FORMAT_ARGS(tid) ItemPointerGetBlockNumber(tid), ItemPointerGetOffsetNumber(tid)

/* check_table.c */

/* Records that the index stores a row. */
extern void check_note_row(IndexCheck *check, IndexedRow row);

/* Sorts the recorded rows by their TIDs and positions. */
extern void check_sort_rows(IndexCheck *check);

/*
 * Compares what the index stores with a row of the table. `problem` is "null" or "zero" if the
 * row has no vector; `values` is then NULL, unless the index has IndexState.stores_vectorless.
 * values->included is NULL if it cannot be compared.
 */
typedef void (*RowVerifier)(IndexCheck *check, IndexedRow *row, const IndexRow *values,
							const char *problem, void *arg);

/*
 * Checks that each row of the table that the check's snapshot sees is among the sorted rows, and
 * calls `verify` for it, with position 0. Also checks the flags that say that all rows are indexed.
 */
extern void check_table(IndexCheck *check, RowVerifier verify, void *arg);

/* check_page.c */

/* Copies a block to check->page.  Returns false if the page is empty; otherwise sets *kind. */
extern bool check_copy_page(IndexCheck *check, BlockNumber block, PageKind *kind);

/* Copies the current contents of the meta page. */
extern void check_read_meta(IndexCheck *check, MetaPage *meta);

/* Checks that the bytes [from, end) of check->page, which are not in use, are zero. */
extern void check_unused(IndexCheck *check, BlockNumber block, int from, int end);

/* Checks the header and the unused bytes of check->page, which is of a kind without flags. */
extern void check_page(IndexCheck *check, BlockNumber block, PageKind kind);

#endif /* HNSWC_CHECK_H */
