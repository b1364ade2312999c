/*
 * ivf_settings.c: the settings for searches of ivfflat indexes.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "ivf/ivf_format.h"
#include "ivf/ivf_scan.h"

/* The values of the settings ivfflat.*. */
static ScanSettings session = {
	.iterative_scan = ITERATIVE_SCAN_STRICT,
	.max_scan_tuples = INT_MAX,
	.scan_mem_multiplier = 1.0,
};
static IvfSettings own_session = {.max_probes = IVFFLAT_MAX_LISTS};

void
ivf_define_settings(bool with_pgvector_names)
{
	DefineCustomIntVariable(
		"hnswc.leaves", "Sets the number of leaves that a top-10 search reads.",
		"A leaf holds about 256 rows. Higher values improve recall but make searches slower. 0 "
		"means use ivfflat.probes or the index option \"leaves\".",
		&session.beam_width, 0, 0, IVFFLAT_MAX_LEAVES, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	if (!with_pgvector_names)
		return;
	DefineCustomIntVariable(
		"ivfflat.probes", "Sets the number of lists that a search reads.",
		"A search reads the fraction of the index given by this value divided by the index option "
		"\"lists\". 0 or -1 lets each search choose how much to read.",
		&own_session.probes, 0, -1, IVFFLAT_MAX_LISTS, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomEnumVariable("ivfflat.iterative_scan",
							 "Sets whether a scan continues until its LIMIT is reached.",
							 "With \"strict_order\", rows are sorted by distance. With "
							 "\"relaxed_order\", rows from additional lists might be out of order. "
							 "With \"off\", a scan ends after ivfflat.probes lists.",
							 &session.iterative_scan, ITERATIVE_SCAN_STRICT,
							 settings_iterative_scans, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"ivfflat.max_probes", "Sets the maximum number of lists that a scan reads.",
		"The first ivfflat.probes lists are always read.", &own_session.max_probes,
		IVFFLAT_MAX_LISTS, 1, IVFFLAT_MAX_LISTS, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	MarkGUCPrefixReserved("ivfflat");
}

/* Replaces the values that are set in pgvector's settings. */
static void
follow_pgvector(ScanSettings *s, IvfSettings *own)
{
	static const struct config_generic *order, *probes, *max_probes;

	s->iterative_scan =
		(int) settings_pgvector("ivfflat.iterative_scan", &order, s->iterative_scan);
	own->probes = (int) settings_pgvector("ivfflat.probes", &probes, own->probes);
	own->max_probes = (int) settings_pgvector("ivfflat.max_probes", &max_probes, own->max_probes);
}

/* Returns the leaves that a target recall needs now, or 0. They grow as the default does. */
static int
calibrated_leaves(Relation index, double rows)
{
	CalibratedWidth calibrated = settings_calibrated(index, rows);
	double nleaves = rows / IVF_LIST_ROWS;
	bool is_array;

	if (calibrated.growth == 1)
		return calibrated.beam_width;
	is_array = element_type(index, 0)->is_array;
	return (int) Min(rint(calibrated.beam_width * ivf_default_leaves(Max(nleaves, 1), is_array) /
						  ivf_default_leaves(Max(nleaves / calibrated.growth, 1), is_array)),
					 IVFFLAT_MAX_LEAVES);
}

void
ivf_settings(Relation index, double rows, ScanSettings *settings)
{
	const IvfOptions *options = (const IvfOptions *) options_of(index);
	IvfSettings *own = palloc(sizeof(IvfSettings));

	if (element_column(index) > 0)
	{
		*own = (IvfSettings){.is_ordered = true};
		*settings = (ScanSettings){.iterative_scan = ITERATIVE_SCAN_STRICT,
								   .max_scan_tuples = INT_MAX,
								   .scan_mem_multiplier = 1.0,
								   .own = own};
		return;
	}
	*own = own_session;
	own->lists = options->lists;
	own->min_leaves = calibrated_leaves(index, rows);
	*settings = session;
	follow_pgvector(settings, own);
	own->probes = Max(own->probes, 0); /* -1 is pgvector's name for the default */
	settings->beam_width = settings_measured_or(index, settings->beam_width);
	if (settings->beam_width == 0 && own->probes == 0 && options->leaves != OPTION_NOT_GIVEN)
		settings->beam_width = options->leaves;
	settings->reads_part = own->max_probes < own->lists;
	settings->own = own;
}
