/*
 * filtered_path.c: adds paths for filtered scans, and makes their plans.
 *
 * Most searches have a WHERE condition, and other indexes often know which rows pass it. PostgreSQL
 * can combine indexes of any kind to a bitmap of these rows, but a bitmap has no order. A filtered
 * scan returns the rows of the bitmap in the order of one of this extension's indexes.
 *
 * The first bitmaps are the inputs of the one that PostgreSQL would choose for a bitmap heap scan.
 * The planner may already have discarded that path for a cheaper one. So find_bitmap() lets the
 * planner create it again, for a copy of the RelOptInfo that has no other paths. Join conditions
 * are not used, because an order by distance is useless on the inner side of a join.
 *
 * PostgreSQL also makes the BitmapHeapScan plan, for the AND of all bitmaps. The filtered scan
 * takes two parts of it: the plans that build the bitmaps, and the qual. The qual has all
 * conditions that the bitmaps do not imply, in the order that security barriers require.
 */
#include "postgres.h"

#include "am/am.h"
#include "index/column/catalog.h"
#include "index/column/definition.h"
#include "nodes/makefuncs.h"
#include "optimizer/cost.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "planner/filtered/filtered.h"
#include "planner/key_paths.h"
#include "planner/match_paths.h"
#include "planner/path_use.h"
#include "planner/path.h"
#include "planner/standard_paths.h"
#include "query/expression.h"

/*
 * Bitmaps that PostgreSQL would not choose are added while there are fewer than this number. Those
 * for optional filters, such as `$1 IS NULL OR owner = $1`, do not count. Each may add 10 % to the
 * time of a search.
 */
#define MAX_BITMAPS 4

int hnsw_filtered_scan = FILTERED_SCAN_ON;

/* The bitmaps from which a filtered scan can get the TIDs of matching rows. */
typedef struct Bitmaps
{
	List *optional;   /* Paths for optional filters */
	List *guards;     /* for each of these, an expression that yields its GuardValue */
	List *always;     /* the other Paths */
	List *conditions; /* of `always` */
	Path *usual;      /* the bitmap by which the scan's cost is estimated; NULL if there is none */
} Bitmaps;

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
bitmap_indexes(PlannerInfo *root, const RelOptInfo *rel, const List *more, const List *used)
{
	List *indexes = NIL;
	ListCell *cell;

	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);
		IndexOptInfo *copy = NULL;

		if (handler_owns_index(info))
			copy = match_required_index(root, info, used);
		else if (info->amhasgetbitmap)
			copy = memcpy(makeNode(IndexOptInfo), info, sizeof(IndexOptInfo));
		if (copy == NULL || !is_predicate_safe(info))
			continue;
		copy->amhasgettuple = false;
		copy->indrestrictinfo = list_concat(list_difference_ptr(copy->indrestrictinfo, used), more);
		indexes = lappend(indexes, copy);
	}
	return indexes;
}

/*
 * Returns the bitmap that PostgreSQL would choose for a bitmap heap scan of `rel`, or NULL if there
 * is none. It is planned for the table's restriction clauses, without the RestrictInfos in `used`,
 * and with `condition` unless that is NULL.
 */
