/*
 * score_input.c: makes the input of a score node: the rows of a query level, nearest first.
 *
 * The planner has made its paths for another order, and could not use paths that lack rows. So the
 * table with the vectors, its partitions and the joins are planned once more, for a copy of the
 * query level that is a plain search with a LIMIT. The table's own paths are put back afterwards.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "catalog/pg_class.h"
#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/prefer_search.h"
#include "planner/filtered/filtered.h"
#include "planner/join/join.h"
#include "planner/path.h"
#include "planner/replan.h"
#include "planner/score/score_node.h"
#include "planner/searches.h"
#include "planner/standard_paths.h"
#include "planner/unindexed_rows.h"
#include "query/chain.h"
#include "query/left_out.h"
#include "utils/typcache.h"

typedef struct InputPlanning
{
	Replan replan; /* of the plain search; has to be the first field */
	const ScoreInput *input;
	double budget;
} InputPlanning;

PathKey *
score_pathkey(PlannerInfo *root, Node *expr, bool descending, bool nulls_first)
{
	Oid less = lookup_type_cache(exprType(expr), TYPECACHE_LT_OPR)->lt_opr;
	PathKey *key = linitial(BUILD_EXPRESSION_PATHKEY(root, (Expr *) expr, less, NULL));

	if (key->pk_eclass->ec_has_const)
		return NULL;
	return make_canonical_pathkey(root, key->pk_eclass, key->pk_opfamily,
								  descending ? BTGreaterStrategyNumber : BTLessStrategyNumber,
								  nulls_first);
}

/* Makes the copy of a query level take only the first `rows` rows in the order of `key`. */
static void
make_plain_search(PlannerInfo *search, PathKey *key, double rows)
{
	Query *query = makeNode(Query);

	*query = *search->parse;
	query->groupClause = query->distinctClause = NIL;
	query->hasAggs = query->hasDistinctOn = false;
	query->limitOption = LIMIT_OPTION_COUNT;
	search->parse = query;
	search->hasHavingQual = false;
	search->query_pathkeys = search->sort_pathkeys = list_make1(key);
	search->tuple_fraction = search->limit_tuples = rows;
}

/*
 * Returns true if a distance may be computed for all rows that pass their table's filter. A join
 * may drop rows for which it fails, unless its argument is a column with fixed dimensions.
 */
static bool
may_sort_table(const PlannerInfo *root, Node *distance)
{
	DistanceCall call;
	Node *element;

	(void) distance_call(distance, &call);
	element = contain_var_clause(call.left) ? call.left : call.right;
	return bms_membership(root->all_baserels) == BMS_SINGLETON ||
		   (IsA(element, Var) && exprTypmod(element) >= 0);
}

/* Gives a table without children its ordered paths. Returns false if it cannot be read. */
static bool
add_table_paths(Replan *replan, RelOptInfo *rel)
{
	InputPlanning *planning = (InputPlanning *) replan;
	PlannerInfo *root = replan->root;
	int marks = planning->input->marks;
	const IndexOptInfo *index = NULL;
	OpExpr *distance;
	ListCell *cell;

	if (rel->rtekind != RTE_RELATION)
		return false;
	paths_add(root, rel);
	filtered_paths_add(root, rel);
	paths_test_predicates_first(root, rel);
	prefer_keys(root, rel);
	foreach (cell, rel->pathlist)
	{
		index = filtered_path_index(lfirst(cell), &distance);
		if (!score_may_use(lfirst(cell)) ||
			!unindexed_none(root, index, distance, marks & LEFT_OUT_NO_NULL,
							marks & LEFT_OUT_NO_ZERO))
			rel->pathlist = foreach_delete_current(rel->pathlist, cell);
	}
	if (rel->pathlist != NIL)
	{
		planning->budget += score_budget(root, index, IsA(linitial(rel->pathlist), CustomPath));
		return true;
	}
	/* a partition without an index is sorted; nothing is known about its nulls and zero vectors */
	add_path(rel, create_seqscan_path(root, rel, NULL, 0));
	return marks == 0 && may_sort_table(root, planning->input->distance);
}

