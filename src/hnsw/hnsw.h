/*
 * hnsw.h: the index kind hnsw, as src/kinds.c uses it. See the README.
 */
#ifndef HNSWC_HNSW_H
#define HNSWC_HNSW_H

#include "postgres.h"

#include "hnsw/hnsw_index.h"
#include "index/build/build.h"

/* hnsw_build.c */

extern const BuildMethods graph_build_methods;

/* hnsw_check.c, hnsw_stats.c, hnsw_estimate.c, hnsw_prewarm.c: see IndexKind */

extern void graph_check(struct IndexCheck *check);
extern void graph_count(Relation index, bool exact, struct IndexStats *result);
extern void graph_estimate(const IndexParams *params, double rows, struct IndexEstimate *estimate);
extern BlockNumber graph_prewarm(PageReader *reader, PrewarmWhat what);

/* hnsw_insert.c */

/* IndexKind.insert of hnsw. */
extern bool graph_insert_row(Relation heap, Relation index, IndexState *state,
							 const struct IndexRow *row);

/* hnsw_scan.c */

extern const struct ScanMethods graph_scan_methods;

/* hnsw_vacuum.c */

/*
 * Removes the rows for which `callback` returns true, or none if it is NULL, and completes an
 * interrupted run. Counts the rows and fills in *stats.
 */
extern void graph_vacuum(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
						 IndexBulkDeleteCallback callback, void *callback_state);

/* IndexKind.cleanup: without a bulk deletion, counts the rows and completes an interrupted run. */
extern void graph_vacuum_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted);

#endif /* HNSWC_HNSW_H */
