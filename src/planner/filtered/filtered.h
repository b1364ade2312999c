/*
 * filtered.h: the filtered scan ("Filtered Vector Scan" in EXPLAIN). This custom scan returns rows
 * in order of distance from a vector index, and uses a bitmap of other indexes to find the rows
 * that pass WHERE.
 *
 *	filtered_path.c      adds the paths and makes the plan
 *	filtered_optional.c  finds conditions that apply only for some parameters
 *	filtered_policy.c    finds and counts the keys of policies with an access list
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

#define FILTERED_SCAN_NAME "Filtered Vector Scan"

/* Values of hnswc.filtered_scan: whether the planner may use filtered scans. */
typedef enum FilteredScanUse
{
	FILTERED_SCAN_OFF,
	FILTERED_SCAN_ON,
	FILTERED_SCAN_FORCE, /* give filtered scans a cost of 0, for tests and comparisons */
} FilteredScanUse;

/* The value of a guard, an int4 expression without columns, for the bitmap that it guards. */
typedef enum GuardValue
{
	GUARD_UNUSABLE, /* the parameters turn the filter off, as a null $1 does in $1 IS NULL OR ... */
	GUARD_USABLE,
	/* usable, but it has to read a long access list first, so only if a search finds few rows */
	GUARD_MANY_KEYS,
} GuardValue;

extern int hnsw_filtered_scan; /* value of hnswc.filtered_scan, a FilteredScanUse */

/* Registers the "Filtered Vector Scan" custom scan. Call it once, when the library is loaded. */
extern void filtered_init(void);

/*
 * Adds a path for a filtered scan of each vector index of `rel` that provides the query's order, if
 * other indexes can build a bitmap for the WHERE conditions. The path replaces the index's ordinary
 * IndexPaths.
 */
extern void filtered_paths_add(PlannerInfo *root, RelOptInfo *rel);

/*
 * If `path` is an ordered scan of a vector index, plain or filtered by a bitmap, returns the index
 * and sets *distance to the ORDER BY expression. Returns NULL for all other paths.
 */
extern const IndexOptInfo *filtered_path_index(const Path *path, OpExpr **distance);

/*
 * Extracts the condition from an optional filter: `owner = $1` from `$1 IS NULL OR owner = $1`.
 * Sets *guard to an expression that yields a GuardValue, here by whether $1 is null. Returns NULL
 * if `restriction` has no such form, or if using the condition in an index scan could raise an
 * error or leak rows that row-level security hides.
 *
 * For a policy with an access list, returns filtered_policy_keys().
 */
extern Expr *filtered_optional_condition(const PlannerInfo *root, const RelOptInfo *rel,
										 const RestrictInfo *restriction, Expr **guard);

/* Tree walker that appends each coalesce() and last arm of rewrite_policies() to a List. */
extern bool filtered_find_policies(Node *expr, void *found);
/*
 * Returns a condition that follows from a policy and has arrays of keys in place of its subqueries,
 * or NULL if rewrite_policies() has added none. `policy` is a condition in the planner. For each
 * array, appends to *are_few a cheap condition without columns that is true only if it is short.
 */
extern Expr *filtered_policy_keys(Expr *policy, List **are_few);
/*
 * Returns the number of keys in the arrays of a running scan's policies, but may stop counting
 * after `most`. Returns INFINITY if an array must not be computed yet, because no row has got as
 * far as its subquery.
 */
extern double filtered_count_keys(const PlanState *scan, double most);

/*
 * Returns the RestrictInfos of a table that must not be used for a bitmap that filters a vector
 * index scan: OR clauses with a comparison value that may raise an error, as in `a = 1 OR b = 1 /
 * $1`. A filter may skip the later arms of an OR, but a bitmap scan evaluates the values of all
 * arms. Returns NIL if PostgreSQL has kept a bitmap path for the table itself, and so accepts that
 * risk.
 */
extern List *filtered_guarded_conditions(const PlannerInfo *root, const RelOptInfo *rel);

/*
 * Sets the costs of `path`, a filtered scan with `bitmap`. `plain` is the path for the vector index
 * alone. `use` is path_use() of `plain`, and tells whether `path` gets a cost penalty. Defined in
 * planner/cost.c.
 */
extern void filtered_cost(PlannerInfo *root, const IndexPath *plain, Path *bitmap, PathUse use,
						  Path *path);

/*
 * Plan and path methods of a filtered scan. In the CustomScan, custom_plans has a plan for each
 * bitmap. custom_exprs has three items: the distance (an OpExpr with the indexed expression on the
 * left), the list of the bitmaps' conditions, and the list of guards. custom_private has the vector
 * index's OID, the table's estimated rows, and for each bitmap the number of its conditions.
 *
 * Guard i yields the GuardValue of bitmap i. Bitmaps after the
 * last guard are always usable. Only these have conditions; the node's qual has all others.
 */
extern const CustomScanMethods filtered_scan_methods;

#endif /* HNSWC_FILTERED_H */
