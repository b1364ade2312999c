/*
 * am.h: the access methods hnsw and ivfflat: callbacks, options and settings. See the README.
 *
 * handler.c      which indexes are ours
 * hnsw_insert.c adds a row to an hnsw index
 * am_*.c         the callbacks for builds, inserts, scans, VACUUM and operator classes
 * options.c      options of an index
 * settings.c     settings of a session
 * calibration.c  the measured recall of an index
 * counters.c     what a scan did
 */
#ifndef HNSWC_AM_H
#define HNSWC_AM_H

#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "am/counters.h"
#include "index/metapage.h"
#include "index/version.h"
#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"
#include "quantize/quantizer.h"
#include "scan/scan_settings.h"

#define HNSWC_DEFAULT_M 16
#define HNSWC_DEFAULT_EF_CONSTRUCTION 64
#define HNSWC_DEFAULT_EF_SEARCH 40

#define HNSWC_MAX_RECALL 0.999

#define IVFFLAT_DEFAULT_LISTS 100
#define IVFFLAT_MAX_LISTS 32768
#define IVFFLAT_MAX_LEAVES 1000000

/* The value of an option that was not given. */
#define OPTION_NOT_GIVEN (-1)

/*
 * The options of an index. OPTION_NOT_GIVEN stands for a default that depends on the type and the
 * dimensions, or for the session's setting.
 */
typedef struct HnswOptions
{
	int32 vl_len_; /* varlena header */
	int m;
	int ef_construction;
	int layers; /* 1: a flat graph; 0: as many layers as its size needs */
	int bits;   /* 1, 2, 4, 8 or 32 */
	int rerank; /* RerankSource */
	/* for searches */
	int ef_search;
	double recall;
	int calibration; /* offset of a string, see settings.c; 0: none */
	int lists;       /* of ivfflat; 0 for hnsw, as m and ef_construction are for ivfflat */
} HnswOptions;

/* handler.c */

/* Returns true if the index is one of this library's access methods. */
extern bool handler_owns_index(const IndexOptInfo *index);
/* Like handler_owns_index(), for an index that is open. */
extern bool handler_owns_relation(Relation index);
/* Returns true if the index with this OID is ours. Locks the index for the time of the call. */
extern bool handler_owns_oid(Oid index);
/*
 * Returns true if an index of ours, which the planner holds a lock on, has the format of another
 * release: then it cannot be used. Warns once for each index and session, at the first query with
 * an ORDER BY.
 */
extern bool handler_is_outdated(const PlannerInfo *root, const IndexOptInfo *index);
/* Returns the kind of an index of ours, which the planner holds a lock on. */
extern const IndexKind *handler_kind(const IndexOptInfo *index);

/*
 * Returns the number of an index's vector column, counted from 0. The columns before it are key
 * columns.
 */
static inline int
handler_vector_column(const IndexOptInfo *index)
{
	return index->nkeycolumns - 1;
}

/* settings.c */

/*
 * Defines the settings of searches. hnsw.* and ivfflat.* are defined only if with_pgvector_names is
 * true and pgvector has not defined them.
 */
extern void settings_init(bool with_pgvector_names);
/*
 * Raises an error if pgvector has defined the settings of this session, which then have no effect
 * on our indexes.
 */
extern void settings_check_ours(void);
/*
 * Returns the settings for searching an index now. For each of them, the session's setting counts
 * if it is set, otherwise the index's option, otherwise the default.
 */
extern ScanSettings settings_of(Relation index);

/* IndexKind.settings of hnsw and of ivfflat. */
extern void settings_of_graph(Relation index, ScanSettings *settings);
extern void settings_of_lists(Relation index, ScanSettings *settings);
/* calibration.c */

/* Raises an error unless this is a valid value of the option "calibration", or NULL. */
extern void calibration_check(const char *calibration);

/*
 * Returns the smallest ef_search with which hnsw_calibrate() has measured the recall, or the
 * largest that it has measured if none is enough.
 */
extern int calibration_width(const char *calibration, double recall);

