/*
 * recall.c: hnswc_recall() measures the recall and the time of searches with several beam widths.
 * hnswc_calibrate() does the same for a fixed range of values, and stores the result in the index's
 * option "calibration", by which hnswc.recall chooses a beam width (am/settings.c).
 *
 * The beam width is ef_search for hnsw, and the number of leaves (hnswc.leaves) for ivfflat.
 */
#include "postgres.h"

#include <math.h>

#include "catalog/pg_type.h"
#include "index/column/catalog.h"
#include "miscadmin.h"
#include "admin/admin.h"
#include "query/hidden_rows.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#define MAX_K 1000
#define MAX_SAMPLE 100000
/* Minimum number of queries to calibrate an index with: fewer give too uncertain a recall. */
#define MIN_CALIBRATION_QUERIES 20

#define READS_RANGE "Its searches read all leaves that have their keys."

/* Beam widths that hnswc_recall() measures by default, in addition to the one in use. */
static const int default_beam_widths[] = {20, 40, 80, 160, 320};

/* Beam widths that hnswc_calibrate() measures, and those that it adds for a very large index. */
static const int calibration_beam_widths[] = {10,  20,  30,  40,  60,  80,  120,
											  160, 240, 320, 480, 640, 1000};
static const int large_beam_widths[] = {1500, 2500, 4000, 6000, CALIBRATION_MAX_BEAM_WIDTH};

/* The positions of a function's arguments; 0 if it lacks one. The index is always first. */
typedef struct Arguments
{
	int k;
	int sample;
	int queries;
	int beam_widths;
} Arguments;

/* Returns an integer argument, which must be from 1 to `most`. */
static int
read_argument(FunctionCallInfo fcinfo, int argument, const char *name, int most)
{
	if (PG_ARGISNULL(argument))
		ereport(ERROR,
				(errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED), errmsg("%s must not be null", name)));
	if (PG_GETARG_INT32(argument) < 1 || PG_GETARG_INT32(argument) > most)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must be from 1 to %d, not %d", name, most, PG_GETARG_INT32(argument))));
	return PG_GETARG_INT32(argument);
}

/* Adds a beam width, keeping the list sorted and without duplicates. */
static void
add_beam_width(RecallSample *sample, int beam_width)
{
	int place = sample->nrows;

	while (place > 0 && sample->rows[place - 1].beam_width > beam_width)
		place--;
	if (place > 0 && sample->rows[place - 1].beam_width == beam_width)
		return;
	memmove(&sample->rows[place + 1], &sample->rows[place],
			(sample->nrows++ - place) * sizeof(RecallRow));
	sample->rows[place].beam_width = beam_width;
}

/* Sets the beam widths to those of an array, or to the default ones if it is NULL. */
static void
set_beam_widths(RecallSample *sample, ArrayType *array)
{
	Relation index = sample->target.index;
	const IndexKind *kind = kind_of(index);
	const int *beam_widths = default_beam_widths;
	bool has_beam_width = target_has_beam_width(index);
	int n = has_beam_width ? lengthof(default_beam_widths) : 0;

	if (array != NULL)
	{
		if (ARR_NDIM(array) > 1 || array_contains_nulls(array))
			ereport(ERROR, (errcode(ERRCODE_ARRAY_SUBSCRIPT_ERROR),
							errmsg("beam_widths must be a one-dimensional array without nulls")));
		beam_widths = (const int *) ARR_DATA_PTR(array);
		n = ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array));
	}
	sample->rows = palloc((n + 1) * sizeof(RecallRow));
	for (int i = 0; i < n; i++)
	{
		CHECK_FOR_INTERRUPTS();
		if (!has_beam_width && beam_widths[i] != 0)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("index \"%s\" has no beam width", RelationGetRelationName(index)),
					 errdetail("%s", kind->is_exact ? "Its searches are exact." : READS_RANGE),
					 errhint("Leave out the argument beam_widths.")));
		if (beam_widths[i] < kind->min_beam_width || beam_widths[i] > kind->max_beam_width)
			ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
							errmsg("beam_widths must be from %d to %d, not %d",
								   kind->min_beam_width, kind->max_beam_width, beam_widths[i])));
		add_beam_width(sample, beam_widths[i]);
	}
	if (array == NULL)
		add_beam_width(sample, target_beam_width(index));
}

