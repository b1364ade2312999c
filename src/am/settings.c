/*
 * settings.c: how an index is searched: the settings of a session, and the options ef_search and
 * recall of an index.
 *
 * A setting that is set anywhere counts: in the session or the transaction, for the role, the
 * database, a function or the server. Otherwise the index's option counts, and if there is none,
 * the setting's default.
 *
 * A recall that is asked for, by the setting hnswc.recall or the index's option, raises ef_search
 * to the value with which hnsw_calibrate() has found that recall. It never lowers it.
 *
 * PostgreSQL reloads a relation's options after ALTER INDEX, so they apply to the next scan.
 */
#include "postgres.h"

#include <limits.h>

#include "access/parallel.h"
#include "am/am.h"
#include "compat.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#define HNSWC_MAX_SCAN_MEM_MULTIPLIER 1000.0

/* The values of the settings hnsw.*. If pgvector has defined these, they keep the defaults. */
static ScanSettings session = {
	.ef_search = HNSWC_DEFAULT_EF_SEARCH,
	.adaptive_search = true,
	.iterative_scan = ITERATIVE_SCAN_STRICT,
	.max_scan_tuples = INT_MAX,
	.scan_mem_multiplier = 1.0,
};

/* The values of the settings ivfflat.*. */
static ScanSettings list_session = {
	.iterative_scan = ITERATIVE_SCAN_STRICT,
	.max_scan_tuples = INT_MAX,
	.scan_mem_multiplier = 1.0,
	.max_probes = IVFFLAT_MAX_LISTS,
};

/*
 * PostgreSQL's records of the settings that are also options of an index. They say whether a value
 * was set. NULL if pgvector has defined the setting.
 */
static const struct config_generic *ef_search_record;
static const struct config_generic *recall_record;

/* The value of hnswc.recall; 0 if no recall is asked for. */
static double session_recall;

static const struct config_enum_entry iterative_scan_options[] = {
	{"off", ITERATIVE_SCAN_OFF, false},
	{"relaxed_order", ITERATIVE_SCAN_RELAXED, false},
	{"strict_order", ITERATIVE_SCAN_STRICT, false},
	{NULL, 0, false},
};

/*
 * Returns true if pgvector's library was loaded before this one and has defined the settings:
 * defining them again is an error. A placeholder, for a value set before any library was loaded, is
 * no definition.
 */
static bool
pgvector_has_settings(void)
{
	return GetConfigOption("hnsw.ef_search", true, false) != NULL &&
		   (GetConfigOptionFlags("hnsw.ef_search", true) & GUC_CUSTOM_PLACEHOLDER) == 0;
}

