/*
 * admin.h: SQL functions that look at indexes and scans. See the README.
 */
#ifndef HNSWC_ADMIN_H
#define HNSWC_ADMIN_H

#include "postgres.h"

#include "admin/details.h"
#include "am/am.h"
#include "index/column/element.h"
#include "executor/spi.h"
#include "fmgr.h"
#include "funcapi.h"
#include "utils/array.h"
#include "utils/rel.h"

/* result_row.c */

#define RESULT_MAX_COLUMNS 11

/* A row that a function returns. Columns are added in the order of the function's declaration. */
typedef struct ResultRow
{
	TupleDesc desc;
	int n;
	Datum values[RESULT_MAX_COLUMNS];
	bool isnull[RESULT_MAX_COLUMNS];
} ResultRow;

/* Starts a row. Raises an error if the function is not declared to return a row. */
extern void row_begin(ResultRow *row, FunctionCallInfo fcinfo);
/* Adds the next column. */
extern void row_add(ResultRow *row, Datum value);
/* Adds the next column, which is null unless `is_known`. */
extern void row_add_if(ResultRow *row, bool is_known, Datum value);
/* Adds a number of pages, rounded and in bytes, as the next column. */
extern void row_add_bytes(ResultRow *row, double pages);
/* Returns the row. Raises an error unless it has as many columns as the declaration. */
extern Datum row_finish(ResultRow *row);
/* Like row_finish(), but adds the row to the result that InitMaterializedSRF() has prepared. */
extern void row_store(ResultRow *row, ReturnSetInfo *result);

/* target.c */

/* An index that a function looks at, and its table. Both are locked. */
typedef struct IndexTarget
{
	Relation table;
	Relation index;
	const ElementType *type; /* of the vectors */
	bool is_owner;           /* the user has the privileges of the table's owner */
} IndexTarget;

/*
 * Returns true if the user may learn what the pages of an index contain: its owner, users from whom
 * no row of its table is hidden, and members of pg_read_all_stats or pg_stat_scan_tables. Takes no
 * lock. False if the index is gone.
 */
extern bool target_may_read_pages(Oid index);
/* Raises an error unless target_may_read_pages() is true. */
extern void target_require_pages(const IndexTarget *target);
/*
 * Opens an index by its OID. Raises an error if it is not an index that can be searched. If
 * `for_pages`, the caller reads the index's pages directly, and the user needs the privilege for
 * that. Takes AccessShareLock on the table and the index.
 */
extern void target_open(IndexTarget *target, Oid index, bool for_pages);
/* Returns true if Citus manages a table, so that its rows are in shards. */
extern bool target_is_distributed(Oid table);
/* Closes the relations. Their locks stay until the end of the transaction. */
extern void target_close(IndexTarget *target);
/* Returns the beam width of a search of the whole index now, or 0 if each search chooses it. */
extern int target_beam_width(Relation index);
/* Returns false if no setting changes how much the searches of an index read. */
extern bool target_has_beam_width(Relation index);

/* A key column of an index, for queries. */
typedef struct TargetKey
{
	const char *column;   /* the column or expression, as SQL */
	const char *equality; /* column = $n, where n is the number of the column; see is_range */
	bool is_range; /* queries would give it a range, as for a time; `equality` passes all values */
	Oid type;      /* of the column */
} TargetKey;

/* The parts of a search by an index, as SQL. */
typedef struct TargetSql
{
	int nkeys;
	TargetKey *keys;
	Oid query_type;      /* of the value to search for */
	Oid distance;        /* the distance operator's function */
	const char *element; /* the indexed column or expression */
	const char *columns; /* the key columns and the element, separated by commas */
	const char *order;   /* the distance between the element and the parameter after the keys */
	const char *from;    /* FROM and WHERE for all rows that are in the index */
} TargetSql;

/* Fills *sql. Names are qualified as far as the current search_path requires. */
extern void target_describe(const IndexTarget *target, TargetSql *sql);

/* The state of the session before target_assume_owner(). */
typedef struct SavedUser
{
	Oid user;
	int context;
	int nest_level; /* of settings */
} SavedUser;

/*
 * If target->is_owner is set, queries run as the table's owner until target_resume_user(), with a
 * fixed search_path, because expressions of the index are the owner's code.
 *
 * Other users stay who they are. They must not become the owner, even with a fixed search_path:
 * their temporary objects, and functions that their session has compiled, would run as the owner.
 */
extern void target_assume_owner(const IndexTarget *target, SavedUser *saved);
/* Restores the user and all settings that were changed since target_assume_owner(). */
extern void target_resume_user(const SavedUser *saved);

/* stats.c */

/* The result of IndexKind.count. It starts with all zeros. */
typedef struct IndexStats
{
	bool sampled; /* the numbers are estimates */
	double rows;
	double memory_pages; /* that should stay in memory */
	bool needs_reindex;  /* this and `advice` are set by stats_advise_reindex() */
	const char *advice;
	Details details;
} IndexStats;

/* Advises a REINDEX. `reason` is a sentence. Call it once for each reason. */
extern void stats_advise_reindex(IndexStats *stats, const char *reason);

/* Fraction of free space above which a REINDEX is advised, to reclaim it. */
#define REINDEX_FREE 0.5
#define REINDEX_FREE_REASON "More than half of the index is free space."

/* estimate.c */

/* The result of IndexKind.estimate. It starts with all zeros. */
typedef struct IndexEstimate
{
	double pages;
	double memory_pages;    /* as in IndexStats */
	double build_bytes;     /* of maintenance_work_mem */
	double temporary_bytes; /* peak of a build's temporary files */
	Details details;
} IndexEstimate;

/* prewarm.c */

/*
 * Reads a block into shared buffers, and gives it the highest usage count, so that other pages are
 * evicted first. Call it after the other pages have been loaded.
 */
extern void prewarm_with_priority(Relation index, BlockNumber block);

/* explain.c */

/* Installs the hook. Called once, when the library is loaded. Does nothing before PostgreSQL 18. */
extern void admin_explain_init(void);

/* recall_sample.c */

/* The result of all searches with one beam width. */
typedef struct RecallRow
{
	int beam_width; /* ef_search, or leaves of ivfflat */
	double recall;  /* NAN if no query has a nearest row */
	double mean_us;
	double p99_us;
	double nodes;
} RecallRow;

/* The input and the results of a measurement of recall. */
typedef struct RecallSample
{
	IndexTarget target;
	int k; /* the number of rows to search for */
	int max_queries;
	/* vectors, or rows of the index's key columns and a vector; NULL: random rows of the table */
	ArrayType *queries;
	bool is_calibration; /* the results are for a target recall */
	/* results */
	int n; /* number of queries */
	int nrows;
	RecallRow *rows; /* the caller sets their beam widths, ascending */
} RecallSample;

/*
 * Searches for all queries with each beam width, and fills in sample->n and sample->rows. Except in
 * a calibration, the row of target_beam_width() measures the searches that the session gets. Raises
 * an error if the queries have other types than the index, or need more than maintenance_work_mem.
 */
extern void recall_measure(RecallSample *sample);

/* open_index.c */

/*
 * Opens an index that a user has named, and its table. Raises an error if the relation is not an
 * index of this access method, or cannot be read at the moment. The locks, AccessShareLock on both,
 * stay until the end of the transaction.
 */
extern Relation open_named_index(Oid index, Relation *table);
/* Returns true if a snapshot may see old versions of rows that the index's build has skipped. */
extern bool open_index_is_newer(Relation index, Snapshot snapshot);

#endif /* HNSWC_ADMIN_H */
