/*
 * join_path.c: makes the path and the plan of a join node.
 *
 * One statement serves users who see all rows and users who see none, so no estimate is right. Each
 * of the node's plans is made for the case in which it does the work: the search with its lookups
 * for many rows that pass, and the pre-filter subplan for few.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_am_d.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/filtered/filtered.h"
#include "planner/join/join.h"
#include "planner/path.h"
#include "planner/replan.h"
#include "planner/searches.h"
#include "planner/unindexed_rows.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/running_plan.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

/*
 * If a nested loop's inner index scan reads at least this number of rows, rejecting a row by that
 * join takes longer than getting one more row from the vector index. So the pre-filter subplan
 * omits the join: see without_long_lookups().
 */
#define LONG_LOOKUP_ROWS 10
/*
 * Penalty factor for a sequential scan of the searched table in the pre-filter subplan.
 * Pre-filtering pays only if at most about 5 % of the rows pass, so plan for that case even if the
 * planner expects all to pass.
 */
#define WHOLE_TABLE_FACTOR 20
/*
 * Penalty factor for unfiltered scans of whole joined tables in the pre-filter subplan. It favors
 * index lookups, between which the subplan can pause to let the vector search continue. It is a
 * power of two, so that dividing by it restores the costs exactly.
 */
#define WHOLE_JOINED_FACTOR 4.0

/*
 * Returns true if a list of RestrictInfos has a condition that can drop rows, which is any but the
 * ON clause of an outer join.
 */
static bool
has_filter(const List *conditions)
{
	ListCell *cell;

	foreach (cell, conditions)
		if (lfirst_node(RestrictInfo, cell)->is_pushed_down)
			return true;
	return false;
}

bool
join_keeps_rows(const Path *path)
{
	const JoinPath *join = (const JoinPath *) path;
	const RelOptInfo *inner;

	if (!IsA(path, NestPath))
		return true;
	inner = join->innerjoinpath->parent;
	if (!join_keeps_rows(join->outerjoinpath) ||
		(join->innerjoinpath->param_info == NULL &&
		 Max(inner->tuples, inner->rows) > MAX_RESCANNED_ROWS))
		return false;
	if (join->jointype != JOIN_LEFT)
		return join->jointype == JOIN_INNER && join->inner_unique &&
			   inner->rtekind == RTE_RELATION && inner->baserestrictinfo == NIL &&
			   !has_filter(inner->joininfo) &&
			   path->rows >= MIN_KEPT_FRACTION * join->outerjoinpath->rows;
	return !has_filter(join->joinrestrictinfo);
}

/*
 * Returns true if all rows satisfy a foreign key at all times: it is validated, and not deferrable.
 * The planner also lists other keys, because it uses them only for estimates.
 */
static bool
foreign_key_holds(const PlannerInfo *root, const ForeignKeyOptInfo *key)
{
	Oid referenced = planner_rt_fetch(key->ref_relid, root)->relid;
	Relation table = table_open(planner_rt_fetch(key->con_relid, root)->relid, NoLock);
	/* copy the list: a catalog lookup may reset the relation cache */
	List *constraints = copyObject(RelationGetFKeyList(table));
	Size size = key->nkeys * sizeof(AttrNumber);
	bool holds = false;
	ListCell *cell;

	table_close(table, NoLock);
	foreach (cell, constraints)
	{
		const ForeignKeyCacheInfo *constraint = lfirst_node(ForeignKeyCacheInfo, cell);
		const FormData_pg_constraint *form;
		HeapTuple tuple;

		if (constraint->confrelid != referenced || constraint->nkeys != key->nkeys ||
			memcmp(constraint->conkey, key->conkey, size) != 0 ||
			memcmp(constraint->confkey, key->confkey, size) != 0)
			continue;
		tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint->conoid));
		if (!HeapTupleIsValid(tuple))
			elog(ERROR, "cache lookup failed for constraint %u", constraint->conoid);
		form = (Form_pg_constraint) GETSTRUCT(tuple);
		holds |= form->convalidated && !form->condeferrable;
		ReleaseSysCache(tuple);
	}
	/* a key that references a partitioned table is also listed for each of its partitions */
	return holds && !get_rel_relispartition(referenced);
}

