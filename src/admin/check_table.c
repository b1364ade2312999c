/*
 * check_table.c: looks for each row of the table in an index of any kind, as amcheck does.
 *
 * The index has each row of the table that the check's snapshot sees, and has not marked it as
 * killed. Rows without a vector are only in an index with IndexState.stores_vectorless, and a flag
 * on the meta page says that the table has such rows. These are nulls and, for cosine distance,
 * zero vectors.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "catalog/index.h"
#include "admin/check.h"
#include "index/column/definition.h"
#include "utils/memutils.h"

/* A scan of the table that compares its rows with the index. */
typedef struct HeapScan
{
	IndexCheck *check;
	RowVerifier verify;
	void *arg;
	IndexRow *values;
	MemoryContext row_cxt;
	uint16 left_out; /* the flags that row_values_read() has returned */
} HeapScan;

void
check_note_row(IndexCheck *check, IndexedRow row)
{
	Assert(ItemPointerIsValid(&row.tid));
	if (check->nrows == check->rows_size)
	{
		check->rows_size *= 2;
		check->rows = repalloc_huge(check->rows, check->rows_size * sizeof(IndexedRow));
	}
	check->rows[check->nrows++] = row;
}

static int
row_compare(const void *a, const void *b)
{
	const IndexedRow *x = a;
	const IndexedRow *y = b;
	int order = ItemPointerCompare((ItemPointer) &x->tid, (ItemPointer) &y->tid);

	return order != 0 ? order : x->position - y->position;
}

/* Compares rows for qsort_interruptible(): the sort may take most of a check's time. */
static int
sort_rows(const void *a, const void *b, void *unused)
{
	return row_compare(a, b);
}

void
check_sort_rows(IndexCheck *check)
{
	qsort_interruptible(check->rows, check->nrows, sizeof(IndexedRow), sort_rows, NULL);
}

/* Called by table_index_build_scan() for each row that the check's snapshot sees. */
static void
find_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	HeapScan *heap = arg;
	IndexCheck *check = heap->check;
	IndexedRow wanted = {*tid};
	IndexedRow *row = bsearch(&wanted, check->rows, check->nrows, sizeof(IndexedRow), row_compare);
	MemoryContext old = MemoryContextSwitchTo(heap->row_cxt);
	uint16 left_out = row_values_read(heap->values, tid, values, isnull);
	bool is_stored = left_out == 0 || check->state->stores_vectorless;

	CHECK_FOR_INTERRUPTS();
	heap->left_out |= left_out;
	check->heap_rows++;
	if (is_stored && row == NULL)
		ereport(ERROR, (errcode(ERRCODE_INDEX_CORRUPTED),
						errmsg("index \"%s\" does not have row (%u,%u) of table \"%s\"",
							   RelationGetRelationName(index), TID_FORMAT_ARGS(tid),
							   RelationGetRelationName(check->heap)),
						errhint("REINDEX the index.")));
	if (row != NULL && row->killed && !check->snapshot->takenDuringRecovery)
		ereport(ERROR,
				(errcode(ERRCODE_INDEX_CORRUPTED),
				 errmsg("index \"%s\" has marked the visible row (%u,%u) of table \"%s\" as dead",
						RelationGetRelationName(index), TID_FORMAT_ARGS(tid),
						RelationGetRelationName(check->heap)),
				 errhint("REINDEX the index.")));
	/* the type of an included column may have changed */
	if (heap->values->columns != NULL &&
		!included_columns_are_current(heap->values->columns, check->state))
		heap->values->included = NULL;
	if (row != NULL)
		heap->verify(check, row, is_stored ? heap->values : NULL,
					 left_out == META_NO_NULL ? "null" : "zero", heap->arg);
	MemoryContextSwitchTo(old);
	MemoryContextReset(heap->row_cxt);
}

void
check_table(IndexCheck *check, RowVerifier verify, void *arg)
{
	HeapScan heap = {check, verify, arg, row_values_create(check->index, &check->state->params)};
	IndexInfo *info = BuildIndexInfo(check->index);
	TableScanDesc scan;
	MetaPage meta;

	heap.row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw check row", ALLOCSET_DEFAULT_SIZES);
	/* the relation cache's trees may have functions from the caller's search_path */
	info->ii_Expressions = definition_expressions(RelationGetRelid(check->index));
	info->ii_Predicate = definition_predicate(RelationGetRelid(check->index));
	/* use the scan's snapshot, as the first scan of CREATE INDEX CONCURRENTLY does */
	info->ii_Concurrent = true;
	scan = table_beginscan_strat(check->heap, check->snapshot, 0, NULL, true, false);
	table_index_build_scan(check->heap, check->index, info, true, false, find_row, &heap, scan);

	/* the planner relies on the flags that say that all rows are indexed */
	check_read_meta(check, &meta);
	if ((heap.left_out & meta.flags) != 0)
		page_corrupted(check->index, HNSWC_META_BLOCK,
					   "The table has %s vectors, but the meta page says that it has none.",
					   heap.left_out & meta.flags & META_NO_NULL ? "null" : "zero");
}
