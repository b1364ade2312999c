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
#include "catalog/pg_am_d.h"
#include "index/column/catalog.h"
#include "index/column/definition.h"
#include "nodes/makefuncs.h"
#include "optimizer/cost.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "planner/filtered/filtered.h"
#include "planner/path_use.h"
#include "planner/path.h"
#include "planner/standard_paths.h"
#include "query/expression.h"

/* Maximum number of btrees without a guard. Each adds up to 10 % to the time of a search. */
#define MAX_BTREES 3

int hnsw_filtered_scan = FILTERED_SCAN_ON;

/* A bitmap that a scan may use. */
typedef struct BitmapChoice
{
	Path *path;
	Selectivity selectivity;
	Expr *guard; /* if not NULL, the bitmap has all rows that pass only if this is true */
} BitmapChoice;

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
 * index scans, and can use the RestrictInfos of `more`, too, but not those of `used`.
 */
static List *
bitmap_indexes(const RelOptInfo *rel, const List *more, const List *used)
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
			copy->indrestrictinfo =
				list_concat(list_difference_ptr(info->indrestrictinfo, used), more);
			indexes = lappend(indexes, copy);
		}
	}
	return indexes;
}

/*
 * Returns the bitmap by which PostgreSQL would scan a table, or NULL if there is none. `condition`
 * is added to those of the table, unless it is NULL. The RestrictInfos of `used` are left out.
 */
static BitmapChoice *
find_bitmap(PlannerInfo *root, const RelOptInfo *rel, Expr *condition, const List *used)
{
	RelOptInfo copy = *rel;
	List *more = NIL;
	ListCell *cell;

	foreach (cell, make_ands_implicit(condition))
		more = lappend(more, make_simple_restrictinfo(root, lfirst(cell)));
	copy.baserestrictinfo = list_concat(list_difference_ptr(rel->baserestrictinfo, used), more);
	foreach (cell, standard_paths_of_indexes(root, &copy, bitmap_indexes(rel, more, used)))
	{
		Path *path = lfirst(cell);

		if (IsA(path, BitmapHeapPath) && path->param_info == NULL)
		{
			BitmapChoice *bitmap = palloc0(sizeof(BitmapChoice));
			Cost cost;

			bitmap->path = ((BitmapHeapPath *) path)->bitmapqual;
			cost_bitmap_tree_node(bitmap->path, &cost, &bitmap->selectivity);
			return bitmap;
		}
	}
	return NULL;
}

static int
compare_selectivities(const ListCell *a, const ListCell *b)
{
	Selectivity x = ((const BitmapChoice *) lfirst(a))->selectivity;
	Selectivity y = ((const BitmapChoice *) lfirst(b))->selectivity;

	return (x > y) - (x < y);
}

/* Returns the IndexClauses of a bitmap if it is one scan of a btree, and otherwise NIL. */
static List *
btree_clauses(const BitmapChoice *bitmap)
{
	const IndexPath *path = bitmap != NULL ? (const IndexPath *) bitmap->path : NULL;

	return path != NULL && IsA(path, IndexPath) && path->indexinfo->relam == BTREE_AM_OID
			   ? path->indexclauses
			   : NIL;
}

/*
 * If a bitmap is a btree, returns btrees for the conditions that it leaves. One of them may have
 * far fewer rows, whatever the planner expects. The RestrictInfos of `used` are left out.
 */
static List *
other_btrees(PlannerInfo *root, const RelOptInfo *rel, BitmapChoice *bitmap, List *used)
{
	List *others = NIL;
	ListCell *cell;

	while (btree_clauses(bitmap) != NIL &&
		   list_length(others) + 1 < Min(list_length(rel->baserestrictinfo), MAX_BTREES))
	{
		foreach (cell, btree_clauses(bitmap))
			used = lappend(used, lfirst_node(IndexClause, cell)->rinfo);
		bitmap = find_bitmap(root, rel, NULL, used);
		if (btree_clauses(bitmap) != NIL)
			others = lappend(others, bitmap);
	}
	return others;
}