/*
 * Returns true if each row of the outer side has a join partner, because it references the inner
 * table by a NOT NULL foreign key, and the join has no other condition.
 */
static bool
follows_foreign_key(PlannerInfo *root, const JoinPath *join)
{
	const ParamPathInfo *lookup = join->innerjoinpath->param_info;
	int nconditions = list_length(join->joinrestrictinfo) +
					  (lookup != NULL ? list_length(lookup->ppi_clauses) : 0);
	ListCell *cell;

	foreach (cell, root->fkey_list)
	{
		const ForeignKeyOptInfo *key = lfirst_node(ForeignKeyOptInfo, cell);
		bool follows = key->ref_relid == join->innerjoinpath->parent->relid &&
					   key->nkeys == nconditions &&
					   bms_is_member(key->con_relid, join->outerjoinpath->parent->relids);

		for (int i = 0; follows && i < key->nkeys; i++)
			follows =
				unindexed_is_not_null(root, find_base_rel(root, key->con_relid), key->conkey[i]);
		if (follows && foreign_key_holds(root, key))
			return true;
	}
	return false;
}

/*
 * Returns true if the nested loops in `path`, above a vector index scan, may drop rows of that
 * scan, even if the row estimates say that all are kept.
 */
static bool
joins_filter(PlannerInfo *root, const Path *path)
{
	for (const JoinPath *join = (const JoinPath *) path; IsA(join, NestPath);
		 join = (const JoinPath *) join->outerjoinpath)
		if (join->jointype != JOIN_LEFT && !follows_foreign_key(root, join))
			return true;
	return !join_keeps_rows(path);
}

/* Returns true if the joins evaluate an expression of a table's columns that may raise an error. */
static bool
joins_may_fail(const PlannerInfo *root, const RelOptInfo *rel)
{
	List *exprs = extract_actual_clauses(rel->joininfo, false);
	ListCell *class;
	ListCell *cell;

	foreach (class, root->eq_classes)
		foreach (cell, lfirst_node(EquivalenceClass, class)->ec_sources)
			if (lfirst_node(RestrictInfo, cell)->can_join &&
				bms_overlap(lfirst_node(RestrictInfo, cell)->clause_relids, top_relids(rel)))
				exprs = lappend(exprs, lfirst_node(RestrictInfo, cell)->clause);
	return root->placeholder_list != NIL || !bms_is_empty(rel->lateral_referencers) ||
		   expr_may_fail((Node *) exprs, NULL);
}

/*
 * Makes parameterized scans test a table's own conditions before join conditions that may raise an
 * error. A query may rely on that order, as in kind = 'number' AND value::int = other.id, because
 * it works with the hash join that PostgreSQL might choose without a vector index.
 */
static void
test_own_conditions_first(const PlannerInfo *root)
{
	for (int i = 1; i < root->simple_rel_array_size; i++)
	{
		const RelOptInfo *rel = root->simple_rel_array[i];

		if (rel != NULL && rel->baserestrictinfo != NIL && joins_may_fail(root, rel))
			paths_test_first(rel->baserestrictinfo);
	}
}

/*
 * Returns the RestrictInfos of `rel`, the searched table, that the pre-filter subplan omits to
 * avoid computing distances: conditions on a distance, and with them all others that may raise an
 * error, since a distance condition might have kept the failing rows from them. Row-level security
 * policies are never left out. Returns NIL if an expression in the joins may raise an error,
 * because any condition might be what keeps the failing rows from the joins.
 */
static List *
costly_conditions(const PlannerInfo *root, const RelOptInfo *rel)
{
	List *costly = NIL;
	ListCell *cell;

	foreach (cell, rel->baserestrictinfo)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);

		if (condition->security_level >= root->qual_security_level && !condition->pseudoconstant &&
			expr_may_fail((Node *) condition->clause, NULL))
			costly = lappend(costly, condition);
	}
	if (!expr_has_distance((Node *) extract_actual_clauses(costly, false)) ||
		joins_may_fail(root, rel))
		return NIL;
	return costly;
}

/*
 * If `path` is a bitmap scan of one btree, returns the plain index scan instead, otherwise `path`.
 * The pre-filter subplan can pause after any row of a plain scan, but not while it builds a bitmap.
 */
