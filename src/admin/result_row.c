/*
 * result_row.c: a row of results, filled column by column.
 *
 * The number of columns is checked when the row is complete, because the function may have been
 * declared by the script of another release.
 */
#include "postgres.h"

#include "admin/admin.h"
#include "library.h"

/*
 * Number of columns that sql/index_functions.sql has for a beam width: one for each kind of index.
 */
#define BEAM_WIDTH_COLUMNS 2

void
row_begin(ResultRow *row, FunctionCallInfo fcinfo)
{
	if (get_call_result_type(fcinfo, NULL, &row->desc) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	row->desc = BlessTupleDesc(row->desc);
	row->n = 0;
}

void
row_add(ResultRow *row, Datum value)
{
	Assert(row->n < RESULT_MAX_COLUMNS);
	row->values[row->n] = value;
	row->isnull[row->n++] = false;
}

void
row_add_null(ResultRow *row)
{
	Assert(row->n < RESULT_MAX_COLUMNS);
	row->values[row->n] = (Datum) 0;
	row->isnull[row->n++] = true;
}

void
row_add_beam_width(ResultRow *row, const char *name, int beam_width)
{
	for (int i = 0; i < BEAM_WIDTH_COLUMNS; i++)
		if (row->n < row->desc->natts &&
			strcmp(NameStr(TupleDescAttr(row->desc, row->n)->attname), name) == 0)
			row_add(row, Int32GetDatum(beam_width));
		else
			row_add_null(row);
}

Datum
row_finish(ResultRow *row)
{
	if (row->n != row->desc->natts)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("function declaration does not match the loaded library"),
				 errhint("Run ALTER EXTENSION %s UPDATE, and connect again.", this_library->name)));
	return HeapTupleGetDatum(heap_form_tuple(row->desc, row->values, row->isnull));
}