static void
list_settings_init(void)
{
	DefineCustomIntVariable(
		"ivfflat.probes", "Sets the part of an index that a search reads, in lists.",
		"The whole index has as many lists as its option \"lists\" says. With 0, each search "
		"decides how much it reads.",
		&list_session.probes, 0, 0, IVFFLAT_MAX_LISTS, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"ivfflat.iterative_scan", "Sets whether a scan continues until its LIMIT is reached.",
		"With \"strict_order\", rows are sorted by distance. With \"relaxed_order\", rows of "
		"further lists may be out of order. With \"off\", a scan ends after ivfflat.probes lists.",
		&list_session.iterative_scan, ITERATIVE_SCAN_STRICT, iterative_scan_options, PGC_USERSET,
		GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"ivfflat.max_probes", "Sets the maximum number of lists that a scan reads.",
		"The first ivfflat.probes lists are always read.", &list_session.max_probes,
		IVFFLAT_MAX_LISTS, 1, IVFFLAT_MAX_LISTS, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	MarkGUCPrefixReserved("ivfflat");
}

/* Defines the settings that pgvector has, too. */
static void
pgvector_settings_init(void)
{
	DefineCustomIntVariable("hnsw.ef_search", "Sets the number of candidates a search keeps.",
							"With more candidates, a search finds more of the true nearest rows "
							"and takes longer. If a query needs more rows, the search continues.",
							&session.ef_search, HNSWC_DEFAULT_EF_SEARCH, 1, HNSWC_MAX_EF_SEARCH,
							PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"hnsw.iterative_scan",
		"Sets whether a scan continues until its LIMIT is reached, and in which order.",
		"With \"strict_order\", rows are sorted by distance. With \"relaxed_order\", a few may be "
		"out of order. With \"off\", a scan ends after hnsw.ef_search candidates.",
		&session.iterative_scan, ITERATIVE_SCAN_STRICT, iterative_scan_options, PGC_USERSET,
		GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"hnsw.max_scan_tuples",
		"Sets the number of visited nodes after which a scan does not continue.",
		"By default there is no limit: a scan continues until its LIMIT is reached or the index "
		"has no more rows. The first hnsw.ef_search candidates are always returned.",
		&session.max_scan_tuples, INT_MAX, 1, INT_MAX, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomRealVariable("hnsw.scan_mem_multiplier",
							 "Sets the memory a scan may use, as a multiple of work_mem.", NULL,
							 &session.scan_mem_multiplier, 1.0, 1.0, HNSWC_MAX_SCAN_MEM_MULTIPLIER,
							 PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	MarkGUCPrefixReserved("hnsw");
	list_settings_init();
}

void
settings_init(bool with_pgvector_names)
{
	DefineCustomBoolVariable(
		"hnswc.adaptive_search", "Sets whether each search decides how many candidates it keeps.",
		"hnsw.ef_search is then the average. A search ends early if the nearest rows are much "
		"nearer than the others; otherwise it keeps up to three times as many candidates.",
		&session.adaptive_search, true, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"hnswc.leaves", "Sets the number of leaves that a search for ten rows reads.",
		"A leaf has about 256 rows. With more leaves, a search finds more of the true nearest rows "
		"and takes longer. With 0, ivfflat.probes decides.",
		&list_session.ef_search, 0, 0, IVFFLAT_MAX_LEAVES, PGC_USERSET, GUC_EXPLAIN, NULL, NULL,
		NULL);
	DefineCustomRealVariable(
		"hnswc.recall", "Sets the fraction of the nearest rows that searches should find.",
		"It raises hnsw.ef_search or hnswc.leaves to the value that hnsw_calibrate() has "
		"measured for the index. Zero turns that off.",
		&session_recall, 0, 0, HNSWC_MAX_RECALL, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	recall_record = FIND_SETTING("hnswc.recall");
	if (!with_pgvector_names)
		return;
	if (pgvector_has_settings())
	{
		if (!IsParallelWorker())
			ereport(
				WARNING,
				(errmsg("the settings hnsw.* are pgvector's in this session, and have no effect on "
						"indexes of hnswc"),
				 errdetail("pgvector's library was loaded first. hnswc uses the defaults of its "
						   "settings."),
				 errhint(
					 "Remove pgvector's library \"vector\" from shared_preload_libraries, "
					 "session_preload_libraries and local_preload_libraries, and connect again.")));
		return;
	}
	pgvector_settings_init();
	ef_search_record = FIND_SETTING("hnsw.ef_search");
}

void
settings_check_ours(void)
{
	if (ef_search_record == NULL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("the settings hnsw.* are pgvector's in this session"),
						errdetail("pgvector's library was loaded first.")));
}

/* Returns true if an index's option is given, and the setting of the same name is not set. */
static bool
option_counts(double option, const struct config_generic *setting)
{
	return option != OPTION_NOT_GIVEN && (setting == NULL || setting->source == PGC_S_DEFAULT);
}

/* Warns that hnswc.recall has no effect on an index; once for each index and session. */
static void
warn_uncalibrated(Relation index)
{
	static List *warned = NIL;
	MemoryContext old;

	if (IsParallelWorker() || list_member_oid(warned, RelationGetRelid(index)))
		return;
	old = MemoryContextSwitchTo(TopMemoryContext);
	warned = lappend_oid(warned, RelationGetRelid(index));
	MemoryContextSwitchTo(old);
	ereport(WARNING, (errmsg("hnswc.recall has no effect on index \"%s\", which is not calibrated",
							 RelationGetRelationName(index)),
					  errhint("Call hnsw_calibrate('%s').",
							  quote_identifier(RelationGetRelationName(index)))));
}

/*
 * Returns the width that gives the recall which is asked for; 0 if there is none, or no
 * calibration.
 */
static int
calibrated_width(Relation index)
{
	const HnswOptions *options = options_of(index);
	double recall =
		option_counts(options->recall, recall_record) ? options->recall : session_recall;

	if (recall == 0)
		return 0;
	if (options->calibration != 0)
		return calibration_width((const char *) options + options->calibration, recall);
	warn_uncalibrated(index);
	return 0;
}

void
settings_of_graph(Relation index, ScanSettings *settings)
{
	const HnswOptions *options = options_of(index);
	int calibrated = calibrated_width(index);

	*settings = session;
	settings->m = options->m;
	if (option_counts(options->ef_search, ef_search_record))
		settings->ef_search = options->ef_search;
	settings->ef_search = Max(settings->ef_search, calibrated);
	Assert(settings->ef_search >= 1 && settings->ef_search <= HNSWC_MAX_EF_SEARCH);
}

void
settings_of_lists(Relation index, ScanSettings *settings)
{
	*settings = list_session;
	settings->lists = options_of(index)->lists;
	settings->min_leaves = calibrated_width(index);
}

ScanSettings
settings_of(Relation index)
{
	ScanSettings settings;

	kind_of(index)->settings(index, &settings);
	Assert(settings.iterative_scan >= ITERATIVE_SCAN_OFF &&
		   settings.iterative_scan <= ITERATIVE_SCAN_RELAXED);
	return settings;
}
