/*
 * table_reader.h: the parts of table_rows.c that only table_rerank.c and table_scan.c use.
 */
#ifndef HNSWC_TABLE_READER_H
#define HNSWC_TABLE_READER_H

#include "postgres.h"

#include "index/toast_reader.h"
#include "scan/table_rows.h"

struct TableReader
{
	TupleTableSlot *slot;      /* the present row */
	bool tests_filter;         /* the filter may be evaluated twice for a row */
	Buffer map_buffer;         /* pinned page of the visibility map */
	ExprContext *node_context; /* for conditions of the plan node; NULL until it is needed */
	TidCursor unordered;       /* position of rows_add_unordered() in the set */
	double ntests;             /* evaluations of the filter */
	double test_cost;          /* filter_cost_of_row(); 0 until it is needed */
	double buffer_cost;        /* of the buffers that all tests but the first have read */
	/* The other fields are set by prepare_expressions(), which most scans do not need. */
	EState *estate;
	/*
	 * The indexed vector. The index's other expressions are not evaluated, because the query need
	 * not contain them, and their functions could be harmful to the user.
	 */
	ExprState *element;
	bool element_has_user_code;
	bool predicate_is_prepared;
	ExprState *predicate; /* of a partial index */
	float *vector;
	bool caches_vectors;         /* the executor may compute distances, too */
	ToastValue toast_value;      /* the vector of the last row with the verdict ROW_IS_TOASTED */
	struct ToastedRows *toasted; /* of table_rerank.c; NULL unless the TOAST table is open */
};

/* How the scan got to a row, which tells what is known about it. */
typedef enum RowOrigin
{
	FROM_INDEX,   /* it passes the index's predicate and has one of the scan's keys */
	FROM_TID_SET, /* it is in results.tid_set */
	FROM_TABLE,
} RowOrigin;

typedef enum RowVerdict
{
	ROW_PASSES,
	ROW_FAILS_PREDICATE,
	ROW_FAILS_CONDITIONS, /* on key columns, or of a filtered scan's bitmap */
	ROW_FAILS_FILTER,
	ROW_IS_NULL,    /* it passes, but its vector is null */
	ROW_IS_ZERO,    /* it passes, but has no cosine distance */
	ROW_IS_TOASTED, /* it passes, and its vector is TableReader.toast_value */
} RowVerdict;

/*
 * Reads the version of a row that the snapshot sees into the slot. Returns false if there is none.
 * If the row is dead to all transactions, marks it as killed in the index.
 */
extern bool rows_fetch(VectorScan *so, RowPlace place, const ItemPointerData *tid);

/*
 * Evaluates expressions for the visible row in the reader's slot. Each step sees only rows that
 * have passed the earlier ones:
 *
 * 1. The predicate of a partial index. The planner removes conditions that it implies, even
 *    row-level security policies, so it may be the only protection left.
 * 2. The index conditions, which PostgreSQL allows before all policies. Those of a bitmap begin
 *    with the predicates of its indexes.
 * 3. The filter, which the planner has sorted by security level. The executor alone evaluates a
 *    volatile one.
 * 4. If `dist` is not NULL, the index's expression.
 *
 * A scan with a cutoff needs the distances of failing rows, too. For a row of the index, an
 * expression without user code needs no protection: it has been evaluated for this row before,
 * without an error. It then comes first, and the caller tests the row later.
 */
extern RowVerdict rows_examine(VectorScan *so, RowOrigin origin, double *dist);

#endif /* HNSWC_TABLE_READER_H */