static Path *
find_bitmap(PlannerInfo *root, const RelOptInfo *rel, Expr *condition, const List *used)
{
	RelOptInfo copy = *rel;
	List *more = NIL;
	ListCell *cell;

	foreach (cell, make_ands_implicit(condition))
		more = lappend(more, make_simple_restrictinfo(root, lfirst(cell)));
	copy.baserestrictinfo = list_concat(list_difference_ptr(rel->baserestrictinfo, used), more);
	foreach (cell, standard_paths_of_indexes(root, &copy, bitmap_indexes(root, rel, more, used)))
	{
		Path *path = lfirst(cell);

		if (IsA(path, BitmapHeapPath) && path->param_info == NULL &&
			match_is_usable(((BitmapHeapPath *) path)->bitmapqual))
			return ((BitmapHeapPath *) path)->bitmapqual;
	}
	return NULL;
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

/* Returns the inputs of a BitmapAnd, or the bitmap itself, except those without a new condition. */
static List *
new_inputs(Path *bitmap, const List *known)
{
	List *inputs = NIL;
	ListCell *cell;

	if (bitmap == NULL)
		return NIL;
	if (!IsA(bitmap, BitmapAndPath))
		return list_difference(bitmap_conditions(bitmap), known) != NIL ? list_make1(bitmap) : NIL;
	foreach (cell, ((BitmapAndPath *) bitmap)->bitmapquals)
		inputs = list_concat(inputs, new_inputs(lfirst(cell), known));
	return inputs;
}

/*
 * Finds a bitmap for each condition that an index serves, beginning with those that PostgreSQL
 * would choose. Estimates may be wrong, so the executor decides which of them it reads. The search
 * itself tests the RestrictInfos in `applied`.
 */
static Bitmaps
find_bitmaps(PlannerInfo *root, const RelOptInfo *rel, const List *applied)
{
	List *guarded = list_concat(filtered_guarded_conditions(root, rel), applied);
	Bitmaps found = {.usual = find_bitmap(root, rel, NULL, guarded)};
	ListCell *cell;

	for (List *inputs = new_inputs(found.usual, NIL); inputs != NIL;)
	{
		List *used = list_copy(guarded);

		found.always = list_concat(found.always, inputs);
		foreach (cell, inputs)
			found.conditions = list_concat(found.conditions, bitmap_conditions(lfirst(cell)));
		foreach (cell, rel->baserestrictinfo)
			if (list_member(found.conditions, lfirst_node(RestrictInfo, cell)->clause))
				used = lappend(used, lfirst(cell));
		if (list_length(found.always) >= MAX_BITMAPS ||
			list_length(used) >= list_length(rel->baserestrictinfo))
			break;
		inputs = new_inputs(find_bitmap(root, rel, NULL, used), found.conditions);
	}
	foreach (cell, rel->baserestrictinfo)
	{
		Expr *guard = NULL;
		Expr *condition = filtered_optional_condition(root, rel, lfirst(cell), &guard);
		Path *bitmap = condition != NULL ? find_bitmap(root, rel, condition, guarded) : NULL;

		found.optional = list_concat(found.optional, new_inputs(bitmap, found.conditions));
		while (list_length(found.guards) < list_length(found.optional))
			found.guards = lappend(found.guards, copyObjectImpl(guard));
	}
	if (found.always == NIL)
		found.usual = found.optional != NIL ? llast(found.optional) : NULL;
	return found;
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
 * PlanCustomPath callback: makes the CustomScan of a filtered scan. `plans` has a BitmapHeapScan
 * for each guard, and one for the AND of the other bitmaps, if there are any. The heap scans and
 * the BitmapAnd are dropped, and their inputs become children of the CustomScan.
 */
static Plan *
filtered_plan(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *path, List *tlist,
			  List *clauses, List *plans)
{
	CustomScan *scan = makeNode(CustomScan);
	List *guards = lthird(path->custom_private);
	List *conditions = NIL;
	ListCell *cell;

	scan->scan.plan.targetlist = tlist;
	scan->scan.scanrelid = rel->relid;
	scan->flags = path->flags;
	scan->scan.plan.qual = extract_actual_clauses(clauses, false);
	scan->custom_private =
		list_make2_oid(lsecond_node(IndexOptInfo, path->custom_private)->indexoid,
					   (Oid) Min(rel->tuples, OID_MAX));
	for (int i = 0; i < list_length(guards); i++)
	{
		scan->custom_plans =
			lappend(scan->custom_plans, outerPlan(bitmap_plan(list_nth(plans, i))));
		scan->custom_private = lappend_oid(scan->custom_private, 0);
	}
	/*
	 * The bitmaps' conditions are tested before all others, as in a bitmap heap scan. The other
	 * conditions may raise errors for rows outside the bitmaps.
	 */
	if (list_length(guards) < list_length(plans))
	{
		Plan *all = outerPlan(bitmap_plan(llast(plans)));

		scan->scan.plan.qual = bitmap_plan(llast(plans))->scan.plan.qual;
		scan->custom_plans =
			list_concat(scan->custom_plans,
						IsA(all, BitmapAnd) ? ((BitmapAnd *) all)->bitmapplans : list_make1(all));
	}
	foreach (cell, (List *) lfourth(path->custom_private))
	{
		List *own = bitmap_conditions(lfirst(cell));

		conditions = list_concat(conditions, own);
		scan->custom_private = lappend_oid(scan->custom_private, list_length(own));
	}
	scan->custom_exprs =
		list_make3(linitial_node(OpExpr, path->custom_private), conditions, guards);
	scan->methods = &filtered_scan_methods;
	return &scan->scan.plan;
}

static const CustomPathMethods filtered_path_methods = {
	.CustomName = FILTERED_SCAN_NAME,
	.PlanCustomPath = filtered_plan,
};

/*
 * Adds a filtered scan path that combines `plain`, the path for a vector index alone, with some
 * bitmaps. Does nothing if path_use() forbids the index. Removes the index's plain paths:
 * they have no advantage, because a filtered scan builds its bitmap only on demand.
 */
static void
add_filtered_path(PlannerInfo *root, RelOptInfo *rel, IndexPath *plain, const Bitmaps *bitmaps)
{
	CustomPath *path = makeNode(CustomPath);
	PathUse use = path_use(root, plain);
	List *inputs = list_copy(bitmaps->optional);
	ListCell *cell;

	Assert(list_length(plain->indexorderbys) == 1);
	if (use == PATH_NEVER)
		return;
	if (bitmaps->always != NIL)
		inputs = lappend(inputs, list_length(bitmaps->always) > 1
									 ? (Path *) create_bitmap_and_path(root, rel, bitmaps->always)
									 : linitial(bitmaps->always));
	foreach (cell, inputs)
		path->custom_paths = lappend(
			path->custom_paths, create_bitmap_heap_path(root, rel, lfirst(cell), NULL, 1.0, 0));
	path->path.pathtype = T_CustomScan;
	path->path.parent = rel;
	path->path.pathtarget = rel->reltarget;
	path->path.rows = rel->rows;
	path->path.pathkeys = plain->path.pathkeys;
	filtered_cost(root, plain, bitmaps->usual, use, &path->path);
	/*
	 * hnswc.filtered_scan = force makes the planner choose this path, by a cost of 0. That is not
	 * done if the vector index may miss rows that the query needs (use != PATH_FREE).
	 */
	if (hnsw_filtered_scan == FILTERED_SCAN_FORCE && use == PATH_FREE)
		path->path.startup_cost = path->path.total_cost = 0;
	path->flags = CUSTOMPATH_SUPPORT_PROJECTION;
	path->custom_private = list_make4(linitial(plain->indexorderbys), plain->indexinfo,
									  bitmaps->guards, bitmaps->always);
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
	ListCell *cell;

	/* enable_bitmapscan does not count: frameworks turn it off to get the vector index */
	if (hnsw_filtered_scan == FILTERED_SCAN_OFF || root->query_pathkeys == NIL ||
		rel->baserestrictinfo == NIL || !bms_is_empty(rel->lateral_relids))
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);
		IndexPath *plain;
		Bitmaps bitmaps;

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
		bitmaps = find_bitmaps(root, rel, key_required_words(info));
		if (bitmaps.usual != NULL)
			add_filtered_path(root, rel, plain, &bitmaps);
	}
}
