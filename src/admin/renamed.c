/*
 * renamed.c: the C functions that the SQL functions of release 0.4.0 name. They raise an error.
 *
 * A database has these declarations from the installation of a later release until ALTER EXTENSION
 * UPDATE. pg_upgrade creates them again in the new cluster, and fails if the symbols do not exist.
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "fmgr.h"
#include "library.h"
#include "utils/lsyscache.h"

static Datum
raise_renamed(FunctionCallInfo fcinfo, const char *new_name)
{
	Oid function = fcinfo->flinfo->fn_oid;
	/* the library "hnswc" also serves the extension "vector" */
	const char *extension = get_extension_name(getExtensionOfObject(ProcedureRelationId, function));

	ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("function %s() belongs to an earlier release than the installed library",
						   get_func_name(function)),
					errhint("Run ALTER EXTENSION %s UPDATE, and then call %s().",
							extension != NULL ? extension : this_library->name, new_name)));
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
