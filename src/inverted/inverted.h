/*
 * inverted.h: the index kind inverted, as other directories use it. See the README, and IndexKind
 * for the contracts of these functions.
 */
#ifndef HNSWC_INVERTED_H
#define HNSWC_INVERTED_H

#include "postgres.h"

#include "am/am.h"
#include "index/build/build.h"
#include "inverted/inverted_store.h"
#include "scan/scan.h"

/* inverted_bitmap.c */

/* amgetbitmap: adds the rows that match the scan's queries, and returns their number. */
extern int64 inverted_get_bitmap(IndexScanDesc scan, TIDBitmap *bitmap);

/* inverted_bm25_parallel.c */

/* A ParallelCheck (planner/planner.h) for the calls of bm25_query() in a statement. */
extern bool inverted_bm25_allows_parallel(Query *query, List **tables);

/* inverted_build.c */

extern const BuildMethods inverted_build_methods;
/* ambuildphasename: like hnswbuildphasename(). */
extern char *inverted_phase_name(int64 phase);

/* inverted_check.c, inverted_stats.c */

extern void inverted_check(struct IndexCheck *check);
extern void inverted_count(Relation index, bool exact, struct IndexStats *result);
extern void inverted_estimate(const IndexParams *params, double rows,
							  struct IndexEstimate *estimate);
extern BlockNumber inverted_prewarm(PageReader *reader, PrewarmWhat what);

/* inverted_index.c */

extern void inverted_choose_params(const IndexOptions *options, const ElementType *type,
								   bool is_table_cheap, IndexParams *params);
extern void inverted_settings(Relation index, double rows, ScanSettings *settings);
extern void inverted_open(Relation index, IndexState *state, const MetaPage *meta);

/* inverted_insert.c */

/*
 * Adds a pending row, and first waits if there are too many. May turn the pending rows into a
 * segment, and do one merge.
 */
extern bool inverted_insert(Relation heap, Relation index, IndexState *state, const IndexRow *row);
/*
 * If enough rows are pending, turns them into a segment, and then does one merge if that is due.
 * The caller holds the maintenance lock.
 */
extern void inverted_flush(InvertedStore *store);

/* inverted_options.c */

extern void inverted_define_options(void);
extern bytea *inverted_options(Datum reloptions, bool validate);

/* inverted_scan.c */

extern const ScanMethods inverted_scan_methods;

/* inverted_vacuum.c */

extern void inverted_delete_rows(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
								 IndexBulkDeleteCallback callback, void *callback_state);
extern void inverted_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted);

#endif /* HNSWC_INVERTED_H */
