/*
 * score_query.c: recognizes the queries that a score node can answer.
 *
 *   SELECT ... ORDER BY score LIMIT k
 *   SELECT doc, min(score) AS s ... GROUP BY doc ORDER BY s LIMIT k
 *   SELECT ... FROM (SELECT doc, min(score) AS s ... GROUP BY doc) ... ORDER BY s LIMIT k
 *   SELECT ... FROM (SELECT DISTINCT ON (doc) ..., score AS s ... ORDER BY doc, s) ...
 *     ORDER BY s LIMIT k
 *
 * The row that min(), max() or DISTINCT ON picks from a group (its best row) must also be the
 * group's first in the order of the result, because the node stops reading by that order. That is
 * true if both orders have the same first key. It is also true if the best row is the nearest one,
 * and the result is sorted by a value that follows from the distance, as in ORDER BY 1 - min(d)
 * DESC.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planner.h"
#include "optimizer/tlist.h"
#include "planner/limit.h"
#include "planner/score/score_node.h"
#include "query/expression.h"
#include "query/order.h"
#include "scan/strategy.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

/* Returns a sort key for `expr` with the default < or > operator of its type. */
static ScoreKey *
make_key(Node *expr, bool descending, bool nulls_first)
{
	const TypeCacheEntry *type =
		lookup_type_cache(exprType(expr), TYPECACHE_LT_OPR | TYPECACHE_GT_OPR);
	ScoreKey *key = palloc(sizeof(ScoreKey));

	*key = (ScoreKey){expr, descending ? type->gt_opr : type->lt_opr, nulls_first};
	return key;
}

/* Returns the ScoreKeys of SortGroupClauses, except those that are in `except`. */
static List *
keys_of(const PlannerInfo *root, List *clauses, List *except)
{
	List *keys = NIL;
	ListCell *cell;

	foreach (cell, clauses)
	{
		SortGroupClause *clause = lfirst_node(SortGroupClause, cell);
		ScoreKey *key = palloc(sizeof(ScoreKey));

		*key = (ScoreKey){get_sortgroupclause_expr(clause, root->processed_tlist), clause->sortop,
						  clause->nulls_first};
		if (get_sortgroupref_clause_noerr(clause->tleSortGroupRef, except) == NULL)
			keys = lappend(keys, key);
	}
	return keys;
}

/*
 * Returns true if a sort key is a float or numeric expression that contains a distance, and is
 * sorted by a default operator of its type.
 */
static bool
is_score(const ScoreKey *key)
{
	Oid type = exprType(key->expr);

	return (type == FLOAT8OID || type == FLOAT4OID || type == NUMERICOID) &&
		   expr_has_distance(key->expr) &&
		   op_in_opfamily(key->sortop, expr_default_order(key->expr));
}

/*
 * If a query's only aggregate is min(x) or max(x) of a float or numeric, returns a list of one sort
 * key, by which the row that supplies the aggregate's value is first in its group. Otherwise
 * returns NIL.
 */
static List *
order_of_aggregate(const PlannerInfo *root)
{
	Aggref *aggregate = NULL;
	ListCell *cell;

	foreach (cell, pull_var_clause((Node *) root->processed_tlist,
								   PVC_INCLUDE_AGGREGATES | PVC_INCLUDE_PLACEHOLDERS))
	{
		Node *expr = lfirst(cell);

		if (IsA(expr, Aggref) && aggregate == NULL)
			aggregate = (Aggref *) expr;
		else if (!IsA(expr, Var) && !IsA(expr, PlaceHolderVar) && !equal(expr, aggregate))
			return NIL;
	}
	if (aggregate == NULL || aggregate->aggfilter != NULL || aggregate->aggorder != NIL)
		return NIL;
	switch (aggregate->aggfnoid)
	{
		case F_MIN_FLOAT8:
		case F_MIN_FLOAT4:
		case F_MIN_NUMERIC:
			return list_make1(make_key((Node *) aggregate, false, false));
		case F_MAX_FLOAT8:
		case F_MAX_FLOAT4:
		case F_MAX_NUMERIC:
			return list_make1(make_key((Node *) aggregate, true, false));
		default:
			return NIL;
	}
}

