/*
 * match_paths.c: bitmap scans of an inverted index for the condition words <#> query < 0.
 *
 * A result page counts or groups all matching rows by the condition of its search, without an order
 * or a LIMIT. PostgreSQL can give an index only a boolean operator of the column. So the condition
 * is offered to the planner a second time, as words ?| query, for a copy of the index that has
 * bitmap scans only. The query itself does not change, because an ordered scan needs the original
 * condition to end after the last match.
 */
#include "postgres.h"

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
#include "planner/limit.h"
#include "planner/match_paths.h"
#include "planner/searches.h"
#include "query/chain.h"
#include "query/expression.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

/*
 * Returns true if a condition holds only for a negative distance, as distance < 0 or -distance >= 2
 * does. Sets *call to the distance, and *is_exact to whether it holds for all negative ones.
 */
static bool
requires_negative(Node *condition, DistanceCall *call, bool *is_exact)
{
	Bound bound;
	const Const *number;
	bool is_negated;
	double limit;

	if (!bound_find(condition, &bound) || (number = expr_literal_number(bound.value)) == NULL)
		return false;
	is_negated = bound.chain.nsteps == 1 && bound.chain.steps[0].kind == STEP_NEGATE;
	if ((bound.chain.nsteps > 0 && !is_negated) || bound.is_less == is_negated)
		return false;
	limit = chain_operand(number->consttype, number->constvalue) * (is_negated ? -1 : 1);
	*call = bound.chain.call;
	*is_exact = limit == 0;
	return call->function.role == FUNCTION_DISTANCE &&
		   (limit < 0 || (limit == 0 && bound.is_strict));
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

/* Returns the results of derive_match() for a table's own conditions, or for those of its joins. */
static List *
derive_matches(PlannerInfo *root, IndexOptInfo *index, bool of_joins)
{
	List *matches = NIL;
	ListCell *cell;

	foreach (cell, of_joins ? index->rel->joininfo : index->indrestrictinfo)
	{
		RestrictInfo *match = !of_joins || join_clause_is_movable_to(lfirst(cell), index->rel)
								  ? derive_match(root, index, lfirst(cell))
								  : NULL;

		if (match != NULL)
			matches = lappend(matches, match);
	}
	return matches;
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
			has_match |= IsA(clause->rinfo->clause, OpExpr);
	}
	genericcostestimate(root, path, loop_count, &costs);
	*total =
		has_match && key_count(root, index, keys) > 0 ? costs.indexTotalCost : LAST_RESORT_COST;
	*startup = *total;
	*selectivity = costs.indexSelectivity;
	*correlation = 0;
	*pages = costs.numIndexPages;
}

/* Returns true if a bitmap is a usable scan of a MatchIndex, or one for each arm of an OR. */
static bool
is_match_bitmap(const Path *bitmap)
{
	const IndexPath *scan = (const IndexPath *) bitmap;
	ListCell *cell;

	if (!IsA(bitmap, BitmapOrPath))
		return IsA(scan, IndexPath) && scan->indextotalcost < LAST_RESORT_COST &&
			   (void (*)(void)) scan->indexinfo->amcostestimate ==
				   (void (*)(void)) estimate_matches;
	foreach (cell, ((const BitmapOrPath *) bitmap)->bitmapquals)
		if (!is_match_bitmap(lfirst(cell)))
			return false;
	return true;
}

bool
match_is_path(const Path *path)
{
	return IsA(path, BitmapHeapPath) &&
		   is_match_bitmap(((const BitmapHeapPath *) path)->bitmapqual);
}

/* Adds the bitmap scans of one index. PostgreSQL makes them for a copy of the table. */
static void
add_paths_of_index(PlannerInfo *root, IndexOptInfo *index)
{
	RelOptInfo *rel = index->rel;
	List *own = derive_matches(root, index, false);
	List *joined = derive_matches(root, index, true);
	RelOptInfo table;
	IndexOptInfo *copy;
	ListCell *cell;

	if (own == NIL && joined == NIL)
		return;
	copy = palloc(sizeof(MatchIndex));
	*(MatchIndex *) copy = (MatchIndex){*index, index};
	copy->amhasgetbitmap = true;
	copy->amhasgettuple = copy->amcanorderbyop = false;
	SET_COST_ESTIMATOR(copy, estimate_matches);
	copy->indrestrictinfo = list_concat_copy(own, index->indrestrictinfo);
	table = *rel;
	table.baserestrictinfo = list_concat(own, rel->baserestrictinfo); /* for the arms of an OR */
	table.indexlist = list_make1(copy);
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

	/* the planner cannot know how many rows match, but a search is fast for any number */
	if (!enable_bitmapscan || (limit_stops(root) && search_best_path(root, rel) != NULL))
		return;
	foreach (cell, rel->indexlist)
		if (handler_owns_index(lfirst(cell)))
			add_paths_of_index(root, lfirst(cell));
}
