/*
 * kind.h: the kinds of index: hnsw, ivfflat and inverted. A kind is a table of functions.
 *
 * Code that serves all kinds calls these functions, and does not ask which kind an index has. The
 * tables are in src/kinds.c. docs/ARCHITECTURE.md says how to add a kind.
 */
#ifndef HNSWC_KIND_H
#define HNSWC_KIND_H

#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "index/format.h"

struct BuildMethods;
struct ElementType;
struct IndexCheck;
struct IndexOptions;
struct IndexEstimate;
struct IndexRow;
struct IndexParams;
struct IndexState;
struct IndexStats;
struct PageReader;
struct ScanMethods;
struct ScanSettings;

/* The part of an index that hnswc_prewarm() reads. */
typedef enum PrewarmWhat
{
	PREWARM_UPPER, /* what every search reads: 1-bit codes, layers or levels above 0 */
	PREWARM_NODES, /* all pages but those of vectors */
	PREWARM_ALL,
} PrewarmWhat;

typedef struct IndexKind
{
	uint32 id;                   /* a KindId (library.h); on the meta page */
	uint32 latest_version;       /* of its format; see HNSWC_MIN_VERSION */
	bool copies_near_duplicates; /* it keeps these vectors even with RERANK_TABLE */
	bool stores_terms;           /* instead of codes of vectors; see type/terms.h */
	bool has_key_ranges; /* its key columns take the conditions of a B-tree, not only equality */
	bool is_exact;       /* its scans miss no row, and have the operator's distances bit for bit */

	/* Options and settings */

	/*
	 * These two are called once, unless they are NULL. Without the argument, only settings hnswc.*
	 * may be defined.
	 */
	void (*define_options)(void);
	void (*define_settings)(bool with_pgvector_names);
	/* amoptions. It also tells which kind a relation has. */
	amoptions_function options;
	/*
	 * Fills in the parameters of a new index that follow from its options. The type, metric,
	 * dimensions and columns are there already. `is_table_cheap`: a row's vector can be read from
	 * the table without user code. Raises an error if there can be no such index.
	 */
	void (*choose_params)(const struct IndexOptions *options, const struct ElementType *type,
						  bool is_table_cheap, struct IndexParams *params);
	/*
	 * Sets *settings to those for searching an index that has `rows` rows now. Does not read the
	 * index. Allocates in the current context.
	 */
	void (*settings)(Relation index, double rows, struct ScanSettings *settings);
	/*
	 * Returns the beam width with which a search of the whole index starts now, also by default.
	 * NULL if the kind has no beam width.
	 */
	int (*beam_width_in_use)(Relation index);
	/* The range of the setting that ScanSettings.beam_width comes from. */
	int min_beam_width;
	int max_beam_width;
	/* Names in `details` and in logs: of that setting, and of ScanCounters.extent. */
	const char *beam_width_name;
	const char *extent_name;
	const char *extent_label; /* as a property in EXPLAIN */

	/* Reading and writing */

	Size state_size; /* of the kind's struct that begins with an IndexState */
	/*
	 * Completes a new state, which has its index parameters, from the meta page and the parameter
	 * pages. Raises ERRCODE_INDEX_CORRUPTED if these are impossible.
	 */
	void (*open)(Relation index, struct IndexState *state, const MetaPage *meta);
	const struct BuildMethods *build;
	const struct BuildMethods *build_with_keys; /* NULL if it is the same */
	/*
	 * Adds a row; see row_has_vector(). Returns false if it shares the entry of another row, so
	 * that searches get no more work. Allocates in the current context.
	 */
	bool (*insert)(Relation heap, Relation index, struct IndexState *state,
				   const struct IndexRow *row);
	/* Removes the rows for which `callback` returns true, and adds their number to *stats. */
	void (*bulk_delete)(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
						IndexBulkDeleteCallback callback, void *callback_state);
	/* Ends a VACUUM, and counts the rows in *stats. `deleted`: bulk_delete() has been called. */
	void (*cleanup)(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted);
	const struct ScanMethods *scan;
	/*
	 * Scans find nearly all of the nearest rows, however many are read. The planner uses only such
	 * indexes for queries that read all rows.
	 */
	bool has_high_recall;

	/* The functions of admin/ */

	/*
	 * Fills *stats for hnswc_stats() and hnswc_indexes(), with the kind's own details and advice.
	 * Unless `exact` is set, it may read only a sample. It does not read the table.
	 */
	void (*count)(Relation index, bool exact, struct IndexStats *stats);
	/* Fills *estimate for an index with the given parameters and number of rows. */
	void (*estimate)(const struct IndexParams *params, double rows, struct IndexEstimate *estimate);
	/* Reads pages into shared buffers, and returns their number. */
	BlockNumber (*prewarm)(struct PageReader *reader, PrewarmWhat what);
	/* Does the work of hnswc_check(), and adds the kind's own details. */
	void (*check)(struct IndexCheck *check);
} IndexKind;

/* Makes the kinds known. The array is ordered by their ids, and ends with NULL. Called once. */
extern void kinds_register(const IndexKind *const *all);

/* Returns the kind of an index. NULL if it belongs to another access method. */
extern const IndexKind *kind_of(Relation index);

/* Returns the kind whose access method has this name, or NULL. */
extern const IndexKind *kind_by_name(const char *name);

#endif /* HNSWC_KIND_H */