/*
 * Returns true if the row that the sort key `best` picks from a group also comes first in that
 * group, or ties for first, by `score`, the first sort key of the result.
 */
static bool
orders_agree(const ScoreKey *score, const ScoreKey *best)
{
	double operands[CHAIN_MAX_STEPS];
	DistanceCall call;
	Chain chain;
	Monotonicity monotonicity;

	/*
	 * If a group prefers a row with a null key but the result sorts nulls last, the orders
	 * disagree. The reverse is harmless: if nulls come first in the result, a vector index is used
	 * only if no score is null.
	 */
	if (!is_score(best) || (best->nulls_first && !score->nulls_first))
		return false;
	if (equal(score->expr, best->expr))
		return score->sortop == best->sortop;
	if (!distance_call(score_for_one_row(best->expr), &call) ||
		!chain_find(score_for_one_row(score->expr), &chain) || !same_distance(&call, &chain.call))
		return false;
	chain_constants(&chain, operands);
	return chain_monotonicity(&chain, operands, &monotonicity) &&
		   monotonicity.nulls == NULLS_STAY &&
		   monotonicity.decreasing == expr_sorts_descending(score->expr, score->sortop) &&
		   (call.function.role == FUNCTION_SIMILARITY) ==
			   expr_sorts_descending(best->expr, best->sortop);
}

/*
 * Returns true if sort keys that contain an aggregate can safely be computed for every row of a
 * group, as our plan does while it reads rows from a vector index. An ordinary plan computes them
 * only from the aggregate's result: sqrt(1 - min(d)) may succeed although sqrt(1 - d) fails for
 * farther rows.
 */
static bool
keys_suit_all_rows(List *keys)
{
	ListCell *cell;

	foreach (cell, keys)
	{
		Node *expr = ((const ScoreKey *) lfirst(cell))->expr;
		Chain chain;

		if (IsA(expr, Aggref) || !contain_agg_clause(expr))
			continue;
		/*
		 * Only the first key may compute something from the aggregate. For that key, orders_agree()
		 * has checked that ln(), power() and division get valid arguments at every distance. It has
		 * not checked sqrt() and exp(), so reject them.
		 */
		if (cell != list_head(keys) || !chain_find(score_for_one_row(expr), &chain))
			return false;
		for (int i = 0; i < chain.nsteps; i++)
			if (chain.steps[i].kind == STEP_SQRT || chain.steps[i].kind == STEP_EXP)
				return false;
	}
	return true;
}

/*
 * Sets ranking->group (the grouping keys) and ranking->within (the sort keys that pick a group's
 * best row) from a query level's GROUP BY or DISTINCT ON. Returns false if the level does more than
 * pick one row of each group, or picks it by an order that may not choose the group's first row by
 * the result's sort keys (ranking->order).
 */
static bool
find_groups(const PlannerInfo *root, ScoreQuery *ranking)
{
	const Query *query = root->parse;
	List *group = query->hasDistinctOn ? query->distinctClause : query->groupClause;

	if (query->groupingSets != NIL || query->havingQual != NULL || query->hasWindowFuncs ||
		query->hasTargetSRFs || group == NIL || !grouping_is_sortable(group))
		return false;
	ranking->group = keys_of(root, group, NIL);
	if (query->distinctClause == NIL)
		ranking->within = order_of_aggregate(root);
	else if (query->groupClause == NIL && !query->hasAggs)
		ranking->within = keys_of(root, query->sortClause, group);
	return ranking->within != NIL &&
		   orders_agree(linitial(ranking->order), linitial(ranking->within)) &&
		   keys_suit_all_rows(ranking->order);
}

/* Returns true if a query level stops after the first rows in the order of its ORDER BY. */
static bool
has_limit(const PlannerInfo *root)
{
	return order_has_limit(root->parse) && root->tuple_fraction > 0 && root->sort_pathkeys != NIL &&
		   root->parse->setOperations == NULL;
}

/* Returns the expected LIMIT of a query level that has one, and plans the level without OFFSET. */
static double
expected_limit(PlannerInfo *root)
{
	limit_ignore_offset(root);
	return root->tuple_fraction >= 1 ? root->tuple_fraction : EXPECTED_LIMIT;
}

