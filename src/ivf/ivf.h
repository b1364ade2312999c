/*
 * ivf.h: the index kind ivfflat, as other directories use it. See the README.
 */
#ifndef HNSWC_IVF_H
#define HNSWC_IVF_H

#include "postgres.h"

#include "index/build/build.h"
#include "ivf/ivf_segment.h"
#include "scan/scan.h"
#include "scan/visited.h"

/* ivf_build.c */

extern const BuildMethods ivf_build_methods;

/* ivf_build_ordered.c */

extern const BuildMethods ivf_ordered_build_methods;

/* ivf_cells.c */

/*
 * Returns the maintenance_work_mem beyond which a build of this many rows gains nothing, in bytes.
 */
extern double ivf_build_memory(const IvfIndex *ivf, double rows);

/* Returns the peak of the temporary files of a build of this many rows, in bytes. */
extern double ivf_build_files(const IvfIndex *ivf, double rows);

/* ivf_check.c, ivf_stats.c, ivf_estimate.c, ivf_prewarm.c: see IndexKind */

extern void ivf_check(struct IndexCheck *check);
extern void ivf_count(Relation index, bool exact, struct IndexStats *result);
extern void ivf_estimate(const IndexParams *params, double rows, struct IndexEstimate *estimate);
extern BlockNumber ivf_prewarm(PageReader *reader, PrewarmWhat what);

/* ivf_check_keys.c */

/* The state of a check of an index with key columns. The caller initializes it. */
typedef struct IvfKeyCheck
{
	IvfStore *store;
	uint32 nreplaced;     /* when the check began */
	VisitedSet ids;       /* of centroids */
	VisitedSet centroids; /* hashes of their ids and values */
} IvfKeyCheck;

/*
 * Checks that a leaf's segment, whose centroid has been read, agrees with others of its
 * centroid_id.
 */
extern void ivf_check_centroid_id(IvfKeyCheck *check, const Segment *segment,
								  const float *centroid);

/*
 * Checks the keys in a segment of the list that begins with `first`, unless they change meanwhile.
 */
extern void ivf_check_keys(const IvfKeyCheck *check, const Segment *first, const Segment *segment);

/* ivf_erase.c */

/*
 * Returns true if the centroid of a segment's list may be a copy of one of the entries whose bits
 * are set in `removed`, and of none of its other entries.
 */
extern bool ivf_centroid_copies(IvfStore *store, const Segment *segment, const uint32 *removed);

/* Erases all unused segments and free slots. The caller holds no lock of ivf/README. */
extern void ivf_erase(IvfStore *store);

/* ivf_insert.c */

/* IndexKind.insert: adds each vector of a row to its nearest leaf, which may then be split. */
extern bool ivf_insert(Relation heap, Relation index, IndexState *state, const IndexRow *row);

/* ivf_scan.c */

extern const ScanMethods ivf_scan_methods;
extern int ivf_leaves_in_use(Relation index);

/* ivf_vacuum.c */

/* Removes the rows for which `callback` returns true, and adds their number to *stats. */
extern void ivf_delete_rows(IndexVacuumInfo *info, IndexBulkDeleteResult *stats,
							IndexBulkDeleteCallback callback, void *callback_state);

/*
 * Splits, merges and renews the lists that need it, erases what removed rows have left, and counts
 * the rows and pages in *stats.
 */
extern void ivf_cleanup(IndexVacuumInfo *info, IndexBulkDeleteResult *stats, bool deleted);

/* ivf_walk.c */

/* Visits all lists of the tree. Initialize it with ivf_walk_init(). */
typedef struct IvfWalk
{
	IvfStore *store;
	/*
	 * Called for each list, for a parent before its children. Returns false if the list turns out
	 * to have been replaced. `targets` has the children of an inner list, by slot.
	 */
	bool (*visit)(struct IvfWalk *walk, const Segment *first, const ListRef *targets);
	void *arg;
	int min_level;      /* lists below this level are not read */
	VisitedSet visited; /* ids of the lists that are not visited again */
	VisitedSet replaced;
} IvfWalk;

/* Initializes a walk in the current context. */
extern void ivf_walk_init(IvfWalk *walk, IvfStore *store,
						  bool (*visit)(IvfWalk *, const Segment *, const ListRef *), void *arg);

/*
 * Visits the lists that have not been visited. Returns false if it may have missed some, because
 * lists were replaced meanwhile.
 */
extern bool ivf_walk_once(IvfWalk *walk);

/*
 * Repeats ivf_walk_once() until it has missed no list. So each row that was in the index before the
 * call, and stays there, is in at least one visited leaf. This does not end while lists are
 * replaced faster than they are visited, so a walk that sleeps needs the maintenance lock.
 */
extern void ivf_walk(IvfWalk *walk);

/* Calls ivf_walk() under the maintenance lock, so that splits cannot keep it from ending. */
extern void ivf_walk_without_splits(IvfWalk *walk);

#endif /* HNSWC_IVF_H */
