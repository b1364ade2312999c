/*
 * renamed.c: the C functions that the SQL functions of release 0.4.0 name. They raise an error.
 *
 * A database has these declarations from the installation of a later release until ALTER EXTENSION
 * UPDATE. pg_upgrade creates them again in the new cluster, and fails if the symbols do not exist.
 */
#include "postgres.h"

#include "admin/admin.h"
#include "catalog/dependency.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "fmgr.h"
#include "library.h"
#include "utils/lsyscache.h"

const char *
called_extension(FunctionCallInfo fcinfo)
{
	/* the library "hnswc" also serves the extension "vector" */
	const char *name =
		get_extension_name(getExtensionOfObject(ProcedureRelationId, fcinfo->flinfo->fn_oid));

	return name != NULL ? name : this_library->name;
}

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
