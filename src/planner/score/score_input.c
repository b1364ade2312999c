/*
 * score_input.c: makes the input of a score node: the rows of a query level, nearest first.
 *
 * The planner has made its paths for the order of the score, and could not use vector indexes,
 * whose scans may miss rows. So the table with the vectors, its partitions and the joins are
 * planned once more, for a copy of the query level that just has ORDER BY distance with a LIMIT.
 * The table's own paths are put back afterwards.
 */
#include "postgres.h"

#include <math.h>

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
#include "planner/key_choice.h"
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
#include "query/expression.h"
#include "query/left_out.h"
#include "utils/typcache.h"

/* State for making a path that returns the rows of a query level nearest first. */
typedef struct InputPlanning
{
	/*
	 * State of planning the query again as ORDER BY distance LIMIT n. Must be first, because
	 * add_table_paths() casts its Replan pointer to this struct.
	 */
	Replan replan;
	const ScoreInput *input;
	double budget; /* rows to read from vector indexes before falling back to a full sort */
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

/*
 * Turns `search`, a copy of a query level's PlannerInfo, into ORDER BY `key` LIMIT `rows` without
 * grouping or DISTINCT, so that vector indexes can be used for it.
 */
static void
make_plain_search(PlannerInfo *search, PathKey *key, double rows)
{
	Query *query = makeNode(Query);

	*query = *search->parse;
	query->groupClause = query->distinctClause = NIL;
	query->hasAggs = query->hasDistinctOn = false;
	query->limitCount = expr_int8((int64) ceil(rows));
	query->limitOffset = NULL;
	query->limitOption = LIMIT_OPTION_COUNT;
	search->parse = query;
	search->hasHavingQual = false;
	search->query_pathkeys = search->sort_pathkeys = list_make1(key);
	search->tuple_fraction = search->limit_tuples = rows;
}

/*
 * Returns true if it is safe to sort a table by a distance before the joins. The distance could
 * raise an error, as for mismatched dimensions, on a row that a join would have dropped. So the
 * query must have no joins, or the vector must be a column with declared dimensions.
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

/*
 * Callback of replan_table() for a plain table or leaf partition. Adds index paths in the order of
 * the distance, and adds this table's share to planning->budget. Without a usable index, adds a
 * sequential scan. Returns false if the table's rows cannot safely be supplied in distance order.
 */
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
	key_choice_make(root, rel);
	paths_add(root, rel);
	filtered_paths_add(root, rel);
	paths_test_predicates_first(root, rel);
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
	/*
	 * A partition without a usable index has to be scanned and sorted. No index then proves that it
	 * has no null or zero vectors, so give up if the plan is correct only without such rows,
	 * because their score might not sort last. `marks` is nonzero in that case.
	 */
	add_path(rel, create_seqscan_path(root, rel, NULL, 0));
	return marks == 0 && may_sort_table(root, planning->input->distance);
}

/*
 * Adds members for all partitions or children of a table to the distance's equivalence class,
 * root->eq_classes[eclass], so that their paths can be recognized as sorted by the distance.
 */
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
 * Returns the path in the order of root->query_pathkeys that is cheapest for the first
 * root->limit_tuples rows, or NULL if no path has that order.
 */
static Path *
cheapest_ordered(const PlannerInfo *root, const RelOptInfo *rel)
{
	return get_cheapest_fractional_path_for_pathkeys(rel->pathlist, root->query_pathkeys, NULL,
													 root->limit_tuples / Max(rel->rows, 1));
}

/*
 * Plans the table with the vectors, `rel`, and its joins once more. Returns a path that yields the
 * joined rows nearest first, with the columns needed for `target`, or NULL if there is none.
 */
static Path *
plan_input(InputPlanning *planning, RelOptInfo *rel, const PathTarget *target)
{
	PlannerInfo *root = planning->replan.root;
	bool is_alone = bms_equal(rel->relids, root->all_baserels);
	PathTarget *columns = create_empty_pathtarget();
	Path *scan;
	RelOptInfo *all;
	Path *join;

	/*
	 * In a query without joins, the planner has already replaced rel->reltarget by the query's
	 * output expressions. So take the needed columns from `target`.
	 */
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
	/*
	 * Joins make each scanned row more expensive, so reduce the budget. A join node needs no
	 * reduction: if the joins drop many rows, it gives the scan a TID set.
	 */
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
	/*
	 * Plan with a LIMIT of at most half of the table's rows. path_use() avoids an index if too few
	 * rows may be found for the LIMIT, but the score node handles that case at run time, by the
	 * exact plan.
	 */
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
