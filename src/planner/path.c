/*
 * path.c: index paths for orders that follow from a distance.
 *
 * The planner uses an index for ORDER BY only if the sort key is the bare distance operator, in
 * ascending order. For other sort keys it would sort the whole table, although the order is the
 * same:
 *
 *   - values computed from the distance (query/chain.h): ORDER BY 1 - (v <=> $1) DESC,
 *     cosine_distance(v, $1), inner_product(v, $1) DESC, or
 *     round((1 / (1 + (v <-> $1)))::numeric, 3) DESC;
 *   - several sort keys: ORDER BY v <-> $1, id. If an index returns the order of the first key,
 *     only rows with equal distances remain to be sorted, by an incremental sort. From PostgreSQL
 *     17 on the planner does that itself for the bare distance.
 *
 * If the first sort key has this form, paths_add() adds an index path that is declared to have the
 * key's order. It competes with the other paths by its cost. The scan is the same as for the bare
 * distance.
 *
 * Rounding gives many rows the same value. An index path is added for a rounded value only if it is
 * the last sort key and a LIMIT takes the first rows. Otherwise the executor would have to read all
 * rows with the first value before it can return one.
 *
 * An index has no rows whose vector is null and, for cosine, no zero vectors, whose distance is
 * NaN. They may be missing at the end of an order, as with the planner's own paths. They must not
 * be missing at its start or in the middle, where a descending order or coalesce(v <=> $1, 0) puts
 * them. For these orders is_complete() requires that the table has no such rows.
 */
#include "postgres.h"

#include <float.h>

#include "am/am.h"
#include "catalog/pg_type.h"
#include "index/column/catalog.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "query/chain.h"
#include "query/expression.h"
#include "planner/key_paths.h"
#include "planner/unindexed_rows.h"
#include "planner/path.h"
#include "planner/replan.h"
#include "query/left_out.h"
#include "utils/lsyscache.h"

/*
 * Converts a call of a distance function to the index's operator, with the indexed expression on
 * the left. Returns NULL if the call's metric is not the index's, or if it is not between the
 * indexed expression and an expression without columns of the same table. That second argument, the
 * query vector, may have columns of other tables.
 */
static OpExpr *
path_distance(const DistanceCall *call, IndexOptInfo *info)
{
	const char *fault;
	Node *row = call->left;
	Node *query = call->right;
	Oid opno;
	int column = handler_vector_column(info);
	Oid type = info->opcintype[column];
	OpExpr *distance;

	if (call->function.type != type ||
		call->function.element != catalog_opclass(info->opfamily[column], type, &fault))
		return NULL;
	if (distance_commutes(call) && !match_index_to_operand(row, column, info))
	{
		row = call->right;
		query = call->left;
	}
	if (!match_index_to_operand(row, column, info) || contain_volatile_functions(query) ||
		contain_subplans(query) || bms_is_member(info->rel->relid, pull_varnos(NULL, query)))
		return NULL;
	opno = catalog_distance(info->opfamily[column], type);
	Assert(OidIsValid(opno) && get_op_rettype(opno) == FLOAT8OID);
	distance = (OpExpr *) make_opclause(opno, FLOAT8OID, false, (Expr *) row, (Expr *) query,
										InvalidOid, call->collation);
	distance->opfuncid = get_opcode(opno);
	return distance;
}

bool
path_may_read_rows(PlannerInfo *root, const IndexPath *path)
{
	Relation relation = index_open(path->indexinfo->indexoid, NoLock); /* locked by the planner */
	bool is_built_in = expr_is_built_in((Node *) element_expression(relation));

	index_close(relation, NoLock);
	return is_built_in || repeatable_filter(root, &path->path);
}

/*
 * Returns true if the query has one sort key and a LIMIT, and only sorting happens before the
 * LIMIT.
 */
static bool
takes_first(const PlannerInfo *root)
{
	const Query *query = root->parse;

	return list_length(root->query_pathkeys) == 1 && list_length(root->sort_pathkeys) == 1 &&
		   query->limitCount != NULL && query->limitOption == LIMIT_OPTION_COUNT &&
		   !query->hasWindowFuncs && query->distinctClause == NIL && query->groupClause == NIL;
}

