/*
 * index_row.c: reads the vector and the included values of a row; see index_row.h.
 */
#include "postgres.h"

#include "index/column/index_row.h"

IndexRow *
row_values_create(Relation index, const IndexParams *params)
{
	IndexRow *row = palloc0(sizeof(IndexRow));

	row->dims = params->spec.dims;
	row->type = element_type(index, row->dims);
	row->column = params->nkeys;
	row->columns = params->nincluded > 0 ? included_columns_open(index) : NULL;
	row->vector = element_buffer(row->type, row->dims);
	return row;
}

uint16
row_values_read(IndexRow *row, ItemPointer tid, Datum *values, bool *isnull)
{
	row->tid = *tid;
	row->values = values;
	row->isnull = isnull;
	row->is_null = isnull[row->column];
	row->vectors = (ElementVectors){0};
	if (!row->is_null)
		row->vectors = element_open(row->type, row->dims, values[row->column], row->vector);
	if (row->columns != NULL)
		row->included = included_columns_write(row->columns, values, isnull);
	if (row_has_vector(row))
		return 0;
	return row->is_null ? META_NO_NULL : META_NO_ZERO;
}
