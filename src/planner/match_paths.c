/*
 * match_paths.c: bitmap scans of an inverted index, for words @@ query and words <#> query < 0.
 *
 * A result page counts or groups all matching rows by the condition of its search, without an order
 * or a LIMIT. PostgreSQL can give an index only a boolean operator of the column. So the second
 * condition is offered to the planner a second time, as words ?| query, for a copy of the index
 * that has bitmap scans only. The query itself does not change, because an ordered scan needs the
 * original condition to end after the last match.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "catalog/pg_type.h"
#include "index/column/element.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "planner/cost.h"
#include "planner/key_paths.h"
#include "planner/match_paths.h"
#include "query/chain.h"
#include "query/expression.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

/*
 * Returns the value of a chain for the distance 0. Returns NaN unless all its steps give small
 * integers, which no type rounds.
 */
static double
value_at_zero(const Chain *chain, const double *operands)
{
	double x = 0;

	for (int i = chain->nsteps - 1; i >= 0; i--)
	{
		const Step *step = &chain->steps[i];
		double y = step->operand != NULL ? operands[i] : 0;
		bool scales = step->kind == STEP_MULTIPLY || (step->kind == STEP_DIVIDE && !step->swapped);

		if (x == 0 && (scales || step->kind == STEP_ROUND))
			continue;
		x = step->swapped ? step_compute(step->kind, y, x) : step_compute(step->kind, x, y);
		if (step->kind == STEP_ROUND || y != rint(y) || x != rint(x) || fabs(x) > PG_INT16_MAX)
			return NAN;
	}
	return x;
}

/*
 * Returns true if a condition holds only for a negative distance, as distance < 0 or -distance >= 2
 * does. Sets *call to the distance, and *is_exact to whether it holds for all negative ones.
 */
static bool
requires_negative(Node *condition, DistanceCall *call, bool *is_exact)
{
	double operands[CHAIN_MAX_STEPS];
	Monotonicity monotonicity;
	const Const *number;
	Bound bound;
	double limit;
	double zero;

	if (!bound_find(condition, &bound) || (number = expr_literal_number(bound.value)) == NULL ||
		bound.chain.call.function.role != FUNCTION_DISTANCE)
		return false;
	chain_constants(&bound.chain, operands);
	if (!chain_monotonicity(&bound.chain, operands, &monotonicity) ||
		monotonicity.nulls == NULLS_ANYWHERE || bound.is_less == monotonicity.decreasing)
		return false;
	limit = chain_operand(number->consttype, number->constvalue);
	zero = value_at_zero(&bound.chain, operands);
	*call = bound.chain.call;
	*is_exact = limit == 0;
	for (int i = 0; i < bound.chain.nsteps; i++)
		*is_exact &= bound.chain.steps[i].kind == STEP_NEGATE ||
					 (bound.chain.steps[i].kind == STEP_MULTIPLY && fabs(operands[i]) == 1);
	if (limit == zero)
		return limit == 0 ? bound.is_open : bound.is_strict;
	return !isnan(zero) ? (bound.is_less ? limit < zero : limit > zero)
						: chain_farthest(&bound, operands, limit) < 0;
}

/*
 * Returns true if a bitmap scan may recheck the indexed expression before the policies. Only rows
 * that the index has are known not to raise an error, which could show their contents.
 */
static bool
is_recheck_safe(const IndexOptInfo *info)
{
	Relation index = index_open(info->indexoid, NoLock);
	Node *stored = (Node *) element_expression(index);

	index_close(index, NoLock);
	return IsA(stored, Var) || (info->indpred == NIL && expr_is_built_in(stored));
}

/* Returns the condition with the index's match operator that follows from `original`, or NULL. */
static RestrictInfo *
derive_match(PlannerInfo *root, IndexOptInfo *index, RestrictInfo *original)
{
	int column = handler_vector_column(index);
	RestrictInfo *match;
	DistanceCall call;
	bool is_exact;
	Oid opno;

	if (!requires_negative((Node *) original->clause, &call, &is_exact) ||
		!match_index_to_operand(call.left, column, index) ||
		!(restriction_is_securely_promotable(original, index->rel) || is_recheck_safe(index)))
		return NULL;
	opno = get_opfamily_member(index->opfamily[column], index->opcintype[column],
							   exprType(call.right), HNSWC_MATCH_STRATEGY);
	if (!OidIsValid(opno))
		return NULL;
	match =
		make_simple_restrictinfo(root, make_opclause(opno, BOOLOID, false, (Expr *) call.left,
													 (Expr *) call.right, InvalidOid, InvalidOid));
	set_opfuncid((OpExpr *) match->clause);
	/*
	 * Conditions with the same parent_ec are redundant with each other. So the bitmap heap scan
	 * will not test the original, and a count need not read the rows' words.
	 */
	if (is_exact && original->parent_ec == NULL)
		original->parent_ec = makeNode(EquivalenceClass);
	match->parent_ec = original->parent_ec;
	return match;
}