/*
 * Returns true if the rows that an index leaves out either do not exist or come last in the sort
 * key's order, so that the first rows of a scan are right. Records where such rows sort, as
 * LEFT_OUT_* flags in the path's ORDER BY operator (`distance`), in case some are inserted after
 * planning and the scan has to fetch them from the table.
 */
static bool
is_complete(PlannerInfo *root, const IndexOptInfo *info, OpExpr *distance,
			const Monotonicity *monotonicity, bool nulls_first)
{
	left_out_mark(distance, (nulls_first ? LEFT_OUT_NULLS_FIRST : 0) |
								(monotonicity->decreasing ? LEFT_OUT_ZEROS_FIRST : 0) |
								(monotonicity->nulls != NULLS_STAY ? LEFT_OUT_ANYWHERE : 0));
	if (monotonicity->nulls == NULLS_STAY)
		return unindexed_none(root, info, distance, nulls_first, monotonicity->decreasing);

	/*
	 * Here the sort key replaces a null distance by a number, as coalesce() and least() do. Even if
	 * that number sorts last, it may tie with indexed rows, and a second sort key may then put the
	 * row without a vector first. Zero vectors must not exist at all: least() also replaces their
	 * NaN.
	 */
	return unindexed_none(root, info, distance,
						  monotonicity->nulls == NULLS_ANYWHERE || !takes_first(root), true);
}

OpExpr *
path_order(PlannerInfo *root, IndexOptInfo *info, const PathKey *key, Node *expr)
{
	double operands[CHAIN_MAX_STEPS];
	Chain chain;
	Monotonicity monotonicity;
	OpExpr *distance;

	if (!chain_find(expr, &chain))
		return NULL;
	distance = path_distance(&chain.call, info);
	/*
	 * The sort key has to use the default order of floats. Sort keys of type numeric are handled
	 * earlier, by rewrite.c.
	 */
	if (distance == NULL || !expr_is_fixed(lsecond(distance->args)) ||
		key->pk_opfamily != expr_default_order((Node *) distance))
		return NULL;
	chain_constants(&chain, operands);
	if (!chain_monotonicity(&chain, operands, &monotonicity) ||
		monotonicity.decreasing == PATHKEY_IS_ASCENDING(key))
		return NULL;
	if ((monotonicity.has_many_ties && !takes_first(root)) ||
		!is_complete(root, info, distance, &monotonicity, key->pk_nulls_first))
		return NULL;
	return distance;
}

OpExpr *
path_first_order(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *info)
{
	PathKey *key = linitial_node(PathKey, root->query_pathkeys);
	MEMBER_ITERATOR members;
	EquivalenceMember *member;

	Assert(handler_owns_index(info) && info->rel == rel);
	if (!info->amcanorderbyop)
		return NULL;
	MEMBERS_BEGIN(&members, key->pk_eclass, rel);
	while ((member = MEMBERS_NEXT(&members, key->pk_eclass)) != NULL)
	{
		OpExpr *distance = bms_equal(member->em_relids, rel->relids)
							   ? path_order(root, info, key, (Node *) member->em_expr)
							   : NULL;

		if (distance != NULL)
			return distance;
	}
	return NULL;
}

IndexPath *
path_by_distance(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *info)
{
	OpExpr *distance = path_first_order(root, rel, info);
	List *clauses;

	if (distance == NULL || !key_clauses(root, info, &clauses))
		return NULL;
	/*
	 * pgvector would answer this ORDER BY with a sort, which loses no rows. So tell the scan to
	 * ignore settings that end it early, such as hnsw.max_scan_tuples. They still apply to vector[]
	 * columns, because pgvector has no such queries to be compatible with.
	 */
	if (!type_is_array(exprType(linitial(distance->args))))
		left_out_mark(distance, LEFT_OUT_NO_LIMITS);
	return create_index_path(
		root, info, clauses, list_make1(distance), list_make1_int(handler_vector_column(info)),
		list_make1(linitial(root->query_pathkeys)), ForwardScanDirection, false, NULL, 1.0, false);
}