static Path *
without_bitmap(Path *path)
{
	Path *bitmap = IsA(path, BitmapHeapPath) ? ((BitmapHeapPath *) path)->bitmapqual : NULL;

	if (bitmap == NULL || !IsA(bitmap, IndexPath) ||
		((IndexPath *) bitmap)->indexinfo->relam != BTREE_AM_OID)
		return path;
	bitmap->total_cost = Min(bitmap->total_cost, path->total_cost);
	return bitmap;
}

/*
 * Callback of replan_table() for the searched table. Makes its paths for the pre-filter subplan.
 * They are unordered, omit conditions on a distance if that is safe, and have a penalty on the
 * sequential scan.
 */
static bool
add_prefilter_paths(Replan *replan, RelOptInfo *rel)
{
	/*
	 * The paths need their own RelOptInfo: create_plan() takes conditions and columns from a path's
	 * parent, and by then `rel` has been restored to its original state, which the vector scan
	 * needs.
	 */
	RelOptInfo *copy = makeNode(RelOptInfo);
	List *costly = costly_conditions(replan->root, rel);
	List *unindexed = list_concat(filtered_guarded_conditions(replan->root, rel), costly);
	Path *whole;
	ListCell *cell;

	*copy = *rel;
	copy->baserestrictinfo = list_difference_ptr(rel->baserestrictinfo, unindexed);
	copy->indexlist = NIL;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *index = makeNode(IndexOptInfo);

		*index = *lfirst_node(IndexOptInfo, cell);
		index->rel = copy;
		index->indrestrictinfo = list_difference_ptr(index->indrestrictinfo, costly);
		/* hide the index's order, to avoid a merge join, which would read the whole index */
		index->sortopfamily = NULL;
		if (index->amhasgetbitmap)
			copy->indexlist = lappend(copy->indexlist, index);
	}
	whole = create_seqscan_path(replan->root, copy, NULL, 0);
	whole->total_cost *= WHOLE_TABLE_FACTOR;
	add_path(copy, whole);
	create_index_paths(replan->root, copy);
	copy->baserestrictinfo = list_difference_ptr(rel->baserestrictinfo, costly);
	foreach (cell, copy->pathlist)
		rel->pathlist = lappend(rel->pathlist, without_bitmap(lfirst(cell)));
	return true;
}

/*
 * Returns the target of `rel`, the searched table, in the pre-filter subplan: the columns that the
 * joins need, and `result`, the Vars that the subplan returns. Changes rel->attr_needed until
 * replan_end(), so that the joins pass `result` on.
 */
static PathTarget *
prefilter_columns(Replan *replan, RelOptInfo *rel, const List *result)
{
	PathTarget *target = create_empty_pathtarget();
	Size size = (rel->max_attr - rel->min_attr + 1) * sizeof(Relids);
	Relids output = bms_make_singleton(0);
	ListCell *cell;

	replan_save(replan, rel);
	rel->attr_needed = memcpy(palloc(size), rel->attr_needed, size);
	foreach (cell, rel->reltarget->exprs)
	{
		const Var *column = lfirst(cell);

		if (!IsA(column, Var) ||
			!bms_is_subset(rel->attr_needed[column->varattno - rel->min_attr], output))
			add_new_column_to_pathtarget(target, lfirst(cell));
	}
	foreach (cell, result)
	{
		rel->attr_needed[lfirst_node(Var, cell)->varattno - rel->min_attr] = output;
		add_new_column_to_pathtarget(target, lfirst(cell));
	}
	return set_pathtarget_cost_width(replan->root, target);
}

static void
set_parent(List *paths, RelOptInfo *parent)
{
	ListCell *cell;

	foreach (cell, paths)
		((Path *) lfirst(cell))->parent = parent;
}

/*
 * Multiplies by `factor` the total cost of each unfiltered scan of a whole table, for all tables of
 * the join except `searched`.
 */
