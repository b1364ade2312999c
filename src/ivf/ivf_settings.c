/*
 * ivf_settings.c: the settings for searches of ivfflat indexes.
 */
#include "postgres.h"

#include <limits.h>

#include "ivf/ivf_options.h"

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
		"hnswc.leaves", "Sets the number of leaves that a search for ten rows reads.",
		"A leaf has about 256 rows. With more leaves, a search finds more of the true nearest rows "
		"and takes longer. With 0, ivfflat.probes decides.",
		&session.beam_width, 0, 0, IVFFLAT_MAX_LEAVES, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	if (!with_pgvector_names)
		return;
	DefineCustomIntVariable(
		"ivfflat.probes", "Sets the part of an index that a search reads, in lists.",
		"The whole index has as many lists as its option \"lists\" says. With 0, each search "
		"decides how much it reads.",
		&own_session.probes, 0, 0, IVFFLAT_MAX_LISTS, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"ivfflat.iterative_scan", "Sets whether a scan continues until its LIMIT is reached.",
		"With \"strict_order\", rows are sorted by distance. With \"relaxed_order\", rows of "
		"further lists may be out of order. With \"off\", a scan ends after ivfflat.probes lists.",
		&session.iterative_scan, ITERATIVE_SCAN_STRICT, settings_iterative_scans, PGC_USERSET,
		GUC_EXPLAIN, NULL, NULL, NULL);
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
	own->probes = Max(own->probes, 0);
	own->max_probes = (int) settings_pgvector("ivfflat.max_probes", &max_probes, own->max_probes);
}

void
ivf_settings(Relation index, ScanSettings *settings)
{
	IvfSettings *own = palloc(sizeof(IvfSettings));

	*own = own_session;
	own->lists = ((const IvfOptions *) options_of(index))->lists;
	own->min_leaves = settings_calibrated_beam_width(index);
	*settings = session;
	follow_pgvector(settings, own);
	settings->reads_part = own->max_probes < own->lists;
	settings->own = own;
}
