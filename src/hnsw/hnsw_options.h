/*
 * hnsw_options.h: the options and settings of hnsw.
 */
#ifndef HNSWC_HNSW_OPTIONS_H
#define HNSWC_HNSW_OPTIONS_H

#include "postgres.h"

#include "am/am.h"
#include "index/column/element.h"

#define HNSWC_DEFAULT_M 16
#define HNSWC_DEFAULT_EF_CONSTRUCTION 64
/* The value that SHOW prints if hnsw.ef_search is not set, as in pgvector, and the least base. */
#define HNSWC_DEFAULT_EF_SEARCH 40
/* Above the default for a graph with as many nodes as there are addresses, which is 8,550. */
#define HNSWC_MAX_EF_SEARCH 10000

typedef struct GraphOptions
{
	IndexOptions common;
	int m;
	int ef_construction;
	int layers; /* 1: a flat graph; 0: as many layers as its size needs */
	int ef_search;
} GraphOptions;

/* ScanSettings.own */
typedef struct GraphSettings
{
	bool adaptive_search;
	int m;                 /* the option, for the planner */
	bool ef_search_is_set; /* by the user or a target recall; otherwise it is the default */
	int given_ef_search;   /* the value that the user has set; 0 if none */
	CalibratedWidth calibrated;
	const ElementType *type; /* of the indexed vectors */
} GraphSettings;

/* Returns the settings that only hnsw has. */
static inline const GraphSettings *
graph_own_settings(const ScanSettings *settings)
{
	return settings->own;
}

/* hnsw_options.c, hnsw_settings.c: see IndexKind */

extern void graph_define_options(void);
extern bytea *hnswoptions(Datum reloptions, bool validate);
extern void graph_choose_params(const IndexOptions *options, const ElementType *type,
								bool is_table_cheap, IndexParams *params);
extern void graph_define_settings(bool with_pgvector_names);
extern void graph_settings(Relation index, double rows, ScanSettings *settings);
extern int graph_ef_search_in_use(Relation index);
/* Returns ef_search for a search of this number of rows. */
extern int graph_ef_search(const ScanSettings *settings, double rows);
/* Returns the default ef_search of a graph with this number of rows. */
extern int graph_default_ef_search(const ScanSettings *settings, double rows);
/*
 * Returns the base ef_search of a graph with this number of rows, which is enough for queries that
 * resemble them. The default adds a reserve for harder queries. Only the base is multiplied for a
 * LIMIT or a filter, and calibrated widths grow with it.
 */
extern int graph_base_ef_search(double rows);

#endif /* HNSWC_HNSW_OPTIONS_H */