/* Returns a table's BitmapChoices, the smallest first. Those without a guard come last. */
static List *
find_bitmaps(PlannerInfo *root, const RelOptInfo *rel)
{
	List *guarded = filtered_guarded_conditions(root, rel);
	BitmapChoice *always = find_bitmap(root, rel, NULL, guarded);
	List *bitmaps = always != NULL ? list_make1(always) : NIL;
	ListCell *cell;

	foreach (cell, rel->baserestrictinfo)
	{
		Expr *guard = NULL;
		Expr *condition = filtered_optional_condition(root, rel, lfirst(cell), &guard);
		BitmapChoice *bitmap =
			condition != NULL ? find_bitmap(root, rel, condition, guarded) : NULL;

		if (bitmap != NULL && (always == NULL || bitmap->selectivity < always->selectivity))
		{
			bitmap->guard = guard;
			bitmaps = lappend(bitmaps, bitmap);
		}
	}
	list_sort(bitmaps, compare_selectivities);
	return list_concat(bitmaps, other_btrees(root, rel, always, guarded));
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

/* Makes the plan of a filtered scan. `plans` has a bitmap heap scan for each bitmap. */
static Plan *
filtered_plan(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *path, List *tlist,
			  List *clauses, List *plans)
{
	CustomScan *scan = makeNode(CustomScan);
	List *guards = lthird(path->custom_private);
	int usual = list_length(guards); /* position of the first bitmap without a guard */
	List *conditions = NIL;
	ListCell *cell;

	scan->scan.plan.targetlist = tlist;
	scan->scan.scanrelid = rel->relid;
	scan->flags = path->flags;
	scan->scan.plan.qual = extract_actual_clauses(clauses, false);
	/* the conditions of PostgreSQL's own bitmap come first, because they may guard the others */
	if (usual < list_length(plans))
	{
		scan->scan.plan.qual = bitmap_plan(list_nth(plans, usual))->scan.plan.qual;
		conditions =
			bitmap_conditions(list_nth_node(BitmapHeapPath, path->custom_paths, usual)->bitmapqual);
	}
	if (list_length(plans) > 1)
	{
		scan->scan.plan.qual = list_concat(conditions, scan->scan.plan.qual);
		conditions = NIL;
	}
	foreach (cell, plans)
		scan->custom_plans = lappend(scan->custom_plans, outerPlan(bitmap_plan(lfirst(cell))));
	scan->custom_exprs =
		list_make3(linitial_node(OpExpr, path->custom_private), conditions, guards);
	scan->custom_private =
		list_make1_oid(lsecond_node(IndexOptInfo, path->custom_private)->indexoid);
	scan->methods = &filtered_scan_methods;
	return &scan->scan.plan;
}

const CustomPathMethods filtered_path_methods = {
	.CustomName = "Filtered Vector Scan",
	.PlanCustomPath = filtered_plan,
};

/*
 * Adds a filtered scan of an index and bitmaps to a table's paths, unless rows may be missing.
 * `plain` is the path for the index alone. Such paths are removed: a filtered scan does the same
 * work until it needs the bitmap.
 */
static void
add_filtered_path(PlannerInfo *root, RelOptInfo *rel, IndexPath *plain, const List *bitmaps)
{
	CustomPath *path = makeNode(CustomPath);
	PathUse use = path_use(root, plain);
	List *guards = NIL;
	const BitmapChoice *usual;
	ListCell *cell;

	Assert(list_length(plain->indexorderbys) == 1);
	if (use == PATH_NEVER)
		return;
	foreach (cell, bitmaps)
	{
		const BitmapChoice *bitmap = lfirst(cell);

		path->custom_paths = lappend(
			path->custom_paths, create_bitmap_heap_path(root, rel, bitmap->path, NULL, 1.0, 0));
		if (bitmap->guard != NULL)
			guards = lappend(guards, bitmap->guard);
	}
	path->path.pathtype = T_CustomScan;
	path->path.parent = rel;
	path->path.pathtarget = rel->reltarget;
	path->path.rows = rel->rows;
	path->path.pathkeys = plain->path.pathkeys;
	usual = list_nth(bitmaps, Min(list_length(guards), list_length(bitmaps) - 1));
	filtered_cost(root, plain, usual->path, use, &path->path);
	/* a last resort may lack rows that the query needs */
	if (hnsw_filtered_scan == FILTERED_SCAN_FORCE && use == PATH_FREE)
		path->path.startup_cost = path->path.total_cost = 0;
	path->flags = CUSTOMPATH_SUPPORT_PROJECTION;
	path->custom_private = list_make3(linitial(plain->indexorderbys), plain->indexinfo, guards);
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
	List *bitmaps = NIL;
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
		if (bitmaps == NIL)
			bitmaps = find_bitmaps(root, rel);
		if (bitmaps == NIL)
			return;
		add_filtered_path(root, rel, plain, bitmaps);
	}
}