static void
scale_whole_scans(const PlannerInfo *root, const RelOptInfo *searched, double factor)
{
	ListCell *table;
	ListCell *cell;

	foreach (table, root->initial_rels)
		foreach (cell, lfirst_node(RelOptInfo, table)->pathlist)
		{
			Path *path = lfirst(cell);

			if (path->parent != searched && path->parent->baserestrictinfo == NIL &&
				(path->pathtype == T_SeqScan ||
				 (IsA(path, IndexPath) && ((IndexPath *) path)->indexclauses == NIL)))
				path->total_cost *= factor;
		}
}

/*
 * Leaves each joined table that has conditions only its cheapest scan, and its lookups. add_path()
 * compares costs fuzzily, so those of the joins would hide the difference, and a sequential scan
 * would win by its startup cost.
 */
static void
keep_cheapest_scans(Replan *replan, const RelOptInfo *searched)
{
	ListCell *table;
	ListCell *cell;

	foreach (table, replan->root->initial_rels)
	{
		RelOptInfo *rel = lfirst(table);

		if (rel == searched || rel->baserestrictinfo == NIL)
			continue;
		replan_save(replan, rel);
		rel->pathlist = list_copy(rel->pathlist);
		foreach (cell, rel->pathlist)
			if (lfirst(cell) != rel->cheapest_total_path &&
				((Path *) lfirst(cell))->param_info == NULL)
				rel->pathlist = foreach_delete_current(rel->pathlist, cell);
		set_cheapest(rel);
	}
}

/*
 * Returns the path of a pre-filter subplan without its topmost nested loops whose inner index scans
 * each read LONG_LOOKUP_ROWS rows or more. The subplan may then also return rows that these joins
 * would drop. The result stays correct, because the rows that the vector scan returns still go
 * through all joins.
 */
static Path *
without_long_lookups(Path *path, const RelOptInfo *table)
{
	while (IsA(path, NestPath))
	{
		Path *outer = ((JoinPath *) path)->outerjoinpath;
		const IndexPath *inner = (const IndexPath *) ((JoinPath *) path)->innerjoinpath;

		if (!IS_JOIN_REL(outer->parent) || !bms_is_member(table->relid, outer->parent->relids) ||
			!IsA(inner, IndexPath) || inner->path.param_info == NULL ||
			inner->indexselectivity * inner->path.parent->tuples < LONG_LOOKUP_ROWS)
			break;
		path = outer;
	}
	return path;
}

/*
 * Returns paths for the "required inputs": the largest joins of tables other than the searched
 * `table` and `skipped` that must have a row for the query to have one. Fetching one row from each
 * can prove the result empty, for which the subplan `prefilter` might read the whole searched
 * table. An input that drives the subplan's nested loops is omitted: if it is empty, the subplan
 * ends at once.
 */
static List *
required_inputs(const PlannerInfo *root, const RelOptInfo *table, const Path *prefilter,
				Relids skipped)
{
	List *rels = list_concat_copy(root->initial_rels, root->join_rel_list);
	Relids excluded = bms_union(table->relids, skipped);
	List *inputs = NIL;
	ListCell *cell;

	while (IsA(prefilter, NestPath) && ((const JoinPath *) prefilter)->joinrestrictinfo == NIL)
		prefilter = ((const JoinPath *) prefilter)->outerjoinpath;
	foreach (cell, root->join_info_list)
		if (lfirst_node(SpecialJoinInfo, cell)->jointype != JOIN_SEMI)
			excluded = bms_union(excluded, lfirst_node(SpecialJoinInfo, cell)->syn_righthand);
	/* go backwards to take the largest joins first: `rels` is ordered by number of tables */
	for (int i = list_length(rels) - 1; i >= 0; i--)
	{
		const RelOptInfo *rel = list_nth(rels, i);

		if (bms_overlap(rel->relids, excluded) || rel->cheapest_total_path->param_info != NULL)
			continue;
		excluded = bms_union(excluded, rel->relids);
		if (!bms_is_subset(prefilter->parent->relids, rel->relids))
			inputs = lappend(inputs, rel->cheapest_total_path);
	}
	return inputs;
}

/*
 * Plans the pre-filter subplan, which returns ctid and tableoid of the rows of `table` that pass
 * the joins. Returns its path followed by those of required_inputs(), or NIL if no subplan is
 * possible. The subplan omits the tables `skipped`, which must not be read twice, and as many as it
 * can of `fetched`, the left-joined tables that only supply columns.
 */
