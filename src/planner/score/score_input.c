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
#include "optimizer/appendinfo.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/adaptive.h"
#include "planner/filtered/filtered.h"
#include "planner/path.h"
#include "planner/score/score_node.h"
#include "planner/unindexed_rows.h"
#include "query/chain.h"
#include "query/left_out.h"
#include "utils/typcache.h"

typedef struct InputPlanning
{
	PlannerInfo *root; /* the plain search */
	const ScoreInput *input;
	int eclass;  /* position of the distance in root->eq_classes */
	List *saved; /* copies of the RelOptInfos, from before their paths were replaced */
	double budget;
} InputPlanning;

static bool replace_paths(InputPlanning *planning, RelOptInfo *rel, PathTarget *target);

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

/* Returns a copy of a query level that only takes the first `rows` rows in the order of `key`. */
static PlannerInfo *
plain_search(const PlannerInfo *root, PathKey *key, double rows)
{
	PlannerInfo *search = makeNode(PlannerInfo);
	Query *query = makeNode(Query);

	*query = *root->parse;
	query->groupClause = query->distinctClause = NIL;
	query->hasAggs = query->hasDistinctOn = false;
	query->limitOption = LIMIT_OPTION_COUNT;
	*search = *root;
	search->parse = query;
	search->hasHavingQual = false;
	search->query_pathkeys = search->sort_pathkeys = list_make1(key);
	search->tuple_fraction = search->limit_tuples = rows;
	search->join_rel_list = NIL;
	search->join_rel_hash = NULL;
	return search;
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
add_table_paths(InputPlanning *planning, RelOptInfo *rel)
{
	PlannerInfo *root = planning->root;
	int marks = planning->input->marks;
	const IndexOptInfo *index = NULL;
	OpExpr *distance;
	ListCell *cell;

	if (rel->rtekind != RTE_RELATION)
		return false;
	paths_add(root, rel);
	filtered_paths_add(root, rel);
	paths_test_predicates_first(root, rel);
	adaptive_prefer_keys(root, rel);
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
		planning->budget += score_budget(root, index);
		return true;
	}
	/* a partition without an index is sorted; nothing is known about its nulls and zero vectors */
	add_path(rel, create_seqscan_path(root, rel, NULL, 0));
	return marks == 0 && may_sort_table(root, planning->input->distance);
}

/* Tells the planner how the distance is computed from the columns of a child, unless it knows. */
static void
translate_distance(InputPlanning *planning, AppendRelInfo *append, const RelOptInfo *parent,
				   RelOptInfo *child)
{
	RelOptInfo copy = *parent;

	copy.eclass_indexes = bms_make_singleton(planning->eclass);
	if (!bms_is_member(planning->eclass, child->eclass_indexes))
		add_child_rel_equivalences(planning->root, append, &copy, child);
}

/* Gives a table the paths that merge its children. Returns false if one cannot be read. */
static bool
add_parent_paths(InputPlanning *planning, RelOptInfo *rel)
{
	PlannerInfo *root = planning->root;
	List *children = NIL;
	ListCell *cell;

	foreach (cell, root->append_rel_list)
	{
		AppendRelInfo *append = lfirst_node(AppendRelInfo, cell);
		RelOptInfo *child = root->simple_rel_array[append->child_relid];
		PathTarget *target;

		if (append->parent_relid != rel->relid || child == NULL || IS_DUMMY_REL(child))
			continue;
		target = copy_pathtarget(rel->reltarget);
		target->exprs = (List *) adjust_appendrel_attrs(root, (Node *) target->exprs, 1, &append);
		translate_distance(planning, append, rel, child);
		if (!replace_paths(planning, child, target))
			return false;
		children = lappend(children, child);
	}
	add_paths_to_append_rel(root, rel, children);
	return true;
}

/* Keeps a copy of a table's RelOptInfo, which score_input_path() puts back. */
static void
save_table(InputPlanning *planning, const RelOptInfo *rel)
{
	RelOptInfo *saved = makeNode(RelOptInfo);

	*saved = *rel;
	/* the first copy is put back last */
	planning->saved = lcons(saved, planning->saved);
}

/* Replaces a table's paths by ordered ones with these columns. Returns false if that fails. */
static bool
replace_paths(InputPlanning *planning, RelOptInfo *rel, PathTarget *target)
{
	save_table(planning, rel);
	rel->reltarget = target;
	rel->pathlist = rel->partial_pathlist = rel->ppilist = NIL;
	rel->consider_startup = true;
	rel->consider_parallel = false;
	if (planner_rt_fetch(rel->relid, planning->root)->inh ? !add_parent_paths(planning, rel)
														  : !add_table_paths(planning, rel))
		return false;
	set_cheapest(rel);
	return true;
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

/* Returns true if the planner has joined all tables of a query level in one exhaustive search. */
static bool
can_join_again(const PlannerInfo *root)
{
	int ntables = bms_num_members(root->all_baserels);

	return list_length(root->initial_rels) == ntables && ntables < geqo_threshold;
}

/* Returns the ordered path for a table and its joins, or NULL. */
static Path *
plan_input(InputPlanning *planning, RelOptInfo *rel, const PathTarget *target)
{
	PlannerInfo *root = planning->root;
	bool is_alone = bms_equal(rel->relids, root->all_baserels);
	PathTarget *columns = create_empty_pathtarget();
	Path *scan;
	Path *join;
	ListCell *cell;

	/* if the table is alone, the planner has replaced its columns by the query's expressions */
	add_new_columns_to_pathtarget(
		columns, is_alone ? pull_var_clause((Node *) target->exprs, PVC_INCLUDE_PLACEHOLDERS)
						  : rel->reltarget->exprs);
	if (!(is_alone || can_join_again(root)) ||
		!replace_paths(planning, rel, set_pathtarget_cost_width(root, columns)))
		return NULL;
	scan = cheapest_ordered(root, rel);
	if (scan == NULL || is_alone)
		return scan;
	/*
	 * In a parameterized join of partitions, PostgreSQL 15 makes the wrong condition key = key from
	 * a sort key that has columns of several tables.
	 */
	foreach (cell, root->initial_rels)
	{
		save_table(planning, lfirst(cell));
		lfirst_node(RelOptInfo, cell)->consider_partitionwise_join = false;
	}
	join = cheapest_ordered(
		root, standard_join_search(root, list_length(root->initial_rels), root->initial_rels));
	if (join != NULL)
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
	ListCell *cell;
	int relid;

	if (!bms_get_singleton_member(pull_varnos(root, input->distance), &relid))
		return NULL;
	rel = find_base_rel(root, relid);
	if (IS_DUMMY_REL(rel) || !bms_is_empty(rel->lateral_relids) ||
		(key = score_pathkey(root, input->distance, input->is_similarity, false)) == NULL)
		return NULL;
	/* path_use() avoids an index that would not meet the LIMIT, but the node handles that itself */
	planning.root = plain_search(root, key, Min(input->rows, Max(rel->rows / 2, 1)));
	while (list_nth(root->eq_classes, planning.eclass) != key->pk_eclass)
		planning.eclass++;
	path = plan_input(&planning, rel, target);
	foreach (cell, planning.saved)
		*root->simple_rel_array[lfirst_node(RelOptInfo, cell)->relid] =
			*(RelOptInfo *) lfirst(cell);
	*budget = planning.budget;
	return path == NULL ? NULL : (Path *) create_projection_path(root, path->parent, path, target);
}
