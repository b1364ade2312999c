/*
 * settings.c: how an index is searched: the settings of a session, and the options ef_search,
 * leaves and recall of an index.
 *
 * A setting that is set anywhere counts: in the session or the transaction, for the role, the
 * database, a function or the server. Otherwise the index's option counts, and if there is none,
 * the setting's default.
 *
 * A recall that is asked for, by the setting hnswc.recall or the index's option, raises the beam
 * width to the value with which hnswc_calibrate() has found that recall. It never lowers a beam
 * width that is set. If the index has grown since, that value grows by the same factor as the
 * kind's default.
 *
 * PostgreSQL reloads a relation's options after ALTER INDEX, so they apply to the next scan.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "am/am.h"
#include "compat.h"
#include "library.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"

/* PostgreSQL's record of hnswc.recall, which says whether a value was set. */
static const struct config_generic *recall_record;

/* The value of hnswc.recall; 0 if no recall is asked for. */
static double session_recall;

/* See settings_measure(). */
static Oid measured_index = InvalidOid;
static int measured_beam_width;
static bool measures_calibration;

const struct config_enum_entry settings_iterative_scans[] = {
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

void
settings_init(const IndexKind *const *kinds, bool with_pgvector_names)
{
	bool has_pgvector_names = with_pgvector_names && !pgvector_has_settings();

	DefineCustomRealVariable(
		"hnswc.recall", "Sets the fraction of the nearest rows that searches should find.",
		"Searches raise hnsw.ef_search or hnswc.leaves to the value that hnswc_calibrate() "
		"measured for this recall. 0 disables the target recall.",
		&session_recall, 0, 0, HNSWC_MAX_RECALL, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	recall_record = FIND_SETTING("hnswc.recall");
	for (int i = 0; kinds[i] != NULL; i++)
		if (kinds[i]->define_settings != NULL)
			kinds[i]->define_settings(has_pgvector_names);
	if (with_pgvector_names && !has_pgvector_names && !IsParallelWorker())
		ereport(
			WARNING,
			(errmsg("hnsw.* settings have no effect on hnswc indexes in this session"),
			 errdetail("These settings belong to pgvector because its library was loaded first.  "
					   "hnswc indexes use the default values."),
			 errhint(
				 "Remove pgvector's library \"vector\" from shared_preload_libraries, "
				 "session_preload_libraries and local_preload_libraries, and then reconnect.")));
}

double
settings_pgvector(const char *name, const struct config_generic **record, double own)
{
	const char *value;

	if (!this_library->follows_pgvector)
		return own;
	if (*record == NULL)
		*record = FIND_SETTING(name);
	if (*record == NULL || (*record)->source == PGC_S_DEFAULT)
		return own;
	value = GetConfigOption(name, false, false);
	if ((*record)->vartype != PGC_ENUM)
		return strtod(value, NULL);
	for (const struct config_enum_entry *entry = settings_iterative_scans; entry->name; entry++)
		if (strcmp(entry->name, value) == 0)
			return entry->val;
	return own;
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
	ereport(WARNING,
			(errmsg("hnswc.recall has no effect on index \"%s\", which is not calibrated",
					RelationGetRelationName(index)),
			 errhint("Call hnswc_calibrate('%s', ARRAY(SELECT ...)) with query vectors from your "
					 "application.  Using rows of the table as queries overestimates recall.",
					 quote_identifier(RelationGetRelationName(index)))));
}

void
settings_measure(Oid index, int beam_width, bool is_calibration)
{
	measured_index = index;
	measured_beam_width = beam_width;
	measures_calibration = is_calibration;
}

int
settings_measured_or(Relation index, int setting)
{
	return RelationGetRelid(index) == measured_index ? measured_beam_width : setting;
}

bool
settings_is_calibrating(Relation index)
{
	return RelationGetRelid(index) == measured_index && measures_calibration;
}

CalibratedWidth
settings_calibrated(Relation index, double rows)
{
	const IndexOptions *options = options_of(index);
	double recall = options->recall != OPTION_NOT_GIVEN && recall_record->source == PGC_S_DEFAULT
						? options->recall
						: session_recall;

	if (RelationGetRelid(index) == measured_index)
		recall = 0;
	if (recall > 0 && options->calibration != 0)
		return calibration_lookup((const char *) options + options->calibration, recall, rows);
	if (recall > 0)
		warn_uncalibrated(index);
	return (CalibratedWidth){.growth = 1};
}

ScanSettings
settings_of(Relation index)
{
	ScanSettings settings;

	kind_of(index)->settings(index, Max(index->rd_rel->reltuples, 0), &settings);
	Assert(settings.iterative_scan >= ITERATIVE_SCAN_OFF &&
		   settings.iterative_scan <= ITERATIVE_SCAN_RELAXED);
	return settings;
}
