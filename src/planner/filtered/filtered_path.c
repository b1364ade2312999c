/*
 * filtered_path.c: adds paths for filtered scans, and makes their plans.
 *
 * Most searches have a WHERE condition, and other indexes often know which rows pass it. PostgreSQL
 * can combine indexes of any kind to a bitmap of these rows, but a bitmap has no order. A filtered
 * scan returns the rows of the bitmap in the order of one of this extension's indexes.
 *
 * The bitmap is the one that PostgreSQL would choose to scan the table. The planner discards that
 * path if another one is cheaper. So find_bitmap() lets the planner create it again, for a copy of
 * the table that has no other paths. Join conditions are not used, because the order of a distance
 * is useless on the inner side of a join.
 *
 * PostgreSQL also makes the plan of a bitmap heap scan. The filtered scan takes two parts of it:
 * the plan of the bitmap and the remaining filter. The latter has all
 * conditions that the bitmap does not imply, in the order that security barriers require.
 */
#include "postgres.h"

#include "am/am.h"
#include "index/column/catalog.h"
#include "index/column/definition.h"
#include "nodes/makefuncs.h"
#include "optimizer/cost.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "planner/filtered/filtered.h"
#include "planner/path_use.h"
#include "planner/path.h"
#include "planner/standard_paths.h"
#include "query/expression.h"

int hnsw_filtered_scan = FILTERED_SCAN_ON;

/*
 * Returns true if the predicate of an index may be evaluated for any row of the table. A filtered
 * scan does that before it evaluates policies and the conditions of views.
 */
static bool
is_predicate_safe(const IndexOptInfo *index)
{
	return expr_is_built_in((Node *) definition_predicate(index->indexoid));
}

/*
 * Returns copies of the table's indexes that support bitmap scans. The copies do not support plain
 * index scans.
 */
static List *
bitmap_indexes(const RelOptInfo *rel)
{
	List *indexes = NIL;
	ListCell *cell;

	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);

		if (info->amhasgetbitmap && !handler_owns_index(info) && is_predicate_safe(info))
		{
			IndexOptInfo *copy = makeNode(IndexOptInfo);

			*copy = *info;
			copy->amhasgettuple = false;
			indexes = lappend(indexes, copy);
		}
	}
	return indexes;
}

/*
 * Returns the bitmap path by which PostgreSQL would scan a table, or NULL if there is none.
 * `indexes` is the result of bitmap_indexes().
 */
static Path *
find_bitmap(PlannerInfo *root, RelOptInfo *rel, List *indexes)
{
	ListCell *cell;

	foreach (cell, standard_paths_of_indexes(root, rel, indexes))
	{
		Path *path = lfirst(cell);

		if (IsA(path, BitmapHeapPath) && path->param_info == NULL)
			return ((BitmapHeapPath *) path)->bitmapqual;
	}
	return NULL;
}

/*
 * Returns the plan node of a bitmap heap scan, without the nodes that PostgreSQL has put above it.
 */
static BitmapHeapScan *
bitmap_plan(Plan *plan)
{
	/*
	 * A Result node tests a condition that is the same for all rows. The planner will put one above
	 * the filtered scan as well.
	 */
	while (IsA(plan, Result) && plan->lefttree != NULL)
		plan = plan->lefttree;
	return castNode(BitmapHeapScan, plan);
}

/*
 * Returns the conditions that the rows of a bitmap pass. Unlike those of a bitmap heap scan, they
 * have each index's predicate before its conditions, which may raise errors for other rows.
 */
static List *
bitmap_conditions(const Path *path)
{
	List *conditions = NIL;
	ListCell *cell;

	if (IsA(path, BitmapAndPath))
	{
		foreach (cell, ((const BitmapAndPath *) path)->bitmapquals)
			conditions = list_concat_unique(conditions, bitmap_conditions(lfirst(cell)));
		return conditions;
	}
	if (IsA(path, BitmapOrPath))
	{
		foreach (cell, ((const BitmapOrPath *) path)->bitmapquals)
			conditions = lappend(conditions, make_ands_explicit(bitmap_conditions(lfirst(cell))));
		return list_length(conditions) > 1 ? list_make1(make_orclause(conditions)) : conditions;
	}
	conditions = list_copy(((const IndexPath *) path)->indexinfo->indpred);
	foreach (cell, ((const IndexPath *) path)->indexclauses)
		conditions = list_append_unique(conditions, lfirst_node(IndexClause, cell)->rinfo->clause);
	return conditions;
}

