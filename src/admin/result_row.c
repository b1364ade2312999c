/*
 * result_row.c: a row of results, filled column by column.
 */
#include "postgres.h"

#include <math.h>

#include "admin/admin.h"
#include "utils/tuplestore.h"

void
row_begin(ResultRow *row, FunctionCallInfo fcinfo)
{
	if (get_call_result_type(fcinfo, NULL, &row->desc) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	row->desc = BlessTupleDesc(row->desc);
	row->n = 0;
}

void
row_add_if(ResultRow *row, bool is_known, Datum value)
{
	Assert(row->n < RESULT_MAX_COLUMNS);
	row->values[row->n] = value;
	row->isnull[row->n++] = !is_known;
}

void
row_add(ResultRow *row, Datum value)
{
	row_add_if(row, true, value);
}

void
row_add_bytes(ResultRow *row, double pages)
{
	row_add(row, Int64GetDatum((int64) rint(pages) * BLCKSZ));
}

static HeapTuple
form_tuple(ResultRow *row)
{
	if (row->n != row->desc->natts)
		elog(ERROR, "function is declared with %d columns instead of %d", row->desc->natts, row->n);
	return heap_form_tuple(row->desc, row->values, row->isnull);
}

Datum
row_finish(ResultRow *row)
{
	return HeapTupleGetDatum(form_tuple(row));
}

void
row_store(ResultRow *row, ReturnSetInfo *result)
{
	tuplestore_puttuple(result->setResult, form_tuple(row));
}