/* options.c */

/* Defines the options of both access methods. */
extern void options_init(void);
/* Parse the options of an index: the callbacks amoptions. */
extern bytea *hnswoptions(Datum reloptions, bool validate);
extern bytea *ivfflatoptions(Datum reloptions, bool validate);
/* Returns the options of an index.  They are valid as long as the caller has the index open. */
extern const HnswOptions *options_of(Relation index);
/*
 * Returns the bits per dimension of a graph's codes. If they are the default, the index may have
 * fewer, because its nodes would not have fitted a page.
 */
extern int options_bits(const HnswOptions *options, const CodeSpec *spec);
/*
 * Writes the shape of a new index, which follows from its options, operator class and columns.
 * Raises an error if there can be no such index.
 */
extern void options_shape(Relation index, IndexShape *shape);
struct ElementType;
/* IndexKind.choose_shape of hnsw and of ivfflat. */
extern void options_choose_graph(const HnswOptions *options, const struct ElementType *type,
								 IndexShape *shape);
extern void options_choose_lists(const HnswOptions *options, const struct ElementType *type,
								 IndexShape *shape);

/*
 * Raises ERRCODE_INDEX_CORRUPTED unless a shape, read from the index's meta page, has the type,
 * metric, dimensions and columns of the index. What options decide may differ.
 */
extern void options_check_shape(Relation index, const IndexShape *shape);

/* am_build.c */

/* ambuild: builds the index in its empty file, and logs it. May start parallel workers. */
extern IndexBuildResult *hnswbuild(Relation heap, Relation index, IndexInfo *indexInfo);
/* ambuildempty: writes an index without rows to the init fork of an unlogged index. */
extern void hnswbuildempty(Relation index);

/* am_insert.c */

/* aminsert: adds a row, unless its vector cannot be indexed. Always returns false. */
extern bool hnswinsert(Relation index, Datum *values, bool *isnull, ItemPointer heap_tid,
					   Relation heap, IndexUniqueCheck checkUnique, bool indexUnchanged,
					   IndexInfo *indexInfo);

/* am_vacuum.c */

/* ambulkdelete: removes the rows for which `callback` returns true. Allocates `stats` if NULL. */
extern IndexBulkDeleteResult *hnswbulkdelete(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
											 IndexBulkDeleteCallback callback,
											 void *callback_state);
/* amvacuumcleanup: returns the statistics. Vacuums once if there was no bulk deletion. */
extern IndexBulkDeleteResult *hnswvacuumcleanup(IndexVacuumInfo *info,
												IndexBulkDeleteResult *stats);

/* am_scan.c */

/* ambeginscan: returns a scan descriptor, which needs hnswrescan(). */
extern IndexScanDesc hnswbeginscan(Relation index, int nkeys, int norderbys);
/* amrescan: starts or restarts a scan with these conditions and this query vector. */
extern void hnswrescan(IndexScanDesc scan, ScanKey keys, int nkeys, ScanKey orderbys,
					   int norderbys);
/* amgettuple: sets the next row in the order of distance. Returns false after the last one. */
extern bool hnswgettuple(IndexScanDesc scan, ScanDirection dir);
/* amendscan: releases the scan's pins and memory. */
extern void hnswendscan(IndexScanDesc scan);
/*
 * Returns the summed counters of all scans made with a scan descriptor. False if the index is not
 * ours, if it has not been scanned, or if rows of its table may be hidden from the user.
 */
extern bool scan_counters(IndexScanDesc scan, ScanCounters *counters);

/* planner/cost.c: the callback amcostestimate */
extern void hnswcostestimate(PlannerInfo *root, IndexPath *path, double loop_count,
							 Cost *indexStartupCost, Cost *indexTotalCost,
							 Selectivity *indexSelectivity, double *indexCorrelation,
							 double *indexPages);

/* am_validate.c */

/* amvalidate: returns true if the access methods can use the operator class. */
extern bool hnswvalidate(Oid opclassoid);

#endif /* HNSWC_AM_H */
