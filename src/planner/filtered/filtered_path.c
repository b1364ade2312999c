/*
 * filtered_path.c: adds paths for filtered scans, and makes their plans.
 *
 * Most searches have a WHERE condition, and other indexes often know which rows pass it. PostgreSQL
 * can combine indexes of any kind to a bitmap of these rows, but a bitmap has no order. A filtered
 * scan returns the rows of the bitmap in the order of one of this extension's indexes.
 *
 * The bitmap is the one that PostgreSQL would choose for a bitmap heap scan. The planner may
 * already have discarded that path for a cheaper one. So find_bitmap() lets the planner create it
 * again, for a copy of the RelOptInfo that has no other paths. Join conditions are not used,
 * because an order by distance is useless on the inner side of a join.
 *
 * PostgreSQL also makes the BitmapHeapScan plan. The filtered scan takes two parts of it: the child
 * plan that builds the bitmap, and the qual. The qual has all conditions that the bitmap does not
 * imply, in the order that security barriers require.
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

/*
 * Maximum number of btrees that a filtered scan reads alternately to find the one with the fewest
 * matching rows. Btrees for optional filters, such as `$1 IS NULL OR owner = $1`, do not count.
 * Each btree adds up to 10 % to the time of a search.
 */
#define MAX_BTREES 3

int hnsw_filtered_scan = FILTERED_SCAN_ON;

/* One of the alternative bitmaps from which a filtered scan can get the TIDs of matching rows. */
typedef struct BitmapChoice
{
	Path *path;
	Selectivity selectivity;
	/*
	 * A test of parameters, such as $1 IS NOT NULL. Unless it is true at run time, the bitmap may
	 * miss rows that pass WHERE, and must not be used. NULL if the bitmap is always usable.
	 */
	Expr *guard;
} BitmapChoice;

/*
 * Returns true if an index has no predicate, or one without user-defined code. A filtered scan
 * evaluates the predicate before row-level security policies and the conditions of views, so user
 * code in it could see hidden rows.
 */
static bool
is_predicate_safe(const IndexOptInfo *index)
{
	return expr_is_built_in((Node *) definition_predicate(index->indexoid));
}

/*
 * Returns copies of the IndexOptInfos of the table's indexes that can build a bitmap. Plain index
 * scans are disabled in the copies, so that the planner makes only bitmap paths. The RestrictInfos
 * in `more` are added to the clauses that the indexes may use, and those in `used` are removed.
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
 * Returns the bitmap that PostgreSQL would choose for a bitmap heap scan of `rel`, or NULL if there
 * is none. It is planned for the table's restriction clauses, without the RestrictInfos in `used`,
 * and with `condition` unless that is NULL.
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
 * If `bitmap` is a single btree scan, returns BitmapChoices for further btree scans, on conditions
 * that neither `bitmap` nor the RestrictInfo list `used` has. Estimates may be wrong, so the
 * executor reads all these btrees alternately and uses the one with the fewest matching rows.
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

/*
 * Returns the alternative bitmaps (BitmapChoice) from which a filtered scan can learn which rows of
 * `rel` pass WHERE. First come those for optional filters, by increasing number of rows. Then comes
 * the bitmap that PostgreSQL would choose, if any, and then btree scans for conditions that
 * PostgreSQL's bitmap does not use.
 */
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

/* Returns the BitmapHeapScan in `plan`, skipping any gating Result nodes above it. */
static BitmapHeapScan *
bitmap_plan(Plan *plan)
{
	/*
	 * A gating Result tests a pseudoconstant condition. It can be dropped here, because the planner
	 * puts another one above the filtered scan.
	 */
	while (IsA(plan, Result) && plan->lefttree != NULL)
		plan = plan->lefttree;
	return castNode(BitmapHeapScan, plan);
}

/*
 * Returns the conditions that a bitmap path stands for, for rechecking rows. Unlike in a bitmap
 * heap scan's Recheck Cond, a partial index's predicate comes before its index conditions, because
 * these may raise errors for rows that do not satisfy the predicate.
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

/*
 * PlanCustomPath callback: makes the CustomScan of a filtered scan. `plans` has a BitmapHeapScan
 * for each bitmap that the executor may choose. The heap scans are dropped, and their children,
 * which build the bitmaps, become children of the CustomScan.
 */
static Plan *
filtered_plan(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *path, List *tlist,
			  List *clauses, List *plans)
{
	CustomScan *scan = makeNode(CustomScan);
	List *guards = lthird(path->custom_private);
	/*
	 * Position in `plans` of the bitmap that PostgreSQL itself would choose, if any. Before it come
	 * the bitmaps for optional filters, each with an entry in `guards`.
	 */
	int usual = list_length(guards);
	List *conditions = NIL;
	ListCell *cell;

	scan->scan.plan.targetlist = tlist;
	scan->scan.scanrelid = rel->relid;
	scan->flags = path->flags;
	scan->scan.plan.qual = extract_actual_clauses(clauses, false);
	/*
	 * Test the conditions of the bitmap that PostgreSQL would choose before all others, as a bitmap
	 * heap scan does. The other conditions may raise errors for rows outside that bitmap.
	 */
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

static const CustomPathMethods filtered_path_methods = {
	.CustomName = FILTERED_SCAN_NAME,
	.PlanCustomPath = filtered_plan,
};

/*
 * Adds a filtered scan path that combines `plain`, the path for a vector index alone, with a list
 * of BitmapChoices. Does nothing if path_use() forbids the index. Removes the index's plain paths:
 * they have no advantage, because a filtered scan builds its bitmap only on demand.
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
	/*
	 * hnswc.filtered_scan = force makes the planner choose this path, by a cost of 0. That is not
	 * done if the vector index may miss rows that the query needs (use != PATH_FREE).
	 */
	if (hnsw_filtered_scan == FILTERED_SCAN_FORCE && use == PATH_FREE)
		path->path.startup_cost = path->path.total_cost = 0;
	path->flags = CUSTOMPATH_SUPPORT_PROJECTION;
	path->custom_private = list_make3(linitial(plain->indexorderbys), plain->indexinfo, guards);
	path->methods = &filtered_path_methods;
	path_remove_all(rel, plain->indexinfo);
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

	/* enable_bitmapscan does not count: frameworks turn it off to get the vector index */
	if (hnsw_filtered_scan == FILTERED_SCAN_OFF || root->query_pathkeys == NIL ||
		rel->baserestrictinfo == NIL || !bms_is_empty(rel->lateral_relids))
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);
		IndexPath *plain;

		/*
		 * Among others, skip indexes that have key columns. They already filter by those columns,
		 * because they search each tenant's rows separately.
		 */
		if (!handler_owns_index(info) || handler_vector_column(info) > 0 ||
			(info->indpred != NIL && !info->predOK) || !is_predicate_safe(info))
			continue;
		plain = path_by_distance(root, rel, info);
		if (plain == NULL || !path_may_read_rows(root, plain))
			continue;
		if (bitmaps == NIL)
			bitmaps = find_bitmaps(root, rel);
		if (bitmaps == NIL)
			return;
		add_filtered_path(root, rel, plain, bitmaps);
	}
}