/*
 * Returns a form of words @@ query that an index may use before the policies, or NULL if `original`
 * is no such condition or needs none. The plan must keep the original in its filter, so a COALESCE
 * hides that the two are equal. hide_rechecks() keeps the copy from being evaluated.
 */
static RestrictInfo *
derive_required(PlannerInfo *root, IndexOptInfo *index, RestrictInfo *original)
{
	OpExpr *copy = (OpExpr *) copyObjectImpl(original->clause);
	int column = handler_vector_column(index);
	CoalesceExpr *query = makeNode(CoalesceExpr);
	RestrictInfo *required;

	if (list_length(copy->args) != 2)
		return NULL;
	if (!match_index_to_operand(linitial(copy->args), column, index))
	{
		copy->opno = get_commutator(copy->opno);
		copy->opfuncid = InvalidOid;
		copy->args = list_make2(lsecond(copy->args), linitial(copy->args));
	}
	if (!match_index_to_operand(linitial(copy->args), column, index) ||
		get_op_opfamily_strategy(copy->opno, index->opfamily[column]) != HNSWC_REQUIRE_STRATEGY)
		return NULL;
	set_opfuncid(copy);
	query->coalescetype = TSQUERYOID;
	query->args = list_make1(lsecond(copy->args));
	query->location = -1;
	lsecond(copy->args) = query;
	required = make_simple_restrictinfo(root, (Expr *) copy);
	required->leakproof = true;
	return required;
}

/*
 * Replaces the Recheck Cond for each result of derive_required(), because it would test phrases and
 * labels before the policies. EXPLAIN would then count the hidden rows that have them.
 */
static void
hide_rechecks(IndexPath *path)
{
	ListCell *cell;

	foreach (cell, path->indexclauses)
	{
		IndexClause *clause = lfirst(cell);

		if (!clause->rinfo->leakproof || !key_clause_requires_words(path->indexinfo, clause))
			continue;
		clause->rinfo = memcpy(makeNode(RestrictInfo), clause->rinfo, sizeof(RestrictInfo));
		clause->rinfo->clause = (Expr *) makeBoolConst(true, false);
	}
}

/* Returns the conditions that follow from some of a table's own, or from those of its joins. */
static List *
derive_conditions(PlannerInfo *root, IndexOptInfo *index, const List *conditions, bool of_joins)
{
	List *derived = NIL;
	ListCell *cell;

	foreach (cell, conditions)
	{
		RestrictInfo *original = lfirst(cell);
		RestrictInfo *condition;

		if (of_joins && !join_clause_is_movable_to(original, index->rel))
			continue;
		condition = derive_match(root, index, original);
		if (condition == NULL && IsA(original->clause, OpExpr) &&
			!restriction_is_securely_promotable(original, index->rel))
			condition = derive_required(root, index, original);
		if (condition != NULL)
			derived = lappend(derived, condition);
	}
	return derived;
}

/* The index for which PostgreSQL makes bitmap scans. */
typedef struct MatchIndex
{
	IndexOptInfo copy; /* first field, so that a path's indexinfo can be cast */
	const IndexOptInfo *original;
} MatchIndex;

