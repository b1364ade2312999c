/*
 * am.h: the callbacks, options and settings that all access methods share. See the README.
 */
#ifndef HNSWC_AM_H
#define HNSWC_AM_H

#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "access/reloptions.h"
#include "am/counters.h"
#include "index/metapage.h"
#include "index/version.h"
#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"
#include "quantize/quantizer.h"
#include "scan/scan_settings.h"
#include "utils/guc.h"

#define HNSWC_MAX_RECALL 0.999

/* Strategy number of the operator that is true if a row has a term of the query. */
#define HNSWC_MATCH_STRATEGY 7

/* The value of an option that was not given. */
#define OPTION_NOT_GIVEN (-1)

/*
 * The options that all kinds of index have; the first member of each kind's own struct.
 * OPTION_NOT_GIVEN stands for a default that depends on the column, or for the session's setting.
 */
typedef struct IndexOptions
{
	int32 vl_len_; /* varlena header */
	int bits;      /* CodeSpec.bits */
	int rerank;    /* RerankSource */
	double recall;
	int calibration;    /* offset of a string, see calibration.c; 0: none */
	bool reveal_counts; /* only for kinds that store terms; see planner/term_access.h */
} IndexOptions;

/* Their entries in a kind's array of relopt_parse_elt. */
/* clang-format off */
#define COMMON_OPTIONS \
	{"bits", RELOPT_TYPE_ENUM, offsetof(IndexOptions, bits)}, \
	{"rerank", RELOPT_TYPE_ENUM, offsetof(IndexOptions, rerank)}, \
	{"recall", RELOPT_TYPE_REAL, offsetof(IndexOptions, recall)}, \
	{"calibration", RELOPT_TYPE_STRING, offsetof(IndexOptions, calibration)}
/* clang-format on */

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
extern void settings_init(const IndexKind *const *kinds, bool with_pgvector_names);
/*
 * Returns the settings for planning a search of an index. For each of them, the session's setting
 * counts if it is set, otherwise the index's option, otherwise the default. Does not read the
 * index.
 */
extern ScanSettings settings_of(Relation index);

/* The values of the settings *.iterative_scan. */
extern const struct config_enum_entry settings_iterative_scans[];

struct config_generic;
/*
 * Returns the value of a setting that pgvector has defined, if someone has set it and this library
 * follows pgvector's settings. Otherwise returns `own`. *record caches the lookup, and is NULL
 * at first.
 */
extern double settings_pgvector(const char *name, const struct config_generic **record, double own);
/*
 * Lets searches of an index use a beam width in place of the session's setting, whose range may be
 * pgvector's, and of a target recall. With `is_calibration`, they search as if a target recall had
 * chosen it. The caller must end this with InvalidOid, also after an error.
 */
extern void settings_measure(Oid index, int beam_width, bool is_calibration);
/* Returns the beam width that settings_measure() has set for an index, or else `setting`. */
extern int settings_measured_or(Relation index, int setting);
/* Returns true if settings_measure() has set the beam width of an index for a calibration. */
extern bool settings_is_calibrating(Relation index);

/* The beam width that has given a recall when the index was calibrated. */
typedef struct CalibratedWidth
{
	int beam_width; /* 0: no recall is asked for, or there is no calibration */
	double growth;  /* factor by which the index's rows have grown since; at least 1 */
} CalibratedWidth;

/* Returns the beam width for the recall that is asked for. The index has `rows` rows now. */
extern CalibratedWidth settings_calibrated(Relation index, double rows);

/* calibration.c */

/* Greatest beam width that hnswc_calibrate() measures. No IndexKind.max_beam_width is less. */
#define CALIBRATION_MAX_BEAM_WIDTH 10000

/* Raises an error unless this is a valid value of the option "calibration", or NULL. */
extern void calibration_check(const char *calibration);

/*
 * Returns the smallest beam width with which hnswc_calibrate() has measured the recall, or the
 * largest that it has measured if none is enough. The index has `rows` rows now.
 */
extern CalibratedWidth calibration_lookup(const char *calibration, double recall, double rows);

/* options.c */

/* Defines the options of all kinds. The array ends with NULL, and is in the order of the ids. */
extern void options_init(const IndexKind *const *kinds);
/* Returns the options of an index.  They are valid as long as the caller has the index open. */
extern const IndexOptions *options_of(Relation index);
/* Returns the option `bits`, or its usual default for the type. A kind may choose fewer. */
extern int options_bits(const IndexOptions *options, const CodeSpec *spec);
/*
 * Writes the parameters of a new index, which follow from its options, operator class and columns.
 * Raises an error if there can be no such index.
 */
extern void options_params(Relation index, IndexParams *params);
/* Like options_params(), but only for what follows from the operator class and the columns. */
extern void options_column_params(Relation index, IndexParams *params);
struct ElementType;

/* Adds the options that all kinds have. */
extern void options_add_common(relopt_kind kind, relopt_enum_elt_def *bits, const char *valid_bits);
/*
 * Returns the default of `bits`. Fewer bits make smaller nodes, but a search has to take the same
 * way as with exact distances. From about 64 dimensions on, 4 bits are enough. With fewer
 * dimensions the error of a code is larger and there are fewer bytes to save, so the default is 8.
 * It is also 8 for L1, which has no rotation to spread the error over the dimensions. Bit strings
 * are stored as they are.
 */
extern int options_default_bits(const CodeSpec *spec);
/* Raises an error for options that the type does not support. */
extern void options_check_type(const IndexOptions *options, const struct ElementType *type);
/* Returns the option `rerank`. If it is not given, returns `fallback`. */
extern RerankSource options_choose_rerank(const IndexOptions *options, RerankSource fallback);

/*
 * Raises ERRCODE_INDEX_CORRUPTED unless the index parameters, read from the meta page, have the
 * type, metric, dimensions and columns of the index. What options decide may differ.
 */
extern void options_check_params(Relation index, const IndexParams *params);

/* am_alter.c */

/* Raises an error if an index could not be built with these options. */
typedef void (*OptionsCheck)(Relation index, const IndexOptions *options);

/* Raises an error if an index could not be built. */
typedef void (*BuildCheck)(Relation index, IndexParams *params);

/* Makes ALTER INDEX check the new options of our indexes, and ALTER TABLE those that it keeps. */
extern void alter_init(OptionsCheck options_check, BuildCheck build_check);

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

/* Returns the memory that this session may use for maintenance, in bytes. */
extern double maintenance_memory(void);
/*
 * Calls reorganize(arg), which only improves an index. So an error such as a full disk becomes a
 * warning, and does not keep VACUUM from advancing relfrozenxid. Cancels and corruption are still
 * raised. So are all errors of a parallel VACUUM, which cannot have subtransactions; autovacuum is
 * never parallel.
 */
extern void maintenance_try(Relation index, void (*reorganize)(void *arg), void *arg);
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
