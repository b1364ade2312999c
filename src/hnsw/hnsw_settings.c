/*
 * hnsw_settings.c: the settings for searches of hnsw indexes. am/settings.c says which value
 * counts.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "compat.h"
#include "hnsw/hnsw_options.h"

#define HNSWC_MAX_SCAN_MEM_MULTIPLIER 1000.0

/*
 * The base ef_search is enough for queries that resemble the rows. Beyond SMALL_GRAPH rows, it
 * grows as this power of their number. Ten million rows get 550, which gives those of
 * docs/SCALING.md a recall above 0.94.
 */
#define SMALL_GRAPH 28500
#define BASE_EXPONENT 0.45
/*
 * The default adds a reserve, for the short queries that people type. It is DEFAULT_EF_SEARCH for
 * DEFAULT_ROWS rows, and follows these powers of the rows below and above them, until the base
 * overtakes it at 15 million rows. That keeps the recall of all kinds of queries above 0.975 in
 * e5-384 and minilm-384, and above 0.97 if inserts have filled the graph.
 */
#define DEFAULT_EF_SEARCH 150
#define DEFAULT_ROWS 50000
#define EXPONENT_BELOW 0.35
#define EXPONENT_ABOVE 0.26
#define MIN_DEFAULT_EF_SEARCH 80
/*
 * Sketches of sparse vectors rank the rows poorly, and their graph is hard to search. This
 * ef_search for SKETCH_ROWS rows, and its power of the rows, give SPLADE embeddings a recall of
 * 0.97 with the cosine distance. The inner product needs half as much.
 */
#define SKETCH_EF_SEARCH 2400
#define SKETCH_ROWS 20000
#define SKETCH_EXPONENT 0.75
/* All are rounded down to a multiple of this. */
#define EF_SEARCH_STEP 10

/* The values of the settings hnsw.*. If pgvector has defined these, they keep the defaults. */
static ScanSettings session = {
	.beam_width = HNSWC_DEFAULT_EF_SEARCH,
	.iterative_scan = ITERATIVE_SCAN_STRICT,
	.max_scan_tuples = INT_MAX,
	.scan_mem_multiplier = 1.0,
};

/* The value of hnswc.adaptive_search. */
static bool adaptive_search = true;

/* Says whether hnsw.ef_search was set. NULL if pgvector has defined it. */
static const struct config_generic *ef_search_record;