/* Makes the plan of a filtered scan. `plans` has the plan of the bitmap heap scan. */
static Plan *
filtered_plan(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *path, List *tlist,
			  List *clauses, List *plans)
{
	CustomScan *scan = makeNode(CustomScan);
	BitmapHeapScan *bitmap = bitmap_plan(linitial(plans));

	Assert(bitmap->scan.scanrelid == rel->relid);
	scan->scan.plan.targetlist = tlist;
	scan->scan.plan.qual = bitmap->scan.plan.qual;
	scan->scan.scanrelid = rel->relid;
	scan->flags = path->flags;
	scan->custom_plans = list_make1(bitmap->scan.plan.lefttree);
	scan->custom_exprs = list_make2(
		linitial_node(OpExpr, path->custom_private),
		bitmap_conditions(linitial_node(BitmapHeapPath, path->custom_paths)->bitmapqual));
	scan->custom_private =
		list_make1_oid(lsecond_node(IndexOptInfo, path->custom_private)->indexoid);
	scan->methods = &filtered_scan_methods;
	return &scan->scan.plan;
}

const CustomPathMethods filtered_path_methods = {
	.CustomName = "HNSW Filtered Scan",
	.PlanCustomPath = filtered_plan,
};

/*
 * Adds a filtered scan of an index and a bitmap to a table's paths, unless rows may be missing.
 * `plain` is the path for the index alone. Such paths are removed: a filtered scan does the same
 * work until it needs the bitmap.
 */
static void
add_filtered_path(PlannerInfo *root, RelOptInfo *rel, IndexPath *plain, Path *bitmap)
{
	CustomPath *path = makeNode(CustomPath);
	PathUse use = path_use(root, plain);
	Path *heap;
	ListCell *cell;

	Assert(bitmap->param_info == NULL && list_length(plain->indexorderbys) == 1);
	if (use == PATH_NEVER)
		return;
	heap = (Path *) create_bitmap_heap_path(root, rel, bitmap, NULL, 1.0, 0);
	path->path.pathtype = T_CustomScan;
	path->path.parent = rel;
	path->path.pathtarget = rel->reltarget;
	path->path.rows = rel->rows;
	path->path.pathkeys = plain->path.pathkeys;
	filtered_cost(root, plain, bitmap, use, &path->path);
	if (hnsw_filtered_scan == FILTERED_SCAN_FORCE)
		path->path.startup_cost = path->path.total_cost = 0;
	path->flags = CUSTOMPATH_SUPPORT_PROJECTION;
	path->custom_paths = list_make1(heap);
	path->custom_private = list_make2(linitial(plain->indexorderbys), plain->indexinfo);
	path->methods = &filtered_path_methods;
	foreach (cell, rel->pathlist)
		if (IsA(lfirst(cell), IndexPath) &&
			lfirst_node(IndexPath, cell)->indexinfo == plain->indexinfo)
			rel->pathlist = foreach_delete_current(rel->pathlist, cell);
	add_path(rel, &path->path);
}

const IndexOptInfo *
filtered_path_index(const Path *path, OpExpr **distance)
{
	const CustomPath *filtered = (const CustomPath *) path;
	const IndexPath *plain = (const IndexPath *) path;

	if (IsA(path, CustomPath) && filtered->methods == &filtered_path_methods)
	{
		*distance = linitial_node(OpExpr, filtered->custom_private);
		return lsecond_node(IndexOptInfo, filtered->custom_private);
	}
	if (!IsA(path, IndexPath) || plain->indexorderbys == NIL ||
		!handler_owns_index(plain->indexinfo))
		return NULL;
	*distance = linitial_node(OpExpr, plain->indexorderbys);
	return plain->indexinfo;
}

void
filtered_paths_add(PlannerInfo *root, RelOptInfo *rel)
{
	List *indexes = NIL;
	Path *bitmap = NULL;
	ListCell *cell;

	if (hnsw_filtered_scan == FILTERED_SCAN_OFF || !enable_bitmapscan ||
		root->query_pathkeys == NIL || rel->baserestrictinfo == NIL ||
		!bms_is_empty(rel->lateral_relids))
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);
		IndexPath *plain;

		/* an index with key columns already has a separate graph for the rows of each key */
		if (!handler_owns_index(info) || handler_vector_column(info) > 0 ||
			(info->indpred != NIL && !info->predOK) || !is_predicate_safe(info) ||
			!path_may_read_rows(info))
			continue;
		plain = path_by_distance(root, rel, info);
		if (plain == NULL)
			continue;
		if (indexes == NIL)
			indexes = bitmap_indexes(rel);
		if (indexes != NIL && bitmap == NULL)
			bitmap = find_bitmap(root, rel, indexes);
		if (bitmap == NULL)
			return;
		add_filtered_path(root, rel, plain, bitmap);
	}
}