static List *
prefilter_paths(PlannerInfo *root, RelOptInfo *table, Relids skipped, Relids fetched)
{
	Replan replan = replan_begin(root);
	PathTarget *result = create_empty_pathtarget();
	RelOptInfo *copy;
	Path *path = NULL;
	List *required;
	Path **inner;
	ListCell *cell;

	result->exprs =
		list_make2(makeVar(table->relid, SelfItemPointerAttributeNumber, TIDOID, -1, InvalidOid, 0),
				   makeVar(table->relid, TableOidAttributeNumber, OIDOID, -1, InvalidOid, 0));
	replan.root->tuple_fraction = 0;
	replan.root->query_pathkeys = NIL;
	(void) replan_table(&replan, table, prefilter_columns(&replan, table, result->exprs),
						add_prefilter_paths);
	/*
	 * add_prefilter_paths() made the paths for a copy of the RelOptInfo. The planner joins only
	 * paths of the table's own RelOptInfo, so change their parent during the join search.
	 */
	copy = table->cheapest_total_path->parent;
	set_parent(table->pathlist, table);
	keep_cheapest_scans(&replan, table);
	scale_whole_scans(root, table, WHOLE_JOINED_FACTOR);
	(void) replan_joins(&replan);
	scale_whole_scans(root, table, 1 / WHOLE_JOINED_FACTOR);
	set_parent(table->pathlist, copy);
	/* take the smallest join that has all needed tables: the list is ordered by number of tables */
	foreach (cell, replan.root->join_rel_list)
	{
		const RelOptInfo *join = lfirst(cell);
		Relids missing = bms_difference(root->all_baserels, join->relids);

		if (path == NULL && bms_is_subset(skipped, missing) && bms_is_subset(missing, fetched))
			path = join->cheapest_total_path;
	}
	replan_end(&replan);
	if (path == NULL || path->param_info != NULL)
		return NIL;
	required = required_inputs(replan.root, table, path, skipped);
	path = without_long_lookups(path, table);
	/*
	 * Remove a Memoize above the inner scan of `table`. The join keys hardly repeat, and without
	 * the Memoize, read_btree() in join_prefilter.c can take the TIDs directly from the btree,
	 * which is much faster.
	 */
	inner = IsA(path, NestPath) ? &((JoinPath *) path)->innerjoinpath : NULL;
	if (inner != NULL && IsA(*inner, MemoizePath) && (*inner)->parent == table)
		*inner = ((MemoizePath *) *inner)->subpath;
	return lcons(create_projection_path(root, path->parent, path, result), required);
}

/*
 * Returns the tables that a path left-joins without a filter on the result. They only supply
 * columns and cannot drop rows, so the pre-filter subplan does not need them.
 */
static Relids
fetched_tables(const PlannerInfo *root, const Path *path)
{
	Relids fetched = NULL;

	for (; IsA(path, NestPath); path = ((const JoinPath *) path)->outerjoinpath)
	{
		const JoinPath *join = (const JoinPath *) path;

		if (join->jointype == JOIN_LEFT && !has_filter(join->joinrestrictinfo))
			fetched = bms_union(fetched, join->innerjoinpath->parent->relids);
	}
	return bms_intersect(fetched, root->all_baserels);
}

static Plan *
join_plan(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *path, List *tlist, List *clauses,
		  List *plans)
{
	CustomScan *scan = makeNode(CustomScan);

	scan->scan.plan.targetlist = tlist;
	scan->flags = path->flags;
	scan->custom_plans = plans;
	scan->custom_scan_tlist =
		make_tlist_from_pathtarget(((Path *) linitial(path->custom_paths))->pathtarget);
	scan->custom_private = path->custom_private;
	scan->methods = &join_scan_methods;
	return &scan->scan.plan;
}

static const CustomPathMethods join_path_methods = {
	.CustomName = JOIN_NODE_NAME,
	.PlanCustomPath = join_plan,
};

/*
 * Returns the CustomPath of a join node. `search` is the vector scan, `lookups` the nested loops
 * above that scan, and `prefilter` the list of paths from prefilter_paths().
 */
