/*
 * last_scan.c: hnswc_last_scan() returns the counters of the session's last scan of an index.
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

PG_FUNCTION_INFO_V1(hnswc_last_scan);

Datum
hnswc_last_scan(PG_FUNCTION_ARGS)
{
	const ScanCounters *counters = &last_scan;
	Details details = {0};
	ResultRow row;

	row_begin(&row, fcinfo);
	if (!OidIsValid(counters->index))
		PG_RETURN_NULL();
	row_add(&row, ObjectIdGetDatum(counters->index));
	if (hidden_rows_possible(counters->index))
	{
		while (row.n < Min(row.desc->natts, RESULT_MAX_COLUMNS))
			row_add_if(&row, false, 0);
		return row_finish(&row);
	}
	row_add(&row, CStringGetTextDatum(counters_strategy(counters)));
	row_add(&row, Int32GetDatum(counters->beam_width));
	row_add(&row, Int64GetDatum(counters->reranked));
	row_add(&row, Int64GetDatum(counters->examined));
	row_add(&row, Int64GetDatum(counters->table_rows));
	row_add(&row, Int64GetDatum(counters->blocks_hit));
	row_add(&row, Int64GetDatum(counters->blocks_read));
	row_add_if(&row, counters->timed, Float8GetDatum(counters->milliseconds));
	details_add_number(&details, counters->kind->extent_name, counters->extent);
	details_add_number(&details, "rounds", counters->rounds);
	details_add_number(&details, "nodes", counters->entries);
	details_add_number(&details, "out_of_order", counters->out_of_order);
	details_add_number(&details, "full_scan_rows", counters->full_scan_rows);
	if (counters->hint != NULL)
		details_add_text(&details, "hint", counters->hint);
	row_add(&row, details_jsonb(&details));
	return row_finish(&row);
}
