/*
 * generic_plan.c: finds searches that should be planned for each execution.
 *
 * After five executions of a prepared statement, PostgreSQL changes to a generic plan if that seems
 * cheaper. For a search it often does, because default estimates let many rows pass. This is
 * harmless if the running scan can still switch to pre-filtering by another index. But some plans
 * need the parameters' values:
 *
 *   - An index supports a condition only after it is simplified: $1 IS NULL OR owner = $1, owner =
 *     coalesce($1, owner), CASE, data->>$1 = $2, or path LIKE $1. A generic plan can use only some
 *     of these, and only one at a time (filtered_optional.c).
 *   - A condition has to imply the predicate of a partial index, which may be the vector index.
 *
 * With path LIKE $1 on 60,000 rows, of which 10 pass, the generic plan takes 23 ms instead of 0.1.
 */
#include "postgres.h"

#include "am/am.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "planner/prefer_search.h"
#include "query/expression.h"
#include "utils/lsyscache.h"

/* Returns true if the values of parameters may decide whether an index supports a condition. */
static bool
needs_values(Node *condition, void *unused)
{
	ListCell *cell;

	if (!expr_has_param(condition, PARAM_EXTERN))
		return false;
	if (IsA(condition, BoolExpr))
		return expression_tree_walker(condition, needs_values, NULL);
	if (!contain_var_clause(condition))
		return true;
	if (IsA(condition, ScalarArrayOpExpr))
		return expr_has_param(linitial(((ScalarArrayOpExpr *) condition)->args), PARAM_EXTERN);
	/* support functions derive index conditions from constants, such as the prefix of a pattern */
	if (!IsA(condition, OpExpr) ||
		OidIsValid(get_func_support(get_opcode(((OpExpr *) condition)->opno))))
		return true;
	foreach (cell, ((OpExpr *) condition)->args)
		if (expr_has_param(lfirst(cell), PARAM_EXTERN) && contain_var_clause(lfirst(cell)))
			return true;
	return false;
}

/*
 * Returns true if an index covers one of `columns` (from pull_varattnos()), not counting the vector
 * of a vector index.
 */
static bool
has_column(const IndexOptInfo *index, const Bitmapset *columns)
{
	Bitmapset *indexed = NULL;

	for (int i = 0; i < index->ncolumns; i++)
		if (!handler_owns_index(index) || i != handler_vector_column(index))
			pull_varattnos(list_nth(index->indextlist, i), index->rel->relid, &indexed);
	return bms_overlap(indexed, columns);
}

/* Returns true if a condition on its table can use an index only with known parameters. */
static bool
needs_custom_plan(const IndexOptInfo *index)
{
	Bitmapset *in_predicate = NULL;
	ListCell *cell;

	pull_varattnos((Node *) index->indpred, index->rel->relid, &in_predicate);
	foreach (cell, index->rel->baserestrictinfo)
	{
		Node *condition = (Node *) lfirst_node(RestrictInfo, cell)->clause;
		Bitmapset *columns = NULL;

		if (!expr_has_param(condition, PARAM_EXTERN))
			continue;
		pull_varattnos(condition, index->rel->relid, &columns);
		if ((!index->predOK && bms_overlap(in_predicate, columns)) ||
			(has_column(index, columns) && needs_values(condition, NULL)))
			return true;
	}
	return false;
}

List *
generic_plan_lost_indexes(const PlannerInfo *root)
{
	List *lost = NIL;

	for (int i = 1; i < root->simple_rel_array_size && root->glob->boundParams == NULL; i++)
	{
		const RelOptInfo *rel = root->simple_rel_array[i];
		ListCell *cell;

		foreach (cell, rel != NULL ? rel->indexlist : NIL)
			if (needs_custom_plan(lfirst(cell)))
				lost = lappend(lost, lfirst(cell));
	}
	return lost;
}