void
graph_define_settings(bool with_pgvector_names)
{
	DefineCustomBoolVariable("hnswc.adaptive_search",
							 "Adapts the number of candidates to the difficulty of each search.",
							 "When this is on, hnsw.ef_search is the average number of candidates. "
							 "A search ends early if the nearest rows are much nearer than the "
							 "others; otherwise it keeps up to three times as many candidates.",
							 &adaptive_search, true, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	if (!with_pgvector_names)
		return;
	DefineCustomIntVariable(
		"hnsw.ef_search", "Sets the number of candidates a search keeps.",
		"Higher values improve recall but make searches slower. If this parameter is not set, the "
		"number of candidates grows with the number of rows in the index.",
		&session.beam_width, HNSWC_DEFAULT_EF_SEARCH, 1, HNSWC_MAX_EF_SEARCH, PGC_USERSET,
		GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"hnsw.iterative_scan",
		"Sets whether a scan continues until its LIMIT is reached, and how it orders the rows.",
		"With \"strict_order\", rows are sorted by distance. With \"relaxed_order\", a few rows "
		"might be out of order. With \"off\", a scan ends after hnsw.ef_search candidates.",
		&session.iterative_scan, ITERATIVE_SCAN_STRICT, settings_iterative_scans, PGC_USERSET,
		GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"hnsw.max_scan_tuples", "Sets the maximum number of nodes that an iterative scan visits.",
		"By default there is no limit: a scan continues until its LIMIT is reached or the index "
		"has no more rows. The first hnsw.ef_search candidates are always returned.",
		&session.max_scan_tuples, INT_MAX, 1, INT_MAX, PGC_USERSET, GUC_EXPLAIN, NULL, NULL, NULL);
	DefineCustomRealVariable(
		"hnsw.scan_mem_multiplier",
		"Sets the maximum memory to be used by a scan, as a multiple of work_mem.", NULL,
		&session.scan_mem_multiplier, 1.0, 1.0, HNSWC_MAX_SCAN_MEM_MULTIPLIER, PGC_USERSET,
		GUC_EXPLAIN, NULL, NULL, NULL);
	MarkGUCPrefixReserved("hnsw");
	ef_search_record = FIND_SETTING("hnsw.ef_search");
}

/* Replaces the values that are set in pgvector's settings. */
static void
follow_pgvector(ScanSettings *s)
{
	static const struct config_generic *beam_width, *order, *tuples, *memory;

	s->beam_width = (int) settings_pgvector("hnsw.ef_search", &beam_width, s->beam_width);
	s->iterative_scan = (int) settings_pgvector("hnsw.iterative_scan", &order, s->iterative_scan);
	s->max_scan_tuples =
		(int) settings_pgvector("hnsw.max_scan_tuples", &tuples, s->max_scan_tuples);
	s->scan_mem_multiplier =
		settings_pgvector("hnsw.scan_mem_multiplier", &memory, s->scan_mem_multiplier);
}

void
graph_settings(Relation index, double rows, ScanSettings *settings)
{
	const GraphOptions *options = (const GraphOptions *) options_of(index);
	GraphSettings *own = palloc(sizeof(GraphSettings));

	*settings = session;
	*own = (GraphSettings){adaptive_search, options->m, .type = element_type(index, 0),
						   .calibrated = settings_calibrated(index, rows)};
	settings->own = own;
	if (ef_search_record == NULL || ef_search_record->source == PGC_S_DEFAULT)
		settings->beam_width = options->ef_search;
	follow_pgvector(settings);
	settings->beam_width = settings_measured_or(index, settings->beam_width);
	own->ef_search_is_set =
		settings->beam_width != OPTION_NOT_GIVEN || own->calibrated.beam_width > 0;
	if (settings->beam_width == OPTION_NOT_GIVEN)
		settings->beam_width = HNSWC_DEFAULT_EF_SEARCH;
	else if (!settings_is_calibrating(index))
		own->given_ef_search = settings->beam_width;
	settings->beam_width =
		Max(Min(settings->beam_width, HNSWC_MAX_EF_SEARCH), Max(own->calibrated.beam_width, 1));
	Assert(settings->beam_width >= 1 && settings->beam_width <= HNSWC_MAX_EF_SEARCH);
}

/* Returns an ef_search that is `start` for `start_rows` rows, and grows as a power of the rows. */
static int
grow(double start, double start_rows, double exponent, double rows)
{
	/* a graph cannot have more nodes than addresses */
	double ef_search = start * pow(Min(rows, PG_UINT32_MAX) / start_rows, exponent);

	return (int) ef_search / EF_SEARCH_STEP * EF_SEARCH_STEP;
}

int
graph_base_ef_search(double rows)
{
	return grow(HNSWC_DEFAULT_EF_SEARCH, SMALL_GRAPH, BASE_EXPONENT, Max(rows, SMALL_GRAPH));
}

int
graph_default_ef_search(const ScanSettings *settings, double rows)
{
	const ElementType *type = graph_own_settings(settings)->type;
	int ef_search = grow(DEFAULT_EF_SEARCH, DEFAULT_ROWS,
						 rows < DEFAULT_ROWS ? EXPONENT_BELOW : EXPONENT_ABOVE, Max(rows, 1));

	if (type->sketch_dims > 0)
		ef_search = Min(grow(SKETCH_EF_SEARCH / (type->metric == METRIC_IP ? 2 : 1), SKETCH_ROWS,
							 SKETCH_EXPONENT, rows),
						HNSWC_MAX_EF_SEARCH);
	return Max(Max(ef_search, MIN_DEFAULT_EF_SEARCH), graph_base_ef_search(rows));
}

int
graph_ef_search(const ScanSettings *settings, double rows)
{
	const GraphSettings *own = graph_own_settings(settings);
	int calibrated = own->calibrated.beam_width;

	if (!own->ef_search_is_set)
		return graph_default_ef_search(settings, rows);
	/* the graph of a key is assumed to have grown by the same factor as the whole index */
	if (own->calibrated.growth > 1)
		calibrated = calibrated * graph_base_ef_search(rows) /
					 graph_base_ef_search(rows / own->calibrated.growth);
	return Max(settings->beam_width, Min(calibrated, HNSWC_MAX_EF_SEARCH));
}

int
graph_ef_search_in_use(Relation index)
{
	const IndexState *state = state_get(index);
	double rows = state_estimate_rows(state);
	ScanSettings settings;

	graph_settings(index, rows, &settings);
	/* each key has its own ef_search; report the ef_search of keys with few rows */
	return graph_ef_search(&settings, state->params.nkeys > 0 ? 0 : rows);
}
