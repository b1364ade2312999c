/*
 * kinds.c: the kinds of index (index/kind.h), and the handlers of their access methods.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "am/am.h"
#include "catalog/pg_index.h"
#include "commands/vacuum.h"
#include "compat.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_options.h"
#include "inverted/inverted.h"
#include "ivf/ivf.h"
#include "ivf/ivf_options.h"
#include "kinds.h"
#include "library.h"
#include "utils/syscache.h"

static const IndexKind hnsw_kind = {
	.id = KIND_GRAPH,
	.latest_version = VERSION_SECOND_ROW,
	.copies_near_duplicates = true,
	.define_options = graph_define_options,
	.define_settings = graph_define_settings,
	.options = hnswoptions,
	.choose_params = graph_choose_params,
	.settings = graph_settings,
	.beam_width_in_use = graph_ef_search_in_use,
	.min_beam_width = 1,
	.max_beam_width = HNSWC_MAX_EF_SEARCH,
	.beam_width_name = "ef_search",
	.extent_name = "ef",
	.extent_label = "Ef Search",
	.state_size = sizeof(GraphState),
	.open = graph_index_open,
	.build = &graph_build_methods,
	.insert = graph_insert_row,
	.bulk_delete = graph_vacuum,
	.cleanup = graph_vacuum_cleanup,
	.scan = &graph_scan_methods,
	.has_high_recall = true,
	.count = graph_count,
	.estimate = graph_estimate,
	.prewarm = graph_prewarm,
	.check = graph_check,
};

static const IndexKind ivfflat_kind = {
	.id = KIND_LISTS,
	.has_key_ranges = true,
	.latest_version = HNSWC_VERSION,
	.define_options = ivf_define_options,
	.define_settings = ivf_define_settings,
	.options = ivfflatoptions,
	.choose_params = ivf_choose_params,
	.settings = ivf_settings,
	.beam_width_in_use = ivf_leaves_in_use,
	.min_beam_width = 0,
	.max_beam_width = IVFFLAT_MAX_LEAVES,
	.beam_width_name = "leaves",
	.extent_name = "leaves_read",
	.extent_label = "Leaves Read",
	.state_size = sizeof(IvfState),
	.open = ivf_open,
	.build = &ivf_build_methods,
	.build_with_keys = &ivf_ordered_build_methods,
	.insert = ivf_insert,
	.bulk_delete = ivf_delete_rows,
	.cleanup = ivf_cleanup,
	.scan = &ivf_scan_methods,
	.count = ivf_count,
	.estimate = ivf_estimate,
	.prewarm = ivf_prewarm,
	.check = ivf_check,
};

static const IndexKind inverted_kind = {
	.id = KIND_INVERTED,
	.latest_version = HNSWC_VERSION,
	.stores_terms = true,
	.is_exact = true,
	.define_options = inverted_define_options,
	.options = inverted_options,
	.choose_params = inverted_choose_params,
	.settings = inverted_settings,
	.beam_width_name = "beam width",
	.extent_name = "segments",
	.extent_label = "Segments Read",
	.state_size = sizeof(InvertedState),
	.open = inverted_open,
	.build = &inverted_build_methods,
	.insert = inverted_insert,
	.bulk_delete = inverted_delete_rows,
	.cleanup = inverted_cleanup,
	.scan = &inverted_scan_methods,
	.has_high_recall = true,
	.count = inverted_count,
	.estimate = inverted_estimate,
	.prewarm = inverted_prewarm,
	.check = inverted_check,
};

const IndexKind *const kinds_all[] = {&hnsw_kind, &ivfflat_kind, &inverted_kind, NULL};

bool
kinds_allow_parallel(Query *query, List **tables)
{
	return inverted_bm25_allows_parallel(query, tables);
}

/*
 * amproperty: reports that an index can order by the distance of its vector column, but not of key
 * columns or INCLUDE columns. Returns false for all other properties, which PostgreSQL determines.
 */
static bool
report_property(Oid index, int attno, IndexAMProperty property, const char *name, bool *result,
				bool *is_null)
{
	HeapTuple tuple;

	if (property != AMPROP_DISTANCE_ORDERABLE || attno == 0)
		return false;
	tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	*is_null = !HeapTupleIsValid(tuple); /* the index is not locked, and may have been dropped */
	if (*is_null)
		return true;
	*result = attno == ((Form_pg_index) GETSTRUCT(tuple))->indnkeyatts;
	ReleaseSysCache(tuple);
	return true;
}

/*
 * The properties and callbacks that all access methods share. All other members are false or NULL.
 *
 * Strategies are those of the operator class. A scan has an ORDER BY, and conditions on key columns
 * only. For an index with key columns, key_index_describe() changes amoptionalkey and
 * amsearchnulls.
 */
#define COMMON_MEMBERS                                                                            \
	.type = T_IndexAmRoutine, .amsupport = HNSWC_NPROCS, .amcanorderbyop = true,                  \
	.amcanmulticol = true, .amoptionalkey = true, .amsearcharray = true, AM_BUILDS_IN_PARALLEL,   \
	.ambuild = hnswbuild, .ambuildempty = hnswbuildempty, .aminsert = hnswinsert,                 \
	.ambulkdelete = hnswbulkdelete, .amvacuumcleanup = hnswvacuumcleanup,                         \
	.amcostestimate = hnswcostestimate, .amvalidate = hnswvalidate, .ambeginscan = hnswbeginscan, \
	.amrescan = hnswrescan, .amgettuple = hnswgettuple, .amendscan = hnswendscan,                 \
	.amproperty = report_property

/*
 * VACUUM keeps links in maintenance_work_mem, which its
 * workers have to share.
 */
static const IndexAmRoutine hnsw_routine = {
	COMMON_MEMBERS,
	.amoptions = hnswoptions,
	.ambuildphasename = hnswbuildphasename,
	.amusemaintenanceworkmem = true,
	.amparallelvacuumoptions = VACUUM_OPTION_PARALLEL_BULKDEL | VACUUM_OPTION_PARALLEL_COND_CLEANUP,
};

/*
 * The cleanup evaluates the index's expression, which may not be safe in a parallel worker. Only
 * the cleanup uses maintenance_work_mem, so workers need no share of it.
 */
static const IndexAmRoutine ivfflat_routine = {
	COMMON_MEMBERS,
	.amoptions = ivfflatoptions,
	.ambuildphasename = hnswbuildphasename,
	.amcaninclude = true,
	.amparallelvacuumoptions = VACUUM_OPTION_PARALLEL_BULKDEL,
};

/* As in ivfflat, only the cleanup uses maintenance_work_mem, and workers do not run it. */
static const IndexAmRoutine inverted_routine = {
	COMMON_MEMBERS,
	.amoptions = inverted_options,
	.ambuildphasename = inverted_phase_name,
	.amgetbitmap = inverted_get_bitmap,
	.amparallelvacuumoptions = VACUUM_OPTION_PARALLEL_BULKDEL,
};

PG_FUNCTION_INFO_V1(hnswhandler);
Datum
hnswhandler(PG_FUNCTION_ARGS)
{
	RETURN_AM_ROUTINE(&hnsw_routine);
}

PG_FUNCTION_INFO_V1(ivfflathandler);
Datum
ivfflathandler(PG_FUNCTION_ARGS)
{
	RETURN_AM_ROUTINE(&ivfflat_routine);
}

PG_FUNCTION_INFO_V1(hnsw_inverted_handler);
Datum
hnsw_inverted_handler(PG_FUNCTION_ARGS)
{
	RETURN_AM_ROUTINE(&inverted_routine);
}