/* Sets the beam widths of a calibration. The last one is at least the one that is in use. */
static void
set_calibration_beam_widths(RecallSample *sample)
{
	int in_use = kind_of(sample->target.index)->beam_width_in_use(sample->target.index);

	sample->rows = palloc((lengthof(calibration_beam_widths) + lengthof(large_beam_widths)) *
						  sizeof(RecallRow));
	for (int i = 0; i < lengthof(calibration_beam_widths); i++)
		add_beam_width(sample, calibration_beam_widths[i]);
	for (int i = 0; i < lengthof(large_beam_widths); i++)
		if (sample->rows[sample->nrows - 1].beam_width < in_use)
			add_beam_width(sample, large_beam_widths[i]);
}

/* Reads the arguments except for the beam widths, and opens the index. */
static void
begin(RecallSample *sample, FunctionCallInfo fcinfo, Arguments at)
{
	sample->k = read_argument(fcinfo, at.k, "k", MAX_K);
	if (at.sample != 0)
		sample->max_queries = read_argument(fcinfo, at.sample, "sample", MAX_SAMPLE);
	else
	{
		sample->queries = PG_GETARG_ARRAYTYPE_P(at.queries);
		sample->max_queries = ArrayGetNItems(ARR_NDIM(sample->queries), ARR_DIMS(sample->queries));
		if (sample->max_queries > MAX_SAMPLE)
			ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
							errmsg("argument \"queries\" must have at most %d elements, not %d",
								   MAX_SAMPLE, sample->max_queries)));
	}
	target_open(&sample->target, PG_GETARG_OID(0), false);
	/* raises an error if the index cannot be read */
	(void) state_get(sample->target.index);
}

/* Measures all beam widths, and adds a row for each to the function's result. */
static void
run(RecallSample *sample, FunctionCallInfo fcinfo)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	/* as in hnswc_last_scan() */
	bool hides_nodes = hidden_rows_possible(RelationGetRelid(sample->target.index));

	recall_measure(sample);
	for (int i = 0; sample->n > 0 && i < sample->nrows; i++)
	{
		const RecallRow *row = &sample->rows[i];
		ResultRow out = {result->setDesc};
		Details details = {0};

		row_add(&out, Int32GetDatum(row->beam_width));
		row_add_if(&out, !isnan(row->recall), Float8GetDatum(row->recall));
		row_add(&out, Float8GetDatum(row->mean_us));
		row_add(&out, Float8GetDatum(row->p99_us));
		if (!hides_nodes)
			details_add_number(&details, "nodes", row->nodes);
		row_add(&out, details_jsonb(&details));
		row_store(&out, result);
	}
	target_close(&sample->target);
}

/* Sets the index's option "calibration" to what was measured with this number of rows. */
static void
store_calibration(const RecallSample *sample, Oid index, double rows)
{
	StringInfoData command;

	initStringInfo(&command);
	appendStringInfo(&command, "ALTER INDEX %s SET (calibration = '",
					 quote_qualified_identifier(get_namespace_name(get_rel_namespace(index)),
												get_rel_name(index)));
	for (int i = 0; i < sample->nrows; i++)
		appendStringInfo(&command, "%d:%.4g,", sample->rows[i].beam_width, sample->rows[i].recall);
	appendStringInfo(&command, "rows:%.0f')", Max(rows, 1));
	SPI_connect();
	if (SPI_execute(command.data, false, 0) != SPI_OK_UTILITY)
		elog(ERROR, "could not execute \"%s\"", command.data);
	SPI_finish();
}