/*
 * Returns a shallow copy of a Sort, Gather Merge or Projection path, or NULL for other paths. A
 * custom path that keeps `path` as its run-time fallback needs a copy, because add_path() may free
 * the original.
 */
static Path *
copy_sorted_path(const Path *path)
{
	Size size = IsA(path, SortPath)          ? sizeof(SortPath)
				: IsA(path, GatherMergePath) ? sizeof(GatherMergePath)
				: IsA(path, ProjectionPath)  ? sizeof(ProjectionPath)
											 : 0;

	return size == 0 ? NULL : memcpy(palloc(size), path, size);
}

void
score_add_to_order(PlannerInfo *root, RelOptInfo *ordered)
{
	const Query *query = root->parse;
	ScoreQuery ranking = {0};
	Chain chain;
	Path *path;

	if (!has_limit(root) || query->distinctClause != NIL || query->hasWindowFuncs)
		return;
	ranking.order = keys_of(root, query->sortClause, NIL);
	if (!is_score(linitial(ranking.order)))
		return;
	/*
	 * Without groups, a function of the distance alone, such as 1 - distance, gets plain index
	 * paths from planner/path.c. It needs no score node. With groups, the query must pick one best
	 * row from each.
	 */
	if (order_is_plain(query) ? chain_find(((ScoreKey *) linitial(ranking.order))->expr, &chain)
							  : !find_groups(root, &ranking))
		return;
	/*
	 * The score node needs an ordinary sorted path to fall back to at run time, if the vector index
	 * cannot supply the result. Take the cheapest, which is first in pathlist.
	 */
	path = copy_sorted_path(linitial(ordered->pathlist));
	ranking.limit = expected_limit(root);
	if (path != NULL && (path = score_path(root, &ranking, path)) != NULL)
		add_path(ordered, path);
}

/*
 * Returns the expression in the target list of the subquery `rel` that a path key of the outer
 * query refers to. Returns NULL if the key is not an output column of the subquery in its type's
 * default order.
 */
static Node *
sorted_output(const RelOptInfo *rel, const PathKey *key)
{
	ListCell *cell;

	foreach (cell, key->pk_eclass->ec_members)
	{
		const Var *column = (const Var *) lfirst_node(EquivalenceMember, cell)->em_expr;

		if (IsA(column, Var) && column->varno == rel->relid && column->varattno > 0 &&
			key->pk_opfamily == expr_default_order((Node *) column))
			return (Node *) list_nth_node(TargetEntry, rel->subroot->processed_tlist,
										  column->varattno - 1)
				->expr;
	}
	return NULL;
}

void
score_add_to_subquery(PlannerInfo *root, RelOptInfo *rel)
{
	PlannerInfo *subroot = rel->subroot;
	ScoreQuery ranking = {0};
	RelOptInfo *result;
	PathKey *outer;
	PathKey *inner;
	Node *score;
	Path *path;

	if (!has_limit(root) || !order_is_plain(root->parse) || root->parse->hasWindowFuncs ||
		rel->reloptkind != RELOPT_BASEREL || !bms_is_empty(rel->lateral_relids) ||
		limit_needed(subroot->parse))
		return;
	outer = linitial_node(PathKey, root->sort_pathkeys);
	score = sorted_output(rel, outer);
	if (!expr_has_distance(score))
		return;
	ranking.order =
		list_make1(make_key(score, !PATHKEY_IS_ASCENDING(outer), outer->pk_nulls_first));
	if (!is_score(linitial(ranking.order)) || !find_groups(subroot, &ranking))
		return;
	inner = score_pathkey(subroot, score, !PATHKEY_IS_ASCENDING(outer), outer->pk_nulls_first);
	if (inner == NULL)
		return;
	ranking.limit = expected_limit(root);
	result = fetch_upper_rel(subroot, UPPERREL_FINAL, NULL);
	path = score_path(subroot, &ranking,
					  (Path *) create_sort_path(subroot, result, result->cheapest_total_path,
												list_make1(inner), -1));
	if (path != NULL)
		add_path(rel, (Path *) CREATE_SUBQUERYSCAN_PATH(root, rel, path, list_make1(outer)));
}
