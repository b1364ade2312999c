/*
 * table_reader.h: the parts of table_rows.c that only table_rerank.c and table_scan.c use.
 */
#ifndef HNSWC_TABLE_READER_H
#define HNSWC_TABLE_READER_H

#include "postgres.h"

#include "index/toast_reader.h"
#include "query/missing_indexes.h"
#include "scan/table_rows.h"

/* A scan's state for fetching table rows, testing them, and computing their exact distances. */
struct TableReader
{
	TupleTableSlot *slot; /* the row of the table that is being examined */
	/* the filter is not volatile, so the scan may evaluate it before the executor does */
	bool tests_filter;
	/* the plan node's filter; while a TID set is collected, it may lack the cutoff */
	ExprState *filter;
	int64 nreranked;   /* rows from the index that a scan with a cutoff has read to re-rank them */
	Buffer map_buffer; /* pinned page of the visibility map */
	ExprContext *node_context; /* for conditions of the plan node; NULL until it is needed */
	/* next TID of so->results.tid_set to return, if a NULL or zero query vector allows any order */
	TidCursor unordered;
	MissingIndexes *missing; /* NULL until the filter has rejected many rows */
	double ntests;           /* evaluations of the filter */
	List *index_conditions;  /* the ExprState of an Index Cond, if there is one */
	/* cached result of filter_cost_of_row(), or 0, and the number of open conditions in it */
	double test_cost;
	int ncosted;
	/* cost of the filter's buffer reads, except in its first evaluation, which may fill caches */
	double buffer_cost;
	/*
	 * The fields below are set up on demand, starting with prepare_expressions(). Most scans do not
	 * need them.
	 */
	EState *estate;
	/*
	 * The column or expression that yields the indexed vector. The index's other expressions are
	 * never evaluated: the query need not contain them, so the user has not chosen to run their
	 * functions.
	 */
	ExprState *element;
	bool element_has_user_code;
	bool predicate_is_prepared;
	ExprState *predicate; /* the WHERE clause of a partial index, or NULL */
	float *vector;
	/* keep detoasted vectors in type/toast_cache.h, because the plan node uses the column, too */
	bool caches_vectors;
	/* TOAST pointer of the last row for which rows_examine() returned ROW_IS_TOASTED */
	ToastValue toast_value;
	/* rows whose toasted vectors are yet to be read; NULL unless the TOAST table is open */
	struct ToastedRows *toasted;
};

/* The way in which the scan found a row. It tells which conditions the row is known to pass. */
typedef enum RowOrigin
{
	/* from the vector index: passes its WHERE clause, if it is partial, and its Index Cond */
	FROM_INDEX,
	/* from so->results.tid_set: passes the Recheck Cond unless TidSet.recheck is set */
	FROM_TID_SET,
	FROM_TABLE, /* from a sequential scan: all conditions have to be tested */
} RowOrigin;

/* The result of testing a table row against the query's conditions with rows_examine(). */
typedef enum RowVerdict
{
	ROW_PASSES,
	ROW_FAILS_PREDICATE,
	ROW_FAILS_CONDITIONS, /* fails the plan node's Index Cond or Recheck Cond */
	ROW_FAILS_FILTER,
	ROW_IS_NULL,    /* the row passes, but its vector is null */
	ROW_IS_ZERO,    /* the row passes, but has a zero vector and so no cosine distance */
	ROW_IS_TOASTED, /* the row passes; its vector has yet to be read from TableReader.toast_value */
} RowVerdict;

/*
 * Reads the version of a row that the snapshot sees into so->table->slot. Returns false if there is
 * none. If the row is dead to all transactions, marks its index entry at `place` as killed, so that
 * later scans skip it.
 */
extern bool rows_fetch(VectorScan *so, RowPlace place, const ItemPointerData *tid);

/*
 * Tests the visible row in so->table->slot, and computes its distance if `dist` is not NULL. The
 * order keeps rows that row-level security hides away from user-defined functions. Each step sees
 * only rows that have passed the earlier ones:
 *
 * 1. The predicate of a partial index. The planner removes conditions that the predicate implies,
 *    even security policies, so it may be the only protection left.
 * 2. The index conditions, which PostgreSQL allows before all policies. The conditions of a bitmap
 *    begin with the predicates of its indexes.
 * 3. The filter, which the planner has sorted by security level. A volatile filter is left to the
 *    executor. The planner makes sure that step 4 then runs no user code.
 * 4. If `dist` is not NULL, the index's expression for the vector.
 */
extern RowVerdict rows_examine(VectorScan *so, RowOrigin origin, double *dist);

/*
 * Runs only step 4 of rows_examine(), for a row from the index, and sets *verdict. The caller has
 * to test the row later. This is safe because the expression raised no error when the row was
 * indexed. Returns false instead if the expression has user code.
 */
extern bool rows_measure_untested(VectorScan *so, RowVerdict *verdict, double *dist);

#endif /* HNSWC_TABLE_READER_H */