/*
 * All forms of hnswc_recall(). Returns no rows if the index or the queries are null, so that a
 * query over all indexes can leave some out.
 */
static Datum
recall(FunctionCallInfo fcinfo, Arguments at)
{
	RecallSample sample = {0};

	InitMaterializedSRF(fcinfo, 0);

	if (PG_ARGISNULL(0) || PG_ARGISNULL(at.queries))
		PG_RETURN_NULL();
	begin(&sample, fcinfo, at);
	if (sample.queries == NULL && sample.target.type->has_query_type)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("rows of index \"%s\" cannot be used as queries",
							   RelationGetRelationName(sample.target.index)),
						errhint("Pass an array of %s values as the argument \"queries\".",
								format_type_be(catalog_query_type(sample.target.index)))));
	set_beam_widths(&sample,
					PG_ARGISNULL(at.beam_widths) ? NULL : PG_GETARG_ARRAYTYPE_P(at.beam_widths));
	run(&sample, fcinfo);
	PG_RETURN_NULL();
}

/*
 * All forms of hnswc_calibrate(). Only for the owner, since it changes what others' searches find.
 */
static Datum
calibrate(FunctionCallInfo fcinfo, Arguments at)
{
	RecallSample sample = {.is_calibration = true};
	const char *name;
	double rows;

	PreventCommandIfReadOnly("hnswc_calibrate()");
	PreventCommandDuringRecovery("hnswc_calibrate()");
	InitMaterializedSRF(fcinfo, 0);
	if (PG_ARGISNULL(0) || PG_ARGISNULL(at.queries))
		ereport(ERROR, (errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
						errmsg("%s must not be null", PG_ARGISNULL(0) ? "index" : "queries")));
	begin(&sample, fcinfo, at);
	name = pstrdup(RelationGetRelationName(sample.target.index));
	if (!sample.target.is_owner)
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_INDEX, name);
	if (!target_has_beam_width(sample.target.index))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("index \"%s\" cannot be calibrated", name),
						errdetail("%s", kind_of(sample.target.index)->is_exact
											? "Its searches are exact, and have no beam width."
											: READS_RANGE),
						errhint("Use hnswc_recall() to measure search latency.")));
	set_calibration_beam_widths(&sample);
	rows = state_estimate_rows(state_get(sample.target.index));
	/* closes the index, because ALTER INDEX refuses one that the session has open */
	run(&sample, fcinfo);
	if (sample.n < MIN_CALIBRATION_QUERIES)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("calibration needs at least %d queries, but got %d",
							   MIN_CALIBRATION_QUERIES, sample.n)));
	if (isnan(sample.rows[0].recall))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("calibration queries found no rows in index \"%s\"", name)));
	store_calibration(&sample, PG_GETARG_OID(0), rows);
	PG_RETURN_NULL();
}

PG_FUNCTION_INFO_V1(hnswc_recall_sample);
Datum
hnswc_recall_sample(PG_FUNCTION_ARGS)
{
	return recall(fcinfo, (Arguments){.k = 1, .sample = 2, .beam_widths = 3});
}

PG_FUNCTION_INFO_V1(hnswc_recall_array);
Datum
hnswc_recall_array(PG_FUNCTION_ARGS)
{
	return recall(fcinfo, (Arguments){.queries = 1, .k = 2, .beam_widths = 3});
}

PG_FUNCTION_INFO_V1(hnswc_calibrate_sample);
Datum
hnswc_calibrate_sample(PG_FUNCTION_ARGS)
{
	return calibrate(fcinfo, (Arguments){.sample = 1, .k = 2});
}

PG_FUNCTION_INFO_V1(hnswc_calibrate_array);
Datum
hnswc_calibrate_array(PG_FUNCTION_ARGS)
{
	return calibrate(fcinfo, (Arguments){.queries = 1, .k = 2});
}