/*
 * Returns true if the planner itself has made a usable ordered path for the index `info`, with at
 * least this number of conditions. Its paths that order by several distances, or lack a condition
 * for a key column, do not count: the index cannot run them.
 */
static bool
has_ordered_path(PlannerInfo *root, const RelOptInfo *rel, const IndexOptInfo *info, int nclauses)
{
	ListCell *cell;

	foreach (cell, rel->pathlist)
	{
		const IndexPath *path = lfirst(cell);

		if (IsA(path, IndexPath) && path->indexinfo == info &&
			list_length(path->indexclauses) >= nclauses && list_length(path->indexorderbys) == 1 &&
			key_count(root, info, path->indexclauses) > 0)
			return true;
	}
	return false;
}

void
path_remove_all(RelOptInfo *rel, const IndexOptInfo *info)
{
	ListCell *cell;

	foreach (cell, rel->pathlist)
		if (IsA(lfirst(cell), IndexPath) && lfirst_node(IndexPath, cell)->indexinfo == info)
			rel->pathlist = foreach_delete_current(rel->pathlist, cell);
}

void
path_add_if_missing(PlannerInfo *root, RelOptInfo *rel, IndexPath *path)
{
	if (path == NULL ||
		has_ordered_path(root, rel, path->indexinfo, list_length(path->indexclauses)))
		return;
	/* one with fewer conditions is never faster, but might win if the costs are nearly equal */
	if (path->indexclauses != NIL)
		path_remove_all(rel, path->indexinfo);
	add_path(rel, (Path *) path);
}

/*
 * Returns true if a table has a condition with = ANY or OR. The planner's ordered paths leave out
 * an OR, and before PostgreSQL 17 also = ANY unless it is on the first column.
 */
static bool
has_several_keys(const RelOptInfo *rel)
{
	ListCell *cell;

	foreach (cell, rel->baserestrictinfo)
		if (IsA(lfirst_node(RestrictInfo, cell)->clause, ScalarArrayOpExpr) ||
			is_orclause(lfirst_node(RestrictInfo, cell)->clause))
			return true;
	return false;
}

void
paths_add(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	if (root->query_pathkeys == NIL || !bms_is_empty(rel->lateral_relids))
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);

		if (handler_owns_index(info) && (info->indpred == NIL || info->predOK) &&
			(!has_ordered_path(root, rel, info, 0) ||
			 (handler_vector_column(info) > 1 && has_several_keys(rel))))
			path_add_if_missing(root, rel, path_by_distance(root, rel, info));
	}
}

/* Returns true if a table has a vector index for the query's order. */
static bool
is_searched(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	foreach (cell, root->query_pathkeys != NIL ? rel->indexlist : NIL)
		if (handler_owns_index(lfirst(cell)) && path_first_order(root, rel, lfirst(cell)) != NULL)
			return true;
	return false;
}

void
paths_test_predicates_first(PlannerInfo *root, RelOptInfo *rel)
{
	List *implied = NIL;
	ListCell *index;
	ListCell *cell;

	foreach (index, rel->indexlist)
		foreach (cell, lfirst_node(IndexOptInfo, index)->predOK ? rel->baserestrictinfo : NIL)
			if (predicate_implied_by(list_make1(lfirst_node(RestrictInfo, cell)->clause),
									 lfirst_node(IndexOptInfo, index)->indpred, false))
				implied = list_append_unique_ptr(implied, lfirst(cell));
	if (implied != NIL && is_searched(root, rel))
		paths_test_first(implied);
}

void
paths_test_first(List *conditions)
{
	ListCell *cell;

	/* PostgreSQL tests the cheapest conditions of a security level first, so shrink the costs */
	foreach (cell, conditions)
		lfirst_node(RestrictInfo, cell)->eval_cost.per_tuple *= FLT_EPSILON;
}