/* Tells the planner how a table's descendants compute the distance, root->eq_classes[eclass]. */
static void
translate_distance(PlannerInfo *root, const RelOptInfo *parent, int eclass)
{
	RelOptInfo copy = *parent;
	ListCell *cell;

	copy.eclass_indexes = bms_make_singleton(eclass);
	foreach (cell, standard_paths_children(root, parent))
	{
		RelOptInfo *child = lfirst(cell);

		if (!bms_is_member(eclass, child->eclass_indexes))
			add_child_rel_equivalences(root, root->append_rel_array[child->relid], &copy, child);
		translate_distance(root, child, eclass);
	}
}

/*
 * Returns the cheapest path of a relation for the rows that are read, or NULL if none is ordered.
 */
static Path *
cheapest_ordered(const PlannerInfo *root, const RelOptInfo *rel)
{
	return get_cheapest_fractional_path_for_pathkeys(rel->pathlist, root->query_pathkeys, NULL,
													 root->limit_tuples / Max(rel->rows, 1));
}

/* Returns the ordered path for a table and its joins, or NULL. */
static Path *
plan_input(InputPlanning *planning, RelOptInfo *rel, const PathTarget *target)
{
	PlannerInfo *root = planning->replan.root;
	bool is_alone = bms_equal(rel->relids, root->all_baserels);
	PathTarget *columns = create_empty_pathtarget();
	Path *scan;
	RelOptInfo *all;
	Path *join;

	/* if the table is alone, the planner has replaced its columns by the query's expressions */
	add_new_columns_to_pathtarget(
		columns, is_alone ? pull_var_clause((Node *) target->exprs, PVC_INCLUDE_PLACEHOLDERS)
						  : rel->reltarget->exprs);
	if (!(is_alone || replan_can_join(root)) ||
		!replan_table(&planning->replan, rel, set_pathtarget_cost_width(root, columns),
					  add_table_paths))
		return NULL;
	scan = cheapest_ordered(root, rel);
	if (scan == NULL || is_alone)
		return scan;
	all = replan_joins(&planning->replan);
	if (search_best_path(root, all) != NULL)
		join_path_add(root, all, planning->budget);
	join = search_best_path(root, all);
	if (join == NULL)
		join = cheapest_ordered(root, all);
	/* a join node limits the rows that it drops by itself */
	if (join != NULL && !search_is_join_node(join))
		planning->budget = score_join_budget(planning->budget, scan, join);
	return join;
}

Path *
score_input_path(PlannerInfo *root, const ScoreInput *input, PathTarget *target, double *budget)
{
	InputPlanning planning = {.input = input};
	RelOptInfo *rel;
	PathKey *key;
	Path *path;
	int eclass = 0;
	int relid;

	if (!bms_get_singleton_member(pull_varnos(root, input->distance), &relid))
		return NULL;
	rel = find_base_rel(root, relid);
	if (IS_DUMMY_REL(rel) || !bms_is_empty(rel->lateral_relids) ||
		(key = score_pathkey(root, input->distance, input->is_similarity, false)) == NULL)
		return NULL;
	/* path_use() avoids an index that would not meet the LIMIT, but the node handles that itself */
	planning.replan = replan_begin(root);
	make_plain_search(planning.replan.root, key, Min(input->rows, Max(rel->rows / 2, 1)));
	while (list_nth(root->eq_classes, eclass) != key->pk_eclass)
		eclass++;
	translate_distance(root, rel, eclass);
	path = plan_input(&planning, rel, target);
	replan_end(&planning.replan);
	*budget = planning.budget;
	return path == NULL ? NULL : (Path *) create_projection_path(root, path->parent, path, target);
}