/* The amcostestimate callback of the copy. A scan needs a match operator, and all its keys. */
static void
estimate_matches(PlannerInfo *root, IndexPath *path, double loop_count, Cost *startup, Cost *total,
				 Selectivity *selectivity, double *correlation, double *pages)
{
	const IndexOptInfo *index = ((const MatchIndex *) path->indexinfo)->original;
	GenericCosts costs = {0};
	List *keys = NIL;
	bool has_match = false;
	ListCell *cell;

	foreach (cell, path->indexclauses)
	{
		IndexClause *clause = lfirst(cell);

		if (clause->indexcol < handler_vector_column(index))
			keys = lappend(keys, clause);
		else
			has_match |= IsA(linitial_node(RestrictInfo, clause->indexquals)->clause, OpExpr) ||
						 key_clause_requires_words(index, clause);
	}
	hide_rechecks(path);
	genericcostestimate(root, path, loop_count, &costs);
	*total =
		has_match && key_count(root, index, keys) > 0 ? costs.indexTotalCost : LAST_RESORT_COST;
	*startup = *total;
	*selectivity = costs.indexSelectivity;
	*correlation = 0;
	*pages = costs.numIndexPages;
}

#define IS_MATCH_SCAN(scan) \
	((void (*)(void))(scan)->indexinfo->amcostestimate == (void (*)(void)) estimate_matches)

bool
match_is_usable(const Path *bitmap)
{
	ListCell *cell;

	if (IsA(bitmap, IndexPath))
		return ((const IndexPath *) bitmap)->indextotalcost < LAST_RESORT_COST ||
			   !IS_MATCH_SCAN((const IndexPath *) bitmap);
	foreach (cell, IsA(bitmap, BitmapOrPath) ? ((const BitmapOrPath *) bitmap)->bitmapquals
											 : ((const BitmapAndPath *) bitmap)->bitmapquals)
		if (!match_is_usable(lfirst(cell)))
			return false;
	return true;
}

bool
match_is_path(const Path *path)
{
	const Path *bitmap =
		IsA(path, BitmapHeapPath) ? ((const BitmapHeapPath *) path)->bitmapqual : NULL;
	const Path *first = bitmap;

	while (first != NULL && IsA(first, BitmapOrPath))
		first = linitial(((const BitmapOrPath *) first)->bitmapquals);
	return first != NULL && IsA(first, IndexPath) && IS_MATCH_SCAN((const IndexPath *) first) &&
		   match_is_usable(bitmap);
}

/* Returns a MatchIndex that may also use the RestrictInfos in `derived`. */
static IndexOptInfo *
copy_index(IndexOptInfo *index, const List *derived)
{
	IndexOptInfo *copy = palloc(sizeof(MatchIndex));

	*(MatchIndex *) copy = (MatchIndex){*index, index};
	copy->amhasgetbitmap = true;
	copy->amhasgettuple = copy->amcanorderbyop = false;
	SET_COST_ESTIMATOR(copy, estimate_matches);
	copy->indrestrictinfo = list_concat_copy(derived, index->indrestrictinfo);
	return copy;
}

IndexOptInfo *
match_required_index(PlannerInfo *root, IndexOptInfo *index, const List *used)
{
	List *required = list_difference_ptr(key_required_words(index), used);

	return required != NIL ? copy_index(index, derive_conditions(root, index, required, false))
						   : NULL;
}

/* Adds the bitmap scans of one index. PostgreSQL makes them for a copy of the table. */
static void
add_paths_of_index(PlannerInfo *root, IndexOptInfo *index)
{
	RelOptInfo *rel = index->rel;
	List *own = derive_conditions(root, index, index->indrestrictinfo, false);
	List *joined = derive_conditions(root, index, rel->joininfo, true);
	RelOptInfo table = *rel;
	ListCell *cell;

	table.indexlist = list_make1(copy_index(index, own));
	table.baserestrictinfo = list_concat(own, rel->baserestrictinfo); /* for the arms of an OR */
	table.joininfo = list_concat(joined, rel->joininfo);
	table.pathlist = table.partial_pathlist = table.ppilist = NIL;
	table.consider_parallel = false;
	create_index_paths(root, &table);
	foreach (cell, table.pathlist)
	{
		Path *path = lfirst(cell);

		if (match_is_path(path))
			add_path(rel, (Path *) create_bitmap_heap_path(root, rel,
														   ((BitmapHeapPath *) path)->bitmapqual,
														   PATH_REQ_OUTER(path), 1, 0));
	}
}

void
match_paths_add(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	foreach (cell, rel->indexlist)
		if (handler_owns_index(lfirst(cell)) &&
			lfirst_node(IndexOptInfo, cell)->opcintype[handler_vector_column(lfirst(cell))] ==
				TSVECTOROID)
			add_paths_of_index(root, lfirst(cell));
}
