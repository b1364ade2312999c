/*
 * last_scan.c: hnsw_last_scan() returns the counters of the session's last scan of an index.
 *
 * The counters include rows that row-level security, a view or a SECURITY DEFINER function has
 * hidden. So they are null unless the user may read all rows of the table. The function does not
 * open the index, which may have been dropped in the meantime.
 */
#include "postgres.h"

#include "am/am.h"
#include "fmgr.h"
#include "admin/admin.h"
#include "query/hidden_rows.h"
#include "utils/builtins.h"

PG_FUNCTION_INFO_V1(hnsw_last_scan);

Datum
hnsw_last_scan(PG_FUNCTION_ARGS)
{
	const ScanCounters *counters = &last_scan;
	ResultRow row;

	row_begin(&row, fcinfo);
	if (!OidIsValid(counters->index))
		PG_RETURN_NULL();
	row_add(&row, ObjectIdGetDatum(counters->index));
	if (hidden_rows_possible(counters->index))
	{
		while (row.n < row.desc->natts)
			row_add_null(&row);
		return row_finish(&row);
	}
	row_add(&row, CStringGetTextDatum(counters_strategy(counters)));
	row_add_beam_width(&row, last_scan_kind->beam_width_column, counters->beam_width);
	row_add_beam_width(&row, last_scan_kind->used_beam_width_column, counters->used_beam_width);
	row_add(&row, Int32GetDatum(counters->rounds));
	row_add(&row, Int64GetDatum(counters->nodes));
	row_add(&row, Int64GetDatum(counters->reranked));
	row_add(&row, Int64GetDatum(counters->examined));
	row_add(&row, Int64GetDatum(counters->out_of_order));
	row_add(&row, Int64GetDatum(counters->full_scan_rows));
	row_add(&row, Int64GetDatum(counters->table_rows));
	row_add(&row, Int64GetDatum(counters->blocks_hit));
	row_add(&row, Int64GetDatum(counters->blocks_read));
	if (counters->timed)
		row_add(&row, Float8GetDatum(counters->milliseconds));
	else
		row_add_null(&row);
	return row_finish(&row);
}