static Path *
make_path(PlannerInfo *root, RelOptInfo *join, const Path *search, Path *lookups, List *prefilter)
{
	CustomPath *path = makeNode(CustomPath);
	PathKey *key = linitial_node(PathKey, search->pathkeys);
	/*
	 * Find a form of the sort key that the join's output can compute. Not every member of the
	 * equivalence class will do: a join condition may equate the distance with a column that is not
	 * returned.
	 */
	const EquivalenceMember *member = find_computable_ec_member(
		root, key->pk_eclass, join->reltarget->exprs, join->relids, false);
	PathTarget *columns = create_empty_pathtarget();
	Oid sortop;

	if (member == NULL)
		elog(ERROR, "could not compute the sort key of a join node");
	sortop = get_opfamily_member(key->pk_opfamily, member->em_datatype, member->em_datatype,
								 PATHKEY_IS_ASCENDING(key) ? BTLessStrategyNumber
														   : BTGreaterStrategyNumber);
	columns->exprs = lcons(member->em_expr, list_copy(join->reltarget->exprs));
	lookups = (Path *) create_projection_path(root, join, lookups,
											  set_pathtarget_cost_width(root, columns));
	path->path.pathtype = T_CustomScan;
	path->path.parent = join;
	path->path.pathtarget = join->reltarget;
	path->path.rows = join->rows;
	path->path.pathkeys = list_make1(key);
	path->path.startup_cost = search->startup_cost;
	path->path.total_cost = lookups->total_cost;
	path->flags = CUSTOMPATH_SUPPORT_PROJECTION;
	path->custom_paths = lcons(lookups, prefilter);
	path->custom_private =
		list_make3_oid(sortop, key->pk_nulls_first, (Oid) Min(search_table_rows(search), OID_MAX));
	path->methods = &join_path_methods;
	return &path->path;
}

/* Removes all paths of a join that get their order from a vector index. */
static void
remove_searches(RelOptInfo *join)
{
	ListCell *cell;

	foreach (cell, join->pathlist)
		if (search_table_rows(lfirst(cell)) > 0)
			join->pathlist = foreach_delete_current(join->pathlist, cell);
	/* declare the join unpartitioned, or the planner would rebuild its paths from partitions */
	join->nparts = 0;
}

/* Does the work of join_path_add(), except for the order of conditions. */
static void
replace_searches(PlannerInfo *root, RelOptInfo *join, double rows)
{
	Path *lookups = search_best_path(root, join);
	Path *search = lookups;
	const Path *exact = search_exact_path(join);
	Relids skipped;

	while (IsA(search, NestPath))
		search = ((JoinPath *) search)->outerjoinpath;
	if (hnsw_filtered_scan == FILTERED_SCAN_OFF || !enable_nestloop || root->tuple_fraction <= 0 ||
		search->parent->rtekind != RTE_RELATION || !joins_filter(root, lookups) ||
		!replan_can_join(root) || !repeatable_expressions(root))
		return;
	skipped = unrepeatable_tables(root);
	if (!join_keeps_rows(lookups) && (lookups = join_lookup_path(root, search, skipped)) == NULL)
		return;
	/* the pre-filter subplan has to read all tables that filter, so they would run twice */
	if (!bms_is_subset(skipped, fetched_tables(root, lookups)))
		return;
	if (exact != NULL && !join_keeps_rows(lookups) &&
		join_lookups_cost_more(root, lookups, rows, exact))
	{
		if (bms_is_empty(skipped))
			remove_searches(join);
		return;
	}
	if (joins_filter(root, lookups))
	{
		List *prefilter =
			prefilter_paths(root, search->parent, skipped, fetched_tables(root, lookups));

		if (prefilter != NIL)
			lookups = make_path(root, join, search, lookups, prefilter);
		else if (!join_keeps_rows(lookups))
			return;
	}
	lookups->parent = join;
	lookups->pathtarget = join->reltarget;
	remove_searches(join);
	add_path(join, lookups);
}

void
join_path_add(PlannerInfo *root, RelOptInfo *join, double rows)
{
	replace_searches(root, join, rows);
	/* this changes the costs of conditions, so it has to follow all planning of the joins */
	test_own_conditions_first(root);
}
