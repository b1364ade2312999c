/*
 * renamed.c: the C functions that only the SQL functions of releases 0.4.0 and 0.5.0 name.
 *
 * A database has these declarations from the installation of a later release until ALTER EXTENSION
 * UPDATE. pg_upgrade creates them again in the new cluster, and fails if the symbols do not exist.
 */
#include "postgres.h"

#include "admin/admin.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "fmgr.h"
#include "library.h"
#include "utils/lsyscache.h"

/* Returns the name of the extension that has the called function, for ALTER EXTENSION. */
static const char *
called_extension(FunctionCallInfo fcinfo)
{
	/* the library "hnswc" also serves the extension "vector" */
	const char *name =
		get_extension_name(getExtensionOfObject(ProcedureRelationId, fcinfo->flinfo->fn_oid));

	return name != NULL ? name : this_library->name;
}

/* Raises the error of the functions of 0.4.0, whose successors have other columns. */
static Datum
raise_renamed(FunctionCallInfo fcinfo, const char *new_name)
{
	ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("function %s() belongs to an earlier release than the installed library",
						   get_func_name(fcinfo->flinfo->fn_oid)),
					errhint("Run ALTER EXTENSION %s UPDATE, and then call %s().",
							called_extension(fcinfo), new_name)));
}

#define RENAMED(symbol, new_name)               \
	PG_FUNCTION_INFO_V1(symbol);                \
	Datum symbol(PG_FUNCTION_ARGS)              \
	{                                           \
		return raise_renamed(fcinfo, new_name); \
	}

RENAMED(hnsw_calibrate, "hnswc_calibrate")
RENAMED(hnsw_check, "hnswc_check")
RENAMED(hnsw_estimate, "hnswc_estimate")
RENAMED(hnsw_last_scan, "hnswc_last_scan")
RENAMED(hnsw_prewarm, "hnswc_prewarm")
RENAMED(hnsw_recall, "hnswc_recall")
RENAMED(hnsw_recall_array, "hnswc_recall")
RENAMED(hnsw_stats, "hnswc_stats")

/*
 * Calls the successor of a function of 0.5.0, without the argument at position `queries`. That was
 * SQL text, so this raises an error unless it is null.
 */
static Datum
call_without_text(PGFunction successor, FunctionCallInfo fcinfo, int queries)
{
	LOCAL_FCINFO(call, FUNC_MAX_ARGS);

	if (!PG_ARGISNULL(queries))
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("argument \"queries\" no longer accepts SQL text"),
			 errhint("Run ALTER EXTENSION %s UPDATE, and then pass an array: ARRAY(SELECT ...).",
					 called_extension(fcinfo))));
	InitFunctionCallInfoData(*call, fcinfo->flinfo, 0, InvalidOid, NULL, fcinfo->resultinfo);
	for (int i = 0; i < PG_NARGS(); i++)
		if (i != queries)
			call->args[call->nargs++] = fcinfo->args[i];
	(void) successor(call);
	PG_RETURN_NULL(); /* the rows are in resultinfo */
}

PG_FUNCTION_INFO_V1(hnswc_recall);
Datum
hnswc_recall(PG_FUNCTION_ARGS)
{
	return call_without_text(hnswc_recall_sample, fcinfo, 3);
}

PG_FUNCTION_INFO_V1(hnswc_calibrate);
Datum
hnswc_calibrate(PG_FUNCTION_ARGS)
{
	return call_without_text(hnswc_calibrate_sample, fcinfo, 1);
}

/* Returns a row of the view hnswc_indexes of 0.5.0. */
PG_FUNCTION_INFO_V1(hnswc_summary);
Datum
hnswc_summary(PG_FUNCTION_ARGS)
{
	Oid index = PG_GETARG_OID(0);
	ResultRow row;

	row_begin(&row, fcinfo);
	if (!stats_add_without_waiting(&row, index, IndexGetRelation(index, true)))
		PG_RETURN_NULL();
	return row_finish(&row);
}
