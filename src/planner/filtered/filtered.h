/*
 * filtered.h: filtered scans, which return the rows of a bitmap in the order of a distance.
 *
 *	filtered_path.c      adds the paths and makes the plan
 *	filtered_optional.c  finds conditions that apply only for some parameters
 *	filtered_scan.c      the executor node
 */
#ifndef HNSWC_FILTERED_H
#define HNSWC_FILTERED_H

#include "postgres.h"

#include "access/genam.h"
#include "nodes/execnodes.h"
#include "nodes/extensible.h"
#include "nodes/pathnodes.h"
#include "planner/path_use.h"

/* The setting hnswc.filtered_scan. */
typedef enum FilteredScanUse
{
	FILTERED_SCAN_OFF,
	FILTERED_SCAN_ON,
	FILTERED_SCAN_FORCE, /* the planner takes its cost for 0, for tests and comparisons */
} FilteredScanUse;

extern int hnsw_filtered_scan; /* a FilteredScanUse */

/* Registers the plan node. Call it once, when the library is loaded. */
extern void filtered_init(void);

/* Adds filtered scans in the order of the query to a table's paths. */
extern void filtered_paths_add(PlannerInfo *root, RelOptInfo *rel);

/*
 * Returns the vector index of an ordered index scan or a filtered scan, and its distance in
 * *distance. Returns NULL for all other paths.
 */
extern const IndexOptInfo *filtered_path_index(const Path *path, OpExpr **distance);

/*
 * Returns a condition that a restriction of a table implies if *guard is true, or NULL. The guard
 * has no columns. An index may evaluate the condition for any row.
 */
extern Expr *filtered_optional_condition(const PlannerInfo *root, const RelOptInfo *rel,
										 const RestrictInfo *restriction, Expr **guard);

/*
 * Returns the RestrictInfos of a table in which OR guards a value that may raise an error. A bitmap
 * evaluates all values. So it may use these only if PostgreSQL has chosen a bitmap itself, and then
 * the result is NIL.
 */
extern List *filtered_guarded_conditions(const PlannerInfo *root, const RelOptInfo *rel);

/*
 * Sets the costs of a filtered scan (cost.c). `plain` is a path for the same index without the
 * bitmap, and `use` the result of path_use() for it.
 */
extern void filtered_cost(PlannerInfo *root, const IndexPath *plain, Path *bitmap, PathUse use,
						  Path *path);

/*
 * A filtered scan's plan node. custom_exprs has the distance, an OpExpr with the indexed expression
 * on the left, the list of the bitmap's conditions, and a list of guards. custom_private has the
 * index's OID, and custom_plans the plan of the bitmap.
 *
 * There may be several bitmaps. The scan can use those whose guard is true, or that have none. The
 * list of conditions is then empty, and the filter has all of them.
 */
extern const CustomScanMethods filtered_scan_methods;
extern const CustomPathMethods filtered_path_methods;

#endif /* HNSWC_FILTERED_H */
